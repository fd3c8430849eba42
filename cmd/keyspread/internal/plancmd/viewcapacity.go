package plancmd

import (
	"fmt"
	"math"
	"strconv"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/wording"
)

// capacity says why a plan has its size, and how much more it can take.
type capacity struct{ planView }

// whyCount names the limit that has decided the count of a new or grown topic.
func (c capacity) whyCount() string {
	n, d, p := c.Count, c.Demand, c.best
	if n == nil {
		return ""
	}
	short := units.Round(max(p.CarriedRate, p.Headroom.Rate), 3) < units.Round(n.RequiredRate, 3)
	isLast := p.Partitions+max(1, d.Partitions) > d.MaxPartitions // A topic grows in multiples of today's count.
	switch {
	case d.To > 0 && short:
		return words.Paragraph("You have proposed this count.", c.roomLeft(), fmt.Sprintf("To leave the usual room for growth, it would have to handle %s.", c.roughRate(n.RequiredRate)))
	case d.To > 0:
		return ""
	case n.UnevenKeys:
		return words.Paragraph(c.aim(), fmt.Sprintf("But the keys are so few or so uneven that some always share a partition. %d partitions "+
			"handle only %s, and more would hardly help.", p.Partitions, c.roughRate(p.CarriedRate)))
	case n.Irregular && p.Choice == plan.Pinned && p.Partitions <= len(p.HotKeys)+1:
		return "Each key can then have a partition of its own, and any further partitions would stay empty."
	case short && (isLast || p.Consumers == d.MaxConsumers):
		return words.Paragraph(c.aim(), "The maximum number of partitions or consumers does not allow that.", c.roomLeft())
	}
	if short && p.Threads > 1 && p.Threads < d.MaxThreads {
		return words.Paragraph(c.aim(), c.whyNotFewer(), "For the whole rate, the consumers will need more threads.")
	}
	return words.Paragraph(c.aim(), c.whyNotFewer())
}

// aim gives the rate that the count is sized for.
func (c capacity) aim() string {
	n, rate := c.Count, c.roughRate(c.Count.RequiredRate)
	switch {
	case c.hasHorizon() && n.RequiredRate == c.Need.Rate:
		return fmt.Sprintf("The topic is sized for the peak %s: %s.", c.horizon(), c.rate(c.Need.Rate))
	case n.RequiredRate == 2*c.Demand.PeakRate:
		return fmt.Sprintf("Adding partitions later moves keys, so their count is sized for twice the peak: %s.", rate)
	case n.KeyCeiling > 0:
		return fmt.Sprintf("The topic is sized for %s. No count handles more than %s, at which the largest key alone reaches %s.",
			rate, c.roughRate(n.KeyCeiling), c.target())
	}
	return fmt.Sprintf("The topic is sized for %s.", rate)
}

// whyNotFewer says what rules out the next smaller count.
func (c capacity) whyNotFewer() string {
	n, d, p := c.Count, c.Demand, c.best
	switch {
	case n.Irregular && n.SmallerRate < n.RequiredRate && n.Smaller > 0:
		return words.Paragraph(c.bottleneck(), fmt.Sprintf("%d is the nearest count on which the allowed consumers meet the target.", p.Partitions))
	case n.Irregular:
		return fmt.Sprintf("%d is the nearest count on which the allowed consumers meet the target.", p.Partitions)
	case n.Smaller == 0 && c.Today != nil:
		return fmt.Sprintf("%d is the smallest multiple of today's count, and a multiple moves the fewest keys.", p.Partitions)
	case n.Smaller == 0:
		return fmt.Sprintf("%d is the smallest count that a plan gives a new topic.", p.Partitions)
	case n.SmallerRate < n.RequiredRate:
		return words.Paragraph(c.bottleneck(), c.nextCount())
	case d.Consumers > n.Smaller:
		return fmt.Sprintf("%d partitions would handle that, but would leave some of your %d consumers idle.", n.Smaller, d.Consumers)
	case p.DecidedBy == plan.LatencyLimit:
		return fmt.Sprintf("%d partitions would handle that, but would miss the latency target.", n.Smaller)
	case c.addsThreads(p) || p.Threads > 1 && c.Today != nil:
		return "With threads, fewer partitions would handle that, but you would then always depend on the threads."
	}
	return fmt.Sprintf("%d partitions would handle that, but no allowed group would stay within %s on them.", n.Smaller, c.target())
}

// bottleneck says what limits one partition, and what the next smaller count therefore handles.
func (c capacity) bottleneck() string {
	n, d := c.Count, c.Demand
	var limit string
	switch {
	case n.ForConsumers > 0 && d.PartitionRate.PerSecond == 0:
		limit = fmt.Sprintf("The write limit decides: a partition should get at most %s of the assumed %s.", units.FormatLimit(d.Utilisation), c.partitionRate())
	case n.ForConsumers > 0:
		limit = fmt.Sprintf("The write limit decides: a partition should get at most %s of its %s.", units.FormatLimit(d.Utilisation), c.partitionRate())
	case c.best.Remedy() == plan.ShareGroup:
		limit = "The share group decides: one partition can keep only so many of its members busy."
	case c.best.Threads > 1:
		limit = fmt.Sprintf("The speed of the consumers decides: a partition has only one consumer, which has %s.", units.Plural(c.best.Threads, "thread"))
	default:
		limit = fmt.Sprintf("The speed of the consumers decides: a partition has only one consumer, which should get at most %s.", c.rate(c.Need.ConsumerRate))
	}
	if c.roughRate(n.SmallerRate) == c.roughRate(n.RequiredRate) {
		return words.Paragraph(limit, fmt.Sprintf("Allowing for uneven hashing, %d partitions narrowly miss that rate.", n.Smaller))
	}
	return words.Paragraph(limit, fmt.Sprintf("Allowing for uneven hashing, %d partitions handle only %s.", n.Smaller, c.roughRate(n.SmallerRate)))
}

// nextUsualCount names the series from which a count comes.
func nextUsualCount(partitions int, exists bool) string {
	if exists {
		return fmt.Sprintf("%d is the next of the usual multiples of today's count (2, 3, 4, 6, 8 and so on).", partitions)
	}
	return fmt.Sprintf("%d is the next of the usual counts (6, 12, 24, 48, 96, 144 and so on).", partitions)
}

func (c capacity) nextCount() string {
	next := nextUsualCount(c.best.Partitions, c.Today != nil)
	if n := c.Count.ForConsumers; n > 0 {
		return words.Paragraph(next, fmt.Sprintf("For the consumers alone, %d partitions would be enough.", n))
	}
	return next
}

// roomLeft says by how much the planned rate can rise until more consumers no longer help.
func (c capacity) roomLeft() string {
	percent := math.Floor(100*c.countLastsTo(c.best)/c.Need.Rate) - 100 // Rounding up could seem to meet the aim.
	switch {
	case percent <= 0:
		return fmt.Sprintf("The count leaves no room %s.", c.when())
	case c.Demand.LatencyP99Seconds > 0: // That target can be missed long before the other.
		return fmt.Sprintf("The count leaves room for at most %.0f%% more traffic %s.", percent, c.when())
	}
	return fmt.Sprintf("The count leaves room for %.0f%% more traffic %s.", percent, c.when())
}

// headroom says what the table of limits cannot: how far the partitions go with more consumers, and when to plan again.
func (c capacity) headroom() string {
	tightest := several(c).tightest()
	text := capacity{tightest}.ownHeadroom()
	if text == "" || tightest.Demand.Group == c.Demand.Group {
		return text
	}
	return fmt.Sprintf("For group %s: %s", tightest.Demand.Group, text)
}

// ownHeadroom is like headroom, without regard to other groups.
func (c capacity) ownHeadroom() string {
	if schedule(c).isDated() {
		return schedule(c).countLasts()
	}
	p := c.best.AtStart()
	rate := units.Round(p.Headroom.Rate, 3)
	switch isAbove := rate <= units.Round(min(c.Demand.PeakRate, c.Need.Rate), 3); {
	case p.Choice == plan.Quota || p.Containment != nil:
		return ""
	case c.Demand.LatencyP99Seconds > 0:
		return "The latency target can be missed long before the limits below. Plan again if the peak rises."
	case isAbove && p.Headroom.ActRate > 0:
		return fmt.Sprintf("There is none within %s. Plan again before the peak reaches %s.", c.target(), c.roughRate(p.Headroom.ActRate))
	case isAbove || c.countLastsTo(p) <= rate:
		return ""
	case len(p.HotKeys) > 0: // The table is for one group and one rate.
		return fmt.Sprintf("With more consumers and a new plan, the %d partitions handle %s.", p.Partitions, c.rate(c.countLastsTo(p)))
	}
	return fmt.Sprintf("With more consumers, the %d partitions are enough up to %s.", p.Partitions, c.rate(c.countLastsTo(p)))
}

// countLastsTo rounds [plan.Advice.CountLastsTo].
func (c capacity) countLastsTo(p *plan.Proposal) float64 { return units.Round(c.CountLastsTo(p), 3) }

// largestKey says how much the largest key needs. It is empty unless that key is hot.
func (c capacity) largestKey() string {
	k := c.LargestKey
	if k == nil {
		return ""
	}
	format := "%s sends %s of the traffic, which needs %s of one %s %s."
	if c.Window != nil {
		format = "%s sends %s of the traffic when it is busiest, which needs %s of one %s %s."
	}
	return fmt.Sprintf(format, wording.Capitalise(keyNames(*k)), shareOfKey(k.Share), c.utilisation(k.Rate/c.Demand.ConsumerRate), c.worker(), c.when())
}

// withoutThreads returns the sentences that say which plan could replace the thread pool in the plan for a new topic, or the
// larger pool for consumers that already have one. The result is empty for an existing topic, and for a plan that adds no threads.
func (c capacity) withoutThreads() string {
	if c.Count == nil || c.Today != nil || !c.addsThreads(c.best) {
		return ""
	}
	today, plain := c.threadsToday(), c.Count.WithoutThreads
	switch {
	case plain == nil && today > 1:
		return fmt.Sprintf("The consumers need more than their %d threads %s, because no group would work with those.", today, c.when())
	case plain == nil:
		return fmt.Sprintf("The consumers need threads %s, because no group without them would work.", c.when())
	}
	var flag string
	if c.Demand.Choice != plan.Threads { // The flag would contradict that choice.
		flag = c.hint("For that plan, add --max-threads %d.", today)
	}
	format := "Without threads, it takes %s, of which the busiest runs at %s %s."
	if today > 1 {
		format = "Without more threads, it takes %s, of which the busiest runs at %s %s."
	}
	p := &plan.Proposal{Choice: plain.Choice, Partitions: plain.Partitions, Consumers: plain.Consumers, Threads: today}
	size := sizeOf(p)
	if p.Choice.Routes() || p.Choice == plan.NoKey {
		size = fmt.Sprintf("%s on %s", reports.ChoiceNoun(p.Choice), size)
	}
	return words.Paragraph(fmt.Sprintf(format, size, c.utilisation(plain.Utilisation), c.when()), flag)
}

// shareOfKey keeps two digits of a share, which can be far below the 0.1% to which other shares are rounded.
func shareOfKey(share float64) string {
	if share < 1e-5 { // Among so many equal keys, the digits of the largest are chance.
		return "<0.001%"
	}
	return strconv.FormatFloat(units.Round(100*share, 2), 'f', -1, 64) + "%"
}

// shareAtMost is like shareOfKey for a bound.
func shareAtMost(share float64) string { return shareOfKey(roundDown(share)) }

// roundDown keeps two digits of a positive number.
func roundDown(x float64) float64 { return units.RoundDown(x, 2) }
