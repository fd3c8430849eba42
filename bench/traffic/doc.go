// Package traffic describes keys and their rates over time, synthetic or recorded.
//
// Start with these:
//
//   - [Traffic] is what simulations and plans take. For synthetic traffic, fill in its Users, Rate and Duration.
//   - [FromRecords] builds a Traffic from your own keys and times.
//   - [NewCounter] collects counts by key, which become Traffic.Keys.
//   - [ParseKeySpace] reads a description such as "keys=5M,top-key=0.3%".
//
// If you need the records themselves, [Traffic.Open] returns them as a [Stream]:
//
//	stream, err := traffic.Traffic{
//		Duration: 10 * time.Minute, Rate: 50_000,
//		Users: traffic.Population{Count: 1_000_000, Distribution: traffic.Zipf{S: 1.05}},
//	}.Open(42)
//	...
//	var batch routers.Batch
//	for stream.Next(&batch) { ... }
//
// Base traffic means all records except the extra ones that a [HotKey] or [Trends] add.
//
// The samplers are implemented here because results must depend only on the seed, and not on
// library versions, batch sizes or the number of CPUs.
//
// # How the files fit together
//
//   - Describing traffic: traffic.go has the type and its checks, and parse.go reads a [KeySpace] from text.
//     distribution.go and shares.go give each key and tenant its weight.
//   - Generating records, for simulations: stream.go combines the users (users.go), keys (keys.go), times
//     (arrivals.go or replay.go), sizes (sizes.go) and hot keys (hotkeys.go), and component.go merges the records.
//     rates.go gives their expected rates. fields.go and derived.go apply a key template, and relation.go says whose
//     order a record belongs to.
//   - Drawing counts without records, for calculations: keyspace.go and expected.go.
//   - Recording real traffic: counter.go counts keys, find.go looks them up on several cores, and sampling.go bounds
//     the memory. trace.go, timeline.go and bucketkeys.go keep the times. observed.go checks whether a client explains
//     the partitions that the records were read from.
//   - Samplers: alias.go and buckets.go pick keys, binomial.go and multinomial.go draw counts, and random.go draws the
//     gaps between records.
package traffic
