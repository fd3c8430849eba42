// Package detect identifies which clients wrote a topic from observed keys and partitions:
//
//	d := detect.New(nil, nil, []int{12}) // any Kafka client and encoding, 12 partitions
//	for … {
//		err := d.Add(key, isNull, partition)
//	}
//	fmt.Println(d.Verdict().Conclusion)
//
// Each candidate is tested against random placement. The detector also recognises a mix of up to
// three partitioners, added partitions and binary key encodings. Package bench/ingest reads
// samples from files.
package detect
