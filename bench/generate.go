package bench

import (
	"context"

	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/fault"
	"github.com/keyspread/keyspread/partition/routers"
)

// A Record is one record that [Generate] emits, as a real producer should send it. The function of a strategy of your own gets
// a [strategy.Record] instead.
type Record struct {
	Time   int64          // when to send it, in ns since the start of the run, after any delay by a producer quota
	Key    []byte         // serialised in the topic's key encoding, without a salt; nil is the null key
	Tenant partition.Name // zero if the record has no tenant
	Bytes  int            // the size of the record; 0 if the traffic has no sizes
	Work   int64          // how long a consumer should take to process it, in ns, as in the simulation

	Producer int // index of the producer that sends the record, from 0

	// Slots says where to send the record. A slot is a partition number that continues across the topics of a strategy: with a
	// main topic of 12 partitions, slot 12 is partition 0 of a separate topic. See [routers.Layout].
	//
	// There is one element for each of [Setup.Layouts], and so only one unless the run adds partitions. A producer picks the
	// element for the partition count that its metadata shows. All elements use the numbering of the last layout.
	Slots []int32
}

// A Setup holds the settings that real clients need to repeat a simulation; see [SetupOf]. Times are in nanoseconds since the
// start of the run. A member is a consumer, identified by its index.
type Setup struct {
	Duration int64            // the length of the traffic
	Layouts  []routers.Layout // the topics and their partition counts at the start, and after each of the Resizes
	Resizes  []sim.Resize     // when partitions are added, in time order
	Members  int              // the number of consumers in the main group, including those that join later
	Stops    []sim.Stop       // the periods in which members are paused or absent
	Kafka    *sim.Kafka       // the configuration properties of the clients; nil with Group.IdealQueues

	// ProducersSee returns the time at which each producer starts to use the partitions that Resizes[i] adds. That depends on
	// when the producers refresh their metadata, and these times are for the typical case, which is [sim.Timing] 0.
	ProducersSee func(i int) []int64

	ParallelPartitions bool // each partition has a thread of its own
	SchedulesTenants   bool // the consumers apply fair queuing or a quota

	// Completion returns a function that says when a member finishes processing a record, given the member's speed changes and
	// pauses. start is when the record is ready, and work is its [Record.Work]. The result is math.MaxInt64 if the member
	// never finishes.
	Completion func(member int) func(start, work int64) int64
}

// SetupOf returns the settings with which the first strategy of e is simulated, so that real clients can be given the same
// ones. Its errors are those of [Run].
func SetupOf(e *Experiment) (Setup, error) {
	t, err := openReplication(e)
	if err != nil {
		return Setup{}, err
	}
	c := t.deployment.config
	return Setup{
		Duration: c.Duration, Layouts: c.Layouts(), Resizes: c.Resizes, Members: c.Members, Stops: c.Stops, Kafka: c.Kafka,
		ParallelPartitions: c.ParallelPartitions, SchedulesTenants: c.Fair != nil || c.Quota != nil,
		ProducersSee: c.ProducersSee, Completion: c.Completion,
	}, nil
}

// Generate calls emit for each record that the simulation of the first strategy of e would send, in time order. Use it to send
// the same records to a real broker, and pass what the clients did to [Evaluate]. The record is valid only during the call of
// emit.
//
// Generated keys have their original names, such as user-0, as they do with [Runner.KeepNames]. Generate stops at the first
// error of emit, and returns it. Its other errors are those of [Run].
func Generate(ctx context.Context, e *Experiment, emit func(*Record) error) (err error) {
	defer fault.Recover(&err)
	t, err := openReplication(e)
	if err != nil {
		return err
	}
	d := t.deployment
	// Real producers see new partitions at a time that nobody knows in advance, so each record needs a slot for every
	// layout.
	routing, err := newAllLayouts(t.spec, d)
	if err != nil {
		return err
	}
	works := engine.ServiceTimes(d.config.Service, e.Seed)
	r := Record{Slots: make([]int32, len(d.producers.phases))}
	return d.producers.drain(ctx, d.stream.Stream, func(b *routers.Batch, current []int32) error {
		slots := routing.route(b, d.producers.phase, current)
		for i, work := range works(b) {
			r = Record{Time: b.Time[i], Work: work, Slots: r.Slots}
			if b.Key[i] != routers.NullKey {
				r.Key = d.stream.keys.Key(int(b.Key[i]))
			}
			if b.Tenant != nil {
				r.Tenant = partition.TenantName(d.stream.tenants.Names[b.Tenant[i]])
			}
			if b.Source != nil {
				r.Producer = int(b.Source[i])
			}
			if b.Bytes != nil {
				r.Bytes = int(b.Bytes[i])
			}
			for phase := range slots {
				r.Slots[phase] = routing.final[phase][slots[phase][i]]
			}
			if err := emit(&r); err != nil {
				return err
			}
		}
		return nil
	})
}

// allLayouts routes records under every layout of a run, while a replication uses one at a time.
type allLayouts struct {
	others []phase   // the routers of a second replication; nil if there is only one layout
	final  [][]int32 // by phase, the number that each slot has in the last layout
	slots  [][]int32 // by phase, the slots of the current batch
}

func newAllLayouts(spec replicationSpec, d *deployment) (*allLayouts, error) {
	layouts := d.config.Layouts()
	a := &allLayouts{slots: make([][]int32, len(layouts))}
	for _, l := range layouts {
		a.final = append(a.final, l.SlotsIn(layouts[len(layouts)-1]))
	}
	if len(layouts) == 1 {
		return a, nil
	}
	// Routers have state, such as counts of load. Routing extra records through the replication's own would change its
	// choices.
	second, err := guarded(spec, d.stream.asGenerated)
	if err != nil {
		return nil, err
	}
	a.others = second.deployment.producers.phases
	return a, nil
}

// route returns the slots of a batch in each phase, given those in the current phase.
func (a *allLayouts) route(b *routers.Batch, phase int, current []int32) [][]int32 {
	for i, other := range a.others {
		a.slots[i] = resized(a.slots[i], len(current))
		other.route(b, a.slots[i])
	}
	a.slots[phase] = append(a.slots[phase][:0], current...)
	return a.slots
}

// openReplication prepares the replication that [Runner.KeepNames] would use for the first strategy and the experiment's own seed.
func openReplication(e *Experiment) (*replication, error) {
	if err := e.Validate(); err != nil {
		return nil, err
	}
	if e = e.withDefaults(); e.inWindows() {
		windows, err := guarded(replicationSpec{Experiment: e}, worstWindows)
		if err != nil {
			return nil, err
		}
		e = windows[0]
	}
	stream, err := openStream(e, e.Seed, e.maxPartitions())
	if err != nil {
		return nil, err
	}
	t, err := guarded(replicationSpec{Experiment: e, keepNames: true}, stream.asGenerated)
	if err != nil {
		return nil, err
	}
	phases := t.deployment.producers.phases
	for i := range phases { // Real producers have moments of their own.
		phases[i].seenBy = nil
	}
	return t, nil
}

// asGenerated returns a replication whose generated keys keep their original names.
func (s *sharedStream) asGenerated(spec replicationSpec) (*replication, error) {
	return s.newReplication(spec, nil, nil)
}
