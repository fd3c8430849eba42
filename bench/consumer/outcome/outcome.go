// Package outcome tells an unknown outcome from a success in a dedup store.
//
// Suppose that a card charge times out. The bank may have made the charge, so the consumer must not call the bank
// again. The consumer completes the payment's dedup key with the [Outcome] as the result, and only then publishes the
// dead letter. A call that certainly had no effect, such as a declined charge, leaves nothing in the store.
//
// A completed key never changes, because caches rely on that. So if an operator confirms that the charge was not made,
// the next attempt needs a new key in the store. For that purpose, the attempts to process an event are divided into
// numbered rounds, each with its own [Key]. A round consists of all attempts up to a success or an unknown outcome.
// Round 0 begins with the original record, and each later round with an operator's decision to replay the event:
//
//	round 0   the original record                 timed out, and dead-lettered with Round 0
//	round 1   the replay after that decision      declined, and dead-lettered with Round 1
//	round 1   the replay of that dead letter      applied
//
// If two operators decide about round 0, both replays belong to round 1, and at most one of them has an effect.
// [Last] tells what has become of an event.
package outcome

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash/crc32"

	"github.com/keyspread/keyspread/bench/dedup"
)

// A Kind says how a round has ended.
type Kind uint8

const (
	None    Kind = iota // The round has not ended, or its entry has expired.
	Applied             // The effect has happened. No further round reaches the handler.
	Unknown             // The effect may have happened. Only an operator's decision begins the next round.
)

// An Outcome is the end of one round of an event.
type Outcome struct {
	Kind Kind // None while the round lasts
	// Error is the cause of an [Unknown] outcome, so that another member can publish the dead letter after a crash.
	Error string
	// Tag names the topic of the record that has [Applied] the event. It is empty if the entry does not say.
	Tag Tag
}

// A Tag stands for a topic at the end of a stored result. It is "@" and the topic's CRC-32 in hexadecimal.
type Tag string

const tagBytes = len("@01234567")

// TagOf returns the tag of a topic.
func TagOf(topic string) Tag {
	return Tag("@" + hex.EncodeToString(binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE([]byte(topic)))))
}

// CutTag splits a stored result into the part before its tag, and the tag.
func CutTag(result []byte) ([]byte, Tag) {
	if at := len(result) - tagBytes; at >= 0 && result[at] == '@' {
		return result[:at], Tag(result[at:])
	}
	return result, ""
}

// TagKey returns the key under which a store that keeps no results notes the tag of a completed key.
func TagKey(key dedup.Key, tag Tag) dedup.Key {
	return fmt.Appendf(nil, "tag/%s/%x", tag, sha256.Sum256(key))
}

// Key returns the key under which a store holds a round of an event. Key is the event's key as [dedup.Scoped] returns
// it, and is also the key of round 0. The other keys cannot equal that of an event, because no scope has a slash.
func Key(key dedup.Key, round int) dedup.Key {
	if round == 0 {
		return key
	}
	return fmt.Appendf(nil, "replay/%d/%x", round, sha256.Sum256(key))
}

// DoubtKey returns the key under which a store notes that an at-least-once call may have had an effect. Such a call
// ends no round, because it is repeated. The arguments are those of [Key], and any entry counts as the note.
func DoubtKey(key dedup.Key, round int) dedup.Key {
	return fmt.Appendf(nil, "doubt/%d/%x", round, sha256.Sum256(key))
}

// unknownPrefix begins the stored result of an [Unknown] outcome.
const unknownPrefix = "keyspread:unknown:"

// deadLetterPrefix begins the result with which earlier consumers ended a round at any dead letter. The class, a zero
// byte and the error follow.
const deadLetterPrefix = "keyspread:dead-letter\x00"

// ofDeadLetter returns [Unknown] for every class, because the key is used up, and only that kind lets a replay begin the
// next round. As [Applied], the dead letter would be archived although its effect has not happened.
func ofDeadLetter(details []byte) Outcome {
	class, cause, _ := bytes.Cut(details, []byte{0})
	if string(class) == "unknown-outcome" {
		return Outcome{Kind: Unknown, Error: string(cause)}
	}
	return Outcome{Kind: Unknown, Error: fmt.Sprintf("%s: %s", class, cause)}
}

// maxErrorBytes limits the size of an entry. A dead letter has no more of the error either.
const maxErrorBytes = 1 << 10

// Result returns the result with which to complete the key of the round. For [Applied], it is the tag or nil.
func (o Outcome) Result() []byte {
	if o.Kind != Unknown {
		return append([]byte(nil), o.Tag...)
	}
	return []byte(unknownPrefix + o.Error[:min(len(o.Error), maxErrorBytes)])
}

// Of returns the outcome in a record of a store. A store in memory remembers only that there was a result. Of takes
// that for an unknown outcome.
func Of(r dedup.Record) Outcome {
	cause, isUnknown := bytes.CutPrefix(r.Result, []byte(unknownPrefix))
	details, isDeadLetter := bytes.CutPrefix(r.Result, []byte(deadLetterPrefix))
	switch {
	case r.Outcome != dedup.Done:
		return Outcome{}
	case isUnknown:
		return Outcome{Kind: Unknown, Error: string(cause)}
	case isDeadLetter:
		return ofDeadLetter(details)
	case r.HasResult && r.Result == nil:
		return Outcome{Kind: Unknown, Error: "the store has not kept the error"}
	}
	_, tag := CutTag(r.Result)
	return Outcome{Kind: Applied, Tag: tag}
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
