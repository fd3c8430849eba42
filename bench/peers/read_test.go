package peers

import (
	"bufio"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	duckdb "github.com/duckdb/duckdb-go-bindings"
	"github.com/parquet-go/parquet-go"

	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/partition"
)

var rows = flag.Int("rows", 1_000_000, "rows of each input of BenchmarkRead")

type record struct {
	Key   string `parquet:"key,dict"`
	Count int64  `parquet:"count"`
}

// records returns rows with distinct or Zipf-distributed keys.
func records(repeated bool) []record {
	random := rand.New(rand.NewPCG(1, 2))
	zipf := rand.NewZipf(random, 1.05, 1, uint64(*rows/10))
	list := make([]record, *rows)
	for i := range list {
		key := uint64(i)
		if repeated {
			key = zipf.Uint64()
		}
		list[i] = record{Key: fmt.Sprintf("user-%018d", key*7919), Count: 1 + random.Int64N(100_000)}
	}
	return list
}

func writeCSV(tb testing.TB, path string, list []record) {
	file, err := os.Create(path)
	if err != nil {
		tb.Fatal(err)
	}
	defer file.Close()
	w := bufio.NewWriter(file)
	fmt.Fprintln(w, "key,count")
	for _, r := range list {
		fmt.Fprintf(w, "%s,%d\n", r.Key, r.Count)
	}
	if err := w.Flush(); err != nil {
		tb.Fatal(err)
	}
}

func writeParquet(tb testing.TB, path string, list []record) {
	if err := parquet.WriteFile(path, list, parquet.Compression(&parquet.Snappy)); err != nil {
		tb.Fatal(err)
	}
}

// rewrite converts a CSV file to Parquet with DuckDB.
func rewrite(tb testing.TB, db *database, from, to string) {
	db.run(tb, fmt.Sprintf("COPY (SELECT * FROM read_csv(%s, header = true, columns = {'key': 'VARCHAR', 'count': 'BIGINT'})) TO %s (FORMAT parquet)", literal(from), literal(to)))
}

// readKeys counts the records of a file with keyspread.
func readKeys(tb testing.TB, path string) *partition.KeyTable {
	in, err := ingest.Open(path, nil)
	if err != nil {
		tb.Fatal(err)
	}
	defer in.Close()
	table, _, err := ingest.Read(in, path, ingest.Options{})
	if err != nil {
		tb.Fatal(err)
	}
	return table
}

// A total is the expected result of every run.
type total struct {
	keys    int
	records int64
}

// verify compares both results with the input rows, key by key.
func verify(tb testing.TB, db *database, path string, list []record) total {
	want := map[string]int64{}
	all := total{}
	for _, r := range list {
		want[r.Key] += r.Count
		all.records += r.Count
	}
	all.keys = len(want)

	table := readKeys(tb, path)
	if table.Len() != all.keys {
		tb.Fatalf("%s: keyspread found %d keys, want %d", path, table.Len(), all.keys)
	}
	for i := range table.Len() {
		if n, ok := want[string(table.Key(i))]; !ok || n != table.Records(i) {
			tb.Fatalf("%s: keyspread counted %d records of key %q, want %d", path, table.Records(i), table.Key(i), n)
		}
	}
	result := db.query(tb, countStatement(path))
	defer duckdb.DestroyResult(result)
	found := 0
	counts(tb, result, func(key string, records int64) {
		found++
		if n, ok := want[key]; !ok || n != records {
			tb.Fatalf("%s: DuckDB counted %d records of key %q, want %d", path, records, key, n)
		}
	})
	if found != all.keys {
		tb.Fatalf("%s: DuckDB found %d keys, want %d", path, found, all.keys)
	}
	return all
}

type input struct {
	path string
	db   *database
	want total
}

// inputs calls f with every combination of format and keys, as a sub-benchmark.
func inputs(b *testing.B, f func(b *testing.B, in *input)) {
	for _, format := range []string{"csv", "parquet", "parquet-duckdb"} {
		for _, keys := range []string{"repeated", "distinct"} {
			b.Run(format+"/"+keys, func(b *testing.B) { f(b, newInput(b, format, keys == "repeated")) })
		}
	}
}

func newInput(b *testing.B, format string, repeated bool) *input {
	dir := b.TempDir()
	text, columnar := filepath.Join(dir, "keys.csv"), filepath.Join(dir, "keys.parquet")
	in := &input{path: columnar, db: openDatabase(b, 1)}
	list := records(repeated)
	switch format {
	case "csv":
		in.path = text
		writeCSV(b, text, list)
	case "parquet":
		writeParquet(b, columnar, list)
	case "parquet-duckdb":
		writeCSV(b, text, list)
		rewrite(b, in.db, text, columnar)
	}
	in.want = verify(b, in.db, in.path, list)
	return in
}

// A timing is the duration of one run.
type timing struct{ wall, cpu time.Duration }

func measure(run func()) timing {
	wall, cpu := time.Now(), cpuTime()
	run()
	return timing{cpu: cpuTime() - cpu, wall: time.Since(wall)}
}

// keyspread runs keyspread once, its threads limited by GOMAXPROCS.
func (in *input) keyspread(b *testing.B) timing {
	var table *partition.KeyTable
	s := measure(func() { table = readKeys(b, in.path) })
	records, _ := table.Total()
	in.check(b, total{table.Len(), records})
	return s
}

// duckDB runs DuckDB once. Reading its result back is not part of the time.
func (in *input) duckDB(b *testing.B) timing {
	var result *duckdb.Result
	statement := countStatement(in.path)
	s := measure(func() { result = in.db.query(b, statement) })
	in.check(b, sumResult(b, result))
	return s.plus(measure(func() { duckdb.DestroyResult(result) }))
}

func (s timing) plus(more timing) timing { return timing{s.wall + more.wall, s.cpu + more.cpu} }

func (in *input) check(b *testing.B, got total) {
	if got != in.want {
		b.Fatalf("%d keys and %d records, want %d and %d", got.keys, got.records, in.want.keys, in.want.records)
	}
}

// limit sets how many threads the peers may use until the benchmark ends.
func (in *input) limit(b *testing.B, threads int) {
	before := runtime.GOMAXPROCS(threads)
	b.Cleanup(func() { runtime.GOMAXPROCS(before) })
	in.db.run(b, fmt.Sprintf("SET threads = %d", threads))
	runtime.GC()
}

func threadCounts() []int { return slices.Compact([]int{1, runtime.NumCPU()}) }

// BenchmarkRead reports the rows per second of each peer, and its processor time.
func BenchmarkRead(b *testing.B) {
	inputs(b, func(b *testing.B, in *input) {
		for _, threads := range threadCounts() {
			for _, peer := range []struct {
				name string
				run  func(*testing.B) timing
			}{{"keyspread", in.keyspread}, {"duckdb", in.duckDB}} {
				b.Run(fmt.Sprintf("%s-%dthread", peer.name, threads), func(b *testing.B) {
					in.limit(b, threads)
					sum := timing{}
					for b.Loop() {
						sum = sum.plus(peer.run(b))
					}
					b.ReportMetric(0, "ns/op") // Suppress the default metric, which includes verification.
					b.ReportMetric(float64(*rows)*float64(b.N)/sum.wall.Seconds()/1e6, "Mrows/s")
					b.ReportMetric(sum.cpu.Seconds()*1e3/float64(b.N), "cpu-ms/op")
				})
			}
		}
	})
}

// BenchmarkReadRatio reports the median of DuckDB's time divided by keyspread's. The runs
// alternate, so background load affects both equally.
func BenchmarkReadRatio(b *testing.B) {
	inputs(b, func(b *testing.B, in *input) {
		for _, threads := range threadCounts() {
			b.Run(fmt.Sprintf("%dthread", threads), func(b *testing.B) {
				in.limit(b, threads)
				var ownCPU, otherCPU, wall, cpu []float64
				for b.Loop() {
					own, other := in.keyspread(b), in.duckDB(b)
					wall = append(wall, other.wall.Seconds()/own.wall.Seconds())
					cpu = append(cpu, other.cpu.Seconds()/own.cpu.Seconds())
					ownCPU, otherCPU = append(ownCPU, own.cpu.Seconds()*1e3), append(otherCPU, other.cpu.Seconds()*1e3)
				}
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(median(wall), "wall-ratio")
				b.ReportMetric(median(ownCPU), "keyspread-cpu-ms")
				b.ReportMetric(median(otherCPU), "duckdb-cpu-ms")
				if cpuTime() > 0 {
					b.ReportMetric(median(cpu), "cpu-ratio")
				}
			})
		}
	})
}

func median(values []float64) float64 {
	slices.Sort(values)
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}
