// Package lag measures how fast a consumer group is, and says why it lags. It uses only what a broker shows to anybody:
// the assignment, the committed offsets and the end offsets.
//
// Add a [Sample] to a [History] several times per second until [History.Settled] reports true. Then read the
// [History.Backlogs] from the topic, and call [History.Diagnose].
package lag

import (
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
)

// A Backlog describes the offsets of one partition from Start up to End, by a sample of their records.
type Backlog struct {
	Partition  int
	Start, End int64

	Bytes    float64        // mean size of a record
	Density  float64        // records per offset; transaction markers and compaction lower it
	Key      partition.Name // the most frequent key
	KeyShare float64
	Seconds  float64 // from the earliest to the latest timestamp
}

// A Group is the measurement of one consumer group. Rates are in records per second.
type Group struct {
	Name           string  `json:"name"`
	WatchedSeconds float64 `json:"watchedSeconds"`
	Lag            int64   `json:"lag"`         // in offsets, at the end
	ArrivalRate    float64 `json:"arrivalRate"` // of the topic
	// Assignor is the one that the broker reports. It is empty if that is unknown, or is not one of Kafka's.
	Assignor assignor.Assignor `json:"assignor,omitempty"`
	// LagIsPartial means that a partition with records has no committed offset. Its lag counts only new records.
	LagIsPartial bool `json:"lagIsPartial,omitempty"`
	// NoOffsets means that no partition has one, as with a console consumer. Such a group has no causes.
	NoOffsets bool `json:"noOffsets,omitempty"`
	// Commits is true if any committed offset moved. A group can commit without members, as Flink does.
	Commits bool `json:"commits"`

	// ConsumerRate is the throughput of one healthy member. It is 0 unless such a member had a backlog.
	ConsumerRate float64 `json:"consumerRate,omitempty"`
	// ConsumerRateAtLeast is the highest rate that any member reached. It is set only without ConsumerRate.
	ConsumerRateAtLeast float64 `json:"consumerRateAtLeast,omitempty"`

	Members []*Member `json:"members"`
	Causes  []Cause   `json:"causes"` // the most urgent first; empty if the group keeps up or is catching up
	// Waiting lists the partitions that did not move while their members were busy with others.
	Waiting []int `json:"waiting,omitempty"`

	// Findings are the doubts about ConsumerRate.
	Findings []finding.Finding `json:"-"`
	// PartitionRate is the most that any partition reached. It is set only if the members seem to have threads.
	PartitionRate float64 `json:"partitionRate,omitempty"`
}

// A Member is the measurement of one consumer.
type Member struct {
	ID          partition.Name `json:"id"`
	Host        partition.Name `json:"host"`
	Partitions  []int          `json:"partitions"`
	Lag         int64          `json:"lag"`
	ArrivalRate float64        `json:"arrivalRate"`
	Rate        float64        `json:"rate"`   // at which it processed records
	Busy        bool           `json:"busy"`   // it was never idle, so Rate is its capacity
	Behind      bool           `json:"behind"` // it still had a backlog at the end
}

// A Kind is one of the reasons for lag.
type Kind string

// The kinds of causes. More partitions or consumers cure neither of the first two.
const (
	StuckPartition  Kind = "stuck-partition"
	SlowMember      Kind = "slow-member"
	HotKey          Kind = "hot-key"
	TooFewConsumers Kind = "too-few-consumers"
)

// A Cause is a reason for lag, with its evidence.
type Cause struct {
	Kind   Kind    `json:"cause"`
	Member *Member `json:"member"` // the one that is affected most

	Partitions []int   `json:"partitions,omitempty"` // that are stuck, or that has the hot key
	Offset     int64   `json:"offset,omitempty"`     // committed on the first stuck partition; -1 for none
	Seconds    float64 `json:"seconds,omitempty"`    // for which that partition has not moved
	Handovers  int     `json:"handovers,omitempty"`  // from one member to another in that time

	PeerRate float64 `json:"peerRate,omitempty"` // what other members than a slow one reach

	Key      partition.Name `json:"key,omitzero"`
	KeyShare float64        `json:"keyShare,omitempty"` // of the member's arriving records, or else of its backlog
}

// Active reports whether the group has members, or commits offsets without them.
func (g *Group) Active() bool { return len(g.Members) > 0 || g.Commits }

// Behind reports whether any member has a backlog.
func (g *Group) Behind() bool {
	for _, m := range g.Members {
		if m.Behind {
			return true
		}
	}
	return false
}

// FallsBehind reports whether a member has a backlog that it does not reduce.
func (m *Member) FallsBehind() bool { return m.Behind && m.ArrivalRate > (1-steady)*m.Rate }
