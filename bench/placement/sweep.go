package placement

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/keyspread/keyspread/partition"
)

// sweepHeaviest is the number of top keys that heaviestKey tries before it scans all keys.
const sweepHeaviest = 1 << 16

// Sweep returns one spread per partition count, without per-partition details (see
// [Spread.Compact]). It is fast enough for thousands of counts, and each result takes about 1 kB.
// It does not call [Spreader.Test], and fails only if ctx ends.
func (s *Spreader) Sweep(ctx context.Context, counts []int) ([]*Spread, error) {
	s.prepare()
	s.heaviest = heaviestKeys(s.keys.Len(), sweepHeaviest, s.weightOf)
	swept := make(map[int]*Spread, len(counts))
	var mu sync.Mutex
	err := s.digests.Sweep(ctx, s.keys, counts, func(h partition.Histogram) {
		r := s.compact(h)
		mu.Lock()
		defer mu.Unlock()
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

// Compact reports whether r comes from [Spreader.Sweep] and omits Load, TopKeys, Tenants,
// Occupancy and Reason.
func (r *Spread) Compact() bool { return len(r.Load) == 0 }

// compact builds a spread from a histogram. It is safe for concurrent use.
func (s *Spreader) compact(h partition.Histogram) *Spread {
	r := s.newSpread(h.Partitions)
	load := h.Records
	if s.by == Bytes {
		load = h.Bytes
	}
	if load == nil { // The input has no sizes.
		load = make([]int64, h.Partitions)
	}
	s.measure(r, load, h.Keys, h.Bytes)
	if r.Imbalance == nil {
		r.Classify()
		return r
	}
	p := heaviest(load)
	r.HotKey = s.hotKey(s.heaviestKey(p, h.Partitions), h.Partitions, load[p])
	verdict := r.verdictInput(load, h.Keys).Verdict()
	if !r.Biased && !r.inconclusive(verdict) {
		r.Verdict = &verdict
	}
	return r
}

// heaviestKey returns the index of the largest key on partition p, out of n partitions. Partition
// p must have a key.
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

// ByClient groups results by client in order of appearance, and sorts each group by partition
// count.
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
