package scenario_test

import (
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
)

const loadAwareScenario = `
name: load-aware
workload: {duration: 10s, rate: 10000/s, users: {count: 1000, distribution: "zipf:1.2"}, producers: 3}
topic: {partitions: [13], client: java}
consumers: {count: 13, service: {rate: 2000/s, distribution: constant}}
strategies: [load-aware]
`

// The largest keys have 23.1%, 10.1% and 6.2% of the records, so at most three need a split.
func TestLoadAwareSplitsFewKeys(t *testing.T) {
	for _, r := range run(t, read(t, loadAwareScenario, "topic.partitions=[2, 7, 13]"), bench.Runner{}) {
		if *r.Imbalance > 1.1 || r.OrderedKeyShare < 0.9965 || (r.FanOutMax == 1) != (r.Partitions == 2) {
			t.Errorf("%d partitions: imbalance %v, ordered keys %v, fan-out %d",
				r.Partitions, *r.Imbalance, r.OrderedKeyShare, r.FanOutMax)
		}
	}
}

// The bot's mean rate fits one consumer, but its peak needs four.
func TestLoadAwareFollowsPeaks(t *testing.T) {
	s := read(t, loadAwareScenario, "workload.hot=[{key: bot, rate: 8000/s, from: 4s, to: 4500ms}]")
	if r := run(t, s, bench.Runner{})[0]; r.LagMax > 50 {
		t.Errorf("max lag %d", r.LagMax)
	}
}

// With the encoding avro-string:1, user-0 is sent as 12 bytes. A scenario can list either form.
func TestLoadAwareTableTakesSerialisedKeys(t *testing.T) {
	for _, key := range []string{`key: user-0`, `key: other, keyHex: "00000000010c757365722d30"`} {
		s := read(t, loadAwareScenario, "workload.users.count=1", "topic.keyEncoding=avro-string:1",
			"strategies=[{load-aware: {table: [{"+key+", partitions: [4]}]}}]")
		for p, load := range run(t, s, bench.Runner{})[0].Load {
			if (load.Records > 0) != (p == 4) {
				t.Errorf("%s: partition %d has %d records", key, p, load.Records)
			}
		}
	}
}

func TestLoadAwareTable(t *testing.T) {
	results := run(t, read(t, loadAwareScenario, "workload.users.count=1",
		"strategies=[{load-aware: {table: [{key: absent, partitions: [0]}, {key: user-0, partitions: [4, 9]}]}}]"),
		bench.Runner{})
	for p, load := range results[0].Load {
		if (load.Records > 0) != (p == 4 || p == 9) {
			t.Errorf("partition %d has %d records", p, load.Records)
		}
	}
	for table, want := range map[string]string{
		"{key: absent, partitions: [0]}":                                 "no record has any",
		"{key: user-0, partitions: [13]}":                                "partition 13 is out of range",
		"{key: user-0, partitions: [0]}, {key: user-0, partitions: [1]}": "listed twice",
	} {
		s := read(t, loadAwareScenario, "strategies=[{load-aware: {table: ["+table+"]}}]")
		if _, err := scenario.RunCases(t.Context(), bench.Runner{}, s.Cases()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", table, err, want)
		}
	}
}
