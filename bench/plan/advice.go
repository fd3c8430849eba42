package plan

import (
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/cluster"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
)

// Advice holds the plans for a topic. Rates are per second at the planning horizon, in the unit Demand.By.
type Advice struct {
	Demand Demand      `json:"parameters"` // with its defaults, and with the rate and record size of the traffic
	Need   Need        `json:"need"`
	Plans  []*Proposal `json:"plans"` // the recommendation, and then the others in the order of Choices

	// Routing configures producers for the first plan, and holds real keys. It is nil if that plan is infeasible.
	Routing *deploy.Plan `json:"-"`
	// Findings are those of the traffic and of the first plan. If one is a blocker, no plan is feasible.
	Findings []finding.Finding `json:"-"`
	// Evidence is set only by [Review], and is nil with a blocker.
	Evidence *Evidence `json:"-"`

	Today     *Baseline       `json:"today,omitempty"`        // nil for a new topic
	Margin    *Margin         `json:"margin,omitempty"`       // nil if no count fits unchanged producers
	Oversized *Oversized      `json:"oversizedKey,omitempty"` // nil if every key can be kept in order
	Brokers   *cluster.Report `json:"brokers,omitempty"`      // nil without a cluster or a feasible plan
	Window    *Window         `json:"window,omitempty"`       // nil without times
	Skew      []Skew          `json:"skew,omitempty"`         // only without keys

	AssumedKeys        bool    `json:"assumedKeys,omitempty"`        // there was no traffic, so load is even
	UnkeyedShare       float64 `json:"unkeyedShare,omitempty"`       // of the load; assumed to spread evenly
	AssumedRecordBytes float64 `json:"assumedRecordBytes,omitempty"` // set if rates are in bytes, but sizes are unknown
	IgnoresKeys        bool    `json:"ignoresKeys,omitempty"`        // the client does not partition by key
}

// Find returns the plan for a choice. It is empty if the choice does not apply to the topic.
func (a *Advice) Find(c Choice) *Proposal {
	for _, p := range a.Plans {
		if p.Choice == c {
			return p
		}
	}
	return new(Proposal)
}

// AddFindings adds findings to a. A blocker withdraws every plan.
func (a *Advice) AddFindings(findings ...finding.Finding) {
	a.Findings = finding.Merge(a.Findings, findings)
	if !finding.Blocked(a.Findings) {
		return
	}
	a.Findings = withoutMoot(a.Findings)
	for _, p := range a.Plans {
		p.Feasible = false
		p.Obstacle = Blocked
	}
	a.Routing = nil
	a.Evidence = nil
	a.Brokers = nil
	a.Skew = nil
	a.Margin = nil
	a.Oversized = nil
}

// planCodes are the findings that describe a plan, and not the traffic.
var planCodes = []finding.Code{
	finding.PollTooSlow, finding.AddsPartitions, finding.PlanMovesKeys, finding.GroupTooLarge, finding.AboveLimit,
	finding.ShortBursts, finding.LuckyHash, finding.SyntheticRouting, finding.FewPartitions, finding.BacktestFailed,
	finding.HotKeysChange, finding.UntestedTable, finding.ProducerCount, finding.SparseProducers, finding.UnknownSize,
}

// withoutMoot leaves out the warnings about a withdrawn plan, and those that a blocker repeats.
func withoutMoot(findings []finding.Finding) []finding.Finding {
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

// A Baseline is the load with unchanged producers at one partition count.
type Baseline struct {
	Partitions  int     `json:"partitions"`
	Consumers   int     `json:"consumers"`   // Demand.Consumers, but at most one per partition
	Utilisation float64 `json:"utilisation"` // of the busiest consumer, in its worst window
}

// A Need is the lower bound: the capacity required if load were perfectly even.
type Need struct {
	Rate          float64 `json:"rate"`
	ConsumerRate  float64 `json:"consumerRate"`  // usable throughput of one consumer
	PartitionRate float64 `json:"partitionRate"` // usable throughput of one partition
	Partitions    int     `json:"partitions"`    // Rate / PartitionRate, rounded up
	Consumers     int     `json:"consumers"`     // Rate / ConsumerRate, rounded up
	// ProcessingP99Seconds is the 99th percentile of the processing time, which no plan's latency is below.
	ProcessingP99Seconds float64 `json:"processingP99Seconds"`
}

// A Proposal is the smallest plan for one choice. If the choice has no size, Consumers is 0 and Partitions is the
// lower bound. [Unchanged] then describes the largest group that today's topic allows, and [Partitions] that of
// Demand.To.
type Proposal struct {
	Choice   Choice   `json:"choice"`
	Feasible bool     `json:"feasible"`           // the plan fits, and nothing rules it out
	Obstacle Obstacle `json:"obstacle,omitempty"` // empty if the plan is feasible

	Partitions int `json:"partitions"`
	Consumers  int `json:"consumers"`
	Threads    int `json:"threads"` // per consumer
	// Reserved is the number of partitions at the end of the topic that each hold one isolated key.
	Reserved int `json:"reserved,omitempty"`
	// Poll holds settings that the consumers need. It is nil if Kafka's defaults cause no evictions.
	Poll *Poll `json:"consumerConfig,omitempty"`

	// Utilisation is that of the busiest consumer in its worst window. With threads, it is that of the largest key on
	// its one thread if that is higher.
	Utilisation float64 `json:"utilisation"`
	// Loads holds the same for every consumer, busiest first.
	Loads []float64 `json:"-"`
	// UtilisationLimit is what the plan was sized for. It exceeds Demand.Utilisation if nothing else keeps order, and
	// for overflow, which lets a partition fill up before it acts.
	UtilisationLimit float64 `json:"utilisationLimit"`
	// WriteUtilisation is that of the busiest partition, relative to Demand.PartitionRate. It is nil without that limit.
	WriteUtilisation *float64  `json:"writeUtilisation,omitempty"`
	WriteLoads       []float64 `json:"-"`           // the same for every partition, busiest first
	HottestRate      float64   `json:"hottestRate"` // of the busiest partition, in its worst window
	Imbalance        float64   `json:"imbalance"`   // HottestRate / mean partition rate at the peak
	DecidedBy        Limit     `json:"decidedBy,omitempty"`

	KeepsOrder bool `json:"keepsOrder"` // of every key, apart from the switch to the plan
	// These are simulated with the Kafka model. They are nil for a plan without a size.
	LatencyP99Seconds *float64      `json:"latencyP99Seconds"`
	ReorderedShare    *float64      `json:"reorderedShare"`
	DivertedShare     *float64      `json:"divertedShare,omitempty"` // of the records; only for Overflow
	Simulation        *bench.Result `json:"-"`

	// KeysMovedShare is the share of keys that move from Demand.Partitions hashed partitions. It is nil for a new topic.
	KeysMovedShare    *float64 `json:"keysMovedShare,omitempty"`
	RecordsMovedShare *float64 `json:"recordsMovedShare,omitempty"` // share of the records that those keys have

	Headroom *Headroom `json:"headroom,omitempty"` // nil for a plan that does not fit
	Backtest *Backtest `json:"backtest,omitempty"` // nil without times
	HotKeys  []HotKey  `json:"hotKeys"`            // largest first
	Pools    []Pool    `json:"pools,omitempty"`    // only for PerTenant; the shared pool is first
}

// A Limit is a part of a [Demand] that can decide the size of a plan.
type Limit string

// The limits.
const (
	ConsumerLimit  Limit = "utilisation"
	PartitionLimit Limit = "partition-rate"
	RecoveryLimit  Limit = "recovery"
	LatencyLimit   Limit = "latency"
)

// Headroom says what a plan survives. Each value is the point at which a consumer or a partition is full.
type Headroom struct {
	Rate       float64 `json:"rate"`       // of the topic, if all keys grow alike
	NewKeyRate float64 `json:"newKeyRate"` // of one more key, wherever it lands
	// CatchUpSeconds is the time to clear the backlog of a one-hour outage while the peak lasts. It is nil if the
	// plan has no spare capacity.
	CatchUpSeconds *float64 `json:"catchUpSeconds"`
	// FewestConsumers is the smallest group that is safe with the same topic and routing. It is 0 if that is the
	// group of the plan.
	FewestConsumers int `json:"fewestConsumers,omitempty"`
}

// An Oversized key exceeds what one thread or one partition can do, so that no plan keeps it in order.
type Oversized struct {
	HotKey
	Limit       Limit   `json:"limit"`       // ConsumerLimit or PartitionLimit
	Utilisation float64 `json:"utilisation"` // of that thread or partition, from this key alone
	// The rest applies to hashed keys and today's group, or to the topic for even load. After PeakSeconds at the peak,
	// the key's consumer is WaitSeconds behind. That delays NeighbourShare of the other records too. If the key had
	// a consumer to itself, it would wait AloneSeconds, and no other key would.
	PeakSeconds    float64 `json:"peakSeconds"`
	WaitSeconds    float64 `json:"waitSeconds"`
	NeighbourShare float64 `json:"neighbourShare"`
	AloneSeconds   float64 `json:"aloneSeconds"`
}

// A HotKey is a key that a plan routes.
type HotKey struct {
	Key        partition.Name `json:"key"`
	Rate       float64        `json:"rate"`  // in the key's busiest window
	Share      float64        `json:"share"` // Rate / the topic's peak rate
	Partitions []int          `json:"partitions,omitempty"`
}

// A Pool is a range of partitions for one large tenant, or for all small ones.
type Pool struct {
	Tenant     partition.Name `json:"tenant,omitzero"` // zero for the shared pool
	Tenants    int            `json:"tenants"`
	Partitions int            `json:"partitions"`
	Rate       float64        `json:"rate"`  // peak of the largest tenant
	Quota      float64        `json:"quota"` // for each tenant
}

// A Margin compares two partition counts for unchanged producers, with one consumer per partition.
type Margin struct {
	Smallest Fit  `json:"smallest"` // fits today's keys
	Safe     *Fit `json:"safe"`     // also fits other keys and another sample; nil if no count does
	// Evenest has the lowest utilisation up to twice the smallest count. It is set only if the safe count is beyond that.
	Evenest *Fit `json:"evenest,omitempty"`
}

// A Fit is the load at one partition count.
type Fit struct {
	Partitions  int     `json:"partitions"`
	Utilisation float64 `json:"utilisation"`
	// Risk is the probability that a limit is exceeded if other keys become as hot, or else in another sample.
	Risk float64 `json:"risk"`
}

// A Window is the busiest period of a trace.
type Window struct {
	Start    time.Time `json:"start"` // time of its first record
	Seconds  float64   `json:"seconds"`
	Rate     float64   `json:"rate"`     // of the trace itself, before any scaling
	Widened  bool      `json:"widened"`  // the requested window had too few records to be scaled
	Scaled   bool      `json:"scaled"`   // the trace was scaled to a stated rate
	Replayed bool      `json:"replayed"` // the plans were confirmed by replaying the trace
}

// A Skew gives the safe partition count for a key distribution, with unchanged producers.
type Skew struct {
	Keys        string  `json:"keys"` // see traffic.ParseKeySpace
	TopKeyShare float64 `json:"topKeyShare"`
	Partitions  *int    `json:"partitions"` // nil if no count is safe
}
