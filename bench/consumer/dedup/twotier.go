package dedup

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

// A TwoTier is a store of two: a hot tier in memory, which answers what is asked
// again soon, and a durable tier, which is the truth. The hot tier is for latency:
// losing it costs reads. The durable tier is for correctness: it knows of messages
// that come back after the hot tier was flushed or has let them expire.
//
// A claim that the hot tier cannot answer asks the durable tier before it concludes
// that a message is new, and a completion is written to the durable tier first. A
// completion that is found there is copied to the hot tier. Prior results need to be
// in the durable tier only: a hot tier that keeps none has them fetched.
//
// Each tier has lifetimes of its own: the hot TTL is sized to the time within which
// most redeliveries come, and the durable one, or none, to cost and compliance. A hot
// answer carries the hot copy's end as its expiry, which may be before that of the
// completion. The durable tier must not slide, since hot answers do not renew it; a hot
// tier that does belongs before a durable one that never forgets.
//
// Tokens are those of the tier in which claims are made, see [Claims]; bit 62 marks those
// of claims that were made in the other tier, because that one was down. Each claim is
// completed and given back in the tier that made it.
//
// Under [FailClosed] and [DurableOnly], a completed key is not claimed again within the durable TTL.
// Under [FailOpen] the guarantee is weaker while the durable tier is down. If a key was completed within
// its lease and no other claim overlapped that lease, this process does not claim it again for HotTTL,
// provided that the hot tier keeps its data. The time counts from the first completion of the key. If the
// durable tier does not report [Claim].Written, it may count from the start of a concurrent Claim call.
//
// A durable tier that works within a transaction cannot have a hot one before it: that
// would know completions which are rolled back. [TwoTier.DoInTx] is for effects that
// commit with their claim.
type TwoTier struct {
	hot                      Cache
	hotTier, durableTier     tier
	options                  TwoTierOptions
	filterSaved, unprotected atomic.Uint64
	floor                    atomic.Uint64 // of the tokens of the hot tier's claims, plus one; 0 is not set
	lease                    atomic.Int64  // of the hot tier; 0 until it is known
	outsideUntil             atomic.Int64  // end of the leases that the durable tier gave instead of the hot one
}

// TwoTierOptions are the choices between two tiers.
type TwoTierOptions struct {
	// Claims says which tier holds claims that are not completed.
	Claims Claims
	// HotTTL is how long the hot tier keeps a completion, and a copy of one: the TTL
	// that the hot tier was made with. It is above 0, and at most the durable TTL.
	HotTTL time.Duration
	// Promotion says how long a copy lives.
	Promotion Promotion
	// Filter saves reads of the durable tier for keys that are certainly new; nil is
	// none. It needs ClaimsHot.
	Filter Prefilter
	// FailurePolicy says what happens while a tier cannot be asked. A tier that may hang
	// needs a timeout: where the caller's context has ended there is nobody left to
	// decide for.
	FailurePolicy FailurePolicy
	// HotTimeout and DurableTimeout bound each call to a tier, see [WithTimeout]; 0 is
	// no bound, which is right for a tier in memory. A tier that hangs costs each new
	// message one timeout when it is claimed and one when it is completed: some ten
	// milliseconds for a hot tier on a server, a second for a durable one, and in
	// all well below half of the lease.
	HotTimeout, DurableTimeout time.Duration
}

// Claims says which tier holds claims that are not completed.
type Claims uint8

const (
	// ClaimsDurable makes each claim in the durable tier, and is right wherever
	// several processes may get the same key. It costs a durable write per new
	// message; the hot tier answers the rest. Tokens are the durable tier's. Under
	// FailOpen, while that is down, claims are made in the hot tier: their tokens are
	// larger than all of the durable tier, and do not fence against those of other
	// processes. Completing such a claim costs a claim in the durable tier, which may
	// be refused, see [TwoTier.Complete].
	ClaimsDurable Claims = iota + 1
	// ClaimsHot makes claims in the hot tier and writes the durable one at
	// completion only. It is right where one process at a time gets a key, as the
	// consumer of a partition does, and where a claim need not outlive it. While one
	// caller looks a key up in the durable tier, others meet InProgress.
	//
	// Tokens are the hot tier's, which counts from 1 again when it has lost its
	// memory. Claims that were not completed are in no other place, so their tokens
	// are known nowhere: the first claim after a start therefore lifts the tokens
	// to the caller's time, in nanoseconds since 1970 in programs. They grow over
	// restarts if the clock does, and if fewer than one claim a nanosecond is made; so
	// do those of a consumer that was thrown out of its group and of its heir in
	// another process. Both have the key then, and the first to complete it has it: the
	// other one gets ErrLost.
	//
	// A completion is written while its claim is held, for another half of a lease at
	// least: a durable write that takes longer lets somebody else claim the key.
	//
	// Without the hot tier nobody knows who holds a key: FailClosed waits until it is
	// back, and DurableOnly is refused. FailOpen then claims in the durable tier, where
	// holders of the hot tier are not seen; those tokens are larger than all of the hot
	// tier.
	ClaimsHot
)

// String names the tier.
func (c Claims) String() string {
	switch c {
	case ClaimsDurable:
		return "durable"
	case ClaimsHot:
		return "hot"
	}
	return fmt.Sprintf("Claims(%d)", uint8(c))
}

// Promotion says how long a completion lives that is copied to the hot tier.
type Promotion uint8

const (
	// PromotionRefreshes lets a copy live for the hot TTL from now: a chain of
	// redeliveries costs one durable read.
	PromotionRefreshes Promotion = iota + 1
	// PromotionKeepsTime lets a copy live for the hot TTL from the completion: after
	// that it is over as soon as it is made, and every redelivery costs a durable
	// read. Only a hot tier that was flushed gains anything.
	PromotionKeepsTime
)

// String names the rule.
func (p Promotion) String() string {
	switch p {
	case PromotionRefreshes:
		return "refreshes"
	case PromotionKeepsTime:
		return "keeps-time"
	}
	return fmt.Sprintf("Promotion(%d)", uint8(p))
}

var _ Store = (*TwoTier)(nil)

// NewTwoTier puts a hot tier before a durable one.
func NewTwoTier(hot Cache, durable Store, options TwoTierOptions) (*TwoTier, error) {
	if hot == nil || durable == nil {
		return nil, errors.New("two tiers: one is missing: give a hot and a durable store")
	}
	if err := options.validate(); err != nil {
		return nil, fmt.Errorf("two tiers: %w", err)
	}
	if err := checkTiers(hot, durable, options.HotTTL); err != nil {
		return nil, fmt.Errorf("two tiers: %w", err)
	}
	t := &TwoTier{
		hot: hot, options: options,
		hotTier:     tier{name: "hot", store: hot, timeout: options.HotTimeout},
		durableTier: tier{name: "durable", store: durable, timeout: options.DurableTimeout},
	}
	t.outsideUntil.Store(-1)
	if known, ok := capability[limited](hot); ok {
		t.lease.Store(int64(known.Lifetimes().Lease))
	}
	return t, nil
}

// checkTiers reports tiers that do not fit each other, as far as they tell.
func checkTiers(hot Cache, durable Store, hotTTL time.Duration) error {
	if isTransactional(hot) || isTransactional(durable) {
		return errors.New("a store within a transaction cannot be a tier: the hot tier would remember what is rolled back: give the store outside of the transaction, and use DoInTx")
	}
	if known, ok := capability[limited](hot); ok {
		if l := known.Lifetimes(); l.TTL != hotTTL {
			return fmt.Errorf("the hot tier was made with a ttl of %s and HotTTL is %s: completions would live for the one and copies for the other: give both the same", l.TTL, hotTTL)
		}
	}
	if known, ok := capability[limited](durable); ok {
		switch l := known.Lifetimes(); {
		case l.Sliding:
			return errors.New("the durable tier slides, and answers of the hot tier would not renew it: give it a longer ttl instead")
		case !l.Forever() && l.TTL < hotTTL:
			return fmt.Errorf("the hot tier would remember for %s and the durable one for %s: give the durable tier the longer ttl", hotTTL, l.TTL)
		}
	}
	return nil
}

func (o TwoTierOptions) validate() error {
	switch {
	case o.Claims != ClaimsDurable && o.Claims != ClaimsHot:
		return errors.New("claims: choose ClaimsDurable (right for several processes) or ClaimsHot (one process owns a key)")
	case o.Promotion != PromotionRefreshes && o.Promotion != PromotionKeepsTime:
		return errors.New("promotion: choose PromotionRefreshes or PromotionKeepsTime")
	case o.HotTTL <= 0:
		return fmt.Errorf("hot ttl %s: give the time for which the hot tier remembers a completion", o.HotTTL)
	case o.HotTimeout < 0 || o.DurableTimeout < 0:
		return fmt.Errorf("timeouts %s and %s: give the time that a tier has for an answer, or 0 for no bound", o.HotTimeout, o.DurableTimeout)
	case o.Claims == ClaimsHot && o.FailurePolicy == DurableOnly:
		return errors.New("durable-only with ClaimsHot: claims are in the hot tier only, and without it a key that somebody holds would be claimed again: choose fail-closed, or ClaimsDurable")
	case o.Filter != nil && o.Claims == ClaimsDurable:
		return errors.New("filter: with ClaimsDurable every new key is claimed in the durable tier, and other processes add keys that the filter does not know: leave it out, or use ClaimsHot")
	}
	return o.FailurePolicy.Validate()
}

// Claim implements [Store].
func (t *TwoTier) Claim(ctx context.Context, key Key, now Time) (Claim, error) {
	if err := CheckKey(key); err != nil {
		return Claim{}, err
	}
	if t.options.Claims == ClaimsHot {
		return t.claimHot(ctx, key, now)
	}
	return t.claimDurable(ctx, key, now)
}

// Complete implements [Store]. An error other than [ErrLost] says that the durable
// tier has no record of the completion, or that it is not known to have one, whatever
// happens when a store is down: the same call, repeated later, makes up for it. Under
// [FailOpen] the hot tier remembers it, and this process does not apply it again for as
// long as that does.
//
// Of a claim that was made without the durable tier this error also comes if that one has
// the key in progress: for another process, or by a claim of this one whose answer was
// lost in the outage. The two cannot be told apart, and it is the hot tier that remembers.
func (t *TwoTier) Complete(ctx context.Context, key Key, token Token, result []byte, now Time) error {
	if err := CheckCompletion(key, token, result); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return t.complete(ctx, key, token, result, now)
}

// Release implements [Store].
func (t *TwoTier) Release(ctx context.Context, key Key, token Token, now Time) error {
	if err := CheckCompletion(key, token, nil); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if t.options.Claims == ClaimsHot {
		return t.releaseHot(ctx, key, token, now)
	}
	return t.releaseDurable(ctx, key, token, now)
}

// Peek implements [Store]: the record of the hot tier, else of the durable one, else
// none. It copies nothing.
func (t *TwoTier) Peek(ctx context.Context, key Key, now Time) (Record, bool, error) {
	if err := CheckKey(key); err != nil {
		return Record{}, false, err
	}
	record, ok, err := t.hotTier.peek(ctx, key, now)
	if err != nil && (t.options.FailurePolicy == FailClosed || ctx.Err() != nil) {
		return Record{}, false, err
	}
	if ok {
		there, err := t.fetchResult(ctx, key, &record, now)
		if err != nil || !there {
			return Record{}, false, err
		}
		return record, true, nil
	}
	if t.certainlyNew(key) {
		return Record{}, false, nil
	}
	record, ok, err = t.durableTier.peek(ctx, key, now)
	return t.seen(record), ok, err
}

// met is the answer to a claim that met a record of the hot tier. Where its result is
// not there any more the caller waits: the copy outlives the completion by as much as
// the hot tier rounds, or the durable tier has lost it. To claim now could apply what
// was applied; soon the durable tier decides alone.
func (t *TwoTier) met(ctx context.Context, key Key, record Record, now Time) (Claim, error) {
	there, err := t.fetchResult(ctx, key, &record, now)
	if err != nil {
		return Claim{}, err
	}
	if !there {
		return Claim{Outcome: InProgress, Token: record.Token, Expires: record.Expires}, nil
	}
	return record.answer(), nil
}

// certainlyNew tells that the durable tier cannot know the key.
func (t *TwoTier) certainlyNew(key Key) bool {
	filter := t.options.Filter
	if filter == nil || !filter.Trusted() || filter.MayContain(key) {
		return false
	}
	t.filterSaved.Add(1)
	return true
}

// promote copies a completion of the durable tier to the hot one, so that it lives
// there no longer than it does in the durable tier. That the copy fails costs a read.
func (t *TwoTier) promote(ctx context.Context, key Key, record Record, now Time) {
	from := max(now, record.Written) // The key may have been completed after this call began.
	if t.options.Promotion == PromotionKeepsTime {
		from = record.Written
	}
	record.Expires = min(record.Expires, from.Add(t.options.HotTTL))
	if !Expired(record.Expires, now) {
		t.copy(ctx, key, record, now)
	}
}

// fetchResult fetches what was completed from the durable tier, where the hot one
// only knows that there is something. It is false if the durable tier has no completion;
// under [FailOpen] that may be one that was recorded in the hot tier only.
func (t *TwoTier) fetchResult(ctx context.Context, key Key, record *Record, now Time) (there bool, err error) {
	if record.Outcome != Done || !record.HasResult || record.Result != nil {
		return true, nil
	}
	open := t.options.FailurePolicy == FailOpen
	durable, ok, err := t.durableTier.peek(ctx, key, now)
	switch {
	case err != nil && open && ctx.Err() == nil:
		return true, nil // that it is done is certain
	case err != nil:
		return false, fmt.Errorf("fetch the result: %w", err)
	case ok && durable.Outcome == Done:
		record.Result = durable.Result
		return true, nil
	}
	return open, nil
}
