// Package dedupcmd answers the dedup command. It sizes the store of an idempotent consumer, and simulates that consumer.
//
// [SizeRequest.Run] calculates memory and disk use for [SizeView]. The arithmetic is in size.go, filter_sizes.go and
// mitigations.go. The figures of real stores are in stores.go, unless benchmark.go reads those of the user.
//
// [SimulateRequest.Run] counts duplicated and lost messages for [SimulateView]. It sends the deliveries of traffic.go
// through the real dedup.Guard and the real stores of consumer.go, on a simulated clock.
package dedupcmd
