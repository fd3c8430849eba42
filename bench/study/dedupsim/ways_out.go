package dedupsim

import (
	"fmt"
	"strings"
)

// waysOut sets how the store that every message asks gets smaller: spread it,
// remember for a shorter time, or keep only the redelivery window in memory.
func (r *SizeResult) waysOut() error {
	p := r.Parameters
	shards, text := p.Shards, ""
	switch {
	case shards > 0 || p.MemoryBytes == 0:
		orElse(&shards, 4)
		text = fmt.Sprintf("shard by the dedup key: each of %s nodes has its part; a key always asks the same node, so growing moves keys", thousands(shards))
		if shards == 1 {
			text = "one node holds all of it"
		}
	default:
		shards = (r.Bytes-1)/p.MemoryBytes + 1
		text = fmt.Sprintf("shard by the dedup key: %s nodes of %.4g GB hold all of it; a key always asks the same node, so growing moves keys",
			thousands(shards), gb(p.MemoryBytes))
		if shards == 1 {
			text = fmt.Sprintf("one node of %.4g GB holds all of it", gb(p.MemoryBytes))
		}
	}
	r.addWay("shard", text, (r.Keys-1)/shards+1, 0)

	if required := r.TTL.Required; required > 0 && required < p.TTL {
		keys, err := fit("keys of a shorter ttl", during(p.Rate, required))
		if err != nil {
			return err
		}
		r.addWay("shorter ttl", fmt.Sprintf("remember for %s, the longest redelivery with its margin; nothing later comes", required), keys, 0)
	} else if required == 0 {
		half := p.TTL / 2
		keys, err := fit("keys of a shorter ttl", during(p.Rate, half))
		if err != nil {
			return err
		}
		r.addWay("half the ttl, for scale", fmt.Sprintf("what a ttl of %s would take, which is no advice: how late redeliveries come is not known here, and what comes after the ttl is applied again", half), keys, 0)
	}

	if p.HotWindow < p.TTL {
		keys, err := fit("keys of the hot window", during(p.Rate, p.HotWindow))
		if err != nil {
			return err
		}
		r.addWay("two tiers", fmt.Sprintf(
			"keep %s in memory and settled records in the durable store: a later redelivery costs a read there, and so does each new key unless a filter says that it is new",
			p.HotWindow), keys, r.Bytes)
	}
	return nil
}

func (r *SizeResult) addWay(name, text string, keys, durable int64) {
	bytes := keys * r.Parameters.EntryBytes
	r.WaysOut = append(r.WaysOut, WayOut{
		Name: name, Text: text, Keys: keys, Bytes: bytes, GB: gb(bytes), GiB: gib(bytes),
		Saved: 1 - float64(bytes)/float64(r.Bytes), DurableBytes: durable,
	})
}

// advise adds what a reader should do, the worst first.
func (r *SizeResult) advise() {
	p := r.Parameters
	switch r.TTL.Verdict {
	case "short", "no-margin":
		r.Warnings = append(r.Warnings, "ttl: "+r.TTL.Text)
	case "long", "unknown":
		r.Advice = append(r.Advice, "ttl: "+r.TTL.Text)
	}
	if r.Sweep.OverRetention > 1 {
		r.Warnings = append(r.Warnings, fmt.Sprintf(
			"retention: %s keeps %s rows, %.4g times the %s that the ttl of %s needs: history belongs in a table that the claim does not search",
			p.Retention, thousands(r.Sweep.RetainedRows), r.Sweep.OverRetention, thousands(r.Keys), p.TTL))
	}
	r.adviseMemory()
	r.Warnings = append(r.Warnings, fmt.Sprintf(
		"entry: if %s B is the payload alone and the store adds %s B, it takes %.4g GB (%.4g GiB)",
		thousands(p.EntryBytes), thousands(p.OverheadBytes), r.Readings[1].GB, r.Readings[1].GiB))
	for _, s := range r.Stores {
		if s.Load == nil || *s.Load <= 1 {
			continue
		}
		text := fmt.Sprintf("%s: %s claims a second are more than the %s that were measured one by one (%s)", s.Store, rounded(p.Rate), thousands(ceilOf(s.ClaimsPerSecond)), ClaimsCaveat)
		switch {
		case s.BatchLoad != nil && *s.BatchLoad <= 1:
			text += fmt.Sprintf("; batches of %d reach %s", ClaimBatch, thousands(ceilOf(s.BatchClaimsPerSecond)))
		case s.BatchLoad != nil:
			text += fmt.Sprintf(", and than the %s in batches of %d", thousands(ceilOf(s.BatchClaimsPerSecond)), ClaimBatch)
		}
		r.Warnings = append(r.Warnings, text)
	}
	if s := r.Partitions; s != nil && s.HottestKeys > s.MeanKeys {
		r.Advice = append(r.Advice, fmt.Sprintf(
			"partitions: the consumer of the hottest holds %s keys, %.2f times the mean: size for that one", thousands(s.HottestKeys), float64(s.HottestKeys)/float64(s.MeanKeys)))
	}
	r.Advice = append(r.Advice, "filter: it saves durable reads of new keys; its maybe must be asked of the store, or first deliveries are dropped")
}

// adviseMemory says what does not fit into one node, and what does.
func (r *SizeResult) adviseMemory() {
	memory := r.Parameters.MemoryBytes
	if memory == 0 {
		return
	}
	var fit, not []string
	for _, s := range r.Stores {
		switch {
		case s.Nodes == nil:
		case *s.Nodes == 1:
			fit = append(fit, fmt.Sprintf("%s (%.4g GB)", s.Store, *s.GB))
		default:
			not = append(not, fmt.Sprintf("%s (%.4g GB)", s.Store, *s.GB))
		}
	}
	stores := ""
	if len(fit) > 0 {
		stores += "; the same keys fit in " + strings.Join(fit, ", ")
	}
	if len(not) > 0 {
		stores += "; they do not in " + strings.Join(not, ", ")
	}
	if r.Bytes > memory {
		r.Warnings = append(r.Warnings, fmt.Sprintf("memory: at %s B an entry, %.4g GB do not fit into %.4g GB%s", thousands(r.Parameters.EntryBytes), r.GB, gb(memory), stores))
		return
	}
	r.Advice = append(r.Advice, fmt.Sprintf("memory: at %s B an entry, %.4g GB fit into %.4g GB%s", thousands(r.Parameters.EntryBytes), r.GB, gb(memory), stores))
}
