package dedupcmd

import (
	"context"
	"encoding/binary"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/hot"
)

// The published entry size must still match the hot table.
func TestHotConstant(t *testing.T) {
	table, err := hot.New(hot.Options{Lifetimes: dedup.Lifetimes{Lease: 1000, TTL: 1000}, Resolution: 1,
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
	c := storeConstants[0]
	if got := float64(table.Bytes()) / n; c.Store != "memory" || got < c.BytesPerEntryMin || got > c.BytesPerEntryMax {
		t.Errorf("%s: measured %.1f B per record, but storeConstants has %g to %g; update it",
			c.Store, got, c.BytesPerEntryMin, c.BytesPerEntryMax)
	}
}

// Every constant must have a size, within its range if there is one, and cite a source.
func TestStoreConstants(t *testing.T) {
	for _, c := range storeConstants {
		c = c.withKeys(36, 1_000_000)
		inRange := c.BytesPerEntryMin > 0 && c.BytesPerEntryMin <= c.BytesPerEntry && c.BytesPerEntry <= c.BytesPerEntryMax
		if c.BytesPerEntry <= 0 || c.BytesPerEntryMax > 0 && !inRange {
			t.Errorf("%s: %g of %g to %g", c.Store, c.BytesPerEntry, c.BytesPerEntryMin, c.BytesPerEntryMax)
		}
		if timed := c.ClaimsPerSecond > 0; timed != (c.ClaimsSource != "") || timed != (c.Basis == "measured") {
			t.Errorf("%s: %g claims a second, %s, source %q", c.Store, c.ClaimsPerSecond, c.Basis, c.ClaimsSource)
		}
		if c.Basis == "measured" && !(strings.Contains(c.Source, "2026-") && strings.Contains(c.Source, "make ") ||
			strings.Contains(c.Source, "Benchmark")) {
			t.Errorf("%s: source %q has no date or no command", c.Store, c.Source)
		}
	}
}
