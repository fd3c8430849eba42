package figures

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/study/redrive"
)

// Redrive returns what to watch of a dead-letter queue over time, success against what was
// applied twice, and what a replay adds to the lag of live traffic.
func Redrive(r *redrive.Result) []Named {
	over := func(name, title, label string, value func(p redrive.Point) (float64, bool)) Named {
		f := Trend{Title: title, Subtitle: "modelled", XLabel: "tick", YLabel: label}
		for _, run := range r.Runs[:min(len(r.Runs), trendLimit)] {
			if l := overTime(run, value); len(l.Points) > 0 {
				f.Lines = append(f.Lines, l)
			}
		}
		return Named{"redrive", r.Scenario.Name, name, r.Scenario.Name + ": " + title, f}
	}
	depth := over("depth", "depth of the queue", "records that wait", func(p redrive.Point) (float64, bool) { return float64(p.Depth), true })
	age := over("age", "age of the oldest record", "ticks since it came into the queue", func(p redrive.Point) (float64, bool) { return float64(p.Oldest), true })
	success := over("success", "replays that did not bounce, so far", "% of the replays", func(p redrive.Point) (float64, bool) {
		if p.Success == nil {
			return 0, false
		}
		return 100 * *p.Success, true
	})
	arrivals := over("arrivals", "new records in the queue", "records a tick", func(p redrive.Point) (float64, bool) { return float64(p.Arrived), true })
	if f := arrivals.Figure.(Trend); r.Scenario.Alerts.Baseline > 0 {
		last := float64(len(r.Runs[0].Series) - 1)
		f.Lines = append(f.Lines, TrendLine{"baseline", ascending([]XY{{0, r.Scenario.Alerts.Baseline}, {last, r.Scenario.Alerts.Baseline}})})
		arrivals.Figure = f
	}
	list := []Named{depth, age, arrivals, success, twice(r), lags(r)}
	return slices.DeleteFunc(list, func(n Named) bool { return len(n.Figure.(Trend).Lines) == 0 })
}

// overTime returns a line of one redrive.
func overTime(run *redrive.Run, value func(redrive.Point) (float64, bool)) TrendLine {
	l := TrendLine{Name: run.Name}
	for tick, p := range run.Series {
		if y, ok := value(p); ok {
			l.Points = append(l.Points, XY{float64(tick), y})
		}
	}
	return l
}

// twice has a point for each redrive: what the share of success says, and what it hides.
func twice(r *redrive.Result) Named {
	f := Trend{Title: "success against what was applied twice", Subtitle: "modelled; a good replay is where the axes meet", XLabel: "messages applied twice", YLabel: "% of the replays that bounced: 100 − success", Marks: true}
	for _, run := range r.Runs[:min(len(r.Runs), trendLimit)] {
		if run.Success != nil {
			f.Lines = append(f.Lines, TrendLine{run.Name, []XY{{float64(run.Twice), 100 * (1 - *run.Success)}}})
		}
	}
	return Named{"redrive", r.Scenario.Name, "twice", r.Scenario.Name + ": " + f.Title, f}
}

// lags has a line for each partition, of the redrive that adds most to the lag of one.
func lags(r *redrive.Result) Named {
	most := func(run *redrive.Run) (max int) {
		for _, p := range run.Series {
			max = slices.Max(append(p.AddedLags, max))
		}
		return max
	}
	worst := slices.MaxFunc(r.Runs, func(a, b *redrive.Run) int { return most(a) - most(b) })
	f := Trend{Title: "lag that the replay adds to each partition", Subtitle: worst.Name + ", modelled", XLabel: "tick", YLabel: "messages that wait more than without it"}
	if most(worst) > 0 {
		for p := range min(len(worst.Series[0].AddedLags), trendLimit) {
			l := overTime(worst, func(point redrive.Point) (float64, bool) { return float64(point.AddedLags[p]), true })
			l.Name = fmt.Sprintf("partition %d", p)
			f.Lines = append(f.Lines, l)
		}
	}
	return Named{"redrive", r.Scenario.Name, "lag", r.Scenario.Name + ": " + f.Title, f}
}
