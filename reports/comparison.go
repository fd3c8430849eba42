package reports

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// Compare returns a document that compares the results of [bench.Run]. It has a summary of a few sentences, the table of
// balance, ordering loss and churn, and the findings as sentences. [PrintTable] prints this document as text. For another
// format, or to change the document first, use [document.Encode]:
//
//	d := reports.Compare(results...)
//	d.Verbose = true
//	err := document.Encode(os.Stdout, document.Markdown, d)
//
// The partition count of the first result is taken to be today's, and key hashing on that count is marked "(today)". The
// results may come from several runs, for example with different partition counts. Without results, the document is empty. Its
// Result and Rows are not set, so it has no data for JSON or CSV; the results themselves can be marshalled as JSON.
func Compare(results ...*bench.Result) *document.Document {
	d := new(document.Document)
	if len(results) == 0 {
		return d
	}
	c := NewComparison(results...)
	d.Summary = c.Answer()
	c.AddTable(d)
	d.Findings = c.Warnings(Findings)
	return d
}

// A Comparison describes the results of several strategies, record keys or partition counts for the same traffic. Its methods
// return the parts of the document that [Compare] assembles, and the input for [Charts].
//
// Use it in place of Compare to get only some of those parts, or to add facts that the results do not record. Call
// [NewComparison], and then set fields of the comparison or of its rows. Each row is judged by its [bench.Result.Target].
type Comparison struct {
	// Results has the rows of the table, in order. There must be at least one.
	Results []*Row

	// PartitionsToday is the topic's present partition count, from which keys move.
	PartitionsToday int

	// OrderedBy is the field for which ordering loss was measured, such as "user". Empty means the record key.
	OrderedBy string

	// When says for what time the figures hold, as in "after the growth". It is empty for today's traffic.
	When string

	// InBytes is true if the consumers' capacity is in bytes per second. The imbalance is then shown for bytes too, and not for
	// records.
	InBytes bool

	// NewTopic is true if the topic does not exist yet. No key can then move, so churn is left out.
	NewTopic bool

	// NoSuffixes is true if the keys are not text, and so cannot take a salt such as #0. Salting then needs a partitioner.
	NoSuffixes bool

	// NoBound leaves out the best possible figures, which are in [bench.Result.Bound]. Set it if that bound does not hold for
	// the order of OrderedBy.
	NoBound bool
}

// NewComparison returns a comparison with a row for each result. It takes the partition count of the first result to be
// today's, and sets the fields Today and Hindsight of each row. It panics if there are no results.
func NewComparison(results ...*bench.Result) *Comparison {
	c := &Comparison{PartitionsToday: results[0].Partitions}
	for _, result := range results {
		r := new(NewRow(result))
		r.Today = r.Hashes() && r.Partitions == c.PartitionsToday
		c.Results = append(c.Results, r)
	}
	return c
}

// A Row is one result in a [Comparison], with the facts about its experiment that a [bench.Result] does not record. Every field
// except Result is optional.
type Row struct {
	// Key is the template of the record key, such as "{tenant}:{user%8}". Set it if the rows compare keys, and not strategies.
	// It then becomes the name of the row.
	Key string `json:"key,omitempty"`

	// Migration says how the simulation adds partitions, as the String of a [sim.Migration]. Empty means [sim.AtOnce].
	Migration string `json:"migration,omitempty"`

	// Variant is added to the name of the row if another row would have the same name, as in "decay=5s". The default is the
	// Label of the result.
	Variant string `json:"-"`

	// Situation has the values that a parameter sweep gave to this row, apart from the strategy and the partition count. All
	// rows of a comparison must list the same settings in the same order.
	Situation []Setting `json:"-"`

	// Today is true if the row is the present setup: key hashing, with today's record key and partition count.
	Today bool `json:"today,omitempty"`

	// Hindsight is true if the strategy was given the hot keys of this very traffic in advance, although the hot keys change
	// over time. Its figures are then better than they would be in production, and the text says so. [NewRow] takes it from
	// [bench.Result.Hindsight].
	Hindsight bool `json:"hindsight,omitempty"`

	// UnableClient is the name of the producers' client if that client cannot run the strategy, and otherwise empty. The row
	// then shows what producers with another client would gain.
	UnableClient string `json:"unableClient,omitempty"`

	// Untimed is true if the speed of the consumers is only assumed. Latencies and lags would then be arbitrary, so they are
	// left out.
	Untimed bool `json:"-"`

	// Kafka has the client properties of the simulation, and may be nil. This field and the next are for
	// [Comparison.ClientRemarks], because they decide how many records are reordered or lost when partitions are added.
	Kafka *sim.Kafka `json:"-"`

	// UsualRefresh is the default interval at which the producers' client library refreshes its metadata, or 0 if unknown.
	UsualRefresh time.Duration `json:"-"`

	// Result has the figures of the row. It is required.
	*bench.Result
}

// NewRow returns the row for a result, with the result's Hindsight. The other fields are left for the caller to set.
func NewRow(result *bench.Result) Row { return Row{Result: result, Hindsight: result.Hindsight} }

// A Setting is the value that a parameter sweep gave to one parameter; see [Row.Situation].
type Setting struct {
	// Name is what sentences call the parameter, such as "top-key".
	Name string

	// Heading is what the table calls it, such as "Largest key".
	Heading string

	// Value is the formatted value with its unit, such as "5%".
	Value string
}

// Hashes reports whether the row's strategy is plain key hashing, which is [strategy.KeyHash].
func (r *Row) Hashes() bool {
	_, plain := r.Strategy.(*strategy.KeyHash)
	return plain
}

// GrowsAtOnce reports whether the row's Migration is [sim.AtOnce], in which the producers keep running while partitions are
// added. That is the default, so the result is also true for a simulation that adds no partitions.
func (r *Row) GrowsAtOnce() bool { return r.Migration == "" || r.Migration == sim.AtOnce.String() }

// HoldsBack returns the share of the traffic, from 0 to 1, that does not reach the consumers because a tenant's quota delays or
// rejects it. It is 0 for a strategy without quotas.
func (r *Row) HoldsBack() float64 {
	if r.QuotaHeld == nil {
		return 0
	}
	if r.Quotas.HeldBack() != nil {
		return r.Quotas.HeldBackShare
	}
	kept := *r.QuotaRejected
	if r.Quotas == nil { // Otherwise every tenant is within its quota, and records wait at the end of the run only by chance.
		kept += *r.QuotaHeld
	}
	return float64(kept) / max(1, float64(kept)+float64(r.Records))
}

// withinTarget reports whether the consumers process all of the traffic within the target.
func (r *Row) withinTarget() bool {
	return r.tone() == document.Fine && r.ClearsBacklog() && r.HoldsBack() == 0
}

// splitsAnyKey reports whether any key is known to be at risk. An observed router may well split only the keys that were seen.
func (r *Row) splitsAnyKey() bool { return r.SplitsAnyKey && !r.SplitObserved }

// tone judges the utilisation alone.
func (r *Row) tone() document.Tone { return document.ToneOf(r.Utilisation, r.target()) }

// holds reports whether a row is within the target with today's client, and can be expected to stay there.
func (r *Row) holds() bool { return r.withinTarget() && !r.Hindsight && r.UnableClient == "" }

// stalls reports whether the group cannot clear a backlog, although no consumer is overloaded.
func (r *Row) stalls() bool { return !r.ClearsBacklog() && r.Utilisation <= 1 }

// starves reports whether a quota holds back a tenant that never catches up.
func (r *Row) starves() bool {
	return r.Quotas != nil && slices.ContainsFunc(r.Quotas.HeldBack(), func(q metrics.TenantQuota) bool { return !q.CatchesUp() })
}

// leavesBacklog reports whether some records have to wait, at a consumer or for a quota.
func (r *Row) leavesBacklog() bool { return r.Utilisation > 1 || r.HoldsBack() > 0 || r.Delays() }

// Today returns the rows whose field Today is set. A parameter sweep has one such row for each value. If no row has that field
// set, Today returns all rows.
func (c *Comparison) Today() []*Row {
	if today := where(c.Results, func(r *Row) bool { return r.Today }); len(today) > 0 {
		return today
	}
	return c.Results
}

// SeveralCounts reports whether the rows have more than one partition count.
func (c *Comparison) SeveralCounts() bool {
	return c.has(func(r *Row) bool { return r.Partitions != c.Results[0].Partitions })
}

// Setups groups the rows by setup. A setup is a partition count together with the swept values in [Row.Situation], so its rows
// share a consumer group and a [bench.Result.Bound], and can be compared directly. The setups and their rows keep the order of
// c.Results.
func (c *Comparison) Setups() [][]*Row { return groupBy(c.Results, sameSetup) }

func sameSetup(a, b *Row) bool { return a.Partitions == b.Partitions && sameSituation(a, b) }

func sameSituation(a, b *Row) bool { return slices.Equal(a.Situation, b.Situation) }

// changes reports whether the run changes the topic or the group, and so simulates a rollout itself.
func (c *Comparison) changes() bool { return c.has(func(r *Row) bool { return len(r.Changes) > 0 }) }

func (c *Comparison) has(meets func(*Row) bool) bool { return slices.ContainsFunc(c.Results, meets) }

// Entity returns the noun for whatever must stay in order, as in "every user stays in order", given [Comparison.OrderedBy].
// That is "key" for an empty string, and usually the name of the field otherwise. A field that is itself called "key" gives
// "original key", so that a reader does not mistake it for a record key that is derived from it, such as {key}:{random%16}.
func Entity(orderedBy string) string {
	if orderedBy == "key" {
		return "original key"
	}
	return cmp.Or(orderedBy, "key")
}

// A Worder turns lists of findings into sentences. Pass [Findings], unless your program has wordings of its own.
type Worder func(...[]finding.Finding) []document.Finding

// AllFindings returns the findings of all rows as sentences, each only once. The argument is usually [Findings]. A finding that
// applies to only some rows begins with their names, as in "With key hashing: ...".
func (c *Comparison) AllFindings(word Worder) []document.Finding {
	return c.findings(word, func(r *Row) []finding.Finding { return r.Findings })
}

// Warnings is like [Comparison.AllFindings], for a document that also has the summary and the table. It leaves out the findings
// about an overload that those already show. It also lowers a warning that a quota delays records to a note if the table has no
// latencies, because that warning is about the latencies. Despite its name, it returns findings of every severity.
func (c *Comparison) Warnings(word Worder) []document.Finding {
	onlyMigrations, withLatency := c.OnlyMigrations(), latencyColumn.isIn(c.table().build())
	return c.findings(word, func(r *Row) (kept []finding.Finding) {
		for _, f := range r.Findings {
			if f.Code == finding.OverQuota && f.Variant != finding.Rejected && !withLatency {
				f.Severity = finding.Note
			}
			if f.Code == finding.UnluckyAssignment {
				f = c.worstAssignments()
			}
			overload := f.Code == finding.FallsBehind || f.Code == finding.TemporaryOverload
			if shown := overload && (r.Utilisation > 1 || onlyMigrations); !shown {
				kept = append(kept, f)
			}
		}
		return kept
	})
}

// worstAssignments returns one finding for all rows that have unlucky assignments, of which there must be one. The rows would
// otherwise repeat a long warning with other figures.
func (c *Comparison) worstAssignments() (worst finding.Finding) {
	for _, r := range c.Results {
		f, found := finding.Find(r.Findings, finding.UnluckyAssignment)
		switch {
		case !found:
		case worst.Code == "":
			worst = f
		default:
			worst.Variant, worst.Value, worst.Limit = finding.WorstOfSeveral, max(worst.Value, f.Value), max(worst.Limit, f.Limit)
		}
	}
	return worst
}

func (c *Comparison) findings(word Worder, of func(*Row) []finding.Finding) (list []document.Finding) {
	rows := map[document.Finding][]*Row{}
	for _, r := range c.Results {
		for _, f := range word(of(r)) {
			if rows[f] == nil {
				list = append(list, f)
			}
			rows[f] = append(rows[f], r)
		}
	}
	for i, f := range list {
		if len(rows[f]) < len(c.Results) {
			list[i].Text = fmt.Sprintf("With %s: %s", c.fullNames(rows[f]), f.Text)
		}
	}
	if i := slices.IndexFunc(list, func(f document.Finding) bool { return f.Code == finding.HotKeysChange }); i >= 0 {
		list[i].Text = strings.TrimSpace(list[i].Text + " " + c.hindsight())
	}
	return list
}

// hindsight says which rows look better than they would on new traffic. It is empty if there are none.
func (c *Comparison) hindsight() string {
	var families []string
	for _, r := range where(c.Results, func(r *Row) bool { return r.Hindsight }) {
		families = append(families, family(r.Result))
	}
	if families == nil {
		return ""
	}
	return fmt.Sprintf("The figures for %s assume that the hot keys are known in advance, so expect worse on new traffic.",
		wording.Series(distinct(families), "and"))
}

// targetOf returns the utilisation by which a result is judged. One that was built by hand may state none.
func targetOf(r *bench.Result) float64 { return cmp.Or(r.Target, metrics.UtilisationLimit) }

func (r *Row) target() float64 { return targetOf(r.Result) }

// percent formats a utilisation, so that rounding does not take it to the other side of the row's target.
func (r *Row) percent(utilisation float64) string {
	return units.FormatUtilisation(utilisation, r.target())
}

// targetName is "the 80% target", in the same words for every sentence.
func targetName(target float64) string {
	return fmt.Sprintf("the %s target", units.FormatLimit(target))
}

// theTarget names the target of some rows. In a sweep over targets, no number would be true of all of them.
func theTarget(rows []*Row) string {
	if len(distinctBy(rows, (*Row).target)) > 1 {
		return "the target"
	}
	return targetName(rows[0].target())
}

// loadSpan is like span for a utilisation, which each row formats against its own target.
func loadSpan(rows []*Row, utilisation func(*Row) float64) string {
	byLoad := func(a, b *Row) int { return cmp.Compare(utilisation(a), utilisation(b)) }
	low, high := slices.MinFunc(rows, byLoad), slices.MaxFunc(rows, byLoad)
	return fromTo(low.percent(utilisation(low)), high.percent(utilisation(high)))
}

// span formats the lowest and the highest value that some rows have, as "58% to 154%", or as "58%" if those agree.
func span(rows []*Row, format func(float64) string, value func(*Row) float64) string {
	low, high := value(rows[0]), value(rows[0])
	for _, r := range rows {
		low, high = min(low, value(r)), max(high, value(r))
	}
	return fromTo(format(low), format(high))
}

func fromTo(low, high string) string {
	if low == high {
		return low
	}
	return low + " to " + high
}

// Worst returns the row with the highest value of a metric, or the first such row if there is a tie. The metric is a name from
// [metrics.Table], such as "utilisation". A metric with a range counts with its upper end; see [bench.Result.Highest].
func (c *Comparison) Worst(metric string) *Row { return worst(c.Results, metric) }

func worst(rows []*Row, metric string) *Row {
	return slices.MaxFunc(rows, func(a, b *Row) int { return cmp.Compare(a.Highest(metric), b.Highest(metric)) })
}

// where returns the items that meet a condition.
func where[T any](items []T, meets func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(items), func(item T) bool { return !meets(item) })
}

func every(rows []*Row, meets func(*Row) bool) bool {
	return !slices.ContainsFunc(rows, func(r *Row) bool { return !meets(r) })
}

// groupBy keeps groups and rows in their order of first appearance.
func groupBy(rows []*Row, same func(a, b *Row) bool) (groups [][]*Row) {
	for _, r := range rows {
		if i := slices.IndexFunc(groups, func(group []*Row) bool { return same(group[0], r) }); i >= 0 {
			groups[i] = append(groups[i], r)
		} else {
			groups = append(groups, []*Row{r})
		}
	}
	return groups
}

// distinct leaves out repeated and empty texts.
func distinct(texts []string) (list []string) {
	for _, text := range texts {
		if text != "" && !slices.Contains(list, text) {
			list = append(list, text)
		}
	}
	return list
}
