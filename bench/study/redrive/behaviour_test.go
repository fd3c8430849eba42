package redrive_test

import (
	"context"
	"errors"
	"math"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/study/redrive"
)

// An approval does not cover records that arrive after it.
func TestFrozenSelection(t *testing.T) {
	s := outage(redrive.Redrive{Name: "slow", At: 105, Rate: 5},
		redrive.Redrive{Name: "again", At: 105, Every: 10, Rate: redrive.Unlimited})
	s.LateRetries, s.Schema = redrive.LateRetries{}, redrive.Schema{}
	s.Failures[0].Transient = true
	r := simulate(t, s)
	// Only the records present at tick 105 are approved.
	if once, again := r.Runs[0], r.Runs[1]; once.Sent != 100 || once.Waiting != 100 || again.Waiting != 0 {
		t.Errorf("once: %d sent, %d wait; again: %d wait", once.Sent, once.Waiting, again.Waiting)
	}
}

// A policy approves only its window and class, and nothing if its maximum is exceeded. Unapproved
// records expire.
func TestPolicy(t *testing.T) {
	policy := func(to, limit int) *redrive.Policy {
		return &redrive.Policy{Service: "payments", Class: deadletter.DependencyDown, From: 100, To: to, Max: limit}
	}
	s := outage(
		redrive.Redrive{Name: "half of the window", Policy: policy(104, 200)},
		redrive.Redrive{Name: "over the policy limit", Policy: policy(109, 199)},
		redrive.Redrive{Name: "retention", Policy: policy(104, 200), Retention: 21},
	)
	s.LateRetries, s.Schema, s.Ticks = redrive.LateRetries{}, redrive.Schema{}, 140
	r := simulate(t, s)
	if half := r.Runs[0]; half.Reprocessed != 100 || half.Waiting != 100 {
		t.Errorf("half: %+v", half)
	}
	if more := r.Runs[1]; more.Refused != 1 || more.Waiting != 200 || more.Sent != 0 || len(r.Warnings) != 1 {
		t.Errorf("more: %+v, warnings %q", more, r.Warnings)
	}
	if old := r.Runs[2]; old.PastRetention != 100 || old.Reprocessed != 100 || old.Waiting != 0 || old.OldestMax != 21 {
		t.Errorf("retention: %+v", old)
	}
}

// With HoldKey, the dead-letter queue grows unless the replay is faster than live traffic.
func TestHeldKeysGrow(t *testing.T) {
	slow := redrive.Redrive{Name: "slow", Rate: 5, Keys: redrive.HoldKey}
	fast := redrive.Redrive{Name: "fast", Rate: 30, Keys: redrive.HoldKey, Every: 1}
	s := outage(slow, fast)
	s.LateRetries, s.Schema, s.Ticks, s.Messages.Until = redrive.LateRetries{}, redrive.Schema{}, 200, 0
	r := simulate(t, s)
	if len(r.Warnings) != 1 || !strings.HasPrefix(r.Warnings[0], "slow: held keys") ||
		!strings.Contains(r.Warnings[0], "20 messages") {
		t.Errorf("warnings %q", r.Warnings)
	}
	if fast := r.Runs[1]; fast.Waiting != 0 {
		t.Errorf("fast: %d wait", fast.Waiting)
	}
}

// Records are checked at tick 120 and consumed at tick 121, after the late retries. Only the
// consumer's own claim prevents duplicates.
func TestRetryBetweenCheckAndReplay(t *testing.T) {
	s := outage(redrive.Redrive{Name: "claims"}, redrive.Redrive{Name: "no claims", Checks: redrive.NoCheck})
	s.LateRetries.After, s.Schema = 21, redrive.Schema{}
	r := simulate(t, s)
	if run := r.Runs[0]; run.AlreadyDone != 0 || run.DoneMeanwhile != 12 || run.Twice != 0 {
		t.Errorf("claims: %+v", run)
	}
	if run := r.Runs[1]; run.DoneMeanwhile != 0 || run.Twice != 12 {
		t.Errorf("no claims: %+v", run)
	}
}

// A failed replay does not reset a record's age.
func TestBouncedAge(t *testing.T) {
	s := outage(redrive.Redrive{Name: "too early", At: 105})
	s.LateRetries, s.Schema = redrive.LateRetries{}, redrive.Schema{}
	run := simulate(t, s).Runs[0]
	if p := run.Series[119]; run.Bounced != 120 || p.Oldest != 19 || p.OldestOrigin != 19 {
		t.Errorf("%d bounced, then %+v", run.Bounced, p)
	}
}

// The schema changes while the records are queued.
func TestSchemaChanges(t *testing.T) {
	for kind, want := range map[redrive.ChangeKind][3]int64{
		redrive.Compatible: {200, 0, 0}, redrive.Converts: {0, 200, 0}, redrive.Breaks: {0, 0, 200},
	} {
		s := outage(redrive.Redrive{Name: "both"})
		s.LateRetries, s.Schema = redrive.LateRetries{}, redrive.Schema{Changes: []redrive.Change{{At: 115, Kind: kind}}}
		if run := simulate(t, s).Runs[0]; run.Reprocessed != want[0] || run.Transformed != want[1] ||
			run.Incompatible != want[2] {
			t.Errorf("%s: %d reprocessed, %d transformed, %d incompatible; want %v",
				kind, run.Reprocessed, run.Transformed, run.Incompatible, want)
		}
	}
}

// Selecting by age alone requires Unsafe.
func TestBroadRule(t *testing.T) {
	s := outage(redrive.Redrive{Name: "old", OlderThan: 10})
	if _, err := redrive.Simulate(t.Context(), s); !errors.Is(err, deadletter.ErrBroad) ||
		!strings.Contains(err.Error(), "redrives[0].olderThan") {
		t.Errorf("%v", err)
	}
	s.Unsafe = true
	simulate(t, s)
}

func TestInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := redrive.Simulate(ctx, outage(redrive.Redrive{Name: "both"})); !errors.Is(err, context.Canceled) {
		t.Errorf("%v", err)
	}
}

// A rate of 0.1 must send every tenth tick despite floating-point rounding.
func TestSlowRate(t *testing.T) {
	s := outage(redrive.Redrive{Name: "slow", Rate: 0.1})
	s.LateRetries, s.Schema, s.Ticks = redrive.LateRetries{}, redrive.Schema{}, 150
	for tick, p := range simulate(t, s).Runs[0].Series {
		want := int64(0)
		if tick == 129 || tick == 139 || tick == 149 {
			want = 1
		}
		if p.Sent != want {
			t.Errorf("tick %d: %d sent, want %d", tick, p.Sent, want)
		}
	}
}

// Very large tick values must not overflow.
func TestFarTicks(t *testing.T) {
	s := outage(
		redrive.Redrive{Name: "retries", Retries: &redrive.Retries{Attempts: 1, Every: math.MaxInt}},
		redrive.Redrive{Name: "policy",
			Policy: &redrive.Policy{Service: "payments", Class: deadletter.DependencyDown, From: 100, To: math.MaxInt,
				Max: 200}},
	)
	s.LateRetries, s.Schema = redrive.LateRetries{}, redrive.Schema{}
	r := simulate(t, s)
	if run := r.Runs[0]; run.Letters != 0 || run.Series[124].Retrying != 200 {
		t.Errorf("retries: %d records, %d messages wait for a retry", run.Letters, run.Series[124].Retrying)
	}
	if run := r.Runs[1]; run.Reprocessed != 200 {
		t.Errorf("policy: %d of 200 are reprocessed", run.Reprocessed)
	}
}

// Validate must reject rates that UnmarshalText rejects, or saved results would not load.
func TestRates(t *testing.T) {
	for _, rate := range []redrive.Rate{-1, 2 * redrive.MaxMessages, 1e30, redrive.Rate(math.NaN()),
		redrive.Rate(math.Inf(1))} {
		if err := outage(redrive.Redrive{Name: "rate", Rate: rate}).Validate(); err == nil ||
			!strings.Contains(err.Error(), "redrives[0].rate") {
			t.Errorf("%g: %v", float64(rate), err)
		}
	}
	for _, rate := range []redrive.Rate{0, redrive.Safe, redrive.Unlimited, 0.5, redrive.MaxMessages} {
		if err := outage(redrive.Redrive{Name: "rate", Rate: rate}).Validate(); err != nil {
			t.Errorf("%v: %v", rate, err)
		}
	}
}
