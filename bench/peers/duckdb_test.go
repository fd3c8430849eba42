package peers

import (
	"fmt"
	"strings"
	"testing"
	"unsafe"

	duckdb "github.com/duckdb/duckdb-go-bindings"
)

// A database is an in-memory DuckDB. It uses the C bindings to avoid the per-row overhead of
// database/sql.
type database struct {
	db   duckdb.Database
	conn duckdb.Connection
}

func openDatabase(tb testing.TB, threads int) *database {
	d := &database{}
	var message string
	if duckdb.OpenExt(":memory:", &d.db, duckdb.Config{}, &message) != duckdb.StateSuccess {
		tb.Fatal("opening DuckDB: ", message)
	}
	tb.Cleanup(func() { duckdb.Close(&d.db) })
	if duckdb.Connect(d.db, &d.conn) != duckdb.StateSuccess {
		tb.Fatal("connecting to DuckDB failed")
	}
	tb.Cleanup(func() { duckdb.Disconnect(&d.conn) })
	d.run(tb, fmt.Sprintf("SET threads = %d", threads))
	d.run(tb, "SET preserve_insertion_order = false") // Order is not needed and would slow DuckDB down.
	return d
}

// query returns a materialised result, which the caller must destroy.
func (d *database) query(tb testing.TB, statement string) *duckdb.Result {
	r := &duckdb.Result{}
	if duckdb.Query(d.conn, statement, r) != duckdb.StateSuccess {
		defer duckdb.DestroyResult(r)
		tb.Fatalf("%s: %s", statement, duckdb.ResultError(r))
	}
	return r
}

func (d *database) run(tb testing.TB, statement string) {
	duckdb.DestroyResult(d.query(tb, statement))
}

// countStatement returns SQL that sums the counts in a file by key.
func countStatement(path string) string {
	source := fmt.Sprintf("read_parquet(%s)", literal(path))
	if strings.HasSuffix(path, ".csv") {
		source = fmt.Sprintf(`read_csv(%s, auto_detect = false, header = true, delim = ',', quote = '"', escape = '"', columns = {'key': 'VARCHAR', 'count': 'BIGINT'})`, literal(path))
	}
	return fmt.Sprintf("SELECT key, sum(count) FROM %s GROUP BY key", source)
}

// literal quotes an SQL string.
func literal(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// counts yields the rows that countStatement produces.
func counts(tb testing.TB, r *duckdb.Result, yield func(key string, records int64)) {
	chunks(tb, r, func(keys []duckdb.StringT, sums []duckdb.HugeInt) {
		for i := range keys {
			yield(duckdb.StringTData(&keys[i]), toInt64(tb, &sums[i]))
		}
	})
}

func sumResult(tb testing.TB, r *duckdb.Result) (all total) {
	chunks(tb, r, func(keys []duckdb.StringT, sums []duckdb.HugeInt) {
		all.keys += len(keys)
		for i := range sums {
			all.records += toInt64(tb, &sums[i])
		}
	})
	return all
}

func chunks(tb testing.TB, r *duckdb.Result, yield func(keys []duckdb.StringT, sums []duckdb.HugeInt)) {
	for {
		chunk := duckdb.FetchChunk(*r)
		if chunk.Ptr == nil {
			return
		}
		n := int(duckdb.DataChunkGetSize(chunk))
		if n > 0 {
			keys := (*duckdb.StringT)(duckdb.VectorGetData(duckdb.DataChunkGetVector(chunk, 0)))
			sums := (*duckdb.HugeInt)(duckdb.VectorGetData(duckdb.DataChunkGetVector(chunk, 1)))
			yield(unsafe.Slice(keys, n), unsafe.Slice(sums, n))
		}
		duckdb.DestroyDataChunk(&chunk)
		if n == 0 {
			return
		}
	}
}

// toInt64 narrows one of DuckDB's 128-bit sums.
func toInt64(tb testing.TB, sum *duckdb.HugeInt) int64 {
	low, high := duckdb.HugeIntMembers(sum)
	if high != 0 || int64(low) < 0 {
		tb.Fatal("a DuckDB sum does not fit an int64")
	}
	return int64(low)
}
