package dedupsim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func defaultCrashes(t *testing.T) *CrashResult {
	t.Helper()
	r, err := CrashMatrix(context.Background(), DefaultCrash())
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// cells describes the policy's runs that have the given verdict.
func cells(p CrashPolicy, verdict string) []string {
	var names []string
	for _, c := range p.Cells {
		if c.Verdict == verdict {
			hot := "kept"
			if c.HotLost {
				hot = "lost"
			}
			names = append(names, fmt.Sprintf("%s %v hot %s", c.CrashAt, c.Redeliveries, hot))
		}
	}
	return names
}

func TestCrashMatrix(t *testing.T) {
	r := defaultCrashes(t)
	want := map[string][4]int{ // once, lost, duplicate, stuck
		"script": {12, 1, 3, 0}, "defer": {12, 0, 4, 0}, "transaction": {16, 0, 0, 0}, "downstream-key": {16, 0, 0, 0},
	}
	for _, p := range r.Policies {
		if got := [4]int{p.Once, p.Lost, p.Duplicate, p.Stuck}; got != want[p.Name] || p.Runs != 16 || len(p.Cells) != 16 {
			t.Errorf("%s: %v of %d runs, want %v", p.Name, got, p.Runs, want[p.Name])
		}
		delete(want, p.Name)
	}
	if len(want) > 0 {
		t.Errorf("policies missing: %v", want)
	}
	script, deferred := r.Policies[0], r.Policies[1]
	if got, want := cells(script, "lost"), []string{"after-claim [1 6 7] hot kept"}; !slices.Equal(got, want) {
		t.Errorf("script loses %q, want %q", got, want)
	}
	afterEffect := []string{
		"after-effect [1 6 7] hot kept", "after-effect [1 6 7] hot lost",
		"after-effect [6 7] hot kept", "after-effect [6 7] hot lost",
	}
	if got := cells(script, "duplicate"); !slices.Equal(got, afterEffect[1:]) {
		t.Errorf("script duplicates %q, want %q", got, afterEffect[1:])
	}
	if got := cells(deferred, "duplicate"); !slices.Equal(got, afterEffect) {
		t.Errorf("defer duplicates %q, want %q", got, afterEffect)
	}
}

func TestSkippingClaimLosesMessage(t *testing.T) {
	for _, c := range defaultCrashes(t).Policies[0].Cells {
		if c.Verdict != "lost" {
			continue
		}
		want := []string{
			"tick 0: claimed; the consumer crashes between claim and effect: the claim stays until its lease ends",
			"tick 1: the abandoned claim is treated as a duplicate: acknowledged, but never applied",
		}
		if !slices.Equal(c.Log, want) || c.Applied != 0 || c.AckedAt == nil || *c.AckedAt != 1 {
			t.Errorf("%+v", c)
		}
	}
}

// A long lease blocks exactly the runs in which an abandoned claim survives in the hot tier.
func TestLongLease(t *testing.T) {
	r := defaultCrashes(t)
	want := []string{
		"after-claim [1 6 7] hot kept", "after-claim [6 7] hot kept",
		"after-effect [1 6 7] hot kept", "after-effect [6 7] hot kept",
	}
	if got := cells(r.LongLease, "stuck"); !slices.Equal(got, want) {
		t.Errorf("stuck: %q, want %q", got, want)
	}
	if r.Policies[1].Stuck != 0 {
		t.Errorf("%d runs are stuck with a short lease", r.Policies[1].Stuck)
	}
	p := DefaultCrash()
	p.Lease = 1000
	long, err := CrashMatrix(context.Background(), p)
	if err != nil {
		t.Fatal(err)
	}
	if long.Policies[1].Stuck != 4 || !strings.Contains(strings.Join(long.Warnings, "\n"), "defer: 4 of 16") {
		t.Errorf("%d stuck; %q", long.Policies[1].Stuck, long.Warnings)
	}
}

// A crash between effect and completion causes a duplicate, unless they share a transaction or the
// receiver deduplicates.
func TestCrashAfterEffect(t *testing.T) {
	for _, p := range defaultCrashes(t).Policies {
		for _, c := range p.Cells {
			if c.CrashAt != crashAfterEffect {
				continue
			}
			if safe := p.Name == "transaction" || p.Name == "downstream-key"; safe && c.Applied != 1 {
				t.Errorf("%s applied %d times: %q", p.Name, c.Applied, c.Log)
			}
			if p.Name == "defer" && c.Applied != 2 {
				t.Errorf("defer applied %d times: %q", c.Applied, c.Log)
			}
		}
	}
}

// The log has one sentence per delivery, up to the acknowledgement.
func TestCrashLog(t *testing.T) {
	r := defaultCrashes(t)
	for _, p := range append(r.Policies, r.LongLease) {
		for _, c := range p.Cells {
			deliveries := 1 + len(c.Redeliveries)
			if c.AckedAt != nil {
				deliveries = 2 + slices.Index(c.Redeliveries, *c.AckedAt)
			}
			if len(c.Log) != deliveries {
				t.Errorf("%s, %s: %d sentences for %d deliveries: %q", p.Name, c.CrashAt, len(c.Log), deliveries, c.Log)
			}
			for _, s := range c.Log {
				if strings.HasSuffix(s, "crashes ") {
					t.Errorf("%s: %q", p.Name, s)
				}
			}
		}
	}
}

// Every store must list the same failures and name a policy from the matrix.
func TestStoreChoices(t *testing.T) {
	r := defaultCrashes(t)
	var stores []string
	for _, c := range r.Choices {
		stores = append(stores, c.Store)
		if len(c.Survives) != len(r.Choices[0].Survives) {
			t.Errorf("%s lists %d failures", c.Store, len(c.Survives))
		}
		for i, s := range c.Survives {
			if s.Failure != r.Choices[0].Survives[i].Failure || s.Answer == "" || s.Why == "" {
				t.Errorf("%s: %+v", c.Store, s)
			}
		}
		policy, _, _ := strings.Cut(c.Policy, ",")
		if !slices.ContainsFunc(r.Policies, func(p CrashPolicy) bool { return p.Name == policy }) {
			t.Errorf("%s: no policy %q in the matrix", c.Store, c.Policy)
		}
	}
	if !slices.Equal(stores, []string{"in memory", "redis", "relational"}) {
		t.Errorf("stores %q", stores)
	}
}

func TestCrashErrors(t *testing.T) {
	for want, p := range map[string]CrashParameters{
		"ttl of 0 ticks":   {Lease: 1, Redeliveries: [][]int64{{1}}},
		"lease of 0 ticks": {TTL: 1, Redeliveries: [][]int64{{1}}},
		"no redeliveries":  {TTL: 1, Lease: 1},
		"empty":            {TTL: 1, Lease: 1, Redeliveries: [][]int64{{}}},
		"[2 2]":            {TTL: 1, Lease: 1, Redeliveries: [][]int64{{2, 2}}},
		"[0]":              {TTL: 1, Lease: 1, Redeliveries: [][]int64{{0}}},
		"at most":          {TTL: 1, Lease: 1 << 40, Redeliveries: [][]int64{{1}}},
	} {
		if _, err := CrashMatrix(context.Background(), p); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", p, err, want)
		}
	}
}
