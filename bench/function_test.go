package bench_test

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// stateless returns the strategy of a function that needs no constructor.
func stateless(f func(strategy.Record) int) strategy.Strategy {
	return strategy.FromFunc("mine", func(strategy.Producer) func(strategy.Record) int { return f })
}

func TestFaultyFunctionIsAnError(t *testing.T) {
	late := func(at int) strategy.Strategy {
		return stateless(func(r strategy.Record) int {
			if r.Key == "hot" && r.Time > 4*time.Second && r.Time < 4100*time.Millisecond {
				return at
			}
			return r.ClientPartition
		})
	}
	constructor := func(f func(strategy.Record) int, panics bool) strategy.Strategy {
		return strategy.FromFunc("mine", func(strategy.Producer) func(strategy.Record) int {
			if panics {
				panic("no start")
			}
			return f
		})
	}
	for want, s := range map[string]strategy.Strategy{
		"partition 4 is out of range":          late(4),
		"partition -1 is out of range":         late(-1),
		"partition 2147483647 is out of range": late(1<<31 - 1),
		"function_test.go:":                    stateless(func(strategy.Record) int { panic("no") }),
		"panic at ":                            constructor(nil, true),
		"returned a nil function":              constructor(nil, false),
	} {
		_, err := quickly.Run(t.Context(), contest(&strategy.KeyHash{}, s))
		assert.ErrorContains(t, err, want)
		assert.ErrorContains(t, err, "Strategies[1]")
		failure, isFault := errors.AsType[*partition.Fault](err)
		assert.Assert(t, isFault, err)
		assert.Equal(t, failure.Partitioner, "mine")
	}
	_, err := quickly.Run(t.Context(), contest(strategy.FromFunc("mine", nil)))
	assert.ErrorContains(t, err, "is nil")
}

func TestFunctionGetsEveryRecord(t *testing.T) {
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	recorded, err := traffic.FromRecords(slices.Values([]traffic.Record{
		{Key: []byte("a"), Tenant: "acme", Time: start, Bytes: 10},
		{Key: nil, Tenant: "globex", Time: start.Add(time.Second), Bytes: 20},
		{Key: []byte(""), Tenant: "acme", Time: start.Add(2 * time.Second), Bytes: 30},
	}))
	assert.NilError(t, err)
	var mu sync.Mutex
	var got []strategy.Record
	e := contest(stateless(func(r strategy.Record) int {
		mu.Lock()
		defer mu.Unlock()
		got = append(got, r)
		return 0
	}))
	e.Traffic = recorded
	_, err = quickly.Run(t.Context(), e)
	assert.NilError(t, err)

	// Test records come before and after those of the trace.
	first := slices.IndexFunc(got, func(r strategy.Record) bool { return r.NullKey }) - 1
	assert.Assert(t, first >= 0)
	got = got[first : first+3]
	murmur2 := func(key string) int { return int(partition.Murmur2([]byte(key))&0x7fffffff) % 4 }
	assert.DeepEqual(t, got, []strategy.Record{
		{Key: "a", Tenant: "acme", Bytes: 10, ClientPartition: murmur2("a")},
		{NullKey: true, Tenant: "globex", Time: time.Second, Bytes: 20, ClientPartition: got[1].ClientPartition},
		{Tenant: "acme", Time: 2 * time.Second, Bytes: 30, ClientPartition: murmur2("")},
	})
}

// lastFor sends the records that a function selects to the last partition, and all others to the first.
func lastFor(selects func(strategy.Producer, strategy.Record) bool) strategy.Strategy {
	return strategy.FromFunc("last", func(p strategy.Producer) func(strategy.Record) int {
		return func(r strategy.Record) int {
			if selects(p, r) {
				return p.Partitions - 1
			}
			return 0
		}
	})
}

func TestFunctionFindsTheLargestOfGeneratedTraffic(t *testing.T) {
	largestKey := lastFor(func(p strategy.Producer, r strategy.Record) bool { return r.Key == p.LargestKeys(1)[0].Name })
	largestTenant := lastFor(func(p strategy.Producer, r strategy.Record) bool { return r.Tenant == p.LargestTenants(1)[0].Name })
	byKey, byTenant := contest(largestKey), contest(largestTenant)
	byKey.Traffic = &traffic.Traffic{Duration: 5 * time.Second, Rate: 500, Users: traffic.Population{Count: 50, Top: 0.3}}
	byTenant.Traffic = &traffic.Traffic{
		Duration: 5 * time.Second, Rate: 500, Users: traffic.Population{Count: 50}, Tenants: traffic.Population{Count: 5, Top: 0.3},
	}
	results, err := quickly.Run(t.Context(), byKey, byTenant)
	assert.NilError(t, err)
	for _, r := range results {
		last := float64(r.Load[3].Records) / float64(r.Records)
		assert.Check(t, 0.27 < last && last < 0.33, "the last partition has %.2f", last)
	}
}

// The documentation says what generated keys are called. A function that relies on another name must not look like a result.
func TestGeneratedKeysHaveOtherNumbersInARun(t *testing.T) {
	var otherName sync.Once
	renamed := false
	e := contest(strategy.FromFunc("by name", func(p strategy.Producer) func(strategy.Record) int {
		largest := p.LargestKeys(1)[0].Name
		if strings.HasPrefix(largest, "user-") && len(largest) == len("user-402917383") {
			otherName.Do(func() { renamed = true })
		}
		return func(r strategy.Record) int { return r.ClientPartition }
	}))
	e.Traffic = &traffic.Traffic{Duration: time.Second, Rate: 100, Users: traffic.Population{Count: 50, Top: 0.3}}
	results, err := quickly.Run(t.Context(), e)
	assert.NilError(t, err)
	assert.Check(t, renamed)
	assert.Check(t, finding.Has(results[0].Findings, finding.NoEffect))
}

func TestEachProducerHasItsOwnFunction(t *testing.T) {
	// Each producer sends everything to one partition of its own choice, so a key is split only by several producers.
	onePartition := strategy.FromFunc("one", func(p strategy.Producer) func(strategy.Record) int {
		at := p.Rand.IntN(p.Partitions)
		return func(strategy.Record) int { return at }
	})
	for producers, loss := range map[int]float64{1: 0, 20: 1} {
		e := contest(onePartition)
		e.Traffic.Producers = producers
		first, err := quickly.Run(t.Context(), e)
		assert.NilError(t, err)
		assert.Check(t, first[0].SplitShare > loss-0.01 && first[0].SplitShare <= loss, "%d producers: %s", producers, first[0])

		again, err := quickly.Run(t.Context(), e)
		assert.NilError(t, err)
		assert.DeepEqual(t, again[0].Load, first[0].Load, apartFromTheName)
	}
}

func TestFunctionStartsAgainForAddedPartitions(t *testing.T) {
	last := strategy.FromFunc("last", func(p strategy.Producer) func(strategy.Record) int {
		return func(strategy.Record) int { return p.Partitions - 1 }
	})
	e := contest(last)
	e.Group.IdealQueues = true
	e.Changes = []bench.Change{{At: 2 * time.Second, Partitions: 6}}
	results, err := quickly.Run(t.Context(), e)
	assert.NilError(t, err)
	r := results[0]
	assert.Check(t, r.Load[3].Records > 0 && r.Load[5].Records > 0)
	assert.Equal(t, r.Load[3].Records+r.Load[5].Records, r.Records)
}
