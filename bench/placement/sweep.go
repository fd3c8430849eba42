package placement

import (
	"context"
	"sync"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/keytable"
)

// sweepHeaviest is the number of top keys that heaviestKey tries before it scans all keys. It affects only the speed.
// Even among 10,000 partitions, each expects more than six of these keys, so the scan is rare.
const sweepHeaviest = 1 << 16

// sweep returns one compact balance per partition count. It is fast enough for thousands of counts.
func (s *spreader) sweep(ctx context.Context, counts []int) ([]*Balance, error) {
	largest := traffic.Largest(sweepHeaviest, s.keys.Len(), s.weightOf)
	// Generated keys get fewer key sets in a long sweep, so that all together take a few seconds at most.
	const additions, fewest = 200_000_000, 9
	work := 0
	for _, n := range counts {
		work += keyload.LargeKeys + n
	}
	keySets := max(fewest, additions/work) | 1
	// The histograms arrive from several goroutines in any order, so they are collected by partition count.
	swept := make(map[int]*Balance, len(counts))
	var mu sync.Mutex
	err := s.digests.Sweep(ctx, s.keys, counts, func(h keytable.Histogram) {
		b := s.compact(h, largest, s.overNames(h.Partitions, keySets))
		mu.Lock()
		defer mu.Unlock()
		swept[h.Partitions] = b
		s.Progress()
	})
	if err != nil {
		return nil, err
	}
	balances := make([]*Balance, len(counts))
	for i, n := range counts {
		balances[i] = swept[n]
	}
	return balances, nil
}

// compact builds a balance from a histogram. It is safe for concurrent use.
func (s *spreader) compact(h keytable.Histogram, largest []int, median *overNames) *Balance {
	b := s.newBalance(h.Partitions)
	t := s.addEven(totals{load: h.Records, keys: h.Keys, bytes: h.Bytes})
	if s.By == Bytes {
		t.load = h.Bytes
	}
	if t.load == nil { // The input has no sizes.
		t.load = make([]int64, h.Partitions)
	}
	b.measure(t)
	s.expect(b)
	if sum(t.load) > 0 {
		b.HotKey = s.hotKey(b, s.heaviestKey(heaviest(t.load), h.Partitions, largest), t)
	}
	median.apply(b)
	s.conclude(b, t)
	return b
}

// heaviestKey returns the index of the largest key on partition p, out of n partitions. Partition
// p must have a key. It first tries the largest keys, which are in descending order.
func (s *spreader) heaviestKey(p, n int, largest []int) int {
	for _, i := range largest {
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
