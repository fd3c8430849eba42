package cluster

import (
	"math/rand/v2"
	"slices"
)

// Placements gives the highest load on any broker, over the placements that Kafka could choose for the partitions that
// [Assignment.Grow] added. The fields have the units of those in [Broker].
type Placements struct {
	Count       int   `json:"count"` // placements that were simulated
	Leaders     Range `json:"leaders"`
	LeaderShare Range `json:"leaderShare,omitzero"`
	NetworkIn   Range `json:"networkIn,omitzero"`
	NetworkOut  Range `json:"networkOut,omitzero"`
	Disk        Range `json:"disk,omitzero"`
}

// A Range describes a figure that depends on the placement.
type Range struct {
	Low    float64 `json:"low"` // the 5th percentile
	Median float64 `json:"median"`
	High   float64 `json:"high"` // the 95th percentile
}

// placementCount limits the time for a large topic, whose brokers differ less in any case. More placements would make
// the percentiles more precise, and every plan with brokers slower.
func (a *Assignment) placementCount(t Traffic) int {
	const (
		fewest, most = 21, 1001  // With 21, the percentiles are the second lowest and the second highest value.
		work         = 1_000_000 // additions of a rate, which take a few milliseconds
		placing      = 20        // Placing a replica takes as long as this many additions.
	)
	replicas := len(a.Partitions) * max(1, a.Replication())
	return min(most, max(fewest, work/replicas/(placing+len(t.Peak))))
}

// placements places the assumed partitions again and again. The others stay where they are.
func (a *Assignment) placements(t Traffic) *Placements {
	known := *a
	known.Partitions = a.Partitions[:len(a.Partitions)-a.assumed]
	random := rand.New(rand.NewPCG(2, 2))
	loads := make([][]Broker, a.placementCount(t))
	for i := range loads {
		loads[i] = known.grow(len(a.Partitions), i%len(a.Brokers), random).brokers(t)
	}
	return &Placements{
		Count:       len(loads),
		Leaders:     rangeOfHighest(loads, func(b Broker) float64 { return float64(b.Leaders) }),
		LeaderShare: rangeOfHighest(loads, func(b Broker) float64 { return b.LeaderShare }),
		NetworkIn:   rangeOfHighest(loads, func(b Broker) float64 { return b.NetworkIn }),
		NetworkOut:  rangeOfHighest(loads, func(b Broker) float64 { return b.NetworkOut }),
		Disk:        rangeOfHighest(loads, func(b Broker) float64 { return b.Disk }),
	}
}

func rangeOfHighest(placements [][]Broker, figure func(Broker) float64) Range {
	highest := make([]float64, len(placements))
	for i, brokers := range placements {
		for _, b := range brokers {
			highest[i] = max(highest[i], figure(b))
		}
	}
	slices.Sort(highest)
	last := len(highest) - 1
	return Range{Low: highest[last/20], Median: highest[last/2], High: highest[last-last/20]}
}
