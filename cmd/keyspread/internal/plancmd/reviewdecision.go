package plancmd

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// A decision opens a review, for a reader who knows neither Kafka nor the flags of this command.
type decision struct{ planView }

func (v decision) decide() *document.Decision {
	d := &document.Decision{Action: words.Paragraph(answer(v).sentences()...)}
	d.Status, d.Problem = v.status()
	w := warnings(v)
	var cautions []string
	for _, f := range slices.Concat(w.ofPlan(), w.doubts()) {
		cautions = append(cautions, f.Text)
	}
	if v.AssumedKeys {
		cautions = append(cautions, "This assumes that no key is hot.")
	}
	d.Caution = words.Paragraph(append(cautions, v.findings()...)...)
	return d
}

// findings gives the warnings that decide the answer, and the first of the others. The sections have them all.
func (v decision) findings() (texts []string) {
	stated := []finding.Code{finding.SharedKeys, finding.PollTooSlow, finding.AddsPartitions, finding.PlanMovesKeys}
	decisive := []finding.Code{finding.SharedLimit, finding.SuspectKey, finding.AboveLimit, lag.ParallelPartitions, lag.SlowerThanStated}
	others := 0
	for _, f := range without(v.Findings, stated) {
		if slices.Contains(decisive, f.Code) {
			texts = append(texts, words.Risk(f))
		} else if f.Severity == finding.Warning && others == 0 {
			texts = append(texts, words.Risk(f))
			others++
		}
	}
	return texts
}

// status judges today's topic or, if there is none, the plan. One switch selects the status and its reason, so that
// they cannot disagree.
func (v decision) status() (document.Tone, string) {
	p := v.Evidence.Hashing
	if v.Today == nil && v.best.Feasible {
		p = v.best
	}
	load, backlog := v.peakLoad(p), groups(v).backlogs()
	atRisk := func(reasons ...string) (document.Tone, string) {
		return document.AtRisk, words.Paragraph(append([]string{backlog, load}, reasons...)...)
	}
	// An overload that only growth brings has not happened yet.
	overload := func(utilisation float64) document.Tone {
		return document.ToneOf(utilisation/max(1, v.Need.Rate/v.Demand.PeakRate), 0)
	}
	switch {
	case v.writesDecide(p):
		return overload(written(p)), words.Paragraph(load, fmt.Sprintf("One partition gets %s of the %s that it accepts.",
			units.FormatUtilisation(written(p), v.Demand.Utilisation), v.partitionRate()))
	case v.Find(p.Choice).LetsBurstsWait() && backlog == "":
		return document.Fine, words.Paragraph(load, "That is only in bursts, which drain within the latency target.")
	case v.toneOf(p) == document.Overloaded:
		return overload(p.Utilisation), words.Paragraph(backlog, load, "So records pile up.", v.whyBusy(p))
	case v.toneOf(p) == document.AtRisk:
		return atRisk(fmt.Sprintf("That is above %s.", v.target()), v.whyBusy(p))
	case recoversTooSlowly(v.Find(p.Choice)):
		return atRisk("But the consumers would not clear a backlog in time.")
	case backlog != "":
		return atRisk()
	case v.Today != nil && p.Poll != nil && p.Remedy() != plan.ShareGroup:
		return atRisk("But records take so long that, with its default settings, Kafka can evict consumers.")
	case v.Find(p.Choice).Obstacle == plan.TooSlow:
		return atRisk(fmt.Sprintf("But the p99 latency is not safely below %s.", units.FormatSeconds(v.Demand.LatencyP99Seconds)))
	case finding.Has(v.Findings, finding.HotKeysChange):
		return atRisk("But the hot keys change, and the next one could overload a consumer.")
	case p.Risk > highRisk || v.best.Feasible && v.best.Choice != plan.Quota && p.Costs.Risk > 0 && v.best.Cost < p.Cost:
		return atRisk(warnings(v).chanceOf(p))
	case v.LatencyUnconfirmed && v.best.Feasible:
		return atRisk("But bursts could miss the latency target.")
	case v.Today == nil && !v.best.Feasible:
		return atRisk("But no plan meets all requirements.")
	}
	return document.Fine, words.Paragraph(load, fmt.Sprintf("That is within %s.", v.target()))
}

func (v decision) peakLoad(p *plan.Proposal) string {
	rate, load := v.rate(v.Need.Rate), v.utilisation(p.Utilisation)
	switch {
	case v.Today == nil:
		return fmt.Sprintf("This is a new topic. With %s %s, the busiest consumer would get %s of the work that it can do.", rate, v.when(), load)
	case v.hasHorizon():
		return fmt.Sprintf("The peak will be %s %s. Without a change, the busiest consumer will then get %s of the work that it can do.",
			rate, v.horizon(), load)
	}
	return fmt.Sprintf("At the peak of %s, today's busiest consumer gets %s of the work that it can do.", rate, load)
}

// whyBusy names a key only if that key alone is above the target.
func (v decision) whyBusy(p *plan.Proposal) string {
	throughput := v.Demand.ConsumerRate
	mean := v.Need.Rate / throughput / float64(p.Consumers*p.Threads)
	keys := v.Evidence.Keys
	if v.Oversized != nil {
		keys = []plan.HotKey{v.Oversized.HotKey}
	}
	var causes []string
	if mean > v.limit() {
		causes = append(causes, fmt.Sprintf("Even with equal shares, each would get %s.", v.utilisation(mean)))
	}
	if len(keys) > 0 && keys[0].Rate/throughput > v.limit() && p.KeepsOrder {
		causes = append(causes, fmt.Sprintf("One hot key%s alone needs %s of a %s.",
			aside(keys[0]), v.utilisation(keys[0].Rate/throughput), v.worker()))
	}
	return cmp.Or(words.Paragraph(causes...),
		fmt.Sprintf("The work is uneven: the average consumer gets only %s.", v.utilisation(mean)))
}

// alternative returns the plan that is nearest to being allowed if the first is infeasible. It may be nil.
func (v decision) alternative() *plan.Proposal {
	if v.best.Feasible {
		return nil
	}
	if v.Binding != nil {
		return v.Binding.Plan
	}
	return cmp.Or(v.cheapest(func(p *plan.Proposal) bool { return p.Feasible }), v.reorderingWayOut())
}

// proposed returns the plan or, without one, the alternative. That may be nil.
func (v decision) proposed() *plan.Proposal {
	if v.best.Feasible {
		return v.best
	}
	return v.alternative()
}
