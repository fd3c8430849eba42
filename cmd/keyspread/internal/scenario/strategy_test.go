package scenario_test

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
)

// For every kind of key, listed keys must be found, and unknown keys must be reported with their
// position.
func TestListedKeys(t *testing.T) {
	const form = `
name: listed
workload: {%s}
consumers: {service: {rate: 1000/s}}
strategies: [{salted: {keys: [%s], chosen: true}}]
`
	for _, row := range []struct{ workload, valid, invalid, fix string }{
		{"duration: 2s, rate: 500/s, users: {count: 5}, tenants: {count: 2}, key: tenant", "tenant-1", "user-1",
			"use a key from the workload, which is keyed by tenant"},
		{"duration: 2s, rate: 500/s, users: {count: 5}, groups: {count: 2}, key: group", "country-0", "country-2",
			"use a key from the workload, which is keyed by group"},
		{"duration: 2s, rate: 500/s, users: {count: 5}, sessions: {records: 3}, key: session", "user-0/s0", "user-0",
			"use a key from the workload, which is keyed by session"},
		{`replay: {trace: "example:flights", speed: 10000}`, "LAX-LAS", "LAX-LOS", "use a key from the workload"},
		{`duration: 2s, rate: 500/s, profile: "example:npm"`, "react", "raect", "use a key from the workload"},
	} {
		s := read(t, fmt.Sprintf(form, row.workload, row.valid))
		if r := run(t, s, bench.Runner{})[0]; *r.HotKeys != 1 || r.FanOutMax < 2 {
			t.Errorf("%s: %d hot keys on %d partitions", row.valid, *r.HotKeys, r.FanOutMax)
		}
		_, err := scenario.Read(strings.NewReader(fmt.Sprintf(form, row.workload, row.valid+", "+row.invalid)), "t.yaml",
			scenario.Options{})
		invalid := (*config.Error)(nil)
		if !errors.As(err, &invalid) || invalid.Line != 5 || invalid.Field != "strategies[0].salted.keys[1]" ||
			invalid.Fix != row.fix {
			t.Errorf("%s: error %v", row.invalid, err)
		}
	}
}

// Imbalance must grow with skew as in the published curves. If the largest key has share p and
// uses d of N partitions, the lower bound is max(1, N·p/d). Two-choices follows the bound, key
// hashing exceeds it, and d-choices and w-choices stay near 1.
func TestSkewCurves(t *testing.T) {
	testmode.SkipUnlessNightly(t)
	const n, keys = 20, 10_000
	const text = `
name: skew
workload: {duration: 20s, rate: 10000/s, users: {count: 10000, distribution: "zipf:1"}, producers: 5}
topic: {partitions: [20], client: java}
consumers: {count: 20, service: {rate: 100000/s}}
strategies: [key-hash, two-choices, d-choices, w-choices]
`
	before := 0.0 // previous imbalance of two-choices
	for i := range 20 {
		s := read(t, text, fmt.Sprintf("workload.users.distribution=zipf:%.1f", float64(i+1)/10))
		z, sum := float64(i+1)/10, 0.0
		for k := range keys {
			sum += math.Pow(float64(k+1), -z)
		}
		p := 1 / sum
		for _, r := range run(t, s, bench.Runner{KeepNames: true}) {
			d := map[string]float64{"key-hash": 1, "two-choices": 2}[r.Strategy]
			if *r.Imbalance < *r.ImbalanceFloor*(1-1e-12) {
				t.Errorf("z=%.1f, %s: imbalance %v is below the lower bound %v", z, r.Strategy, *r.Imbalance, *r.ImbalanceFloor)
			}
			if d == 0 {
				if *r.Imbalance > map[string]float64{"w-choices": 1.02, "d-choices": 1.15}[r.Strategy] { // d is only an estimate.
					t.Errorf("z=%.1f, %s: imbalance %v, want it even", z, r.Strategy, *r.Imbalance)
				}
				continue
			}
			// With 200,000 records, a share's standard deviation is at most 0.0011.
			floor := max(1, n*p/d)
			if !scalar.EqualWithinAbs(*r.ImbalanceFloor, floor, n*0.005/d) {
				t.Errorf("z=%.1f, %s: floor %v, want %v", z, r.Strategy, *r.ImbalanceFloor, floor)
			}
			if d == 2 {
				if floor > 1.5 && *r.Imbalance > 1.05*floor || *r.Imbalance < before-0.02 {
					t.Errorf("z=%.1f: two-choices imbalance = %v, want the lower bound %v and at least the previous value %v",
						z, *r.Imbalance, floor, before)
				}
				before = *r.Imbalance
			}
		}
	}
}

const onlineScenario = `
name: online
workload:
  duration: 40s
  rate: 1000/s
  users: {count: 500, distribution: "zipf:0.6"}
  hot: [{key: user-8831, rate: 900/s, from: 10s, to: 25s}]
  producers: 3
topic: {partitions: [12], client: java}
consumers: {count: 4, service: {rate: 1200/s}}
strategies: [key-hash, {salted: {above: 300/s, salts: 4}}, {salted: {above: 300/s, salts: 4, detect: online, window: 6s}},
  {isolated: {above: 300/s, topic: hot, partitions: 3, topicSalts: 3, detect: online, window: 6s}}]
changes: [{at: 18s, partitions: 18}]
`

func TestDetectionValidation(t *testing.T) {
	for parameters, want := range map[string]string{
		"top: 3, detect: online":                    "detect: online detection needs a threshold",
		"above: 300/s, window: 6s":                  "window: applies only to online",
		"above: 300/s, detect: offline":             `unknown value "offline"`,
		"above: 300/s, detect: onlin":               "did you mean online?",
		"above: 0/s, detect: online":                "every key is above 0/s",
		"above: 300/s, detect: online, window: 0s":  "window",
		"above: 300/s, detect: online, windows: 3s": "did you mean window?",
		"above: 100 %, detect: online":              "no key can exceed 100%",
	} {
		text := strings.Replace(onlineScenario, "above: 300/s, salts: 4, detect: online, window: 6s", parameters, 1)
		if _, err := scenario.Read(strings.NewReader(text), "t.yaml", scenario.Options{}); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", parameters, err, want)
		}
	}
}
