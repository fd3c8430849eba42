package dedup

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// A Key identifies one effect, such as a payment. It has 1 to [MaxKeyBytes] bytes. Use a business ID,
// and nothing that changes between deliveries, such as an offset.
type Key []byte

// MaxKeyBytes is the maximum key length. It fits in a Postgres index entry (2,704 bytes).
const MaxKeyBytes = 1024

// MaxResultBytes is the maximum length of a stored result.
const MaxResultBytes = 1 << 20

// A Time is a non-negative timestamp: Unix nanoseconds in production, or ticks in a simulation.
type Time int64

// Add returns t+d, saturating at [MaxTime].
func (t Time) Add(d time.Duration) Time {
	if sum := t + Time(d); d < 0 || sum >= t {
		return sum
	}
	return MaxTime
}

// Truncate rounds t down to a multiple of d, which must be positive.
func (t Time) Truncate(d time.Duration) Time { return t - t%Time(d) }

// MaxTime is the expiry of a record that never expires.
const MaxTime = Time(1<<63 - 1)

// A Token is a fencing token. Later claims of a key have larger tokens while the store retains the
// key, so a receiver can reject a consumer whose claim was taken over. Token 0 means that the
// effect runs without a claim; see [FailOpen].
type Token uint64

// An Outcome is the state of a key as seen by a claim.
type Outcome uint8

const (
	// Claimed means that the caller holds the key until the lease expires. It must complete or
	// release the claim.
	Claimed Outcome = iota + 1
	// InProgress means that another consumer holds the key. The caller must retry and not
	// acknowledge, because the holder may crash.
	InProgress
	// Done means that the effect was applied, so the message can be acknowledged.
	Done
)

// String returns the name of the outcome, for logs.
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

// A Claim is the response of [Store.Claim].
type Claim struct {
	// Outcome tells the caller whether to apply the effect, to wait or to skip.
	Outcome Outcome
	// Token belongs to the consumer that holds or completed the key.
	Token Token
	// Expires is the last instant of the lease or TTL.
	Expires Time
	// Lease is the duration of a new claim. Only stores with their own clock set it, since their
	// Expires cannot be compared with the caller's time.
	Lease time.Duration
	// Written is the completion time, or 0 if the key is not done or the store does not record it.
	Written Time
	// Result is the stored result. It is nil if the result was empty or the store does not keep
	// results.
	Result []byte
	// HasResult reports whether the completion had a non-empty result.
	HasResult bool
	// TookOver reports that the claim replaced an expired claim, whose effect may have been
	// applied. Stores that delete expired claims may leave it false. The Postgres store may also
	// set it if a concurrent caller took the claim over and released it first.
	TookOver bool
}

// A Record is the stored state of a key.
type Record struct {
	Outcome   Outcome // InProgress or Done
	Token     Token   // of the consumer that holds or completed the key
	Expires   Time    // last instant of the lease or TTL
	Written   Time    // time of the claim or completion, if recorded
	Result    []byte  // nil if the result was empty, or the store keeps no results
	HasResult bool    // the completion had a non-empty result
}

// Lifetimes sets how long claims and completions last. They are separate because a lease should be
// short and a TTL long.
type Lifetimes struct {
	// Lease is how long an unfinished claim blocks other consumers, including after a crash. Set
	// it to at least twice the maximum processing time.
	Lease time.Duration
	// TTL is how long a completion is kept. It must exceed the longest redelivery delay. Durable
	// stores accept 0 for no expiry.
	TTL time.Duration
}

// Forever reports whether completions never expire.
func (l Lifetimes) Forever() bool { return l.TTL == 0 }

// Validate returns an error if the lifetimes are invalid.
func (l Lifetimes) Validate() error {
	switch {
	case l.Lease <= 0:
		return fmt.Errorf("lease %s: must be positive", l.Lease)
	case l.TTL < 0:
		return fmt.Errorf("ttl %s: must be positive, or 0 for no expiry", l.TTL)
	}
	return nil
}

// LeaseEnd is the last valid instant of a claim made at now.
func (l Lifetimes) LeaseEnd(now Time) Time { return now.Add(l.Lease) }

// TTLEnd is the last valid instant of a completion made at now.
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

// Expired reports whether now is after expires. A record is still live at its expiry time.
func Expired(expires, now Time) bool { return now > expires }

// A Store records which keys are claimed and which are done. It is safe for concurrent use.
// Expired records count as absent.
//
// Callers supply the time, so their clocks must roughly agree. Any error other than [ErrLost] is a
// store failure, which the caller's [FailurePolicy] handles.
//
// # Writing a store
//
// Package storetest benchmarks a store of your own, and checks it against these rules and those of each method:
//
//   - Every method returns ctx.Err(), and changes nothing, if its context is already cancelled.
//   - Claim and Peek validate their key with [CheckKey], and Complete and Release their arguments with [CheckCompletion].
//     Release passes a nil result.
//   - A successful Claim returns [Claimed] with a new [Token], which is above 0 and above every earlier token of that key. One
//     counter for the whole store does that. If the key is held or done, Claim returns [InProgress] or [Done], with the token
//     and the expiry of the stored record, and for Done with its result.
//   - [Lifetimes.LeaseEnd] gives the expiry of a claim, and [Lifetimes.TTLEnd] that of a completion. [Expired] says whether
//     either has passed.
//   - Keep an expired claim until it is replaced, so that the next Claim can set [Claim.TookOver], which an expired
//     completion does not cause. In every other respect, an expired record is absent: Complete succeeds as for a key
//     without a record, and Release returns nil.
//   - Copy the keys and results that you keep or return, because callers reuse their buffers.
//
// A store may also implement these methods:
//
//	Lifetimes() Lifetimes     see LifetimesOf; also lets NewTwoTier check that its tiers are compatible
//	Sweep, Identity, Risks    see the functions with these names, which also take the store
//	Renew                     the same
//	Transactional() bool      true if the store runs in the caller's transaction
//	Retention() time.Duration see Guard.Retention
//	Notebook() Notebook       see NotebookOf; without it, a consumer cannot notice that the store has lost records
//	Local()                   see IsLocal
//	DropsResults()            see KeepsResults
//	NeverBlocks()             lets a Guard omit FinishTimeout; not looked up through Unwrap
//	Unwrap() Store            exposes the optional methods of a wrapped store
type Store interface {
	// Claim atomically acquires a key that is neither held nor done. Exactly one concurrent caller
	// gets Claimed. A nil error does not mean that the message can be acknowledged. Consumers
	// should use a [Guard].
	Claim(ctx context.Context, key Key, now Time) (Claim, error)

	// Complete records the effect's result and starts the TTL. It succeeds after the lease has
	// expired, unless another consumer holds or completed the key, which gives [ErrLost].
	// Repeating it with the same token does nothing.
	Complete(ctx context.Context, key Key, token Token, result []byte, now Time) error

	// Release frees a claim whose effect was not applied. It returns nil if the key has no record,
	// and [ErrLost] if the key is done or held by another consumer.
	Release(ctx context.Context, key Key, token Token, now Time) error

	// Peek returns a key's live record without claiming it.
	Peek(ctx context.Context, key Key, now Time) (record Record, ok bool, err error)
}

// A BatchStore can claim many keys in one call, with the same results as claiming them in order.
type BatchStore interface {
	Store
	// ClaimBatch fills claims, which must be as long as keys. After an error, the claims that were
	// not made are zero.
	ClaimBatch(ctx context.Context, keys []Key, now Time, claims []Claim) error
}

// A Cache is a store that can be the hot tier of a [TwoTier].
type Cache interface {
	Store
	// Remember stores a copy of another store's record, including its token and expiry. It does
	// nothing if the key's live record is done or has a larger token.
	Remember(ctx context.Context, key Key, record Record, now Time) error
	// Forget deletes a key's record unconditionally.
	Forget(ctx context.Context, key Key) error
}

var (
	// ErrLost means that another consumer took over the expired claim. The effect may have been
	// applied twice.
	ErrLost = errors.New("the claim was lost: its lease ended and another consumer took the key over")

	// ErrFull means that the store has no room. Stores never evict live records, because that
	// would cause duplicates.
	ErrFull = errors.New("the store is full")
)

// CheckKey returns an error if key is empty or too long.
func CheckKey(key Key) error {
	switch {
	case len(key) == 0:
		return errors.New("empty dedup key: use a field that is always set")
	case len(key) > MaxKeyBytes:
		return fmt.Errorf("dedup key of %d bytes exceeds the limit of %d: use an identifier", len(key), MaxKeyBytes)
	}
	return nil
}

// CheckTime returns an error if now is negative.
func CheckTime(now Time) error {
	if now < 0 {
		return fmt.Errorf("time %d is negative: check the clock", int64(now))
	}
	return nil
}

// CheckBatch validates the arguments of ClaimBatch.
func CheckBatch(keys []Key, claims []Claim) error {
	if len(keys) != len(claims) {
		return fmt.Errorf("batch of %d keys with room for %d claims: the lengths must match", len(keys), len(claims))
	}
	for i, key := range keys {
		if err := CheckKey(key); err != nil {
			return fmt.Errorf("key %d of %d: %w", i+1, len(keys), err)
		}
	}
	return nil
}

// CheckCompletion validates the arguments of Complete and Release.
func CheckCompletion(key Key, token Token, result []byte) error {
	if err := CheckKey(key); err != nil {
		return err
	}
	if token == 0 {
		return errors.New("token 0: use the token returned by Claim")
	}
	if len(result) > MaxResultBytes {
		return fmt.Errorf("result of %d bytes exceeds the limit of %d: store a reference instead",
			len(result), MaxResultBytes)
	}
	return nil
}

// A Prefilter is an approximate set of the keys in a durable tier. A miss saves a read, and a
// match is always confirmed with the store. It must be safe for concurrent use. See package
// filter.
type Prefilter interface {
	// MayContain is false only if the key was certainly never added.
	MayContain(key Key) bool
	// Add makes MayContain true for the key.
	Add(key Key)
	// Trusted reports whether the filter contains every key of the durable tier. After a restart
	// it must be false until the filter is rebuilt.
	Trusted() bool
}
