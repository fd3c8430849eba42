package reports

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/study/dedupsim"
)

// DedupSimulation writes what became of messages that come again: a row for each run,
// why effects happened again or never, how often each tier was asked, what an outage
// did, and the slip curve if there is one. CSV has the slip curve if there is one,
// else a row for each run.
func DedupSimulation(w io.Writer, f Format, r *dedupsim.SimulateResult) error {
	switch f {
	case JSON:
		return WriteJSON(w, r)
	case Bench:
		return errNoDedupBench
	case CSV:
		if len(r.ByTTL) > 0 {
			return dedupSlip(r, f).Write(w, f)
		}
		return dedupRunsCSV(r).Write(w, f)
	}
	p := page{f: f}
	if len(r.ByTTL) > 0 {
		p.table(dedupSlip(r, f))
	}
	if len(r.Runs) > 0 {
		p.table(dedupRuns(r, f))
		if reasons := dedupReasons(r, f); len(reasons.Rows) > 0 {
			p.table(reasons)
		}
		p.table(dedupTiers(r, f))
		if outages := dedupOutages(r, f); len(outages.Rows) > 0 {
			p.table(outages)
		}
		if waits := dedupWaits(r, f); len(waits.Rows) > 0 {
			p.table(waits)
		}
	}
	p.list("what to look at", concerns(withoutReasons(r), r.Advice))
	return p.write(w)
}

// withoutReasons returns the warnings without those that the table of reasons has.
func withoutReasons(r *dedupsim.SimulateResult) []string {
	return slices.DeleteFunc(slices.Clone(r.Warnings), func(warning string) bool {
		return slices.ContainsFunc(r.Runs, func(run *dedupsim.Run) bool {
			return slices.ContainsFunc(run.Reasons, func(why dedupsim.Reason) bool { return why.Text != "" && strings.HasSuffix(warning, why.Text) })
		})
	})
}

// dedupTraffic says what was played.
func dedupTraffic(p dedupsim.SimulateParameters) string {
	if len(p.Trace) > 0 {
		return "a trace of " + plural(int64(len(p.Trace)), "delivery", "deliveries")
	}
	again := fmt.Sprintf("%s come again after %s", Percent(p.Redelivered), delayInWords(p.Delay))
	if p.Redelivered == 0 {
		again = "none comes again"
	} else if p.Redeliveries > 1 {
		again += fmt.Sprintf(", %d times one after the other", p.Redeliveries)
	}
	return fmt.Sprintf("%s at %s, %s", Plural(p.Messages, "message"), perSecond(p.Rate), again)
}

// delayInWords says how late redeliveries come.
func delayInWords(d dedupsim.Delay) string {
	switch d.Kind {
	case "uniform":
		if len(d.Values) == 2 {
			return fmt.Sprintf("%s to %s", d.Values[0], d.Values[1])
		}
	case "exponential":
		if len(d.Values) == 1 {
			return fmt.Sprintf("%s on average (exponential)", d.Values[0])
		}
	}
	return d.String()
}

// plural is [Plural] for a noun that does not end in s.
func plural(n int64, one, several string) string {
	if n == 1 {
		return "1 " + one
	}
	return Count(n) + " " + several
}

// runLabel names a run in a row of its own table.
func runLabel(r *dedupsim.SimulateResult, run *dedupsim.Run) string {
	if run.Label != "" {
		return run.Label
	}
	if len(r.Runs) == 1 {
		return "the run"
	}
	return fmt.Sprintf("run %d", slices.Index(r.Runs, run)+1)
}

func dedupRuns(r *dedupsim.SimulateResult, f Format) *Table {
	first := r.Runs[0]
	t := &Table{
		Title: dedupTraffic(first.Parameters),
		Columns: []Column{
			{Name: "run"}, {Name: "effects", Right: true}, {Name: "once", Right: true}, {Name: "twice", Right: true}, {Name: "lost", Right: true}, {Name: "stuck", Right: true},
			{Name: "missed duplicates", Right: true}, {Name: "false merges", Right: true},
			{Name: "waited", Right: true}, {Name: "longest", Right: true}, {Name: "late by up to", Right: true}, {Name: "durable reads", Right: true}, {Name: "sampled peak", Right: true}, {Name: "dedup latency", Right: true},
		},
	}
	for _, run := range r.Runs {
		t.Rows = append(t.Rows, []string{
			runLabel(r, run), f.Count(run.Effects), f.Count(run.Once), f.Count(run.Twice), f.Count(run.Lost), f.Count(run.Stuck),
			f.Count(run.MissedDuplicates), f.Count(run.FalseMerges),
			f.Count(run.Waited), Seconds(run.WaitMax.Seconds()), lateness(run), f.rareShare(value(run.DurableReadRate)), f.Count(run.PeakEntries), Latency(run.Latency.MeanSeconds),
		})
		if run.FilterAsked > 0 {
			t.Notes = append(t.Notes, fmt.Sprintf("%s: the filter was asked %s, said maybe %s, of which %s false (%s); it dropped %s",
				runLabel(r, run), plural(run.FilterAsked, "time", "times"), plural(run.FilterMaybe, "time", "times"), Count(run.FilterFalse),
				f.rareShare(value(run.FalsePositive)), plural(run.FilterDropped, "first delivery", "first deliveries")))
		}
		if p := run.Parameters; p.Filter == dedupsim.FilterPrefilter && len(p.FlushHot) > 0 {
			t.Notes = append(t.Notes, fmt.Sprintf("%s: the filter lost its keys with the hot tier and was rebuilt from the durable one %s, %s later (all of it maybe until then)",
				runLabel(r, run), plural(run.FilterRebuilds, "time", "times"), p.FilterRebuild))
		}
	}
	if !slices.ContainsFunc(r.Runs, func(run *dedupsim.Run) bool { return run.FalseMerges > 0 }) {
		dropColumn(t, "false merges")
	}
	if !slices.ContainsFunc(r.Runs, func(run *dedupsim.Run) bool { return run.Waited > 0 }) {
		dropColumn(t, "waited")
		dropColumn(t, "longest")
	}
	if late := func(run *dedupsim.Run) bool { return run.Outage != nil && run.Outage.Delayed > 0 }; slices.ContainsFunc(r.Runs, late) {
		t.Notes = append(t.Notes, "late by up to: longest time that a delivery waited for the tier that was down, or behind others that did")
	} else {
		dropColumn(t, "late by up to")
	}
	if slices.ContainsFunc(r.Runs, func(run *dedupsim.Run) bool { return run.Waited > 0 }) {
		t.Notes = append(t.Notes, "waited: effects of which a delivery met the unfinished claim of another one, which had died or was at work, and came again; longest: until it happened or was acknowledged")
	}
	t.Notes = append(t.Notes,
		"once + twice + lost + stuck = effects, each of which should happen once; twice: or more often; lost: acknowledged, never applied; durable reads: lookups of the durable tier that claim nothing / deliveries; where that tier is the one that claims, a claim is its call instead; dedup latency: mean of all calls of a delivery, from one constant for each tier",
		fmt.Sprintf("random seed %d. %s", first.Parameters.Seed, capital(modelledNote("the deliveries are played on the stores in ticks"))))
	return t
}

// lateness is how late a delivery was because of an outage.
func lateness(run *dedupsim.Run) string {
	if run.Outage == nil {
		return "·"
	}
	return Seconds(run.Outage.DelayMax.Seconds())
}

// dedupReasons says why effects happened again or never.
func dedupReasons(r *dedupsim.SimulateResult, f Format) *Table {
	t := &Table{
		Title:   "why",
		Columns: []Column{{Name: "run"}, {Name: "what"}, {Name: "count", Right: true}, {Name: "reason"}},
	}
	for _, run := range r.Runs {
		for _, why := range run.Reasons {
			t.Rows = append(t.Rows, []string{runLabel(r, run), why.Kind, f.Count(why.Count), why.Reason})
			t.Notes = append(t.Notes, why.Reason+": "+why.Text)
		}
	}
	t.Notes = unique(t.Notes)
	if len(r.Runs) == 1 {
		dropColumn(t, "run")
	}
	return t
}

// dedupTiers says how often each tier was asked.
func dedupTiers(r *dedupsim.SimulateResult, f Format) *Table {
	t := &Table{
		Title: "what each tier did",
		Columns: []Column{
			{Name: "run"}, {Name: "tier"}, {Name: "calls", Right: true}, {Name: "a delivery", Right: true}, {Name: "reads", Right: true}, {Name: "claims", Right: true}, {Name: "hits", Right: true},
			{Name: "writes", Right: true}, {Name: "errors", Right: true}, {Name: "it is there for"},
		},
		Notes: []string{"calls: of every kind, in all and for each delivery; one of the durable tier is a round trip; reads: lookups that claim nothing; claims: the lookup and the claim in one step; hits: reads and claims that met a record; writes: claims that won, completions, releases and copies; errors: calls while the tier was down"},
	}
	for _, run := range r.Runs {
		for _, tier := range run.Tiers {
			t.Rows = append(t.Rows, []string{
				runLabel(r, run), tier.Tier, f.Count(tier.Calls), perDelivery(tier.Calls, run.Deliveries), f.Count(tier.Reads), f.Count(tier.Claims), f.Count(tier.Hits), f.Count(tier.Writes), f.Count(tier.Errors), tier.Purpose,
			})
		}
	}
	if len(r.Runs) == 1 {
		dropColumn(t, "run")
	}
	return t
}

// perDelivery returns how often something happens for each delivery.
func perDelivery(n, deliveries int64) string {
	if deliveries == 0 {
		return "n/a"
	}
	return fixed(float64(n)/float64(deliveries), 2)
}

// dedupOutages compares what an outage did with what arithmetic expects.
func dedupOutages(r *dedupsim.SimulateResult, f Format) *Table {
	t := &Table{
		Title: "while a tier was down: what was applied again",
		Columns: []Column{
			{Name: "run"}, {Name: "policy"}, {Name: "from"}, {Name: "until"}, {Name: "tier"}, {Name: "arrived", Right: true}, {Name: "duplicates", Right: true}, {Name: "expected", Right: true},
			{Name: "and later", Right: true}, {Name: "expected", Key: "expectedLater", Right: true},
		},
		Notes: []string{"duplicates: only those that the outage made, and not what a crash or another key would have made anyway; and later: of effects first applied in the outage, which left no record; expected: by arithmetic, from the tier, the policy, the rate and how many of the delays had passed by then"},
	}
	for _, run := range r.Runs {
		o, p := run.Outage, run.Parameters
		if o == nil || p.Outage == nil {
			continue
		}
		t.Rows = append(t.Rows, []string{
			runLabel(r, run), p.FailurePolicy.String(), p.Outage.From.String(), p.Outage.Until.String(), p.Outage.Tier, f.Count(o.Arrived), f.Count(o.Duplicates), wholeOrNone(o.ExpectedDuplicates),
			f.Count(o.LaterDuplicates), wholeOrNone(o.ExpectedLaterDuplicates),
		})
	}
	if len(r.Runs) == 1 {
		dropColumn(t, "run")
	}
	return t
}

// wholeOrNone returns an expected number for people.
func wholeOrNone(x *float64) string {
	switch {
	case x == nil:
		return "n/a"
	case *x > 0 && *x < 9.95:
		return fmt.Sprintf("%.1f", *x)
	}
	return thousandths(math.Round(*x))
}

// dedupWaits says what waited because of an outage, and how late it was. It has no rows
// where nothing waited.
func dedupWaits(r *dedupsim.SimulateResult, f Format) *Table {
	t := &Table{
		Title: "while a tier was down: what waited",
		Columns: []Column{
			{Name: "run"}, {Name: "policy"}, {Name: "backlog", Right: true}, {Name: "expected", Right: true}, {Name: "drained in", Right: true}, {Name: "expected", Key: "expectedDrain", Right: true},
			{Name: "late deliveries", Right: true}, {Name: "late by, mean", Right: true}, {Name: "at most", Right: true},
		},
		Notes: []string{"backlog: deliveries that waited when the tier was back; drained in: from then until none did; late: deliveries that were taken after they had come, in the outage or behind its backlog; n/a: see what to look at"},
	}
	span := func(s *dedupsim.Duration, waited bool) string {
		switch {
		case s == nil && !waited:
			return "·"
		case s == nil:
			return "n/a"
		}
		return Seconds(s.Seconds())
	}
	any := false
	for _, run := range r.Runs {
		o, p := run.Outage, run.Parameters
		if o == nil || p.Outage == nil {
			continue
		}
		any = any || o.Delayed > 0 || o.Backlog > 0 || o.ExpectedBacklog != nil && *o.ExpectedBacklog > 0
		t.Rows = append(t.Rows, []string{
			runLabel(r, run), p.FailurePolicy.String(), f.Count(o.Backlog), wholeOrNone(o.ExpectedBacklog), span(o.Drain, o.Backlog > 0), span(o.ExpectedDrain, o.Backlog > 0),
			f.Count(o.Delayed), Seconds(o.DelayMean.Seconds()), Seconds(o.DelayMax.Seconds()),
		})
	}
	if !any {
		t.Rows = nil
	}
	if len(r.Runs) == 1 {
		dropColumn(t, "run")
	}
	return t
}

// dedupSlip has a row for each TTL.
func dedupSlip(r *dedupsim.SimulateResult, f Format) *Table {
	title := "what slips through the hot tier, by its ttl"
	if len(r.Runs) > 0 {
		title = dedupTraffic(r.Runs[0].Parameters) + ": " + title
	}
	t := &Table{
		Title: title,
		Columns: []Column{
			{Name: "ttl", Key: "ttlSeconds", Right: true}, {Name: "redeliveries", Right: true}, {Name: "slip through", Key: "slipped", Right: true}, {Name: "share", Right: true},
			{Name: "expected", Right: true}, {Name: "with a durable tier", Key: "withDurable", Right: true}, {Name: "sampled peak", Key: "peakEntries", Right: true},
		},
		Notes: []string{"expected: chance by the distribution of the delay that a redelivery is later than the ttl; sampled peak: the largest of 128 samples of the hot tier's size. " + capital(modelledNote("each ttl is played on the stores in ticks, with the hot tier alone and with a durable tier behind it"))},
	}
	for _, p := range r.ByTTL {
		ttl := p.TTL.String()
		if f == CSV {
			ttl = bare(p.TTL.Seconds())
		}
		t.Rows = append(t.Rows, []string{
			ttl, f.Count(p.Redeliveries), f.Count(p.Duplicates), f.Percent(p.Share), f.Percent(p.Expected), f.Count(p.WithDurable), f.Count(p.PeakEntries),
		})
	}
	return t
}

// dedupRunsCSV has a row for each run.
func dedupRunsCSV(r *dedupsim.SimulateResult) *Table {
	t := &Table{}
	outages := slices.ContainsFunc(r.Runs, func(run *dedupsim.Run) bool { return run.Outage != nil })
	column := func(name string) { t.Columns = append(t.Columns, Column{Name: name}) }
	column("run")
	for i, run := range r.Runs {
		row := []string{runLabel(r, run)}
		add := func(name, cell string) {
			if i == 0 {
				column(name)
			}
			row = append(row, cell)
		}
		count := func(name string, n int64) { add(name, CSV.Count(n)) }
		count("effects", run.Effects)
		count("deliveries", run.Deliveries)
		count("redeliveries", run.Redeliveries)
		count("once", run.Once)
		count("twice", run.Twice)
		count("lost", run.Lost)
		count("stuck", run.Stuck)
		count("waited", run.Waited)
		add("waitMaxSeconds", bare(run.WaitMax.Seconds()))
		count("applications", run.Applications)
		count("missedDuplicates", run.MissedDuplicates)
		count("falseMerges", run.FalseMerges)
		count("filterAsked", run.FilterAsked)
		count("filterMaybe", run.FilterMaybe)
		count("filterFalse", run.FilterFalse)
		count("filterDropped", run.FilterDropped)
		for _, tier := range []string{"hot", "durable"} {
			use := dedupsim.TierStats{}
			if at := slices.IndexFunc(run.Tiers, func(u dedupsim.TierStats) bool { return strings.EqualFold(u.Tier, tier) }); at >= 0 {
				use = run.Tiers[at]
			}
			count(tier+"Reads", use.Reads)
			count(tier+"Claims", use.Claims)
			count(tier+"Writes", use.Writes)
		}
		count("peakEntries", run.PeakEntries)
		add("latencyMeanSeconds", bare(run.Latency.MeanSeconds))
		if outages {
			addOutage(run, add)
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}

// addOutage adds the columns of an outage, empty for a run without one.
func addOutage(run *dedupsim.Run, add func(name, cell string)) {
	o, policy := run.Outage, ""
	if o == nil {
		o = &dedupsim.OutageStats{}
	} else if run.Parameters.FailurePolicy != 0 {
		policy = run.Parameters.FailurePolicy.String()
	}
	span := func(s *dedupsim.Duration) string {
		if s == nil {
			return ""
		}
		return bare(s.Seconds())
	}
	expected := func(x *float64) string {
		if x == nil {
			return ""
		}
		return bare(*x)
	}
	add("whenDown", policy)
	add("outageArrived", CSV.Count(o.Arrived))
	add("outageDuplicates", CSV.Count(o.Duplicates))
	add("expectedDuplicates", expected(o.ExpectedDuplicates))
	add("laterDuplicates", CSV.Count(o.LaterDuplicates))
	add("expectedLaterDuplicates", expected(o.ExpectedLaterDuplicates))
	add("backlog", CSV.Count(o.Backlog))
	add("expectedBacklog", expected(o.ExpectedBacklog))
	add("drainSeconds", span(o.Drain))
	add("expectedDrainSeconds", span(o.ExpectedDrain))
	add("delayed", CSV.Count(o.Delayed))
	add("delayMeanSeconds", bare(o.DelayMean.Seconds()))
	add("delayMaxSeconds", bare(o.DelayMax.Seconds()))
}
