package reports

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/wording"
	"github.com/keyspread/keyspread/salting"
)

// A row has two names. Its title says what is done, for a table or a chart. Its noun is shorter, for a sentence.

// namesOf returns the names of a strategy, which hold no key or tenant. A strategy of the caller has its [strategy.Label].
func namesOf(r *bench.Result) (title, noun string) {
	switch s := r.Strategy.(type) {
	case *strategy.KeyHash:
		return "Key hashing", "key hashing"
	case *strategy.NoKey:
		return "Send the records without a key", "null keys"
	case *strategy.RoundRobin:
		return "Ignore the keys, and send round-robin", "round-robin"
	case *strategy.Sticky:
		return "Ignore the keys, and fill one batch at a time", "sticky batches"
	case *strategy.Salted:
		if onlyMoves(r) {
			return "Move whole keys to quiet partitions", "moving whole keys"
		}
		return saltedNames(s, saltedKeys(r, s))
	case *strategy.Pinned:
		return fmt.Sprintf("Pin %s to quiet partitions", hotKeys(r, strategy.HotSelection{}, s.Table != nil)), "pinning"
	case *strategy.Isolated:
		return isolatedNames(s, hotKeys(r, s.HotSelection, s.Table != nil))
	case *strategy.Overflow:
		if s.Topic != "" {
			return "Overflow: divert excess load to a new topic", "overflow to a new topic"
		}
		return "Overflow: a partitioner diverts excess load", "overflow"
	case *strategy.TwoChoices:
		return "Two choices: use the quieter of 2 partitions", "two choices"
	case *strategy.WChoices:
		return "W-choices: hot keys use any partition", "W-choices"
	case *strategy.DChoices:
		return "D-choices: hot keys use enough partitions", "D-choices"
	case *strategy.Threads:
		threads := units.Plural(r.Threads, "thread")
		return fmt.Sprintf("Run %s in each consumer", threads), threads + " per consumer"
	case *strategy.ShareGroup:
		return fmt.Sprintf("Read with a share group of %s", units.Plural(r.Consumers, "consumer")), "a share group"
	case *strategy.Quota:
		if s.Rate.PerSecond > 0 && s.Tenants == nil {
			return fmt.Sprintf("Limit each tenant to %s", s.Rate.InWords()), "a quota of " + s.Rate.InWords()
		}
		return "Limit each tenant with a quota", "quotas"
	case *strategy.FairQueue:
		return withAdditions("Fair queue: the tenants take turns", "a fair queue", strategy.Sharing{Quota: s.Quota})
	case *strategy.Dedicated:
		if n := max(s.Top, len(s.Tenants)); n > 1 {
			return withAdditions(fmt.Sprintf("Give %d tenants a dedicated topic each", n), "dedicated topics", s.Sharing)
		}
		return withAdditions("Give one large tenant a dedicated topic", "a dedicated topic", s.Sharing)
	case *strategy.PerTenant:
		reserved := 0
		for _, pool := range s.Pools {
			reserved += pool.Partitions
		}
		title = fmt.Sprintf("Reserve %s for large tenants", units.Plural(reserved, "partition"))
		if reserved == 0 {
			title = "Reserve partitions (no tenant gets any)"
		}
		return withAdditions(title, "reserved partitions", s.Sharing)
	case *strategy.ShuffleShard:
		shard := units.Plural(cmp.Or(s.Partitions, strategy.DefaultShardSize), "partition")
		return withAdditions(fmt.Sprintf("Shuffle sharding: %s per tenant", shard), "shuffle sharding", s.Sharing)
	}
	return r.Label, r.Label
}

// A keyPhrase names some keys within the name of a strategy.
type keyPhrase struct {
	text     string
	singular bool
}

func (k keyPhrase) String() string { return k.text }

func countedKeys(n int, noun string) keyPhrase {
	return keyPhrase{text: units.Plural(n, noun), singular: n == 1}
}

// hotKeys names the keys that a strategy treats, as in "the 4 largest keys". They are unranked if they need not be the
// largest, as in the table of a plan.
func hotKeys(r *bench.Result, s strategy.HotSelection, unranked bool) keyPhrase {
	switch {
	case s.Detect == "online":
		return keyPhrase{text: "keys as they get hot"}
	case r.HotKeys == nil:
		return keyPhrase{text: "the hot keys"}
	case *r.HotKeys == 0:
		return keyPhrase{text: "no key", singular: true}
	case s.Keys != nil:
		return countedKeys(*r.HotKeys, "given key")
	case s.Above != nil, unranked:
		return countedKeys(*r.HotKeys, "hot key")
	}
	n := *r.HotKeys
	// If more keys were treated than Top, then other keys were the largest at other times.
	changing := 0 < s.Top && s.Top < n
	switch {
	case changing && s.Top == 1:
		return keyPhrase{text: "the current top key", singular: true}
	case changing:
		return keyPhrase{text: fmt.Sprintf("the current top %s keys", units.FormatCount(int64(s.Top)))}
	case n == 1:
		return keyPhrase{text: "the largest key", singular: true}
	}
	return keyPhrase{text: fmt.Sprintf("the %s largest keys", units.FormatCount(int64(n)))}
}

// onlyMoves reports whether chosen salts split no key, because a single salt for each is enough to move it.
func onlyMoves(r *bench.Result) bool {
	s, salts := r.Strategy.(*strategy.Salted)
	chosen := salts && (s.Chosen || s.Table != nil)
	return chosen && r.SplitShare == 0 && !r.SplitsAnyKey && r.Highest("keysMovedShare") > 0
}

// saltedKeys is like hotKeys, but leaves out the keys that chosen salts only move.
func saltedKeys(r *bench.Result, s *strategy.Salted) keyPhrase {
	if s.Table != nil {
		split := slices.DeleteFunc(slices.Clone(s.Table), func(route salting.Route) bool { return len(route.Partitions) < 2 })
		return countedKeys(len(split), "hot key")
	}
	skipsLargeKey := false
	if s.Chosen && r.HotKeys != nil {
		largest := r.HeavyKeys[:min(*r.HotKeys, len(r.HeavyKeys))]
		skipsLargeKey = slices.ContainsFunc(largest, func(k bench.HeavyKey) bool { return len(k.Salting) == 0 })
	}
	return hotKeys(r, s.HotSelection, skipsLargeKey)
}

func saltedNames(s *strategy.Salted, keys keyPhrase) (title, noun string) {
	salts := units.Plural(s.Salts, "salt")
	switch {
	case s.Chosen && s.Detect == "online":
		return fmt.Sprintf("Salt %s onto quiet partitions", keys), "salting " + keys.text
	case s.Chosen && s.Salts == 0, s.Table != nil:
		return fmt.Sprintf("Salt %s onto quiet partitions", keys), "salting onto quiet partitions"
	case s.Chosen:
		quiet := units.Plural(s.Salts, "quiet partition")
		return fmt.Sprintf("Salt %s onto %s", keys, quiet), "salting onto " + quiet
	case s.Detect == "online":
		return fmt.Sprintf("Salt %s, with %s each", keys, salts), salts + " for keys as they get hot"
	case keys.singular:
		return fmt.Sprintf("Salt %s, with %s", keys, salts), salts
	}
	return fmt.Sprintf("Salt %s, with %s each", keys, salts), salts + " per hot key"
}

func isolatedNames(s *strategy.Isolated, keys keyPhrase) (title, noun string) {
	switch {
	case s.Topic != "" && s.TopicSalts > 1:
		return fmt.Sprintf("Isolate and salt %s in a new topic", keys), "salted isolation in a new topic"
	case s.Topic != "":
		return fmt.Sprintf("Isolate %s in a new topic", keys), "isolation in a new topic"
	case keys.singular:
		return fmt.Sprintf("Isolate %s on its own partition", keys), "isolation within the topic"
	}
	return fmt.Sprintf("Isolate %s on own partitions", keys), "isolation within the topic"
}

// withAdditions names what a protection for tenants is combined with.
func withAdditions(title, noun string, s strategy.Sharing) (string, string) {
	var additions []string
	if s.Salted != nil {
		additions = append(additions, "salts")
	}
	if s.Quota != nil {
		additions = append(additions, "quotas")
	}
	if s.Fair {
		additions = append(additions, "a fair queue")
	}
	if additions == nil {
		return title, noun
	}
	return title + ", with " + wording.Series(additions, "and"), noun + " with " + wording.Series(additions, "and")
}

const saltingFamily = "salting"

// family is like the noun of a result, but is the same for all forms of salting, and of isolation.
func family(r *bench.Result) string {
	switch r.Strategy.(type) {
	case *strategy.Salted:
		if !onlyMoves(r) {
			return saltingFamily
		}
	case *strategy.Isolated:
		return "isolation"
	}
	_, noun := namesOf(r)
	return noun
}

// needsPartitioner reports whether no Kafka client can place the records as a built-in strategy does. Salts and separate
// topics need only another key or topic name.
func needsPartitioner(r *Row) bool {
	switch s := r.Strategy.(type) {
	case *strategy.Isolated:
		return s.Topic == ""
	case *strategy.Pinned, *strategy.Overflow, *strategy.TwoChoices, *strategy.WChoices, *strategy.DChoices,
		*strategy.PerTenant, *strategy.ShuffleShard:
		return true
	}
	return false
}

// migrationNames has the title and the noun of each way to add partitions.
var migrationNames = map[string]struct{ title, noun string }{
	sim.AtOnce.String():     {"Add the partitions while the producers run", "without a pause"},
	sim.DrainFirst.String(): {"Pause, drain the backlog, and add the partitions", "after draining"},
	sim.NewTopic.String():   {"Pause, drain the backlog, and use a new topic", "by way of a new topic"},
}

// ownNames are those of a row, whatever the other rows are.
func ownNames(r *Row) (title, noun string) {
	title, noun = namesOf(r.Result)
	switch r.Key {
	case "":
	case "key":
		title, noun = r.Key, "the "+Entity(r.Key)
	default:
		title, noun = r.Key, "the key "+r.Key
	}
	if m, migrates := migrationNames[r.Migration]; migrates {
		return fmt.Sprintf("%s (%s)", title, m.noun), fmt.Sprintf("%s (%s)", noun, m.noun)
	}
	return title, noun
}

// names adds the variant to a name that another row of the same setup also has.
func (c *Comparison) names(r *Row) (title, noun string) {
	title, noun = ownNames(r)
	var sameTitle, sameNoun bool
	for _, other := range where(c.Results, func(other *Row) bool { return other != r && sameSetup(r, other) }) {
		otherTitle, otherNoun := ownNames(other)
		sameTitle = sameTitle || otherTitle == title
		sameNoun = sameNoun || otherNoun == noun
	}
	variant := cmp.Or(r.Variant, r.Label)
	if sameTitle {
		title = fmt.Sprintf("%s (%s)", title, variant)
	}
	if sameNoun {
		noun = fmt.Sprintf("%s (%s)", noun, variant)
	}
	return title, noun
}

// RowName returns the name of a row for a table or a chart. It says what the strategy does, as in "Salt the 4 largest keys,
// with 8 salts each". A strategy of your own has its [strategy.Label], and a row with a Key has that template. The name may end
// in a remark such as "(today)", or in the Variant if another row of the same setup has the same name.
func (c *Comparison) RowName(r *Row) string {
	title, _ := c.names(r)
	switch {
	case r.Migration != "" && c.OnlyMigrations():
		return migrationNames[r.Migration].title
	case r.HoldsBack() > 0:
		return fmt.Sprintf("%s (holds back %s)", title, units.FormatPercent(r.HoldsBack()))
	case r.Today && !c.NewTopic && c.When == "" && !c.Grows() && len(c.Today()) == 1:
		return title + " (today)"
	}
	return title
}

// Name returns a phrase that identifies a row within a sentence, as in "isolation in a new topic on 24 partitions". It includes
// the partition count if the rows have several, and any swept values.
func (c *Comparison) Name(r *Row) string { return c.Noun(r) + c.on(r) + situationOf(r) }

// Noun is like [Comparison.Name], but leaves out the partition count and the swept values, as in "isolation in a new topic".
func (c *Comparison) Noun(r *Row) string {
	_, noun := c.names(r)
	return noun
}

// nouns lists the strategies or keys of some rows as alternatives, once each.
func (c *Comparison) nouns(rows []*Row) string {
	var nouns []string
	for _, r := range rows {
		nouns = append(nouns, c.Noun(r))
	}
	return wording.Series(distinct(nouns), "or")
}

// fullNames lists some rows with their counts and situations.
func (c *Comparison) fullNames(rows []*Row) string {
	const most = 4 // A sweep can have hundreds.
	var names []string
	for _, r := range rows[:min(len(rows), most)] {
		names = append(names, c.Name(r))
	}
	if len(rows) > most {
		names = append(names, fmt.Sprintf("%d more", len(rows)-most))
	}
	return wording.Series(names, "or")
}

// on continues a name with the count of a row, if the table has several.
func (c *Comparison) on(r *Row) string {
	if !c.SeveralCounts() {
		return ""
	}
	return " on " + units.Plural(r.Partitions, "partition")
}

// situationOf continues a name with the swept values of a row, if it has any.
func situationOf(r *Row) string { return situationsOf(r, r) }

// situationsOf is like situationOf for the values from one row to another, as in " at top-key=1% to 4%".
func situationsOf(first, last *Row) string {
	var settings []string
	for i, s := range first.Situation {
		settings = append(settings, s.Name+"="+fromTo(s.Value, last.Situation[i].Value))
	}
	if settings == nil {
		return ""
	}
	return " at " + wording.Series(settings, "and")
}

// SetupName returns a heading for the rows of one of [Comparison.Setups]. It has the swept values, the partition count and the
// consumer group, as in "Largest key: 5%; 12 partitions, 6 consumers". There must be at least one row.
func SetupName(rows []*Row) string {
	situation := rows[0].Situation
	if situation == nil || len(situation) == 1 && situation[0].Heading == consumersHeading {
		return groupName(rows)
	}
	return situationName(rows[0]) + "; " + groupName(rows)
}

// consumersHeading is that of the group's size. A sweep with the same heading is shown only once.
const consumersHeading = "Consumers"

// groupName names the topic and the group of a setup. A strategy may have a larger group.
func groupName(rows []*Row) string {
	r := smallestGroup(rows)
	partitions, group := units.Plural(r.Partitions, "partition"), units.Plural(r.Consumers, "consumer")
	if r.Threads > 1 {
		group = fmt.Sprintf("%s with %d threads each", group, r.Threads)
	}
	for _, change := range r.Changes {
		if change.Partitions > 0 {
			partitions = fmt.Sprintf("%d partitions grow to %d", r.Partitions, change.Partitions)
		}
	}
	if slices.ContainsFunc(r.Changes, func(change bench.ChangeCost) bool { return change.Consumers > 0 }) {
		group += " at first"
	}
	return partitions + ", " + group
}

// situationName names the swept values of a row for a heading, as in "Largest key: 5%". It is empty if there are none.
func situationName(r *Row) string {
	var settings []string
	for _, s := range r.Situation {
		settings = append(settings, s.Heading+": "+s.Value)
	}
	return strings.Join(settings, "; ")
}

func smallestGroup(rows []*Row) *Row {
	return slices.MinFunc(rows, func(a, b *Row) int { return cmp.Or(a.Threads-b.Threads, a.Consumers-b.Consumers) })
}
