package strategy

import (
	"cmp"
	"encoding/json"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
)

func TestDefaultsOfOverflow(t *testing.T) {
	for capacity, want := range map[float64]salting.Overflow{
		1234: {KeyRate: 39.5, PartitionRate: 888, Decay: 2 * time.Second},
		200:  {KeyRate: 6.4, PartitionRate: 144, Decay: 3500 * time.Millisecond}, // 500 records
		100:  {KeyRate: 3.2, PartitionRate: 72, Decay: 5 * time.Second},
		10:   {KeyRate: 0.32, PartitionRate: 7.2, Decay: 14 * time.Second}, // 100 records
		6:    {KeyRate: 0.192, PartitionRate: 3.94, Decay: 20 * time.Second},
	} {
		assert.DeepEqual(t, DefaultOverflow(capacity, 0), want, rounding)
	}
	assert.DeepEqual(t, DefaultOverflow(1000, 100),
		salting.Overflow{KeyRate: 32, PartitionRate: 720, Decay: 14 * time.Second, ByBytes: true}, rounding)
}

func TestTheDecayOfOverflowFollowsTheWindow(t *testing.T) {
	info := streamWith(t, 6, 150, 20) // The budget of 72/s has 100 records in 1.389 s.
	for window, decay := range map[time.Duration]time.Duration{
		time.Minute:      5 * time.Second,
		10 * time.Second: 2 * time.Second,
		5 * time.Second:  1389 * time.Millisecond,
		3 * time.Second:  time.Second,
	} {
		info.Window = window
		want := salting.Overflow{KeyRate: 3.2, PartitionRate: 72, Decay: decay, Seed: 7, Fleet: TypicalFleet}
		assertRoutesAs(t, &Overflow{}, info, want.Builder(info.ClientBuilder()))
	}
}

func TestParametersOfOverflow(t *testing.T) {
	info := streamWith(t, 6, 150, 20)
	check := func(s Overflow, want salting.Overflow) {
		t.Helper()
		want.Seed, want.Decay = 7, cmp.Or(want.Decay, 5*time.Second)
		want.Fleet = cmp.Or(want.Fleet, TypicalFleet)
		assertRoutesAs(t, &s, info, want.Builder(info.ClientBuilder()))
	}
	check(Overflow{}, salting.Overflow{KeyRate: 3.2, PartitionRate: 72})
	check(Overflow{KeyRate: 50, PartitionRate: new(10.0), Decay: time.Second}, salting.Overflow{KeyRate: 50, PartitionRate: 10, Decay: time.Second})
	for consumers, partitions := range map[int]int{0: 1, 3: 3} {
		topic := routers.Destination{Name: "x", Partitions: partitions, Consumers: consumers}
		check(Overflow{Topic: "x", Consumers: consumers}, salting.Overflow{KeyRate: 3.2, PartitionRate: 72, Topic: topic})
	}
	assert.ErrorContains(t, failure(&Overflow{ByBytes: true}, info), "needs record sizes")

	info.Threads, info.RecordBytes = 5, 100
	check(Overflow{}, salting.Overflow{KeyRate: 1.6, PartitionRate: 36})
	info.Throughput = units.Rate{PerSecond: 10_000, Bytes: true}
	check(Overflow{}, salting.Overflow{KeyRate: 160, PartitionRate: 3600, ByBytes: true})
	info.Rates.Duration, info.Producers = 10e9, 1 // The router of a short run is five times as quick, and so is its news.
	check(Overflow{KeyRate: 1, PartitionRate: new(50.0)},
		salting.Overflow{KeyRate: 1, PartitionRate: 50, Decay: time.Second, Fleet: 1, AckDelay: 2 * time.Millisecond})
	assert.ErrorContains(t, failure(&Overflow{KeyRate: 5}, info), "set both")
	assert.ErrorContains(t, failure(&Overflow{PartitionRate: new(5.0)}, info), "set both")
	info.Producers = 65_537
	assert.ErrorContains(t, failure(&Overflow{}, info), "use at most 65536")

	text, err := json.Marshal(&Overflow{KeyRate: 5, Decay: time.Minute})
	assert.NilError(t, err)
	assert.Equal(t, string(text), `{"keyRate":5,"decay":"1m"}`)
}
