package bolt

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// FuzzRecord checks that every accepted value encodes back to the same bytes.
func FuzzRecord(f *testing.F) {
	f.Add([]byte("k"), []byte{})
	f.Add([]byte("k"), make([]byte, recordHeaderBytes))
	for _, r := range sampleRecords {
		f.Add([]byte("payment"), appendRecord(nil, dedup.Key("payment"), r))
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		r, err := parseRecord(key, value)
		if err != nil {
			return
		}
		if r.Token == 0 || r.Expires < 0 || r.Written < 0 || r.HasResult != (len(r.Result) > 0) ||
			r.Outcome != dedup.InProgress && r.Outcome != dedup.Done {
			t.Fatalf("%x was read as %+v", value, r)
		}
		if again := appendRecord(nil, key, r); !bytes.Equal(again, value) {
			t.Fatalf("%x was read as %+v and written as %x", value, r, again)
		}
	})
}

var sampleRecords = []dedup.Record{
	{Outcome: dedup.InProgress, Token: 1, Expires: 2},
	{Outcome: dedup.Done, Token: 7, Expires: 9, Written: 3},
	{Outcome: dedup.Done, Token: 1 << 63, Expires: dedup.MaxTime, Written: 3, Result: []byte("p"), HasResult: true},
	{Outcome: dedup.Done, Token: 8, Expires: 1 << 60, Written: 1 << 59, Result: bytes.Repeat([]byte("paid"), 100),
		HasResult: true},
}

// Any flipped bit, truncation, extension or splice of a record or its key must be detected.
func TestRecordChecksum(t *testing.T) {
	key := dedup.Key("payment-1")
	for _, r := range sampleRecords {
		value := appendRecord([]byte("before"), key, r)[len("before"):]
		if got, err := parseRecord(key, value); err != nil || got.Outcome != r.Outcome || got.Token != r.Token ||
			got.Expires != r.Expires ||
			got.Written != r.Written || got.HasResult != r.HasResult || !bytes.Equal(got.Result, r.Result) {
			t.Fatalf("%+v was read as %+v, %v", r, got, err)
		}
		refused := func(what string, key dedup.Key, value []byte) {
			t.Helper()
			if got, err := parseRecord(key, value); err == nil {
				t.Fatalf("%+v with %s: read as %+v", r, what, got)
			}
		}
		for bit := range len(value) * 8 {
			flipped := bytes.Clone(value)
			flipped[bit/8] ^= 1 << (bit % 8)
			refused("a flipped bit", key, flipped)
		}
		for bit := range len(key) * 8 {
			flipped := bytes.Clone(key)
			flipped[bit/8] ^= 1 << (bit % 8)
			refused("a flipped bit of the key", flipped, value)
		}
		for n := range len(value) {
			refused("truncated end", key, value[:n])
			refused("truncated start", key, value[n+1:])
		}
		refused("an extra byte", key, append(bytes.Clone(value), 0))
		refused("a byte of the key", key[:len(key)-1], append([]byte{key[len(key)-1]}, value...))
		for _, other := range sampleRecords {
			if other.Token == r.Token {
				continue
			}
			otherRecord := appendRecord(nil, key, other)
			for n := 1; n < min(len(value), len(otherRecord)); n++ {
				if mixed := append(bytes.Clone(value[:n]), otherRecord[n:]...); !bytes.Equal(mixed, otherRecord) &&
					!bytes.Equal(mixed, value) {
					refused("the end of another record", key, mixed)
				}
			}
		}
	}
	seed := testmode.Seed(t)
	rng := rand.New(rand.NewPCG(seed, 1))
	for range 100_000 {
		noise := make([]byte, rng.IntN(60))
		for i := range noise {
			noise[i] = byte(rng.Uint32())
		}
		if r, err := parseRecord(key, noise); err == nil {
			t.Errorf("seed %d: random bytes %x parsed as %+v", seed, noise, r)
		}
	}
}
