package scenario_test

import (
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
)

const tableScenario = `
name: table
workload: {duration: 10s, rate: 10000/s, users: {count: 1000, distribution: "zipf:1.2"}, producers: 3}
topic: {partitions: [13], client: java}
consumers: {count: 13, service: {rate: 2000/s, distribution: constant}}
strategies: [{salted: {chosen: true}}]
`

// The bot's mean rate fits one consumer, but its peak needs four. Unsalted, it leaves a lag of over 3,000.
func TestChosenSaltsFollowPeaks(t *testing.T) {
	s := read(t, tableScenario, "workload.hot=[{key: bot, rate: 8000/s, from: 4s, to: 4500ms}]", "workload.peak=1s")
	if r := run(t, s, bench.Runner{})[0]; r.LagMax > 150 {
		t.Errorf("max lag %d", r.LagMax)
	}
}

// With the encoding avro-string:1, user-0 is sent as 12 bytes. A scenario can list either form.
func TestTableTakesSerialisedKeys(t *testing.T) {
	for _, key := range []string{`key: user-0`, `key: other, keyHex: "00000000010c757365722d30"`} {
		s := read(t, tableScenario, "workload.users.count=1", "topic.keyEncoding=avro-string:1",
			"strategies=[{pinned: {table: [{"+key+", partitions: [4]}]}}]")
		for p, load := range run(t, s, bench.Runner{})[0].Load {
			if (load.Records > 0) != (p == 4) {
				t.Errorf("%s: partition %d has %d records", key, p, load.Records)
			}
		}
	}
}

func TestTable(t *testing.T) {
	results := run(t, read(t, tableScenario, "workload.users.count=1",
		"strategies=[{salted: {table: [{key: absent, partitions: [0]}, {key: user-0, partitions: [4, 9]}]}}]"),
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
		s := read(t, tableScenario, "strategies=[{pinned: {table: ["+table+"]}}]")
		if _, err := scenario.RunCases(t.Context(), bench.Runner{}, s.Cases()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", table, err, want)
		}
	}
}
