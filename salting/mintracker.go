package salting

import (
	"math"
	"slices"
)

// A minTracker finds the least loaded partition among counts that never decrease. After a full
// scan, it checks only the partitions that had the minimum, until they catch up with the others.
type minTracker struct {
	min        int64   // current minimum count
	othersMin  int64   // no partition outside candidates has a lower count than this
	candidates []int32 // partitions that had the minimum at the last full scan, ascending
	tied       []int32 // candidates that had the minimum at the last refresh
	at         int     // tied[:at] no longer have the minimum
}

// lowest returns the first partition with the smallest count.
func (v *minTracker) lowest(counts []int64) int32 {
	for {
		for ; v.at < len(v.tied); v.at++ {
			if p := v.tied[v.at]; counts[p] == v.min {
				return p
			}
		}
		v.refresh(counts)
	}
}

func (v *minTracker) refresh(counts []int64) {
	minimum := int64(math.MaxInt64)
	for _, p := range v.candidates {
		minimum = min(minimum, counts[p])
	}
	if len(v.candidates) == 0 || minimum >= v.othersMin {
		minimum = v.scan(counts)
	}
	v.min = minimum
	v.tied, v.at = v.tied[:0], 0
	for _, p := range v.candidates {
		if counts[p] == minimum {
			v.tied = append(v.tied, p)
		}
	}
}

// scan rebuilds the candidates from all partitions and returns the minimum count.
func (v *minTracker) scan(counts []int64) (minimum int64) {
	minimum = slices.Min(counts)
	v.othersMin = math.MaxInt64
	if v.candidates == nil {
		v.candidates = make([]int32, 0, len(counts))
		v.tied = make([]int32, 0, len(counts))
	}
	v.candidates = v.candidates[:0]
	for p, c := range counts {
		if c == minimum {
			v.candidates = append(v.candidates, int32(p))
		} else {
			v.othersMin = min(v.othersMin, c)
		}
	}
	return minimum
}
