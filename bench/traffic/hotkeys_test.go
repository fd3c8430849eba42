package traffic_test

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/routers"
)

func calmMinute() traffic.Traffic {
	return traffic.Traffic{Duration: time.Minute, Rate: 10, Users: traffic.Population{Count: 5}}
}

// timesByKey returns the times of each key's records, in seconds.
func timesByKey(t *testing.T, tr traffic.Traffic, seed uint64) map[string][]float64 {
	t.Helper()
	stream, err := tr.Open(seed)
	assert.NilError(t, err)
	times := map[string][]float64{}
	var b routers.Batch
	for stream.Next(&b) {
		for i, key := range b.Key {
			name := string(stream.Keys().Key(int(key)))
			times[name] = append(times[name], time.Duration(b.Time[i]).Seconds())
		}
	}
	return times
}

func TestHotKeyRisesAndFades(t *testing.T) {
	tr := calmMinute()
	tr.Hot = []traffic.HotKey{
		{Key: "sale", Rate: 1000, From: 10 * time.Second, Rise: 8 * time.Second, Fade: 32 * time.Second},
	}
	times := timesByKey(t, tr, 1)["sale"]
	// These are the areas under a trapezium, up to each time.
	for until, want := range map[float64]float64{10: 0, 14: 1000, 18: 4000, 28: 14_000, 44: 26_000, 60: 30_000} {
		got, _ := slices.BinarySearch(times, until)
		assert.Check(t, scalar.EqualWithinAbs(float64(got), want, 4*math.Sqrt(want)), "%d records in %g s, want %g", got, until, want)
	}
	assert.Equal(t, tr.Records(), 30_600.0)
}

func TestTrends(t *testing.T) {
	tr := calmMinute()
	tr.Trends = traffic.Trends{Every: 10 * time.Second, Duration: 6 * time.Second, Rate: 1000}
	times := timesByKey(t, tr, 1)
	assert.Equal(t, len(times), 5+6)
	for i := range 5 { // The end of the run may cut off the last key.
		key := times[fmt.Sprint("trend-", i)]
		first, last := key[0], key[len(key)-1]
		assert.Check(t, int(first/10) == i && scalar.EqualWithinAbs(last-first, 6, 0.2), "key %d lasts from %g to %g", i, first, last)
		assert.Check(t, scalar.EqualWithinAbs(float64(len(key)), 4000, 4*math.Sqrt(4000)), "key %d has %d records", i, len(key))
	}
	assert.Assert(t, slices.Max(times["trend-5"]) < 60)
	assert.DeepEqual(t, times, timesByKey(t, tr, 1))
	assert.Assert(t, !scalar.EqualWithinAbs(times["trend-0"][0], timesByKey(t, tr, 2)["trend-0"][0], 0.2), "the seed has no effect")
}

func TestInvalidChangingKeys(t *testing.T) {
	const second = time.Second
	for field, invalid := range map[string]traffic.Traffic{
		"Hot[0].Rise":     {Hot: []traffic.HotKey{{Key: "k", Rate: 1, From: 50 * second, Rise: 11 * second}}},
		"Hot[0].Fade":     {Hot: []traffic.HotKey{{Key: "k", Rate: 1, Rise: 30 * second, Fade: 31 * second}}},
		"Trends.Every":    {Trends: traffic.Trends{Every: time.Millisecond, Duration: second, Rate: 1}},
		"Trends.Duration": {Trends: traffic.Trends{Every: second, Rate: 1}},
		"Trends.Rate":     {Trends: traffic.Trends{Every: second, Duration: second}},
	} {
		tr := calmMinute()
		tr.Hot = invalid.Hot
		tr.Trends = invalid.Trends
		err, ok := errors.AsType[*finding.FieldError](tr.Validate())
		assert.Check(t, ok && err.Field == field, "%s: %v", field, err)
	}
}
