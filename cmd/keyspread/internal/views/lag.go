package views

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

// A LagReport is the result of the lag command.
type LagReport struct {
	Schema string `json:"schema"`
	Groups
	Verbose bool `json:"-"`
	// Cluster is the URL of the brokers, and Flags those that connect to them, each after a space. Saved tables have
	// neither.
	Cluster, Flags string `json:"-"`
}

// Lag gives the facts and the causes for each group, the worst first. It has a check for each group.
func Lag(r *LagReport) *reports.Document {
	r.Schema = layout.Schema("lag")
	var checks []reports.Check
	for _, g := range r.All {
		check := reports.Check{Subject: g.Name, Rule: layout.LagRule, Status: reports.Passed, Message: g.brief()}
		if g.Status != lag.KeepsUp {
			check.Status = reports.Failed
		}
		checks = append(checks, check)
	}
	d := r.fit(func(d *reports.Document) {
		d.Summary = r.All[0].summary()
		d.Next = r.next()
	})
	d.Title, d.Result, d.Rows, d.Checks = words.Join(" on ", "Consumer lag", r.Cluster), r, r.csv().Each, checks
	return d
}

// FirstFigures shows what one sample of each group says, while the watch goes on.
func FirstFigures(groups Groups) *reports.Document {
	const rows = 3 // The answer follows on the same screen.
	worst := groups.All[0]
	d := &reports.Document{Summary: []string{fmt.Sprintf("Right now, group %s lags by %s.", worst.Name, worst.backlog())}}
	d.Tables = []*reports.Table{worst.memberTable(rows)}
	if len(groups.All) > 1 {
		d.Tables = []*reports.Table{groups.groupTable(rows)}
	}
	return d
}

// fit returns the document with as many rows as fit on one screen. The summary comes from the given function.
func (r *LagReport) fit(summarise func(*reports.Document)) (d *reports.Document) {
	const fewest = 2 // One row has nothing to be compared with.
	worst := r.All[0]
	for rows := layout.ScreenLines; rows >= fewest; rows-- {
		d = &reports.Document{Basis: worst.basis()}
		summarise(d)
		if r.Verbose {
			r.addAllFacts(d)
			return d
		}
		d.Tables = []*reports.Table{worst.memberTable(rows)}
		// The other groups matter more than this group's partitions, which the causes name anyway.
		if len(r.All) > 1 {
			d.Tables = append(d.Tables, r.groupTable(rows))
		} else if worst.Status != lag.KeepsUp || len(worst.Members) == 0 {
			d.Tables = append(d.Tables, worst.partitionTable(max(fewest, min(rows/2, 5))))
		}
		// While a member's lag is explained anyway, the order in which it takes its partitions is a detail.
		if len(worst.Causes) == 0 {
			d.Notes = words.NonEmpty([]string{worst.waitingNote()})
		}
		if layout.LineCount(d) <= layout.ScreenLines {
			break
		}
	}
	return d
}

// addAllFacts adds every member and partition of every group.
func (r *LagReport) addAllFacts(d *reports.Document) {
	if len(r.All) > 1 {
		d.Tables = append(d.Tables, r.groupTable(len(r.All)))
	}
	for i, g := range r.All {
		members, partitions := g.memberTable(len(g.Members)), g.partitionTable(len(g.Partitions))
		members.Title, partitions.Title = "Members of "+g.Name, "Partitions of "+g.Name
		d.Tables = append(d.Tables, members, partitions)
		if i > 0 && g.Status != lag.KeepsUp {
			d.Notes = append(d.Notes, g.verdict())
		}
		d.Notes = words.NonEmpty(append(d.Notes, g.waitingNote()))
	}
}

// next says what to run next. Only a lack of capacity calls for a plan.
func (r *LagReport) next() string {
	worst := r.All[0]
	var flags words.Clauses
	flags.Add(len(r.All) > 1, "--group NAME for another group")
	flags.Add(!r.Verbose, "--verbose for every member and partition")
	switch {
	case worst.ConsumerRate > 0 && r.Cluster != "" && !slices.ContainsFunc(worst.Causes, isFault):
		return fmt.Sprintf("Next: keyspread plan %s/%s%s", r.Cluster, worst.ConsumerTopic, r.Flags)
	case flags == nil:
		return ""
	}
	return "Next: add " + flags.Either() + "."
}

func isFault(c lag.Cause) bool { return c.Kind.IsFault() }

// basis says what the figures come from.
func (g *Group) basis() string {
	period := units.FormatSeconds(g.WatchedSeconds)
	switch {
	case g.Share:
		return "Measured by the broker, which reports only the lag of a share group."
	case g.Samples == 1:
		return "Measured once, from the committed offsets."
	case g.NoOffsets:
		return "Measured from two tables, which have the lag but no offsets."
	case !g.Saved:
		return fmt.Sprintf("Measured for %s, from the committed offsets. Age is how long the oldest record has waited.", period)
	case g.WatchedSeconds == 0:
		return "Measured from two tables. For rates and times, add --interval with the time between them."
	}
	return fmt.Sprintf("Measured from two tables, %s apart. Age is the lag divided by the arrival rate.", period)
}

func (g *Group) waitingNote() string {
	waiting := slices.DeleteFunc(slices.Clone(g.Partitions), func(p *lag.Partition) bool { return !p.Waiting })
	if len(waiting) == 0 {
		return ""
	}
	return fmt.Sprintf("Waiting while their members work on others: %s. If one never moves, it is stuck.",
		partitionNames(waiting))
}

// factCells returns the columns that the source of a group can fill.
func (g *Group) factCells(f lag.Facts) []reports.Cell {
	cells := []reports.Cell{cell.Count("lag", f.Lag)}
	if g.LagSeconds > 0 {
		cells = append(cells, cell.Seconds("age", units.Round(f.LagSeconds, 2)).If(f.LagSeconds > 0))
	}
	switch {
	case g.Samples == 1:
		return cells
	case g.NoOffsets:
		return append(cells, cell.Count("change", f.Growth))
	case g.WatchedSeconds == 0:
		cells = append(cells, cell.Count("change", f.Growth), cell.Ratio("arrived/processed", f.Ratio).If(f.Ratio > 0))
	default:
		cells = append(cells, cell.Rate("receives", units.Round(f.ArrivalRate, 3)),
			cell.Rate("processes", units.Round(f.Rate, 3)).If(f.Rate > 0 || f.Trend != lag.Unclear))
	}
	trend := string(f.Trend)
	if f.GoneSeconds > 0 {
		trend = "gone in " + roughTime(f.GoneSeconds)
	}
	return append(cells, cell.Text("trend", trend))
}

// withRest says how many rows a table leaves out.
func withRest(t *reports.Table, noun string, shown, all int) *reports.Table {
	if shown < all {
		t.Title = fmt.Sprintf("The worst %d of %s", shown, units.Plural(all, noun))
	}
	return t
}

func (g *Group) memberTable(rows int) *reports.Table {
	t := new(reports.Table)
	for _, m := range layout.First(g.Members, rows) {
		t.Add(slices.Concat(
			[]reports.Cell{cell.Text("member", shortID(m.ID)), cell.Count("partitions", len(m.Partitions))}, g.factCells(m.Facts))...)
	}
	return withRest(t, "member", rows, len(g.Members))
}

func (g *Group) partitionTable(rows int) *reports.Table {
	t := new(reports.Table)
	for _, p := range layout.First(g.Partitions, rows) {
		facts := p.Facts
		behind := func(m *lag.Member) bool { return m.ID == p.Member && m.Trend == lag.Grows }
		if p.Waiting {
			facts.Trend = "waiting"
		} else if p.Trend == lag.Shrinks && slices.ContainsFunc(g.Members, behind) { // The relief will not last.
			facts.Trend = "being read"
		}
		cells := g.factCells(facts)
		cells[0] = cells[0].If(!p.LagIsUnknown)
		t.Add(slices.Concat([]reports.Cell{
			cell.Text("partition", partitionName(p)), cell.Count("offset", p.Offset).If(p.Offset >= 0 && !g.NoOffsets),
		}, cells)...)
	}
	return withRest(t, "partition", rows, len(g.Partitions))
}

// groupTable has at most so many rows. Unless that is enough for all groups, few of the rows go to inactive ones, of
// which an old cluster has dozens.
func (groups Groups) groupTable(rows int) *reports.Table {
	const fewInactive = 3
	t := new(reports.Table)
	shown, inactive := 0, 0
	for _, g := range groups.All {
		if g.Inactive {
			inactive++
		}
		if shown == rows || g.Inactive && inactive > fewInactive && rows < len(groups.All) {
			continue
		}
		shown++
		var kinds []lag.Kind
		for _, c := range g.Causes {
			kinds = append(kinds, c.Kind)
		}
		t.Add(cell.Text("group", g.Name), cell.Count("members", len(g.Members)).If(!g.Share), cell.Count("lag", g.Lag).If(g.Lag > 0 || !g.LagIsPartial),
			cell.Seconds("age", units.Round(g.LagSeconds, 2)).If(g.LagSeconds > 0), cell.Text("status", g.Status),
			cell.Text("cause", words.List(kinds, 1)))
	}
	if withRest(t, "group", shown, len(groups.All)); t.Title != "" && inactive > fewInactive {
		t.Title += fmt.Sprintf(", of which %d have no members", inactive)
	}
	return t
}

// csv has one row for each partition of each group.
func (groups Groups) csv() *reports.Table {
	t := new(reports.Table)
	for _, g := range groups.All {
		timed := g.WatchedSeconds > 0 && !g.NoOffsets
		for _, p := range g.Partitions {
			t.Add(cell.Text("group", g.Name), cell.Text("status", g.Status), cell.Text("topic", p.Topic), cell.Count("partition", p.Partition),
				cell.Text("member", p.Member.Reveal()), cell.Count("offset", p.Offset).If(p.Offset >= 0 && !g.NoOffsets),
				cell.Count("lag", p.Lag).If(!p.LagIsUnknown), cell.Seconds("lagSeconds", p.LagSeconds).If(p.LagSeconds > 0),
				cell.Count("growth", p.Growth).If(g.Samples > 1), cell.Rate("arrivalRate", p.ArrivalRate).If(timed),
				cell.Rate("rate", p.Rate).If(timed), cell.Text("trend", p.Trend))
		}
	}
	return t
}

// uuidTail matches what a member ID does not need in order to be told from the others.
var uuidTail = regexp.MustCompile(`(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

// shortID keeps the end of a long ID, because the members of a group share the start. The rest of a row needs 64 columns.
func shortID(id partition.Name) string {
	const width = 34
	text := []rune(uuidTail.ReplaceAllString(id.Reveal(), ""))
	if len(text) > width {
		return "…" + string(text[len(text)-width+1:])
	}
	return string(text)
}

func memberName(m *lag.Member) string {
	name := uuidTail.ReplaceAllString(m.ID.Reveal(), "")
	if host := m.Host.Reveal(); host != "" {
		return fmt.Sprintf("%s (%s)", name, host)
	}
	return name
}

// partitionName spells a partition as Kafka's logs do.
func partitionName(p *lag.Partition) string {
	return words.Join("-", p.Topic, fmt.Sprint(p.Partition))
}

func partitionNames(partitions []*lag.Partition) string {
	var names []string
	for _, p := range partitions {
		names = append(names, partitionName(p))
	}
	return words.List(names, 3)
}

func roughRate(perSecond float64) string { return units.FormatRate(units.Round(perSecond, 3)) }

func roughTime(seconds float64) string { return units.FormatSeconds(units.Round(seconds, 2)) }
