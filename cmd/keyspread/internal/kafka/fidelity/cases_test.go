package fidelity

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
)

// brokers lists the cases with more than one broker. Every broker has a replica of every partition.
var brokers = map[string]int{"hot-key-three-brokers": 3}

const classes = "org.apache.kafka.clients.consumer."

var assignorProperties = map[scenario.Assignor]map[string]string{
	"range":              {}, // the default of the Java client
	"round-robin":        {"partition.assignment.strategy": classes + "RoundRobinAssignor"},
	"sticky":             {"partition.assignment.strategy": classes + "StickyAssignor"},
	"cooperative-sticky": {"partition.assignment.strategy": classes + "CooperativeStickyAssignor"},
	"uniform":            {"group.protocol": "consumer", "group.remote.assignor": "uniform"},
	"server-range":       {"group.protocol": "consumer", "group.remote.assignor": "range"},
}

// An input is a case in the form that Runner.java reads. Times are in nanoseconds.
type input struct {
	Partitions  int               `json:"partitions"`
	Replication int               `json:"replication"`
	Growth      []growth          `json:"growth"`
	Members     []member          `json:"members"` // initial members first
	Records     []record          `json:"records"`
	Producer    map[string]string `json:"producer"`
	Consumer    map[string]string `json:"consumer"`
	Share       bool              `json:"share"`
	Concurrency int               `json:"concurrency"` // 0 for an ordinary poll loop
	Buffer      int               `json:"buffer"`
}

type growth struct {
	At         int64 `json:"at"`
	Partitions int   `json:"partitions"`
}

type member struct {
	Join      int64      `json:"join"`
	Leave     int64      `json:"leave"`
	Kill      int64      `json:"kill"`
	Slowdowns []slowdown `json:"slowdowns"`
}

type slowdown struct {
	From  int64   `json:"from"`
	Until int64   `json:"until"`
	Speed float64 `json:"speed"`
}

type record struct {
	Time  int64   `json:"time"`
	Key   []byte  `json:"key"`
	Bytes int     `json:"bytes"`
	Work  int64   `json:"work"`
	Slots []int32 `json:"slots"`

	Producer int `json:"producer,omitempty"`
}

const never = math.MaxInt64 / 2 // leaves room for the runner's arithmetic

type testCase struct {
	*scenario.Scenario
	input  input
	broker map[string]string
}

// readCases returns all cases in the order of their names.
func readCases(t *testing.T) (cases []*testCase) {
	files, err := filepath.Glob("testdata/*.yaml")
	assert.NilError(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		assert.NilError(t, err)
		c := readCase(t, string(text), file)
		assert.Equal(t, c.Name+".yaml", filepath.Base(file))
		cases = append(cases, c)
	}
	slices.SortFunc(cases, func(a, b *testCase) int { return cmp.Compare(a.Name, b.Name) })
	return cases
}

func readCase(t *testing.T, text, file string) *testCase {
	s, err := scenario.Read(strings.NewReader(text), file, scenario.Options{})
	assert.NilError(t, err)
	assert.Assert(t, len(s.Variants) == 1 && len(s.Topic.Partitions) == 1,
		"%s: a case needs one strategy and one partition count", file)
	in := input{
		Partitions: s.Topic.Partitions[0], Replication: max(brokers[s.Name], 1), Growth: []growth{},
		Producer: map[string]string{}, Consumer: map[string]string{},
	}
	maps.Copy(in.Producer, s.Kafka.Producer)
	maps.Copy(in.Consumer, s.Kafka.Consumer)
	assignor, ok := assignorProperties[s.Consumers.Assignor]
	assert.Assert(t, ok, "%s: add %s to assignorProperties", file, s.Consumers.Assignor)
	maps.Copy(in.Consumer, assignor)
	members := cmp.Or(s.Consumers.Count, in.Partitions)
	switch v := s.Variants[0].Value.(type) {
	case *strategy.ShareGroup:
		in.Share, members = true, cmp.Or(v.Consumers, members)
	case *strategy.Threads:
		in.Concurrency, in.Buffer = v.Count, v.Buffer
		assert.Assert(t, v.Count > 0 && v.Buffer > 0, "%s: set count and buffer", file)
	}
	in.Members = schedule(s, members)
	for _, c := range s.Changes {
		if c.Partitions > 0 {
			in.Growth = append(in.Growth, growth{int64(c.At), c.Partitions})
		}
	}
	assert.NilError(t, bench.Generate(t.Context(), s.Cases()[0].Experiment, func(r *bench.Record) error {
		in.Records = append(in.Records,
			record{r.Time, slices.Clone(r.Key), cmp.Or(r.Bytes, 100), r.Work, slices.Clone(r.Slots), r.Producer})
		return nil
	}))
	return &testCase{s, in, s.Kafka.Broker}
}

// schedule returns every consumer that takes part in the run.
func schedule(s *scenario.Scenario, initial int) (members []member) {
	var present []int // indexes into members, oldest first
	resize := func(n int, at int64) {
		for len(present) < n {
			present = append(present, len(members))
			members = append(members, member{at, never, never, []slowdown{}})
		}
		for _, i := range present[n:] {
			members[i].Leave = at
		}
		present = present[:n]
	}
	resize(initial, 0)
	for _, c := range s.Changes {
		resize(cmp.Or(c.Consumers, len(present)), int64(c.At))
	}
	for _, c := range s.Consumers.Changes {
		until := int64(never)
		if c.Until != nil {
			until = int64(*c.Until)
		}
		if m := &members[c.Consumer]; !c.Stop {
			m.Slowdowns = append(m.Slowdowns, slowdown{int64(c.At), until, float64(*c.Speed)})
		} else if m.Kill = int64(c.At); c.Until != nil {
			members = append(members, member{until, m.Leave, never, []slowdown{}}) // A restart is a new member.
		}
	}
	return members
}

// digest identifies what was measured. It leaves out the times of records, whose rounding depends on the processor.
func (c *testCase) digest(t *testing.T) string {
	in := c.input
	in.Records = slices.Clone(in.Records)
	for i := range in.Records {
		in.Records[i].Time, in.Records[i].Work = 0, 0
	}
	data, err := json.Marshal([]any{in, fmt.Sprint(c.broker), c.Consumers.Service})
	assert.NilError(t, err)
	return fmt.Sprintf("%.8x", sha256.Sum256(data))
}

const measuredFile = "testdata/measured.json"

// A measurement holds the recorded runs of one case.
type measurement struct {
	Digest string    `json:"digest"`
	Runs   []figures `json:"runs"`
}

// figures maps the names of metrics to their values. Metrics that do not apply are absent.
type figures map[string]float64

func readMeasurements(t *testing.T) (byCase map[string]measurement) {
	data, err := os.ReadFile(measuredFile)
	assert.NilError(t, err)
	assert.NilError(t, json.Unmarshal(data, &byCase))
	return byCase
}
