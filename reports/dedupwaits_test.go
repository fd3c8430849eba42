package reports_test

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/study/dedupsim"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/figures"
)

// TestFailClosedIsNotFree: the report, its summary and a figure say what waits and how
// late it is.
func TestFailClosedIsNotFree(t *testing.T) {
	p := dedupsim.DefaultSimulation()
	p.Messages, p.Rate, p.TTL = 36_000, 10, hour/4
	p.Delay = dedupsim.Delay{Kind: "fixed", Values: []dedupsim.Duration{hour / 60}}
	p.Outage = &dedupsim.StoreOutage{From: hour / 6, Until: hour / 3, Tier: dedupsim.TierHot}
	p.FailurePolicy, p.Capacity = dedup.FailClosed, 20
	r, err := dedupsim.Simulate(context.Background(), []dedupsim.SimulateParameters{p}, dedupsim.SimulateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	saved := written(t, func(w io.Writer, f reports.Format) error { return reports.DedupSimulation(w, f, r) }, reports.JSON)
	loaded, err := reports.Load(strings.NewReader(saved), "closed.json")
	if err != nil {
		t.Fatal(err)
	}
	document := reports.Report{Title: "t", Sections: []reports.Section{{Saved: loaded[0]}}}
	text := written(t, document.Write, reports.Text)
	for _, want := range []string{
		"the hot tier down from 10m until 20m, fail-closed: a backlog of 6,0",
		"and was gone 10 min",
		"on average and 10 min at most",
		"late by up to",
		"while a tier was down: what waited",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
	list := figures.DedupSimulation(r)
	if len(list) != 1 || list[0].Name != "waiting" {
		t.Fatalf("%+v", list)
	}
	line := list[0].Figure.(figures.Trend).Lines[0]
	peak := 0.0
	for _, point := range line.Points {
		peak = max(peak, point.Y)
	}
	if peak != float64(r.Runs[0].Outage.Backlog) || line.Name != "fail-closed" {
		t.Errorf("%s: peak %g of a backlog of %d", line.Name, peak, r.Runs[0].Outage.Backlog)
	}
}
