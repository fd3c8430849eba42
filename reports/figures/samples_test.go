package figures

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

var (
	longName    = strings.Repeat("a-long-tenant/", 14) + "4711"
	foreignName = "東京都の顧客-주문-مفتاح-🔥"
)

func shares(label string) document.Axis { return document.Axis{Label: label, Unit: units.KindShare} }

// slide returns a chart with as much text around its plot as a design review has.
func slide(name string) *document.Chart {
	return &document.Chart{
		Name: name, Limit: 0.8, Title: "Salting spreads the hot key, and isolation protects the other keys",
		Subtitle: "5,000 users, of which the largest sends 25%, with a Zipf tail. 6,000 records/s at the peak. 12 partitions, and " +
			"12 consumers of 1,000 records/s each. Simulated.",
		Notes: []string{"Shaded: the range in 8 of 10 cases, depending on where your real keys hash."},
	}
}

// loadChartOf has panels with n bars each. The first so many hot bars of the first panel have the given peak.
func loadChartOf(panels, n, hot int, peak float64, key string) *document.Chart {
	c, random := slide("load"), rand.New(rand.NewPCG(1, 2))
	c.Y, c.Highlight = shares("Load, as a share of one consumer's capacity"), "the 4 hot keys"
	names := []string{"Key hashing (today)", "Salting, 8 salts", "Isolation", "Salt the 4 largest keys, with 8 salts each"}
	for i := range panels {
		p := &document.LoadPanel{Name: names[i%4], X: "partition", Numbered: true, Follows: document.AsConsumer}
		p.Colour = []document.Colour{document.Charcoal, document.Blue, document.Teal, document.Orange}[i%4]
		if panels > 3 {
			p.Detail = "24 partitions, 6 consumers"
		}
		for j := range n {
			bar := document.LoadBar{Value: min(peak, 0.35+0.06*random.Float64()), Name: fmt.Sprint("partition ", j)}
			if i == 0 && j >= n/4 && j < n/4+hot {
				bar.Highlighted, bar.Value, bar.Label = peak-bar.Value, peak, key
			} else if i > 0 && j%3 == 0 {
				bar.Highlighted, bar.Value = bar.Value*0.8, bar.Value*1.8
			}
			p.Bars = append(p.Bars, bar)
		}
		p.Figures = []document.PanelFigure{
			{Name: "Busiest consumer", Text: units.FormatPercent(peak) + ", overloaded", Tone: document.Overloaded},
			{Name: "Other keys delayed", Text: "none"},
			{Name: "Ordering loss", Text: "25% of the records", Tone: document.AtRisk},
			{Name: "Churn", Text: "25% of the records move"},
		}
		c.LoadPanels = append(c.LoadPanels, p)
	}
	return c
}

func shareChart() *document.Chart {
	c := loadChartOf(1, 24, 1, 1.8, "user-1")
	c.Limit, c.Y.Label = 0, "Share of the records"
	p := c.LoadPanels[0]
	p.Name, p.Figures, p.Even = "", nil, 1.0/24
	for i := range p.Bars {
		p.Bars[i].Value /= 10.5
		p.Bars[i].Highlighted /= 10.5
	}
	return c
}

// curve returns a line with a range and a label at each point.
func curve(name string, colour document.Colour, xs []float64, y func(x float64) float64) document.Line {
	line := document.Line{Name: name, Colour: colour}
	for _, x := range xs {
		line.Points = append(line.Points, document.Point{X: x, Y: y(x)})
		line.Ranges = append(line.Ranges, [2]float64{0.9 * y(x), 1.2 * y(x)})
		line.Labels = append(line.Labels, units.FormatPercent(y(x)))
	}
	return line
}

func bare(line document.Line) document.Line {
	line.Ranges, line.Labels = nil, nil
	return line
}

func steps(n int, step float64) (xs []float64) {
	for i := range n {
		xs = append(xs, float64(i)*step)
	}
	return xs
}

func partitionsChart(largest float64, name string) *document.Chart {
	c, counts := slide("partitions"), []float64{12, 24, 48, 96, 192}
	c.X, c.Y = document.CountAxis("partition"), shares("Load of the busiest consumer")
	c.X.Log, c.X.TicksAt, c.Y.Log = true, counts, largest > 4
	c.Lines = []document.Line{
		curve(name, document.Charcoal, counts, func(n float64) float64 { return largest + 3.6/n }),
		curve("salting, 8 salts: 25%", document.Blue, counts, func(n float64) float64 { return 0.21 + 7.8/n }),
		bare(curve("if the load were even", 0, counts, func(n float64) float64 { return 6 / n })),
	}
	c.Lines[2].Reference = true
	c.Cursors = []document.Mark{{Name: "today", Point: document.Point{X: 24}}}
	return c
}

func growthChart() *document.Chart {
	c := slide("growth")
	c.X, c.Y = document.Axis{Label: "months from now", TicksAt: steps(7, 6)}, shares("Load of the busiest consumer at the peak")
	c.Y.Max = 1.4
	for i, today := range []float64{0.51, 0.3, 0.2} {
		load := func(month float64) float64 { return today * math.Pow(1.5, month/12) }
		c.Lines = append(c.Lines, bare(curve(fmt.Sprint(12<<i, " partitions"), document.Silver, steps(37, 1), load)))
		if month := 12 * math.Log(0.8/today) / math.Log(1.5); month < 36 {
			c.Marks = append(c.Marks, document.Mark{Name: fmt.Sprintf("month %.0f", month), Point: document.Point{X: month, Y: 0.8}})
		}
	}
	c.Lines[1].Colour, c.Lines[1].Tone = document.Charcoal, document.Recommended
	return c
}

// skewChart has two lines that coincide at zero.
func skewChart() *document.Chart {
	c, xs := slide("skew"), []float64{0.01, 0.02, 0.05, 0.1, 0.15, 0.2, 0.25, 0.3, 0.4}
	x, none := shares("share of the largest key"), func(float64) float64 { return 0 }
	cursors := []document.Mark{{Name: "your input", Point: document.Point{X: 0.25}}}
	c.Panels = []*document.Chart{
		{Title: "Balance", X: x, Y: shares("load of the busiest consumer"), Limit: 0.8, Cursors: cursors, Lines: []document.Line{
			curve("key hashing", document.Charcoal, xs, func(x float64) float64 { return 0.5 + 5.2*x }),
			bare(curve("salting, 8 salts: 102%", document.Blue, xs, func(x float64) float64 { return 0.56 + 1.15*x })),
			bare(curve("isolation: 240%", document.Teal, xs, func(x float64) float64 { return max(0.5, 6*x) })),
		}},
		{Title: "Ordering loss", X: x, Y: shares("records with no order guarantee"), Cursors: cursors, Lines: []document.Line{
			bare(curve("key hashing: none", document.Charcoal, xs, none)),
			bare(curve("salting, 8 salts: 66%", document.Blue, xs, func(x float64) float64 { return 1.65 * x })),
			bare(curve("isolation: none", document.Teal, xs, none)),
		}},
	}
	return c
}

func lagChart(lines, points int, highest float64) *document.Chart {
	c, random := slide("lag"), rand.New(rand.NewPCG(1, 2))
	c.Limit, c.X, c.Y = 0, document.Axis{Label: "time", Unit: units.KindSeconds}, document.CountAxis("record")
	for i := range lines {
		lag := func(t float64) float64 {
			return highest * (math.Abs(math.Sin(t/1200)) + random.Float64()/20) / float64(1+i*i)
		}
		c.Lines = append(c.Lines, bare(curve(fmt.Sprint("strategy ", i), 0, steps(points, 1), lag)))
	}
	return c
}

func scatterChart(n int) *document.Chart {
	c := slide("marks")
	c.X, c.Y = shares("ordering loss"), shares("busiest consumer")
	for i := range n {
		c.Marks = append(c.Marks, document.Mark{Name: fmt.Sprint("strategy ", i), Point: document.Point{X: 0.3, Y: 0.78}})
	}
	c.Levels = []document.Mark{{Name: "the best with order kept", Point: document.Point{Y: 1.5}}}
	return c
}

func timelineChart(rows, columns int, step time.Duration, peak float64, key string) *document.Chart {
	c, random := slide("timeline"), rand.New(rand.NewPCG(1, 2))
	t := &document.Timeline{Start: time.Date(2015, 9, 12, 0, 0, 0, 0, time.UTC), Step: step}
	c.Y, c.Timeline = document.Axis{Label: "partition"}, t
	for range rows {
		row := make([]float64, columns)
		for j := range row {
			row[j] = min(peak, 0.1+0.78*math.Pow(random.Float64(), 6))
		}
		t.Values = append(t.Values, row)
	}
	for i := range 5 {
		spot, value := document.Spot{Row: random.IntN(rows), Column: random.IntN(columns)}, peak/(1+float64(i)/4)
		spot.Label = key + ": " + units.FormatPercent(value)
		t.Values[spot.Row][spot.Column] = value
		t.Spots = append(t.Spots, spot)
	}
	return c
}

func strategiesChart(rows int, peak float64, name string) *document.Chart {
	c := slide("strategies")
	c.Table = &document.BarTable{Columns: []document.BarColumn{
		{Title: "Busiest consumer", Axis: shares("load against its capacity"), AtLeast: 1, Utilisations: true},
		{Title: "Imbalance", Axis: document.Axis{Label: "busiest partition against the mean", Unit: units.KindRatio}},
		{Title: "Keys delayed", Axis: shares("other keys that wait"), AtLeast: 0.25},
		{Title: "Ordering loss", Axis: shares("records with no order guarantee"), AtLeast: 0.25},
		{Title: "Churn", Axis: shares("records that change partition"), AtLeast: 0.25},
	}}
	for i := range rows {
		load := peak / float64(1+i*i)
		row := document.BarRow{Name: name, Stated: i == 1, Cells: []document.BarCell{
			{Value: load, Low: 0.9 * load, High: 1.2 * load}, {Value: 2 * load}, {Text: "none"},
			{Value: 1, Text: "any key", Tone: document.AtRisk}, {Value: 0.38},
		}}
		if i == 2 {
			row.Name, row.Remark, row.Cells[4].Value = "Isolation", "4 more consumers", math.NaN()
		}
		c.Table.Rows = append(c.Table.Rows, row)
	}
	return c
}

func keysChart(rows int, peak float64, name string) *document.Chart {
	c := slide("keys")
	c.Table = &document.BarTable{Columns: []document.BarColumn{{Title: "Load", Axis: shares("as a share of one consumer"), AtLeast: 1, Utilisations: true}}}
	for i := range rows {
		cell := document.BarCell{Value: peak / float64(1+i), Note: "1,500 records/s, or 25% of the topic's peak"}
		group := []string{"Keys", "Tenants"}[2*i/rows]
		c.Table.Rows = append(c.Table.Rows, document.BarRow{Group: group, Name: fmt.Sprint(name, i), Cells: []document.BarCell{cell}})
	}
	return c
}

func tenantsChart() *document.Chart {
	c := strategiesChart(6, 2, "A quota for each tenant")
	c.Limit = 0
	c.Table.Columns = append(c.Table.Columns[:2], document.BarColumn{Title: "Cost", TextOnly: true})
	for i := range c.Table.Rows {
		row := &c.Table.Rows[i]
		row.Cells = append(row.Cells[:2], document.BarCell{Text: strings.Repeat("25% of the records move; ", i) + "4 more consumers"})
	}
	return c
}

func dotsChart(rows int, name string) *document.Chart {
	c := slide("dots")
	c.Limit, c.X = 0, document.Axis{Label: "records", Unit: units.KindRate, Log: true}
	for i := range rows {
		rate := 1e6 / math.Pow(2, float64(i))
		c.Dots = append(c.Dots, document.Dot{Group: fmt.Sprint("group ", i/4), Name: name, Value: rate, Low: rate / 3, High: rate})
	}
	return c
}

func movesChart(from, to int) *document.Chart {
	c := slide("moves")
	c.X, c.Y = document.Axis{Label: "new partition"}, document.Axis{Label: "old partition"}
	c.HeatMap = &document.HeatMap{Rows: from, Columns: to}
	for key := range 3000 {
		c.HeatMap.Cells = append(c.HeatMap.Cells, document.HeatCell{Row: key % from, Column: key % to, Value: 1})
	}
	return c
}

// gridChart has two columns for each title. The second row has a value only in the last column.
func gridChart(titles int) *document.Chart {
	g := &document.Grid{Rows: []document.GridRow{{Name: "salted", Remark: "no list, stock partitioner"}, {Name: "quota"}}}
	for i := range 2 * titles {
		column := document.GridColumn{Title: fmt.Sprint("workload ", i/2), Axis: shares("utilisation"), Utilisations: true}
		g.Columns = append(g.Columns, column)
		g.Rows[0].Cells = append(g.Rows[0].Cells, document.GridCell{Value: 0.804, Notes: []string{"25% split", "+15 consumers"}})
		g.Rows[1].Cells = append(g.Rows[1].Cells, document.GridCell{Value: math.NaN()})
	}
	g.Rows[1].Cells[2*titles-1].Value = 1.5
	c := slide("grid")
	c.Grid = g
	return c
}

// samples returns charts of every kind, with usual and with extreme data.
func samples() map[string]*document.Chart {
	crowded := loadChartOf(4, 50, 50*3/4, 9, longName)
	crowded.Highlight = longName
	crowded.Notes = append(crowded.Notes, "A second note.", "A third note.")
	const strategy = "Salting the 4 largest keys with 8 salts each"
	return map[string]*document.Chart{
		"load":             loadChartOf(3, 12, 1, 1.84, "user-1"),
		"load-3":           loadChartOf(2, 3, 1, 19.06, foreignName),
		"load-1":           loadChartOf(1, 1, 1, 0.03, ""),
		"load-1000":        loadChartOf(3, 1000, 1, 20, longName),
		"load-10000":       loadChartOf(4, 10000, 1, 3.9, "user-1"),
		"load-flood":       loadChartOf(3, 24, 12, 1.94, "tenant-1"),
		"load-crowded":     crowded,
		"load-zero":        loadChartOf(2, 12, 0, 0, ""),
		"load-shares":      shareChart(),
		"partitions":       partitionsChart(1.5, "key hashing: 152%"),
		"partitions-flood": partitionsChart(20, foreignName+": 2,002%"),
		"partitions-long":  partitionsChart(0.8, longName),
		"growth":           growthChart(),
		"skew":             skewChart(),
		"lag":              lagChart(3, 3000, 2e6),
		"lag-zero":         lagChart(4, 600, 0),
		"lag-point":        lagChart(2, 1, 5),
		"lag-legend":       lagChart(9, 20, 1000),
		"marks":            scatterChart(maxLines),
		"timeline":         timelineChart(12, 24, time.Hour, 2.22, "editor-603"),
		"timeline-1":       timelineChart(1, 2, time.Second, 0, longName),
		"timeline-10000":   timelineChart(10000, 100, 7*day, 20, foreignName),
		"timeline-week":    timelineChart(48, 84, 2*time.Hour, 1.04, longName),
		"strategies":       strategiesChart(6, 1.8, "Salting, 8 salts"),
		"strategies-14":    strategiesChart(14, 20, strategy),
		"strategies-long":  strategiesChart(10, 0, longName),
		"keys":             keysChart(10, 1.5, "user-"),
		"keys-flood":       keysChart(14, 20, foreignName),
		"keys-1":           keysChart(1, 0.03, longName),
		"tenants":          tenantsChart(),
		"dots":             dotsChart(10, "Redis"),
		"dots-1":           dotsChart(1, longName),
		"moves":            movesChart(12, 18),
		"moves-1000":       movesChart(1000, 1500),
		"grid":             gridChart(4),
	}
}
