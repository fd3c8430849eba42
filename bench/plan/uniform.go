package plan

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/internal/stats"
	"github.com/keyspread/keyspread/partition"
)

// The trials give a new name any partition with the same chance, as the hash of a preset does. A function from
// partition.FromFunc need not: the last digit of a key reaches only ten partitions, however many there are. This file
// finds such a function, and gives the trials its real placements.

// isUniform reports whether the client places keys on n partitions as a uniform random hash could.
func (t *estimate) isUniform(n int) bool {
	if !t.digests.Client().IsFunc() || n <= 1 {
		return true
	}
	if known, ok := t.uniform.Load(n); ok {
		return known.(bool)
	}
	counts := make([]int64, n)
	for key := range t.digests.Len() {
		if p, ok := t.digests.PlaceKey(key, n).Partition(); ok {
			counts[p]++
		}
	}
	uniform := stats.LooksRandom(counts)
	if uniform && t.origin.InventsKeys() && len(t.top) > 0 {
		// A function that parses its keys may fail on other names. That is no fault, because no producer sends them.
		counts, err := t.countRenamed(t.top[0].key, n)
		uniform = err == nil && stats.LooksRandom(counts)
	}
	t.uniform.Store(n, uniform)
	return uniform
}

// countRenamed counts by partition the names that withNames would try for a key. They also show the bias of a function
// if the traffic has too few keys for that.
func (t *estimate) countRenamed(key, n int) (counts []int64, err error) {
	defer partition.Recover(&err)
	const perPartition = 50 // With fewer than about 25 names, a partition that gets none could be chance.
	counts = make([]int64, n)
	var name []byte
	for i := range perPartition * n {
		name = fmt.Appendf(name[:0], "%s-%d", t.table.Key(key), i)
		counts[t.digests.Client().Place(name, n)]++
	}
	return counts, nil
}

// A bias holds what a function that is not uniform does under an allocation.
type bias struct {
	loads [][]load // by window and partition, before any overflow
	homes []int    // the partitions of a sample of the unlisted keys; a new name gets one of them
}

// bias returns nil if the usual trials hold for an allocation.
func (t *estimate) bias(a allocation) *bias {
	if a.keyless || t.isUniform(a.partitions) {
		return nil
	}
	a.overflow = nil
	b := &bias{loads: t.loads(a)}
	// The sample gives a partition with a tenth of the keys its share to within a tenth. A larger one slows the search.
	const sampled = 1024
	lists := t.lists(a)
	for i := range sampled {
		key := int(partition.Draw(searchSeed, 0, 0, i) % uint64(t.keys))
		if t.routable(key) && !lists(key) {
			b.homes = append(b.homes, a.home(t.digests, key)...)
		}
	}
	if b.homes == nil { // Every key is listed, so a new name goes where the function would put a listed one.
		for _, k := range t.top {
			b.homes = append(b.homes, a.home(t.digests, k.key)...)
		}
	}
	return b
}

// apply changes the placement of a window, so that the small keys stay where the function puts them.
func (b *bias) apply(p *trialPlacement, window int) {
	rest := b.loads[window]
	for _, k := range p.keys {
		divide(rest, k.partitions, load{rate: k.rate}, -1)
	}
	p.bins.sumRates(p.even, ratesOf(rest))
	clear(p.deviations)
	clear(p.skews)
	p.hashedBins = make(owners, len(b.homes))
	for i, home := range b.homes {
		p.hashedBins[i] = p.bins[home]
	}
}
