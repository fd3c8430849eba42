package memory

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"math/bits"
	"math/rand/v2"
	"testing"

	"github.com/twmb/murmur3"

	"github.com/keyspread/keyspread/bench/dedup"
)

func newTable(t testing.TB, o Options) *Table {
	t.Helper()
	if o.Lifetimes.Lease == 0 {
		o.Lifetimes = dedup.Lifetimes{Lease: 100, TTL: 100}
	}
	o.Resolution = 1
	table, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// Fingerprints that differ in a single stored bit must be distinct.
func TestSlotCollisions(t *testing.T) {
	table := newTable(t, Options{Shards: 1, Secret: [16]byte{1}})
	in, err := table.instant(0)
	if err != nil {
		t.Fatal(err)
	}
	const base = uint64(0x5a5a_5a5a_0000_1111)
	lo := uint64(0x3ff5_0000_2222_3333)
	for i := range 16 {
		f := fingerprint{base ^ 1<<(32+i), lo}
		var claim dedup.Claim
		if err := table.claim(f, in, &claim); err != nil || claim.Outcome != dedup.Claimed ||
			claim.Token != dedup.Token(i+1) {
			t.Fatalf("claim %d: %+v, %v", i, claim, err)
		}
		if err := table.claim(f, in, &claim); err != nil || claim.Outcome != dedup.InProgress ||
			claim.Token != dedup.Token(i+1) {
			t.Fatalf("claim %d again: %+v, %v", i, claim, err)
		}
	}
	// Try each bit of the fingerprint.
	kept := 0
	for bit := range 128 {
		table.Flush()
		var claim dedup.Claim
		if err := table.claim(fingerprint{base, lo}, in, &claim); err != nil {
			t.Fatal(err)
		}
		f := fingerprint{base, lo}
		if bit < 64 {
			f.hi ^= 1 << bit
		} else {
			f.lo ^= 1 << (bit - 64)
		}
		if err := table.claim(f, in, &claim); err != nil {
			t.Fatal(err)
		}
		if claim.Outcome == dedup.Claimed {
			kept++
		}
	}
	if kept != 114 {
		t.Errorf("%d bits tell keys apart, want 114", kept)
	}
}

// Too many fingerprints for one pair of blocks must give an error rather than unbounded growth.
func TestCrowded(t *testing.T) {
	table := newTable(t, Options{Shards: 1, Secret: [16]byte{1}})
	in, _ := table.instant(0)
	var claim dedup.Claim
	for i := range uint64(16) {
		if err := table.claim(fingerprint{1 | i<<40, 1}, in, &claim); err != nil {
			t.Fatal(i, err)
		}
	}
	for i := range uint64(16) {
		err := table.claim(fingerprint{1 | (16+i)<<40, 1}, in, &claim)
		if !errors.Is(err, dedup.ErrFull) || !errors.Is(err, errCrowded) {
			t.Fatalf("claim %d: %v", i, err)
		}
	}
	if table.Bytes() > 1<<20 {
		t.Errorf("%d bytes", table.Bytes())
	}
	for i := range uint64(16) {
		if err := table.claim(fingerprint{1 | i<<40, 1}, in, &claim); err != nil || claim.Outcome != dedup.InProgress {
			t.Fatal(i, claim, err)
		}
	}
}

// collidingKeys returns two 32-byte keys whose 128-bit murmur3 hashes collide for every seed. See Aumasson
// and Bernstein, "Hash-flooding DoS reloaded", 2012.
func collidingKeys() (a, b []byte) {
	const c1, c2 = 0x87c37b91114253d5, 0x4cf5ad432745937f
	divide := func(x, odd uint64) uint64 { // x divided by an odd number, modulo 2^64
		inverse := odd
		for range 6 {
			inverse *= 2 - odd*inverse
		}
		return x * inverse
	}
	first := func(k uint64) uint64 { return divide(bits.RotateLeft64(divide(k, c2), -31), c1) }
	second := func(k uint64) uint64 { return divide(bits.RotateLeft64(divide(k, c1), -33), c2) }
	block := func(k1, k2 uint64) []byte {
		return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, first(k1)), second(k2))
	}
	// Bit 36 of k1 rotates into the top bit of h1, where it causes no carry. Bit 32 of k2 cancels
	// that difference in h2, and the top bit of the next k1 cancels it in h1.
	a = append(block(0, 0), block(0, 0)...)
	b = append(block(1<<36, 1<<32), block(1<<63, 0)...)
	return a, b
}

// Keys crafted to collide under murmur3 must be distinct in the table.
func TestCraftedIDs(t *testing.T) {
	a, b := collidingKeys()
	random := rand.New(rand.NewPCG(3, 4))
	for range 100 {
		seed := random.Uint64()
		a1, a2 := murmur3.SeedSum128(seed, seed, a)
		b1, b2 := murmur3.SeedSum128(seed, seed, b)
		if a1 != b1 || a2 != b2 {
			t.Fatalf("keys do not collide with seed %d: %x %x, %x %x", seed, a1, a2, b1, b2)
		}
	}
	table := newTable(t, Options{Secret: [16]byte{1}})
	ctx := context.Background()
	for _, key := range [][]byte{a, b} {
		if claim, err := table.Claim(ctx, key, 0); err != nil || claim.Outcome != dedup.Claimed {
			t.Errorf("claim of %x: %+v, %v", key, claim, err)
		}
	}
}

func TestSecretsDiffer(t *testing.T) {
	one, two := newTable(t, Options{}), newTable(t, Options{})
	if one.secret == two.secret {
		t.Error("two tables have the same secret")
	}
	own := newTable(t, Options{Secret: [16]byte{1}})
	if own.secret != (secret{k0: 1}) {
		t.Errorf("secret %+v", own.secret)
	}
}

// TestSipHash compares with the vectors that come with the authors' reference code
// (github.com/veorq/SipHash, vectors.h, vectors_sip128): key 00 01 … 0f, input
// 00 01 … of n bytes.
func TestSipHash(t *testing.T) {
	var key [16]byte
	for i := range key {
		key[i] = byte(i)
	}
	s := secretOf(key)
	for n, want := range map[int]string{
		0:  "a3817f04ba25a8e66df67214c7550293",
		1:  "da87c1d86b99af44347659119b22fc45",
		2:  "8177228da4a45dc7fca38bdef60affe4",
		3:  "9c70b60c5267a94e5f33b6b02985ed51",
		4:  "f88164c12d9c8faf7d0f6e7c7bcd5579",
		5:  "1368875980776f8854527a07690e9627",
		6:  "14eeca338b208613485ea0308fd7a15e",
		7:  "a1f1ebbed8dbc153c0b84aa61ff08239",
		8:  "3b62a9ba6258f5610f83e264f31497b4",
		9:  "264499060ad9baabc47f8b02bb6d71ed",
		15: "5493e99933b0a8117e08ec0f97cfc3d9",
		16: "6ee2a4ca67b054bbfd3315bf85230577",
		17: "473d06e8738db89854c066c47ae47740",
		23: "c9d184ddd5a9f5e0cf8ce29a9abf691c",
		24: "2db479ae78bd50d8882a8a178a6132ad",
		30: "ea5c7f471faf6bde2b1ad7d4686d2287",
		63: "5150d1772f50834a503e069a973fbd7c",
	} {
		input := make([]byte, n)
		for i := range input {
			input[i] = byte(i)
		}
		f := s.fingerprint(input)
		var got [16]byte
		binary.LittleEndian.PutUint64(got[:8], f.hi)
		binary.LittleEndian.PutUint64(got[8:], f.lo)
		if hex.EncodeToString(got[:]) != want {
			t.Errorf("%d bytes: %x, want %s", n, got, want)
		}
	}
}
