package partition

import (
	"context"
	"math/bits"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
)

// A Histogram is what each of a number of partitions receives.
type Histogram struct {
	Partitions int
	Records    []int64 // of partition 0, 1, …
	Keys       []int64 // how many distinct keys
	Bytes      []int64 // nil if the table has none
}

// sized returns the histogram for n partitions, all of them empty, in the same
// memory if that is enough.
func (h *Histogram) sized(n int, bytes bool) Histogram {
	zeros := func(list []int64) []int64 {
		list = slices.Grow(list[:0], n)[:n]
		clear(list)
		return list
	}
	h.Partitions, h.Records, h.Keys = n, zeros(h.Records), zeros(h.Keys)
	if bytes {
		h.Bytes = zeros(h.Bytes)
	}
	return *h
}

// Limits of a sweep. The first two follow from measurements: with more bins in a
// histogram, or fewer keys in a block, the processor waits for memory.
const (
	sweepBins  = 1 << 14 // of a histogram for several counts: 128 KiB
	sweepBlock = 1 << 16 // keys that are counted in one histogram after another: 768 KiB
	sweepBatch = 1 << 21 // bins that are held at a time, unless one histogram has more
)

// Sweep calls yield with the histogram of the table at every count, each once, in
// no particular order and from up to GOMAXPROCS goroutines at the same time; counts
// are 1 to [MaxPartitions]. The digests must be those of the table. Keys that the
// client does not place by their bytes are in no histogram. The histogram is yield's
// only until it returns.
//
// The result is that of [Digests.Place] at every count. Where the partition is a
// remainder (see [Reduction.Dividend]) it is had faster: since h mod n =
// (h mod L) mod n for every n that divides L, the keys are counted by remainder at
// few common multiples L, and these histograms folded. Each key takes about a
// nanosecond for each multiple, of which 1…1000 have 262. Each goroutine holds up to
// 2^21 bins at a time, or as many as the largest count has partitions, of 8 bytes, of
// 16 where totals are very large, and of 8 more where keys have bytes.
//
// The error is that of the context, which is looked at often enough to stop within
// a tenth of a second.
func (d *Digests) Sweep(ctx context.Context, t *KeyTable, counts []int, yield func(Histogram)) error {
	for _, n := range counts {
		checkCount(n)
	}
	if d.Len() != t.Len() {
		panic("partition: the digests belong to a different key table")
	}
	if d.narrow == nil || d.client.Reduction.Dividend == nil {
		return d.sweepSlowly(ctx, t, counts, yield)
	}
	multiples := commonMultiples(counts, max(1, min(sweepBins, d.Len())))
	slices.SortStableFunc(multiples, func(a, b multiple) int { return a.bins - b.bins })
	workers := runtime.GOMAXPROCS(0)
	batches := batched(multiples, workers)
	return together(ctx, min(workers, len(batches)), len(batches), func() func(i int) error {
		s := newSweep(d, t)
		return func(i int) error { return s.run(ctx, batches[i], yield) }
	})
}

// batched divides multiples among as many batches as keep the workers busy, none of
// them larger than [sweepBatch] unless one multiple is.
func batched(multiples []multiple, workers int) [][]multiple {
	all := 0
	for _, m := range multiples {
		all += m.bins
	}
	limit := min(sweepBatch, 1+all/workers)
	var batches [][]multiple
	for len(multiples) > 0 {
		batch, bins := 0, 0
		for batch == 0 || batch < len(multiples) && bins+multiples[batch].bins <= limit {
			bins += multiples[batch].bins
			batch++
		}
		batches = append(batches, multiples[:batch])
		multiples = multiples[batch:]
	}
	return batches
}

// together calls the functions that so many workers have started with, each with the
// next of so many jobs, until all are done, one fails or the context ends.
func together(ctx context.Context, workers, jobs int, start func() func(job int) error) error {
	var next atomic.Int64
	var running sync.WaitGroup
	errs := make([]error, workers)
	for w := range workers {
		running.Go(func() {
			work := start()
			for errs[w] == nil {
				job := int(next.Add(1)) - 1
				if job >= jobs {
					return
				}
				if errs[w] = ctx.Err(); errs[w] == nil {
					errs[w] = work(job)
				}
			}
			next.Store(int64(jobs)) // an error ends the others
		})
	}
	running.Wait()
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// sweepSlowly places every key at every count.
func (d *Digests) sweepSlowly(ctx context.Context, t *KeyTable, counts []int, yield func(Histogram)) error {
	counts = slices.Compact(slices.Sorted(slices.Values(counts)))
	hasBytes := t.hasBytes()
	return together(ctx, min(runtime.GOMAXPROCS(0), len(counts)), len(counts), func() func(i int) error {
		placements := make([]Placement, d.Len())
		var kept Histogram
		return func(i int) error {
			n := counts[i]
			d.Place(placements, n)
			h := kept.sized(n, hasBytes)
			for i, placement := range placements {
				if p, ok := placement.Partition(); ok {
					h.Records[p] += t.records[i]
					h.Keys[p]++
					if hasBytes {
						h.Bytes[p] += t.Bytes(i)
					}
				}
			}
			yield(h)
			return nil
		}
	})
}

// hasBytes reports whether the table has bytes.
func (t *KeyTable) hasBytes() bool {
	_, bytes := t.Total()
	return bytes > 0
}

// A sweep counts the keys of a table by remainder.
type sweep struct {
	digests *Digests
	table   *KeyTable

	// A bin is one word with the number of keys in its low bits and the records
	// above, as long as both totals fit; else records and keys are apart. Zero
	// means apart.
	keyBits int

	zero struct{ records, keys, bytes int64 } // of keys that are always in partition 0

	dividends []uint32 // of the block's keys
	weights   []uint64 // what each key adds to its bin
	ones      []uint64 // what each adds to a bin of keys; nil if they are not apart
	bytes     []uint64 // what each adds to a bin of bytes; nil if there are none

	yielded    Histogram
	sums, more []uint64 // of folded bins
}

func newSweep(d *Digests, t *KeyTable) *sweep {
	s := &sweep{digests: d, table: t}
	var records int64
	keys := 0
	for i, r := range t.records {
		switch {
		case d.hashes(i):
			records += r
			keys++
		case d.rules[i] == PartitionZero:
			s.zero.records += r
			s.zero.keys++
			s.zero.bytes += t.Bytes(i)
		}
	}
	block := min(sweepBlock, d.Len())
	s.dividends, s.weights = make([]uint32, 0, block), make([]uint64, 0, block)
	if keyBits := bits.Len(uint(keys)); keyBits+bits.Len64(uint64(records)) <= 64 {
		s.keyBits = keyBits
	}
	if s.keyBits == 0 {
		s.ones = slices.Repeat([]uint64{1}, block)
	}
	if t.hasBytes() {
		s.bytes = make([]uint64, 0, block)
	}
	return s
}

// A tally is a histogram of remainders.
type tally struct {
	divisor
	bins  []uint64 // as in sweep.keyBits
	keys  []uint64 // nil if they are not apart
	bytes []uint64 // nil if there are none
}

// run yields the histograms of the counts of the multiples.
func (s *sweep) run(ctx context.Context, multiples []multiple, yield func(Histogram)) error {
	tallies := make([]tally, len(multiples))
	for i, m := range multiples {
		tallies[i] = tally{divisor: newDivisor(m.bins), bins: make([]uint64, m.bins)}
		if s.ones != nil {
			tallies[i].keys = make([]uint64, m.bins)
		}
		if s.bytes != nil {
			tallies[i].bytes = make([]uint64, m.bins)
		}
	}
	for from := 0; from < s.digests.Len(); from += sweepBlock {
		if err := ctx.Err(); err != nil {
			return err
		}
		s.load(from, min(from+sweepBlock, s.digests.Len()))
		for i := 0; i < len(tallies); i += 2 {
			a, b := tallies[i], tallies[min(i+1, len(tallies)-1)]
			if i+1 == len(tallies) {
				unused := make([]uint64, 1)
				b = tally{newDivisor(1), unused, unused, unused}
			}
			count(a.divisor, b.divisor, a.bins, b.bins, s.dividends, s.weights)
			if s.ones != nil {
				count(a.divisor, b.divisor, a.keys, b.keys, s.dividends, s.ones)
			}
			if s.bytes != nil {
				count(a.divisor, b.divisor, a.bytes, b.bytes, s.dividends, s.bytes)
			}
		}
	}
	for i, m := range multiples {
		for _, n := range m.counts {
			if err := ctx.Err(); err != nil {
				return err
			}
			yield(s.histogram(tallies[i], n))
		}
	}
	return nil
}

// load makes keys from…to-1 the current block.
func (s *sweep) load(from, to int) {
	s.dividends, s.weights, s.bytes = s.dividends[:0], s.weights[:0], s.bytes[:0]
	dividend := s.digests.client.Reduction.Dividend
	for i := from; i < to; i++ {
		if !s.digests.hashes(i) {
			continue
		}
		s.dividends = append(s.dividends, dividend(s.digests.narrow[i]))
		weight := uint64(s.table.records[i])
		if s.ones == nil {
			weight = weight<<s.keyBits | 1
		}
		s.weights = append(s.weights, weight)
		if s.bytes != nil {
			s.bytes = append(s.bytes, uint64(s.table.Bytes(i)))
		}
	}
}

// count adds the weight of each key to the bin of its remainder by a, and to that
// by b. Two at a time take less than twice the time of one.
func count(a, b divisor, binsOfA, binsOfB []uint64, dividends []uint32, weights []uint64) {
	binsOfA, binsOfB = binsOfA[:a.n], binsOfB[:b.n]
	weights = weights[:len(dividends)]
	for i, x := range dividends {
		weight := weights[i]
		binsOfA[a.remainder(x)] += weight
		binsOfB[b.remainder(x)] += weight
	}
}

// histogram folds a tally to n partitions.
func (s *sweep) histogram(t tally, n int) Histogram {
	h := s.yielded.sized(n, t.bytes != nil)
	s.sums = folded(s.sums, t.bins, n)
	if t.keys == nil {
		for p, bin := range s.sums {
			h.Records[p] = int64(bin >> s.keyBits)
			h.Keys[p] = int64(bin & (1<<s.keyBits - 1))
		}
	} else {
		s.more = folded(s.more, t.keys, n)
		for p, bin := range s.sums {
			h.Records[p], h.Keys[p] = int64(bin), int64(s.more[p])
		}
	}
	if t.bytes != nil {
		s.more = folded(s.more, t.bytes, n)
		for p, bin := range s.more {
			h.Bytes[p] = int64(bin)
		}
		h.Bytes[0] += s.zero.bytes
	}
	h.Records[0] += s.zero.records
	h.Keys[0] += s.zero.keys
	return h
}

// folded returns, in the memory of sums, those of the bins whose indexes have the same remainder by n,
// which divides their number.
func folded(sums, bins []uint64, n int) []uint64 {
	sums = append(sums[:0], bins[:n]...)
	for from := n; from < len(bins); from += n {
		part := bins[from : from+n]
		for i := range sums {
			sums[i] += part[i]
		}
	}
	return sums
}
