package partition

// jump returns the jump consistent hash of key for n ≥ 1 buckets, in O(log n) time. Adding
// buckets moves keys only to the new ones.
//
// Source: Lamping and Veach, "A fast, minimal memory, consistent hash algorithm", 2014 (arXiv
// 1406.2294).
func jump(key uint64, n int) int {
	bucket, next := int64(-1), int64(0)
	for next < int64(n) {
		bucket = next
		key = key*2862933555777941757 + 1
		next = int64(float64(bucket+1) * (float64(1<<31) / float64(key>>33+1)))
	}
	return int(bucket)
}

var jumpReduction = func() Reduction {
	r := newReduction32("jump", "jump(u, n)", func(h uint32, n int32) int { return jump(uint64(h), int(n)) })
	r.Monotone, r.Moved = true, movedToNew
	return r
}()

// movedToNew implements [Reduction.Moved] for monotone reductions with equal shares.
func movedToNew(n, m int) (share float64, by string) {
	return float64(max(n, m)-min(n, m)) / float64(max(n, m)), "|N − M|/max(N, M): keys move only to added or from removed partitions"
}
