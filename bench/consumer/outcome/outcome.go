// Package outcome keeps dead letters and skips in a dedup store, so that they are as final as a success.
//
// Suppose that a payment is declined. The consumer completes its dedup key with the [Outcome] as the result, and only
// then publishes the dead letter. Every later delivery of the payment finds the key done, and does not reach the
// handler. One key decides between success and failure, so two members cannot do one each.
//
// A completed key never changes, because caches rely on that. So a replay begins a new round, which has its own [Key]:
//
//	round 0   the original record     declined, and dead-lettered with Round 0
//	round 1   the replay of round 0   timed out, and dead-lettered with Round 1
//	round 2   the replay of round 1   applied
//
// If two operators replay the dead letter of round 0, both replays belong to round 1, and only one reaches the handler.
// [Last] tells what has become of an event.
package outcome

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// A Kind says how a round has ended.
type Kind uint8

const (
	None       Kind = iota // The round has not ended, or its entry has expired.
	Applied                // The handler succeeded. No further round reaches the handler.
	Skipped                // The handler found nothing to do.
	DeadLetter             // The consumer gave up. It may not have published the dead letter yet.
)

// An Outcome is the end of one round of an event.
type Outcome struct {
	Kind Kind
	// Class and Error describe a DeadLetter, so that another member can publish it after a crash.
	Class deadletter.Class
	Error string
}

// Key returns the key under which a store holds a round of an event. Key is the event's key as [dedup.Scoped] returns
// it, and is also the key of round 0. The other keys cannot equal that of an event, because no scope has a slash.
func Key(key dedup.Key, round int) dedup.Key {
	if round == 0 {
		return key
	}
	return fmt.Appendf(nil, "replay/%d/%x", round, sha256.Sum256(key))
}

// A result begins with one of these, so that it differs from the results of other users of a [dedup.Guard].
const (
	skippedResult    = deadletter.OutcomePrefix + "skipped"
	deadLetterResult = deadletter.OutcomePrefix + "dead-letter\x00" // The class, a zero byte and the error follow.
)

// maxErrorBytes limits the size of an entry. A dead letter has no more of the error either.
const maxErrorBytes = 1 << 10

// Result returns the result with which to complete the key of the round. It is nil for [Applied].
func (o Outcome) Result() []byte {
	switch o.Kind {
	case Skipped:
		return []byte(skippedResult)
	case DeadLetter:
		return fmt.Appendf(nil, "%s%s\x00%s", deadLetterResult, o.Class, o.Error[:min(len(o.Error), maxErrorBytes)])
	}
	return nil
}

// Of returns the outcome in a record of a store. A store in memory remembers only that there was a result. Of takes
// that for an unclassified dead letter.
func Of(r dedup.Record) Outcome {
	details, isDeadLetter := bytes.CutPrefix(r.Result, []byte(deadLetterResult))
	switch {
	case r.Outcome != dedup.Done:
		return Outcome{}
	case isDeadLetter:
		class, text, _ := strings.Cut(string(details), "\x00")
		return Outcome{Kind: DeadLetter, Class: deadletter.Class(class), Error: text}
	case string(r.Result) == skippedResult:
		return Outcome{Kind: Skipped}
	case r.HasResult && r.Result == nil:
		return Outcome{Kind: DeadLetter, Class: deadletter.Unclassified, Error: "the store has not kept the error"}
	}
	return Outcome{Kind: Applied}
}

// A Peeker reads a store, as [dedup.Store.Peek] does.
type Peeker func(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Record, bool, error)

// Last returns the newest outcome of an event and its round, or the round that applied it. The kind is [None] if the
// store has no outcome. Errors are those of peek.
//
// Early rounds expire first, so Last reads past missing rounds up to the round from, which the caller knows may
// exist. For a dead letter, that is the round of its replay.
func Last(ctx context.Context, peek Peeker, key dedup.Key, from int, now dedup.Time) (Outcome, int, error) {
	var last Outcome
	var lastRound int
	for round := 0; ; round++ {
		record, _, err := peek(ctx, Key(key, round), now)
		if err != nil {
			return Outcome{}, 0, err
		}
		o := Of(record)
		if o.Kind != None {
			last, lastRound = o, round
		}
		if o.Kind == Applied || o.Kind == None && round >= from {
			return last, lastRound, nil
		}
	}
}
