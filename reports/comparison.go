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

// Compare returns a document with the answer, the table of balance, ordering loss and churn, and the findings as sentences.
// The results are those of [bench.Run], and the first has today's partition count. Without any, the document is empty.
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

// A Comparison words the results of several strategies, keys or partition counts for the same traffic. Use it in place of
// [Compare] to say what the results do not show, or to get only some parts of the document.
type Comparison struct {
	Results         []*Row // at least one
	PartitionsToday int    // the count from which keys move
	OrderedBy       string // the field whose order is measured, such as "user"; empty for the key
	When            string // such as "after the growth"; empty for today's traffic
	InBytes         bool   // the consumers are limited in bytes, so the imbalance counts bytes too
	NewTopic        bool   // nothing moves, and so there is no churn
	NoBound         bool   // Result.Bound does not hold for the order of OrderedBy
}

// NewComparison returns a comparison of at least one result. The first has today's partition count.
func NewComparison(results ...*bench.Result) *Comparison {
	c := &Comparison{PartitionsToday: results[0].Partitions}
	for _, result := range results {
		r := &Row{Result: result}
		r.Today = r.Hashes() && r.Partitions == c.PartitionsToday
		r.Hindsight = finding.Has(r.Findings, finding.HotKeysChange) && strategy.MakesList(r.Strategy)
		c.Results = append(c.Results, r)
	}
	return c
}

// A Row is a result with what only its experiment shows. Every field but Result is optional.
type Row struct {
	// Key is the template of the key, if the rows compare keys and not strategies.
	Key string `json:"key,omitempty"`
	// Migration is the name of the way in which the run adds partitions, as in [sim.AtOnce], which is the default.
	Migration string `json:"migration,omitempty"`
	// Variant tells the row from others of the same name, as in "decay=5s".
	Variant string `json:"-"`
	// Situation has the values of a sweep that are no choice of a strategy or a partition count.
	Situation []Setting `json:"-"`

	// Today is set for key hashing on today's partition count, with today's key.
	Today bool `json:"today,omitempty"`
	// Hindsight is set if the strategy was given the hot keys of this very traffic in advance, although they change.
	Hindsight bool `json:"hindsight,omitempty"`
	// UnableClient is the client of the producers, if that cannot run the strategy. The row then shows what another would gain.
	UnableClient string `json:"unableClient,omitempty"`
	// Untimed is set if the speed of the consumers is only assumed, so that times and backlogs would be arbitrary.
	Untimed bool `json:"-"`

	// These describe the clients, which decide the harm of adding partitions.
	Producers    int           `json:"-"`
	Kafka        *sim.Kafka    `json:"-"`
	UsualRefresh time.Duration `json:"-"` // the default metadata refresh of the producers' library

	*bench.Result
}

// A Setting is one value of a sweep.
type Setting struct {
	Name    string // for sentences, such as "top-key"
	Heading string // for the table, such as "Largest key"
	Value   string // with its unit, such as "5%"
}

// Hashes reports whether the row has plain key hashing.
func (r *Row) Hashes() bool {
	_, plain := r.Strategy.(*strategy.KeyHash)
	return plain
}

// GrowsAtOnce reports whether the producers keep running while partitions are added, if any are.
func (r *Row) GrowsAtOnce() bool { return r.Migration == "" || r.Migration == sim.AtOnce.String() }

// HoldsBack returns the share of the traffic that a quota keeps from the consumers.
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

// withinTarget reports whether the consumers process all of the traffic within [metrics.UtilisationLimit].
func (r *Row) withinTarget() bool {
	return r.tone() == document.Fine && r.ClearsBacklog() && r.HoldsBack() == 0
}

// tone judges the utilisation alone.
func (r *Row) tone() document.Tone { return document.ToneOf(r.Utilisation, metrics.UtilisationLimit) }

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

// Today returns today's rows, of which a sweep has one for each value. If there is none, it returns all rows.
func (c *Comparison) Today() []*Row {
	if today := where(c.Results, func(r *Row) bool { return r.Today }); len(today) > 0 {
		return today
	}
	return c.Results
}

// SeveralCounts reports whether the rows differ in their partition count.
func (c *Comparison) SeveralCounts() bool {
	return c.has(func(r *Row) bool { return r.Partitions != c.Results[0].Partitions })
}

// Setups groups the rows that share a partition count and a situation, and so a consumer group and a bound.
func (c *Comparison) Setups() [][]*Row { return groupBy(c.Results, sameSetup) }

func sameSetup(a, b *Row) bool { return a.Partitions == b.Partitions && sameSituation(a, b) }

func sameSituation(a, b *Row) bool { return slices.Equal(a.Situation, b.Situation) }

// changes reports whether the run changes the topic or the group, and so simulates a rollout itself.
func (c *Comparison) changes() bool { return c.has(func(r *Row) bool { return len(r.Changes) > 0 }) }

func (c *Comparison) has(meets func(*Row) bool) bool { return slices.ContainsFunc(c.Results, meets) }

// Entity returns the noun for the records whose order is measured, given the field that orders them. The field "key" must not be
// mistaken for a key that is derived from it, such as {key}:{random%16}.
func Entity(orderedBy string) string {
	if orderedBy == "key" {
		return "original key"
	}
	return cmp.Or(orderedBy, "key")
}

// A Worder turns findings into sentences, as [Findings] does.
type Worder func(...[]finding.Finding) []document.Finding

// AllFindings words the findings of all rows. One that does not apply to every row names those to which it does.
func (c *Comparison) AllFindings(word Worder) []document.Finding {
	return c.findings(word, func(r *Row) []finding.Finding { return r.Findings })
}

// Warnings is like [Comparison.AllFindings], but leaves out the overloads that the table or the answer shows. A doubt about
// the latencies is only a note, unless the table has them.
func (c *Comparison) Warnings(word Worder) []document.Finding {
	onlyMigrations, withLatency := c.OnlyMigrations(), latencyColumn.isIn(c.table().build())
	return c.findings(word, func(r *Row) (kept []finding.Finding) {
		for _, f := range r.Findings {
			if f.Code == finding.OverQuota && f.Variant != finding.Rejected && !withLatency {
				f.Severity = finding.Note
			}
			overload := f.Code == finding.FallsBehind || f.Code == finding.TemporaryOverload
			if shown := overload && (r.Utilisation > 1 || onlyMigrations); !shown {
				kept = append(kept, f)
			}
		}
		return kept
	})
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

// target is the same in every sentence.
var target = fmt.Sprintf("the %s target", units.FormatLimit(metrics.UtilisationLimit))

func percent(utilisation float64) string {
	return units.FormatUtilisation(utilisation, metrics.UtilisationLimit)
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

// Worst returns the first row in which a metric of [metrics.Table] gets highest.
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
