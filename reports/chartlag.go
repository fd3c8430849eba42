package reports

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

// Lag returns the chart [Lag]: the consumer lag of the worst partition over time, in records. It has a line for each of up to
// four options, and leaves out those whose Run is nil or has no time series.
//
// The result is nil if none of those options builds up a backlog, because the chart would then show only the random variation
// of short queues.
func (c *Charts) Lag(options ...Option) *document.Chart {
	options = where(options, func(o Option) bool { return o.Run != nil && len(o.Run.Series) > 0 })
	options = fewest(options, maxLines)
	if !slices.ContainsFunc(options, func(o Option) bool { return o.Run.LagEpisodes > 0 || fallsBehind(o.Run) }) {
		return nil
	}
	var backlogs []backlog
	for _, o := range options {
		backlogs = append(backlogs, backlogOf(o))
	}
	chart := c.newChart(Lag, lagTitle(backlogs), c.setup(simulated, options...)...)
	chart.X = document.Axis{Label: "time", Unit: units.KindSeconds}
	chart.Y = document.Axis{Label: "records waiting on the worst partition", Unit: units.KindCount}
	chart.Cursors = events(options[0].Run)
	for i, b := range backlogs {
		line := document.Line{Name: b.Noun + ": " + b.trend(), Colour: b.Colour, Points: b.points}
		switch {
		case b.growth > 0:
		case i == 0: // The title is about this peak. More marks would cover the lines of repeated bursts.
			line.Name = b.Noun
			chart.Marks = []document.Mark{{Name: b.trend(), Point: b.peak, Colour: b.Colour}}
		default:
			line.Name = fmt.Sprintf("%s: at most %s", b.Noun, units.Plural(int64(b.peak.Y), "record"))
		}
		chart.Lines = append(chart.Lines, line)
	}
	dashRepeats(chart.Lines)
	addNotes(chart, c.doubts(options)...)
	if contained := containing(options); len(contained) > 0 {
		addNotes(chart, fmt.Sprintf("With %s, only the %ss that cause the overload wait.", nounsOf(contained, "or"), delayedNoun(options)))
	}
	if slices.ContainsFunc(options, func(o Option) bool { return o.HeldBack > 0 }) {
		addNotes(chart, "The lines leave out the records that a quota holds back.")
	}
	if slices.ContainsFunc(options, func(o Option) bool { return o.Run.OwnWindow }) {
		addNotes(chart, "Each line shows the traffic of its worst window, kept up for the whole time.")
	}
	if first := backlogs[0]; first.growth > 0 && first.Run.DrainSeconds > 0 {
		addNotes(chart, fmt.Sprintf("With %s, the backlog never clears at this rate. If the producers stopped at the end, it would take %s.",
			first.Noun, units.FormatSeconds(units.Round(first.Run.DrainSeconds, 2))))
	}
	if first := backlogs[0]; first.clears > 0 {
		addNotes(chart, first.riseNote())
	}
	if !sameTopic(options) {
		var setups []string
		for _, o := range options {
			setups = append(setups, fmt.Sprintf("With %s: %s.", o.Noun, o.topic()))
		}
		addNotes(chart, strings.Join(setups, " "))
	}
	for _, o := range where(options, func(o Option) bool { return o.ExtraConsumers > 0 }) { // Its low line would otherwise look free.
		addNotes(chart, fmt.Sprintf("The line for %s needs %s.", o.Noun, units.Plural(o.ExtraConsumers, "more consumer")))
	}
	addNotes(chart, c.sizeNote(options[0].Run), speedNote(options[0].Run))
	return chart
}

// sizeNote relates a lag in records to rates in bytes. It is empty for rates in records.
func (c *Charts) sizeNote(r *bench.Result) string {
	if r.RecordBytes == 0 {
		return ""
	}
	return fmt.Sprintf("A record has %s on average%s.", units.FormatBytes(r.RecordBytes), c.assumed(finding.RecordSize))
}

// isRetimed reports whether a run replays a recording at another pace. Its bursts are then shorter or longer than real ones.
func isRetimed(r *bench.Result) bool { return r.ReplaySpeed > 0 && units.Round(r.ReplaySpeed, 2) != 1 }

// speedNote says how to get the real backlog from that of a faster or a slower replay. It is empty for any other run.
func speedNote(r *bench.Result) string {
	if !isRetimed(r) {
		return ""
	}
	return fmt.Sprintf("The input is replayed at %s times its speed. If bursts keep their length at this rate, multiply each backlog and time by %[1]s.",
		units.FormatNumber(units.Round(r.ReplaySpeed, 2)))
}

// events marks what happens to the topic and the group during a run, because that explains the turns of a line.
func events(r *bench.Result) (marks []document.Mark) {
	add := func(at time.Duration, name string) {
		if 0 < at && at.Seconds() < r.DurationSeconds {
			marks = append(marks, document.Mark{Name: name, Point: document.Point{X: at.Seconds()}})
		}
	}
	for _, stop := range r.Stops {
		add(time.Duration(stop.From), "a consumer stops")
		add(time.Duration(stop.To), "it returns")
	}
	for _, speed := range r.Speeds {
		add(time.Duration(speed.At), fmt.Sprintf("a consumer runs at %s speed", units.FormatLimit(speed.Factor)))
	}
	for _, change := range r.Changes {
		at := time.Duration(change.AtSeconds * float64(time.Second))
		if change.Partitions > 0 {
			add(at, "now "+units.Plural(change.Partitions, "partition"))
		} else {
			add(at, "now "+units.Plural(change.Consumers, "consumer"))
		}
	}
	slices.SortStableFunc(marks, func(a, b document.Mark) int { return cmp.Compare(a.X, b.X) })
	const most = 4 // The labels of a rolling restart would cover the lines, and its first stops show the pattern.
	marks = distinctBy(marks, func(m document.Mark) float64 { return m.X })
	return marks[:min(len(marks), most)]
}

func fallsBehind(r *bench.Result) bool { return r.Utilisation > 1 || !r.KeepsUp() }

// gone is the share of its peak at which a backlog counts as empty. A queue is never quite empty, and so little looks like zero on the chart.
const gone = 0.05

// A backlog is the lag of one option while the traffic lasts. After that, lag falls only because the producers have stopped.
type backlog struct {
	Option
	points []document.Point // records by seconds
	peak   document.Point
	growth float64 // in records per second, if the lag still grows at the end; its height then only reflects the length of the run
	clears float64 // the seconds from the peak until the backlog is gone, or 0 if that is not within the run
}

func backlogOf(o Option) backlog {
	b, end := backlog{Option: o, points: []document.Point{{X: 0, Y: 0}}}, o.Run.DurationSeconds
	for _, p := range o.Run.Series {
		point := document.Point{X: min(p.Seconds, end), Y: float64(p.LagMax)}
		b.points = append(b.points, point)
		if point.Y >= b.peak.Y {
			b.peak = point
		}
		if p.Seconds >= end {
			break
		}
	}
	if fallsBehind(o.Run) && b.peak.X > 0 && stillRises(o.Run) {
		var half document.Point // The overload may have begun late, so the rate is that of the upper half of the rise.
		for _, p := range b.points {
			if p.X < b.peak.X && p.Y <= b.peak.Y/2 {
				half = p
			}
		}
		b.growth = units.Round((b.peak.Y-half.Y)/(b.peak.X-half.X), 2)
		return b
	}
	if i := slices.IndexFunc(b.points, func(p document.Point) bool { return p.X > b.peak.X && p.Y <= gone*b.peak.Y }); i >= 0 && o.Run.LagEpisodes > 0 {
		b.clears = units.Round(b.points[i].X-b.peak.X, 2)
	}
	return b
}

// stillRises reports whether the backlog is still growing when the traffic ends. The lag of a consumer's partitions rises in
// turns, so only their sum shows that.
func stillRises(r *bench.Result) bool {
	const (
		nearPeak = 0.95 // A backlog that has fallen further is draining.
		// In the last 5% of the run, steady growth adds 5% to the backlog, and a hump that has levelled off adds almost nothing.
		late, lateGain = 0.95, 0.01
	)
	var earlier, last, highest float64
	for _, p := range r.Series {
		if p.Seconds <= late*r.DurationSeconds {
			earlier = float64(p.LagTotal)
		}
		if p.Seconds <= r.DurationSeconds {
			last = float64(p.LagTotal)
			highest = max(highest, last)
		}
	}
	return last >= nearPeak*highest && last-earlier >= lateGain*highest
}

// riseNote says how fast the backlog grew, from the last time that it was empty until its peak.
func (b backlog) riseNote() string {
	var start document.Point
	for _, p := range b.points {
		if p.X < b.peak.X && p.Y <= gone*b.peak.Y {
			start = p
		}
	}
	seconds := b.peak.X - start.X
	rate := units.Rate{PerSecond: units.Round((b.peak.Y-start.Y)/seconds, 2)}
	return fmt.Sprintf("With %s, the lag grows for %s before its peak, by %s on average.",
		b.Noun, units.FormatSeconds(units.Round(seconds, 2)), rate.InWords())
}

// trend continues "the lag".
func (b backlog) trend() string {
	peak := units.Plural(int64(b.peak.Y), "record")
	switch {
	case b.growth > 0:
		return "grows by " + units.Rate{PerSecond: b.growth}.InWords()
	case b.clears > 0:
		return fmt.Sprintf("peaks at %s, and clears %s later", peak, units.FormatSeconds(b.clears))
	}
	return "peaks at " + peak
}

func lagTitle(backlogs []backlog) string {
	first := backlogs[0]
	if isRetimed(first.Run) && first.growth == 0 { // A rate of growth is the same at any pace, but a peak is not.
		speed := units.FormatNumber(units.Round(first.Run.ReplaySpeed, 2))
		return fmt.Sprintf("Replayed at %s times the speed, the lag %s", speed, first.trend())
	}
	best := slices.MinFunc(backlogs, func(a, b backlog) int {
		return cmp.Or(cmp.Compare(a.growth, b.growth), cmp.Compare(a.peak.Y, b.peak.Y))
	})
	titles := []string{fmt.Sprintf("With %s, the lag %s", first.Noun, first.trend()), "The lag " + first.trend()}
	if first.growth > 0 && best.growth == 0 && best.HeldBack == 0 {
		titles = slices.Insert(titles, 0, fmt.Sprintf("With %s, the lag %s; with %s, it does not", first.Noun, first.trend(), best.Noun))
	}
	if worse := slices.IndexFunc(backlogs, func(b backlog) bool { return b.growth > 0 }); worse > 0 { // That line dominates the picture.
		peak := units.Plural(int64(first.peak.Y), "record")
		titles = slices.Insert(titles, 0,
			fmt.Sprintf("With %s, the lag peaks at %s; with %s, it keeps growing", first.Noun, peak, backlogs[worse].Noun),
			fmt.Sprintf("With %s, the lag peaks at %s; with another option, it keeps growing", first.Noun, peak))
	}
	return firstThatFits(titles...)
}
