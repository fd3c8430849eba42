package dedupcmd

import (
	"fmt"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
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
		"Keep %s in memory and all keys in a durable store. New records are no faster than in that store alone.",
		window), keysIn(window), r.Bytes)
}

func (r *SizeResult) addMitigation(name, text string, keys, durable int64) {
	bytes := keys * r.Parameters.EntryBytes
	r.Mitigations = append(r.Mitigations, Mitigation{
		Name: name, Text: text, Keys: keys, Bytes: bytes, GB: gb(bytes), GiB: gib(bytes),
		Saved: 1 - float64(keys)/float64(r.Keys), DurableBytes: durable,
	})
}

// longTTL is the multiple of the required TTL at which a TTL is reported as too long.
const longTTL = 10

// checkTTL compares the TTL with the longest redelivery delay.
func (r *SizeResult) checkTTL() {
	p := r.Parameters
	if p.LongestRedelivery == 0 {
		r.TTL.Verdict = ttlUnknown
		return
	}
	r.TTL.Required = p.requiredTTL()
	if p.TTL < r.TTL.Required {
		r.Findings = append(r.Findings, finding.Finding{Code: ShortTTL, Duration: time.Duration(r.TTL.Required)})
	}
	switch {
	case p.TTL < p.LongestRedelivery:
		r.TTL.Verdict = ttlShort
	case p.TTL < r.TTL.Required:
		r.TTL.Verdict = ttlWithoutMargin
	case p.TTL/longTTL >= r.TTL.Required:
		r.TTL.Verdict = ttlLong
	default:
		r.TTL.Verdict = ttlEnough
	}
}
