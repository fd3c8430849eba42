package cluster

import (
	"cmp"
	"slices"
)

// Traffic is what producers write to a topic. Mean and each window of Peak have one finite value for
// every partition of the assignment. With the zero value, a report only counts leaders and replicas.
type Traffic struct {
	Peak             [][]float64 // rate by time window and partition, for the network
	Mean             []float64   // rate by partition, for disk; without a retention time, any unit will do
	Bytes            bool        // the rates are in bytes/s instead of records/s
	RetentionSeconds float64     // 0 if unknown

	Groups      int     // the consumer groups that read every record; the default is 1
	MeanIsBound bool    // Mean is from a busy period, so the real mean may be lower
	Compacted   bool    // cleanup.policy includes compact
	LiveBytes   float64 // size of the latest record of every key, or 0 if unknown; needs Compacted and Bytes
}

// These follow from the defaults of a Kafka topic. A higher value of either setting takes more disk.
const (
	segmentBytes = 1 << 30 // segment.bytes; the log cleaner never compacts the active segment
	dirtyFactor  = 2       // With min.cleanable.dirty.ratio=0.5, a log doubles before the cleaner compacts it.
)

// disk returns the size of one replica of a partition, and the live data in it. atMost says that the size is a bound.
func (t Traffic) disk(partition int) (size, live float64, atMost bool) {
	written := t.Mean[partition] * t.RetentionSeconds
	if !t.Compacted || !t.Bytes || t.LiveBytes == 0 {
		return written, 0, written > 0 && (t.MeanIsBound || t.Compacted)
	}
	live = t.LiveBytes / float64(len(t.Mean)) // Hashing spreads the keys evenly, however uneven their rates are.
	// The retention time is no bound, because it removes no key unless cleanup.policy also includes delete.
	return dirtyFactor*live + segmentBytes, live, false
}

// A Report gives the load on each broker.
type Report struct {
	Topic           string   `json:"topic,omitempty"`  // the topic's name; empty if unknown
	Partitions      int      `json:"partitions"`       // partition count of the topic
	Assumed         int      `json:"assumed"`          // partitions whose placement is assumed; see Assignment.Grow
	Offline         int      `json:"offline"`          // partitions without a leader, which have no network traffic
	UnderReplicated int      `json:"underReplicated"`  // other partitions with a replica outside the ISR
	Bytes           bool     `json:"bytes"`            // network and disk are in bytes instead of records
	Groups          int      `json:"groups,omitempty"` // the consumer groups in Broker.NetworkOut, if there are several
	LeaderImbalance float64  `json:"leaderImbalance"`  // most leaders on a broker / mean; 0 without leaders
	Brokers         []Broker `json:"brokers"`          // busiest first: by NetworkOut, LeaderShare, then Leaders
	WorstFailure    *Failure `json:"worstFailure"`     // nil with a single broker or without leaders
	// Placements is nil unless Assumed is positive. Brokers and WorstFailure are then for only one possible placement.
	Placements *Placements `json:"placements,omitempty"`
}

// A Broker is the load on one broker. Each network rate is the maximum over the time windows, and
// counts only in-sync replicas.
type Broker struct {
	ID          int     `json:"id"`                    // the broker's node.id
	Leaders     int     `json:"leaders"`               // number of partitions that it leads
	Replicas    int     `json:"replicas"`              // includes the leaders
	LeaderShare float64 `json:"leaderShare,omitempty"` // share of Traffic.Mean in the partitions that it leads
	NetworkIn   float64 `json:"networkIn,omitempty"`   // per second, from producers and leaders
	NetworkOut  float64 `json:"networkOut,omitempty"`  // per second, to followers and the consumer groups
	Disk        float64 `json:"disk,omitempty"`        // retained by all its replicas
	Live        float64 `json:"live,omitempty"`        // the part of Disk that compaction keeps; 0 if unknown
	DiskAtMost  bool    `json:"diskAtMost,omitempty"`  // Disk is a bound, for lack of the mean rate or the live data
}

// A Failure is the state with one broker down. The worst failure takes the most partitions offline.
// Among equals, it has the busiest remaining broker.
type Failure struct {
	Broker  int    `json:"broker"`  // ID of the broker that is down
	Offline int    `json:"offline"` // partitions that lose their last in-sync replica
	Busiest Broker `json:"busiest"` // the remaining broker with the highest load
}

// Load returns the load on each broker, and the worst case with one broker down.
func (a *Assignment) Load(t Traffic) *Report {
	r := &Report{
		Topic: a.Topic, Partitions: len(a.Partitions), Assumed: a.assumed, Offline: a.offline(),
		Bytes: t.Bytes, Brokers: a.brokers(t),
	}
	if t.Groups > 1 {
		r.Groups = t.Groups
	}
	for _, p := range a.Partitions {
		if p.Leader != NoLeader && len(p.ISR) < len(p.Replicas) {
			r.UnderReplicated++
		}
	}
	for _, b := range r.Brokers {
		if b.Leaders > 0 {
			imbalance := float64(b.Leaders) * float64(len(r.Brokers)) / float64(r.Partitions-r.Offline)
			r.LeaderImbalance = max(r.LeaderImbalance, imbalance)
		}
	}
	if len(a.Brokers) > 1 && r.Offline < r.Partitions {
		r.WorstFailure = a.worstFailure(t)
	}
	if a.assumed > 0 {
		r.Placements = a.placements(t)
	}
	return r
}

func (a *Assignment) worstFailure(t Traffic) (worst *Failure) {
	offline := a.offline()
	for _, id := range a.Brokers {
		if !slices.ContainsFunc(a.Partitions, func(p Partition) bool { return slices.Contains(p.ISR, id) }) {
			continue // The broker is unused or already down.
		}
		after := a.Without(id)
		remaining := slices.DeleteFunc(after.brokers(t), func(b Broker) bool { return b.ID == id })
		f := &Failure{Broker: id, Offline: after.offline() - offline, Busiest: remaining[0]}
		if worst == nil || cmp.Or(worst.Offline-f.Offline, busiestFirst(f.Busiest, worst.Busiest)) < 0 {
			worst = f
		}
	}
	return worst
}

func (a *Assignment) offline() (n int) {
	for _, p := range a.Partitions {
		if p.Leader == NoLeader {
			n++
		}
	}
	return n
}

func busiestFirst(a, b Broker) int {
	return cmp.Or(
		cmp.Compare(b.NetworkOut, a.NetworkOut), cmp.Compare(b.LeaderShare, a.LeaderShare), b.Leaders-a.Leaders)
}

// brokers returns the load on each broker, busiest first.
func (a *Assignment) brokers(t Traffic) []Broker {
	led, inSync, held := map[int][]int{}, map[int][]int{}, map[int][]int{} // partitions by broker ID
	for i, p := range a.Partitions {
		for _, id := range p.Replicas {
			held[id] = append(held[id], i)
		}
		if p.Leader != NoLeader {
			led[p.Leader] = append(led[p.Leader], i)
			for _, id := range p.ISR {
				inSync[id] = append(inSync[id], i)
			}
		}
	}
	total := 0.0
	for _, rate := range t.Mean {
		total += rate
	}
	var brokers []Broker
	for _, id := range a.Brokers {
		b := Broker{ID: id, Leaders: len(led[id]), Replicas: len(held[id])}
		if total > 0 {
			b.LeaderShare = sum(t.Mean, led[id]) / total
			for _, i := range held[id] {
				size, live, atMost := t.disk(i)
				b.Disk += size
				b.Live += live
				b.DiskAtMost = b.DiskAtMost || atMost
			}
		}
		for _, rates := range t.Peak {
			out := 0.0
			for _, i := range led[id] {
				// The leader sends one copy to each follower and one to each consumer group.
				out += rates[i] * float64(len(a.Partitions[i].ISR)-1+max(1, t.Groups))
			}
			b.NetworkIn = max(b.NetworkIn, sum(rates, inSync[id]))
			b.NetworkOut = max(b.NetworkOut, out)
		}
		brokers = append(brokers, b)
	}
	slices.SortStableFunc(brokers, busiestFirst)
	return brokers
}

func sum(rates []float64, partitions []int) (total float64) {
	for _, i := range partitions {
		total += rates[i]
	}
	return total
}
