package plan

import (
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/cluster"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
)

// Advice holds the plans for a topic. Rates are per second at the planning horizon, in the unit Demand.By.
type Advice struct {
	Demand Demand      `json:"parameters"` // with its defaults, and with the rate and record size of the traffic
	Need   Need        `json:"need"`
	Plans  []*Proposal `json:"plans"` // at least one; the recommendation first, infeasible plans last

	// Routing configures producers for the first plan, and holds real keys. It is nil if that plan is infeasible.
	Routing *deploy.Plan `json:"-"`
	// Findings are those of the traffic and of the first plan. If one is a blocker, no plan is feasible.
	Findings []finding.Finding `json:"-"`

	Today     *Baseline       `json:"today,omitempty"`     // nil for a new topic
	NarrowFit *NarrowFit      `json:"narrowFit,omitempty"` // a smaller count that was rejected as a risk
	Brokers   *cluster.Report `json:"brokers,omitempty"`   // nil without a cluster or a feasible plan
	Window    *Window         `json:"window,omitempty"`    // nil without times
	Backtest  *Backtest       `json:"backtest,omitempty"`  // nil without times
	Skew      []Skew          `json:"skew,omitempty"`      // only without keys
	Counts    []Count         `json:"counts"`              // key hashing at some counts from the lower bound upwards

	HotKeyCount        int     `json:"hotKeyCount"`                  // keys above 10% of the limit of a partition
	UnkeyedShare       float64 `json:"unkeyedShare,omitempty"`       // of the load; assumed to spread evenly
	AssumedRecordBytes float64 `json:"assumedRecordBytes,omitempty"` // set if rates are in bytes, but sizes are unknown
	IgnoresKeys        bool    `json:"ignoresKeys,omitempty"`        // the client does not partition by key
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
	a.Brokers = nil
	a.Skew = nil
	a.NarrowFit = nil
	a.Backtest = nil
}

// planCodes are the findings that describe a plan, and not the traffic.
var planCodes = []finding.Code{
	finding.PollTooSlow, finding.AddsPartitions, finding.PlanMovesKeys, finding.GroupTooLarge, finding.GroupOverloaded,
	finding.ShortBursts, finding.LuckyHash, finding.SyntheticRouting, finding.FewPartitions, finding.BacktestFailed,
	finding.HotKeysChange,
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

// A Choice is what a plan asks of producers.
type Choice string

// The choices, in order of preference.
const (
	Unchanged Choice = "unchanged"  // all keys are hashed
	Pinned    Choice = "pinned"     // each hot key goes to one chosen partition, so its records stay in order
	Salted    Choice = "salted"     // some hot keys use several partitions
	PerTenant Choice = "per-tenant" // large tenants have dedicated partitions; see Demand.PerTenant
)

func (m method) choice() Choice { return []Choice{Unchanged, Pinned, Pinned, Salted, PerTenant}[m] }

// An Obstacle is the reason why a plan is infeasible.
type Obstacle string

// The obstacles.
const (
	Blocked         Obstacle = "blocked"          // Advice.Findings has a blocker
	KeyTooLarge     Obstacle = "key-too-large"    // Proposal.OversizedKey does not fit in a partition
	NeedsPartitions Obstacle = "needs-partitions" // no count up to Demand.MaxPartitions fits
	NeedsConsumers  Obstacle = "needs-consumers"  // the plan exceeds only Demand.MaxConsumers
	SlowProcessing  Obstacle = "slow-processing"  // even an idle consumer misses the latency target
	SlowQueues      Obstacle = "slow-queues"      // every count that was tried misses the latency target
	BreaksOrder     Obstacle = "breaks-order"     // the plan or the client conflicts with Demand.KeepOrder
)

// A Proposal is the smallest plan for one choice. If no partition count fits, Consumers is 0 and the loads
// describe key hashing at the lower bound.
type Proposal struct {
	Choice     Choice `json:"choice"`
	Partitions int    `json:"partitions"`
	Consumers  int    `json:"consumers"`
	// Reserved is the number of partitions at the end of the topic that each hold one isolated key.
	Reserved int `json:"reserved,omitempty"`
	// Poll holds settings that the consumers need. It is nil if Kafka's defaults cause no evictions.
	Poll *Poll `json:"consumerConfig,omitempty"`

	Feasible     bool     `json:"feasible"`
	Obstacle     Obstacle `json:"obstacle,omitempty"`     // empty if the plan is feasible
	OversizedKey *HotKey  `json:"oversizedKey,omitempty"` // set with KeyTooLarge

	Utilisation float64 `json:"utilisation"` // of the busiest consumer, in its worst window
	HottestRate float64 `json:"hottestRate"` // of the busiest partition, in its worst window
	Imbalance   float64 `json:"imbalance"`   // HottestRate / mean partition rate at the peak
	// WithinCapacity estimates the probability that another sample of the same traffic stays within the limits.
	WithinCapacity float64 `json:"withinCapacity"`
	// SimilarKeys estimates the probability that the plan fits if the keys are replaced by others with the same
	// rates. It is nil for custom routing, which would have to be planned again.
	SimilarKeys *float64 `json:"similarKeys"`

	// These are simulated with ideal queues or, if Poll is set, with Kafka clients that have those settings.
	LatencyP99Seconds *float64 `json:"latencyP99Seconds"` // nil if the plan was not simulated
	ReorderedShare    *float64 `json:"reorderedShare"`    // nil if the plan was not simulated

	HotKeys []HotKey `json:"hotKeys"`         // largest first
	Pools   []Pool   `json:"pools,omitempty"` // only for PerTenant; the shared pool is first
	// KeysMovedShare is the share of keys that move from Demand.Partitions hashed partitions. It is nil for a new topic.
	KeysMovedShare    *float64 `json:"keysMovedShare,omitempty"`
	RecordsMovedShare *float64 `json:"recordsMovedShare,omitempty"` // share of the records that those keys have
	Growth            *Step    `json:"growth"`                      // nil for custom routing
	Cost              Cost     `json:"cost"`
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

// A NarrowFit is a partition count at which unchanged producers fit the sample, but without a margin.
type NarrowFit struct {
	Partitions  int     `json:"partitions"`
	Utilisation float64 `json:"utilisation"`
	// HashRisk is the probability that other keys exceed the limit. It is 0 if the risk is sampling error instead.
	HashRisk float64 `json:"hashRisk,omitempty"`
}

// A Step is the suggested next resize, which doubles the partition count.
type Step struct {
	Partitions        int     `json:"partitions"`
	KeysMovedShare    float64 `json:"keysMovedShare"`
	RecordsMovedShare float64 `json:"recordsMovedShare"`
}

// A Count compares the imbalance of key hashing at one partition count with the highest imbalance
// that keeps every partition within its limit.
type Count struct {
	Partitions int     `json:"partitions"`
	Imbalance  float64 `json:"imbalance"`
	Allowed    float64 `json:"allowed"`
}

// A Window is the busiest period of a trace.
type Window struct {
	Start    time.Time `json:"start"` // time of its first record
	Seconds  float64   `json:"seconds"`
	Rate     float64   `json:"rate"`     // of the trace itself, before any scaling
	Scaled   bool      `json:"scaled"`   // the trace was scaled to a stated rate
	Replayed bool      `json:"replayed"` // the plans were confirmed by replaying the trace
}

// A Backtest is the plan for the first half of a trace, evaluated on the second half.
type Backtest struct {
	Choice      Choice  `json:"choice"`
	Partitions  int     `json:"partitions"`
	Consumers   int     `json:"consumers"`
	Utilisation float64 `json:"utilisation"` // of the busiest consumer in the second half
	Passed      bool    `json:"passed"`      // all loads stayed within their limits
	RateRatio   float64 `json:"rateRatio"`   // peak rate of the second half / peak rate of the first
	// HotKeysChanged is true if the plan routes hot keys, and fails by more than a higher rate explains.
	HotKeysChanged bool `json:"hotKeysChanged"`
}

// A Skew gives the partition counts that a key distribution would need.
type Skew struct {
	Keys        string  `json:"keys"` // see traffic.ParseKeySpace
	TopKeyShare float64 `json:"topKeyShare"`
	Unchanged   *int    `json:"unchanged"` // nil if infeasible
	Routed      *int    `json:"routed"`    // with hot keys pinned or salted; nil if that does not help
}

// A Cost estimates the fixed broker overhead of a partition count.
type Cost struct {
	Replicas   int     `json:"replicas"`   // partitions × replication factor
	IndexBytes float64 `json:"indexBytes"` // index size of active segments, over all brokers
	OpenFiles  int     `json:"openFiles"`  // lower bound, summed over all brokers
}

func (d *Demand) cost(partitions int) Cost {
	// Each active segment has a log, an offset index and a time index. An index has up to 10 MB; see
	// segment.index.bytes in https://kafka.apache.org/documentation/#topicconfigs.
	const indexBytes, openFiles = 2 * 10e6, 3
	replicas := partitions * d.Replication
	return Cost{Replicas: replicas, IndexBytes: indexBytes * float64(replicas), OpenFiles: openFiles * replicas}
}
