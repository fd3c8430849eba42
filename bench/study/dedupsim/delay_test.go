package dedupsim

import (
	"encoding/json"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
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

// Random delays must exceed a TTL as often as laterThan predicts. As a control, delays one tick
// longer must not.
func TestDelayDraws(t *testing.T) {
	const n = 20_000
	for _, text := range []string{"uniform:1h..24h", "exponential:6h", "uniform:90s..10m"} {
		d, err := ParseDelay(text)
		if err != nil {
			t.Fatal(err)
		}
		for _, tick := range []Duration{Duration(time.Second), Duration(time.Minute), hour} {
			for _, ttl := range []Duration{0, tick, 5 * tick, 12 * tick} {
				later, offByOne := int64(0), int64(0)
				for i := int64(0); i < n; i++ {
					random := randomAt(1, 77, i)
					drawn := d.draw(tick, i, &random)
					if drawn%tick != 0 {
						t.Fatalf("%s: delay %s is not a multiple of the tick", text, drawn)
					}
					if drawn > ttl {
						later++
					}
					if drawn+tick > ttl {
						offByOne++
					}
				}
				share := d.laterThan(ttl, tick)
				if !within(later, n, share) {
					t.Errorf("%s, tick %s: %d of %d later than %s, expected %g", text, tick, later, n, ttl, share)
				}
				if coarse := d.laterThan(ttl-tick, tick) - share; ttl > 0 && coarse > 0.02 && within(offByOne, n, share) {
					t.Errorf("%s, tick %s: test is too weak to detect an off-by-one delay at TTL %s", text, tick, ttl)
				}
			}
		}
	}
}

func TestDurationJSON(t *testing.T) {
	for _, s := range []Duration{0, 1, Duration(1500 * time.Millisecond), 24 * hour, maxDuration} {
		text, err := json.Marshal(s)
		if err != nil {
			t.Fatal(err)
		}
		var decoded Duration
		if err := json.Unmarshal(text, &decoded); err != nil || math.Abs(float64(decoded-s)) > float64(s)/1e15 {
			t.Errorf("%s: %s, %s, %v", s, text, decoded, err)
		}
	}
	var s Duration
	if err := json.Unmarshal([]byte("1e11"), &s); err == nil {
		t.Error("accepted 3,000 years")
	}
	if err := json.Unmarshal([]byte(`"1h"`), &s); err == nil {
		t.Error("accepted a string")
	}
}

func TestParametersRoundTrip(t *testing.T) {
	p := DefaultSimulation()
	p.Outage = &StoreOutage{hour, 2 * hour, TierAll}
	p.FailurePolicy = dedup.FailClosed
	text, err := json.Marshal(p)
	if err != nil {
		t.Fatal(err)
	}
	var decoded SimulateParameters
	if err := json.Unmarshal(text, &decoded); err != nil {
		t.Fatal(err)
	}
	again, err := json.Marshal(decoded)
	if err != nil || string(again) != string(text) {
		t.Errorf("%v\n%s\n%s", err, text, again)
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
		random := randomAt(1, 1, 1)
		if drawn := d.draw(Duration(time.Second), 0, &random); drawn < 0 {
			t.Fatalf("%q draws %s", text, drawn)
		}
		if share := d.laterThan(hour, Duration(time.Second)); !(share >= 0 && share <= 1) {
			t.Fatalf("%q: share %g", text, share)
		}
	})
}
