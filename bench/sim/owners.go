package sim

import "github.com/keyspread/keyspread/partition"

// totalMembers returns the size of all groups together, given the size of the main group.
func totalMembers(l partition.Layout, first int) int {
	for i, t := range l {
		if i > 0 {
			first += t.Members
		}
	}
	return first
}

// RoundRobin is an [Assignor] that matches Kafka's round-robin assignor when all members of a
// group have the same subscription.
func RoundRobin(l partition.Layout, group int, present []bool) []int32 {
	owners := make([]int32, 0, l.Slots())
	var main []int32
	for m := range group {
		if present[m] {
			main = append(main, int32(m))
		}
	}
	assigned := 0 // partitions assigned in the main group so far
	nextMember := group
	for i, t := range l {
		eligible, next := main, &assigned
		if i > 0 && t.Members > 0 {
			eligible, next = nil, new(int)
			for m := nextMember; m < nextMember+t.Members; m++ {
				if present[m] {
					eligible = append(eligible, int32(m))
				}
			}
			nextMember += t.Members
		}
		for range t.Partitions {
			owner := int32(-1)
			if len(eligible) > 0 {
				owner = eligible[*next%len(eligible)]
			}
			owners = append(owners, owner)
			*next++
		}
	}
	return owners
}
