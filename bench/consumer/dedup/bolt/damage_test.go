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

// Layout of a bolt file, as far as the tests damage it on purpose: bbolt's
// internal/common/page.go and meta.go.
const (
	pageBytes = 4096
	branch    = 1
	leaf      = 2
	freeList  = 16
)

// sampleDone and sampleHeld are the numbers of keys of sample; of those that are done
// each tenth has a result over several pages.
const sampleDone, sampleHeld = 1000, 1000

// sample makes a file of known records, with free pages, and returns its bytes.
func sample(t testing.TB) []byte {
	t.Helper()
	path := filepath.Join(t.TempDir(), "sample")
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{PageSize: pageBytes, NoSync: true}) // wherever the test runs
	if err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	store := reopen(t, path, bolt.Options{Lifetimes: dedup.Lifetimes{Lease: 1 << 40}, NoSync: true})
	keys := ids(sampleDone + sampleHeld)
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
	for i := range 300 { // and pages that are free again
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

// damaged writes a file that is given and changed.
func damaged(t testing.TB, intact []byte, change func(b []byte) []byte) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "damaged")
	if err := os.WriteFile(path, change(bytes.Clone(intact)), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// within fails the test if do takes too long: a hang is what these tests are about.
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

// isFree puts a whole file in the place of a damaged one, keeping the file itself, and
// opens it: the lock on it has to be free.
func isFree(t testing.TB, path string, intact []byte) {
	t.Helper()
	if err := os.WriteFile(path, intact, 0o600); err != nil {
		t.Fatal(err)
	}
	store, err := bolt.Open(path, bolt.Options{Lifetimes: short, NoSync: true, LockTimeout: 100 * time.Millisecond})
	if err != nil {
		t.Errorf("the lock is kept: %v", err)
		return
	}
	if err := store.Close(); err != nil {
		t.Error(err)
	}
}

// spoil damages a file in one of several ways, all of its pages but the two heads.
func spoil(rng *rand.Rand, b []byte) []byte {
	pages := len(b)/pageBytes - 2
	page := func() []byte { p := 2 + rng.IntN(pages); return b[p*pageBytes : (p+1)*pageBytes] }
	switch rng.IntN(8) {
	case 0:
		return b[:2*pageBytes+rng.IntN(len(b)-2*pageBytes)]
	case 1: // noise
		for p, i := page(), 0; i < len(p); i++ {
			p[i] = byte(rng.Uint32())
		}
	case 2: // never written
		clear(page())
	case 3: // the head of a page
		for p := page(); ; {
			p[rng.IntN(64)] = byte(rng.Uint32())
			if rng.IntN(3) == 0 {
				break
			}
		}
	case 4: // another page
		copy(page(), page())
	case 5: // numbers of pages and offsets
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

// keepLengths puts the lengths of all pages back. bolt believes that of its list of free
// pages when it commits, and frees up to 2^32 of them one by one: see the package's
// comment on damage.
func keepLengths(b, intact []byte) []byte {
	for p := 2 * pageBytes; p+16 <= len(b); p += pageBytes {
		copy(b[p+12:p+16], intact[p+12:])
	}
	return b
}

// use makes all kinds of calls on a sample and counts errors, and answers that are wrong.
func use(t testing.TB, store *bolt.Store, now dedup.Time) (failed, wrong int) {
	t.Helper()
	keys := ids(sampleDone + sampleHeld)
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
			wrong++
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
	return failed, wrong
}

// TestDamagedFile spoils a file in all kinds of ways before it is opened, and in all but
// one while it is open. Whatever that hits, every call returns, Open and Close included,
// nothing panics, the lock is free afterwards, and no key is answered wrongly without an
// error, if only of Check.
func TestDamagedFile(t *testing.T) {
	intact := sample(t)
	seed := testseed.Get(t)
	rng := rand.New(rand.NewPCG(seed, 1))
	refused, failed, lived := 0, 0, 0
	for round := range 150 {
		open := round%3 == 0
		path := damaged(t, intact, func(b []byte) []byte {
			if open {
				return b
			}
			return spoil(rng, b)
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
			rest := keepLengths(spoil(rng, bytes.Clone(intact)), intact)
			if _, err := file.WriteAt(rest, 0); err != nil {
				t.Fatal(err)
			}
			if err := errors.Join(file.Truncate(int64(len(rest))), file.Close()); err != nil {
				t.Fatal(err)
			}
		}
		var bad, wrong int
		within(t, fmt.Sprintf("seed %d, round %d: a call", seed, round), func() { bad, wrong = use(t, store, 5) })
		within(t, "close", func() { _ = store.Close() })
		switch {
		case wrong > 0 && bad == 0:
			t.Errorf("seed %d, round %d: %d keys were answered wrongly, and nothing was noticed", seed, round, wrong)
		case bad > 0:
			failed++
		default:
			lived++
		}
		isFree(t, path, intact)
	}
	t.Logf("seed %d: %d refused at open, %d failed later, %d lived (damage to a free page, or to nothing that is read)", seed, refused, failed, lived)
	if refused == 0 || failed == 0 {
		t.Error("no damage was met: the test tests nothing")
	}
}

// pagesOf returns the numbers of the pages of a kind that say they are where they are.
// Some may be of earlier transactions.
func pagesOf(b []byte, kind uint16) (pages []int) {
	for p := 2; p < len(b)/pageBytes; p++ {
		head := b[p*pageBytes:]
		if binary.NativeEndian.Uint64(head) == uint64(p) && binary.NativeEndian.Uint16(head[8:]) == kind {
			pages = append(pages, p)
		}
	}
	return pages
}

// TestOpenLooksAtPages: damage to what holds a file together is found before bolt comes
// upon it, and the lock is given back. A branch that leads to itself would exhaust the
// stack, which ends the process whatever it does.
func TestOpenLooksAtPages(t *testing.T) {
	intact := sample(t)
	branches, leaves, lists := pagesOf(intact, branch), pagesOf(intact, leaf), pagesOf(intact, freeList)
	if len(branches) == 0 || len(lists) == 0 {
		t.Fatalf("the sample has branches %v and lists of free pages %v", branches, lists)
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
		"a branch that leads to itself": of(branches, func(number int, page []byte) {
			for i := range int(binary.NativeEndian.Uint16(page[10:])) {
				binary.NativeEndian.PutUint64(page[16+16*i+8:], uint64(number))
			}
		}),
		"a branch with a child twice": of(branches, func(_ int, page []byte) { copy(page[16+8:16+16], page[32+8:32+16]) }),
		"a branch with no child":      of(branches, func(_ int, page []byte) { clear(page[10:12]) }),
		"a child beyond the file":     of(branches, func(_ int, page []byte) { page[16+8+6] = 1 }),
		"keys out of order":           of(branches, func(_ int, page []byte) { copy(page[16:16+8], page[32:32+8]) }),
		"no list of free pages":       of(lists, func(_ int, page []byte) { page[8] = leaf }),
		"too many free pages":         of(lists, func(_ int, page []byte) { binary.NativeEndian.PutUint16(page[10:], 0xfffe) }),
		"a free page that is in use": of(lists, func(_ int, page []byte) {
			// A leaf in use takes the place of the free page before it, so that the order holds.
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
		"both heads": func(b []byte) []byte {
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
						t.Error("it was opened")
						return
					}
					if !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), "restore it from a copy") {
						t.Errorf("the error names neither file nor remedy: %v", err)
					}
				})
			}
			isFree(t, path, intact)
		})
	}
	// One head is enough: the other is that of the transaction before.
	for head := range 2 {
		path := damaged(t, intact, func(b []byte) []byte { b[head*pageBytes+20]++; return b })
		if err := reopen(t, path, bolt.Options{Lifetimes: short, NoSync: true}).Check(ctx); err != nil {
			t.Errorf("without head %d: %v", head, err)
		}
	}
}

// TestCloseAfterDamage overwrites a file while it is open, so that bolt panics in a
// transaction and again while it undoes that, and keeps its locks. Whoever waits is
// answered, Close returns in good time, and the file is free.
func TestCloseAfterDamage(t *testing.T) {
	intact := sample(t)
	for name, overwrite := range map[string]func(file *os.File) error{
		"all but the heads": func(file *os.File) error {
			_, err := file.WriteAt(make([]byte, len(intact)-2*pageBytes), 2*pageBytes)
			return err
		},
		"everything": func(file *os.File) error {
			_, err := file.WriteAt(make([]byte, len(intact)), 0)
			return err
		},
		"cut to nothing": func(file *os.File) error { return file.Truncate(0) },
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
					t.Errorf("key %d was completed in a file that is gone", i)
				}
			}
			within(t, "a batch", func() { err = store.ClaimBatch(ctx, keys, 0, make([]dedup.Claim, len(keys))) })
			if err == nil || !strings.Contains(err.Error(), "restore it from a copy") {
				t.Errorf("a batch in a file that is gone: %v", err)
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

// TestDamagedRecord: a record that cannot be read is an error that names its key, at that
// key and at those whose place is beside it. All others are answered, claimed, swept and
// walked over as before, and the sweep tells how many it could not read.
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
		"key 030": func(value []byte) []byte { value[0] = 2; return value }, // done, says a flipped bit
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
		// A key that has changed: its record is that of another one. (Its place has changed
		// too, so that nothing tells of the other one: TestDamagedKey has the usual case.)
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
	store = reopen(t, path, bolt.Options{Lifetimes: lifetimes, NoSync: true, Swept: func(key dedup.Key) { reported = append(reported, string(key)) }})

	for key := range broken {
		_, err := store.Claim(ctx, dedup.Key(key), 1)
		if err == nil || !strings.Contains(err.Error(), fmt.Sprintf("%q", key)) {
			t.Errorf("%s: %v", key, err)
		}
	}
	for _, key := range []string{"key 010a", "key 009a", "key 299a", "key 20y"} {
		if c, err := store.Claim(ctx, dedup.Key(key), 1); err == nil {
			t.Errorf("%s, beside a record that cannot be read: %+v", key, c)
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
		t.Errorf("%d keys and then %v, want %d and 6 that cannot be read", walked, walkErr, len(keys)+2)
	}
	n, err := store.Sweep(ctx, 12, 0)
	want := len(keys) - 5 - 1 // and one is under another key
	if n != want || len(reported) != want || err == nil || !strings.Contains(err.Error(), "6 records cannot be read") {
		t.Errorf("swept %d and told of %d: %v; want %d and 6 that cannot be read", n, len(reported), err, want)
	}
	stats, err := store.Stats()
	if err != nil || stats.Unreadable != 6 || stats.Records != 2+6 {
		t.Errorf("%+v, %v", stats, err)
	}
}

// TestDamagedKey changes one key in the bytes of a leaf, as a flipped bit does, for each
// key in turn: neither it nor any other key is then taken for new. bolt alone says of it,
// and of others that its search compares with it, that they are not there.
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
			continue // the key stands in a branch as well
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
			t.Errorf("seed %d: Check does not notice", seed)
		}
		if err := store.Close(); err != nil {
			t.Error(err)
		}
	}
	if missed > 0 || reported == 0 {
		t.Errorf("seed %d: %d keys were taken for new, %d were errors", seed, missed, reported)
	}
}

// TestCheckFindsMissing: records that the end of a leaf does not hold any more look like
// none, to bolt and to each call, and are found by their number.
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
	if err := store.Check(ctx); err == nil || !strings.Contains(err.Error(), "records are there, want") {
		t.Errorf("%v", err)
	}
	if err := reopen(t, damaged(t, intact, func(b []byte) []byte { return b }), bolt.Options{Lifetimes: short}).Check(ctx); err != nil {
		t.Errorf("a whole file: %v", err)
	}
}

// TestTokensEnd: after the largest token there is no further claim, and no small one,
// however often one is asked for. What is claimed and done stays so.
func TestTokensEnd(t *testing.T) {
	store, path := create(t, bolt.Options{Lifetimes: short})
	const largest = dedup.Token(1<<64 - 1)
	if err := store.Complete(ctx, dedup.Key("last"), largest, nil, 0); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		for i := range 3 {
			if c, err := store.Claim(ctx, dedup.Key(fmt.Sprint("new ", i)), 1); err == nil || c.Token != 0 || !strings.Contains(err.Error(), "out of tokens") {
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
