package ingest_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/ingest"
)

// TestOneBadLine checks that one bad count does not prevent CSV detection and can be skipped.
func TestOneBadLine(t *testing.T) {
	text := "b,x\n"
	for i := range 20 {
		text = fmt.Sprintf("a%d,1\n%sc%[1]d,2\n", i, text)
	}
	_, _, err := ingest.Read(strings.NewReader(text), "-", ingest.Options{})
	var bad *ingest.ReadError
	if !errors.As(err, &bad) || bad.Line != 21 || bad.Field != "count" {
		t.Errorf("got error %v, want one of the count in line 21", err)
	}
	table, summary, err := ingest.Read(strings.NewReader(text), "-", ingest.Options{SkipBad: 1})
	if err != nil {
		t.Fatal(err)
	}
	if records, _ := table.Total(); records != 60 || summary.Skipped != 1 || summary.Format != ingest.CSV {
		t.Errorf("got %d records as %s, %d skipped; want 60 as csv, 1 skipped", records, summary.Format, summary.Skipped)
	}
}
