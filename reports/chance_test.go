package reports

import (
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
)

// TestNoiseOrReal: the word beside the verdict for each case of p-values, of which
// either may be missing.
func TestNoiseOrReal(t *testing.T) {
	p := func(x float64) *float64 { return &x }
	hot := func(excess float64) *placement.HotKey { return &placement.HotKey{ExcessShare: &excess} }
	for name, row := range map[string]struct {
		r    placement.Spread
		want string
	}{
		"chance":                   {placement.Spread{Imbalance: p(1.59), ImbalancePValue: p(0.18), PValue: p(0.4)}, "noise"},
		"at the limit":             {placement.Spread{Imbalance: p(1.59), ImbalancePValue: p(0.01)}, "noise"},
		"rare":                     {placement.Spread{Imbalance: p(1.59), ImbalancePValue: p(0.0099), PValue: p(0.4)}, "real"},
		"uneven keys":              {placement.Spread{Imbalance: p(1.02), ImbalancePValue: p(0.3), PValue: p(1e-9)}, "real"},
		"a hot key, p = 0.60":      {placement.Spread{Imbalance: p(2.09), ImbalancePValue: p(0.6), HotKey: hot(0.96), Floor: p(1.14)}, "real: one key"},
		"heavy by its company":     {placement.Spread{Imbalance: p(1.3), ImbalancePValue: p(0.6), HotKey: hot(0.96), Floor: p(1)}, "noise"},
		"less than half of it":     {placement.Spread{Imbalance: p(1.3), ImbalancePValue: p(0.6), HotKey: hot(0.4), Floor: p(1.1)}, "noise"},
		"a hot key and a bad hash": {placement.Spread{Imbalance: p(4), ImbalancePValue: p(0.001), HotKey: hot(0.96), Floor: p(1.14)}, "real"},
		"few keys":                 {placement.Spread{Imbalance: p(1.3), Occupancy: &placement.Occupancy{KeysMaxPValue: 0.7}}, "noise"},
		"few keys on one":          {placement.Spread{Imbalance: p(1.3), Occupancy: &placement.Occupancy{KeysMaxPValue: 0.001}}, "real"},
		"not tested":               {placement.Spread{Imbalance: p(1.3)}, "n/a"},
		"no load":                  {placement.Spread{}, "n/a"},
	} {
		row.r.Keys, row.r.Partitions = 100, 12
		if got := noiseOrReal(&row.r); got != row.want {
			t.Errorf("%s: %s, want %s", name, got, row.want)
		}
	}
	one := placement.Spread{Keys: 9, Partitions: 1, Imbalance: p(1), ImbalancePValue: p(1)}
	if got := noiseOrReal(&one); got != "n/a" {
		t.Errorf("one partition: %s", got)
	}
	// Of records without keys, a fair hash explains an even load, and nothing tells
	// why another is not.
	even := placement.ObservedSpread([]placement.Load{{Records: 97}, {Records: 73}, {Records: 81}}, placement.Records)
	odd := placement.ObservedSpread([]placement.Load{{Records: 970}, {Records: 73}, {Records: 81}}, placement.Records)
	inBytes := placement.ObservedSpread([]placement.Load{{Bytes: 970}, {Bytes: 73}}, placement.Bytes)
	if got := noiseOrReal(even) + ", " + noiseOrReal(odd) + ", " + noiseOrReal(inBytes); got != "noise, n/a, n/a" || *odd.PValue >= metrics.Significance {
		t.Error(got)
	}
}

// TestTopicsTitle: the heading names all topics, each counted once.
func TestTopicsTitle(t *testing.T) {
	for want, inputs := range map[string][]string{
		"2 topics: orders, pay":                       {"orders", "pay"},
		"1 topic: orders (audit), orders (billing)":   {"orders (audit)", "orders (billing)"},
		"8 topics: a, b, c, d, e, f, 2 more":          {"a", "b", "c", "d", "e", "f", "g", "h"},
		"2 topics: orders, orders (billing), pay (x)": {"orders", "orders (billing)", "pay (x)"},
	} {
		var results []*placement.Spread
		for _, input := range inputs {
			r := placement.ObservedSpread([]placement.Load{{Records: 9}, {Records: 7}}, placement.Records)
			r.Input = input
			results = append(results, r)
		}
		var b strings.Builder
		if err := Spreads(&b, Text, results); err != nil || !strings.HasPrefix(b.String(), want+"\n\n") {
			t.Errorf("%v, want %q first in\n%s", err, want, b.String())
		}
		if got := SavedSpreads(results).heading(); got != "Balance: "+want {
			t.Error(got)
		}
	}
}
