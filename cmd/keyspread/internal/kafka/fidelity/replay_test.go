package fidelity

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
)

// laterStarts are the delays after which a user could also have started to watch. They fall at different points
// between the commits, which are 5, 10 or 30 s apart. After the last ones, the recording can end before the watch
// would, and the answer must not be wrong then either.
var laterStarts = []time.Duration{
	7 * time.Second, 23 * time.Second, 41 * time.Second, 74 * time.Second, 112 * time.Second, 198 * time.Second,
}

// TestLag replays the recordings of the situations.
func TestLag(t *testing.T) {
	for _, s := range situations {
		recordings := s.readRecordings(t)
		right, err := s.judgeGroups(replay(t, recordings, 0))
		assert.Check(t, err, s.name)
		assert.Check(t, right, "%s is left open", s.name)
		if testmode.Quick() {
			continue
		}
		for _, start := range laterStarts {
			_, err := s.judgeGroups(replay(t, recordings, start))
			assert.Check(t, err, "%s, from %v on", s.name, start)
		}
	}
}

// With rare commits, much depends on where between two of them the watch begins.
func TestLagFromEveryStart(t *testing.T) {
	tasks := situations[slices.IndexFunc(situations, func(s situation) bool { return s.client == assignedTask })]
	recordings := tasks.readRecordings(t)
	for start := time.Duration(0); start < time.Minute; start += 4 * time.Second {
		right, err := tasks.judgeGroups(replay(t, recordings, start))
		assert.Check(t, right, "from %v on: %v", start, err)
	}
}

// lagTable returns the rows that compare the answers with the truth.
func lagTable(t *testing.T) string {
	var table strings.Builder
	for _, s := range situations {
		answers := replay(t, s.readRecordings(t), 0)
		result := "cannot tell"
		if right, err := s.judgeGroups(answers); err != nil {
			result = "**wrong**"
		} else if right {
			result = "right"
		}
		a := answers[0]
		fmt.Fprintf(&table, "| %s | %s | %v | %.0f s | %s |\n", s.name, s.truth, a, a.WatchedSeconds, result)
	}
	return table.String()
}

// readRecordings returns the histories of the situation's groups in the order of their names, as a watch does.
func (s situation) readRecordings(t *testing.T) (recordings []lag.History) {
	for _, group := range slices.Sorted(slices.Values(s.groups())) {
		file, err := os.Open(recordingFile(group))
		assert.NilError(t, err, "run make record-lag CASES='^%s$'", s.name)
		defer file.Close()
		text, err := gzip.NewReader(file)
		assert.NilError(t, err)
		var h lag.History
		assert.NilError(t, json.NewDecoder(text).Decode(&h))
		recordings = append(recordings, h)
	}
	return recordings
}

// replay returns what the command lag says about recorded groups if it starts after a delay.
func replay(t *testing.T, recordings []lag.History, delay time.Duration) (answers []answer) {
	var groups []*lag.Group
	for _, recorded := range recordings {
		groups = append(groups, watch(recorded, delay).Diagnose())
	}
	slices.SortStableFunc(groups, lag.WorstFirst)
	text, err := json.Marshal(groups)
	assert.NilError(t, err)
	assert.NilError(t, json.Unmarshal(text, &answers))
	return answers
}

// watch returns the part of a recording that a live watch would have seen.
func watch(recorded lag.History, delay time.Duration) *lag.History {
	h := recorded
	h.Period = defaultPeriod
	h.Samples = nil
	h.Ages, h.StartAges = nil, nil // They belong to the last sample of the recording.
	start := recorded.Samples[0].Time.Add(delay)
	for _, sample := range recorded.Samples {
		if sample.Time.Before(start) {
			continue
		}
		h.Add(sample)
		if len(h.Samples)%5 == 1 && h.Settled() { // A live watch asks as often.
			break
		}
	}
	h.Recent, h.Transactions = nil, nil
	h.Transactions = only(recorded.Transactions, h.Held())
	h.Recent = only(recorded.Recent, h.WorthReading())
	return &h
}

func only[V any](byPartition map[int]V, partitions []int) map[int]V {
	selected := maps.Clone(byPartition)
	maps.DeleteFunc(selected, func(p int, _ V) bool { return !slices.Contains(partitions, p) })
	return selected
}
