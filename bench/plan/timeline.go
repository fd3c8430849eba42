package plan

import (
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/internal/keyload"
)

// A Timeline is the traffic as the planner sees it: averaged over a sliding window, and scaled to the planned rate.
// Each rate is the highest of the windows that end in one step, so no peak is lost.
type Timeline struct {
	Start         time.Time  // time of the first record, apart from stray timestamps
	Steps         []TimeStep // at most 240
	HotKeysChange bool       // some hot key is hot for only part of the time
}

// A TimeStep holds rates per second, in the unit Demand.By.
type TimeStep struct {
	Seconds float64   // since Timeline.Start
	Total   float64   // of the whole topic
	Keys    []float64 // for each of Evidence.Keys
}

// timelineSteps is enough points for a smooth line, and keeps a page small. Each step keeps its highest rate, so the
// number changes no peak.
const timelineSteps = 240

// timeline returns nil if the traffic is too short to show a change.
func (p *planner) timeline(keys []keyload.TopKey) *Timeline {
	if !p.RecordedInTime() || p.Covered() < 2*p.Width {
		return nil
	}
	start, length := p.Rows[0].Time, p.Length()
	if p.HasStrayTimes() {
		// The chart then begins where covered does. The stray rows count towards its first and its last step.
		start, length = p.Rows[len(p.Rows)/keyload.NegligibleOneIn].Time, p.Covered()
	}
	// A step that is finer than the timestamps would alternate between a pile of records and nothing.
	step := p.WholeSteps(length/timelineSteps + 1)
	steps := make([]TimeStep, (length-1)/step+1)
	for i := range steps {
		steps[i] = TimeStep{Seconds: float64(int64(i)*step) / 1e9, Keys: make([]float64, len(keys))}
	}

	// Steady keys share one total, as they do in the estimate, so that the chart shows the rates that the plan was sized for.
	bursts, steady := make([]float64, p.Keys), 0.0
	for w, rows := range p.Slide(func(key int, amount float64) {
		if p.IsBursty(key) {
			bursts[key] += amount
		} else {
			steady += amount
		}
	}) {
		i := min(max(0, (rows[0].Time-start)/step), int64(len(steps)-1))
		s := &steps[i]
		s.Total = max(s.Total, w.Amount*p.Scale)
		for j, k := range keys {
			amount := bursts[k.Key] + steady*p.Steady[k.Key].Rate/max(1, p.SteadySum.Rate)
			s.Keys[j] = max(s.Keys[j], amount*p.Scale)
		}
	}
	// A step without a record has no window. Its rate is 0 only if the latest record is a whole window ago.
	latest := 0.0
	steps = slices.DeleteFunc(steps, func(s TimeStep) bool {
		if s.Total > 0 {
			latest = s.Seconds
		}
		return s.Total == 0 && s.Seconds-latest < float64(p.Width)/1e9
	})
	// The first windows are not full yet, and would look like rising traffic.
	for len(steps) > 1 && steps[1].Seconds < float64(p.Width)/1e9 {
		steps = steps[1:]
	}
	change := p.HotKeysChange(p.demand.ConsumerRate) != nil
	return &Timeline{Start: time.Unix(0, start).UTC(), Steps: steps, HotKeysChange: change}
}
