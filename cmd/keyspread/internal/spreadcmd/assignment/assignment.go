// Package assignment distributes the loads of partitions over a consumer group, and compares assignors and group
// sizes. Start with [Compare].
package assignment

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/clientlib"
)

// A Comparison holds the consumer loads under several assignors and group sizes. It is computed from
// partition loads without contacting a broker.
type Comparison struct {
	Basis  string           `json:"basis"`  // always "simulated"
	By     placement.Weight `json:"by"`     // unit of load
	Load   int64            `json:"load"`   // total over all topics
	Topics []Topic          `json:"topics"` // sorted by name
	Groups int              `json:"groups"` // groups simulated where results vary, with seeds 0, 1, …
	// ConsumerClient is the library whose assignors were used, as package clientlib names it. It is empty for Java.
	ConsumerClient string   `json:"consumerClient,omitempty"`
	Assignments    []*Group `json:"assignments"` // in the order of the group sizes, then of the assignors

	Assumptions []finding.Assumption `json:"-"` // those of the topics' loads, for the caller to set
}

// A Topic is a topic that a consumer group reads.
type Topic struct {
	Topic  string  `json:"topic"`
	Client string  `json:"client"` // set only for simulated loads
	Basis  string  `json:"basis"`  // simulated, measured, or assumed (equal loads)
	Load   []int64 `json:"load"`   // indexed by partition

	Premise words.Premise `json:"-"`
}

// A Group is the state of a consumer group after a rebalance. Random member IDs and the timing of joins
// can decide it, so it describes the group with the median Heaviest, and gives the extremes of all groups.
type Group struct {
	Assignor        string         `json:"assignor"`
	ConsumersBefore int            `json:"consumersBefore"` // 0 for a new group
	Consumers       []ConsumerLoad `json:"consumers"`
	Heaviest        int64          `json:"heaviest"`  // load of the busiest consumer
	Imbalance       *float64       `json:"imbalance"` // Heaviest / mean load; nil without load
	Floor           *float64       `json:"floor"`     // lower bound on Imbalance for any assignor
	Speedup         *float64       `json:"speedup"`   // throughput relative to a single consumer
	Idle            int            `json:"idle"`      // consumers without a partition
	Moved           int            `json:"moved"`     // median number of partitions that changed owner

	// UsefulConsumers is the smallest group that minimises Heaviest. It is nil for more than 500 partitions, and if
	// the result for a new group varies, as with [assignor.Uniform].
	UsefulConsumers *int `json:"usefulConsumers"`

	ImbalanceMin *float64 `json:"imbalanceMin"`
	ImbalanceMax *float64 `json:"imbalanceMax"`
	MovedMin     int      `json:"movedMin"`
	MovedMax     int      `json:"movedMax"`
}

// A ConsumerLoad holds one consumer's partitions and their total load.
type ConsumerLoad struct {
	Consumer   int              `json:"consumer"` // consumers are numbered in the order of their first partitions
	Partitions []TopicPartition `json:"partitions"`
	Load       int64            `json:"load"`
}

// A TopicPartition identifies a partition.
type TopicPartition struct {
	Topic     string `json:"topic"`
	Partition int    `json:"partition"`
}

// searchedPartitions is the largest partition count for which [Compare] searches for UsefulConsumers. The search may
// need a rebalance for every group size, so its time grows at least with the square of the count.
const searchedPartitions = 500

// EvenTopic returns a topic in which every partition has load 1.
func EvenTopic(name string, partitions int) Topic {
	return Topic{Topic: name, Basis: "assumed", Load: slices.Repeat([]int64{1}, partitions)}
}

// Compare resizes a consumer group to each size in consumers in turn, and reports each assignor's
// result, as the consumers' library runs it. Each change is one rebalance, and random consumers leave. It fails if a
// topic is listed twice, the total load overflows, or ctx ends.
func Compare(ctx context.Context, topics []Topic, by placement.Weight, library *clientlib.Library, assignors []assignor.Assignor,
	consumers []int) (*Comparison, error) {
	topics = slices.SortedFunc(slices.Values(topics), func(a, b Topic) int { return cmp.Compare(a.Topic, b.Topic) })
	r := &Comparison{Basis: "simulated", By: by, Topics: topics}
	g, err := newGroupLoads(topics)
	if err != nil {
		return nil, err
	}
	r.Load = g.total
	if library != clientlib.Java {
		r.ConsumerClient = library.Name
	}
	// Large groups get fewer seeds, to answer within seconds. The count is odd, so that one group is the median. With
	// fewer seeds, the reported extremes are more likely to miss a rare outcome.
	const (
		maxGroups = 1001    // enough to meet an outcome that one group in a few hundred has
		minGroups = 5       // still gives a median and a range
		work      = 200_000 // partitions and consumers, summed over all rebalances with one assignor
	)
	r.Groups = min(maxGroups, max(minGroups, work/len(consumers)/(len(g.sums)+slices.Max(consumers)))) | 1
	r.Assignments = make([]*Group, len(consumers)*len(assignors))
	for i, a := range assignors {
		rule := assignor.Rule{Assignor: a, Library: library.Name}
		useful, err := g.usefulConsumers(ctx, rule)
		if err != nil {
			return nil, err
		}
		groups := make([]*simulatedGroup, r.Groups)
		if a == assignor.ByLoad || len(consumers) == 1 && g.formsAlike(rule) {
			groups = groups[:1] // The seed cannot change the loads.
		}
		for seed := range groups {
			groups[seed] = newSimulatedGroup(rule, uint64(seed))
		}
		for step, n := range consumers {
			before := len(groups[0].consumers)
			for _, group := range groups {
				if err := ctx.Err(); err != nil {
					return nil, err
				}
				group.resize(g.topics, n)
			}
			item := g.summarize(groups, n)
			item.Assignor = string(a)
			item.ConsumersBefore = before
			item.UsefulConsumers = useful
			r.Assignments[step*len(assignors)+i] = item
		}
	}
	return r, nil
}

// A simulatedGroup is one outcome of the random events in a consumer group.
type simulatedGroup struct {
	assignor  assignor.Assignor
	group     *assignor.Group
	random    *rand.Rand
	consumers []int32
	joined    int32 // consumers so far, including those that left

	owners   assignor.Owners
	heaviest int64
	moved    int
}

func newSimulatedGroup(r assignor.Rule, seed uint64) *simulatedGroup {
	group := assignor.NewGroup(seed)
	group.Library = r.Library
	return &simulatedGroup{assignor: r.Assignor, group: group, random: rand.New(rand.NewPCG(seed, 0))}
}

// resize adds or removes consumers until there are n, and rebalances once. The group keeps its previous assignment, on
// which the sticky assignors depend. Random consumers leave, because the result depends on which partitions they had,
// and nobody chooses which consumer crashes.
func (s *simulatedGroup) resize(topics []assignor.Topic, n int) {
	for ; len(s.consumers) < n; s.joined++ {
		s.consumers = append(s.consumers, s.joined)
	}
	for len(s.consumers) > n {
		i := s.random.IntN(len(s.consumers))
		s.consumers = slices.Delete(s.consumers, i, i+1)
	}
	owners := s.group.Rebalance(s.assignor, topics, s.consumers)
	load := make([]int64, s.joined)
	for t := range owners {
		for p, owner := range owners[t] {
			load[owner] += topics[t].Load[p]
		}
	}
	s.heaviest = slices.Max(load)
	s.moved = moved(s.owners, owners)
	s.owners = owners
}

// summarize returns the median and the extremes of groups with n consumers.
func (g *groupLoads) summarize(groups []*simulatedGroup, n int) *Group {
	groups = slices.Clone(groups)
	middle, last := len(groups)/2, len(groups)-1
	imbalance := func(heaviest int64) *float64 { return finite(metrics.OverMean(heaviest, g.total, n)) }

	// The result shows one real group, the median one. A mean over the groups would match no possible assignment.
	slices.SortStableFunc(groups, func(a, b *simulatedGroup) int { return cmp.Compare(a.heaviest, b.heaviest) })
	r := &Group{Heaviest: groups[middle].heaviest, Floor: imbalance(g.lowerBound(n))}
	r.Consumers, r.Idle = g.consumerLoads(groups[middle].owners, n)
	r.Imbalance = imbalance(r.Heaviest)
	// A backlog is done when the busiest consumer is done, so its load limits the speed of the whole group.
	r.Speedup = finite(float64(g.total) / float64(r.Heaviest))
	r.ImbalanceMin, r.ImbalanceMax = imbalance(groups[0].heaviest), imbalance(groups[last].heaviest)

	slices.SortFunc(groups, func(a, b *simulatedGroup) int { return cmp.Compare(a.moved, b.moved) })
	r.MovedMin = groups[0].moved
	r.Moved = groups[middle].moved
	r.MovedMax = groups[last].moved
	return r
}

func (g *groupLoads) consumerLoads(owners assignor.Owners, n int) (consumers []ConsumerLoad, idle int) {
	for m := range n {
		consumers = append(consumers, ConsumerLoad{Consumer: m, Partitions: []TopicPartition{}})
	}
	// Consumers are renumbered by their first partition, because their own numbers have gaps after some have left.
	index := map[int32]int{}
	for t, partitions := range owners {
		for p, owner := range partitions {
			if _, seen := index[owner]; !seen {
				index[owner] = len(index)
			}
			m := &consumers[index[owner]]
			m.Partitions = append(m.Partitions, TopicPartition{g.names[t], p})
			m.Load += g.topics[t].Load[p]
		}
	}
	return consumers, n - len(index)
}

// moved counts the partitions that changed owner.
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

// groupLoads holds the partition loads of all topics in a group.
type groupLoads struct {
	names  []string
	topics []assignor.Topic
	total  int64
	sums   []int64 // sums[i] is the load of the i heaviest partitions
}

func newGroupLoads(topics []Topic) (*groupLoads, error) {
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

// lowerBound returns a lower bound on the load of the busiest of n consumers. One bound is the mean
// load. Also, for any j, some consumer must get j+1 of the j·n+1 largest partitions (the pigeonhole
// principle), so its load is at least the sum of the j+1 smallest partitions in that set.
func (g *groupLoads) lowerBound(n int) int64 {
	// For example, two consumers with partitions of 5, 4 and 3 have a mean of 6, but one of them must take 4 + 3 = 7.
	lowest := (g.total + int64(n) - 1) / int64(n)
	for j := 0; j*n < len(g.sums)-1; j++ {
		lowest = max(lowest, g.sums[j*n+1]-g.sums[j*n-j])
	}
	return lowest
}

// formsAlike reports whether all new groups of one size get the same loads.
func (g *groupLoads) formsAlike(r assignor.Rule) bool {
	sticky := r.Assignor == assignor.Sticky || r.Assignor == assignor.CooperativeSticky
	shufflesTopics := sticky && r.Library == clientlib.FranzGo.Name && len(g.topics) > 1
	return r.Assignor != assignor.Uniform && !shufflesTopics
}

// usefulConsumers returns the smallest group size that minimises the busiest consumer's load.
func (g *groupLoads) usefulConsumers(ctx context.Context, r assignor.Rule) (*int, error) {
	partitions := len(g.sums) - 1
	if partitions > searchedPartitions || !g.formsAlike(r) {
		return nil, nil
	}
	// Sizes are tried in turn, because a larger group can be worse: one more consumer can bring two heavy partitions
	// together. A binary search would therefore be wrong.
	useful, lowest := 0, int64(math.MaxInt64)
	for n := 1; n <= partitions && lowest > g.sums[1]; n++ { // No size can beat the largest partition's load.
		if g.lowerBound(n) >= lowest {
			continue
		}
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		group := newSimulatedGroup(r, 0)
		group.resize(g.topics, n)
		if group.heaviest < lowest {
			useful, lowest = n, group.heaviest
		}
	}
	return &useful, nil
}

// finite returns nil for the NaN that a group without load gives, which JSON cannot represent.
func finite(x float64) *float64 {
	if math.IsNaN(x) {
		return nil
	}
	return &x
}
