package storetest_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/storetest"
)

// inChild marks the child process that runs the suite on broken stores.
const inChild = "KEYSPREAD_WRONG_STORES"

// Each deliberate bug must fail the tests meant to catch it, and a correct store must pass.
func TestSuiteRejectsBuggyStores(t *testing.T) {
	if os.Getenv(inChild) != "" {
		for _, w := range buggyStores {
			t.Run(w.name, func(t *testing.T) { storetest.Run(t, storetest.Only(w.subject(), w.fails)) })
		}
		return
	}
	command := exec.Command(os.Args[0], "-test.run=^TestSuiteRejectsBuggyStores$", "-test.v", "-test.timeout=2m",
		"-rapid.seed=1", "-rapid.nofailfile", "-rapid.shrinktime=1ms")
	command.Env = append(os.Environ(), inChild+"=1")
	out, err := command.CombinedOutput()
	if err == nil {
		t.Fatalf("the suite accepted buggy stores:\n%s", out)
	}
	if strings.Contains(string(out), "panic:") || strings.Contains(string(out), "DATA RACE") {
		t.Fatalf("the suite crashed:\n%s", out)
	}
	failed := map[string]bool{}
	for _, match := range regexp.MustCompile(`(?m)^ *--- FAIL: TestSuiteRejectsBuggyStores/(\S+)`).FindAllStringSubmatch(string(out), -1) {
		failed[match[1]] = true
	}
	for _, w := range buggyStores {
		if w.fails == "" {
			if failed[subtestName(w.name)] {
				t.Errorf("%s: the suite rejected a correct store", w.name)
			}
			continue
		}
		for test := range strings.FieldsSeq(w.fails) {
			if !failed[subtestName(w.name)+"/"+test] {
				t.Errorf("%s: %s missed the bug", w.name, test)
			}
		}
	}
	if t.Failed() {
		for line := range strings.Lines(string(out)) {
			if !strings.Contains(line, "--- PASS") && !strings.Contains(line, "=== ") {
				t.Log(strings.TrimSuffix(line, "\n"))
			}
		}
	}
}

// subtestName returns a subtest name as go test prints it.
func subtestName(name string) string { return strings.ReplaceAll(name, " ", "_") }

// The suite must accept a minimal store, which has its own clock and keeps neither results nor
// expired claims.
func TestSuiteWithOwnClock(t *testing.T) {
	t.Parallel()
	storetest.Run(t, storetest.Subject{
		Open:     openOwnClock,
		OwnClock: true, Tick: time.Millisecond, ForgetsResults: true, ForgetsExpired: true, NeedsTTL: true, Rounds: 100,
	})
}

// ownClock is a store with no optional capabilities.
type ownClock struct {
	store *dedup.Reference
	began time.Time
}

func (o *ownClock) now() dedup.Time {
	return dedup.Time(time.Since(o.began)).Truncate(time.Millisecond)
}

func (o *ownClock) Claim(ctx context.Context, key dedup.Key, _ dedup.Time) (dedup.Claim, error) {
	claim, err := o.store.Claim(ctx, key, o.now())
	claim.Result, claim.TookOver = nil, false
	if claim.Outcome == dedup.Claimed {
		claim.Lease = o.store.Lifetimes().Lease
	}
	return claim, err
}

func (o *ownClock) Complete(ctx context.Context, key dedup.Key, token dedup.Token, result []byte, _ dedup.Time) error {
	return o.store.Complete(ctx, key, token, result, o.now())
}

func (o *ownClock) Release(ctx context.Context, key dedup.Key, token dedup.Token, _ dedup.Time) error {
	return o.store.Release(ctx, key, token, o.now())
}

func (o *ownClock) Peek(ctx context.Context, key dedup.Key, _ dedup.Time) (dedup.Record, bool, error) {
	record, ok, err := o.store.Peek(ctx, key, o.now())
	record.Result = nil
	return record, ok, err
}

// open returns the reference store that a broken store wraps.
func open(t testing.TB, lifetimes dedup.Lifetimes) *dedup.Reference {
	reference, err := dedup.NewReference(lifetimes)
	if err != nil {
		t.Fatal(fmt.Errorf("open the reference: %w", err))
	}
	return reference
}
