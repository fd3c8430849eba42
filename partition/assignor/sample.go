package assignor

import "math/rand/v2"

// A Size is the partition count of a topic, and the number of members in a group that reads it.
type Size struct{ Partitions, Members int }

// active returns the number of members that get a partition.
func (s Size) active() int { return min(s.Members, s.Partitions) }

// Samples is the number of assignments that [Rule.Sample] has for each size.
const Samples = 200

// Sample returns the i-th of the assignments that a group of size planned can end up with, for 0 <= i < [Samples].
// Today is the group's present size, or the zero Size for a new group. The result has the owner of each partition, from
// 0 to min(members, partitions)-1, and is the same in every call. For a guaranteed rule, it is always [Rule.Owners].
func (r Rule) Sample(today, planned Size, i int) []int {
	if r.Guaranteed() || planned.active() <= 1 || i%10 == 0 {
		return r.Owners(planned.Partitions, planned.Members)
	}
	if i%10 == 1 && today.active() > 0 && today.Partitions <= planned.Partitions {
		g := r.newGroup(uint64(i))
		g.resize(r.Assignor, today)
		return g.resize(r.Assignor, planned)
	}
	owners := make([]int, planned.Partitions)
	for p := range owners {
		owners[p] = p % planned.active()
	}
	rand.New(rand.NewPCG(uint64(i), 429)).Shuffle(len(owners), func(a, b int) { owners[a], owners[b] = owners[b], owners[a] })
	return owners
}
