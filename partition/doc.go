// Package partition computes which partition a Kafka key lands on.
//
// Producers choose the partition, and client libraries disagree. This package implements each
// library's partitioner as a [Client], so they can be compared without a cluster:
//
//	java, _ := partition.Lookup("java")
//	p := java.Place([]byte("user-1042"), 12) // partition 4
//	if !p.Decided() {
//		fmt.Println(p.Rule()) // sticky, random, round robin, refused
//	}
//
// Start with these:
//
//   - [Lookup] returns the client of a library, and [FromFunc] makes one from a partitioner of your own.
//   - [Client.Place] returns the partition of one key.
//   - [Topic] holds a client, a key encoding and a partition count, as the other packages take them.
//   - [Change.Expected] predicts the share of the keys that move when one of those three changes.
//
// A nil key is Kafka's null key, which clients treat differently from an empty key. A
// [KeyEncoding] serializes keys that are not strings.
//
// To place many keys, use package keytable. [Jump] provides consistent hashing.
package partition
