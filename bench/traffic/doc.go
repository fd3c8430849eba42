// Package traffic generates synthetic keys and traffic, and replays recorded traffic.
//
// A [KeySpace] draws record counts per key without generating the records. [Traffic] describes
// records over time, and [Traffic.Open] returns them as a [Stream]:
//
//	stream, err := traffic.Traffic{
//		Duration: 10 * time.Minute, Rate: 50_000,
//		Users: traffic.Population{Count: 1_000_000, Distribution: traffic.Zipf{S: 1.05}},
//	}.Open(42)
//	...
//	var batch partition.Batch
//	for stream.Next(&batch) { ... }
//
// Base traffic means all records except the extra ones that a [HotKey] adds.
//
// The samplers are implemented here because results must depend only on the seed, and not on
// library versions, batch sizes or the number of CPUs. Package ingest reads key tables and traces
// from files.
package traffic
