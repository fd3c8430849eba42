package plancmd

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// decision is for a reader who knows neither Kafka nor the flags of this command.
func (v planView) decision() *document.Decision {
	d := &document.Decision{Caution: words.Join(" ", v.sharedLimit(), v.doubts(), v.evenKeys(), v.firstWarning())}
	d.Status, d.Problem = v.status()
	d.Problem = words.Join(" ", d.Problem, scope(v.Groups))
	if v.best.Feasible {
		d.Action = words.Join(" ", v.instruction(), v.whoIsHeldBack(), v.priceOfQuotas(), v.whatStaysLate())
	} else {
		d.Action = words.Join(" ", v.noPlan(v.alternative()), v.isolationOffer(), v.moreConsumers())
	}
	return d
}

func (v planView) toneOf(p *plan.Proposal) document.Tone {
	return document.ToneOf(p.Utilisation, v.limit())
}

// writeTone judges the busiest partition against its write limit.
func (v planView) writeTone(p *plan.Proposal) document.Tone {
	return document.ToneOf(written(p), v.Demand.Utilisation)
}

// written returns the write utilisation, or 0 without that limit.
func written(p *plan.Proposal) float64 { return *cmp.Or(p.WriteUtilisation, new(0.0)) }

// writesDecide reports whether a partition is above its limit, and fuller than any consumer.
func (v planView) writesDecide(p *plan.Proposal) bool {
	return v.writeTone(p) != document.Fine && written(p) > p.Utilisation
}

// worstTone judges the consumers and the partitions together.
func (v planView) worstTone(p *plan.Proposal) document.Tone {
	if v.writesDecide(p) {
		return v.writeTone(p)
	}
	return v.toneOf(p)
}

// status judges today's topic or, if there is none, the plan. One switch selects the status and its sentence, so that
// they cannot disagree.
func (v planView) status() (document.Tone, string) {
	p := v.Evidence.Hashing
	if v.Today == nil && v.best.Feasible {
		p = v.best
	}
	load := v.peakLoad(p)
	growth := v.Need.Rate / v.Demand.PeakRate
	limit := units.FormatLimit(v.limit())
	// An overload that only growth brings has not happened yet.
	overload := func(utilisation float64) document.Tone { return document.ToneOf(utilisation/max(1, growth), 0) }

	switch {
	case v.writesDecide(p):
		return overload(written(p)), fmt.Sprintf("%s. One partition receives %s of the %s that it can take.",
			load, units.FormatUtilisation(written(p), v.Demand.Utilisation), v.partitionRate())
	case v.Find(p.Choice).LetsBurstsWait() && v.backlogs() == "":
		return document.Fine, load + ", but only in bursts, which drain within the latency target."
	case v.toneOf(p) == document.Overloaded:
		return overload(p.Utilisation), words.Join(" ", v.backlogs(), load+", so records pile up.", v.whyBusy(p))
	case v.toneOf(p) == document.AtRisk:
		return document.AtRisk, words.Join(" ", v.backlogs(), load+", which is above the limit of "+limit+".", v.whyBusy(p))
	case recoversTooSlowly(v.Find(p.Choice)):
		return document.AtRisk, words.Join(" ", v.backlogs(), load+". But the consumers would not clear a backlog in time.")
	case v.backlogs() != "":
		return document.AtRisk, words.Join(" ", v.backlogs(), load+".")
	case v.Today != nil && p.Poll != nil && p.Remedy() != plan.ShareGroup:
		return document.AtRisk, load + ". But records take so long that, with its default settings, Kafka can evict consumers."
	case v.Find(p.Choice).Obstacle == plan.TooSlow:
		return document.AtRisk, fmt.Sprintf("%s. But the p99 latency is not safely below %s.",
			load, units.FormatSeconds(v.Demand.LatencyP99Seconds))
	case finding.Has(v.Findings, finding.HotKeysChange):
		return document.AtRisk, load + ". But the hot keys change, and the next one could overload a consumer."
	case p.Risk > highRisk || v.best.Feasible && v.best.Choice != plan.Quota && p.Costs.Risk > 0 && v.best.Cost < p.Cost:
		return document.AtRisk, fmt.Sprintf("%s. But %s.", load, v.riskClause(p))
	case v.LatencyUnconfirmed && v.best.Feasible:
		return document.AtRisk, load + ", but bursts could miss the latency target."
	case v.Today == nil && !v.best.Feasible:
		return document.AtRisk, load + ", but no plan meets all requirements."
	}
	return document.Fine, load + ", which is within the limit of " + limit + "."
}

// highRisk is the risk above which a topic is not called fine, even if no remedy is worth its cost. The back-test
// uses the same value: a plan may overload later only if it has stated a higher risk.
const highRisk = 0.25

// peakLoad is a sentence without its end.
func (v planView) peakLoad(p *plan.Proposal) string {
	rate := units.FormatNumber(v.Need.Rate) + " records per second"
	if v.Demand.By == placement.Bytes {
		rate = v.rate(v.Need.Rate)
	}
	peak, verb := "At the peak of ", "gets"
	if v.Need.Rate != v.Demand.PeakRate {
		peak, verb = "After growth to a peak of ", "will get"
	}
	whose := "today's" // The facts give the same figure for the plan.
	if v.Today == nil {
		peak, verb, whose = "This is a new topic. "+peak, "would get", "the"
	}
	return fmt.Sprintf("%s%s, %s busiest consumer %s %s of the work that it can do",
		peak, rate, whose, verb, v.utilisation(p.Utilisation))
}

// whyBusy names a key only if that key alone is above the limit.
func (v planView) whyBusy(p *plan.Proposal) string {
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
	return cmp.Or(words.Join(" ", causes...),
		fmt.Sprintf("The work is uneven: the average consumer gets only %s.", v.utilisation(mean)))
}

// firstWarning gives the first warning that the decision does not state in its own words. It may be empty.
func (v planView) firstWarning() string {
	covered := []finding.Code{lag.ParallelPartitions, lag.SlowerThanStated}
	for _, f := range without(v.Findings, slices.Concat(summarisedCodes, covered)) {
		if f.Severity == finding.Warning {
			return words.Risk(f)
		}
	}
	return ""
}

// simulatedPeriod names the time that the latency and reordering of the plans refer to.
func (v planView) simulatedPeriod() string {
	if w := v.Window; w != nil && w.Replayed {
		return "over the whole input"
	}
	return "at the peak"
}

// alternative returns the plan that is nearest to being allowed if the first is infeasible. It may be nil.
func (v planView) alternative() *plan.Proposal {
	if v.best.Feasible {
		return nil
	}
	if v.Binding != nil {
		return v.Binding.Plan
	}
	return cmp.Or(v.cheapest(func(p *plan.Proposal) bool { return p.Feasible }), v.reorderingWayOut())
}

// reorderingWayOut returns the cheapest plan that only the order of hot keys rules out, or nil.
func (v planView) reorderingWayOut() *plan.Proposal {
	return v.cheapest(func(p *plan.Proposal) bool { return p.Obstacle == plan.BreaksOrder && !p.Choice.IgnoresOrder() })
}

// noPlan says why there is no plan, and names the ways out. The other plan may be nil.
func (v planView) noPlan(other *plan.Proposal) string {
	d := v.Demand
	if d.Choice == plan.Quota {
		return words.Join(" ", v.whyNoQuotas(), v.withoutQuotas())
	}
	why, way := "No plan meets the requirements", v.faster()
	switch {
	case v.best.Obstacle == plan.TooSlow:
		why, way = "No plan keeps the p99 latency safely below "+units.FormatSeconds(d.LatencyP99Seconds), "relax that target"
	case v.best.Obstacle == plan.OtherClient:
		why, way = "The client library cannot run the proposed remedy", "switch to a library that can"
	case v.Binding != nil:
		why = "No plan fits " + map[plan.Limit]string{
			plan.MaxThreadsLimit:    units.Plural(d.MaxThreads, "thread") + " per consumer",
			plan.MaxConsumersLimit:  units.Plural(d.MaxConsumers, "consumer"),
			plan.MaxPartitionsLimit: units.Plural(d.MaxPartitions, "partition"),
			plan.CountLimit:         "the proposed " + units.Plural(d.To, "partition"),
			plan.PartitionLimit:     v.partitionRate() + " per partition",
			plan.RecoveryLimit:      "the time to recover",
			plan.KeysLimit:          "today's topic, whose keys must not move",
		}[v.Binding.Limit]
	case v.best.Obstacle == plan.KeyTooLarge:
		why, way = "No plan keeps every key in order", words.Join(", or ", way, "use a finer key")
	case v.withheldAbove() > 0:
		why = "No plan fits " + units.Plural(v.withheldAbove(), "partition")
	case v.keysMustStay():
		why, way = "The keys of this topic must not move", words.Join(", or ", way, "migrate to a new topic")
	case d.Choice != "":
		why = "The proposed remedy does not work"
	}
	switch {
	case other == nil:
		return fmt.Sprintf("%s: %s.", why, cmp.Or(way, "use faster consumers or several topics"))
	case other.Obstacle == plan.BreaksOrder:
		return fmt.Sprintf("%s: %s.", why,
			words.Join(", or ", way, fmt.Sprintf("accept some records out of order (%s)", other.Choice)))
	case way == "":
		return why + ". " + sentences(v.changes(other)...)
	}
	return why + ". " + orElse(way, v.changes(other)...)
}
