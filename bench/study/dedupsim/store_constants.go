package dedupsim

// A StoreConstant is what one entry takes in a real store, and how fast it is
// claimed.
type StoreConstant struct {
	Store    string `json:"store"`    // hot, bolt, postgres, redis, …
	Tier     string `json:"tier"`     // hot or durable
	InMemory bool   `json:"inMemory"` // entries take memory rather than disk
	// BytesPerEntry of a completed key of KeyBytes without a result; 0: not
	// measured. Least and Most are the range that was measured, by size and by how
	// the store was filled: BytesPerEntry itself where there is one figure.
	BytesPerEntry      float64 `json:"bytesPerEntry"`
	BytesPerEntryLeast float64 `json:"bytesPerEntryLeast"`
	BytesPerEntryMost  float64 `json:"bytesPerEntryMost"`
	KeyBytes           int     `json:"keyBytes"`
	// ClaimsPerSecond of new keys, one call each, and in batches of ClaimBatch; 0: not
	// measured.
	ClaimsPerSecond      float64 `json:"claimsPerSecond"`
	BatchClaimsPerSecond float64 `json:"batchClaimsPerSecond"`
	ClaimsSource         string  `json:"claimsSource"` // when and how claims were timed
	Basis                string  `json:"basis"`        // measured (by us), published (by others), or not measured
	Source               string  `json:"source"`       // of the bytes: version, date and how, or where it was published
	Expires              string  `json:"expires"`
}

// ClaimBatch is how many keys a batch had when claims were timed.
const ClaimBatch = 64

// ClaimsCaveat is true of every timed figure.
const ClaimsCaveat = "one process on a machine of two shared cores with its disk, the store beside it"

// storeConstants is the one place for these figures. A figure of 0 was not measured;
// who measures one writes it here with its source.
var storeConstants = []StoreConstant{
	{
		Store: "hot", Tier: "hot", InMemory: true, BytesPerEntry: 34.4, BytesPerEntryLeast: 30.2, BytesPerEntryMost: 34.4, KeyBytes: 36, Basis: "measured",
		Source:          "heap of package bench/consumer/dedup/hot, by how full the table is, go1.26.8 linux/amd64, 2026-12; the larger is taken: make bench-dedup; keys are not kept, so that their length is no matter",
		Expires:         "in place: an expired slot is used again",
		ClaimsPerSecond: 1_100_000,
		ClaimsSource:    "2026-12, one core with 1,000,000 records (900 ns a claim; 225 ns while the table fits into the cache): make bench-dedup",
	},
	{
		Store: "bolt", Tier: "durable", BytesPerEntry: 176, BytesPerEntryLeast: 121, BytesPerEntryMost: 217, KeyBytes: 36, Basis: "measured",
		Source: "file of package bench/consumer/dedup/bolt, bbolt v1.5, 2026-12: 176 in a window that is swept, as a store that has run for a while is; 217 with 100,000 and 152 with 1,000,000 records written in batches " +
			"(go test -run '^$' -bench FileSize -benchtime 1x ./bench/consumer/dedup/bolt has these three); 121 with 1,000,000 completed one by one",
		Expires:         "by a sweep; the file keeps its size and uses the pages again",
		ClaimsPerSecond: 516, BatchClaimsPerSecond: 7_951,
		ClaimsSource: "2026-12, synced to disk; 64 goroutines share commits and reach 15,833: make bench-dedup",
	},
	{
		Store: "redis", Tier: "durable", InMemory: true, BytesPerEntry: 144.8, BytesPerEntryLeast: 144.8, BytesPerEntryMost: 175.6, KeyBytes: 36, Basis: "measured",
		Source:          "used_memory, Redis 7.0.15 with jemalloc, 2026-12: 1,000,000 records with a ttl; 175.6 just after its tables doubled: make measure-dedup",
		Expires:         "by itself",
		ClaimsPerSecond: 16_103, BatchClaimsPerSecond: 43_541,
		ClaimsSource: "2026-12, on the same machine: make bench-dedup",
	},
	{
		Store: "postgres", Tier: "durable", BytesPerEntry: 287.3, BytesPerEntryLeast: 193.2, BytesPerEntryMost: 287.3, KeyBytes: 36, Basis: "measured",
		Source: "table and indexes, PostgreSQL 15, 2026-12: 1,000,000 records claimed, then completed, then vacuumed; 193.2 written once. A table in use lies between, " +
			"and the larger is taken, since a disk that is full stops every claim: make measure-dedup",
		Expires:         "by a sweep, or the table grows without bound",
		ClaimsPerSecond: 501, BatchClaimsPerSecond: 21_093,
		ClaimsSource: "2026-12, one connection, synced to disk; more connections share commits: make bench-dedup",
	},
	{
		Store: "redis, keys with empty values", Tier: "durable", InMemory: true, BytesPerEntry: publishedRedis, BytesPerEntryLeast: publishedRedis, BytesPerEntryMost: publishedRedis,
		Basis:   "published",
		Source:  "github.com/redis/redis/issues/5716: 67,402,730 keys use 5,917,252,528 B",
		Expires: "by itself",
	},
	{
		Store: "RocksDB per partition, Segment", Tier: "durable", BytesPerEntry: 25, BytesPerEntryLeast: 25, BytesPerEntryMost: 25, KeyBytes: 16,
		Basis:   "published",
		Source:  "twilio.com/en-us/blog/insights/exactly-once-delivery: about 60 billion keys of 4 weeks in 1.5 TB",
		Expires: "the oldest are dropped when the disk is full",
	},
}

const publishedRedis = 5_917_252_528.0 / 67_402_730
