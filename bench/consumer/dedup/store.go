package dedup

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// A Key identifies one effect: one payment, one e-mail to one recipient. [Fields]
// makes keys; any bytes that name the effect, and only it, will do. Keys have 1 to
// [MaxKeyBytes] bytes.
type Key []byte

// MaxKeyBytes is the length of the longest key. It fits into an index entry of every
// store, Postgres with 2,704 bytes being the tightest.
const MaxKeyBytes = 1024

// MaxResultBytes is the length of the longest result.
const MaxResultBytes = 1 << 20

// A Time is an instant of the caller's clock in nanoseconds: since 1970 in programs
// ([time.Time.UnixNano]), ticks from 0 in models. It is never negative.
type Time int64

// Add returns the instant d later, at most the last one there is.
func (t Time) Add(d time.Duration) Time {
	if sum := t + Time(d); d < 0 || sum >= t {
		return sum
	}
	return MaxTime
}

// Truncate returns the last multiple of d that is not after t; d is above 0.
func (t Time) Truncate(d time.Duration) Time { return t - t%Time(d) }

// MaxTime is the last instant. A record that expires then never expires.
const MaxTime = Time(1<<63 - 1)

// A Token fences a claim: of two claims of a key the later has the larger token, for
// as long as the store remembers the key. A receiver that keeps the largest token it
// has seen can refuse a consumer whose claim was taken over. No claim has token 0: an
// effect that gets it has no claim behind it ([FailOpen]), and a receiver that compares
// tokens has to decide by the key alone.
type Token uint64

// An Outcome is what a claim met.
type Outcome uint8

const (
	// Claimed: the key is the caller's until the lease ends; it applies the effect
	// and then completes or releases the claim.
	Claimed Outcome = iota + 1
	// InProgress: somebody else holds the key. The caller must not acknowledge the
	// message, because the holder may yet crash: it waits and asks again.
	InProgress
	// Done: the effect was applied. The caller acknowledges the message and applies
	// nothing.
	Done
)

// String names the outcome in words.
func (o Outcome) String() string {
	switch o {
	case Claimed:
		return "claimed"
	case InProgress:
		return "in progress"
	case Done:
		return "done"
	}
	return fmt.Sprintf("outcome %d", uint8(o))
}

// A Claim is the answer to one.
type Claim struct {
	Outcome Outcome
	// Token is the caller's where it claimed, else the holder's or the finisher's.
	Token Token
	// Expires is when the lease of a claim, or the TTL of a completion, has its
	// last valid instant; [MaxTime] if never.
	Expires Time
	// Lease is how long the lease of a Claimed outcome is, where the store has a
	// clock of its own: Expires is of that clock, and by the caller's the lease ends
	// no sooner than Lease after the call. 0 where both are the same.
	Lease time.Duration
	// Written is when the completion that was met was recorded; 0 if the store
	// does not keep that, or nothing is done.
	Written Time
	// Result is what was completed, where the outcome is Done: nil if that was
	// empty, or if HasResult says that it must be fetched elsewhere.
	Result []byte
	// HasResult tells that the completion had a result that is not empty.
	HasResult bool
	// TookOver tells of a Claimed outcome that an expired claim of somebody else
	// was there: its effect may have been applied. Stores that forget expired
	// claims cannot tell and leave it false.
	TookOver bool
}

// A Record is what a store remembers of a key.
type Record struct {
	Outcome   Outcome // InProgress or Done
	Token     Token
	Expires   Time
	Written   Time // of the claim or the completion; 0 if the store does not keep it
	Result    []byte
	HasResult bool
}

// Lifetimes are the two clocks of a record, which are never mixed up: a lease as
// long as a TTL keeps a crashed payment stuck for a day, and a TTL as short as a
// lease forgets it within minutes.
type Lifetimes struct {
	// Lease is how long an unfinished claim keeps others out: twice as long as the
	// effect takes at most, since a [Guard] begins one while half of it is left, and
	// at least one millisecond in stores that count those. It is also how long
	// others may have to wait after a crash.
	Lease time.Duration
	// TTL is how long a completion is remembered: at least the longest time
	// between a delivery and its last redelivery, with a margin. 0 remembers for
	// ever, which only a durable store allows.
	TTL time.Duration
	// Sliding renews the TTL of a completion with each claim that meets it.
	Sliding bool
}

// Forever tells whether completions never expire.
func (l Lifetimes) Forever() bool { return l.TTL == 0 }

// Validate reports lifetimes that no store can take.
func (l Lifetimes) Validate() error {
	switch {
	case l.Lease <= 0:
		return fmt.Errorf("lease %s: an unfinished claim must end some time, or a crash blocks its key for ever: give a lease above 0", l.Lease)
	case l.TTL < 0:
		return fmt.Errorf("ttl %s: give the time for which a completion is remembered, or 0 for ever", l.TTL)
	case l.Sliding && l.Forever():
		return errors.New("sliding: a ttl of 0 lasts for ever and cannot be renewed: set a ttl, or leave sliding off")
	}
	return nil
}

// LeaseEnd is the last valid instant of a claim made at now.
func (l Lifetimes) LeaseEnd(now Time) Time { return now.Add(l.Lease) }

// TTLEnd is the last valid instant of a completion made, or renewed, at now.
func (l Lifetimes) TTLEnd(now Time) Time {
	if l.Forever() {
		return MaxTime
	}
	return now.Add(l.TTL)
}

// Sweepable reports whether a sweep may delete the record. An unfinished claim is kept for the TTL after
// its lease ends, because its effect may have been applied.
func (l Lifetimes) Sweepable(r Record, now Time) bool {
	if r.Outcome == InProgress {
		return Expired(l.TTLEnd(r.Expires), now)
	}
	return Expired(r.Expires, now)
}

// Expired tells whether a record is over: strictly after its last valid instant, so
// that one written at w with lifetime d is valid at w+d and expired at w+d+1.
func Expired(expires, now Time) bool { return now > expires }

// A Store remembers which keys are claimed and which are done. It is safe for
// concurrent use. An expired record counts as absent everywhere.
//
// Times come from the caller, so that a model can count ticks; all consumers of a
// store must share a clock to within their margin. A store with a clock of its own
// (Redis) ignores now and says so.
//
// Errors are of two kinds: those below say what became of a claim; all others mean
// that the store could not be asked, and that the caller's policy decides
// ([WhenDown]).
type Store interface {
	// Claim takes the key if nobody holds it and it is not done, in one atomic
	// step: of any number of concurrent callers exactly one gets Claimed.
	// It applies no effect, so a nil error is no reason to acknowledge a message. Consumers use a [Guard].
	Claim(ctx context.Context, key Key, now Time) (Claim, error)

	// Complete records that the effect of a claim was applied, with a result for
	// those who ask again. It starts the TTL, also when the lease is over but
	// nobody else took the key. ErrLost if somebody else holds or finished it.
	// Completing again with the same token changes nothing and is no error.
	Complete(ctx context.Context, key Key, token Token, result []byte, now Time) error

	// Release gives an unfinished claim back: the effect was not applied and the
	// next caller may claim at once. Nil if the claim is gone already; ErrLost if
	// the key is held or finished by somebody else, or done.
	Release(ctx context.Context, key Key, token Token, now Time) error

	// Peek returns the record of a key without claiming or renewing it; ok is
	// false if there is none.
	Peek(ctx context.Context, key Key, now Time) (record Record, ok bool, err error)
}

// A BatchStore claims many keys in one step, each as Claim does. Equal keys in a
// batch are claimed in order: the first may win, the others meet it.
type BatchStore interface {
	Store
	// ClaimBatch fills claims, which has the length of keys ([CheckBatch]). After
	// an error claims may be filled in part: those that are have an outcome, and the
	// others are zero, whatever was there before.
	ClaimBatch(ctx context.Context, keys []Key, now Time, claims []Claim) error
}

// A Cache is a store that can be the fast one of two: it takes over what another
// store knows.
type Cache interface {
	Store
	// Remember writes the record of a key as another store has it, with its
	// token and its expiry, unless the key has a record here that is not
	// expired and has a larger token, or is done.
	Remember(ctx context.Context, key Key, record Record, now Time) error
	// Forget drops the record of a key, whatever it is.
	Forget(ctx context.Context, key Key) error
}

var (
	// ErrLost: the claim is no longer the caller's; somebody else took it over
	// after its lease ended. The effect may have been applied twice.
	ErrLost = errors.New("the claim was lost: its lease ended and another consumer took the key over")

	// ErrFull: the store may not grow and holds no expired record to replace.
	// Nothing was evicted: a forgotten completion would be applied again.
	ErrFull = errors.New("the store is full")
)

// CheckKey reports keys that no store takes.
func CheckKey(key Key) error {
	switch {
	case len(key) == 0:
		return errors.New("empty dedup key: every message would be the same effect: name a field that is always set")
	case len(key) > MaxKeyBytes:
		return fmt.Errorf("dedup key of %d bytes: the longest is %d: use the identifier of the effect, not its content", len(key), MaxKeyBytes)
	}
	return nil
}

// CheckTime reports instants that no store takes. A store with a clock of its own, which
// ignores the caller's, refuses them too: they are mistakes wherever they are made.
func CheckTime(now Time) error {
	if now < 0 {
		return fmt.Errorf("time %d: instants are nanoseconds since 1970, or ticks from 0, and never negative: look at the clock", int64(now))
	}
	return nil
}

// CheckBatch reports batches that no store takes.
func CheckBatch(keys []Key, claims []Claim) error {
	if len(keys) != len(claims) {
		return fmt.Errorf("batch of %d keys with room for %d claims: give as many", len(keys), len(claims))
	}
	for i, key := range keys {
		if err := CheckKey(key); err != nil {
			return fmt.Errorf("key %d of %d: %w", i+1, len(keys), err)
		}
	}
	return nil
}

// CheckCompletion reports what no store completes.
func CheckCompletion(key Key, token Token, result []byte) error {
	if err := CheckKey(key); err != nil {
		return err
	}
	if token == 0 {
		return errors.New("token 0: complete or release with the token of the claim")
	}
	if len(result) > MaxResultBytes {
		return fmt.Errorf("result of %d bytes: the longest is %d: keep a reference to it", len(result), MaxResultBytes)
	}
	return nil
}
