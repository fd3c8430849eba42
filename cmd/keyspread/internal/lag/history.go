package lag

import (
	"time"

	"github.com/keyspread/keyspread/partition/assignor"
)

// A History is all that is known about one consumer group, whatever the source. A live group gives several samples
// per second, and saved tables give one or two. The methods need at least one sample.
type History struct {
	Name string
	// Partitions lists, sorted, the partitions of every topic that the group reads or has offsets for. All other
	// fields refer to a partition by its index in this list.
	Partitions []TopicPartition
	Samples    []Sample // in the order of time

	// Period is the shortest time to watch a live group.
	Period time.Duration
	// Saved means that the samples are saved tables, between which any number of commits can have happened.
	// Their times are zero, unless the user has stated the interval.
	Saved bool
	// NoMembers means that the source does not name members, as with most metrics. The group may well have some.
	NoMembers bool
	// NoOffsets means that the source has only the lag. The samples then have 0 in Committed, and the lag in End.
	NoOffsets bool

	// Assignor is the one that the broker reports. It is empty if that is unknown, or is not one of Kafka's.
	Assignor assignor.Assignor
	// Streams means that the group is a Kafka Streams application.
	Streams bool

	// Ages has, by partition, the age of the oldest record that was waiting at the last sample. It is nil if the
	// source has no timestamps, and 0 for a partition without lag or with an unknown age.
	Ages []time.Duration
	// Recent has the newest records of the partitions in [History.WorthReading]. It needs the Read ACL.
	Recent map[int]Records
	// Transactions has the oldest open transaction of the partitions in [History.Held]. It needs the Read ACL.
	Transactions map[int]Transaction
}

// A TopicPartition is one partition of a topic.
type TopicPartition struct {
	Topic     string `json:"topic"`
	Partition int    `json:"partition"`
}

// A Sample is the state of a group at one moment. The offsets are by partition.
type Sample struct {
	Time        time.Time
	Rebalancing bool         // the broker says so
	Members     []Assignment // sorted by ID
	Committed   []int64      // -1 without a committed offset
	End         []int64      // the high watermark
	Stable      []int64      // the last stable offset, at which a read_committed consumer waits; nil if unknown

	interrupted bool
}

// An Assignment is what one member reads.
type Assignment struct {
	ID, Host   string
	Partitions []int    // ascending; empty for an idle member
	Topics     []string // that the member subscribes to; nil if unknown

	// CommitsAhead means that a commit can include the poll that the member is still processing. Java consumers do
	// that with group.protocol=consumer and automatic commits.
	CommitsAhead bool
	OtherTopics  bool
}

// Records describes the newest records of a partition, as a read_committed consumer sees them.
type Records struct {
	Offsets  int64   // that were read
	Count    int64   // of records in those offsets; markers, aborted transactions and compaction lower it
	Bytes    float64 // mean size of a record
	Key      []byte  // the most frequent key; nil if no record has one
	KeyCount int64
}

// A Transaction is an open transaction.
type Transaction struct {
	ID         string `json:"transactionalId,omitempty"` // empty without the Describe ACL on that ID
	ProducerID int64  `json:"producerId"`
	Offset     int64  `json:"offset"` // of its first record in the partition
}

// WorthReading returns the partitions whose newest records could explain the lag. There are at most 8.
func (h *History) WorthReading() (partitions []int) {
	for _, b := range h.Backlogs() {
		partitions = append(partitions, b.Partition)
	}
	return partitions
}

// Held returns the partitions that had an open transaction at the same offset in the last two samples.
func (h *History) Held() (partitions []int) {
	last, before := h.last(), h.Samples[max(0, len(h.Samples)-2)]
	for p := range last.Stable {
		if last.Stable[p] < last.End[p] && last.Stable[p] == before.Stable[p] {
			partitions = append(partitions, p)
		}
	}
	return partitions
}
