package dedupsim

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/units"
)

// The assumptions of the mitigations.
const (
	shards         = 4
	hotWindowParts = 24 // the hot tier keeps this fraction of the TTL: one hour of a day
)

// mitigations computes the memory saved by sharding, by a shorter TTL and by a two-tier store.
func (r *SizeResult) mitigations() {
	p := r.Parameters
	keysIn := func(ttl Duration) int64 { return countIn(p.Rate, ttl).Int64() } // at most r.Keys
	r.addMitigation("shard", fmt.Sprintf("Shard by dedup key over %d nodes. Adding nodes later moves keys.", shards),
		(r.Keys-1)/shards+1, 0)

	switch required, half := r.TTL.Required, p.TTL/2; {
	case required == 0:
		r.addMitigation("half the ttl, for scale",
			fmt.Sprintf("A TTL of %s is shown for comparison only. Later redeliveries would be applied twice.", half),
			keysIn(half), 0)
	case required < p.TTL:
		r.addMitigation("shorter ttl",
			fmt.Sprintf("Use a TTL of %s, the longest redelivery delay plus the margin.", required), keysIn(required), 0)
	}

	window := p.TTL / hotWindowParts
	r.addMitigation("two tiers", fmt.Sprintf(
		"Keep %s in memory and the rest in a durable store. Late redeliveries and unfiltered new keys each cost a durable read.",
		window), keysIn(window), r.Bytes)
}

func (r *SizeResult) addMitigation(name, text string, keys, durable int64) {
	bytes := keys * r.Parameters.EntryBytes
	r.Mitigations = append(r.Mitigations, Mitigation{
		Name: name, Text: text, Keys: keys, Bytes: bytes, GB: gb(bytes), GiB: gib(bytes),
		Saved: 1 - float64(bytes)/float64(r.Bytes), DurableBytes: durable,
	})
}

// advise adds warnings and advice, most important first.
func (r *SizeResult) advise() {
	p := r.Parameters
	switch r.TTL.Verdict {
	case "short", "no-margin":
		r.Warnings = append(r.Warnings, r.TTL.Text)
	case "long", "unknown":
		r.Advice = append(r.Advice, r.TTL.Text)
	}
	for _, s := range r.Stores {
		if s.Load == nil || *s.Load <= 1 {
			continue
		}
		text := fmt.Sprintf("%s: %s claims/s exceeds the measured %s/s (%s).",
			s.Store, units.FormatNumber(p.Rate), units.FormatCount(ceilOf(s.ClaimsPerSecond)), r.ClaimsCaveat())
		if s.BatchLoad != nil {
			text += fmt.Sprintf(" Batches of %d reach %s/s.", ClaimBatch, units.FormatCount(ceilOf(s.BatchClaimsPerSecond)))
		}
		r.Warnings = append(r.Warnings, text)
	}
	r.Advice = append(r.Advice, "A filter saves durable reads for new keys. Confirm every match with the store, or messages will be lost.")
}

// longTTL is the multiple of the required TTL at which a TTL is reported as too long.
const longTTL = 10

// checkTTL compares the TTL with the longest redelivery delay.
func (r *SizeResult) checkTTL() {
	p := r.Parameters
	v := &r.TTL
	if p.LongestRedelivery == 0 {
		v.Verdict = "unknown"
		v.Text = "Set --redelivery to check the TTL. It must cover the longest outage or replay, plus a margin."
		return
	}
	v.Required = p.requiredTTL()
	switch {
	case p.TTL < p.LongestRedelivery:
		v.Verdict = "short"
		v.Text = fmt.Sprintf("Redeliveries arrive up to %s late, but records expire after %s. Use a TTL of %s.",
			p.LongestRedelivery, p.TTL, v.Required)
	case p.TTL < v.Required:
		v.Verdict = "no-margin"
		v.Text = fmt.Sprintf("A TTL of %s covers delays of %s with too little margin for clock skew and restarts. Use a TTL of %s.",
			p.TTL, p.LongestRedelivery, v.Required)
	case p.TTL/longTTL >= v.Required:
		v.Verdict = "long"
		v.Text = fmt.Sprintf("A TTL of %s is %.0f times the required %s. Shorten it and keep history in a separate table.",
			p.TTL, float64(p.TTL)/float64(v.Required), v.Required)
	default:
		v.Verdict = "enough"
		v.Text = fmt.Sprintf("A TTL of %s covers delays of %s with a margin of %s.",
			p.TTL, p.LongestRedelivery, p.TTL-p.LongestRedelivery)
	}
}
