package reports

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
)

// CostInWords says in a sentence what a strategy gains and what it costs.
func CostInWords(o *bench.Outcome, r *bench.Result) string {
	var parts []string
	add := func(text string) {
		if text != "" {
			parts = append(parts, text)
		}
	}
	if b := baseline(o, r); b != nil && r.Imbalance != nil && b.Imbalance != nil {
		add(gain(b, r))
	}
	add(heaviestInWords(r))
	for _, k := range r.HeavyKeys {
		add(splitInWords(k, r))
	}
	add(quotasInWords(r))
	add(detectionInWords(r))
	add(lagInWords(r))
	add(tenantsInWords(r))
	add(orderInWords(o.Info().Entity(), r))
	for _, c := range r.Changes {
		add(changeInWords(o.Info().Entity(), r, c))
	}
	return rowName(o, r) + ": " + strings.Join(parts, "; ")
}

// inFirstRun introduces what is known of the first of several runs only.
func inFirstRun(r *bench.Result) string {
	if r.Runs > 1 {
		return "in the first run "
	}
	return ""
}

func severalCounts(o *bench.Outcome) bool {
	for _, r := range o.Results {
		if r.Partitions != o.Results[0].Partitions {
			return true
		}
	}
	return false
}

// gain compares a row with key-hash.
func gain(b, r *bench.Result) string {
	return fmt.Sprintf("imbalance %s, p99 %s", insteadOf(Ratio(*r.Imbalance), Ratio(*b.Imbalance)),
		insteadOf(Latency(value(r.LatencyP99Seconds)), Latency(value(b.LatencyP99Seconds))))
}

func insteadOf(now, before string) string {
	if now == before {
		return now + " as with key-hash"
	}
	return now + " instead of " + before
}

// heaviestInWords names the partition and the key that make the imbalance.
func heaviestInWords(r *bench.Result) string {
	h := r.Heaviest
	if h == nil || h.Slot < 0 || h.Slot >= len(r.Load) {
		return ""
	}
	l := r.Load[h.Slot]
	text := fmt.Sprintf("%sheaviest is partition %d", inFirstRun(r), l.Partition)
	if l.Topic != "" {
		text += " of topic " + l.Topic
	}
	if k := h.TopKey; k != nil && l.Records > 0 {
		text += fmt.Sprintf(" with %s (%s of it)", k.Name(), Percent(ratio(k.Records, l.Records)))
	}
	return text
}

// splitInWords says where the parts of a heavy key do not get apart.
func splitInWords(k bench.HeavyKey, r *bench.Result) string {
	var texts []string
	parts := "choices"
	if r.Strategy == "salted" || r.Strategy == "isolated" {
		parts = "salts"
	}
	for _, s := range k.Splits {
		over := ""
		if len(k.Splits) > 1 {
			over = fmt.Sprintf(" over %d", s.Partitions)
		}
		switch {
		case s.Reached >= s.Possible:
		case s.Reached == 1 && s.Parts == 2 && parts == "choices":
			texts = append(texts, fmt.Sprintf("%s is not split%s: its two choices are the same partition (1 key in %s by chance)", k.Name(), over, Count(int64(s.Partitions))))
		case s.Reached == 1:
			texts = append(texts, fmt.Sprintf("%s is not split%s: all of its %d %s hash to the same partition", k.Name(), over, s.Parts, parts))
		default:
			texts = append(texts, fmt.Sprintf("%s: %d %s reach %d partitions%s", k.Name(), s.Parts, parts, s.Reached, over))
		}
	}
	if len(texts) == 0 {
		return ""
	}
	return inFirstRun(r) + strings.Join(texts, "; ")
}

// detectionInWords says how well producers detect hot keys.
func detectionInWords(r *bench.Result) string {
	if r.HotSwitches == nil || r.HotKeys == nil || *r.HotKeys == 0 && (r.MissedHotKeys == nil || *r.MissedHotKeys == 0) {
		return ""
	}
	text := fmt.Sprintf("producers take %s for hot, in %s", plural(int64(*r.HotKeys), "key", "keys"), plural(int64(*r.HotSwitches), "switch", "switches"))
	if r.DetectionMeanSeconds != nil && r.DetectionMaxSeconds != nil {
		text += fmt.Sprintf(", %s too late on average, %s at most", Seconds(*r.DetectionMeanSeconds), Seconds(*r.DetectionMaxSeconds))
	}
	if r.CoolingMeanSeconds != nil {
		text += fmt.Sprintf(", and %s too long", Seconds(*r.CoolingMeanSeconds))
	}
	if n := r.FalseHotKeys; n != nil && *n > 0 {
		text += fmt.Sprintf("; %s of these %s not hot at that time", Count(int64(*n)), map[bool]string{true: "is", false: "are"}[*n == 1])
	}
	if n := r.MissedHotKeys; n != nil && *n > 0 {
		text += fmt.Sprintf("; %s missed", plural(int64(*n), "hot key", "hot keys"))
	}
	return text
}

// lagInWords says when there was lag, and when all was done.
func lagInWords(r *bench.Result) string {
	if r.LagAbove <= 0 {
		return "" // saved before that was known
	}
	text := "no sustained lag"
	if r.LagEpisodes > 0 && r.LagFromSeconds != nil && r.LagUntilSeconds != nil {
		text = fmt.Sprintf("lag from %s until %s", Seconds(*r.LagFromSeconds), Seconds(*r.LagUntilSeconds))
		if r.LagEpisodes > 1 {
			text = fmt.Sprintf("lag %d times from %s until %s, for %s at longest and %s in all", r.LagEpisodes,
				Seconds(*r.LagFromSeconds), Seconds(*r.LagUntilSeconds), Seconds(r.LagLongestSeconds), Seconds(r.LagTotalSeconds))
		}
	}
	if r.DrainSeconds > r.DurationSeconds/100 { // else the last records take what all do
		text += fmt.Sprintf("; drained at %s, %s after the end of the traffic", Seconds(r.DurationSeconds+r.DrainSeconds), Seconds(r.DrainSeconds))
	}
	return text
}

// lagLimit says above how many records a partition lags.
func lagLimit(o *bench.Outcome) string {
	var limits []string
	for _, r := range o.Results {
		if r.LagAbove > 0 {
			limits = append(limits, Count(r.LagAbove))
		}
	}
	if limits = slices.Compact(limits); len(limits) == 1 {
		return limits[0] + " (what a consumer does in a second, 100 at least)"
	}
	return "a consumer does in a second, 100 at least"
}

// orderInWords says what becomes of the order.
func orderInWords(entity string, r *bench.Result) string {
	split := 1 - r.OrderedKeyShare
	if len(r.WorstKeys) == 0 || r.ReorderedRecords == 0 {
		if split <= 0 || r.Strategy == "key-hash" && entity == "key" && (r.Migration == "drain-first" || r.Migration == "new-topic") {
			return "the order of every " + entity + " is kept"
		}
		return fmt.Sprintf("no record was overtaken, but %s of the %ss reach several partitions, so that nothing guarantees it", Percent(split), entity)
	}
	w := r.WorstKeys[0]
	text := fmt.Sprintf("order within %s is lost: %s%s of its records were overtaken", w.Name(), inFirstRun(r), Percent(ratio(w.Reordered, w.Records)))
	if more := r.KeysReordered - 1; more > 0 {
		text += fmt.Sprintf("; so is that of %s", Plural(int64(more), "other "+entity))
	}
	text += fmt.Sprintf("; a re-sequencer needs room for %s", Plural(r.ResequencerMax, "record"))
	if w.ResequencerMax == r.ResequencerMax && w.ExtentMax > overtakenByFew*w.ResequencerMax {
		text += " only, since few later records overtook a long backlog,"
	}
	if r.ResequencerMeanSeconds > 0 {
		text += fmt.Sprintf(" and delays a record by %s on average over all, by %s at worst", Latency(r.ResequencerMeanSeconds), Latency(r.ResequencerMaxSeconds))
	}
	return strings.TrimSuffix(text, ",") + limitedInWords(r)
}

// limitedInWords says what a re-sequencer with limits does.
func limitedInWords(r *bench.Result) string {
	if r.LimitedLateShare == nil || r.LimitedHeldMax == nil || r.LimitedMeanSeconds == nil || r.LimitedMaxSeconds == nil {
		return ""
	}
	text := fmt.Sprintf("; with its limits it holds %s", Plural(int64(*r.LimitedHeldMax), "record"))
	if *r.LimitedMeanSeconds > 0 {
		text += fmt.Sprintf(", delays one by %s on average, by %s at worst,", Latency(*r.LimitedMeanSeconds), Latency(*r.LimitedMaxSeconds))
	}
	if *r.LimitedLateShare > 0 {
		return text + fmt.Sprintf(" and gives up on %s of all records, which come too late", Percent(*r.LimitedLateShare))
	}
	return text + " and restores the order of all"
}

// overtakenByFew is how many places a record may be behind the first that overtook
// it, for each record that waits, before that calls for an explanation.
const overtakenByFew = 50
