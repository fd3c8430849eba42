package partition_test

import (
	"encoding/binary"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/partition"
	"pgregory.net/rapid"
)

// redact returns a redacted copy of the table with the named hashes.
func redact(t interface{ Fatal(...any) }, table *partition.KeyTable, e partition.KeyEncoding, hashes ...string) *partition.KeyTable {
	h := &partition.Redacted{Encoding: e, UTF8: true}
	for _, name := range hashes {
		hash, err := partition.HashNamed(name, e)
		if err != nil {
			t.Fatal(err)
		}
		h.Hashes = append(h.Hashes, hash)
	}
	var redacted partition.KeyTable
	for i := range table.Len() {
		key := table.Key(i)
		if len(key) > 0 {
			key = h.AppendDigests(nil, key)
		}
		if _, err := redacted.Add(key, table.Records(i), table.Bytes(i), 0); err != nil {
			t.Fatal(err)
		}
	}
	redacted.MarkRedacted(h)
	return &redacted
}

func allHashNames(e partition.KeyEncoding) []string {
	seen, names := map[string]bool{}, []string{}
	for _, c := range partition.Clients() {
		if name := c.ForEncoding(e).Hash.Name; !c.IgnoresKey() && !seen[name] {
			seen[name] = true
			names = append(names, name)
		}
	}
	return names
}

// TestRedactedKeys checks that redaction preserves placements for every client that CheckClient
// accepts.
func TestRedactedKeys(t *testing.T) {
	refused, accepted := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		e := rapid.SampledFrom([]partition.KeyEncoding{partition.Raw, partition.Int64}).Draw(t, "encoding")
		var table partition.KeyTable
		add := func(key []byte) {
			if _, err := table.Add(key, 1, 0, 0); err != nil {
				t.Fatal(err)
			}
		}
		if e == partition.Raw {
			for _, text := range rapid.SliceOfDistinct(rapid.OneOf(rapid.String(), rapid.StringMatching(`[a-z]{250,260}`)), func(s string) string { return s }).Draw(t, "texts") {
				add([]byte(text))
			}
			if rapid.Bool().Draw(t, "invalid UTF-8") {
				add([]byte{0xff, 0x80, 0})
			}
		} else {
			for _, n := range rapid.SliceOfDistinct(rapid.Int64(), func(n int64) int64 { return n }).Draw(t, "numbers") {
				key, err := e.AppendKey(nil, strconv.FormatInt(n, 10))
				if err != nil {
					t.Fatal(err)
				}
				add(key)
			}
		}
		if rapid.Bool().Draw(t, "null key") {
			add(nil)
		}
		names := allHashNames(e)
		hashes := rapid.SliceOfNDistinct(rapid.SampledFrom(names), 1, len(names), func(s string) string { return s }).Draw(t, "hashes")
		redacted := redact(t, &table, e, hashes...)
		n := rapid.IntRange(1, 1000).Draw(t, "partitions")
		placements := make([]partition.Placement, table.Len())
		for _, registered := range partition.Clients() {
			c := registered.ForEncoding(e)
			if err := redacted.CheckClient(registered, e); err != nil {
				refused++
				if slices.Contains(hashes, c.Hash.Name) && !c.Text && c.MaxRunes == 0 {
					t.Fatalf("%s: got error %v although its hash is stored", c.Name, err)
				}
				continue
			}
			accepted++
			d := partition.NewDigests(redacted, c)
			d.Place(placements, n)
			for i, got := range placements {
				if want := c.Place(table.Key(i), n); got != want || d.PlaceKey(i, n) != want {
					t.Fatalf("%s, key %q: want partition %v of %d, got %v and %v after redaction",
						c.Name, table.Key(i), want, n, got, d.PlaceKey(i, n))
				}
				if got, want := redacted.RuleOf(i, c), c.RuleOf(table.Key(i)); got != want {
					t.Fatalf("%s: want rule %v for key %q, got %v after redaction", c.Name, want, table.Key(i), got)
				}
			}
		}
	})
	if refused < 100 || accepted < 100 {
		t.Errorf("%d clients rejected and %d accepted, want at least 100 of each", refused, accepted)
	}
}

// TestRedactedDigests uses published values: Kafka's UtilsTest.java (murmur2), the CRC-32/ISO-HDLC
// check value, RFC 9923 (FNV-1a) and RFC 1321 (MD5).
func TestRedactedDigests(t *testing.T) {
	for _, row := range []struct{ hash, key, want string }{
		{"murmur2", "21", "murmur2:c5f2f8ec"},
		{"crc32", "123456789", "crc32:cbf43926"},
		{"fnv1a", "foobar", "fnv1a:bf9cf968"},
		{"kinesis", "abc", "md5:900150983cd24fb0d6963f7d28e17f72"},
		{"redis-cluster", "123456789", "crc16-tag:31c3"},
	} {
		hash, err := partition.HashNamed(row.hash, partition.Raw)
		if err != nil {
			t.Fatal(err)
		}
		h := &partition.Redacted{Hashes: []partition.Hash{hash}, UTF8: true}
		if got := h.Short(h.AppendDigests(nil, []byte(row.key))); got != row.want {
			t.Errorf("%s of %q: %s, want %s", row.hash, row.key, got, row.want)
		}
	}
}

// TestShortKeysAreRecoverable inverts murmur2 for 4-byte keys, to confirm the warning in the
// Redacted documentation.
func TestShortKeysAreRecoverable(t *testing.T) {
	const m, inverse, seed = 0x5bd1e995, 0xe59b19bd, 0x9747b28c
	one := uint32(m)
	if one *= inverse; one != 1 {
		t.Fatalf("%#x is not the inverse", uint32(inverse))
	}
	unshift := func(x uint32, shift int) uint32 { // inverts x ^= x >> shift
		y := x
		for range 32/shift + 1 {
			y = x ^ y>>shift
		}
		return y
	}
	murmur2, err := partition.HashNamed("murmur2", partition.Raw)
	if err != nil {
		t.Fatal(err)
	}
	h := &partition.Redacted{Hashes: []partition.Hash{murmur2}, UTF8: true}
	for _, key := range []string{"7421", "user", "\x00\x00\x04\xd2", "\xff\xfe\x80\x00"} {
		x := binary.BigEndian.Uint32(h.AppendDigests(nil, []byte(key)))
		x = unshift(unshift(x, 15)*inverse, 13)
		start := uint32(seed) ^ 4
		x ^= start * m
		x = unshift(x*inverse, 24) * inverse
		if got := string(binary.LittleEndian.AppendUint32(nil, x)); got != key {
			t.Errorf("%q came back as %q", key, got)
		}
	}
}

func TestCheckClient(t *testing.T) {
	var table partition.KeyTable
	for _, key := range []string{"", "user-7", "\xff"} {
		if _, err := table.Add([]byte(key), 1, 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	redacted := redact(t, &table, partition.Raw, "murmur2", "crc32", "javahash", "md5")
	for name, want := range map[string]string{
		"java":             "",
		"librdkafka":       "",
		"kafka-go":         "", // ignores the key
		"librdkafka-fnv1a": "the redacted profile has only murmur2, crc32, javahash and md5 hashes, but librdkafka-fnv1a needs fnv1a: recreate it with --hashes fnv1a or without --redact",
		"spring-hashcode":  "spring-hashcode accepts only UTF-8 keys, and some redacted keys do not qualify: recreate the profile without --redact",
	} {
		c, err := partition.Lookup(name)
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		if err := redacted.CheckClient(c, partition.Raw); err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: %s\nwant %s", name, got, want)
		}
		if err := table.CheckClient(c, partition.JSON); err != nil {
			t.Errorf("%s: got error %v for unredacted keys", name, err)
		}
	}
	c, _ := partition.Lookup("java")
	if err := redacted.CheckClient(c, partition.Int64); err == nil || !strings.Contains(err.Error(), "use --key-encoding raw") {
		t.Errorf("another encoding: %v", err)
	}
	if _, err := partition.HashNamed("murmur4", partition.Raw); err == nil || !strings.Contains(err.Error(), "murmur2, crc32, fnv1a") {
		t.Errorf("unknown hash: %v", err)
	}
	if _, err := partition.HashNamed("kafka-go", partition.Raw); err == nil {
		t.Error("HashNamed accepted a client that ignores keys")
	}
}
