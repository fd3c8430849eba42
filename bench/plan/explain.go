package plan

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/units"
)

// FormatRate formats a rate in the demand's unit, such as "16,900/s" or "70 MB/s".
func (d *Demand) FormatRate(rate float64) string {
	if d.By == placement.Bytes {
		return units.FormatBytes(rate) + "/s"
	}
	return units.FormatRate(rate)
}

// infeasibleReason explains why no strategy can meet the demand, or returns "".
func (d *Demand) infeasibleReason() string {
	bound, consumers, group := d.throughputBound(), ceil(d.designRate()/d.consumerLimit()), d.largestGroup()
	switch {
	case group > 0 && consumers > group:
		return fmt.Sprintf("%s can process %s, but the topic receives %s. At least %d consumers are needed.",
			units.Plural(group, "consumer"), d.FormatRate(float64(group)*d.consumerLimit()), d.FormatRate(d.designRate()),
			consumers)
	case bound > d.MaxPartitions:
		return fmt.Sprintf("%s needs %s partitions at %s each, but the search stops at %s.",
			d.FormatRate(d.designRate()), units.FormatCount(int64(bound)), d.FormatRate(d.partitionLimit()),
			units.FormatCount(int64(d.MaxPartitions)))
	case d.LatencyP99Seconds > 0 && d.LatencyP99Seconds < math.Log(100)/d.serviceRate():
		return fmt.Sprintf("Processing time alone exceeds the p99 latency target of %s.",
			units.FormatSeconds(d.LatencyP99Seconds))
	}
	return ""
}

// infeasibleReason explains why a strategy has no plan.
func (a *planner) infeasibleReason(w candidate) string {
	d := a.demand
	if text := d.infeasibleReason(); text != "" {
		return text
	}
	if oversized := a.keysAbove(1); oversized > 0 && w.strategy != salted {
		key := a.loads.hot[0]
		rate := key.share * d.designRate()
		problem := fmt.Sprintf("Key %s alone has %s, above the partition limit of %s.",
			a.keyName(key).Name(), d.FormatRate(rate), d.FormatRate(d.partitionLimit()))
		if w.strategy == isolated {
			return problem + " A dedicated partition is not enough."
		}
		return fmt.Sprintf("%s It must be split over at least %d partitions.", problem, ceil(rate/d.partitionLimit()))
	}
	if a.keysAbove(1) == maxHot {
		return fmt.Sprintf("At least %d keys exceed the partition limit of %s. Try w-choices with keyspread simulate.",
			maxHot, d.FormatRate(d.partitionLimit()))
	}
	if a.keysAbove(hotFraction) > 0 {
		heaviest := a.loads.hot[0]
		return fmt.Sprintf("Key %s uses %s of the %s partition limit. Its partition is overloaded at every count up to %d.",
			a.keyName(heaviest).Name(), d.FormatRate(heaviest.share*d.designRate()), d.FormatRate(d.partitionLimit()),
			d.MaxPartitions)
	}
	return fmt.Sprintf("No partition count up to %d spreads the keys evenly enough.", d.MaxPartitions)
}

// reasons explains a feasible plan.
func (a *planner) reasons(p *Proposal) []string {
	d, bound := a.demand, a.demand.throughputBound()
	list := []string{
		fmt.Sprintf("%s at %s per partition needs at least %s.",
			d.FormatRate(d.designRate()), d.FormatRate(d.partitionLimit()), units.Plural(bound, "partition")),
		fmt.Sprintf("The busiest partition receives %s.", d.FormatRate(p.HottestRate)),
	}
	list = append(list, a.change(p)...)
	switch {
	case a.Client.IgnoresKey():
		list = append(list, fmt.Sprintf("%s of records are reordered because %s ignores keys.",
			units.FormatPercent(*p.ReorderedShare), a.Client.Name))
	case p.Strategy == keyHash:
		list = append(list, "Per-key order is preserved, and producers need no changes.")
	case p.Strategy == isolated:
		list = append(list, fmt.Sprintf("Isolating %s preserves order. Every producer must load the plan.", a.names(p)))
	case p.Strategy == salted:
		list = append(list,
			fmt.Sprintf("Splitting %s over %d partitions reorders %s of records. Every producer must load the plan.",
				a.names(p), p.candidate.salts, units.FormatPercent(*p.ReorderedShare)))
	}
	if g := p.Growth; g != nil && g.KeysMovedShare != nil {
		list = append(list, fmt.Sprintf("Growing to %d partitions later moves %s of keys and %s of records.",
			g.Partitions, units.FormatPercent(*g.KeysMovedShare), units.FormatPercent(*g.RecordsMovedShare)))
	}
	return append(list, p.Cost.text())
}

func (c Cost) text() string {
	return fmt.Sprintf("Overhead is %s, up to %s of indexes, %d open files and %s of controller failover time.",
		units.Plural(c.Replicas, "replica"), units.FormatBytes(c.IndexBytes), c.OpenFiles,
		units.FormatSeconds(c.FailoverSeconds))
}

// change describes the effect of a plan on an existing topic.
func (a *planner) change(p *Proposal) []string {
	d := a.demand
	if d.From == 0 {
		return nil
	}
	var list []string
	heaviest := slices.Max(a.loads.keyHash[d.From]) * d.designRate()
	if heaviest > d.partitionLimitAt(d.From)*(1+roundingSlack) {
		list = append(list, fmt.Sprintf("With the current %s, the busiest would receive %s, above the limit of %s.",
			units.Plural(d.From, "partition"), d.FormatRate(heaviest), d.FormatRate(d.partitionLimitAt(d.From))))
	}
	switch {
	case p.KeysMovedShare == nil:
	case *p.KeysMovedShare > 0:
		list = append(list, fmt.Sprintf("%s of keys move to another partition. Use keyspread churn for details.",
			units.FormatPercent(*p.KeysMovedShare)))
	case len(p.HotKeys) > 0:
		list = append(list, "Only the hot keys move.")
	default:
		list = append(list, "No keys move.")
	}
	return list
}

// explainPreference adds a sentence to the best plan for each smaller feasible plan, explaining why that one lost.
func (a *planner) explainPreference(plans []*Proposal) {
	best := plans[0]
	for _, p := range plans[1:] {
		if !best.Feasible || !p.Feasible || p.Strategy != best.Strategy || p.Partitions >= best.Partitions {
			continue
		}
		reason := fmt.Sprintf("%d partitions fit today's keys, but have a %s risk of overload if the keys change.",
			p.Partitions, units.FormatPercent(1-p.SimilarKeys))
		if !a.demand.isDivisible(p.Partitions) {
			reason += " They also divide unevenly among consumers."
		}
		best.Because = slices.Insert(best.Because, 2, reason)
	}
}

func (a *planner) names(p *Proposal) string {
	var names []string
	for _, key := range p.HotKeys {
		if len(names) == 2 {
			return strings.Join(names, ", ") + " and " + units.Plural(len(p.HotKeys)-2, "more key")
		}
		names = append(names, fmt.Sprintf("%s (%s)", key.Name(), units.FormatPercent(key.Share)))
	}
	return strings.Join(names, " and ")
}

func (a *planner) warnings(p *Proposal) []string {
	d, list, shares := a.demand, []string{}, a.loads.shares(p.candidate)
	allowed := d.consumerLimit() * (1 + roundingSlack)
	for _, m := range d.Members {
		busiest, ranged := slices.Max(roundRobinShares(shares, m))*d.designRate(), slices.Max(rangeShares(shares,
			m))*d.designRate()
		switch {
		case busiest > d.ConsumerRate:
			list = append(list, fmt.Sprintf("%s cannot keep up with %s: utilisation would reach %s.",
				units.Plural(m, "consumer"), d.FormatRate(d.designRate()), units.FormatPercent(busiest/d.ConsumerRate)))
		case busiest <= allowed && ranged > allowed:
			list = append(list,
				fmt.Sprintf("With %s, use the cooperative-sticky assignor. Java's default, range, gives %s utilisation.",
					units.Plural(m, "consumer"), units.FormatPercent(ranged/d.ConsumerRate)))
		}
		switch {
		case m > p.Partitions:
			list = append(list, fmt.Sprintf("With %d members, %d would be idle.", m, m-p.Partitions))
		case p.Partitions%m != 0:
			list = append(list, fmt.Sprintf("%d partitions divide unevenly among %d members: some get %d and others %d.",
				p.Partitions, m, p.Partitions/m+1, p.Partitions/m))
		}
	}
	if !a.Random && p.SimilarKeys < confidence {
		list = append(list,
			fmt.Sprintf("If the keys change, the risk of exceeding the utilisation limit is %s.",
				units.FormatPercent(1-p.SimilarKeys)))
	}
	if keys := a.Keys.Len(); keys < 10*p.Partitions {
		list = append(list, fmt.Sprintf("With only %s on %d partitions, a single new key can change the balance.",
			units.Plural(keys, "key"), p.Partitions))
	}
	if p.Cost.ReplicasPerBroker > maxReplicasPerBroker {
		list = append(list, fmt.Sprintf("%.0f replicas per broker exceed the recommended total of %d.",
			p.Cost.ReplicasPerBroker, maxReplicasPerBroker))
	}
	return list
}

// explain returns the capacity calculation, one step per line.
func (d *Demand) explain() []string {
	list := []string{fmt.Sprintf("Current rate: %s", d.FormatRate(d.Rate))}
	if d.GrowthPerYear != 0 && d.HorizonYears != 0 {
		list = append(list, fmt.Sprintf("Future rate T: %s × %.4g^%.4g = %s",
			d.FormatRate(d.Rate), 1+d.GrowthPerYear, d.HorizonYears, d.FormatRate(d.designRate())))
	}
	usable := fmt.Sprintf("Consumer limit C: %s × %s", d.FormatRate(d.ConsumerRate), units.FormatPercent(d.Utilisation))
	if d.OutageSeconds > 0 {
		recovery := fmt.Sprintf("1 / (1 + %s / %s) = %s", units.FormatSeconds(d.OutageSeconds),
			units.FormatSeconds(d.DrainSeconds), units.FormatPercent(1/d.recovery()))
		usable = fmt.Sprintf("Consumer limit C: %s × min(%s, %s)",
			d.FormatRate(d.ConsumerRate), units.FormatPercent(d.Utilisation), recovery)
	}
	list = append(list, fmt.Sprintf("%s = %s", usable, d.FormatRate(d.consumerLimit())))
	bound := fmt.Sprintf("T / C = %s / %s = %.4g",
		d.FormatRate(d.designRate()), d.FormatRate(d.consumerLimit()), d.designRate()/d.consumerLimit())
	if d.PartitionRate > 0 {
		upper := d.PartitionRate * d.Utilisation
		list = append(list, fmt.Sprintf("Partition limit P: %s × %s = %s",
			d.FormatRate(d.PartitionRate), units.FormatPercent(d.Utilisation), d.FormatRate(upper)))
		bound = fmt.Sprintf("max(T / P, T / C) = max(%.4g, %.4g)", d.designRate()/upper, d.designRate()/d.consumerLimit())
	}
	return append(list, fmt.Sprintf("Partitions for even load: %s, rounded up to %d", bound, d.throughputBound()))
}

// explainPlan returns the calculation for one plan.
func (a *planner) explainPlan(p *Proposal) []string {
	d, c := a.demand, p.Cost
	return []string{
		fmt.Sprintf("Busiest of %d partitions: %s × %s = %s (limit %s)",
			p.Partitions, units.FormatPercent(p.Imbalance/float64(p.Partitions)), d.FormatRate(d.designRate()),
			d.FormatRate(p.HottestRate), d.FormatRate(d.partitionLimitAt(p.Partitions))),
		fmt.Sprintf("Busiest consumer: %s / %s = %s",
			d.FormatRate(p.Utilisation*d.ConsumerRate), d.FormatRate(d.ConsumerRate), units.FormatPercent(p.Utilisation)),
		fmt.Sprintf("Replicas: %d × %d = %d, with two 10 MB indexes each = %s (segment.index.bytes)",
			p.Partitions, max(1, d.Replication), c.Replicas, units.FormatBytes(c.IndexBytes)),
		fmt.Sprintf("Controller failover: %d × 2 ms = %s (conduktor.io/blog/stop-over-partitioning-kafka)",
			p.Partitions, units.FormatSeconds(c.FailoverSeconds)),
	}
}

// notes lists the assumptions behind the advice.
func (a *planner) notes() []string {
	d := a.demand
	list := []string{}
	switch _, size := a.Keys.Total(); {
	case d.By == placement.Bytes && size > 0:
		list = append(list, "Loads and contract limits are in bytes.")
	case d.By == placement.Bytes:
		list = append(list, fmt.Sprintf("The input has no sizes, so each record is assumed to be %s.",
			units.FormatBytes(d.recordBytes())))
	}
	if a.loads.undecided > 0 {
		list = append(list, fmt.Sprintf("%s of the load is not partitioned by key and is assumed to spread evenly.",
			units.FormatPercent(a.loads.undecided)))
	}
	if a.Random {
		list = append(list,
			fmt.Sprintf("The keys are synthetic. A plan is feasible if %s of %s random placements fit.",
				units.FormatPercent(confidence), units.FormatCount(metrics.Placements)))
	}
	if b := d.broker(); b != nil && b.WriteBytesPerSecond != nil {
		text := fmt.Sprintf("Each of %d brokers writes %s/s", d.Brokers, units.FormatBytes(*b.WriteBytesPerSecond))
		if b.DiskBytes != nil {
			text += fmt.Sprintf(" and stores %s", units.FormatBytes(*b.DiskBytes))
		}
		list = append(list, text+".")
	}
	return list
}
