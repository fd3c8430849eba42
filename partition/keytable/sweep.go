package keytable

import (
	"context"
	"math/bits"
	"runtime"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/fault"
)

// A Histogram holds the load of each partition at one partition count.
type Histogram struct {
	Partitions int     // the partition count, which is the length of each list
	Records    []int64 // records per partition
	Keys       []int64 // distinct keys per partition
	Bytes      []int64 // bytes per partition; nil if sizes are unknown
}

// reset clears the histogram and resizes it to n partitions, reusing its memory.
func (h *Histogram) reset(n int, bytes bool) Histogram {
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

// The first two limits were tuned by benchmark to keep the working set in the CPU cache.
const (
	sweepBins  = 1 << 14 // maximum bins in a shared histogram (128 KiB)
	sweepBlock = 1 << 16 // keys processed per block (768 KiB)
	sweepBatch = 1 << 21 // maximum bins per worker, unless a single histogram is larger
)

// Sweep calls yield with the table's histogram at each distinct partition count. Calls are
// concurrent and unordered, and yield must not retain the histogram. Keys without a fixed
// partition are omitted.
//
// For modulo reductions, Sweep is much faster than calling [Digests.Place] per count. If n divides
// L, then h mod n = (h mod L) mod n, so one histogram modulo L serves all divisors of L.
//
// Sweep returns a [*partition.Fault], or the error of ctx. It panics if a count is invalid or d was built
// from another table.
func (d *Digests) Sweep(ctx context.Context, t *Table, counts []int, yield func(Histogram)) error {
	for _, n := range counts {
		mustBeValidCount(n)
	}
	if d.Len() != t.Len() {
		panic("keytable: the digests belong to a different key table")
	}
	// A bin holds its keys and its records in one word. For a million keys, that leaves room for 17 trillion records.
	keyBits := bits.Len(uint(t.Len()))
	if d.client.Dividend() == nil || keyBits+bits.Len64(uint64(t.totalRecords)) > 64 {
		return d.sweepEachCount(ctx, t, counts, yield)
	}
	multiples := commonMultiples(counts, max(1, min(sweepBins, d.Len())))
	slices.SortStableFunc(multiples, func(a, b countGroup) int { return a.bins - b.bins })
	workers := runtime.GOMAXPROCS(0)
	batches := batched(multiples, workers)
	return runWorkers(ctx, len(batches), func() func(i int) error {
		s := newSweep(d, t, keyBits)
		return func(i int) error { return s.run(ctx, batches[i], yield) }
	})
}

// batched divides the histograms to compute into about one batch per worker, of up to sweepBatch
// bins.
func batched(multiples []countGroup, workers int) [][]countGroup {
	all := 0
	for _, m := range multiples {
		all += m.bins
	}
	limit := min(sweepBatch, 1+all/workers)
	var batches [][]countGroup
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

// runWorkers runs jobs on up to GOMAXPROCS goroutines. Each goroutine calls
// newWorker once, so that it can reuse its buffers across jobs.
func runWorkers(ctx context.Context, jobs int, newWorker func() func(job int) error) error {
	var next atomic.Int64
	var group errgroup.Group
	for range min(runtime.GOMAXPROCS(0), jobs) {
		group.Go(func() (err error) {
			defer fault.Recover(&err)
			work := newWorker()
			for ctx.Err() == nil {
				job := int(next.Add(1)) - 1
				if job >= jobs {
					return nil
				}
				if err := work(job); err != nil {
					return err
				}
			}
			return ctx.Err()
		})
	}
	return group.Wait()
}

// sweepEachCount places every key at every count. It works for any reduction.
func (d *Digests) sweepEachCount(ctx context.Context, t *Table, counts []int, yield func(Histogram)) error {
	counts = slices.Compact(slices.Sorted(slices.Values(counts)))
	hasBytes := t.totalBytes > 0
	return runWorkers(ctx, len(counts), func() func(i int) error {
		placements := make([]partition.Placement, d.Len())
		var kept Histogram
		return func(i int) error {
			n := counts[i]
			d.Place(placements, n)
			h := kept.reset(n, hasBytes)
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

// A sweep holds one worker's buffers for counting keys by remainder.
type sweep struct {
	digests *Digests
	table   *Table

	// keyBits is the number of low bits in a bin that count keys; the higher bits count records.
	keyBits int

	zero struct{ records, keys, bytes int64 } // totals for keys with the PartitionZero rule

	dividends []uint32 // hash of each key in the current block, before the modulo
	weights   []uint64 // amount that each key adds to its bin
	bytes     []uint64 // byte count increments; nil if sizes are unknown

	yielded Histogram
	sums    []uint64 // scratch space for foldBins
}

func newSweep(d *Digests, t *Table, keyBits int) *sweep {
	s := &sweep{digests: d, table: t, keyBits: keyBits}
	for i, rule := range d.rules {
		if rule == partition.PartitionZero {
			s.zero.records += t.records[i]
			s.zero.keys++
			s.zero.bytes += t.Bytes(i)
		}
	}
	block := min(sweepBlock, d.Len())
	s.dividends = make([]uint32, 0, block)
	s.weights = make([]uint64, 0, block)
	if t.totalBytes > 0 {
		s.bytes = make([]uint64, 0, block)
	}
	return s
}

// A tally is a histogram of key hashes modulo one divisor.
type tally struct {
	divisor
	bins  []uint64 // record and key counts; see sweep.keyBits
	bytes []uint64 // nil if sizes are unknown
}

// run yields a histogram for every count in multiples.
func (s *sweep) run(ctx context.Context, multiples []countGroup, yield func(Histogram)) error {
	tallies := make([]tally, len(multiples))
	for i, m := range multiples {
		tallies[i] = tally{divisor: newDivisor(m.bins), bins: make([]uint64, m.bins)}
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
				b = tally{newDivisor(1), unused, unused}
			}
			countPair(a.divisor, b.divisor, a.bins, b.bins, s.dividends, s.weights)
			if s.bytes != nil {
				countPair(a.divisor, b.divisor, a.bytes, b.bytes, s.dividends, s.bytes)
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

// load makes the keys in [from, to) the current block.
func (s *sweep) load(from, to int) {
	s.dividends = s.dividends[:0]
	s.weights = s.weights[:0]
	s.bytes = s.bytes[:0]
	dividend := s.digests.client.Dividend()
	for i := from; i < to; i++ {
		if !s.digests.hashes(i) {
			continue
		}
		s.dividends = append(s.dividends, dividend(s.digests.narrow[i]))
		s.weights = append(s.weights, uint64(s.table.records[i])<<s.keyBits|1)
		if s.bytes != nil {
			s.bytes = append(s.bytes, uint64(s.table.Bytes(i)))
		}
	}
}

// countPair adds each key's weight to two histograms, which is faster than two separate passes.
func countPair(a, b divisor, binsOfA, binsOfB []uint64, dividends []uint32, weights []uint64) {
	binsOfA, binsOfB = binsOfA[:a.n], binsOfB[:b.n]
	weights = weights[:len(dividends)]
	for i, x := range dividends {
		weight := weights[i]
		binsOfA[a.remainder(x)] += weight
		binsOfB[b.remainder(x)] += weight
	}
}

func (s *sweep) histogram(t tally, n int) Histogram {
	h := s.yielded.reset(n, t.bytes != nil)
	s.sums = foldBins(s.sums, t.bins, n)
	for p, bin := range s.sums {
		h.Records[p] = int64(bin >> s.keyBits)
		h.Keys[p] = int64(bin & (1<<s.keyBits - 1))
	}
	if t.bytes != nil {
		s.sums = foldBins(s.sums, t.bytes, n)
		for p, bin := range s.sums {
			h.Bytes[p] = int64(bin)
		}
		h.Bytes[0] += s.zero.bytes
	}
	h.Records[0] += s.zero.records
	h.Keys[0] += s.zero.keys
	return h
}

// foldBins sums the bins whose indexes are equal modulo n, reusing sums. The number of bins must
// be a multiple of n.
func foldBins(sums, bins []uint64, n int) []uint64 {
	sums = append(sums[:0], bins[:n]...)
	for from := n; from < len(bins); from += n {
		part := bins[from : from+n]
		for i := range sums {
			sums[i] += part[i]
		}
	}
	return sums
}

// A countGroup is a group of partition counts and a common multiple of them, bins. One histogram of
// hashes modulo bins is enough to derive the histogram for each count.
type countGroup struct {
	bins   int
	counts []int
}

// commonMultiples groups the counts under a few common multiples no larger than limit. A count
// above the limit forms its own group. For example, the counts 1 to 1000 need 262 multiples with a
// limit of 2^14.
func commonMultiples(counts []int, limit int) []countGroup {
	counts = slices.Compact(slices.Sorted(slices.Values(counts)))
	above, _ := slices.BinarySearch(counts, limit+1)
	chosen := cover(counts[:above], limit)
	multiples := make([]countGroup, 0, len(chosen)+len(counts)-above)
	at := make([]int, limit+1) // at[bins] is the position of bins in multiples plus 1, or 0
	for _, bins := range chosen {
		multiples = append(multiples, countGroup{bins: bins})
		at[bins] = len(multiples)
	}
	for _, n := range counts[:above] {
		bins := n
		for at[bins] == 0 {
			bins += n
		}
		m := &multiples[at[bins]-1]
		m.counts = append(m.counts, n)
	}
	for _, n := range counts[above:] {
		multiples = append(multiples, countGroup{n, []int{n}})
	}
	return multiples
}

// cover returns a sorted set of numbers up to limit that includes a multiple of every count. It
// solves this set cover problem greedily.
func cover(counts []int, limit int) []int {
	left := make([]bool, limit+1) // counts that still need a multiple
	for _, n := range counts {
		left[n] = true
	}
	gain := make([]int, limit+1) // gain[m] is the number of those counts that divide m
	most := 0
	for _, n := range counts {
		for m := 2 * n; m <= limit && left[n]; m += n {
			left[n] = !left[m] // Skip n if it divides another count, whose multiple serves both.
		}
		for m := n; m <= limit && left[n]; m += n {
			gain[m]++
			most = max(most, gain[m])
		}
	}
	markCovered := func(n int) {
		for m := n; m <= limit && left[n]; m += n {
			gain[m]--
		}
		left[n] = false
	}
	var chosen []int
	for ; most > 0; most-- { // Gains only fall, so one pass from the highest is enough.
		for bins := range gain {
			if gain[bins] < most {
				continue
			}
			chosen = append(chosen, bins)
			for d := 1; d*d <= bins; d++ {
				if bins%d == 0 {
					markCovered(d)
					markCovered(bins / d)
				}
			}
		}
	}
	slices.Sort(chosen)
	return chosen
}

// A divisor computes x mod n with two multiplications instead of a division. The result is exact
// for all 32-bit x and n.
//
// Source: Lemire, Kaser and Kurz, "Faster remainder by direct computation", Software: Practice and
// Experience 49 (2019), theorem 1.
type divisor struct {
	n          uint64 // 1…2^32 - 1
	reciprocal uint64 // ⌈2^64 / n⌉ mod 2^64, which is 0 for n = 1
}

func newDivisor(n int) divisor {
	return divisor{uint64(n), ^uint64(0)/uint64(n) + 1}
}

func (d divisor) remainder(x uint32) uint64 {
	fraction := d.reciprocal * uint64(x) // fractional part of x/n, in units of 2^-64
	r, _ := bits.Mul64(fraction, d.n)
	return r
}
