package routers

// Draw returns 64 pseudo-random bits that depend only on its arguments, so results are independent
// of call order and concurrency. The stream separates uses such as arrivals and salts. The slice
// and index identify a record; see [Batch].
//
// Source: SplitMix64, from Steele, Lea and Flood, "Fast splittable pseudorandom number
// generators", 2014.
func Draw(seed, stream uint64, slice int64, index int) uint64 {
	return mix(DrawBase(seed, stream, slice) + uint64(index)*goldenGamma)
}

// DrawBase precomputes the part of [Draw] that all records in a time slice share.
func DrawBase(seed, stream uint64, slice int64) uint64 {
	return mix(mix(mix(seed+goldenGamma)+stream*goldenGamma) + uint64(slice)*goldenGamma)
}

// DrawAt is like [Draw], but takes a base from [DrawBase].
func DrawAt(base uint64, index int) uint64 { return mix(base + uint64(index)*goldenGamma) }

const goldenGamma = 0x9E3779B97F4A7C15 // 2^64 divided by the golden ratio

func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xBF58476D1CE4E5B9
	x = (x ^ x>>27) * 0x94D049BB133111EB
	return x ^ x>>31
}
