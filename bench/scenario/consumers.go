package scenario

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/invopop/jsonschema"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
)

// JSONSchema lists and describes the migration methods.
func (m Migration) JSONSchema() *jsonschema.Schema {
	s := config.EnumSchema(m.Names())
	s.Description = "at-once: producers continue, so records of moved keys can be reordered. " +
		"drain-first: producers pause until the backlog is processed. " +
		"new-topic: producers switch to a new topic, and consumers finish each key's old records first."
	return s
}

// Mode returns the simulator's equivalent of m. An empty Migration means at-once.
func (m Migration) Mode() sim.Migration {
	return sim.Migration(max(0, slices.Index(m.Names(), string(m))))
}

// Resizes returns the changes that add partitions before end, which is in nanoseconds from the start of the run.
func (s *Scenario) Resizes(end int64) (list []TopicChange) {
	for _, c := range s.Changes {
		if c.Partitions > 0 && int64(c.At) < end {
			list = append(list, c)
		}
	}
	return list
}

// MaxPartitions returns the largest partition count in any run of the scenario.
func (s *Scenario) MaxPartitions() int {
	highest := slices.Max(s.Topic.Partitions)
	for _, c := range s.Changes {
		highest = max(highest, c.Partitions)
	}
	return highest
}

// checkChanges validates the sequence of changes, starting from n partitions.
func (s *Scenario) checkChanges(n int) (string, *config.Problem) {
	at, members := units.Duration(0), s.Consumers.Count
	if members == 0 {
		members = n
	}
	grows := false
	for i, c := range s.Changes {
		path := config.Item("changes", i)
		switch {
		case c.At <= at:
			return path + ".at", config.Problemf("list changes in time order", "%s is not after %s", c.At, at)
		case s.duration() > 0 && c.At >= s.duration():
			return path + ".at", config.Problemf("use a time before "+s.duration().String(),
				"%s is outside the run, which lasts %s", c.At, s.duration())
		case c.Consumers == members:
			return path + ".consumers", config.Problemf("change or remove the field", "the group already has %d consumers", members)
		}
		at = c.At
		if c.Consumers > 0 {
			members = c.Consumers
		}
		if c.Partitions == 0 {
			continue
		}
		if problem := s.checkGrowth(n, c.Partitions); problem != nil {
			return path + ".partitions", problem
		}
		n, grows = c.Partitions, true
	}
	if len(s.Migrations) > 0 && !grows {
		return "migrations", config.Problemf("add changes: [{at: 5m, partitions: 24}]", "no change adds partitions")
	}
	return "", nil
}

func (s *Scenario) checkGrowth(n, grown int) *config.Problem {
	switch {
	case grown < n:
		return config.Problemf(fmt.Sprintf("use more than %d", n),
			"Kafka cannot shrink a topic from %d to %d partitions", n, grown)
	case grown == n:
		return config.Problemf("use a larger count", "the topic already has %d partitions", n)
	}
	if err := s.Client.Allows(grown); err != nil {
		return config.Problemf("", "%v", err)
	}
	return nil
}

// applyGroupChanges adds the assignor and the changes of the group size to config. The simulator has a fixed set
// of members, so absent members are represented as stopped and rebalanced.
func (s *Scenario) applyGroupChanges(config *sim.Config, owned *assignor.Group) {
	config.Assignor = ownersFunc(s.Consumers.Assignor, owned)
	members, highest := config.Members, config.Members
	for _, c := range s.Changes {
		highest = max(highest, c.Consumers)
	}
	leftAt := make([]int64, highest) // time at which each member left
	absent := func(m int, until int64) {
		config.Stops = append(config.Stops, sim.Stop{Member: m, From: leftAt[m], To: until, Rebalance: true})
	}
	for _, c := range s.Changes {
		if c.Consumers == 0 {
			continue
		}
		for m := members; m < c.Consumers; m++ {
			absent(m, int64(c.At))
		}
		for m := c.Consumers; m < members; m++ {
			leftAt[m] = int64(c.At)
		}
		members = c.Consumers
	}
	for m := members; m < highest; m++ {
		absent(m, 0)
	}
	config.Members = highest
}

// SimConfig returns the simulator settings for n partitions and a duration in nanoseconds. The
// caller sets the layout and the resizes.
func (s *Scenario) SimConfig(n int, seed uint64, timing sim.Timing, duration int64) sim.Config {
	c := s.Consumers
	config := sim.Config{Members: c.Count, ParallelPartitions: c.ParallelPartitions, Kafka: s.kafkaConfig(timing), Seed: seed, Duration: duration}
	if config.Members == 0 {
		config.Members = n
	}
	config.Service.Distribution = sim.Constant
	if c.Service.Distribution == "exponential" {
		config.Service.Distribution = sim.Exponential
	}
	if c.Service.Rate != nil {
		config.Service.Rate, config.Service.PerByte = c.Service.Rate.PerSecond, c.Service.Rate.Bytes
	}
	if len(c.Service.Quantiles) > 0 {
		config.Service.Distribution = sim.FromQuantiles
		for _, share := range slices.Sorted(maps.Keys(c.Service.Quantiles)) {
			quantile := sim.Quantile{Share: share, Time: int64(c.Service.Quantiles[share])}
			config.Service.Quantiles = append(config.Service.Quantiles, quantile)
		}
	}
	for _, m := range c.Changes {
		if m.Stop {
			config.Stops = append(config.Stops, s.stop(m))
			continue
		}
		config.Speeds = append(config.Speeds, sim.SpeedChange{Member: m.Consumer, At: int64(m.At), Factor: float64(*m.Speed)})
		if m.Until != nil {
			config.Speeds = append(config.Speeds, sim.SpeedChange{Member: m.Consumer, At: int64(*m.Until), Factor: 1})
		}
	}
	s.applyGroupChanges(&config, assignor.NewGroup(seed+uint64(timing)))
	return config
}

func (s *Scenario) stop(m ConsumerChange) sim.Stop {
	stop := sim.Stop{Member: m.Consumer, From: int64(m.At), Restart: m.Restart != nil && *m.Restart}
	if m.Until != nil {
		stop.To = int64(*m.Until)
	}
	if m.SessionTimeout != nil {
		stop.Rebalance, stop.SessionTimeout = true, int64(*m.SessionTimeout)
	} else if s.Consumers.Model != FIFO || stop.Restart {
		stop.Rebalance, stop.SessionTimeout = true, s.Kafka.duration(s.groupProperty("session.timeout.ms"))
	}
	return stop
}

// simulationPath converts a field name in a simulator error to a scenario path.
func (s *Scenario) simulationPath(field string) string {
	list, rest, _ := strings.Cut(field, "[")
	digits, name, _ := strings.Cut(rest, "].")
	index, err := strconv.Atoi(strings.TrimSuffix(digits, "]"))
	names := map[string]string{"From": "at", "At": "at", "To": "until", "Factor": "speed", "Member": "consumer",
		"SessionTimeout": "sessionTimeout"}
	if err == nil && (list == "Stops" || list == "Speeds") {
		for i, m := range s.Consumers.Changes {
			if m.Stop != (list == "Stops") {
				continue
			}
			if index == 0 || list == "Speeds" && index == 1 && m.Until != nil {
				return strings.TrimSuffix(config.Item("consumers.changes", i)+"."+names[name], ".")
			}
			index--
			if list == "Speeds" && m.Until != nil {
				index--
			}
		}
	}
	switch {
	case list == "Stops" && (err == nil || len(s.Consumers.Changes) == 0): // These stops come from applyGroupChanges.
		return "changes"
	case list == "Stops":
		return "consumers.changes"
	case strings.HasPrefix(field, "Service.Quantiles"):
		return "consumers.service.quantiles"
	case strings.HasPrefix(field, "Service.Rate"):
		return "consumers.service.rate"
	case field == "Members":
		return "consumers.count"
	}
	return "consumers"
}

// ownersFunc adapts an assignor for the simulator. Topics with their own consumer group use
// round-robin assignment.
func ownersFunc(a Assignor, g *assignor.Group) sim.Assignor {
	return func(l partition.Layout, group int, present []bool) []int32 {
		var members []int32
		for m := range group {
			if present[m] {
				members = append(members, int32(m))
			}
		}
		topics, slots := sharedTopics(l)
		all := sim.RoundRobin(l, group, present)
		for t, owners := range g.Rebalance(assignor.Assignor(a), topics, members) {
			copy(all[slots[t]:], owners)
		}
		return all
	}
}

// sharedTopics returns the topics that the main consumer group reads, and the index in l of each
// one's first partition.
func sharedTopics(l partition.Layout) (topics []assignor.Topic, slots []int) {
	slot := 0
	for i, t := range l {
		if i == 0 || t.Consumers == 0 {
			topics = append(topics, assignor.Topic{Partitions: t.Partitions})
			slots = append(slots, slot)
		}
		slot += t.Partitions
	}
	return topics, slots
}
