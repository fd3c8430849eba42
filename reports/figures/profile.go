package figures

import (
	"fmt"
	"time"

	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/reports"
)

// timelinePoints is how many points a timeline has at most: more are closer than
// can be seen.
const timelinePoints = 1000

// Profile returns the figures of a profile: when its records were written, none if
// it has no times.
func Profile(p *profile.File) ([]Named, error) {
	if p.Timeline == nil {
		return nil, nil
	}
	line, err := p.Timeline.Timeline()
	if err != nil || len(line.Records) == 0 {
		return nil, err
	}
	input, title := "", reports.ProfileTitle(p)
	if len(p.Sources) == 1 {
		input = p.Sources[0].Name
	}
	f := Timeline(line, title)
	if f.check() != nil { // numbers that no axis holds
		return nil, nil
	}
	return []Named{{"timeline", input, "", captioned(title, "records over time"), f}}, nil
}

// Timeline returns the figure of a timeline, which has a bucket at least: the
// records of each bucket, or, of very many, the means of neighbours.
func Timeline(line *profile.Timeline, subtitle string) Trend {
	n := len(line.Records)
	joined := (n + timelinePoints - 1) / timelinePoints
	unit := timeUnit(int64(n) * line.Width)
	f := Trend{
		Title: "when records were written", Subtitle: subtitle,
		XLabel: fmt.Sprintf("%ss since %s", unit.name, line.Start(0).UTC().Format(time.RFC3339)),
		YLabel: "records in " + reports.TimeWidth(line.Width),
	}
	if joined > 1 {
		f.YLabel += ", mean of " + reports.TimeWidth(int64(joined)*line.Width)
	}
	points := make([]XY, 0, timelinePoints)
	for from := 0; from < n; from += joined {
		to := min(n, from+joined)
		var sum float64
		for _, records := range line.Records[from:to] {
			sum += float64(records)
		}
		middle := float64(from+to) / 2 * float64(line.Width)
		points = append(points, XY{middle / unit.size, sum / float64(to-from)})
	}
	f.Lines = []TrendLine{{Name: "records", Points: points}}
	return f
}

// timeUnit returns the unit in which so many seconds are read.
func timeUnit(seconds int64) unit {
	const minute, hour, day = 60, 3600, 86400
	switch {
	case seconds >= 3*day:
		return unit{day, "day"}
	case seconds >= 3*hour:
		return unit{hour, "hour"}
	case seconds >= 5*minute:
		return unit{minute, "minute"}
	}
	return unit{1, "second"}
}
