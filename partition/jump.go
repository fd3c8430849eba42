package partition

import "strconv"

// Jump returns which of n buckets, 1 or more, jump consistent hash puts a hashed
// key in. When buckets are added at the end it moves the share of keys that the new
// ones need, and only to them; only the last can be taken away. It needs no memory
// and about ln n steps. It panics if n is below 1.
//
// Source: Lamping and Veach, "A fast, minimal memory, consistent hash algorithm",
// 2014 (arXiv 1406.2294).
func Jump(key uint64, n int) int {
	if n < 1 {
		panic("jump: " + strconv.Itoa(n) + " buckets: want 1 or more")
	}
	bucket, next := int64(-1), int64(0)
	for next < int64(n) {
		bucket = next
		key = key*2862933555777941757 + 1
		next = int64(float64(bucket+1) * (float64(1<<31) / float64(key>>33+1)))
	}
	return int(bucket)
}

// jumpReduction takes the 32-bit hash as an unsigned number.
var jumpReduction = func() Reduction {
	r := narrow("jump", "jump(u, n)", func(h uint32, n int32) int { return Jump(uint64(h), int(n)) })
	r.Monotone, r.Moved = true, movedToNew
	return r
}()

// movedToNew is [Reduction.Moved] of what moves keys to new partitions only, of
// which each gets as much as every other.
func movedToNew(n, m int) (share float64, by string) {
	return float64(max(n, m)-min(n, m)) / float64(max(n, m)), "|N − M|/max(N, M): keys move only to added or from removed partitions"
}
