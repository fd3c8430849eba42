package ingest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// TestUsedColumns checks that CSV, JSON and Parquet describe columns alike and warn about a likely
// count column.
func TestUsedColumns(t *testing.T) {
	type sized struct {
		Key       string `parquet:"key"`
		Size      int64  `parquet:"size"`
		Time      string `parquet:"time"`
		Partition int32  `parquet:"partition"`
	}
	type counted struct {
		Key string `parquet:"key"`
		Cnt int64  `parquet:"cnt"`
	}
	type whole struct {
		Count int64  `parquet:"count"`
		N     int64  `parquet:"n"`
		Key   string `parquet:"key"`
	}
	const noCount = `x: no column is named count, so each row counts as 1; if "%s" is the number of records, use --columns %s`
	for label, test := range map[string]struct {
		inputs []string // CSV, NDJSON, Parquet
		want   string   // layout
		hint   string   // the column that may be the count
	}{
		"others": {
			[]string{"key,size,time,partition\na,1,noon,1\n", `{"key":"a","size":1,"time":"noon","partition":1}`, parquetOf(t, []sized{{"a", 1, "noon", 1}})},
			`key, partition (each row counts 1); not used: "size"`, "",
		},
		"cnt":             {[]string{"key,cnt\na,5\n", `{"key":"a","cnt":5}` + "\n" + `{"key":"a","cnt":6,"x":1}`, parquetOf(t, []counted{{"a", 5}})}, `key (each row counts 1); not used: "cnt"`, "cnt"},
		"count and n":     {[]string{"count,n,key\n1,2,a\n", `{"count":1,"n":2,"key":"a"}`, parquetOf(t, []whole{{1, 2, "a"}})}, `key, count; not used: "n"`, ""},
		"many":            {[]string{"key,a,b,d,e,f,g,h,i,j\na,1,1,1,1,1,1,1,1,1\n", `{"key":"a","a":1,"b":1,"d":1,"e":1,"f":1,"g":1,"h":1,"i":1,"j":1}`}, `key (each row counts 1); not used: "a", "b", "d", "e", "f", "g", "h", "i", and 1 more`, ""},
		"names in JSON":   {[]string{"Key,Tenant\na,1\n", `{"Key":"a","Tenant":1}`}, `key, tenant (each row counts 1)`, ""},
		"control bytes":   {[]string{"key,\x1b[2J\na,1\n", "{\"key\":\"a\",\"\x1b[2J\":1}"}, `key (each row counts 1); not used: "\x1b[2J"`, ""},
		"count(*)":        {[]string{"key,count(*)\na,1\n", `{"key":"a","count(*)":1}`}, `key (each row counts 1); not used: "count(*)"`, "count(*)"},
		"Record_Count":    {[]string{"key,Record_Count\na,1\n", `{"key":"a","Record_Count":1}`}, `key (each row counts 1); not used: "Record_Count"`, "Record_Count"},
		"country, totals": {[]string{"key,country,discount,account\na,1,1,1\n", `{"key":"a","country":1,"discount":1,"account":1}`}, `key (each row counts 1); not used: "country", "discount", "account"`, ""},
	} {
		for i, input := range test.inputs {
			_, sum, err := Read(strings.NewReader(input), "x", Options{})
			if err != nil {
				t.Errorf("%s: %v", label, err)
				continue
			}
			if _, layout, _ := strings.Cut(sum.Layout, ": "); layout != test.want {
				t.Errorf("%s, input %d: layout %q, want %q", label, i, sum.Layout, test.want)
			}
			var want []string
			if test.hint != "" {
				want = []string{fmt.Sprintf(noCount, test.hint, ShellQuote("count="+test.hint))}
			}
			if !slices.Equal(sum.Warnings, want) {
				t.Errorf("%s, input %d: warnings %q, want %q", label, i, sum.Warnings, want)
			}
		}
	}
	// A trace has one record per row, so it needs no warning about counts.
	if _, sum, err := ReadTrace(strings.NewReader("time,key,total\n1,a,5\n"), "x", Options{}); err != nil || len(sum.Warnings) > 0 {
		t.Errorf("trace: %v, warnings %q", err, sum.Warnings)
	}
	// The format is reported once, before the first error.
	var notes []string
	_, _, err := Read(strings.NewReader(`{"key":"a","count":"x","size":1}`), "x", Options{Note: func(s string) { notes = append(notes, s) }})
	if want := `x: reading JSON objects: key, count; not used: "size", because the first line is a JSON object with a key; --input-format overrides`; err == nil || len(notes) != 1 || notes[0] != want {
		t.Errorf("%v, notes %q, want %q", err, notes, want)
	}
}

func TestIntegerKeys(t *testing.T) {
	type integers struct {
		Key int64 `parquet:"key"`
	}
	type texts struct {
		Key string `parquet:"key"`
	}
	for label, test := range map[string]struct {
		input string
		want  bool
	}{
		"Parquet":               {parquetOf(t, []integers{{7}}), true},
		"Parquet, texts":        {parquetOf(t, []texts{{"7"}}), false},
		"JSON":                  {`{"key":7}{"key":null}{"key":-8}`, true},
		"JSON, texts":           {`{"key":"7"}`, false},
		"JSON, both":            {`{"key":7}{"key":"8"}`, false},
		"JSON, fractions":       {`{"key":7}{"key":7.5}`, false},
		"JSON, null":            {`{"key":null}`, false},
		"JSON, tenants":         {`{"key":"a","tenant":7}`, false},
		"JSON, text tenants":    {`{"key":7,"tenant":"a"}`, true},
		"CSV is untyped":        {"key\n7\n", false},
		"bare keys are untyped": {"7\n", false},
	} {
		if _, sum, err := Read(strings.NewReader(test.input), "x", Options{}); err != nil || sum.IntegerKeys != test.want {
			t.Errorf("%s: %v, integer keys %v, want %v", label, err, sum.IntegerKeys, test.want)
		}
	}
}
