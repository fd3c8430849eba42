package main

import (
	"cmp"
	"time"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/source"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
	"github.com/keyspread/keyspread/reports"
)

// typicalTimes span what handlers take: work in memory, one database write, several of them, and a remote service.
var typicalTimes = []time.Duration{time.Millisecond, 5 * time.Millisecond, 20 * time.Millisecond, 100 * time.Millisecond}

// lacksOnlyTime reports whether the request would be complete with a processing time.
func (o *planOptions) lacksOnlyTime(r *runner) bool {
	d := o.demand
	live := len(r.args) > 0 && source.IsTopic(r.args[0])
	return d.ConsumerRate == 0 && d.Rate > 0 && d.By == placement.Records && !live && len(r.keys) < 2 && o.orderedBy == "" &&
		!r.isSet("group", "observe")
}

// compareTimes plans for each typical processing time. People often know their rate before they have a consumer.
func (o *planOptions) compareTimes(r *runner) (*reports.Document, error) {
	if r.isSet("steps", "chart", "figures") || r.out.IsImage() {
		return nil, exit.Usagef("steps and charts are for one plan; " + giveRate)
	}
	o.demand.PerThread = true
	o.demand.ConsumerRate = 1 / typicalTimes[0].Seconds()
	if err := cmp.Or(o.read(r), r.source.CheckUnused()); err != nil {
		return nil, err
	}
	result := &views.TimeComparison{Input: source.Name(r.cli.Args().First())}
	bar := r.console.Progress("planning", len(typicalTimes))
	defer bar.Close()
	for _, t := range typicalTimes {
		o.demand.ConsumerRate = 1 / t.Seconds()
		advice, err := plan.Advise(r.ctx, o.traffic, o.topic, o.demand)
		if err != nil {
			return nil, demandError(r, err)
		}
		advice.AddFindings(r.source.Findings...)
		result.Times = append(result.Times, views.TimedAdvice{ProcessingSeconds: t.Seconds(), Advice: advice})
		bar.Step()
	}
	return show(r, views.Times, result), nil
}
