package bolt_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/bolt"
)

// TestOpenRefuses: a file that is not ours is neither opened nor changed, and the
// error says what it is.
func TestOpenRefuses(t *testing.T) {
	// Each makes a file at path.
	boltFile := func(edit func(tx *bbolt.Tx) error) func(t *testing.T, path string) {
		return func(t *testing.T, path string) {
			db, err := bbolt.Open(path, 0o600, nil)
			if err != nil {
				t.Fatal(err)
			}
			if err := db.Update(edit); err != nil {
				t.Fatal(err)
			}
			if err := db.Close(); err != nil {
				t.Fatal(err)
			}
		}
	}
	content := func(s string) func(*testing.T, string) {
		return func(t *testing.T, path string) {
			if err := os.WriteFile(path, []byte(s), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	ours := func(version []byte, records bool) func(*testing.T, string) {
		return boltFile(func(tx *bbolt.Tx) error {
			header, err := tx.CreateBucket([]byte("keyspread dedup"))
			if err != nil {
				return err
			}
			if records {
				if _, err := tx.CreateBucket([]byte("records")); err != nil {
					return err
				}
			}
			return header.Put([]byte("version"), version)
		})
	}
	for _, row := range []struct {
		name string
		make func(*testing.T, string)
		want string
	}{
		{"text", content("key,count\nuser-1,5\n"), "not a bolt file"},
		{"much text", content(strings.Repeat("key,count\nuser-1,5\n", 10_000)), "not a bolt file"},
		{"zeros", content(string(make([]byte, 100_000))), "not a bolt file"},
		{"other program", boltFile(func(tx *bbolt.Tx) error { _, err := tx.CreateBucket([]byte("meta")); return err }), "another program"},
		{"version 1", ours([]byte{1}, true), "no release"},
		{"newer", ours([]byte{bolt.FormatVersion + 1}, true), "use a newer keyspread"},
		{"no version", ours(nil, true), "version"},
		{"no records", ours([]byte{bolt.FormatVersion}, false), "records are missing"},
	} {
		t.Run(row.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "claims")
			row.make(t, path)
			before, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			for range 2 { // the first attempt let go of the lock
				_, err = bolt.Open(path, bolt.Options{Lifetimes: short, LockTimeout: 100 * time.Millisecond})
				if err == nil || !strings.Contains(err.Error(), row.want) || !strings.Contains(err.Error(), path) {
					t.Errorf("got %v, want %q and the path", err, row.want)
				}
			}
			if after, err := os.ReadFile(path); err != nil || !bytes.Equal(before, after) {
				t.Errorf("the file was changed (%v)", err)
			}
		})
	}
	if _, err := bolt.Open(filepath.Join(t.TempDir(), "claims"), bolt.Options{}); err == nil {
		t.Error("a lease of 0 was taken")
	}
	missing := filepath.Join(t.TempDir(), "no such folder", "claims")
	if _, err := bolt.Open(missing, bolt.Options{Lifetimes: short}); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("missing folder: %v", err)
	}
}

// TestFileMode: ids are other people's data.
func TestFileMode(t *testing.T) {
	_, path := create(t, bolt.Options{Lifetimes: short})
	info, err := os.Stat(path)
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("mode %v, %v", info.Mode(), err)
	}
}

// TestLock: a second owner is refused in good time and told why; readers share.
func TestLock(t *testing.T) {
	store, path := create(t, bolt.Options{Lifetimes: short})
	began := time.Now()
	_, err := bolt.Open(path, bolt.Options{Lifetimes: short, LockTimeout: 50 * time.Millisecond})
	if err == nil || !strings.Contains(err.Error(), "open already, in another process or in this one") {
		t.Errorf("second owner: %v", err)
	}
	if took := time.Since(began); took > 5*time.Second {
		t.Errorf("refused after %s", took)
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	reopen(t, path, bolt.Options{Lifetimes: short, ReadOnly: true})
	reopen(t, path, bolt.Options{Lifetimes: short, ReadOnly: true})
}

// TestReadOnly: what is there is answered, what would have to be written is an error,
// and no file is made.
func TestReadOnly(t *testing.T) {
	store, path := create(t, bolt.Options{Lifetimes: short})
	claim, err := store.Claim(ctx, dedup.Key("p1"), 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := store.Complete(ctx, dedup.Key("p1"), claim.Token, []byte("paid"), 0); err != nil {
		t.Fatal(err)
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	reader := reopen(t, path, bolt.Options{Lifetimes: short, ReadOnly: true})
	if c, err := reader.Claim(ctx, dedup.Key("p1"), 1); err != nil || c.Outcome != dedup.Done || string(c.Result) != "paid" {
		t.Errorf("known key: %+v, %v", c, err)
	}
	for name, err := range map[string]error{
		"claim":    second(reader.Claim(ctx, dedup.Key("p2"), 1)),
		"batch":    reader.ClaimBatch(ctx, []dedup.Key{dedup.Key("p1"), dedup.Key("p2")}, 1, make([]dedup.Claim, 2)),
		"complete": reader.Complete(ctx, dedup.Key("p2"), 1, nil, 1),
		"release":  reader.Release(ctx, dedup.Key("p1"), 1, 1),
		"sweep":    second(reader.Sweep(ctx, 1<<40, 0)),
	} {
		if err == nil || !strings.Contains(err.Error(), "read only") {
			t.Errorf("%s: %v", name, err)
		}
	}
	missing := filepath.Join(t.TempDir(), "missing")
	if _, err := bolt.Open(missing, bolt.Options{Lifetimes: short, ReadOnly: true}); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("missing file: %v", err)
	}
	if _, err := os.Stat(missing); err == nil {
		t.Error("a reader made a file")
	}
}

func second[T any](_ T, err error) error { return err }
