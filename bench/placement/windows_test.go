package placement

import (
	"slices"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/internal/traffictest"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/salting"
)

var rounding = gocmp.Options{cmpopts.EquateApprox(1e-9, 1e-9), cmpopts.IgnoreFields(Window{}, "Burst")}

var (
	keyAt    = traffictest.KeyAt
	byMinute = traffictest.ByMinute
)

func busiestOn(t *testing.T, partitions int, routing *deploy.Plan, minutes ...[]float64) *Window {
	w, _, err := BusiestWindow(byMinute(t, minutes...), partition.Topic{Partitions: partitions}, routing, WindowOptions{By: Records})
	assert.NilError(t, err)
	return w
}

func TestBurstsNeedEnoughRecords(t *testing.T) {
	after := func(burst ...float64) *Window {
		return busiestOn(t, 4, nil, append(slices.Repeat([][]float64{{5, 5, 5, 5}}, 20), burst)...)
	}
	w, start := after(1, 2, 0, 0, 0, 7), time.Unix(1200, 0)
	assert.DeepEqual(t, w.Burst, Burst{Share: 0.7, Key: partition.KeyName(string(keyAt(5))), Start: start}, rounding)
	assert.DeepEqual(t, w, &Window{Imbalance: 9.0 / 5, Partition: 1, Start: start, Seconds: 60, Bursty: true}, rounding)
	for _, harmless := range [][]float64{{0, 0, 0, 0, 0, 8}, {0, 0, 0, 0, 4.9, 4.9}} { // under 500 records, and under the mean load
		assert.DeepEqual(t, after(harmless...).Burst.Share, 0.25, rounding)
	}
}

func TestBusiestWindowOfAPartition(t *testing.T) {
	want := &Window{Imbalance: 1.5, Partition: 1, Start: time.Unix(60, 0), Seconds: 60, Bursty: true}
	assert.DeepEqual(t, busiestOn(t, 2, nil, []float64{20, 20}, []float64{1, 30}, []float64{20, 20}), want, rounding)
	assert.Check(t, busiestOn(t, 2, nil, []float64{1}) == nil && busiestOn(t, 2, nil, []float64{9}, []float64{9}) == nil)

	// No key stands out in the second minute, but the 50 keys of partition 1 do.
	calm := slices.Repeat([]float64{0.2}, 100)
	assert.DeepEqual(t, busiestOn(t, 2, nil, calm, slices.Repeat([]float64{0.05, 0.3}, 50), calm, calm), want, rounding)
}

func TestLoadsWithoutRates(t *testing.T) {
	routing := &deploy.Plan{Schema: deploy.Schema, Client: "java", Partitions: 2}
	routing.Overflow = &deploy.Overflow{KeyRate: 1, PartitionRate: 10, DecaySeconds: 5}
	keys := byMinute(t, []float64{1}).Keys
	_, err := Loads(keys, partition.Topic{Partitions: 2}, routing, Records)
	assert.ErrorContains(t, err, "routing: ")
	_, err = Loads(keys, partition.Topic{}, nil, Records)
	assert.ErrorContains(t, err, "partition")
	// The burst is what the router has to handle.
	assert.DeepEqual(t, busiestOn(t, 2, routing, []float64{20, 20}, []float64{0, 40}).Imbalance, 2.0, rounding)
}

func TestBurstOfAPartitionIncludesSaltedKeys(t *testing.T) {
	// In the last minute, partition 1 has 30/s of its own, and half of the 10/s of a salted key.
	salted := &deploy.Plan{Schema: deploy.Schema, Client: "java", Partitions: 2}
	salted.Table = salting.Table{{KeyText: partition.TextOf(string(keyAt(0))), Partitions: []int{0, 1}}}
	assert.DeepEqual(t, busiestOn(t, 2, salted, []float64{10, 5, 25}, []float64{10, 5, 25}, []float64{10, 30, 0}),
		&Window{Imbalance: 35.0 / 20, Partition: 1, Start: time.Unix(120, 0), Seconds: 60, Bursty: true}, rounding)
}
