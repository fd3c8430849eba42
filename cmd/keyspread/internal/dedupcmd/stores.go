package dedupcmd

import (
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/metrics"
)

// A StoreSpeed is the measured throughput of a store, in whole records per second. Each new record is claimed and
// completed. A rate of zero means not measured.
type StoreSpeed struct {
	Store          string  `json:"store"` // as in BenchmarkDedup: memory, bbolt, redis, postgres, …
	OneCaller      float64 `json:"rateWith1Caller,omitzero"`
	SixteenCallers float64 `json:"rateWith16Callers,omitzero"`
	RateSource     string  `json:"rateSource,omitzero"` // when and how the records were timed

	// sizedAs names the entry of storeKinds that holds this store's keys. It is empty for a user's own store, of which
	// a benchmark may give heapBytes: the size of an entry whose key is a UUID.
	sizedAs   string
	heapBytes float64
}

// The values of [StoreSize.Verdict].
const (
	fastEnough  = "fast enough"
	littleRoom  = "little room"            // The store would be busier than we allow a consumer to be.
	perConsumer = "with several consumers" // Each consumer has a local store of its own, and one such store is too slow.
	tooSlow     = "too slow"
	notMeasured = "not measured"
)

// fastest returns the better of the two measurements.
func (s StoreSpeed) fastest() float64 { return max(s.OneCaller, s.SixteenCallers) }

// consumers returns the fewest evenly loaded consumers whose local stores together reach a rate. It is 0 for a store that
// the consumers share, and for one that was not measured.
func (s StoreSpeed) consumers(rate float64) int64 {
	if !storeKinds[s.sizedAs].local || s.fastest() == 0 {
		return 0
	}
	return int64(math.Ceil(rate / s.fastest()))
}

// verdict judges the store for a topic's rate. The partitions limit the number of consumers, and are 0 if unknown.
func (s StoreSpeed) verdict(rate float64, partitions int) string {
	consumers := s.consumers(rate)
	switch fastest := s.fastest(); {
	case fastest == 0:
		return notMeasured
	case consumers > 1 && (partitions == 0 || consumers <= int64(partitions)):
		return perConsumer
	case rate > fastest:
		return tooSlow
	case rate > metrics.UtilisationLimit*fastest:
		return littleRoom
	}
	return fastEnough
}

// builtInSpeeds are the rates of bench/results/bench.txt, rounded to two digits. A test keeps them equal. The tiers in
// memory are left out, because they change neither the rate nor the size of their durable store.
var builtInSpeeds = []StoreSpeed{
	builtIn("memory", 3_700_000, 3_700_000),
	builtIn("bbolt", 1_500, 1_400),
	builtIn("redis", 2_100, 15_000),
	builtIn("redis-no-fsync", 10_000, 47_000),
	builtIn("postgres", 1_400, 3_500),
	builtIn("two-tier-redis-postgres", 1_000, 2_600),
}

func builtIn(store string, oneCaller, sixteenCallers float64) StoreSpeed {
	return StoreSpeed{
		Store: store, OneCaller: oneCaller, SixteenCallers: sixteenCallers, sizedAs: kindOf(store),
		RateSource: "the median of 3 runs with 10,000 entries and local servers, 2027-01 (make bench)",
	}
}

// kindOf returns the store that holds all keys of a row of BenchmarkDedup: redis for redis-no-fsync, and postgres for
// two-tier-redis-postgres.
func kindOf(store string) string {
	parts := strings.Split(strings.TrimSuffix(store, "-no-fsync"), "-")
	return parts[len(parts)-1]
}

// speedsFor returns the rows of the table. With a user's benchmark, the other stores keep only their sizes, because
// their rates come from another machine.
func speedsFor(benchmarked []StoreSpeed) []StoreSpeed {
	if benchmarked == nil {
		return builtInSpeeds
	}
	rows := slices.Clone(benchmarked)
	for _, s := range builtInSpeeds {
		if !slices.ContainsFunc(rows, func(row StoreSpeed) bool { return row.sizedAs == s.sizedAs }) {
			rows = append(rows, StoreSpeed{Store: s.Store, sizedAs: s.sizedAs})
		}
	}
	return rows
}
