package assignor

// A Rule is an assignor as one client library runs it. It is a comparable value.
type Rule struct {
	Assignor Assignor
	Library  string // the Name of a clientlib.Library; Java if it is empty or has no algorithm of its own
}

// The libraries whose algorithms differ from Java's.
const (
	franzGo      = "franz-go"
	kafkaGo      = "kafka-go"
	kafkaStreams = "kafka-streams"
)

// Guaranteed reports whether the counts of partitions and members alone decide which partitions of a topic share a
// consumer. Otherwise the result also depends on the group's history, and [Rule.Sample] gives the possible ones.
// Kafka Streams guarantees nothing, because it always runs its own sticky task assignor.
func (r Rule) Guaranteed() bool {
	return r.Library != kafkaStreams && (r.Assignor == Range || r.Assignor == ServerRange || r.Assignor == RoundRobin)
}

// Owners returns the member, counted from 0, that gets each partition of one topic when a group is formed at once.
// Members beyond the partition count stay idle. The result is always the same, although a real group's can differ
// unless the rule is [Rule.Guaranteed]. Owners panics if the assignor is not in [All].
func (r Rule) Owners(partitions, members int) []int {
	return r.newGroup(1).resize(r.Assignor, Size{partitions, members})
}

func (r Rule) newGroup(seed uint64) *Group {
	g := NewGroup(seed)
	g.Library = r.Library
	return g
}

// resize rebalances a group that reads one topic, and returns the owners of its partitions.
func (g *Group) resize(a Assignor, s Size) (owners []int) {
	ids := make([]int32, s.active())
	for i := range ids {
		ids[i] = int32(i)
	}
	for _, member := range g.Rebalance(a, []Topic{{Partitions: s.Partitions}}, ids)[0] {
		owners = append(owners, int(member))
	}
	return owners
}
