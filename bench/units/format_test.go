package units

import (
	"strconv"
	"strings"
	"testing"
)

func TestFormatPercent(t *testing.T) {
	for share, want := range map[float64]string{
		0.0004: "<0.1%", 0.05: "5.0%", 0.0994: "9.9%", 0.0996: "10%", 0.104: "10%", 0.804: "80%", 15.626: "1,563%",
		0.285: "29%", 0.625: "63%", -0.052: "-5.2%", -0.426: "-43%",
		0.994: "99%", 0.995: "99.5%", 0.997: "99.7%", 0.9997: ">99.9%",
		1 + 1e-12: "100%", 1.0002: "100.02%", 1.003: "100.3%", 1.006: "101%",
	} {
		if got := FormatPercent(share); got != want {
			t.Errorf("%v: got %s, want %s", share, got, want)
		}
	}
}

func TestFormatUtilisation(t *testing.T) {
	for limit, tests := range map[float64]map[float64]string{
		0.8: {
			0.796: "80%", 0.7999: "80%", 0.8 + 1e-12: "80%", 0.800003: "80.0003%", 0.8004: "80.04%", 0.801: "80.1%",
			0.804: "80.4%", 0.806: "81%", 0.997: "99.7%", 0.9997: ">99.9%", 1.0002: "100.02%", 0: "0%", 1e-6: "<0.1%",
		},
		0.834:    {0.833: "83%", 0.834: "83%", 0.8343: "83.43%", 0.8348: "83.5%", 0.836: "84%"},
		0.667:    {0.664: "66%", 0.666: "66.6%", 0.667: "66.7%", 0.668: "67%"},
		2.0 / 3:  {2.0 / 3: "66.7%", 0.6668: "67%"},
		6.0 / 13: {6.0 / 13: "46%", 0.4617: "46.21%", 0.463: "46.3%"}, // The limit is printed as 46.2%.
		0.0998:   {0.0996: "9.96%", 0.0999: "10%"},
		0.0001:   {0.00005: "0.01%", 0.00012: "0.012%"},
		0.9998:   {0.9997: "99.97%", 0.9999: "99.99%"},
		1:        {0.9997: ">99.9%", 1: "100%", 1.004: "100.4%"},
	} {
		for share, want := range tests {
			if got := FormatUtilisation(share, limit); got != want {
				t.Errorf("%v with the limit %v: got %s, want %s", share, limit, got, want)
			}
		}
	}
}

func TestFormatLimit(t *testing.T) {
	for limit, want := range map[float64]string{
		0.8: "80%", 0.825: "82.5%", 0.82125: "82.125%", 0.07: "7%", 0.0001: "0.01%", 1: "100%",
		0.8000000000000002: "80%", 2.0 / 3: "66.7%", 1 - 1.0/3000: "99.96666667%",
	} {
		if got := FormatLimit(limit); got != want {
			t.Errorf("%v: got %s, want %s", limit, got, want)
		}
	}
}

func TestPrintedShareAndLimitCompareAsTheRealOnes(t *testing.T) {
	read := func(text string) float64 {
		x, err := strconv.ParseFloat(strings.Trim(text, "<>%"), 64)
		if err != nil {
			t.Fatal(err)
		}
		return x
	}
	for i := 1.0; i < 97; i++ {
		for _, limit := range []float64{i / 97, i / 100, i/100 + 0.005, i/100 + 0.0034} {
			for _, distance := range []float64{-6e-3, -4e-3, -4e-4, -1e-5, 0, 1e-8, 1e-5, 4e-4, 4e-3, 6e-3} {
				share, bound := FormatUtilisation(limit+distance, limit), FormatLimit(limit)
				if (read(share) > read(bound)) != (distance > 0) {
					t.Errorf("%v and %v are printed as %s and %s", limit+distance, limit, share, bound)
				}
			}
		}
	}
}
