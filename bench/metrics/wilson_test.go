package metrics_test

import (
	"math"
	"testing"

	"github.com/keyspread/keyspread/bench/metrics"
)

// TestWilson compares with the solutions p of |hits/trials - p| = 1.96 sqrt(p(1-p)/trials),
// found by bisection.
func TestWilson(t *testing.T) {
	for _, row := range []struct {
		hits, trials int64
		low, high    float64
	}{{95, 100, 0.888250, 0.978456}, {0, 10, 0, 0.277533}, {10, 10, 0.722467, 1}, {1, 2, 0.094531, 0.905469}} {
		low, high := metrics.Wilson(row.hits, row.trials)
		if math.Abs(low-row.low) > 1e-5 || math.Abs(high-row.high) > 1e-5 {
			t.Errorf("%d of %d: %.6f to %.6f, want %.6f to %.6f", row.hits, row.trials, low, high, row.low, row.high)
		}
	}
}

// With a single split key, the maximum load is the same in every placement.
func TestSplitKeys(t *testing.T) {
	for _, row := range []struct {
		parts          int
		load, heaviest int64
	}{{12, 1200, 100}, {6, 1200, 200}, {5, 1204, 241}, {1, 1200, 1200}} {
		var w metrics.Weights
		w.AddSplit(row.load, row.parts)
		for heaviest, want := range map[int64]int64{row.heaviest: 1000, row.heaviest + 1: 0} {
			if reached, ok := w.CountOverloads(12, heaviest, 1000, 7); !ok || reached != want {
				t.Errorf("%d records in %d parts reach %d in %d placements of 1000, want %d", row.load, row.parts, heaviest, reached, want)
			}
		}
	}
	// Two keys that each cover 2 of 12 consecutive partitions overlap with probability 3/12.
	var w metrics.Weights
	w.AddSplit(200, 2)
	w.AddSplit(200, 2)
	const all = 100_000
	reached, _ := w.CountOverloads(12, 200, all, 7)
	if share := float64(reached) / all; math.Abs(share-0.25) > 5*math.Sqrt(0.25*0.75/all) {
		t.Errorf("the keys overlap in %.4f of the placements, want 0.25", share)
	}
}
