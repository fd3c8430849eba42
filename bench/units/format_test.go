package units

import "testing"

func TestFormatUtilisation(t *testing.T) {
	for share, want := range map[float64]string{
		0.7999: "80.0%", 0.8 + 1e-12: "80.0%", 0.800003: "80.0003%", 0.8004: "80.04%", 0.801: "80.1%", 1.0002: "100.02%",
	} {
		if got := FormatUtilisation(share, 0.8); got != want {
			t.Errorf("%v: got %s, want %s", share, got, want)
		}
	}
}
