// Package cluster computes the load that a topic puts on each Kafka broker.
//
// Start with an [Assignment], which says where the replicas of each partition are. [New] and [Assignment.Grow] make
// one up. [Assignment.Load] adds the traffic and finds the worst failure of one broker.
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

// An Assignment lists the brokers that hold the replicas of a topic.
type Assignment struct {
	Topic      string      `json:"topic"`      // the topic's name; empty if unknown
	Brokers    []int       `json:"brokers"`    // sorted IDs, including those of all replicas
	Partitions []Partition `json:"partitions"` // indexed by partition
	// Compacted is true if the topic's cleanup.policy is known to include compact.
	Compacted bool `json:"compacted,omitempty"`

	replication int // applies while there are no partitions
	assumed     int // partitions that Grow placed
}

// New returns an assignment without partitions, with broker IDs from 1. It returns an error unless the
// replication factor is between 1 and the number of brokers.
func New(brokers, replication int) (*Assignment, error) {
	if replication < 1 || replication > brokers {
		return nil, fmt.Errorf("replication factor %d is not possible with %s",
			replication, units.Plural(brokers, "broker"))
	}
	a := &Assignment{replication: replication}
	for i := range brokers {
		a.Brokers = append(a.Brokers, i+1)
	}
	return a, nil
}

// Replication returns the replication factor. It does not count replicas that a reassignment is adding.
func (a *Assignment) Replication() int {
	if len(a.Partitions) == 0 {
		return a.replication
	}
	return len(a.Partitions[0].Replicas) - len(a.Partitions[0].Adding)
}

// Grow returns a copy with at least n partitions. Existing partitions do not move.
//
// New partitions follow KRaft's StripedReplicaPlacer without racks. In each round, every broker leads
// one partition, and the next brokers in order are its followers. The order is shuffled between rounds.
// Kafka starts and shuffles at random. Grow always returns the same one of the possible outcomes,
// and [Report.Placements] gives the range over all of them.
func (a *Assignment) Grow(n int) *Assignment { return a.grow(n, 0, rand.New(rand.NewPCG(1, 1))) }

// grow starts the first round at the broker with the index first.
func (a *Assignment) grow(n, first int, random *rand.Rand) *Assignment {
	grown := *a
	grown.Partitions = slices.Grow(slices.Clone(a.Partitions), max(0, n-len(a.Partitions)))
	order := slices.Concat(a.Brokers[first:], a.Brokers[:first])
	for i := range n - len(a.Partitions) {
		if i > 0 && i%len(order) == 0 {
			random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
		}
		replicas := make([]int, a.Replication())
		for j := range replicas {
			replicas[j] = order[(i+j)%len(order)]
		}
		grown.Partitions = append(grown.Partitions, Partition{Leader: replicas[0], Replicas: replicas, ISR: replicas})
		grown.assumed++
	}
	return &grown
}

// Without returns the assignment after a broker stops. The controller elects the first replica that is
// still in sync. Unclean leader election is off by default.
func (a *Assignment) Without(broker int) *Assignment {
	after := *a
	after.Partitions = slices.Clone(a.Partitions)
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
