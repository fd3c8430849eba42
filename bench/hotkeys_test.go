package bench_test

import (
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// The expected values are computed by hand for a run of 100 s.
// Key 1 is hot at 10-30 s and 50-60 s, and key 2 from 40 s onwards.
func TestDetectionScore(t *testing.T) {
	truth, err := hotkeys.AboveRate(hotkeys.Rates{Base: []float64{0, 1, 1, 1, 1}, Windows: []hotkeys.Window{
		{Key: 1, From: 10e9, To: 30e9, Rate: 9}, {Key: 1, From: 50e9, To: 60e9, Rate: 9},
		{Key: 2, From: 40e9, To: 300e9, Rate: 9},
	}}, 5)
	if err != nil {
		t.Fatal(err)
	}
	r := bench.Detected(truth, 100e9, []hotkeys.Transition{
		{Key: 1, Source: 0, At: 12e9, Hot: true}, // 2 s late
		{Key: 1, Source: 1, At: 15e9, Hot: true}, // 5 s late
		{Key: 1, Source: 0, At: 20e9},            // unflagged too early
		{Key: 1, Source: 0, At: 25e9, Hot: true}, // flagged again; adds no delay
		{Key: 1, Source: 0, At: 31e9},            // unflagged 1 s after the hot period
		{Key: 1, Source: 1, At: 55e9},            // still flagged at 50 s, so the second period has no delay
		{Key: 3, Source: 0, At: 70e9, Hot: true}, // false positive until the end
		{Key: 4, Source: 4, At: 80e9, Hot: true}, // false positive
		{Key: 4, Source: 4, At: 83e9},
	})
	if *r.HotKeys != 3 || *r.FalseHotKeys != 2 || *r.MissedHotKeys != 1 || *r.HotSwitches != 9 {
		t.Errorf("%d hot, %d false, %d missed, %d switches, want 3, 2, 1 (key 2), 9",
			*r.HotKeys, *r.FalseHotKeys, *r.MissedHotKeys, *r.HotSwitches)
	}
	if mean, highest, cooldown := *r.DetectionMeanSeconds, *r.DetectionMaxSeconds,
		*r.CoolingMeanSeconds; mean != 7.0/3 || highest != 5 || cooldown != 1 {
		t.Errorf("mean delay %v s, max delay %v s, cooldown %v s; want 7/3, 5, 1", mean, highest, cooldown)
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
  {isolated: {above: 300/s, partitions: 3, salts: 3, detect: online, window: 6s}}]
changes: [{at: 18s, partitions: 18}]
`

// Online detection must find a key at three times the threshold quickly, across a resize and with
// any batch size.
func TestOnlineDetection(t *testing.T) {
	results := run(t, read(t, onlineScenario), bench.RunOptions{})
	for _, r := range results[2:] {
		if *r.HotKeys != 1 || *r.FalseHotKeys != 0 || *r.MissedHotKeys != 0 || *r.HotSwitches != 6 {
			t.Errorf("%s: %d hot, %d false, %d missed, %d switches, want user-8831 on and off at 3 producers",
				r.Label, *r.HotKeys, *r.FalseHotKeys, *r.MissedHotKeys, *r.HotSwitches)
			continue
		}
		// The detection window covers 3 to 6 s. At three times the threshold, detection takes a third of that.
		if mean, highest := *r.DetectionMeanSeconds, *r.DetectionMaxSeconds; mean < 1 || highest > 2.2 || mean > highest {
			t.Errorf("%s: detected after %v s, %v s at most, want 1 to 2 s", r.Label, mean, highest)
		}
		if cooldown := *r.CoolingMeanSeconds; cooldown <= 0 || cooldown > 6 {
			t.Errorf("%s: cooldown = %v s, want at most 6 s", r.Label, cooldown)
		}
		if r.KeysReordered == 0 || len(r.WorstKeys) == 0 || r.WorstKeys[0].Name() != "user-8831" {
			t.Errorf("%s: the hot key was not reordered: %+v", r.Label, r.WorstKeys)
		}
		// Detection metrics do not apply when rates are known.
		if known := results[1]; known.HotSwitches != nil || known.DetectionMeanSeconds != nil {
			t.Errorf("%s has delays", known.Label)
		}
	}
	if known, found := *results[1].Imbalance, *results[2].Imbalance; found > 1.15*known {
		t.Errorf("imbalance %v if hot keys are detected, %v if they are known", found, known)
	}
	s := read(t, onlineScenario)
	for i, r := range run(t, s, bench.RunOptions{}.WithBatchSize(7)) {
		if asJSON(t, r) != asJSON(t, results[i]) {
			t.Errorf("%s: batches of 7 change the result", r.Label)
		}
	}
}

func TestDetectionValidation(t *testing.T) {
	for parameters, want := range map[string]string{
		"top: 3, detect: online":                    "detect: online detection needs a threshold",
		"above: 300/s, window: 6s":                  "window: applies only to online",
		"above: 300/s, cool: 50 %":                  "cool: applies only to online",
		"above: 300/s, detect: online, cool: 120 %": `cool: "120 %"`,
		"above: 300/s, detect: offline":             `"offline"`,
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

// A permanently isolated key stays in order. A detected key changes partition while it has a
// backlog, and is reordered.
func TestSwitchesReorderRecords(t *testing.T) {
	prefix, _, _ := strings.Cut(onlineScenario, "strategies")
	text := strings.Replace(prefix, "rate: 1200/s", "rate: 700/s",
		1) + "strategies: [{isolated: {keys: [user-8831], partitions: 3}}, {isolated: {above: 300/s, partitions: 3, detect: online, window: 6s}}]\n"
	results := run(t, read(t, text), bench.RunOptions{})
	if unchanged := results[0]; unchanged.ReorderedRecords != 0 {
		t.Errorf("%s: %d records are reordered", unchanged.Label, unchanged.ReorderedRecords)
	}
	moved := results[1]
	if moved.KeysReordered != 1 || moved.ReorderedRecords < 100 || moved.ReorderedRecords > 4000 || moved.FanOutMax != 2 {
		t.Errorf("%s: %d records of %d keys reordered on %d partitions, want 100 to 4000 of 1 key on 2",
			moved.Label, moved.ReorderedRecords, moved.KeysReordered, moved.FanOutMax)
	}
}

func TestDetectionTakesBoundedMemory(t *testing.T) {
	for _, spec := range []string{"{salted: {above: 0.001/s, detect: online}}", "w-choices"} {
		s := read(t, strings.Replace(strings.Replace(onlineScenario, "producers: 3", "producers: 1000000", 1),
			"users: {count: 500", "users: {count: 50000", 1),
			"strategies=["+spec+"]")
		if _, err := bench.Run(t.Context(), s, bench.RunOptions{}); err == nil ||
			!strings.Contains(err.Error(), "limit of 16777216 counters") {
			t.Errorf("%s: error %v", spec, err)
		}
	}
}
