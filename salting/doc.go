// Package salting provides routing strategies for hot keys:
//
//   - [Salted] spreads a hot key over several keys, such as user-8831#0 to #7.
//   - [Isolated] leaves each hot key alone on its partition, and [SeparateTopic] moves hot keys to another topic.
//   - [Table] pins or salts the largest keys on given partitions.
//   - [Overflow] diverts records from an overloaded partition, and may reorder any of its keys.
//   - [TwoChoices] sends each record to the less loaded of two partitions.
//   - [Heads] extends TwoChoices with more partitions for frequent keys.
//
// Each strategy is a struct of parameters with a method that returns a [routers.Builder]. Salted
// and SeparateTopic wrap another Builder and can be nested. They take known hot keys from a
// [hotkeys.Source] or detect them with a [hotkeys.Online].
//
//	hot, err := hotkeys.AboveRate(rates, 500)
//	build := salting.Salted{Hot: hot, Salts: 8}.Builder(routers.NewMapping(java, unkeyed))
//	router, err := build(keys, 12)
//
// Applications that salt keys themselves can use a [Codec]. Salting a key gives up its ordering
// guarantee.
package salting
