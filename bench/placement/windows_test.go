package placement

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
)

var rounding = gocmp.Options{cmpopts.EquateApprox(1e-9, 1e-9), gocmp.AllowUnexported(Burst{})}

// keyAt returns a key that the Java client sends to partition i mod n, for every n that divides 48.
func keyAt(i int) []byte {
	for suffix := 0; ; suffix++ {
		if key := fmt.Appendf(nil, "k%d.%d", i, suffix); int(partition.Murmur2(key)&math.MaxInt32)%48 == i%48 {
			return key
		}
	}
}

// byMinute returns a row for each minute and key. Each list has the rates of keyAt(0), keyAt(1) and so on in one minute.
func byMinute(t *testing.T, minutes ...[]float64) *traffic.Traffic {
	counter := traffic.NewCounter()
	var rows traffic.Trace
	for minute, rates := range minutes {
		for key, rate := range rates {
			row := traffic.Row{Time: int64(minute) * 60e9, Key: int32(key), Records: int64(math.Round(60 * rate))}
			assert.NilError(t, counter.Add(keyAt(key), row.Records, 0, ""))
			if row.Records > 0 {
				rows = append(rows, row)
			}
		}
	}
	return &traffic.Traffic{Keys: counter.Table(), Trace: rows}
}

func TestBurstsNeedEnoughRecords(t *testing.T) {
	bursts := func(burst ...float64) (ofKey, ofPartition Burst) {
		input := byMinute(t, append(slices.Repeat([][]float64{{5, 5, 5, 5}}, 20), burst)...)
		ofKey, ofPartition, _, err := Bursts(input, partition.Topic{Partitions: 4}, nil, Records)
		assert.NilError(t, err)
		return ofKey, ofPartition
	}
	ofKey, ofPartition := bursts(1, 2, 0, 0, 0, 7)
	assert.DeepEqual(t, ofKey, Burst{Share: 0.7, Key: partition.KeyName(string(keyAt(5))), Start: time.Unix(1200, 0), Window: time.Minute}, rounding)
	assert.DeepEqual(t, []any{ofPartition.Share, ofPartition.Partition, ofPartition.Start}, []any{0.9, 1, ofKey.Start}, rounding)
	for _, harmless := range [][]float64{{0, 0, 0, 0, 0, 8}, {0, 0, 0, 0, 4.9, 4.9}} { // under 500 records, and under the mean load
		ofKey, ofPartition = bursts(harmless...)
		assert.DeepEqual(t, []float64{ofKey.Share, ofPartition.Share}, []float64{0.25, 0.25}, rounding)
	}
}

func TestBusiestWindowOfAPartition(t *testing.T) {
	busiest := func(input *traffic.Traffic) *Window {
		w, _, err := BusiestWindow(input, partition.Topic{Partitions: 2}, Records)
		assert.NilError(t, err)
		return w
	}
	want := &Window{Imbalance: 1.5, Partition: 1, Start: time.Unix(60, 0), Seconds: 60}
	assert.DeepEqual(t, busiest(byMinute(t, []float64{20, 20}, []float64{1, 30}, []float64{20, 20})), want, rounding)
	assert.Check(t, busiest(byMinute(t, []float64{1})) == nil && busiest(byMinute(t, []float64{9}, []float64{9})) == nil)

	// No key stands out in the second minute, but the 50 keys of partition 1 do.
	calm := slices.Repeat([]float64{0.2}, 100)
	assert.DeepEqual(t, busiest(byMinute(t, calm, slices.Repeat([]float64{0.05, 0.3}, 50), calm, calm)), want, rounding)
}

func TestLoadsWithoutRates(t *testing.T) {
	routing := &deploy.Plan{Schema: deploy.Schema, Client: "java", Partitions: 2}
	routing.Overflow = &deploy.Overflow{KeyRate: 1, PartitionRate: 10, DecaySeconds: 5}
	keys := byMinute(t, []float64{1}).Keys
	_, err := Loads(keys, partition.Topic{Partitions: 2}, routing, Records)
	assert.ErrorContains(t, err, "routing: ")
	_, err = Loads(keys, partition.Topic{Partitions: 0}, nil, Records)
	assert.ErrorContains(t, err, "partition")
	_, burst, _, err := Bursts(byMinute(t, []float64{20, 20}, []float64{0, 40}), partition.Topic{Partitions: 2}, routing, Records)
	assert.NilError(t, err)
	assert.DeepEqual(t, burst.Share, 1.0, rounding) // The burst is what the router has to handle.
}

func TestBurstOfAPartitionIncludesSaltedKeys(t *testing.T) {
	// In the last minute, partition 1 has 1,800 records of its own, and half of the 600 of a salted key.
	input := byMinute(t, []float64{10, 5, 25}, []float64{10, 5, 25}, []float64{10, 30, 0})
	load, _, err := inWindows(input, partition.Topic{Partitions: 2}, Records, 1)
	assert.NilError(t, err)
	salted := load.Route(func(key int) []int { return [][]int{{0, 1}, {1}, {0}}[key] }, make([]float64, 2))
	assert.DeepEqual(t, partitionBurst(load, salted, 2400, 2100),
		Burst{Share: 0.875, Partition: 1, Start: time.Unix(120, 0), Window: time.Minute, amount: 2100}, rounding)
	assert.DeepEqual(t, []Burst{partitionBurst(load, salted, 2401, 0), partitionBurst(load, salted, 0, 2101)}, []Burst{{}, {}}, rounding)
	for partitions, want := range map[int]time.Duration{48: time.Minute, 49: 2 * time.Minute} { // 50 records for each
		_, burst, _, err := Bursts(input, partition.Topic{Partitions: partitions}, nil, Records)
		assert.NilError(t, err)
		assert.Equal(t, burst.Window, want)
	}
}
