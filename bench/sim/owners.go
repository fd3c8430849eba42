package sim

import "github.com/keyspread/keyspread/partition"

// totalMembers returns the size of all groups together, given the size of the main group.
func members(l partition.Layout, first int) int {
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
	dealt := 0 // partitions assigned in the main group so far
	following := group
	for i, t := range l {
		deck, next := main, &dealt
		if i > 0 && t.Members > 0 {
			deck, next = nil, new(int)
			for m := following; m < following+t.Members; m++ {
				if present[m] {
					deck = append(deck, int32(m))
				}
			}
			following += t.Members
		}
		for range t.Partitions {
			owner := int32(-1)
			if len(deck) > 0 {
				owner = deck[*next%len(deck)]
			}
			owners = append(owners, owner)
			*next++
		}
	}
	return owners
}
