package plan_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/salting"
)

// For five minutes, 50 records/s have no key, and 50 go evenly to 4 partitions. In one minute, a bot adds 100/s. The
// bot then has half of all records, and its partition has 125/s where the mean is 50/s.
func TestNullKeysCountInEveryWindow(t *testing.T) {
	topic := java(t).Resized(4)
	var users [][]byte
	for i := 0; len(users) < 100; i++ {
		if key := fmt.Append(nil, "u", i); int(topic.Client.Place(key, 4)) == len(users)%4 {
			users = append(users, key)
		}
	}
	var records []traffic.Record
	for i := range 15_000 {
		keys := [][]byte{nil, users[i%100]}
		if i/3000 == 2 {
			keys = append(keys, []byte("bot"), []byte("bot"))
		}
		for _, key := range keys {
			records = append(records, traffic.Record{Key: key, Time: time.UnixMilli(int64(20 * i))})
		}
	}
	recorded, err := traffic.FromRecords(slices.Values(records))
	assert.NilError(t, err)

	window, _, err := placement.BusiestWindow(recorded, topic, nil, placement.WindowOptions{By: placement.Records})
	assert.NilError(t, err)
	assert.Check(t, scalar.EqualWithinAbs(window.Imbalance, 2.5, 0.01), window.Imbalance)
	assert.Check(t, window.Start.Unix() == 120 && window.Seconds == 60, "%+v", window)
	assert.Check(t, scalar.EqualWithinAbs(window.Burst.Share, 0.5, 0.01), window.Burst.Share)

	results, err := bench.Run(t.Context(), &bench.Experiment{
		Traffic: recorded, Topic: topic, Group: bench.Group{Service: sim.Service{Rate: 1000}},
	})
	assert.NilError(t, err)
	assert.Check(t, scalar.EqualWithinAbs(results[0].HeavyKeys[0].PeakShare, 0.5, 0.01), results[0].HeavyKeys[0].PeakShare)

	table := salting.Table{{KeyText: partition.TextOf("bot"), Partitions: []int{0, 3}}}
	routing := &deploy.Plan{Schema: deploy.Schema, Client: "java", Partitions: 4, Table: table}
	loads, err := placement.Loads(recorded.Keys, topic, routing, placement.Records)
	assert.NilError(t, err)
	assert.DeepEqual(t, loads, []float64{10_500, 7500, 7500, 10_500})
}

// routedLoads returns the keyed records of each partition, as the producers' own code places them.
func routedLoads(p *deploy.Plan, keys *keytable.Table) ([]float64, error) {
	routes, err := p.PartitionsOf(keys)
	loads := make([]float64, p.Partitions)
	for i, partitions := range routes {
		for _, at := range partitions {
			loads[at] += float64(keys.Records(i)) / float64(len(partitions))
		}
	}
	return loads, err
}
