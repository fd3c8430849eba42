package reports

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/figures"
)

// PrintTable writes a comparison of the results of [bench.Run] to w, as plain text. It writes a summary of a few sentences, a
// table with a row for each result, notes, any warnings, and a legend for the columns. The first result is the baseline; see
// [Compare].
//
// It returns an error only if writing to w fails.
func PrintTable(w io.Writer, results ...*bench.Result) error {
	return document.Encode(w, document.Text, Compare(results...))
}

// SaveChart draws a chart of the results of [bench.Run], and writes it to the file at path, replacing any file of that name:
//
//	err := reports.SaveChart("load.png", reports.Load, results...)
//
// The extension of the path selects the format, and must be .png, .svg or .pdf. The directory must exist.
//
// The charts [Load] and [Strategies] can be drawn from any results. Load shows at most [MaxPanels] of them. [Comparison.Chart]
// says what the other charts need.
//
// The error is a [*NotApplicable] if there are no results, or if they lack what the chart needs. SaveChart also fails for an
// unknown chart name or extension, and if the file cannot be written. It does not touch the file unless the chart could be
// drawn.
func SaveChart(path string, name ChartName, results ...*bench.Result) error {
	if len(results) == 0 {
		return &NotApplicable{name, "at least one result"}
	}
	c := NewComparison(results...)
	chart, err := c.Chart(name, ChartsOf(c))
	if err != nil {
		return err
	}
	format := document.Format(strings.ToLower(strings.TrimPrefix(filepath.Ext(path), ".")))
	image, err := figures.Render(chart, format)
	if err != nil {
		return fmt.Errorf("save %s: %w", path, err)
	}
	return os.WriteFile(path, image, 0o644)
}

// NotApplicable is the error for a chart that cannot be drawn from the given results or advice, such as [Tenants] for traffic
// without tenants. A program that tries all of [ChartNames] can detect it with [errors.As], and skip that chart.
type NotApplicable struct {
	// Chart is the chart that was asked for.
	Chart ChartName

	// Needs says what is missing, as in "results for several partition counts".
	Needs string
}

// Error returns a sentence such as "the chart partitions needs results for several partition counts".
func (e *NotApplicable) Error() string { return fmt.Sprintf("the chart %s needs %s", e.Chart, e.Needs) }

// Chart returns the chart with the given name for the rows of c. The argument charts supplies the facts for the subtitle, and
// is usually ChartsOf(c). Pass the result to [figures.Render] to get an image.
//
//   - [Load], [Keys], [Tenants] and [Lag] show the first of [Comparison.Setups]: the rows that have the same partition count
//     and swept values as the first row. Keys needs records that are partitioned by key, Tenants needs traffic with several
//     tenants, and Lag needs a row in which a backlog builds up.
//   - [Strategies] and [Migration] show all rows. Migration needs a simulation that adds partitions while it runs.
//   - [Partitions] needs rows with several partition counts, and [Skew] rows that differ in the share of their largest key. To
//     get those, call [bench.Run] once for each value, and put all results into one comparison.
//   - [Salts] needs rows with several numbers of salts; see [Comparison.SaltPoints].
//   - [Limits], [Growth], [Timeline], [Churn] and [Sweep] cannot be drawn from results alone. Call the method of [Charts] with
//     that name.
//
// The error is a [*NotApplicable] if the rows lack what the chart needs. An unknown name gives a plain error.
func (c *Comparison) Chart(name ChartName, charts *Charts) (*document.Chart, error) {
	first := c.Setups()[0]
	var chart *document.Chart
	var needs string
	switch name {
	case Load:
		chart = charts.Load(c.Options(first...)...)
	case Strategies:
		chart = charts.Strategies(c.Options(c.Results...)...)
	case Keys:
		chart, needs = charts.Keys(smallestGroup(first).Threads), "records that the client places by their key"
	case Tenants:
		chart, needs = c.protections(charts, first), "traffic with several tenants"
	case Lag:
		chart, needs = charts.Lag(c.Options(first...)...), "a backlog, and these consumers keep up"
	case Migration:
		if needs = "a simulation that adds partitions"; c.Grows() {
			chart = c.migration(charts)
		}
	case Partitions:
		if needs = "results for several partition counts"; c.SeveralCounts() {
			chart = charts.Partitions([]document.Mark{charts.TodayMark(c.PartitionsToday)}, c.lineOptions()...)
		}
	case Salts:
		if points := c.SaltPoints(); len(points) > 1 {
			chart = charts.Salts(nil, points...)
		}
		needs = "results for several numbers of salts"
	case Skew:
		if points := c.skewPoints(); len(distinctBy(points, func(p Point) float64 { return p.X })) > 1 {
			chart = charts.Skew("key", nil, points...)
		}
		needs = "results for several shares of the largest key"
	case Limits, Growth, Timeline, Churn, Sweep:
		needs = "more than results; see the method of reports.Charts with that name"
	default:
		return nil, errors.New("there is no chart " + string(name) + "; see reports.ChartNames")
	}
	if chart == nil {
		return nil, &NotApplicable{name, needs}
	}
	return chart, nil
}

// lineOptions returns the option of each row by itself, so that its noun is the same on every count.
func (c *Comparison) lineOptions() (options []Option) {
	for _, r := range c.Results {
		options = append(options, c.Options(r)...)
	}
	return options
}

// protections returns the chart "tenants" for the rows of one setup, or nil without tenants.
func (c *Comparison) protections(charts *Charts, rows []*Row) *document.Chart {
	if !c.WithTenants() {
		return nil
	}
	noisy, premise := charts.NoisyPremise(rows[0])
	return charts.Protections(noisy, premise, c.Options(rows...)...)
}

// SaltPoints returns the points for [Charts.Salts]. There is one for each row in the first of [Comparison.Setups] whose
// strategy is a [strategy.Salted] with a number of Salts. If that setup also has key hashing, each line gets a further point at
// X = 1, because a single salt splits no key. The result is nil if there is no such salted row.
func (c *Comparison) SaltPoints() (points []Point) {
	rows := c.Setups()[0]
	for _, r := range rows {
		s, salts := r.Strategy.(*strategy.Salted)
		if !salts || s.Salts == 0 {
			continue
		}
		p := Point{X: float64(s.Salts), Option: c.Options(r)[0]}
		p.Noun = "salting"
		if !s.Chosen {
			p.Line = "salting"
		}
		points = append(points, p)
	}
	hashing := slices.IndexFunc(rows, (*Row).Hashes)
	if hashing < 0 || len(points) == 0 {
		return points
	}
	for _, p := range distinctBy(points, Point.line) {
		unsalted := Point{X: 1, Option: c.Options(rows[hashing])[0]}
		unsalted.Noun, unsalted.Line, unsalted.Colour = p.Noun, p.Line, p.Colour
		points = append(points, unsalted)
	}
	return points
}

// skewPoints returns the rows on the first count by the share of their largest key.
func (c *Comparison) skewPoints() (points []Point) {
	for _, r := range c.Results {
		if r.LargestKey != nil && r.Partitions == c.Results[0].Partitions {
			points = append(points, Point{X: r.LargestKey.Share, Option: c.Options(r)[0]})
		}
	}
	return points
}
