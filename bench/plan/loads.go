package plan

import (
	"cmp"
	"context"
	"slices"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/partition"
)

// A candidate is a strategy with a partition count.
type candidate struct {
	strategy   string // registry name
	partitions int
	hot        int // number of top keys to isolate or salt
	salts      int // salts per hot key
}

// The strategies that the planner considers.
const (
	keyHash  = "key-hash"
	isolated = "isolated" // each hot key gets one of the last partitions
	salted   = "salted"   // each hot key is split over consecutive partitions
)

// hashedPartitions returns the partition count without the isolated partitions.
func (w candidate) hashedPartitions() int {
	if w.strategy == isolated {
		return w.partitions - w.hot
	}
	return w.partitions
}

// maxHot is the most keys that a plan may isolate or salt. A longer list would be hard to maintain by hand.
const maxHot = 16

// A hotKey is one of the largest keys.
type hotKey struct {
	index int     // index in the key table
	share float64 // share of the total load
}

// loads computes each partition's share of the total load for a candidate.
type loads struct {
	keys          *partition.KeyTable
	digests       *partition.Digests
	by            placement.Weight
	total         float64
	undecided     float64  // share of the load not partitioned by key
	hot           []hotKey // largest first, at most maxHot
	maxPartitions int
	keyHash       [][]float64
	tail          *metrics.Weights // keys not in hot; built on first use
}

func newLoads(keys *partition.KeyTable, client *partition.Client, by placement.Weight, upper int) *loads {
	l := &loads{keys: keys, digests: partition.NewDigests(keys, client), by: by, maxPartitions: upper,
		keyHash: make([][]float64, upper+1)}
	l.total = float64(by.Of(keys.Total()))
	for i := range keys.Len() {
		share := float64(l.weight(i)) / l.total
		if !l.digests.Rule(i).Decides() {
			l.undecided += share
			continue
		}
		if len(l.hot) < maxHot || share > l.hot[maxHot-1].share {
			l.hot = append(l.hot, hotKey{i, share})
			slices.SortStableFunc(l.hot, func(a, b hotKey) int { return cmp.Compare(b.share, a.share) })
			l.hot = l.hot[:min(len(l.hot), maxHot)]
		}
	}
	return l
}

func (l *loads) weight(i int) int64 { return l.by.Of(l.keys.Records(i), l.keys.Bytes(i)) }

// compute caches the partition loads under plain key hashing for every count from n to 2n.
// Computing the whole range costs little more than computing one count.
func (l *loads) compute(ctx context.Context, n int) error {
	if l.keyHash[n] != nil {
		return nil
	}
	var counts []int
	for m := n; m <= min(2*n, l.maxPartitions); m++ {
		if l.keyHash[m] == nil {
			counts = append(counts, m)
		}
	}
	return l.digests.Sweep(ctx, l.keys, counts, func(h partition.Histogram) {
		weights := h.Records
		if l.by == placement.Bytes {
			weights = h.Bytes
		}
		shares := make([]float64, h.Partitions)
		for p := range shares {
			shares[p] = l.undecided / float64(h.Partitions)
			if weights != nil {
				shares[p] += float64(weights[p]) / l.total
			}
		}
		l.keyHash[h.Partitions] = shares // Concurrent callbacks write different elements.
	})
}

// shares returns each partition's share of the load. Call compute first.
func (l *loads) shares(w candidate) []float64 {
	shares := slices.Clone(l.keyHash[w.hashedPartitions()])
	for _, key := range l.hot[:w.hot] {
		home, _ := l.digests.PlaceKey(key.index, w.hashedPartitions()).Partition()
		shares[home] -= key.share
		if w.strategy == isolated {
			shares = append(shares, key.share)
			continue
		}
		for salt := range w.salts {
			shares[(home+salt)%w.partitions] += key.share / float64(w.salts)
		}
	}
	return shares
}

// roundRobinShares returns each active member's load under round-robin assignment, which
// cooperative-sticky also uses for a new group.
func roundRobinShares(shares []float64, members int) []float64 {
	if members == 0 || members >= len(shares) {
		return shares
	}
	byMember := make([]float64, members)
	for p, share := range shares {
		byMember[p%members] += share
	}
	return byMember
}

// rangeShares returns each member's load under the range assignor.
func rangeShares(shares []float64, members int) []float64 {
	byMember := make([]float64, members)
	each, more := len(shares)/members, len(shares)%members
	for p, share := range shares {
		if first := more * (each + 1); p < first {
			byMember[p/(each+1)] += share
		} else {
			byMember[more+(p-first)/each] += share
		}
	}
	return byMember
}

// weights returns the key weights for random placement, with salted keys split and isolated keys
// removed.
func (l *loads) weights(w candidate) *metrics.Weights {
	if l.tail == nil {
		isHot := map[int]bool{}
		for _, key := range l.hot {
			isHot[key.index] = true
		}
		l.tail = new(metrics.Weights)
		for i := range l.keys.Len() {
			if !isHot[i] && l.digests.Rule(i).Decides() {
				l.tail.Add(l.weight(i))
			}
		}
	}
	weights := l.tail.Clone()
	for i, key := range l.hot {
		switch {
		case i >= w.hot:
			weights.Add(l.weight(key.index))
		case w.strategy == salted:
			weights.AddSplit(l.weight(key.index), w.salts)
		}
	}
	return weights
}
