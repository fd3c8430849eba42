package dedup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

// A TwoTier is a [Store] that combines a fast hot tier with an authoritative durable tier.
//
// A key is new only if the durable tier does not have it. Completions are written to the durable
// tier first, and durable hits are copied (promoted) to the hot tier. Results that the hot tier
// does not keep are read from the durable tier.
//
// Size the hot TTL to cover most redeliveries. A hot hit reports the copy's expiry, which may be
// earlier than the durable one.
//
// A TwoTier is not linearizable, because a call takes several steps. Claim and Peek may report
// InProgress, Complete may return [ErrLost], and Release may return either nil or ErrLost, in two
// cases: the key is done and another call on it is running, or the key is free and another call is
// completing it after its lease. Such a call changes nothing. While both tiers are up, responses
// of Claimed and Done are always linearizable, so this causes no duplicate and no loss.
//
// Tokens come from the tier selected by [Claims]. A completed key is not claimed again within the
// durable TTL, whichever tier fails. While the durable tier is down, only hot hits succeed. Other
// calls return its error, and the guard's [FailurePolicy] applies.
//
// A tier cannot run in the caller's transaction, because the hot tier would cache rolled-back
// completions.
type TwoTier struct {
	hot                  Cache
	hotTier, durableTier tier
	options              TwoTierOptions
	floor                atomic.Uint64 // time of the first claim plus 1, or 0 before it; see raiseFirstToken
	lease                atomic.Int64  // the hot tier's lease; 0 until known
}

// TwoTierOptions configures a [TwoTier]. Every field is optional.
type TwoTierOptions struct {
	// Claims selects the tier that arbitrates claims. The default is [ClaimsDurable], which is safe for any group.
	Claims Claims
	// HotTTL is the TTL of the hot tier, which is also its default. Set it only for a [Cache] that does not report its
	// lifetimes. It must be positive and at most the durable TTL.
	HotTTL time.Duration
	// Filter optionally saves durable reads for new keys. It requires ClaimsHot.
	Filter Prefilter
	// HotTimeout limits each call to a remote hot tier, or is 0 for no limit. If the tier hangs, each
	// new message times out twice, so keep it far below the lease, e.g. at 10 ms. For the durable
	// tier, use [WithTimeout].
	HotTimeout time.Duration
}

// Claims selects the tier that arbitrates claims.
type Claims uint8

const (
	// ClaimsDurable claims in the durable tier, at the cost of a durable write per new message.
	// Use it if several processes can receive the same key.
	//
	// If the hot tier is down, the durable tier is used alone. [CheckHotTier] reports that.
	ClaimsDurable Claims = iota + 1
	// ClaimsHot claims in the hot tier and writes only completions to the durable tier. Use it
	// only if one process at a time receives a key and claims need not survive a restart.
	//
	// After a restart, tokens continue from the current Unix time in nanoseconds, so they keep
	// increasing if the clock does. During a rebalance two processes can hold the same key. The
	// first to complete wins, and the other gets ErrLost. A durable write that takes longer than
	// half the lease can let another consumer claim the key.
	//
	// If the hot tier is down, claims fail.
	ClaimsHot
)

// String returns the name of the mode.
func (c Claims) String() string {
	switch c {
	case ClaimsDurable:
		return "durable"
	case ClaimsHot:
		return "hot"
	}
	return fmt.Sprintf("Claims(%d)", uint8(c))
}

var _ Store = (*TwoTier)(nil)

// NewTwoTier combines two stores. It returns an error if the options or the stores' lifetimes are
// inconsistent.
func NewTwoTier(hot Cache, durable Store, options TwoTierOptions) (*TwoTier, error) {
	if hot == nil || durable == nil {
		return nil, errors.New("two tiers: a tier is missing: pass a hot and a durable store")
	}
	hotLifetimes, _ := LifetimesOf(hot) // They are zero if the tier does not report them.
	options.HotTTL = cmp.Or(options.HotTTL, hotLifetimes.TTL)
	options.Claims = cmp.Or(options.Claims, ClaimsDurable)
	if err := options.validate(); err != nil {
		return nil, fmt.Errorf("two tiers: %w", err)
	}
	if err := checkTiers(hot, durable, options.HotTTL); err != nil {
		return nil, fmt.Errorf("two tiers: %w", err)
	}
	t := &TwoTier{
		hot: hot, options: options,
		hotTier:     tier{name: "hot", store: hot, timeout: options.HotTimeout},
		durableTier: tier{name: "durable", store: durable},
	}
	t.lease.Store(int64(hotLifetimes.Lease))
	return t, nil
}

// checkTiers rejects transactional tiers and inconsistent TTLs, as far as the stores report them.
func checkTiers(hot Cache, durable Store, hotTTL time.Duration) error {
	if isTransactional(hot) || isTransactional(durable) {
		return errors.New("a store within a transaction cannot be a tier: pass the plain store")
	}
	if known, ok := capability[hasLifetimes](hot); ok {
		if l := known.Lifetimes(); l.TTL != hotTTL {
			return fmt.Errorf("the hot tier has a ttl of %s and HotTTL is %s: remove HotTTL", l.TTL, hotTTL)
		}
	}
	if known, ok := capability[hasLifetimes](durable); ok {
		if l := known.Lifetimes(); !l.Forever() && l.TTL < hotTTL {
			return fmt.Errorf("the hot ttl %s exceeds the durable ttl %s: give the durable tier the longer ttl", hotTTL, l.TTL)
		}
	}
	return nil
}

func (o TwoTierOptions) validate() error {
	switch {
	case o.Claims != ClaimsDurable && o.Claims != ClaimsHot:
		return errors.New("TwoTierOptions.Claims: choose ClaimsDurable (several processes) or ClaimsHot (one process per key)")
	case o.HotTTL <= 0:
		return fmt.Errorf("the hot ttl is %s: give the hot tier a TTL, and set HotTTL if that tier does not report it", o.HotTTL)
	case o.HotTimeout < 0:
		return fmt.Errorf("TwoTierOptions.HotTimeout is %s: must not be negative", o.HotTimeout)
	case o.Filter != nil && o.Claims == ClaimsDurable:
		return errors.New("TwoTierOptions.Filter: not supported with ClaimsDurable: remove it or use ClaimsHot")
	}
	return nil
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

// Complete implements [Store]. An error other than [ErrLost] means that the completion may not be
// durable, and the call can be repeated.
func (t *TwoTier) Complete(ctx context.Context, key Key, token Token, result []byte, now Time) error {
	if err := CheckCompletion(key, token, result); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if t.options.Claims == ClaimsHot {
		return t.completeHot(ctx, key, token, result, now)
	}
	return t.completeDurable(ctx, key, token, result, now)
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

// Peek implements [Store]. It checks the hot tier and then the durable tier, and does not promote.
func (t *TwoTier) Peek(ctx context.Context, key Key, now Time) (Record, bool, error) {
	if err := CheckKey(key); err != nil {
		return Record{}, false, err
	}
	record, ok, err := t.hotTier.peek(ctx, key, now)
	if err != nil && (t.options.Claims == ClaimsHot || ctx.Err() != nil) {
		return Record{}, false, err
	}
	if ok {
		found, err := t.fetchResult(ctx, key, &record, now)
		if err != nil || !found {
			return Record{}, false, err
		}
		return record, true, nil
	}
	if t.certainlyNew(key) {
		return Record{}, false, nil
	}
	return t.durableTier.peek(ctx, key, now)
}

// hotHit answers a claim from an unexpired record in the hot tier. If the record's result is
// missing from the durable tier, it returns InProgress until the hot record expires, because
// claiming could repeat the effect.
func (t *TwoTier) hotHit(ctx context.Context, key Key, record Record, now Time) (Claim, error) {
	found, err := t.fetchResult(ctx, key, &record, now)
	if err != nil {
		return Claim{}, err
	}
	if !found {
		return Claim{Outcome: InProgress, Token: record.Token, Expires: record.Expires}, nil
	}
	return record.asClaim(), nil
}

// certainlyNew reports whether the filter proves that the key is not in the durable tier.
func (t *TwoTier) certainlyNew(key Key) bool {
	filter := t.options.Filter
	return filter != nil && filter.Trusted() && !filter.MayContain(key)
}

// promote copies a completion to the hot tier. The hot TTL starts again, so a burst of redeliveries
// costs one durable read. The copy never outlives the durable record.
func (t *TwoTier) promote(ctx context.Context, key Key, record Record, now Time) {
	from := max(now, record.Written) // The key may have been completed after this call began.
	record.Expires = min(record.Expires, from.Add(t.options.HotTTL))
	if !Expired(record.Expires, now) {
		t.tryRemember(ctx, key, record, now)
	}
}

// fetchResult fills in record.Result from the durable tier if the hot tier did not keep it. It
// returns false if the durable tier has no completion.
func (t *TwoTier) fetchResult(ctx context.Context, key Key, record *Record, now Time) (found bool, err error) {
	if record.Outcome != Done || !record.HasResult || record.Result != nil {
		return true, nil
	}
	durable, ok, err := t.durableTier.peek(ctx, key, now)
	if err != nil {
		return false, fmt.Errorf("fetch the result: %w", err)
	}
	record.Result = durable.Result
	return ok && durable.Outcome == Done, nil
}
