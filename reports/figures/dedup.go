package figures

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/study/dedupsim"
	"github.com/keyspread/keyspread/reports"
)

// DedupSize returns the figures of a store's size: memory against rate · ttl, and how
// many claims a second each store was measured to do.
func DedupSize(r *dedupsim.SizeResult) []Named { return append(memory(r), claims(r)...) }

// memory has a line for each reading of an entry's size and each store whose entries
// were measured.
func memory(r *dedupsim.SizeResult) []Named {
	unit, bytes := memoryUnit(float64(r.Estimates[len(r.Estimates)-1].Bytes))
	f := Trend{
		Title:    "memory against rate × ttl",
		Subtitle: fmt.Sprintf("the middle is %s/s for %s: %s", reports.Count(int64(r.Parameters.Rate)), r.Parameters.TTL, reports.Plural(r.Keys, "key")),
		XLabel:   "keys remembered: rate × ttl", YLabel: unit, Marks: true,
	}
	if rate := r.Parameters.Rate; rate != float64(int64(rate)) {
		f.Subtitle = fmt.Sprintf("the middle is %g/s for %s: %s", rate, r.Parameters.TTL, reports.Plural(r.Keys, "key"))
	}
	line := func(name string, perEntry float64) {
		l := TrendLine{Name: name}
		for _, times := range []float64{0, 1, 2} {
			keys := times * float64(r.Keys)
			l.Points = append(l.Points, XY{keys, keys * perEntry / bytes})
		}
		if l.Points = ascending(l.Points); len(l.Points) > 1 {
			f.Lines = append(f.Lines, l)
		}
	}
	for _, reading := range r.Estimates {
		line(fmt.Sprintf("%d B: %s", reading.EntryBytes, reading.Name), float64(reading.EntryBytes))
	}
	for _, s := range r.Stores {
		if s.Bytes != nil && len(f.Lines) < trendLimit {
			line(fmt.Sprintf("%s, %s", s.Store, s.Basis), s.BytesPerEntry)
		}
	}
	if m := r.Parameters.MemoryBytes; m > 0 {
		f.Lines = append(f.Lines, TrendLine{"memory of one node", ascending([]XY{{0, float64(m) / bytes}, {2 * float64(r.Keys), float64(m) / bytes}})})
	}
	f.Lines = slices.DeleteFunc(f.Lines, func(l TrendLine) bool { return len(l.Points) < 2 })
	if len(f.Lines) == 0 { // beyond any axis
		return nil
	}
	byEnd(f.Lines)
	return []Named{{"dedup", "", "memory", "memory of a dedup store against rate × ttl, for each store", f}}
}

// claims has a row for each store whose claims were timed, one by one and in batches,
// and one for the rate that they must keep up with.
func claims(r *dedupsim.SizeResult) []Named {
	f := Dots{Title: "claims by store", Subtitle: "measured: " + dedupsim.ClaimsCaveat, XLabel: "claims a second"}
	row := func(name string, perSecond float64, note string) {
		if perSecond >= 1e-12 && perSecond <= largestTrend && len(f.Rows) < MaxDots {
			f.Rows = append(f.Rows, Dot{Name: name, Value: perSecond, Low: perSecond, High: perSecond, Note: note})
		}
	}
	for _, s := range r.Stores {
		row(s.Store, s.ClaimsPerSecond, "")
		row(fmt.Sprintf("%s, batches of %d", s.Store, dedupsim.ClaimBatch), s.BatchClaimsPerSecond, "")
	}
	if len(f.Rows) == 0 {
		return nil
	}
	row("this workload", r.Parameters.Rate, "new keys")
	slices.SortStableFunc(f.Rows, func(a, b Dot) int { return cmp.Compare(b.Value, a.Value) })
	return []Named{{"dedup", "", "claims", "claims a second by dedup store, and what this workload needs", f}}
}

// memoryUnit returns the decimal unit in which up to twice an amount is read, and
// its size.
func memoryUnit(bytes float64) (name string, size float64) {
	name, size = "B", 1
	for _, larger := range []string{"kB", "MB", "GB", "TB", "PB", "EB"} {
		if bytes < size*1000 {
			break
		}
		name, size = larger, size*1000
	}
	return name, size
}

// DedupSimulation returns the slip curve and what waits because of an outage, as far
// as a simulation has them.
func DedupSimulation(r *dedupsim.SimulateResult) []Named {
	return append(slip(r), waiting(r)...)
}

// waiting returns the deliveries that wait over time, a line for each run in which
// some do.
func waiting(r *dedupsim.SimulateResult) []Named {
	begin, end := 0.0, 0.0
	var runs []*dedupsim.Run
	for _, run := range r.Runs {
		if run.Outage == nil || len(run.Outage.Waiting) < 2 || run.Outage.Backlog == 0 || len(runs) == trendLimit {
			continue
		}
		points := run.Outage.Waiting
		if at := points[0].At.Seconds(); len(runs) == 0 || at < begin {
			begin = at
		}
		end = max(end, points[len(points)-1].At.Seconds())
		runs = append(runs, run)
	}
	unit, seconds := axisUnit(end - begin)
	f := Trend{Title: "deliveries that wait for a store that is down", Subtitle: "modelled", XLabel: unit + " since the outage began", YLabel: "deliveries"}
	for _, run := range runs {
		l := TrendLine{Name: or(run.Label, run.Parameters.Key)}
		if run.Parameters.FailurePolicy != 0 {
			l.Name = or(run.Label, run.Parameters.FailurePolicy.String())
		}
		for _, p := range run.Outage.Waiting {
			l.Points = append(l.Points, XY{max(p.At.Seconds()-begin, 0) / seconds, float64(p.Deliveries)})
		}
		if l.Points = ascending(l.Points); len(l.Points) > 1 {
			f.Lines = append(f.Lines, l)
		}
	}
	if len(f.Lines) == 0 {
		return nil
	}
	byEnd(f.Lines)
	return []Named{{"dedup", "", "waiting", "deliveries that wait while a store is down and until they are handled", f}}
}

// slip returns the share that slips through by TTL.
func slip(r *dedupsim.SimulateResult) []Named {
	if len(r.ByTTL) == 0 {
		return nil
	}
	end := 0.0
	for _, p := range r.ByTTL {
		end = max(end, p.TTL.Seconds())
	}
	unit, seconds := axisUnit(end)
	lines := []TrendLine{{Name: "hot tier alone"}, {Name: "expected from the delays"}, {Name: "with a durable tier"}}
	for _, p := range r.ByTTL {
		x := p.TTL.Seconds() / seconds
		durable := 0.0
		if p.Redeliveries > 0 {
			durable = float64(p.WithDurable) / float64(p.Redeliveries)
		}
		for i, share := range []float64{p.Share, p.Expected, durable} {
			lines[i].Points = append(lines[i].Points, XY{x, 100 * share})
		}
	}
	for i := range lines {
		lines[i].Points = ascending(lines[i].Points)
	}
	lines = slices.DeleteFunc(lines, func(l TrendLine) bool { return len(l.Points) == 0 })
	if len(lines) == 0 {
		return nil
	}
	f := Trend{
		Title: "redeliveries that slip through, by ttl", XLabel: "ttl of the hot tier, " + unit, YLabel: "% of redeliveries", Marks: true, Lines: lines,
	}
	if n := r.ByTTL[0].Redeliveries; n > 0 {
		f.Subtitle = reports.Plural(n, "redelivery")
		if n > 1 {
			f.Subtitle = reports.Count(n) + " redeliveries, modelled"
		}
	}
	return []Named{{"dedup", "", "slip", "share of redeliveries that slip through against the ttl of the hot tier", f}}
}
