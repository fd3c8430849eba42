package dedup

import (
	"context"
	"errors"
	"fmt"
)

// complete writes the durable tier and then the hot one. A hot tier that is down does
// not keep it from the durable tier, whatever happens when a store is down: the effect
// was applied.
func (t *TwoTier) complete(ctx context.Context, key Key, token Token, result []byte, now Time) error {
	if t.options.Filter != nil {
		t.options.Filter.Add(key) // before the record, so that the filter never calls it new
	}
	switch {
	case t.options.Claims == ClaimsHot && token < outside:
		return t.completeHot(ctx, key, token, result, now)
	case t.options.Claims == ClaimsHot:
		return t.completeWithoutHot(ctx, key, token&^outside, result, now)
	case token < outside:
		return t.completeDurable(ctx, key, token, result, now)
	}
	return t.completeWithoutDurable(ctx, key, token, result, now)
}

// goesOn tells whether a completion that the durable tier did not take is remembered in
// the hot one at least.
func (t *TwoTier) goesOn(ctx context.Context, err error) bool {
	return t.options.FailurePolicy == FailOpen && ctx.Err() == nil && !errors.Is(err, ErrLost)
}

// completeDurable completes a claim of the durable tier, whose answer decides.
func (t *TwoTier) completeDurable(ctx context.Context, key Key, token Token, result []byte, now Time) error {
	held, ok, hotErr := t.hotTier.peek(ctx, key, now)
	if hotErr != nil && ctx.Err() != nil {
		return hotErr
	}
	hangs := isTimeout(hotErr) // and is not asked a second time
	if err := t.durableTier.complete(ctx, key, token, result, now); err != nil {
		if t.goesOn(ctx, err) && !hangs {
			return errors.Join(err, t.hotTier.complete(ctx, key, token, result, now))
		}
		return err
	}
	switch {
	case hangs:
	case ok && held.Token == token, t.options.FailurePolicy == FailOpen:
		// Under FailOpen the hot tier decides alone during an outage, so it must not drop a completion.
		t.copy(ctx, key, Record{
			Outcome: Done, Token: token, Expires: now.Add(t.options.HotTTL), Written: now,
			Result: result, HasResult: len(result) > 0,
		}, now)
	default:
		// This claim is not in the hot tier any more: the next one that asks copies
		// the record, with the expiry that it has in the durable tier. Should a claim
		// of another consumer be dropped here, nobody can win the key with it: the
		// durable tier has it as done.
		t.forget(ctx, key)
	}
	return nil
}

// completeWithoutDurable completes a claim that was made in the hot tier while the
// durable one was down. There it takes a claim of its own. If that is refused because
// the key is in progress, this is by another process, or by a claim that was made for
// this one and whose answer was lost, which cannot be told apart: then the hot tier
// remembers the completion, and the error says that the durable one does not.
func (t *TwoTier) completeWithoutDurable(ctx context.Context, key Key, token Token, result []byte, now Time) error {
	held, ok, hotErr := t.hotTier.peek(ctx, key, now)
	switch {
	case hotErr != nil && ctx.Err() != nil:
		return hotErr
	case ok && held.Token != token:
		return ErrLost
	}
	err := t.completeAnew(ctx, &t.durableTier, key, result, now)
	switch {
	case errors.Is(err, ErrLost) && ok && held.Outcome == Done:
		return nil // an earlier call has completed it
	case errors.Is(err, ErrLost):
		_ = t.giveBack(ctx, key, token, now) // the next one copies what is done
		return err
	case isTimeout(hotErr) || err != nil && !t.goesOn(ctx, err):
		return err
	}
	hotErr = t.hotTier.complete(ctx, key, token, result, now)
	if err == nil { // and the durable tier has it, whatever the hot one says
		return nil
	}
	return errors.Join(err, hotErr)
}

// completeAnew completes a key in a tier with a claim that is made for that.
func (t *TwoTier) completeAnew(ctx context.Context, in *tier, key Key, result []byte, now Time) error {
	claim, err := in.claim(ctx, key, now)
	switch {
	case err != nil:
		return err
	case claim.Outcome == Done:
		return ErrLost
	case claim.Outcome == InProgress:
		return fmt.Errorf("%s tier: the key is held there until %d, by another consumer or by a claim whose answer did not come: complete again after that", in.name, claim.Expires)
	}
	return in.complete(ctx, key, claim.Token, result, now)
}

// completeHot completes a claim of the hot tier. It is lost if the hot tier gave the key
// to somebody else, or if the durable tier has another completion. Once the durable tier
// has this one it is not lost: whoever holds the key in the hot tier by then finds it
// there, or meets it at completion.
func (t *TwoTier) completeHot(ctx context.Context, key Key, token Token, result []byte, now Time) error {
	hold, hotErr := t.hold(ctx, key, token, now)
	switch {
	case hotErr != nil && ctx.Err() != nil:
		return hotErr
	case hold == holdTaken:
		return ErrLost
	}
	hangs := isTimeout(hotErr) // and is not asked a second time
	err := t.metOutside(ctx, key, now)
	if err == nil {
		err = t.durableTier.complete(ctx, key, token, result, now)
	}
	switch {
	case err != nil && t.goesOn(ctx, err) && !hangs:
		return errors.Join(err, t.hotTier.complete(ctx, key, token, result, now))
	case err != nil && !errors.Is(err, ErrLost): // it may be there: others wait for the lease
		return err
	case hangs:
	case err == nil && hold == holdKept:
		_ = t.hotTier.complete(ctx, key, token, result, now)
	default:
		// The next one that asks copies what is done, with the expiry that it has in
		// the durable tier: this may not be the first call, and its TTL not the whole.
		_ = t.giveBack(ctx, key, token, now)
	}
	return err
}

// metOutside is [ErrLost] if the key is in progress in the durable tier: a claim of the
// hot tier never is, and could have the same number as one that was made there while the
// hot tier was down.
func (t *TwoTier) metOutside(ctx context.Context, key Key, now Time) error {
	if int64(now) > t.outsideUntil.Load() {
		return nil
	}
	record, ok, err := t.durableTier.peek(ctx, key, now)
	if err == nil && ok && record.Outcome == InProgress {
		return ErrLost
	}
	return err
}

// completeWithoutHot completes a claim that was made in the durable tier while the hot
// one was down. A claim of the hot tier that it drops cannot win the key any more.
func (t *TwoTier) completeWithoutHot(ctx context.Context, key Key, token Token, result []byte, now Time) error {
	err := t.durableTier.complete(ctx, key, token, result, now)
	switch {
	case err == nil:
		t.forget(ctx, key)
	case t.goesOn(ctx, err):
		return errors.Join(err, t.completeAnew(ctx, &t.hotTier, key, result, now))
	}
	return err
}
