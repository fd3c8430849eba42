package bolt_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/bbolt"

	"github.com/keyspread/keyspread/bench/dedup/bolt"
)

// Open must reject an unrelated file without modifying it.
func TestOpenErrors(t *testing.T) {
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
	storeFile := func(version []byte, records bool) func(*testing.T, string) {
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
		{
			"other program", boltFile(func(tx *bbolt.Tx) error { _, err := tx.CreateBucket([]byte("meta")); return err }),
			"another program",
		},
		{"version 1", storeFile([]byte{1}, true), "version 1"},
		{"newer", storeFile([]byte{bolt.FormatVersion + 1}, true), "use a newer keyspread"},
		{"no version", storeFile(nil, true), "version"},
		{"no records", storeFile([]byte{bolt.FormatVersion}, false), "records are missing"},
	} {
		t.Run(row.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "claims")
			row.make(t, path)
			before, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			for range 2 { // the first attempt must release the lock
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
		t.Error("accepted a lease of 0")
	}
	missing := filepath.Join(t.TempDir(), "no such folder", "claims")
	if _, err := bolt.Open(missing, bolt.Options{Lifetimes: short}); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("missing folder: %v", err)
	}
}

// Keys may be personal data, so the file must be private.
func TestFileMode(t *testing.T) {
	_, path := create(t, bolt.Options{Lifetimes: short})
	info, err := os.Stat(path)
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("mode %v, %v", info.Mode(), err)
	}
}

// A second Open must fail within its LockTimeout. The clock is virtual, so a busy machine cannot delay it.
func TestLock(t *testing.T) { synctest.Test(t, testLock) }

func testLock(t *testing.T) {
	const timeout = 200 * time.Millisecond
	store, path := create(t, bolt.Options{Lifetimes: short})
	began := time.Now()
	_, err := bolt.Open(path, bolt.Options{Lifetimes: short, LockTimeout: timeout})
	if err == nil || !strings.Contains(err.Error(), "already open") {
		t.Errorf("second owner: %v", err)
	}
	if took := time.Since(began); took > timeout {
		t.Errorf("refused after %s", took)
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	reopen(t, path, bolt.Options{Lifetimes: short})
}

func TestIdentity(t *testing.T) {
	identity := func(store *bolt.Store) string {
		id, err := store.Identity(ctx)
		if err != nil || !strings.HasPrefix(id, "bolt:") {
			t.Fatalf("identity %q, %v", id, err)
		}
		if err := store.Close(); err != nil {
			t.Fatal(err)
		}
		return id
	}
	options := bolt.Options{Lifetimes: short, NoSync: true}
	store, path := create(t, options)
	first := identity(store)
	if err := os.Rename(path, path+".moved"); err != nil {
		t.Fatal(err)
	}
	if got := identity(reopen(t, path+".moved", options)); got != first {
		t.Errorf("the moved file has the identity %s, want %s", got, first)
	}
	if identity(reopen(t, path, options)) == first {
		t.Error("a new file at the same path has the same identity")
	}
}
