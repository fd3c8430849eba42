package figures

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/study/rebuild"
	"github.com/keyspread/keyspread/reports"
)

// Rebuild returns the figures of a rebuild: its time against the number of partitions,
// and what a changefeed covers against its retention.
func Rebuild(r *rebuild.Result) []Named {
	longest := 0.0
	for _, t := range r.Times {
		longest = max(longest, t.Seconds)
	}
	unit, seconds := axisUnit(longest)
	times := Trend{
		Title:    "rebuild time against partitions",
		Subtitle: fmt.Sprintf("%s; the hottest entity has %s of them; modelled", reports.Plural(r.Backlog, "event"), reports.Percent(r.HottestShare)),
		XLabel:   "partitions, one worker each", YLabel: unit, Marks: true,
		Lines: []TrendLine{{Name: "the hottest partition bounds it"}, {Name: "if all were even"}, {Name: "the hottest entity alone"}},
	}
	for _, t := range r.Times {
		n, even := float64(t.Partitions), float64(r.Backlog)/r.Rate
		for i, y := range []float64{t.Seconds, even / n, even * r.HottestShare} {
			times.Lines[i].Points = append(times.Lines[i].Points, XY{n, y / seconds})
		}
	}
	coverage := Trend{
		Title: "what a changefeed covers, by how long it is kept", Subtitle: "modelled",
		XLabel: "retention in days", YLabel: "%",
		Lines: []TrendLine{{Name: "rows as they are now"}, {Name: "every change of a row"}, {Name: "why it happened"}},
	}
	for _, p := range r.Feed.ByRetention {
		for i, share := range []float64{p.CurrentState, p.History, p.Intent} {
			coverage.Lines[i].Points = append(coverage.Lines[i].Points, XY{p.RetentionDays, 100 * share})
		}
	}
	var list []Named
	for _, f := range []struct {
		name, caption string
		Trend
	}{
		{"time", "time to rebuild a read model against the number of partitions", times},
		{"coverage", "share of history, current rows and intents that a changefeed covers against its retention", coverage},
	} {
		drawn := true
		for i := range f.Lines {
			f.Lines[i].Points = ascending(f.Lines[i].Points)
			drawn = drawn && len(f.Lines[i].Points) > 0
		}
		if drawn {
			list = append(list, Named{"rebuild", r.Scenario, f.name, f.caption, f.Trend})
		}
	}
	return list
}
