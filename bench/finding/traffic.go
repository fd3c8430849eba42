package finding

// These codes say that a topic does not explain the partitions that recorded traffic was read from. All set Count and
// Total to the records that differ and all records, and Value to the measured imbalance.
const (
	// Unexplained means that no known client does better. Subject is the topic's client.
	Unexplained Code = "unexplained-partitions"
	// WrongClient means that client Other wrote the records, and not the topic's client Subject.
	WrongClient Code = "wrong-client"
	// WrongEncoding means that the keys were serialised as Other, and not in the topic's key encoding Subject.
	WrongEncoding Code = "wrong-key-encoding"
	// UnevenNullKeys means that records without a key pile up on Partition.
	UnevenNullKeys Code = "uneven-null-keys"
)
