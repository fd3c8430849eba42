// Package peers benchmarks keyspread's readers against DuckDB. It is a separate module, so that keyspread needs
// neither cgo nor DuckDB. Run it with make peers, which needs a C compiler.
//
// BenchmarkRead/FORMAT/KEYS/PEER sums counts by key, with ingest.Read or with GROUP BY. The flag -rows sets the
// input size. Results are compared key by key before timing.
//
//	csv             key,count with unquoted 23-byte keys; DuckDB is given the dialect and types
//	parquet         written by parquet-go with a dictionary and Snappy
//	parquet-duckdb  written by DuckDB with its defaults
//	repeated        Zipf keys with exponent 1.05, ten rows per possible key
//	distinct        every key occurs once
package peers
