package plan

import (
	"cmp"
	"context"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/placement/cluster"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/fault"
)

// This file sizes a topic whose consumers are unknown. It asks the planner for the count with consumers that take no time, so
// that only the write limit of a partition is left to decide.

// WriteAdvice is the result of [SizeForWrites]. It is not a plan that can be deployed, because the consumers may need more
// partitions. Rates are per second in the unit Demand.By. Unless a comment says otherwise, they are for the planning horizon.
type WriteAdvice struct {
	// Demand is the caller's demand with its defaults filled in, including the rate and the record size of the traffic. It has
	// no ConsumerRate.
	Demand Demand `json:"parameters"`

	// Rate is the peak rate of the topic after any growth.
	Rate float64 `json:"rate"`

	// Feasible is true if no partition of Plan gets more than it accepts, and no finding is a blocker.
	Feasible bool `json:"feasible"`

	// Obstacle is [KeyTooLarge], [KeysMustStay], [Overloaded] or [Blocked], and is empty if Feasible is true.
	Obstacle Obstacle `json:"obstacle,omitempty"`

	// Plan has the recommended count. If Feasible is false, it has the count that the demand proposes, today's, or the nearest
	// that is allowed. It is nil with a blocker.
	Plan *WriteLoad `json:"plan,omitempty"`

	// Today has the count of an existing topic. It is nil for a new topic, and with a blocker.
	Today *WriteLoad `json:"today,omitempty"`

	// Unrestricted has the count without Demand.To, Demand.MaxPartitions and [Demand.KeysMustStay]. It is nil unless Plan is above
	// the target, and that count is within it.
	Unrestricted *WriteLoad `json:"unrestricted,omitempty"`

	// Count explains the count of Plan. It is nil unless that is feasible, and creates or enlarges the topic.
	Count *Count `json:"count,omitempty"`

	// LargestKey is the key that writes the most. It is nil unless that key needs a noticeable part of a partition.
	LargestKey *HotKey `json:"largestKey,omitempty"`

	// KeyUtilisation is the share of a partition's write limit that LargestKey alone needs. No count lowers it.
	KeyUtilisation float64 `json:"keyUtilisation,omitempty"`

	// Brokers is as in [Advice].
	Brokers *cluster.Report `json:"brokers,omitempty"`

	// Window is as in [Advice].
	Window *Window `json:"window,omitempty"`

	// AssumedKeys is as in [Advice].
	AssumedKeys bool `json:"assumedKeys,omitempty"`

	// Findings is as in [Advice].
	Findings []finding.Finding `json:"findings,omitempty"`

	// Assumptions is as in [Advice].
	Assumptions []finding.Assumption `json:"-"`
}

// A WriteLoad says how full the busiest partition is on one partition count, with plain key hashing.
type WriteLoad struct {
	// Partitions is the partition count.
	Partitions int `json:"partitions"`

	// Utilisation is the write rate of the busiest partition, divided by Demand.PartitionRate.
	Utilisation float64 `json:"writeUtilisation"`

	// UtilisationToday is the same at today's peak. It equals Utilisation if the traffic does not grow.
	UtilisationToday float64 `json:"writeUtilisationToday"`

	// TargetRate is the rate of the topic at which the busiest partition reaches the target.
	TargetRate float64 `json:"targetRate"`
}

// SizeForWrites returns the partition count that the writes to a topic need, without regard to its consumers. The count follows
// the same rules as that of [Advise], with plain key hashing. An existing topic keeps its count unless that is more than 5
// percentage points above the target, and a larger one does better. Nothing is simulated.
//
// The arguments and the errors are those of Advise, except that the demand needs a PartitionRate, and must have no
// ConsumerRate. A field for which [Demand.ConsumerField] returns a name is an error too, because it could have no effect.
func SizeForWrites(ctx context.Context, t *traffic.Traffic, topic partition.Topic, d Demand) (_ *WriteAdvice, err error) {
	defer fault.Recover(&err)
	switch {
	case ctx == nil:
		return nil, finding.Invalid("ctx", "", "is missing")
	case d.PartitionRate.PerSecond == 0:
		return nil, finding.Invalid("Demand.PartitionRate", "give the writes that one partition accepts", "is missing")
	case d.ConsumerRate != 0:
		return nil, finding.Invalid("Demand.ConsumerRate", "remove it, or call Advise", "the consumers are not considered")
	case d.ConsumerField() != "":
		return nil, finding.Invalid(d.ConsumerField(), "remove it, or call Advise with a ConsumerRate", "the consumers are not considered")
	}
	given := d
	d.PerThread = false
	_, d.ConsumerRate = d.consumerRates()
	p, err := plannerFor(t, topic, d)
	if err != nil {
		return nil, err
	}
	p.demand.ConsumerRate = 1000 * UnlimitedRate // Only a simulation needs a rate within consumerRates.
	w, err := writeSizer{p}.sizeForWrites(ctx, given, t == nil)
	if err != nil {
		return nil, err
	}
	return w, ctx.Err()
}

// ConsumerField returns the first field of d that is set and means nothing without a ConsumerRate, such as "Demand.Consumers".
// It returns "" if there is none. The fields that permit or select options count too, because options are ranked by what they do
// for the consumers. Call it before the defaults are filled in.
func (d *Demand) ConsumerField() string {
	for _, f := range []struct {
		name  string
		isSet bool
	}{
		{"Consumers", d.Consumers != 0}, {"Threads", d.Threads != 0}, {"Assignor", d.Assignor != ""},
		{"MaxConsumers", d.MaxConsumers != 0}, {"MaxThreads", d.MaxThreads != 0},
		{"LatencyP99Seconds", d.LatencyP99Seconds != 0}, {"OutageSeconds", d.OutageSeconds != 0}, {"DrainSeconds", d.DrainSeconds != 0},
		{"Choice", d.Choice != ""}, {"AllowReorder", d.AllowReorder}, {"AllowSalting", d.AllowSalting}, {"Unordered", d.Unordered},
		{"Base", d.Base != nil}, {"OldKey", d.OldKey != nil}, {"Lag", d.Lag != nil},
	} {
		if f.isSet {
			return "Demand." + f.name
		}
	}
	return ""
}

// AddFindings is like [Advice.AddFindings]. A blocker removes all counts.
func (w *WriteAdvice) AddFindings(findings ...finding.Finding) {
	w.Findings = finding.Merge(w.Findings, findings)
	if !finding.Blocked(w.Findings) {
		return
	}
	w.Findings = withoutMoot(w.Findings)
	w.Feasible, w.Obstacle = false, Blocked
	w.Plan, w.Today, w.Unrestricted, w.Count, w.Brokers = nil, nil, nil, nil, nil
}

// A writeSizer finds and describes the count.
type writeSizer struct{ *planner }

func (ws writeSizer) sizeForWrites(ctx context.Context, given Demand, assumedKeys bool) (w *WriteAdvice, err error) {
	d, c := ws.demand, ws.countForWrites(ctx)
	w = &WriteAdvice{Demand: *d, Rate: d.designRate(), Plan: ws.writeLoad(c), AssumedKeys: assumedKeys}
	w.Demand.ConsumerRate = 0
	if !ws.isNew {
		w.Today = ws.writeLoad(ws.onlyWrites(d.Partitions))
	}
	// A smaller key is lost among the others, and would only distract.
	const noticeable = 0.05
	key, utilisation, _ := ws.largestKeyLoad()
	if utilisation >= noticeable && !assumedKeys {
		w.LargestKey, w.KeyUtilisation = new(ws.hotKey(key, slices.Max(ws.traffic.Rates(key)), nil)), utilisation
	}
	switch {
	case utilisation >= weights.fullKey:
		w.Obstacle = KeyTooLarge
	case !ws.isNew && d.KeysMustStay() && (ws.grows(c) || !acceptsWrites(c)):
		w.Obstacle = KeysMustStay
	case !acceptsWrites(c):
		w.Obstacle = Overloaded
	}
	w.Feasible = w.Obstacle == ""
	if !ws.withinLimit(c) {
		free := writeSizer{new(with(*ws.planner, func(d *Demand) { d.To, d.MaxPartitions, d.Compacted, d.Joined = 0, MaxPartitions, false, false }))}
		if other := free.lastingForWrites(ctx); ws.withinLimit(other) {
			w.Unrestricted = ws.writeLoad(other)
		}
	}
	if w.Feasible {
		w.Brokers = ws.brokers(c.allocation)
		w.Findings = ws.weakHash(c.partitions)
	}
	if w.Feasible && c.partitions > d.Partitions {
		if w.Count, err = (whatIf{ws.describer}).explainCount(ctx, c); err != nil {
			return nil, err
		}
		w.Count.ForConsumers = 0
	}
	if w.Feasible && ws.grows(c) {
		w.Findings = append(w.Findings, placement.GrowthFindings(ws.client, d.Consumer(), d.Partitions, c.partitions)...)
	}

	// The defaults and the doubts are those of a whole plan with this count.
	a := &Advice{Plans: []*Proposal{{Choice: Partitions, Partitions: c.partitions}}, Count: w.Count, Brokers: w.Brokers, AssumedKeys: assumedKeys}
	ws.describeTraffic(a)
	w.Window = a.Window
	w.Assumptions = slices.DeleteFunc(slices.Concat(assumer{ws.model}.assumedOfTopic(given, a), assumer{ws.model}.assumedOfTraffic(given, a)),
		func(a finding.Assumption) bool { return a.Setting == finding.RecordSize }) // It only gives the time for a record.
	w.AddFindings(slices.Concat(doubter{ws.model}.inputFindings(a.Plans[0]), ws.traffic.SuspectKey(), doubter{ws.model}.doubts(""))...)
	return w, nil
}

// countForWrites returns the count to recommend or, if none accepts the writes, the one that best explains why.
func (ws writeSizer) countForWrites(ctx context.Context) *candidate {
	d := ws.demand
	if ws.isNew || d.To > 0 {
		return ws.lastingForWrites(ctx)
	}
	today := ws.onlyWrites(d.Partitions)
	if acceptsWrites(today) && ws.nearLimit(today) || d.KeysMustStay() {
		return today
	}
	// Partitions cannot be removed, so they must end an overload, or take the topic near the target.
	if grown := ws.lastingForWrites(ctx); acceptsWrites(grown) && (ws.nearLimit(grown) || !acceptsWrites(today)) {
		return grown
	}
	return today
}

// lastingForWrites returns the count of a new or grown topic, as groupFrom finds it for a whole plan.
func (ws writeSizer) lastingForWrites(ctx context.Context) *candidate {
	listed := ws.countsFrom(counter{ws.space}.firstCount(Partitions))
	first := ws.onlyWrites(listed[0])
	if _, key := cmp.Or(ws.inBytes, ws.estimate).largestKey(); acceptsWrites(first) || key >= weights.fullKey*ws.demand.writeRate() {
		return first
	}
	larger, smaller := ws.unlistedCounts(Partitions, listed[0])
	for _, n := range slices.Concat(listed[1:], larger, smaller) { // Large keys can collide on one count, and not on the next.
		if ctx.Err() != nil {
			break
		}
		if c := ws.onlyWrites(n); acceptsWrites(c) {
			return c
		}
	}
	return first
}

// onlyWrites returns plain hashing on n partitions, without any figures for the consumers.
func (ws writeSizer) onlyWrites(n int) *candidate {
	a := ws.typical(keyHash(n))
	return &candidate{choice: Partitions, allocation: a, written: ws.writeUtilisation(a)}
}

func acceptsWrites(c *candidate) bool { return c.written <= 1+roundingSlack }

func (ws writeSizer) writeLoad(c *candidate) *WriteLoad {
	return &WriteLoad{
		Partitions: c.partitions, Utilisation: c.written, UtilisationToday: c.written / ws.demand.growth(),
		TargetRate: ws.limitRate(c),
	}
}
