package assignor

// assignProportionalRanges is the RangeGroupBalancer of kafka-go 0.4.51. It cuts each topic at multiples of
// partitions/members, rounded down, so the longer ranges are spread over the group: 10 partitions become 2, 3, 2 and 3.
func assignProportionalRanges(topics []Topic, byID []*member) {
	free := revokeAll(topics, byID)
	for _, t := range topics {
		for i, m := range byID {
			m.owned = append(m.owned, free[i*t.Partitions/len(byID):(i+1)*t.Partitions/len(byID)]...)
		}
		free = free[t.Partitions:]
	}
}

// assignRoundRobinByTopic is the RoundRobinGroupBalancer of kafka-go, which starts each topic at the first member.
func assignRoundRobinByTopic(topics []Topic, byID []*member) {
	for _, p := range revokeAll(topics, byID) {
		m := byID[p.partition()%len(byID)]
		m.owned = append(m.owned, p)
	}
}
