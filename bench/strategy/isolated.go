package strategy

import (
	"cmp"
	"fmt"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/sizing"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// Isolated gives each hot key a partition to itself, so that no other key waits behind it. The hot key keeps its order, but
// its consumer stays overloaded if the key alone is too much. So judge isolation by the DelayedKeyShare of its result, and not
// only by the Utilisation.
//
// Without Topic, the hot key stays on the partition to which it hashes, and the other keys of that partition move away; see
// [salting.Isolated]. The partition is reserved for the whole run, even if the key is hot only for a while. With Topic, the
// hot keys move to a separate topic instead, and no other key moves; see [salting.SeparateTopic].
//
// The zero value isolates as many keys as it takes to protect the others. It starts with every key that alone takes a consumer
// thread above the target. It then adds the next largest keys, until the consumers of the remaining keys have the
// utilisation that chosen salts aim for; see [Salted]. The hot keys get at most half of the partitions. If the traffic is
// even, no key is isolated.
type Isolated struct {
	HotSelection
	// Partitions is the number of partitions for hot keys. The default is one for each hot key. Without Topic and without a
	// HotSelection, it is also the number of largest keys to isolate.
	Partitions int `json:"partitions,omitempty" jsonschema:"minimum=1,maximum=10000,example=2" help:"Partitions for hot keys. Default: one for each key that must be isolated to protect the others."`
	// Topic, if not empty, is the name of a separate topic for the hot keys. Online detection, Consumers and TopicSalts need
	// one.
	Topic string `json:"topic,omitempty" help:"Separate topic for the hot keys. Default: they stay on their partitions, and the other keys leave those."`
	// Consumers is the size of the separate topic's own consumer group. The default is one consumer for each of its
	// partitions.
	Consumers int `json:"consumers,omitempty" jsonschema:"minimum=1,example=2" help:"Size of the separate topic's own consumer group. Default: one per partition."`
	// TopicSalts, if above 1, salts each hot key within the separate topic with this many salts. The key then loses its order.
	TopicSalts int `json:"topicSalts,omitempty" jsonschema:"minimum=1,maximum=65536,example=4" help:"Salts per hot key in the separate topic. Default: the keys are not salted."`

	// Table, if set, gives the hot keys and the one partition of each. All other fields must then be zero.
	Table salting.Table `json:"table,omitempty" jsonschema:"minItems=1" help:"The keys, each with its one partition, as in a file from keyspread plan."`

	separated *int // the length of the default list for a separate topic, once Sized has found it
}

// Check returns a [*finding.FieldError] if the parameters contradict each other.
func (s *Isolated) Check() error {
	const addTopic = "set Topic"
	switch listed := max(s.Top, len(s.Keys)); {
	case s.Table != nil && (!s.isDefault() || s.Partitions > 0 || s.Topic != ""):
		return finding.Invalid("Table", "remove the table, or the other fields", "already has the keys and their partitions")
	case s.Topic != "":
	case s.Consumers > 0:
		return finding.Conflict("Consumers", "Topic", addTopic, "a separate consumer group needs a separate topic")
	case s.TopicSalts > 0:
		return finding.Conflict("TopicSalts", "Topic", addTopic, "applies only to a separate topic")
	case s.online():
		return finding.Conflict("Detect", "Topic", addTopic,
			"producers that detect hot keys would not agree on which partitions to avoid")
	case s.Partitions > 0 && listed > s.Partitions:
		return finding.Invalid("Partitions", fmt.Sprintf("use %d, or add a separate topic", listed),
			"%d keys cannot each have one of %d partitions", listed, s.Partitions)
	}
	return s.HotSelection.Check()
}

// Sized implements [Sizer].
func (s *Isolated) Sized(info StreamInfo) (Strategy, error) {
	if err := s.Check(); err != nil || s.Table != nil {
		return s, err
	}
	hot, err := s.keys(info)
	sized := *s
	if s.Topic == "" {
		sized.Partitions = len(hot)
		return &sized, err
	}
	sized.separated = new(len(hot))
	sized.Partitions = cmp.Or(s.Partitions, min(len(hot), sizing.MaxListed), 1)
	sized.Consumers = cmp.Or(s.Consumers, sized.Partitions)
	return &sized, err
}

// keys returns the serialised keys to isolate.
func (s *Isolated) keys(info StreamInfo) ([][]byte, error) {
	if s.isDefault() {
		return largest(info.Peaks(), s.defaultKeys(info)), nil
	}
	hot, err := s.list(info)
	if s.Topic != "" || s.Above == nil {
		return hot, err
	}
	// Every key below the threshold must fit into the other partitions.
	return hot[:min(len(hot), cmp.Or(s.Partitions, sizing.MostIsolated(info.Topic.Partitions)))], err
}

// defaultKeys returns how many of the largest keys are isolated if no field selects any.
func (s *Isolated) defaultKeys(info StreamInfo) int {
	switch n := info.Topic.Partitions; {
	case s.separated != nil:
		return *s.separated
	case s.Topic != "":
		return info.fit(n).Separate(info.limit())
	case s.Partitions > 0:
		return s.Partitions
	default:
		return len(info.fit(n).Isolate(info.limit()))
	}
}

// FollowsRates implements [RateFollower]. Without a separate topic, Top selects the same keys for the whole run.
func (s *Isolated) FollowsRates() bool { return s.Above != nil || s.Top > 0 && s.Topic != "" }

func (s *Isolated) detail() string {
	switch keys := max(s.Partitions, len(s.Table)); {
	case s.Topic != "":
		return "separate topic"
	case keys > 0:
		return units.Plural(keys, "key")
	}
	return ""
}

// Builder implements Strategy.
func (s *Isolated) Builder(info StreamInfo) (routers.Builder, error) {
	sized, err := s.Sized(info)
	if err != nil {
		return nil, err
	}
	if s.Table != nil {
		table, err := serialised(s.Table, info)
		return salting.Isolated{Keys: table}.Builder(info.ClientBuilder()), err
	}
	hot, err := sized.(*Isolated).keys(info)
	if err != nil {
		return nil, err
	}
	if s.Topic != "" {
		return sized.(*Isolated).separate(info, hot)
	}
	info.reportHotKeys(len(hot))
	return func(keys *keytable.Table, n int) (routers.Router, error) {
		hot := hot
		if n < info.Topic.Partitions && s.Top == 0 && s.Keys == nil { // The list is for the count to which the topic grows.
			hot = hot[:min(len(hot), sizing.MostIsolated(n))]
		}
		var homes []int
		for _, key := range hot {
			homes = append(homes, info.home(key, n))
		}
		var table salting.Table
		for i, at := range salting.Isolate(hot, homes, n) {
			table = append(table, routeOf(hot[i], at))
		}
		return salting.Isolated{Keys: table}.Builder(info.ClientBuilder())(keys, n)
	}, nil
}

// separate returns the routers for a separate topic, which must have its sizes.
func (s *Isolated) separate(info StreamInfo, listed [][]byte) (routers.Builder, error) {
	hot, online, err := s.source(info)
	if err != nil {
		return nil, err
	}
	if s.isDefault() { // Isolation has a default list of its own.
		hot = hotkeys.List(indexesOf(info.Keys, listed)...)
		info.reportHotKeys(len(listed))
	}
	topic := salting.SeparateTopic{Hot: hot, Detect: online, Partitions: s.Partitions, Name: s.Topic, Consumers: s.Consumers}
	if s.TopicSalts > 1 {
		within := salting.Salted{Hot: hot, Salts: s.TopicSalts, Encoding: info.Topic.Encoding, Seed: info.Seed}
		if online != nil {
			// Only keys that were detected as hot reach this router, so it needs no second detector.
			within.Detect = hotkeys.Always()
		}
		topic.Within = within.Builder(info.ClientBuilder())
	} else if online == nil {
		// Known keys take the partitions in turn. If three keys were hashed to three partitions, two would usually collide.
		var turns salting.Table
		for i, key := range listed {
			turns = append(turns, routeOf(key, i%s.Partitions))
		}
		topic.Within = turns.Builder(info.ClientBuilder())
	}
	return topic.Builder(info.ClientBuilder()), nil
}
