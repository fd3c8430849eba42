package hotkeys_test

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// phases returns the start time and hot keys of each phase of s.
func phases(s hotkeys.Source) (starts []int64, keys [][]int32) {
	for now := int64(0); ; {
		hot, until := s.Hot(now)
		starts, keys = append(starts, now), append(keys, slices.Clone(hot))
		if until == hotkeys.Forever {
			return starts, keys
		}
		now = until
	}
}

var vip = hotkeys.Rates{
	Base: []float64{50, 10, 30, 10, 0},
	Windows: []hotkeys.Window{
		{Key: 1, From: 100, To: 300, Rate: 25}, // 35/s including the base
		{Key: 4, From: 200, To: 400, Rate: 60}, // 60/s
		{Key: 1, From: 250, To: 350, Rate: 30}, // 65/s until time 300, then 40/s
	},
}

// The expected keys were worked out by hand. At times 0, 100, 200, 250, 300, 350 and 400, the
// total rate becomes 100, 125, 185, 215, 190, 160 and 100.
func TestSourcesOfKnownRates(t *testing.T) {
	source := func(s hotkeys.Source, err error) hotkeys.Source {
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	for _, row := range []struct {
		name   string
		source hotkeys.Source
		starts []int64
		keys   [][]int32
	}{
		{
			"top 2", source(hotkeys.Top(vip, 2)), []int64{0, 100, 200, 250, 300, 400}, [][]int32{
				{0, 2}, {0, 1}, {0, 4}, {1, 4}, {0, 4}, {0, 2},
			},
		},
		{"top 9", source(hotkeys.Top(vip, 9)), []int64{0, 200, 400}, [][]int32{{0, 1, 2, 3}, {0, 1, 2, 3, 4}, {0, 1, 2, 3}}},
		{
			"above 30/s", source(hotkeys.AboveRate(vip, 30)), []int64{0, 100, 200, 350, 400}, [][]int32{
				{0}, {0, 1}, {0, 1, 4}, {0, 4}, {0},
			},
		},
		{
			"above 0/s", source(hotkeys.AboveRate(vip, 0)), []int64{0, 200, 400}, [][]int32{
				{0, 1, 2, 3}, {0, 1, 2, 3, 4}, {0, 1, 2, 3},
			},
		},
		{
			"above 28%", source(hotkeys.AboveShare(vip, .28)), []int64{0, 100, 200, 250, 300, 350, 400},
			[][]int32{{0, 2}, {0}, {4}, {1}, {4}, {0, 4}, {0, 2}},
		},
		{"list", hotkeys.List(4, 2, 4), []int64{0}, [][]int32{{2, 4}}},
		{"empty list", hotkeys.List(), []int64{0}, [][]int32{{}}},
	} {
		starts, keys := phases(row.source)
		if !slices.Equal(starts, row.starts) || !slices.EqualFunc(keys, row.keys, slices.Equal) {
			t.Errorf("%s: %v at %v, want %v at %v", row.name, keys, starts, row.keys, row.starts)
		}
	}

	// The threshold is exclusive.
	if hot, _ := source(hotkeys.AboveShare(vip, .5)).Hot(0); len(hot) > 0 {
		t.Errorf("keys exactly at the threshold are hot: %v", hot)
	}
	ever, always := hotkeys.Ever(source(hotkeys.Top(vip, 2)))
	if !slices.Equal(ever, []int32{0, 1, 2, 4}) || len(always) > 0 {
		t.Errorf("ever hot %v, always %v", ever, always)
	}
	ever, always = hotkeys.Ever(source(hotkeys.AboveRate(vip, 30)))
	if !slices.Equal(ever, []int32{0, 1, 4}) || !slices.Equal(always, []int32{0}) {
		t.Errorf("ever hot %v, always %v", ever, always)
	}
}

func TestSourcesAgreeWithRankingAllKeys(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		n := rapid.IntRange(1, 12).Draw(t, "keys")
		var r hotkeys.Rates
		for range n {
			r.Base = append(r.Base, float64(rapid.IntRange(0, 5).Draw(t, "rate")))
		}
		for range rapid.IntRange(0, 6).Draw(t, "windows") {
			from := rapid.Int64Range(0, 30).Draw(t, "from")
			r.Windows = append(r.Windows, hotkeys.Window{
				Key: rapid.Int32Range(0, int32(n-1)).Draw(t, "key"), From: from,
				To:   from + rapid.Int64Range(1, 30).Draw(t, "length"),
				Rate: float64(rapid.IntRange(0, 5).Draw(t, "more")),
			})
		}
		ends := make([]int64, n)
		for range rapid.IntRange(0, 6).Draw(t, "overrides") {
			key := rapid.Int32Range(0, int32(n-1)).Draw(t, "key")
			from := ends[key] + rapid.Int64Range(0, 5).Draw(t, "gap")
			ends[key] = from + rapid.Int64Range(1, 20).Draw(t, "length")
			rate := float64(rapid.IntRange(0, 9).Draw(t, "override"))
			r.Overrides = append(r.Overrides, hotkeys.Window{Key: key, From: from, To: ends[key], Rate: rate})
		}
		at := func(now int64) (rates []float64, total float64) {
			rates = slices.Clone(r.Base)
			for _, w := range r.Windows {
				if w.From <= now && now < w.To {
					rates[w.Key] += w.Rate
				}
			}
			for _, rate := range rates {
				total += rate
			}
			for _, w := range r.Overrides {
				if w.From <= now && now < w.To {
					rates[w.Key] += w.Rate - r.Base[w.Key]
				}
			}
			return rates, total
		}
		top, share, rate := rapid.IntRange(1, 14).Draw(t, "top"),
			rapid.SampledFrom([]float64{0, .1, .25, .5}).Draw(t, "share"), float64(rapid.IntRange(0, 9).Draw(t, "above"))
		for name, kind := range map[string]struct {
			source func() (hotkeys.Source, error)
			want   func(rates []float64, total float64) []int32
		}{
			"top": {func() (hotkeys.Source, error) { return hotkeys.Top(r, top) }, func(rates []float64, _ float64) []int32 {
				var keys []int32
				for k, rate := range rates {
					if rate > 0 {
						keys = append(keys, int32(k))
					}
				}
				slices.SortStableFunc(keys, func(a, b int32) int { return cmp.Compare(rates[b], rates[a]) })
				keys = keys[:min(top, len(keys))]
				slices.Sort(keys)
				return keys
			}},
			"share": {func() (hotkeys.Source, error) { return hotkeys.AboveShare(r, share) },
				func(rates []float64, total float64) []int32 {
					return above(rates, share*total)
				}},
			"rate": {func() (hotkeys.Source, error) { return hotkeys.AboveRate(r, rate) },
				func(rates []float64, _ float64) []int32 {
					return above(rates, rate)
				}},
		} {
			s, err := kind.source()
			if err != nil {
				t.Fatal(err)
			}
			until, last := int64(0), []int32(nil)
			for now := int64(0); now < 70; now++ {
				hot, next := s.Hot(now)
				if want := kind.want(at(now)); !slices.Equal(hot, want) {
					t.Fatalf("%s at %d: %v, want %v", name, now, hot, want)
				}
				if now > 0 && now < until && !slices.Equal(hot, last) {
					t.Fatalf("%s changed at %d, before its expiry at %d", name, now, until)
				}
				if now > 0 && now == until && slices.Equal(hot, last) {
					t.Fatalf("%s expired at %d without changing", name, now)
				}
				if next <= now {
					t.Fatalf("%s at %d: expiry %d is not in the future", name, now, next)
				}
				until, last = next, slices.Clone(hot)
			}
		}
	})
}

func above(rates []float64, limit float64) (keys []int32) {
	for k, rate := range rates {
		if rate > limit {
			keys = append(keys, int32(k))
		}
	}
	return keys
}

func TestSourceErrors(t *testing.T) {
	nan := math.NaN()
	for want, newSource := range map[string]func() (hotkeys.Source, error){
		"top 0 keys":        func() (hotkeys.Source, error) { return hotkeys.Top(vip, 0) },
		"share 1 must be":   func() (hotkeys.Source, error) { return hotkeys.AboveShare(vip, 1) },
		"share NaN must be": func() (hotkeys.Source, error) { return hotkeys.AboveShare(vip, nan) },
		"rate -1 must be":   func() (hotkeys.Source, error) { return hotkeys.AboveRate(vip, -1) },
		"rate of key 1 is NaN": func() (hotkeys.Source, error) {
			return hotkeys.Top(hotkeys.Rates{Base: []float64{1, nan}}, 1)
		},
		"window 0: key 2 is out of range": windowed(hotkeys.Window{Key: 2, To: 1}),
		"window 0: from 5 to 5 ns":        windowed(hotkeys.Window{From: 5, To: 5}),
		"window 0: from -1 to 5 ns":       windowed(hotkeys.Window{From: -1, To: 5}),
		"window 0: rate is -3":            windowed(hotkeys.Window{To: 5, Rate: -3}),
		"window 0: rate is +Inf: must be": windowed(hotkeys.Window{To: 5, Rate: math.Inf(1)}),
	} {
		if _, err := newSource(); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}

func windowed(w hotkeys.Window) func() (hotkeys.Source, error) {
	return func() (hotkeys.Source, error) {
		return hotkeys.AboveRate(hotkeys.Rates{Base: []float64{1, 1}, Windows: []hotkeys.Window{w}}, 1)
	}
}
