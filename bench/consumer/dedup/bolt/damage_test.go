package bolt_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/bolt"
	"github.com/keyspread/keyspread/bench/internal/testseed"
)

// Page size and page types of a bbolt file, from its internal/common/page.go.
const (
	pageBytes = 4096
	branch    = 1
	leaf      = 2
	freeList  = 16
)

// sampleDone and sampleInProgress count the keys of the sample file. Some results span several pages.
const sampleDone, sampleInProgress = 1000, 1000

// sample returns the bytes of a file with known records and some free pages.
func sample(t testing.TB) []byte {
	t.Helper()
	path := filepath.Join(t.TempDir(), "sample")
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{PageSize: pageBytes, NoSync: true}) // independent of the system page size
	if err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	store := reopen(t, path, bolt.Options{Lifetimes: dedup.Lifetimes{Lease: 1 << 40}, NoSync: true})
	keys := ids(sampleDone + sampleInProgress)
	claims := make([]dedup.Claim, len(keys))
	if err := store.ClaimBatch(ctx, keys, 0, claims); err != nil {
		t.Fatal(err)
	}
	for i := range sampleDone {
		result := []byte("paid")
		if i%100 == 0 {
			result = bytes.Repeat(result, 3000)
		}
		if err := store.Complete(ctx, keys[i], claims[i].Token, result, 0); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 300 { // create free pages
		key := dedup.Key(fmt.Sprint("gone ", i))
		claim, err := store.Claim(ctx, key, 0)
		if err != nil {
			t.Fatal(err)
		}
		if err := store.Release(ctx, key, claim.Token, 0); err != nil {
			t.Fatal(err)
		}
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	intact, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return intact
}

// damaged writes a modified copy of a file.
func damaged(t testing.TB, intact []byte, change func(b []byte) []byte) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "damaged")
	if err := os.WriteFile(path, change(bytes.Clone(intact)), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// within fails the test if do hangs.
func within(t testing.TB, what string, do func()) {
	t.Helper()
	ended := make(chan struct{})
	go func() { defer close(ended); do() }()
	select {
	case <-ended:
	case <-time.After(30 * time.Second):
		stacks := make([]byte, 1<<16)
		t.Fatalf("%s hangs\n%s", what, stacks[:runtime.Stack(stacks, true)])
	}
}

// isFree checks that the file lock was released, by restoring the contents in place and opening
// the file.
func isFree(t testing.TB, path string, intact []byte) {
	t.Helper()
	if err := os.WriteFile(path, intact, 0o600); err != nil {
		t.Fatal(err)
	}
	store, err := bolt.Open(path, bolt.Options{Lifetimes: short, NoSync: true, LockTimeout: 100 * time.Millisecond})
	if err != nil {
		t.Errorf("file lock was not released: %v", err)
		return
	}
	if err := store.Close(); err != nil {
		t.Error(err)
	}
}

// corrupt corrupts random pages other than the meta pages.
func corrupt(rng *rand.Rand, b []byte) []byte {
	pages := len(b)/pageBytes - 2
	page := func() []byte { p := 2 + rng.IntN(pages); return b[p*pageBytes : (p+1)*pageBytes] }
	switch rng.IntN(8) {
	case 0:
		return b[:2*pageBytes+rng.IntN(len(b)-2*pageBytes)]
	case 1: // random bytes
		for p, i := page(), 0; i < len(p); i++ {
			p[i] = byte(rng.Uint32())
		}
	case 2: // a page that was never written
		clear(page())
	case 3: // a corrupt page header
		for p := page(); ; {
			p[rng.IntN(64)] = byte(rng.Uint32())
			if rng.IntN(3) == 0 {
				break
			}
		}
	case 4: // misdirected write
		copy(page(), page())
	case 5: // corrupt page IDs and offsets
		for p, n := page(), 1+rng.IntN(6); n > 0; n-- {
			p[16+rng.IntN(200)] = byte(rng.IntN(40))
		}
	default:
		for n := 1 + rng.IntN(8); n > 0; n-- {
			page()[rng.IntN(pageBytes)] ^= 1 << rng.IntN(8)
		}
	}
	return b
}

// keepLengths restores the overflow count of every page. A corrupt count on the free list would
// stall the next commit, as the package comment explains.
func keepLengths(b, intact []byte) []byte {
	for p := 2 * pageBytes; p+16 <= len(b); p += pageBytes {
		copy(b[p+12:p+16], intact[p+12:])
	}
	return b
}

// exerciseStore calls every method and counts errors and wrong results.
func exerciseStore(t testing.TB, store *bolt.Store, now dedup.Time) (failed, incorrect int) {
	t.Helper()
	keys := ids(sampleDone + sampleInProgress)
	for i := 0; i < len(keys); i += 7 {
		claim, err := store.Claim(ctx, keys[i], now)
		want := dedup.InProgress
		if i < sampleDone {
			want = dedup.Done
		}
		switch {
		case err != nil:
			failed++
		case claim.Outcome != want, want == dedup.Done && !strings.HasPrefix(string(claim.Result), "paid"):
			incorrect++
		}
	}
	if store.Check(ctx) != nil {
		failed++
	}
	if _, err := store.Sweep(ctx, now, 0); err != nil {
		failed++
	}
	for _, err := range store.Keys(ctx) {
		if err != nil {
			failed++
		}
	}
	for i := range 20 {
		key := dedup.Key(fmt.Sprint("new ", i))
		claim, err := store.Claim(ctx, key, now)
		if err == nil {
			err = store.Complete(ctx, key, claim.Token, nil, now)
		}
		if err != nil {
			failed++
		}
	}
	return failed, incorrect
}

// After random corruption, before or after Open, no call may hang or panic and the lock must be
// released. Any wrong result must be accompanied by an error, at least from Check.
func TestDamagedFile(t *testing.T) {
	intact := sample(t)
	seed := testseed.Get(t)
	rng := rand.New(rand.NewPCG(seed, 1))
	refused, failed, lived := 0, 0, 0
	rounds := 150
	if testing.Short() {
		rounds = 30
	}
	for round := range rounds {
		open := round%3 == 0
		path := damaged(t, intact, func(b []byte) []byte {
			if open {
				return b
			}
			return corrupt(rng, b)
		})
		options := bolt.Options{Lifetimes: dedup.Lifetimes{Lease: 10}, NoSync: true, LockTimeout: 100 * time.Millisecond}
		var store *bolt.Store
		var err error
		within(t, fmt.Sprintf("seed %d, round %d: open", seed, round), func() { store, err = bolt.Open(path, options) })
		if err != nil {
			refused++
			isFree(t, path, intact)
			continue
		}
		if open {
			file, err := os.OpenFile(path, os.O_RDWR, 0)
			if err != nil {
				t.Fatal(err)
			}
			rest := keepLengths(corrupt(rng, bytes.Clone(intact)), intact)
			if _, err := file.WriteAt(rest, 0); err != nil {
				t.Fatal(err)
			}
			if err := errors.Join(file.Truncate(int64(len(rest))), file.Close()); err != nil {
				t.Fatal(err)
			}
		}
		var bad, incorrect int
		within(t, fmt.Sprintf("seed %d, round %d: a call", seed, round), func() {
			bad, incorrect = exerciseStore(t, store, 5)
		})
		within(t, "close", func() { _ = store.Close() })
		switch {
		case incorrect > 0 && bad == 0:
			t.Errorf("seed %d, round %d: %d incorrect results without any error", seed, round, incorrect)
		case bad > 0:
			failed++
		default:
			lived++
		}
		isFree(t, path, intact)
	}
	t.Logf("seed %d: %d rejected by Open, %d failed later, %d unaffected", seed, refused, failed, lived)
	if refused == 0 || failed == 0 {
		t.Error("the corruption was never detected")
	}
}

// pagesOf returns the IDs of pages of the given type, including stale pages.
func pagesOf(b []byte, kind uint16) (pages []int) {
	for p := 2; p < len(b)/pageBytes; p++ {
		page := b[p*pageBytes:]
		if binary.NativeEndian.Uint64(page) == uint64(p) && binary.NativeEndian.Uint16(page[8:]) == kind {
			pages = append(pages, p)
		}
	}
	return pages
}

// Open must reject structural corruption and release the lock.
func TestOpenChecksPages(t *testing.T) {
	intact := sample(t)
	branches, leaves, lists := pagesOf(intact, branch), pagesOf(intact, leaf), pagesOf(intact, freeList)
	if len(branches) == 0 || len(lists) == 0 {
		t.Fatalf("sample file has branch pages %v and freelist pages %v", branches, lists)
	}
	of := func(pages []int, change func(number int, page []byte)) func([]byte) []byte {
		return func(b []byte) []byte {
			for _, p := range pages {
				change(p, b[p*pageBytes:(p+1)*pageBytes])
			}
			return b
		}
	}
	for name, change := range map[string]func([]byte) []byte{
		"duplicate child page":    of(branches, func(_ int, page []byte) { copy(page[16+8:16+16], page[32+8:32+16]) }),
		"a branch with no child":  of(branches, func(_ int, page []byte) { clear(page[10:12]) }),
		"a child beyond the file": of(branches, func(_ int, page []byte) { page[16+8+6] = 1 }),
		"keys out of order":       of(branches, func(_ int, page []byte) { copy(page[16:16+8], page[32:32+8]) }),
		"missing freelist":        of(lists, func(_ int, page []byte) { page[8] = leaf }),
		"too many free pages":     of(lists, func(_ int, page []byte) { binary.NativeEndian.PutUint16(page[10:], 0xfffe) }),
		"a free page that is in use": of(lists, func(_ int, page []byte) {
			// Replace a free page ID with the next, used page, which keeps the list sorted.
			free := make([]int, binary.NativeEndian.Uint16(page[10:]))
			for i := range free {
				free[i] = int(binary.NativeEndian.Uint64(page[16+8*i:]))
			}
			for i, p := range free {
				if !slices.Contains(free, p+1) && slices.Contains(leaves, p+1) {
					binary.NativeEndian.PutUint64(page[16+8*i:], uint64(p+1))
					return
				}
			}
		}),
		"free pages out of order": of(lists, func(_ int, page []byte) { clear(page[16:24]) }),
		"both meta pages": func(b []byte) []byte {
			b[20], b[pageBytes+20] = 0, 0
			return b
		},
		"cut short": func(b []byte) []byte { return b[:len(b)/3] },
	} {
		t.Run(name, func(t *testing.T) {
			path := damaged(t, intact, change)
			for range 2 {
				within(t, "open", func() {
					store, err := bolt.Open(path, bolt.Options{Lifetimes: short, LockTimeout: 100 * time.Millisecond})
					if err == nil {
						_ = store.Close()
						t.Error("Open succeeded, want an error")
						return
					}
					if !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), "from a backup") {
						t.Errorf("error should name the file and a fix: %v", err)
					}
				})
			}
			isFree(t, path, intact)
		})
	}
	// One valid meta page is enough.
	for page := range 2 {
		path := damaged(t, intact, func(b []byte) []byte { b[page*pageBytes+20]++; return b })
		if err := reopen(t, path, bolt.Options{Lifetimes: short, NoSync: true}).Check(ctx); err != nil {
			t.Errorf("corrupt meta page %d: %v", page, err)
		}
	}
}

// Overwriting an open file makes bbolt panic while holding its locks. Calls and Close must still
// return.
func TestCloseAfterDamage(t *testing.T) {
	intact := sample(t)
	for name, overwrite := range map[string]func(file *os.File) error{
		"all but the meta pages": func(file *os.File) error {
			_, err := file.WriteAt(make([]byte, len(intact)-2*pageBytes), 2*pageBytes)
			return err
		},
		"everything": func(file *os.File) error {
			_, err := file.WriteAt(make([]byte, len(intact)), 0)
			return err
		},
		"truncated to zero bytes": func(file *os.File) error { return file.Truncate(0) },
	} {
		t.Run(name, func(t *testing.T) {
			path := damaged(t, intact, func(b []byte) []byte { return b })
			store := reopen(t, path, bolt.Options{Lifetimes: dedup.Lifetimes{Lease: 1 << 40}, NoSync: true})
			file, err := os.OpenFile(path, os.O_RDWR, 0)
			if err != nil {
				t.Fatal(err)
			}
			if err := errors.Join(overwrite(file), file.Close()); err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			keys := ids(20)
			for i, key := range keys {
				within(t, "a completion", func() { err = store.Complete(ctx, key, dedup.Token(i+1), nil, 0) })
				if err == nil {
					t.Errorf("key %d: Complete succeeded on a destroyed file", i)
				}
			}
			within(t, "a batch", func() { err = store.ClaimBatch(ctx, keys, 0, make([]dedup.Claim, len(keys))) })
			if err == nil || !strings.Contains(err.Error(), "from a backup") {
				t.Errorf("ClaimBatch on a destroyed file: %v", err)
			}
			for range 2 {
				within(t, "close", func() { err = store.Close() })
				t.Log(err)
			}
			if took := time.Since(began); took > 10*time.Second {
				t.Errorf("it took %s", took)
			}
			isFree(t, path, intact)
		})
	}
}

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

	for key := range broken {
		_, err := store.Claim(ctx, dedup.Key(key), 1)
		if err == nil || !strings.Contains(err.Error(), fmt.Sprintf("%q", key)) {
			t.Errorf("%s: %v", key, err)
		}
	}
	for _, key := range []string{"key 010a", "key 009a", "key 299a", "key 20y"} {
		if c, err := store.Claim(ctx, dedup.Key(key), 1); err == nil {
			t.Errorf("%s, next to a corrupt record: %+v", key, c)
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
	if err == nil || !strings.Contains(err.Error(), "1 failed") {
		t.Errorf("batch: %v", err)
	}
	for i, want := range []dedup.Outcome{dedup.InProgress, 0, dedup.InProgress, dedup.Claimed} {
		if answers[i].Outcome != want {
			t.Errorf("batch, %s: %s, want %s", batch[i], answers[i].Outcome, want)
		}
	}
	if err := store.Check(ctx); err == nil || !strings.Contains(err.Error(), "6 records cannot be read") {
		t.Errorf("check: %v", err)
	}
	walked, walkErr := 0, error(nil)
	for key, err := range store.Keys(ctx) {
		if err != nil {
			walkErr = err
		} else if walked++; key == nil {
			t.Error("a nil key")
		}
	}
	if walked != len(keys)+2 || walkErr == nil || !strings.Contains(walkErr.Error(), "6 records cannot be read") {
		t.Errorf("got %d keys and error %v, want %d keys and 6 unreadable records", walked, walkErr, len(keys)+2)
	}
	n, err := store.Sweep(ctx, 12, 0)
	want := len(keys) - 5 - 1 // five are corrupt and one was moved
	if n != want || len(reported) != want || err == nil || !strings.Contains(err.Error(), "6 records cannot be read") {
		t.Errorf("swept %d and reported %d: %v; want %d and 6 unreadable", n, len(reported), err, want)
	}
	stats, err := store.Stats()
	if err != nil || stats.Unreadable != 6 || stats.Records != 2+6 {
		t.Errorf("%+v, %v", stats, err)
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
	seed := testseed.Get(t)
	rng := rand.New(rand.NewPCG(seed, 1))
	missed, reported := 0, 0
	for range 40 {
		key := keys[rng.IntN(n)]
		at, bit := rng.IntN(len(key)), byte(1)<<rng.IntN(7)
		broken := damaged(t, intact, func(b []byte) []byte {
			for from := 0; ; from++ {
				next := bytes.Index(b[from:], key)
				if next < 0 {
					return b
				}
				from += next
				b[from+at] ^= bit
			}
		})
		store, err := bolt.Open(broken, bolt.Options{Lifetimes: dedup.Lifetimes{Lease: 1 << 40}, NoSync: true})
		if err != nil {
			continue // Open detected the corruption
		}
		for _, key := range keys {
			switch claim, err := store.Claim(ctx, key, 1); {
			case err != nil:
				reported++
			case claim.Outcome != dedup.InProgress:
				missed++
			}
		}
		if store.Check(ctx) == nil {
			t.Errorf("seed %d: Check missed the corruption", seed)
		}
		if err := store.Close(); err != nil {
			t.Error(err)
		}
	}
	if missed > 0 || reported == 0 {
		t.Errorf("seed %d: %d keys looked new, %d were errors", seed, missed, reported)
	}
}

// Records dropped from the end of a leaf are detected only by the record count.
func TestCheckFindsMissing(t *testing.T) {
	intact := sample(t)
	path := damaged(t, intact, func(b []byte) []byte {
		for _, p := range pagesOf(b, leaf) {
			page := b[p*pageBytes:]
			if n := binary.NativeEndian.Uint16(page[10:]); n > 3 {
				binary.NativeEndian.PutUint16(page[10:], n-1)
			}
		}
		return b
	})
	store := reopen(t, path, bolt.Options{Lifetimes: short, NoSync: true})
	if err := store.Check(ctx); err == nil || !strings.Contains(err.Error(), "records, want") {
		t.Errorf("%v", err)
	}
	if err := reopen(t, damaged(t, intact, func(b []byte) []byte { return b }),
		bolt.Options{Lifetimes: short}).Check(ctx); err != nil {
		t.Errorf("intact file: %v", err)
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
