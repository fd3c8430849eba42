package figures

import (
	"time"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

const day = 24 * time.Hour

// clockSteps are the round distances between times. Each divides a day, or is a whole number of days.
var clockSteps = []time.Duration{
	time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second, 15 * time.Second, 30 * time.Second,
	time.Minute, 2 * time.Minute, 5 * time.Minute, 10 * time.Minute, 15 * time.Minute, 30 * time.Minute,
	time.Hour, 2 * time.Hour, 3 * time.Hour, 6 * time.Hour, 12 * time.Hour, day, 2 * day, 7 * day, 14 * day,
}

// clockStep returns the shortest of the clockSteps that has at least so many seconds.
func clockStep(seconds float64) (step time.Duration, ok bool) {
	for _, step := range clockSteps {
		if step.Seconds() >= seconds {
			return step, true
		}
	}
	return 0, false
}

// clockTicks returns round times or dates in UTC for a scale that counts the seconds since start, and the label of such
// an axis. Without a start, or for less than a few seconds, the ticks are durations.
func clockTicks(s scale, start time.Time) (ticks []plot.Tick, label string) {
	const spacing vg.Length = 76 // for "15:04:05" or "Sep 2026"
	if start.IsZero() || s.high < 3 {
		return s.ticks(document.Axis{Unit: units.KindSeconds}, spacing), "time since the start"
	}
	start = start.UTC()
	least := s.high / float64((s.end-s.start)/spacing)
	step, ok := clockStep(least)
	first, next := start.Truncate(step), func(t time.Time) time.Time { return t.Add(step) }
	if !ok {
		months := int(roundMonths(least / (31 * day.Seconds())))
		first = time.Date(start.Year(), time.January, 1, 0, 0, 0, 0, time.UTC)
		next = func(t time.Time) time.Time { return t.AddDate(0, months, 0) }
	}
	for t := first; t.Sub(start).Seconds() <= s.high; t = next(t) {
		if !t.Before(start) {
			ticks = append(ticks, plot.Tick{Value: t.Sub(start).Seconds(), Label: t.Format(clockLayout(t, step))})
		}
	}
	return ticks, "time (UTC), from " + start.Format("2 January 2006")
}

// roundMonths returns a number of months that divides a year, or is a whole number of years.
func roundMonths(least float64) float64 {
	for _, months := range []float64{1, 2, 3, 6} {
		if months >= least {
			return months
		}
	}
	return 12 * float64(1+int(least/12))
}

// clockLayout returns the layout of a tick. A step of 0 stands for months.
func clockLayout(t time.Time, step time.Duration) string {
	switch {
	case step == 0:
		return "Jan 2006"
	case step < time.Minute:
		return "15:04:05"
	case step >= 6*time.Hour && t.Truncate(day).Equal(t): // There are several days, which the times alone would not tell apart.
		return "2 Jan"
	}
	return "15:04"
}
