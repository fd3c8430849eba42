package storetest

import "github.com/keyspread/keyspread/bench/dedup"

// A model is the sequential specification of [dedup.Store] for one key.
type model struct {
	subject   Subject
	lifetimes dedup.Lifetimes
}

// A keyState is the record of a key, which may have expired. It is zero if there is none.
type keyState struct {
	outcome dedup.Outcome
	token   dedup.Token
	expires dedup.Time
}

// step reports whether a call can have its response in a state, and returns the next state.
func (m model) step(state, input, _ any) (ok bool, next any) {
	stored, c := state.(keyState), input.(*call)
	live, got, lost := stored, c.response, c.err != nil
	if dedup.Expired(stored.expires, c.now) {
		live = keyState{}
	}
	free, done := live.outcome == 0, live.outcome == dedup.Done
	if m.subject.TransientClaims && (done && c.concurrent || free && c.duringComplete) &&
		(got.Outcome == dedup.InProgress || lost || c.method == "Release") {
		return true, stored
	}
	switch {
	case c.method == "Complete":
		if !free && live.token != c.token {
			return lost, stored
		}
		if done {
			return !lost, stored
		}
		return !lost, keyState{dedup.Done, c.token, m.lifetimes.TTLEnd(c.now)}
	case c.method == "Release":
		if free {
			return !lost, stored
		}
		if done || live.token != c.token {
			return lost, stored
		}
		return !lost, keyState{}
	case c.method != "Peek" && free:
		// A needless TookOver is harmless, but a missing one hides a possible duplicate.
		warned := got.TookOver || stored.outcome != dedup.InProgress || m.subject.ForgetsExpired
		return !lost && got.Outcome == dedup.Claimed && got.Token > stored.token && warned,
			keyState{dedup.InProgress, got.Token, m.lifetimes.LeaseEnd(c.now)}
	}
	result := ""
	if done && !m.subject.ForgetsResults {
		result = resultOf(live.token)
	}
	return !lost && got.Outcome == live.outcome && got.Token == live.token && string(got.Result) == result, stored
}
