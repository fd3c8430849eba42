//go:build kafka

package fidelity

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// TestKafkaLag runs the situations, and asks the commands lag and plan about each. It runs beside
// TestKafkaSwitches and TestKafkaRecovery, but after TestKafkaLoop: together they fill two cores, and the handlers in
// that test slow down.
func TestKafkaLag(t *testing.T) {
	t.Parallel()
	var open atomic.Int64
	quick := slices.DeleteFunc(slices.Clone(situations), func(s situation) bool { return s.long })
	newLab(t, servertest.SharedKafka(t)).runSituations(t, quick, func(s *liveSituation) {
		var planners sync.WaitGroup
		defer planners.Wait()
		for _, topic := range s.topics() {
			if s.client != shareConsumer { // plan measures only consumer groups.
				planners.Go(func() { s.t.Run("plan-"+topic, func(t *testing.T) { s.checkPlan(t, topic) }) })
			}
		}
		if !s.checkLag() {
			open.Add(1)
		}
	})
	assert.Check(t, open.Load() <= maxOpen, "%d answers are not right", open.Load())
}

// A lagOutput has the fields of the JSON of lag and plan that the situations are about.
type lagOutput struct {
	Groups   []answer
	Findings []struct{ Code, Text string }
	Today    struct{ Utilisation float64 }
	Plans    []struct {
		Choice                string
		Feasible              bool
		Partitions, Consumers int
		KeysMovedShare        float64
	}
	Steps []struct{ Action string }

	exitCode int
}

// keyspread runs a command that watches a group.
func (s *liveSituation) keyspread(t *testing.T, args ...string) (out lagOutput) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), filepath.Join(s.bin, "keyspread"), append(args, "--format", "json")...)
	cmd.Stderr = &stderr
	stdout, err := cmd.Output()
	assert.NilError(t, json.Unmarshal(stdout, &out), "%s: %v\n%s", args, err, &stderr)
	assert.Assert(t, len(out.Groups) > 0, "%s", stdout)
	out.exitCode = cmd.ProcessState.ExitCode()
	t.Logf("%s after %.0f s: %v; exit code %d; plans %+v",
		args[0], out.Groups[0].WatchedSeconds, out.Groups, out.exitCode, out.Plans[:min(1, len(out.Plans))])
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s%s", stdout, &stderr)
		}
	})
	return out
}

func (s *liveSituation) checkLag() (right bool) {
	t := s.t
	args := []string{"lag", "kafka://" + s.Addr, "--group", s.group()}
	if len(s.groups()) > 1 {
		args = []string{"lag", fmt.Sprintf("kafka://%s/%s", s.Addr, s.group())}
	}
	before := s.faultyLag()
	out := s.keyspread(t, args...)
	right, err := s.judgeGroups(out.Groups)
	assert.Check(t, err)

	wantCode := 3
	if out.Groups[0].Status == "keeps-up" {
		wantCode = 0
	}
	assert.Check(t, out.exitCode == wantCode, "the exit code is %d, want %d", out.exitCode, wantCode)
	if s.incident == transactionOpen {
		// The records behind the transaction are lag, although the group cannot fetch them yet.
		lag := out.Groups[0].Lag
		assert.Check(t, lag > before, "the lag is %d, but one partition had %d at the start", lag, before)
	}
	return right
}

// faultyLag returns the lag of the partition faulty, as Kafka's tools count it.
func (s *liveSituation) faultyLag() int64 {
	commits, err := s.Admin.FetchOffsets(s.t.Context(), s.group())
	assert.NilError(s.t, err)
	return s.ends()[s.group()][faulty].Offset - commits[s.group()][faulty].At
}

func (s *liveSituation) checkPlan(t *testing.T, topic string) {
	out := s.keyspread(t, "plan", fmt.Sprintf("kafka://%s/%s", s.Addr, topic))
	right, err := s.judgeGroups(out.Groups)
	assert.Check(t, err)
	// The healthy group beside the one without members has time to spare, so it has no capacity either.
	if !s.want.capacity || !right && len(out.Plans) == 0 {
		assert.Check(t, len(out.Plans) == 0, "there is a plan without a capacity")
		return
	}
	assert.Assert(t, len(out.Plans) > 0, "there is a capacity, but no plan")
	best := out.Plans[0]
	grows := slices.ContainsFunc(out.Steps, func(step struct{ Action string }) bool {
		return step.Action == "add-partitions"
	})
	// The members of Kafka Streams need more partitions, but only in a new topic. No number of partitions helps the hot
	// key, and six members are enough for the other situations.
	assert.Check(t, !grows, "the plan adds partitions to the topic")
	switch {
	case s.client == kafkaStreams:
		assert.Check(t, !best.Feasible || best.KeysMovedShare == 0, "the plan moves keys")
	case s.incident == deletion: // What is left of the burst that made the backlog is the peak, and varies in size.
		assert.Check(t, best.Partitions <= s.partitionCount(), "the plan is %+v", best)
	case s.keyShare > 0:
		assert.Check(t, !best.Feasible, "the key needs more than one member, so no plan can keep its order")
	default:
		assert.Check(t, best.Feasible && best.Partitions == s.partitionCount(), "the plan is %+v", best)
		utilisation := s.rate * (1 - s.abortShare) * handlerTime.Seconds() / float64(s.members)
		assert.Check(t, scalar.EqualWithinAbs(out.Today.Utilisation/utilisation, 1, rateTolerance), "today is %.2f, want %.2f",
			out.Today.Utilisation, utilisation)
	}
	if s.backfill > 0 {
		assert.Check(t, best.Consumers == 7, "the plan has %d consumers, want 6 and a spare", best.Consumers)
		named := slices.ContainsFunc(out.Findings, func(f struct{ Code, Text string }) bool {
			return f.Code == "unread-peak" && strings.Contains(f.Text, s.backfillDate)
		})
		assert.Check(t, named, "no finding names the peak of %s", s.backfillDate)
	}
}
