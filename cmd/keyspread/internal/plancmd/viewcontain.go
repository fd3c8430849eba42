package plancmd

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// This file has the words for a plan that contains an overload, and for the refusal that offers such a plan.

// isolationOffer names the plan that would contain the overload, or says why there is none. It may be empty.
func (v planView) isolationOffer() string {
	if v.Oversized == nil || v.Oversized.Isolation == "" {
		return ""
	}
	var count, why string
	if v.Today != nil {
		count = " on " + units.Plural(v.Today.Partitions, "partition")
	}
	switch v.Oversized.Isolation {
	case plan.Contains:
		if v.forReview {
			return "Isolation would protect the other keys, while the hot key's lag keeps growing."
		}
		return "To protect the other keys while that key's lag keeps growing, use --choice isolated."
	case plan.MovesKeys:
		why = "they must stay on their partitions"
	case plan.NeedsSameCount:
		why = "added partitions would stop the producers" + v.isolateWithout("--to")
	case plan.NeedsConsumers:
		why = "it needs a consumer for each partition" + v.isolateWithout("--max-consumers") +
			v.hint(", or a separate topic (keyspread guide hot-key)")
	case plan.NeedsSameCountAndConsumers:
		why = "it needs today's partitions, with a consumer for each" + v.isolateWithout("--to and --max-consumers")
	case plan.AboveWriteLimit:
		why = "a key is above the write limit of " + v.partitionRate() + v.hint(" (--partition-rate)")
	case plan.TooManyKeys:
		why = "too many keys would need their own partition"
	case plan.OthersTooBusy:
		why = "they would be above the limit" + count
	case plan.OthersTooSlow:
		why = "their simulated latency would be too high" + count
	}
	return fmt.Sprintf("Isolation in place cannot protect the other keys: %s.", why)
}

// isolateWithout is the clause that names the request for a plan that contains the overload.
func (v planView) isolateWithout(flags string) string {
	if v.Demand.Choice == plan.Isolated {
		return v.hint("; try without %s", flags)
	}
	return v.hint("; try --choice isolated without %s", flags)
}

// whatStaysLate says what a plan that contains an overload gives up. It is empty for any other plan.
func (v planView) whatStaysLate() string {
	c := v.best.Containment
	if c == nil {
		return ""
	}
	records := "its unread records unless it slows down"
	if c.Lagging > 1 {
		records = "their unread records unless they slow down"
	}
	grows := "keeps growing"
	if finding.Has(v.Findings, finding.HotKeysChange) {
		grows += " while the peak lasts"
	}
	var list words.Clauses
	list.Add(true, "The lag of %s %s, and retention will delete %s.", everyKeyName(c.Keys[:c.Lagging]), grows, records)
	list.Add(v.changeTo(v.best).SkipsDrain(), "No producer stops, so the records that the moved keys already have in that "+
		"backlog arrive late and out of order.")
	return words.Join(" ", list...)
}

// everyKeyName is like keyNames, but names as many real keys as fit a line or two.
func everyKeyName(keys []plan.HotKey) string {
	const most = 6
	var names words.Clauses
	for _, k := range keys {
		names.Add(!k.Invented, "%s", words.Name(k.Key))
	}
	if len(names) < len(keys) || len(keys) == 2 || len(keys) > most {
		return keyNames(keys...)
	}
	return names.String()
}

// riskMeaning defines the column of that name.
func (v planView) riskMeaning() string {
	if v.best.Containment != nil {
		return trialsMeaning + " The risk of the plan is for the other keys alone, with every consumer running."
	}
	return trialsMeaning
}

// otherKeys is the fact about the load and the latency that the plan is judged by.
func (v planView) otherKeys() string {
	text := fmt.Sprintf("%s on their busiest consumer%s, with a p99 of %s", v.utilisation(*v.best.OtherUtilisation),
		v.afterGrowth(), units.FormatSeconds(v.best.Containment.OtherP99Seconds))
	if v.best.Consumers == v.best.Partitions { // Two partitions then share a consumer.
		text += "; some can wait while a consumer is down"
	}
	if v.Today != nil && v.Today.Consumers < v.best.Partitions {
		text += "; a separate topic may need fewer consumers (keyspread guide hot-key)"
	}
	return text
}

// roomForOthers is like room for the other keys.
func (v planView) roomForOthers() string {
	if v.Demand.LatencyP99Seconds > 0 {
		return v.room(v.best)
	}
	return fmt.Sprintf("for the other keys, from %s%s to %s; then plan again", v.roughRate(v.best.Containment.OtherRate),
		v.afterGrowth(), v.roughRate(v.best.Headroom.Rate))
}
