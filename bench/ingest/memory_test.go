package ingest

import (
	"encoding/json"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
)

func TestMemoryLimit(t *testing.T) {
	const rows = 20_000
	type record struct {
		Key string `parquet:"key,zstd"`
	}
	var csv, ndjson strings.Builder
	var records []record
	csv.WriteString("time,key\n")
	for i := range rows {
		key := fmt.Sprintf("%0400d", i)
		fmt.Fprintf(&csv, "%d,%s\n", i, key)
		fmt.Fprintf(&ndjson, "{\"key\":%q}\n", key)
		records = append(records, record{key})
	}
	p, _, err := ReadProfile(strings.NewReader(csv.String()), "x", Options{})
	if err != nil {
		t.Fatal(err)
	}
	file, err := p.File(1)
	if err != nil {
		t.Fatal(err)
	}
	saved, err := json.Marshal(file)
	if err != nil {
		t.Fatal(err)
	}
	limit := func(bytes int64) Options {
		runtime.GC()
		runtime.GC() // The second collection empties the pools.
		return Options{Memory: NewMemoryLimit(bytes)}
	}
	inputs := map[string]string{"csv": csv.String(), "ndjson": ndjson.String(), "profile": string(saved), "parquet": parquetOf(t, records)}
	for name, text := range inputs {
		if _, _, err := Read(strings.NewReader(text), "x", limit(4<<20)); !errors.Is(err, ErrMemory) {
			t.Errorf("%s: 8 MB of keys in 4 MiB: got %v, want ErrMemory", name, err)
		}
		if _, _, err := Read(strings.NewReader(text), "x", limit(256<<20)); err != nil {
			t.Errorf("%s: 8 MB of keys in 256 MiB: %v", name, err)
		}
	}
	if _, _, err := ReadTrace(strings.NewReader(inputs["csv"]), "x", limit(4<<20)); !errors.Is(err, ErrMemory) {
		t.Errorf("trace: got %v, want ErrMemory", err)
	}
	repeated := strings.Repeat(records[0].Key+"\n", rows)
	if _, _, err := Read(strings.NewReader(repeated), "x", limit(4<<20)); err != nil {
		t.Errorf("8 MB with one distinct key: %v", err)
	}
}
