// Package detect identifies which clients wrote a topic from observed keys and partitions:
//
//	d := detect.New(nil, nil, []int{12}) // any Kafka client and encoding, 12 partitions
//	for … {
//		err := d.Add(key, isNull, partition)
//	}
//	if found := d.Verdict(); found.Outcome == detect.OneWriter {
//		fmt.Println(found.Writers[0].Clients)
//	}
//
// Each hypothesis (a client, key encoding and partition count) is tested against random placement.
// An accepted one is called a writer, and it explains the key-partition pairs that it predicts.
// The detector recognises up to two writers: two clients, or one client before and after partitions
// were added.
package detect
