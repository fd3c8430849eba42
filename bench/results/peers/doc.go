// Package peers compares the keyspread command with DuckDB. It is a separate module, so that keyspread needs neither
// cgo nor DuckDB. Run it with make speed, which needs a C compiler.
//
// BenchmarkSpread/format=FORMAT runs "keyspread spread FILE -p 64" and DuckDB in turns. Each is a new process that may
// use all cores. DuckDB writes the file, which has the columns time, key, tenant and bytes. The flag -rows sets its
// size. It has one distinct 23-byte key for every ten rows, and the keys follow Zipf's law with exponent 1.
//
// The command reports bytes and tenants as well as records, so DuckDB also sums the bytes and keeps a tenant for each
// key. The load of every partition is compared before timing.
//
//	ns/op             wall time of keyspread
//	x-duckdb          wall time of keyspread divided by that of DuckDB; lower is better
//	x-duckdb-count    the same, if DuckDB only counts the records of each key
//	cpu-sec/op        user and system time of keyspread
//	peak-RSS-B        largest resident set size of keyspread
//	duckdb-cpu-sec/op, duckdb-peak-RSS-B   the same for DuckDB
//
// BenchmarkCommands/ARGUMENTS runs a command, a small table and DuckDB in turns. Its ratios are of processor time:
//
//	x-small           divided by that of "keyspread simulate users=5000,top-key=25%"
//	x-duckdb          divided by that of DuckDB, which counts every key of big.csv in every minute
//	x-baseline        divided by that of the same command with the program of the flag -baseline
package peers
