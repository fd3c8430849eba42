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

// maxUsers repeats the maximum of [Population.Count], which only the decoder of a file enforces. The limit bounds the
// memory for synthetic keys.
const maxUsers = 20_000_000

// Resolve makes a scenario from [Describe] ready to run, without writing or reading a file. Of the options, it applies
// Seed, Strategies, Files, Sample and Trace. The others address the text of a file, and need [Scenario.File].
//
// Resolve shares its steps with [File.Scenario], so that a saved scenario gives the same numbers, and so that an
// override changes nothing but its own field.
func (s *Scenario) Resolve(o Options) error {
	d := &config.Document{Name: "scenario", Root: &config.Node{Kind: config.Map}} // It has no text to point at.
	if users := s.Workload.Users; users != nil && users.Count > maxUsers {
		return d.ErrorAt("workload.users.count", fmt.Sprintf("%d must be at most %d", users.Count, maxUsers),
			"use a value such as 1000000")
	}
	if o.Seed != nil {
		s.Seed = Seed(*o.Seed)
	}
	// Describe leaves this default out, to keep a saved file short.
	s.Consumers.Model = cmp.Or(s.Consumers.Model, defaultScenario().Consumers.Model)
	names, err := o.strategyNames(func(name string) bool { return s.strategiesNamed(name) != nil })
	if err != nil {
		return err
	}
	if names != nil {
		d.Select("strategies", names, strategyFlag) // An error about a strategy then names the flag.
		if s.Strategies, err = s.selected(names); err != nil {
			return err
		}
	}
	return s.resolve(d, o, false)
}

// selected returns the strategies with the given names. A strategy that s does not list gets its default parameters.
func (s *Scenario) selected(names []string) (list []Spec, err error) {
	for _, name := range names {
		specs := s.strategiesNamed(name)
		if specs == nil { // The decoder knows whether the defaults are enough.
			specs = make([]Spec, 1)
			bare := config.Document{Root: &config.Node{Kind: config.String, Text: name, Origin: strategyFlag}}
			if err := bare.Decode(&specs[0]); err != nil {
				return nil, err
			}
		}
		list = append(list, specs...)
	}
	return list, nil
}

func (s *Scenario) strategiesNamed(name string) (list []Spec) {
	for _, spec := range s.Strategies {
		if spec.Name == name {
			list = append(list, spec)
		}
	}
	return list
}

// File returns s as a file, to show it or to change it with [Options].
func (s *Scenario) File() (*File, error) {
	text, err := config.Marshal(s)
	return &File{name: "scenario", text: text}, err
}

// String returns the text of the file.
func (f *File) String() string { return string(f.text) }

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
