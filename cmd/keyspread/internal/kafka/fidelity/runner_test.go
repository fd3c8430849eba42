//go:build kafka

package fidelity

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

var (
	selected   = flag.String("cases", "", "measure only the cases that match this regular expression")
	runs       = flag.Int("runs", 3, "number of runs per case")
	concurrent = flag.Int("concurrent", 4, "number of simultaneous runs")
)

// A run is repeated if its producer or its processing was later than these limits.
const (
	lateP99 = 5 * time.Millisecond
	lateMax = 250 * time.Millisecond
)

// An output is what Runner.java writes for one run.
type output struct {
	Partition       []int32
	Sent, Done      []int64
	Duplicates      int64
	CommittedLagMax int64 // 0 for a share group

	SendLateP99, SendLateMax, WorkLateP99, WorkLateMax time.Duration
}

// TestFidelity measures the cases and records their figures. Run it with make fidelity.
func TestFidelity(t *testing.T) {
	pattern, err := regexp.Compile(*selected)
	assert.NilError(t, err)
	byCluster := map[string][]*testCase{}
	for _, c := range readCases(t) {
		if pattern.MatchString(c.Name) {
			name := fmt.Sprint("brokers=", c.input.Replication, c.broker)
			byCluster[name] = append(byCluster[name], c)
		}
	}
	plans := slices.DeleteFunc(slices.Clone(planCases), func(c lagCase) bool { return !pattern.MatchString(c.name) })
	assert.Assert(t, len(byCluster)+len(plans) > 0, "no case matches %q", *selected)
	if len(plans) > 0 {
		t.Run("plans", func(t *testing.T) { measurePlans(t, plans) })
	}
	dir, err := filepath.Abs("../../../../../out/fidelity/" + time.Now().Format("20060102-150405"))
	assert.NilError(t, err)
	for i, name := range slices.Sorted(maps.Keys(byCluster)) {
		t.Run(name, func(t *testing.T) { measure(t, byCluster[name], filepath.Join(dir, fmt.Sprint(i))) })
	}
}

// measure runs cases that need the same cluster. It records each case as soon as all of its runs are valid.
func measure(t *testing.T, cases []*testCase, dir string) {
	cluster := start(t, cases[0])
	valid, rejected := map[*testCase][]figures{}, map[*testCase]int{}
	queue := slices.Repeat(cases, *runs)
	for batch := 0; len(queue) > 0; batch++ {
		// One JVM runs several cases, but kafkatest ends a command after ten minutes.
		next := queue[:min(len(queue), atOnce(cases[0])*5)]
		queue = queue[len(next):]
		for i, out := range run(t, cluster, next, dir, batch) {
			c := next[i]
			f := evaluate(t, c, out)
			t.Logf("%s-%d-%d: %v; sending was late by %v (p99) and %v (max), processing by %v and %v",
				c.Name, batch, i, f, out.SendLateP99, out.SendLateMax, out.WorkLateP99, out.WorkLateMax)
			if max(out.SendLateP99, out.WorkLateP99) <= lateP99 && max(out.SendLateMax, out.WorkLateMax) <= lateMax {
				if valid[c] = append(valid[c], f); len(valid[c]) == *runs {
					save(t, c.Name, measurement{Digest: c.digest(t), Runs: valid[c]})
				}
			} else if rejected[c]++; rejected[c] <= *runs {
				t.Logf("%s: repeating the run, because it fell behind its schedule", c.Name)
				queue = append(queue, c)
			} else {
				t.Errorf("%s: %d runs fell behind their schedule; stop other programs, or set AT_ONCE=1",
					c.Name, rejected[c])
			}
		}
	}
}

// atOnce returns the number of simultaneous runs. Replication multiplies the CPU time of each.
func atOnce(c *testCase) int { return max(1, *concurrent/c.input.Replication) }

func start(t *testing.T, c *testCase) *servertest.Cluster {
	properties := map[string]string{
		"group.initial.rebalance.delay.ms":                 "3000", // Kafka's default, which kafkatest changes
		"share.coordinator.state.topic.num.partitions":     "1",
		"share.coordinator.state.topic.replication.factor": fmt.Sprint(c.input.Replication),
		"share.coordinator.state.topic.min.isr":            "1",
	}
	maps.Copy(properties, c.broker)
	return servertest.Kafka(t, servertest.KafkaOptions{Brokers: c.input.Replication, Properties: properties})
}

// run runs each case once, and leaves the logs in dir.
func run(t *testing.T, cluster *servertest.Cluster, cases []*testCase, dir string, batch int) []output {
	var dirs []string
	for i, c := range cases {
		dirs = append(dirs, filepath.Join(dir, fmt.Sprintf("%s-%d-%d", c.Name, batch, i)))
		data, err := json.Marshal(c.input)
		assert.NilError(t, err)
		assert.NilError(t, os.MkdirAll(dirs[i], 0o755))
		assert.NilError(t, os.WriteFile(filepath.Join(dirs[i], "input.json"), data, 0o644))
	}
	log, err := os.Create(filepath.Join(dir, fmt.Sprintf("clients-%d.log", batch)))
	assert.NilError(t, err)
	defer log.Close()
	args := []string{"-Dlog4j2.level=INFO", "testdata/Runner.java", cluster.Addr, fmt.Sprint(atOnce(cases[0]))}
	cmd := servertest.Java(t, append(args, dirs...)...)
	cmd.Stdout, cmd.Stderr = log, os.Stderr
	assert.NilError(t, cmd.Run(), "Runner.java failed; see %s", log.Name())
	outputs := make([]output, len(cases))
	for i := range outputs {
		data, err := os.ReadFile(filepath.Join(dirs[i], "output.json"))
		assert.NilError(t, err)
		assert.NilError(t, json.Unmarshal(data, &outputs[i]))
	}
	return outputs
}

func evaluate(t *testing.T, c *testCase, out output) figures {
	m := &bench.Measurement{Slot: out.Partition, Sent: out.Sent, Done: out.Done,
		Duplicates: out.Duplicates, CommittedLagMax: out.CommittedLagMax}
	r, err := bench.Evaluate(t.Context(), c.Cases()[0].Experiment, m)
	assert.NilError(t, err)
	f := figures{}
	for _, metric := range compared {
		if value := r.Value(metric.name); value != nil {
			f[metric.name] = math.Round(*value*1e5) / 1e5
		}
	}
	return f
}

func save(t *testing.T, name string, m measurement) {
	all := readMeasurements(t)
	all[name] = m
	data, err := json.MarshalIndent(all, "", "  ")
	assert.NilError(t, err)
	assert.NilError(t, os.WriteFile(measuredFile+".new", append(data, '\n'), 0o644))
	assert.NilError(t, os.Rename(measuredFile+".new", measuredFile))
}

// The owner of the only partition is killed in the middle of a batch. The other member must repeat the beginning of
// that batch and skip nothing.
//
// Every poll can commit, so a kill just after a poll would repeat no record. The producer therefore lingers until it has the
// whole burst, and one poll returns all 2.5 s of work. The kill is about a second from either end of that work.
func TestKafkaRunner(t *testing.T) {
	c := readCase(t, `
name: smoke
workload: {duration: 2s, rate: 10/s, users: {count: 100}, hot: [{key: burst, rate: 10000/s, to: 25ms}]}
topic: {partitions: [1]}
consumers: {count: 2, service: {rate: 100/s, distribution: constant}, changes: [{at: 1300ms, consumer: 0, stop: true}]}
kafka:
  producer: {linger.ms: 300, batch.size: 100000}
  consumer: {session.timeout.ms: 3000, heartbeat.interval.ms: 200, auto.commit.interval.ms: 200}
`, "smoke.yaml")
	f := evaluate(t, c, run(t, servertest.SharedKafka(t), []*testCase{c}, t.TempDir(), 0)[0])
	assert.Equal(t, f["lostRecords"], 0.0)
	assert.Equal(t, f["reorderedShare"], 0.0)
	assert.Assert(t, 0 < f["duplicateRecords"] && f["duplicateRecords"] <= 100, "%v", f)
	assert.Assert(t, 150 < f["committedLagMax"] && f["committedLagMax"] <= float64(len(c.input.Records)), "%v", f)
}
