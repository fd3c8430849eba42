package scenario_test

import (
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
)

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

// Online detection must find a key at three times the threshold, across a resize and with
// any batch size.
func TestOnlineDetection(t *testing.T) {
	results := run(t, read(t, onlineScenario), bench.Runner{})
	for _, r := range results[2:] {
		if *r.HotKeys != 1 {
			t.Errorf("%s: %d hot keys, want only user-8831", r.Label, *r.HotKeys)
		}
		if r.KeysReordered == 0 || len(r.WorstKeys) == 0 || r.WorstKeys[0].Key.Reveal() != "user-8831" {
			t.Errorf("%s: the hot key was not reordered: %+v", r.Label, r.WorstKeys)
		}
	}
	if known, found := *results[1].Imbalance, *results[2].Imbalance; found > 1.15*known {
		t.Errorf("imbalance %v if hot keys are detected, %v if they are known", found, known)
	}
	s := read(t, onlineScenario)
	for i, r := range run(t, inBatches(s, 7), bench.Runner{}) {
		if asJSON(t, r) != asJSON(t, results[i]) {
			t.Errorf("%s: batches of 7 change the result", r.Label)
		}
	}
}

func TestDetectionValidation(t *testing.T) {
	for parameters, want := range map[string]string{
		"top: 3, detect: online":                    "detect: online detection needs a threshold",
		"above: 300/s, window: 6s":                  "window: applies only to online",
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
		1) + "strategies: [{isolated: {keys: [user-8831], partitions: 3}}, {isolated: {above: 300/s, topic: hot, partitions: 3, detect: online, window: 6s}}]\n"
	results := run(t, read(t, text), bench.Runner{})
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
		if _, err := scenario.RunCases(t.Context(), bench.Runner{}, s.Cases()); err == nil ||
			!strings.Contains(err.Error(), "limit of 16777216 counters") {
			t.Errorf("%s: error %v", spec, err)
		}
	}
}

// A third of the records have one key, and each producer sees few of them.
func TestOnlineDetectionWithManyProducers(t *testing.T) {
	const text = `
name: online
workload:
  duration: 40s
  rate: 4000/s
  users: {count: 400}
  hot: [{key: user-7, rate: 2000/s}]
  producers: 300
consumers: {model: fifo, service: {rate: 2100/s, distribution: constant}}
strategies: [{salted: {detect: online}}, {salted: {detect: online, above: 30/s}}]
`
	for _, r := range run(t, read(t, text), bench.Runner{}) {
		assert.Check(t, r.KeepsUp() && *r.HotKeys == 1, "%s: %d hot keys, load %g", r.Label, *r.HotKeys, r.MeanUtilisation)
		assert.Check(t, !finding.Has(r.Findings, finding.HotKeysUndetected), r.Label)
	}

	many := []string{"workload.producers=3000", "strategies=[{salted: {detect: online, above: 20%}}]"}
	r := run(t, read(t, text, many...), bench.Runner{})[0]
	missed, found := finding.Find(r.Findings, finding.HotKeysUndetected)
	assert.Assert(t, found && missed.Count == 1 && r.MeanUtilisation > 0.8, "%v, load %g", r.Findings, r.MeanUtilisation)
	assert.Equal(t, missed.Duration, 50*time.Second) // In half of it, a producer sends 50 records.

	longer := append(many, "strategies[0].salted.window=50s", "workload.duration=1m")
	r = run(t, read(t, text, longer...), bench.Runner{})[0]
	assert.Assert(t, r.MeanUtilisation < 0.6, r.MeanUtilisation)
	assert.Assert(t, !finding.Has(r.Findings, finding.HotKeysUndetected))
}
