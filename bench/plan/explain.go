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

// Reasons in sentences.

// FormatRate returns a rate of the demand in words, such as 16,900/s or 70 MB/s.
func (d *Demand) FormatRate(rate float64) string {
	if d.By == placement.Bytes {
		return units.FormatBytes(rate) + "/s"
	}
	return units.FormatRate(rate)
}

// infeasibleReason says why no strategy has a plan, empty if one may have.
func (d *Demand) infeasibleReason() string {
	bound, consumers, group := d.throughputBound(), ceil(d.designRate()/d.consumerLimit()), d.largestGroup()
	switch {
	case group > 0 && consumers > group:
		return fmt.Sprintf("%s may work off %s, and %s come: it takes %d of them", units.Plural(group, "consumer"), d.FormatRate(float64(group)*d.consumerLimit()), d.FormatRate(d.designRate()), consumers)
	case bound > d.MaxPartitions:
		return fmt.Sprintf("%s take %s partitions of %s each, more than the %s that are looked at", d.FormatRate(d.designRate()), units.FormatCount(int64(bound)), d.FormatRate(d.partitionLimit()), units.FormatCount(int64(d.MaxPartitions)))
	case d.LatencyP99Seconds > 0 && d.LatencyP99Seconds < math.Log(100)/d.serviceRate():
		return fmt.Sprintf("one record in a hundred takes longer than %s without any queue", units.FormatSeconds(d.LatencyP99Seconds))
	}
	return ""
}

// infeasibleReason says why a strategy has no plan.
func (a *planner) infeasibleReason(w candidate) string {
	d := a.demand
	if text := d.infeasibleReason(); text != "" {
		return text
	}
	if oversized := a.keysAbove(1); oversized > 0 && w.strategy != salted {
		key := a.loads.hot[0]
		rate := key.share * d.designRate()
		who := fmt.Sprintf("%s alone has %s, and a partition may get %s", a.show(key).Name(), d.FormatRate(rate), d.FormatRate(d.partitionLimit()))
		if w.strategy == isolated {
			return who + ": a partition of its own is not enough"
		}
		return fmt.Sprintf("%s: no partition count carries it; split over %d partitions it would fit alone", who, ceil(rate/d.partitionLimit()))
	}
	if a.keysAbove(1) == maxHot {
		return fmt.Sprintf("%d keys and more have each more than a partition may get, %s: too many for a list; simulate compares strategies that spread all keys", maxHot, d.FormatRate(d.partitionLimit()))
	}
	if a.keysAbove(hotFraction) > 0 {
		heaviest := a.loads.hot[0]
		return fmt.Sprintf("%s alone has %s of the %s that a partition may get: with up to %d partitions some other keys are too much beside such a key",
			a.show(heaviest).Name(), d.FormatRate(heaviest.share*d.designRate()), d.FormatRate(d.partitionLimit()), d.MaxPartitions)
	}
	return fmt.Sprintf("no count up to %d spreads the keys evenly enough", d.MaxPartitions)
}

// reasons says why a plan is as it is.
func (a *planner) reasons(p *Proposal) []string {
	d, bound := a.demand, a.demand.throughputBound()
	list := []string{
		fmt.Sprintf("throughput: %s at up to %s a partition take %s", d.FormatRate(d.designRate()), d.FormatRate(d.partitionLimit()), units.Plural(bound, "partition")),
		fmt.Sprintf("keys: the heaviest partition gets %s", d.FormatRate(p.HottestRate)),
	}
	list = append(list, a.change(p)...)
	switch {
	case a.Client.IgnoresKey():
		list = append(list, fmt.Sprintf("order: %s of all records are overtaken, since %s ignores the key", units.FormatPercent(*p.ReorderedShare), a.Client.Name))
	case p.Strategy == keyHash:
		list = append(list, "order: that of every key is kept, and producers stay as they are")
	case p.Strategy == isolated:
		list = append(list, fmt.Sprintf("isolated: %s; order is kept, and every producer needs the plan", a.names(p)))
	case p.Strategy == salted:
		list = append(list, fmt.Sprintf("salted: %s, over %d partitions each; their order is lost, %s of all records are overtaken, and every producer needs the plan",
			a.names(p), p.candidate.salts, units.FormatPercent(*p.ReorderedShare)))
	}
	if g := p.Growth; g != nil && g.KeysMovedShare != nil {
		list = append(list, fmt.Sprintf("growth: the next step, to %d partitions, moves %s of the keys with %s of the records", g.Partitions, units.FormatPercent(*g.KeysMovedShare), units.FormatPercent(*g.RecordsMovedShare)))
	}
	return append(list, p.Cost.text())
}

// text says what partitions cost.
func (c Cost) text() string {
	return fmt.Sprintf("cost: %s with up to %s of indexes and %d open files; a controller takes %s longer to fail over",
		units.Plural(c.Replicas, "replica"), units.FormatBytes(c.IndexBytes), c.OpenFiles, units.FormatSeconds(c.FailoverSeconds))
}

// change says what a plan changes in the topic as it is.
func (a *planner) change(p *Proposal) []string {
	d := a.demand
	if d.From == 0 {
		return nil
	}
	var list []string
	if heaviest := slices.Max(a.loads.keyHash[d.From]) * d.designRate(); heaviest > d.partitionLimitAt(d.From)*(1+roundingSlack) {
		list = append(list, fmt.Sprintf("now: with the %s of today the heaviest would get %s, and %s are allowed", units.Plural(d.From, "partition"), d.FormatRate(heaviest), d.FormatRate(d.partitionLimitAt(d.From))))
	}
	switch {
	case p.KeysMovedShare == nil:
	case *p.KeysMovedShare > 0:
		list = append(list, fmt.Sprintf("change: %s of the keys move to another partition; keyspread churn says what that does to running systems", units.FormatPercent(*p.KeysMovedShare)))
	case len(p.HotKeys) > 0:
		list = append(list, "change: only the named keys move")
	default:
		list = append(list, "change: none, all keys stay where they are")
	}
	return list
}

// explainPreference says why the best plan is not one with fewer partitions.
func (a *planner) explainPreference(plans []*Proposal) {
	best := plans[0]
	for _, p := range plans[1:] {
		if !best.Feasible || !p.Feasible || p.Strategy != best.Strategy || p.Partitions >= best.Partitions {
			continue
		}
		why := fmt.Sprintf("%d partitions carry these keys, but others of these weights in %s of cases only", p.Partitions, units.FormatPercent(p.SimilarKeys))
		if !a.demand.isDivisible(p.Partitions) {
			why += ", and do not divide well among consumers"
		}
		best.Because = slices.Insert(best.Because, 2, "fewer: "+why)
	}
}

// names lists the hot keys of a plan with their shares.
func (a *planner) names(p *Proposal) string {
	var names []string
	for _, key := range p.HotKeys {
		names = append(names, fmt.Sprintf("%s (%s)", key.Name(), units.FormatPercent(key.Share)))
	}
	return strings.Join(names, ", ")
}

// warnings says what to know before a plan is followed.
func (a *planner) warnings(p *Proposal) []string {
	d, list, shares := a.demand, []string{}, a.loads.shares(p.candidate)
	allowed := d.consumerLimit() * (1 + roundingSlack)
	for _, m := range d.Members {
		busiest, ranged := slices.Max(roundRobinShares(shares, m))*d.designRate(), slices.Max(rangeShares(shares, m))*d.designRate()
		switch {
		case busiest > d.ConsumerRate:
			list = append(list, fmt.Sprintf("%s cannot keep up with %s: the busiest would be at %s", units.Plural(m, "member"), d.FormatRate(d.designRate()), units.FormatPercent(busiest/d.ConsumerRate)))
		case busiest <= allowed && ranged > allowed:
			list = append(list, fmt.Sprintf("%s need an assignor that deals partitions in turn, as cooperative-sticky does: with range, the default of Java, the busiest would be at %s", units.Plural(m, "member"), units.FormatPercent(ranged/d.ConsumerRate)))
		}
		switch {
		case m > p.Partitions:
			list = append(list, fmt.Sprintf("of %d members %d have no partition", m, m-p.Partitions))
		case p.Partitions%m != 0:
			list = append(list, fmt.Sprintf("%d partitions do not divide among %d members: some have %d, others %d", p.Partitions, m, p.Partitions/m+1, p.Partitions/m))
		}
	}
	if !a.Random && p.SimilarKeys < confidence {
		list = append(list, fmt.Sprintf("keys change: other keys of these weights would be too much for a partition or a consumer in %s of cases; hold the topic to the contract in the plan file (keyspread check)", units.FormatPercent(1-p.SimilarKeys)))
	}
	if keys := a.Keys.Len(); keys < 10*p.Partitions {
		list = append(list, fmt.Sprintf("%s on %d partitions are few: another key more or less changes the balance", units.Plural(keys, "key"), p.Partitions))
	}
	if p.Cost.ReplicasPerBroker > maxReplicasPerBroker {
		list = append(list, fmt.Sprintf("%.0f replicas a broker are more than the %d that are advised for all topics together", p.Cost.ReplicasPerBroker, maxReplicasPerBroker))
	}
	return list
}

// explain returns the arithmetic, a line a step.
func (d *Demand) explain() []string {
	list := []string{fmt.Sprintf("rate now: %s", d.FormatRate(d.Rate))}
	if d.GrowthPerYear != 0 && d.HorizonYears != 0 {
		list = append(list, fmt.Sprintf("rate T at the horizon: %s · %.4g^%.4g = %s", d.FormatRate(d.Rate), 1+d.GrowthPerYear, d.HorizonYears, d.FormatRate(d.designRate())))
	}
	usable := fmt.Sprintf("a consumer C: %s · %s", d.FormatRate(d.ConsumerRate), units.FormatPercent(d.Utilisation))
	if d.OutageSeconds > 0 {
		recovery := fmt.Sprintf("1 / (1 + %s / %s) = %s", units.FormatSeconds(d.OutageSeconds), units.FormatSeconds(d.DrainSeconds), units.FormatPercent(1/d.recovery()))
		usable = fmt.Sprintf("a consumer C: %s · min(%s, %s)", d.FormatRate(d.ConsumerRate), units.FormatPercent(d.Utilisation), recovery)
	}
	list = append(list, fmt.Sprintf("%s = %s", usable, d.FormatRate(d.consumerLimit())))
	bound := fmt.Sprintf("T / C = %s / %s = %.4g", d.FormatRate(d.designRate()), d.FormatRate(d.consumerLimit()), d.designRate()/d.consumerLimit())
	if d.PartitionRate > 0 {
		upper := d.PartitionRate * d.Utilisation
		list = append(list, fmt.Sprintf("a partition P: %s · %s = %s", d.FormatRate(d.PartitionRate), units.FormatPercent(d.Utilisation), d.FormatRate(upper)))
		bound = fmt.Sprintf("max(T / P, T / C) = max(%.4g, %.4g)", d.designRate()/upper, d.designRate()/d.consumerLimit())
	}
	return append(list, fmt.Sprintf("partitions, if load were even: %s, so %d", bound, d.throughputBound()))
}

// explainPlan returns the arithmetic of a plan.
func (a *planner) explainPlan(p *Proposal) []string {
	d, c := a.demand, p.Cost
	return []string{
		fmt.Sprintf("heaviest of %d partitions: %s of the load · %s = %s, and %s are allowed", p.Partitions, units.FormatPercent(p.Imbalance/float64(p.Partitions)), d.FormatRate(d.designRate()), d.FormatRate(p.HottestRate), d.FormatRate(d.partitionLimitAt(p.Partitions))),
		fmt.Sprintf("busiest consumer: %s / %s = %s", d.FormatRate(p.Utilisation*d.ConsumerRate), d.FormatRate(d.ConsumerRate), units.FormatPercent(p.Utilisation)),
		fmt.Sprintf("replicas: %d · %d = %d; indexes: two of up to 10 MB each = %s (segment.index.bytes)", p.Partitions, max(1, d.Replication), c.Replicas, units.FormatBytes(c.IndexBytes)),
		fmt.Sprintf("fail-over of a controller: %d · 2 ms = %s (conduktor.io/blog/stop-over-partitioning-kafka)", p.Partitions, units.FormatSeconds(c.FailoverSeconds)),
	}
}

// notes says what all figures were made from.
func (a *planner) notes() []string {
	d := a.demand
	list := []string{"modelled: the client's mapping applied to these keys, each feasible plan played in a simulation at the rate of the horizon; no broker was asked"}
	switch _, size := a.Keys.Total(); {
	case d.By == placement.Bytes && size > 0:
		list = append(list, "loads are of bytes; check, which counts records, holds these to the same limits")
	case d.By == placement.Bytes:
		list = append(list, fmt.Sprintf("the input has no bytes: all records are taken to be of one size, %s", units.FormatBytes(d.recordBytes())))
	}
	if a.loads.undecided > 0 {
		list = append(list, fmt.Sprintf("%s of the load is not placed by key, and taken to be even", units.FormatPercent(a.loads.undecided)))
	}
	if a.Random {
		list = append(list, fmt.Sprintf("the keys stand for others of such weights: a plan is feasible if %s of %s random placements are within capacity", units.FormatPercent(confidence), units.FormatCount(metrics.Placements)))
	}
	if b := d.broker(); b != nil && b.WriteBytesPerSecond != nil {
		text := fmt.Sprintf("each of %d brokers writes %s/s", d.Brokers, units.FormatBytes(*b.WriteBytesPerSecond))
		if b.DiskBytes != nil {
			text += fmt.Sprintf(" and holds %s", units.FormatBytes(*b.DiskBytes))
		}
		list = append(list, text)
	}
	return list
}
