package bolt_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/bolt"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// A corrupt record fails only its own key and adjacent missing keys.
func TestDamagedRecord(t *testing.T) {
	store, path := create(t, bolt.Options{Lifetimes: short})
	var keys []dedup.Key
	for i := range 300 {
		keys = append(keys, dedup.Key(fmt.Sprintf("key %03d", i)))
	}
	claims := make([]dedup.Claim, len(keys))
	if err := store.ClaimBatch(ctx, keys, 0, claims); err != nil {
		t.Fatal(err)
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	db, err := bbolt.Open(path, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	broken := map[string]func(value []byte) []byte{
		"key 010": func([]byte) []byte { return []byte("x") },
		"key 020": func([]byte) []byte { return nil },
		"key 030": func(value []byte) []byte { value[0] = 2; return value }, // in progress becomes done
		"key 031": func(value []byte) []byte { value[16]++; return value },
		"key 299": func(value []byte) []byte { return value[:len(value)-1] },
	}
	if err := db.Update(func(tx *bbolt.Tx) error {
		records := tx.Bucket([]byte("records"))
		for key, change := range broken {
			if err := records.Put([]byte(key), change(bytes.Clone(records.Get([]byte(key))))); err != nil {
				return err
			}
		}
		// Move a record to another key. TestDamagedKey covers keys that are corrupted in place.
		value := bytes.Clone(records.Get([]byte("key 200")))
		return errors.Join(records.Delete([]byte("key 200")), records.Put([]byte("key 20x"), value))
	}); err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	broken["key 20x"] = nil
	var reported []string
	lifetimes := dedup.Lifetimes{Lease: 20, TTL: 1} // Only the old claims can be swept at 12.
	store = reopen(t, path, bolt.Options{
		Lifetimes: lifetimes, NoSync: true, Swept: func(key dedup.Key) { reported = append(reported, string(key)) },
	})

	anyKey := regexp.MustCompile(`key \d`)
	// An error gives the fix, and no key, because keys may be personal data.
	explained := func(err error) bool {
		return err != nil && strings.Contains(err.Error(), "restore the file") && !anyKey.MatchString(err.Error())
	}
	for key := range broken {
		_, err := store.Claim(ctx, dedup.Key(key), 1)
		if !explained(err) {
			t.Errorf("%s: %v", key, err)
		}
	}
	for _, key := range []string{"key 010a", "key 009a", "key 299a", "key 20y"} {
		if c, err := store.Claim(ctx, dedup.Key(key), 1); !explained(err) {
			t.Errorf("%s, next to a corrupt record: %+v, %v", key, c, err)
		}
	}
	for i, key := range keys {
		if _, bad := broken[string(key)]; bad || string(key) == "key 200" {
			continue
		}
		if c, err := store.Claim(ctx, key, 1); err != nil || c.Outcome != dedup.InProgress || c.Token != claims[i].Token {
			t.Fatalf("%s: %+v, %v", key, c, err)
		}
	}
	if c, err := store.Claim(ctx, dedup.Key("key 100 and more"), 1); err != nil || c.Outcome != dedup.Claimed {
		t.Errorf("a new key: %+v, %v", c, err)
	}
	batch := []dedup.Key{dedup.Key("key 009"), dedup.Key("key 010"), dedup.Key("key 011"), dedup.Key("key 101a")}
	answers := make([]dedup.Claim, len(batch))
	err = store.ClaimBatch(ctx, batch, 1, answers)
	if !explained(err) || answers[0].Outcome != 0 || answers[3].Outcome != 0 {
		t.Errorf("batch: %+v, %v", answers, err)
	}
	walked, walkErr := 0, error(nil)
	for key, err := range store.Keys(ctx) {
		if err != nil {
			walkErr = err
		} else if walked++; key == nil {
			t.Error("a nil key")
		}
	}
	if walked != len(keys)+1 || !explained(walkErr) || !strings.Contains(walkErr.Error(), "6 records cannot be read") {
		t.Errorf("got %d keys and error %v, want %d keys and 6 unreadable records", walked, walkErr, len(keys)+1)
	}
	n, err := store.Sweep(ctx, 12)
	want := len(keys) - 5 - 1 // five are corrupt and one was moved
	if n != want || len(reported) != want || !explained(err) ||
		!strings.Contains(err.Error(), "6 records cannot be read") {
		t.Errorf("swept %d and reported %d: %v; want %d and 6 unreadable", n, len(reported), err, want)
	}
	if n := store.Len(); n != 1+6 {
		t.Errorf("%d records are left, want the new one and the 6 unreadable ones", n)
	}
}

// A flipped bit in a stored key misleads bbolt's search, but must not make any key look new.
func TestDamagedKey(t *testing.T) {
	const n = 500
	store, path := create(t, bolt.Options{Lifetimes: dedup.Lifetimes{Lease: 1 << 40}})
	keys := ids(n)
	if err := store.ClaimBatch(ctx, keys, 0, make([]dedup.Claim, n)); err != nil {
		t.Fatal(err)
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	intact, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	seed := testmode.Seed(t)
	rng := rand.New(rand.NewPCG(seed, 1))
	missed, reported := 0, 0
	for range 40 {
		key := keys[rng.IntN(n)]
		at, bit := rng.IntN(len(key)), byte(1)<<rng.IntN(7)
		flipped := bytes.Clone(key)
		flipped[at] ^= bit
		broken := filepath.Join(t.TempDir(), "damaged")
		if err := os.WriteFile(broken, bytes.ReplaceAll(intact, key, flipped), 0o600); err != nil {
			t.Fatal(err)
		}
		store, err := bolt.Open(broken, bolt.Options{Lifetimes: dedup.Lifetimes{Lease: 1 << 40}, NoSync: true})
		if err != nil {
			t.Fatal(err)
		}
		for _, key := range keys {
			switch claim, err := store.Claim(ctx, key, 1); {
			case err != nil:
				reported++
			case claim.Outcome != dedup.InProgress:
				missed++
			}
		}
		if err := store.Close(); err != nil {
			t.Error(err)
		}
	}
	if missed > 0 || reported == 0 {
		t.Errorf("seed %d: %d keys looked new, %d were errors", seed, missed, reported)
	}
}

// Tokens must not wrap around, and existing records must stay readable.
func TestTokenExhaustion(t *testing.T) {
	store, path := create(t, bolt.Options{Lifetimes: short})
	const largest = dedup.Token(1<<64 - 1)
	if err := store.Complete(ctx, dedup.Key("last"), largest, nil, 0); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		for i := range 3 {
			if c, err := store.Claim(ctx, dedup.Key(fmt.Sprint("new ", i)), 1); err == nil || c.Token != 0 ||
				!strings.Contains(err.Error(), "out of tokens") {
				t.Errorf("%+v, %v", c, err)
			}
		}
		if c, err := store.Claim(ctx, dedup.Key("last"), 101); err == nil || c.Token != 0 {
			t.Errorf("after its ttl: %+v, %v", c, err)
		}
		if c, err := store.Claim(ctx, dedup.Key("last"), 1); err != nil || c.Outcome != dedup.Done || c.Token != largest {
			t.Errorf("%+v, %v", c, err)
		}
		if err := store.Close(); err != nil {
			t.Fatal(err)
		}
		store = reopen(t, path, bolt.Options{Lifetimes: short, NoSync: true})
	}
}
