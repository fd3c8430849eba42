package ingest

import (
	"bytes"
	"io"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
)

func fuzzReader(data []byte, byByte bool, size uint8) *source {
	var r io.Reader = bytes.NewReader(data)
	if byByte {
		r = iotest.OneByteReader(r)
	}
	return newSource(r, "x", 1+int(size))
}

func checkBuffer(t *testing.T, src *source, size int) {
	t.Helper()
	if most := 2*max(size, sampleSize) + 512; len(src.buf) > most {
		t.Errorf("a buffer of %d bytes for an input of %d", len(src.buf), size)
	}
}

func FuzzRows(f *testing.F) {
	fuzzed := []Format{Uniq, KcatPK, KcatPOKS, "kcat-key:", ConsoleConsumer, NDJSON, KcatJSON, RpkJSON, Auto}
	for which := range fuzzed {
		for _, seed := range []string{
			"", "\n", "      2 a b\r\n      1 \n", "3 user-7\n0 \n", "3\t1042\ta\tb\t512\n0\t7\t\t-1", "user-7:{\"amount\":10}\n:x\n",
			"CreateTime:1\tPartition:3\tOffset:1042\tDelivery:NONE\tNO_HEADERS\tuser-7\tvalue\nPartition:0\tnull\tx\n", rpkOutput,
			"\xEF\xBB\xBF{\"key\":\"\\ud83d\\ude00\",\"count\":\"3\",\"bytes\":null,\"tenant\":7}{\"key\":null}\n{\"key\":\n{\"key\":1,\"partition\":2}",
			`{"topic":"t","partition":3,"offset":1042,"ts":1767225600000,"key":"user-7","payload":[{"x":"}"},[]]}`,
		} {
			f.Add([]byte(seed), uint8(which), uint8(which*40), uint8(which))
		}
	}
	f.Fuzz(func(t *testing.T, data []byte, which, size, skip uint8) {
		o := Options{Format: fuzzed[int(which)%len(fuzzed)], SkipBad: int(skip % 8)}
		src := fuzzReader(data, which >= 128, size)
		table, sum, err := read(src, "x", o)
		if sum.Format == Parquet {
			return // see FuzzParquet
		}
		checkBuffer(t, src, len(data))
		for _, warning := range sum.Warnings {
			if strings.ContainsFunc(warning, func(r rune) bool { return r < ' ' || r == utf8.RuneError }) {
				t.Errorf("warning %q has unprintable characters", warning)
			}
		}
		// The result must not depend on read sizes.
		again, sum2, err2 := read(fuzzReader(data, which < 128, 255-size), "x", o)
		if (err == nil) != (err2 == nil) || err != nil && err.Error() != err2.Error() {
			t.Fatalf("errors %v and %v", err, err2)
		}
		if diff := cmp.Diff(sum, sum2, cmp.Exporter(func(reflect.Type) bool { return true })); diff != "" {
			t.Fatalf("summaries differ:\n%s", diff)
		}
		var samples int64
		_, err3 := Samples(bytes.NewReader(data), "x", o, func(s Sample) error {
			samples++
			if s.Partition < 0 {
				t.Errorf("sample %+v", s)
			}
			return nil
		})
		if err3 != nil {
			checkMessage(t, err3)
		}
		if err != nil {
			checkMessage(t, err)
			return
		}
		checkBounds(t, table.Len(), sum.Rows, len(data))
		if diff := cmp.Diff(content(table), content(again)); diff != "" {
			t.Fatalf("tables differ:\n%s", diff)
		}
		if o.Format != Auto && samples > sum.Rows {
			t.Errorf("%d samples in %d rows", samples, sum.Rows)
		}
	})
}

func FuzzLoads(f *testing.F) {
	fuzzed := []Format{GetOffsets, ConsumerGroups, TopicsDescribe, LogDirs, Prometheus, Auto}
	for which := range fuzzed {
		for _, seed := range []string{"", "orders:0:21\norders:1:\n", groupsOutput, topicsOutput, logDirsOutput, prometheusOutput, `{"partitions":[{"partition":"a-0","size":1},7]}`} {
			f.Add([]byte(seed), uint8(which), uint8(which*40), uint8(which))
		}
	}
	f.Fuzz(func(t *testing.T, data []byte, which, size, skip uint8) {
		o := Options{Format: fuzzed[int(which)%len(fuzzed)], SkipBad: int(skip % 8)}
		src := fuzzReader(data, which >= 128, size)
		_, loads, sum, err := readEither(src, "x", o)
		if sum.Format == Parquet || sum.Keys > 0 {
			return
		}
		checkBuffer(t, src, len(data))
		_, again, sum2, err2 := readEither(fuzzReader(data, which < 128, 255-size), "x", o)
		if (err == nil) != (err2 == nil) {
			t.Fatalf("errors %v and %v", err, err2)
		}
		if err != nil {
			checkMessage(t, err)
			return
		}
		if diff := cmp.Diff(loads, again); diff != "" {
			t.Fatalf("loads differ:\n%s", diff)
		}
		if diff := cmp.Diff(sum, sum2, cmp.Exporter(func(reflect.Type) bool { return true })); diff != "" {
			t.Fatalf("summaries differ:\n%s", diff)
		}
		partitions := 0
		for _, p := range loads {
			partitions += len(p.Partitions)
			for i, l := range p.Partitions {
				if l.Partition < 0 || l.Records < 0 || l.Bytes < 0 || l.Lag < 0 || i > 0 && l.Partition <= p.Partitions[i-1].Partition {
					t.Errorf("load %+v", l)
				}
			}
		}
		if partitions == 0 || int64(partitions) > sum.Rows {
			t.Errorf("%d partitions in %d rows", partitions, sum.Rows)
		}
	})
}

func FuzzParquet(f *testing.F) {
	f.Add([]byte(encodeRecords(f, Parquet, testRecords(20))), uint8(0))
	f.Add([]byte(parquetOf(f, []struct {
		Key   int32    `parquet:"key"`
		Count *float64 `parquet:"count,optional"`
	}{{7, nil}, {8, ptr(2.0)}})), uint8(1))
	f.Add([]byte("PAR1PAR1"), uint8(0))
	for _, name := range []string{"duckdb", "pyarrow-v1-gzip", "pyarrow-v2-lz4", "pyarrow-uuid"} {
		f.Add([]byte(readFile(f, "testdata/parquet/"+name+".parquet")), uint8(3))
	}
	f.Fuzz(func(t *testing.T, data []byte, skip uint8) {
		in := newCollector("x", Options{SkipBad: int(skip % 8)})
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := readParquetFile(bytes.NewReader(data), int64(len(data)), in)
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; used > 5<<30 { // Sizes inside a page are not checked; see maxPage.
			t.Errorf("%d MiB for a file of %d bytes", used>>20, len(data))
		}
		if err != nil {
			checkMessage(t, err)
		}
	})
}
