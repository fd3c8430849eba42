package figures

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/reports/document"
)

func TestLargeHeatMapKeepsItsTotal(t *testing.T) {
	m, random, want := &document.HeatMap{Rows: 500, Columns: 999}, rand.New(rand.NewPCG(1, 2)), 0
	for i := range 20_000 {
		m.Cells = append(m.Cells, document.HeatCell{Row: random.IntN(500), Column: random.IntN(999), Value: float64(i % 3)})
		want += i % 3
	}
	got := inline(t, &document.Chart{HeatMap: m}, 900)
	total := 0
	for _, value := range got.Values {
		var keys int
		fmt.Sscanf(value[strings.Index(value, ":"):], ": %d keys", &keys)
		total += keys
	}
	if total != want || len(got.Values) > maxRegions || got.size > 100<<10 {
		t.Errorf("got %d keys in %d regions and %d bytes, want %d keys", total, len(got.Values), got.size, want)
	}
}

func TestHeatMapColours(t *testing.T) {
	m := &document.HeatMap{Rows: 128, Columns: 128, Cells: []document.HeatCell{
		{Row: 0, Column: 0, Value: 5}, {Row: 1, Column: 0, Value: 2}, {Row: 127, Column: 1, Value: 4},
	}}
	colour, _ := heatColours(binCells(m, 2, 2))
	if colour(0, 0) != shades("Greys", 8)[5] || colour(63, 0) != shades("Purples", 5)[2] || colour(1, 1) != nil {
		t.Error("want dark grey for 7 keys that mostly stay, medium purple for 4 that move, and no colour without keys")
	}
}
