package ingest

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/parquet-go/parquet-go"

	"github.com/keyspread/keyspread/bench/profile"
)

// parquetRows writes n generated rows and reads them back.
func parquetRows[T any](t *testing.T, n int, row func(i int) T, options ...parquet.WriterOption) []string {
	t.Helper()
	var rows []T
	for i := range n {
		rows = append(rows, row(i))
	}
	table, sum, err := Read(strings.NewReader(parquetOf(t, rows, options...)), "x", Options{})
	if err != nil {
		t.Fatal(err)
	}
	if sum.Rows != int64(n) {
		t.Errorf("%d rows, want %d", sum.Rows, n)
	}
	return content(table)
}

// TestParquetEncodings checks that encoding, page version and compression do not affect the counts.
// The LZ4 cases fail with parquet-go v0.32.0.
func TestParquetEncodings(t *testing.T) {
	type plain struct {
		Key   string `parquet:"key,plain"`
		Count int64  `parquet:"count,plain"`
	}
	type dict struct {
		Key   string `parquet:"key,dict"`
		Count int64  `parquet:"count,dict"`
	}
	type narrow struct {
		Key   string `parquet:"key,dict"`
		Count int32  `parquet:"count,dict"`
	}
	type unsigned struct {
		Key   string `parquet:"key,plain"`
		Count uint32 `parquet:"count"`
	}
	type double struct {
		Key   string  `parquet:"key,dict"`
		Count float64 `parquet:"count"`
	}
	type delta struct {
		Key   string `parquet:"key,delta"`
		Count int64  `parquet:"count,delta"`
	}
	type half struct {
		Key   string `parquet:"key,dict"`
		Count int64  `parquet:"count,delta"`
	}
	type optional struct {
		Key   *string `parquet:"key,optional,dict"`
		Count *int64  `parquet:"count,optional"`
	}
	const rows, seed = 2000, 21
	keys, counts, nulls := make([]string, rows), make([]int64, rows), make([]bool, rows)
	random := rand.New(rand.NewPCG(seed, 2))
	c, withNulls := profile.NewCounter(), profile.NewCounter()
	for i := range rows {
		keys[i] = strings.Repeat("k", random.IntN(50)) + fmt.Sprint(random.IntN(1+i/3))
		counts[i] = random.Int64N(1 << random.IntN(31))
		nulls[i] = i > rows/2 && random.IntN(20) == 0 // so that some pages have none
		if err := c.Add([]byte(keys[i]), counts[i], 0, ""); err != nil {
			t.Fatal(err)
		}
		key := []byte(keys[i])
		if nulls[i] {
			key = nil
		}
		if err := withNulls.Add(key, counts[i], 0, ""); err != nil {
			t.Fatal(err)
		}
	}
	want, wantNulls := content(c.Table()), content(withNulls.Table())
	for _, codec := range []struct {
		name   string
		option parquet.WriterOption
	}{
		{"uncompressed", parquet.Compression(&parquet.Uncompressed)},
		{"snappy", parquet.Compression(&parquet.Snappy)},
		{"zstd", parquet.Compression(&parquet.Zstd)},
		{"lz4", parquet.Compression(&parquet.Lz4Raw)},
		{"gzip", parquet.Compression(&parquet.Gzip)},
	} {
		for version := 1; version <= 2; version++ {
			options := []parquet.WriterOption{
				codec.option, parquet.DataPageVersion(version), parquet.PageBufferSize(900), parquet.MaxRowsPerRowGroup(901),
			}
			for name, got := range map[string][]string{
				"plain":    parquetRows(t, rows, func(i int) plain { return plain{keys[i], counts[i]} }, options...),
				"dict":     parquetRows(t, rows, func(i int) dict { return dict{keys[i], counts[i]} }, options...),
				"narrow":   parquetRows(t, rows, func(i int) narrow { return narrow{keys[i], int32(counts[i])} }, options...),
				"unsigned": parquetRows(t, rows, func(i int) unsigned { return unsigned{keys[i], uint32(counts[i])} }, options...),
				"double":   parquetRows(t, rows, func(i int) double { return double{keys[i], float64(counts[i])} }, options...),
				"delta":    parquetRows(t, rows, func(i int) delta { return delta{keys[i], counts[i]} }, options...),
				"half":     parquetRows(t, rows, func(i int) half { return half{keys[i], counts[i]} }, options...),
			} {
				if diff := cmp.Diff(want, got); diff != "" {
					t.Errorf("seed %d, %s, %s, version %d (-want +got):\n%s", seed, name, codec.name, version, diff)
				}
			}
			got := parquetRows(t, rows, func(i int) optional {
				if nulls[i] {
					return optional{nil, &counts[i]}
				}
				return optional{&keys[i], &counts[i]}
			}, options...)
			if diff := cmp.Diff(wantNulls, got); diff != "" {
				t.Errorf("seed %d, optional, %s, version %d (-want +got):\n%s", seed, codec.name, version, diff)
			}
		}
	}
}

// TestParquetUnsigned reads the counts that only an unsigned column can have.
func TestParquetUnsigned(t *testing.T) {
	type record struct {
		Key   string `parquet:"key"`
		Count uint32 `parquet:"count"`
	}
	got := parquetRows(t, 2, func(i int) record { return record{"a", 1<<32 - 1} })
	if diff := cmp.Diff([]string{`"a" 8589934590 0`}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
