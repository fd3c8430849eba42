package bench

import (
	"cmp"
	"fmt"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// A Result holds the figures for one strategy of an experiment. Print it with fmt for a summary in one line, or pass several
// results to reports.PrintTable or reports.SaveChart.
//
// The main figures are fields of the embedded [metrics.Summary], so you can write r.Utilisation. All shares are fractions from
// 0 to 1.
//
//   - Balance: Utilisation is the load of the busiest consumer divided by its capacity, in its worst window. Above 1, its lag
//     grows. Imbalance is the load of the busiest partition divided by the mean, so 1 is a perfect balance.
//   - Ordering loss: SplitShare is the share of the records whose key is split, which means that its records are no longer
//     guaranteed to stay in order. SplitObserved and SplitsAnyKey say whether the other keys have a guarantee.
//   - Churn: RecordsMovedShare is the share of the records whose key has a record on another partition than under today's key
//     hashing. KeysMovedShare is the share of those keys.
//   - Who waits: DelayedKeyShare is the share of the keys that are on an overloaded consumer or held back by a quota, not
//     counting the keys that are too large by themselves; see [metrics.Delay].
//
// Utilisation and SplitShare are plain numbers. The others are pointers, which are nil if the figure does not apply: Imbalance
// if the run has no records, RecordsMovedShare and KeysMovedShare if today's client places no record by its key, and
// DelayedKeyShare if no key is left to count. A result of [Evaluate] lacks further figures. Check these, and every other
// pointer, before you dereference them.
//
// A strategy is usually simulated several times, with different timings, and with different seeds if [Runner.Runs] asks for
// that. A timing is one choice of the moments at which the clients' timers fire; see [sim.Timing]. The Summary then holds
// medians, and Intervals their ranges. The other fields come from one simulation: that of the first seed, in the timing with
// the median p99 latency. Only ConsumerLoads comes from the simulation that is nearest to the median utilisation.
type Result struct {
	// Strategy is the strategy as it ran, with the parameters that it chose from the traffic; see [strategy.Sizer].
	Strategy strategy.Strategy `json:"-"`
	// Label is the [strategy.Label] of Strategy, such as "salted, 6 chosen salts".
	Label string `json:"strategy"`

	Basis      string `json:"basis"`      // "simulated" from Run, or "measured" from Evaluate
	Partitions int    `json:"partitions"` // the partition count at the start
	Consumers  int    `json:"consumers"`  // the size of the group at the start
	Threads    int    `json:"threads"`    // the number of threads in each consumer
	Runs       int    `json:"runs"`       // the number of random seeds
	// Timings is the number of simulations for each seed, which differ in the moments at which the clients' timers fire. It is
	// 0 if there was only one.
	Timings int `json:"timings,omitempty"`
	// Target is the utilisation by which the result is judged; see [Experiment.Target]. [Run] and [Evaluate] always set it. In a
	// result that is built by hand, 0 means [metrics.UtilisationLimit].
	Target float64 `json:"-"`

	// ExtraPartitions and ExtraConsumers count what the strategy adds in separate topics, such as one for hot keys.
	ExtraPartitions int `json:"extraPartitions"`
	ExtraConsumers  int `json:"extraConsumers"`

	// WindowSeconds is the length of the windows into which recorded traffic was divided, in the time of the recording. It is
	// 0 if the traffic has no recorded times. It exceeds [Experiment.Peak] if a sample has too few records for such short
	// windows.
	WindowSeconds float64 `json:"windowSeconds,omitempty"`
	// OwnWindow is true if recorded keys have bursts, but the recording is not replayed. The run then simulates only the
	// window in which this strategy does worst, which can be another one for each strategy.
	OwnWindow bool `json:"-"`

	// Findings holds the notes and warnings about the traffic and about this run, for example that a consumer falls behind.
	// Read them before you trust the figures.
	Findings []finding.Finding `json:"findings,omitempty"`

	metrics.Summary

	// KeySets is the number of key sets, or random renamings of the generated keys, over which the strategy was evaluated. It
	// is 0 if the keys kept their names, as recorded keys do. See "The names of generated keys" in package [traffic].
	//
	// With key sets, Utilisation and Imbalance are medians over them, and the churn is a mean. If the load follows from the
	// rates of the keys alone, there are about a thousand, and Intervals has the range over them. Otherwise there are at most
	// nine.
	KeySets int `json:"namings,omitempty"`
	// Assignments is the number of assignments over which the group was judged, because its assignor does not guarantee which
	// partitions share a consumer. Utilisation is then the median over them, and Intervals has its range. The simulated
	// figures are for an assignment near that median.
	//
	// It is 0 if the result is for one assignment. That is so if the assignor guarantees it, if Group.Owners gives it, or if no
	// consumer has several partitions. It is also so if the group or the topic changes during the run, if a consumer is slowed
	// down, or if a quota holds a tenant back.
	Assignments int `json:"assignments,omitempty"`
	// OverloadedShare is the share of those assignments under which Utilisation would exceed 1. With KeySets, each assignment
	// meets other key sets, so the share covers both kinds of luck. See [finding.UnluckyAssignment].
	OverloadedShare float64 `json:"overloadedShare,omitempty"`
	// SplitsAnyKey is true if the router decides at run time which keys it splits, as one that detects hot keys does.
	// SplitShare then counts the keys that it has split in this run, and no key has a guarantee for another run. It is also
	// true if only some values of [traffic.Traffic.Ordering] are split.
	SplitsAnyKey bool `json:"splitsAnyKey,omitempty"`
	// SplitObserved is true if the router makes no promise about order, as with [strategy.FromFunc]. SplitShare then counts
	// the keys that were seen on several partitions, and the router may split others on other traffic. If neither
	// SplitObserved nor SplitsAnyKey is true, the router guarantees the order of all keys that SplitShare does not count.
	SplitObserved bool `json:"splitObserved,omitempty"`
	// ReorderedUnknown is true if recorded keys contain a time bucket, and the recording is not replayed. The run then mixes
	// buckets that really follow each other, so ignore the fields of [metrics.OrderingSummary].
	ReorderedUnknown bool `json:"reorderedUnknown,omitempty"`
	// Switch says how long the backlog at the rollout takes to clear, when the producers change from today's key hashing to
	// this strategy. It is nil if today's client places no record by its key.
	Switch *metrics.Switch `json:"switch,omitempty"`
	// Bound has the lowest utilisation and imbalance that any routing could reach with every key in order, given the
	// experiment's consumer group. It does not depend on the strategy.
	Bound metrics.Bound `json:"-"`

	// IncompleteLatencies lists the names of the latency metrics that are unreliable, because a quota kept records out of the
	// topic in at least one simulation. An assertion of an upper limit on such a metric always fails.
	IncompleteLatencies []string `json:"incompleteLatencies,omitempty"`
	// HotKeys is the number of keys that the strategy ever treated as hot. It is nil if the strategy does not select hot keys.
	HotKeys *int `json:"hotKeys"`

	// KnewHotKeys is true if the strategy was given the largest keys or tenants of this very traffic in advance. If the hot
	// keys change over time, it would do worse in production; see [finding.HotKeysChange].
	KnewHotKeys bool `json:"-"`
	// Hindsight is true if the strategy had its list of hot keys or large tenants from this very traffic, although the hot keys
	// change over time. Nobody could have made that list in advance, so the figures are better than they would be in
	// production. See also [Experiment.TablesFromTraffic].
	Hindsight bool `json:"-"`

	// BufferSeconds is how long the buffer of a [strategy.FairQueue] absorbs the overload of the busiest consumer. After that,
	// all tenants of that consumer wait. It is 0 without a fair queue, or if no other key is delayed.
	BufferSeconds float64 `json:"bufferSeconds,omitempty"`

	// Quotas has the rates of a quota at the producers, and the tenants that it holds back. It is nil without such a quota.
	// With generated keys, the rates are those for the one key set that was simulated, and not medians. If a tenant is held
	// back, the same is true of the balance.
	Quotas *metrics.Quotas `json:"quotas,omitempty"`

	NoisyTenants []partition.Name `json:"noisyTenants,omitempty"` // see Experiment.NoisyTenants; nil with fewer than two tenants
	TenantLoads  []TenantLoad     `json:"tenantLoads,omitempty"`  // the largest, the noisy and the slowest tenants
	TenantDelays []TenantDelay    `json:"tenantDelays,omitempty"` // the tenants that a quota throttled most

	// Intervals maps the name of a metric, such as "utilisation", to the lower and upper end of its range over the
	// simulations. If Timings is above 1, those are the lowest and the highest value. Otherwise they are the 2.5th and the
	// 97.5th percentile over the seeds. For some metrics, the range is over key sets or assignments instead; see
	// [Result.RangesOverNames]. A metric without a range has no entry.
	Intervals map[string][2]float64 `json:"intervals,omitempty"`
	overNames map[string][2]float64

	Changes   []ChangeCost   `json:"changes,omitempty"` // the cost of Experiment.Changes, in time order
	WorstKeys []ReorderedKey `json:"worstKeys"`         // the keys with the most reordering
	Heaviest  *Heaviest      `json:"heaviest"`          // the busiest partition; nil without records
	HeavyKeys []HeavyKey     `json:"heavyKeys"`         // the keys that reach half the mean load of a partition, largest first
	Load      []SlotLoad     `json:"load"`              // one entry for each partition: the main topic first, then any separate topics
	Series    []SeriesPoint  `json:"series"`            // the lag over time, until the backlog has drained; at most 600 points

	// LargestKey is the key with the highest peak rate, before any salting. It is nil if the client places no record by its
	// key.
	LargestKey *KeyPeak `json:"largestKey"`
	// TooLarge lists the keys that alone take a consumer thread above the target, largest first. It has at most
	// [strategy.MaxListed] entries.
	TooLarge []KeyPeak `json:"tooLargeKeys,omitempty"`

	// The fields from ConsumerLoads to Speeds are for charts. For them, a key is hot if its peak rate is above half the mean
	// load of a partition, or takes a thread above the target. At most [strategy.MaxListed] keys count as hot.
	//
	// ConsumerLoads has the utilisation of each consumer that is not idle, and the highest of them equals Utilisation. With
	// generated keys, the loads are those of the key set with the median utilisation. If OwnWindow is true and the keys alone
	// do not decide the partitions, all loads are from that one window.
	ConsumerLoads  []metrics.ConsumerLoad `json:"-"`
	LargestKeys    []KeyPeak              `json:"-"` // up to ten keys with the highest peak rates, largest first
	LargestTenants []KeyPeak              `json:"-"` // the same for the tenants; nil with fewer than two
	HotKeyCount    int                    `json:"-"` // the number of hot keys, whose load is in ConsumerLoad.HotUtilisation
	DistinctKeys   int                    `json:"-"` // the number of keys in the traffic, even if the run has not sent them all
	GeneratedKeys  bool                   `json:"-"` // the keys are generated, so real keys would hash to other partitions
	PeakRate       units.Rate             `json:"-"` // the rate of the whole topic in its busiest window
	ThreadRate     units.Rate             `json:"-"` // the rate that one consumer thread can process
	RecordBytes    float64                `json:"-"` // the mean size of a record if the rates are in bytes, and otherwise 0
	ReplaySpeed    float64                `json:"-"` // how many times faster a replay is than its recording; 0 without a replay
	Producers      int                    `json:"-"` // the number of producers that send each key
	Stops          []sim.Stop             `json:"-"` // the experiment's Group.Stops
	Speeds         []sim.SpeedChange      `json:"-"` // the experiment's Group.Speeds

	timeline func(loads []metrics.ConsumerLoad) (*metrics.Timeline, error) // of the run of ConsumerLoads; see Runner.Timeline

	// Livelock is true if, in at least one simulation, consumers kept being evicted from the group for exceeding
	// max.poll.interval.ms, and the group never recovered.
	Livelock bool `json:"livelock,omitempty"`
	// BacklogGrows is true if the backlog grew throughout the second half of the run, although no overload explains that. The
	// consumers then spend time waiting instead of working, and Throughput is the rate that they really achieve.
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
	busiest := units.FormatUtilisation(r.Utilisation, cmp.Or(r.Target, metrics.UtilisationLimit))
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

// complete sets the fields that follow from the experiment as the caller has stated it, with s as one of its strategies. A
// replication cannot do that: it may have only one window of the traffic, and a strategy whose lists are already filled in.
func (r *Result) complete(e *Experiment, s strategy.Strategy) {
	r.Target = e.target()
	r.Hindsight = r.hasHindsight(e, s)
	if e.KeysLoseOrder {
		r.SplitShare = 1
		if _, ranges := r.Intervals["splitShare"]; ranges {
			r.Intervals["splitShare"] = [2]float64{1, 1}
		}
	}
}

// hasHindsight returns [Result.Hindsight].
func (r *Result) hasHindsight(e *Experiment, s strategy.Strategy) bool {
	hotKeysChange := finding.Has(r.Findings, finding.HotKeysChange)
	if r.KnewHotKeys || strategy.MakesList(s) {
		// Each time bucket has new keys, so a list of keys is out of date in the next one.
		return hotKeysChange || e.Traffic.Bucket() > 0 && r.HotKeys != nil
	}
	lister, canList := s.(strategy.KeyLister)
	return canList && lister.ListsKeys() && e.TablesFromTraffic && hotKeysChange
}

func (r *Result) add(f finding.Finding) { r.Findings = append(r.Findings, f) }

// Value returns a metric by its name in [metrics.Table], such as "imbalance". It returns nil if the metric does not apply to
// this run. Unlike [metrics.Summary.Value], it also returns nil for the reordering metrics if ReorderedUnknown is true.
func (r *Result) Value(metric string) *float64 {
	if r.ReorderedUnknown && measuresOrder(metric) {
		return nil
	}
	return r.Summary.Value(metric)
}

// KeepsUp reports whether the consumer group keeps up with the traffic. That means that no consumer is overloaded on average
// over the whole run, and that neither BacklogGrows nor Livelock is true. A consumer may still be overloaded during a peak.
func (r *Result) KeepsUp() bool { return r.MeanUtilisation <= 1 && !r.BacklogGrows && !r.Livelock }

// ClearsBacklog is like [Result.KeepsUp], but is also false for a share group that keeps up only as long as it has no backlog,
// because it has too few record locks to work one off.
func (r *Result) ClearsBacklog() bool { return r.KeepsUp() && !r.lacksLocks() }

// RangesOverNames reports whether the entry of a metric in Intervals is its range over key sets, over assignments or over both,
// from the 10th to the 90th percentile. Such a range shows how much the metric depends on where your real keys hash, and on
// which partitions share a consumer. See [Result.KeySets] and [Result.Assignments].
func (r *Result) RangesOverNames(metric string) bool {
	_, ranges := r.overNames[metric]
	return ranges
}

// Highest returns the upper end of a metric's range in Intervals. If the metric has no range, it returns its value, or 0 if it
// has none.
func (r *Result) Highest(metric string) float64 {
	if interval, ok := r.Intervals[metric]; ok {
		return interval[1]
	} else if value := r.Value(metric); value != nil {
		return *value
	}
	return 0
}

// A ReorderedKey says how much the records of one key were reordered. If [traffic.Traffic.Order] requires order for each user
// or tenant instead, it describes one of those.
type ReorderedKey struct {
	Key            partition.Name `json:"key"`            // the key, user or tenant
	Records        int64          `json:"records"`        // its records in the whole run
	Reordered      int64          `json:"reordered"`      // those whose processing ended after that of a later record
	ResequencerMax int64          `json:"resequencerMax"` // the most records that a buffer would hold at once to restore the order
	FanOut         int            `json:"fanOut"`         // the number of partitions that have its records
}

// A SlotLoad is the load of one partition. A strategy can have several topics, whose partitions are numbered consecutively.
// Such a number is called a slot, and is the index in [Result.Load]. With only the main topic, it is the partition number.
type SlotLoad struct {
	Topic partition.Name `json:"topic,omitzero"` // zero for the main topic; a separate topic may be named after a tenant
	traffic.Load
	Even float64 `json:"even"` // the number of records that it would have with a perfect balance
}

// A SeriesPoint is the consumer lag at one time. Lag here counts the records that are not yet processed, whatever offsets have
// been committed.
type SeriesPoint struct {
	Seconds  float64 `json:"seconds"`  // the time since the start of the run
	LagMax   int64   `json:"lagMax"`   // the highest lag of any partition since the previous point
	LagTotal int64   `json:"lagTotal"` // the lag of all partitions together
}

// A ChangeCost describes the effect of one [Change] to the topic or the consumer group. Its points in time are in seconds
// since the start of the run.
type ChangeCost struct {
	AtSeconds  float64 `json:"atSeconds"`            // when the change was made
	Partitions int     `json:"partitions,omitempty"` // the new partition count; 0 if unchanged
	Consumers  int     `json:"consumers,omitempty"`  // the new size of the group; 0 if unchanged

	// EffectiveSeconds is when the change took effect, and the time to which the costs below refer. For added partitions, that
	// is when the first producer sees them in its metadata.
	EffectiveSeconds float64 `json:"effectiveSeconds"`
	// LastProducerSeconds and GroupSeconds are when the last producer and the consumer group see the added partitions. Both
	// are 0 if no partitions were added.
	LastProducerSeconds float64 `json:"lastProducerSeconds,omitempty"`
	GroupSeconds        float64 `json:"groupSeconds,omitempty"`

	Backlog        int64   `json:"backlog"`        // the records that were not yet processed at that time
	BacklogSeconds float64 `json:"backlogSeconds"` // how long it took to process them
	Held           int     `json:"held"`           // the new records that were held back to preserve order
	PauseSeconds   float64 `json:"pauseSeconds"`   // the longest time for which records were held back
}

// A TenantLoad has the throughput, the lag and the latency of one tenant.
type TenantLoad struct {
	Tenant            partition.Name `json:"tenant"`            // never zero, because records without a tenant are not listed
	Records           int64          `json:"records"`           // those that reached the topic during the run
	Bytes             int64          `json:"bytes"`             // their total size; 0 if the records have no sizes
	DoneRate          float64        `json:"doneRate"`          // the records/s that were processed during the run
	EntitledRate      float64        `json:"entitledRate"`      // the records/s that max-min fairness would give the tenant
	Partitions        int            `json:"partitions"`        // the number of partitions that have its records
	LagEnd            int64          `json:"lagEnd"`            // the records not yet processed when the traffic ends
	LatencyP99Seconds *float64       `json:"latencyP99Seconds"` // nil without samples, or if infinite because of rejections
	LatencyMaxSeconds *float64       `json:"latencyMaxSeconds"` // nil without samples, or if a record was rejected
}

// A TenantDelay counts the records of one tenant that a quota has delayed or rejected.
type TenantDelay struct {
	Tenant   partition.Name `json:"tenant"`   // never zero, because records without a tenant have no quota
	Delayed  int64          `json:"delayed"`  // records admitted late, but within the run
	Rejected int64          `json:"rejected"` // records never admitted
	Held     int64          `json:"held"`     // records still waiting when the run ends
}

// Heaviest identifies the partition whose load is highest compared with a perfect balance, and the largest key on it.
type Heaviest struct {
	Slot   int      `json:"slot"`   // the partition, as an index in Result.Load; see SlotLoad
	TopKey *KeyLoad `json:"topKey"` // nil if the partition has none of the topic's largest keys, which alone are tracked
}

// A KeyPeak is the load of one key in its busiest window. In [Result.LargestTenants], it describes a tenant instead. To get
// the text of Key, call [partition.Name.Reveal], because package fmt does not print it.
type KeyPeak struct {
	Key         partition.Name `json:"key"`         // zero for the null key, which some clients hash like any other
	Share       float64        `json:"share"`       // its peak rate divided by that of the topic, from 0 to 1
	Utilisation float64        `json:"utilisation"` // its peak rate divided by the capacity of one consumer thread
}

// A KeyLoad is the number of records that a key has on one partition.
type KeyLoad struct {
	Key     partition.Name `json:"key"`     // as text in the topic's key encoding
	Records int64          `json:"records"` // over the whole run
}

// A HeavyKey is a key whose rate reaches at least half the mean load of a partition at some time.
type HeavyKey struct {
	Key       partition.Name `json:"key"`       // as text in the topic's key encoding
	PeakShare float64        `json:"peakShare"` // its highest share of the traffic in the busiest windows
	Salting   []KeySalting   `json:"salting"`   // one entry for each partition count of the run; empty if the key is not salted
}

// A KeySalting describes how a strategy spreads one key. For example, 8 salts on 12 partitions may reach only 6 partitions,
// because some salts hash to the same one.
type KeySalting struct {
	Partitions int `json:"partitions"` // the partition count of the topic
	Parts      int `json:"parts"`      // the number of salts, or of candidate partitions
	Possible   int `json:"possible"`   // the most partitions that so many parts could reach
	Reached    int `json:"reached"`    // the distinct partitions that they do reach
}
