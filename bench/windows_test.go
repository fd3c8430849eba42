package bench

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/traffictest"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

var (
	keyAt    = traffictest.KeyAt
	byMinute = traffictest.ByMinute
)

// onFour returns an experiment on four partitions, whose consumers process 100/s.
func onFour(input *traffic.Traffic, s ...strategy.Strategy) Experiment {
	return Experiment{Traffic: input, Topic: partition.Topic{Partitions: 4}, Group: Group{Service: sim.Service{Rate: 100}}, Strategies: s}
}

func TestLengthOfARunAtThePeak(t *testing.T) {
	for _, c := range []struct {
		rate, consumerRate float64
		partitions         int
		seconds            float64
	}{
		{1234.56, 1000, 12, 60},
		{30_000, 10_000, 12, 13}, // 400,000 records
		{10, 4, 12, 600},         // 2,000 records for each of three consumers
		{10, 4, 2, 400},
		{1000, 1, 8000, 1000}, // a million records
	} {
		keys := onFour(&traffic.Traffic{Users: traffic.Population{Count: 7}})
		keys.Topic.Partitions, keys.Group.Service.Rate = c.partitions, c.consumerRate
		e, err := AtPeak(keys, PeakOptions{PeakRate: c.rate / 2, Growth: 2})
		assert.NilError(t, err)
		assert.DeepEqual(t, []float64{e.Traffic.Rate, e.Traffic.Duration.Seconds(), e.Warmup.Seconds()},
			[]float64{c.rate, c.seconds, c.seconds / 10}, rounding)
		assert.Check(t, e.Peak == e.Traffic.Duration && e.Traffic.Users.Count == 7)
	}
	e, err := AtPeak(onFour(byMinute(t, []float64{1.0 / 60}, []float64{1.0 / 60})), PeakOptions{})
	assert.NilError(t, err)
	assert.Check(t, e.Traffic.Replays() && e.Warmup == 0)
	_, err = AtPeak(onFour(byMinute(t, []float64{1})), PeakOptions{})
	assert.ErrorContains(t, err, "PeakRate: ")
}

func TestEachStrategyRunsInItsWorstWindows(t *testing.T) {
	windows := func(input *traffic.Traffic, peak float64, s strategy.Strategy, partitions, consumers int) (byWindow [][]float64) {
		input.PeakRate, input.Duration = peak, time.Minute
		e := onFour(input, s)
		e.Topic.Partitions, e.Group.Consumers = partitions, consumers
		list, err := worstWindows(replicationSpec{Experiment: e.withDefaults()})
		assert.NilError(t, err)
		for _, e := range list {
			total, _ := e.Traffic.Keys.Total()
			var rates []float64
			for key := range e.Traffic.Keys.Len() {
				rates = append(rates, units.Round(e.Traffic.Rate*float64(e.Traffic.Keys.Records(key))/float64(total), 6))
			}
			byWindow = append(byWindow, rates)
		}
		return byWindow
	}
	// Key 0 has 60/s in one minute. In the other, two keys have 45/s each.
	first, second := []float64{60, 5, 0, 0}, []float64{10, 45, 0, 45}
	input, chosen := byMinute(t, first, second), &strategy.Salted{Chosen: true}
	assert.DeepEqual(t, windows(input, 200, &strategy.KeyHash{}, 4, 4), [][]float64{{120, 10, 0, 0}})
	assert.DeepEqual(t, windows(input, 100, &strategy.KeyHash{}, 4, 1), [][]float64{second})
	assert.DeepEqual(t, windows(input, 100, &strategy.Overflow{}, 2, 2), [][]float64{second})
	assert.DeepEqual(t, windows(input, 100, &strategy.Isolated{Topic: "hot"}, 4, 4), [][]float64{first})
	// At 60/s, key 0 is within the aim and stays whole. At twice the rate it is split, like the two others.
	assert.DeepEqual(t, windows(input, 100, chosen, 4, 4), [][]float64{first})
	assert.DeepEqual(t, windows(input, 200, chosen, 4, 4), [][]float64{{20, 90, 0, 90}})

	// The salted key is hot while the consumers are not at their busiest.
	burst, busy := []float64{90, 1, 1, 1, 1, 1}, []float64{0, 20, 20, 20, 20, 20}
	assert.DeepEqual(t, windows(byMinute(t, burst, busy), 100, chosen, 2, 2), [][]float64{busy, burst})
}

func TestAScaledTraceKeepsItsBursts(t *testing.T) {
	// The mean is 50/s, and the peak 80/s. Key 0 has 60/s in a minute that is not the busiest.
	calm := []float64{10, 10, 10, 10}
	for _, rates := range [][2]float64{{100, 0}, {0, 160}} {
		input := byMinute(t, []float64{20, 20, 20, 20}, calm, []float64{60}, calm, calm, calm)
		input.Rate, input.PeakRate, input.Duration = rates[0], rates[1], 10*time.Second
		e, steps := onFour(input, &strategy.KeyHash{}, &strategy.RoundRobin{}), 0
		runner := Runner{MaxTimings: 1, Progress: func() { steps++ }}
		results, err := runner.Run(t.Context(), &e)
		assert.NilError(t, err)
		r := results[0]
		assert.DeepEqual(t, []float64{r.Utilisation, *r.Imbalance, r.Bound.Imbalance, r.WindowSeconds}, []float64{1.2, 3, 3, 60}, rounding)
		assert.Check(t, finding.Has(r.Findings, finding.HotKeysChange) && finding.Has(r.Findings, finding.FallsBehind), r.Findings)
		assert.Check(t, math.Abs(*results[1].Imbalance-1) < 0.01)
		assert.Equal(t, steps, runner.Estimate(&e).Steps)

		input.Rate, input.PeakRate = 1, 1
		assert.ErrorContains(t, e.Validate(), "PeakRate")
	}
}

func TestListsForKeysThatAreHotInTurn(t *testing.T) {
	input := byMinute(t, []float64{120, 0, 0, 0}, []float64{0, 110, 0, 0}, []float64{5, 5, 5, 5})
	input.PeakRate, input.Duration = 120, time.Minute
	whileHot := &strategy.Salted{Chosen: true, HotSelection: strategy.HotSelection{Above: &strategy.Threshold{Rate: 50}}}
	assert.Check(t, result(t, new(onFour(input, whileHot))).Utilisation < 0.4)

	input.NullShare = 0.001
	assert.Equal(t, *result(t, new(onFour(input, &strategy.Salted{Chosen: true}))).HotKeys, 2)
}

func TestOverflowIsAlsoJudgedAtThePeakOfAllKeys(t *testing.T) {
	// Hashing is worst at night, with key 0 at 150%. But at noon, even load is 110%.
	input := byMinute(t, []float64{110, 110, 110, 110}, []float64{150, 0, 0, 0})
	input.PeakRate, input.Duration = 440, 20*time.Second
	r := result(t, new(onFour(input, &strategy.Overflow{})))
	assert.Check(t, r.Utilisation > 1.05 && !r.KeepsUp(), r)
	assert.DeepEqual(t, []float64{r.LargestKey.Utilisation, r.LargestKey.Share}, []float64{1.5, 150.0 / 440}, rounding)
}

func TestSplitAndReorderedHaveOnePeriod(t *testing.T) {
	// Key 0 has all of one minute, and a quarter of the whole.
	calm := []float64{0, 50, 50, 50}
	input := byMinute(t, []float64{150, 0, 0, 0}, calm, calm, calm)
	input.PeakRate, input.Duration = 150, 20*time.Second
	e := onFour(input, &strategy.Salted{Chosen: true, HotSelection: strategy.HotSelection{Top: 1}})
	r := result(t, &e)
	inWindow := float64(r.ReorderedRecords) / float64(r.Records)
	assert.Check(t, r.SplitShare == 0.25 && inWindow > 0 && math.Abs(4*r.ReorderedShare/inWindow-1) < 0.1, r.ReorderedShare)
}

func TestOrderingLossCountsTheHotKeysOfAllWindows(t *testing.T) {
	// Keys 0 and 1 are hot in turn, and have 170 and 130 of the 340 records. Keys 2 and 3 are never hot.
	top := strategy.HotSelection{Top: 1}
	for _, c := range []struct {
		name     string
		strategy strategy.Strategy
		loss     float64
	}{
		{"the largest key", &strategy.Salted{HotSelection: top}, 300.0 / 340},
		{"above a rate", &strategy.Salted{HotSelection: strategy.HotSelection{Above: &strategy.Threshold{Rate: 50}}}, 300.0 / 340},
		{"above a share", &strategy.Salted{HotSelection: strategy.HotSelection{Above: &strategy.Threshold{Share: 0.5}}}, 300.0 / 340},
		{"a separate topic", &strategy.Isolated{HotSelection: top, Topic: "hot"}, 300.0 / 340},
		{"a fixed list", &strategy.Isolated{HotSelection: strategy.HotSelection{Above: &strategy.Threshold{Rate: 50}}}, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			input := byMinute(t, []float64{160, 10, 10, 10}, []float64{10, 120, 10, 10})
			input.PeakRate, input.Duration = 190, 10*time.Second
			r := result(t, new(onFour(input, c.strategy)))
			assert.DeepEqual(t, r.SplitShare, c.loss, rounding)
			if c.loss > 0 {
				assert.DeepEqual(t, []float64{*r.RecordsMovedShare, float64(*r.HotKeys)}, []float64{c.loss, 2}, rounding)
			}
		})
	}
}

// Key 0 is the largest, so key hashing is worst in the first minute. But the salts of key 1 can collide more than its own.
func TestSaltingTheLargestKeyIsJudgedInItsOwnWorstWindow(t *testing.T) {
	minutes := [][]float64{{160, 10, 10, 10}, {10, 150, 10, 10}}
	java, err := partition.Lookup("java")
	assert.NilError(t, err)
	secondIsWorst := false
	for salts := 2; salts <= 6; salts++ {
		var busiest []float64
		for hot, rates := range minutes {
			loads := slices.Clone(rates) // Key i is on partition i.
			loads[hot] = 0
			for salt := range salts {
				salted := fmt.Appendf(nil, "%s#%d", keyAt(hot), salt)
				loads[java.Place(salted, 4)] += rates[hot] / float64(salts)
			}
			busiest = append(busiest, slices.Max(loads)/100)
		}
		secondIsWorst = secondIsWorst || busiest[1] > 1.2*busiest[0]

		input := byMinute(t, minutes...)
		input.PeakRate, input.Duration = 190, time.Minute
		r := result(t, new(onFour(input, &strategy.Salted{HotSelection: strategy.HotSelection{Top: 1}, Salts: salts})))
		want := slices.Max(busiest)
		assert.Check(t, math.Abs(r.Utilisation/want-1) < 0.05, "%d salts: %g, want %g", salts, r.Utilisation, want)
	}
	assert.Check(t, secondIsWorst, "no case tests the second minute")
}
