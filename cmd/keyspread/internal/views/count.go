package views

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
)

// This file has the sentences that explain the count and the group of a new topic.

// carriedRate formats a rate that comes from the trials, whose further digits would be chance.
func (v planView) carriedRate(x float64) string { return v.rate(units.Round(x, 3)) }

// eachPartition names what reads one partition when a count carries its rate.
func eachPartition(p *plan.Proposal) string {
	switch {
	case p.Remedy() == plan.ShareGroup:
		return units.Plural(p.Consumers/p.Partitions, "consumer")
	case p.Threads > 1:
		return fmt.Sprintf("one consumer of %d threads", p.Threads)
	}
	return "one consumer"
}

// countCarries gives the carried rate of the plan.
func (v planView) countCarries() string {
	p := v.best
	if units.Round(p.CarriedRate, 3) < units.Round(p.Headroom.Rate, 3) { // The group would seem to outlast its count.
		return v.carriedRate(p.CarriedRate) + " in nine trials of ten"
	}
	return v.carriedRate(p.CarriedRate)
}

// whyCount says what the count of a new topic carries, and what the next smaller count would. It may be empty.
func (v planView) whyCount() string {
	p, c := v.best, v.Count
	if c == nil {
		return ""
	}
	text := fmt.Sprintf("That count carries %s, with %s per partition.", v.countCarries(), eachPartition(p))
	if c.Smaller > 0 {
		text += fmt.Sprintf(" A count of %s would carry %s%s.",
			units.FormatCount(int64(c.Smaller)), v.carriedRate(c.SmallerRate), v.whyNotSmaller())
	}
	if c.UnevenKeys {
		text += " The keys are too few or too uneven for more partitions to help much."
	}
	return text
}

// whyNotSmaller continues a sentence about the rate of the next smaller count. It may be empty.
func (v planView) whyNotSmaller() string {
	c, d := v.Count, v.Demand
	switch {
	case c.UnevenKeys:
		return ""
	case c.SmallerRate < d.Rate:
		return ", which is under the peak"
	case c.SmallerRate < v.Need.Rate:
		return ", which is too little for the growth"
	case d.To > 0:
		return ""
	case c.SmallerRate < c.RequiredRate && v.best.CarriedRate < 2*d.Rate:
		return ", which leaves too little room to grow"
	case c.SmallerRate < c.RequiredRate:
		return ", which is under twice the peak"
	case v.best.Choice == plan.Overflow:
		return ", but would leave the router too little room"
	case v.best.Threads > 1:
		return ", but would leave less room without threads"
	}
	return ", but would not suit your limits as well"
}

// oneDown continues a sentence about a utilisation with the same figure for one consumer less, which may be nil.
func oneDown(utilisation *float64) string {
	if utilisation == nil {
		return ", and nothing runs while that consumer is down"
	}
	return fmt.Sprintf(", and at %s with one consumer down", units.FormatPercent(*utilisation))
}

// todaysLoad gives the utilisation of the group that starts a plan with growth. It is empty without such a group.
func (v planView) todaysLoad() string {
	p := v.best
	if p.ConsumersToday == 0 || v.Today != nil {
		return ""
	}
	return fmt.Sprintf("At today's %s, the busiest consumer runs at %s%s.",
		v.rate(v.Demand.Rate), units.FormatPercent(p.Headroom.TodayUtilisation), oneDown(p.Headroom.TodayUtilisationOneDown))
}

// threadsTrade says what a new topic with threads would take without them, or that threads would save most of its
// consumers. It may be empty.
func (v planView) threadsTrade() string {
	p, threads := v.best, v.Find(plan.Threads)
	if v.Count == nil {
		return ""
	}
	var when string
	if p.ConsumersToday > 0 {
		when = " at the horizon"
	}
	switch plain := v.Count.WithoutThreads; {
	case plain != nil:
		size := sizeOf(&plan.Proposal{Partitions: plain.Partitions, Consumers: plain.Consumers})
		if plain.Partitions == p.Partitions {
			size = units.Plural(plain.Consumers, "consumer") + " on the same count"
		}
		return fmt.Sprintf("Without threads, the plan would take %s%s, at %s.", size, when, units.FormatPercent(plain.Utilisation))
	case p.Threads > 1:
		return "Without threads, no such plan fits."
	case threads.Feasible && 2*threads.Consumers < p.Consumers && threads.Partitions <= p.Partitions:
		return fmt.Sprintf("With a thread pool that keeps keys in order, %s would do%s.", groupOf(threads), when)
	}
	return ""
}
