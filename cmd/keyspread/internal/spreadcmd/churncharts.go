package spreadcmd

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// comparisonChart shows all changes and the whole sweep together. It returns nil for a single change.
func (s *ChurnResults) comparisonChart() *document.Chart {
	const mostRows = 20 // that a figure has room for
	changes := slices.DeleteFunc(slices.Clone(s.Changes), func(m *placement.Movement) bool { return m.Keys == 0 })
	c := &document.Chart{Name: "churn", X: layout.Axis("keys that change their partition", units.KindShare)}
	var all []document.Dot
	for _, m := range changes {
		all = append(all, document.Dot{Name: s.changeName(m), Value: *m.KeysMovedShare, High: *m.KeysMovedShare})
	}
	switch {
	case s.Sweep != nil && s.Sweep.Keys > 0:
		var points []document.Point
		for _, r := range s.Sweep.Counts {
			points = append(points, document.Point{X: float64(r.Partitions), Y: *r.KeysMovedShare})
			name := s.changeName(&placement.Movement{From: s.Sweep.From, To: s.Sweep.To.Resized(r.Partitions)})
			all = append(all, document.Dot{Name: name, Value: *r.KeysMovedShare})
		}
		c = layout.NewChurnChart(s.Sweep.From.Partitions, points)
		for _, m := range changes {
			c.AddPoint("to a count that you named", float64(m.To.Partitions), *m.KeysMovedShare).Join = document.Unjoined
		}
	case len(changes) < 2:
		return nil
	case len(changes) <= mostRows:
		c.Dots = all
	default:
		c.X, c.Y = layout.Axis("new partition count", units.KindCount), c.X
		for _, m := range changes {
			c.AddPoint(m.From.Client.Name, float64(m.To.Partitions), *m.KeysMovedShare).Join = document.Unjoined
		}
	}
	least := slices.MinFunc(all, func(a, b document.Dot) int { return cmp.Compare(a.Value, b.Value) })
	c.Title = fmt.Sprintf("Going from %s moves the fewest keys: %s", least.Name, units.FormatPercent(least.Value))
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
		Title:    fmt.Sprintf("Going from %s moves %s of the keys", name, units.FormatPercent(cell.OrNaN(r.KeysMovedShare))),
		Subtitle: words.Paragraph(inputName, fmt.Sprintf("Calculated for %s.", words.KeysRead(r.Keys, r.Findings))),
		X:        layout.Axis("new "+r.To.Client.Unit, units.KindCount),
		Y:        layout.Axis("old "+r.From.Client.Unit, units.KindCount),
		HeatMap:  m,
	}
}
