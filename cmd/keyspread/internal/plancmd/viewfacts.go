package plancmd

import (
	"cmp"
	"fmt"
	"math"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/comparison"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/steps"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/balance"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// This file has the labelled facts that follow the instruction, in the terminal and in a review alike. Each function
// returns the text of one fact. That text is empty if the fact does not apply, or would need a further explanation.

func (v planView) facts() []document.Fact {
	var list []document.Fact
	add := func(label, text string) {
		if text != "" {
			list = append(list, document.Fact{Label: label, Text: text})
		}
	}
	largestKey := v.largestKey()
	if largestKey != "" {
		largestKey += v.afterGrowth()
	}
	add("Peak rate", v.peakRate())
	add("Today", v.today())
	if !v.best.Feasible {
		add("Largest key", largestKey)
		return list
	}
	first := startingPlan(v.best)
	if v.best.Containment != nil {
		add("Other keys", v.otherKeys())
		add("Room to grow", v.roomForOthers())
	} else if v.best.Choice == plan.Quota {
		add("At the peak", v.load(first))
	} else {
		add("At the peak", v.load(first))
		add("Room to grow", v.room(first))
		add("At the horizon", v.horizon())
	}
	add("Quotas", v.firstQuotas())
	add("Their limits", v.limitsOfQuotas())
	add("Threads", v.threads(first))
	add("Why "+units.FormatCount(int64(first.Partitions)), v.whyCount())
	add("Largest key", largestKey)
	add("Risk", v.overloadRisk())
	add("Order", v.order())
	add("Salts", v.briefSalts())
	add("The switch", v.theSwitch())
	add("Without steps", v.changeTo(v.best).Reordering())
	add("Other groups", v.sizes())
	if v.Today == nil && v.Demand.Joined {
		add("Joins", fmt.Sprintf("a joined topic needs the same count, %d, and the same partitioner", first.Partitions))
	}
	if b := v.Brokers; b != nil && b.Assumed == b.Partitions { // A real placement has a table.
		add("Brokers", balance.BrokerSummary(b))
	}
	return list
}

// roughRate formats a calculated rate, whose further digits would be chance.
func (v planView) roughRate(x float64) string { return v.rate(units.Round(x, 3)) }

// peakRate is empty if the user has typed that rate.
func (v planView) peakRate() string {
	switch d := v.Demand; {
	case v.Need.Rate < d.PeakRate:
		return v.rate(v.Need.Rate) + " after the decline"
	case d.PeakFactor > 1:
		return fmt.Sprintf("%s, which is %.3g times the mean of %s", v.rate(d.PeakRate), d.PeakFactor, v.rate(d.PeakRate/d.PeakFactor))
	case d.PeakFactor == 1 || !v.StatedRate:
		return v.rate(d.PeakRate)
	}
	return ""
}

// today is empty if the plan starts with today's setup.
func (v planView) today() string {
	p := startingPlan(v.Find(plan.Today))
	if p.Headroom == nil || v.best.Feasible && (v.best.Choice == plan.Today || v.changeTo(v.best).IsEmpty()) {
		return ""
	}
	text := v.utilisation(p.Utilisation) + " on " + steps.GroupOf(p)
	if v.Demand.PerThread && v.Demand.Threads == 0 { // Not even a live group shows its threads.
		text += ", assuming no threads"
	}
	text += v.writes(p)
	if rate := p.Headroom.Rate; v.Demand.PeakRate < rate && rate < v.Need.Rate { // Only growth calls for the change.
		text += ", and within the limit up to " + v.roughRate(rate)
	}
	return text
}

func (v planView) load(p *plan.Proposal) string {
	if p.UtilisationOneDown == nil {
		return v.utilisation(p.Utilisation) + " on the only consumer, and nothing runs while it is down" + v.writes(p)
	}
	return fmt.Sprintf("%s on the busiest consumer, and %s with one consumer down%s",
		v.utilisation(p.Utilisation), v.utilisation(*p.UtilisationOneDown), v.writes(p))
}

// writes continues a fact about consumers, if a partition is nearer to its limit than they are.
func (v planView) writes(p *plan.Proposal) string {
	if p.DecidedBy != plan.PartitionLimit {
		return ""
	}
	return fmt.Sprintf("; a partition gets %s of its %s", units.FormatUtilisation(written(p), v.Demand.Utilisation),
		v.partitionRate())
}

// room says up to which peak rate a group is within the limit, and so when to plan again.
func (v planView) room(p *plan.Proposal) string {
	d, rate := v.Demand, units.Round(p.Headroom.Rate, 3)
	switch {
	case d.LatencyP99Seconds > 0: // The target can be missed long before the limit.
		return "unknown for the latency target, so plan again if the peak rises"
	case rate <= units.Round(min(d.PeakRate, v.Need.Rate), 3) && p.Headroom.ActRate > 0:
		return "none within the limit, so plan again before the peak reaches " + v.roughRate(p.Headroom.ActRate)
	case rate <= units.Round(min(d.PeakRate, v.Need.Rate), 3):
		return "none within the limit, so plan again if the peak rises"
	case v.countLastsTo(p) > rate && len(p.HotKeys) > 0: // The table is for one group and one rate.
		return fmt.Sprintf("to %s with these consumers, and to %s with %d if you plan again",
			v.rate(rate), v.rate(v.countLastsTo(p)), p.Partitions)
	case v.countLastsTo(p) > rate:
		return fmt.Sprintf("to %s with these consumers, and to %s with %d; then plan again",
			v.rate(rate), v.rate(v.countLastsTo(p)), p.Partitions)
	}
	return fmt.Sprintf("to %s with these consumers, at the limit of %s; then plan again", v.rate(rate), units.FormatLimit(v.limit()))
}

// countLastsTo returns the rounded rate up to which a plan needs only more consumers. The carried rate allows for
// unlucky keys, and so can be below what a planned group reaches. The two would then seem to contradict each other.
func (v planView) countLastsTo(p *plan.Proposal) float64 {
	rate := p.Headroom.Rate
	if p.Consumers < p.Partitions && !v.limitsGroup(p) {
		rate = max(rate, p.CarriedRate)
		if p.Threads == v.best.Threads {
			rate = max(rate, v.best.Headroom.Rate)
		}
	}
	return units.Round(rate, 3)
}

// limitsGroup reports whether the user allows fewer consumers than a plan has partitions.
func (v planView) limitsGroup(p *plan.Proposal) bool {
	return cmp.Or(v.Demand.MaxConsumers, p.Partitions) < p.Partitions
}

// afterGrowth ends a figure that is for the horizon. It is empty without growth.
func (v planView) afterGrowth() string {
	if v.Need.Rate > v.Demand.PeakRate {
		return " at the horizon"
	}
	return ""
}

func (v planView) horizon() string {
	if v.Need.Rate <= v.Demand.PeakRate {
		return ""
	}
	return fmt.Sprintf("%s at %s, on %s%s", v.utilisation(v.best.Utilisation), v.rate(v.Need.Rate), steps.GroupOf(v.best),
		v.writes(v.best))
}

// threads tells a new topic how to do without a pool, and from which rate a group that starts without one needs it.
func (v planView) threads(first *plan.Proposal) string {
	if v.Count == nil || v.Today != nil || v.best.Threads == 1 {
		return ""
	}
	var later string
	if first.Threads == 1 { // The user's maximum for the group can bring that moment forward.
		later = "needed above " + v.roughRate(max(first.CarriedRate, v.countLastsTo(first))) + " at the latest"
	}
	plain := v.Count.WithoutThreads
	if plain == nil {
		return cmp.Or(later, "needed, because no plain group fits")
	}
	size := sizeOf(&plan.Proposal{Partitions: plain.Partitions, Consumers: plain.Consumers})
	text := "without them, it takes " + size + v.afterGrowth()
	if plain.Utilisation > v.limit() {
		text += ", at " + v.utilisation(plain.Utilisation)
	}
	if v.Demand.Choice != plan.Threads { // The flag would contradict that choice.
		text += v.hint(" (--max-threads 1)")
	}
	return words.Join("; ", later, text)
}

// whyCount compares the aim with the next smaller count, or with the plan's own if a limit of the user leaves that short.
func (v planView) whyCount() string {
	c, d, p := v.Count, v.Demand, v.best
	if c == nil {
		return ""
	}
	aim := v.roughRate(c.RequiredRate)
	if c.RequiredRate == 2*d.PeakRate && v.afterGrowth() == "" {
		aim = "twice the peak"
	} else if c.RequiredRate < 2*d.PeakRate && c.KeyCeiling > 0 {
		aim += ", near the largest key's ceiling"
	}
	short := units.Round(max(p.CarriedRate, p.Headroom.Rate), 3) < units.Round(c.RequiredRate, 3)
	isLast := p.Partitions+max(1, d.Partitions) > d.MaxPartitions // A topic grows in multiples of today's count.
	switch {
	case c.UnevenKeys && d.To == 0:
		return "the keys are too few or too uneven for more partitions to help much"
	case short && d.To > 0:
		return fmt.Sprintf("the proposed count leaves %s, where the aim is %s", v.roomLeft(), aim)
	case short && (isLast || p.Consumers == d.MaxConsumers):
		return fmt.Sprintf("the maximum leaves %s, where the aim is %s", v.roomLeft(), aim)
	case d.To > 0 || c.Smaller == 0 || c.SmallerRate >= c.RequiredRate || p.CarriedRate < c.RequiredRate:
		return "" // Something other than the aim has decided.
	case startingPlan(p).Threads < p.Threads:
		return "" // The rate assumes threads that the instruction does not have.
	}
	carried := v.roughRate(c.SmallerRate)
	if carried == v.roughRate(c.RequiredRate) {
		carried = "just under " + carried
	}
	return fmt.Sprintf("%s carry %s, and the aim is %s", units.Plural(c.Smaller, "partition"), carried, aim)
}

// roomLeft says by how much the planned rate can rise until more consumers no longer help.
func (v planView) roomLeft() string {
	percent := math.Floor(100*v.countLastsTo(v.best)/v.Need.Rate) - 100 // Rounding up could seem to meet the aim.
	if percent <= 0 {
		return "no room" + v.afterGrowth()
	}
	text := fmt.Sprintf("%.0f%% of room%s", percent, v.afterGrowth())
	if v.Demand.LatencyP99Seconds > 0 { // The target can be missed long before the limit.
		return "at most " + text
	}
	return text
}

// largestKey says how wrong a guess of that key may be, or how much a recorded key needs.
func (v planView) largestKey() string {
	m, k := v.KeyMargin, v.LargestKey
	switch o := v.Oversized; {
	case o != nil && v.Generated != nil && !v.best.Feasible:
		return fmt.Sprintf("sends %s of the traffic, but must be under %s to stay in order", shareOfKey(o.Share),
			shareAtMost(units.Round(o.Share/o.Utilisation, 3)))
	case m != nil && v.Demand.LatencyP99Seconds == 0 && roundDown(m.Limit) > units.Round(m.Assumed, 2):
		return fmt.Sprintf("sends %s of the traffic; plan again if it reaches %s", shareOfKey(m.Assumed), shareAtMost(m.Limit))
	case m != nil && roundDown(m.Overload) > units.Round(m.Assumed, 2):
		return fmt.Sprintf("sends %s of the traffic, and would overload a consumer from %s", shareOfKey(m.Assumed), shareAtMost(m.Overload))
	case k == nil:
		return ""
	}
	share := "sends " + shareOfKey(k.Share)
	if !k.Invented {
		share = words.Name(k.Key) + " " + share
	}
	return fmt.Sprintf("%s of the traffic, which needs %s of a %s", share, v.utilisation(k.Rate/v.Demand.ConsumerRate), v.worker())
}

// notableRisk is the risk from which a fact mentions it.
const notableRisk = 0.1

func (v planView) overloadRisk() string {
	if v.best.Risk < notableRisk || v.isFragile() {
		return ""
	}
	return v.riskClause(v.best) + v.afterGrowth()
}

// riskClause says what the trials of a plan have assumed, and how many of them have failed.
func (v planView) riskClause(p *plan.Proposal) string {
	if len(p.HotKeys) > 0 || p.Keeps.Routes() && p.Keeps != plan.Overflow {
		return "the plan can fail if another key becomes as hot"
	}
	trials := "trials with other key names"
	if v.Today == nil && p.UtilisationOneDown != nil && p.Pools == nil {
		trials += " and one consumer down"
	}
	return fmt.Sprintf("%s of the %s end in an overload", units.FormatPercent(p.Risk), trials)
}

// order is empty if the user needs none.
func (v planView) order() string {
	switch p := v.best; {
	case v.IgnoresKeys || p.Remedy().IgnoresOrder():
		return "kept for no key"
	case v.Demand.Unordered:
		return ""
	case v.LostOrder != "":
		return fmt.Sprintf("not kept per %s, because one %[1]s has several keys", comparison.Entity(v.LostOrder))
	case p.Remedy() == plan.Overflow: // The simulated loss is too low, because there each producer sends a part of every key.
		return fmt.Sprintf("overflow may reorder any key, and diverts %s of the records %s; salting%s reorders only listed keys",
			units.FormatPercent(cell.OrNaN(p.DivertedShare)), v.simulatedPeriod(), v.hint(" (--choice salted)"))
	case p.Remedy() == plan.Salted:
		keys := "the salted keys"
		if p.Choice == plan.Salted {
			keys = keyNames(steps.SaltedKeys(p)...)
		}
		return fmt.Sprintf("lost for %s, with %s of the traffic", keys, units.FormatPercent(cell.OrNaN(p.SplitShare)))
	case p.Choice == plan.Quota && !p.KeepsOrder:
		return "kept only within a tenant, because several tenants use the same keys"
	case v.changeTo(p).SkipsDrain():
		return "lost for the moved keys, until their old records are processed"
	case p.Containment != nil && v.Today != nil: // An earlier switch may have left such records.
		return "lost for any moved key that still has old records in the backlog"
	case finding.Has(v.Findings, formats.SplitKeys):
		return "kept only for keys on one partition, and some keys of the input are on several"
	case v.changeTo(p).Pauses() && v.hasOldKey():
		return "kept for every new key, if the switch follows the steps"
	case v.changeTo(p).Pauses():
		return "kept for every key, if the switch follows the steps"
	case p.Threads > 1: // An ordinary thread pool does not.
		return "kept for every key, if the threads process each key's records one at a time"
	}
	return "kept for every key"
}

// theSwitch says what the way from today to the plan takes.
func (v planView) theSwitch() string {
	c := v.changeTo(v.best)
	var moves string
	// Overflow moves records only when it diverts them. And if producers may not hash, today's partitions are unknown.
	known := (v.best.Remedy() != plan.Overflow || c.Grows()) && !v.Site.Switches || v.hasOldKey()
	if share := cell.OrNaN(v.best.RecordsMovedShare); share > 0 && known {
		moves = "moves " + units.FormatPercent(share) + " of the traffic"
	}
	return words.Join("; ", moves, cmp.Or(c.Downtime(), c.Recovery()))
}
