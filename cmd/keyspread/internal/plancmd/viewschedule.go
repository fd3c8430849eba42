package plancmd

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// A schedule shows the groups that a plan runs as the peak rises.
type schedule struct{ planView }

// isDated reports whether growth changes anything before the horizon, so that the screen has the schedule.
func (s schedule) isDated() bool {
	stages := s.best.Schedule
	return s.hasHorizon() && (len(stages) > 1 || len(stages) == 1 && stages[0].Needs != nil)
}

// add adds the table. Without growth, it has rates but no dates, and only verbose output shows it.
func (s schedule) add(d *document.Document) {
	stages := s.best.Schedule
	if !s.isDated() && (s.hasHorizon() || len(stages) < 2) {
		return
	}
	partitions := units.Plural(s.best.Partitions, "partition")
	if remedy := s.best.Remedy(); remedy != "" {
		partitions = fmt.Sprintf("%s with %s", partitions, reports.ChoiceNoun(remedy))
	}
	title := fmt.Sprintf("The schedule, on %s:", partitions)
	if !s.isDated() {
		title = fmt.Sprintf("The groups for higher peaks on %s, which are also the sizes for an autoscaler:", partitions)
	}
	table := d.Table(title)
	if name := s.groupName(); name != "" {
		addScope(reports.Scope{GroupName: name}, table)
	}
	table.Verbose = !s.isDated()
	hasThreads := slices.ContainsFunc(stages, func(st plan.Stage) bool { return st.Threads > 1 })
	var hasRemarks bool
	for i := range stages {
		hasRemarks = hasRemarks || s.remarks(i) != nil
	}
	for i, st := range stages {
		load := s.utilisation(st.Utilisation) + " to " + s.utilisation(st.LastUtilisation)
		if s.utilisation(st.Utilisation) == s.utilisation(st.LastUtilisation) {
			load = s.utilisation(st.Utilisation)
		}
		when := "today"
		if i > 0 {
			when = s.date(st.Rate)
		}
		table.Add(
			cell.Text("When", when).If(s.isDated()), s.rateCell("Peak from", st.Rate), s.rateCell("Peak up to", st.LastRate),
			cell.Count("Consumers", st.Consumers), cell.Count("Threads each", st.Threads).If(hasThreads),
			cell.Text(loadColumn, load), document.Cell{Column: "Remarks", Value: s.remarks(i)}.If(hasRemarks),
		)
	}
}

// rounded keeps the digits of a rate that are not chance. Only the first and the last of a schedule can be the user's own.
func (s schedule) rounded(rate float64) float64 {
	if rate == s.Demand.PeakRate || rate == s.Need.Rate {
		return rate
	}
	return units.Round(rate, 3)
}

func (s schedule) rateCell(column string, rate float64) document.Cell {
	return cell.Text(column, units.Rate{PerSecond: s.rounded(rate), Bytes: s.Demand.By == placement.Bytes}.Format())
}

// date says when the peak reaches a rate, as in "month 6". The traffic must grow.
func (s schedule) date(rate float64) string {
	// Half a unit is lost by rounding. Under steep growth, a reader who acts that much later would overload the group.
	const mostGrowthPerUnit = 1.15
	years, unitYears := s.Demand.YearsUntil(s.rounded(rate)), s.Demand.YearsUntil(mostGrowthPerUnit*s.Demand.PeakRate)
	name, perYear := "month", 12.0
	if min(years, unitYears)*perYear < 1 {
		name, perYear = "day", 365
	}
	if unitYears*perYear < 1 {
		name, perYear = "hour", 365*24
	}
	return fmt.Sprintf("%s %.0f", name, max(1, math.Round(years*perYear)))
}

// remarks says what becomes necessary in a row, and why it ends if that is not the consumers' target.
func (s schedule) remarks(row int) (list document.List) {
	st := s.best.Schedule[row]
	for _, choice := range plan.Choices() {
		switch rate, needed := st.Needs[choice]; {
		case !needed:
		case choice == plan.Threads && s.threadsToday() > 1:
			list = append(list, "needs more threads")
		case choice == plan.Threads:
			list = append(list, "needs a thread pool")
		case choice == plan.Partitions:
			list = append(list, fmt.Sprintf("from %s, today's %d partitions would be too few", s.date(rate), s.Today.Partitions))
		default:
			list = append(list, fmt.Sprintf("from %s, no group would do without %s", s.date(rate), reports.ChoiceNoun(choice)))
		}
	}
	isNewSize := row == 0 || st.Consumers != s.best.Schedule[row-1].Consumers
	if isNewSize && st.Consumers > s.best.Partitions && s.best.Remedy() != plan.ShareGroup {
		list = append(list, "one consumer is a standby")
	}
	switch st.Lacks {
	case plan.Consumers:
		if st.LastUtilisation <= s.limit() {
			list = append(list, "an unlucky assignment can overload a consumer, unless you add more")
			break
		}
		list = append(list, "above the target, unless you add consumers")
	case plan.Partitions:
		list = append(list, fmt.Sprintf("above the target: %s are no longer enough", units.Plural(s.best.Partitions, "partition")))
	case plan.Salted:
		list = append(list, "above the target: the largest key is too large")
	}
	switch isLast := row == len(s.best.Schedule)-1; {
	case isLast && s.hasHorizon() && st.Lacks == "":
		list = append(list, "until the horizon in "+s.date(st.LastRate))
	case isLast:
	case st.Limit == plan.AssignmentLimit:
		list = append(list, "ends before an unlucky assignment overloads a consumer")
	case st.Limit == plan.PartitionLimit:
		list = append(list, "ends at the write target of a partition")
	case st.Limit == plan.LatencyLimit:
		list = append(list, "ends at the highest load for which the latency was simulated")
	}
	return list
}

// firstLasts says how long the group to start with is enough. It is empty if that is also the group for the horizon.
func (s schedule) firstLasts(p *plan.Proposal) string {
	if s.Demand.Group != "" {
		return several(s).firstLasts()
	}
	if p.ConsumersToday == 0 || len(p.Schedule) < 2 {
		return ""
	}
	next := p.Schedule[1]
	return fmt.Sprintf("From %s, run %s, as the schedule shows.", s.date(next.Rate), groupAt(next))
}

// countLasts takes the place of the headroom, because the table has that of each group.
func (s schedule) countLasts() string {
	p := s.best
	last, partitions := p.Schedule[len(p.Schedule)-1], units.Plural(p.Partitions, "partition")
	rate := s.CountLastsTo(p)
	switch {
	case s.Demand.LatencyP99Seconds > 0: // That target can be missed long before the other.
		return "The headroom for the latency target is unknown. Plan again if the peak rises beyond the schedule."
	case last.Lacks != "" && last.Rate == s.Demand.PeakRate:
		return fmt.Sprintf("There is none within %s. Plan again if the peak rises beyond the schedule.", s.target())
	case last.Lacks == plan.Salted:
		return fmt.Sprintf("The plan is within %s until %s, at %s. Plan again before that.", s.target(), s.date(last.Rate), s.roughRate(last.Rate))
	case last.Lacks == plan.Partitions:
		rate = last.Rate
	case len(p.HotKeys) > 0 || p.Remedy() == plan.ShareGroup || p.Consumers < p.Partitions && rate <= p.Headroom.Rate: // A table is for one group.
		return fmt.Sprintf("The last group of the schedule is enough until %s, at %s. Plan again before that.",
			s.date(p.Headroom.Rate), s.roughRate(p.Headroom.Rate))
	}
	consumer := "its own consumer"
	if p.Threads > 1 {
		consumer = fmt.Sprintf("its own consumer with %d threads", p.Threads)
	}
	return fmt.Sprintf("The %s are enough until %s, at %s, if each has %s. Plan again before that.", partitions, s.date(rate), s.roughRate(rate), consumer)
}

// step says when to enlarge the group, by hand or with an autoscaler. It is empty for a plan without a schedule.
func (s schedule) step(p *plan.Proposal) string {
	var later, sizes []string
	for i, st := range p.Schedule {
		if st.Threads == p.Schedule[0].Threads { // An autoscaler changes no threads.
			sizes = append(sizes, units.FormatCount(int64(st.Consumers)))
		}
		if i == 0 || st.Lacks != "" && st.Consumers == p.Schedule[i-1].Consumers && st.Threads == p.Schedule[i-1].Threads {
			continue
		}
		from := s.rate(s.rounded(st.Rate))
		if s.hasHorizon() {
			from = fmt.Sprintf("%s (%s)", from, s.date(st.Rate))
		}
		later = append(later, fmt.Sprintf("%s from %s", groupAt(st), from))
	}
	switch {
	case later == nil && (p.Schedule == nil || p.Consumers < p.Partitions || p.Remedy() == plan.ShareGroup):
		return ""
	case later == nil:
		return fmt.Sprintf("If you use an autoscaler, limit it to %s, because any more would be idle.", units.Plural(p.Consumers, "consumer"))
	}
	list := []string{fmt.Sprintf("As the peak rises, run %s.", wording.Series(later, "and"))}
	if sizes = slices.Compact(sizes); len(sizes) > 1 {
		list = append(list, fmt.Sprintf("If you use an autoscaler, let it run %s consumers, because a size in between may not help.",
			wording.Series(sizes, "or")))
	}
	switch largest := p.Schedule[len(p.Schedule)-1].Consumers; {
	case p.Remedy() == plan.ShareGroup:
	case s.hasHorizon():
		largest = max(largest, min(p.Partitions, cmp.Or(s.Demand.MaxConsumers, p.Partitions)))
		fallthrough
	default:
		list = append(list, fmt.Sprintf("The largest useful size is %s.", units.Plural(largest, "consumer")))
	}
	return words.Paragraph(list...)
}

func groupAt(st plan.Stage) string {
	return groupOf(&plan.Proposal{Consumers: st.Consumers, Threads: st.Threads})
}

// lacksAnything reports whether the plan is beyond its limits before the horizon.
func (s schedule) lacksAnything() bool {
	return slices.ContainsFunc(s.best.Schedule, func(st plan.Stage) bool { return st.Lacks != "" })
}
