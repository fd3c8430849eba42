package dedupcmd

import (
	"context"
	"encoding/binary"
	"regexp"
	"testing"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/memory"
)

// The published entry size must still match the in-memory table.
func TestMemoryEntryBytes(t *testing.T) {
	table, err := memory.New(memory.Options{Lifetimes: dedup.Lifetimes{Lease: 1000, TTL: 1000}, Resolution: 1,
		Secret: [16]byte{1}})
	if err != nil {
		t.Fatal(err)
	}
	const n = 100_000
	var key [36]byte
	for i := range uint64(n) {
		binary.LittleEndian.PutUint64(key[:], i)
		claim, err := table.Claim(context.Background(), key[:], 0)
		if err != nil {
			t.Fatal(err)
		}
		if err := table.Complete(context.Background(), key[:], claim.Token, nil, 0); err != nil {
			t.Fatal(err)
		}
	}
	const fullTable = 30.2 // just before the table grows
	if got := float64(table.Bytes()) / n; got < fullTable || got > memoryEntryBytes {
		t.Errorf("measured %.1f B per record, want %g to %g; update memoryEntryBytes", got, fullTable, memoryEntryBytes)
	}
}

// Every built-in store must have a size and both rates, and cite a date and a command for each.
func TestBuiltInStores(t *testing.T) {
	cited := regexp.MustCompile(`20\d\d-\d\d \((make |Benchmark)`)
	for _, s := range size(t, SizeParameters{Rate: 1, TTL: hour}).Stores {
		if s.Bytes <= 0 || s.OneCaller <= 0 || s.SixteenCallers <= 0 || !cited.MatchString(s.Source) || !cited.MatchString(s.RateSource) {
			t.Errorf("%+v", s)
		}
	}
}
