package plan

import (
	"bytes"
	"cmp"
	"encoding/json"
	"math"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/cluster"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
)

// This file has the types of the answer. Their JSON is the plan file, so the names of the fields are a public
// interface.

// Advice holds the plans for a topic. Rates are per second at the planning horizon, in the unit Demand.By.
type Advice struct {
	Demand Demand      `json:"parameters"` // with its defaults, and with the rate and record size of the traffic
	Need   Need        `json:"need"`       // what the usual formula gives
	Plans  []*Proposal `json:"plans"`      // the recommendation, and then the others in the order of Choices

	// HotKeyDecides is true if one key or a few are so large that they decide the plan, or that there is none. Between them, Plans
	// and Unfit then have a size for [Partitions], [Isolated] and [Salted], unless the topic has the highest count or no key can be listed.
	HotKeyDecides bool `json:"hotKeyDecides,omitempty"`
	// Unfit shows how far those choices and [Threads] would get, where Plans has no size for them. Such a proposal is never
	// feasible, may exceed the maxima of the demand, and has no simulation.
	Unfit []*Proposal `json:"unfit,omitempty"`

	// Routing configures producers for the first plan, and holds real keys. It is nil if that plan is infeasible.
	Routing *deploy.Plan `json:"-"`
	// Findings are those of the traffic and of the first plan. If one is a blocker, no plan is feasible.
	Findings []finding.Finding `json:"findings,omitempty"`
	// Assumptions are the defaults that the planner has applied. Those of generated traffic come from package traffic.
	Assumptions []finding.Assumption `json:"-"`
	// Evidence is set only by [Review], and is nil with a blocker.
	Evidence *Evidence `json:"-"`

	Count     *Count          `json:"count,omitempty"`        // nil unless the first plan is feasible, sets a new count, and has no pools or containment
	Today     *Baseline       `json:"today,omitempty"`        // nil for a new topic
	Faster    *Faster         `json:"faster,omitempty"`       // nil unless faster consumers would bring today's topic to the limit
	Binding   *Binding        `json:"binding,omitempty"`      // nil unless one limit forces a refusal, or added partitions
	Drain     *metrics.Drain  `json:"drain,omitempty"`        // nil for a new topic
	Oversized *Oversized      `json:"oversizedKey,omitempty"` // nil if every key can be kept in order
	Brokers   *cluster.Report `json:"brokers,omitempty"`      // nil without a cluster or a feasible plan
	Window    *Window         `json:"window,omitempty"`       // nil without times

	// Enough is [Today], or else [Consumers], if that plan meets the demand within the limit and with a risk of at most 10%,
	// whatever Demand.Choice and Demand.To ask for. It is empty if neither plan does.
	Enough Choice `json:"enough,omitempty"`
	// WithoutQuotas is set only for the choice [Quota]. It is the cheapest plan that holds nobody back, and is empty if there
	// is none. [Advise] tries only [Today] if that is within its limits.
	WithoutQuotas Choice `json:"withoutQuotas,omitempty"`

	LargestKey *HotKey `json:"largestKey,omitempty"` // nil unless it needs a noticeable part of a consumer
	// Generated is set for traffic that was not recorded. KeyMargin is then set too, unless the first plan is
	// infeasible or a key of any size fits.
	Generated *Generated `json:"-"`
	KeyMargin *KeyMargin `json:"keyMargin,omitempty"`

	// LatencyUnconfirmed is true if the input has no times, or is too sparse, coarse or large to show the bursts that decide
	// the latency target. A feasible plan then meets that target only if there are no such bursts.
	LatencyUnconfirmed bool `json:"latencyUnconfirmed,omitempty"`

	AssumedKeys        bool    `json:"assumedKeys,omitempty"`        // there was no traffic, so load is even
	UnkeyedShare       float64 `json:"unkeyedShare,omitempty"`       // of the load; assumed to spread evenly
	AssumedRecordBytes float64 `json:"assumedRecordBytes,omitempty"` // set if rates are in bytes, but sizes are unknown
	IgnoresKeys        bool    `json:"ignoresKeys,omitempty"`        // the client does not partition by key
}

// Find returns the plan for a choice. It has no size and no Choice if the choice does not apply to the topic.
func (a *Advice) Find(c Choice) *Proposal {
	// An empty plan is not feasible, so callers can ask for a.Find(c).Feasible without testing for nil.
	for _, p := range a.Plans {
		if p.Choice == c {
			return p
		}
	}
	return &Proposal{Utilisation: math.Inf(1)}
}

// Cheapest returns the cheapest of the plans that match, or nil.
func (a *Advice) Cheapest(matches func(*Proposal) bool) (best *Proposal) {
	for _, p := range a.Plans {
		if matches(p) && (best == nil || p.Cost < best.Cost) {
			best = p
		}
	}
	return best
}

// ReorderingWayOut returns the cheapest plan that only the order of hot keys rules out, or nil.
func (a *Advice) ReorderingWayOut() *Proposal {
	return a.Cheapest(func(p *Proposal) bool { return p.Obstacle == BreaksOrder && !p.Choice.IgnoresOrder() })
}

// Proposed returns the first plan if that is feasible, and else the plan that is nearest to being allowed. It may be nil.
func (a *Advice) Proposed() *Proposal {
	switch {
	case a.Plans[0].Feasible:
		return a.Plans[0]
	case a.Binding != nil:
		return a.Binding.Plan
	}
	return cmp.Or(a.Cheapest(func(p *Proposal) bool { return p.Feasible }), a.ReorderingWayOut())
}

// WritesDecide reports whether a partition of a plan is above the target for its writes, and fuller than any consumer.
func (a *Advice) WritesDecide(p *Proposal) bool {
	return p.Written() > a.Demand.Utilisation+roundingSlack && p.Written() > p.Utilisation
}

// CountLastsTo returns the rate of the topic up to which the first plan needs only more consumers. The argument is that plan,
// or its [Proposal.AtStart].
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
	return rate
}

// AddFindings adds findings to a. A blocker withdraws every plan.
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
	}
	a.Routing = nil
	a.Unfit = nil
	a.Evidence = nil
	a.Brokers = nil
	a.Count = nil
	a.Faster = nil
	a.Binding = nil
	a.Drain = nil
	a.Oversized = nil
	a.KeyMargin = nil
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

// Generated holds the assumptions behind synthetic traffic.
type Generated struct {
	Users, Tenants traffic.Population // either can be zero
	PeakSeconds    float64            // length of the busiest period; 0 if the shares of the keys never change
}

// A Baseline is the load of a topic as it is.
type Baseline struct {
	Partitions  int     `json:"partitions"`       // the same as Demand.Partitions
	Consumers   int     `json:"consumers"`        // Demand.Consumers, but at most one per partition
	Threads     int     `json:"threads"`          // in each consumer
	Remedy      Choice  `json:"remedy,omitempty"` // that of Demand.Base
	Utilisation float64 `json:"utilisation"`      // of the busiest consumer, in its worst window
	// RetiredKey is the largest value of Demand.OldKey, unless the new key has that value too. A later record with this key
	// shows that its producer has not switched.
	RetiredKey partition.Name `json:"retiredKey,omitzero"`
}

// A Count holds the reasons for the partition count of a new or grown topic. That count is the first of 6, 12, 24, 48, 96,
// 144 and so on, or of today's times 2, 3, 4, 6, 8 and so on, whose Proposal.CarriedRate reaches RequiredRate, unless the
// limits of the demand call for another.
type Count struct {
	// RequiredRate is twice today's peak, or less for Overflow and if the largest key would need most of the limit. It
	// is at least Need.Rate, unless that key alone reaches the limit.
	RequiredRate float64 `json:"requiredRate"`
	// KeyCeiling is the rate at which that key reaches the limit. It is set only if it has lowered RequiredRate.
	KeyCeiling float64 `json:"keyCeiling,omitempty"`
	// UnevenKeys is true if the keys are so few or so uneven that even eight times Need.Partitions do not carry that rate.
	UnevenKeys bool `json:"unevenKeys,omitempty"`

	// Irregular is true for a count outside that series.
	Irregular bool `json:"irregular,omitempty"`
	// ForConsumers is the count that the plan would have without a write limit. It is set only if that count is lower.
	ForConsumers int `json:"forConsumers,omitempty"`

	// Smaller is the next smaller count, or 0. It carries SmallerRate, with the remedy and the threads of the plan.
	Smaller     int     `json:"smaller,omitempty"`
	SmallerRate float64 `json:"smallerRate,omitempty"`

	// WithoutThreads is what the same routing takes on a new topic with plain consumers. It is nil for a plan without
	// threads, and if no plain group fits.
	WithoutThreads *Size `json:"withoutThreads,omitempty"`
}

// A Size is a topic with a group of plain consumers.
type Size struct {
	Partitions  int     `json:"partitions"`  // of the whole topic
	Consumers   int     `json:"consumers"`   // each with one thread, including any spare
	Utilisation float64 `json:"utilisation"` // of the busiest consumer
}

// A Need is the lower bound: the capacity required if load were perfectly even.
type Need struct {
	Rate          float64 `json:"rate"`          // of the topic at its peak, after any growth
	ConsumerRate  float64 `json:"consumerRate"`  // usable throughput of one consumer
	PartitionRate float64 `json:"partitionRate"` // usable throughput of one partition
	Partitions    int     `json:"partitions"`    // Rate / PartitionRate, rounded up
	Consumers     int     `json:"consumers"`     // Rate / ConsumerRate, rounded up
	// EvenConsumers is the group of the cheapest plan if the keys were spread evenly. It is set only if the
	// recommendation needs several times as many, which means that the key is too coarse.
	EvenConsumers int `json:"evenConsumers,omitempty"`

	// No plan's p99 latency is below these: that of the processing time, and that of the clients and the network with
	// consumers that take no time. The second is simulated, and only for a latency target.
	ProcessingP99Seconds float64 `json:"processingP99Seconds"`
	IdleP99Seconds       float64 `json:"idleP99Seconds,omitempty"` // 0 without a latency target
}

// Faster says how fast today's consumers must become to be within the limit, on today's topic. Only their owners know
// whether that is possible, so it has no cost. But unlike added partitions, it can be undone.
//
// With a latency target, the factor is simulated and meets that target, for which bursts may wait. The advice then has no
// factor if it only enlarges the group, or if no remedy meets the target.
type Faster struct {
	Factor float64 `json:"factor"` // by which each consumer must become faster
	// Threads is the number of threads per consumer that a plan for today's partitions has, so that the group can also lose a
	// consumer. It is 0 without Demand.PerThread, if the largest key fills its one thread, if threads miss the latency target,
	// and if the demand has its own MaxThreads, which is lower.
	Threads int `json:"threads,omitempty"`
	// Consumers is the size of the group with those threads. It is usually today's, and 0 if Threads is.
	Consumers int `json:"consumers,omitempty"`
	// KeyUtilisation is what the largest key alone needs of one thread. Threads do not lower it.
	KeyUtilisation float64 `json:"keyUtilisation"`
}

// A Binding is a limit of the demand without which there would be a plan, or a plan that adds no partitions.
type Binding struct {
	Limit Limit     `json:"limit"` // the part of the demand to lift
	Plan  *Proposal `json:"plan"`  // the cheapest without that limit
}

// A Proposal is the cheapest plan of one choice. If the choice has no size, Consumers is 0, Partitions is the
// lower bound, and Utilisation is +Inf, which is within no limit. Its JSON then has null for the figures of a size.
type Proposal struct {
	Choice   Choice   `json:"choice"`             // the remedy that the plan brings
	Keeps    Choice   `json:"keeps,omitempty"`    // the remedy of Demand.Base, if it stays in force
	Feasible bool     `json:"feasible"`           // the plan fits, and nothing rules it out
	Obstacle Obstacle `json:"obstacle,omitempty"` // empty if the plan is feasible

	Partitions int `json:"partitions"` // of the topic, once the plan is carried out
	// CarriedRate is the highest rate at which the count is within its limits in nine trials of ten, if each partition has
	// a consumer of its own with Threads threads. A share group keeps its members for each partition instead. A
	// remedy that lists keys may need a new table for that rate.
	CarriedRate float64 `json:"carriedRate"`
	Consumers   int     `json:"consumers"` // if they are one more than Partitions, one is a spare
	Threads     int     `json:"threads"`   // per consumer
	// ConsumersToday is the group that is enough until the traffic grows. It is set only for the first plan, and only
	// if it differs from the group above, which is for the horizon. Without threads, it can have more consumers.
	ConsumersToday int `json:"consumersToday,omitempty"`
	ThreadsToday   int `json:"threadsToday,omitempty"` // in each of those consumers
	// Poll holds settings that the consumers need. It is nil if Kafka's defaults cause no evictions, except for a share group.
	Poll *Poll `json:"poll,omitempty"`

	// Utilisation is that of the busiest consumer in its worst window. With threads, it is that of the largest key on
	// its one thread if that is higher. For invented keys, it is the median over other names.
	Utilisation float64 `json:"utilisation"`
	// UtilisationOneDown is the same while one consumer is down. It is nil for a group of one, which then stops.
	UtilisationOneDown *float64 `json:"utilisationOneDown"`
	// Delay says who waits behind an overload. Its fields are nil for a plan without a size.
	metrics.Delay
	// Loads has every consumer, busiest first. A spare one comes last, and has no partitions. The hot keys are the same for all
	// plans: those of [bench.Result.HotKeyCount] on today's partitions or, for a new topic, on the count for even load.
	Loads []metrics.ConsumerLoad `json:"-"`
	// UtilisationLimit is the limit for [Advice.Apply]: Demand.Utilisation, or the plan's own if that is higher.
	UtilisationLimit float64 `json:"utilisationLimit"`
	// WriteUtilisation is that of the busiest partition, relative to Demand.PartitionRate. It is nil without that limit.
	WriteUtilisation *float64  `json:"writeUtilisation,omitempty"`
	WriteLoads       []float64 `json:"-"`                   // the same for every partition, busiest first
	HottestRate      float64   `json:"hottestRate"`         // of the busiest partition, in its worst window
	Imbalance        float64   `json:"imbalance"`           // HottestRate / mean partition rate at the peak
	DecidedBy        Limit     `json:"decidedBy,omitempty"` // the limit that the plan comes closest to

	// Risk is the share of trials in which a consumer, or the one thread of a key, exceeds 100%. In a trial,
	// other keys are as hot as today's, and the group of a new topic has one consumer down. Risk is 1 if Utilisation or
	// WriteUtilisation is above 1.
	Risk float64 `json:"risk"`
	// NeedsSameHotKeys is true if the plan lists keys and can fail once others are hot, and the traffic has no times to show
	// whether that happens. Risk then assumes so in half of the trials. It serves only the ranking, and is null in JSON.
	NeedsSameHotKeys bool    `json:"needsSameHotKeys,omitempty"`
	Cost             float64 `json:"cost"`           // the sum of Costs
	Costs            Costs   `json:"costs,omitzero"` // zero for a plan without a size

	// Wait is set for an overloaded plan whose backlog drains, and for one that [Proposal.LetsBurstsWait]. The latter has its
	// limit and its cost for the mean utilisation. Its Risk is 0, and null in JSON.
	Wait *Wait `json:"wait,omitempty"`
	// Containment is nil unless the plan is feasible although a key stays overloaded.
	Containment *Containment `json:"containment,omitempty"`

	// KeepsOrder is true if every key stays in order, provided that the topic is drained for the switch. A plan with a
	// Containment has no drain, and so keeps the order only if no key moves.
	KeepsOrder bool `json:"keepsOrder"`
	// SplitShare is the share of all records whose keys have no order any more. It is nil for a plan without a size. With
	// SplitsAnyKey, it has the keys that the overflow router splits in the simulation, and is nil without one.
	SplitShare   *float64 `json:"splitShare"`
	SplitsAnyKey bool     `json:"splitsAnyKey,omitempty"`
	// These are simulated with the Kafka model. They are nil for a plan without a size, and for one that is ruled out
	// and costs more than the recommendation.
	LatencyP99Seconds *float64      `json:"latencyP99Seconds"`
	ReorderedShare    *float64      `json:"reorderedShare"`          // of the records, from 0 to 1
	Throughput        *float64      `json:"throughput"`              // records that the group processes per second
	DivertedShare     *float64      `json:"divertedShare,omitempty"` // of the records; only for Overflow
	Simulation        *bench.Result `json:"-"`                       // the run that has given these figures

	// These describe the switch from today's topic, as in a [bench.Result]. They are nil for a new topic.
	KeysMovedShare    *float64        `json:"keysMovedShare,omitempty"`
	RecordsMovedShare *float64        `json:"recordsMovedShare,omitempty"`
	OvertakenRecords  *int            `json:"overtakenRecords,omitempty"` // nil if the topic grows
	AtRisk            *metrics.AtRisk `json:"atRisk,omitempty"`           // of only adding the partitions; nil unless that moves keys
	Switch            *metrics.Switch `json:"switch,omitempty"`

	Headroom *Headroom `json:"headroom,omitempty"` // nil for a plan without a size
	Backtest *Backtest `json:"backtest,omitempty"` // nil without times; only [Review] has it for every plan
	HotKeys  []HotKey  `json:"hotKeys"`            // largest first
	Fit      *Fit      `json:"fit,omitempty"`      // only for a table that is fitted to invented keys
	Pools    []Pool    `json:"pools,omitempty"`    // only for PerTenant; the shared pool is first

	// Quotas is set for [Quota] and [PerTenant]. The loads and the delay of the former are those of the admitted traffic. That
	// plan is not ranked, so its Risk and Cost are 0, and null in JSON.
	Quotas *metrics.Quotas `json:"quotas,omitempty"`
	// UnthrottledRate is the peak of the other tenants together, if some are held back.
	UnthrottledRate float64 `json:"unthrottledRate,omitempty"`
}

// Written returns WriteUtilisation, or 0 without a write limit.
func (p *Proposal) Written() float64 { return *cmp.Or(p.WriteUtilisation, new(0.0)) }

// AtStart returns a copy of p with the group for today's rate, and with that group's utilisations, carried rate and
// Headroom.Rate. The other fields stay those of the horizon.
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

// MarshalJSON writes null for the figures that a plan does not have. A 0 would look like the best plan.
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

// UnmarshalJSON reads what [Proposal.MarshalJSON] writes.
func (p *Proposal) UnmarshalJSON(data []byte) error {
	err := json.Unmarshal(data, (*proposalFields)(p))
	if p.Consumers == 0 {
		p.Utilisation = math.Inf(1)
	}
	return err
}

// ListsInventedKeys reports whether the routing lists keys whose real names are unknown, or is fitted to such keys. The plan
// then shows what a list of the largest keys would achieve, but producers cannot use it.
func (p *Proposal) ListsInventedKeys() bool {
	fitted := p.Fit != nil && len(p.HotKeys) > 0
	return fitted || slices.ContainsFunc(p.HotKeys, func(k HotKey) bool { return k.Invented })
}

// A Limit is a part of a [Demand] that can decide the size of a plan.
type Limit string

// The limits.
const (
	ConsumerLimit  Limit = "utilisation"
	PartitionLimit Limit = "partition-rate"
	RecoveryLimit  Limit = "recovery"
	LatencyLimit   Limit = "latency"

	// Only a [Binding] has these.
	CountLimit         Limit = "to"
	MaxThreadsLimit    Limit = "max-threads"
	MaxConsumersLimit  Limit = "max-consumers"
	MaxPartitionsLimit Limit = "max-partitions"
	KeysLimit          Limit = "keys-must-stay" // the plan is for a new topic that replaces today's
)

// Headroom says what a plan survives. Its rates are those of the whole topic, if all keys grow alike.
type Headroom struct {
	// Rate is where a consumer or a partition reaches its limit. For a plan above the limit, that is below today's rate.
	Rate float64 `json:"rate"`
	// TodayRate is like Rate for the group that the first plan starts with, and for [Today]. It is 0 without growth.
	TodayRate        float64 `json:"todayRate,omitempty"`
	TodayCarriedRate float64 `json:"todayCarriedRate,omitempty"` // like Proposal.CarriedRate, with that group's threads
	// These are the utilisations of that group at today's peak, as in a [Proposal].
	TodayUtilisation        float64  `json:"todayUtilisation,omitempty"`
	TodayUtilisationOneDown *float64 `json:"todayUtilisationOneDown,omitempty"` // nil for a group of one
	TodayWriteUtilisation   float64  `json:"todayWriteUtilisation,omitempty"`   // 0 without a write limit
	// ActRate is where another plan becomes cheaper, or else where a consumer is full. It is set only if the
	// recommendation is to change nothing, although today is above the limit.
	ActRate    float64 `json:"actRate,omitempty"`
	NewKeyRate float64 `json:"newKeyRate"` // of one more key that fills a consumer, wherever it lands
	// CatchUpSeconds is the time to clear the backlog of a one-hour outage while the peak lasts. It counts the time in which
	// consumers wait for fetches, for record locks or for a hot key, and errs on the long side. It is nil if the plan never catches up.
	CatchUpSeconds *float64 `json:"catchUpSeconds"`
	// FewestConsumers is the cheapest group for today's topic, if it were allowed to shrink. It is set only if the
	// recommendation is to change nothing, and only if it is smaller than today's.
	FewestConsumers int `json:"fewestConsumers,omitempty"`
}

// An Oversized key needs all that one thread or one partition can do, so that no plan keeps it in order.
type Oversized struct {
	HotKey
	Limit       Limit   `json:"limit"`       // ConsumerLimit or PartitionLimit
	Utilisation float64 `json:"utilisation"` // of that thread or partition, from this key alone
	// Isolation is empty if there is an ordinary plan, if the demand selects another remedy, and if no list of keys applies.
	Isolation Prospect `json:"isolation,omitempty"`
	// The rest applies to hashed keys and today's group, or to the topic for even load. After PeakSeconds at the peak,
	// the key's consumer is WaitSeconds behind. Proposal.Delay says who else waits.
	PeakSeconds float64 `json:"peakSeconds"`
	WaitSeconds float64 `json:"waitSeconds"`
}

// A HotKey is one of the largest keys.
type HotKey struct {
	Key        partition.Name `json:"key"`                  // as text in the topic's key encoding
	Rate       float64        `json:"rate"`                 // in the key's busiest window
	Share      float64        `json:"share"`                // Rate / the topic's peak rate
	Partitions []int          `json:"partitions,omitempty"` // where a plan sends the key; only in Proposal.HotKeys
	// Invented is true if the traffic was described, so that Key only stands for the real key of the same rank.
	Invented bool `json:"invented,omitempty"`
}

// A Pool is a range of partitions for one large tenant, or for all small ones.
type Pool struct {
	Tenant     partition.Name `json:"tenant,omitzero"` // zero for the shared pool
	Tenants    int            `json:"tenants"`         // number of tenants that use the pool
	Partitions int            `json:"partitions"`      // length of the range; each partition has its own consumer
	Rate       float64        `json:"rate"`            // peak of the largest tenant
}

// A Window is the busiest period of a trace.
type Window struct {
	Start    time.Time `json:"start"`    // time of its first record
	Seconds  float64   `json:"seconds"`  // length of the window, in the trace's own time
	Rate     float64   `json:"rate"`     // of the trace itself, before any scaling
	Widened  bool      `json:"widened"`  // the requested window had too few records to be scaled
	Scaled   bool      `json:"scaled"`   // the trace was scaled to a stated rate
	Replayed bool      `json:"replayed"` // the plans were confirmed by replaying the trace
}

// ConsumerTarget returns the highest utilisation that the advice allows a consumer, such as 0.8. It is lower than
// Demand.Utilisation if the group must recover from an outage in time.
func (a *Advice) ConsumerTarget() float64 { return a.Need.ConsumerRate / a.Demand.ConsumerRate }
