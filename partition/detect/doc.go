// Package detect identifies which clients wrote a topic from observed keys and partitions:
//
//	d := detect.New(nil, nil, []int{12}) // any Kafka client and encoding, 12 partitions
//	for … {
//		err := d.Add(key, isNull, partition)
//	}
//	fmt.Println(d.Verdict().Conclusion)
//
// Each hypothesis (a client, key encoding and partition count) is tested against random placement.
// An accepted one is called a writer, and it explains the key-partition pairs that it predicts.
// The detector recognises up to two writers: two clients, or one client before and after partitions
// were added. Package bench/ingest reads samples from files.
package detect
