package plan

import (
	"math"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// withKeyOf returns traffic with one key of so many percent. The rest is perfectly even.
func withKeyOf(t *testing.T, percent float64) *traffic.Traffic {
	return listOf(t, entry{key: keyAt(0), records: max(1, int64(percent*1e12))}, entry{records: int64((100 - percent) * 1e12)})
}

func TestSizeForWrites(t *testing.T) {
	for name, c := range map[string]struct {
		d                        Demand
		key                      float64
		partitions, unrestricted int
		utilisation              float64
		obstacle                 Obstacle
	}{
		"twice the peak":      {partitions: 24, utilisation: 25.0 / 72},
		"growth":              {d: Demand{GrowthPerYear: 1, HorizonYears: 2}, partitions: 48, utilisation: 100.0 / 144},
		"a lower target":      {d: Demand{Utilisation: 0.5}, partitions: 48, utilisation: 25.0 / 144},
		"a maximum":           {d: Demand{MaxPartitions: 16}, partitions: 16, utilisation: 25.0 / 48},
		"a low maximum":       {d: Demand{MaxPartitions: 8}, partitions: 8, unrestricted: 24, utilisation: 25.0 / 24, obstacle: Overloaded},
		"a proposal":          {d: Demand{To: 20}, partitions: 20, utilisation: 25.0 / 60},
		"a low proposal":      {d: Demand{To: 5}, partitions: 5, unrestricted: 24, utilisation: 25.0 / 15, obstacle: Overloaded},
		"enough today":        {d: Demand{Partitions: 12}, partitions: 12, utilisation: 25.0 / 36},
		"tolerable today":     {d: Demand{Partitions: 10}, partitions: 10, unrestricted: 30, utilisation: 25.0 / 30},
		"too few today":       {d: Demand{Partitions: 6}, partitions: 24, utilisation: 25.0 / 72},
		"compacted":           {d: Demand{Partitions: 6, Compacted: true}, partitions: 6, unrestricted: 24, utilisation: 25.0 / 18, obstacle: KeysMustStay},
		"a key that is large": {d: Demand{Partitions: 10}, key: 20, partitions: 10, utilisation: 7.0 / 3, obstacle: KeyTooLarge},
	} {
		t.Run(name, func(t *testing.T) {
			c.d.By, c.d.PeakRate, c.d.PartitionRate = placement.Bytes, 25e6, units.Rate{PerSecond: 3e6, Bytes: true}
			w, err := SizeForWrites(t.Context(), withKeyOf(t, c.key), partition.Topic{}, c.d)
			assert.NilError(t, err)
			assert.Equal(t, w.Obstacle, c.obstacle)
			assert.Equal(t, w.Feasible, c.obstacle == "")
			assert.Equal(t, w.Plan.Partitions, c.partitions)
			assert.Check(t, math.Abs(w.Plan.Utilisation-c.utilisation) < 0.001, "%+v", w.Plan)
			assert.Equal(t, w.Unrestricted != nil, c.unrestricted > 0)
			assert.Check(t, w.Unrestricted == nil || w.Unrestricted.Partitions == c.unrestricted)
			assert.Equal(t, w.Today != nil, c.d.Partitions > 0)
			assert.Equal(t, w.Demand.ConsumerRate, 0.0)
		})
	}
}

func TestWritesAgreeWithAPlanForFastConsumers(t *testing.T) {
	for _, d := range []Demand{{}, {Partitions: 3}, {Partitions: 24}, {GrowthPerYear: 2, HorizonYears: 1}, {MaxPartitions: 20}} {
		for _, key := range []float64{0, 3} {
			d.PeakRate, d.PartitionRate, d.ConsumerRate = 1000, perSecond(120), 0
			w, err := SizeForWrites(t.Context(), withKeyOf(t, key), partition.Topic{}, d)
			assert.NilError(t, err)
			d.ConsumerRate = 1e6
			p := plannerOf(t, d, withKeyOf(t, key))
			whole := p.cheapestOf(t.Context(), []Choice{Today, Partitions}[1-min(1, d.Partitions):])
			assert.Equal(t, w.Plan.Partitions, whole.partitions, "%+v, key %v", d, key)
			assert.DeepEqual(t, w.Plan.Utilisation, whole.written, rounding)
		}
	}
}

func TestWritesCountTheBytesOfAKey(t *testing.T) {
	// The key has 1% of the records, but half of the bytes.
	input := listOf(t, entry{key: keyAt(0), records: 1e9, bytes: 99e11}, entry{records: 99e9, bytes: 99e11})
	d := Demand{PeakRate: 10_000, PartitionRate: units.Rate{PerSecond: 495e3, Bytes: true}}
	w, err := SizeForWrites(t.Context(), input, partition.Topic{}, d)
	assert.NilError(t, err)
	assert.Equal(t, w.Obstacle, KeyTooLarge)
	assert.DeepEqual(t, w.KeyUtilisation, 2.0, rounding)

	w.AddFindings(finding.Finding{Code: finding.Coverage, Severity: finding.Blocker})
	assert.Check(t, w.Obstacle == Blocked && w.Plan == nil)
}

func TestWritesRejectWhatCannotMatter(t *testing.T) {
	limit := perSecond(100)
	for given, want := range map[*Demand]string{
		{}:                                      "Demand.PartitionRate",
		{PartitionRate: limit, ConsumerRate: 5}: "Demand.ConsumerRate",
		{PartitionRate: limit, Consumers: 5}:    "Demand.Consumers",
		{PartitionRate: limit, LatencyP99Seconds: 1}: "Demand.LatencyP99Seconds",
		{PartitionRate: limit, Choice: Salted}:       "Demand.Choice",
		{PartitionRate: DefaultPartitionRate()}:      "Demand.RecordBytes",
		{PartitionRate: limit, Partitions: 6, To: 3}: "Demand.To",
	} {
		d := *given
		d.PeakRate = 100
		_, err := SizeForWrites(t.Context(), withKeyOf(t, 1), partition.Topic{}, d)
		assert.Equal(t, fieldOf(err), want)
	}
}
