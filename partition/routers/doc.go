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
// A router can write to several topics. Its [Layout] then numbers their partitions consecutively, and such a number is
// called a slot. With one topic, a slot is a partition.
package routers
