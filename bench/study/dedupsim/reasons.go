package dedupsim

import (
	"cmp"
	"maps"
	"slices"
)

// A reason explains why an effect was duplicated or lost.
type reason uint8

const (
	lossNone reason = iota

	duplicateExpired
	duplicateFlushed
	duplicateOutage
	duplicateUnrecorded
	duplicateOtherKey
	duplicateCrash
	duplicateTakeover
	duplicateBlind
	duplicateNoStore

	lossFalseMerge
	lossFilter
	lossInProgress
)

var reasonTexts = map[reason]Reason{
	duplicateExpired: {"duplicate", "forgotten", 0, "The record had expired. Use a longer TTL or add a durable tier."},
	duplicateFlushed: {"duplicate", "flushed", 0, "The hot tier was flushed. Add a durable tier."},
	duplicateOutage: {"duplicate", "outage", 0,
		"The store was down, so the message was not checked. Fail closed to wait instead."},
	duplicateUnrecorded: {"duplicate", "unrecorded", 0,
		"The first delivery was not recorded because the store was down. Fail closed to wait instead."},
	duplicateOtherKey: {"duplicate", "other-key", 0,
		"The redelivery had a different dedup key. Use a stable business ID."},
	duplicateCrash: {"duplicate", "crash", 0,
		"The consumer crashed before it recorded the effect. Commit both together, or deduplicate downstream."},
	duplicateTakeover: {"duplicate", "takeover", 0,
		"The lease expired during processing. Use a longer lease or check the fencing token."},
	duplicateBlind: {"duplicate", "blind-filter", 0,
		"An emptied filter reported the key as new. Rebuild the filter before trusting it."},
	duplicateNoStore: {"duplicate", "no-store", 0, "No dedup store is configured."},
	lossFalseMerge:   {"loss", "false-merge", 0, "Another effect has the same dedup key. Use a unique key."},
	lossFilter: {"loss", "filter", 0,
		"A filter false positive was treated as a duplicate. Confirm matches with the store."},
	lossInProgress: {"loss", "in-progress", 0,
		"A crashed consumer's claim was treated as done. Wait for claims in progress."},
}

// duplicateReason explains why attempt w repeats an effect.
func (c *simulation) duplicateReason(f *effectState, w *attempt) reason {
	before := &f.latest
	unrecorded := before.unchecked && !before.completed
	switch {
	case before.key != w.key:
		return duplicateOtherKey
	case before.crashed:
		return duplicateCrash
	case (w.unchecked || unrecorded) && c.flushedAnyway(before, w):
		return duplicateFlushed
	case (w.unchecked || unrecorded) && c.expiredAnyway(before, w):
		return duplicateExpired
	case w.unchecked:
		return duplicateOutage
	case unrecorded:
		return duplicateUnrecorded
	case before.lost || f.begun > w.number:
		return duplicateTakeover
	case c.tiers == nil && c.filter == nil && c.p.TTL == 0 && c.p.Hot:
		return duplicateExpired
	case c.tiers == nil && c.filter == nil:
		return duplicateNoStore
	case !before.completed:
		return duplicateUnrecorded
	case before.generation < c.generation && (c.tiers == nil || c.tiers.durable == nil):
		return duplicateFlushed
	case before.generation < c.generation && c.p.Filter == FilterBlind:
		return duplicateBlind
	}
	return duplicateExpired
}

// flushedAnyway reports whether a flush would have removed the record even without the outage.
func (c *simulation) flushedAnyway(before, w *attempt) bool {
	return c.tiers != nil && c.tiers.durable == nil &&
		slices.ContainsFunc(c.p.FlushHot, func(at Duration) bool { return before.applied < at && at <= w.begun })
}

// expiredAnyway reports whether the record would have expired even without the outage.
func (c *simulation) expiredAnyway(before, w *attempt) bool {
	if c.tiers == nil || c.p.Sliding {
		return false
	}
	ttl := c.p.TTL
	if c.tiers.durable != nil {
		ttl = c.p.DurableTTL
	}
	return !(c.tiers.durable != nil && ttl == 0) && w.begun > before.applied+ttl
}

func (c *simulation) finish() {
	r := c.r
	for i := range c.effects {
		f := &c.effects[i]
		switch {
		case f.applications == 1:
			r.Once++
		case f.applications > 1:
			r.Twice++
		case f.acknowledged:
			r.Lost++
			c.reasons[f.skipped]++
		default:
			r.Stuck++
		}
		if f.waits && c.now-f.waitsSince >= c.p.StuckFor {
			r.StuckFor++
			r.WaitMax = max(r.WaitMax, c.now-f.waitsSince)
		}
	}
	r.FalseMerges, r.FilterDropped = c.reasons[lossFalseMerge], c.reasons[lossFilter]
	for _, cause := range slices.SortedFunc(maps.Keys(c.reasons), func(a, b reason) int {
		return cmp.Or(cmp.Compare(c.reasons[b], c.reasons[a]), cmp.Compare(a, b))
	}) {
		text := reasonTexts[cause]
		text.Count = c.reasons[cause]
		r.Reasons = append(r.Reasons, text)
	}
	for _, cause := range c.causes[1:] {
		if cause.Redeliveries > 0 {
			r.Causes = append(r.Causes, cause)
		}
	}
	c.finishTiers()
	c.finishFilter()
	r.PeakEntries = c.sampler.end()
	r.Outage = c.outage.stats(c)
}

// finishTiers computes call counts and latency per tier.
func (c *simulation) finishTiers() {
	if c.tiers == nil {
		return
	}
	r := c.r
	perDelivery := func(calls int64, each Duration) float64 {
		if r.Deliveries == 0 {
			return 0
		}
		return float64(calls) * each.Seconds() / float64(r.Deliveries)
	}
	if p := c.tiers.hot; p != nil {
		p.stats.Tier, p.stats.Purpose = "hot", "latency: serves recent keys from memory"
		r.Tiers = append(r.Tiers, p.stats)
		r.Latency.HotSeconds = perDelivery(p.stats.Calls, c.p.HotLatency)
	}
	if p := c.tiers.durable; p != nil {
		p.stats.Tier, p.stats.Purpose = "durable", "correctness: keeps keys across restarts"
		r.Tiers = append(r.Tiers, p.stats)
		r.Latency.DurableSeconds = perDelivery(p.stats.Calls, c.p.DurableLatency)
		r.DurableReads = p.stats.Reads
		r.DurableReadRate = ratio(p.stats.Reads, r.Deliveries)
	}
	r.Latency.MeanSeconds = r.Latency.HotSeconds + r.Latency.DurableSeconds
}

func (c *simulation) finishFilter() {
	if c.filter == nil {
		return
	}
	m := c.filter
	c.r.FilterAsked, c.r.FilterMaybe, c.r.FilterFalse = m.lookups, m.matches, m.falsePositives
	c.r.FalsePositive = ratio(m.falsePositives, m.lookups-m.matches+m.falsePositives)
}

func ratio(a, b int64) *float64 {
	if b == 0 {
		return nil
	}
	x := float64(a) / float64(b)
	return &x
}
