package views

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/study/dedupsim"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports"
)

// DedupSimulate shows how many messages each store configuration duplicates or loses.
func DedupSimulate(r *dedupsim.SimulateResult) *reports.Document {
	var csv reports.Table
	p := r.Runs[0].Parameters
	d := &reports.Document{
		Title: "Dedup simulation", Result: r, Rows: csv.Each, Warnings: r.Warnings, Details: slices.Clone(r.Advice),
		Basis: fmt.Sprintf("Simulated: %s at %s, %s redelivered (--delay %s), seed %d.", units.Plural(p.Messages, "message"),
			units.FormatRate(p.Rate), units.FormatPercent(p.Redelivered), p.Delay, p.Seed),
	}
	best := slices.MinFunc(r.Runs, func(a, b *dedupsim.Run) int { return cmp.Compare(b.Once, a.Once) })
	prefix := "Of"
	outcome := func(run *dedupsim.Run) [3]int64 { return [3]int64{run.Twice, run.Lost, run.Stuck} }
	if len(groupBy(r.Runs, outcome)) > 1 {
		prefix = "No run has fewer errors than " + best.Label + ". Of"
	} else if len(r.Runs) > 1 {
		prefix = "All runs have the same outcome. Of"
	}
	d.Summarize("%s %s: %s duplicated, %s lost, %s stuck.", prefix, units.Plural(best.Effects, "message"),
		units.FormatCount(best.Twice), units.FormatCount(best.Lost), units.FormatCount(best.Stuck))

	runs, causes, tiers := d.Table(""), d.VerboseTable("Causes"), d.VerboseTable("Store calls")

	for _, run := range r.Runs {
		name := text("run", run.Label)
		runs.Add(name, count("once", run.Once), count("duplicated", run.Twice), count("lost", run.Lost),
			count("stuck", run.Stuck),
			seconds("mean dedup latency", run.Latency.MeanSeconds),
			count("missed duplicates", run.MissedDuplicates).Verbose(), count("false merges", run.FalseMerges).Verbose(),
			seconds("max wait", run.WaitMax.Seconds()).Verbose(), count("peak entries (sampled)", run.PeakEntries).Verbose(),
			share("filter false positives", run.FalsePositive).Verbose())
		for _, reason := range run.Reasons {
			causes.Add(name, text("outcome", reason.Kind), count("count", reason.Count), text("cause", reason.Text))
		}
		for _, t := range run.Tiers {
			tiers.Add(name, text("tier", t.Tier), count("reads", t.Reads), count("claims", t.Claims), count("hits", t.Hits),
				count("writes", t.Writes), count("errors", t.Errors), text("purpose", t.Purpose))
		}
		csv.Add(dedupRunRow(run)...)
	}
	if len(r.ByTTL) > 0 {
		duplicatesByTTL(d, r.ByTTL)
		if p.Durable && r.ByTTL[0].Duplicates > 0 && r.ByTTL[0].WithDurable == 0 {
			d.Summarize("The durable tier catches these late redeliveries.")
		}
	}
	storeOutages(d, r.Runs)
	d.Explain("A lost message is acknowledged but never applied. A stuck message waits too long for a claim.")
	d.Explain("A false merge is a different message that has the same dedup key and is skipped.")
	return d
}

func duplicatesByTTL(d *reports.Document, points []dedupsim.TTLPoint) {
	t, csv := d.Table("Duplicates from TTL expiry alone, without crashes or outages"), new(reports.Table)
	c := &reports.Chart{
		Name: "dedup-ttl", Title: "Duplicate rate by TTL", Subtitle: d.Basis,
		X: axis("TTL of the hot tier", units.KindSeconds), Y: axis("redeliveries applied again", units.KindShare),
	}
	for _, p := range points {
		ttl := p.TTL.Seconds()
		t.Add(text("TTL", p.TTL.String()), count("redeliveries", p.Redeliveries),
			count("duplicates, hot tier only", p.Duplicates),
			share("share", p.Share), share("expected", p.Expected), count("with durable tier", p.WithDurable))
		csv.Add(seconds("ttlSeconds", ttl), count("redeliveries", p.Redeliveries), count("slipped", p.Duplicates),
			share("share", p.Share),
			share("expected", p.Expected), count("withDurable", p.WithDurable), count("peakEntries", p.PeakEntries))
		c.AddPoint("hot tier only", ttl, p.Share)
		c.AddPoint("expected from the delays", ttl, p.Expected).Reference = true
		c.AddPoint("with a durable tier", ttl, fraction(p.WithDurable, max(1, p.Redeliveries)))
	}
	shortest, longest := points[0], points[len(points)-1]

	d.Summarize("%s of the redeliveries arrive after a TTL of %s has expired, and %s after %s.",
		units.FormatPercent(shortest.Share), shortest.TTL, units.FormatPercent(longest.Share), longest.TTL)

	d.Rows = csv.Each
	d.AddChart(c)
}

func duration(name string, d *dedupsim.Duration) reports.Cell {
	if d == nil {
		return reports.Cell{Column: name}
	}
	return seconds(name, d.Seconds())
}

func storeOutages(d *reports.Document, runs []*dedupsim.Run) {
	t := d.Table("")
	c := &reports.Chart{
		Name: "dedup-backlog", Title: "Backlog caused by the store outage", Subtitle: d.Basis,
		X: axis("time", units.KindSeconds), Y: axis("waiting deliveries", units.KindCount),
	}
	for _, run := range runs {
		o, name := run.Outage, cmp.Or(run.Label, run.Parameters.FailurePolicy.String())
		if o == nil {
			continue
		}
		outage := run.Parameters.Outage
		t.Title = fmt.Sprintf("Effect of the store outage from %s to %s (tier: %s)", outage.From, outage.Until, outage.Tier)
		t.Add(text("run", name), count("duplicates during", o.Duplicates), count("duplicates after", o.LaterDuplicates),
			count("backlog", o.Backlog), duration("drain time", o.Drain), duration("max delay", &o.DelayMax),
			count("arrived", o.Arrived).Verbose(), count("delayed", o.Delayed).Verbose(),
			duration("mean delay", &o.DelayMean).Verbose(),
			number("expected during", o.ExpectedDuplicates).Verbose(),
			number("expected after", o.ExpectedLaterDuplicates).Verbose(),
			number("expected backlog", o.ExpectedBacklog).Verbose(), duration("expected drain time", o.ExpectedDrain).Verbose())
		for _, p := range o.Waiting {
			c.AddPoint(name, p.At.Seconds(), float64(p.Deliveries))
		}
	}
	if slices.ContainsFunc(runs, func(r *dedupsim.Run) bool { return r.Outage != nil && r.Outage.Backlog > 0 }) {
		d.AddChart(c)
	}
}

func dedupRunRow(run *dedupsim.Run) reports.Row {
	row := reports.Row{
		text("run", run.Label), count("effects", run.Effects), count("deliveries", run.Deliveries),
		count("redeliveries", run.Redeliveries), count("once", run.Once), count("twice", run.Twice),
		count("lost", run.Lost), count("stuck", run.Stuck), count("waited", run.Waited),
		duration("waitMaxSeconds", &run.WaitMax), count("applications", run.Applications),
		count("missedDuplicates", run.MissedDuplicates), count("falseMerges", run.FalseMerges),
		count("filterAsked", run.FilterAsked), count("filterMaybe", run.FilterMaybe),
		count("filterFalse", run.FilterFalse), count("filterDropped", run.FilterDropped),
	}
	tiers := map[string]dedupsim.TierStats{}
	for _, t := range run.Tiers {
		tiers[t.Tier] = t
	}
	for _, name := range []string{"hot", "durable"} {
		t := tiers[name]
		row = append(row, count(name+"Reads", t.Reads), count(name+"Claims", t.Claims), count(name+"Writes", t.Writes))
	}
	row = append(row, count("peakEntries", run.PeakEntries), seconds("latencyMeanSeconds", run.Latency.MeanSeconds))
	if o := run.Outage; o != nil {
		row = append(row, text("whenDown", run.Parameters.FailurePolicy.String()), count("outageArrived", o.Arrived),
			count("outageDuplicates", o.Duplicates), number("expectedDuplicates", o.ExpectedDuplicates),
			count("laterDuplicates", o.LaterDuplicates), number("expectedLaterDuplicates", o.ExpectedLaterDuplicates),
			count("backlog", o.Backlog), number("expectedBacklog", o.ExpectedBacklog), duration("drainSeconds", o.Drain),
			duration("expectedDrainSeconds", o.ExpectedDrain), count("delayed", o.Delayed),
			duration("delayMeanSeconds", &o.DelayMean), duration("delayMaxSeconds", &o.DelayMax))
	}
	return row
}
