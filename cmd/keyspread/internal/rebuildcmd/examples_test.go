package rebuildcmd

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp/cmpopts"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
)

// Expected values in this file were calculated independently of the implementation.

func checkWithinAbs(t *testing.T, what string, got, want, tolerance float64) {
	t.Helper()
	if !scalar.EqualWithinAbs(got, want, tolerance) {
		t.Errorf("%s is %v, want %v", what, got, want)
	}
}

// ledger loads the embedded scenario with overrides.
func ledger(t *testing.T, set ...string) *Scenario {
	t.Helper()
	content, file, err := library.Open("ledger")
	assert.NilError(t, err)
	s, err := readScenario(content, file, set)
	assert.NilError(t, err)
	return s
}

func estimate(t *testing.T, set ...string) *Result {
	t.Helper()
	r, err := ledger(t, set...).estimate()
	assert.NilError(t, err)
	return r
}

func rebuildTime(t *testing.T, partitions int, rate, live float64, events ...int64) Time {
	t.Helper()
	return newEventLog(events).rebuildTime(partitions, rate, live)
}

// 40 million events in seven years are about 15,600 a day, with or without leap days.
func TestEventsPerDay(t *testing.T) {
	for length, want := range map[string]float64{"7y": 15_655.6, "2556.75d": 15_644.9} {
		got := ledger(t, "history.length="+length).History.eventsPerDay()
		checkWithinAbs(t, "events a day in "+length, got, want, 0.05)
		checkWithinAbs(t, "events a day in "+length, got, 15_600, 156)
	}
}

// A read model that is added in year 5 replays five years of events, not seven.
func TestLedger(t *testing.T) {
	r := estimate(t)
	assert.Equal(t, r.Backlog, int64(28_571_429))
	assert.Equal(t, r.Times[0].BusiestEvents, r.Backlog, "one partition has all events")
	assert.Equal(t, r.Time.Partitions, 12)
	checkWithinAbs(t, "the largest share", r.LargestShare, 1/12.090146, 1e-6) // the harmonic number of 100,000
	assert.DeepEqual(t, r, estimate(t), cmpopts.IgnoreUnexported(Result{}))
	assert.Equal(t, ledger(t, "readModels.at=7y").backlog(), int64(40_000_000))
}

// With one worker, a rebuild takes the number of events divided by the rate of the replay.
func TestRebuildTime(t *testing.T) {
	for _, row := range []struct{ rate, seconds, tolerance float64 }{
		{33_000, 1212.1, 0.05}, {40_000, 1000, 0}, {2e6 / 382, 7640, 1e-6}, {750, 53_333, 0.5},
		{1e6 / (12 * 3600), 1_728_000, 1e-6},
	} {
		got := rebuildTime(t, 1, row.rate, 0, 40_000_000)
		checkWithinAbs(t, fmt.Sprintf("seconds at %.1f/s", row.rate), got.Seconds, row.seconds, row.tolerance)
	}
}

func TestHotEntityLimitsSpeedUp(t *testing.T) {
	// One entity has 200,000 events, and others fill each of 8 partitions with 100,000.
	events, filled := []int64{200_000}, [8]int64{}
	for total := int64(200_000); total < 1_000_000; {
		p, _ := client.Place(entityKey(len(events)), 8).Partition()
		n := min(1000, 100_000-filled[p])
		events = append(events, n)
		filled[p] += n
		total += n
	}
	got := rebuildTime(t, 8, 1000, 2000, events...)
	assert.Equal(t, got.BusiestEvents, int64(300_000))
	checkWithinAbs(t, "speed-up", got.SpeedUp, 3.333, 0.0005)
	checkWithinAbs(t, "bound", got.SpeedUpBound, 5, 1e-12)
	checkWithinAbs(t, "seconds", got.Seconds, 300, 1e-9)
	checkWithinAbs(t, "seconds with 30% of the live traffic", *got.CatchUpSeconds, 750, 1e-9)
}

// CDC can replay only the share of the history that is within the retention.
func TestRetentionWindow(t *testing.T) {
	for _, row := range []struct {
		retention, at string
		percent       float64
		events        int64
	}{
		{"7d", "7y", 0.27397, 109_589}, {"30d", "7y", 1.17417, 469_667}, {"7d", "5y", 0.38356, 109_589},
		{"30d", "5y", 1.64384, 469_667}, {"2555d", "7y", 100, 40_000_000},
	} {
		r := estimate(t, "cdc.retention="+row.retention, "readModels.at="+row.at, "history.entities.count=10")
		name := row.retention + " of " + row.at
		checkWithinAbs(t, "share in "+name, 100*r.CDC.History, row.percent, 0.000005)
		checkWithinAbs(t, "events in "+name, r.CDC.History*float64(r.Backlog), float64(row.events), 0.5)
	}
}

// CDC misses an intent that changes no row. Of several intents with the same change, CDC recovers only one, unless a
// column has the reason.
func TestIntentLoss(t *testing.T) {
	var intents []Intent
	for _, change := range []string{"plan", "plan", "plan", "address", "address", ""} {
		intents = append(intents, Intent{Change: change, Weight: new(100.0)})
	}
	w := weighIntents(intents, false)
	assert.Equal(t, w, intentWeights{total: 600, visible: 500, recovered: 200})
	assert.Equal(t, weighIntents(intents, true), intentWeights{total: 600, visible: 500, recovered: 500})

	// H(intent | change) = Σ n(intent) / n · log₂(n(change) / n(intent))
	visible, byChange := intents[:5], map[string]float64{}
	for _, i := range visible {
		byChange[i.Change] += i.weight()
	}
	bits := 0.0
	for _, i := range visible {
		bits += i.weight() * math.Log2(byChange[i.Change]/i.weight())
	}
	assert.Equal(t, len(byChange), 2)
	checkWithinAbs(t, "bits per visible event", bits/w.visible, 1.35098, 0.000005)
	checkWithinAbs(t, "bits per event", bits/w.total, 1.12581, 0.000006)

	intents[1].Weight = new(400.0)
	assert.Equal(t, weighIntents(intents, false).recovered, 500.0, "the guess is the commonest intent")
}

// A rebuild catches up at the rate of the replay minus the live rate, and never if the live rate is as high.
func TestCatchUp(t *testing.T) {
	assert.Equal(t, *rebuildTime(t, 1, 5000, 1000, 1_000_000).CatchUpSeconds, 250.0)
	for _, live := range []float64{5000, 6000} {
		assert.Assert(t, rebuildTime(t, 1, 5000, live, 1_000_000).CatchUpSeconds == nil, "caught up with %v/s", live)
	}
}

// A snapshot gives all current state, but neither history nor intent.
func TestThreeCoverages(t *testing.T) {
	with, without := estimate(t).CDC, estimate(t, "cdc.snapshot=false").CDC
	assert.Equal(t, with.CurrentState, 1.0)
	checkWithinAbs(t, "history", with.History, 30.0/1825, 1e-12)
	checkWithinAbs(t, "intent", with.Intent, 30.0/1825*7.1/15.6, 1e-12)
	assert.Assert(t, without.CurrentState < 0.9 && without.History == with.History && without.Intent == with.Intent)
}

// The formula for the current state must match random histories.
func TestCurrentStateWithoutSnapshot(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	events := slices.Repeat([]int64{1, 2, 5, 30}, 10_000)
	for _, window := range []float64{0.02, 0.3, 1} {
		s := ledger(t, "cdc.snapshot=false", fmt.Sprintf("cdc.retention=%gd", window*1825))
		var rows, known float64
		for _, n := range events {
			newest := math.Inf(1) // age of the last row change, as a share of the history
			for range n {
				if random.IntN(4) > 0 {
					newest = min(newest, random.Float64())
				}
			}
			if newest <= 1 {
				rows++
			}
			if newest <= window {
				known++
			}
		}
		got := s.coverage(events, intentWeights{total: 4, visible: 3})
		checkWithinAbs(t, "current state", got.CurrentState, known/rows, 0.01)
	}
}

// The rows that CDC knows do not depend on how much history the read models want.
func TestCurrentStateIgnoresLookback(t *testing.T) {
	const few = "history.entities.count=100000"
	short := estimate(t, few, "cdc.snapshot=false", "readModels.back=7d", "readModels.audit=none")
	long := estimate(t, few, "cdc.snapshot=false")
	assert.Equal(t, short.CDC.CurrentState, long.CDC.CurrentState)
	assert.Assert(t, short.CDC.CurrentState < 0.99, short.CDC.CurrentState)
	assert.DeepEqual(t, short.Advice.Gaps, []Gap{NoSnapshot})
}
