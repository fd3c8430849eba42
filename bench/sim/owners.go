package sim

import "github.com/keyspread/keyspread/partition"

// members returns how many members all groups have together.
func members(l partition.Layout, first int) int {
	for i, t := range l {
		if i > 0 {
			first += t.Members
		}
	}
	return first
}

// RoundRobin gives the partitions of a group, topic after topic, to its present members
// in turn, as Kafka's round-robin assignor does for a group in which everybody
// subscribes to all of its topics. A slot of a group that nobody is in gets -1.
func RoundRobin(l partition.Layout, group int, present []bool) []int32 {
	owners := make([]int32, 0, l.Slots())
	var main []int32
	for m := range group {
		if present[m] {
			main = append(main, int32(m))
		}
	}
	dealt := 0 // partitions of the main group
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
