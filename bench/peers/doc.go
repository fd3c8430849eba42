// Package peers measures keyspread beside other programs that can do the same job,
// in one run, on the same files. It is a module of its own, so that keyspread needs
// neither cgo nor DuckDB: `go test ./...` at the top does not see it.
//
//	make peers                                     # from the top folder, 3 runs of each
//	cd bench/peers && go test -bench Read/csv      # needs a C compiler; the first build takes a while
//	cd bench/peers && go test -bench . -rows 10000000
//
// BenchmarkRead/FORMAT/KEYS/PEER counts records by key: keyspread with
// [ingest.Read], DuckDB with SELECT key, sum(count) … GROUP BY key, its whole
// result in memory. Compare rows/s of two peers of one input. A peer's name says how
// many threads it may use: 1, and for keyspread that is GOMAXPROCS=1, so that even
// the garbage collector has no other; or as many as there are processors.
//
//   - csv: header key,count, text keys of 23 bytes without quotes. DuckDB is told
//     the dialect and the types, so that it need not look for them.
//   - parquet: the same rows, written by parquet-go with a dictionary of the keys
//     and Snappy.
//   - parquet-duckdb: the same rows, as DuckDB writes them by default.
//   - repeated: ten times as many rows as possible keys, Zipf with exponent 1.05, as
//     in a trace. distinct: every key once, as in a key list.
//
// Before it times an input, the benchmark compares both results key by key; every
// timed run must come to the same number of keys and records.
package peers
