package dedupsim

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
)

// mitigations computes the memory saved by sharding, by a shorter TTL and by a two-tier store.
func (r *SizeResult) mitigations() error {
	p := r.Parameters
	shards, text := p.Shards, ""
	switch {
	case shards > 0 || p.MemoryBytes == 0:
		shards = cmp.Or(shards, 4)
		text = fmt.Sprintf("Shard by dedup key over %s nodes. Adding nodes later moves keys.", units.FormatCount(shards))
		if shards == 1 {
			text = "One node holds all keys."
		}
	default:
		shards = (r.Bytes-1)/p.MemoryBytes + 1
		text = fmt.Sprintf("Shard by dedup key over %s nodes of %.4g GB. Adding nodes later moves keys.",
			units.FormatCount(shards), gb(p.MemoryBytes))
		if shards == 1 {
			text = fmt.Sprintf("One node of %.4g GB holds all keys.", gb(p.MemoryBytes))
		}
	}
	r.addMitigation("shard", text, (r.Keys-1)/shards+1, 0)

	if required := r.TTL.Required; required > 0 && required < p.TTL {
		keys, err := toInt64("keys of a shorter ttl", countIn(p.Rate, required))
		if err != nil {
			return err
		}
		r.addMitigation("shorter ttl",
			fmt.Sprintf("Use a TTL of %s, the longest redelivery delay plus the margin.", required), keys, 0)
	} else if required == 0 {
		half := p.TTL / 2
		keys, err := toInt64("keys of a shorter ttl", countIn(p.Rate, half))
		if err != nil {
			return err
		}
		r.addMitigation("half the ttl, for scale",
			fmt.Sprintf("A TTL of %s is shown for comparison only. Later redeliveries would be applied twice.", half), keys, 0)
	}

	if p.HotWindow < p.TTL {
		keys, err := toInt64("keys of the hot window", countIn(p.Rate, p.HotWindow))
		if err != nil {
			return err
		}
		r.addMitigation("two tiers", fmt.Sprintf(
			"Keep %s in memory and the rest in a durable store. Late redeliveries and unfiltered new keys each cost a durable read.",
			p.HotWindow), keys, r.Bytes)
	}
	return nil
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
	if r.Sweep.OverRetention > 1 {
		r.Warnings = append(r.Warnings, fmt.Sprintf(
			"A retention of %s keeps %s rows, %.4g times the %s needed for a TTL of %s. Move history to a separate table.",
			p.Retention, units.FormatCount(r.Sweep.RetainedRows), r.Sweep.OverRetention, units.FormatCount(r.Keys), p.TTL))
	}
	r.adviseMemory()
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
	if s := r.Partitions; s != nil && s.HottestKeys > s.MeanKeys {
		r.Advice = append(r.Advice, fmt.Sprintf(
			"The hottest partition holds %s keys, %.2f times the mean. Size every consumer for it.",
			units.FormatCount(s.HottestKeys), float64(s.HottestKeys)/float64(s.MeanKeys)))
	}
	r.Advice = append(r.Advice, "A filter saves durable reads for new keys. Confirm every match with the store, or messages will be lost.")
}

// adviseMemory adds advice if the keys fit in one node's memory, and a warning if they do not.
func (r *SizeResult) adviseMemory() {
	memory := r.Parameters.MemoryBytes
	if memory == 0 {
		return
	}
	var fit, tooLarge []string
	for _, s := range r.Stores {
		switch {
		case s.Nodes == nil:
		case *s.Nodes == 1:
			fit = append(fit, fmt.Sprintf("%s (%.4g GB)", s.Store, *s.GB))
		default:
			tooLarge = append(tooLarge, fmt.Sprintf("%s (%.4g GB)", s.Store, *s.GB))
		}
	}
	stores := ""
	if len(fit) > 0 {
		stores += " Fits: " + strings.Join(fit, ", ") + "."
	}
	if len(tooLarge) > 0 {
		stores += " Too large: " + strings.Join(tooLarge, ", ") + "."
	}
	if r.Bytes > memory {
		r.Warnings = append(r.Warnings,
			fmt.Sprintf("At %s B/entry, %.4g GB does not fit in %.4g GB.%s",
				units.FormatCount(r.Parameters.EntryBytes), r.GB, gb(memory), stores))
		return
	}
	r.Advice = append(r.Advice, fmt.Sprintf("At %s B/entry, %.4g GB fits in %.4g GB.%s",
		units.FormatCount(r.Parameters.EntryBytes), r.GB, gb(memory), stores))
}

// longTTL is the multiple of the required TTL at which a TTL is reported as too long.
const longTTL = 10

// checkTTL compares the TTL with the longest redelivery delay. Without clock skew an equal TTL is
// enough, because a record is still live at its expiry time.
func (r *SizeResult) checkTTL() error {
	p := r.Parameters
	v := &r.TTL
	if p.LongestRedelivery == 0 {
		v.Verdict = "unknown"
		v.Text = "Set --redelivery to check the TTL. It must cover the longest outage or replay, plus a margin."
		return nil
	}
	v.Required = p.LongestRedelivery + *p.Margin
	if v.Required < p.LongestRedelivery {
		return fmt.Errorf("longest redelivery %s + margin %s: the sum is more than 292 years", p.LongestRedelivery, *p.Margin)
	}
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
	case p.TTL == p.LongestRedelivery:
		v.Verdict = "enough"
		v.Text = fmt.Sprintf("A TTL of %s covers delays of %[1]s, assuming no clock skew or restart time.", p.TTL)
	default:
		v.Verdict = "enough"
		v.Text = fmt.Sprintf("A TTL of %s covers delays of %s with a margin of %s.",
			p.TTL, p.LongestRedelivery, p.TTL-p.LongestRedelivery)
	}
	return nil
}
