package plancmd

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/steps"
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
	each := eachPartition(p)
	if v.writesLimitCount(p) {
		each = "a write limit of " + v.partitionRate()
	}
	text := fmt.Sprintf("The topic can carry %s with %s per partition", v.countCarries(), each)
	if c.Smaller > 0 {
		text += fmt.Sprintf("; %s could carry %s%s",
			units.Plural(c.Smaller, "partition"), v.carriedRate(c.SmallerRate), v.whyNotSmaller())
	}
	text += "."
	switch { // These say why the count itself leaves less room than usual.
	case c.UnevenKeys:
		text += " The keys are too few or too uneven for more partitions to help much."
	case p.CarriedRate >= 2*v.Demand.Rate:
	case p.Choice == plan.Overflow:
		text += " Spare partitions would make the router divert more records."
	case p.CarriedRate < c.RequiredRate && (v.Demand.To > 0 || p.Partitions == v.Demand.MaxPartitions):
		text += " Your limit on partitions leaves no room for twice the peak."
	case c.KeyCeiling > 0:
		text += fmt.Sprintf(" The largest key limits any count to %s.", v.carriedRate(c.KeyCeiling))
	}
	return text
}

// writesLimitCount reports whether a partition would reach its write limit before a consumer of its own is full.
func (v planView) writesLimitCount(p *plan.Proposal) bool {
	thread := p.HottestRate / float64(p.Threads)
	if k := v.LargestKey; k != nil && p.KeepsOrder {
		thread = max(thread, k.Rate)
	}
	return written(p)/v.Demand.Utilisation > thread/v.Need.ConsumerRate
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
func (v planView) oneDown(utilisation *float64) string {
	if utilisation == nil {
		return ", and nothing runs while that consumer is down"
	}
	return fmt.Sprintf(", and at %s with one consumer down", v.utilisation(*utilisation))
}

// todaysLoad gives the utilisation of the group that starts a plan with growth. It is empty without such a group.
func (v planView) todaysLoad() string {
	p := v.best
	if p.ConsumersToday == 0 || v.Today != nil {
		return ""
	}
	return fmt.Sprintf("At today's %s, the busiest consumer runs at %s%s.",
		v.rate(v.Demand.Rate), v.utilisation(p.Headroom.TodayUtilisation), v.oneDown(p.Headroom.TodayUtilisationOneDown))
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
		return fmt.Sprintf("Without threads, the plan would take %s%s, at %s.", size, when, v.utilisation(plain.Utilisation))
	case p.Threads > 1:
		return "Without threads, no such plan fits."
	case threads.Feasible && 2*threads.Consumers < p.Consumers && threads.Partitions <= p.Partitions:
		pool := "a thread pool"
		if threads.KeepsOrder && !v.Demand.Unordered {
			pool += " that keeps keys in order"
		}
		return fmt.Sprintf("With %s, %s would do%s.", pool, steps.GroupOf(threads), when)
	}
	return ""
}

// plainFlags gives the flags for the plan without threads. It is empty if there is no such plan.
func (v planView) plainFlags() string {
	if v.Count == nil || v.Count.WithoutThreads == nil {
		return ""
	}
	flags := "--max-threads 1"
	if d, n := v.Demand, v.Count.WithoutThreads.Partitions; n == v.best.Partitions && d.To == 0 && d.MaxPartitions > n {
		flags += fmt.Sprint(" --max-partitions ", n)
	}
	if v.Demand.Choice == plan.Threads {
		flags += " in place of --choice"
	}
	return "For that plan, use " + flags + "."
}
