package lag

import "slices"

// Owners returns the member that reads each partition of a topic, or nil unless all partitions up to the last assigned one have
// a member. The numbers are below [Group.Readers]. Members without work come first, so the highest number shows the group's size.
func (g *Group) Owners(topic string) []int {
	var byMember [][]int
	assigned := 0
	for _, m := range g.Members {
		var own []int
		for _, p := range m.Partitions {
			if p.Topic == topic {
				own = append(own, p.Partition)
			}
		}
		if own != nil {
			byMember = append(byMember, own)
			assigned += len(own)
		}
	}
	if assigned == 0 {
		return nil
	}
	// The members are sorted by their lag, which differs from one look to the next.
	slices.SortFunc(byMember, func(a, b []int) int { return slices.Min(a) - slices.Min(b) })
	idle := g.Readers(topic) - len(byMember)
	owners := slices.Repeat([]int{-1}, assigned)
	for i, partitions := range byMember {
		for _, p := range partitions {
			if p < 0 || p >= assigned || owners[p] >= 0 { // The group is in a rebalance.
				return nil
			}
			owners[p] = idle + i
		}
	}
	return owners
}
