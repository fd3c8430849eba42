package document

import (
	"encoding/csv"
	"reflect"
	"strings"
	"testing"
)

func TestEscapeCSV(t *testing.T) {
	for _, c := range []struct{ in, want string }{
		{"", ""},
		{"user-8831", "user-8831"},
		{"=1+1", "'=1+1"},
		{"+1 2", "'+1 2"},
		{"-a", "'-a"},
		{"@SUM(A1)", "'@SUM(A1)"},
		{"\t=1", "'\t=1"},
		{"\r=1", "'\r=1"},
		{"\n=1", "'\n=1"},
		{"＝1", "'＝1"},
		{"-12.5", "-12.5"},
		{"+3", "+3"},
		{"-1e-05", "-1e-05"},
		{"-.5", "-.5"},
		{"-", "'-"},
		{"-1-1", "'-1-1"},
		{"-1\n", "'-1\n"},
		{"'=1", "''=1"},
		{"'a", "'a"},
		{"a=1", "a=1"},
	} {
		if got := escapeFormula(c.in); got != c.want {
			t.Errorf("escapeFormula(%q) = %q, want %q", c.in, got, c.want)
		}
	}
}

func FuzzCSV(f *testing.F) {
	for _, s := range []string{"", "a,b", "\"", "=1", "\n", "\r\n", "'", " ", `\.`, "\xff"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		table := Table{Rows: []Row{{{Column: "key", Value: List{s}}, {Column: "=text", Value: s}}}}
		got, err := csv.NewReader(strings.NewReader(encode(t, CSV, &Document{Rows: table.Each}))).ReadAll()
		want := [][]string{{"key", "'=text"}, {escapeFormula(EscapeControls(s)), escapeFormula(EscapeControls(s))}}
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	})
}

func TestCSVEscapesTextOfAnyType(t *testing.T) {
	type named string
	table := Table{Rows: []Row{{
		{Column: "a", Value: "=1+1"}, {Column: "b", Value: named("@x")}, {Column: "c", Value: List{"-x", "y"}},
		{Column: "d", Value: "-5"}, {Column: "e", Value: -5}, {Column: "f", Value: -0.5},
	}}}
	if got, want := encode(t, CSV, &Document{Rows: table.Each}), "a,b,c,d,e,f\n'=1+1,'@x,'-x; y,-5,-5,-0.5\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
