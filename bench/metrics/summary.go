package metrics

import (
	"math"
	"reflect"

	"github.com/keyspread/keyspread/bench/units"
)

// A Summary holds the scalar metrics of one simulation. [Table] defines each field.
// A nil field does not apply to the run.
type Summary struct {
	DurationSeconds float64 `json:"durationSeconds"` // length of the traffic
	Records         int64   `json:"records"`         // written to the topic
	Bytes           int64   `json:"bytes"`           // written to the topic; 0 if sizes are unknown
	Keys            int     `json:"keys"`            // distinct units of ordering, which are usually keys
	Tenants         int     `json:"tenants"`         // 0 if the traffic has none

	Imbalance       *float64 `json:"imbalance"`       // records of the busiest partition / mean
	ImbalanceFloor  *float64 `json:"imbalanceFloor"`  // the Imbalance that the largest key alone causes
	BytesImbalance  *float64 `json:"bytesImbalance"`  // bytes of the busiest partition / mean
	Utilisation     float64  `json:"utilisation"`     // busiest consumer's work / capacity, in its busiest period; 1 is 100%
	MeanUtilisation float64  `json:"meanUtilisation"` // the same fraction over the whole run

	Delay

	Throughput float64 `json:"throughput"` // records that the group processes per second while the traffic lasts

	LagMax            int64   `json:"lagMax"`            // most unprocessed records on one partition
	DrainSeconds      float64 `json:"drainSeconds"`      // from the end of the traffic until no lag is left
	LagEpisodes       int     `json:"lagEpisodes"`       // periods with over a second of throughput as lag
	LagLongestSeconds float64 `json:"lagLongestSeconds"` // length of the longest such period

	// Latency is the time from sending a record to finishing its processing, with quota delays. A rejected record has
	// infinite latency, and infinite values are nil.
	LatencyP50Seconds *float64 `json:"latencyP50Seconds"` // median over all records
	LatencyP99Seconds *float64 `json:"latencyP99Seconds"` // 99th percentile
	LatencyMaxSeconds *float64 `json:"latencyMaxSeconds"` // of the slowest record

	// The consequences of commits are nil in the FIFO model.
	CommittedLagMax  *int `json:"committedLagMax"`  // most records beyond a partition's committed offset
	DuplicateRecords *int `json:"duplicateRecords"` // times that a record is processed again
	LostRecords      *int `json:"lostRecords"`      // records that an offset reset skips
	Evictions        *int `json:"evictions"`        // times that a consumer exceeds max.poll.interval.ms

	// These are nil without a tenant quota.
	QuotaDelayed  *int `json:"quotaDelayed"`  // records that are admitted late
	QuotaRejected *int `json:"quotaRejected"` // records that are dropped
	QuotaHeld     *int `json:"quotaHeld"`     // records that still wait when the simulation ends

	// These are nil unless the strategy declares that it diverts records, as overflow does.
	DivertedShare *float64 `json:"divertedShare"` // fraction of the records that leave their key's partition
	DivertedKeys  *int     `json:"divertedKeys"`  // keys with at least one such record

	// SplitShare is the ordering loss: the fraction of all records whose key is no longer guaranteed to stay in order.
	SplitShare float64 `json:"splitShare"`
	OrderingSummary

	// These are nil if today's client gives no key a partition.
	KeysMovedShare    *float64 `json:"keysMovedShare"`    // fraction of the keys with a record on another partition than today
	RecordsMovedShare *float64 `json:"recordsMovedShare"` // the churn: the fraction of all records that those keys have
	OvertakenRecords  *int     `json:"overtakenRecords"`  // records of those keys that are waiting at the rollout

	// PauseSeconds is the longest time for which a migration holds records back. It is nil unless the run adds partitions.
	PauseSeconds *float64 `json:"pauseSeconds"`

	FanOutMax       int     `json:"fanOutMax"`       // most partitions that one key uses
	FanOutMean      float64 `json:"fanOutMean"`      // mean number of partitions per key
	OrderedKeyShare float64 `json:"orderedKeyShare"` // fraction of the keys that stay on one partition

	// These are nil without tenants.
	Fairness            *float64 `json:"fairness"`            // Jain's index of throughput / fair share; 1 is fair
	TenantP99MaxSeconds *float64 `json:"tenantP99MaxSeconds"` // highest p99 latency of a tenant that is not noisy
}

// OrderingSummary describes out-of-order processing and the cost of restoring order.
type OrderingSummary struct {
	ReorderedShare         float64 `json:"reorderedShare"`         // of the records with a key, over the period of SplitShare
	ReorderedRecords       int64   `json:"reorderedRecords"`       // processed after a later record of their key
	KeysReordered          int     `json:"keysReordered"`          // keys with at least one such record
	ResequencerMax         int64   `json:"resequencerMax"`         // most records of one key in a resequencer
	ResequencerMeanSeconds float64 `json:"resequencerMeanSeconds"` // mean latency that a resequencer would add
	ResequencerMaxSeconds  float64 `json:"resequencerMaxSeconds"`  // highest latency that it would add
}

// A Metric describes one field of [Summary]. To add a metric, add the field and its table entry
// in this file, and set the field in package bench.
type Metric struct {
	Name   string     // JSON field name, also used in assertions and CSV headers
	Label  string     // column heading
	Unit   units.Kind // selects how values are formatted
	Better Direction  // which way an improvement goes
	Help   string     // definition, in full sentences
}

// A Direction indicates which values of a metric are preferable.
type Direction string

// The directions use the names of the Go benchmark format's "better" property.
const (
	Neutral        Direction = ""
	LowerIsBetter  Direction = "lower"
	HigherIsBetter Direction = "higher"
)

// Table lists all metrics in the order of [Summary]. Callers must not modify it.
var Table = []Metric{
	{"durationSeconds", "duration", units.KindSeconds, Neutral,
		"Duration of the traffic."},
	{"records", "records", units.KindCount, Neutral,
		"Records written to the topic."},
	{"bytes", "bytes", units.KindBytes, Neutral,
		"Bytes written to the topic; 0 if record sizes are unknown."},
	{"keys", "keys", units.KindCount, Neutral,
		"Distinct keys in the run, or users or tenants if workload.order selects them. It is an estimate for a very large description, and can be too low for a sampled trace."},
	{"tenants", "tenants", units.KindCount, Neutral,
		"Number of tenants."},

	{"imbalance", "imbalance", units.KindRatio, LowerIsBetter,
		"Records on the busiest partition over the whole simulation, divided by the mean."},
	{"imbalanceFloor", "imbalance lower bound", units.KindRatio, LowerIsBetter,
		"Imbalance caused by the largest key alone; null if partitions are added."},
	{"bytesImbalance", "byte imbalance", units.KindRatio, LowerIsBetter,
		"Imbalance in bytes; null if record sizes are unknown."},
	{"utilisation", "busiest consumer", units.KindShare, LowerIsBetter,
		"The busiest consumer's load against its capacity, in the busiest window of workload.peak (usually a minute)."},
	{"meanUtilisation", "busiest consumer on average", units.KindShare, LowerIsBetter,
		"The busiest consumer's load against its capacity, over the whole simulation. Above 100% it cannot keep up."},

	{"delayedKeyShare", "keys delayed", units.KindShare, LowerIsBetter,
		"Share of the ordinary keys that queue behind an overloaded consumer, or whose tenant exceeds its quota. A key is " +
			"ordinary if it alone would leave a consumer within the target."},
	{"delayedTenants", "tenants delayed", units.KindCount, LowerIsBetter,
		"Tenants with a delayed key, apart from the noisy ones."},
	{"otherUtilisation", "busiest for ordinary keys", units.KindShare, LowerIsBetter,
		"Load against capacity of the busiest consumer that has any ordinary key."},
	{"throughput", "throughput", units.KindRate, HigherIsBetter,
		"Records that the group processes per second while the traffic lasts. If more arrive, the backlog grows."},
	{"lagMax", "max lag", units.KindCount, LowerIsBetter,
		"Most unprocessed records on one partition at any time."},
	{"drainSeconds", "drain time", units.KindSeconds, LowerIsBetter,
		"Time from the end of the traffic until all records are processed."},
	{"lagEpisodes", "lag episodes", units.KindCount, LowerIsBetter,
		"Periods from lag exceeding one second of throughput (at least 100 records) until it falls to half of that."},
	{"lagLongestSeconds", "longest lag episode", units.KindSeconds, LowerIsBetter,
		"Duration of the longest lag episode."},

	{"latencyP50Seconds", "p50 latency", units.KindSeconds, LowerIsBetter,
		"Median time from send to end of processing, including quota delays."},
	{"latencyP99Seconds", "p99 latency", units.KindSeconds, LowerIsBetter,
		"99th percentile of the time from send to end of processing."},
	{"latencyMaxSeconds", "max latency", units.KindSeconds, LowerIsBetter,
		"Longest time from send to end of processing; null if a quota rejects records."},

	{"committedLagMax", "committed lag", units.KindCount, LowerIsBetter,
		"Highest log end offset minus committed offset of any partition, as dashboards show it."},
	{"duplicateRecords", "duplicates", units.KindCount, LowerIsBetter,
		"Times that a record is processed again because its offset was not committed."},
	{"lostRecords", "lost", units.KindCount, LowerIsBetter,
		"Acknowledged records that an offset reset skips. Latency, lag and order exclude them."},
	{"evictions", "evictions", units.KindCount, LowerIsBetter,
		"Times that a consumer is removed from its group for exceeding max.poll.interval.ms."},

	{"quotaDelayed", "delayed by quota", units.KindCount, LowerIsBetter,
		"Records that a quota delays but admits before the simulation ends."},
	{"quotaRejected", "rejected by quota", units.KindCount, LowerIsBetter,
		"Records that a quota rejects."},
	{"quotaHeld", "held by quota", units.KindCount, LowerIsBetter,
		"Records still waiting for quota when the simulation ends."},

	{"divertedShare", "diverted", units.KindShare, LowerIsBetter,
		"Share of the records that the overflow strategy sends away from their key's partition. For generated keys, it is the mean over their sets."},
	{"divertedKeys", "diverted keys", units.KindCount, LowerIsBetter,
		"Keys with at least one diverted record."},

	{"splitShare", "ordering loss", units.KindShare, LowerIsBetter,
		"Share of the records whose key is no longer guaranteed to stay in order, because it may use several partitions " +
			"or a share group."},
	{"reorderedShare", "reordered", units.KindShare, LowerIsBetter,
		"Share of keyed records processed after a later record with the same key (RFC 4737). If only the busiest " +
			"window of a trace is simulated, this share is scaled to the same period as the ordering loss."},
	{"reorderedRecords", "reordered records", units.KindCount, LowerIsBetter,
		"Records processed after a later record with the same key."},
	{"keysReordered", "reordered keys", units.KindCount, LowerIsBetter,
		"Keys with at least one reordered record."},
	{"resequencerMax", "resequencer buffer", units.KindCount, LowerIsBetter,
		"Most records of one key that a resequencer would buffer at once."},
	{"resequencerMeanSeconds", "mean resequencing delay", units.KindSeconds, LowerIsBetter,
		"Mean latency that a resequencer would add."},
	{"resequencerMaxSeconds", "max resequencing delay", units.KindSeconds, LowerIsBetter,
		"Highest latency that a resequencer would add."},

	{"keysMovedShare", "keys moved", units.KindShare, LowerIsBetter,
		"Share of the keys with a record on another partition than hashing gives them at today's count."},
	{"recordsMovedShare", "churn", units.KindShare, LowerIsBetter,
		"Share of the records whose key goes to another partition than today."},
	{"overtakenRecords", "overtaken", units.KindCount, LowerIsBetter,
		"Records of moved keys that still wait on their old partitions at the rollout, so that newer records can overtake " +
			"them. Adding partitions can reorder more."},
	{"pauseSeconds", "drain at the growth", units.KindSeconds, LowerIsBetter,
		"Longest wait for older records when partitions are added. The real pause also includes restarting every producer."},
	{"fanOutMax", "max fan-out", units.KindCount, LowerIsBetter,
		"Most partitions used by one key."},
	{"fanOutMean", "mean fan-out", units.KindRatio, LowerIsBetter,
		"Mean number of partitions per key, and so of copies of per-key state."},
	{"orderedKeyShare", "keys on one partition", units.KindShare, HigherIsBetter,
		"Share of keys that stay on one partition."},

	{"fairness", "fairness", units.KindNumber, HigherIsBetter,
		"Jain's index of tenant throughput relative to the max-min fair share; 1 is fair."},
	{"tenantP99MaxSeconds", "p99 of other tenants", units.KindSeconds, LowerIsBetter,
		"Highest p99 latency of any tenant other than the noisy ones."},
}

// Lookup returns the metric with the given name.
func Lookup(name string) (Metric, bool) {
	for _, m := range Table {
		if m.Name == name {
			return m, true
		}
	}
	return Metric{}, false
}

// Names returns the metric names in table order.
func Names() (names []string) {
	for _, m := range Table {
		names = append(names, m.Name)
	}
	return names
}

// summaryFields maps a JSON name to the index of its field in Summary.
var summaryFields = func() map[string][]int {
	index := map[string][]int{}
	for _, f := range reflect.VisibleFields(reflect.TypeFor[Summary]()) {
		if !f.Anonymous {
			index[f.Tag.Get("json")] = f.Index
		}
	}
	return index
}()

// Value returns the named metric, or nil if it is unknown or does not apply to the run.
func (s *Summary) Value(name string) *float64 {
	switch v := reflect.Indirect(reflect.ValueOf(s).Elem().FieldByIndex(summaryFields[name])); {
	case v.CanInt():
		return new(float64(v.Int()))
	case v.CanFloat():
		return new(v.Float())
	}
	return nil
}

// SetValue sets the named metric, which must exist. Counts are rounded.
func (s *Summary) SetValue(name string, x float64) {
	v := reflect.ValueOf(s).Elem().FieldByIndex(summaryFields[name])
	if v.Kind() == reflect.Pointer {
		v.Set(reflect.New(v.Type().Elem()))
		v = v.Elem()
	}
	if v.CanInt() {
		v.SetInt(int64(math.Round(x)))
	} else {
		v.SetFloat(x)
	}
}
