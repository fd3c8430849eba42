package bench

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// A Result holds the metrics of one strategy at one partition count. With several seeds or timings
// (see sim.Timing), the Summary holds medians. The other fields come from the first seed, and from its
// timing with the median p99 latency. Only ConsumerLoads comes from the run that is nearest to the median utilisation.
type Result struct {
	// Strategy is the strategy with the sizes that it had in the run. See [strategy.Sizer].
	Strategy strategy.Strategy `json:"-"`
	// Label is the [strategy.Label] of Strategy, such as "salted, 6 chosen salts".
	Label string `json:"strategy"`

	Basis      string `json:"basis"`             // "simulated" or "measured"
	Partitions int    `json:"partitions"`        // initial partition count
	Consumers  int    `json:"consumers"`         // initial size of the group
	Threads    int    `json:"threads"`           // in each consumer
	Runs       int    `json:"runs"`              // number of random seeds
	Timings    int    `json:"timings,omitempty"` // number of timings per seed; 0 if timing does not matter

	// ExtraPartitions and ExtraConsumers are what the strategy takes in addition, in topics of its own.
	ExtraPartitions int `json:"extraPartitions"`
	ExtraConsumers  int `json:"extraConsumers"`

	// WindowSeconds is the length of the windows of recorded times, in the time of the recording, or 0 without any. It exceeds
	// Experiment.Peak if a sample has too few records for that.
	WindowSeconds float64 `json:"windowSeconds,omitempty"`
	// OwnWindow is true if keys have bursts but are not replayed, so that the run has only the strategy's worst window.
	OwnWindow bool `json:"-"`

	// Findings are those of the traffic and of this run.
	Findings []finding.Finding `json:"findings,omitempty"`

	metrics.Summary

	// KeySets is the number of sets of names over which invented keys were judged, or 0 for real keys. The utilisation and
	// the imbalance are then medians, and what moves at the switch is a mean. For a router without state, there are about
	// a thousand, and Intervals has their range.
	KeySets int `json:"namings,omitempty"`
	// SplitsAnyKey is true if the router decides at run time. SplitShare then has the keys that it has split in this run,
	// and any key may be among them in another. The same holds if only some values of Traffic.Ordering are split.
	SplitsAnyKey bool `json:"splitsAnyKey,omitempty"`
	// SplitObserved is true if the router promises nothing, as with [strategy.FromFunc]. SplitShare, which is the ordering
	// loss, then counts the keys that were seen on several partitions, and the router may split others on other traffic. If
	// neither this nor SplitsAnyKey is set, the router guarantees the order of all other keys.
	SplitObserved bool `json:"splitObserved,omitempty"`
	// ReorderedUnknown is true for keys with a time bucket in a trace that is not replayed. The run then mixes buckets that
	// really follow each other, so the fields of [metrics.OrderingSummary] say nothing about the topic.
	ReorderedUnknown bool `json:"reorderedUnknown,omitempty"`
	// Switch has the times of the switch from today's routing. It is nil if today's client gives no key a partition.
	Switch *metrics.Switch `json:"switch,omitempty"`
	// Bound is what no routing can beat with the experiment's own group. It does not depend on the strategy.
	Bound metrics.Bound `json:"-"`

	// IncompleteLatencies names the latency metrics that are unreliable because, in at least one run, a quota kept
	// records out of the topic. These metrics fail every assertion of an upper limit.
	IncompleteLatencies []string `json:"incompleteLatencies,omitempty"`
	// HotKeys counts the keys that were ever treated as hot. It is nil if the strategy ignores hot keys.
	HotKeys *int `json:"hotKeys"`

	// KnewHotKeys is true if the strategy was given the largest keys or tenants of this very traffic in advance. That flatters
	// the strategy if the hot keys change; see [finding.HotKeysChange].
	KnewHotKeys bool `json:"-"`

	// BufferSeconds is how long the buffer of a fair queue holds the overload of the busiest consumer. After that, all of
	// its tenants wait. It is 0 without such a queue, and if no other key is delayed.
	BufferSeconds float64 `json:"bufferSeconds,omitempty"`

	// Quotas has the rates of a quota at the producers, and who is held back. For invented keys, those rates belong to the
	// simulated names, and so does the balance if a tenant is held back.
	Quotas *metrics.Quotas `json:"quotas,omitempty"`

	NoisyTenants []partition.Name `json:"noisyTenants,omitempty"` // see Experiment.NoisyTenants; nil with fewer than two tenants
	TenantLoads  []TenantLoad     `json:"tenantLoads,omitempty"`  // largest, noisy and slowest tenants
	TenantDelays []TenantDelay    `json:"tenantDelays,omitempty"` // most throttled tenants

	// Intervals holds each metric's range: from the lowest to the highest value if there are several timings, and
	// otherwise from the 2.5th to the 97.5th percentile over the seeds. But see [Result.RangesOverNames].
	Intervals map[string][2]float64 `json:"intervals,omitempty"`
	overNames map[string][2]float64

	Changes   []ChangeCost   `json:"changes,omitempty"` // in time order
	WorstKeys []ReorderedKey `json:"worstKeys"`         // most reordered keys
	Heaviest  *Heaviest      `json:"heaviest"`          // nil without records
	HeavyKeys []HeavyKey     `json:"heavyKeys"`         // largest first
	Load      []SlotLoad     `json:"load"`              // one entry per partition
	Series    []SeriesPoint  `json:"series"`            // the lag until the backlog has drained; at most 600 points

	// LargestKey has the highest peak of all keys, before any salting. It is nil if the client places no record by its key.
	LargestKey *KeyPeak `json:"largestKey"`
	// TooLarge has the keys that alone exceed the limit of a thread, largest first, and at most [strategy.MaxListed].
	TooLarge []KeyPeak `json:"tooLargeKeys,omitempty"`

	// These are for charts. A key is hot if its peak is above half the mean load of a partition, or above the limit of a
	// thread. At most [strategy.MaxListed] keys count. Generated keys have the loads of the names with the median utilisation.
	// If OwnWindow is true and the keys do not decide the partitions, all consumers have their loads in that one window.
	ConsumerLoads  []metrics.ConsumerLoad `json:"-"` // by consumer, without the idle ones; the highest is Utilisation
	LargestKeys    []KeyPeak              `json:"-"` // by their peak, largest first, and at most ten
	LargestTenants []KeyPeak              `json:"-"` // the same for the tenants; nil with fewer than two
	HotKeyCount    int                    `json:"-"` // the keys that count for [metrics.ConsumerLoad.HotUtilisation]
	DistinctKeys   int                    `json:"-"` // of the traffic, whether or not the run has sent them
	GeneratedKeys  bool                   `json:"-"` // the keys stand for real ones, whose partitions are unknown
	PeakRate       units.Rate             `json:"-"` // of the topic, in its busiest window
	ThreadRate     units.Rate             `json:"-"` // what one thread of a consumer processes
	RecordBytes    float64                `json:"-"` // the mean size of a record if the rates are in bytes, and otherwise 0
	ReplaySpeed    float64                `json:"-"` // by which a replay is faster than its recording; 0 without a replay
	Stops          []sim.Stop             `json:"-"` // those of the group
	Speeds         []sim.SpeedChange      `json:"-"` // those of the group

	timeline func(loads []metrics.ConsumerLoad) (*metrics.Timeline, error) // of the run of ConsumerLoads; see Runner.Timeline

	// Livelock is true if, in at least one run, the group never recovered from evictions.
	Livelock bool `json:"livelock,omitempty"`
	// BacklogGrows is true if the backlog grew throughout the second half of the run, although no overload explains that.
	// The consumers then wait for something, and Throughput is what they really process.
	BacklogGrows bool `json:"backlogGrows,omitempty"`
}

// String returns the label with the balance, the ordering loss and the churn, such as
//
//	salted, 8 salts: busiest consumer 86%, imbalance 1.72, ordering loss 46%, churn 46%
//
// The ordering loss is followed by "(observed)" if the strategy guarantees the order of no key. A figure that the run does not
// give is left out. For a table of several results, see reports.PrintTable.
func (r *Result) String() string {
	if r.Imbalance == nil { // The run had no records.
		return r.Label
	}
	if r.Basis == "measured" { // Evaluate gives none of the other figures.
		return fmt.Sprintf("%s: imbalance %.2f", r.Label, *r.Imbalance)
	}
	busiest := units.FormatUtilisation(r.Utilisation, metrics.UtilisationLimit)
	text := fmt.Sprintf("%s: busiest consumer %s, imbalance %.2f, ordering loss %s",
		r.Label, busiest, *r.Imbalance, units.FormatPercent(r.SplitShare))
	if r.SplitObserved || r.SplitsAnyKey {
		text += " (observed)"
	}
	if r.RecordsMovedShare != nil {
		text += ", churn " + units.FormatPercent(*r.RecordsMovedShare)
	}
	return text
}

func (r *Result) add(f finding.Finding) { r.Findings = append(r.Findings, f) }

// Value is like [metrics.Summary.Value], but also returns nil for a metric that ReorderedUnknown applies to.
func (r *Result) Value(metric string) *float64 {
	if r.ReorderedUnknown && measuresOrder(metric) {
		return nil
	}
	return r.Summary.Value(metric)
}

// KeepsUp reports whether the group keeps up in the run: no consumer is overloaded over the whole run, the backlog does not
// keep growing for another reason, and the group recovers from evictions.
func (r *Result) KeepsUp() bool { return r.MeanUtilisation <= 1 && !r.BacklogGrows && !r.Livelock }

// ClearsBacklog is like [Result.KeepsUp], but is also false for a share group that keeps up only until it has a backlog.
func (r *Result) ClearsBacklog() bool { return r.KeepsUp() && !r.lacksLocks() }

// RangesOverNames reports whether the interval of a metric is from the 10th to the 90th percentile over key names.
func (r *Result) RangesOverNames(metric string) bool {
	_, ranges := r.overNames[metric]
	return ranges
}

// Highest returns the upper end of a metric's range over all runs, or 0 if it has no value.
func (r *Result) Highest(metric string) float64 {
	if interval, ok := r.Intervals[metric]; ok {
		return interval[1]
	} else if value := r.Value(metric); value != nil {
		return *value
	}
	return 0
}

// A ReorderedKey holds the ordering metrics of one key, user or tenant.
type ReorderedKey struct {
	Key            partition.Name `json:"key"`            // the key, user or tenant, as Traffic.Order selects
	Records        int64          `json:"records"`        // over the whole run
	Reordered      int64          `json:"reordered"`      // records that were done after a later one
	ResequencerMax int64          `json:"resequencerMax"` // most records that a buffer holds at once to restore the order
	FanOut         int            `json:"fanOut"`         // partitions that have its records
}

// A SlotLoad is the load on one partition.
type SlotLoad struct {
	Topic partition.Name `json:"topic,omitzero"` // zero for the main topic; another may be named after a tenant
	traffic.Load
	Even float64 `json:"even"` // records that it would have with perfect balance
}

// A SeriesPoint is a sample of consumer lag.
type SeriesPoint struct {
	Seconds  float64 `json:"seconds"`  // since the start of the run
	LagMax   int64   `json:"lagMax"`   // most records pending on one partition since the previous point
	LagTotal int64   `json:"lagTotal"` // records pending on all partitions
}

// A ChangeCost describes the effect of one change to the topic or consumer group.
type ChangeCost struct {
	AtSeconds  float64 `json:"atSeconds"`            // since the start of the run
	Partitions int     `json:"partitions,omitempty"` // new count; 0 if unchanged
	Consumers  int     `json:"consumers,omitempty"`  // new size of the group; 0 if unchanged

	// EffectiveSeconds is the time to which the costs refer. For added partitions, it is when the first producer sees them.
	EffectiveSeconds float64 `json:"effectiveSeconds"`
	// LastProducerSeconds and GroupSeconds are when the last producer and the group see added partitions, or 0 without any.
	LastProducerSeconds float64 `json:"lastProducerSeconds,omitempty"`
	GroupSeconds        float64 `json:"groupSeconds,omitempty"`

	Backlog        int64   `json:"backlog"`        // records pending at the change
	BacklogSeconds float64 `json:"backlogSeconds"` // time to process the backlog
	Held           int     `json:"held"`           // new records held back to preserve order
	PauseSeconds   float64 `json:"pauseSeconds"`   // longest time that records were held back
}

// A TenantLoad holds the metrics of one tenant.
type TenantLoad struct {
	Tenant            partition.Name `json:"tenant"`            // never zero, because records without a tenant are not listed
	Records           int64          `json:"records"`           // that have reached the topic during the run
	Bytes             int64          `json:"bytes"`             // 0 if sizes are unknown
	DoneRate          float64        `json:"doneRate"`          // records processed per second during the run
	EntitledRate      float64        `json:"entitledRate"`      // max-min fair throughput, in records per second
	Partitions        int            `json:"partitions"`        // number of partitions used
	LagEnd            int64          `json:"lagEnd"`            // records pending when the traffic ends
	LatencyP99Seconds *float64       `json:"latencyP99Seconds"` // nil without samples, or if infinite because of rejections
	LatencyMaxSeconds *float64       `json:"latencyMaxSeconds"` // nil without samples, or if a record was rejected
}

// A TenantDelay describes how a quota affected one tenant.
type TenantDelay struct {
	Tenant   partition.Name `json:"tenant"`   // never zero, because records without a tenant have no quota
	Delayed  int64          `json:"delayed"`  // records admitted late, but within the run
	Rejected int64          `json:"rejected"` // records never admitted
	Held     int64          `json:"held"`     // records still waiting when the run ends
}

// Heaviest identifies the partition with the highest load relative to an even share, and its largest key.
type Heaviest struct {
	Slot   int      `json:"slot"`   // index into Result.Load
	TopKey *KeyLoad `json:"topKey"` // its largest key; nil if it has none of the tracked top keys
}

// A KeyPeak is the load of a key in its busiest window.
type KeyPeak struct {
	Key         partition.Name `json:"key"`         // zero for the records without a key, which some clients hash
	Share       float64        `json:"share"`       // of the topic's peak rate, from 0 to 1
	Utilisation float64        `json:"utilisation"` // of one consumer thread; 1 is 100%
}

// A KeyLoad is the number of records that a key has on one partition.
type KeyLoad struct {
	Key     partition.Name `json:"key"`     // as text in the topic's key encoding
	Records int64          `json:"records"` // over the whole run
}

// A HeavyKey is a key that reaches at least half the mean partition load at some time.
type HeavyKey struct {
	Key       partition.Name `json:"key"`       // as text in the topic's key encoding
	PeakShare float64        `json:"peakShare"` // highest share of the traffic in the busiest windows
	Salting   []KeySalting   `json:"salting"`   // one per partition count; empty if the key is not salted
	Records   []int64        `json:"-"`         // by index of Result.Load; nil if the key is small over the whole run
}

// A KeySalting describes how a strategy spreads one key.
type KeySalting struct {
	Partitions int `json:"partitions"` // partition count of the topic
	Parts      int `json:"parts"`      // number of salts or choices
	Possible   int `json:"possible"`   // upper bound on Reached
	Reached    int `json:"reached"`    // distinct partitions used, after hash collisions
}
