// Package limits holds the command's limits on size, nesting and the amount of work. The table of the guide "limits" is
// generated from them.
//
// Each limit is far above what users bring, and turns a wrong file or a mistyped number into an error before it takes hours or
// all memory. A higher value would let such a mistake cost that much more.
package limits

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/units"
)

// These are sizes, in bytes.
const (
	// Document is for a file that is parsed whole, such as a scenario. The manifests of 30,000 Strimzi topics fit.
	Document = 16 << 20
	// Report is for what a program writes about a whole project: a Terraform plan, a saved result, or the output of go test -bench.
	Report = 128 << 20
	// Line is for a line or a record, and so for a key. It is 16 times the batch that a broker accepts by default.
	Line = 16 << 20
	// Spool is for a pipe or a compressed Parquet file that is copied to a temporary file.
	Spool = 16 << 30
	// ParquetFooter and ParquetPage are held in memory. Typical pages have 1 MiB.
	ParquetFooter, ParquetPage = 256 << 20, 128 << 20
)

// These limit the shape of a file.
const (
	// Columns is well above the 1,600 that PostgreSQL allows.
	Columns = 4096
	// RecordLines is for quoted fields with line feeds, and stops a quote that was never closed.
	RecordLines = 100_000
	// TitleLines is for the lines above a table. Each costs a parse of the following lines in an input without a header.
	TitleLines = 30
	// Depth limits the nesting of YAML, because the parser's memory is quadratic in it.
	Depth = 100
	// Fields limits an indented YAML mapping, because the parser's time is quadratic in it.
	Fields = 10_000
	// Words limits the words and punctuation marks of a YAML file. The parser takes about 400 bytes for each.
	Words = 1_500_000
)

// These limit single values.
const (
	Partitions          = 1_000_000 // about five times the size of a large cluster
	SimulatedPartitions = 10_000    // The time of a run grows with them.
	GroupPartitions     = 100_000   // of all topics that a group is assigned; more would take minutes
	Consumers           = 10_000
	Threads             = 10_000
	Brokers             = 1000
	DescribedKeys       = 100_000_000 // Generating them takes a few seconds.
	// Duration is for the workload of a scenario. A slow one would stay below SimulatedRecords, although it is as surely a mistake.
	Duration = 10 * units.Year
)

// These limit the work of one command. At most of them, it takes minutes.
const (
	ListLength       = 10_000  // numbers in a list or a range, such as -p 1..100
	Combinations     = 200_000 // of clients and partition counts, whose results all stay in memory
	Results          = 1000    // rows of a sweep, and partition counts of a simulation
	Runs             = 1000
	SimulatedRecords = 10_000_000_000 // in all runs together, or generated
	MeasuredRecords  = 50_000_000     // A measurement on a broker keeps 28 bytes for each.

	// Placements is the number of keys, times the partition counts, times the clients. Each takes about 10 ns.
	Placements = 5_000_000_000
	// Moves is like Placements for changes whose moves are listed, which takes about 150 ns for each key.
	Moves = 500_000_000
	// Loads is the sum of the partition counts, times the clients.
	Loads = 100_000_000
	// GeneratedLoads is like Loads for generated keys, which are placed in up to 1,001 key sets.
	GeneratedLoads = 10_000_000
	// Assigned is the number of partitions and consumers in all assignments together. They all stay in memory.
	Assigned = 3_000_000

	DedupMessages = 10_000_000  // in one run, which keeps the durable tier below about 2 GB
	DedupRuns     = 64          // Each gets a row.
	DedupWork     = 100_000_000 // messages in all runs together
)

// Guide ends the statement of a limit in an error.
const Guide = "(see keyspread guide limits)"

// Over words an amount that exceeds a limit, as in "12,000 results, and the limit is 1,000". The caller adds the fix.
func Over(amount float64, unit string, limit int64) string {
	const largest = 1e18 // fits an int64
	return fmt.Sprintf("%s %s, and the limit is %s %s", units.FormatCount(int64(min(amount, largest))), unit, units.FormatCount(limit), Guide)
}
