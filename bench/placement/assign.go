package placement

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition/assignor"
)

// Assignments are what each member of a consumer group carries, under several
// assignors and while members join and leave. They are modelled: the assignors of a
// Kafka client applied to the loads of partitions, no broker asked.
type Assignments struct {
	Basis       string        `json:"basis"`       // modelled
	By          Weight        `json:"by"`          // what loads are made of; partitions, each as heavy, where none are known
	Load        int64         `json:"load"`        // of the whole group
	Topics      []GroupTopic  `json:"topics"`      // by name, as assignors take them
	Assignments []*Assignment `json:"assignments"` // one step after another, in each the assignors in the order asked for
	Warnings    []string      `json:"warnings"`
}

// A GroupTopic is one of the topics that a group reads.
type GroupTopic struct {
	Topic  string  `json:"topic"`
	Client string  `json:"client"` // that places its keys; empty if loads were counted or are unknown
	Basis  string  `json:"basis"`  // of its loads: modelled or measured; assumed if each partition counts as 1
	Load   []int64 `json:"load"`   // of each partition
}

// An Assignment is what the members of a group carry once it has settled.
type Assignment struct {
	Assignor      string       `json:"assignor"`
	MembersBefore int          `json:"membersBefore"` // 0 for a new group
	Members       []MemberLoad `json:"members"`
	Heaviest      int64        `json:"heaviest"`      // load of the heaviest member
	Imbalance     *float64     `json:"imbalance"`     // heaviest member / mean; null without load
	Floor         *float64     `json:"floor"`         // no assignment of whole partitions has less imbalance
	Speedup       *float64     `json:"speedup"`       // how many times what one member carries the group can: load / heaviest
	Idle          int          `json:"idle"`          // members without a partition
	UsefulMembers *int         `json:"usefulMembers"` // in a new group no number of members lowers the heaviest load further; null above SearchedPartitions
	Moved         int          `json:"moved"`         // partitions that another member reads than before
}

// A MemberLoad is what one member of a group carries.
type MemberLoad struct {
	Member     int              `json:"member"` // from 0, in the order of joining
	Partitions []TopicPartition `json:"partitions"`
	Load       int64            `json:"load"`
}

// A TopicPartition is a partition of a topic.
type TopicPartition struct {
	Topic     string `json:"topic"`
	Partition int    `json:"partition"`
}

// SearchedPartitions is the largest number of partitions in a group for which
// [Assignment.UsefulMembers] is searched, since every number of members is tried.
const SearchedPartitions = 500

// GroupTopicOf returns a topic whose partitions have the loads of a spread.
func GroupTopicOf(name string, s *Spread) GroupTopic {
	topic := GroupTopic{Topic: name, Basis: s.Basis}
	if s.Basis == "modelled" {
		topic.Client = s.Client
	}
	for _, l := range s.Load {
		topic.Load = append(topic.Load, s.Of(l.Records, l.Bytes))
	}
	return topic
}

// EvenTopic returns a topic of which only the number of partitions is known.
func EvenTopic(name string, partitions int) GroupTopic {
	return GroupTopic{Topic: name, Basis: "assumed", Load: slices.Repeat([]int64{1}, partitions)}
}

// Assign lets each assignor share out the topics to a new group with the first of
// the numbers of members, and again whenever the next number of them is there. Those
// who leave are those who joined last. The error is that of the context, or says that the
// loads are too large to add.
func Assign(ctx context.Context, topics []GroupTopic, by Weight, assignors []assignor.Assignor, members []int) (*Assignments, error) {
	topics = slices.SortedFunc(slices.Values(topics), func(a, b GroupTopic) int { return cmp.Compare(a.Topic, b.Topic) })
	r := &Assignments{Basis: "modelled", By: by, Topics: topics, Warnings: []string{}}
	g, err := newGroupLoads(topics)
	if err != nil {
		return nil, err
	}
	r.Load = g.total
	before, useful := make([]assignor.Owners, len(assignors)), make([]*int, len(assignors))
	for i, a := range assignors {
		if useful[i], err = g.usefulMembers(ctx, a); err != nil {
			return nil, err
		}
	}
	present := 0
	for _, n := range members {
		for i, a := range assignors {
			if err := ctx.Err(); err != nil {
				return nil, err
			}
			owners := a.Rebalance(g.topics, groupOf(n), before[i])
			one := g.assignment(owners, n)
			one.Assignor, one.MembersBefore, one.UsefulMembers = string(a), present, useful[i]
			one.Moved = moved(before[i], owners)
			r.Assignments = append(r.Assignments, one)
			before[i] = owners
		}
		present = n
	}
	return r, nil
}

// assignment sums up what n members carry.
func (g *groupLoads) assignment(owners assignor.Owners, n int) *Assignment {
	r := &Assignment{Members: make([]MemberLoad, n)}
	for m := range r.Members {
		r.Members[m] = MemberLoad{Member: m, Partitions: []TopicPartition{}}
	}
	for t, partitions := range owners {
		for p, owner := range partitions {
			m := &r.Members[owner]
			m.Partitions = append(m.Partitions, TopicPartition{g.names[t], p})
			m.Load += g.topics[t].Load[p]
		}
	}
	loads := make([]int64, n)
	for m, member := range r.Members {
		loads[m] = member.Load
		if len(member.Partitions) == 0 {
			r.Idle++
		}
	}
	r.Heaviest = slices.Max(loads)
	r.Imbalance = finite(metrics.Imbalance(loads))
	r.Floor = finite(float64(g.lowerBound(n)) * float64(n) / float64(g.total))
	r.Speedup = finite(float64(g.total) / float64(r.Heaviest))
	return r
}

// moved counts the partitions that changed hands.
func moved(before, after assignor.Owners) int {
	n := 0
	for t := range before {
		for p, owner := range before[t] {
			if after[t][p] != owner {
				n++
			}
		}
	}
	return n
}

// groupOf returns n members who read all topics.
func groupOf(n int) []assignor.Member {
	members := make([]assignor.Member, n)
	for m := range members {
		members[m].ID = int32(m)
	}
	return members
}

// groupLoads are the loads that a group shares out.
type groupLoads struct {
	names  []string
	topics []assignor.Topic
	total  int64
	sums   []int64 // sums[i] is the load of the i heaviest partitions
}

func newGroupLoads(topics []GroupTopic) (*groupLoads, error) {
	g := &groupLoads{sums: []int64{0}}
	var loads []int64
	for _, t := range topics {
		if slices.Contains(g.names, t.Topic) {
			return nil, fmt.Errorf("topic %q is listed twice", t.Topic)
		}
		g.names = append(g.names, t.Topic)
		g.topics = append(g.topics, assignor.Topic{Partitions: len(t.Load), Load: t.Load})
		loads = append(loads, t.Load...)
	}
	slices.SortFunc(loads, func(a, b int64) int { return cmp.Compare(b, a) })
	for _, load := range loads {
		if load > math.MaxInt64-g.total {
			return nil, fmt.Errorf("the load of all topics exceeds %d", int64(math.MaxInt64))
		}
		g.total += load
		g.sums = append(g.sums, g.total)
	}
	return g, nil
}

// lowerBound returns a load that the heaviest of n members has at least, whatever
// the assignor: the mean, or what whole partitions force upon somebody. Of the j·n + 1
// heaviest partitions one member gets j + 1, which weigh no less than the lightest
// j + 1 of them; with j = 0 that is the heaviest partition itself.
func (g *groupLoads) lowerBound(n int) int64 {
	lowest := (g.total + int64(n) - 1) / int64(n)
	for j := 0; j*n < len(g.sums)-1; j++ {
		lowest = max(lowest, g.sums[j*n+1]-g.sums[j*n-j])
	}
	return lowest
}

// usefulMembers returns how many members a new group needs so that no other number of them
// has a lighter heaviest member; nil if there are too many partitions to try.
func (g *groupLoads) usefulMembers(ctx context.Context, a assignor.Assignor) (*int, error) {
	partitions := len(g.sums) - 1
	if partitions > SearchedPartitions {
		return nil, nil
	}
	useful, lowest := 0, int64(math.MaxInt64)
	for n := 1; n <= partitions && lowest > g.sums[1]; n++ { // nobody can have less than the heaviest partition
		if g.lowerBound(n) >= lowest {
			continue
		}
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		load := make([]int64, n)
		for t, owners := range a.Rebalance(g.topics, groupOf(n), nil) {
			for p, owner := range owners {
				load[owner] += g.topics[t].Load[p]
			}
		}
		if heaviest := slices.Max(load); heaviest < lowest {
			useful, lowest = n, heaviest
		}
	}
	return &useful, nil
}

// A Group collects the topics that a consumer group reads, as input for [Assign].
type Group struct {
	Topics   []GroupTopic
	By       Weight
	Warnings []string
}

// Add adds the partition loads of s as a topic. It uses defaultName if s does not name a topic.
// All topics must use the same unit of load.
func (g *Group) Add(s *Spread, defaultName string) error {
	name, _, _ := strings.Cut(s.Input, " (") // Drop the list of consumer groups.
	name = cmp.Or(name, defaultName)
	if len(g.Topics) > 0 && g.By != s.By {
		return fmt.Errorf("topic %s is measured in %s, but earlier topics in %s; set --by", name, s.By, g.By)
	}
	g.By, g.Topics = s.By, append(g.Topics, GroupTopicOf(name, s))
	for _, warning := range s.Warnings {
		// These two warnings concern the verdict, which assignments do not report.
		if warning != metrics.LoadsWarning && warning != metrics.BytesWarning {
			g.Warnings = append(g.Warnings, name+": "+warning)
		}
	}
	return nil
}
