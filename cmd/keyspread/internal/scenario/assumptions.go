package scenario

import (
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// fields has the field of a scenario that replaces each default without a flag, with an example of a value.
var fields = map[finding.Setting]struct{ path, example string }{
	finding.KeyCount:        {"workload.keys", "50k"},
	finding.EvenKeys:        {"workload.topKey", "1%"},
	finding.OtherKeys:       {"workload.others", equalOthers},
	finding.OtherTenants:    {"workload.others", equalOthers},
	finding.EvenTenants:     {"workload.topTenant", "20%"},
	finding.SteadyTraffic:   {"workload.arrivals", "bursts"},
	finding.Producers:       {"workload.producers", "6"},
	finding.Duration:        {"workload.duration", "5m"},
	finding.ProcessingTimes: {"consumers.service.distribution", constantTimes},
	finding.KafkaProperties: {"kafka.consumer.auto.offset.reset", "earliest"},
}

// Override returns a value for [Options.Set] that replaces a default, such as "workload.producers=6", or "" if that is
// done with a flag or not at all.
func Override(s finding.Setting) string {
	if f, exists := fields[s]; exists {
		return f.path + "=" + f.example
	}
	return ""
}

// Replaces reports whether Set or Swept replaces a default that has no flag.
func (o Options) Replaces(s finding.Setting) bool {
	f, exists := fields[s]
	return exists && o.Overrides(f.path)
}

// Assumptions returns the defaults of the workload and of the model. Package setup has those of the topic and the group.
func (s *Scenario) Assumptions() []finding.Assumption { return s.assumptions }

// assumed lists the defaults of a resolved scenario, given the fields that it had before.
func (s *Scenario) assumed(stated *Scenario) []finding.Assumption {
	w, t, service := stated.Workload, s.traffic, stated.Consumers.Service
	addsPartitions := slices.ContainsFunc(s.Changes, func(c TopicChange) bool { return c.Partitions > 0 })
	list := s.AssumedOthers()
	assume := func(applies bool, a finding.Assumption) {
		if applies {
			list = append(list, a)
		}
	}
	assume(w.Users != nil && w.TopKey == 0 && w.Users.Distribution == "" && w.Hot == nil && w.Trends == nil,
		finding.Assumption{Setting: finding.EvenKeys, Value: float64(t.Users.Count), Minor: t.HasTenants()})
	assume(w.Tenants != nil && w.TopTenant == 0 && w.Tenants.Distribution == "",
		finding.Assumption{Setting: finding.EvenTenants, Value: float64(t.Tenants.Count)})
	assume(w.Arrivals == nil && s.Premise().Load == words.Averaged, finding.Assumption{Setting: finding.SteadyTraffic})
	assume(w.Producers == 0, finding.Assumption{Setting: finding.Producers, Value: 1, Minor: !addsPartitions})
	assume(service.Quantiles == nil && service.Distribution == "",
		finding.Assumption{Setting: finding.ProcessingTimes, Name: "exponential", Minor: true})
	assume(s.Consumers.Model == KafkaClients && !s.Kafka.isSet("consumer.auto.offset.reset"),
		finding.Assumption{Setting: finding.KafkaProperties, Minor: !addsPartitions})
	return list
}
