package figures

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/reports"
)

// Sweep returns the figure of spreads of one key source at many counts: the
// imbalance of each client against the count. Clients that agree at every count
// share a line; one that places no record by its key has none. It is false if no
// line is left.
func Sweep(results []*placement.Spread) (f Curves, ok bool) {
	first := results[0]
	f = Curves{
		Title:    fmt.Sprintf("imbalance%s against %s count", ofBytes(first), first.Unit),
		Subtitle: reports.SpreadTitle(first), XLabel: first.Unit + "s", Unit: string(first.By),
	}
	var names [][]string // of each line
	for _, client := range placement.ByClient(results) {
		client = slices.CompactFunc(client, func(a, b *placement.Spread) bool { return a.Partitions == b.Partitions }) // a curve has each once
		line := lineOf(client)
		if len(line.Points) == 0 {
			continue
		}
		// Clients that leave out keys have shares of their own.
		if share := topShare(client[len(client)-1]); len(f.Lines) == 0 || share < f.TopShare {
			f.TopShare = share
		}
		at := slices.IndexFunc(f.Lines, func(l Line) bool { return slices.Equal(l.Points, line.Points) })
		if at < 0 {
			at = len(f.Lines)
			f.Lines, names = append(f.Lines, line), append(names, nil)
		}
		names[at] = append(names[at], client[0].Client)
	}
	for i, list := range names {
		f.Lines[i].Name = nameList(list)
	}
	return f, len(f.Lines) > 0
}

// lineOf returns the line of one client's results.
func lineOf(results []*placement.Spread) Line {
	var line Line
	for _, r := range results {
		if r.Imbalance != nil {
			line.Points = append(line.Points, Point{float64(r.Partitions), *r.Imbalance})
		}
	}
	return line
}

// topShare returns the share of the heaviest key as far as the floor tells it: 0 if
// the key is lighter than a mean partition.
func topShare(r *placement.Spread) float64 {
	if r.Floor == nil || *r.Floor <= 1 {
		return 0
	}
	return min(1, *r.Floor/float64(r.Partitions))
}

// nameList returns names as a legend shows them.
func nameList(names []string) string {
	switch {
	case len(names) == 1:
		return names[0]
	case len(names) == 2:
		return names[0] + ", " + names[1]
	}
	return fmt.Sprintf("%s, %s and %d more", names[0], names[1], len(names)-2)
}
