// Package routers chooses the partitions for a stream of records, as producers do over time. A simulation needs a
// router, because the key alone does not decide the partition of a null key or of a salted key. To place a single key,
// use [partition.Client.Place].
//
// Start with these:
//
//   - [NewMapping] returns the [Builder] of a client's own routing. Packages salting and tenancy wrap that Builder.
//   - [Router] takes the records in a [Batch], and gives each a partition. Its optional interfaces, such as [Splitter],
//     tell a simulation what the router promises.
//   - [Draw] gives a router random numbers that depend only on the seed and the record.
//
// # Layouts and slots
//
// A router can write to several topics, for example to send hot keys to a topic of their own. The list of those topics, with
// their partition counts, is the router's [Layout]. So that one number identifies a partition of any of them, the partitions
// are numbered consecutively across the topics, and such a number is called a slot. With a main topic of 12 partitions and a
// second topic of 2, the slots 0 to 11 are the main topic, and 12 and 13 are the second. With one topic, a slot is a partition.
package routers
