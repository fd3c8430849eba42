package formats_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/parquet-go/parquet-go"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
)

// replayed returns the records of a trace as milliseconds:key.
func replayed(t *testing.T, text string) string {
	t.Helper()
	in, err := formats.Load(strings.NewReader(text), "trace", formats.Options{Times: formats.Replay})
	if err != nil {
		t.Fatal(err)
	}
	var records []string
	for _, row := range in.Traffic.Trace {
		since := time.Duration(row.Time - in.Traffic.Trace[0].Time)
		records = append(records, fmt.Sprintf("%d:%s", since.Milliseconds(), in.Traffic.Keys.Key(int(row.Key))))
	}
	return strings.Join(records, " ")
}

// TestTraceFormats reads the same records in several formats.
func TestTraceFormats(t *testing.T) {
	const want = "0:a 250:b 500:a"
	for name, text := range map[string]string{
		"csv":       "key,time\na,1772366400125\nb,1772366400375\na,1772366400625\n",
		"no header": "2026-03-01T12:00:00.125Z,a\n2026-03-01T12:00:00.375Z,b\n2026-03-01T12:00:00.625Z,a\n",
		"tsv":       "time\tkey\n2026-03-01T12:00:00.125Z\ta\n2026-03-01 12:00:00.375\tb\n1772366400.625\ta\n",
		"ndjson":    `{"ts":1772366400125,"key":"a"}` + "\n" + `{"ts":1772366400375,"key":"b"}` + "\n" + `{"ts":1772366400625,"key":"a"}` + "\n",
		"console":   "CreateTime:1772366400125\tPartition:0\ta\tv\nCreateTime:1772366400375\tPartition:1\tb\tv\nCreateTime:1772366400625\tPartition:0\ta\tv\n",
	} {
		if got := replayed(t, text); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
	type record struct {
		Key  string `parquet:"key"`
		Time int64  `parquet:"time,timestamp(millisecond)"`
	}
	var file strings.Builder
	rows := []record{{"a", 1772366400125}, {"b", 1772366400375}, {"a", 1772366400625}}
	if err := parquet.Write(&file, rows); err != nil {
		t.Fatal(err)
	}
	if got := replayed(t, file.String()); got != want {
		t.Errorf("parquet: %s, want %s", got, want)
	}
}
