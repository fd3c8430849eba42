package dedupcmd

import (
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

func TestParseDelay(t *testing.T) {
	for text, want := range map[string]string{
		"6h":                 "6h",
		"fixed:90s":          "1m30s",
		"uniform:1h..24h":    "uniform:1h..24h",
		"uniform:30m..1d":    "uniform:30m..24h",
		"exponential:6h":     "exponential:6h",
		"list:1h, 2h30m,10s": "list:1h,2h30m,10s",
		"0s":                 "0s",
	} {
		d, err := ParseDelay(text)
		if err != nil || d.String() != want {
			t.Errorf("%q: %q, %v", text, d, err)
			continue
		}
		again, err := ParseDelay(d.String())
		if err != nil || again.String() != want {
			t.Errorf("%q does not round-trip: %q, %v", want, again, err)
		}
	}
	for text, want := range map[string]string{
		"":                "duration",
		"6":               "duration",
		"uniform:1h":      "uniform:1h..24h",
		"uniform:2h..1h":  "minimum",
		"pareto:1h":       "unknown distribution",
		"-1h":             "-1h",
		"exponential:0s":  "positive",
		"list:":           "duration",
		"fixed:1000000h":  "years",
		"99999999999999d": "too long",
	} {
		if _, err := ParseDelay(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func TestDurationJSON(t *testing.T) {
	text, err := json.Marshal([]Duration{0, Duration(1500 * time.Millisecond), 24 * hour})
	if string(text) != "[0,1.5,86400]" || err != nil {
		t.Errorf("got %s, %v", text, err)
	}
}

func FuzzParseDelay(f *testing.F) {
	for _, text := range []string{"6h", "uniform:1h..24h", "exponential:6h", "list:1h,2h", "fixed:1.5d", ":", "uniform:..",
		"list:,"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		d, err := ParseDelay(text)
		if err != nil {
			return
		}
		again, err := ParseDelay(d.String())
		if err != nil || again.String() != d.String() {
			t.Fatalf("%q formats as %q, which does not round-trip: %v", text, d, err)
		}
		if drawn := d.draw(0, rand.New(rand.NewPCG(1, 1))); drawn < 0 || drawn%resolution != 0 {
			t.Fatalf("%q draws %s", text, drawn)
		}
	})
}

func TestDurationString(t *testing.T) {
	for want, d := range map[string]Duration{"7d": 7 * 24 * hour, "24h": 24 * hour, "49h": 49 * hour} {
		if got := d.String(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
