package dedupsim

import (
	"context"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// A raceProtocol is two steps that each consumer takes.
type raceProtocol interface {
	name() string
	steps() []string
	// first and second take the steps of a consumer, numbered from 0, and say in
	// words what happened. applied tells that the effect did.
	first(s raceStore, consumer int) (state raceState, words string, err error)
	second(s raceStore, consumer int, state raceState) (applied bool, words string, err error)
}

// A raceState is what a consumer knows after its first step.
type raceState struct {
	free  bool // it found nothing, or claimed
	token dedup.Token
}

// A raceStore is the store that consumers share and the key of their message.
type raceStore struct {
	ctx   context.Context
	store *dedup.Reference
	key   dedup.Key
}

// getThenSet looks first and writes later: the write does not know what happened
// in between, and puts its own record over any other.
type getThenSet struct{}

func (getThenSet) name() string { return "get-then-set" }

func (getThenSet) steps() []string {
	return []string{"GET: is there a record?", "SET a record and apply the effect, if there was none"}
}

func (getThenSet) first(s raceStore, _ int) (raceState, string, error) {
	_, found, err := s.store.Peek(s.ctx, s.key, 0)
	if err != nil {
		return raceState{}, "", err
	}
	if found {
		return raceState{}, "GET finds a record", nil
	}
	return raceState{free: true}, "GET finds nothing", nil
}

func (getThenSet) second(s raceStore, consumer int, state raceState) (bool, string, error) {
	if !state.free {
		return false, "skips", nil
	}
	if err := s.store.Forget(s.ctx, s.key); err != nil { // SET overwrites
		return false, "", err
	}
	if err := s.store.Remember(s.ctx, s.key, dedup.Record{Outcome: dedup.Done, Token: dedup.Token(consumer + 1), Expires: dedup.MaxTime}, 0); err != nil {
		return false, "", err
	}
	return true, "SETs the record and applies the effect", nil
}

// atomicClaim is the contract of dedup.Store.
type atomicClaim struct{}

func (atomicClaim) name() string { return "atomic-claim" }

func (atomicClaim) steps() []string {
	return []string{"claim: insert if absent, in one step", "apply the effect and complete, if the claim was won"}
}

func (atomicClaim) first(s raceStore, _ int) (raceState, string, error) {
	claim, err := s.store.Claim(s.ctx, s.key, 0)
	if err != nil {
		return raceState{}, "", err
	}
	return raceState{free: claim.Outcome == dedup.Claimed, token: claim.Token},
		"claim answers " + claim.Outcome.String(), nil
}

func (atomicClaim) second(s raceStore, _ int, state raceState) (bool, string, error) {
	if !state.free {
		return false, "does not apply", nil
	}
	if err := s.store.Complete(s.ctx, s.key, state.token, nil, 0); err != nil {
		return false, "", err
	}
	return true, "applies the effect and completes", nil
}
