// Package workload answers what is fed into everything else: which keys there
// are, how many records and bytes each has, and whose they are.
//
// Call [Open] for a file or standard input, then [Read] to turn it into a table
// of distinct keys with exact counts:
//
//	in, err := ingest.Open("orders.csv.gz", os.Stdin)
//	...
//	defer in.Close()
//	keys, summary, err := ingest.Read(in, "orders.csv.gz", ingest.Options{})
//
// The format is detected, or named in the options: bare keys (one a line), CSV and
// TSV with or without a header, JSON objects, Parquet, and what uniq -c, kcat, rpk
// and kafka-console-consumer print; see [Format]. [Samples] hands out which key was
// read from which partition, where an input says so. [ReadLoads] reads what tools
// and exporters say of partitions without keys, and [ReadEither] whichever of the
// two an input has. Whoever has keys from elsewhere counts them with a [Counter];
// whoever wants bare keys one by one, in order and uncounted, ranges over [Lines].
//
// A [Profile] is what a source is reduced to, in a file that Read takes for the
// source: [ReadProfile] makes one, a [Merger] one of several, [Profile.Redact] one
// without the texts of keys.
//
// [Traffic] says what comes over time: whose records, when, of what key and size,
// synthetic, by the shares of a table, or replayed from a [Trace]. Its Open makes a
// [Stream] of them:
//
//	stream, err := workload.Traffic{
//		Duration: 10 * time.Minute, Rate: 50_000,
//		Users: workload.Population{Count: 1_000_000, Law: workload.Zipf{S: 1.05}},
//	}.Open(42)
//	...
//	var batch partition.Batch
//	for stream.Next(&batch) {
//		...
//	}
//
// Left out: where a key lands, see the package partition.
package workload
