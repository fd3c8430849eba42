package dedup_test

import (
	"encoding/binary"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

const (
	idBytes = 16 // the size of a UUID
	// tick is the time between two messages: the resolution of the coarsest store.
	tick = dedup.Time(time.Millisecond)
)

// A stream generates new IDs and recent redeliveries, with n live IDs in the steady state.
type stream struct {
	n      int  // live IDs
	dup    int  // percentage of redeliveries
	hotKey bool // all redeliveries have the same ID
	// ownClock means that the store uses real time, so nothing expires during the benchmark.
	ownClock bool

	random *rand.Rand
	events int // time of the next message, in ticks
	issued int // ids so far
}

func newStream(n, dup int, hotKey bool) *stream {
	return &stream{n: n, dup: dup, hotKey: hotKey, random: rand.New(rand.NewPCG(1, uint64(n)))}
}

// ttl returns both the TTL and the lease. Claims are never completed, so only Claim is timed.
func (s *stream) ttl() dedup.Time {
	if s.ownClock {
		return dedup.Time(24 * time.Hour)
	}
	return dedup.Time(s.window()) * tick
}

// window returns the number of messages per TTL.
func (s *stream) window() int { return s.n * 100 / max(1, 100-s.dup) }

func (s *stream) lifetimes() dedup.Lifetimes {
	return dedup.Lifetimes{Lease: time.Duration(s.ttl()), TTL: time.Duration(s.ttl())}
}

// An outcome is the expected result of a claim.
type outcome uint8

const (
	wantClaimed   outcome = iota // a new id
	wantDuplicate                // a redelivery
	wantEither                   // the repeated ID of hotKey, whose outcome depends on scheduling
)

// A block holds consecutive messages of a stream, one tick apart.
type block struct {
	ids      []byte
	text     string // the IDs as one string, which maps can slice without copying
	expected []outcome
	from     dedup.Time
}

func (b *block) key(i int) dedup.Key { return b.ids[i*idBytes : (i+1)*idBytes : (i+1)*idBytes] }
func (b *block) id(i int) string     { return b.text[i*idBytes : (i+1)*idBytes] }

// blockSize returns the messages per block. A block spans far less than a TTL, because blocks run
// concurrently.
func (s *stream) blockSize() int { return min(1024, max(64, s.n/128)) }

// blocks generates at least the given number of messages.
func (s *stream) blocks(messages int) []block {
	size := s.blockSize()
	blocks := make([]block, (messages+size-1)/size)
	for i := range blocks {
		b := &blocks[i]
		b.ids = make([]byte, size*idBytes)
		b.expected = make([]outcome, size)
		b.from = dedup.Time(s.events) * tick
		for j := range size {
			// Redeliver IDs that are 10% to 90% of a TTL old, so they are certainly claimed and
			// still live.
			number := uint64(s.issued)
			switch redelivered := s.issued >= s.n && s.random.IntN(100) < s.dup; {
			case redelivered && s.hotKey:
				b.expected[j], number = wantEither, 1<<64-2
			case redelivered:
				b.expected[j] = wantDuplicate
				number -= uint64(s.n/10 + s.random.IntN(s.n*8/10))
			default:
				s.issued++
			}
			s.events++
			id := b.ids[j*idBytes:]
			binary.LittleEndian.PutUint64(id, (number+1)*0x9e3779b97f4a7c15)
			binary.LittleEndian.PutUint64(id[8:], number)
		}
		if s.issued <= s.n {
			// Advance time for the omitted redeliveries, to keep at most n IDs live.
			s.events += size * (s.window() - s.n) / s.n
		}
		b.text = string(b.ids)
	}
	return blocks
}

// A claimer adapts a store for the benchmark.
type claimer interface {
	// claim reports whether the claim succeeded. key and id hold the same bytes.
	claim(key dedup.Key, id string, now dedup.Time) (bool, error)
}

type batchClaimer interface {
	claimBatch(keys []dedup.Key, now dedup.Time, won []bool) error
}

// A sweeper needs explicit sweeps, which run twice per TTL.
type sweeper interface{ sweep(now dedup.Time) }

// A clockSetter has a clock that must be set before each block.
type clockSetter interface{ setTime(now dedup.Time) }

// A driver feeds a stream to a store.
type driver struct {
	stream  *stream
	claimer claimer
	batch   int // messages claimed in one step

	consumers int // defaults to GOMAXPROCS

	mismatches atomic.Int64
	hotWins    atomic.Int64
}

// run claims the blocks concurrently. It limits how far consumers drift apart, so expected
// outcomes do not depend on scheduling.
func (p *driver) run(tb testing.TB, blocks []block) {
	consumers := p.consumers
	if consumers == 0 {
		consumers = runtime.GOMAXPROCS(0)
	}
	ahead := int64(max(1, p.stream.n/20/p.stream.blockSize()))
	progress := make([]struct {
		block atomic.Int64 // current block
		_     [56]byte
	}, consumers)
	var next atomic.Int64
	var all sync.WaitGroup
	consume := func(own int) {
		won := make([]bool, p.batch)
		keys := make([]dedup.Key, p.batch)
		for {
			n := next.Add(1) - 1
			if n >= int64(len(blocks)) {
				progress[own].block.Store(1 << 62)
				return
			}
			progress[own].block.Store(n)
			for i := range progress {
				for progress[i].block.Load() < n-ahead {
					runtime.Gosched()
				}
			}
			if err := p.claim(&blocks[n], keys, won); err != nil {
				tb.Error(err)
				progress[own].block.Store(1 << 62)
				return
			}
		}
	}
	for own := 1; own < consumers; own++ {
		all.Go(func() { consume(own) })
	}
	consume(0)
	all.Wait()
}

func (p *driver) claim(b *block, keys []dedup.Key, won []bool) error {
	if t, is := p.claimer.(clockSetter); is {
		t.setTime(b.from)
	}
	if s, is := p.claimer.(sweeper); is {
		half, size := p.stream.ttl()/2, dedup.Time(len(b.expected))*tick
		if b.from/half != (b.from+size)/half {
			s.sweep(b.from)
		}
	}
	var mismatches, hotWins int64
	checkOutcome := func(i int, won bool) {
		switch expected := b.expected[i]; {
		case expected == wantEither && won:
			hotWins++
		case expected != wantEither && won != (expected == wantClaimed):
			mismatches++
		}
	}
	if p.batch == 1 {
		for i := range b.expected {
			won, err := p.claimer.claim(b.key(i), b.id(i), b.from+dedup.Time(i)*tick)
			if err != nil {
				return err
			}
			checkOutcome(i, won)
		}
	} else {
		batcher := p.claimer.(batchClaimer)
		for from := 0; from < len(b.expected); from += p.batch {
			n := min(p.batch, len(b.expected)-from)
			for i := range n {
				keys[i] = b.key(from + i)
			}
			if err := batcher.claimBatch(keys[:n], b.from+dedup.Time(from)*tick, won[:n]); err != nil {
				return err
			}
			for i := range n {
				checkOutcome(from+i, won[i])
			}
		}
	}
	p.mismatches.Add(mismatches)
	p.hotWins.Add(hotWins)
	return nil
}

// check counts wrong outcomes. With hotKey, a claim of the repeated ID must succeed about once per
// TTL.
func (p *driver) check() int64 {
	mismatches := p.mismatches.Load()
	if p.stream.hotKey && !p.stream.ownClock {
		ttlPeriods := int64(dedup.Time(p.stream.events-p.stream.window()) * tick / p.stream.ttl())
		mismatches += max(0, p.hotWins.Load()-ttlPeriods-1) + max(0, ttlPeriods*9/10-1-p.hotWins.Load())
	}
	return mismatches
}

// heap returns the live heap size after a garbage collection.
func heap() float64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}

// warm runs for two TTLs and returns the bytes per live ID. before is the heap size without the
// store.
func (p *driver) warm(tb testing.TB, before float64) float64 {
	turns := 2*p.stream.window() + p.stream.window()/4
	for p.stream.events < turns {
		p.run(tb, p.stream.blocks(min(1<<16, p.stream.n)))
	}
	return (heap() - before) / float64(p.stream.n)
}
