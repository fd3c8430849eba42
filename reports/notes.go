package reports

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/wording"
)

// reasons explains the rows, for verbose output.
func (c *Comparison) reasons() []string {
	return distinct(append(c.mechanisms(), c.saltedShare(), c.anyKey(), c.observedAtPeak(), c.fallback(), c.sharedConsumer()))
}

// mechanisms explains the strategies whose names do not say how they work.
func (c *Comparison) mechanisms() (sentences []string) {
	for _, r := range c.Results {
		switch r.Strategy.(type) {
		case *strategy.Salted:
			if c.NoSuffixes {
				sentences = append(sentences, "These keys are not text, and cannot take a suffix such as #0. Salting therefore needs "+
					"keyspread's partitioner in the producers, which leaves the key unchanged.")
			}
			if onlyMoves(r.Result) {
				sentences = append(sentences, "A key that gets only one salt moves as a whole, and keeps its order.")
			}
		case *strategy.Overflow:
			sentences = append(sentences, "Overflow is keyspread's own partitioner, which sends a busy partition's excess elsewhere.")
		}
		if r.Quotas != nil {
			sentences = append(sentences, "A quota is a rate limiter in the producers.")
		}
	}
	return sentences
}

// anyKey gives the ordering loss of the routers that decide at run time. It is empty if there are none.
func (c *Comparison) anyKey() string {
	rows := where(c.Results, (*Row).splitsAnyKey)
	if len(rows) == 0 {
		return ""
	}
	format := "With %s, any %s can lose its order. Here, those affected sent %s of the records."
	if c.OrderedBy == "" && rows[0].OwnWindow { // The other rows have the shares of the whole input.
		format = "With %s, any %s can lose its order. At the peak, those affected sent %s of the records, and the churn is also that of the peak."
	}
	return fmt.Sprintf(format, c.nouns(rows), Entity(c.OrderedBy), span(rows, units.FormatPercent, func(r *Row) float64 { return r.SplitShare }))
}

// observedAtPeak names the routers that promise nothing and have the figures of the peak. It is empty if there are none.
func (c *Comparison) observedAtPeak() string {
	rows := where(c.Results, func(r *Row) bool { return r.SplitObserved && r.SplitsAnyKey && r.OwnWindow })
	if c.OrderedBy != "" || len(rows) == 0 {
		return ""
	}
	return fmt.Sprintf("With %s, the ordering loss and the churn are those of the peak, and not of the whole input.", c.nouns(rows))
}

// saltedShare says why salting affects more records than the largest key has. It is empty if no row does that
// with a number of keys that it has chosen itself.
func (c *Comparison) saltedShare() string {
	for _, r := range c.Results {
		s, salts := r.Strategy.(*strategy.Salted)
		severalKeys := salts && s.Top == 0 && r.HotKeys != nil && *r.HotKeys > 1 && !r.SplitsAnyKey
		if severalKeys && c.OrderedBy == "" && r.LargestKey != nil && r.SplitShare > r.LargestKey.Share {
			return fmt.Sprintf("With %s, the %s salted keys together send %s of the records.",
				c.Name(r), units.FormatCount(int64(*r.HotKeys)), units.FormatPercent(r.SplitShare))
		}
	}
	return ""
}

// fallback says whom the rows delay that contain an overload, unless the answer does. A sweep would need it for every value.
func (c *Comparison) fallback() string {
	if c.Results[0].Situation != nil || !c.has((*Row).holds) || c.OnlyMigrations() {
		return ""
	}
	return c.containment(where(c.Results, func(r *Row) bool { return !r.Hindsight }), "")
}

// ranges gives the utilisation over other names of generated keys, and over other assignments: for today, and for one row whose
// range crosses the target. A row that seems to meet the target comes first, because a reader would rely on it.
func (c *Comparison) ranges() string {
	if c.OnlyMigrations() {
		return ""
	}
	ends := func(r *Row) [2]float64 { return r.Intervals["utilisation"] }
	text := func(r *Row) string { return fromTo(r.percent(ends(r)[0]), r.percent(ends(r)[1])) }
	ranged := where(c.Results, func(r *Row) bool {
		return r.RangesOverNames("utilisation") && r.percent(ends(r)[0]) != r.percent(ends(r)[1])
	})
	today := where(ranged, func(r *Row) bool { return r == c.Today()[0] })
	crossing := where(ranged, func(r *Row) bool {
		return r != c.Today()[0] && ends(r)[0] <= r.target() && r.target() < ends(r)[1]
	})
	crossing = append(where(crossing, (*Row).holds), crossing...)
	rows := append(today, crossing[:min(1, len(crossing))]...)
	if len(rows) == 0 {
		return ""
	}
	format := "Depending on where your real keys hash, expect the busiest consumer at %s with %s."
	if sampled := where(rows, hasAssignments); len(sampled) > 0 && sampled[0].KeySets > 0 {
		format = "Depending on where your real keys hash, and on which partitions the assignor puts together, expect the busiest " +
			"consumer at %s with %s."
	} else if len(sampled) > 0 {
		format = "Depending on which partitions the assignor puts together, expect the busiest consumer at %s with %s."
	}
	first := fmt.Sprintf(format, text(rows[0]), c.Name(rows[0]))
	if len(rows) == 1 {
		return first
	}
	return fmt.Sprintf("%s With %s, expect %s.", first, c.Name(rows[1]), text(rows[1]))
}

func hasAssignments(r *Row) bool { return r.Assignments > 0 }

// explanations returns the details of the table, for verbose output.
func (c *Comparison) explanations() (sentences []string) {
	sentences = c.reasons()
	add := func(format string, args ...any) { sentences = append(sentences, fmt.Sprintf(format, args...)) }
	add("Ordering loss counts all records of the keys that may use several partitions or a share group. Out of order counts only " +
		"the records that really were processed after a later one, on healthy consumers. Both shares are of the whole input, but a " +
		"partitioner that decides at run time has those of the simulated period.")
	if c.MovesKeys() {
		add("Keys moved is the share of the keys that go to another partition than today. Churn is the share of their records.")
	}
	if c.ShowsDelay() {
		add("A key is delayed if it goes to an overloaded consumer, or if its tenant exceeds a quota. Ordinary keys are those that "+
			"alone are within %s. A tenant is delayed if it has a delayed key, and is not the noisy tenant.", theTarget(c.Results))
	}
	if c.Results[0].KeySets > 0 {
		add("Generated keys hash to arbitrary partitions. So the load is the median over many sets of keys, and its range is from " +
			"the 10th to the 90th percentile.")
	}
	if sampled := where(c.Results, hasAssignments); len(sampled) > 0 {
		add("The assignor does not guarantee which partitions share a consumer. So the load is the median over %d assignments, "+
			"and its range is from the 10th to the 90th percentile. Latency and lag are for an assignment near that median.",
			sampled[0].Assignments)
	}
	for _, r := range c.Results {
		if r.ReorderedUnknown {
			add("With %s, only a replay at the trace's own rate can show what a time bucket reorders.", c.Name(r))
		}
		if len(r.TenantDelays) > 0 {
			add("With %s, %s must wait and %s are rejected. That affects %s most.", c.Name(r),
				units.Plural(*r.QuotaDelayed+*r.QuotaHeld, "record"), units.FormatCount(int64(*r.QuotaRejected)),
				wording.Subject(r.TenantDelays[0].Tenant))
		}
	}
	return sentences
}
