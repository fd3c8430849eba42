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
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/partition/assignor"
)

// Describe returns the scenario that is equivalent to an experiment of the planner.
// The source names the input, as [RelativeSource] does.
func Describe(name, source string, e *bench.Experiment) *Scenario {
	t, service := e.Traffic, e.Group.Service
	s := &Scenario{
		Name:     name,
		Question: "What do salting and isolation gain and cost?",
		Seed:     Seed(e.Seed),
		Topic: TopicSpec{
			Partitions: []int{e.Topic.Partitions}, Client: ClientName(e.Topic.Client.Name), KeyEncoding: e.Topic.Encoding.String(),
		},
	}
	s.Consumers.Service.Rate = &units.Rate{PerSecond: service.Rate, Bytes: service.PerByte}
	if service.Distribution == sim.Constant {
		s.Consumers.Service.Distribution = constantTimes
	}
	s.Topic.PartitionsToday = e.PartitionsToday
	if e.Group.Consumers != e.Topic.Partitions {
		s.Consumers.Count = e.Group.Consumers
	}
	s.Consumers.Threads = e.Group.Threads
	if e.Group.Assignor != assignor.Range {
		s.Consumers.Assignor = Assignor(e.Group.Assignor)
	}
	standard := sim.DefaultKafka(sim.Eager)
	k := cmp.Or(e.Kafka, standard)
	if k.MaxPollRecords != standard.MaxPollRecords || k.MaxPollInterval != standard.MaxPollInterval {
		s.Kafka.Consumer = Properties{ // The planner changes no others.
			"max.poll.records":     fmt.Sprint(k.MaxPollRecords),
			"max.poll.interval.ms": fmt.Sprint(time.Duration(k.MaxPollInterval).Milliseconds()),
		}
	}
	for _, compared := range e.Strategies {
		s.Strategies = append(s.Strategies, SpecOf(compared))
		if _, forTenants := compared.(strategy.TenantPolicy); forTenants {
			s.Question = "Which strategy protects the other tenants from the largest one?"
		}
	}

	s.Workload = Workload{Rate: config.RecordRate(t.Rate), Duration: units.Duration(t.Duration)}
	s.Workload.Peak = units.Duration(e.Peak)
	s.Workload.Warmup = units.Duration(e.Warmup)
	s.Workload.Producers = t.Producers
	switch {
	case t.Replays():
		s.Workload.Replay = &ReplaySpec{Trace: source, Speed: t.Speed}
	case t.Users.Count > 0:
		s.Workload.Users, s.Workload.TopKey = populationOf(t.Users)
		s.Workload.Tenants, s.Workload.TopTenant = populationOf(t.Tenants)
		s.Workload.Key = KeyScope(t.Key)
	default:
		s.Workload.Profile = source
	}
	if size, ok := t.Sizes.(traffic.FixedSize); ok {
		s.Workload.Sizes = new(Sizes)
		s.Workload.Sizes.Choose("fixed").(*fixedSize).Size = config.Size(size)
	}
	return s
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
