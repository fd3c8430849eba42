package scenario

import (
	"cmp"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
)

// fields has the field of a scenario that replaces each default, with an example of a value.
var fields = map[finding.Setting]struct{ path, example string }{
	finding.EvenKeys:        {"workload.topKey", "1%"},
	finding.OtherKeys:       {"workload.others", equalOthers},
	finding.OtherTenants:    {"workload.others", equalOthers},
	finding.EvenTenants:     {"workload.topTenant", "20%"},
	finding.SteadyTraffic:   {"workload.arrivals", "bursts"},
	finding.PeakWindow:      {"workload.peak", "10s"},
	finding.Producers:       {"workload.producers", "6"},
	finding.Duration:        {"workload.duration", "5m"},
	finding.Partitions:      {"topic.partitions", "[24]"},
	finding.Client:          {"topic.client", "librdkafka"},
	finding.KeyEncoding:     {"topic.keyEncoding", "int64"},
	finding.Consumers:       {"consumers.count", "6"},
	finding.Threads:         {"consumers.threads", "8"},
	finding.Assignor:        {"consumers.assignor", "sticky"},
	finding.ProcessingTimes: {"consumers.service.distribution", constantTimes},
	finding.KafkaProperties: {"kafka.consumer.auto.offset.reset", "earliest"},
	finding.Seed:            {"seed", "2"},
}

// Override returns a value for [Options.Set] that replaces a default, such as "consumers.count=6", or "" if a scenario has no
// field for it.
func Override(s finding.Setting) string {
	if f, exists := fields[s]; exists {
		return f.path + "=" + f.example
	}
	return ""
}

// Replaces reports whether a path of [Options.Set] or of a [Sweep] replaces a default.
func Replaces(path string, s finding.Setting) bool {
	f, exists := fields[s]
	return exists && (strings.HasPrefix(path, f.path) || strings.HasPrefix(f.path, path+"."))
}

// assumed lists the defaults of a resolved scenario. The document shows which fields are stated.
func (s *Scenario) assumed(d *config.Document) []finding.Assumption {
	w, t := s.Workload, s.traffic
	generated := t.Keys == nil || t.Origin != nil // One hash is as good as another for such keys.
	addsPartitions := slices.ContainsFunc(s.Changes, func(c TopicChange) bool { return c.Partitions > 0 })
	sharesPartitions := s.Consumers.Count > 0 && s.Consumers.Count < slices.Max(s.Topic.Partitions)
	list := s.AssumedOthers()
	assume := func(applies bool, a finding.Assumption) {
		if applies && d.At(fields[a.Setting].path) == nil {
			list = append(list, a)
		}
	}
	assume(true, finding.Assumption{Setting: finding.Partitions, Value: float64(s.Topic.Partitions[0])})
	assume(true, finding.Assumption{Setting: finding.Consumers, Value: float64(s.Topic.Partitions[0])})
	assume(w.Users != nil && w.Users.Distribution == "" && w.Hot == nil && w.Trends == nil,
		finding.Assumption{Setting: finding.EvenKeys, Value: float64(t.Users.Count), Minor: t.HasTenants()})
	assume(w.Tenants != nil && w.Tenants.Distribution == "", finding.Assumption{Setting: finding.EvenTenants, Value: float64(t.Tenants.Count)})
	assume(s.Premise().Load == words.Averaged, finding.Assumption{Setting: finding.SteadyTraffic})
	assume(true, finding.Assumption{Setting: finding.Client, Name: s.topic.Client.Name, Minor: generated})
	assume(s.topic.Encoding == partition.Raw, finding.Assumption{Setting: finding.KeyEncoding, Minor: generated})
	assume(true, finding.Assumption{Setting: finding.Assignor, Name: string(s.group().Assignor), Minor: !sharesPartitions})
	assume(true, finding.Assumption{Setting: finding.Threads, Value: 1, Minor: true})
	assume(true, finding.Assumption{Setting: finding.Producers, Value: 1, Minor: !addsPartitions})
	assume(s.Consumers.Service.Quantiles == nil, finding.Assumption{Setting: finding.ProcessingTimes, Name: "exponential", Minor: true})
	assume(s.Consumers.Model == KafkaClients, finding.Assumption{Setting: finding.KafkaProperties, Minor: !addsPartitions})
	assume(true, finding.Assumption{Setting: finding.Seed, Value: float64(s.Seed), Minor: true})
	return list
}

// assumedWindow returns the window in which a scenario without one has read a recording. Only its result shows the length.
func (s *Scenario) assumedWindow(r *Row) []finding.Assumption {
	if s.Workload.Peak > 0 || s.Premise().Load == words.Averaged {
		return nil
	}
	const usual = 60
	return []finding.Assumption{{
		Setting: finding.PeakWindow, Value: cmp.Or(r.WindowSeconds, usual), Unit: finding.Seconds, Minor: r.WindowSeconds == 0,
	}}
}
