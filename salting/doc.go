// Package salting spreads a hot key over several partitions, or gives that key a partition of its own.
//
// A producer salts a string key by appending a number, and its usual partitioner does the rest. With franz-go:
//
//	var codec salting.Codec
//	record := &kgo.Record{Topic: "orders", Key: codec.AppendPlain(nil, []byte(user))}
//	if user == "user-1042" {
//		record.Key = codec.Append(nil, []byte(user), rand.IntN(8)) // user-1042#0 to user-1042#7
//	}
//
// The records of a salted key are no longer in order. Start with these:
//
//   - [Codec] appends a salt in the producer, and removes the salt in the consumer.
//   - [ChooseSalts] finds salts that land on given partitions. The salts 0 to 7 can collide, and on average reach only 6 of
//     12 partitions.
//
// To isolate or pin keys in a producer, or to salt keys without changing them, use package partition/deploy. To compare
// these remedies for your traffic, use package bench.
//
// # Routers
//
// Those two packages are built on the routers of this package:
//
//   - [Salted] spreads a hot key over several keys, such as user-8831#0 to #7.
//   - [Isolated] leaves each hot key alone on its partition, and [SeparateTopic] moves hot keys to another topic.
//   - [Table] pins or salts the largest keys on given partitions.
//   - [Overflow] diverts records from an overloaded partition, and may reorder any of its keys.
//   - [TwoChoices] sends each record to the less loaded of two partitions.
//   - [Heads] extends TwoChoices with more partitions for frequent keys.
//
// Each is a struct of parameters with a method that returns a [routers.Builder]. Salted and SeparateTopic wrap another
// Builder, and can be nested. They take known hot keys from a [hotkeys.Source], or detect hot keys with a
// [hotkeys.Online].
package salting
