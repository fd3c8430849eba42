package salting

import (
	"cmp"
	"container/heap"
	"slices"
)

// A Packing is the problem of placing the largest keys on partitions that already hold the hashed keys.
// Loads are given for one or more time windows, in any one unit.
type Packing struct {
	Hashed [][]float64 // load of the hashed keys, by window and partition
	Keys   [][]float64 // load of the keys to place, by key and window; the largest key comes first
	Split  int         // the first Split keys may use several partitions
	Limits []Limit     // every partition must be in at least one
}

// A Limit is the capacity of a set of partitions, such as one partition or all that one consumer reads.
type Limit struct {
	Partitions []int
	Load       float64 // above 0
}

// Place returns the partitions of each key in ascending order. A key's load is divided equally among them.
// The result is deterministic. It can exceed the limits, so the caller must check it.
//
// Each key goes to the least utilised partition, largest key first. This is the LPT rule from Graham, "Bounds on
// multiprocessing timing anomalies", 1969. A split key gets enough partitions to keep them at the mean utilisation.
func (p Packing) Place() [][]int {
	b := newPacker(p)
	// Large whole keys go first, because split keys can use the space around them. Small keys fill the gaps.
	small := p.Split
	for small < len(p.Keys) && slices.Max(p.Keys[small]) > b.meanLoad/4 {
		small++
	}
	placed := make([][]int, len(p.Keys))
	for _, keys := range [][2]int{{p.Split, small}, {0, p.Split}, {small, len(p.Keys)}} {
		for k := keys[0]; k < keys[1]; k++ {
			placed[k] = b.place(p.Keys[k], k < p.Split)
		}
	}
	return placed
}

type packer struct {
	limits   []Limit
	limitsOf [][]int     // indexes into limits, by partition
	loads    [][]float64 // by limit and window
	meanLoad float64     // per partition, in the busiest window
	target   float64     // utilisation up to which a key is not split further
}

func newPacker(p Packing) *packer {
	n := len(p.Hashed[0])
	b := &packer{limits: p.Limits, limitsOf: make([][]int, n), loads: make([][]float64, len(p.Limits))}
	for w, hashed := range p.Hashed {
		total := 0.0
		for _, load := range hashed {
			total += load
		}
		for _, key := range p.Keys {
			total += key[w]
		}
		b.meanLoad = max(b.meanLoad, total/float64(n))
	}
	b.target = 0.5 // A topic with much spare capacity does not need perfect balance.
	for l, limit := range p.Limits {
		b.target = max(b.target, b.meanLoad*float64(len(limit.Partitions))/limit.Load)
		b.loads[l] = make([]float64, len(p.Hashed))
		for _, partition := range limit.Partitions {
			b.limitsOf[partition] = append(b.limitsOf[partition], l)
			for w, hashed := range p.Hashed {
				b.loads[l][w] += hashed[partition]
			}
		}
	}
	return b
}

// place adds a key and returns its partitions.
func (b *packer) place(key []float64, split bool) []int {
	windows, n := busiestWindows(key), len(b.limitsOf)
	best, lowest := b.choose(key, windows, 1)
	for parts := 1; split && parts < n && lowest > b.target; {
		parts = min(parts+1+parts/16, n)
		partitions, utilisation := b.choose(key, windows, parts)
		if utilisation < lowest {
			best, lowest = partitions, utilisation
		}
	}
	for _, partition := range best {
		for _, l := range b.limitsOf[partition] {
			for w, load := range key {
				b.loads[l][w] += load / float64(len(best))
			}
		}
	}
	slices.Sort(best)
	return best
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

// choose returns the best partitions for equal parts of a key, and the highest utilisation that they would have.
func (b *packer) choose(key []float64, windows []int, parts int) (partitions []int, highest float64) {
	taken := make([]int, len(b.limits)) // parts already chosen within each limit
	utilisationWithPart := func(partition int) (u float64) {
		for _, l := range b.limitsOf[partition] {
			for _, w := range windows {
				u = max(u, (b.loads[l][w]+key[w]*float64(taken[l]+1)/float64(parts))/b.limits[l].Load)
			}
		}
		return u
	}
	candidates := make(candidateHeap, len(b.limitsOf))
	for partition, limits := range b.limitsOf {
		c := packCandidate{partition: partition, utilisation: utilisationWithPart(partition)}
		if len(limits) > 1 && len(windows) > 0 {
			c.lastLoad = b.loads[limits[len(limits)-1]][windows[0]]
		}
		candidates[partition] = c
	}
	for heap.Init(&candidates); len(partitions) < parts; {
		best := candidates[0].partition
		if now := utilisationWithPart(best); now > candidates[0].utilisation {
			candidates[0].utilisation = now // An earlier part went to the same consumer.
			heap.Fix(&candidates, 0)
			continue
		}
		partitions = append(partitions, best)
		highest = max(highest, candidates[0].utilisation)
		heap.Pop(&candidates)
		for _, l := range b.limitsOf[best] {
			taken[l]++
		}
	}
	return partitions, highest
}

type packCandidate struct {
	partition   int
	utilisation float64
	lastLoad    float64 // of its last limit, if it has several
}

// A candidateHeap has the least utilised partition first. Ties go to the lower load of the last limit, so that a
// consumer's keys spread over its partitions, and then to the lowest number.
type candidateHeap []packCandidate

func (h candidateHeap) Len() int      { return len(h) }
func (h candidateHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *candidateHeap) Push(x any)   { *h = append(*h, x.(packCandidate)) }

func (h candidateHeap) Less(i, j int) bool {
	a, b := &h[i], &h[j]
	if a.utilisation != b.utilisation {
		return a.utilisation < b.utilisation
	}
	return cmp.Or(cmp.Compare(a.lastLoad, b.lastLoad), a.partition-b.partition) < 0
}

// Pop returns nothing, because callers read the first element beforehand.
func (h *candidateHeap) Pop() any {
	*h = (*h)[:len(*h)-1]
	return nil
}
