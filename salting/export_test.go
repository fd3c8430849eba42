package salting

var MinCandidates = minCandidates

// Lowest exposes minTracker.lowest to the external tests.
func Lowest() func(counts []int64) int32 { return new(minTracker).lowest }

const MaxSalt = maxSalt
