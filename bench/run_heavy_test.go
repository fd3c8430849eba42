package bench_test

import (
	"math"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench"
)

// slow has two consumers that get a thousand records a second each, of which they do
// two thousand.
const slow = `
name: slow
workload: {duration: 60s, rate: 2000/s, users: {count: 1000}, arrivals: constant}
topic: {partitions: [2]}
consumers: {members: 2, service: {rate: 2000/s}, changes: [CHANGE]}
strategies: [round-robin]
assert: ["loadMax <= 1"]
`

// TestLoadCountsSlowTimes compares with arithmetic: half a second of work comes each
// second, 30 in all, and what a consumer can do is its speed times its time.
func TestLoadCountsSlowTimes(t *testing.T) {
	for change, want := range map[string]float64{
		"":                                0.5,
		"{at: 1s, member: 1, speed: 0.2}": 30 / (1 + 59*0.2),
		"{at: 10s, member: 1, speed: 0.5, until: 30s}":         30 / (40 + 20*0.5),
		"{at: 10s, member: 1, stop: true, until: 40s}":         30.0 / 30,
		"{at: 10s, member: 1, stop: true, until: 50s}":         30.0 / 20,
		"{at: 10s, member: 0, speed: 2}":                       30.0 / 60, // of the other
		"{at: 0s, member: 1, speed: 0.000001}":                 30 / 60e-6,
		"{at: 30s, member: 1, stop: true, sessionTimeout: 0s}": 45.0 / 60, // the other does it all then
	} {
		for _, threads := range []string{"per-member", "per-partition"} {
			if strings.Contains(change, "sessionTimeout") && threads == "per-partition" {
				want = 30.0 / 60 // the partition goes on, with another owner
			}
			s := read(t, strings.Replace(slow, "CHANGE", change, 1), "consumers.threads="+threads)
			results := run(t, s, bench.RunOptions{})
			r := results[0]
			if math.Abs(r.LoadMax-want) > 0.002*want {
				t.Errorf("%q %s: load %g, want %g", change, threads, r.LoadMax, want)
			}
			warned := len(r.Warnings) > 0 && strings.Contains(r.Warnings[0], "more work than it can do")
			if over := r.LoadMax > 1; warned != over || len(bench.Violations(s, results)) > 0 != over {
				t.Errorf("%q %s: load %g, warnings %q, breaches %v", change, threads, r.LoadMax, r.Warnings, bench.Violations(s, results))
			}
		}
	}
}

// TestLoadOfAddedPartitions: a partition that is there for half of the run can do
// half as much.
func TestLoadOfAddedPartitions(t *testing.T) {
	r := run(t, read(t, `
name: grows
workload: {duration: 20s, rate: 4000/s, arrivals: constant, users: {count: 10}}
topic: {partitions: [4]}
consumers: {members: 8, threads: per-partition, service: {rate: 2000/s}}
strategies: [round-robin]
changes: [{at: 10s, partitions: 8}]
`), bench.RunOptions{})[0]
	// 1000/s on each of 4 for 10 s, then 500/s on each of 8.
	if want := 15.0 / 40; math.Abs(r.LoadMax-want) > 0.001 {
		t.Errorf("load %g, want %g", r.LoadMax, want)
	}
	for i, l := range r.Load {
		if want := map[bool]float64{true: 15000, false: 5000}[i < 4]; math.Abs(l.Even-want) > 2 {
			t.Errorf("even share of partition %d is %g, want %g", i, l.Even, want)
		}
	}
}

// TestSeriesReachesTheDrain of a consumer so slow that it works on for twenty times
// the run, and of one that does for a million times.
func TestSeriesReachesTheDrain(t *testing.T) {
	for speed, drained := range map[string]float64{"0.02": 500, "0.00001": 1e6} {
		r := run(t, read(t, `
name: drains
workload: {duration: 20s, rate: 1000/s, arrivals: constant, users: {count: 10}}
topic: {partitions: [1]}
consumers: {members: 1, service: {rate: 2000/s}, changes: [{at: 0s, member: 0, speed: `+speed+`}]}
strategies: [key-hash]
`), bench.RunOptions{})[0]
		last := r.Series[len(r.Series)-1]
		if end := r.DurationSeconds + r.DrainSeconds; math.Abs(end-drained) > 0.01*drained || last.Seconds < end || last.LagTotal > 0 || len(r.Series) > 600 {
			t.Errorf("speed %s: drained at %g, want %g; %d points until %+v", speed, end, drained, len(r.Series), last)
		}
		if r.Series[0].Seconds != 1 || r.Series[19].Seconds != 20 {
			t.Errorf("speed %s: the run itself has lost its points: %+v", speed, r.Series[:20])
		}
		// The last record came at 20 s and is done in the end.
		if math.Abs(r.AgeMaxSeconds-(drained-20)) > 0.001*drained || math.Abs(r.AgeMaxSeconds-*r.LatencyMaxSeconds) > 1e-9*drained {
			t.Errorf("speed %s: largest age %g, latency %g", speed, r.AgeMaxSeconds, *r.LatencyMaxSeconds)
		}
		if r.LagEpisodes != 1 || *r.LagFromSeconds < 2 || *r.LagFromSeconds > 3 || *r.LagUntilSeconds < drained/4 || *r.LagUntilSeconds > r.DurationSeconds+r.DrainSeconds {
			t.Errorf("speed %s: lag %d times, from %g until %g", speed, r.LagEpisodes, *r.LagFromSeconds, *r.LagUntilSeconds)
		}
	}
}

// TestLagSpells: bursts of twice what a consumer does, each drained before the next.
func TestLagSpells(t *testing.T) {
	r := run(t, read(t, `
name: bursts
workload:
  duration: 60s
  rate: 1/s
  arrivals: constant
  users: {count: 1}
  hot: [{key: user-0, rate: 2000/s, from: 10s, to: 15s}, {key: user-0, rate: 2000/s, from: 30s, to: 35s}]
topic: {partitions: [1]}
consumers: {service: {rate: 1000/s}}
strategies: [key-hash]
`), bench.RunOptions{})[0]
	// 1000/s more than it can do: above 1000 from 11 s on, down to 500 at 19.5 s.
	if r.LagAbove != 1000 || r.LagEpisodes != 2 || *r.LagFromSeconds < 11 || *r.LagFromSeconds > 12 || *r.LagUntilSeconds != 40 || math.Abs(r.LagLongestSeconds-8) > 1 || math.Abs(r.LagTotalSeconds-16) > 2 {
		t.Errorf("above %d: %d times, from %g until %g, longest %g of %g", r.LagAbove, r.LagEpisodes, *r.LagFromSeconds, *r.LagUntilSeconds, r.LagLongestSeconds, r.LagTotalSeconds)
	}
}

// TestHeavyKeys asserts what is said of keys that dominate, by what is known of them:
// twelve salts of user-8831 reach five of six partitions.
func TestHeavyKeys(t *testing.T) {
	results := run(t, read(t, `
name: heavy
workload: {duration: 10s, rate: 1000/s, users: {count: 100}, tenants: {count: 7}, sizes: {uniform: {min: 10B, max: 2KiB}}, hot: [{key: user-8831, rate: 3000/s, from: 2s, to: 6s}]}
topic: {partitions: [6], client: java}
consumers: {service: {rate: 100000/s}}
strategies: [key-hash, {salted: {keys: [user-8831], salts: 12}}, two-choices]
`), bench.RunOptions{})
	for _, r := range results {
		top := r.Heaviest.TopKey
		if r.Tenants != 7 || r.BytesImbalance == nil || *r.BytesImbalance < 1 {
			t.Errorf("%s: %d tenants, imbalance of bytes %v", r.Label, r.Tenants, r.BytesImbalance)
		}
		if len(r.HeavyKeys) != 1 || r.HeavyKeys[0].Name() != "user-8831" || math.Abs(r.HeavyKeys[0].PeakShare-0.75) > 0.01 {
			t.Fatalf("%s: %s", r.Label, asJSON(t, r.HeavyKeys))
		}
		if l := r.Load[r.Heaviest.Slot]; math.Abs(float64(l.Records)/l.Even-*r.Imbalance) > 1e-9 || top.Name() != "user-8831" {
			t.Errorf("%s: heaviest %s of %s", r.Label, asJSON(t, r.Heaviest), asJSON(t, r.Load))
		}
	}
	if n := results[0].Heaviest.TopKey.Records; n < 11_600 || n > 12_400 {
		t.Errorf("%d records of the hot key, want 12,000", n)
	}
	want := [][]bench.KeySplit{{}, {{Partitions: 6, Parts: 12, Possible: 6, Reached: 5}}, {{Partitions: 6, Parts: 2, Possible: 2, Reached: results[2].FanOutMax}}}
	for i, r := range results {
		if got := asJSON(t, r.HeavyKeys[0].Splits); got != asJSON(t, want[i]) {
			t.Errorf("%s: %s, want %s", r.Label, got, asJSON(t, want[i]))
		}
	}
}

// TestTopKeyOfTheHeaviest recounts every key of a small stream without a router of
// its own: with one partition all records are on it.
func TestTopKeyOfTheHeaviest(t *testing.T) {
	r := run(t, read(t, `
name: one
workload: {duration: 10s, rate: 1000/s, arrivals: constant, users: {count: 3, distribution: "zipf:1"}}
topic: {partitions: [1]}
consumers: {service: {rate: 100000/s}}
strategies: [key-hash]
`), bench.RunOptions{})[0]
	// Shares 6/11, 3/11 and 2/11.
	if k := r.Heaviest.TopKey; k.Name() != "user-0" || math.Abs(float64(k.Records)-10000*6.0/11) > 250 {
		t.Errorf("%s has %d records", k.Name(), k.Records)
	}
}

// TestBytesImbalance: sizes are what differs, when all records go in turn.
func TestBytesImbalance(t *testing.T) {
	r := run(t, read(t, small, "topic.partitions=[4]"), bench.RunOptions{})[5]
	if r.Strategy != "round-robin" || *r.Imbalance > 1.002 || *r.BytesImbalance < 1.002 || *r.BytesImbalance > 1.05 {
		t.Errorf("%s: imbalance %g, of bytes %g", r.Strategy, *r.Imbalance, *r.BytesImbalance)
	}
}

func TestBenchmarkNames(t *testing.T) {
	names := bench.NewBenchmarkNames("a b/c")
	for _, want := range []string{
		"Strategy/scenario=a_b_c/strategy=salted(above_500_s,_salts_4)/partitions=6",
		"Strategy/scenario=a_b_c/strategy=salted(above_500_s,_salts_4)/partitions=6#01",
	} {
		if got := names.Row("salted(above=500/s, salts=4)", 6); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
