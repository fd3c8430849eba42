package dedup_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
)

// A crashPoint is the step at which the first delivery of a message crashes.
type crashPoint string

const (
	beforeClaim     crashPoint = "before the claim"
	afterClaim      crashPoint = "after the claim"
	afterEffect     crashPoint = "after the effect"
	afterCompletion crashPoint = "after the completion"
)

// A crashPolicy is a way to use the guard. Its name is the first column of the table in the guide.
type crashPolicy struct {
	name          string
	lease         time.Duration
	skipAnyRecord bool // acknowledge a message whose claim is unfinished
	transaction   bool // the claim and the effect commit together, and there is no hot tier
	receiverKey   bool // the receiver drops a repeated key
}

type crashCase struct {
	at           crashPoint
	redeliveries []dedup.Time
	hotLost      bool // just before the first redelivery
}

func (c crashCase) String() string {
	return fmt.Sprintf("%s, %v, hot tier lost: %v", c.at, c.redeliveries, c.hotLost)
}

// crashCases returns all 16 cases. With a lease of 5, only the redelivery at tick 1 finds a live claim.
func crashCases() (cases []crashCase) {
	for _, at := range []crashPoint{beforeClaim, afterClaim, afterEffect, afterCompletion} {
		for _, redeliveries := range [][]dedup.Time{{1, 6, 7}, {6, 7}} {
			cases = append(cases, crashCase{at, redeliveries, false}, crashCase{at, redeliveries, true})
		}
	}
	return cases
}

// crashOutcome delivers a message until it is acknowledged, and returns once, lost, duplicated or stuck.
func crashOutcome(t *testing.T, policy crashPolicy, c crashCase) string {
	fast := newTable(t, dedup.Lifetimes{Lease: policy.lease, TTL: 5})
	durable := newReference(t, dedup.Lifetimes{Lease: policy.lease})
	var store dedup.Store = tiers(t, fast, durable, dedup.TwoTierOptions{Claims: dedup.ClaimsHot, HotTTL: 5})
	// To the store, a crash looks like an effect with an unknown outcome, because the claim stays.
	// In a transaction it looks like a failed effect, because the claim is rolled back.
	crash := dedup.ErrMaybeApplied
	if policy.transaction {
		store, crash = inTransaction{durable}, errors.New("rolled back")
	}
	guard := newGuard(t, store, dedup.FailClosed)
	effects := 0
	deliver := func(at crashPoint) (acknowledged bool) {
		if at == beforeClaim {
			return false
		}
		verdict, _, err := guard.Do(t.Context(), dedup.Key("m"), func(context.Context, dedup.Token) ([]byte, error) {
			if at == afterClaim || at == afterEffect && policy.transaction {
				return nil, crash
			}
			if effects == 0 || !policy.receiverKey {
				effects++
			}
			if at == afterEffect {
				return nil, crash
			}
			return nil, nil
		})
		return verdict.Acknowledge() || policy.skipAnyRecord && errors.Is(err, dedup.ErrInProgress)
	}

	deliver(c.at)
	if c.hotLost {
		fast.Flush()
	}
	for _, guard.now = range c.redeliveries {
		if deliver("") {
			return []string{"lost", "once", "duplicated"}[effects]
		}
	}
	return "stuck"
}

// The crash matrix must match the table in the guide dedup-sizing.md.
func TestCrashMatrix(t *testing.T) {
	guide, err := os.ReadFile("../../cmd/keyspread/guides/reference/dedup-sizing.md")
	if err != nil {
		t.Fatal(err)
	}
	all := crashCases()
	claimed, applied := all[4:8], all[8:12] // the crashes after the claim and after the effect
	for _, row := range []struct {
		policy                  crashPolicy
		once                    int
		lost, duplicated, stuck []crashCase
	}{
		{crashPolicy{name: "skips a message if its key has any record", lease: 5, skipAnyRecord: true},
			12, claimed[:1], applied[1:], nil},
		{crashPolicy{name: "waits for an unfinished claim (`AtLeastOnce`)", lease: 5},
			12, nil, applied, nil},
		{crashPolicy{name: "waits, and the lease outlasts all redeliveries", lease: 700},
			10, nil, []crashCase{applied[1], applied[3]}, []crashCase{claimed[0], claimed[2], applied[0], applied[2]}},
		{crashPolicy{name: "waits, and the receiver drops a repeated key", lease: 5, receiverKey: true},
			16, nil, nil, nil},
		{crashPolicy{name: "commits the claim with the effect (`ExactlyOnce`)", lease: 5, transaction: true},
			16, nil, nil, nil},
	} {
		got := map[string][]crashCase{}
		for _, c := range all {
			outcome := crashOutcome(t, row.policy, c)
			got[outcome] = append(got[outcome], c)
		}
		if len(got["once"]) != row.once {
			t.Errorf("%s: once in %d cases, want %d", row.policy.name, len(got["once"]), row.once)
		}
		for outcome, want := range map[string][]crashCase{"lost": row.lost, "duplicated": row.duplicated, "stuck": row.stuck} {
			if fmt.Sprint(got[outcome]) != fmt.Sprint(want) {
				t.Errorf("%s: %s in %v, want %v", row.policy.name, outcome, got[outcome], want)
			}
		}
		line := fmt.Sprintf("| %s | %d | %d | %d | %d |",
			row.policy.name, len(got["once"]), len(got["lost"]), len(got["duplicated"]), len(got["stuck"]))
		if !slices.Contains(strings.Split(string(guide), "\n"), line) {
			t.Errorf("the guide lacks the row %s", line)
		}
	}
}
