package dedupcmd

// A StoreConstant holds the measured entry size and claim throughput of a store. Zero means not
// measured.
type StoreConstant struct {
	Store string `json:"store"` // as in BenchmarkDedup: memory, bbolt, redis, postgres, …
	Tier  string `json:"tier"`  // hot or durable; empty for basisBenchmark
	// BytesPerEntry is the space used by a completed key of KeyBytes bytes with no result.
	// BytesPerEntryMin and BytesPerEntryMax give its range over store sizes and write patterns.
	BytesPerEntry    float64 `json:"bytesPerEntry"`
	BytesPerEntryMin float64 `json:"bytesPerEntryLeast"`
	BytesPerEntryMax float64 `json:"bytesPerEntryMost"`
	KeyBytes         int     `json:"keyBytes"`
	// ClaimsPerSecond is the throughput when new keys are claimed one at a time.
	// BatchClaimsPerSecond is the throughput with claimBatch keys per call.
	ClaimsPerSecond      float64 `json:"claimsPerSecond"`
	BatchClaimsPerSecond float64 `json:"batchClaimsPerSecond"`
	ClaimsSource         string  `json:"claimsSource"` // when and how claims were timed
	Basis                string  `json:"basis"`        // measured, published or basisBenchmark
	Source               string  `json:"source"`       // where BytesPerEntry comes from
	Expires              string  `json:"expires"`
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
	return "one process and a local store on two shared cores"
}

// The claim rates of the durable stores are those of bench/speed/README.md, rounded to two digits.
var storeConstants = []StoreConstant{
	{
		Store: "memory", Tier: "hot", BytesPerEntry: 34.4, BytesPerEntryMin: 30.2, BytesPerEntryMax: 34.4,
		KeyBytes: 36, Basis: "measured",
		Source: "heap size at the lowest table load, for any key length; " +
			"go1.26.8 linux/amd64, 2026-12 (BenchmarkMillionEntries)",
		Expires:         "automatic",
		ClaimsPerSecond: 1_100_000,
		ClaimsSource: "one core, 1,000,000 records: 900 ns/claim, or 225 ns within the CPU cache; " +
			"2026-12 (BenchmarkMillionEntries)",
	},
	{
		Store: "bbolt", Tier: "durable", BytesPerEntry: 176, BytesPerEntryMin: 121, BytesPerEntryMax: 217, KeyBytes: 36,
		Basis: "measured",
		Source: "bbolt v1.5 file, 2026-12: 176 with sweeps, 217 for 100,000 and " +
			"152 for 1,000,000 batched records (BenchmarkFileSize); 121 for 1,000,000 single writes",
		Expires:         "needs a periodic sweep; the file does not shrink",
		ClaimsPerSecond: 2_100, BatchClaimsPerSecond: 17_000,
		ClaimsSource: "with fsync, 2026-12 (make bench)",
	},
	{
		Store: "redis", Tier: "durable", BytesPerEntry: 144.8, BytesPerEntryMin: 144.8,
		BytesPerEntryMax: 175.6, KeyBytes: 36, Basis: "measured",
		Source: "used_memory for 1,000,000 records with a TTL, 175.6 after a rehash; " +
			"Redis 7.0.15 with jemalloc, 2026-12 (make measure-dedup)",
		Expires:         "automatic",
		ClaimsPerSecond: 3_000, BatchClaimsPerSecond: 28_000,
		ClaimsSource: "local server with appendfsync always, 2026-12 (make bench)",
	},
	{
		Store: "postgres", Tier: "durable", BytesPerEntry: 287.3, BytesPerEntryMin: 193.2, BytesPerEntryMax: 287.3,
		KeyBytes: 36, Basis: "measured",
		Source: "table and indexes for 1,000,000 claimed, completed and vacuumed rows, 193.2 if written once; " +
			"PostgreSQL 15, 2026-12 (make measure-dedup)",
		Expires:         "needs a periodic sweep",
		ClaimsPerSecond: 1_200, BatchClaimsPerSecond: 22_000,
		ClaimsSource: "one connection with fsync, 2026-12 (make bench)",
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
