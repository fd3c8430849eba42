package plancmd

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
)

// stated has the sentences about the group that the user has given for a new topic. They are empty if the plan starts with that
// group, whose figures are then the plan's.
type stated struct{ planView }

func (s stated) differs() bool { return s.Stated != nil && !s.Stated.Planned }

// verdict says how the group would do.
func (s stated) verdict() string {
	if !s.differs() {
		return ""
	}
	g := s.Stated
	group, topic := s.groupOf(g.Consumers), units.Plural(g.Partitions, "partition")
	if s.best.Consumers == 0 && s.Demand.To == 0 && g.Partitions == s.Need.Partitions { // No plan has given a count.
		topic = fmt.Sprintf("the %s that an even load would need", topic)
	} else if g.Remedy != "" {
		topic = fmt.Sprintf("%s with %s", topic, reports.ChoiceNoun(g.Remedy))
	}
	busiest, load, when := "the busiest", s.utilisation(g.Utilisation), "at the peak"
	if g.Consumers == 1 {
		busiest = "it"
	}
	if s.hasHorizon() {
		when = "at today's peak"
	}
	switch tone := document.ToneOf(g.Utilisation, s.limit()); {
	case tone == document.Overloaded:
		return fmt.Sprintf("Your %s would be overloaded: on %s, %s would get %s of what it can process %s.",
			group, topic, busiest, load, when)
	case g.DependsOnLuck():
		return words.Paragraph(fmt.Sprintf("Your %s would not be safe: on %s, %s would typically run at %s of its capacity %s.",
			group, topic, busiest, load, when), openAssignment, variation(s).overloads(g.Variation))
	case tone == document.AtRisk:
		return fmt.Sprintf("Your %s would be above %s: on %s, %s would run at %s of its capacity %s.",
			group, s.target(), topic, busiest, load, when)
	}
	return words.Paragraph(fmt.Sprintf("Your %s would be within %s: on %s, %s would run at %s of its capacity %s.",
		group, s.target(), topic, busiest, load, when), s.whyNotPlanned())
}

// whyNotPlanned is for a group that is within the target.
func (s stated) whyNotPlanned() string {
	var reason string
	switch d := s.Demand; {
	case !s.best.Feasible:
	case d.LatencyP99Seconds > 0:
		reason = "The plan has another group in order to meet the latency target."
	case d.Choice != "":
		reason = fmt.Sprintf("The plan has another group because you chose %s.", reports.ChoiceNoun(d.Choice))
	}
	return words.Paragraph(s.noSpare(s.Stated.UtilisationOneDown), reason)
}

// alternatives names the groups between the stated one and the plan's.
func (s stated) alternatives() string {
	if !s.differs() || !s.best.Feasible {
		return ""
	}
	return words.Paragraph(s.fewest(), s.withThreads())
}

// fewest is empty if the plan starts with the smallest group that keeps up.
func (s stated) fewest() string {
	size, start := s.Stated.FewestToKeepUp, s.best.AtStart()
	if size == nil || size.Consumers == start.Consumers && !s.addsThreads(start) {
		return ""
	}
	smallest := fmt.Sprintf("Run %s, which is the smallest group that keeps up on %s.", s.groupOf(size.Consumers), units.Plural(size.Partitions, "partition"))
	load := fmt.Sprintf("The busiest then runs at %s.", s.utilisation(size.Utilisation))
	if size.Utilisation > s.limit() {
		load = fmt.Sprintf("The busiest then runs at %s, which is above %s.", s.utilisation(size.Utilisation), s.target())
	}
	return words.Paragraph(smallest, load, s.noSpare(size.UtilisationOneDown), s.ignoresLatency())
}

// noSpare is empty unless a group is overloaded while one consumer is down.
func (s stated) noSpare(oneDown *float64) string {
	if oneDown == nil || *oneDown <= 1 {
		return ""
	}
	return fmt.Sprintf("That group has no spare: while one consumer is down, the busiest is overloaded at %s.", s.utilisation(*oneDown))
}

func (s stated) ignoresLatency() string {
	if s.Demand.LatencyP99Seconds == 0 {
		return ""
	}
	return "It may miss the latency target."
}

// withThreads is empty unless more threads would let the group keep its size.
func (s stated) withThreads() string {
	p := s.Find(plan.Threads)
	if !p.Feasible || p.Consumers != s.Stated.Consumers || s.best.Consumers == p.Consumers || s.worstTone(p) != document.Fine {
		return ""
	}
	return words.Paragraph(fmt.Sprintf("You can also stay at %s, with %d threads each, on %s.", units.Plural(p.Consumers, "consumer"), p.Threads,
		units.Plural(p.Partitions, "partition")), s.hint("For that plan, add --choice threads."))
}

func (s stated) groupOf(consumers int) string {
	return groupOf(&plan.Proposal{Consumers: consumers, Threads: s.Stated.Threads})
}
