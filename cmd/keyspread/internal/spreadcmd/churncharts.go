package spreadcmd

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
)

// mainChart returns the chart "churn". The basis is a sentence on the input. Only a single change of the client or the encoding
// has no such chart.
func (s *ChurnResults) mainChart(basis string) *document.Chart {
	if c := s.growthChart(); c != nil {
		return c
	}
	return s.comparisonChart(basis)
}

// growthChart shows the keys that move for every larger count. Where the tables have a share, the chart has the same.
func (s *ChurnResults) growthChart() *document.Chart {
	shares := map[int]float64{}
	for _, r := range s.Resizes {
		shares[r.Partitions] = r.KeysMovedShare
	}
	var first *placement.Movement
	if w := s.Sweep; w != nil && w.Keys > 0 {
		first = &placement.Movement{Input: w.Input, From: w.From, To: w.To, Keys: w.Keys, Findings: w.Findings}
		for _, r := range w.Counts {
			shares[r.Partitions] = *r.KeysMovedShare
		}
	}
	if first == nil && (s.Resizes == nil || len(s.Changes) == 0) {
		return nil
	}
	if first == nil {
		first = s.Changes[0]
	}
	var named []int
	for _, m := range s.Changes {
		if m.Keys > 0 && m.To.Partitions > m.From.Partitions {
			shares[m.To.Partitions] = *m.KeysMovedShare
			named = append(named, m.To.Partitions)
		}
	}
	const mostLabels = 6 // More would hide the line.
	if len(named) > mostLabels {
		named = nil
	}
	var resizes []metrics.Resize
	for _, n := range slices.Sorted(maps.Keys(shares)) {
		resizes = append(resizes, metrics.Resize{Partitions: n, KeysMovedShare: shares[n]})
	}
	charts := &reports.Charts{GeneratedKeys: s.Generated, Notes: reports.Cautions(first.Findings)}
	if !s.AssumedKeys {
		charts.Source, charts.DistinctKeys = first.Input, first.Keys
	}
	charts.Notes = append(charts.Notes, fmt.Sprintf("The producers use %s.", reports.Partitioner(first.From.Client.Name)))
	if !keepsMapping(first) {
		charts.Notes = append(charts.Notes, "With each new count, the client or the key encoding changes too.")
	}
	return charts.Churn(first.From.Partitions, resizes, named...)
}

// comparisonChart shows changes that do more than add partitions. It returns nil for a single change.
func (s *ChurnResults) comparisonChart(basis string) *document.Chart {
	const mostRows = 20 // that a figure has room for
	changes := slices.DeleteFunc(slices.Clone(s.Changes), func(m *placement.Movement) bool { return m.Keys == 0 })
	if len(changes) < 2 {
		return nil
	}
	moved := layout.Axis("keys that change their partition", units.KindShare)
	c := &document.Chart{Name: string(reports.Churn), Subtitle: basis, X: moved}
	var shares []float64
	for _, m := range changes {
		share := *m.KeysMovedShare
		shares = append(shares, share)
		if len(changes) <= mostRows {
			c.Dots = append(c.Dots, document.Dot{Name: s.changeName(m), Value: share, High: share})
			continue
		}
		c.X, c.Y = layout.Axis("new partition count", units.KindCount), moved
		c.AddPoint(m.From.Client.Name, float64(m.To.Partitions), share).Join = document.Unjoined
	}
	c.Title = fmt.Sprintf("These changes move from %s to %s of the keys", units.FormatPercent(slices.Min(shares)),
		units.FormatPercent(slices.Max(shares)))
	return c
}

func flowChart(r *placement.Movement, name string) *document.Chart {
	m := &document.HeatMap{Rows: r.From.Partitions, Columns: r.To.Partitions}
	for _, f := range r.Flow {
		m.Cells = append(m.Cells, document.HeatCell{Row: f.From, Column: f.To, Value: float64(f.Keys)})
	}
	var inputName string
	if r.Input != "" {
		inputName = r.Input + "."
	}
	return &document.Chart{
		Name:     "churn-" + words.TopicName(r.From) + "-to-" + words.TopicName(r.To),
		Title:    fmt.Sprintf("Where the keys go: %s of them change their %s", units.FormatPercent(cell.OrNaN(r.KeysMovedShare)), r.To.Client.Unit),
		Subtitle: words.Paragraph(inputName, fmt.Sprintf("From %s. Calculated for %s.", name, words.KeysRead(r.Keys, r.Findings))),
		X:        layout.Axis("new "+r.To.Client.Unit, units.KindCount),
		Y:        layout.Axis("old "+r.From.Client.Unit, units.KindCount),
		HeatMap:  m,
	}
}
