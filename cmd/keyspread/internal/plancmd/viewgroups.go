package plancmd

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/steps"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// This file words what was measured on live consumer groups, and what a plan makes of a measured throughput.

// Unplanned is the output of the plan command if no group has shown its capacity, or no record has a key.
type Unplanned struct {
	Topic  string `json:"topic"`
	Schema string `json:"schema"`
	steps.Groups
	Verbose bool         `json:"-"`
	Unkeyed *plan.Demand `json:"-"` // set if the throughput is known, but the keys are missing
}

// UnplannedView gives the diagnosis, and asks for what a plan needs. It has a failed check.
func UnplannedView(u *Unplanned) *document.Document {
	u.Schema = layout.Schema("lag")
	request := u.request()
	var diagnosed []*lag.Group
	for _, g := range u.All {
		diagnosed = append(diagnosed, g.Group)
	}
	d := lag.Screen(diagnosed, u.Verbose, func(d *document.Document) {
		worst := u.All[0]
		d.Summary = []string{worst.Verdict(), request}
		if len(worst.Causes) > 0 {
			d.Summary = []string{words.Join(" ", worst.Verdict(), worst.Remedy(worst.Causes[0])), request}
		}
	})
	d.Title, d.Result, d.Rows = "Consumer lag: "+u.Topic, u, lag.CSV(diagnosed).Each
	failWithoutPlan(d, u.Topic, request)
	return d
}

// request says what a plan needs.
func (u *Unplanned) request() string {
	g := u.Planned()
	if d := u.Unkeyed; d != nil {
		throughput := fmt.Sprintf("--consumer-rate %s/s", strconv.FormatFloat(d.ConsumerRate, 'f', -1, 64))
		if d.PerThread {
			throughput = fmt.Sprintf("--processing-time %.4gms", 1000/d.ConsumerRate)
		}
		var doubt string
		if d.LimitsCount() {
			throughput += fmt.Sprint(" --max-partitions ", d.Partitions)
			f := finding.Finding{
				Code: finding.SharedLimit, Value: d.ConsumerRate, Partitions: d.Partitions,
				Count: int64(d.Consumers), Total: int64(d.Partitions),
			}
			doubt = words.Sentence(remedy.All, f) + " If the consumers are simply too few, raise --max-partitions. "
		}
		return fmt.Sprintf("No record has a key. %sTo plan for even load, put the peak rate into: keyspread plan --topic %s "+
			"-p %d --consumers %d --rate %.0f/s %s", doubt, words.ShellQuote(u.Topic), d.Partitions,
			max(1, d.Consumers), cmp.Or(d.PeakRate, max(1, g.TopicRate(u.Topic))), throughput)
	}
	var reason, which string
	if g != nil && len(u.All) > 1 {
		which = fmt.Sprintf("The plan will be for group %s.", g.Name)
	}
	switch {
	case g == nil:
		reason = "Only share groups read the topic, and their throughput is not measured."
	case len(g.Topics()) > 1 && g.Status != lag.KeepsUp:
		reason = fmt.Sprintf("Group %s reads %s, and offsets do not show how its time is divided.", g.Name,
			words.List(g.Topics(), 3))
	case g.ConsumerRateAtLeast > 0:
		reason = fmt.Sprintf("A member of group %s can process at least %s, but that is only a lower bound.",
			g.Name, lag.FormatRate(g.ConsumerRateAtLeast))
	}
	return words.Join(" ", reason, "For a plan, give the throughput of one consumer with --consumer-rate, or the time for one "+
		"record with --processing-time.", which)
}

// diagnosis gives the verdict on the worst group, and on the one that the plan is for.
func (f *File) diagnosis() (lines []string) {
	for i, g := range f.Groups.All {
		switch {
		case i > 0 && !g.Planned || i == 0 && g.Status == lag.KeepsUp && !g.Planned:
		case g.Samples == 1 && len(g.Members) > 0: // The user has skipped the watch.
			lines = append(lines, g.Figures())
		case g.NeedsRepair():
			lines = append(lines, words.Join(" ", g.Verdict(), g.Remedy(g.Causes[0])))
		default:
			lines = append(lines, g.Verdict())
		}
	}
	return lines
}

// causes returns the first cause of each group as a warning, which remains when a blocker replaces the summary.
func (f *File) causes() (list []document.Finding) {
	for _, g := range f.Groups.All {
		if len(g.Causes) > 0 && g.Samples > 1 {
			list = append(list, document.Finding{Code: finding.Code(g.Causes[0].Kind), Text: g.Verdict()})
		}
	}
	return list
}

// backlogs says in one sentence how the planned group is behind, or is empty if that has no known cause.
func (f *File) backlogs() string {
	g := f.Groups.Planned()
	if g != nil && g.Status == lag.CatchingUp {
		return fmt.Sprintf("Group %s is %s behind, but is catching up (measured).", g.Name, units.Plural(g.Lag, "record"))
	}
	if g == nil || len(g.Causes) == 0 || g.Causes[0].Kind == lag.CannotTell {
		return ""
	}
	cause := lag.CauseNames[g.Causes[0].Kind]
	if g.Causes[0].Kind == lag.HotKey {
		cause = "the hot key " + words.Name(g.Causes[0].Key)
	}
	return fmt.Sprintf("Group %s is %s behind, because of %s (measured).", g.Name, units.Plural(g.Lag, "record"), cause)
}

// scope says which group a plan is for, and names every group that gets no consumer count. It is empty if there is no
// other group.
func scope(groups steps.Groups) string {
	var unsized []string
	for _, g := range groups.All {
		if !g.Planned && (g.Consumers == 0 || g.Readers == 0) {
			unsized = append(unsized, nameWithLag(g))
		}
	}
	var text words.Clauses
	if g := groups.Planned(); g != nil {
		text.Add(len(groups.All) > 1, "The plan is for group %s.", g.Name)
	} else {
		text.Add(unsized != nil, "The plan assumes a consumer group, but only share groups read the topic.")
	}
	text.Add(unsized != nil, "It does not size %s.", words.List(unsized, 8))
	return words.Join(" ", text...)
}

// nameWithLag is a phrase such as "share group jobs (lag 19,000)".
func nameWithLag(g *steps.Group) string {
	backlog := units.FormatCount(g.Lag)
	switch {
	case g.LagIsPartial && g.Lag == 0:
		backlog = "unknown"
	case g.LagIsPartial:
		backlog = "at least " + backlog
	}
	switch {
	case g.Share:
		return fmt.Sprintf("share group %s (lag %s)", g.Name, backlog)
	case g.Readers == 0:
		return fmt.Sprintf("group %s (no members, lag %s)", g.Name, backlog)
	}
	return fmt.Sprintf("group %s (lag %s)", g.Name, backlog)
}

// sizes gives each of the other groups its consumer count.
func (f *File) sizes() string {
	var others []string
	for _, g := range f.Groups.Others() {
		switch {
		case g.Consumers == 0:
		case g.ConsumerRate > 0:
			others = append(others, fmt.Sprintf("%s needs %d", g.Name, g.Consumers))
		default:
			others = append(others, fmt.Sprintf("%s keeps its %d (capacity unknown)", g.Name, g.Consumers))
		}
	}
	return words.List(others, 8)
}

// measurement says where the throughput of a plan comes from. It is empty if the user has stated it.
func (f *File) measurement() string {
	g := f.Groups.Planned()
	if !f.Measured || g == nil {
		return ""
	}
	return fmt.Sprintf("That throughput was measured for %s on group %s, while its lag grew.",
		units.FormatSeconds(g.WatchedSeconds), g.Name)
}

// addEvidence adds the members of the planned group, and says what the steps mean for stopped groups.
func (f *File) addEvidence(d *document.Document) {
	var stopped []string
	for _, g := range f.Groups.All {
		if g.Planned {
			members := g.MemberTable(len(g.Members))
			members.Verbose = true
			d.Tables = append(d.Tables, members)
			d.Notes = words.NonEmpty(append(d.Notes, g.WaitingNote()))
		} else if g.Readers == 0 && !g.Share {
			stopped = append(stopped, g.Name)
		}
	}
	if stopped != nil {
		d.Note("Any steps also apply to the groups without members, unless those are abandoned: %s.", words.List(stopped, 8))
	}
}

// sharedLimit says that the consumers may share a limit, if that decides the answer. It is usually empty.
func (v planView) sharedLimit() string {
	if f, found := finding.Find(v.Findings, finding.SharedLimit); found {
		return words.Risk(f)
	}
	return ""
}

// withheldAbove returns the count above which only a stated throughput would give a plan. It is usually 0.
func (v planView) withheldAbove() int {
	f, _ := finding.Find(v.Findings, finding.SharedLimit)
	return f.Partitions
}

// planAgain is the step that leads to the withheld partitions, or to other settings of the clients. It is usually nil.
func (v planView) planAgain() []document.Step {
	if v.clientsTooSlow() {
		text := "Set linger.ms=0 in the producers, and simulate that with the delay of your network:"
		return []document.Step{{Action: "plan-again", Text: text, Command: v.Site.QuickerClients}}
	}
	f, _ := finding.Find(v.Findings, finding.SharedLimit)
	if f.Partitions == 0 {
		return nil
	}
	text := words.SharedLimitCheck(f) + " If the consumers are simply too few, plan with their throughput"
	if v.Site.HasProperties {
		text += ", and add your -X properties"
	}
	return []document.Step{{Action: "plan-again", Text: text + ":", Command: v.Site.Stated}}
}

// moreConsumers says what a larger group gains on a measured throughput, unless the doubt itself is stated. For a refusal,
// that is a lower factor than today's group needs.
func (v planView) moreConsumers() string {
	p := v.Find(plan.Consumers)
	switch {
	case !v.Demand.LimitsCount():
	case v.best.Feasible && v.best.Consumers > v.Today.Consumers && v.sharedLimit() == "":
		return "More consumers help only if they share no limit, such as a database."
	case v.Demand.LatencyP99Seconds > 0: // The next factor is only for the limit.
	case !v.best.Feasible && v.Faster != nil && p.Utilisation > v.limit() && p.Utilisation < v.Today.Utilisation:
		return fmt.Sprintf("With %s, each must be %s faster.", steps.GroupOf(p), times(p.Utilisation/v.limit()))
	}
	return ""
}
