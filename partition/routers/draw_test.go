package routers

import (
	"math/bits"
	"testing"

	"gotest.tools/v3/assert"
)

// TestMixIsSplitMix64 uses the first outputs of Java's SplittableRandom for seeds 0 and 1.
func TestMixIsSplitMix64(t *testing.T) {
	for _, row := range []struct {
		state uint64
		want  []uint64
	}{
		{0, []uint64{0xE220A8397B1DCDAF, 0x6E789E6AA1B965F4, 0x06C45D188009454F}},
		{1, []uint64{0x910A2DEC89025CC1, 0xBEEB8DA1658EEC67, 0xF893A2EEFB32555E}},
	} {
		for i, want := range row.want {
			if got := mix(row.state + uint64(i+1)*goldenGamma); got != want {
				t.Errorf("state %d, output %d: %#x, want %#x", row.state, i, got, want)
			}
		}
	}
}

// TestDrawAvalanche checks that changing any argument flips half of the output bits. It catches
// arguments that are ignored or that cancel each other.
func TestDrawAvalanche(t *testing.T) {
	const draws = 20_000
	names := map[string]func(i uint64) (a, b uint64){
		"seed":   func(i uint64) (a, b uint64) { return Draw(i, 7, 3, 5), Draw(i+1, 7, 3, 5) },
		"stream": func(i uint64) (a, b uint64) { return Draw(9, i, 3, 5), Draw(9, i+1, 3, 5) },
		"slice":  func(i uint64) (a, b uint64) { return Draw(9, 7, int64(i), 5), Draw(9, 7, int64(i)+1, 5) },
		"index":  func(i uint64) (a, b uint64) { return Draw(9, 7, 3, int(i)), Draw(9, 7, 3, int(i)+1) },
		"slice and index": func(i uint64) (a, b uint64) {
			return Draw(9, 7, int64(i), 5), Draw(9, 7, int64(i)-1, 6)
		},
		"stream and slice": func(i uint64) (a, b uint64) { return Draw(9, i, 3, 5), Draw(9, i-1, 4, 5) },
	}
	for part, pair := range names {
		changed := 0
		for i := range uint64(draws) {
			a, b := pair(i + 1)
			changed += bits.OnesCount64(a ^ b)
		}
		// The standard deviation is 4·√draws ≈ 566. Six deviations give α = 2e-9.
		if off := changed - 32*draws; off > 6*566 || off < -6*566 {
			t.Errorf("%s: %d of %d bits change, want half", part, changed, 64*draws)
		}
	}
}

func TestDrawAtIsDraw(t *testing.T) {
	for i := range 100 {
		if got, want := DrawAt(DrawBase(1, 2, 3), i), Draw(1, 2, 3, i); got != want {
			t.Fatalf("index %d: %#x, want %#x", i, got, want)
		}
	}
}

// Each argument selects an output of the SplitMix64 generator that the previous argument has seeded.
func TestDrawChainsGenerators(t *testing.T) {
	output := func(state uint64, n int) uint64 {
		for range n {
			state += goldenGamma
		}
		return mix(state)
	}
	assert.Equal(t, Draw(9, 2, 3, 4), output(output(output(output(9, 1), 2), 3), 4))
}
