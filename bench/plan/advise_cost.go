package plan

import "math"

// A Cost is what partitions take whether records come or not. It is modelled, from
// constants that Kafka's documentation and two published rules of thumb give; see the
// constants.
type Cost struct {
	Replicas          int     `json:"replicas"`                    // of all partitions
	ReplicasPerBroker float64 `json:"replicasPerBroker,omitempty"` // 0 if brokers are unknown
	IndexBytes        float64 `json:"indexBytes"`                  // of the indexes of active segments, on all brokers
	OpenFiles         int     `json:"openFiles"`                   // at least, on all brokers
	FailoverSeconds   float64 `json:"failoverSeconds"`             // that these partitions add where a controller fails over
}

const (
	// Each active segment has an index of offsets and one of times, of up to 10 MB each:
	// segment.index.bytes in https://kafka.apache.org/documentation/#topicconfigs. So 100
	// partitions have 2 GB, as https://conduktor.io/blog/stop-over-partitioning-kafka says.
	indexBytes = 2 * 10e6
	// The log and the two indexes.
	openFiles = 3
	// 1,000 partitions take 2 s, 10,000 take 20 s, 100,000 take 3 min: the same article.
	failoverSeconds = 0.002
	// On one broker, of all topics: the advice that KIP-578 quotes, in
	// https://cwiki.apache.org/confluence/spaces/KAFKA/pages/148641509/KIP-578+Add+configuration+to+limit+number+of+partitions
	maxReplicasPerBroker = 4000
)

// cost returns the cost of n partitions.
func (d *Demand) cost(n int) Cost {
	replicas := n * max(1, d.Replication)
	c := Cost{Replicas: replicas, IndexBytes: indexBytes * float64(replicas), OpenFiles: openFiles * replicas, FailoverSeconds: failoverSeconds * float64(n)}
	if d.Brokers > 0 {
		c.ReplicasPerBroker = float64(replicas) / float64(d.Brokers)
	}
	return c
}

// A Broker is what the design rate means for each broker, if replicas are even. A
// figure that cannot be told is null.
type Broker struct {
	WriteBytesPerSecond *float64 `json:"writeBytesPerSecond"` // from producers and other brokers
	DiskBytes           *float64 `json:"diskBytes"`           // that retained records take
}

// broker returns what each broker carries, nil if their number is unknown.
func (d *Demand) broker() *Broker {
	if d.Brokers == 0 {
		return nil
	}
	b := new(Broker)
	rate := d.byteRate() * float64(max(1, d.Replication)) / float64(d.Brokers)
	if math.IsNaN(rate) {
		return b
	}
	b.WriteBytesPerSecond = &rate
	if d.RetentionSeconds > 0 {
		disk := rate * d.RetentionSeconds
		b.DiskBytes = &disk
	}
	return b
}
