package dedupsim

import (
	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/hot"
)

// stackOptions say which tiers there are. Lifetimes count ticks.
type stackOptions struct {
	hot, durable                   bool
	hotLifetimes, durableLifetimes dedup.Lifetimes
	claims, promotion              string // words, see ClaimsHot and PromotionRefreshes
	filter                         dedup.Prefilter
	whenDown                       dedup.WhenDown // 0 where no tier is ever down
}

// A stack is a store of one or two tiers, each behind a probe.
type stack struct {
	store   dedup.Store
	hot     *probe // nil without
	durable *probe // nil without
	table   *hot.Table
}

// modelSecret keys the fingerprints of hot tables, so that a run can be repeated.
var modelSecret = [16]byte{15: 1}

// newStack returns the real stores that the options name: the hot table, the
// reference as the durable tier, since it loses nothing while a model runs, and two
// tiers where there are both.
func newStack(o stackOptions) (*stack, error) {
	s := &stack{}
	var err error
	if o.hot {
		if s.table, err = hot.New(hot.Options{Lifetimes: o.hotLifetimes, Resolution: 1, Secret: modelSecret, Shards: 1}); err != nil {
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
			HotTTL: o.hotLifetimes.TTL, Filter: o.filter, WhenDown: o.whenDown,
		}
		if o.claims == ClaimsDurable {
			options.Claims = dedup.ClaimsDurable
		}
		if o.promotion == PromotionKeepsTime {
			options.Promotion = dedup.PromotionKeepsTime
		}
		if options.WhenDown == 0 {
			options.WhenDown = dedup.FailClosed
		}
		s.store, err = dedup.NewTwoTier(s.hot, s.durable, options)
	case o.hot:
		s.store = s.hot
	default:
		s.store = s.durable
	}
	return s, err
}

// flushHot empties the hot tier, as a restart does.
func (s *stack) flushHot() { s.table.Flush() }

// sweep drops what is over from the hot tier and returns how many records those were.
func (s *stack) sweep(now dedup.Time) int { return s.table.Sweep(now) }
