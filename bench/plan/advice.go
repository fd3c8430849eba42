package plan

import (
	"bytes"
	"cmp"
	"encoding/json"
	"math"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement/cluster"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
)

// This file has the types of the answer. Their JSON is the plan file, so the names of the fields are a public
// interface.

// Advice is the result of [Advise] and [Review]: a plan for each option, and the reasons behind the recommendation. Most
// callers need only Plans[0], Findings and Routing.
//
// Rates are per second in the unit Demand.By, and are for the planning horizon. The JSON of an Advice is the format of a saved
// plan. It leaves out Routing, which has to be saved separately.
type Advice struct {
	// Demand is the caller's demand with its defaults filled in, including the rate and the record size of the traffic.
	Demand Demand `json:"parameters"`

	// Need is what the usual formula gives: the partitions and consumers that a perfectly even load would need.
	Need Need `json:"need"`

	// Plans has the cheapest plan of each option that applies, and is never empty. The first is the recommendation if it is
	// feasible. Otherwise there is no recommendation, and the first plan is the one that best explains why. The others follow
	// in the order of [Choices].
	Plans []*Proposal `json:"plans"`

	// ConsumerGroups has a plan for each of Demand.Groups, and is nil without those. The first is the group that decides the partitions
	// and the routing. All other fields of the advice are for that group, apart from Limits, Drain and Brokers, which cover all.
	// Use [Advice.ForGroup] to check or simulate another.
	ConsumerGroups []*GroupPlan `json:"consumerGroups,omitempty"`

	// HotKeyDecides is true if one key or a few are so large that they determine the plan, or prevent any plan. Plans and Unfit
	// together then have a size for [Partitions], [Isolated] and [Salted], unless the topic already has the highest count, or
	// there is no key to isolate or salt.
	HotKeyDecides bool `json:"hotKeyDecides,omitempty"`

	// Unfit shows how far those three options and [Threads] would get, where Plans has no size for them. It is set only if
	// HotKeyDecides. Such a plan is never feasible, may exceed the maxima of the demand, and usually has no simulation.
	Unfit []*Proposal `json:"unfit,omitempty"`

	// Routing configures the producers for the first plan; see package deploy. It is nil if that plan is infeasible. It can
	// contain real keys, which is why the JSON leaves it out.
	Routing *deploy.Plan `json:"-"`

	// Findings has the notes and warnings about the traffic and the first plan. If one is a blocker, no plan is feasible. The
	// function reports.Findings turns them into sentences.
	Findings []finding.Finding `json:"findings,omitempty"`

	// Assumptions lists the defaults that the planner has applied. Those of generated traffic are not included, and come from
	// package traffic.
	Assumptions []finding.Assumption `json:"-"`

	// Evidence has the data for the charts of a design review. Only [Review] sets it, and it is nil if there is a blocker.
	Evidence *Evidence `json:"-"`

	// Count explains the partition count of the first plan. It is nil unless that plan is feasible and creates or enlarges the
	// topic. It is also nil for [PerTenant], and for a plan with a Containment or a Wait.
	Count *Count `json:"count,omitempty"`

	// Today describes the existing topic and its load without any change. It is nil for a new topic.
	Today *Baseline `json:"today,omitempty"`

	// Stated says how the group of Demand.Consumers would do on a new topic. It is nil for an existing topic, and without that
	// field.
	Stated *StatedGroup `json:"statedGroup,omitempty"`

	// Faster says how much faster today's consumers would have to be to meet the target on today's topic. It is nil if they are
	// fast enough, or if their speed is not the problem.
	Faster *Faster `json:"faster,omitempty"`

	// Binding names the limit in the demand that rules out every plan, or that forces the first plan to add partitions. It is
	// nil unless lifting a single limit would change that.
	Binding *Binding `json:"binding,omitempty"`

	// OtherAssignor is set if the group's assignor guarantees no assignment, and one that does would allow a smaller group.
	OtherAssignor *OtherAssignor `json:"otherAssignor,omitempty"`

	// Drain estimates how long today's topic takes to empty once the producers pause for a rollout. It is nil for a new topic.
	Drain *metrics.Drain `json:"drain,omitempty"`

	// Oversized describes a key that is too large for one thread or one partition, so that no plan can keep up with it in
	// order. It is nil if there is no such key.
	Oversized *Oversized `json:"oversizedKey,omitempty"`

	// Brokers has the load on each broker under the first plan. It is nil without Demand.Cluster, or if that plan is
	// infeasible.
	Brokers *cluster.Report `json:"brokers,omitempty"`

	// Window is the busiest period of the trace. It is nil unless the traffic was recorded with timestamps.
	Window *Window `json:"window,omitempty"`

	// Enough names the smallest change that would do, whatever Demand.Choice and Demand.To ask for. It is [Today], or else
	// [Consumers], if that plan meets the demand within the target and with a chance of overload of at most 10%. It is empty if
	// neither does.
	Enough Choice `json:"enough,omitempty"`

	// WithoutQuotas is set only if Demand.Choice is [Quota]. It names the cheapest option that would throttle no tenant, and is
	// empty if there is none. If today's setup is within the target, [Advise] tries only [Today].
	WithoutQuotas Choice `json:"withoutQuotas,omitempty"`

	// LargestKey is the key with the highest peak rate. It is nil unless that key needs a noticeable part of a consumer.
	LargestKey *HotKey `json:"largestKey,omitempty"`

	// Generated describes the traffic if that was generated, and is nil if it was recorded.
	Generated *Generated `json:"-"`

	// Limits says what would have to happen for the first plan to fail, as it starts: at today's peak, with its first group. It is
	// nil if that plan is infeasible. With a Containment, the limits are those of the other keys' consumers. If bursts wait, they
	// are those of the mean load. A latency target can be missed before any of them.
	Limits metrics.Limits `json:"limits,omitempty"`

	// LatencyUnconfirmed is true if the input cannot show the bursts that decide the latency target, because it has no
	// timestamps, or is too sparse, too coarse or too large. A feasible plan then meets that target only if there are no such
	// bursts.
	LatencyUnconfirmed bool `json:"latencyUnconfirmed,omitempty"`

	// AssumedKeys is true if there was no traffic, so that the plans assume an even load; see [Demand.AssumeEvenLoad].
	AssumedKeys bool `json:"assumedKeys,omitempty"`

	// UnkeyedShare is the share of the load that the client does not place by its key, such as records with a null key. That
	// load is assumed to spread evenly over the partitions.
	UnkeyedShare float64 `json:"unkeyedShare,omitempty"`

	// AssumedRecordBytes is the size that every record is taken to have if the rates are in bytes but the traffic has no sizes.
	// Otherwise it is 0.
	AssumedRecordBytes float64 `json:"assumedRecordBytes,omitempty"`

	// IgnoresKeys is true if the producers' client does not partition by key at all.
	IgnoresKeys bool `json:"ignoresKeys,omitempty"`
}

// Find returns the plan for an option from a.Plans. It never returns nil, so a.Find(plan.Salted).Feasible is always safe. If
// the advice has no plan for that option, the result is infeasible, and has an empty Choice and no size.
func (a *Advice) Find(c Choice) *Proposal {
	// An empty plan is not feasible, so callers can ask for a.Find(c).Feasible without testing for nil.
	for _, p := range a.Plans {
		if p.Choice == c {
			return p
		}
	}
	return &Proposal{Utilisation: math.Inf(1)}
}

// Cheapest returns the plan with the lowest Cost among those in a.Plans for which matches returns true, or nil if there is
// none. A plan without a size has a Cost of 0, so matches should exclude those, for example by testing Feasible.
func (a *Advice) Cheapest(matches func(*Proposal) bool) (best *Proposal) {
	for _, p := range a.Plans {
		if matches(p) && (best == nil || p.Cost < best.Cost) {
			best = p
		}
	}
	return best
}

// ReorderingWayOut returns the cheapest plan that would be feasible with [Demand.AllowReorder], and that is infeasible only for
// lack of that permission. It returns nil if there is none.
func (a *Advice) ReorderingWayOut() *Proposal {
	return a.Cheapest(func(p *Proposal) bool { return p.Obstacle == BreaksOrder && !p.Choice.IgnoresOrder() })
}

// Proposed returns the first plan if that is feasible. Otherwise it returns the nearest alternative, which is the first of
// these that exists: the plan of a.Binding, the cheapest feasible plan of an option that the demand did not select, and
// [Advice.ReorderingWayOut]. It returns nil if there is none.
func (a *Advice) Proposed() *Proposal {
	switch {
	case a.Plans[0].Feasible:
		return a.Plans[0]
	case a.Binding != nil:
		return a.Binding.Plan
	}
	return cmp.Or(a.Cheapest(func(p *Proposal) bool { return p.Feasible }), a.ReorderingWayOut())
}

// WritesDecide reports whether the bottleneck of a plan is the write throughput of a partition, and not a consumer. That is so
// if its WriteUtilisation is above both the target and its Utilisation.
func (a *Advice) WritesDecide(p *Proposal) bool {
	return p.Written() > a.Demand.Utilisation+roundingSlack && p.Written() > p.Utilisation
}

// CountLastsTo returns the rate of the topic up to which the partition count of the first plan lasts, so that only consumers
// have to be added. The argument is that plan, or its [Proposal.AtStart], and must have a size.
func (a *Advice) CountLastsTo(p *Proposal) float64 {
	rate := p.Headroom.Rate
	mayAddConsumers := p.Consumers < p.Partitions && cmp.Or(a.Demand.MaxConsumers, p.Partitions) >= p.Partitions
	if !mayAddConsumers {
		return rate
	}
	// The carried rate allows for unlucky keys, and so can be below what a planned group reaches. The two would then seem
	// to contradict each other.
	rate = max(rate, p.CarriedRate)
	if first := a.Plans[0]; p.Threads == first.Threads {
		rate = max(rate, first.Headroom.Rate)
	}
	// Real keys can hash worse than the trials, and the largest group then reaches its limit sooner.
	if stages := p.Schedule; stages != nil && a.Demand.growth() == 1 && len(p.HotKeys) == 0 && a.Demand.LatencyP99Seconds == 0 {
		rate = max(p.Headroom.Rate, min(rate, stages[len(stages)-1].LastRate))
	}
	return rate
}

// AddFindings adds the caller's own findings to a.Findings, such as doubts about how the input was collected. If any finding is
// then a blocker, every plan becomes infeasible with the obstacle [Blocked]. The fields that someone could act on, such as
// Routing, are cleared, and the warnings about the withdrawn plan are removed.
func (a *Advice) AddFindings(findings ...finding.Finding) {
	a.Findings = finding.Merge(a.Findings, findings)
	if !finding.Blocked(a.Findings) {
		return
	}
	// A blocker means that an assumption behind the figures is false. Everything that someone could act on is removed,
	// so that no producer can load a routing which was calculated from that assumption.
	a.Findings = withoutMoot(a.Findings)
	for _, p := range a.Plans {
		p.Feasible = false
		p.Obstacle = Blocked
		p.Schedule = nil
	}
	for _, g := range a.ConsumerGroups {
		g.Plan, g.Alone = nil, nil
	}
	a.Routing = nil
	a.Unfit = nil
	a.Evidence = nil
	a.Brokers = nil
	a.Count = nil
	a.Stated = nil
	a.Faster = nil
	a.Binding = nil
	a.OtherAssignor = nil
	a.Drain = nil
	a.Oversized = nil
	a.Limits = nil
	a.Enough = ""
	a.WithoutQuotas = ""
}

// planCodes are the findings that describe a plan, and not the traffic.
var planCodes = []finding.Code{
	finding.PollTooSlow, finding.AddsPartitions, finding.PlanMovesKeys, finding.GroupTooLarge, finding.AboveLimit,
	finding.TemporaryOverload, finding.BacktestFailed,
	finding.HotKeysChange, finding.UnknownSize, finding.SharedLimit,
}

// withoutMoot leaves out the warnings about a withdrawn plan, and those that a blocker repeats.
func withoutMoot(findings []finding.Finding) []finding.Finding {
	// Advice on how to carry out a withdrawn plan would distract from the blocker, which is the only thing to fix.
	moot := slices.Clone(planCodes)
	for _, f := range findings {
		if f.Severity == finding.Blocker {
			moot = append(moot, f.Code)
		}
	}
	return slices.DeleteFunc(findings, func(f finding.Finding) bool {
		return f.Severity < finding.Blocker && slices.Contains(moot, f.Code)
	})
}

// Generated holds the description from which traffic was generated. Plans for such traffic are only as good as these
// assumptions.
type Generated struct {
	// Users and Tenants are the populations of the traffic. Either can be zero.
	Users, Tenants traffic.Population

	// PeakSeconds is the length of the busiest period. It is 0 if the shares of the keys never change.
	PeakSeconds float64
}

// A Baseline describes an existing topic and its consumer group if nothing changes.
type Baseline struct {
	// Partitions is today's partition count, as in Demand.Partitions.
	Partitions int `json:"partitions"`

	// Consumers is the size of today's group. It leaves out idle consumers, except for a single spare one.
	Consumers int `json:"consumers"`

	// Threads is the number of threads in each consumer.
	Threads int `json:"threads"`

	// Remedy is the option that Demand.Base has put in place. It is empty for plain key hashing and an ordinary group.
	Remedy Choice `json:"remedy,omitempty"`

	// Utilisation is that of the busiest consumer in its busiest window, after any growth.
	Utilisation float64 `json:"utilisation"`

	// RetiredKey helps to verify a change of the record key. It is the busiest value of Demand.OldKey, so a later record with
	// this key shows that some producer still uses the old key. It is zero without an OldKey, and if the new key has that value
	// too.
	RetiredKey partition.Name `json:"retiredKey,omitzero"`
}

// A Count explains the partition count of a new or enlarged topic.
//
// Partitions cannot be removed and are disruptive to add, so the planner leaves room to grow, and selects a count from a coarse
// series. For a new topic, that series is 6, 12, 24, 48, 96, 144 and so on. For an existing one, it is today's count times 2,
// 3, 4, 6, 8 and so on. The plan has the first count whose [Proposal.CarriedRate] reaches RequiredRate, unless the limits in
// the demand call for another.
type Count struct {
	// RequiredRate is the rate of the topic that the count must handle, which is usually twice today's peak. It is less for
	// [Overflow], and if the largest key alone would then take a consumer near the target. It is at least Need.Rate, unless
	// that key alone reaches the target.
	RequiredRate float64 `json:"requiredRate"`

	// KeyCeiling is the rate of the topic at which the largest key alone reaches the target, so that no count handles more. It
	// is set only if it is low enough to limit RequiredRate.
	KeyCeiling float64 `json:"keyCeiling,omitempty"`

	// UnevenKeys is true if the keys are so few or so skewed that even eight times Need.Partitions do not handle RequiredRate.
	UnevenKeys bool `json:"unevenKeys,omitempty"`

	// Irregular is true if the count is not from the series.
	Irregular bool `json:"irregular,omitempty"`

	// ForConsumers is the count that the plan would have if partitions had no write limit. It is 0 unless that count is lower.
	ForConsumers int `json:"forConsumers,omitempty"`

	// Smaller is the next smaller count of the series, or 0 if there is none.
	Smaller int `json:"smaller,omitempty"`

	// SmallerRate is the rate that Smaller would handle, with the routing and the threads of the plan.
	SmallerRate float64 `json:"smallerRate,omitempty"`

	// WithoutThreads is the recommendation if Demand.MaxThreads allows only the threads of Demand.Threads, which is usually one.
	// It is nil for an existing topic, for a plan that adds no threads, and if there would be no plan.
	WithoutThreads *Size `json:"withoutThreads,omitempty"`
}

// A Size is a partition count with a group whose consumers get no further threads; see [Count.WithoutThreads],
// [OtherAssignor] and [StatedGroup.FewestToKeepUp].
type Size struct {
	// Choice is the option of the plan that has this size. It is empty for [StatedGroup.FewestToKeepUp].
	Choice Choice `json:"choice,omitempty"`

	// Partitions is the partition count of the topic.
	Partitions int `json:"partitions"`

	// Consumers is the size of the group, including any spare consumer.
	Consumers int `json:"consumers"`

	// Utilisation is that of the busiest consumer.
	Utilisation float64 `json:"utilisation"`

	// UtilisationOneDown is like [Proposal.UtilisationOneDown]. Only [StatedGroup.FewestToKeepUp] has it.
	UtilisationOneDown *float64 `json:"utilisationOneDown,omitempty"`
}

// A Need is the result of the usual formula, which divides the rate of the topic by the throughput of one consumer or
// partition. It assumes a perfectly even load, and so is a lower bound for single-threaded consumers within the target.
type Need struct {
	// Rate is the peak rate of the topic after any growth. All plans are sized for it.
	Rate float64 `json:"rate"`

	// ConsumerRate is the usable throughput of one consumer: Demand.ConsumerRate times [Advice.ConsumerTarget].
	ConsumerRate float64 `json:"consumerRate"`

	// PartitionRate is the usable throughput of one partition: the lower of ConsumerRate and its write limit times the target.
	PartitionRate float64 `json:"partitionRate"`

	// Partitions is Rate divided by PartitionRate, rounded up. Other comments call it the count for even load.
	Partitions int `json:"partitions"`

	// Consumers is Rate divided by ConsumerRate, rounded up.
	Consumers int `json:"consumers"`

	// EvenConsumers is the group size of the cheapest plan if the keys were spread evenly. It is set only if the recommendation
	// needs more than three times as many consumers, which suggests that the record key is too coarse.
	EvenConsumers int `json:"evenConsumers,omitempty"`

	// ProcessingP99Seconds is the 99th percentile of the time to process one record. No plan has a lower p99 latency.
	ProcessingP99Seconds float64 `json:"processingP99Seconds"`

	// IdleP99Seconds is the p99 latency of the clients and the network alone, simulated with consumers that take no time. No
	// plan has a lower one either. It is 0 without a latency target.
	IdleP99Seconds float64 `json:"idleP99Seconds,omitempty"`
}

// Faster says how much faster today's consumers would have to become to meet the target on today's topic. Only their owners
// know whether that is possible, so the planner gives it no cost, and does not rank it. But unlike added partitions, it can be
// undone.
//
// With a latency target, the factor is found by simulation and meets that target, which may allow a backlog during bursts. The
// advice then has no Faster if its recommendation only enlarges the group, or if no option meets the latency target.
type Faster struct {
	// Factor is what the throughput of each consumer must be multiplied by. It is above 1.
	Factor float64 `json:"factor"`

	// Threads is the number of threads in each consumer that would do instead, on today's partitions and with enough room to
	// lose a consumer. It is 0 without Demand.PerThread, if the largest key alone fills a thread, if threads miss the latency
	// target, or if the caller has set a lower MaxThreads.
	Threads int `json:"threads,omitempty"`

	// Consumers is the size of the group with those threads, which is usually today's. It is 0 if Threads is.
	Consumers int `json:"consumers,omitempty"`

	// KeyUtilisation is the utilisation that the largest key alone gives one thread. More threads do not lower it.
	KeyUtilisation float64 `json:"keyUtilisation"`
}

// A Binding is a binding constraint: a limit in the demand without which there would be a feasible plan, or a plan that adds no
// partitions. In the second case, it is always a limit that has its default value.
type Binding struct {
	// Limit is the part of the demand to lift.
	Limit Limit `json:"limit"`

	// Plan is the recommendation for Demand.
	Plan *Proposal `json:"plan"`

	// Demand is that of the advice, with the limit raised just far enough.
	Demand Demand `json:"-"`
}

// A Proposal is a plan: the cheapest way to carry out one option, with its size, its loads and its costs. Use it only if
// Feasible is true. An infeasible plan often has all of its figures too, which show what the option would achieve.
//
// If no partition count and group make the option work, the plan has no size. Its Consumers is then 0, its Partitions is only a
// lower bound, and its Utilisation is +Inf, so that it passes no comparison with a limit. Its other figures are zero or nil,
// and its JSON has null for them.
type Proposal struct {
	// Choice is the option that the plan carries out.
	Choice Choice `json:"choice"`

	// Keeps is the option of Demand.Base if that stays in force under this plan, and is otherwise empty.
	Keeps Choice `json:"keeps,omitempty"`

	// Feasible is true if the plan keeps up with the traffic, and nothing in the demand or the findings rules it out. A plan
	// with a Containment or a Wait can be feasible although its Utilisation is above 1.
	Feasible bool `json:"feasible"`

	// Obstacle says why the plan is not feasible. It is empty for a feasible plan.
	Obstacle Obstacle `json:"obstacle,omitempty"`

	// GivesWay is true for a plan of [Consumers] that Demand.Choice cannot select, because that choice also allows today's group.
	GivesWay bool `json:"-"`

	// Partitions is the partition count of the topic once the plan is carried out.
	Partitions int `json:"partitions"`

	// CarriedRate is the highest rate of the topic that this partition count handles within the target, in nine of ten Monte
	// Carlo trials of where the keys hash. It assumes that each partition has its own consumer with Threads threads, or that a
	// share group keeps its number of members per partition. An option that lists hot keys may need a new list at that rate.
	CarriedRate float64 `json:"carriedRate"`

	// Consumers is the size of the group. If it is one more than Partitions, one consumer is a spare that takes over when
	// another is down. Only a share group can be larger still.
	Consumers int `json:"consumers"`

	// Threads is the number of threads in each consumer.
	Threads int `json:"threads"`

	// ConsumersToday is the group to start with, which is enough until the traffic grows. It is set only for the first plan,
	// and only if that group differs from Consumers and Threads, which are for the horizon. It can have more consumers than the
	// later group if it has fewer threads. See [Proposal.AtStart].
	ConsumersToday int `json:"consumersToday,omitempty"`

	// ThreadsToday is the number of threads in each of those consumers, and is set whenever ConsumersToday is.
	ThreadsToday int `json:"threadsToday,omitempty"`

	// Schedule has the groups to run as the peak rises, in that order. With growth, it leads from the group to start with to
	// that of Consumers and Threads at the horizon. Without growth, it starts with the plan's group, and ends with the largest
	// one that is useful on these partitions, so that it has the sizes for an autoscaler.
	//
	// Only a feasible first plan has a schedule, and not one for [Quota] or with a Containment or a Wait.
	Schedule []Stage `json:"schedule,omitempty"`

	// Poll has the settings that the consumers need, such as a lower max.poll.records. It is nil if the defaults of their
	// library cause no evictions. A share group always has it.
	Poll *Poll `json:"poll,omitempty"`

	// Utilisation is the load of the busiest consumer in its busiest window, divided by its capacity. Above 1, its lag grows.
	// With threads, it is the utilisation of the one thread that processes the largest key, if that is higher. For generated
	// keys, it is the median over many key sets, and for a sticky assignor the median over many assignments.
	Utilisation float64 `json:"utilisation"`

	// Variation says how Utilisation depends on the hashes of generated keys, and on the assignment.
	Variation

	// UtilisationOneDown is like Utilisation while one consumer is down, as during a rolling restart. It is nil for a group of
	// one, which then stops.
	UtilisationOneDown *float64 `json:"utilisationOneDown"`

	// Delay says how many other keys and tenants wait behind an overload. Its fields are nil for a plan without a size.
	metrics.Delay

	// Loads has the load of every consumer, busiest first. A spare consumer comes last, and has no partitions. The same keys
	// count as hot in all plans: those of [bench.Result.HotKeyCount] on today's partitions or, for a new topic, on the count
	// for even load.
	Loads []metrics.ConsumerLoad `json:"-"`

	// UtilisationLimit is the utilisation that [Advice.Apply] allows later traffic to reach. It is Demand.Utilisation, or the
	// plan's own utilisation if that is higher, so that a plan above the target passes a check on unchanged traffic.
	UtilisationLimit float64 `json:"utilisationLimit"`

	// WriteUtilisation is the write rate of the busiest partition, divided by Demand.PartitionRate. It is nil if no write limit
	// applies.
	WriteUtilisation *float64 `json:"writeUtilisation,omitempty"`

	// WriteLoads has the same figure for every partition, busiest first.
	WriteLoads []float64 `json:"-"`

	// HottestRate is the rate of the busiest partition in its busiest window.
	HottestRate float64 `json:"hottestRate"`

	// Imbalance is HottestRate divided by the mean rate of a partition at the peak. A perfect balance gives 1.
	Imbalance float64 `json:"imbalance"`

	// DecidedBy is the limit that the plan comes closest to, and so the one that determines its size.
	DecidedBy Limit `json:"decidedBy,omitempty"`

	// Risk is the chance of overload, from 0 to 1. It is the share of 200 Monte Carlo trials in which a consumer, or the one
	// thread of a key, exceeds its capacity. In a trial, the hot keys have today's rates but may be other keys, which hash to
	// other partitions. For a new topic, one consumer is also down. Risk is 1 if Utilisation or WriteUtilisation is above 1.
	Risk float64 `json:"risk"`

	// NeedsSameHotKeys is true if the plan lists hot keys and can fail once others become hot, and the traffic has no
	// timestamps to show whether that happens. Risk then assumes that it happens in half of the trials. That figure serves only
	// to rank the plans, and is null in JSON.
	NeedsSameHotKeys bool `json:"needsSameHotKeys,omitempty"`

	// Cost is the sum of Costs, by which the plans are ranked. Its unit is the cost of running one consumer.
	Cost float64 `json:"cost"`

	// Costs has the terms of that sum. It is zero for a plan without a size.
	Costs Costs `json:"costs,omitzero"`

	// Wait describes the backlog that bursts cause. It is set for an overloaded plan whose backlog drains again, and for a plan
	// that [Proposal.LetsBurstsWait]. In the second case, the target and the cost apply to the mean utilisation, and Risk is 0,
	// or null in JSON.
	Wait *Wait `json:"wait,omitempty"`

	// Containment is set if the plan isolates keys that stay overloaded, so that only the other keys keep up. It is nil for an
	// ordinary plan.
	Containment *Containment `json:"containment,omitempty"`

	// KeepsOrder is true if the records of every key stay in order, provided that the topic is drained during the rollout. A
	// plan with a Containment cannot drain the topic, and so keeps the order only if no key moves.
	KeepsOrder bool `json:"keepsOrder"`

	// SplitShare is the ordering loss: the share of all records whose key has no order guarantee. It is nil for a plan without
	// a size. With SplitsAnyKey, it counts the keys that were sent to several partitions in the simulation, and is nil if there
	// was no simulation.
	SplitShare *float64 `json:"splitShare"`

	// SplitsAnyKey is true if the plan uses the overflow partitioner, under which any key can lose its order.
	SplitsAnyKey bool `json:"splitsAnyKey,omitempty"`

	// LatencyP99Seconds is the 99th percentile of the time from a record's arrival until it has been processed. This field and
	// the next four come from a simulation. They are nil for a plan that was not simulated, such as one without a size, or one
	// that is ruled out and costs more than the recommendation. See also Demand.Brief.
	LatencyP99Seconds *float64 `json:"latencyP99Seconds"`

	// ReorderedShare is the share of the records that were processed after a later record of their key.
	ReorderedShare *float64 `json:"reorderedShare"`

	// Throughput is the number of records that the group processed per second, even if Demand.By is bytes.
	Throughput *float64 `json:"throughput"`

	// DivertedShare is the share of the records that [Overflow] sent away from their key's partition. It is nil for other
	// options.
	DivertedShare *float64 `json:"divertedShare,omitempty"`

	// Simulation is the result from which these figures come. [Advice.Experiment] returns the experiment of the first plan.
	Simulation *bench.Result `json:"-"`

	// KeysMovedShare is the share of the keys that go to another partition than today. This field and the next four describe
	// the rollout, as the same fields of a [bench.Result] do. They are nil for a new topic.
	KeysMovedShare *float64 `json:"keysMovedShare,omitempty"`

	// RecordsMovedShare is the churn: the share of the records that belong to those keys.
	RecordsMovedShare *float64 `json:"recordsMovedShare,omitempty"`

	// OvertakenRecords is the number of waiting records whose key moves, and which later records can overtake unless the topic
	// is drained first. It is nil if the plan adds partitions.
	OvertakenRecords *int `json:"overtakenRecords,omitempty"`

	// AtRisk says for how long, and for how many records at most, the order could be lost if the plan's partitions were added
	// without any other step. It is nil unless the plan adds partitions and that moves keys.
	AtRisk *metrics.AtRisk `json:"atRisk,omitempty"`

	// Switch says how long today's backlog takes to clear during the rollout, if the producers pause and if they keep sending.
	Switch *metrics.Switch `json:"switch,omitempty"`

	// Headroom says how much more traffic the plan can take. It is nil for a plan without a size.
	Headroom *Headroom `json:"headroom,omitempty"`

	// Backtest tests the option on traffic that it was not sized for. It needs a trace with timestamps, and can be nil even
	// then. [Advise] sets it only for the first plan, and [Review] for every simulated one.
	Backtest *Backtest `json:"backtest,omitempty"`

	// HotKeys lists the keys that the plan pins, isolates or salts, largest first, with their partitions.
	HotKeys []HotKey `json:"hotKeys"`

	// Fit is set only if that list was made for generated keys, and says for what group and load.
	Fit *Fit `json:"fit,omitempty"`

	// Pools has the ranges of partitions under [PerTenant], and is nil for other options. The shared pool is first.
	Pools []Pool `json:"pools,omitempty"`

	// Quotas has the rate limits of the tenants under [Quota] and [PerTenant]. Under Quota, the loads and the Delay of the plan
	// are those of the traffic that the quotas admit. That plan is not ranked, so its Risk and Cost are 0, or null in JSON.
	Quotas *metrics.Quotas `json:"quotas,omitempty"`

	// UnthrottledRate is the combined peak rate of the tenants that are within their quotas. It is set only if the quotas
	// throttle some other tenant.
	UnthrottledRate float64 `json:"unthrottledRate,omitempty"`
}

// Written returns the value of WriteUtilisation, or 0 if no write limit applies.
func (p *Proposal) Written() float64 { return *cmp.Or(p.WriteUtilisation, new(0.0)) }

// AtStart returns a copy of p that describes the group to start with, before the traffic grows. The copy has that group's
// Consumers and Threads, its utilisations at today's peak, its CarriedRate, and a Headroom with only its Rate. The other fields
// still describe the horizon. Without growth, the copy equals p.
func (p *Proposal) AtStart() *Proposal {
	first := *p
	first.Consumers = cmp.Or(p.ConsumersToday, p.Consumers)
	first.Threads = cmp.Or(p.ThreadsToday, p.Threads)
	h := p.Headroom
	if h == nil || h.TodayRate == 0 {
		return &first
	}
	first.Utilisation = h.TodayUtilisation
	first.UtilisationOneDown = h.TodayUtilisationOneDown
	first.Variation = h.TodayVariation
	first.CarriedRate = h.TodayCarriedRate
	first.WriteUtilisation = &h.TodayWriteUtilisation
	first.Headroom = &Headroom{Rate: h.TodayRate}
	if p.ConsumersToday == 0 { // One group has one such rate, although two searches for that of overflow end apart.
		first.Headroom.Rate = h.Rate
	}
	return &first
}

// proposalFields is a Proposal without its methods for JSON.
type proposalFields Proposal

// MarshalJSON implements [json.Marshaler]. It writes null for the figures that a plan does not have, because a utilisation, a
// risk or a cost of 0 would make it look like the best plan.
func (p Proposal) MarshalJSON() ([]byte, error) {
	var fields any = proposalFields(p)
	if math.IsInf(p.Utilisation, 1) {
		fields = struct {
			proposalFields
			CarriedRate      *float64 `json:"carriedRate"`
			Utilisation      *float64 `json:"utilisation"`
			UtilisationLimit *float64 `json:"utilisationLimit"`
			HottestRate      *float64 `json:"hottestRate"`
			Imbalance        *float64 `json:"imbalance"`
			Risk             *float64 `json:"risk"`
			Cost             *float64 `json:"cost"`
		}{proposalFields: proposalFields(p)}
	} else if p.Choice == Quota {
		fields = struct {
			proposalFields
			Risk *float64 `json:"risk"`
			Cost *float64 `json:"cost"`
		}{proposalFields: proposalFields(p)}
	} else if p.NeedsSameHotKeys || p.LetsBurstsWait() {
		fields = struct {
			proposalFields
			Risk *float64 `json:"risk"`
		}{proposalFields: proposalFields(p)}
	}
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false) // The caller's encoder decides that.
	err := encoder.Encode(fields)
	return text.Bytes(), err
}

// UnmarshalJSON implements [json.Unmarshaler], and reads what [Proposal.MarshalJSON] writes. A plan without a size gets its
// Utilisation of +Inf back.
func (p *Proposal) UnmarshalJSON(data []byte) error {
	err := json.Unmarshal(data, (*proposalFields)(p))
	if p.Consumers == 0 {
		p.Utilisation = math.Inf(1)
	}
	return err
}

// ListsGeneratedKeys reports whether the plan's list of hot keys has generated keys, or was made to suit the partitions of
// generated keys. Such a plan shows what a list of the real hot keys would achieve, but producers cannot use it. Plan again
// with real keys before you deploy it.
func (p *Proposal) ListsGeneratedKeys() bool {
	fitted := p.Fit != nil && len(p.HotKeys) > 0
	return fitted || slices.ContainsFunc(p.HotKeys, func(k HotKey) bool { return k.Invented })
}

// A Limit names a requirement in a [Demand] that can determine the size of a plan, or rule out every plan.
type Limit string

// These are the limits. Only a [Binding] has the last five.
const (
	// ConsumerLimit is the throughput of a consumer: Demand.ConsumerRate, with the target Demand.Utilisation.
	ConsumerLimit Limit = "utilisation"

	// PartitionLimit is the write throughput of a partition, Demand.PartitionRate.
	PartitionLimit Limit = "partition-rate"

	// AssignmentLimit is the rule that at most 2% of the assignments of a sticky assignor may be overloaded; see [Variation].
	AssignmentLimit Limit = "assignments"

	// RecoveryLimit is the need to clear a backlog, as in Demand.OutageSeconds and Demand.DrainSeconds.
	RecoveryLimit Limit = "recovery"

	// LatencyLimit is Demand.LatencyP99Seconds.
	LatencyLimit Limit = "latency"

	// CountLimit is the proposed partition count, Demand.To.
	CountLimit Limit = "to"

	// MaxThreadsLimit is Demand.MaxThreads.
	MaxThreadsLimit Limit = "max-threads"

	// MaxConsumersLimit is Demand.MaxConsumers.
	MaxConsumersLimit Limit = "max-consumers"

	// MaxPartitionsLimit is Demand.MaxPartitions.
	MaxPartitionsLimit Limit = "max-partitions"

	// KeysLimit is [Demand.KeysMustStay]. The plan that lifts it is for a new topic that replaces today's.
	KeysLimit Limit = "keys-must-stay"
)

// Headroom says how much a plan can take beyond the traffic that it was sized for: growth, a new hot key, and an outage. Except
// for NewKeyRate, its rates are those of the whole topic, if all keys grow alike.
type Headroom struct {
	// Rate is the rate at which a consumer or a partition reaches the target, or the group its [AssignmentLimit]. For a plan that is above the target, it is below
	// the rate that was planned for.
	Rate float64 `json:"rate"`

	// TodayRate is like Rate for the group to start with; see [Proposal.ConsumersToday]. This field and the next five are set
	// only if the traffic grows, and only for the first plan and for [Today].
	TodayRate float64 `json:"todayRate,omitempty"`

	// TodayCarriedRate is like [Proposal.CarriedRate], with the threads of that group.
	TodayCarriedRate float64 `json:"todayCarriedRate,omitempty"`

	// TodayUtilisation is the utilisation of that group's busiest consumer at today's peak.
	TodayUtilisation float64 `json:"todayUtilisation,omitempty"`

	// TodayUtilisationOneDown is the same while one consumer is down. It is nil for a group of one.
	TodayUtilisationOneDown *float64 `json:"todayUtilisationOneDown,omitempty"`

	// TodayWriteUtilisation is like [Proposal.WriteUtilisation] at today's peak. It is 0 if no write limit applies.
	TodayWriteUtilisation float64 `json:"todayWriteUtilisation,omitempty"`

	// TodayVariation is the variation of TodayUtilisation.
	TodayVariation Variation `json:"todayVariation,omitzero"`

	// ActRate is the rate at which it is time to act, because another plan becomes cheaper, or else a consumer reaches its
	// capacity. It is set only if the recommendation is to change nothing, although today's setup is above the target.
	ActRate float64 `json:"actRate,omitempty"`

	// NewKeyRate is the highest rate that one additional key could have without causing an overload, wherever it lands.
	NewKeyRate float64 `json:"newKeyRate"`

	// CatchUpSeconds is the time to clear the backlog of a one-hour outage while the peak lasts. It includes the time in which
	// consumers wait for fetches, for record locks or for a hot key, and errs on the long side. It is nil if the group never
	// catches up.
	CatchUpSeconds *float64 `json:"catchUpSeconds"`

	// FewestConsumers is the size of the cheapest group for today's topic, if the group were allowed to shrink. It is set only
	// if the recommendation is to change nothing, and only if it is smaller than today's group.
	FewestConsumers int `json:"fewestConsumers,omitempty"`
}

// Oversized describes a key that needs the whole capacity of one thread or one partition, or more. Its records can be processed
// in order only there, so no number of partitions or consumers keeps up with it.
type Oversized struct {
	// HotKey has the key and its peak rate.
	HotKey

	// Limit says what the key fills: [ConsumerLimit] for a thread, or [PartitionLimit] for the writes to a partition.
	Limit Limit `json:"limit"`

	// Utilisation is what this key alone gives that thread or partition. It is at least 1.
	Utilisation float64 `json:"utilisation"`

	// Isolation says whether isolating the key would at least protect the other keys. It is empty if there is an ordinary
	// feasible plan, if the demand selects another option, or if the key cannot be isolated, as a null key cannot.
	Isolation Prospect `json:"isolation,omitempty"`

	// PeakSeconds is the length of the peak that WaitSeconds assumes, which is one window; see [Demand.WindowSeconds].
	PeakSeconds float64 `json:"peakSeconds"`

	// WaitSeconds is how far the key's consumer has fallen behind after that peak if nothing changes. It is for today's topic
	// and group or, for a new topic, for the count for even load. [Proposal.Delay] says who else has to wait.
	WaitSeconds float64 `json:"waitSeconds"`
}

// A HotKey is one of the largest keys, with its rate. In a list of tenants, it is a tenant.
type HotKey struct {
	// Key is the key as text, in the topic's key encoding. Call [partition.Name.Reveal] to get it as a string.
	Key partition.Name `json:"key"`

	// Rate is the rate of the key in its own busiest window.
	Rate float64 `json:"rate"`

	// Share is Rate divided by the peak rate of the topic.
	Share float64 `json:"share"`

	// Partitions lists where a plan sends the key. It is set only in [Proposal.HotKeys] and [Containment.Keys].
	Partitions []int `json:"partitions,omitempty"`

	// Invented is true for a generated key, which only stands for the real key of the same rank.
	Invented bool `json:"invented,omitempty"`
}

// A Pool is a range of partitions under the option [PerTenant]. It belongs to one large tenant, or is shared by all small ones.
type Pool struct {
	// Tenant is the tenant that has the pool to itself. It is zero for the shared pool.
	Tenant partition.Name `json:"tenant,omitzero"`

	// Tenants is the number of tenants that use the pool.
	Tenants int `json:"tenants"`

	// Partitions is the number of partitions in the pool. Each has its own consumer.
	Partitions int `json:"partitions"`

	// Rate is the peak rate of the largest tenant in the pool.
	Rate float64 `json:"rate"`
}

// A Window is the busiest period of a trace, and says how the planner has used that trace.
type Window struct {
	// Start is the time of the first record in the window.
	Start time.Time `json:"start"`

	// Seconds is the length of the window, in the trace's own time.
	Seconds float64 `json:"seconds"`

	// Rate is the rate of the trace in the window, before any scaling or growth.
	Rate float64 `json:"rate"`

	// Widened is true if the window was made longer, because the usual one had too few records to be scaled up.
	Widened bool `json:"widened"`

	// Scaled is true if the trace was treated as a sample and scaled to a stated rate, and false if it gave the rate itself.
	Scaled bool `json:"scaled"`

	// Replayed is true if the simulations replayed the trace, and false if they sent steady traffic at the rates of a window.
	Replayed bool `json:"replayed"`
}

// ConsumerTarget returns the utilisation that a consumer should not exceed, such as 0.8. That is Demand.Utilisation, or less if
// the group needs more spare capacity to recover from an outage within Demand.DrainSeconds.
func (a *Advice) ConsumerTarget() float64 { return a.Demand.consumerTarget() }
