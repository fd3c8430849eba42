package keyload

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/partition"
)

// The trace has a peak of 100/s.
func TestStatedAndRecordedRate(t *testing.T) {
	trace := traceOf(t, phase{"a", "", 50, 0, 6}, phase{"b", "", 50, 2, 3})
	for _, c := range []struct {
		rule         RateRule
		stated, want float64
		scaledDown   bool
	}{
		{AsStated, 0, 100, false},
		{AsStated, 96, 96, false}, // People round the rates that they state.
		{AsStated, 90, 90, true},
		{AtLeastKnown, 90, 100, false},
		{AtLeastKnown, 120, 120, false},
		{OwnPeakFirst, 120, 100, false},
	} {
		in, err := Read(trace, partition.Topic{}, Options{Window: time.Second, PeakRate: c.stated, Rule: c.rule})
		assert.NilError(t, err)
		assert.DeepEqual(t, in.PeakRate, c.want, rounding)
		assert.Equal(t, finding.Has(in.RateDoubts(), finding.ScaledDown), c.scaledDown, "%+v", c)
	}
}

func TestTraceOfOneWindowHasNoPeak(t *testing.T) {
	trace := traceOf(t, phase{"a", "", 50, 0, 6})
	for window, want := range map[time.Duration]bool{time.Second: false, time.Minute: true} {
		in, err := Read(trace, partition.Topic{}, Options{Window: window})
		assert.NilError(t, err)
		assert.Equal(t, finding.Has(in.RateDoubts(), finding.ShortTrace), want, "window %v", window)
	}
}

// Each trace needs two partitions, whose loads then have a relative error of 1/√records.
func TestFewRecordsGiveANoisyPlan(t *testing.T) {
	few, found := finding.Find(counted(t, phase{"a", "", 100, 0, 3}).Doubts(), finding.NoisyPlan)
	assert.Check(t, found && few.Count == 300 && few.Total == 3000, "%+v", few) // An error of 2% takes 2,500 records.
	assert.Check(t, !finding.Has(counted(t, phase{"a", "", 100, 0, 5}).Doubts(), finding.NoisyPlan))
}

func TestKeysThatComeAndGo(t *testing.T) {
	for name, c := range map[string]struct {
		phases         []phase
		change, expire bool
	}{
		"lasting keys": {phases: []phase{{"a", "", 60, 0, 30}, {"b", "", 40, 0, 30}}},
		"one burst":    {phases: []phase{{"a", "", 60, 0, 30}, {"b", "", 90, 14, 16}}, change: true},
		"sessions":     {phases: []phase{{"a", "", 60, 0, 10}, {"b", "", 60, 10, 20}, {"c", "", 60, 20, 30}}, change: true, expire: true},
	} {
		load := counted(t, c.phases...)
		assert.Equal(t, load.HotKeysChange(100) != nil, c.change, name)
		assert.Equal(t, load.KeysExpire(), c.expire, name)
	}
}

func TestDefaultValueIsASuspectKey(t *testing.T) {
	for _, c := range []struct {
		key     string
		rate    int
		suspect bool
	}{{"unknown", 95, true}, {"customer", 85, false}, {"", 60, true}} {
		load := counted(t, phase{c.key, "", c.rate, 0, 3}, phase{"b", "", 100 - c.rate, 0, 3})
		assert.Equal(t, load.SuspectKey() != nil, c.suspect, "%+v", c)
	}
}
