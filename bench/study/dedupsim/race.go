package dedupsim

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// RaceSchema identifies the JSON format of a [RaceResult].
const RaceSchema = "keyspread/dedup-race/v1"

// RaceParameters configures [Race].
type RaceParameters struct {
	Consumers int `json:"consumers"` // consumers with the same message, 2 to [MaxRaceConsumers]
}

// MaxRaceConsumers is the largest number of consumers: 5 have 113,400 interleavings,
// 6 would have 7,484,400.
const MaxRaceConsumers = 5

// A RaceResult compares two protocols over all interleavings of the consumers' steps.
type RaceResult struct {
	Schema        string         `json:"schema"`
	Basis         string         `json:"basis"`
	Parameters    RaceParameters `json:"parameters"`
	Interleavings int64          `json:"interleavings"` // (2n)! / 2ⁿ
	Protocols     []RaceProtocol `json:"protocols"`     // get-then-set, atomic-claim
	Warnings      []string       `json:"warnings"`
	Advice        []string       `json:"advice"`
}

// A RaceProtocol holds the results for one way of detecting duplicates.
type RaceProtocol struct {
	Name          string   `json:"name"`
	Steps         []string `json:"steps"` // descriptions of each consumer's steps
	Interleavings int64    `json:"interleavings"`
	// AppliedTimes[k-1] is the number of interleavings in which the effect happens
	// k times.
	AppliedTimes []int64 `json:"appliedTimes"`
	Failing      int64   `json:"failing"`      // interleavings that do not apply the effect exactly once
	FailingShare float64 `json:"failingShare"` // Failing / Interleavings
	// Sequential counts the interleavings in which each consumer finishes before the next starts.
	// A single-threaded test covers only these.
	Sequential        int64 `json:"sequential"`
	SequentialFailing int64 `json:"sequentialFailing"`
	// Example is the first failing interleaving, or nil.
	Example *Interleaving `json:"example"`
}

// An Interleaving is one order of all steps.
type Interleaving struct {
	Consumers []int    `json:"consumers"` // the consumer of each step, numbered from 1
	Steps     []string `json:"steps"`
	Applied   int      `json:"applied"` // number of times the effect was applied
}

// Race runs every interleaving of consumers that received the same message, and counts how often
// the effect is applied.
func Race(ctx context.Context, p RaceParameters) (*RaceResult, error) {
	if p.Consumers < 2 || p.Consumers > MaxRaceConsumers {
		return nil, fmt.Errorf("dedup race: %d consumers: must be between 2 and %d", p.Consumers, MaxRaceConsumers)
	}
	r := &RaceResult{
		Schema: RaceSchema, Basis: "simulated", Parameters: p,
		Interleavings: interleavings(p.Consumers), Warnings: []string{}, Advice: []string{},
	}
	for _, protocol := range []protocol{getThenSet, atomicClaim} {
		result, err := protocol.race(ctx, p.Consumers)
		if err != nil {
			return nil, fmt.Errorf("dedup race: %s: %w", protocol.name, err)
		}
		r.Protocols = append(r.Protocols, *result)
	}
	if unsafe := r.Protocols[0]; unsafe.SequentialFailing == 0 {
		r.Warnings = append(r.Warnings, fmt.Sprintf(
			"get-then-set passes all %d sequential orders but fails %d of %d interleavings. A single-threaded test misses this.",
			unsafe.Sequential, unsafe.Failing, unsafe.Interleavings))
	}
	r.Advice = append(r.Advice, "Check and claim in one atomic step (SET NX, ON CONFLICT DO NOTHING or Store.Claim), then apply the effect.")
	return r, nil
}

// interleavings returns (2n)! / 2ⁿ: orders of 2n steps in which each consumer's
// first comes before its second.
func interleavings(n int) int64 {
	count := int64(1)
	for pair := int64(1); pair <= int64(n); pair++ {
		count *= pair * (2*pair - 1) // (2p)(2p−1) / 2
	}
	return count
}

// A protocol has two steps: check whether the message is new, and record it after applying the effect.
type protocol struct {
	name    string
	steps   []string
	applied string // text of the second step in Interleaving.Steps
	// check returns a token that is non-zero if the message is new, and a description of the step.
	check  func(context.Context, dedup.Cache) (dedup.Token, string, error)
	record func(context.Context, dedup.Cache, dedup.Token) error
}

var getThenSet = protocol{
	name:    "get-then-set",
	steps:   []string{"GET the record", "if it is missing, SET it and apply the effect"},
	applied: "SETs the record and applies the effect",
	check: func(ctx context.Context, store dedup.Cache) (dedup.Token, string, error) {
		if _, found, err := store.Peek(ctx, messageKey, 0); found || err != nil {
			return 0, "GET finds a record", err
		}
		return 1, "GET finds nothing", nil
	},
	record: func(ctx context.Context, store dedup.Cache, token dedup.Token) error {
		return store.Remember(ctx, messageKey, dedup.Record{Outcome: dedup.Done, Token: token, Expires: dedup.MaxTime}, 0)
	},
}

var atomicClaim = protocol{
	name:    "atomic-claim",
	steps:   []string{"claim the key atomically", "if the claim succeeds, apply the effect and complete it"},
	applied: "applies the effect and completes",
	check: func(ctx context.Context, store dedup.Cache) (dedup.Token, string, error) {
		claim, err := store.Claim(ctx, messageKey, 0)
		if claim.Outcome != dedup.Claimed {
			return 0, "the claim fails", err
		}
		return claim.Token, "the claim succeeds", err
	},
	record: func(ctx context.Context, store dedup.Cache, token dedup.Token) error {
		return store.Complete(ctx, messageKey, token, nil, 0)
	},
}

// forEachOrder calls visit for every sequence that starts with order and has left[i] more steps of
// each consumer i.
func forEachOrder(order, left []int, visit func([]int) error) error {
	if slices.Max(left) == 0 {
		return visit(order)
	}
	for i := range left {
		if left[i] == 0 {
			continue
		}
		left[i]--
		if err := forEachOrder(append(order, i), left, visit); err != nil {
			return err
		}
		left[i]++
	}
	return nil
}

func (p protocol) race(ctx context.Context, n int) (*RaceProtocol, error) {
	store, err := dedup.NewReference(dedup.Lifetimes{Lease: time.Hour})
	if err != nil {
		return nil, err
	}
	r := &RaceProtocol{Name: p.name, Steps: slices.Clone(p.steps), AppliedTimes: make([]int64, n)}
	err = forEachOrder(nil, slices.Repeat([]int{2}, n), func(order []int) error {
		run, err := p.run(ctx, store, order)
		if err == nil {
			r.add(run)
		}
		return err
	})
	r.FailingShare = float64(r.Failing) / float64(r.Interleavings)
	return r, err
}

// run executes one interleaving and then resets the store.
func (p protocol) run(ctx context.Context, store dedup.Cache, order []int) (run Interleaving, err error) {
	var tokens [MaxRaceConsumers]dedup.Token
	for i, consumer := range order {
		text := "skips"
		if !slices.Contains(order[:i], consumer) {
			tokens[consumer], text, err = p.check(ctx, store)
		} else if tokens[consumer] != 0 {
			text, err = p.applied, p.record(ctx, store, tokens[consumer])
			if run.Applied++; run.Applied > 1 {
				text += ", again"
			}
		}
		if err != nil {
			return run, err
		}
		run.Consumers = append(run.Consumers, consumer+1)
		run.Steps = append(run.Steps, "consumer "+strconv.Itoa(consumer+1)+": "+text)
	}
	return run, store.Forget(ctx, messageKey)
}

func (r *RaceProtocol) add(run Interleaving) {
	r.Interleavings++
	if run.Applied > 0 {
		r.AppliedTimes[run.Applied-1]++
	}
	sequential := len(slices.Compact(slices.Clone(run.Consumers))) == len(run.Consumers)/2
	if sequential {
		r.Sequential++
	}
	if run.Applied == 1 {
		return
	}
	r.Failing++
	if sequential {
		r.SequentialFailing++
	}
	if r.Example == nil {
		r.Example = &run
	}
}
