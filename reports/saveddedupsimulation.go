package reports

import (
	"errors"
	"fmt"
	"math"

	"github.com/keyspread/keyspread/bench/study/dedupsim"
)

// checkDedupSimulation returns what is wrong with runs and a slip curve, beginning
// with the field.
func checkDedupSimulation(r *dedupsim.SimulateResult) error {
	if err := checkModelled(r.Basis); err != nil {
		return err
	}
	if len(r.Runs) == 0 && len(r.ByTTL) == 0 {
		return errors.New("there are neither runs nor a slip curve")
	}
	for i, run := range r.Runs {
		if run == nil {
			return fmt.Errorf("runs[%d] is null", i)
		}
		if err := checkDedupRun(run); err != nil {
			return prefix(fmt.Sprintf("runs[%d].", i), err)
		}
	}
	for i, p := range r.ByTTL {
		share := 0.0
		if p.Redeliveries > 0 {
			share = float64(p.Duplicates) / float64(p.Redeliveries)
		}
		err := first(
			notNegative(amount{"ttlSeconds", int64(p.TTL)}, amount{"redeliveries", p.Redeliveries}, amount{"peakEntries", p.PeakEntries}),
			upTo(p.Redeliveries, amount{"slipped", p.Duplicates}, amount{"withDurable", p.WithDurable}),
			follows(figure{"share", &p.Share}, share, "slipped and redeliveries"), shares(figure{"expected", &p.Expected}),
		)
		if err != nil {
			return prefix(fmt.Sprintf("slip[%d].", i), err)
		}
	}
	return nil
}

// checkDedupRun holds a run to its parameters and its figures to each other.
func checkDedupRun(run *dedupsim.Run) error {
	return first(
		prefix("parameters: ", checkRunParameters(&run.Parameters)),
		checkRunEffects(run), checkDeliveries(run), checkWaits(run), checkWhy(run), checkCauses(run),
		checkTiers(run), checkFilter(run), checkDedupOutage(run),
	)
}

func checkRunParameters(p *dedupsim.SimulateParameters) error {
	return first(p.Validate(), shares(figure{"redelivered", &p.Redelivered}, figure{"falsePositives", &p.FalsePositives}))
}

// messagesOf returns how many effects and redeliveries parameters have: least and most
// are the same for a trace, which says so.
func messagesOf(p *dedupsim.SimulateParameters) (effects, least, most int64) {
	if len(p.Trace) > 0 {
		seen := map[int64]struct{}{}
		for _, d := range p.Trace {
			seen[d.Effect] = struct{}{}
		}
		effects = int64(len(seen))
		again := int64(len(p.Trace)) - effects
		return effects, again, again
	}
	all := p.Messages * int64(p.Redeliveries) // both have limits
	switch p.Redelivered {
	case 0:
		return p.Messages, 0, 0
	case 1:
		return p.Messages, all, all
	}
	return p.Messages, 0, all
}

func checkRunEffects(run *dedupsim.Run) error {
	var effects sum
	for _, part := range []amount{{"once", run.Once}, {"twice", run.Twice}, {"lost", run.Lost}, {"stuck", run.Stuck}} {
		if err := notNegative(part); err != nil {
			return err
		}
		effects.add(part.value)
	}
	if effects.overflow || effects.value != run.Effects {
		return fmt.Errorf("effects is %d, which is not what once, twice, lost and stuck add up to", run.Effects)
	}
	if want, _, _ := messagesOf(&run.Parameters); run.Effects != want {
		return fmt.Errorf("effects is %d, but parameters have %d", run.Effects, want)
	}
	if err := notNegative(amount{"applications", run.Applications}, amount{"missedDuplicates", run.MissedDuplicates}); err != nil {
		return err
	}
	beyond := run.Applications - run.Once - run.Twice
	if beyond < run.Twice || run.Twice == 0 && beyond > 0 {
		return fmt.Errorf("applications is %d, which cannot be of %d effects that happened once and %d that did more often", run.Applications, run.Once, run.Twice)
	}
	if run.MissedDuplicates != beyond {
		return fmt.Errorf("missedDuplicates is %d, but from applications, once and twice follows %d", run.MissedDuplicates, beyond)
	}
	return nil
}

func checkDeliveries(run *dedupsim.Run) error {
	effects, least, most := messagesOf(&run.Parameters)
	if run.Redeliveries < least || run.Redeliveries > most {
		return fmt.Errorf("redeliveries is %d, but parameters have %d to %d", run.Redeliveries, least, most)
	}
	// Whoever waits comes again, until the end.
	if came := effects + run.Redeliveries; run.Deliveries < came || run.Waited == 0 && run.Deliveries != came {
		return fmt.Errorf("deliveries is %d, but effects and redeliveries are %d, and %d effects waited", run.Deliveries, came, run.Waited)
	}
	return upTo(run.Deliveries, amount{"peakEntries", run.PeakEntries}, amount{"applications", run.Applications})
}

func checkWaits(run *dedupsim.Run) error {
	if err := first(
		upTo(run.Effects, amount{"waited", run.Waited}), upTo(run.Deliveries, amount{"stuckFor", run.StuckFor}),
		notNegative(amount{"waitMaxSeconds", int64(run.WaitMax)}),
	); err != nil {
		return err
	}
	switch {
	case run.Waited == 0 && (run.WaitMax > 0 || run.StuckFor > 0):
		return fmt.Errorf("waitMaxSeconds is %g and stuckFor %d, but no effect waited", run.WaitMax.Seconds(), run.StuckFor)
	case run.StuckFor > 0 && run.WaitMax < run.Parameters.StuckFor:
		return fmt.Errorf("stuckFor is %d, but waitMaxSeconds, %g, is less than parameters.stuckForSeconds", run.StuckFor, run.WaitMax.Seconds())
	}
	return nil
}

// Reasons that figures stand beside.
const (
	reasonOutage     = "outage"
	reasonUnrecorded = "unrecorded"
	reasonFalseMerge = "false-merge"
	reasonFilter     = "filter"
)

// reasonCount returns how often a reason was given.
func reasonCount(run *dedupsim.Run, reason string) int64 {
	for _, why := range run.Reasons {
		if why.Reason == reason {
			return why.Count
		}
	}
	return 0
}

func checkWhy(run *dedupsim.Run) error {
	var duplicates, losses sum
	seen := map[string]bool{}
	for i, why := range run.Reasons {
		err := notNegative(amount{"count", why.Count})
		switch {
		case err != nil:
		case seen[why.Reason]:
			err = fmt.Errorf("reason is %q a second time", short(why.Reason))
		case why.Kind == "duplicate":
			duplicates.add(why.Count)
		case why.Kind == "loss":
			losses.add(why.Count)
		default:
			err = unknown("kind", why.Kind)
		}
		if err != nil {
			return prefix(fmt.Sprintf("why[%d].", i), err)
		}
		seen[why.Reason] = true
	}
	for _, row := range []struct {
		name        string
		value, want int64
	}{
		{"missedDuplicates", run.MissedDuplicates, duplicates.value}, {"lost", run.Lost, losses.value},
		{"falseMerges", run.FalseMerges, reasonCount(run, reasonFalseMerge)}, {"filterDropped", run.FilterDropped, reasonCount(run, reasonFilter)},
	} {
		if row.value != row.want {
			return fmt.Errorf("%s is %d, but the reasons in why have %d", row.name, row.value, row.want)
		}
	}
	return nil
}

func checkCauses(run *dedupsim.Run) error {
	var redeliveries, missed sum
	for i, c := range run.Causes {
		if err := first(notNegative(amount{"redeliveries", c.Redeliveries}), upTo(c.Redeliveries, amount{"missedDuplicates", c.Missed})); err != nil {
			return prefix(fmt.Sprintf("causes[%d].", i), err)
		}
		redeliveries.add(c.Redeliveries)
		missed.add(c.Missed)
	}
	switch {
	case redeliveries.overflow || redeliveries.value != run.Redeliveries:
		return fmt.Errorf("redeliveries is %d, which is not what causes add up to", run.Redeliveries)
	case missed.overflow || missed.value > run.MissedDuplicates: // a first delivery that waited may come too late, too
		return fmt.Errorf("causes have more missedDuplicates than the %d of the run", run.MissedDuplicates)
	}
	return nil
}

// checkTiers holds the calls of tiers to the tiers that there are.
func checkTiers(run *dedupsim.Run) error {
	p := &run.Parameters
	certain := p.Filter == dedupsim.FilterCertain
	var names []string
	calls := map[string]int64{}
	if p.Hot && p.TTL > 0 && !certain {
		names = append(names, dedupsim.TierHot)
	}
	if p.Durable && !certain {
		names = append(names, dedupsim.TierDurable)
	}
	if len(run.Tiers) != len(names) {
		return fmt.Errorf("tiers has %d entries, but parameters have %d tiers", len(run.Tiers), len(names))
	}
	reads, rate := int64(0), math.NaN()
	for i, t := range run.Tiers {
		path := fmt.Sprintf("tiers[%d].", i)
		if t.Tier != names[i] {
			return fmt.Errorf("%stier is %q, but parameters have %s", path, short(t.Tier), names[i])
		}
		var asked, all sum
		err := notNegative(amount{"calls", t.Calls}, amount{"reads", t.Reads}, amount{"claims", t.Claims}, amount{"writes", t.Writes}, amount{"errors", t.Errors})
		if err == nil {
			asked.add(t.Reads)
			asked.add(t.Claims)
			all = asked
			all.add(t.Writes)
			err = upTo(asked.value, amount{"hits", t.Hits})
		}
		switch {
		case err != nil:
		case asked.overflow || all.overflow || t.Calls < asked.value || t.Calls > all.value: // a claim that won is a write, too
			err = fmt.Errorf("calls is %d, which does not follow from reads, claims and writes", t.Calls)
		case t.Errors > 0 && p.Outage == nil:
			err = fmt.Errorf("errors is %d without an outage", t.Errors)
		}
		if err != nil {
			return prefix(path, err)
		}
		calls[t.Tier] = t.Calls
		if t.Tier == dedupsim.TierDurable {
			reads = t.Reads
			if run.Deliveries > 0 {
				rate = float64(reads) / float64(run.Deliveries)
			}
		}
	}
	switch {
	case run.DurableReads != reads:
		return fmt.Errorf("durableReads is %d, but the durable tier in tiers has %d", run.DurableReads, reads)
	case len(names) == 0 || names[0] != dedupsim.TierHot:
		if run.PeakEntries != 0 {
			return fmt.Errorf("peakEntries is %d without a hot tier", run.PeakEntries)
		}
	}
	perDelivery := func(tier string, each dedupsim.Duration) float64 {
		if run.Deliveries == 0 {
			return 0
		}
		return float64(calls[tier]) * each.Seconds() / float64(run.Deliveries)
	}
	hot, durable := perDelivery(dedupsim.TierHot, p.HotLatency), perDelivery(dedupsim.TierDurable, p.DurableLatency)
	const from = "the calls in tiers and the latencies in parameters"
	return first(
		follows(figure{"durableReadRate", run.DurableReadRate}, rate, "the reads of a durable tier and deliveries"),
		followsClosely(figure{"latency.hotSeconds", &run.Latency.HotSeconds}, hot, from),
		followsClosely(figure{"latency.durableSeconds", &run.Latency.DurableSeconds}, durable, from),
		followsClosely(figure{"latency.meanSeconds", &run.Latency.MeanSeconds}, hot+durable, from),
	)
}

func checkFilter(run *dedupsim.Run) error {
	rebuilds := int64(0)
	if run.Parameters.Filter == dedupsim.FilterPrefilter {
		rebuilds = int64(len(run.Parameters.FlushHot))
	}
	if err := first(
		notNegative(amount{"filterAsked", run.FilterAsked}), upTo(run.FilterAsked, amount{"filterMaybe", run.FilterMaybe}),
		upTo(run.FilterMaybe, amount{"filterFalse", run.FilterFalse}), upTo(rebuilds, amount{"filterRebuilds", run.FilterRebuilds}),
		shares(figure{"falsePositive", run.FalsePositive}),
	); err != nil {
		return err
	}
	if run.Parameters.Filter == dedupsim.FilterNone && run.FilterAsked > 0 {
		return fmt.Errorf("filterAsked is %d without a filter", run.FilterAsked)
	}
	rate := math.NaN()
	if asked := run.FilterAsked - run.FilterMaybe + run.FilterFalse; asked > 0 {
		rate = float64(run.FilterFalse) / float64(asked)
	}
	return follows(figure{"falsePositive", run.FalsePositive}, rate, "filterAsked, filterMaybe and filterFalse")
}

// checkDedupOutage holds what an outage did to the run, and what is expected of it to
// the messages that there are.
func checkDedupOutage(run *dedupsim.Run) error {
	switch {
	case (run.Outage == nil) != (run.Parameters.Outage == nil):
		return errors.New("outage does not match parameters.outage: both are null or neither")
	case run.Outage == nil:
		return nil
	}
	return prefix("outage.", checkOutageUse(run, run.Outage))
}

func checkOutageUse(run *dedupsim.Run, o *dedupsim.OutageStats) error {
	p := &run.Parameters
	came := run.Effects + run.Redeliveries
	again, all := math.Inf(1), math.Inf(1)
	if len(p.Trace) == 0 {
		again = float64(p.Messages) * p.Redelivered * float64(p.Redeliveries)
		all = float64(p.Messages) + again
		again, all = again*(1+slack), all*(1+slack)
	}
	if err := first(
		upTo(came, amount{"arrived", o.Arrived}, amount{"backlog", o.Backlog}), upTo(run.Deliveries, amount{"delayed", o.Delayed}),
		notNegative(amount{"delayMaxSeconds", int64(o.DelayMax)}), upTo(int64(o.DelayMax), amount{"delayMeanSeconds", int64(o.DelayMean)}),
		within(0, again, figure{"expectedDuplicates", o.ExpectedDuplicates}, figure{"expectedLaterDuplicates", o.ExpectedLaterDuplicates}),
		within(0, all, figure{"expectedBacklog", o.ExpectedBacklog}),
		together(o.ExpectedDuplicates != nil, "expectedDuplicates", figure{"expectedLaterDuplicates", o.ExpectedLaterDuplicates}),
		checkDrains(run, o), checkWaiting(run, o),
	); err != nil {
		return err
	}
	for _, row := range []struct {
		name, reason string
		value        int64
	}{{"duplicates", reasonOutage, o.Duplicates}, {"laterDuplicates", reasonUnrecorded, o.LaterDuplicates}} {
		if want := reasonCount(run, row.reason); row.value != want {
			return fmt.Errorf("%s is %d, but the reason %s in why has %d", row.name, row.value, row.reason, want)
		}
	}
	if (o.Delayed == 0) != (o.DelayMax == 0) {
		return fmt.Errorf("delayed is %d, but delayMaxSeconds is %g", o.Delayed, o.DelayMax.Seconds())
	}
	return nil
}

func checkDrains(run *dedupsim.Run, o *dedupsim.OutageStats) error {
	for _, drain := range []struct {
		name string
		span *dedupsim.Duration
		from string
		none bool
	}{
		{"drainSeconds", o.Drain, "backlog", o.Backlog == 0},
		{"expectedDrainSeconds", o.ExpectedDrain, "expectedBacklog", o.ExpectedBacklog == nil},
	} {
		switch {
		case drain.span == nil:
		case *drain.span < 0:
			return fmt.Errorf("%s is %g: want 0 or more", drain.name, drain.span.Seconds())
		case drain.none || run.Parameters.Capacity == 0:
			return fmt.Errorf("%s is %g, but there is no %s, or no capacity", drain.name, drain.span.Seconds(), drain.from)
		}
	}
	return nil
}

func checkWaiting(run *dedupsim.Run, o *dedupsim.OutageStats) error {
	from, until := run.Parameters.Outage.From, run.Parameters.Outage.Until
	for i, p := range o.Waiting {
		path := fmt.Sprintf("waiting[%d].", i)
		if err := upTo(run.Effects+run.Redeliveries, amount{"deliveries", p.Deliveries}); err != nil {
			return prefix(path, err)
		}
		switch {
		case p.At < from || i > 0 && p.At <= o.Waiting[i-1].At:
			return fmt.Errorf("%satSeconds is %g: want times that rise from the outage on", path, p.At.Seconds())
		case p.At == until && p.Deliveries != o.Backlog && p.Deliveries != 0: // it may be gone at once
			return fmt.Errorf("%sdeliveries is %d, but backlog is %d", path, p.Deliveries, o.Backlog)
		}
	}
	return nil
}
