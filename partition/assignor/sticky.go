package assignor

import (
	"cmp"
	"math/bits"
	"slices"
)

// A balancer runs the sticky assignors, which start from what the members own. [Rule.Sample] needs thousands of
// rebalances, so a balancer leaves alone what does not move, and uses its buffers again.
type balancer struct {
	rule         Rule
	jdk17        bool     // whether the broker runs on JDK 17
	topicHash    []uint64 // has one value for each topic
	byID, byHash []*member

	room                           []topicPartition // holds the members' partitions
	queue, reached, takers, givers []*member
	loose, moved, sorted           []topicPartition
	counts                         []int
	set                            []uint
}

// rebalance evens out the members' partition counts. Free has the partitions without an owner, in ascending order.
func (b *balancer) rebalance(free []topicPartition) {
	b.makeRoom(free)
	round := b.javaSticky
	if b.rule.Library == franzGo {
		round = b.franzSticky
	}
	switch b.rule.Assignor {
	case Uniform:
		b.uniform(free)
	case CooperativeSticky:
		b.cooperate(round, free)
	default:
		round(free)
	}
}

// evenShares returns the number of partitions that every member gets, and how many members get one more.
func (b *balancer) evenShares(free []topicPartition) (share, extra int) {
	total := len(free)
	for _, m := range b.byID {
		total += len(m.owned)
	}
	return total / len(b.byID), total % len(b.byID)
}

// makeRoom gives each member enough memory for its partitions, from one allocation.
func (b *balancer) makeRoom(free []topicPartition) {
	share, _ := b.evenShares(free)
	need := share + 1
	for _, m := range b.byID {
		if cap(m.owned) >= need {
			continue
		}
		if len(b.room)+need > cap(b.room) {
			b.room = make([]topicPartition, 0, max(need*len(b.byID), 2*cap(b.room)))
		}
		at := len(b.room)
		b.room = b.room[:at+need]
		m.owned = append(b.room[at:at:at+need], m.owned...)
	}
}

// javaSticky lets each member keep its share, preferring low partition numbers. The other partitions
// go in turn to the members below their share, and the remainder to those that reached it first.
func (b *balancer) javaSticky(free []topicPartition) {
	share, extra := b.evenShares(free)
	loose := append(b.loose[:0], free...)
	for _, m := range b.byHash {
		if len(m.owned) <= share {
			continue
		}
		b.sortByPartition(m.owned)
		keep := share + min(extra, 1)
		m.owned, loose = m.owned[:keep], append(loose, m.owned[keep:]...)
		extra = max(0, extra-1)
	}
	b.sort(loose)
	b.loose = loose

	below, reached := b.queue[:0], b.reached[:0]
	enqueue := func(m *member) {
		if len(m.owned) < share {
			below = append(below, m)
		} else if len(m.owned) == share {
			reached = append(reached, m)
		}
	}
	for _, m := range b.byID {
		enqueue(m)
	}
	for len(below) > 0 {
		turn := below
		below = below[:0]
		for _, m := range turn {
			m.owned, loose = append(m.owned, loose[0]), loose[1:]
			enqueue(m)
		}
	}
	for i, p := range loose {
		reached[i].owned = append(reached[i].owned, p)
	}
	b.queue, b.reached = below, reached
}

// cooperate runs the two rounds of KIP-429. The first only revokes the partitions that move
// between members. The second assigns them, not always to the member that the first round intended.
func (b *balancer) cooperate(round func(free []topicPartition), free []topicPartition) {
	owned := 0
	for _, m := range b.byID {
		m.had = len(m.owned)
		owned += m.had
	}
	round(free)
	if owned == 0 {
		return
	}
	b.moved = b.moved[:0]
	for _, m := range b.byID {
		if len(m.owned) <= m.had { // No member both gives and takes.
			continue
		}
		received := m.owned[m.had:]
		m.owned = m.owned[:m.had]
		for _, p := range received {
			if _, wasFree := slices.BinarySearch(free, p); wasFree {
				m.owned = append(m.owned, p)
			} else {
				b.moved = append(b.moved, p)
			}
		}
	}
	b.sort(b.moved)
	round(b.moved)
}

// uniform lets each member keep its share, and fills one member after the other with the rest.
// An extra partition stays with a member that has one, or else goes to the last members.
func (b *balancer) uniform(free []topicPartition) {
	share, extra := b.evenShares(free)
	loose := append(b.loose[:0], b.inHashOrder(free)...)
	for i, m := range b.byHash {
		m.target = share
		if extra > 0 && (len(m.owned) > share || extra == len(b.byHash)-i) {
			m.target, extra = share+1, extra-1
		}
		if len(m.owned) > m.target {
			loose = append(loose, m.owned[m.target:]...)
		}
	}
	b.loose = loose
	for _, m := range b.byHash {
		if len(m.owned) == m.target {
			continue
		}
		n := max(0, m.target-len(m.owned))
		m.owned, loose = append(m.owned[:m.target-n], loose[:n]...), loose[n:]
		m.owned = b.inHashOrder(m.owned)
		b.sortAsHashSets(m.owned)
	}
}

// sortAsHashSets gives the partitions of each topic the iteration order of a java.util.HashSet. The broker
// stores them in such sets, so this order decides which partitions a member keeps in the next rebalance.
func (b *balancer) sortAsHashSets(byTopic []topicPartition) {
	for len(byTopic) > 0 {
		n := 1
		for n < len(byTopic) && byTopic[n].topic() == byTopic[0].topic() {
			n++
		}
		capacity := (4*n + 2) / 3
		if b.jdk17 { // That gives another order than JDK 25 for exactly 12, 24, 48 and so on.
			capacity = 4*n/3 + 1
		}
		buckets := 1 << max(4, bits.Len(uint(capacity-1)))
		bucket := func(p topicPartition) int { return (p.partition() ^ p.partition()>>16) & (buckets - 1) }
		if set := byTopic[:n]; !slices.IsSortedFunc(set, func(p, q topicPartition) int { return bucket(p) - bucket(q) }) {
			b.sorted = append(b.sorted[:0], set...)
			b.counts = countingSort(set, b.sorted, b.counts, buckets, bucket)
		}
		byTopic = byTopic[n:]
	}
}

// inHashOrder returns the partitions with their topics in the order of a hash table. It does not modify them.
func (b *balancer) inHashOrder(partitions []topicPartition) []topicPartition {
	if len(b.topicHash) == 1 {
		return partitions
	}
	return slices.SortedStableFunc(slices.Values(partitions), func(p, q topicPartition) int {
		return cmp.Compare(b.topicHash[p.topic()], b.topicHash[q.topic()])
	})
}

// sortByPartition sorts by partition and then by topic.
func (b *balancer) sortByPartition(partitions []topicPartition) {
	if len(b.topicHash) == 1 {
		b.sort(partitions)
		return
	}
	slices.SortFunc(partitions, func(p, q topicPartition) int { return cmp.Or(p.partition()-q.partition(), cmp.Compare(p, q)) })
}

// sort sorts distinct partitions by topic and then by partition. Those of one topic pass through a bit set if they are
// dense enough, which is several times as fast as comparing them.
func (b *balancer) sort(partitions []topicPartition) {
	if slices.IsSorted(partitions) {
		return
	}
	words := int(slices.Max(partitions)/bits.UintSize) + 1
	if words > 4*len(partitions) { // This includes every list with a second topic.
		slices.Sort(partitions)
		return
	}
	b.set = append(b.set[:0], make([]uint, words)...)
	for _, p := range partitions {
		b.set[uint(p)/bits.UintSize] |= 1 << (uint(p) % bits.UintSize)
	}
	partitions = partitions[:0]
	for i, word := range b.set {
		for ; word != 0; word &= word - 1 {
			partitions = append(partitions, topicPartition(i*bits.UintSize+bits.TrailingZeros(word)))
		}
	}
}

// countingSort copies from into to, in the order of their keys, which are below n. It is stable. It returns the buffer.
func countingSort[T any](to, from []T, buffer []int, n int, key func(T) int) []int {
	starts := append(buffer[:0], make([]int, n+1)...)
	for _, v := range from {
		starts[key(v)+1]++
	}
	for k := range n {
		starts[k+1] += starts[k]
	}
	for _, v := range from {
		k := key(v)
		to[starts[k]] = v
		starts[k]++
	}
	return starts
}
