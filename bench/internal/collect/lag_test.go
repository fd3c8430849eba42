package collect

import (
	"testing"
)

// With a threshold of 10, an episode ends at a lag of 5 or less.
func TestLagEpisodes(t *testing.T) {
	l := &Lag{}
	for i, worst := range []int64{0, 11, 8, 12, 5, 10, 40, 6, 6, 0} {
		l.samples = append(l.samples, LagSample{Time: int64(i), Worst: worst, Peak: worst})
	}
	if got, want := l.Episodes(10), (LagEpisodes{Count: 2, Longest: 3}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
	if got := l.Episodes(40); got != (LagEpisodes{}) {
		t.Errorf("got %+v, want no episodes", got)
	}
	l = &Lag{step: 60, samples: []LagSample{{Time: 60}, {Time: 120, Peak: 11}}}
	if got, want := l.Episodes(10), (LagEpisodes{Count: 1, Longest: 60}); got != want {
		t.Errorf("between samples: %+v, want %+v", got, want)
	}
}

func TestLagStep(t *testing.T) {
	const second = 1_000_000_000
	for _, row := range [][2]int64{{1, 1}, {second, second / 10}, {600 * second, second}, {10_000 * second, second},
		{10_001 * second, 2 * second}, {86400 * second, 9 * second}} {
		if got := LagStep(row[0]); got != row[1] {
			t.Errorf("LagStep(%d) = %d, want %d", row[0], got, row[1])
		}
	}
}
