package bench

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/clientlib"
	"github.com/keyspread/keyspread/partition/routers"
)

// An Experiment describes the traffic that producers send to a topic, the consumer group that reads the topic, and the
// strategies to compare. Pass it to [Run].
//
// Only Traffic, Topic.Partitions and Group.Service are required. The nested fields can be assigned without importing the
// packages of their types:
//
//	e := &bench.Experiment{Traffic: t}
//	e.Topic.Partitions = 12
//	e.Group.Service.Rate = 1000 // records/s for each consumer
type Experiment struct {
	// Traffic is the workload, generated or recorded. Generated keys are serialised with Topic.Encoding. Recorded keys must be
	// in that encoding already.
	Traffic *traffic.Traffic
	// Topic has the partition count at the start of the run, the key encoding, and the client library whose partitioner the
	// producers use. The default is the Java client, which hashes keys with murmur2.
	Topic partition.Topic
	// Group is the consumer group that reads the topic.
	Group Group
	// PartitionsToday is the topic's present partition count. Churn is counted against key hashing on that many partitions.
	// The default is Topic.Partitions, so set it only to evaluate another count than the present one.
	PartitionsToday int

	// Strategies lists the strategies to compare, and each gives one [Result]. The default is [strategy.KeyHash] alone. Put
	// that one first, because reports take the first result as the baseline. For a strategy of your own, see
	// [strategy.FromFunc].
	Strategies []strategy.Strategy
	// Target is the highest utilisation that counts as healthy, from 0.01 to 1. Strategies that choose their own parameters aim
	// for it, and reports judge the results by it. The default is [metrics.UtilisationLimit], which is 0.8.
	Target float64

	// KeysLoseOrder says that the keys of Traffic were built with a random part or a time bucket, so that the key itself gives up
	// the order. A run sees only the finished keys, and cannot tell. Every result then has a SplitShare of 1.
	KeysLoseOrder bool
	// TablesFromTraffic says that the keys which a [strategy.Pinned], [strategy.Isolated] or [strategy.Salted] in Strategies
	// lists were taken from this very traffic, as for a saved plan on its own input. It affects only [Result.Hindsight].
	TablesFromTraffic bool
	// KeysRenamed says that the generated keys of Traffic already have the names of one key set, as those do for which a plan has
	// made its table. The run then keeps those names, and calculates the balance from their rates, as it does for recorded keys.
	// With [Runner.KeepNames], the balance is still taken from the records of the run.
	KeysRenamed bool

	// Changes add partitions or resize the consumer group during the run. They must be in time order.
	Changes []Change
	// Migration says how Changes add partitions. By default, producers use the new partitions without waiting for older
	// records to be processed.
	Migration sim.Migration

	// Kafka holds the configuration properties of the producers and consumers. If it is nil, [sim.DefaultKafka] applies. The
	// rebalance protocol follows from Group.Assignor.
	Kafka *sim.Kafka
	// Unkeyed says how producers place records with a null key. If it is nil, [routers.DefaultUnkeyed] applies.
	Unkeyed *routers.Unkeyed

	// NoisyTenants names the tenants from which the others need protection; see [partition.TenantName]. They never count as
	// delayed. The field must be nil if the traffic has no tenants.
	//
	// The default is the tenant with the most load on the busiest consumer under key hashing. If that consumer exceeds the
	// target only because of skew, just the part of a tenant's load above its own mean per consumer counts. A large, evenly
	// spread customer is thus not blamed for another tenant's bot.
	NoisyTenants []partition.Name

	// Warmup is the time at the start of the run whose records count for neither latency nor utilisation. It must be shorter
	// than the traffic. The default is 0.
	Warmup time.Duration
	// Peak is the length of the window over which utilisation is averaged, in whole seconds. A result has the utilisation of
	// the worst such window. The default is a minute, or [traffic.Traffic.ShortestPeak] if the traffic has a briefer peak, so
	// that a simulation sees the same peak as a plan. If a trace is scaled to another rate, Peak is in the time of the
	// recording; see [Result.WindowSeconds].
	Peak time.Duration
	// SplitPeriod, if it is above 0, counts ordering loss and churn only from the records in this first part of the run. Set
	// it to compare runs of different lengths: a router that decides at run time spreads further keys by chance, the longer it
	// runs.
	SplitPeriod time.Duration
	// Seed determines all random choices, so the same experiment always has the same results. Any value will do, including 0.
	Seed uint64

	consumersToday int                     // Group.Consumers, or one for each of today's partitions; set by withDefaults
	recording      func() *keyload.Traffic // caches readRecording; set by withDefaults
	ofPeak         float64                 // if Traffic is one window of the recording, its rate as a share of the peak; otherwise 0
	followed       followedKeys            // if Traffic is one window of the recording, what the strategy does in all of them
	followsTime    bool                    // the results get a timeline; see Runner.Timeline
	weighted       keyWeights              // see WithLargestKey
}

// A Group describes a consumer group. Only Service is required.
type Group struct {
	// Consumers is the number of consumers. The default is one for each partition.
	Consumers int
	// Service says how fast one consumer thread processes records. It is enough to set Service.Rate, in records/s. The
	// processing times are then exponentially distributed.
	Service sim.Service
	// Assignor assigns the partitions to the consumers. The default is that of Library, which is [assignor.Range] for Java.
	//
	// Sticky assignors and the broker's uniform assignor do not guarantee which partitions share a consumer. Such a group is
	// judged over many assignments; see [Result.Assignments].
	Assignor assignor.Assignor
	// Library names the consumers' client library, as for [clientlib.Lookup]. Libraries have their own rules for the same
	// assignor; see [assignor.Rule]. The default is the Java client.
	Library string
	// GrownFrom is the size from which the group has reached this one, because a sticky assignor keeps a part of the earlier
	// assignment. It is zero for a new group.
	GrownFrom assignor.Size
	// Owners is a known assignment, such as that of a live group: the consumer of each partition, counted from 0. It replaces
	// the assignor whenever the topic has that many partitions, and the group that many consumers.
	Owners []int

	// Threads is the number of processing threads in each consumer. The records of one key on one partition are processed in
	// order, and all others in parallel. 0 and 1 both mean an ordinary, single-threaded consumer.
	//
	// More than one thread cannot be combined with IdealQueues, with fair queuing, or with a quota at the consumers. A
	// [strategy.ThreadUser] overrides the number, and the members of a share group always have one thread.
	Threads int

	// IdealQueues replaces the model of the Java clients, with their polls, commits and rebalances, by one first-in, first-out
	// queue for each thread, as in queueing theory.
	IdealQueues bool
	// ParallelPartitions gives each partition a thread of its own, even if a consumer reads several partitions.
	ParallelPartitions bool

	Speeds []sim.SpeedChange // makes some consumers slower during the run
	Stops  []sim.Stop        // makes some consumers pause or crash during the run
}

// A Change adds partitions to the topic during a run, or resizes the consumer group, or does both.
type Change struct {
	At         time.Duration // the time since the start of the run; above 0, and before the end of the traffic
	Partitions int           // the new partition count, which must be larger than before; 0 keeps the count
	Consumers  int           // the new size of the group, which the newest consumers leave first; 0 keeps the size
}

// withDefaults returns a copy of e in which no optional field is missing.
func (e Experiment) withDefaults() *Experiment {
	e.Topic.Client = e.Topic.WithDefaults().Client.ForEncoding(e.Topic.Encoding)
	e.Peak = cmp.Or(e.Peak, e.Traffic.ShortestPeak(engine.DefaultWindow))
	e.PartitionsToday = cmp.Or(e.PartitionsToday, e.Topic.Partitions)
	e.consumersToday = cmp.Or(e.consumersToday, e.Group.Consumers, e.PartitionsToday)
	e.Group.Consumers = cmp.Or(e.Group.Consumers, e.Topic.Partitions)
	if library, err := clientlib.Lookup(cmp.Or(e.Group.Library, clientlib.Java.Name)); err == nil { // Validate reports any other.
		e.Group.Library = library.Name
		e.Group.Assignor = cmp.Or(e.Group.Assignor, assignor.Assignor(library.Assignor))
	}
	if len(e.Strategies) == 0 {
		e.Strategies = []strategy.Strategy{&strategy.KeyHash{}}
	}
	if e.Kafka == nil {
		e.Kafka = sim.DefaultKafka(protocolOf(e.Group.Assignor))
	}
	if e.Unkeyed == nil {
		e.Unkeyed = new(routers.DefaultUnkeyed(e.Topic.Client))
	}
	if e.recording == nil {
		e.recording = sync.OnceValue(e.readRecording)
	}
	return &e
}

// target returns Target or its default. It does not rely on withDefaults, which [AtPeak] must not apply to its result.
func (e *Experiment) target() float64 { return cmp.Or(e.Target, metrics.UtilisationLimit) }

// maxPartitions returns the partition count at the end of the run.
func (e *Experiment) maxPartitions() int {
	highest := e.Topic.Partitions
	for _, c := range e.Changes {
		highest = max(highest, c.Partitions)
	}
	return highest
}

// Validate returns a [*finding.FieldError] that names the first invalid field, or nil. [Run] calls it too. It does not check
// whether each strategy suits the traffic, which only Run can tell.
func (e *Experiment) Validate() error {
	if e == nil {
		return finding.Invalid("", "", "the experiment is missing")
	}
	if i := slices.IndexFunc(e.Strategies, isNil); i >= 0 {
		return finding.Invalid(fmt.Sprintf("Strategies[%d]", i), "use a strategy such as &strategy.KeyHash{}", "is nil")
	}
	if e.Traffic == nil {
		return finding.Invalid("Traffic", "", "is missing")
	}
	if err := e.Traffic.Validate(); err != nil {
		return finding.Within("Traffic", err)
	}
	if i := slices.IndexFunc(e.Strategies, strategy.CountsRecords); i >= 0 && finding.Has(e.Traffic.Findings, finding.CountedDurations) {
		return finding.Invalid(fmt.Sprintf("Strategies[%d]", i), "count the records, or use another strategy",
			"%s counts records, but the counts of the traffic are durations", strategy.Name(e.Strategies[i]))
	}
	e = e.withDefaults()
	for _, check := range []func() error{e.checkTopic, e.checkChanges, e.checkGroup, e.checkTarget} {
		if err := check(); err != nil {
			return err
		}
	}
	if e.Peak < 0 {
		return finding.Invalid("Peak", "use a value such as 1m", "%s is negative", units.Duration(e.Peak))
	}
	if e.SplitPeriod < 0 {
		return finding.Invalid("SplitPeriod", "use a value such as 1m", "%s is negative", units.Duration(e.SplitPeriod))
	}
	if run := e.Traffic.Length(); e.Warmup >= run {
		return finding.Invalid("Warmup", "use a shorter warm-up", "%s is not shorter than the run, %s",
			units.Duration(e.Warmup), units.Duration(run))
	}
	return nil
}

// isNil reports whether an interface is nil, or holds a nil pointer or function.
func isNil[T any](value T) bool {
	v := reflect.ValueOf(value)
	return !v.IsValid() || (v.Kind() == reflect.Pointer || v.Kind() == reflect.Func) && v.IsNil()
}

// maxProducerCounts limits producers × partitions. Strategies that count load need 8 bytes per pair, so this allows 800
// MB per replication. An error is better than running out of memory.
const maxProducerCounts = 100_000_000

func (e *Experiment) checkTopic() error {
	client := e.Topic.Client
	if err := client.Allows(1); err != nil {
		return finding.Invalid("Topic.Client", "", "%v", err)
	}
	if err := client.Allows(e.Topic.Partitions); err != nil {
		return finding.Invalid("Topic.Partitions", "", "%v", err)
	}
	if err := client.Allows(e.PartitionsToday); err != nil {
		return finding.Invalid("PartitionsToday", "", "%v", err)
	}
	if client.Null == partition.Refused && hasNullKeys(e.Traffic) {
		return finding.Invalid("Traffic.NullShare", "use another client, or remove the null keys",
			"client %s cannot send records without a key", client.Name)
	}
	if limit := maxProducerCounts / e.maxPartitions(); e.Traffic.Producers > limit {
		return finding.Invalid("Traffic.Producers", fmt.Sprintf("use at most %d", limit),
			"%d producers with %d partitions need too much memory", e.Traffic.Producers, e.maxPartitions())
	}
	return nil
}

func (e *Experiment) checkTarget() error {
	const lowest = 0.01 // Tables show whole percentages, so a lower target would read as 0%.
	if target := e.target(); !(lowest <= target && target <= 1) {
		return finding.Invalid("Target", "use a value such as 0.8", "%g is not between %g and 1", target, lowest)
	}
	return nil
}

func (e *Experiment) checkChanges() error {
	// A change leaves out what stays the same, so now carries the counts forward.
	now := Change{Partitions: e.Topic.Partitions, Consumers: e.Group.Consumers}
	for i, c := range e.Changes {
		if err := e.checkChange(now, c); err != nil {
			return finding.Within(fmt.Sprintf("Changes[%d]", i), err)
		}
		now = Change{
			At:         c.At,
			Partitions: cmp.Or(c.Partitions, now.Partitions),
			Consumers:  cmp.Or(c.Consumers, now.Consumers),
		}
	}
	return nil
}

// checkChange checks c against the state that the earlier changes left.
func (e *Experiment) checkChange(now, c Change) error {
	at, run := units.Duration(c.At), units.Duration(e.Traffic.Length())
	switch {
	case c.At <= now.At:
		return finding.Invalid("At", "list changes in time order", "%s is not after %s", at, units.Duration(now.At))
	case at >= run:
		return finding.Invalid("At", "use a time before "+run.String(), "%s is outside the run, which lasts %s", at, run)
	case c.Consumers < 0:
		return finding.Invalid("Consumers", "", "%d is negative", c.Consumers)
	case c.Consumers == now.Consumers:
		return finding.Invalid("Consumers", "change or remove the field", "the group already has %d consumers", c.Consumers)
	case c.Partitions == 0:
		return nil
	case c.Partitions < now.Partitions:
		return finding.Invalid("Partitions", fmt.Sprintf("use more than %d", now.Partitions),
			"Kafka cannot shrink a topic from %d to %d partitions", now.Partitions, c.Partitions)
	case c.Partitions == now.Partitions:
		return finding.Invalid("Partitions", "use a larger count", "the topic already has %d partitions", c.Partitions)
	}
	if err := e.Topic.Client.Allows(c.Partitions); err != nil {
		return finding.Invalid("Partitions", "", "%v", err)
	}
	return nil
}

func (e *Experiment) checkGroup() error {
	if e.Group.Service.PerByte && !e.Traffic.HasSizes() {
		return finding.Conflict("Group.Service.Rate", "Traffic.Sizes", "give the records sizes, or use a record rate",
			"%s is a byte rate, but the records have no sizes", units.Rate{PerSecond: e.Group.Service.Rate, Bytes: true})
	}
	if e.Group.Consumers < 0 {
		return finding.Invalid("Group.Consumers", "", "%d is negative", e.Group.Consumers)
	}
	if e.Group.Threads < 0 {
		return finding.Invalid("Group.Threads", "", "%d is negative", e.Group.Threads)
	}
	if e.Group.Threads > 1 && e.Group.IdealQueues {
		return finding.Conflict("Group.Threads", "Group.IdealQueues", "unset IdealQueues", "ideal queues have no threads")
	}
	if err := e.Group.checkAssignment(); err != nil {
		return err
	}
	// The simulator has the rules for service times, speeds and stops. Building one applies them without a second copy.
	config := e.simConfig(0, 0, int64(e.Traffic.Length()))
	config.Layout = routers.Layout{{Partitions: e.Topic.Partitions}}
	_, err := engine.New(config)
	return e.fromEngine(err)
}

// fromEngine renames the field in an error of the simulator, because callers never see its configuration.
func (e *Experiment) fromEngine(err error) error {
	invalid, ok := errors.AsType[*finding.FieldError](err)
	if !ok {
		return err
	}
	var index int
	_, notIndexed := fmt.Sscanf(invalid.Field, "Stops[%d]", &index)
	renamed := *invalid
	switch name, _, _ := strings.Cut(strings.ReplaceAll(invalid.Field, "[", "."), "."); name {
	case "Kafka":
	case "Duration":
		renamed.Field = "Traffic.Duration"
	case "Members":
		renamed.Field = "Group.Consumers"
	case "Resizes":
		renamed.Field = "Changes"
	case "Layout", "Fair", "Quota": // These come from the strategy.
		renamed.Field = ""
	default:
		renamed.Field = "Group." + invalid.Field
	}
	// The stops after the group's own stand for the consumers that a change adds or removes.
	if notIndexed == nil && index >= len(e.Group.Stops) || invalid.Field == "Stops" && len(e.Group.Stops) == 0 {
		renamed.Field = "Changes"
	}
	return &renamed
}
