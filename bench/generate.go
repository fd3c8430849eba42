package bench

import (
	"context"

	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/fault"
	"github.com/keyspread/keyspread/partition/routers"
)

// A Record is one record of an experiment, as a producer would send it.
type Record struct {
	Time   int64          // ns since the start of the run, after any producer quota
	Key    []byte         // in the topic's key encoding, without a salt; nil is the null key
	Tenant partition.Name // zero if the record has none
	Bytes  int            // 0 if unknown
	Work   int64          // processing time in ns, the same as in the simulation

	Producer int // index of the producer that sends the record, from 0

	// Slots holds the record's slot under each of [Setup.Layouts], numbered as in the last one.
	// A producer picks the one for the partition count that its metadata shows.
	Slots []int32
}

// A Setup holds what real clients need to repeat a simulation. Times are in ns since the start of the run.
type Setup struct {
	Duration int64            // length of the traffic
	Layouts  []routers.Layout // the topics at the start, and after each of the Resizes
	Resizes  []sim.Resize     // in time order
	Members  int              // consumers in the main group, including those that join later
	Stops    []sim.Stop       // the periods in which members are paused or absent
	Kafka    *sim.Kafka       // the properties of the clients; nil with ideal queues

	// ProducersSee returns when each producer starts to use the layout of Resizes[i], in the typical timing.
	ProducersSee func(i int) []int64

	ParallelPartitions bool // each partition has a thread of its own
	SchedulesTenants   bool // the consumers apply fair queuing or a quota

	// Completion returns a function that gives the time at which a member finishes work that is ready at start, given
	// its speed changes and pauses. That time is math.MaxInt64 if the member never finishes.
	Completion func(member int) func(start, work int64) int64
}

// SetupOf returns the settings with which the first strategy of e is simulated. Its errors are those of [Run].
func SetupOf(e *Experiment) (Setup, error) {
	t, err := openReplication(e)
	if err != nil {
		return Setup{}, err
	}
	c := t.config
	return Setup{
		Duration: c.Duration, Layouts: c.Layouts(), Resizes: c.Resizes, Members: c.Members, Stops: c.Stops, Kafka: c.Kafka,
		ParallelPartitions: c.ParallelPartitions, SchedulesTenants: c.Fair != nil || c.Quota != nil,
		ProducersSee: c.ProducersSee, Completion: c.Completion,
	}, nil
}

// Generate calls emit for each record that the simulation of the first strategy of e would send, in time order. The
// record is valid only during the call. Invented keys have their generated names, as with [Runner.KeepNames].
// Its errors are those of [Run] and of emit.
func Generate(ctx context.Context, e *Experiment, emit func(*Record) error) (err error) {
	defer fault.Recover(&err)
	t, err := openReplication(e)
	if err != nil {
		return err
	}
	// Real producers see new partitions at a time that nobody knows in advance, so each record needs a slot for every
	// layout.
	routing, err := newAllLayouts(t)
	if err != nil {
		return err
	}
	works := engine.ServiceTimes(t.config.Service, e.Seed)
	r := Record{Slots: make([]int32, len(t.producers.phases))}
	return t.drain(ctx, t.stream.Stream, func(b *routers.Batch, current []int32) error {
		slots := routing.route(b, t.producers.phase, current)
		for i, work := range works(b) {
			r = Record{Time: b.Time[i], Work: work, Slots: r.Slots}
			if b.Key[i] != routers.NullKey {
				r.Key = t.stream.keys.Key(int(b.Key[i]))
			}
			if b.Tenant != nil {
				r.Tenant = partition.TenantName(t.stream.tenants.Names[b.Tenant[i]])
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

func newAllLayouts(t *replication) (*allLayouts, error) {
	layouts := t.config.Layouts()
	a := &allLayouts{slots: make([][]int32, len(layouts))}
	for _, l := range layouts {
		a.final = append(a.final, l.SlotsIn(layouts[len(layouts)-1]))
	}
	if len(layouts) == 1 {
		return a, nil
	}
	// Routers have state, such as counts of load. Routing extra records through the replication's own would change its
	// choices.
	second, err := guarded(t.spec, t.stream.asGenerated)
	if err != nil {
		return nil, err
	}
	a.others = second.producers.phases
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
	for i := range t.producers.phases { // Real producers have moments of their own.
		t.producers.phases[i].seenBy = nil
	}
	return t, nil
}

// asGenerated returns a replication whose keys have their generated names.
func (s *sharedStream) asGenerated(spec replicationSpec) (*replication, error) {
	return s.newReplication(spec, nil)
}

// drain passes a whole stream through the replication's producers to sink, instead of the simulator.
func (t *replication) drain(ctx context.Context, stream *traffic.Stream, sink func(b *routers.Batch, slots []int32) error) error {
	var failure error
	t.producers.sink = func(b *routers.Batch, slots []int32) {
		if failure == nil {
			failure = sink(b, slots)
		}
	}
	var b routers.Batch
	for failure == nil && stream.Next(&b) {
		if err := ctx.Err(); err != nil {
			return err
		}
		t.producers.push(&b)
	}
	t.producers.close()
	return failure
}
