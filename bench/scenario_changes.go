package bench

import (
	"fmt"
	"slices"

	"github.com/invopop/jsonschema"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition/assignor"
)

// JSONSchema lists the names and what each does, see [sim.Migration].
func (m Migration) JSONSchema() *jsonschema.Schema {
	s := config.EnumSchema(m.Names())
	s.Description = "at-once: partitions are added and producers go on, so that new records of a key that moves may overtake its old ones. " +
		"drain-first: producers pause until all records are done that were sent before, then send what they hold. " +
		"new-topic: producers go on with another topic that has the new partitions; the group reads both, and a reader waits at a record until the old ones of its key are done."
	return s
}

// Mode returns what the simulator calls it.
func (m Migration) Mode() sim.Migration {
	return sim.Migration(max(0, slices.Index(m.Names(), string(m))))
}

// Resizes returns the changes that add partitions before a time.
func (s *Scenario) Resizes(end int64) (list []TopicChange) {
	for _, c := range s.Changes {
		if c.Partitions > 0 && int64(c.At) < end {
			list = append(list, c)
		}
	}
	return list
}

// MaxPartitions returns the largest count of the topic.
func (s *Scenario) MaxPartitions() int {
	highest := slices.Max(s.Topic.Partitions)
	for _, c := range s.Changes {
		highest = max(highest, c.Partitions)
	}
	return highest
}

// checkChanges checks what a topic of n partitions, the largest count, and its group
// become.
func (s *Scenario) checkChanges(n int) (string, *config.Problem) {
	at, members, assignor := units.Duration(0), s.Consumers.Members, s.Consumers.Assignor
	if members == 0 {
		members = n
	}
	grows := false
	for i, c := range s.Changes {
		path := config.Item("changes", i)
		switch {
		case c.At <= at:
			return path + ".at", config.Problemf("write changes in the order of their times", "%s is not after %s", c.At, at)
		case s.duration() > 0 && c.At >= s.duration():
			return path + ".at", config.Problemf("write a time before "+s.duration().String(), "%s is not within the run, which lasts %s", c.At, s.duration())
		case c.Members == members:
			return path + ".members", config.Problemf("write another number, or leave it out", "the group has %d members already", members)
		case c.Assignor != "" && c.Assignor == assignor:
			return path + ".assignor", config.Problemf("write another one, or leave it out", "the group uses %s already", assignor)
		}
		at = c.At
		if c.Members > 0 {
			members = c.Members
		}
		if c.Assignor != "" {
			assignor = c.Assignor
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
		return "migrations", config.Problemf("write for example changes: [{at: 5m, partitions: 24}]", "no change adds partitions")
	}
	return "", nil
}

// checkGrowth checks whether a topic of n partitions can have so many.
func (s *Scenario) checkGrowth(n, grown int) *config.Problem {
	switch {
	case grown < n:
		return config.Problemf(fmt.Sprintf("write more than %d", n), "the topic would shrink from %d to %d partitions, which Kafka does not do", n, grown)
	case grown == n:
		return config.Problemf("write a larger count", "the topic has %d partitions already", n)
	}
	if err := s.Client.Allows(grown); err != nil {
		return config.Problemf("", "%v", err)
	}
	return nil
}

// applyGroupChanges makes members come and go, and gives the group its assignors. A member who
// is not there is one that is stopped, whose partitions the others have.
func (s *Scenario) applyGroupChanges(config *sim.Config) {
	owned := new(assignor.Owners)
	config.Owners = ownersFunc(s.Consumers.Assignor, owned)
	members, highest := config.Members, config.Members
	for _, c := range s.Changes {
		highest = max(highest, c.Members)
	}
	away := make([]int64, highest) // since when a member is not there
	absent := func(m int, until int64) {
		config.Stops = append(config.Stops, sim.Stop{Member: m, From: away[m], To: until, Rebalance: true})
	}
	for _, c := range s.Changes {
		if c.Assignor != "" {
			config.Regroups = append(config.Regroups, sim.Regroup{At: int64(c.At), Owners: ownersFunc(c.Assignor, owned)})
		}
		if c.Members == 0 {
			continue
		}
		for m := members; m < c.Members; m++ {
			absent(m, int64(c.At))
		}
		for m := c.Members; m < members; m++ {
			away[m] = int64(c.At)
		}
		members = c.Members
	}
	for m := members; m < highest; m++ {
		absent(m, 0)
	}
	config.Members = highest
}
