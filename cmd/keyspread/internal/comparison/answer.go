package comparison

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// This file has the first lines of a comparison, which have one form for strategies, keys, tenants and sweeps:
//
//	With key hashing, the busiest consumer is overloaded, at 180%. The largest key alone needs 150%.
//	Within the limit of 80%: chosen salts and overflow. Both give up some order.
//
// They choose no winner. A choice has to weigh effort and risk, and only the planner does that.

// theLimit is the same in every sentence.
var theLimit = "the limit of " + units.FormatLimit(metrics.UtilisationLimit)

// Today returns today's rows, of which a sweep has one for each value. If the table has none, it returns all rows.
func (v View) Today() []*scenario.Row {
	if today := where(v.Results, func(r *scenario.Row) bool { return r.Today }); len(today) > 0 {
		return today
	}
	return v.Results
}

// AddAnswer writes the first lines, and sets v.Stated. It returns their main sentences, as the title of a figure.
func (v *View) AddAnswer() (title string) {
	v.Stated = slices.Clone(v.Today())
	if !v.OnlyMigrations() {
		title = v.addLoadAnswer()
	}
	if v.Grows {
		title = v.addGrowthAnswer()
	}
	if rows := where(v.Results, needsOtherClient); len(rows) > 0 {
		v.Summarize("The client %s cannot run %s. Its row shows what Java or franz-go producers would gain.",
			rows[0].UnableClient, rows[0].Kind)
	}
	return title
}

func needsOtherClient(r *scenario.Row) bool { return r.UnableClient != "" }

func (v *View) addLoadAnswer() (title string) {
	today := v.Today()
	title = v.load(today)
	if all(today, holds) || len(v.Results) == 1 {
		v.Summary = append(v.Summary, words.Join(" ", title, v.orderOf(today), v.cause(today), v.blame(today)))
		return strings.TrimSuffix(title, ".")
	}
	v.Summary = append(v.Summary, words.Join(" ", title, v.cause(today), v.blame(today)))
	situations := layout.GroupBy(v.Results, func(r *scenario.Row) string { return r.Situation })
	for _, rows := range situations {
		verdict := v.addVerdict(rows)
		if len(situations) == 1 { // A title has no room for a sentence about each value.
			title += " " + verdict
		}
	}
	return strings.TrimSuffix(title, ".")
}

// addVerdict writes the lines about the rows of one situation, and returns their main sentences.
func (v *View) addVerdict(rows []*scenario.Row) (main string) {
	named, containing := v.withinLimit(rows), v.containing(rows)
	main = v.verdict(rows, named)
	containment := v.containment(rows, containing)
	if len(named) > 0 {
		v.Summary = append(v.Summary, words.Join(" ", main, v.orderOf(named)), v.hashingEnough(rows, named), containment)
	} else { // If an overload cannot be removed, the question is whom it delays.
		v.Summary = append(v.Summary, words.Join(" ", main, containment), v.spreading(rows))
		named = containing
		main = words.Join(" ", cmp.Or(containment, main), v.spreading(rows))
	}
	v.Summary = words.NonEmpty(v.Summary)
	v.Stated = append(v.Stated, where(named, func(r *scenario.Row) bool { return !slices.Contains(v.Stated, r) })...)
	return main
}

// holds reports whether a row is within the limit with today's client, and can be expected to stay there.
func holds(r *scenario.Row) bool { return r.WithinLimit() && !r.Hindsight && !needsOtherClient(r) }

// neverCatchesUp reports whether the group of a row cannot clear a backlog, for a reason that neither its utilisation nor its
// evictions show.
func neverCatchesUp(r *scenario.Row) bool {
	return !r.ClearsBacklog() && r.Utilisation <= 1 && !r.Livelock
}

func all(rows []*scenario.Row, meets func(*scenario.Row) bool) bool {
	return len(where(rows, meets)) == len(rows)
}

// span formats the lowest and the highest value that some rows have, as "58% to 154%", or as "58%" if those agree.
func span(rows []*scenario.Row, format func(float64) string, value func(*scenario.Row) float64) string {
	low, high := value(rows[0]), value(rows[0])
	for _, r := range rows {
		low, high = min(low, value(r)), max(high, value(r))
	}
	return strings.Join(slices.Compact([]string{format(low), format(high)}), " to ")
}

// load says how loaded some rows are.
func (v View) load(rows []*scenario.Row) string {
	first, start := rows[0], "in these rows"
	if all(rows, func(r *scenario.Row) bool {
		return plainName(r) == plainName(first) && r.Partitions == first.Partitions
	}) {
		start = "with " + plainName(first) + v.on(first)
	}
	start = words.Join(" ", start, v.when)
	state := "at " + span(rows, percent, func(r *scenario.Row) float64 { return r.Utilisation })
	switch {
	case all(rows, func(r *scenario.Row) bool { return r.Utilisation > 1 }):
		state = "overloaded, " + state
	case all(rows, holds):
		state += ", within " + theLimit
	case all(rows, func(r *scenario.Row) bool { return r.Utilisation > metrics.UtilisationLimit }):
		state += ", above " + theLimit
	case all(rows, func(r *scenario.Row) bool { return r.Hindsight }):
		state += ", with a list that has hindsight"
	case all(rows, func(r *scenario.Row) bool { return r.HoldsBack() > 0 }):
		state += ", while records are held back"
	case all(rows, neverCatchesUp):
		state += ", but the group cannot clear a backlog"
	}
	if v.Assumed != nil {
		return fmt.Sprintf("If %s, the busiest %s is %s.", v.condition, start, state)
	}
	return fmt.Sprintf("%s, the busiest consumer is %s.", words.Capitalise(start), state)
}

// cause says where the load of some rows comes from: from one key, or from all of the traffic.
func (v View) cause(rows []*scenario.Row) string {
	switch {
	case !slices.ContainsFunc(rows, (*scenario.Row).Hashes):
		return "No row has plain key hashing."
	case v.changing, !all(rows, func(r *scenario.Row) bool { return r.LargestKey != nil }): // The figures are for one group.
		return ""
	}
	const notable = 0.1 // A smaller part of a consumer's load explains nothing.
	small := all(rows, func(r *scenario.Row) bool { return r.LargestKey.Utilisation < notable*r.Utilisation })
	onlyCause := all(rows, func(r *scenario.Row) bool {
		return r.LargestKey.Utilisation > metrics.UtilisationLimit && r.Bound.EvenUtilisation <= metrics.UtilisationLimit
	})
	key := words.TheKey(rows[0].LargestKey.Key)
	if !all(rows, func(r *scenario.Row) bool { return words.TheKey(r.LargestKey.Key) == key }) {
		key = "the largest key"
	}
	var causes words.Clauses
	causes.Add(onlyCause || !small, "%s alone needs %s", key, span(rows, percent, func(r *scenario.Row) float64 { return r.LargestKey.Utilisation }))
	causes.Add(!onlyCause, "even load would be %s", span(rows, percent, func(r *scenario.Row) float64 { return r.Bound.EvenUtilisation }))
	uneven := all(rows, func(r *scenario.Row) bool { return r.Partitions%min(r.Consumers, r.Partitions) != 0 })
	causes.Add(uneven && !onlyCause, "some consumers have more partitions than others")
	return words.Capitalise(causes.String()) + "."
}

// withinLimit returns the rows of one situation that the first lines name as holding.
func (v View) withinLimit(rows []*scenario.Row) []*scenario.Row {
	return v.onBestCount(where(rows, holds))
}

// onBestCount returns today's of some rows if there are any, and otherwise all on the lowest count. Kafka cannot remove
// partitions, so counts below today's come last.
func (v View) onBestCount(rows []*scenario.Row) []*scenario.Row {
	for _, preferred := range []func(*scenario.Row) bool{
		func(r *scenario.Row) bool { return r.Today },
		func(r *scenario.Row) bool { return r.Partitions >= v.today },
	} {
		if slices.ContainsFunc(rows, preferred) {
			rows = where(rows, preferred)
		}
	}
	return where(rows, func(r *scenario.Row) bool {
		return all(rows, func(other *scenario.Row) bool { return r.Partitions <= other.Partitions })
	})
}

// verdict lists the named rows of one situation.
func (v View) verdict(rows, named []*scenario.Row) string {
	// The sentence must say why it passes over a row that the table shows within the limit.
	low := where(rows, func(r *scenario.Row) bool { return r.Utilisation <= metrics.UtilisationLimit })
	var without words.Clauses
	without.Add(slices.ContainsFunc(low, func(r *scenario.Row) bool { return r.Hindsight }), "hindsight")
	without.Add(slices.ContainsFunc(low, func(r *scenario.Row) bool { return r.HoldsBack() > 0 }), "holding back records")
	without.Add(slices.ContainsFunc(low, func(r *scenario.Row) bool { return r.Livelock }), "evictions")
	without.Add(slices.ContainsFunc(low, neverCatchesUp), "a backlog that keeps growing")
	without.Add(len(named) == 0 && slices.ContainsFunc(low, needsOtherClient), "another client") // A later line explains.
	scope := words.Join(" without ", theLimit, strings.Join(without, " or "))
	if len(named) > 0 {
		scope += v.on(named[0])
	} else if rows[0].Situation == "" {
		return "No " + cmp.Or(v.rowNoun, "row") + " is within " + scope + "."
	}
	return fmt.Sprintf("Within %s%s: %s.", scope, situationOf(rows[0]), cmp.Or(list(named), "no row"))
}

// list names rows as "a, b and c".
func list(rows []*scenario.Row) string {
	var names []string
	for _, r := range rows {
		names = append(names, plainName(r))
	}
	return joinNames(names)
}

func joinNames(names []string) string {
	last := max(0, len(names)-1)
	return words.Join(" and ", strings.Join(names[:last], ", "), strings.Join(names[last:], ""))
}

// orderOf says which of some rows give up order. It is empty if none does.
func (v View) orderOf(rows []*scenario.Row) string {
	order := "order"
	if v.Entity != "key" {
		order += " per " + v.Entity
	}
	switch keep := where(rows, func(r *scenario.Row) bool { return r.SplitShare == 0 && !r.SplitsAnyKey }); {
	case len(keep) == len(rows):
		return ""
	case len(keep) > 0:
		return fmt.Sprintf("The %s is kept only with %s.", order, list(keep))
	}
	amount := "some"
	if all(rows, func(r *scenario.Row) bool { return r.SplitShare == 1 }) {
		amount = "the"
	}
	subject := cmp.Or(map[int]string{1: "That gives", 2: "Both give"}[len(rows)], "All give")
	return fmt.Sprintf("%s up %s %s.", subject, amount, order)
}

// hashingEnough names the lowest count on which today's routing holds, unless the verdict shows that already.
func (v View) hashingEnough(rows, named []*scenario.Row) string {
	unchanged := func(r *scenario.Row) bool { return r.Hashes() && r.Key == v.Results[0].Key }
	hashing := where(rows, unchanged)
	if !v.SeveralCounts || len(hashing) == 0 || len(named) == 0 || slices.ContainsFunc(named, unchanged) {
		return ""
	}
	count := " on none of these counts"
	if enough := v.withinLimit(hashing); len(enough) > 0 {
		count = v.on(enough[0])
	}
	return words.Capitalise(plainName(hashing[0])) + " is enough" + count + situationOf(rows[0]) + "."
}
