package dedupsim

import (
	"context"
	"fmt"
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
	// Sequential counts the interleavings without overlap, which are all that a single-threaded
	// test covers.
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
		Schema: RaceSchema, Basis: "modelled", Parameters: p,
		Interleavings: interleavings(p.Consumers), Warnings: []string{}, Advice: []string{},
	}
	for _, protocol := range []raceProtocol{getThenSet{}, atomicClaim{}} {
		result, err := playRace(ctx, protocol, p.Consumers)
		if err != nil {
			return nil, fmt.Errorf("dedup race: %s: %w", protocol.name(), err)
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

// playRace plays all orders of a protocol.
func playRace(ctx context.Context, protocol raceProtocol, n int) (*RaceProtocol, error) {
	store, err := dedup.NewReference(dedup.Lifetimes{Lease: time.Hour})
	if err != nil {
		return nil, err
	}
	shared := raceStore{ctx: ctx, store: store, key: dedup.Key("message")}
	r := &RaceProtocol{Name: protocol.name(), Steps: protocol.steps(), AppliedTimes: make([]int64, n)}
	order := make([]int, 0, 2*n)
	taken := make([]int, n)

	var extend func() error
	extend = func() error {
		if len(order) == cap(order) {
			applied, err := playOrder(shared, protocol, n, order, nil)
			if err != nil {
				return err
			}
			return r.count(shared, protocol, n, order, applied)
		}
		for consumer := range n {
			if taken[consumer] == 2 {
				continue
			}
			taken[consumer]++
			order = append(order, consumer)
			err := extend()
			order = order[:len(order)-1]
			taken[consumer]--
			if err != nil {
				return err
			}
		}
		return nil
	}
	if err := extend(); err != nil {
		return nil, err
	}
	r.FailingShare = float64(r.Failing) / float64(r.Interleavings)
	return r, nil
}

// playOrder takes the steps in an order and returns how often the effect happened.
// It adds the words of each step to words unless that is nil.
func playOrder(shared raceStore, protocol raceProtocol, n int, order []int, words *[]string) (int, error) {
	if err := shared.store.Forget(shared.ctx, shared.key); err != nil {
		return 0, err
	}
	var states [MaxRaceConsumers]raceState
	var begun [MaxRaceConsumers]bool
	applied := 0
	for _, consumer := range order {
		var text string
		var err error
		if !begun[consumer] {
			begun[consumer] = true
			states[consumer], text, err = protocol.first(shared, consumer)
		} else {
			var did bool
			did, text, err = protocol.second(shared, consumer, states[consumer])
			if did {
				applied++
			}
			if did && applied > 1 {
				text += ", again"
			}
		}
		if err != nil {
			return 0, err
		}
		if words != nil {
			*words = append(*words, fmt.Sprintf("consumer %d: %s", consumer+1, text))
		}
	}
	return applied, nil
}

// count adds one interleaving, and keeps the first failing one for people.
func (r *RaceProtocol) count(shared raceStore, protocol raceProtocol, n int, order []int, applied int) error {
	r.Interleavings++
	failing := applied != 1
	if applied > 0 {
		r.AppliedTimes[applied-1]++
	}
	if failing {
		r.Failing++
	}
	sequential := true
	for i := 0; i < len(order); i += 2 {
		sequential = sequential && order[i] == order[i+1]
	}
	if sequential {
		r.Sequential++
		if failing {
			r.SequentialFailing++
		}
	}
	if !failing || r.Example != nil {
		return nil
	}
	r.Example = &Interleaving{Applied: applied}
	for _, consumer := range order {
		r.Example.Consumers = append(r.Example.Consumers, consumer+1)
	}
	_, err := playOrder(shared, protocol, n, order, &r.Example.Steps)
	return err
}
