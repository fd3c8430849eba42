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

var jumpReduction = newReduction32("jump", "jump(u, n)", func(h uint32, n int32) int { return jump(uint64(h), int(n)) })

var jumpClient = &Client{
	Name: "jump", System: "Kafka", Unit: "partition", hash: murmur2Hash, reduction: jumpReduction, Null: Sticky,
	Custom: true, Option: "custom partitioner", Checked: VerifiedByDocs, Source: "https://arxiv.org/abs/1406.2294",
	preset: "jump",
	Notes: []string{
		"Moves the fewest possible keys when partitions are added, and needs no lookup table.",
		"No client includes this partitioner. Every producer of the topic must implement it.",
	},
}

// Jump returns a custom partitioner that applies jump consistent hashing to the unsigned murmur2 hash of the key.
// Null keys are assumed to use sticky partitioning. No library includes it, so [Clients] omits it.
func Jump() *Client { return jumpClient }
