package dedupsim

import (
	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/hot"
)

// stackOptions configures the tiers. Lifetimes are in ticks.
type stackOptions struct {
	hot, durable                   bool
	hotLifetimes, durableLifetimes dedup.Lifetimes
	claims, promotion              string
	filter                         dedup.Prefilter
	failurePolicy                  dedup.FailurePolicy // may be 0 without an outage
}

// A stack is a store of one or two tiers, each wrapped in a probe.
type stack struct {
	store   dedup.Store
	hot     *probe // nil if disabled
	durable *probe // nil if disabled
	table   *hot.Table
}

// fixedSecret makes the hot table's fingerprints reproducible.
var fixedSecret = [16]byte{15: 1}

// newStack builds the stores. The in-memory reference store acts as the durable tier.
func newStack(o stackOptions) (*stack, error) {
	s := &stack{}
	var err error
	if o.hot {
		if s.table, err = hot.New(hot.Options{Lifetimes: o.hotLifetimes, Resolution: 1, Secret: fixedSecret, Shards: 1}); err != nil {
			return nil, err
		}
		s.hot = &probe{Cache: s.table, tier: TierHot}
	}
	if o.durable {
		reference, err := dedup.NewReference(o.durableLifetimes)
		if err != nil {
			return nil, err
		}
		s.durable = &probe{Cache: reference, tier: TierDurable}
	}
	switch {
	case o.hot && o.durable:
		options := dedup.TwoTierOptions{
			Claims: dedup.ClaimsHot, Promotion: dedup.PromotionRefreshes,
			HotTTL: o.hotLifetimes.TTL, Filter: o.filter, FailurePolicy: o.failurePolicy,
		}
		if o.claims == ClaimsDurable {
			options.Claims = dedup.ClaimsDurable
		}
		if o.promotion == PromotionKeepsTime {
			options.Promotion = dedup.PromotionKeepsTime
		}
		if options.FailurePolicy == 0 {
			options.FailurePolicy = dedup.FailClosed
		}
		s.store, err = dedup.NewTwoTier(s.hot, s.durable, options)
	case o.hot:
		s.store = s.hot
	default:
		s.store = s.durable
	}
	return s, err
}
