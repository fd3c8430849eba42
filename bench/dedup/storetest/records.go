package storetest

import (
	"context"
	"fmt"
	"math"
	"runtime"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/internal/benchkeys"
)

const (
	// manyCallers is enough for a server to sync several writes together. Many more would mostly wait for a core or
	// for a connection on a small machine.
	manyCallers = 16
	// One in so many records is a redelivery. A redelivery writes nothing, so a higher share would flatter the stores
	// that sync to disk.
	recordsPerRedelivery = 100
	// With fewer entries, a chunk would be so short that starting its goroutines would show in the results.
	minEntries = 200
)

// timeRecords delivers b.N records through guards, with so many concurrent callers.
func (f *fixture) timeRecords(b *testing.B, concurrency int) {
	callers := make([]*caller, concurrency)
	for i := range callers {
		callers[i] = newCaller(b, f)
	}
	// Each new key advances the time. While one caller waits for a core, the others could outrun its lease, and a correct
	// store would give a wrong verdict. So the callers wait for each other after each chunk of records,
	// which spans half a lifetime.
	chunk := f.entries / 2
	end := f.delivered + uint64(b.N)

	before := allocations()
	b.ReportAllocs()
	b.ResetTimer()
	for f.delivered < end {
		if err := f.deliverChunk(callers, min(chunk, end-f.delivered)); err != nil {
			b.Fatal(err)
		}
	}
	b.StopTimer()

	// Package testing rounds down. An allocation in Complete is 0.99 per record, and would be reported as none.
	b.ReportMetric(math.Round(float64(allocations()-before)/float64(b.N)), "allocs/op")
	f.report(b, "records/s")
}

// deliverChunk gives each caller an equal part of the next records. If the callers took them from a shared counter, that
// counter would slow down a store in memory.
func (f *fixture) deliverChunk(callers []*caller, records uint64) error {
	start := func(part int) uint64 { return f.delivered + records*uint64(part)/uint64(len(callers)) }
	var group errgroup.Group
	for i, c := range callers {
		group.Go(func() error { return c.deliverAll(start(i), start(i+1)) })
	}
	err := group.Wait()
	f.delivered += records
	return err
}

// keysBefore returns the number of keys that are completed before the record at a position. That is also the number of
// the next new key.
func (f *fixture) keysBefore(position uint64) uint64 {
	return f.entries + position - position/recordsPerRedelivery
}

// A caller is one thread of a consumer.
type caller struct {
	fixture *fixture
	guard   *dedup.Guard
	next    uint64 // the number of its next new key, which sets its clock
	key     [benchkeys.Bytes]byte
	_       [64]byte // padding against false sharing
}

func newCaller(b *testing.B, f *fixture) *caller {
	c := &caller{fixture: f}
	guard, err := dedup.NewGuard(f.store, dedup.FailClosed, func() dedup.Time { return f.time(c.next) })
	if err != nil {
		b.Fatal(err)
	}
	c.guard = guard
	return c
}

// deliverAll delivers the records at the positions from start to end-1. A redelivery repeats the caller's last record,
// as a producer's retry does. That also checks a sample of the timed completions.
func (c *caller) deliverAll(start, end uint64) error {
	last := c.fixture.keysBefore(c.fixture.delivered) - 1 // completed before this chunk
	for position := start; position < end; position++ {
		c.next = c.fixture.keysBefore(position)
		want := dedup.Skipped
		if (position+1)%recordsPerRedelivery != 0 {
			want = dedup.Applied
			last = c.next
		}
		if err := c.deliver(last, want); err != nil {
			return err
		}
	}
	return nil
}

func (c *caller) deliver(number uint64, want dedup.Verdict) error {
	key := c.key[:]
	benchkeys.Put(key, number)
	verdict, _, err := c.guard.Do(context.Background(), key, noEffect)
	if err != nil {
		return fmt.Errorf("record %q: %s, want %s: %w", key, verdict, want, err)
	}
	if verdict != want {
		return fmt.Errorf("record %q: %s, want %s: check the store with storetest.Run", key, verdict, want)
	}
	return nil
}

func noEffect(context.Context, dedup.Token) ([]byte, error) { return nil, nil }

// allocations returns the number of heap objects that the process has allocated so far.
func allocations() uint64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.Mallocs
}
