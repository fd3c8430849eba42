package figures

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/reports"
)

// Limits of what one figure shows.
const (
	loadFigures = 12 // results whose loads are drawn
	trendLimit  = 12 // lines
)

// Outcome returns the figures of what a scenario gave: of a sweep over numbers
// reordered share and imbalance against each swept parameter, else what strategies trade
// against each other, lag over time, and the load per partition of each of the first
// dozen results, with what becomes of tenants.
func Outcome(o *bench.Outcome) []Named {
	if list := sweeps(o); len(list) > 0 {
		return list
	}
	list := tradeoffs(o)
	if lag, ok := Lag(o); ok {
		list = append(list, Named{"lag", o.Info().Name, "", captioned(o.Info().Name, "lag of the worst partition over time"), lag})
	}
	for i, r := range o.Results[:min(len(o.Results), loadFigures)] {
		if len(r.Load) == 0 {
			continue
		}
		caption := fmt.Sprintf("records per partition, %s over %s, with the even share as a dashed line", r.Label, reports.PartitionsText(r))
		list = append(list, Named{
			"load", o.Info().Name, fmt.Sprintf("%d-%s-%d", i+1, fileName(r.Strategy), r.Partitions),
			captioned(o.Info().Name, caption), ResultLoad(o, r),
		})
		list = append(list, tenants(o, i)...)
	}
	return list
}

// tradeoffs returns for each partition count with several results what they lose: the
// most even last.
func tradeoffs(o *bench.Outcome) (list []Named) {
	counts := map[int][]*bench.Result{}
	for _, r := range o.Results {
		if r.Imbalance != nil && r.FanOutMean >= 1 && len(counts[r.Partitions]) < MaxDots {
			counts[r.Partitions] = append(counts[r.Partitions], r)
		}
	}
	for _, n := range slices.Sorted(maps.Keys(counts)) {
		if len(counts[n]) < 2 {
			continue
		}
		f := Tradeoff{
			Title: fmt.Sprintf("what strategies lose over %s partitions", reports.Count(int64(n))), Subtitle: subtitleOf(o),
			Losses: []Loss{{"imbalance", 1, reports.Ratio}, {"records overtaken", 0, reports.Percent}, {"state per " + o.Info().Entity(), 1, reports.Ratio}},
		}
		for _, r := range counts[n] {
			f.Rows = append(f.Rows, TradeoffRow{r.Label, []float64{*r.Imbalance, r.ReorderedShare, r.FanOutMean}, r.ParetoOptimal})
		}
		if !slices.ContainsFunc(counts[n], func(r *bench.Result) bool { return r.LatencyP99Seconds == nil }) {
			f.Losses = append(f.Losses, Loss{"p99 latency", 0, reports.Latency})
			for i, r := range counts[n] {
				f.Rows[i].Values = append(f.Rows[i].Values, *r.LatencyP99Seconds)
			}
		}
		slices.SortStableFunc(f.Rows, func(a, b TradeoffRow) int { return cmp.Compare(b.Values[0], a.Values[0]) })
		name := ""
		if len(counts) > 1 {
			name = fmt.Sprint(n)
		}
		list = append(list, Named{"tradeoff", o.Info().Name, name, captioned(o.Info().Name, f.Title+": imbalance, order, state and latency"), f})
	}
	return list
}

// subtitleOf names the scenario.
func subtitleOf(o *bench.Outcome) string {
	h := o.Info()
	text := h.Name
	if h.Question != "" {
		text += ": " + h.Question
	}
	return text
}

// ResultLoad returns the load per partition of a result.
func ResultLoad(o *bench.Outcome, r *bench.Result) LoadBars {
	f := LoadBars{
		Title: fmt.Sprintf("%s over %s partitions", r.Label, reports.PartitionsText(r)), Subtitle: subtitleOf(o),
		Load: make([]float64, len(r.Load)), TopPartition: -1, XLabel: "partition",
	}
	if r.Runs > 1 {
		f.Title += ", the first run"
	}
	sum := 0.0
	var even []float64
	for i, l := range r.Load {
		f.Load[i] = float64(l.Records)
		sum += f.Load[i]
		even = append(even, l.Even)
		if l.Topic != "" {
			f.XLabel = "partition, those of topic " + l.Topic + " last"
		}
	}
	f.Fair = sum / float64(len(r.Load))
	if least, greatest := slices.Min(append(even, f.Fair)), slices.Max(append(even, f.Fair)); least > 0 && greatest-least > 1e-9*greatest {
		f.Fairs = even // some came later
	}
	return f
}

// Lag returns the figure of lag over time, a line for each result; false if nothing
// was sampled.
func Lag(o *bench.Outcome) (f Trend, ok bool) {
	end := 0.0
	for _, r := range o.Results[:min(len(o.Results), trendLimit)] {
		if n := len(r.Series); n > 0 {
			end = max(end, r.Series[n-1].Seconds)
		}
	}
	unit, seconds := axisUnit(end)
	f = Trend{Title: "lag of the worst partition", Subtitle: subtitleOf(o), XLabel: unit + " since the start", YLabel: "records"}
	for _, r := range o.Results[:min(len(o.Results), trendLimit)] {
		line := TrendLine{Name: nameOf(o, r), Points: []XY{{0, 0}}}
		for _, p := range r.Series {
			line.Points = append(line.Points, XY{p.Seconds / seconds, float64(p.LagMax)})
		}
		line.Points = ascending(line.Points)
		if len(line.Points) > 1 {
			f.Lines = append(f.Lines, line)
		}
	}
	byEnd(f.Lines)
	return f, len(f.Lines) > 0
}

// axisUnit returns the unit of an axis that ends after so many seconds, and how many
// of them it has.
func axisUnit(end float64) (unit string, seconds float64) {
	switch {
	case end <= 5*60:
		return "seconds", 1
	case end <= 5*3600:
		return "minutes", 60
	case end <= 5*86400:
		return "hours", 3600
	}
	return "days", 86400
}

// byEnd brings lines into the order in which they stand at the right: first those
// that are above the axis longest, of these the highest.
func byEnd(lines []TrendLine) {
	_, peak := Trend{Lines: lines}.span()
	end := func(l TrendLine) XY {
		for _, p := range slices.Backward(l.Points) {
			if p.Y > peak/100 {
				return p
			}
		}
		return XY{}
	}
	slices.SortStableFunc(lines, func(a, b TrendLine) int {
		one, other := end(a), end(b)
		return cmp.Or(cmp.Compare(other.X, one.X), cmp.Compare(other.Y, one.Y))
	})
}

// nameOf returns the label of a result, with its count if there are several.
func nameOf(o *bench.Outcome, r *bench.Result) string {
	if slices.ContainsFunc(o.Results, func(other *bench.Result) bool { return other.Partitions != r.Partitions }) {
		return fmt.Sprintf("%s over %d", r.Label, r.Partitions)
	}
	return r.Label
}

// sweeps returns the figures of each swept parameter whose values are numbers.
func sweeps(o *bench.Outcome) (list []Named) {
	var paths []string
	for _, r := range o.Results {
		for _, s := range r.Sweep {
			if !slices.Contains(paths, s.Path) {
				paths = append(paths, s.Path)
			}
		}
	}
	for _, path := range paths {
		short, axis := path[strings.LastIndexByte(path, '.')+1:], path
		if of, isLaw := strings.CutSuffix(path, ".distribution"); isLaw && zipf(o, path) {
			short, axis = "skew", "skew: Zipf exponent of "+strings.TrimPrefix(of, "workload.")
		}
		for _, what := range []struct {
			name, title string
			of          func(*bench.Result) *float64
		}{
			{"reordered", "records overtaken, %", func(r *bench.Result) *float64 { x := 100 * r.ReorderedShare; return &x }},
			{"imbalance", "imbalance: heaviest / even share", func(r *bench.Result) *float64 { return r.Imbalance }},
		} {
			f := Trend{Title: what.name + " against " + short, Subtitle: subtitleOf(o), XLabel: axis, YLabel: what.title, Marks: true}
			if short == "skew" && what.name == "imbalance" {
				f.Floors = swept(o, path, func(r *bench.Result) *float64 { return r.ImbalanceFloor })
			}
			if f.Lines = swept(o, path, what.of); len(f.Lines) > 0 {
				list = append(list, Named{"sweep", o.Info().Name, fileName(short) + "-" + what.name, captioned(o.Info().Name, f.Title), f})
			}
		}
	}
	return list
}

// swept returns a line for each strategy that has two numeric values of a
// parameter or more, the other parameters being equal.
func swept(o *bench.Outcome, path string, of func(*bench.Result) *float64) []TrendLine {
	var lines []TrendLine
	for _, r := range o.Results {
		name, x, ok := withoutSetting(o, r, path)
		y := of(r)
		if !ok || y == nil {
			continue
		}
		at := slices.IndexFunc(lines, func(l TrendLine) bool { return l.Name == name })
		if at < 0 {
			at = len(lines)
			lines = append(lines, TrendLine{Name: name})
		}
		lines[at].Points = append(lines[at].Points, XY{x, *y})
	}
	for i := range lines {
		lines[i].Points = ascending(lines[i].Points)
	}
	lines = slices.DeleteFunc(lines, func(l TrendLine) bool { return len(l.Points) < 2 })
	lines = lines[:min(len(lines), trendLimit)]
	byEnd(lines)
	return lines
}

// ascending returns points in the order of their X, of equal ones the first, without
// those that no axis holds: a saved result may have been edited by hand.
func ascending(points []XY) []XY {
	points = slices.DeleteFunc(points, func(p XY) bool { return !(p.X >= 0 && p.X <= largestTrend && p.Y >= 0 && p.Y <= largestTrend) })
	slices.SortStableFunc(points, func(a, b XY) int { return cmp.Compare(a.X, b.X) })
	return slices.CompactFunc(points, func(a, b XY) bool { return a.X == b.X })
}

// zipf reports whether all values of a parameter are Zipf laws.
func zipf(o *bench.Outcome, path string) bool {
	for _, r := range o.Results {
		for _, s := range r.Sweep {
			if s.Path == path && !strings.HasPrefix(s.Value, "zipf:") {
				return false
			}
		}
	}
	return true
}

var numberIn = regexp.MustCompile(`[0-9]+(\.[0-9]+)?`)

// withoutSetting returns the label of a result without a parameter, and its value.
func withoutSetting(o *bench.Outcome, r *bench.Result, path string) (name string, x float64, ok bool) {
	name = r.Strategy
	for _, s := range r.Sweep {
		if s.Path == path {
			x, _ = strconv.ParseFloat(numberIn.FindString(s.Value), 64)
			ok = numberIn.MatchString(s.Value)
			continue
		}
		name += " " + s.Path[strings.LastIndexByte(s.Path, '.')+1:] + "=" + s.Value
	}
	if slices.ContainsFunc(o.Results, func(other *bench.Result) bool { return other.Partitions != r.Partitions }) {
		name += fmt.Sprintf(" over %d", r.Partitions)
	}
	return name, x, ok
}
