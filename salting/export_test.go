package salting

var MinCandidates = minCandidates

// Lowest exposes minTracker.lowest to the external tests.
func Lowest() func(counts []int64) int32 { return new(minTracker).lowest }

const MaxSalt = maxSalt

// WithCandidates replaces the hashes. The function returns candidate j of a key among n partitions.
func (t TwoChoices) WithCandidates(f func(key []byte, j, n int) int) TwoChoices {
	t.replaced = f
	return t
}

// WithCandidates is like [TwoChoices.WithCandidates].
func (h Heads) WithCandidates(f func(key []byte, j, n int) int) Heads {
	h.replaced = f
	return h
}
