//go:build kafka

package main_test

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// TestPlansHoldForJavaGroups is like TestPlansHoldForFranzGroups, with Java consumers on Apache Kafka. It runs after the
// other tests of make test-kafka-nightly, so its name does not start with TestKafka.
func TestPlansHoldForJavaGroups(t *testing.T) {
	testmode.SkipUnlessNightly(t)
	const startsOfEachKind = 16
	// The timing decides which members join in the same rebalance, so the broker has Kafka's default delay and heartbeats.
	cluster := servertest.Kafka(t, servertest.KafkaOptions{Properties: map[string]string{"group.initial.rebalance.delay.ms": "3000"}})
	for _, protocol := range []struct{ name, assignor string }{{"classic", "cooperative-sticky"}, {"consumer", "uniform"}} {
		t.Run(protocol.name, func(t *testing.T) {
			var all groupScore
			byStart := map[string]*groupScore{}
			for _, c := range []groupCase{
				{airportKeys, 32, 2, 5000, ""},
				{packageKeys, 36, 3, 6000, ""},
				{editorKeys, 24, 2, 1700, ""},
			} {
				p := c.plan(t, "--client", "java", "--assignor", protocol.assignor)
				assert.Equal(t, p.size.Partitions, c.partitions, "StartGroups.java adds no partitions")
				topic := c.trace.name + "-" + protocol.name
				cluster.CreateTopic(t, topic, c.partitions, 1)
				output := servertest.Run(t, servertest.Java(t, "testdata/StartGroups.java", cluster.Addr, protocol.name, topic,
					strconv.Itoa(c.partitions), strconv.Itoa(c.consumers), strconv.Itoa(p.size.Members), strconv.Itoa(startsOfEachKind)))
				var ofPlan groupScore
				for line := range strings.Lines(output) {
					if !strings.HasPrefix(line, "{") { // A client logs an error if it is closed while the others leave.
						continue
					}
					var group struct {
						Grown, Staggered bool
						Owners           []int
					}
					assert.NilError(t, json.Unmarshal([]byte(line), &group))
					start := fmt.Sprintf("grown %t, staggered %t", group.Grown, group.Staggered)
					if byStart[start] == nil {
						byStart[start] = new(groupScore)
					}
					p.count(group.Owners, &all, &ofPlan, byStart[start])
				}
				assert.Equal(t, ofPlan.groups, 4*startsOfEachKind)
				t.Logf("%v: %v", p, ofPlan)
			}
			for start, s := range byStart {
				t.Logf("%s: %v", start, s)
			}
			all.check(t)
		})
	}
}
