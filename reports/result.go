package reports

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/scenario"
)

// sentences is up to how many rows each has its costs in words.
const sentences = 12

// Outcomes writes what a scenario gave: a row for each strategy and partition count
// and, for people, what that means in words. JSON is the outcome itself.
func Outcomes(w io.Writer, f Format, o *bench.Outcome) error {
	switch f {
	case JSON:
		return WriteJSON(w, o)
	case Bench:
		var b benchFile
		b.outcome(o)
		return b.write(w)
	case CSV:
		return outcomeCSV(o).Write(w, f)
	}
	tables := []*Table{outcomeTable(o)}
	if t := sufferTable(o); t != nil {
		tables = append(tables, t)
	}
	if changes := changesTable(o); changes != nil {
		tables = append(tables, changes)
	}
	return writeTables(w, f, tables)
}

// outcomeTitle names the scenario and its traffic.
func outcomeTitle(o *bench.Outcome) string {
	h := o.Info()
	title := or(h.Name, "simulation")
	if len(o.Results) > 0 {
		title += fmt.Sprintf(": %s from %s", Plural(o.Results[0].Records, "record"), Plural(int64(o.Results[0].Keys), h.Entity()))
	}
	if h.Topic.Client != "" {
		title += ", client " + h.Topic.Client
	}
	return title
}

func outcomeTable(o *bench.Outcome) *Table {
	entity := o.Info().Entity()
	t := &Table{
		Title: outcomeTitle(o),
		Columns: []Column{
			{Name: "strategy"}, {Name: "partitions", Right: true}, {Name: "imbalance", Right: true}, {Name: "floor", Right: true}, {Name: "of bytes", Right: true}, {Name: "busiest", Right: true},
			{Name: "lag", Right: true}, {Name: "latency p50", Right: true}, {Name: "p99", Right: true},
			{Name: "reordered", Right: true}, {Name: "fan-out", Right: true}, {Name: "state", Right: true}, {Name: "unsplit " + entity + "s", Right: true}, {Name: "Pareto"},
			{Name: "fairness", Right: true}, {Name: "victims", Right: true},
		},
	}
	for _, r := range o.Results {
		t.Rows = append(t.Rows, []string{
			r.Label, PartitionsText(r), interval(r, "imbalance", Ratio), Ratio(value(r.ImbalanceFloor)), interval(r, "bytesImbalance", Ratio), loadCell(r.UtilisationMax), Count(r.LagMax),
			Latency(value(r.LatencyP50Seconds)), interval(r, "latencyP99Seconds", Latency),
			interval(r, "reorderedShare", Percent), Count(int64(r.FanOutMax)), stateCell(r), Percent(r.OrderedKeyShare), paretoCell(r),
			interval(r, "fairness", fairness), interval(r, "victims", victims),
		})
	}
	if !hasTenants(o) {
		dropColumn(t, "fairness")
		dropColumn(t, "victims")
	}
	if !sizesVary(o) {
		dropColumn(t, "of bytes")
	}
	if !skewSwept(o) {
		dropColumn(t, "floor")
	}
	if !paretoTells(o) {
		dropColumn(t, "Pareto")
	}
	if q := o.Info().Question; q != "" {
		t.Notes = append(t.Notes, "asked: "+q)
	}
	if len(o.Results) <= sentences {
		for _, r := range o.Results {
			t.Notes = append(t.Notes, CostInWords(o, r))
		}
	}
	for _, b := range o.Violations {
		t.Notes = append(t.Notes, "broken: "+b.Assertion+": "+b.String())
	}
	t.Notes = append(t.Notes, outcomeNote(o, entity))
	t.Notes = append(t.Notes, OutcomeWarnings(o)...)
	return t
}

// stateCell returns how often the state of a key is held.
func stateCell(r *bench.Result) string {
	if r.FanOutMean < 1 {
		return "n/a" // saved before that was known
	}
	return Ratio(r.FanOutMean)
}

// paretoCell marks a row that no other beats.
func paretoCell(r *bench.Result) string {
	if r.ParetoOptimal {
		return "optimal"
	}
	return ""
}

// paretoTells reports whether some rows are Pareto-optimal and others are not.
func paretoTells(o *bench.Outcome) bool {
	optimal := func(r *bench.Result) bool { return r.ParetoOptimal }
	return slices.ContainsFunc(o.Results, optimal) && slices.ContainsFunc(o.Results, func(r *bench.Result) bool { return !r.ParetoOptimal })
}

// skewSwept reports whether a sweep sets how keys are distributed.
func skewSwept(o *bench.Outcome) bool {
	return slices.ContainsFunc(o.Results, func(r *bench.Result) bool {
		return slices.ContainsFunc(r.Sweep, func(s scenario.Setting) bool { return strings.HasSuffix(s.Path, ".distribution") })
	})
}

// loadCell returns the load of a consumer; one that cannot do anything in the run has
// an absurd one.
func loadCell(load float64) string {
	if load > 1000 {
		return "> 100,000 %"
	}
	return Percent(load)
}

// interval returns a figure and, of several runs, the range of 95 % of them.
func interval(r *bench.Result, figure string, show func(float64) string) string {
	text := show(value(r.Value(figure)))
	if r.Runs > 1 {
		if i, ok := r.Intervals[figure]; ok {
			text += " [" + show(i[0]) + ", " + show(i[1]) + "]"
		}
	}
	return text
}

// sizesVary reports whether any partition has another part of the bytes than of the
// records.
func sizesVary(o *bench.Outcome) bool {
	for _, r := range o.Results {
		for _, l := range r.Load {
			a, b := float64(l.Bytes)*float64(r.Records), float64(l.Records)*float64(r.Bytes)
			if r.Runs <= 1 && r.Bytes > 0 && math.Abs(a-b) > 1e-9*(a+b) {
				return true
			}
		}
		if i, ok := r.Intervals["bytesImbalance"]; ok && i != r.Intervals["imbalance"] {
			return true
		}
	}
	return false
}

// PartitionsText returns the partition count, to what it grew, and how many a topic
// of its own has: 12→24 + 4.
func PartitionsText(r *bench.Result) string {
	topic, others := 0, 0
	for _, l := range r.Load {
		if l.Topic == "" {
			topic++
		} else {
			others++
		}
	}
	text := Count(int64(r.Partitions))
	if topic > r.Partitions {
		text += "→" + Count(int64(topic))
	}
	if others > 0 {
		text += " + " + Count(int64(others))
	}
	return text
}

// outcomeNote explains the columns.
func outcomeNote(o *bench.Outcome, entity string) string {
	note := "imbalance: heaviest partition / its even share, in records; busiest: peak utilisation of any consumer, in windows of 1 s or more; " +
		"lag: most records of the worst partition, and in words the time in which it has more than " + lagLimit(o) + "; reordered: records that a later one of their " + entity + " overtook (RFC 4737); " +
		"fan-out: partitions that one " + entity + " reaches; state: how many of them hold something of it on average; unsplit " + entity + "s: those on one partition"
	if skewSwept(o) {
		note += "; floor: imbalance that the heaviest key makes alone, evenly spread over the partitions that it reaches"
	}
	if paretoTells(o) {
		note += "; Pareto: a row is optimal if its consumers keep up and no other row improves imbalance, p99 latency, reordering or state without making another of them worse"
	}
	if hasTenants(o) {
		note += "; " + fairnessNote(o)
	}
	if runs := runsOf(o); runs > 1 {
		note += fmt.Sprintf("; medians of %d runs, the first with random seed %d, in brackets the range of 95 %% of them; they have the same names of keys, so that the luck of the client's hash is not varied", runs, o.RandomSeed)
	} else {
		note += fmt.Sprintf("; random seed %d", o.RandomSeed)
	}
	return note + ". Modelled: no broker was asked."
}

func runsOf(o *bench.Outcome) int {
	if len(o.Results) == 0 {
		return 0
	}
	return o.Results[0].Runs
}

// OutcomeWarnings returns the doubts of all results, each with the rows it is about.
func OutcomeWarnings(o *bench.Outcome) []string {
	var texts []string
	rows := map[string][]string{}
	for _, r := range o.Results {
		for _, w := range r.Warnings {
			texts = append(texts, w)
			rows[w] = append(rows[w], rowName(o, r))
		}
	}
	texts = unique(texts)
	for i, w := range texts {
		if len(rows[w]) == len(o.Results) && len(rows[w]) > 1 {
			texts[i] = "all: " + w
			continue
		}
		texts[i] = commas(rows[w]) + ": " + w
	}
	return texts
}

// rowName names a row in a sentence.
func rowName(o *bench.Outcome, r *bench.Result) string {
	if severalCounts(o) {
		return fmt.Sprintf("%s over %d", r.Label, r.Partitions)
	}
	return r.Label
}

// baseline returns the row that another is compared with: key-hash at the same
// count, with the same way to more partitions and the same settings of a sweep outside
// of strategies; nil if there is none or it is the row itself.
func baseline(o *bench.Outcome, r *bench.Result) *bench.Result {
	if r.Strategy == "key-hash" {
		return nil
	}
	for _, other := range o.Results {
		if other.Strategy == "key-hash" && other.Partitions == r.Partitions && other.Migration == r.Migration && sameOutside(other, r) {
			return other
		}
	}
	return nil
}

// sameOutside reports whether a sweep has set the same values outside of
// strategies.
func sameOutside(a, b *bench.Result) bool {
	of := func(r *bench.Result) string {
		var text string
		for _, s := range r.Sweep {
			if strings.ContainsAny(s.Path, ".[") {
				text += s.Path + "=" + s.Value + "\n"
			}
		}
		return text
	}
	return of(a) == of(b)
}

func ratio(part, whole int64) float64 {
	if whole == 0 {
		return math.NaN()
	}
	return float64(part) / float64(whole)
}

// Latency returns a time as latencies are read: "0.65 ms", "12 ms", "1.3 s",
// "2 min 13 s". NaN is "n/a".
func Latency(s float64) string {
	switch {
	case math.IsNaN(s):
		return "n/a"
	case s <= 0:
		return "0"
	case s < 1e-6:
		return "< 1 µs"
	case s < 0.9995e-3:
		return significant(s*1e6) + " µs"
	case s < 0.9995:
		return significant(s*1e3) + " ms"
	case s < 59.95:
		return significant(s) + " s"
	}
	return Seconds(s)
}

// significant returns a number from 1 to 999 with two digits at least.
func significant(x float64) string {
	if x < 9.95 {
		return fixed(x, 1)
	}
	return fixed(x, 0)
}

// outcomeCSV has one row a result, with every figure.
func outcomeCSV(o *bench.Outcome) *Table {
	t := &Table{Columns: []Column{{Name: "strategy"}, {Name: "label"}, {Name: "partitions"}, {Name: "runs"}, {Name: "basis"}}}
	names := metrics.Names()
	for _, name := range names {
		t.Columns = append(t.Columns, Column{Name: name})
	}
	for _, r := range o.Results {
		row := []string{r.Strategy, r.Label, fmt.Sprint(r.Partitions), fmt.Sprint(r.Runs), r.Basis}
		for _, name := range names {
			x := value(r.Value(name))
			if x == math.Trunc(x) && math.Abs(x) < 1<<53 {
				row = append(row, fmt.Sprintf("%.0f", x)) // a count stays one
				continue
			}
			row = append(row, bare(x))
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}

// outcome adds a line for each result.
func (b *benchFile) outcome(o *bench.Outcome) {
	h := o.Info()
	if h.Name != "" {
		b.comment("scenario: " + h.Name)
	}
	names := bench.NewBenchmarkNames(h.Name)
	for _, r := range o.Results {
		b.add(names.Of(r),
			benchUnit{"imbalance", "lower", r.Imbalance}, benchUnit{"bytes-imbalance", "lower", r.BytesImbalance}, benchUnit{"lag-max", "lower", count(r.LagMax)},
			benchUnit{"p50-sec", "lower", r.LatencyP50Seconds}, benchUnit{"p99-sec", "lower", r.LatencyP99Seconds},
			benchUnit{"reordered-share", "lower", &r.ReorderedShare}, benchUnit{"resequencer-records", "lower", count(r.ResequencerMax)},
			benchUnit{"fan-out", "lower", count(int64(r.FanOutMax))}, benchUnit{"ordered-key-share", "higher", &r.OrderedKeyShare},
		)
	}
}

// A NamedText is a name with what it is.
type NamedText struct{ Name, Text string }

// ScenarioList writes the embedded scenarios and the strategies.
func ScenarioList(w io.Writer, f Format, scenarios, strategies []NamedText) error {
	if f == JSON {
		type named struct {
			Name string `json:"name"`
			Text string `json:"text"`
		}
		out := struct {
			Scenarios  []named `json:"scenarios"`
			Strategies []named `json:"strategies"`
		}{}
		for _, n := range scenarios {
			out.Scenarios = append(out.Scenarios, named(n))
		}
		for _, n := range strategies {
			out.Strategies = append(out.Strategies, named(n))
		}
		return WriteJSON(w, out)
	}
	list := func(title, column string, items []NamedText) *Table {
		t := &Table{Title: title, Columns: []Column{{Name: column}, {Name: "about"}}}
		for _, n := range items {
			t.Rows = append(t.Rows, []string{n.Name, n.Text})
		}
		return t
	}
	if f == CSV {
		t := &Table{Columns: []Column{{Name: "kind"}, {Name: "name"}, {Name: "about"}}}
		for _, s := range scenarios {
			t.Rows = append(t.Rows, []string{"scenario", s.Name, s.Text})
		}
		for _, s := range strategies {
			t.Rows = append(t.Rows, []string{"strategy", s.Name, s.Text})
		}
		return t.Write(w, f)
	}
	return writeTables(w, f, []*Table{list("Scenarios", "scenario", scenarios), list("Strategies", "strategy", strategies)})
}
