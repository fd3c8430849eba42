package salting

var CandidatesOfHead = candidatesOfHead

// Lowest returns the lowest method of a new minTracker.
func Lowest() func(counts []int64) int32 { return new(valley).lowest }
