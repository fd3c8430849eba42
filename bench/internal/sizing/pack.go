package sizing

import (
	"cmp"
	"math"
	"slices"
)

// A Packing is the problem of placing the largest keys on partitions that already hold the hashed keys.
// Loads are given for one or more time windows, in any one unit.
type Packing struct {
	Hashed [][]float64 // load of the hashed keys, by window and partition
	Keys   [][]float64 // load of the keys to place, by key and window; the largest key comes first
	Limits []Limit     // every partition must be in at least one
}

// A Limit is the capacity of a set of partitions, such as one partition or all that one consumer reads.
type Limit struct {
	Partitions []int   // the members of the set, numbered from 0
	Load       float64 // above 0
}

// Place returns the partition of each key. The result is deterministic. It can exceed the limits, so the caller must
// check it.
//
// Each key goes to the least utilised partition, largest key first. This is the LPT rule from Graham, "Bounds on
// multiprocessing timing anomalies", 1969.
func (p Packing) Place() []int {
	b := packer{limits: p.Limits, limitsOf: make([][]int, len(p.Hashed[0])), loads: make([][]float64, len(p.Limits))}
	for l, limit := range p.Limits {
		b.loads[l] = make([]float64, len(p.Hashed))
		for _, partition := range limit.Partitions {
			b.limitsOf[partition] = append(b.limitsOf[partition], l)
			for w, hashed := range p.Hashed {
				b.loads[l][w] += hashed[partition]
			}
		}
	}
	placed := make([]int, len(p.Keys))
	for k, key := range p.Keys {
		placed[k] = b.choose(key)
		for _, l := range b.limitsOf[placed[k]] {
			for w, load := range key {
				b.loads[l][w] += load
			}
		}
	}
	return placed
}

type packer struct {
	limits   []Limit
	limitsOf [][]int     // indexes into limits, by partition
	loads    [][]float64 // by limit and window
}

// busiestWindows returns the windows that decide where a key goes. Their number is limited for speed.
func busiestWindows(key []float64) (windows []int) {
	for w, load := range key {
		if load > 0 {
			windows = append(windows, w)
		}
	}
	slices.SortStableFunc(windows, func(v, w int) int { return cmp.Compare(key[w], key[v]) })
	return windows[:min(len(windows), 16)]
}

// choose returns the partition that is least utilised with a key. Ties go to the lower load of the partition's last
// limit, so that a consumer's keys spread over its partitions, and then to the lowest number.
func (b *packer) choose(key []float64) (best int) {
	windows := busiestWindows(key)
	lowest, lowestLast := math.Inf(1), 0.0
	for partition, limits := range b.limitsOf {
		var utilisation, last float64
		for _, l := range limits {
			for _, w := range windows {
				utilisation = max(utilisation, (b.loads[l][w]+key[w])/b.limits[l].Load)
			}
		}
		if len(limits) > 1 && len(windows) > 0 {
			last = b.loads[limits[len(limits)-1]][windows[0]]
		}
		if utilisation < lowest || utilisation == lowest && last < lowestLast {
			best, lowest, lowestLast = partition, utilisation, last
		}
	}
	return best
}
