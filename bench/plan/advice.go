package plan

import (
	"encoding/json"
	"time"

	"github.com/keyspread/keyspread/bench/cluster"
	"github.com/keyspread/keyspread/bench/contract"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
)

// Advice holds the choices for a topic and the reasoning behind them. Rates are per second at the planning
// horizon, in the unit Parameters.By.
//
// Its JSON form is a plan file. [deploy.Load] reads the routing of the best plan from it, and package contract
// reads the Contract field.
type Advice struct {
	Schema       string `json:"schema"` // deploy.Schema
	*deploy.Plan        // routing of the best plan; nil if infeasible or if hot keys cannot be named

	Topic      string      `json:"topic"`
	Input      string      `json:"input"` // name of the key source
	Basis      string      `json:"basis"` // always "simulated"
	Parameters Demand      `json:"parameters"`
	Need       Need        `json:"need"`
	Plans      []*Proposal `json:"plans"` // the recommendation first, infeasible plans last

	Command  string          `json:"command,omitempty"`  // creates or grows the topic
	Contract *ContractFields `json:"contract,omitempty"` // nil if Plan is nil
	Brokers  *cluster.Report `json:"brokers,omitempty"`  // nil without Source.Cluster
	Window   *Window         `json:"window,omitempty"`   // nil without a trace
	Backtest *Backtest       `json:"backtest,omitempty"` // nil without a trace
	Skew     []Skew          `json:"skew,omitempty"`     // only without keys

	Counts   []Count  `json:"counts"`  // key hashing at some counts from the lower bound upwards
	Explain  []string `json:"explain"` // the calculation, one step per line
	Notes    []string `json:"notes"`
	Warnings []string `json:"warnings"` // about the input; each plan has its own
}

// A Need is the lower bound: the capacity required if load were perfectly even.
type Need struct {
	Rate          float64 `json:"rate"`
	ConsumerRate  float64 `json:"consumerRate"`  // usable throughput of one consumer
	PartitionRate float64 `json:"partitionRate"` // usable throughput of one partition
	Partitions    int     `json:"partitions"`    // Rate / PartitionRate, rounded up
	Consumers     int     `json:"consumers"`     // Rate / ConsumerRate, rounded up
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

// A Proposal is the smallest plan for one choice. If no partition count fits, Consumers is 0 and the loads
// describe key hashing at the lower bound.
type Proposal struct {
	Choice     Choice          `json:"choice"`
	Partitions int             `json:"partitions"`
	Consumers  int             `json:"consumers"`
	Strategy   string          `json:"strategy"` // key-hash, load-aware, isolated or tiered
	Label      string          `json:"label"`
	Parameters json.RawMessage `json:"parameters"` // of the strategy, as in a scenario
	Feasible   bool            `json:"feasible"`
	// NeedsConsumers is true if the plan is infeasible only because Consumers exceeds Demand.MaxConsumers.
	NeedsConsumers bool `json:"needsConsumers,omitempty"`

	Utilisation float64 `json:"utilisation"` // of the busiest consumer, in its worst window
	HottestRate float64 `json:"hottestRate"` // of the busiest partition, in its worst window
	Imbalance   float64 `json:"imbalance"`   // HottestRate / mean partition rate at the peak
	// WithinCapacity estimates the probability that another sample of the same traffic stays within the limits.
	WithinCapacity float64 `json:"withinCapacity"`
	// SimilarKeys estimates the probability that the plan fits if the keys are replaced by others with the same
	// rates. It is nil for custom routing, which would have to be planned again.
	SimilarKeys *float64 `json:"similarKeys"`

	LatencyP99Seconds *float64 `json:"latencyP99Seconds"` // nil if the plan was not simulated
	ReorderedShare    *float64 `json:"reorderedShare"`    // nil if the plan was not simulated

	HotKeys []HotKey `json:"hotKeys"`         // largest first
	Pools   []Pool   `json:"pools,omitempty"` // only for PerTenant; the shared pool is first
	// KeysMovedShare is the share of keys that move from Demand.Partitions hashed partitions. It is nil for a new topic.
	KeysMovedShare    *float64 `json:"keysMovedShare,omitempty"`
	RecordsMovedShare *float64 `json:"recordsMovedShare,omitempty"` // share of the records that those keys have
	Growth            *Step    `json:"growth"`                      // nil for custom routing
	Cost              Cost     `json:"cost"`

	// Because starts with what the plan asks of producers or, if it is infeasible, with what to change.
	Because  []string `json:"because"`
	Warnings []string `json:"warnings"`
}

// A HotKey is a key that a plan routes.
type HotKey struct {
	partition.KeyText
	Rate       float64 `json:"rate"`  // in the key's busiest window
	Share      float64 `json:"share"` // Rate / the topic's peak rate
	Partitions []int   `json:"partitions"`
}

// A Pool is a range of partitions for one large tenant, or for all small ones.
type Pool struct {
	Tenant     string  `json:"tenant,omitempty"` // empty for the shared pool
	Tenants    int     `json:"tenants"`
	Partitions int     `json:"partitions"`
	Rate       float64 `json:"rate"`  // peak of the largest tenant
	Quota      float64 `json:"quota"` // for each tenant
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

// ContractFields is the contract embedded in a plan file. Package contract documents the fields.
type ContractFields struct {
	Topic           string                     `json:"topic"`
	Client          string                     `json:"client"`
	Partitions      int                        `json:"partitions"`
	KeyEncoding     string                     `json:"keyEncoding"`
	By              placement.Weight           `json:"by"`
	MaxImbalance    float64                    `json:"maxImbalance,omitempty"`
	MaxKeyShare     float64                    `json:"maxKeyShare,omitempty"`
	MinDistinctKeys int                        `json:"minDistinctKeys,omitempty"`
	Acknowledged    []contract.Acknowledgement `json:"acknowledged,omitempty"`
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
	replicas := partitions * max(1, d.Replication)
	return Cost{replicas, indexBytes * float64(replicas), openFiles * replicas}
}
