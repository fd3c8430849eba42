package document

import (
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/units"
)

// A Chart is the data of a figure. Set exactly one of LoadPanels, Timeline, Lines, Marks, Dots, HeatMap, Table, Grid
// and Panels. Lines can also have Marks, Levels and Cursors.
type Chart struct {
	// Name identifies the chart, and is the base of its file name, such as "load".
	Name string
	// Title states the finding. Subtitle says what is shown, and whether it is simulated or measured.
	Title, Subtitle string
	// Scope stands between those two, and says which date and which consumer group the figures are for. It may be empty.
	Scope string
	// Notes are sentences below the plot, which explain a band or state a doubt.
	Notes []string
	X, Y  Axis // horizontal and vertical

	// LoadPanels are drawn side by side on one scale, of which up to four fit a slide. Highlight then names the coloured
	// part of their bars, such as "the 4 hot keys".
	LoadPanels []*LoadPanel
	Highlight  string
	Timeline   *Timeline // utilisations over time, as a heat map
	Cursors    []Mark    // vertical lines through these points of a line chart, such as the value that the user has given

	Lines   []Line    // the series of a line chart
	Marks   []Mark    // the points of a scatter plot, or points that stand out on Lines
	Levels  []Mark    // horizontal lines through these points, beside which their names stand
	Dots    []Dot     // the rows of a dot plot, from top to bottom
	HeatMap *HeatMap  // the moves between partitions
	Table   *BarTable // several metrics for each row, as bars
	Grid    *Grid     // values for each row and column, as tinted cells
	// Panels are line charts side by side, of which up to four fit a slide. Each is headed by its Title and the label of
	// its Y axis. Lines of the same name share their colour.
	Panels []*Chart
	// Limit, if positive, is the target of the utilisations that the chart shows. It is marked with a dashed line, and
	// full capacity with a red one. For Dots, it can be any value, and there is no line for capacity.
	Limit float64

	// Wide gives the chart the full width of a page, also in a section.
	Wide bool

	// Link is the URL path of the drawn figure. If it is set, Markdown output embeds the figure.
	Link string
}

// MaxRows is the most Dots, or rows of a Table or a Grid, that a figure shows. A PNG of that height takes about 100 MB to draw.
const MaxRows = 200

// An Axis describes the values along one side of a chart.
type Axis struct {
	Label  string // names the quantity, without its unit
	Remark string // follows the label after a comma, but only on the axis itself: "log scale"; may be empty
	// Singular is set if the label is a plural noun that the values count, such as "key" for "keys". A tooltip then says
	// "1 key" or "12 keys" instead of "keys 12", and "1.5 MB" for a count of bytes.
	Singular string
	Unit     units.Kind // formats the numbers at the ticks
	Log      bool       // logarithmic scale; all values must be positive
	TicksAt  []float64  // in ascending order; nil selects round numbers
	// Max, if positive, is the end of the Y axis of a line chart. A line that passes it is cut there.
	Max float64
}

// CountAxis returns an axis that counts things, such as "partitions" for the noun "partition". The plural of the noun
// must be formed with an s.
func CountAxis(noun string) Axis {
	return Axis{Label: noun + "s", Singular: noun, Unit: units.KindCount}
}

// WithRemark returns a copy of a with the given remark.
func (a Axis) WithRemark(remark string) Axis {
	a.Remark = remark
	return a
}

// Caption returns the label with its remark, such as "rate, log scale".
func (a Axis) Caption() string {
	if a.Remark == "" {
		return a.Label
	}
	return a.Label + ", " + a.Remark
}

// A Line is one series of a line chart.
type Line struct {
	Name   string  // labels the series
	Points []Point // the data, which Join connects
	// Ranges has the low and the high Y for each point, or two zeros. It may be nil. They are drawn as a pale band.
	Ranges [][2]float64
	// Reference marks a limit, a bound or an expectation, which is drawn dotted.
	Reference bool
	Tone      Tone // colours the line, which is thicker if it is Recommended; may be empty
	Join      Join // the zero value is Ascending

	Colour Colour   // takes the place of the colour of Tone
	Dashed bool     // tells two lines of one colour apart
	Labels []string // by point, a text beside it, such as "86%", if there is room; may be nil, and a text may be empty
}

// A Colour tells the strategies apart, and is the same for a strategy in every chart. The colours differ for colour-blind
// readers too. The zero value leaves the choice to the figure.
type Colour int

// The colours.
const (
	Charcoal Colour = iota + 1
	Silver          // for what is only there for comparison
	Blue
	SkyBlue
	Teal
	Orange
	Pink
	Brown
)

// A LoadPanel has a bar for each partition or consumer. With a Chart.Limit, the values are utilisations, in which 1 is full
// capacity. Otherwise they are shares of the traffic.
type LoadPanel struct {
	Name   string // heads the panel
	Detail string // stands below the name, as in "24 partitions, 6 consumers"; may be empty
	Colour Colour // of the name
	X      string // says what a bar is, as in "partition" or "consumers, busiest first"

	Bars     []LoadBar
	Numbered bool    // the axis counts the bars from 0
	Even     float64 // if positive, the even share, which is drawn as a line
	// Figures form a table below the panels. All panels of a chart have the same names, in the same order.
	Figures []PanelFigure
	Follows Scaling // how the values change with the controls of a [WhatIf]
	Rate    string  // the peak that the values are for, which the panel names if it does not follow those controls
}

// A LoadBar is one bar of a [LoadPanel].
type LoadBar struct {
	Value       float64
	Highlighted float64 // the part of Value that Chart.Highlight names
	Name        string  // for a tooltip, such as "partition 3"
	Label       string  // stands beside the bar, such as the name of its hot key; may be empty
}

// A PanelFigure is one cell of the table below a [LoadPanel].
type PanelFigure struct {
	Name string // heads the row, such as "Ordering loss"
	Text string // such as "46% of the records"
	Tone Tone   // colours the text; may be empty
}

// A Timeline has the utilisation of each partition or consumer over time. The Y axis of its chart names the rows, which count
// from 0, and Chart.Limit is the target.
type Timeline struct {
	Start  time.Time     // of the first column; if it is zero, the axis shows the time since the start
	Step   time.Duration // the length of a column
	Values [][]float64   // by row and column; NaN if unknown
	Spots  []Spot        // the most important first; those for which there is no room are left out
}

// A Spot labels one cell of a [Timeline].
type Spot struct {
	Row, Column int
	Label       string // such as "editor-603: 222%"
}

// A Join says how the points of a line are connected.
type Join int

// The joins.
const (
	Ascending Join = iota // from left to right
	Unjoined              // not at all, because the values between them are unknown
)

// A Point is a position in a chart.
type Point struct {
	X, Y float64 // in the units of the axes
}

// A Mark is a labelled point.
type Mark struct {
	Name string // stands beside the point
	Point
	Tone   Tone   // colours the point
	Colour Colour // takes the place of Tone
}

// A Dot is one row of a dot plot: a value on the X axis, with a line from Low to High.
type Dot struct {
	Group            string  // heads the consecutive rows that have it; may be empty
	Name             string  // labels the row
	Value, Low, High float64 // in the unit of the X axis
}

// A BarTable is a table in which each column is a panel of horizontal bars. A slide holds five columns and about 16 rows.
type BarTable struct {
	Columns []BarColumn // from left to right
	Rows    []BarRow    // from top to bottom; see MaxRows
}

// A BarColumn is one panel of a [BarTable].
type BarColumn struct {
	Title string // heads the panel
	Axis
	AtLeast float64 // the lowest end of the scale, so that a negligible value does not fill the panel
	// Utilisations gives the bars the colours of [ToneOf] for Chart.Limit, adds its lines, and cuts the bars above 400%.
	// A table has at most one such column.
	Utilisations bool
	// TextOnly leaves out the bars, for cells that have only a Text, such as the cost of a strategy.
	TextOnly bool
	Bound    string // names the lines of this column's bounds in the legend; if empty, the bound's row does
}

// A BarRow is one row of a [BarTable].
type BarRow struct {
	Group  string // heads the consecutive rows that have it; may be empty
	Name   string // stands to the left of the bars
	Remark string // follows the name, and gets parentheses; may be empty
	Stated bool   // the title is about this row
	// Bound marks what a strategy can reach at best. Each positive value is also a line through the rows of the group.
	Bound bool
	Cells []BarCell // by column
}

// A BarCell is one bar of a [BarTable] with its text, such as "180% (166–226)" or "46%* 25% reordered".
type BarCell struct {
	Value     float64 // in the unit of the column; NaN if unknown or not applicable
	Low, High float64 // a range in the same unit, which is drawn as a whisker; both are 0 if there is none
	Text      string  // takes the place of the formatted value, such as "none" or "any key"; may be empty
	Suffix    string  // directly follows the value, such as "*"; may be empty
	Note      string  // a secondary figure, such as "25% reordered"; may be empty
	Tone      Tone    // colours the value and its bar; may be empty, and a utilisation has that of the chart's limit
	// Part is a lower utilisation that matters more than Value, or 0. The bar is pale beyond Part, which Note should name.
	Part float64
}

// A Grid is a table whose cells are tinted, such as the utilisation of strategies against workloads. Columns that do not
// fit the width continue below, with the rows that have a value in those columns.
type Grid struct {
	Columns []GridColumn // from left to right
	Rows    []GridRow    // from top to bottom; see MaxRows
}

// A GridColumn is one column of a [Grid].
type GridColumn struct {
	Title string // heads the consecutive columns that have it
	Axis         // the label stands below the title
	// Utilisations gives each cell the colour of [ToneOf] for Chart.Limit. Other cells have their own Tone.
	Utilisations bool
}

// A GridRow is one row of a [Grid].
type GridRow struct {
	Name   string
	Remark string     // stands below the name; may be empty
	Bound  bool       // marks what a strategy can reach at best
	Cells  []GridCell // by column
}

// A GridCell is one value of a [Grid].
type GridCell struct {
	Value float64  // in the unit of the column; NaN leaves the cell empty
	Notes []string // short lines below the value, such as "25% split"
	Tone  Tone     // the colour, unless the column has utilisations; grey if empty
	// OrderingLoss is the share of the records without an order guarantee, from 0 to 1. That share of a [Fine] cell's
	// width is grey, so that a strategy does not look best because it gives up all order.
	OrderingLoss float64
}

// A HeatMap is a sparse matrix of the keys that go from one partition (row) to another (column).
type HeatMap struct {
	Rows, Columns int        // the old and the new partition count
	Cells         []HeatCell // the entries that are not zero
}

// A HeatCell is one entry of a heat map. Row and Column start at 0.
type HeatCell struct {
	Row, Column int     // the old and the new partition
	Value       float64 // what moves between them; decides the colour
}

// AddPoint appends a point to the named line, which it creates if necessary, and returns the line.
// The result is valid until the next call.
func (c *Chart) AddPoint(name string, x, y float64) *Line {
	i := slices.IndexFunc(c.Lines, func(l Line) bool { return l.Name == name })
	if i < 0 {
		i = len(c.Lines)
		c.Lines = append(c.Lines, Line{Name: name})
	}
	c.Lines[i].Points = append(c.Lines[i].Points, Point{x, y})
	return &c.Lines[i]
}

// AddChart appends c unless it is nil or has nothing to show: no data, lines that all stay at one height, dots that are all
// zero, or a heat map in which nothing moves.
func (d *Document) AddChart(c *Chart) {
	if c == nil {
		return
	}
	heights := map[float64]bool{}
	for _, l := range c.Lines {
		for _, p := range l.Points {
			heights[p.Y] = true
		}
	}
	if len(c.Marks)+len(c.LoadPanels)+len(c.Panels) > 0 || c.Timeline != nil || c.Table != nil || c.Grid != nil || len(heights) > 1 ||
		slices.ContainsFunc(c.Dots, func(dot Dot) bool { return dot.Value != 0 }) ||
		c.HeatMap != nil && slices.ContainsFunc(c.HeatMap.Cells, func(cell HeatCell) bool { return cell.Row != cell.Column }) {
		d.Charts = append(d.Charts, c)
	}
}

// AllCharts returns the charts of d and its sections, in order.
func (d *Document) AllCharts() []*Chart {
	all := slices.Clone(d.Charts)
	for _, section := range d.Sections {
		all = append(all, section.AllCharts()...)
	}
	return all
}
