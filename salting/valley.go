package salting

import "math"

// A minTracker finds the least loaded partition among counts that never decrease. After a full
// scan, it checks only the partitions that had the minimum, until they catch up with the others.
type valley struct {
	height int64   // current minimum count
	rim    int64   // lower bound on the counts outside candidates
	floor  []int32 // partitions that had the minimum at the last full scan, ascending
	level  []int32 // candidates that had the minimum at the last refresh
	at     int     // tied[:at] no longer have the minimum
}

// lowest returns the first partition with the smallest count.
func (v *valley) lowest(counts []int64) int32 {
	for {
		for ; v.at < len(v.level); v.at++ {
			if p := v.level[v.at]; counts[p] == v.height {
				return p
			}
		}
		v.sink(counts)
	}
}

func (v *valley) sink(counts []int64) {
	height := int64(math.MaxInt64)
	for _, p := range v.floor {
		height = min(height, counts[p])
	}
	if len(v.floor) == 0 || height >= v.rim {
		height = v.survey(counts)
	}
	v.height = height
	v.level, v.at = v.level[:0], 0
	for _, p := range v.floor {
		if counts[p] == height {
			v.level = append(v.level, p)
		}
	}
}

// scan rebuilds the candidates from all partitions and returns the minimum count.
func (v *valley) survey(counts []int64) (height int64) {
	height, v.rim = math.MaxInt64, math.MaxInt64
	for _, c := range counts {
		height = min(height, c)
	}
	if v.floor == nil {
		v.floor, v.level = make([]int32, 0, len(counts)), make([]int32, 0, len(counts))
	}
	v.floor = v.floor[:0]
	for p, c := range counts {
		if c == height {
			v.floor = append(v.floor, int32(p))
		} else {
			v.rim = min(v.rim, c)
		}
	}
	return height
}
