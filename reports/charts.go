package reports

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// A ChartName selects a chart, as in SaveChart("load.png", Load, results...). Its value is suitable as the base of a file name.
type ChartName string

// These are the charts. [ChartName.Question] returns the question that each one answers, and [Comparison.Chart] says which
// results it needs.
const (
	// Load has a bar for the load of each partition or consumer, in a panel for each strategy.
	Load ChartName = "load"

	// Limits shows how far the rate, the processing time, the largest key and the largest tenant can each grow.
	Limits ChartName = "limits"

	// Strategies is the table of [PrintTable], drawn as bars.
	Strategies ChartName = "strategies"

	// Partitions plots the utilisation of the busiest consumer against the partition count.
	Partitions ChartName = "partitions"

	// Salts plots that utilisation and the ordering loss against the number of salts for each hot key.
	Salts ChartName = "salts"

	// Skew plots the same two figures against the share of the largest key or tenant.
	Skew ChartName = "skew"

	// Growth plots the utilisation of the busiest consumer over the coming months, while the traffic grows.
	Growth ChartName = "growth"

	// Timeline is a heat map of the load of each partition or consumer over time.
	Timeline ChartName = "timeline"

	// Churn plots the share of the keys that move against the new partition count.
	Churn ChartName = "churn"

	// Keys compares the rates of the largest keys with the capacity of one consumer.
	Keys ChartName = "keys"

	// Tenants shows how many other tenants a noisy tenant delays under each strategy.
	Tenants ChartName = "tenants"

	// Lag plots the consumer lag of the worst partition over time.
	Lag ChartName = "lag"

	// Sweep is like Salts, for any other setting that is varied.
	Sweep ChartName = "sweep"

	// Migration shows the records that are reordered or lost when partitions are added during a simulation.
	Migration ChartName = "migration"
)

// ChartNames returns the names of all charts, in the order in which a design review would present them.
func ChartNames() []ChartName {
	return []ChartName{Load, Limits, Strategies, Keys, Timeline, Partitions, Salts, Skew, Sweep, Growth, Churn, Migration, Tenants, Lag}
}

// Question returns the question that the chart answers, such as "How many partitions do we need?". It returns "" for an unknown
// name.
func (n ChartName) Question() string {
	return map[ChartName]string{
		Load:       "What does the hot key do, and what does each fix change?",
		Limits:     "What breaks first?",
		Strategies: "How do all the strategies compare?",
		Partitions: "How many partitions do we need?",
		Salts:      "How many salts, and at what cost?",
		Skew:       "What if the largest key or tenant grows?",
		Growth:     "When do we run out?",
		Timeline:   "Is it always the same partition?",
		Churn:      "What moves if we add partitions?",
		Keys:       "How skewed is our traffic?",
		Tenants:    "Who suffers from the noisy tenant?",
		Lag:        "How fast does the backlog grow and clear?",
		Sweep:      "What does the swept setting change?",
		Migration:  "What is reordered or lost while we add partitions?",
	}[n]
}

// Charts makes the charts for one workload, and has a method for each. Its fields describe that workload. The subtitles state
// them, so that a chart can stand alone on a slide. [ChartsOf] fills in the fields that follow from the results, and you can
// set the others afterwards:
//
//	comparison := reports.NewComparison(results...)
//	charts := reports.ChartsOf(comparison)
//	charts.Source = "orders.csv"
//	chart := charts.Load(comparison.Options(comparison.Results...)...)
//	image, err := figures.Render(chart, document.PNG)
type Charts struct {
	// Source names the input at the start of each subtitle, as in "orders.csv". It may be empty.
	Source string

	// DistinctKeys is the number of different keys in the traffic, or 0 if that is unknown.
	DistinctKeys int

	// GeneratedKeys is true if the keys are generated, and not recorded. The real keys will hash to other partitions, so the
	// chart of the load sorts its bars and shows no partition numbers.
	GeneratedKeys bool

	// LargestKeys has the keys with the highest peak rates, largest first.
	LargestKeys []bench.KeyPeak

	// HotKeys is the number of keys that count as hot, and whose load is drawn in colour.
	HotKeys int

	// Tenants is the number of tenants, or 0 if the traffic has none.
	Tenants int

	// LargestTenants has the tenants with the highest peak rates, largest first.
	LargestTenants []bench.KeyPeak

	// PeakRate is the rate of the whole topic at its peak. If it is zero, the subtitles leave it out.
	PeakRate units.Rate

	// ThreadRate is what one thread of a consumer can process. If it is zero, the subtitles leave it out.
	ThreadRate units.Rate

	// WriteLimit is the rate of writes that one partition accepts. Set it only for charts about writes: the utilisations of the
	// options are then labelled as those of partitions against this limit, and not as those of consumers.
	WriteLimit units.Rate

	// WindowSeconds is the length of the window over which the peak of recorded traffic is averaged. It is 0 if the records
	// have no timestamps.
	WindowSeconds float64

	// Scaled is true if recorded traffic was scaled to PeakRate from another rate.
	Scaled bool

	// When says for what time the figures hold, as in "in 2 years"; see [InYears]. It is empty for today's traffic.
	When string

	// GroupName names the consumer group that the figures are for, as in "billing"; see [Scope]. It may be empty.
	GroupName string

	// Target is the highest utilisation that counts as healthy, where 1 is full capacity. The default is
	// [metrics.UtilisationLimit], which is 0.8. [ChartsOf] sets it to the target of the results.
	Target float64

	// OrderedBy is the field whose records must stay in order, such as "user". Empty means the record key.
	OrderedBy string

	// Unordered is true if the application needs no order. Titles then do not present ordering loss as a cost.
	Unordered bool

	// Assumptions lists the settings that are only defaults. A subtitle writes "(assumed)" after their values.
	Assumptions []finding.Assumption

	// Notes are sentences to print below every chart, such as the result of [Cautions].
	Notes []string
}

// ChartsOf returns a [Charts] that describes the workload of a comparison. A fact in which the rows differ, such as the peak
// rate in a sweep over rates, stays zero, so that no subtitle states it. Notes is set to the [Cautions] of the first row.
//
// Target is that of the rows. If theirs differ, it is the lowest, so that no chart passes a row that the table marks.
func ChartsOf(c *Comparison) *Charts {
	first := c.Results[0]
	charts := &Charts{
		DistinctKeys: shared(c, func(r *Row) int { return r.DistinctKeys }), GeneratedKeys: first.GeneratedKeys,
		HotKeys: shared(c, func(r *Row) int { return r.HotKeyCount }), Tenants: shared(c, func(r *Row) int { return r.Tenants }),
		ThreadRate:    shared(c, func(r *Row) units.Rate { return r.ThreadRate }),
		WindowSeconds: shared(c, func(r *Row) float64 { return r.WindowSeconds }),
		When:          c.When, OrderedBy: c.OrderedBy, Target: first.target(),
	}
	for _, r := range c.Results {
		charts.Target = min(charts.Target, r.target())
	}
	if len(distinctBy(c.Results, func(r *Row) units.Rate { return rounded(r.PeakRate) })) == 1 {
		charts.PeakRate = first.PeakRate
	}
	charts.Notes = Cautions(first.Findings)
	if every(c.Results, func(r *Row) bool { return r.Key == first.Key }) {
		charts.LargestKeys, charts.LargestTenants = first.LargestKeys, first.LargestTenants
	}
	for _, r := range where(c.Results, func(r *Row) bool { return !sameSituation(r, first) }) {
		charts.LargestKeys = withSameShares(charts.LargestKeys, r.LargestKeys)
		charts.LargestTenants = withSameShares(charts.LargestTenants, r.LargestTenants)
	}
	return charts
}

// withSameShares returns the first of some keys, up to one whose share is different among the others.
func withSameShares(peaks, others []bench.KeyPeak) []bench.KeyPeak {
	n := 0
	for n < min(len(peaks), len(others)) && units.FormatPercent(peaks[n].Share) == units.FormatPercent(others[n].Share) {
		n++
	}
	return peaks[:n]
}

// Cautions returns a note for [Charts.Notes] if one of the findings warns that the figures may not describe the real topic, and
// otherwise nil. A chart is often shown without the text that came with it, so it has to carry such a warning itself. It has
// room for only one note: the first sentence of the most important warning.
func Cautions(findings []finding.Finding) []string {
	doubts := where(Findings(findings), func(f document.Finding) bool {
		_, worded := wordings[f.Code]
		return worded && f.Severity == finding.Warning && f.Harm == document.Doubt && f.Code != finding.HotKeysChange // See Charts.doubts.
	})
	if len(doubts) == 0 {
		return nil
	}
	first := max(0, slices.IndexFunc(doubts, func(f document.Finding) bool { return f.Leads }))
	sentence, _, _ := strings.Cut(doubts[first].Text, ". ")
	return []string{"Caution: " + strings.TrimSuffix(sentence, ".") + "."}
}

// shared returns the value that all rows have, or else zero.
func shared[T comparable](c *Comparison, value func(*Row) T) (zero T) {
	if len(distinctBy(c.Results, value)) > 1 {
		return zero
	}
	return value(c.Results[0])
}

// InYears turns a number of years into a phrase for [Charts.When]. For example, 2 gives "in 2 years", and 0.5 gives "in 6
// months". A period of less than two months is given in days.
func InYears(years float64) string {
	const monthsPerYear = 12
	switch {
	case years == 1:
		return "in a year"
	case years > 1:
		return fmt.Sprintf("in %v years", units.Round(years, 2))
	case years*monthsPerYear >= 2:
		return fmt.Sprintf("in %.0f months", years*monthsPerYear)
	default:
		return "in " + units.Plural(int(math.Ceil(years*365)), "day")
	}
}

// newChart returns a chart whose subtitle has the given sentences, apart from empty ones.
func (c *Charts) newChart(name ChartName, title string, subtitle ...string) *document.Chart {
	if c.Source != "" {
		subtitle = slices.Concat([]string{c.Source + ":"}, subtitle)
	}
	return &document.Chart{
		Name: string(name), Title: title, Subtitle: strings.Join(distinct(subtitle), " "), Notes: slices.Clone(c.Notes), Wide: true,
		Scope: Scope{GroupName: c.GroupName}.String(),
	}
}

// How the figures of a chart came about.
const (
	simulated  = "Simulated."
	calculated = "Calculated."
)

func (c *Charts) target() float64 { return cmp.Or(c.Target, metrics.UtilisationLimit) }

// theTarget is "the 80% target".
func (c *Charts) theTarget() string { return targetName(c.target()) }

func (c *Charts) percent(utilisation float64) string {
	return units.FormatUtilisation(utilisation, c.target())
}

// worker is what a utilisation belongs to.
func (c *Charts) worker() string {
	if c.WriteLimit.PerSecond > 0 {
		return "partition"
	}
	return "consumer"
}

// busiestAxis is the Y axis of a utilisation. Above four times the capacity, a linear one would squeeze the capacity line.
func (c *Charts) busiestAxis(highest float64) document.Axis {
	axis := document.Axis{Label: fmt.Sprintf("load of the busiest %s", c.worker()), Unit: units.KindShare}
	if highest > 4 {
		axis.Log, axis.Remark = true, "log scale"
	}
	return axis
}

// assumed follows a value that the user has not given.
func (c *Charts) assumed(setting finding.Setting) string {
	if slices.ContainsFunc(c.Assumptions, func(a finding.Assumption) bool { return a.Setting == setting }) {
		return " (assumed)"
	}
	return ""
}

// keyCount is "5,000 keys", with any tenants.
func (c *Charts) keyCount() string {
	keys := units.Plural(c.DistinctKeys, "key")
	if c.GeneratedKeys {
		keys = units.Plural(c.DistinctKeys, "generated key")
	}
	keys += c.assumed(finding.KeyCount)
	switch {
	case c.keysAreTenants():
		return keys + ", one for each tenant"
	case c.Tenants > 1:
		return fmt.Sprintf("%s of %s", keys, units.Plural(c.Tenants, "tenant"))
	}
	return keys
}

func (c *Charts) keysAreTenants() bool { return c.Tenants > 1 && c.Tenants == c.DistinctKeys }

// traffic is a sentence on the keys and their skew.
func (c *Charts) traffic() string {
	switch {
	case c.HotKeys == 0 && len(c.LargestTenants) > 0 && c.DistinctKeys > 0:
		return fmt.Sprintf("%s; no key is hot%s, and the largest tenant sends %s of the traffic.", c.keyCount(), c.assumed(finding.EvenKeys),
			units.FormatPercent(c.LargestTenants[0].Share))
	case c.HotKeys == 0 && c.assumed(finding.EvenKeys) != "" && c.DistinctKeys > 0:
		return fmt.Sprintf("%s, all equally busy (assumed).", c.keyCount())
	case c.DistinctKeys == 0:
		return ""
	case len(c.LargestKeys) == 0:
		return c.keyCount() + "."
	}
	largest := units.FormatPercent(c.LargestKeys[0].Share)
	others := finding.OtherKeys
	if c.keysAreTenants() {
		others = finding.OtherTenants
	}
	switch {
	case c.WindowSeconds > 0:
		return fmt.Sprintf("%s; the largest key reaches %s of the peak rate.", c.keyCount(), largest)
	case c.assumed(others) != "" && len(c.LargestKeys) > 1:
		return fmt.Sprintf("%s; the largest key sends %s of the traffic, and the second %s (assumed).", c.keyCount(), largest,
			units.FormatPercent(c.LargestKeys[1].Share))
	}
	return fmt.Sprintf("%s; the largest key sends %s of the traffic.", c.keyCount(), largest)
}

// peak is a sentence on the rate of the topic.
func (c *Charts) peak() string {
	if c.PeakRate.PerSecond == 0 {
		return ""
	}
	rate := strings.TrimSpace(c.PeakRate.InWords() + c.assumed(finding.PeakRate) + " " + c.When)
	switch window := units.FormatSeconds(c.WindowSeconds); {
	case c.WindowSeconds > 0 && c.Scaled:
		return fmt.Sprintf("Scaled to a peak of %s, in the busiest %s.", rate, window)
	case c.WindowSeconds > 0:
		return fmt.Sprintf("Peak: %s, in the busiest %s.", rate, window)
	}
	return fmt.Sprintf("Peak: %s.", rate)
}

// rounded leaves out the digits that are only the noise of a recording.
func rounded(r units.Rate) units.Rate {
	return units.Rate{PerSecond: units.Round(r.PerSecond, 3), Bytes: r.Bytes}
}

// capacity is a sentence on what 100% stands for.
func (c *Charts) capacity(options ...Option) string {
	switch {
	case c.WriteLimit.PerSecond > 0:
		return fmt.Sprintf("A partition accepts %s%s.", c.WriteLimit.InWords(), c.assumed(finding.PartitionRate))
	case c.ThreadRate.PerSecond == 0:
		return ""
	case slices.ContainsFunc(options, func(o Option) bool { return o.Threads > 1 }):
		return fmt.Sprintf("A thread processes %s%s.", c.ThreadRate.InWords(), c.assumed(finding.ConsumerRate))
	}
	return fmt.Sprintf("A consumer processes %s%s.", c.ThreadRate.InWords(), c.assumed(finding.ConsumerRate))
}

// topic is a sentence on the topic and the group of some options, as far as they agree. It may be empty.
func (c *Charts) topic(options ...Option) string {
	o := options[0]
	partitions := units.Plural(o.Partitions, "partition") + c.assumed(finding.Partitions)
	switch {
	case sameTopic(options) && o.Changes != "":
		return o.Changes + "."
	case sameTopic(options):
		return fmt.Sprintf("%s, %s.", partitions, o.group())
	case !slices.ContainsFunc(options, func(other Option) bool { return other.Partitions != o.Partitions || other.Changes != "" }):
		return partitions + "."
	}
	return ""
}

func sameTopic(options []Option) bool {
	return !slices.ContainsFunc(options, func(o Option) bool { return o.topic() != options[0].topic() })
}

// setup is the usual subtitle.
func (c *Charts) setup(method string, options ...Option) []string {
	return []string{c.traffic(), c.peak(), c.topic(options...), c.capacity(options...), method}
}

// doubts returns the notes that some options need wherever they appear.
func (c *Charts) doubts(options []Option) (notes []string) {
	if flattered := where(options, func(o Option) bool { return o.Hindsight }); len(flattered) > 0 {
		names := nounsOf(flattered, "and")
		if len(distinctBy(flattered, func(o Option) string { return o.Noun })) > 2 {
			names = "salting and isolation"
		}
		notes = append(notes, fmt.Sprintf("The hot keys change. The figures for %s assume that they are known in advance, so expect worse.", names))
	}
	if observed := where(options, func(o Option) bool { return o.Observed }); len(observed) > 0 {
		const format = "With %s, order is observed and not guaranteed. Further producers or a restart may reorder other keys."
		notes = append(notes, fmt.Sprintf(format, nounsOf(observed, "or")))
	}
	if stalling := where(options, func(o Option) bool { return o.Stalls && o.Utilisation <= 1 && o.HeldBack == 0 }); len(stalling) > 0 {
		notes = append(notes, fmt.Sprintf("With %s, no consumer is overloaded, but a backlog never clears.", nounsOf(stalling, "or")))
	}
	if slices.ContainsFunc(options, func(o Option) bool { return o.Stalls && o.HeldBack > 0 }) {
		notes = append(notes, "The records that exceed a quota wait at the producers, for as long as their tenant sends that much.")
	}
	if c.OrderedBy != "" {
		notes = append(notes, fmt.Sprintf("Order is measured per %s.", Entity(c.OrderedBy)))
	}
	return notes
}

// capacityNote says that no routing can meet the target with the group of an option. It is empty if one could.
func (c *Charts) capacityNote(o Option) string {
	if document.ToneOf(o.Even, c.target()) == document.Fine {
		return ""
	}
	count := min(o.Consumers, o.Partitions)
	if c.WriteLimit.PerSecond > 0 {
		count = o.Partitions
	}
	return fmt.Sprintf("Even a perfect balance would load each of %s to %s, so more capacity is needed.",
		units.Plural(count, c.worker()), c.percent(o.Even))
}

// bandNote explains the ranges of some options. It is empty if they have none.
func bandNote(options []Option) string {
	const hiddenByLine = 0.03 // A narrower band cannot be seen.
	if !slices.ContainsFunc(options, func(o Option) bool { return o.Range[1]-o.Range[0] > hiddenByLine*o.Utilisation }) {
		return ""
	}
	return "Shaded: the likely range (10th to 90th percentile), which depends on where your real keys hash."
}

// addNotes puts notes before those that every chart has.
func addNotes(chart *document.Chart, notes ...string) {
	chart.Notes = distinct(slices.Concat(notes, chart.Notes))
}

// keyName names a key or a tenant in a label, which has less room than a sentence.
func keyName(k bench.KeyPeak) string {
	if rank := k.Key.Rank(); rank > 0 {
		return wording.ByRank(rank, k.Key.Kind())
	}
	return wording.Subject(k.Key)
}

// distinctBy returns the first item for each key.
func distinctBy[T any, K comparable](items []T, key func(T) K) (firsts []T) {
	for _, group := range groupsBy(items, key) {
		firsts = append(firsts, group[0])
	}
	return firsts
}

// groupsBy keeps groups and items in their order of first appearance.
func groupsBy[T any, K comparable](items []T, key func(T) K) (groups [][]T) {
	index := map[K]int{}
	for _, item := range items {
		i, seen := index[key(item)]
		if !seen {
			i = len(groups)
			index[key(item)] = i
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], item)
	}
	return groups
}

func byUtilisation(a, b Option) int { return cmp.Compare(a.Utilisation, b.Utilisation) }

// maxTitle is the number of characters that fit one line of a slide.
const maxTitle = 92

// firstThatFits returns the first of some titles that fits one line, or else the last.
func firstThatFits(titles ...string) string {
	for _, title := range titles {
		if len([]rune(title)) <= maxTitle {
			return title
		}
	}
	return titles[len(titles)-1]
}
