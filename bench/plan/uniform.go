package plan

import (
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/keysets"
	"github.com/keyspread/keyspread/bench/internal/stats"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition/routers"
)

// The trials give a new name any partition with the same chance, as the hash of a preset does. A function from
// partition.FromFunc need not: the last digit of a key reaches only ten partitions, however many there are. This file
// finds such a function, and gives the trials its real placements.

// isUniform reports whether the client places keys on n partitions as a uniform random hash could.
func (t *estimate) isUniform(n int) bool {
	if !t.traffic.Digests.Client().IsFunc() || n <= 1 {
		return true
	}
	if known, ok := t.uniform.Load(n); ok {
		return known.(bool)
	}
	uniform := stats.LooksRandom(t.keyCounts(n))
	if uniform && t.traffic.Origin.HasGeneratedKeys() && len(t.traffic.Top) > 0 {
		counts := t.countRenamed(t.traffic.Top[0].Key, n)
		uniform = counts != nil && stats.LooksRandom(counts)
	}
	t.uniform.Store(n, uniform)
	return uniform
}

// keyCounts returns the number of keys on each of n partitions.
func (t *estimate) keyCounts(n int) []int64 {
	counts := make([]int64, n)
	for key := range t.traffic.Digests.Len() {
		if p, ok := t.traffic.Digests.PlaceKey(key, n).Partition(); ok {
			counts[p]++
		}
	}
	return counts
}

// weakHash returns a warning if the function itself, and not chance, spreads the keys unevenly over n partitions.
func (t *estimate) weakHash(n int) []finding.Finding {
	if t.isUniform(n) {
		return nil
	}
	counts := t.keyCounts(n)
	even := math.Ceil(float64(t.traffic.Keys) / float64(n))
	if imbalance := float64(slices.Max(counts)) / even; imbalance > metrics.UnevenImbalance {
		return []finding.Finding{{Code: finding.WeakHash, Partitions: n, Value: imbalance}}
	}
	return nil
}

// inseparable returns the rate of the keys that a function keeps on one partition however far the topic may grow, or 0
// for a uniform hash. For example, the last digit keeps a tenth of the keys together. They limit a topic as one key does.
func (k counter) inseparable() float64 {
	n := min(k.demand.MaxPartitions, max(k.demand.countCap(), weights.formulaFactor*k.demand.Partitions))
	if k.isUniform(n) {
		return 0
	}
	a := keyHash(n)
	return k.highestRate(a, a.eachPartition())
}

// countRenamed counts other names for a key by partition. They also show the bias of a function
// if the traffic has too few keys for that. The result is nil if the function refuses a name.
func (t *estimate) countRenamed(key, n int) []int64 {
	defer keysets.IgnoreRefusal()
	const perPartition = 50 // With fewer than about 25 names, a partition that gets none could be chance.
	counts := make([]int64, n)
	var name []byte
	for i := range perPartition * n {
		name = keysets.Rename(name[:0], t.traffic.Table.Key(key), 0, i)
		counts[t.traffic.Digests.Client().Place(name, n)]++
	}
	return counts
}

// A bias holds what a function that is not uniform does under an allocation.
type bias struct {
	loads [][]float64 // by window and partition, before any overflow
	homes []int       // the partitions of a sample of the unlisted keys; a new name gets one of them
}

// bias returns nil if the usual trials hold for an allocation.
func (t *estimate) bias(a allocation) *bias {
	if a.keyless || t.isUniform(a.partitions) {
		return nil
	}
	a.overflow = nil
	b := &bias{loads: t.partitionRates(a)}
	// The sample gives a partition with a tenth of the keys its share to within a tenth. A larger one slows the search.
	const sampled = 1024
	lists := t.lists(a)
	for i := range sampled {
		key := int(routers.Draw(searchSeed, 0, 0, i) % uint64(t.traffic.Keys))
		if t.traffic.Routable(key) && !lists(key) {
			b.homes = append(b.homes, a.home(t.traffic.Digests, key)...)
		}
	}
	if b.homes == nil { // Every key is listed, so a new name goes where the function would put a listed one.
		for _, k := range t.traffic.Top {
			b.homes = append(b.homes, a.home(t.traffic.Digests, k.Key)...)
		}
	}
	return b
}

// apply changes the placement of a window, so that the small keys stay where the function puts them.
func (b *bias) apply(p *trialPlacement, window int) {
	rest := b.loads[window]
	for _, k := range p.keys {
		keyload.Divide(rest, k.partitions, -k.rate)
	}
	keyload.ByOwnerTo(p.even, rest, p.bins)
	clear(p.deviations)
	clear(p.skews)
	p.hashedBins = make(owners, len(b.homes))
	for i, home := range b.homes {
		p.hashedBins[i] = p.bins[home]
	}
}
