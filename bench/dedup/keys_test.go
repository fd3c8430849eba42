package dedup_test

import (
	"testing"

	"github.com/keyspread/keyspread/bench/dedup"
)

// Stores hold these keys, so a change of the format would repeat effects.
func TestScopedFormat(t *testing.T) {
	for scope, want := range map[string]string{"": "p:1", "ledger": "ledger:p:1", "eu:a b": "eu%3Aa+b:p:1"} {
		if got := dedup.Scoped(scope, dedup.Key("p:1")); string(got) != want {
			t.Errorf("scope %q: got %q, want %q", scope, got, want)
		}
	}
}

// This tries every scope and key of up to three characters that the escaping treats specially.
func TestScopedKeysNeverCollide(t *testing.T) {
	words := []string{""}
	for i := 0; len(words[i]) < 3; i++ {
		for _, c := range ":%3A +" {
			words = append(words, words[i]+string(c))
		}
	}
	seen := map[string][2]string{}
	for _, scope := range words[1:] {
		for _, key := range words {
			scoped := string(dedup.Scoped(scope, dedup.Key(key)))
			pair := [2]string{scope, key}
			if other, ok := seen[scoped]; ok {
				t.Fatalf("%q and %q both give %q", other, pair, scoped)
			}
			seen[scoped] = pair
		}
	}
}
