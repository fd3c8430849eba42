//go:build linux

package bolt_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/bolt"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// fullDirEnv is the environment variable that passes a directory to the child process.
const fullDirEnv = "KEYSPREAD_BOLT_FULL"

// With a file size limit of 256 KiB, writes must fail cleanly and existing records must stay
// readable. Writes must resume when the limit is lifted.
func TestFullDisk(t *testing.T) {
	testmode.RaceNightly(t)
	if dir := os.Getenv(fullDirEnv); dir != "" {
		signal.Ignore(syscall.SIGXFSZ)
		limit := func(bytes uint64) {
			all := syscall.Rlimit{}
			if err := syscall.Getrlimit(syscall.RLIMIT_FSIZE, &all); err != nil {
				t.Fatal(err)
			}
			all.Cur = min(bytes, all.Max)
			if err := syscall.Setrlimit(syscall.RLIMIT_FSIZE, &all); err != nil {
				t.Fatal(err)
			}
		}
		fillDisk(t, filepath.Join(dir, "claims"), func() { limit(256 << 10) }, func() { limit(1 << 40) })
		return
	}
	child := exec.Command(os.Args[0], "-test.run", "^TestFullDisk$", "-test.v")
	child.Env = append(os.Environ(), fullDirEnv+"="+t.TempDir())
	out, err := child.CombinedOutput()
	if err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	t.Logf("%s", out)
}

// This repeats TestFullDisk on a real 256 KiB file system. It needs permission to mount.
func TestFullFileSystem(t *testing.T) {
	testmode.RaceNightly(t)
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=256k"); err != nil {
		t.Skipf("this process may not mount a small file system: %v", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
	fillDisk(t, filepath.Join(dir, "claims"), func() {}, func() {
		if err := syscall.Mount("tmpfs", dir, "tmpfs", syscall.MS_REMOUNT, "size=64m"); err != nil {
			t.Fatal(err)
		}
	})
}

func fillDisk(t *testing.T, path string, limitSpace, restoreSpace func()) {
	store := reopen(t, path, bolt.Options{Lifetimes: short, NoSync: true})
	won := make(map[string]dedup.Token)
	pending := make(map[string]dedup.Token) // completions that failed for lack of space
	var failure error
	next := 0
	for ; next < 20; next++ { // these claims stay in progress while the disk fills up
		claim, err := store.Claim(ctx, paymentID(uint64(next)), 0)
		if err != nil {
			t.Fatal(err)
		}
		won[string(paymentID(uint64(next)))] = claim.Token
		pending[string(paymentID(uint64(next)))] = claim.Token
	}
	limitSpace()
	for failures := 0; failures < 20; next++ {
		if next == 100_000 {
			t.Fatal("the disk never filled up")
		}
		key := paymentID(uint64(next))
		claim, err := store.Claim(ctx, key, 0)
		switch {
		case err != nil:
			failures++
			failure = err
			if claim.Outcome != 0 || claim.Token != 0 {
				t.Errorf("%v, but also %+v", err, claim)
			}
		case claim.Outcome != dedup.Claimed:
			t.Fatalf("%s: %+v", key, claim)
		default:
			won[string(key)] = claim.Token
			if err := store.Complete(ctx, key, claim.Token, []byte("receipt"), 0); err != nil {
				failures++
				pending[string(key)] = claim.Token
			}
		}
	}
	if len(won) == 20 {
		t.Fatal("nothing was claimed")
	}
	large := make([]byte, 1<<19)
	for i := range uint64(20) {
		key := paymentID(i)
		if err := store.Complete(ctx, key, pending[string(key)], large, 0); err == nil {
			t.Error("storing a 512 KiB result succeeded on a full disk")
		}
	}
	if !errors.Is(failure, syscall.ENOSPC) && !errors.Is(failure, syscall.EFBIG) {
		t.Logf("bbolt hides the cause: %v", failure)
	}
	check := func(when string) {
		for i := range next {
			key := paymentID(uint64(i))
			r, ok, err := store.Peek(ctx, key, 0)
			if err != nil || ok != (won[string(key)] != 0) || r.Token != won[string(key)] {
				t.Fatalf("%s, key %d: %+v, %v, %v; want token %d", when, i, r, ok, err, won[string(key)])
			}
			want := dedup.Done
			if pending[string(key)] != 0 {
				want = dedup.InProgress
			}
			if ok && r.Outcome != want {
				t.Fatalf("%s, key %d: %s, want %s", when, i, r.Outcome, want)
			}
		}
	}
	check("full")
	if n := store.Len(); n != len(won) {
		t.Errorf("full: %d records, want %d", n, len(won))
	}
	restoreSpace()
	for i := range 500 {
		key := dedup.Key(fmt.Sprint("later ", i))
		if claim, err := store.Claim(ctx, key, 0); err != nil || claim.Outcome != dedup.Claimed {
			t.Fatalf("after freeing space: %+v, %v", claim, err)
		}
	}
	check("space again")
	late := len(pending)
	for key, token := range pending {
		if err := store.Complete(ctx, dedup.Key(key), token, []byte("receipt"), 0); err != nil {
			t.Fatal(err)
		}
		delete(pending, key)
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	store = reopen(t, path, bolt.Options{Lifetimes: short})
	check("opened again")
	t.Logf("%d claims, %d completed after freeing space; disk-full error: %v", len(won), late, failure)
}
