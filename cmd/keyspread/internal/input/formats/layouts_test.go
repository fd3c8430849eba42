package formats

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/parquet-go/parquet-go"
	"github.com/xuri/excelize/v2"
	"gonum.org/v1/gonum/floats/scalar"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/tabular"
)

// A sent is the records of one key in one minute.
type sent struct {
	at      time.Time
	minute  int // since the start
	key     string
	records int
	total   int // running, with a restart of the counter
}

// burstOf returns so many minutes of steady keys, of which the first sends 30 times as much in one minute.
func burstOf(start time.Time, minutes, keys, hotMinute int) (all []sent) {
	for k := range keys {
		total := 1_000_000
		for m := range minutes {
			s := sent{at: start.Add(time.Duration(m) * time.Minute), minute: m, key: fmt.Sprint("shop", k), records: 60}
			if k == 0 && m == hotMinute {
				s.records *= 30
			}
			if k == 1 && m == minutes/2 {
				total = 0
			}
			total += s.records
			s.total = total
			all = append(all, s)
		}
	}
	return all
}

// A grid is a table with its header. Its cells are strings, integers and times.
type grid [][]any

func cellText(cell any) string {
	if at, ok := cell.(time.Time); ok {
		return at.Format(time.DateTime)
	}
	return fmt.Sprint(cell)
}

func (g grid) lines(before, between, after string) (lines []string) {
	for _, row := range g {
		var cells []string
		for _, cell := range row {
			cells = append(cells, cellText(cell))
		}
		lines = append(lines, before+strings.Join(cells, between)+after+"\n")
	}
	return lines
}

func (g grid) objects() (objects []string) {
	for _, row := range g[1:] {
		var members []string
		for i, cell := range row {
			if _, isNumber := cell.(int); !isNumber {
				cell = cellText(cell)
			}
			value, _ := json.Marshal(cell)
			members = append(members, fmt.Sprintf("%q:%s", g[0][i], value))
		}
		objects = append(objects, "{"+strings.Join(members, ",")+"}")
	}
	return objects
}

func (g grid) rule(before, between, after string) string {
	return before + strings.Join(slices.Repeat([]string{"-----"}, len(g[0])), between) + after + "\n"
}

func (g grid) workbook() string {
	f := excelize.NewFile()
	for i, row := range g {
		if err := f.SetSheetRow("Sheet1", fmt.Sprint("B", i+2), &row); err != nil {
			panic(err)
		}
	}
	var text bytes.Buffer
	if err := f.Write(&text); err != nil {
		panic(err)
	}
	return text.String()
}

func (g grid) parquet() string {
	group := parquet.Group{}
	for i, name := range g[0] {
		if group[cellText(name)] = parquet.String(); len(g) > 1 {
			if _, isNumber := g[1][i].(int); isNumber {
				group[cellText(name)] = parquet.Int(64)
			}
		}
	}
	var text bytes.Buffer
	w := parquet.NewWriter(&text, parquet.NewSchema("t", group))
	for _, row := range g[1:] {
		values := map[string]any{}
		for i, cell := range row {
			if values[cellText(g[0][i])] = cellText(cell); group[cellText(g[0][i])].Type().Kind() == parquet.Int64 {
				values[cellText(g[0][i])] = int64(cell.(int))
			}
		}
		if err := w.Write(values); err != nil {
			panic(err)
		}
	}
	if err := w.Close(); err != nil {
		panic(err)
	}
	return text.String()
}

// containers write a table in each format that has columns.
var containers = map[string]func(grid) string{
	"csv":        func(g grid) string { return strings.Join(g.lines("", ",", ""), "") },
	"tsv":        func(g grid) string { return strings.Join(g.lines("", "\t", ""), "") },
	"ndjson":     func(g grid) string { return strings.Join(g.objects(), "\n") },
	"JSON array": func(g grid) string { return "[" + strings.Join(g.objects(), ",") + "]" },
	"JSON by column": func(g grid) string {
		columns := make([]string, len(g[0]))
		for i, name := range g[0] {
			cells := grid{nil, nil}
			for position, row := range g[1:] {
				cells[0], cells[1] = append(cells[0], strconv.Itoa(position)), append(cells[1], row[i])
			}
			columns[i] = fmt.Sprintf("%q:%s", name, cells.objects()[0])
		}
		return "{" + strings.Join(columns, ",") + "}"
	},
	"psql": func(g grid) string {
		lines := g.lines(" ", " | ", "")
		return lines[0] + g.rule("", "+", "") + strings.Join(lines[1:], "") + fmt.Sprintf("(%d rows)\n\n", len(g)-1)
	},
	"MySQL": func(g grid) string {
		lines, rule := g.lines("| ", " | ", " |"), g.rule("+", "+", "+")
		return "mysql> select * from t;\n" + rule + lines[0] + rule + strings.Join(lines[1:], "") + rule + fmt.Sprintf("%d rows in set (0.01 sec)\n", len(g)-1)
	},
	"Markdown": func(g grid) string {
		lines := g.lines("| ", " | ", " |")
		return "# Traffic\n\n" + lines[0] + g.rule("|", "|", ":|") + strings.Join(lines[1:], "") + "\nFrom the warehouse.\n"
	},
	"xlsx":    grid.workbook,
	"Parquet": grid.parquet,
}

// A layout writes the records in some columns.
type layout struct {
	header string
	row    func(sent) []any // without the key
	asks   finding.Code     // the blocker that it may get instead of the result of the clean file
	answer string           // the --columns that settles that question
}

func at(format string) func(sent) []any {
	return func(s sent) []any {
		var cells []any
		for part := range strings.SplitSeq(format, ",") {
			text := s.at.Format(part)
			if n, err := strconv.Atoi(text); err == nil {
				cells = append(cells, n)
			} else {
				cells = append(cells, text)
			}
		}
		return append(cells, s.records)
	}
}

var layouts = []layout{
	{header: "time,count", row: func(s sent) []any { return []any{s.at, s.records} }},
	{header: "minute,count", row: at("15:04")},
	{header: "time,count", row: at("2006-01-02T15:04:05+00:00[Europe/London]")},
	{header: "time,count", row: at("3:04:05 PM")},
	{header: "Uhrzeit,Datum,count", row: at("15:04,02.01.2006")},
	{header: "ERDAT,ERZET,count", row: at("20060102,150405")},
	{header: "date,time,events", row: at("2006-01-02,15:04:05")},
	{header: "date,hour,minute,count", row: at("2006-01-02,15,04")},
	{header: "event_date,event_hour,event_minute,count", row: at("20060102,15,04")},
	{header: "year,month,day,hh,mm,count", row: at("2006,01,02,15,04")},
	{header: "weekday,hour,min,count", row: at("Mon,15,04")},
	{header: "hour,minute,count", row: at("2006-01-02 15:00:00,04")},
	{header: "minute,count", row: func(s sent) []any { return []any{s.minute, s.records} }},
	{header: "created,count", row: func(s sent) []any { return []any{fmt.Sprint(s.at.UnixNano()/100 + 621_355_968e9), s.records} }},
	{header: "created_at,count", row: func(s sent) []any { return []any{int(s.at.AddDate(-22, 0, 0).UnixMilli()), s.records} }},
	{header: "time,count", row: func(s sent) []any { return []any{s.at, fmt.Sprint(s.records/60, "/s")} }},
	{header: "time,count,bytes", row: func(s sent) []any { return []any{s.at, s.records, fmt.Sprint(s.records*100, ".0")} }},
	{"slot,count", func(s sent) []any { return []any{s.minute, s.records} }, finding.HiddenBursts, "time=slot*1m"},
	{"x,count", func(s sent) []any { return []any{s.minute, s.records} }, finding.HiddenBursts, "time=x*1m"},
	{"label,count", func(s sent) []any { return []any{s.at.Format("15:04") + " to next", s.records} }, finding.HiddenBursts, ""},
	{"time,records_total", func(s sent) []any { return []any{s.at, s.total} }, finding.UnusedCount, "counter=records_total"},
	{"time,value", func(s sent) []any { return []any{s.at, s.total} }, finding.UnusedCount, "counter=value"},
	{"time,value", func(s sent) []any { return []any{s.at, s.records} }, finding.UnusedCount, "count=value"},
}

func (l layout) grid(all []sent) grid {
	g := grid{{"key"}}
	for name := range strings.SplitSeq(l.header, ",") {
		g[0] = append(g[0], name)
	}
	for _, s := range all {
		g = append(g, append([]any{s.key}, l.row(s)...))
	}
	return g
}

// pivoted returns a row for each value of across, and a column for each value of along.
func pivoted(all []sent, name string, across, along func(sent) any) grid {
	g := grid{{name}}
	for _, s := range all {
		if !slices.Contains(g[0], along(s)) {
			g[0] = append(g[0], along(s))
		}
		row := slices.IndexFunc(g, func(row []any) bool { return row[0] == across(s) })
		if row < 0 {
			row, g = len(g), append(g, []any{across(s)})
		}
		g[row] = append(g[row], s.records)
	}
	return g
}

func (g grid) shuffled(t *rapid.T) (shuffled grid) {
	columns := make([]int, len(g[0]))
	for i := range columns {
		columns[i] = i
	}
	columns = rapid.Permutation(columns).Draw(t, "columns")
	for _, row := range slices.Concat(g[:1], rapid.Permutation(g[1:]).Draw(t, "rows")) {
		var cells []any
		for _, i := range columns {
			cells = append(cells, row[i])
		}
		shuffled = append(shuffled, cells)
	}
	return shuffled
}

// peakIn returns the imbalance of an input at its peak, or else its blocker.
func peakIn(text, columns string) (imbalance float64, blocker finding.Code, err error) {
	o := Options{Times: Rows, Rate: 100}
	if columns != "" {
		if o.Columns, err = tabular.ParseColumns(columns); err != nil {
			return 0, "", err
		}
	}
	in, err := Load(strings.NewReader(text), "-", o)
	if err != nil {
		return 0, "", err
	}
	for _, f := range in.Traffic.Findings {
		if f.Severity == finding.Blocker {
			return 0, f.Code, nil
		}
	}
	peak, err := placement.PeakOf(in.Traffic, in.Topic.Resized(12), placement.WindowOptions{})
	if err != nil {
		return 0, "", err
	}
	return peak.Imbalances[0], "", nil
}

func checkLayout(t interface{ Errorf(string, ...any) }, name, text string, l layout, want float64) {
	got, blocker, err := peakIn(text, "")
	if blocker != "" && l.asks != "" {
		if l.answer == "" {
			return
		}
		got, blocker, err = peakIn(text, l.answer)
	}
	if err != nil || blocker != "" || !scalar.EqualWithinRel(got, want, 1e-6) {
		t.Errorf("%s in %s: the imbalance at the peak is %.3f, want %.3f; blocker %q, error %v", l.header, name, got, want, blocker, err)
	}
}

// The burst of one key shows in every layout, in every format, and in any order of the rows and the columns. Where the table is
// unclear, there is a question, and its answer gives the result of the clean file.
func TestBurstShowsInEveryLayout(t *testing.T) {
	all := burstOf(time.Date(2026, time.March, 14, 9, 50, 0, 0, time.UTC), 24, 6, 15)
	want, _, err := peakIn(containers["csv"](layouts[0].grid(all)), "")
	if err != nil || want < 12*30.0/35 {
		t.Fatalf("the clean file has an imbalance of %v: %v", want, err)
	}
	for _, l := range layouts {
		if _, blocker, _ := peakIn(containers["csv"](l.grid(all)), ""); blocker != l.asks {
			t.Errorf("%s: the blocker is %q, want %q", l.header, blocker, l.asks)
		}
		for name, write := range containers {
			checkLayout(t, name, write(l.grid(all)), l, want)
		}
	}
}

func TestBurstShowsInAnyOrder(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		start := time.Date(2026, time.March, 14, rapid.IntRange(1, 22).Draw(t, "hour"), rapid.IntRange(0, 59).Draw(t, "minute"), 0, 0, time.UTC)
		minutes := rapid.IntRange(22, 40).Draw(t, "minutes")
		all := burstOf(start, minutes, rapid.IntRange(4, 9).Draw(t, "keys"), rapid.IntRange(1, minutes-1).Draw(t, "hot minute"))
		want, _, err := peakIn(containers["csv"](layouts[0].grid(all)), "")
		if err != nil {
			t.Fatal(err)
		}
		names := []string{"csv", "tsv", "psql", "MySQL", "Markdown", "xlsx", "JSON by column", "ndjson", "JSON array", "Parquet"}
		key, when := func(s sent) any { return s.key }, func(s sent) any { return s.at }
		var l layout
		var g grid
		switch i := rapid.IntRange(-3, len(layouts)-1).Draw(t, "layout"); i {
		case -1:
			l.header, g, names = "a column for each key", pivoted(all, "Time", when, key), names[:7]
		case -2:
			l.header, g, names = "a column for each time", pivoted(all, "key", key, when), names[:7]
		case -3:
			l.header, g, names = "a column for each minute", pivoted(all, "key", key, func(s sent) any { return fmt.Sprint("minute_", s.minute) }), names[:7]
		default:
			l = layouts[i]
			g = l.grid(all)
		}
		name := rapid.SampledFrom(names).Draw(t, "format")
		checkLayout(t, name, containers[name](g.shuffled(t)), l, want)
	})
}
