package reports

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/wording"
)

// Answer returns the sentences that open a comparison, for [document.Document.Summary]. They say how loaded the busiest
// consumer is today, what causes that load, and which rows meet the target. If the simulation adds partitions while it
// runs, they say how many records each way of doing so reorders and loses.
//
// The sentences recommend no strategy. A recommendation has to weigh the effort of a change against the chance of overload,
// which is the job of package plan.
func (c *Comparison) Answer() (sentences []string) {
	if !c.OnlyMigrations() {
		sentences = c.answerLoad()
	}
	if c.Grows() {
		sentences = append(sentences, c.answerGrowth()...)
	}
	return distinct(append(sentences, c.harms()...))
}

func (c *Comparison) answerLoad() []string {
	today := c.Today()
	causes := append(c.causes(today), c.blame(today))
	if every(today, (*Row).holds) || len(c.Results) == 1 {
		return append([]string{c.load(today), c.orderOf(today)}, causes...)
	}
	sentences := append([]string{c.load(today)}, causes...)
	for _, v := range c.verdicts() {
		sentences = append(sentences, v.sentences()...)
	}
	return sentences
}

// load says how loaded some rows are.
func (c *Comparison) load(rows []*Row) string {
	first, name := rows[0], "these options"
	if every(rows, func(r *Row) bool { return c.Noun(r) == c.Noun(first) && r.Partitions == first.Partitions }) {
		name = c.Noun(first) + c.on(first)
	}
	name = strings.TrimSpace(name + " " + c.When)
	load := loadSpan(rows, func(r *Row) float64 { return r.Utilisation })
	switch {
	case every(rows, func(r *Row) bool { return r.Utilisation > 1 }):
		return fmt.Sprintf("With %s, the busiest consumer is overloaded: it gets %s of what it can process.", name, load)
	case every(rows, (*Row).holds):
		return fmt.Sprintf("With %s, the busiest consumer runs at %s of its capacity, within %s.", name, load, theTarget(rows))
	case slices.ContainsFunc(rows, func(r *Row) bool { return r.Utilisation > 1 }):
		return fmt.Sprintf("With %s, the busiest consumer gets %s of what it can process, and so can be overloaded.", name, load)
	case every(rows, func(r *Row) bool { return r.Utilisation > r.target() }):
		return fmt.Sprintf("With %s, the busiest consumer runs at %s of its capacity, above %s.", name, load, theTarget(rows))
	case every(rows, func(r *Row) bool { return r.Hindsight }):
		return fmt.Sprintf("With %s, the busiest consumer runs at %s of its capacity, if the hot keys are known in advance.", name, load)
	case every(rows, func(r *Row) bool { return r.HoldsBack() > 0 }):
		return fmt.Sprintf("With %s, the busiest consumer runs at %s of its capacity, while records are held back.", name, load)
	case every(rows, (*Row).stalls):
		return fmt.Sprintf("With %s, the busiest consumer runs at %s of its capacity, but the group cannot clear a backlog.", name, load)
	}
	return fmt.Sprintf("With %s, the busiest consumer runs at %s of its capacity.", name, load)
}

// causes says where the load of some rows comes from, and so whether more partitions would help.
func (c *Comparison) causes(rows []*Row) (sentences []string) {
	switch {
	case !slices.ContainsFunc(rows, (*Row).Hashes):
		return []string{"Plain key hashing was not simulated for comparison."}
	case c.changes(), !every(rows, func(r *Row) bool { return r.LargestKey != nil }): // The figures are for one group.
		return nil
	}
	add := func(format string, args ...any) { sentences = append(sentences, fmt.Sprintf(format, args...)) }
	key, worker := wording.TheKey(rows[0].LargestKey.Key), "a consumer"
	if !every(rows, func(r *Row) bool { return wording.TheKey(r.LargestKey.Key) == key }) {
		key = "the largest key"
	}
	if rows[0].Threads > 1 {
		worker = "a consumer thread"
	}
	keyLoad := loadSpan(rows, func(r *Row) float64 { return r.LargestKey.Utilisation })
	evenLoad := loadSpan(rows, func(r *Row) float64 { return r.Bound.EvenUtilisation })
	largeKey := func(r *Row) bool { return r.LargestKey.Utilisation > r.target() }
	smallGroup := func(r *Row) bool { return r.Bound.EvenUtilisation > r.target() }
	const notable = 0.1 // A smaller part of a consumer's load explains nothing.

	switch {
	case every(rows, largeKey):
		add("%s alone needs %s of %s, so more partitions cannot fix that.", wording.Capitalise(key), keyLoad, worker)
	case !every(rows, func(r *Row) bool { return r.LargestKey.Utilisation < notable*r.Utilisation }):
		add("%s alone needs %s of %s.", wording.Capitalise(key), keyLoad, worker)
	}
	switch {
	case every(rows, smallGroup):
		add("Even a perfect balance would load every consumer to %s, so the group needs more capacity.", evenLoad)
	case every(rows, largeKey):
		return sentences
	case !c.SeveralCounts() && every(rows, func(r *Row) bool { return r.Utilisation > r.target() && !largeKey(r) }):
		add("A perfect balance would load every consumer to %s. More partitions and consumers could help.", evenLoad)
	default:
		add("A perfect balance would load every consumer to %s.", evenLoad)
	}
	if every(rows, func(r *Row) bool { return r.Partitions%min(r.Consumers, r.Partitions) != 0 }) {
		add("Some consumers have more partitions than others.")
	}
	return sentences
}

// orderOf says which of some rows give up order. It is empty if none does.
func (c *Comparison) orderOf(rows []*Row) string {
	entity := Entity(c.OrderedBy)
	keep := where(rows, func(r *Row) bool { return r.SplitShare == 0 && !r.SplitsAnyKey })
	unpredictable := where(rows, (*Row).splitsAnyKey)
	switch {
	case len(keep) == len(rows):
		return ""
	case len(keep) > 0:
		return fmt.Sprintf("Of those, every %s stays in order only with %s.", entity, c.nouns(keep))
	case every(rows, func(r *Row) bool { return r.SplitShare == 1 || r.splitsAnyKey() }):
		return fmt.Sprintf("No %s then has an order guarantee.", entity)
	case len(unpredictable) > 0:
		return fmt.Sprintf("Some %ss then lose their order, and with %s any %[1]s can.", entity, c.nouns(unpredictable))
	}
	return fmt.Sprintf("Some %ss then lose their order.", entity)
}

// harms returns the sentences about what no utilisation shows.
func (c *Comparison) harms() (sentences []string) {
	add := func(format string, args ...any) { sentences = append(sentences, fmt.Sprintf(format, args...)) }
	if rows := where(c.Results, func(r *Row) bool { return r.UnableClient != "" }); len(rows) > 0 {
		add("The client %s cannot run %s. The table shows what Java or franz-go producers would gain.",
			rows[0].UnableClient, c.Noun(rows[0]))
	}
	if c.Today()[0].KeysMovedShare == nil {
		add("The producers' client places no record by its key, so no key has a partition or an order today.")
	}
	if rows := where(c.Results, func(r *Row) bool { return r.Livelock }); len(rows) > 0 {
		add("With %s, the group never recovers from evictions. Lower max.poll.records.", c.Name(rows[0]))
	}
	if r := c.Worst("duplicateRecords"); r.Highest("duplicateRecords") > 0 && !r.Untimed {
		add("With %s, consumers can process up to %s again.", c.Name(r), units.Plural(int64(r.Highest("duplicateRecords")), "record"))
	}
	return sentences
}

// A verdict says which rows meet the target in one situation, or in neighbouring ones that have the same outcome.
type verdict struct {
	*Comparison
	rows       []*Row // of the first situation
	holding    []*Row // those of them that meet the target, on the best count
	situations string // continues a name
}

func (c *Comparison) verdicts() (list []verdict) {
	var previous []string
	for _, rows := range groupBy(c.Results, sameSituation) {
		v := verdict{Comparison: c, rows: rows, holding: c.onBestCount(where(rows, (*Row).holds))}
		outcome := v.sentences()
		if len(rows[0].Situation) == 1 && slices.Equal(outcome, previous) { // A range of two settings would be ambiguous.
			last := &list[len(list)-1]
			last.situations = situationsOf(last.rows[0], rows[0])
			continue
		}
		previous = outcome
		v.situations = situationOf(rows[0])
		list = append(list, v)
	}
	return list
}

// onBestCount returns today's of some rows if there are any, and otherwise all on the lowest count. Kafka cannot remove
// partitions, so counts below today's come last.
func (c *Comparison) onBestCount(rows []*Row) []*Row {
	for _, preferred := range []func(*Row) bool{
		func(r *Row) bool { return r.Today },
		func(r *Row) bool { return r.Partitions >= c.PartitionsToday },
	} {
		if slices.ContainsFunc(rows, preferred) {
			rows = where(rows, preferred)
		}
	}
	return where(rows, func(r *Row) bool {
		return every(rows, func(other *Row) bool { return r.Partitions <= other.Partitions })
	})
}

func (v verdict) sentences() []string {
	if len(v.holding) > 0 {
		return []string{strings.TrimSpace(v.main() + " " + v.orderOf(v.holding)), v.hashingEnough(), v.onlyWithHindsight()}
	}
	return []string{v.main(), v.containment(v.rows, v.situations), v.spreading(v.rows, v.situations)}
}

// onlyWithHindsight says why the answer passes over a kind of strategy that the table shows within the target.
func (v verdict) onlyWithHindsight() string {
	passedOver := where(v.rows, func(r *Row) bool {
		named := slices.ContainsFunc(v.holding, func(other *Row) bool { return v.Noun(other) == v.Noun(r) })
		return r.Hindsight && r.withinTarget() && r.Partitions == v.holding[0].Partitions && !named
	})
	if len(passedOver) == 0 || v.situations != "" {
		return ""
	}
	return fmt.Sprintf("With %s, the target is met only if the hot keys are known in advance.", v.nouns(passedOver))
}

// main must say why it passes over a row whose busiest consumer the table shows within the target.
func (v verdict) main() string {
	if len(v.holding) > 0 {
		var nouns []string
		for _, r := range v.holding {
			nouns = append(nouns, "with "+v.Noun(r))
		}
		return fmt.Sprintf("%s is met %s.", wording.Capitalise(theTarget(v.holding))+v.on(v.holding[0])+v.situations, wording.Series(nouns, "or"))
	}
	goal := theTarget(v.rows) + v.situations
	low := where(v.rows, func(r *Row) bool { return r.Utilisation <= r.target() })
	switch {
	case len(low) == 0 && v.situations != "" && every(v.rows, func(r *Row) bool { return v.Noun(r) == v.Noun(v.rows[0]) }):
		return fmt.Sprintf("With %s, %s is missed%s.", v.Noun(v.rows[0]), theTarget(v.rows), v.situations) // No other option was tried.
	case len(low) == 0:
		return fmt.Sprintf("No option meets %s.", goal)
	case every(low, func(r *Row) bool { return r.Hindsight }):
		return fmt.Sprintf("No option meets %s, unless the hot keys are known in advance.", goal)
	case every(low, func(r *Row) bool { return r.HoldsBack() > 0 }):
		return fmt.Sprintf("No option meets %s without holding back records.", goal)
	case every(low, (*Row).stalls):
		return fmt.Sprintf("No option both meets %s and can clear a backlog.", goal)
	case every(low, func(r *Row) bool { return r.UnableClient != "" }):
		return fmt.Sprintf("No option meets %s with the producers' client.", goal)
	}
	return fmt.Sprintf("No option can be relied on to meet %s with all of the traffic.", goal)
}

// hashingEnough names the lowest count on which today's routing holds, unless the main sentence shows that already.
func (v verdict) hashingEnough() string {
	unchanged := func(r *Row) bool { return r.Hashes() && r.Key == v.Results[0].Key }
	hashing := where(v.rows, unchanged)
	if !v.SeveralCounts() || len(hashing) == 0 || slices.ContainsFunc(v.holding, unchanged) {
		return ""
	}
	name := wording.Capitalise(v.Noun(hashing[0])) + v.situations
	if enough := v.onBestCount(where(hashing, (*Row).holds)); len(enough) > 0 {
		return fmt.Sprintf("%s meets the target on %s.", name, units.Plural(enough[0].Partitions, "partition"))
	}
	return fmt.Sprintf("%s misses the target on each of these partition counts.", name)
}
