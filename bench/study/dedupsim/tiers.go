package dedupsim

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/filter"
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

// A stack is a dedup store of one or two tiers, each wrapped to count calls and inject outages.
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
		if s.table, err = hot.New(hot.Options{Lifetimes: o.hotLifetimes, Resolution: 1, Secret: fixedSecret,
			Shards: 1}); err != nil {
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

// A probe wraps a tier to count its calls and to fail them during an outage.
type probe struct {
	dedup.Cache
	tier  string
	stats TierStats
	down  bool
}

// call counts a call and returns an error if the tier is down.
func (p *probe) call() error {
	if p.down {
		p.stats.Errors++
		return fmt.Errorf("the %s tier is down", p.tier)
	}
	p.stats.Calls++
	return nil
}

func (p *probe) Claim(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
	if err := p.call(); err != nil {
		return dedup.Claim{}, err
	}
	p.stats.Claims++
	claim, err := p.Cache.Claim(ctx, key, now)
	switch claim.Outcome {
	case dedup.Claimed:
		p.stats.Writes++
	case dedup.InProgress, dedup.Done:
		p.stats.Hits++
	}
	return claim, err
}

func (p *probe) Complete(ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time) error {
	if err := p.call(); err != nil {
		return err
	}
	p.stats.Writes++
	return p.Cache.Complete(ctx, key, token, result, now)
}

func (p *probe) Release(ctx context.Context, key dedup.Key, token dedup.Token, now dedup.Time) error {
	if err := p.call(); err != nil {
		return err
	}
	p.stats.Writes++
	return p.Cache.Release(ctx, key, token, now)
}

func (p *probe) Peek(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Record, bool, error) {
	if err := p.call(); err != nil {
		return dedup.Record{}, false, err
	}
	p.stats.Reads++
	record, found, err := p.Cache.Peek(ctx, key, now)
	if found {
		p.stats.Hits++
	}
	return record, found, err
}

func (p *probe) Remember(ctx context.Context, key dedup.Key, record dedup.Record, now dedup.Time) error {
	if err := p.call(); err != nil {
		return err
	}
	p.stats.Writes++
	return p.Cache.Remember(ctx, key, record, now)
}

func (p *probe) Forget(ctx context.Context, key dedup.Key) error {
	if err := p.call(); err != nil {
		return err
	}
	p.stats.Writes++
	return p.Cache.Forget(ctx, key)
}

// A filterProbe wraps a filter and counts false positives by tracking the exact key set.
type filterProbe struct {
	*filter.Warm
	p              *SimulateParameters
	added          map[string]struct{} // keys added since the last wipe
	lost           map[string]struct{} // keys added before the last wipe
	lookups        int64
	matches        int64
	falsePositives int64 // false positives while the filter was trusted
}

func newFilterProbe(ctx context.Context, p *SimulateParameters) (*filterProbe, error) {
	f := &filterProbe{p: p, added: map[string]struct{}{}, lost: map[string]struct{}{}}
	set, err := f.empty()
	if err != nil {
		return nil, err
	}
	f.Warm = filter.NewWarm(set)
	return f, f.Rebuild(ctx, noKeys) // the store starts empty, so the filter can be trusted
}

func (f *filterProbe) empty() (filter.Set, error) {
	var seed [16]byte
	binary.LittleEndian.PutUint64(seed[:], f.p.Seed)
	seed[15] = 1 // a zero seed would be replaced by a random one
	return filter.NewBloom(filter.BloomOptions{Keys: int(f.p.FilterKeys), Rate: f.p.FalsePositives, Seed: seed})
}

func noKeys(func(dedup.Key, error) bool) {}

// wipe empties the filter, as a restart does. With FilterPrefilter it is then untrusted until it
// is rebuilt. FilterBlind and FilterCertain keep trusting the empty filter.
func (f *filterProbe) wipe(ctx context.Context) error {
	set, err := f.empty()
	if err != nil {
		return err
	}
	maps.Copy(f.lost, f.added)
	clear(f.added)
	f.Replace(set)
	if f.p.Filter == FilterPrefilter {
		return nil
	}
	return f.Rebuild(ctx, noKeys)
}

// rebuild restores the wiped keys that are still in the durable tier and marks the filter as
// trusted.
func (f *filterProbe) rebuild(ctx context.Context, durable dedup.Store, now dedup.Time) error {
	return f.Rebuild(ctx, func(yield func(dedup.Key, error) bool) {
		for key := range f.lost {
			_, found, err := durable.Peek(ctx, dedup.Key(key), now)
			if found {
				f.added[key] = struct{}{}
			}
			if (found || err != nil) && !yield(dedup.Key(key), err) {
				return
			}
		}
	})
}

func (f *filterProbe) MayContain(key dedup.Key) bool {
	maybe := f.Warm.MayContain(key)
	f.lookups++
	if maybe {
		f.matches++
		if f.Trusted() && !f.has(key) {
			f.falsePositives++
		}
	}
	return maybe
}

func (f *filterProbe) Add(key dedup.Key) {
	f.added[string(key)] = struct{}{}
	f.Warm.Add(key)
}

func (f *filterProbe) has(key dedup.Key) bool {
	_, found := f.added[string(key)]
	return found
}

// samples is how many times the hot tier's size is sampled while messages arrive.
const samples = 128

// A sampler tracks the peak number of live records in the hot tier.
type sampler struct {
	tiers *stack
	tick  Duration
	every Duration
	next  Duration
	last  Duration
	peak  int64
}

func newSampler(p *SimulateParameters, tiers *stack) sampler {
	length := Duration(float64(p.Messages) / max(p.Rate, 1e-9) * 1e9)
	if len(p.Trace) > 0 {
		length = p.Trace[len(p.Trace)-1].At
	}
	return sampler{tiers: tiers, tick: p.Tick, every: max(length/samples, 1)}
}

// sampleIfDue takes a sample if one is due at now.
func (s *sampler) sampleIfDue(now Duration) {
	if s.tiers == nil || s.tiers.hot == nil {
		return
	}
	s.last = max(s.last, now)
	if now < s.next {
		return
	}
	s.observe(now)
	s.next = now/s.every*s.every + s.every
}

func (s *sampler) observe(now Duration) {
	at := dedup.Time(now / s.tick)
	s.tiers.table.Sweep(at)
	s.peak = max(s.peak, int64(s.tiers.table.Len()))
}

func (s *sampler) end() int64 {
	if s.tiers != nil && s.tiers.hot != nil {
		s.observe(s.last)
	}
	return s.peak
}
