package dedupcmd

import (
	"math/bits"

	"gonum.org/v1/gonum/interp"

	"github.com/keyspread/keyspread/bench/units"
)

// An entrySize returns the bytes per completed key without a result, in a store that holds so many keys of one length.
// TestBytesPerEntry compares each with its real store.
type entrySize func(keyBytes int, keys int64) float64

// storeKinds has the built-in stores, whose size is known for every key length.
var storeKinds = map[string]struct {
	entrySize               entrySize
	medium, source, expires string
	local                   bool // only one process can use the store, so each consumer has its own
}{
	"memory": {
		local:     true,
		medium:    "RAM",
		entrySize: func(int, int64) float64 { return memoryEntryBytes },
		source: "heap size at the lowest table load, for any key length; " +
			"go1.26.8 linux/amd64, 2026-12 (BenchmarkMillionEntries)",
		expires: "automatic",
	},
	"bbolt": {
		local:     true,
		medium:    "disk",
		entrySize: interpolated(128, 188, 389, 682, 1412, 3044),
		source: "file size with sweeps, interpolated between six lengths of random keys; " +
			"bbolt v1.5, 2026-12 (make measure-dedup)",
		expires: "by sweeps, which consumer.Run makes; the file does not shrink",
	},
	"redis": {
		medium:    "RAM",
		entrySize: redisEntryBytes,
		source: "used_memory with a TTL, calculated for this length and number of keys, and checked on " +
			"Redis 7.0.15 with jemalloc, 2026-12 (make measure-dedup)",
		expires: "automatic",
	},
	"postgres": {
		medium:    "disk",
		entrySize: interpolated(174, 255, 586, 1106, 2280, 5797),
		source: "table and indexes with sweeps and vacuums, interpolated between six lengths of random keys; " +
			"PostgreSQL 15, 2026-12 (make measure-dedup)",
		expires: "by sweeps, which consumer.Run makes",
	},
}

// uuidBytes is the length of a UUID in text form, which is the commonest dedup key, and the key of the benchmarks.
const uuidBytes = 36

// memoryEntryBytes holds for any key, because the table in memory keeps only a fingerprint.
const memoryEntryBytes = 34.4

// measuredKeyBytes are the key lengths at which the B-trees were measured. One straight line would not do, because long
// keys also leave more of each page empty.
var measuredKeyBytes = []float64{8, 36, 128, 256, 512, 1024}

// interpolated joins the bytes per entry that were measured at measuredKeyBytes. A shorter key counts as 8 bytes.
func interpolated(measured ...float64) entrySize {
	var line interp.PiecewiseLinear
	_ = line.Fit(measuredKeyBytes, measured) // Fit always returns nil.
	return func(keyBytes int, _ int64) float64 { return units.Round(line.Predict(float64(keyBytes)), 3) }
}

// redisEntryBytes adds up what Redis 7.0 allocates for a key with a TTL. The size rises in steps, which an
// interpolation would miss.
func redisEntryBytes(keyBytes int, keys int64) float64 {
	const (
		tables      = 2 // one hash table for the values, and one for the expiry times
		entryBytes  = 32
		bucketBytes = 8
		tokenBytes  = 16
	)
	name := len("dedup:{00}:") + keyBytes
	buckets := int64(1) << bits.Len64(uint64(keys-1)) // A full table doubles.
	perTable := entryBytes + bucketBytes*float64(buckets)/float64(keys)
	return units.Round(float64(redisStringBytes(name))+tokenBytes+tables*perTable, 4)
}

// redisStringBytes returns the allocation for a string, which has a header with its length, and a final zero.
func redisStringBytes(length int) int {
	header := 5
	switch {
	case length < 1<<5:
		header = 1
	case length < 1<<8:
		header = 3
	}
	size := header + length + 1
	// jemalloc has four size classes for each doubling, and those are at least 16 bytes apart.
	step := max(16, 1<<bits.Len(uint(size-1))/8)
	return (size + step - 1) / step * step
}
