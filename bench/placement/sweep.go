package placement

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition"
)

// sweepHeaviest is how many of the heaviest keys are searched for the heaviest
// one of a partition before all keys are. Among n partitions some n keys must be
// looked at.
const sweepHeaviest = 1 << 16

// Sweep returns a compact spread at every count, in the order given, in a time
// that makes a thousand counts usual: see [partition.Digests.Sweep]. A compact
// spread is that of [Spreader.Spread] without what tells of single partitions (the
// load and the top keys) and without what takes long to compute (the occupancy and
// the reason of the verdict). The verdict is the same; it knows no placement test.
//
// A result takes about a kilobyte. The error is that of the context.
func (s *Spreader) Sweep(ctx context.Context, counts []int) ([]*Spread, error) {
	s.prepare()
	s.heaviest = heaviestKeys(s.keys.Len(), sweepHeaviest, s.weightOf)
	meters := sync.Pool{New: func() any { return new(metrics.Meter) }}
	swept := make(map[int]*Spread, len(counts))
	var one sync.Mutex
	err := s.digests.Sweep(ctx, s.keys, counts, func(h partition.Histogram) {
		meter := meters.Get().(*metrics.Meter)
		r := s.compact(h, meter)
		meters.Put(meter)
		one.Lock()
		defer one.Unlock()
		swept[h.Partitions] = r
		s.reportProgress()
	})
	if err != nil {
		return nil, err
	}
	results := make([]*Spread, len(counts))
	for i, n := range counts {
		results[i] = swept[n]
	}
	return results, nil
}

// Compact reports whether the spread is one of a sweep, of which loads, top keys,
// reason and occupancy are left out.
func (r *Spread) Compact() bool { return len(r.Load) == 0 }

// compact returns the compact spread of a histogram. It changes nothing of the
// Spreader.
func (s *Spreader) compact(h partition.Histogram, meter *metrics.Meter) *Spread {
	r := s.newSpread(h.Partitions)
	load := h.Records
	if s.by == Bytes {
		load = h.Bytes
	}
	if load == nil { // of bytes, and there are none
		load = make([]int64, h.Partitions)
	}
	s.measure(r, meter, load, h.Keys, h.Bytes)
	if r.Imbalance == nil {
		r.Classify()
		return r
	}
	p := heaviest(load)
	r.HotKey = s.hotKey(s.heaviestKey(p, h.Partitions), h.Partitions, load[p])
	verdict := r.verdictInput(load, h.Keys).Verdict()
	r.Verdict = &verdict
	return r
}

// heaviestKey returns the heaviest key in partition p of n, which has one; among
// equals the one seen first.
func (s *Spreader) heaviestKey(p, n int) int {
	for _, i := range s.heaviest {
		if at, ok := s.digests.PlaceKey(i, n).Partition(); ok && at == p {
			return i
		}
	}
	heaviest := -1
	for i := range s.keys.Len() {
		if heaviest >= 0 && s.weightOf(i) <= s.weightOf(heaviest) {
			continue
		}
		if at, ok := s.digests.PlaceKey(i, n).Partition(); ok && at == p {
			heaviest = i
		}
	}
	return heaviest
}

// ByClient returns the results of each client, by count: the clients in the order of
// their first results.
func ByClient(results []*Spread) [][]*Spread {
	var clients [][]*Spread
	at := map[string]int{}
	for _, r := range results {
		if _, known := at[r.Client]; !known {
			at[r.Client] = len(clients)
			clients = append(clients, nil)
		}
		clients[at[r.Client]] = append(clients[at[r.Client]], r)
	}
	for _, c := range clients {
		slices.SortStableFunc(c, func(a, b *Spread) int { return cmp.Compare(a.Partitions, b.Partitions) })
	}
	return clients
}
