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
	idBytes = 16 // as a UUID has
	// tick is the time between two messages: the resolution of the coarsest store.
	tick = dedup.Time(time.Millisecond)
)

// A stream is what one topic delivers: new ids, and a share of redeliveries of ids
// that came not long ago. So many messages come within a TTL that n ids are
// remembered once the first ones have expired.
type stream struct {
	n      int  // ids that are remembered
	dup    int  // percentage of redeliveries
	hotKey bool // all redeliveries are of one id, which is claimed again when it has expired
	// ownClock: the store's own clock counts, nothing expires while a benchmark runs.
	ownClock bool

	random *rand.Rand
	events int // generated so far, or left out: the time of the next one in ticks
	issued int // ids so far
}

func newStream(n, dup int, hotKey bool) *stream {
	return &stream{n: n, dup: dup, hotKey: hotKey, random: rand.New(rand.NewPCG(1, uint64(n)))}
}

// ttl is how long a claim is remembered. Nothing is completed here: the lease is as
// long, so that what is timed is the claim alone.
func (s *stream) ttl() dedup.Time {
	if s.ownClock {
		return dedup.Time(24 * time.Hour)
	}
	return dedup.Time(s.window()) * tick
}

// window is how many messages come within a TTL.
func (s *stream) window() int { return s.n * 100 / max(1, 100-s.dup) }

func (s *stream) lifetimes() dedup.Lifetimes {
	return dedup.Lifetimes{Lease: time.Duration(s.ttl()), TTL: time.Duration(s.ttl())}
}

// An outcome is what a claim must meet.
type outcome uint8

const (
	wins   outcome = iota // a new id
	loses                 // a redelivery
	either                // the hot id: who wins it is not determined
)

// A block is a part of a stream: ids one after the other, the time of the first, one
// tick between two.
type block struct {
	ids      []byte
	text     string // the same, for stores of strings: they keep a part of it
	expected []outcome
	from     dedup.Time
}

func (b *block) key(i int) dedup.Key { return b.ids[i*idBytes : (i+1)*idBytes : (i+1)*idBytes] }
func (b *block) id(i int) string     { return b.text[i*idBytes : (i+1)*idBytes] }

// blockSize is small beside the TTL, since the blocks of several consumers overlap.
func (s *stream) blockSize() int { return min(1024, max(64, s.n/128)) }

// blocks generates the next messages, at least so many.
func (s *stream) blocks(messages int) []block {
	size := s.blockSize()
	blocks := make([]block, (messages+size-1)/size)
	for i := range blocks {
		b := &blocks[i]
		b.ids = make([]byte, size*idBytes)
		b.expected = make([]outcome, size)
		b.from = dedup.Time(s.events) * tick
		for j := range size {
			// A redelivery is of an id that came between a tenth of a TTL ago, when
			// all consumers are past it, and nine tenths, when it still is
			// remembered.
			number := uint64(s.issued)
			switch redelivered := s.issued >= s.n && s.random.IntN(100) < s.dup; {
			case redelivered && s.hotKey:
				b.expected[j], number = either, 1<<64-2
			case redelivered:
				b.expected[j] = loses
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
			// Time passes as if the redeliveries came, too, so that no more than n
			// ids are remembered later on.
			s.events += size * (s.window() - s.n) / s.n
		}
		b.text = string(b.ids)
	}
	return blocks
}

// A claimer is a store under the benchmark.
type claimer interface {
	// claim tells whether the caller won the id; key and id are the same bytes.
	claim(key dedup.Key, id string, now dedup.Time) (bool, error)
}

// A batchClaimer claims many at once.
type batchClaimer interface {
	claimBatch(keys []dedup.Key, now dedup.Time, won []bool) error
}

// A sweeper does not drop expired records by itself; it is called twice in a TTL.
type sweeper interface{ sweep(now dedup.Time) }

// A timekeeper takes the time from elsewhere; it is told once per block.
type timekeeper interface{ setTime(now dedup.Time) }

// A player lets one or several consumers claim what a stream delivers.
type player struct {
	stream  *stream
	claimer claimer
	batch   int // messages claimed in one step

	consumers int // 0: as many as there are processors

	wrong   atomic.Int64
	hotWins atomic.Int64
}

// play claims the blocks with several consumers. Each takes
// the next block, but waits for others that are far behind, so that what is expected
// of an id does not depend on who is scheduled when.
func (p *player) play(tb testing.TB, blocks []block) {
	consumers := p.consumers
	if consumers == 0 {
		consumers = runtime.GOMAXPROCS(0)
	}
	ahead := int64(max(1, p.stream.n/20/p.stream.blockSize()))
	progress := make([]struct {
		block atomic.Int64 // that is worked on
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

// claim claims one block.
func (p *player) claim(b *block, keys []dedup.Key, won []bool) error {
	if t, is := p.claimer.(timekeeper); is {
		t.setTime(b.from)
	}
	if s, is := p.claimer.(sweeper); is {
		half, size := p.stream.ttl()/2, dedup.Time(len(b.expected))*tick
		if b.from/half != (b.from+size)/half {
			s.sweep(b.from)
		}
	}
	var wrong, hotWins int64
	judge := func(i int, won bool) {
		switch expected := b.expected[i]; {
		case expected == either && won:
			hotWins++
		case expected != either && won != (expected == wins):
			wrong++
		}
	}
	if p.batch == 1 {
		for i := range b.expected {
			won, err := p.claimer.claim(b.key(i), b.id(i), b.from+dedup.Time(i)*tick)
			if err != nil {
				return err
			}
			judge(i, won)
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
				judge(from+i, won[i])
			}
		}
	}
	p.wrong.Add(wrong)
	p.hotWins.Add(hotWins)
	return nil
}

// check counts what was answered wrongly. The hot id may be won once in each TTL, and
// must be won again soon after: consumers are a twentieth of a TTL apart at most, and
// its next delivery may be as far.
func (p *player) check() int64 {
	wrong := p.wrong.Load()
	if p.stream.hotKey && !p.stream.ownClock {
		lives := int64(dedup.Time(p.stream.events-p.stream.window()) * tick / p.stream.ttl())
		wrong += max(0, p.hotWins.Load()-lives-1) + max(0, lives*9/10-1-p.hotWins.Load())
	}
	return wrong
}

// heap is what the process holds after a collection, in bytes.
func heap() float64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}

// warm plays two turns of the TTL and returns the bytes that the store then holds for
// each id it must remember. before is the heap without the store.
func (p *player) warm(tb testing.TB, before float64) float64 {
	turns := 2*p.stream.window() + p.stream.window()/4
	for p.stream.events < turns {
		p.play(tb, p.stream.blocks(min(1<<16, p.stream.n)))
	}
	return (heap() - before) / float64(p.stream.n)
}
