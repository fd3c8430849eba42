package simulatecmd

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/comparison"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/study"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
)

// outcomeCharts selects the rows of an outcome for each chart that needs no further simulation. Package reports makes the charts.
type outcomeCharts struct {
	comparison.View
	outcome *study.Table
}

func chartsOf(o *study.Table) outcomeCharts {
	return outcomeCharts{comparison.NewView(new(document.Document), o), o}
}

// all returns the charts of the command simulate. The first answers what the command line asks.
func (v outcomeCharts) all() (charts []*document.Chart) {
	charts = append(charts, v.chart(reports.Migration), v.sweep(), v.chart(reports.Partitions))
	if v.outcome.ComparesKeys() || len(v.Setups()[0]) > reports.MaxPanels && !v.outcome.Standard {
		charts = append(charts, v.chart(reports.Strategies), v.chart(reports.Load))
	} else {
		charts = append(charts, v.chart(reports.Load), v.chart(reports.Strategies))
	}
	charts = append(charts, v.chart(reports.Keys), v.chart(reports.Tenants), v.chart(reports.Lag))
	return slices.DeleteFunc(charts, func(c *document.Chart) bool { return c == nil })
}

// chart returns nil if the chart does not apply to the rows.
func (v outcomeCharts) chart(name reports.ChartName) *document.Chart {
	rows, first := v.Comparison.Results, v.Setups()[0]
	switch name {
	case reports.Load, reports.Lag:
		rows = v.featured(first)
		if name == reports.Load && v.OnlyMigrations() { // The loads differ only by the backlog of a pause.
			rows = rows[:1]
		}
	case reports.Partitions:
		rows = v.featured(slices.DeleteFunc(slices.Clone(rows), func(r *reports.Row) bool { return !slices.Equal(r.Situation, first[0].Situation) }))
	case reports.Keys:
		rows = rows[:1]
	case reports.Tenants:
		rows = first
	}
	repeats := name == reports.Strategies && (len(rows) == 1 || v.OnlyMigrations())
	if repeats || name == reports.Keys && v.outcome.ComparesKeys() {
		return nil
	}
	c := v.Only(rows)
	chart, err := c.Chart(name, v.ChartsFor(c))
	if _, missing := errors.AsType[*reports.NotApplicable](err); missing {
		return nil
	}
	return chart
}

// featured returns the rows for a chart that has room for only a few strategies. Of the usual strategies, those are key
// hashing, one form of salting and one of isolation. A selection by the user stays as it is.
func (v outcomeCharts) featured(rows []*reports.Row) []*reports.Row {
	if !v.outcome.Standard {
		return rows
	}
	salting := slices.IndexFunc(rows, func(r *reports.Row) bool { return isA[*strategy.Salted](r.Strategy) })
	isolation := slices.IndexFunc(rows, func(r *reports.Row) bool { return isA[*strategy.Isolated](r.Strategy) })
	if salting < 0 && isolation < 0 {
		return rows
	}
	return slices.DeleteFunc(slices.Clone(rows), func(r *reports.Row) bool {
		return !r.Hashes() && !(salting >= 0 && sameForm(r, rows[salting])) && !(isolation >= 0 && sameForm(r, rows[isolation]))
	})
}

func isA[T strategy.Strategy](s strategy.Strategy) bool {
	_, is := s.(T)
	return is
}

// sameForm reports whether two rows have the same form of salting or of isolation, whatever their sizes are.
func sameForm(a, b *reports.Row) bool {
	switch s := a.Strategy.(type) {
	case *strategy.Salted:
		other, salts := b.Strategy.(*strategy.Salted)
		return salts && s.Chosen == other.Chosen
	case *strategy.Isolated:
		other, isolates := b.Strategy.(*strategy.Isolated)
		return isolates && s.Topic == other.Topic
	}
	return false
}

// sweptPath returns the setting with the most values, because its chart needs the fewest lines. It is empty unless the
// values of some setting are quantities.
func (v outcomeCharts) sweptPath() (path string) {
	var settings []scenario.Setting
	for _, r := range v.Results {
		settings = append(settings, r.Sweep...)
	}
	most := 1
	for _, same := range layout.GroupBy(settings, func(s scenario.Setting) string { return s.Path }) {
		values := len(layout.GroupBy(same, func(s scenario.Setting) string { return s.Value }))
		isWord := func(s scenario.Setting) bool { x, _ := sweepValue(s.Value); return math.IsNaN(x) }
		if values > most && !slices.ContainsFunc(same, isWord) && same[0].Path != "topic.partitions" {
			most, path = values, same[0].Path
		}
	}
	return path
}

// sweepName returns the name of the chart of --sweep, or "" if there is none.
func (v outcomeCharts) sweepName() reports.ChartName { return chartOfSweep(v.sweptPath()) }

// chartOfSweep returns the chart that shows a swept path, or "" for the empty path.
func chartOfSweep(path string) reports.ChartName {
	switch scenario.Heading(path) {
	case "":
		return ""
	case "salts":
		return reports.Salts
	case scenario.Heading("top-key"), scenario.Heading("top-tenant"):
		return reports.Skew
	}
	return reports.Sweep
}

// sweptNoun says whose share the chart "skew" of a sweep varies.
func (v outcomeCharts) sweptNoun() string {
	if scenario.Heading(v.sweptPath()) == scenario.Heading("top-tenant") {
		return "tenant"
	}
	return "key"
}

// sweep returns the chart of --sweep, or nil without one. The marks are values of the swept setting, and are left
// out if the sweep does not reach them.
func (v outcomeCharts) sweep(marks ...document.Mark) *document.Chart {
	path := v.sweptPath()
	if path == "" {
		return nil
	}
	featured := v.featured(v.Comparison.Results)
	rows := slices.DeleteFunc(slices.Clone(v.Results), func(r *scenario.Row) bool { return !slices.Contains(featured, &r.Row) })
	if !slices.ContainsFunc(rows, func(r *scenario.Row) bool { return settingOf(r, path) != "" }) {
		rows = v.Results // The parameter belongs to another of the usual strategies.
	}
	points, unit := v.sweepPoints(rows, path)
	low, high := slices.MinFunc(points, byX).X, slices.MaxFunc(points, byX).X
	marks = slices.DeleteFunc(marks, func(m document.Mark) bool { return m.X < low || m.X > high })
	charts := v.ChartsFor(&v.Comparison)
	switch v.sweepName() {
	case reports.Salts:
		return charts.Salts(marks, points...)
	case reports.Skew:
		return charts.Skew(v.sweptNoun(), marks, points...)
	}
	axis := document.Axis{Label: axisLabel(path), Unit: unit}
	isRate := strings.HasSuffix(path, "rate") // The value cannot tell, because 2MB is both a rate and a size.
	if isRate && unit == units.KindBytes {
		axis.Label += " per second" // The ticks have only "MB".
	}
	chart := charts.Sweep(axis, marks, points...)
	if charts.PeakRate.PerSecond == 0 && path != "rate" { // The subtitle has no rate, because the setting changes it.
		byRate := func(a, b *scenario.Row) int { return cmp.Compare(a.PeakRate.PerSecond, b.PeakRate.PerSecond) }
		lowest, highest := slices.MinFunc(rows, byRate).PeakRate, slices.MaxFunc(rows, byRate).PeakRate
		chart.Notes = append(chart.Notes, fmt.Sprintf("The peak of the topic ranges from %s to %s.", lowest.InWords(), highest.InWords()))
	}
	return chart
}

func byX(a, b reports.Point) int { return cmp.Compare(a.X, b.X) }

// settingOf returns the value of a swept path in a row, or "".
func settingOf(r *scenario.Row, path string) string {
	if i := slices.IndexFunc(r.Sweep, func(s scenario.Setting) bool { return s.Path == path }); i >= 0 {
		return r.Sweep[i].Value
	}
	return ""
}

// sweepPoints returns a point for each row that has the swept path. Any other row is the same for all values, and so
// becomes a level line, after the others.
func (v outcomeCharts) sweepPoints(rows []*scenario.Row, path string) (points []reports.Point, unit units.Kind) {
	var level []reports.Option
	for _, r := range rows {
		option := v.Options(&r.Row)[0]
		option.Line = v.lineName(r, rows, path)
		if others := otherSettings(r, path); others != nil { // A title is about one line, and must not seem to hold for all.
			option.Noun += " at " + strings.Join(others, " and ")
		}
		if settingOf(r, path) == "" {
			level = append(level, option)
			continue
		}
		point := reports.Point{Option: option}
		point.X, unit = sweepValue(settingOf(r, path))
		points = append(points, point)
	}
	low, high := slices.MinFunc(points, byX).X, slices.MaxFunc(points, byX).X
	for _, option := range level {
		points = append(points, reports.Point{X: low, Option: option}, reports.Point{X: high, Option: option})
	}
	return points, unit
}

// lineName names the line of one of some rows: by its strategy, and by its swept values apart from that of the path.
func (v outcomeCharts) lineName(row *scenario.Row, rows []*scenario.Row, path string) string {
	name := v.Options(&row.Row)[0].Line
	for _, r := range rows {
		if r.Curve == row.Curve && v.Options(&r.Row)[0].Line != name { // The name has the swept value.
			name, _, _ = strings.Cut(name, ",")
			if !isA[*strategy.Salted](row.Result.Strategy) {
				name = strategy.Name(row.Result.Strategy)
			}
			break
		}
	}
	name = strings.Join(append(otherSettings(row, path), name), ", ") // A label that is too long keeps its start.
	if v.SeveralCounts() {
		name += ", " + units.Plural(row.Partitions, "partition")
	}
	return name
}

// otherSettings words the swept values of a row, apart from that of the path and the partition count.
func otherSettings(row *scenario.Row, path string) (settings []string) {
	for _, s := range row.Sweep {
		if s.Path != path && s.Path != "topic.partitions" {
			settings = append(settings, fmt.Sprintf("%s %s", axisLabel(s.Path), s.Value))
		}
	}
	return settings
}

var (
	listIndex = regexp.MustCompile(`\[\d+\]`)
	wordStart = regexp.MustCompile(`([a-z])([A-Z])`)
)

// axisLabel turns a swept path into words, such as "null share" for workload.nullShare. A Kafka property keeps its name.
func axisLabel(path string) string {
	heading := scenario.Heading(path)
	switch {
	case strings.HasPrefix(path, "kafka."), strings.HasPrefix(heading, "Zipf"):
		return heading
	case path == "growth":
		return "growth per year"
	case strings.HasSuffix(path, ".distribution"):
		return "Zipf exponent"
	}
	heading = strings.TrimPrefix(listIndex.ReplaceAllString(heading, ""), "workload.")
	return strings.ToLower(strings.ReplaceAll(wordStart.ReplaceAllString(heading, "$1 $2"), ".", " "))
}

// sweepValue converts a swept value to its base unit, so that 90s sorts before 2m. It returns NaN
// for a value that is not a quantity.
func sweepValue(s string) (float64, units.Kind) {
	s = strings.TrimSuffix(s, "/y") // a yearly growth
	if x, err := units.ParseShare(s); err == nil && strings.HasSuffix(s, "%") {
		return x, units.KindShare
	}
	if x, err := units.ParseFactor(strings.TrimPrefix(s, "zipf:")); err == nil {
		return x, units.KindNumber
	}
	if d, err := units.ParseDuration(s); err == nil {
		return d.Seconds(), units.KindSeconds
	}
	if r, err := units.ParseRate(s); err == nil && r.Bytes {
		return r.PerSecond, units.KindBytes
	} else if err == nil {
		return r.PerSecond, units.KindRate
	}
	if n, err := units.ParseQuantity(s); err == nil {
		return n, units.KindCount
	}
	if size, err := units.ParseSize(s); err == nil {
		return float64(size), units.KindBytes
	}
	return math.NaN(), units.KindNumber
}
