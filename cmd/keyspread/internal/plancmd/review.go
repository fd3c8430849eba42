package plancmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/balance"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
)

// A ReviewPage is a plan with its evidence, and with what only the command knows.
type ReviewPage struct {
	*File
	Records int64 // of the input; 0 without one
	Keys    int
	Command string // reproduces the review
	Version string
}

// Review presents a plan to the people who approve it: the problem, the recommendation, the loads, the options, the evidence,
// the assumptions and the steps. It has a failed check if no plan is feasible.
func Review(page *ReviewPage) *document.Document {
	v := review{page.view(), page}
	v.forReview = true
	d := v.opening()
	if d.Decision != nil {
		d.Sections = []*document.Document{
			optionTable{v.planView}.section(), v.factSection(), v.evidenceSection(), tenants{v.planView}.section(),
			v.assumptionSection(), v.stepSection(),
		}
	}
	d.Sections = slices.DeleteFunc(d.Sections, func(s *document.Document) bool { return s == nil })
	return d
}

// ShortReview is like [Screen] for a pull request. It adds at most three charts, the steps, and the command that reproduces it.
func ShortReview(page *ReviewPage) *document.Document {
	v := review{page.view(), page}
	d := v.screen()
	d.Title = v.title()
	if finding.Blocked(v.Findings) {
		return d
	}
	d.Charts = charts{v.planView}.few()
	v.forReview = true
	if s := v.stepSection(); s != nil {
		d.Sections = append(d.Sections, &document.Document{Title: s.Title, Procedure: s.Procedure, Collapsed: true})
	}
	d.Sections = append(d.Sections, &document.Document{Title: "How to reproduce this", Command: page.Command, Basis: v.madeWith(), Collapsed: true})
	return d
}

// A review has the sections of the page, apart from those with a type of their own.
type review struct {
	planView
	page *ReviewPage
}

// migrationCodes are the findings of a plan that belong next to the steps that address them.
var migrationCodes = []finding.Code{finding.AddsPartitions, finding.PlanMovesKeys}

func without(findings []finding.Finding, codes []finding.Code) []finding.Finding {
	return slices.DeleteFunc(slices.Clone(findings), func(f finding.Finding) bool {
		return slices.Contains(codes, f.Code)
	})
}

func (v review) title() string {
	topic := v.Topic
	switch {
	case topic != words.UnnamedTopic:
	case v.Demand.Partitions == 0:
		topic = "a new topic"
	default:
		topic = "a topic with " + units.Plural(v.Demand.Partitions, "partition")
	}
	return "Partitioning review: " + topic
}

// opening returns the first screen. With a blocker, it has no decision.
func (v review) opening() *document.Document {
	d := &document.Document{Title: v.title(), Basis: v.basis()}
	v.addCheck(d)
	if finding.Blocked(v.Findings) {
		d.Findings = append(words.Findings(remedy.All, v.Findings), groups{v.planView}.causes()...)
		v.addAssumptions(d)
		return d
	}
	d.Decision, d.Facts = decision{v.planView}.decide()
	// The first table shares the first screen with the decision, and d.Legend is its key.
	limits{v.planView}.add(d)
	several{v.planView}.add(d)
	scope := v.startScope()
	if v.groupName() != "" {
		scope.GroupName, scope.Group = "", groupByRow
	}
	addScope(scope, d.Tables...)
	schedule{v.planView}.add(d)
	several{v.planView}.addSchedules(d)
	d.Charts = charts{v.planView}.named(reports.Load)
	d.Basis = words.Paragraph("The figures are simulated.", d.Basis, "Producers write records to partitions, and consumers are the workers that "+
		"process them. Records with one key, such as a customer, share a partition and so stay in order. A hot key has much of the traffic. "+
		"The target leaves room for bursts and outages.")
	if v.HotKeyDecides {
		d.Basis = words.Paragraph(d.Basis, "A salted key is spread over several partitions, and an isolated key has one of its own. "+
			"With overflow, any key may leave its partition while that is too busy.")
	}
	return d
}

// factSection has the reasons for the answer, and what else follows from it.
func (v review) factSection() *document.Document {
	s := &document.Document{Title: "The answer in detail", Facts: slices.DeleteFunc(facts{v.planView}.list(), v.statesElsewhere)}
	if summary := (tenants{v.planView}).summary(); summary != "" {
		s.Facts = append(s.Facts, document.Fact{Label: "Tenants", Text: summary})
	}
	if s.Facts == nil {
		return nil
	}
	if p := v.best; p.Feasible && p.ConsumersToday > 0 {
		s.Basis = fmt.Sprintf("The plan's figures for today are for %s, and those %s are for %s.", groupOf(p.AtStart()), v.horizon(), groupOf(p))
	}
	return s
}

// statesElsewhere reports whether the decision, the table of options or the evidence has a fact. With growth, only the fact
// says when today's group reaches the target.
func (v review) statesElsewhere(f document.Fact) bool {
	switch f.Label {
	case "Measured", "Peak", decision{v.planView}.whyLabel():
		return true
	case "Today":
		return !v.hasHorizon()
	case "Latency":
		return !v.best.LetsBurstsWait()
	}
	return false
}

func (v review) evidenceSection() *document.Document {
	s := &document.Document{Title: "Evidence"}
	s.Charts = charts{v.planView}.named(evidenceCharts...)
	s.Findings = words.FindingsWithoutFlags(without(v.Findings, migrationCodes))
	s.Notes = groups{v.planView}.diagnosis()
	groups{v.planView}.addEvidence(s)
	measured := len(s.Tables)
	balance.AddBrokers(s, v.Brokers)
	addScope(reports.Scope{When: "as measured", Group: "as it runs now"}, s.Tables[:measured]...)
	addScope(v.scope("of any size"), s.Tables[measured:]...)
	if s.Charts == nil && s.Notes == nil {
		return nil
	}
	if v.Evidence.Keys.Hot > 0 {
		s.Basis = "The command keyspread plot also draws how many salts the hot keys need, and what happens if the largest key grows."
	}
	return s
}

func (v review) stepSection() *document.Document {
	r := rollout{v.planView}
	if !r.hasSteps() && r.planAgain() == nil {
		return nil
	}
	s := &document.Document{Title: "Steps", Procedure: r.procedure()}
	// A page shows only the findings that it has not shown yet.
	s.Findings = words.FindingsWithoutFlags(without(v.Findings, []finding.Code{finding.SharedKeys}))
	details{v.planView}.addRouting(s, len(v.best.HotKeys) <= 5)
	if v.best.Feasible {
		addScope(v.scope(groupOf(v.best)), s.Tables...)
		s.Notes = slices.Insert(s.Notes, 0, words.Paragraph("The steps lead to the start of the plan.", v.startScope().String()))
	}
	return s
}

func (v review) madeWith() string {
	return fmt.Sprintf("This command reproduces the review, with %s.", strings.TrimSpace("keyspread "+v.page.Version))
}

// assumptions lists what the user has stated, and then the defaults.
func (v review) assumptions() (list []document.Assumption) {
	add := func(change, format string, args ...any) {
		list = append(list, document.Assumption{Text: fmt.Sprintf(format, args...), Change: change})
	}
	switch {
	case v.AssumedKeys:
	case v.Generated != nil:
		add("another input", "the traffic is generated from %s, and not measured", v.Input)
	default:
		add("another input", "future traffic is like %s, which has %s and %s", cmp.Or(v.Input, "standard input"),
			words.RecordsRead(v.page.Records, v.Findings), words.KeysRead(v.page.Keys, v.Findings))
	}
	if v.hasHorizon() {
		add("--rate and --growth", "the topic gets %s at today's peak, and %s %s", v.rate(v.Demand.PeakRate), v.rate(v.Need.Rate), v.horizon())
	} else {
		add("--rate", "the topic gets %s at the peak", v.rate(v.Need.Rate))
	}
	if v.Demand.PerThread {
		add("--processing-time", "one thread processes %s", v.rate(v.Demand.ConsumerRate))
	} else {
		add("--consumer-rate", "one consumer processes %s", v.rate(v.Demand.ConsumerRate))
	}
	if n := v.threadsToday(); n > 1 {
		add("--threads", "each consumer already has %d threads, which keep each key in order", n)
	}
	if !slices.ContainsFunc(v.Assumptions, func(a finding.Assumption) bool { return a.Setting == finding.Client }) {
		add("--client", "the producers use %s", reports.Partitioner(v.Hashing.Client.Name))
	}
	list = append(list, words.Assumptions(v.Assumptions)...)
	add("", "lag and latency are those of Java clients, and brokers are never a bottleneck")
	return list
}

func (v review) assumptionSection() *document.Document {
	s := &document.Document{Title: "Assumptions", Command: v.page.Command, Basis: v.madeWith()}
	// As a table of the section, the list comes first, and is complete. A page would otherwise repeat it with the minor ones.
	all := document.Document{Method: document.Simulated, Assumptions: v.assumptions()}
	s.Tables = append(s.Tables, all.AssumptionTable(true))
	details{v.planView}.addCalculation(s)
	return s
}
