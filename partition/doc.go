// Package partition computes which partition a Kafka key lands on, and which keys move when that changes.
//
// Kafka's Java client sends a key to the partition (murmur2(key) & 0x7fffffff) % partitions. Other client libraries
// disagree, so this package implements each library's partitioner as a [Client]. It needs no cluster:
//
//	java, err := partition.Lookup("java") // or "librdkafka", "sarama", "franz-go", …
//	…
//	p, ok := java.Place([]byte("user-1042"), 12).Partition() // 4, true
//
// Start with these:
//
//   - [Lookup] returns the client of a library, and [FromFunc] makes a client from a partitioner of your own.
//   - [Client.Place] returns the partition of one key.
//   - [Topic] holds a client, a key encoding and a partition count, as the other packages take them.
//   - [Change.Expected] predicts the share of the keys that move when one of those three changes.
//
// A nil key is Kafka's null key, which clients treat differently from an empty key. Most clients give the null key no
// fixed partition, and [Placement.Rule] then says how they spread its records. [Jump] provides consistent hashing.
//
// The string 8831 and the long 8831 land on different partitions. A [KeyEncoding] serialises a key as the producer does:
//
//	key, err := partition.Int64.AppendKey(nil, "8831")
//	…
//	placement := java.ForEncoding(partition.Int64).Place(key, 12)
//
// To place millions of keys at once, use package keytable. To place a stream of records over time, use package routers.
package partition
