// Package cluster computes the load that a topic puts on each Kafka broker.
//
// Start with a [Layout], which assigns the replicas of each partition to brokers. [New] and [Layout.Grow] make one
// up. [Layout.Load] adds the traffic and finds the worst failure of one broker.
//
// Racks, compression and fetching from followers are not simulated.
package cluster

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/keyspread/keyspread/bench/units"
)

// NoLeader is the leader of an offline partition.
const NoLeader = -1

// A Partition lists the IDs of the brokers that hold one partition.
type Partition struct {
	Leader   int   `json:"leader"`           // one of Replicas, or NoLeader
	Replicas []int `json:"replicas"`         // in order of preference for leadership
	ISR      []int `json:"isr"`              // the replicas that are in sync
	Adding   []int `json:"adding,omitempty"` // the replicas that a reassignment is adding
}

// A Layout is the replica assignment of a topic.
type Layout struct {
	Topic      string      `json:"topic"`
	Brokers    []int       `json:"brokers"`    // sorted IDs, including those of all replicas
	Partitions []Partition `json:"partitions"` // indexed by partition

	replication int // applies while there are no partitions
	assumed     int // partitions that Grow placed
}

// New returns a layout without partitions, with broker IDs from 1. It returns an error unless the
// replication factor is between 1 and the number of brokers.
func New(brokers, replication int) (*Layout, error) {
	if replication < 1 || replication > brokers {
		return nil, fmt.Errorf("replication factor %d is not possible with %s",
			replication, units.Plural(brokers, "broker"))
	}
	l := &Layout{replication: replication}
	for i := range brokers {
		l.Brokers = append(l.Brokers, i+1)
	}
	return l, nil
}

// Replication returns the replication factor. It does not count replicas that a reassignment is adding.
func (l *Layout) Replication() int {
	if len(l.Partitions) == 0 {
		return l.replication
	}
	return len(l.Partitions[0].Replicas) - len(l.Partitions[0].Adding)
}

// Grow returns a copy with at least n partitions. Existing partitions do not move.
//
// New partitions follow KRaft's StripedReplicaPlacer without racks. In each round, every broker leads
// one partition, and the next brokers in order are its followers. The order is shuffled between rounds.
// Kafka starts and shuffles at random. Grow always returns the same one of the possible outcomes.
func (l *Layout) Grow(n int) *Layout {
	grown := *l
	grown.Partitions = slices.Clone(l.Partitions)
	order, random := slices.Clone(l.Brokers), rand.New(rand.NewPCG(1, 1))
	for i := range n - len(l.Partitions) {
		if i > 0 && i%len(order) == 0 {
			random.Shuffle(len(order), func(a, b int) { order[a], order[b] = order[b], order[a] })
		}
		replicas := make([]int, l.Replication())
		for j := range replicas {
			replicas[j] = order[(i+j)%len(order)]
		}
		grown.Partitions = append(grown.Partitions, Partition{Leader: replicas[0], Replicas: replicas, ISR: replicas})
		grown.assumed++
	}
	return &grown
}

// without returns the layout after a broker stops. The controller elects the first replica that is
// still in sync. Unclean leader election is off by default.
func (l *Layout) without(broker int) *Layout {
	after := *l
	after.Partitions = slices.Clone(l.Partitions)
	for i := range after.Partitions {
		p := &after.Partitions[i]
		if at := slices.Index(p.ISR, broker); at >= 0 {
			p.ISR = slices.Concat(p.ISR[:at], p.ISR[at+1:])
		}
		if p.Leader != broker {
			continue
		}
		p.Leader = NoLeader
		if at := slices.IndexFunc(p.Replicas, func(id int) bool { return slices.Contains(p.ISR, id) }); at >= 0 {
			p.Leader = p.Replicas[at]
		}
	}
	return &after
}
