package splitmix

import "testing"

// The expected values are the outputs of Vigna's splitmix64.c for seed 0.
func TestKnownAnswers(t *testing.T) {
	var s Source
	for _, want := range []uint64{0xe220a8397b1dcdaf, 0x6e789e6aa1b965f4, 0x06c45d188009454f} {
		if got := s.Uint64(); got != want {
			t.Errorf("got %#x, want %#x", got, want)
		}
	}
}
