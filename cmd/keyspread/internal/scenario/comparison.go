package scenario

import (
	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
)

// Describe returns the scenario that is equivalent to a comparison of strategies on an input; see plan.Planner.Compare.
// The source names the input, as [RelativeSource] does.
func Describe(name, source string, e *bench.Experiment) *Scenario {
	t, service := e.Traffic, e.Group.Service
	s := &Scenario{
		Name:     name,
		Question: "What do salting and isolation gain and cost?",
		Seed:     1,
		Topic: TopicSpec{
			Partitions: []int{e.Topic.Partitions}, Client: ClientName(e.Topic.Client.Name), KeyEncoding: e.Topic.Encoding.String(),
		},
	}
	s.Consumers.Service.Rate = &units.Rate{PerSecond: service.Rate, Bytes: service.PerByte}
	if service.Distribution == sim.Exponential {
		s.Consumers.Service.Distribution = "exponential"
	}
	if e.Group.Consumers != e.Topic.Partitions {
		s.Consumers.Count = e.Group.Consumers
	}
	for _, compared := range e.Strategies {
		s.Strategies = append(s.Strategies, SpecOf(compared))
		if _, forTenants := compared.(strategy.TenantPolicy); forTenants {
			s.Question = "Which strategy protects the other tenants from the largest one?"
		}
	}

	s.Workload = Workload{Rate: units.RecordRate(t.Rate), Duration: units.Duration(t.Duration)}
	s.Workload.Peak = units.Duration(e.Peak)
	switch {
	case t.Replays():
		s.Workload.Replay = &ReplaySpec{Trace: source, Speed: t.Speed}
	case t.Users.Count > 0:
		s.Workload.Users = &Population{Count: t.Users.Count, Distribution: Distribution(t.Users.Distribution.String())}
	default:
		s.Workload.Profile = source
	}
	if size, ok := t.Sizes.(traffic.FixedSize); ok {
		s.Workload.Sizes = new(Sizes)
		s.Workload.Sizes.Choose("fixed").(*fixedSize).Size = units.Size(size)
	}
	return s
}

// File returns s as a file, to show it or to change it with [Options].
func (s *Scenario) File() (*File, error) {
	text, err := config.Marshal(s)
	return &File{name: "scenario", text: text}, err
}

// String returns the text of the file.
func (f *File) String() string { return string(f.text) }
