package dedupcmd

import "github.com/keyspread/keyspread/bench/consumer/dedup"

// A StoreConstant holds the measured entry size and claim throughput of a store. Zero means not
// measured.
type StoreConstant struct {
	Store string `json:"store"` // as in BenchmarkDedup: memory, bbolt, redis, postgres, …
	Tier  string `json:"tier"`  // hot or durable; empty for basisBenchmark
	// BytesPerEntry is the space used by a completed key of KeyBytes bytes with no result.
	// BytesPerEntryMin and BytesPerEntryMax give its range, if that was measured. For a store in entrySizes,
	// [StoreConstant.withKeys] sets BytesPerEntry and KeyBytes.
	BytesPerEntry    float64 `json:"bytesPerEntry"`
	BytesPerEntryMin float64 `json:"bytesPerEntryLeast,omitempty"`
	BytesPerEntryMax float64 `json:"bytesPerEntryMost,omitempty"`
	KeyBytes         int     `json:"keyBytes"`
	// ClaimsPerSecond is the throughput when new keys are claimed one at a time.
	// BatchClaimsPerSecond is the throughput with claimBatch keys per call.
	// Both are those of Callers concurrent callers together, and are no limit of the store.
	Callers              int     `json:"callers"`
	ClaimsPerSecond      float64 `json:"claimsPerSecond"`
	BatchClaimsPerSecond float64 `json:"batchClaimsPerSecond"`
	ClaimsSource         string  `json:"claimsSource"` // when and how claims were timed
	Basis                string  `json:"basis"`        // measured, published or basisBenchmark
	Source               string  `json:"source"`       // where BytesPerEntry comes from
	Expires              string  `json:"expires"`
}

// withKeys returns the store with its entry size for so many keys of one length. The size stays 0 if the store rejects
// such keys. A published or benchmarked store is unchanged, because its size is known only for its own keys.
func (c StoreConstant) withKeys(keyBytes, keys int64) StoreConstant {
	if size := entrySizes[c.Store]; size != nil && keyBytes <= dedup.MaxKeyBytes {
		c.KeyBytes = int(keyBytes)
		c.BytesPerEntry = size(c.KeyBytes, keys)
	}
	return c
}

// claimBatch is the batch size used in throughput measurements.
const claimBatch = 64

// benchmarked reports whether the claim rates come from the user's benchmark.
func (r *SizeResult) benchmarked() bool {
	return len(r.Stores) > 0 && r.Stores[0].Basis == basisBenchmark
}

// claimsCaveat describes the conditions of all throughput measurements.
func (r *SizeResult) claimsCaveat() string {
	if r.benchmarked() {
		return "the machine of your benchmark"
	}
	return "two shared cores, with one caller and a local store"
}

// The claim rates of the durable stores are those of bench/speed/README.md, rounded to two digits.
var storeConstants = []StoreConstant{
	{
		Store: "memory", Tier: "hot", BytesPerEntryMin: 30.2, BytesPerEntryMax: hotEntryBytes, Basis: "measured",
		Source: "heap size at the lowest table load, for any key length; " +
			"go1.26.8 linux/amd64, 2026-12 (BenchmarkMillionEntries)",
		Expires: "automatic",
		Callers: 1, ClaimsPerSecond: 1_100_000,
		ClaimsSource: "one core, 1,000,000 records: 900 ns/claim, or 225 ns within the CPU cache; " +
			"2026-12 (BenchmarkMillionEntries)",
	},
	{
		Store: "bbolt", Tier: "durable", Basis: "measured",
		Source: "file size with sweeps, interpolated between six lengths of random keys; " +
			"bbolt v1.5, 2026-12 (make measure-dedup)",
		Expires: "needs a periodic sweep; the file does not shrink",
		Callers: 1, ClaimsPerSecond: 2_800, BatchClaimsPerSecond: 32_000,
		ClaimsSource: "with fsync, 2027-01 (make bench)",
	},
	{
		Store: "redis", Tier: "durable", Basis: "measured",
		Source: "used_memory with a TTL, calculated for this length and number of keys, and checked on " +
			"Redis 7.0.15 with jemalloc, 2026-12 (make measure-dedup)",
		Expires: "automatic",
		Callers: 1, ClaimsPerSecond: 4_200, BatchClaimsPerSecond: 61_000,
		ClaimsSource: "local server with appendfsync always, 2027-01 (make bench)",
	},
	{
		Store: "postgres", Tier: "durable", Basis: "measured",
		Source: "table and indexes with sweeps and vacuums, interpolated between six lengths of random keys; " +
			"PostgreSQL 15, 2026-12 (make measure-dedup)",
		Expires: "needs a periodic sweep",
		Callers: 1, ClaimsPerSecond: 2_400, BatchClaimsPerSecond: 65_000,
		ClaimsSource: "one connection with fsync, 2027-01 (make bench)",
	},
	{
		Store: "redis, keys with empty values", Tier: "durable", BytesPerEntry: publishedRedis,
		BytesPerEntryMin: publishedRedis, BytesPerEntryMax: publishedRedis,
		Basis:   "published",
		Source:  "github.com/redis/redis/issues/5716: 67,402,730 keys use 5,917,252,528 B",
		Expires: "automatic",
	},
	{
		Store: "RocksDB at Twilio Segment", Tier: "durable", BytesPerEntry: 25, BytesPerEntryMin: 25,
		BytesPerEntryMax: 25, KeyBytes: 16,
		Basis:   "published",
		Source:  "twilio.com/en-us/blog/insights/exactly-once-delivery: about 60 billion keys of 4 weeks in 1.5 TB",
		Expires: "the oldest are dropped when the disk is full",
	},
}

const publishedRedis = 5_917_252_528.0 / 67_402_730
