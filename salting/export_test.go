package salting

var MinCandidates = minCandidates

// Lowest returns the lowest method of a new minTracker.
func Lowest() func(counts []int64) int32 { return new(minTracker).lowest }
