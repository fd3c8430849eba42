package dedupsim

import (
	"cmp"
	"maps"
	"slices"
)

// A reason is why an effect happened again, or never.
type reason uint8

const (
	lossNone reason = iota

	duplicateForgotten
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

// loss is a reason for which an effect never happened.
type loss = reason

var reasonTexts = map[reason]Reason{
	duplicateForgotten:  {"duplicate", "forgotten", 0, "the record had expired: a ttl of the longest redelivery with a margin, or a durable tier, catches these"},
	duplicateFlushed:    {"duplicate", "flushed", 0, "the hot tier had lost its records: a durable tier behind it catches these"},
	duplicateOutage:     {"duplicate", "outage", 0, "applied without a claim while the store was down: failing closed waits instead"},
	duplicateUnrecorded: {"duplicate", "unrecorded", 0, "first applied while the store was down, so nothing remembers it: failing open costs duplicates after the outage, too"},
	duplicateOtherKey:   {"duplicate", "other-key", 0, "the redelivery had another dedup key: use a field that stands for the effect and never changes"},
	duplicateCrash:      {"duplicate", "crash", 0, "the consumer died between effect and mark: commit both in one transaction, or send the key to a receiver that honours it"},
	duplicateTakeover:   {"duplicate", "takeover", 0, "the lease ended while the effect was on its way: a longer lease, or a receiver that checks the fencing token"},
	duplicateBlind:      {"duplicate", "blind-filter", 0, "a filter that had lost its keys said new and was believed: trust its no only after it was rebuilt from the durable tier"},
	duplicateNoStore:    {"duplicate", "no-store", 0, "nothing remembers what was applied"},
	lossFalseMerge:      {"loss", "false-merge", 0, "another effect has the same dedup key: use a key that stands for one effect"},
	lossFilter:          {"loss", "filter", 0, "a filter said maybe and was believed: ask the store"},
	lossInProgress:      {"loss", "in-progress", 0, "the consumer died with the claim, and its record was taken for done: wait instead"},
}

// duplicateOf says why an effect that had happened happens again.
func (c *claimRun) duplicateOf(f *fate, w *work) reason {
	before := &f.latest
	unrecorded := before.unsure && !before.marked
	switch {
	case before.key != w.key:
		return duplicateOtherKey
	case before.died:
		return duplicateCrash
	case (w.unsure || unrecorded) && c.lostAnyway(before, w):
		return duplicateFlushed
	case (w.unsure || unrecorded) && c.overAnyway(before, w):
		return duplicateForgotten
	case w.unsure:
		return duplicateOutage
	case unrecorded:
		return duplicateUnrecorded
	case before.lost || f.begun > w.number:
		return duplicateTakeover
	case c.tiers == nil && c.maybe == nil && c.p.TTL == 0 && c.p.Hot:
		return duplicateForgotten
	case c.tiers == nil && c.maybe == nil:
		return duplicateNoStore
	case !before.marked:
		return duplicateUnrecorded
	case before.generation < c.generation && (c.tiers == nil || c.tiers.durable == nil):
		return duplicateFlushed
	case before.generation < c.generation && c.p.Filter == FilterBlind:
		return duplicateBlind
	}
	return duplicateForgotten
}

// lostAnyway tells that a flush has taken the record of an effect, or would have if no
// outage had kept it from being written.
func (c *claimRun) lostAnyway(before, w *work) bool {
	return c.tiers != nil && c.tiers.durable == nil && slices.ContainsFunc(c.p.FlushHot, func(at Span) bool { return before.applied < at && at <= w.begun })
}

// overAnyway tells the same of a record that has expired.
func (c *claimRun) overAnyway(before, w *work) bool {
	if c.tiers == nil || c.p.Sliding {
		return false
	}
	ttl := c.p.TTL
	if c.tiers.durable != nil {
		ttl = c.p.DurableTTL
	}
	return !(c.tiers.durable != nil && ttl == 0) && w.begun > before.applied+ttl
}

// close counts what became of each effect.
func (c *claimRun) close() {
	r := c.r
	for i := range c.fates {
		f := &c.fates[i]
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
	for _, why := range slices.SortedFunc(maps.Keys(c.reasons), func(a, b reason) int {
		return cmp.Or(cmp.Compare(c.reasons[b], c.reasons[a]), cmp.Compare(a, b))
	}) {
		text := reasonTexts[why]
		text.Count = c.reasons[why]
		r.Why = append(r.Why, text)
	}
	for _, cause := range c.causes[1:] {
		if cause.Redeliveries > 0 {
			r.Causes = append(r.Causes, cause)
		}
	}
	c.closeTiers()
	c.closeFilter()
	r.PeakEntries = c.sampler.end()
	r.Outage = c.outage.use(c)
}

// closeTiers sets how often each tier was asked, and what that takes.
func (c *claimRun) closeTiers() {
	if c.tiers == nil {
		return
	}
	r := c.r
	perDelivery := func(calls int64, each Span) float64 {
		if r.Deliveries == 0 {
			return 0
		}
		return float64(calls) * each.Seconds() / float64(r.Deliveries)
	}
	if p := c.tiers.hot; p != nil {
		p.use.Tier, p.use.Concern = "hot", "latency: what came lately is answered in memory"
		r.Tiers = append(r.Tiers, p.use)
		r.Latency.HotSeconds = perDelivery(p.use.Calls, c.p.HotLatency)
	}
	if p := c.tiers.durable; p != nil {
		p.use.Tier, p.use.Concern = "durable", "correctness: what came before a restart or a long outage is not new"
		r.Tiers = append(r.Tiers, p.use)
		r.Latency.DurableSeconds = perDelivery(p.use.Calls, c.p.DurableLatency)
		r.DurableReads = p.use.Reads
		r.DurableReadRate = ratio(p.use.Reads, r.Deliveries)
	}
	r.Latency.MeanSeconds = r.Latency.HotSeconds + r.Latency.DurableSeconds
}

func (c *claimRun) closeFilter() {
	if c.maybe == nil {
		return
	}
	m := c.maybe
	c.r.FilterAsked, c.r.FilterMaybe, c.r.FilterFalse = m.asked, m.maybe, m.wrong
	c.r.FalsePositive = ratio(m.wrong, m.asked-m.maybe+m.wrong)
}

// ratio is null where there is nothing to divide by.
func ratio(a, b int64) *float64 {
	if b == 0 {
		return nil
	}
	x := float64(a) / float64(b)
	return &x
}
