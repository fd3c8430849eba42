package simulatecmd

import (
	"context"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
)

// Limits says what would have to happen for a saved plan to fail.
type Limits struct {
	metrics.Limits
	AtHorizon bool
}

// addLimits finds the limits of a saved plan as it starts, as the command plan does, unless flags ask about its horizon.
func (p *plotter) addLimits(context.Context) error {
	// An override changes only the simulation, so the plan's model would answer another question.
	if p.setup.Plan == nil || !p.wants(reports.Limits) || len(p.setup.Edits.Set) > 0 {
		return nil
	}
	var t *traffic.Traffic
	if p.setup.Input != nil {
		t = p.setup.Input.Traffic
	}
	p.Limits = new(Limits)
	for _, group := range p.setup.Groups() { // The group that decides the topic need not be the first to break.
		now, err := group.Situation()
		if err != nil {
			return err
		}
		now.AtHorizon = now.AtHorizon && (now.FirstGroup || group.Horizon.Stated())
		load, err := now.Advice.ApplyUnder(now.Conditions, t, group.Hashing())
		if err != nil {
			return err
		}
		p.Limits.Limits, p.Limits.AtHorizon = append(p.Limits.Limits, load.Limits...).Sorted(), now.AtHorizon
	}
	return nil
}

func (v plotView) limits() *document.Chart {
	l, charts := v.plots.Limits, v.charts()
	if l == nil {
		return nil
	}
	if !l.AtHorizon {
		charts.When = ""
	}
	return charts.Limits(l.Limits)
}
