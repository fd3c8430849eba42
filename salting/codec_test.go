package salting_test

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/salting"
)

func TestCodecWritesAndReads(t *testing.T) {
	var c salting.Codec
	for _, row := range []struct {
		key     string
		salt    int // -1 for an unsalted key
		encoded string
	}{
		{"user-8831", 7, "user-8831#7"},
		{"user-8831", 0, "user-8831#0"},
		{"user-8831", -1, "user-8831"},
		{"", 3, "#3"},
		{"", -1, ""},
		{"user#7", -1, "user#7#"},
		{"user#7", 2, "user#7#2"},
		{"user#7#", -1, "user#7##"},
		{"user#7#", 2, "user#7##2"},
		{"user#", -1, "user#"}, // no numeric suffix
		{"user#", 2, "user##2"},
		{"#", -1, "#"},
		{"user#07", -1, "user#07"}, // salts have no leading zeros
		{"user#-1", -1, "user#-1"},
		{"user#1x", -1, "user#1x"},
		{"user#2147483647", -1, "user#2147483647#"},
		{"user#2147483648", -1, "user#2147483648"},
		{"user#99999999999999999999", -1, "user#99999999999999999999"},
		{"user", salting.MaxSalt, "user#2147483647"},
		{"\x00\xff#", 5, "\x00\xff##5"},
	} {
		var got []byte
		if row.salt < 0 {
			got = c.AppendPlain([]byte("+"), []byte(row.key))
		} else {
			got = c.Append([]byte("+"), []byte(row.key), row.salt)
		}
		if string(got) != "+"+row.encoded {
			t.Errorf("%q with salt %d is %q, want %q", row.key, row.salt, got[1:], row.encoded)
		}
		key, salt, ok := c.Split([]byte(row.encoded))
		if string(key) != row.key || ok != (row.salt >= 0) || salt != max(row.salt, 0) {
			t.Errorf("%q is %q, %d, %v, want %q, %d", row.encoded, key, salt, ok, row.key, row.salt)
		}
	}
	if key, _, ok := c.Split(nil); key != nil || ok {
		t.Error("Split(nil) must return a nil, unsalted key")
	}
	if c.AppendPlain(nil, nil) != nil {
		t.Error("AppendPlain(nil, nil) must return nil")
	}
}

// pieces are key fragments that resemble separators and salts.
var pieces = []string{"#", "##", "0", "1", "7", "10", "2147483647", "2147483648", "user", "\x00", "\xff", "/", "é"}

// Both round trips must be lossless: encoding then decoding a key, and decoding then encoding
// arbitrary bytes.
func TestCodecIsBijective(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		c := salting.Codec{Separator: rapid.SampledFrom([]byte{0, '#', '/', 0xff}).Draw(t, "separator")}
		key := bytes.Join(rapid.SliceOfN(rapid.Map(rapid.SampledFrom(pieces), func(s string) []byte { return []byte(s) }),
			0, 6).Draw(t, "key"), nil)
		salt := rapid.IntRange(-1, salting.MaxSalt).Draw(t, "salt")
		encoded := encode(c, key, salt)
		got, gotSalt, ok := c.Split(encoded)
		if !bytes.Equal(got, key) || ok != (salt >= 0) || gotSalt != max(salt, 0) {
			t.Fatalf("%q with salt %d is %q, which is read as %q with salt %d, %v", key, salt, encoded, got, gotSalt, ok)
		}
		checkReencode(t, c, key)
	})
}

// encode treats a negative salt as no salt.
func encode(c salting.Codec, key []byte, salt int) []byte {
	if salt < 0 {
		return c.AppendPlain(nil, key)
	}
	return c.Append(nil, key, salt)
}

func checkReencode(t interface{ Fatalf(string, ...any) }, c salting.Codec, encoded []byte) {
	key, salt, ok := c.Split(encoded)
	if !ok {
		salt = -1
	}
	if got := encode(c, key, salt); !bytes.Equal(got, encoded) {
		t.Fatalf("%q is read as %q with salt %d, %v, which is written %q", encoded, key, salt, ok, got)
	}
}

func FuzzCodec(f *testing.F) {
	for _, s := range []string{"", "#", "user#7", "user#7##", "user#07", "a#2147483648", "#0#"} {
		f.Add([]byte(s), 3)
	}
	f.Fuzz(func(t *testing.T, key []byte, salt int) {
		var c salting.Codec
		checkReencode(t, c, key)
		salt = max(salt, -1)
		if salt > salting.MaxSalt {
			salt %= salting.MaxSalt
		}
		got, gotSalt, ok := c.Split(encode(c, key, salt))
		if !bytes.Equal(got, key) || ok != (salt >= 0) || gotSalt != max(salt, 0) {
			t.Fatalf("%q with salt %d is read as %q with salt %d, %v", key, salt, got, gotSalt, ok)
		}
	})
}

func TestCodecPanics(t *testing.T) {
	for name, f := range map[string]func(){
		"a negative salt":   func() { salting.Codec{}.Append(nil, nil, -1) },
		"a digit separator": func() { salting.Codec{Separator: '7'}.AppendPlain(nil, nil) },
	} {
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("%s: no panic", name)
				}
			}()
			f()
		}()
	}
}

func TestCodecKeepsTheEmptyKeyApartFromTheNullKey(t *testing.T) {
	var c salting.Codec
	for _, key := range [][]byte{nil, {}} {
		sent := c.AppendPlain(nil, key)
		read, _, _ := c.Split(sent)
		if (sent == nil) != (key == nil) || (read == nil) != (key == nil) {
			t.Errorf("%#v is sent as %#v, and read as %#v", key, sent, read)
		}
	}
}
