package bench

import (
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

func TestKeysThatLoseOrderAreAllSplit(t *testing.T) {
	e := withTopKey(0, &strategy.KeyHash{}, &strategy.Salted{Salts: 4})
	e.KeysLoseOrder = true
	list, err := Runner{Runs: 3, MaxTimings: 1, MaxKeySets: 11}.Run(t.Context(), e)
	assert.NilError(t, err)
	for _, r := range list {
		assert.Check(t, is.Equal(r.SplitShare, 1.0))
		assert.Check(t, is.Equal(r.Intervals["splitShare"], [2]float64{1, 1}))
	}
}

func TestHindsight(t *testing.T) {
	steady := &traffic.Traffic{Duration: 4 * time.Minute, Rate: 30, Users: traffic.Population{Count: 20, Top: 0.6}}
	changing := &traffic.Traffic{
		Duration: 4 * time.Minute, Rate: 10, Users: traffic.Population{Count: 20},
		Hot: []traffic.HotKey{{Key: "early", Rate: 20, To: 2 * time.Minute}, {Key: "late", Rate: 20, From: 2 * time.Minute}},
	}
	var records []traffic.Record
	for i := range 1000 {
		records = append(records, traffic.Record{Key: []byte{'a' + byte(max(0, i%20-10))}})
	}
	bucketed, err := traffic.FromRecords(slices.Values(records))
	assert.NilError(t, err)
	bucketed.Duration, bucketed.Rate, bucketed.KeyBucket = time.Minute, 30, time.Hour

	listed := &strategy.Isolated{HotSelection: strategy.HotSelection{Keys: []partition.Name{partition.KeyName("early")}}}
	for name, c := range map[string]struct {
		traffic     *traffic.Traffic
		strategy    strategy.Strategy
		fromTraffic bool
		want        bool
	}{
		"a list of steady keys":      {steady, &strategy.Salted{}, false, false},
		"a list of changing keys":    {changing, &strategy.Salted{}, false, true},
		"no list":                    {changing, &strategy.KeyHash{}, true, false},
		"a list from other traffic":  {changing, listed, false, false},
		"a list from this traffic":   {changing, listed, true, true},
		"a list of time buckets":     {bucketed, &strategy.Salted{}, false, true},
		"time buckets without lists": {bucketed, &strategy.KeyHash{}, false, false},
	} {
		e := healthy(c.strategy)
		e.Traffic, e.TablesFromTraffic, e.Group.Service.Rate = c.traffic, c.fromTraffic, 15
		assert.Check(t, is.Equal(quickly(t, e)[0].Hindsight, c.want), name)
	}
}

func TestRenamedKeysHaveTheBalanceOfRecordedOnes(t *testing.T) {
	e := withTopKey(0)
	keys, err := e.Traffic.Expected(e.Seed, time.Minute, traffic.EveryKey)
	assert.NilError(t, err)
	keys.Duration = e.Traffic.Duration
	e.Traffic = keys
	counted := results(t, e)[0]

	asRecorded := *e
	asRecorded.Traffic = new(*keys)
	asRecorded.Traffic.Origin = nil
	want := quickly(t, &asRecorded)[0]
	assert.Assert(t, want.Utilisation != counted.Utilisation)

	e.KeysRenamed = true
	got := quickly(t, e)[0]
	assert.Check(t, got.KeySets == 0 && got.GeneratedKeys)
	assert.Check(t, got.Utilisation == want.Utilisation && *got.Imbalance == *want.Imbalance, "%v, want %v", got, want)
	assert.Assert(t, is.Len(got.ConsumerLoads, len(want.ConsumerLoads)))
	for i, l := range got.ConsumerLoads {
		assert.Check(t, is.Equal(l.Utilisation, want.ConsumerLoads[i].Utilisation))
	}
	assert.Check(t, is.Equal(*got.LatencyP99Seconds, *counted.LatencyP99Seconds))
	assert.Check(t, is.Equal(asJSON(t, results(t, e)[0]), asJSON(t, counted)), "a comparison with real clients needs the records")
}
