package fidelity

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/units"
)

// meanWork is the mean processing time of a record in a lagCase, so a consumer handles 100 records per second.
const meanWork = 10 * time.Millisecond

// A lagCase is a group with one consumer per partition that falls behind.
type lagCase struct {
	name       string
	partitions int
	rate       float64   // records per second of 500 small keys
	hot        []float64 // rates of keys that all hash to partition 0
	producers  int       // 0 means 1
	consumer   []string  // properties that differ from the defaults
	inGo       bool      // the consumers use bench/consumer, and start with one thread

	cause  string   // that plan must name
	choice string   // that plan must recommend
	flags  []string // of plan
}

var planCases = []lagCase{
	{name: "plan-threads", partitions: 2, rate: 250, inGo: true, cause: "too-few-consumers", choice: "threads"},
	{name: "plan-partitions", partitions: 2, rate: 250, cause: "too-few-consumers", choice: "partitions"},
	{
		name: "plan-pinned", partitions: 4, rate: 40, hot: []float64{65, 52}, consumer: []string{"group.protocol=consumer"},
		cause: "hot-key", choice: "pinned", flags: []string{"--choice", "pinned"},
	},
	{
		name: "plan-overflow", partitions: 4, rate: 60, hot: []float64{110}, producers: 2,
		cause: "hot-key", choice: "overflow", flags: []string{"--allow-reorder", "--choice", "overflow"},
	},
}

func (c lagCase) digest() string {
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, c, meanWork)))
}

const promiseTolerance = 0.15

// promised are the figures of a plan's JSON that are measured. A run has each promise under its name with a prefix.
var promised = []metric{
	{name: "utilisation", label: "utilisation", format: units.FormatPercent},
	{name: "latencyP99Seconds", label: "p99 latency", format: seconds},
}

const promisePrefix = "promised."

// promiseTable returns the rows that compare plans with their measurements, and removes those from the map.
func promiseTable(t *testing.T, measurements map[string]measurement) string {
	var table strings.Builder
	for _, c := range planCases {
		recorded := measurements[c.name]
		delete(measurements, c.name)
		if recorded.Digest != c.digest() {
			t.Errorf("%s is new or has changed; run make fidelity CASES='^%[1]s$'", c.name)
			continue
		}
		label := c.name
		for _, m := range promised {
			measured, _ := m.measured(recorded.Runs)
			promise, _ := metric{name: promisePrefix + m.name}.measured(recorded.Runs)
			difference := measured.value/promise.value - 1
			verdict := missed
			if -promiseTolerance <= difference && difference <= promiseTolerance {
				verdict = withinTolerance
			}
			fmt.Fprintf(&table, "| %s | %s | %s | %s | %+.0f%% | %s |\n",
				label, m.label, m.text(promise), m.text(measured), 100*difference, verdict)
			label = ""
		}
	}
	return table.String()
}
