package plancmd

import (
	"cmp"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/balance"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// A PlanScreen is a plan as the terminal shows it.
type PlanScreen struct {
	*File
	// Each of these adds to the one screen.
	WithSteps, WithBrokers, Verbose bool
	SavedIn                         string // the file that the command has written; may be empty
}

// summarisedCodes are the findings that the decision states in its own words. Keys that several tenants share matter
// only to a per-tenant plan, which they block.
var summarisedCodes = []finding.Code{
	finding.SuspectKey, finding.PollTooSlow, finding.AboveLimit, finding.AddsPartitions, finding.PlanMovesKeys,
	finding.SharedKeys, finding.SharedLimit,
}

// Screen shows the decision, the remedies, the warnings and what to run next. By default they
// fit on one screen. It has a failed check if the first plan is not feasible.
func Screen(s *PlanScreen) *document.Document {
	v := s.view()
	shown := s.allParts()
	if !s.Verbose {
		shown = s.fit(shown, layout.ScreenLines)
	}
	d := s.document(shown)
	if s.WithSteps {
		d.Procedure = v.procedure()
	}
	if s.WithSteps && !s.Verbose && v.best.Feasible {
		v.addRouting(d, false)
	}
	if b := v.Brokers; s.Verbose || s.WithBrokers && b != nil && b.Assumed < b.Partitions {
		balance.AddBrokers(d, v.Brokers)
	}
	return d
}

// screenParts are the parts of a screen that can be shortened.
type screenParts struct {
	facts      []document.Fact
	plans      []*plan.Proposal
	notes      []string
	warnings   int // the most to show
	briefBasis bool
}

func (s *PlanScreen) allParts() screenParts {
	v := s.view()
	all := screenParts{plans: v.sized(), notes: v.remarks(v.sized(), v.tenantVerdicts()), warnings: len(v.Findings)}
	if !finding.Blocked(v.Findings) {
		all.facts = v.facts()
	}
	return all
}

// fit leaves out the least important parts, until the screen has at most so many lines. The first lines and the table always stay.
func (s *PlanScreen) fit(parts screenParts, lines int) screenParts {
	v := s.view()
	parts.warnings = layout.ScreenWarnings
	parts.plans = slices.DeleteFunc(parts.plans, v.nobodyWouldChoose)
	parts.notes = v.remarks(parts.plans, v.tenantNews())
	dropRow := func(feasible bool) bool {
		others := slices.DeleteFunc(slices.Clone(parts.plans), func(p *plan.Proposal) bool {
			return p.Feasible != feasible || v.alwaysShows(p)
		})
		if len(others) == 0 {
			return false
		}
		costliest := slices.MaxFunc(others, func(a, b *plan.Proposal) int { return cmp.Compare(a.Cost, b.Cost) })
		parts.plans = slices.DeleteFunc(parts.plans, func(p *plan.Proposal) bool { return p == costliest })
		return true
	}
	for layout.LineCount(s.document(parts)) > lines {
		switch {
		case !parts.briefBasis:
			parts.briefBasis = true
		case len(parts.notes) > 1:
			parts.notes = parts.notes[:len(parts.notes)-1]
		case !v.best.Feasible && parts.warnings > 1: // The rows of a refusal are the ways out that its first lines name.
			parts.warnings--
		case !v.best.Feasible && len(parts.notes) > 0:
			parts.notes = nil
		case dropRow(false):
		case len(parts.notes) > 0:
			parts.notes = nil
		case parts.warnings > 1:
			parts.warnings--
		case dropRow(true):
		case parts.dropFact(minorFacts):
		case parts.warnings > 0: // The last line still counts it.
			parts.warnings--
		case parts.dropFact(consequences):
		default:
			return parts
		}
	}
	return parts
}

// These are the starts of the labels of the facts, in the order in which a full screen leaves them to --verbose.
var (
	// minorFacts explain the plan, or repeat a part of the table or of the steps.
	minorFacts = []string{
		"Brokers", "Why", "Without steps", "Salts", "Largest key", "Threads", "Today", "At the horizon", "At the peak", "Room to grow",
	}
	// consequences can make a reader reject the plan, so they outlast the warnings.
	consequences = []string{"Peak rate", "Other keys", "Risk", "Joins", "Other groups", "Their limits", "The switch", "Quotas", "Order"}
)

// dropFact removes the fact of the first label that has one, and reports whether there was any.
func (parts *screenParts) dropFact(labels []string) bool {
	for _, label := range labels {
		i := slices.IndexFunc(parts.facts, func(f document.Fact) bool { return strings.HasPrefix(f.Label, label) })
		if i >= 0 {
			parts.facts = slices.Delete(parts.facts, i, i+1)
			return true
		}
	}
	return false
}

// alwaysShows reports whether a plan keeps its row even on a full screen.
func (v planView) alwaysShows(p *plan.Proposal) bool {
	return p.Choice == plan.Today || p.Choice == v.best.Choice || p == v.bestWithHashing()
}

// bestWithHashing returns the best feasible plan with plain hashing, or nil. Today's setup counts only if it is within the
// limit or recommended, because a reader would otherwise not see what plain hashing takes.
func (v planView) bestWithHashing() *plan.Proposal {
	hashes := func(p *plan.Proposal) bool { return p.Feasible && p.Remedy() == "" && p.Choice != plan.Quota }
	if hashes(v.best) && v.Demand.Choice == "" {
		return v.best
	}
	return v.cheapest(func(p *plan.Proposal) bool {
		return hashes(p) && (p.Choice != plan.Today || v.worstTone(p) == document.Fine)
	})
}

// nobodyWouldChoose reports whether a plan fails, or costs more than the recommendation for no real advantage.
func (v planView) nobodyWouldChoose(p *plan.Proposal) bool {
	best := v.best
	switch {
	case v.alwaysShows(p):
		return false
	case best.Choice == plan.Quota:
		return p.Choice != v.WithoutQuotas
	case p.Obstacle == plan.TooSlow: // A reader who needs no order would ask why the records still have a key.
		return p.Choice != plan.NoKey || !v.Demand.Unordered
	case p.Obstacle == plan.Contradicted:
		return true
	case !best.Feasible || p.Cost < best.Cost:
		return false
	}
	const noticeable = 0.01 // The table rounds utilisations to this.
	gains := v.worstTone(best) != document.Fine && !best.LetsBurstsWait() && p.Headroom.Rate > best.Headroom.Rate*(1+noticeable) ||
		p.Risk <= best.Risk-notableRisk
	// Nobody changes the producers or the count to save a few consumers.
	saves := p.Consumers < best.Consumers && (p.Choice == plan.Threads || 2*p.Consumers <= best.Consumers)
	avoids := best.Remedy() != "" || p.Threads < best.Threads || v.grows(best) && !v.grows(p)
	return !p.Feasible || !(gains || saves || avoids)
}

const threadsMeaning = "N × T means N consumers with T threads each. Threads assume a handler that mostly waits."

// asides are the remarks that a review has too.
func (v planView) asides() []string {
	return words.NonEmpty([]string{v.fleetLimit(), v.springGroup(), v.otherSpeeds(), v.batches()})
}

// remarks are the sentences below the table, the most important first.
func (v planView) remarks(rows []*plan.Proposal, aboutTenants []string) []string {
	var threads string
	if slices.ContainsFunc(rows, func(p *plan.Proposal) bool { return p.Threads > 1 }) {
		threads = threadsMeaning
	}
	var live document.Document
	v.addEvidence(&live)
	return words.NonEmpty(slices.Concat(v.asides(), live.Notes,
		[]string{v.oversizedWait(), threads}, aboutTenants))
}

func (s *PlanScreen) document(parts screenParts) *document.Document {
	v := s.view()
	d := &document.Document{Basis: v.basis(parts.briefBasis)}
	v.addCheck(d)
	findings := words.Findings(remedy.All, v.Findings)
	if finding.Blocked(v.Findings) {
		findings = append(v.causes(), findings...)
	} else {
		d.Summary = words.NonEmpty(v.decisionLines())
		d.Facts = parts.facts
		d.Tables = []*document.Table{v.remedyTable(parts.plans)}
		d.Notes = append(legend(parts.plans), parts.notes...)
		d.Steps = v.planAgain()
		if s.Verbose {
			v.addDetails(d)
		} else {
			omitted := slices.Clone(summarisedCodes)
			if !v.best.Feasible { // The basis says that the counts are durations, and the ways out need the room.
				omitted = append(omitted, finding.CountedDurations)
			}
			findings = words.Findings(remedy.All, without(v.Findings, omitted))
		}
	}
	warnings := 0
	for _, f := range findings {
		// A peak or keys that were not read can change the whole plan, so they are never left out.
		optional := f.Severity == finding.Warning && f.Code != scan.UnreadPeak && !f.Leads
		if optional {
			warnings++
		}
		if !optional || warnings <= parts.warnings || s.Verbose {
			d.Findings = append(d.Findings, f)
		}
	}
	d.Next = s.next(warnings - parts.warnings)
	return d
}

// next says what to run next, in one line.
func (s *PlanScreen) next(hiddenWarnings int) string {
	v := s.view()
	var flags words.Clauses
	flags.Add(!s.WithSteps && v.hasSteps(), "--steps for the steps")
	flags.Add(s.SavedIn == "" && !finding.Blocked(v.Findings), "-o review.html for a review")
	flags.Add(!s.Verbose && hiddenWarnings <= 0, "--verbose for details")
	flags.Add(!s.Verbose && hiddenWarnings > 0, "--verbose for %s", units.Plural(hiddenWarnings, "more warning"))
	var saved, add string
	if s.SavedIn != "" {
		saved = "Wrote " + s.SavedIn + "."
	}
	if flags != nil {
		add = "Next: add " + flags.Either() + "."
	}
	return words.Join(" ", saved, add)
}

// remedyTable has a row for each of the plans.
func (v planView) remedyTable(plans []*plan.Proposal) *document.Table {
	t := v.remedyRows(plans, v.Today != nil, remedyCell) // An existing topic needs room for the traffic moved.
	// A table that is too wide would be printed in two parts, with the verdicts apart from their figures.
	const headerLines = 2
	splits := func() bool {
		return layout.LineCount(&document.Document{Tables: []*document.Table{t}}) > len(plans)+headerLines
	}
	if splits() {
		t = v.remedyRows(plans, true, remedyCell)
	}
	if splits() {
		t = v.remedyRows(plans, true, choiceCell)
	}
	return t
}

func (v planView) remedyRows(plans []*plan.Proposal, narrow bool, name func(*plan.Proposal) document.Cell) *document.Table {
	t := new(document.Table)
	load := "utilisation"
	if v.Need.Rate > v.Demand.PeakRate { // The instruction is for today.
		load = "at horizon"
	}
	for _, p := range plans {
		verdict := v.verdict(p)
		if p.Obstacle == plan.BreaksOrder {
			verdict = "needs " + orderFlag(p.Choice)
		}
		size := topicAndGroup(p.Partitions, p, narrow)
		t.Add(slices.Concat(document.Row{name(p)}, size, document.Row{
			cell.Utilisation(load, p.Utilisation, v.limit()), riskCell(p), latencyCell("p99", p),
			layout.SplitCell(p.SplitShare, p.SplitsAnyKey), cell.Share("traffic moved", p.RecordsMovedShare),
			cell.Text("verdict", verdict),
		})...)
	}
	return t
}

// addDetails adds what only verbose output has.
func (v planView) addDetails(d *document.Document) {
	d.Tables = append(d.Tables, v.costTable())
	more := d.Table("")
	for _, p := range v.sized() {
		more.Add(
			cell.Text("remedy", p.Choice), cell.Ratio("imbalance", p.Imbalance), cell.Rate("throughput", p.Throughput),
			cell.Share("reordered", p.ReorderedShare),
			cell.Share("keys moved", p.KeysMovedShare), layout.OvertakenCell(p.OvertakenRecords), layout.AtRiskCell(p.AtRisk),
			layout.RecoveryCell(p.Switch), v.backtestCell(p),
		)
	}
	if g := v.Planned(); g != nil {
		d.Tables = append(d.Tables, g.MemberTable(len(g.Members)))
	}
	d.Explain("%s", v.riskMeaning())
	if v.best.Backtest != nil {
		d.Explain("%s", backtestMeaning)
	}
	if v.best.Feasible {
		d.Explain("%s", v.reserves())
	}
	v.addAssumptions(d)
	v.addRouting(d, true)
	v.addCalculation(d)
}

const backtestMeaning = "The back-test sizes a remedy on the first half of the input, and gives its utilisation in " +
	"the second."
