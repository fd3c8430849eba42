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
// CSV and JSON are parsed on several cores, and Parquet is decoded on a second core. The rows are counted in input
// order, so results and errors do not depend on the number of cores.
package input
