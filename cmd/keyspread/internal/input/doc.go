// Package input reads keys, traces and partition loads from files and from the output of Kafka tools.
//
// Call [Open] to open and decompress an input, and [Load] to read it as traffic:
//
//	in, err := input.Open("orders.csv.gz", os.Stdin)
//	...
//	defer in.Close()
//	input, err := input.Load(in, "orders.csv.gz", input.Options{})
//
// [Samples] and [Lines] stream records without counting them.
//
// The [Format] is detected unless [Options] sets it. Ambiguous input is an error that suggests a flag, because a
// wrong guess would hide hot keys. Libraries parse CSV, JSON, Parquet and Prometheus text. The sizes that a Parquet
// file declares are checked first, because its library allocates them without a limit.
//
// A file is read in batches. All cores parse them, encode their keys and look these up in the one table of counts. One
// goroutine then adds the batches in input order, which is cheap. Results and errors therefore do not depend on the
// number of cores. That goroutine also splits the line formats, because a line can depend on earlier ones.
package input
