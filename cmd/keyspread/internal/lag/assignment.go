package lag

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/clientlib"
)

// askUneven reports whether the members would keep up if the partitions were divided evenly among them.
func (d *diagnosis) askUneven(overloaded []*track) bool {
	if d.Streams || overloaded == nil { // Kafka Streams must keep the partitions of a task together.
		return false
	}
	c := d.overloadOf(d.worstOf(overloaded), UnevenAssignment)
	c.Members, c.Assignor = len(overloaded), d.rangeAssignor()
	readers := d.readers(overloaded, c.Assignor != "")
	all := slices.Concat(slices.Collect(maps.Values(readers))...)
	// No assignor does better than a difference of one. A sticky one evens out the totals, but not each topic.
	c.Fewest, c.Most = extremes(all, func(t *track) int { return len(t.Partitions) })
	for _, topic := range slices.Sorted(maps.Keys(readers)) {
		if c.Most-c.Fewest < 2 {
			c.Topic = topic
			c.Fewest, c.Most = extremes(readers[topic], func(t *track) int { return len(d.byTopic(t.Partitions)[topic]) })
		}
	}
	// A member without a backlog has shown only a part of its capacity, and is taken to be as fast as the slowest with one.
	usual, _ := extremes(overloaded, func(t *track) float64 { return t.flow.rate() })
	for t, arrivals := range d.dealEvenly(readers, all) {
		capacity := usual
		if t.busy {
			capacity = t.flow.rate()
		}
		c.EvenUtilisation = max(c.EvenUtilisation, arrivals/capacity)
	}
	// Nearer to 100%, the error of a capacity would decide, and the lag would hardly shrink.
	uneven := c.Most-c.Fewest >= 2 && c.EvenUtilisation <= 1-maxError/2
	if uneven {
		d.add(c)
	}
	return uneven
}

// extremes returns the lowest and the highest value of at least one member.
func extremes[T cmp.Ordered](members []*track, value func(*track) T) (lowest, highest T) {
	byValue := func(a, b *track) int { return cmp.Compare(value(a), value(b)) }
	return value(slices.MinFunc(members, byValue)), value(slices.MaxFunc(members, byValue))
}

// readers returns, by topic, the members that could read the topics of the overloaded ones. A slow or stalled member would be no help.
//
// A saved table does not show subscriptions. A member is then known to subscribe to a topic if it has a partition of that topic.
// It is assumed to if it is idle, or if the assignment is the one that the range assignor gives equal subscriptions.
func (d *diagnosis) readers(overloaded []*track, equalSubscriptions bool) map[string][]*track {
	topics := map[string][]int{}
	for _, t := range overloaded {
		maps.Copy(topics, d.byTopic(t.Partitions))
	}
	readers := map[string][]*track{}
	for _, t := range d.tracks {
		has := d.byTopic(t.Partitions)
		healthy := slices.Contains(overloaded, t) || !t.unowned && !t.slow && t.stalls == nil
		assumed := t.Topics == nil && (len(has) == 0 || equalSubscriptions)
		for topic := range topics {
			if healthy && (assumed || has[topic] != nil || slices.Contains(t.Topics, topic)) {
				readers[topic] = append(readers[topic], t)
			}
		}
	}
	return readers
}

// dealEvenly returns the offsets per second that each of the members would receive if the partitions of each topic were dealt to
// its readers in turn, the busiest first. The partitions of other topics stay where they are.
func (d *diagnosis) dealEvenly(readers map[string][]*track, members []*track) map[*track]float64 {
	owners := map[int]*track{}
	for _, t := range members {
		for _, p := range t.Partitions {
			owners[p] = t
		}
	}
	arrivals := map[*track]float64{}
	busiestFirst := func(p, q int) int { return cmp.Or(cmp.Compare(d.arrivalRate(q), d.arrivalRate(p)), p-q) }
	for turn, p := range slices.SortedFunc(maps.Keys(owners), busiestFirst) {
		owner := owners[p]
		if candidates := readers[d.Partitions[p].Topic]; candidates != nil {
			owner = candidates[turn%len(candidates)]
		}
		arrivals[owner] += d.arrivalRate(p)
	}
	return arrivals
}

// rangeAssignor returns the range assignor that fits the assignment and leaves some members too little, or "". That assignor
// divides each topic by itself, and always gives the same members what is left over. So with several small topics, the others get
// little or nothing.
func (d *diagnosis) rangeAssignor() assignor.Assignor {
	members := slices.DeleteFunc(slices.Clone(d.tracks), func(t *track) bool { return t.unowned })
	stated := cmp.Or(d.Assignor, assignor.Range)
	topics := d.byTopic(d.everyPartition())
	fewest, most := extremes(members, func(t *track) int { return len(t.Partitions) })
	// If even the member with the most has only one partition of each topic, a further member gets nothing. A table leaves out such members.
	isRange := stated == assignor.Range || stated == assignor.ServerRange
	fits := !d.Streams && isRange && (most-fewest >= 2 || most > 1 && most == len(topics))
	for topic := range topics {
		fits = fits && !slices.ContainsFunc(members, func(t *track) bool { return t.Topics != nil && !slices.Contains(t.Topics, topic) })
	}
	// Any member can lead the group, and the leader's library assigns the partitions.
	byLibrary := func(library string) bool {
		return d.follows(assignor.Rule{Assignor: stated, Library: library}, members)
	}
	if !fits || !slices.ContainsFunc(d.clients(), byLibrary) {
		return ""
	}
	return stated
}

// follows reports whether a rule gives the members what they have, in any order of the members. If the rule does not
// guarantee which partitions they get, only their numbers in each topic are compared.
func (d *diagnosis) follows(r assignor.Rule, members []*track) bool {
	var partitions [][]int
	var topics []assignor.Topic
	for _, ofTopic := range d.byTopic(d.everyPartition()) {
		partitions, topics = append(partitions, ofTopic), append(topics, assignor.Topic{Partitions: len(ofTopic)})
	}
	numbers, has, gets := make([]int32, len(members)), make([][]int, len(members)), make([][]int, len(members))
	for i, t := range members {
		numbers[i], has[i] = int32(i), t.Partitions
	}
	group := assignor.NewGroup(1)
	group.Library = r.Library
	for topic, owners := range group.Rebalance(r.Assignor, topics, numbers) {
		for i, owner := range owners {
			gets[owner] = append(gets[owner], partitions[topic][i])
		}
	}
	describe := func(assignment [][]int) (shares []string) {
		for _, owned := range assignment {
			share := d.byTopic(slices.Sorted(slices.Values(owned)))
			if !r.Guaranteed() {
				for topic := range share {
					share[topic] = []int{len(share[topic])}
				}
			}
			shares = append(shares, fmt.Sprint(share))
		}
		slices.Sort(shares)
		return shares
	}
	return slices.Equal(describe(has), describe(gets))
}

// clients returns the value of [Group.Clients].
func (d *diagnosis) clients() (names []string) {
	for _, m := range d.last().Members {
		library := cmp.Or(clientlib.OfMember(d.Name, m.ID), new(clientlib.Library))
		names = append(names, library.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
