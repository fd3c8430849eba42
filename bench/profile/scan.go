package profile

// A Scan describes the part of a Kafka topic that a [Source] covers.
type Scan struct {
	Cluster    string  `json:"cluster,omitempty"` // cluster ID; empty if unknown
	Topic      string  `json:"topic"`
	TopicID    string  `json:"topicId,omitempty"` // changes when a topic is recreated; empty if unknown
	Partitions int     `json:"partitions"`        // of the whole topic
	Ranges     []Range `json:"ranges"`            // one per selected partition, ascending; a range can be empty
	Tombstones int64   `json:"tombstones"`        // records with a null value
}

// A Range is the offsets of one partition from Start up to, but not including, End.
type Range struct {
	Partition int   `json:"partition"`
	Start     int64 `json:"start"`
	End       int64 `json:"end"`
}
