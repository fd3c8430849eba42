package deadletter_test

import (
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
)

var update = flag.Bool("update", false, "rewrite testdata/payments.journal")

// The journal format must stay stable, so that existing journals remain readable.
func TestJournalFormat(t *testing.T) {
	path := filepath.Join(t.TempDir(), "payments.journal")
	if err := outageOfPayments(path); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	const golden = "testdata/payments.journal"
	if *update {
		if err := os.WriteFile(golden, got, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, want) {
		t.Errorf("the journal is\n%s\nwant\n%s", got, want)
	}
}

// earlier.journal was written by an earlier version and must never be regenerated.
func TestReadEarlierJournal(t *testing.T) {
	data, err := os.ReadFile("testdata/earlier.journal")
	if err != nil {
		t.Fatal(err)
	}
	audit, err := deadletter.ReadAudit(bytes.NewReader(data), "earlier.journal")
	if err != nil || len(audit.Records) != 4 || audit.TornBytes != 0 {
		t.Errorf("got %+v, %v", audit, err)
	}
}
