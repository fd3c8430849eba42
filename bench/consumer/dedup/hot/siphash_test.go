package hot

import (
	"encoding/binary"
	"encoding/hex"
	"testing"
)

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
