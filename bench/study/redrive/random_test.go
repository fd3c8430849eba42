package redrive_test

import (
	"context"
	"testing"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/study/redrive"
)

// anyScenario draws a small random scenario with one redrive.
func anyScenario(t *rapid.T) *redrive.Scenario {
	number := func(name string, from, to int) int { return rapid.IntRange(from, to).Draw(t, name) }
	drawBool := func(name string) bool { return rapid.Bool().Draw(t, name) }
	s := &redrive.Scenario{
		Name: "any", Unsafe: true, Ticks: 60, RandomSeed: uint64(number("seed", 0, 9)),
		Steps: []string{"charge", "e-mail"}[:number("steps", 1, 2)],
		Messages: redrive.Messages{PerTick: number("perTick", 1, 10), Until: number("until", 20, 59),
			Keys: number("keys", 1, 12), Distribution: rapid.SampledFrom([]string{"", "zipf:1.1"}).Draw(t, "distribution")},
		Topic: redrive.Topic{Partitions: number("partitions", 1, 4), Capacity: number("capacity", 0, 8)},
		Retries: redrive.Retries{Attempts: number("attempts", 0, 3), Every: number("every", 1, 4),
			Blocking: drawBool("blocking")},
		LateRetries: redrive.LateRetries{Messages: []redrive.Range{{First: 20, Last: 20 + number("late", 0, 80)}},
			After: number("after", 1, 30)},
		Schema: redrive.Schema{Lenient: drawBool("lenient")},
	}
	for at := range number("changes", 0, 3) {
		s.Schema.Changes = append(s.Schema.Changes,
			redrive.Change{At: 15 * at,
				Kind: rapid.SampledFrom([]redrive.ChangeKind{redrive.Compatible, redrive.Converts, redrive.Breaks}).Draw(t,
					"kind")})
		s.Schema.Old = []redrive.Range{{First: 30, Last: 50}}
	}
	for range number("failures", 1, 3) {
		from := number("from", 0, 40)
		s.Failures = append(s.Failures, redrive.Failure{
			From: from, To: from + number("length", 0, 15), PerTick: number("leak", 0, 3), Transient: drawBool("passing"),
			Step: s.Steps[number("step", 1, len(s.Steps))-1], Service: "payments", Class: deadletter.DependencyDown,
		})
	}
	r := redrive.Redrive{
		Name: "any", At: number("at", 0, 50), Every: number("again", 0, 5),
		Order: rapid.SampledFrom([]deadletter.Order{deadletter.SchemaFirst, deadletter.IdempotencyFirst}).Draw(t,
			"order"),
		Rate:      redrive.Rate(rapid.SampledFrom([]redrive.Rate{redrive.Unlimited, redrive.Safe, 0.5, 3}).Draw(t, "rate")),
		Direction: rapid.SampledFrom([]redrive.Direction{redrive.FIFO, redrive.LIFO}).Draw(t, "direction"),
		Keys: rapid.SampledFrom([]redrive.KeyPolicy{redrive.SkipAhead, redrive.HoldKey, redrive.SequenceGuard}).Draw(t,
			"policy"),
		Retention: number("retention", 0, 20),
	}
	switch number("approval", 0, 2) {
	case 1:
		r.OlderThan = number("olderThan", 1, 20)
	case 2:
		r.Policy = &redrive.Policy{Service: "payments", Class: deadletter.DependencyDown, From: 0,
			To: number("policyTo", 0, 59), Max: number("max", 1, 200)}
	}
	s.Redrives = []redrive.Redrive{r}
	return s
}

// With both checks, no effect is applied twice. Simulate itself verifies that no message is lost.
func TestBothChecks(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := anyScenario(t)
		r, err := redrive.Simulate(context.Background(), s)
		if err != nil {
			t.Fatal(err)
		}
		run := r.Runs[0]
		if run.Twice != 0 {
			t.Errorf("%d messages are applied twice: %+v", run.Twice, run.TwiceByStep)
		}
		// A schema may change between the check of a message and its handling.
		if run.Misread != 0 && len(s.Schema.Changes) < 2 {
			t.Errorf("%d replays are misread", run.Misread)
		}
	})
}

// Simulate's counts must also add up when checks are disabled.
func TestAnyChecks(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := anyScenario(t)
		s.Redrives[0].Checks = rapid.SampledFrom([]redrive.Checks{redrive.NoCheck, redrive.SchemaOnly,
			redrive.Idempotency}).Draw(t, "checks")
		if _, err := redrive.Simulate(context.Background(), s); err != nil {
			t.Fatal(err)
		}
	})
}

// The sequence guard prevents reordering by replays. Retry topics and late retries bypass it, so
// they are disabled.
func TestSequenceGuard(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := anyScenario(t)
		s.LateRetries, s.Retries.Blocking, s.Redrives[0].Keys = redrive.LateRetries{}, true, redrive.SequenceGuard
		r, err := redrive.Simulate(context.Background(), s)
		if err != nil {
			t.Fatal(err)
		}
		if r.Runs[0].Inversions != 0 {
			t.Errorf("%d inversions", r.Runs[0].Inversions)
		}
	})
}

// HoldKey preserves per-key order at any lag, provided that replays are FIFO and succeed.
func TestHeldKeys(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := anyScenario(t)
		s.LateRetries, s.Retries.Blocking, s.Schema = redrive.LateRetries{}, true, redrive.Schema{}
		for i := range s.Failures {
			s.Failures[i].Transient = true
		}
		r := &s.Redrives[0]
		r.Keys, r.Direction, r.Policy, r.OlderThan = redrive.HoldKey, redrive.FIFO, nil, 0
		result, err := redrive.Simulate(context.Background(), s)
		if err != nil {
			t.Fatal(err)
		}
		if n := result.Runs[0].Inversions; n != 0 {
			t.Errorf("%d inversions", n)
		}
	})
}
