//go:build kafka

package fidelity

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// TestKafkaFlood follows the steps that contain a flood with a backlog, while the producers go on.
func TestKafkaFlood(t *testing.T) {
	t.Parallel()
	c := lagCase{partitions: 4, rate: 60, hot: []float64{150}, producers: 2}
	s := newSystem(t, newLab(t, servertest.SharedKafka(t)), c, "flood", 1)
	s.awaitTraffic(12 * time.Second)
	// The default retention would be long enough, and the plan would not raise it.
	_, err := s.shell(fmt.Sprintf("kafka-configs.sh --bootstrap-server %s --alter --entity-type topics --entity-name %s "+
		"--add-config retention.ms=3600000", s.Addr, s.topic))
	assert.NilError(t, err)
	// As in TestKafkaNewKey, the short window shortens the check.
	_, err = s.shell(fmt.Sprintf("keyspread plan kafka://%s/%s --choice isolated --rate %v/s --consumer-rate %v/s "+
		"--peak-window 5s --observe 0s -o plan.json", s.Addr, s.topic, c.totalRate(), 1/meanWork.Seconds()))
	assert.NilError(t, err)
	p := s.readPlan()
	var actions []string
	for _, step := range p.Steps {
		actions = append(actions, step.Action)
	}
	assert.DeepEqual(t, actions, []string{"raise-retention", "confirm", "prepare-producers", "deploy-partitioner", "check-plan", "verify"})

	check := p.Steps[4].Command
	p.Steps = p.Steps[:4]
	s.follow(p)
	switched, backlog := s.counts()
	assert.Assert(t, backlog > 500, "the group must fall behind, but its backlog is %d", backlog)
	s.awaitTraffic(11 * time.Second) // The step asks for two windows.
	_, err = s.shell(check)
	assert.NilError(t, err)
	s.stopProducers()
	s.await("every record", func() bool {
		_, missing := s.counts()
		return missing == 0
	})

	records := s.since(0)
	_, before := s.waits(records[:switched])
	flood, after := s.waits(records[switched:])
	t.Logf("of %d records, %d waited at the switch; other keys waited up to %v before it, and up to %v after it; the flood %v to %v",
		len(records), backlog, slices.Max(before), slices.Max(after), slices.Min(flood), slices.Max(flood))
	// A busy machine delays every record, so the measure is the wait behind the backlog, and not a fixed time.
	behindBacklog := slices.Min(flood) / 2
	assert.Check(t, slices.Max(before) > behindBacklog)
	assert.Check(t, slices.Max(after) < behindBacklog)
}

// waits returns how long the records of the hot keys, and those of the others, have waited for their handler.
func (s *system) waits(records []delivery) (hot, others []time.Duration) {
	for _, d := range records {
		if wait := d.start.Sub(d.sent); slices.Contains(s.hotKeys, d.key) {
			hot = append(hot, wait)
		} else {
			others = append(others, wait)
		}
	}
	return hot, others
}
