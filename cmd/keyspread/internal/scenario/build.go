package scenario

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/partition/assignor"
)

// Build returns the scenario for an experiment on an input or a saved plan. It has the workload, the topic and the group, and
// the strategies if the experiment lists any. The source names the input, which is not read again.
// The caller may change fields, and then calls [Scenario.Override] and [Scenario.Resolve].
func Build(name, source string, e *bench.Experiment) *Scenario {
	service := e.Group.Service
	s := &Scenario{
		Name:     name,
		Seed:     Seed(e.Seed),
		Workload: workloadOf(source, e.Traffic),
		Topic: TopicSpec{
			Partitions: []int{e.Topic.Partitions}, PartitionsToday: e.PartitionsToday,
			Client: ClientName(e.Topic.WithDefaults().Client.Name), KeyEncoding: e.Topic.Encoding.String(),
		},
		Consumers: Consumers{
			Target: config.Share(e.Target),
			Count:  e.Group.Consumers, Threads: e.Group.Threads,
			Library: e.Group.Library, GrownFrom: e.Group.GrownFrom, Owners: e.Group.Owners,
			Service: Service{Rate: &units.Rate{PerSecond: service.Rate, Bytes: service.PerByte}},
		},
		SplitPeriod: e.SplitPeriod,
		KeysRenamed: e.KeysRenamed,
		builtFrom:   e,
		document:    config.Empty(builtName),
	}
	s.Workload.Peak = units.Duration(e.Peak)
	s.Workload.Warmup = units.Duration(e.Warmup)
	if e.Traffic.Keys != nil {
		s.recorded = &recording{source, e.Traffic}
	}
	if e.Group.Assignor != assignor.Range { // The default is left out, to keep a saved file short.
		s.Consumers.Assignor = Assignor(e.Group.Assignor)
	}
	if service.Distribution == sim.Constant {
		s.Consumers.Service.Distribution = constantTimes
	}
	standard := sim.DefaultKafka(sim.Eager)
	k := cmp.Or(e.Kafka, standard)
	if k.MaxPollRecords != standard.MaxPollRecords || k.MaxPollInterval != standard.MaxPollInterval {
		s.Kafka.Consumer = Properties{
			"max.poll.records":     fmt.Sprint(k.MaxPollRecords),
			"max.poll.interval.ms": fmt.Sprint(time.Duration(k.MaxPollInterval).Milliseconds()),
		}
	}
	if k.LockDuration != standard.LockDuration { // The planner changes no other settings.
		s.Kafka.Broker = Properties{"group.share.record.lock.duration.ms": fmt.Sprint(time.Duration(k.LockDuration).Milliseconds())}
	}
	for _, listed := range e.Strategies {
		s.Strategies = append(s.Strategies, SpecOf(listed))
	}
	return s
}

// builtName stands for the file in the errors of a scenario that has none.
const builtName = "scenario"

// Override is for a scenario from [Build] what [File.Decode] is for a file: it applies Strategies, Set and Swept.
func (s *Scenario) Override(o Options) (err error) {
	switch {
	case s.Strategies != nil || !o.startsFromStandard():
		err = s.selectStrategies(o)
	case o.Overrides("strategies"): // Otherwise they are chosen later, for the traffic as the overrides leave it.
		err = s.useStandard(s.builtFrom, o)
		s.HasStandard = s.HasStandard && !slices.Contains(o.Paths(), "strategies")
	}
	if err != nil {
		return err
	}
	s.document, err = config.Patch(s, builtName, append(o.edits(), refuseRemoved)...)
	s.Workload.completeUsers()
	return err
}

// workloadOf returns the workload that sends the traffic of an input.
func workloadOf(source string, t *traffic.Traffic) Workload {
	w := Workload{Rate: config.RecordRate(cmp.Or(t.Rate, t.PeakRate)), Duration: units.Duration(t.Duration), Producers: t.Producers}
	switch {
	case t.Replays():
		w.Replay = &ReplaySpec{Trace: source, Speed: t.Speed}
	case t.Users.Count > 0:
		w.setUsers(t)
	default:
		w.Profile = source
	}
	if size, ok := t.Sizes.(traffic.FixedSize); ok {
		w.Sizes = FixedSize(int64(size))
	}
	return w
}

func (w *Workload) setUsers(t *traffic.Traffic) {
	w.Users, w.TopKey = populationOf(t.Users)
	w.Tenants, w.TopTenant = populationOf(t.Tenants)
	if t.Users.EqualOthers || t.Tenants.EqualOthers {
		w.Others = equalOthers
	}
	w.Key, w.Order = cmp.Or(t.Key, w.Key), cmp.Or(t.Order, w.Order)
}

// DescribeUsers makes a scenario from [Build] name the distribution of generated keys, if it has a table of them. Very many keys
// run faster as a table that merges the smallest, but no file can refer to that table, and it has no distribution to override.
func (s *Scenario) DescribeUsers() {
	if o := s.builtFrom.Traffic.Origin; s.Workload.Profile != "" && o != nil && o.IsPlain() {
		s.Workload.Profile, s.recorded = "", nil
		s.Workload.setUsers(&o.Traffic)
	}
}

// Described returns the scenario as a result shows it, which is with the users of a description even if those run as a table.
func (s *Scenario) Described() *Scenario {
	if s.builtFrom == nil || s.recorded == nil || s.recorded.name != s.Workload.Profile {
		return s
	}
	described := *s
	described.DescribeUsers()
	return &described
}

// ListStandard gives a scenario from [Build] the usual strategies, for a file that is to list them.
func (s *Scenario) ListStandard() error { return s.useStandard(s.builtFrom, Options{}) }

// SelectsWindows reports whether a scenario from [Build] sends the busiest windows of a recording, which a file cannot ask for.
func (s *Scenario) SelectsWindows() bool { return s.builtFrom.Traffic.PeakRate > 0 }
