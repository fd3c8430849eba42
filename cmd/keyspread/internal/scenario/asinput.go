package scenario

import (
	"bytes"
	"cmp"
	"fmt"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/partition"
)

// HasWorkload reports whether a text is YAML with the one section that only a scenario has. It may still be invalid.
func HasWorkload(text []byte, name string) bool {
	documents, err := config.ParseDocuments(bytes.NewReader(text), name)
	return err == nil && len(documents) > 0 && documents[0].At("workload") != nil
}

// Defaults are the settings that a scenario supplies to a command that takes it in place of keys.
type Defaults struct {
	Partitions []int // nil unless the file states them
	Group      bench.Group
	Peak       time.Duration // likewise
	Synthetic  bool          // the scenario reads no file of keys
	Key, Order string        // empty unless the file states or implies them
}

// Defaults returns the defaults without opening the inputs of the scenario. The errors are those of [Read].
func (f *File) Defaults() (*Defaults, error) {
	s, d, err := f.decode()
	if err != nil {
		return nil, err
	}
	s.Consumers.Changes = nil // They need the Kafka properties, and are not a part of the group's size or speed.
	w := s.Workload
	w.completeUsers()
	defaults := &Defaults{
		Group: s.group(), Peak: time.Duration(w.Peak), Synthetic: w.Profile == "" && w.Replay == nil, Key: w.Key, Order: w.Order,
	}
	if d.At("topic.partitions") != nil {
		defaults.Partitions = s.Topic.Partitions
	}
	return defaults, nil
}

// Expected returns the workload as [traffic.Traffic.Expected] does, with encoded keys. The topic has the client and the
// key encoding, but no partition count.
func (s *Scenario) Expected(peak time.Duration, detail traffic.Detail) (*traffic.Traffic, partition.Topic, error) {
	source := *s.traffic
	source.Findings = source.FindingsOn(s.topic) // The result may lose the partitions from which these follow.
	t, err := source.Expected(uint64(s.Seed), peak, detail)
	if err == nil && source.Keys == nil && s.topic.Encoding != partition.Raw {
		t.Keys, err = t.Keys.Encode(s.topic.Encoding)
	}
	if err != nil {
		return nil, s.topic, fmt.Errorf("scenario %s: %w", s.Name, explain(finding.Within("Traffic", err)))
	}
	return t, s.topic, nil
}

// ScaledBy returns the values for [Options.Set] that multiply every rate of the workload by a factor.
func (s *Scenario) ScaledBy(factor float64) (set []string) {
	add := func(path string, value float64) {
		set = append(set, fmt.Sprintf("workload.%s=%.6g", path, factor*value))
	}
	w := s.Workload
	if w.Replay != nil {
		add("replay.speed", cmp.Or(w.Replay.Speed, 1))
	} else {
		add("rate", float64(w.Rate))
	}
	for i, hot := range w.Hot {
		add(config.Item("hot", i)+".rate", float64(hot.Rate))
	}
	if w.Trends != nil {
		add("trends.rate", float64(w.Trends.Rate))
	}
	return set
}
