package assignor

import (
	"math/rand/v2"
	"slices"
	"sync"
)

// A history takes a group with a sticky assignor through its rebalances, on one topic. It gives the same results as a
// [Group], but does not list the owners after each rebalance.
type history struct {
	balancer
	random *rand.Rand
	size   Size

	members            []member
	byNumber           []*member // in the order in which they join; the first size.Members are present
	allByID, allByHash []*member // also those that are absent
	free               []topicPartition
}

// oneTopic is the position of a single topic in a hash table.
var oneTopic = []uint64{0}

// spareHistories keeps the memory of finished histories. Without it, the garbage collector takes most of the time.
var spareHistories = sync.Pool{New: func() any { return new(history) }}

// newHistory returns an empty group, which up to n members with random IDs can join.
func newHistory(r Rule, n int, random *rand.Rand) *history {
	if r.Assignor != CooperativeSticky && r.Assignor != Uniform { // For Kafka Streams, the rule may name any assignor.
		r.Assignor = Sticky
	}
	h := spareHistories.Get().(*history)
	h.rule, h.jdk17, h.topicHash, h.random, h.size = r, false, oneTopic, random, Size{}
	h.members, h.byNumber, h.room = slices.Grow(h.members[:0], n)[:n], h.byNumber[:0], h.room[:0]
	for i := range h.members {
		h.members[i] = member{number: int32(i)}
		h.byNumber = append(h.byNumber, &h.members[i])
	}
	h.allByID, h.allByHash = append(h.allByID[:0], h.byNumber...), append(h.allByHash[:0], h.byNumber...)
	shuffle(h.allByID, random)
	shuffle(h.allByHash, random)
	return h
}

// form starts the group. The broker's assignors do not wait for further members, so their first member starts alone.
func (h *history) form(s Size, p pace) {
	if p == firstAlone || h.rule.Assignor.ServerSide() {
		h.step(Size{s.Partitions, 1})
	}
	h.resize(s, p)
}

// These limit the work for large groups. Higher values would change little, because each rebalance of a large group
// moves fewer partitions than the one before.
const (
	maxBatches = 4  // for inBatches
	maxSteps   = 12 // for oneByOne, which then takes batches of equal sizes
)

// resize adds or removes members at a pace, until the group has size s.
func (h *history) resize(s Size, p pace) {
	from, distance := h.size.Members, max(s.Members-h.size.Members, h.size.Members-s.Members)
	between := make([]int, 0, maxSteps) // how many members have joined or left at each rebalance before the last
	switch {
	case distance < 2:
	case p == inBatches:
		for range 1 + h.random.IntN(maxBatches-1) {
			between = append(between, 1+h.random.IntN(distance-1))
		}
		slices.Sort(between)
	case p == oneByOne:
		steps := min(distance, maxSteps)
		for i := 1; i < steps; i++ {
			between = append(between, i*distance/steps)
		}
	}
	for _, n := range between {
		h.step(Size{s.Partitions, from + n*(s.Members-from)/distance})
	}
	h.step(s)
}

// step rebalances the group for size s. If members have to leave, random ones do.
func (h *history) step(s Size) {
	if s == h.size {
		return
	}
	h.free = slices.Grow(h.free[:0], s.Partitions-h.size.Partitions)
	for h.size.Members > s.Members {
		h.removeMember()
	}
	h.sort(h.free)
	for p := h.size.Partitions; p < s.Partitions; p++ {
		h.free = append(h.free, partitionOf(0, p))
	}
	h.size = s
	h.byID, h.byHash = h.present(h.byID, h.allByID), h.present(h.byHash, h.allByHash)
	h.rebalance(h.free)
}

// removeMember frees the partitions of a random member. The last member takes its number, so that no gap is left.
func (h *history) removeMember() {
	h.size.Members--
	leaving, last := h.byNumber[h.random.IntN(h.size.Members+1)], h.byNumber[h.size.Members]
	h.free, leaving.owned = append(h.free, leaving.owned...), nil
	leaving.number, last.number = last.number, leaving.number
	h.byNumber[leaving.number], h.byNumber[last.number] = leaving, last
}

// present copies the present members to a buffer.
func (h *history) present(buffer, all []*member) []*member {
	buffer = buffer[:0]
	for _, m := range all {
		if int(m.number) < h.size.Members {
			buffer = append(buffer, m)
		}
	}
	return buffer
}

// owners returns the owner of each partition. Members are counted in the order of their IDs, as in [Rule.Owners].
func (h *history) owners() []int {
	owners := make([]int, h.size.Partitions)
	for i, m := range h.byID {
		for _, p := range m.owned {
			owners[p.partition()] = i
		}
	}
	return owners
}
