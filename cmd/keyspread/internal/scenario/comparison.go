package scenario

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
)

// OfSavedPlan returns the scenario that is equivalent to the experiment of a saved plan. Every other scenario comes before
// its experiments. The source is as in [WorkloadOf].
func OfSavedPlan(name, source string, e *bench.Experiment) *Scenario {
	s := &Scenario{
		Name:      name,
		Seed:      Seed(e.Seed),
		Workload:  WorkloadOf(source, e.Traffic),
		Topic:     TopicOf(e.Topic, e.Topic.Partitions),
		Consumers: Consumers{Threads: e.Group.Threads, Assignor: AssignorOf(e.Group.Assignor)},
	}
	s.Workload.Peak = units.Duration(e.Peak)
	s.Workload.Warmup = units.Duration(e.Warmup)
	s.Topic.PartitionsToday = e.PartitionsToday
	service := e.Group.Service
	s.Consumers.Service.Rate = &units.Rate{PerSecond: service.Rate, Bytes: service.PerByte}
	if service.Distribution == sim.Constant {
		s.Consumers.Service.Distribution = constantTimes
	}
	if e.Group.Consumers != e.Topic.Partitions {
		s.Consumers.Count = e.Group.Consumers
	}
	standard := sim.DefaultKafka(sim.Eager)
	k := cmp.Or(e.Kafka, standard)
	if k.MaxPollRecords != standard.MaxPollRecords || k.MaxPollInterval != standard.MaxPollInterval {
		s.Kafka.Consumer = Properties{ // The planner changes no others.
			"max.poll.records":     fmt.Sprint(k.MaxPollRecords),
			"max.poll.interval.ms": fmt.Sprint(time.Duration(k.MaxPollInterval).Milliseconds()),
		}
	}
	for _, planned := range e.Strategies {
		s.Strategies = append(s.Strategies, SpecOf(planned))
	}
	return s
}

// WorkloadOf returns the workload that sends the traffic of an input. The source names that input, as [RelativeSource]
// does. Pass recorded traffic on in [Options.Sample] or [Options.Trace], or the source is read again.
func WorkloadOf(source string, t *traffic.Traffic) Workload {
	w := Workload{Rate: config.RecordRate(cmp.Or(t.Rate, t.PeakRate)), Duration: units.Duration(t.Duration), Producers: t.Producers}
	switch {
	case t.Replays():
		w.Replay = &ReplaySpec{Trace: source, Speed: t.Speed}
	case t.Users.Count > 0:
		w.Users, w.TopKey = populationOf(t.Users)
		w.Tenants, w.TopTenant = populationOf(t.Tenants)
		if t.Users.EqualOthers || t.Tenants.EqualOthers {
			w.Others = equalOthers
		}
		w.Key, w.Order = t.Key, t.Order
	default:
		w.Profile = source
	}
	if size, ok := t.Sizes.(traffic.FixedSize); ok {
		w.Sizes = new(Sizes)
		w.Sizes.Choose("fixed").(*fixedSize).Size = config.Size(size)
	}
	return w
}

// TopicOf returns the section for a topic at some partition counts.
func TopicOf(t partition.Topic, counts ...int) TopicSpec {
	return TopicSpec{Partitions: counts, Client: ClientName(t.WithDefaults().Client.Name), KeyEncoding: t.Encoding.String()}
}

// AssignorOf names an assignor. It leaves out the default, to keep a saved file short.
func AssignorOf(a assignor.Assignor) Assignor {
	if a == assignor.Range {
		return ""
	}
	return Assignor(a)
}

// RelativeSource returns the name by which a scenario saved in file refers to a key source.
func RelativeSource(file, source string) (string, error) {
	switch {
	case source == "-":
		return "", errStdin
	case strings.HasPrefix(source, ExamplePrefix), traffic.IsKeySpace(source), filepath.IsAbs(source),
		strings.Contains(source, "://"), slices.Contains(Examples(), source):
		return source, nil
	}
	if named, err := filepath.Rel(filepath.Dir(file), source); err == nil {
		return filepath.ToSlash(named), nil
	}
	return filepath.Abs(source)
}
