// Package traffic describes keys and their rates over time, synthetic or recorded.
//
// Start with [Traffic]. [FromRecords] builds one from your own keys and times, and a [KeySpace] draws record counts
// per key without generating the records. Simulations and plans take the Traffic itself, and [Traffic.Expected] lets
// a plan see hot keys and bursts. [Traffic.Open] returns its
// records as a [Stream]:
//
//	stream, err := traffic.Traffic{
//		Duration: 10 * time.Minute, Rate: 50_000,
//		Users: traffic.Population{Count: 1_000_000, Distribution: traffic.Zipf{S: 1.05}},
//	}.Open(42)
//	...
//	var batch partition.Batch
//	for stream.Next(&batch) { ... }
//
// Base traffic means all records except the extra ones that a [HotKey] or [Trends] add.
//
// The samplers are implemented here because results must depend only on the seed, and not on
// library versions, batch sizes or the number of CPUs.
package traffic
