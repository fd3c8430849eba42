package dedup

import (
	"cmp"
	"fmt"
	"math"
	"time"
)

// Forever is the retention of a durable store without a TTL.
const Forever time.Duration = math.MaxInt64

// Retention returns how long the store is certain to keep evidence of an effect that the guard may have
// applied. During that time a claim of the key is refused or has TookOver set. Afterwards a missing record
// proves nothing.
//
// A store declares its retention with a method Retention() time.Duration, as the bolt and postgres stores
// do. The result is 0 for other stores: in-memory stores lose records in a restart, and Redis deletes
// expired claims. It is also 0 under [FailOpen], which applies effects without a record.
func (g *Guard) Retention() time.Duration {
	if g.policy == FailOpen {
		return 0
	}
	return retention(g.store)
}

// CompletionTTL returns how long the store keeps a completion, or [Forever]. Unlike [Guard.Retention], it
// says nothing about unfinished claims, so it is also positive for Redis. It is 0 if the store does not report
// its lifetimes, and under [FailOpen], which does not record every effect.
func (g *Guard) CompletionTTL() time.Duration {
	lifetimes, ok := LifetimesOf(g.store)
	if !ok || g.policy == FailOpen {
		return 0
	}
	return cmp.Or(lifetimes.TTL, Forever)
}

// checkNeverApplied returns nil if a successful claim proves that the effect was never applied.
// It measures the message's age after the claim, because an old record can expire during the claim.
func (g *Guard) checkNeverApplied(claim Claim, origin Time) error {
	retention, age := g.Retention(), time.Duration(g.clock()-origin)
	switch {
	case claim.TookOver:
		return fmt.Errorf("%w: an earlier claim expired unfinished", ErrUnknownOutcome)
	case retention <= 0:
		return fmt.Errorf("%w: the dedup store can lose entries or fails open (see dedup.Guard.Retention)", ErrUnknownOutcome)
	case retention == Forever:
		return nil
	case origin <= 0:
		return fmt.Errorf("%w: dedup entries expire and the age of the message is unknown", ErrUnknownOutcome)
	case age > retention:
		return fmt.Errorf("%w: the message is %s old and dedup entries are kept for %s",
			ErrUnknownOutcome, age.Round(time.Millisecond), retention)
	}
	return nil
}

// Retention returns the retention of the durable tier; see [Guard.Retention]. It returns 0 with
// [ClaimsHot], because the durable tier then does not see every claim.
func (t *TwoTier) Retention() time.Duration {
	if t.options.Claims == ClaimsHot {
		return 0
	}
	return retention(t.durableTier.store)
}

func retention(store Store) time.Duration {
	if s, ok := capability[interface{ Retention() time.Duration }](store); ok {
		return s.Retention()
	}
	return 0
}
