package plancmd

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// several has what a plan for several consumer groups adds to that of the deciding one. Its texts are empty for one group.
type several struct{ planView }

// ofGroup returns the view of one group that has a plan.
func (v planView) ofGroup(g *plan.GroupPlan) planView {
	own := *v.File
	own.Advice = v.ForGroup(g.Name)
	v.File, v.best = &own, g.Plan
	return v
}

// others returns the groups that do not decide the topic.
func (s several) others() []*plan.GroupPlan { return s.ConsumerGroups[min(1, len(s.ConsumerGroups)):] }

// topic is the instruction for the partitions alone.
func (s several) topic(p *plan.Proposal) string {
	partitions := units.Plural(p.Partitions, "partition")
	switch {
	case s.Today == nil:
		return fmt.Sprintf("Create %s.", partitions)
	case s.grows(p):
		return fmt.Sprintf("Grow the topic from %d to %s.", s.Today.Partitions, partitions)
	}
	return fmt.Sprintf("Keep the %s.", partitions)
}

// sizes is the instruction for the groups, as they start.
func (s several) sizes() string {
	var changed, kept []string
	for _, g := range s.ConsumerGroups {
		p := g.Plan.AtStart()
		size := fmt.Sprintf("%s in group %s", groupOf(p), g.Name)
		if today := g.Today; today != nil && p.Consumers == today.Consumers && p.Threads == today.Threads && (p.Remedy() == plan.ShareGroup) == (today.Remedy == plan.ShareGroup) {
			kept = append(kept, size)
		} else {
			changed = append(changed, size)
		}
	}
	var list []string
	if changed != nil {
		list = append(list, fmt.Sprintf("Run %s.", wording.Series(changed, "and")))
	}
	if kept != nil {
		list = append(list, fmt.Sprintf("Keep %s.", wording.Series(kept, "and")))
	}
	return words.Paragraph(list...)
}

// refusal names the group for which there is no plan.
func (s several) refusal() string {
	if len(s.others()) == 0 || s.best.Feasible {
		return ""
	}
	return fmt.Sprintf("There is no plan for the group %s, and all that follows is about that group.", s.Demand.Group)
}

// decider says which group decides, and what the others would need alone.
func (s several) decider() string {
	if len(s.others()) == 0 || !s.best.Feasible {
		return s.permission()
	}
	name, scope := s.Demand.Group, fmt.Sprintf("Figures without the name of a group are for %s.", s.Demand.Group)
	if s.Today != nil && !s.grows(s.best) && !s.best.Choice.Routes() {
		return words.Paragraph(fmt.Sprintf("The group %s has the highest load today.", name), scope, s.permission())
	}
	var alone []string
	for _, g := range s.others() {
		if g.Alone != nil {
			alone = append(alone, fmt.Sprintf("%s would need %d", g.Name, g.Alone.Partitions))
		}
	}
	decides := fmt.Sprintf("The group %s decides the partitions.", name)
	if s.best.Choice.Routes() {
		decides = fmt.Sprintf("The group %s decides the partitions and the routing.", name)
	}
	if alone != nil {
		decides += fmt.Sprintf(" Alone, %s.", wording.Series(alone, "and"))
	}
	return words.Paragraph(decides, scope, s.permission())
}

// alternative limits a way around the plan to the deciding group. It returns nothing if another group rules that way out, because
// that group needs the change to the topic too.
func (s several) alternative(text string) string {
	if len(s.others()) == 0 || text == "" {
		return text
	}
	needsChange := func(g *plan.GroupPlan) bool {
		return g.Alone == nil || g.Alone.Choice.Routes() || g.Alone.Partitions > s.Demand.Partitions
	}
	if s.best.Feasible && s.Today != nil && slices.ContainsFunc(s.others(), needsChange) {
		return ""
	}
	return fmt.Sprintf("For group %s: %s Then plan again, to size the other groups.", s.Demand.Group, text)
}

// add adds a table with a row for each group, as it starts.
func (s several) add(d *document.Document) {
	if len(s.others()) == 0 || !s.best.Feasible {
		return
	}
	table := d.Table("")
	table.Whole = true
	if s.hasHorizon() && !s.forReview {
		table.Title = "The groups at today's peak:"
	}
	exceeds := "Exceeds " + s.target() + " at"
	if slices.ContainsFunc(s.others(), func(g *plan.GroupPlan) bool { return s.ofGroup(g).limit() != s.limit() }) {
		exceeds = "Exceeds its target at"
	}
	hasThreads := slices.ContainsFunc(s.ConsumerGroups, func(g *plan.GroupPlan) bool { return g.Plan.AtStart().Threads > 1 })
	for _, g := range s.ConsumerGroups {
		own, p := s.ofGroup(g), g.Plan.AtStart()
		load := p.Utilisation
		if p.Containment != nil {
			load = cell.OrNaN(p.OtherUtilisation)
		} else if p.LetsBurstsWait() {
			load = p.Wait.MeanUtilisation
		}
		cells := []document.Cell{cell.Text("Group", g.Name), cell.Text("Speed", own.speed())}
		if today := g.Today; today != nil {
			now := today.Utilisation * g.Demand.PeakRate / g.Need.Rate
			cells = append(cells, cell.Text("Today", fmt.Sprintf("%d at %s", today.Consumers, own.utilisation(now))))
		}
		table.Add(append(cells,
			cell.Count("Consumers", p.Consumers), cell.Count("Threads each", p.Threads).If(hasThreads),
			cell.Utilisation(loadColumn, load, own.limit()).Judged(document.ToneOf(load, own.limit())),
			cell.Text(exceeds, own.targetRate()),
		)...)
	}
}

// speed is what the user has said, or what was measured, of one group.
func (v planView) speed() string {
	if d := v.Demand; d.PerThread && d.By != placement.Bytes {
		return units.FormatSeconds(1/d.ConsumerRate) + " a record"
	}
	return v.rate(v.Demand.ConsumerRate)
}

func (v planView) targetRate() string {
	if l, _ := v.Limits.Find(metrics.RateGrows); l.Target != nil {
		return v.rate(units.Round(*l.Target, reports.LimitDigits))
	}
	return "-"
}

// conditions are the instructions for the other groups beyond their size.
func (s several) conditions() (list []string) {
	if !s.best.Feasible {
		return nil
	}
	for _, g := range s.others() {
		if g.Plan.Poll != nil && g.Plan.Remedy() != plan.ShareGroup {
			list = append(list, fmt.Sprintf("The group %s needs the poll settings in the steps, or Kafka can evict its consumers.", g.Name))
		}
	}
	return list
}

// addSchedules adds the schedules of the other groups.
func (s several) addSchedules(d *document.Document) {
	for _, g := range s.others() {
		if g.Plan != nil && s.best.Feasible {
			schedule{s.ofGroup(g)}.add(d)
		}
	}
}

// firstLasts is like that of a schedule, for the group that must grow first.
func (s several) firstLasts() string {
	var first *plan.GroupPlan
	for _, g := range s.ConsumerGroups {
		if p := g.Plan; p.ConsumersToday > 0 && len(p.Schedule) > 1 && (first == nil || p.Schedule[1].Rate < first.Plan.Schedule[1].Rate) {
			first = g
		}
	}
	if first == nil {
		return ""
	}
	next := first.Plan.Schedule[1]
	return fmt.Sprintf("From %s, run %s in group %s, and then follow the schedules.", schedule(s).date(next.Rate), groupAt(next), first.Name)
}
