package storetest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/dedup"
)

// similarKeys returns distinct keys that a store could confuse through truncation, wildcards, case
// folding or normalisation.
func similarKeys() []string {
	keys := []string{
		"a", "aa", "aaa", "A", "a ", " a", "a\n", "a\r\n", "a\t", "\x00", "\x00\x00", "a\x00", "a\x00b", "a\x00c", "\x00a",
		"%", "_", "a%", "a_", "*", "a*", "?", "[a]", "a/b", "a/", "/a", "a:b", "a:", ":a", "a+b", "a|b", "a,b", "{a}b",
		"{a}c", "{a}", "{}a",
		"1", "01", "1.0", "+1", "0x1", "1e0", "'", "''", `"`, `\`, `\\`, `\x00`, "NULL", "null", "nil", "true",
		"\u00e9", "e\u0301", "\ufb01", "fi", "\u212a", "K", "k", "\ufeffa", "\xff", "\xfe", "\xff\xfe", "\xc3", "\xc3\x28",
		"\xed\xa0\x80", "\ufffd",
		"id-1", "id-10", "id-100", "id-1 ", "e-mail", "email",
	}
	longest := strings.Repeat("long/", dedup.MaxKeyBytes/5+1)[:dedup.MaxKeyBytes]
	keys = append(keys, longest, longest[:dedup.MaxKeyBytes-1], longest[1:], longest[:dedup.MaxKeyBytes-1]+"\x00",
		"\x00"+longest[1:])
	base := "0123456789abcdef"
	keys = append(keys, base)
	for bit := range len(base) * 8 {
		flipped := []byte(base)
		flipped[bit/8] ^= 1 << (bit % 8)
		keys = append(keys, string(flipped))
	}
	for n := 1; n <= 64; n++ { // these lengths cross the block boundaries of common hash functions
		keys = append(keys, strings.Repeat("\x01", n), strings.Repeat("z", n)+"\x00")
	}
	return keys
}

// noOverMatching checks that similar keys are kept apart.
func noOverMatching(t *testing.T, subject Subject) {
	s := start(t, subject, long, long)
	keys := similarKeys()
	tokens := make(map[string]dedup.Token, len(keys))
	for _, key := range keys {
		if _, twice := tokens[key]; twice {
			t.Fatalf("the suite has %q twice", key)
		}
		s.wantAbsent(key)
		tokens[key] = s.acquire(key)
	}
	for i, key := range keys {
		switch i % 3 {
		case 0:
			s.complete(key, tokens[key], []byte(key))
		case 1:
			s.release(key, tokens[key])
		}
	}
	for i, key := range keys {
		switch i % 3 {
		case 0:
			record := s.wantRecord(key, dedup.Done, tokens[key])
			if !subject.ForgetsResults && string(record.Result) != key {
				t.Errorf("key %q has the result of %q", abbreviate(key), abbreviate(string(record.Result)))
			}
		case 1:
			s.wantAbsent(key)
		case 2:
			s.wantRecord(key, dedup.InProgress, tokens[key])
		}
	}
}

// manyKeys checks that records survive the store's growth.
func manyKeys(t *testing.T, subject Subject) {
	s := start(t, subject, long, long)
	n := min(20*subject.Rounds, 20_000)
	tokens := make([]dedup.Token, n)
	key := func(i int) string { return fmt.Sprintf("payment-%08d", i) }
	for i := range n {
		tokens[i] = s.acquire(key(i))
		if i%2 == 0 {
			s.complete(key(i), tokens[i], []byte(key(i)))
		}
	}
	for i := range n {
		want := dedup.InProgress
		if i%2 == 0 {
			want = dedup.Done
		}
		claim := s.wantOutcome(key(i), want)
		if claim.Token != tokens[i] {
			t.Fatalf("key %s has token %d, want %d", key(i), claim.Token, tokens[i])
		}
		if want == dedup.Done && !subject.ForgetsResults && string(claim.Result) != key(i) {
			t.Fatalf("key %s has result %q", key(i), claim.Result)
		}
	}
}
