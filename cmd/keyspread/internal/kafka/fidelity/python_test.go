//go:build kafka

package fidelity

import (
	"bufio"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// testPythonIsolation deploys an isolation plan to a confluent-kafka producer, with the module that the guide prints.
func (l *lab) testPythonIsolation(t *testing.T) {
	const topic = "python-isolation"
	s := &system{lab: l, t: t, dir: t.TempDir()}
	l.CreateTopic(t, topic, 6, 1)
	random := rand.New(rand.NewPCG(1, 0))
	var keys string
	for range 6000 {
		key := fmt.Sprint("user-", random.IntN(5000))
		if random.Float64() < 0.15 {
			key = "bot"
		}
		keys += key + "\n"
	}
	assert.NilError(t, os.WriteFile(filepath.Join(s.dir, "keys.csv"), []byte("key\n"+keys), 0o644))
	_, err := s.shell("keyspread plan keys.csv --topic " + topic + " --client confluent-python -p 6 " +
		"--rate 5000/s --consumer-rate 1000/s --choice isolated --to 12 -o plan.json")
	assert.NilError(t, err)
	text, err := os.ReadFile(filepath.Join(s.dir, "plan.json"))
	assert.NilError(t, err)
	var plan struct{ Partitions int }
	assert.NilError(t, json.Unmarshal(text, &plan))
	assert.Assert(t, plan.Partitions > 6, "the plan must add partitions")

	_, err = s.shell(`keyspread guide deploy | sed -n '/^"""Runs/,/^_HASHES/p' > keyspread.py`)
	assert.NilError(t, err)
	source, err := filepath.Abs("testdata/producer.py")
	assert.NilError(t, err)
	produce := func(planFile string, whenConnected func()) {
		cmd := servertest.Python(t, source, l.Addr, topic, planFile)
		cmd.Dir = s.dir
		cmd.Env = append(os.Environ(), "PYTHONPATH=.")
		cmd.Stderr = t.Output()
		in, err := cmd.StdinPipe()
		assert.NilError(t, err)
		out, err := cmd.StdoutPipe()
		assert.NilError(t, err)
		assert.NilError(t, cmd.Start())
		assert.Assert(t, bufio.NewScanner(out).Scan(), "producer.py has exited")
		whenConnected()
		fmt.Fprint(in, strings.Repeat("null\n", 20), keys)
		assert.NilError(t, in.Close())
		assert.NilError(t, cmd.Wait())
	}
	check := fmt.Sprintf("keyspread check plan.json kafka://%s/%s --format csv", l.Addr, topic)

	produce("plan.json", func() {
		grown, err := l.Admin.UpdatePartitions(t.Context(), plan.Partitions, topic)
		assert.NilError(t, err)
		assert.NilError(t, grown.Error())
		servertest.Eventually(t, func() error {
			ends, err := l.Admin.ListEndOffsets(t.Context(), topic)
			if err != nil || ends.Error() != nil || len(ends[topic]) != plan.Partitions {
				return fmt.Errorf("the new partitions are not ready: %v, %v", err, ends)
			}
			return nil
		})
	})
	out, err := s.shell(check)
	assert.NilError(t, err)
	assert.Assert(t, cmp.Regexp(`,placement,.*,true,`, out))

	produce("", func() {}) // This producer ignores the plan.
	out, err = s.shell(check)
	assert.ErrorContains(t, err, "exit status 3")
	assert.Assert(t, cmp.Regexp(`,placement,.*,false,`, out))
}
