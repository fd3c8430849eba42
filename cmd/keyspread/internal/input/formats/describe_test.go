package formats

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/placement/cluster"
)

// The tests of package cluster read the captured output of Kafka 4.4.0.
func TestDescribeOldFormat(t *testing.T) {
	const input = "Topic:a\tPartitionCount:2\tReplicationFactor:2\tConfigs:\r\n" +
		"\tTopic: a\tPartition: 0\tLeader: 0\tReplicas: 1001,0\tIsr: 0\r\n" +
		"\tTopic: a\tPartition: 1\tLeader: -1\tReplicas: 1001,7\tIsr: 7\r\n"
	_, topics, _, err := keysOrLoads(strings.NewReader(input), "x", Options{})
	assert.NilError(t, err)
	assert.DeepEqual(t, topics[0].Assignment.Brokers, []int{0, 7, 1001})
	assert.DeepEqual(t, topics[0].Assignment.Partitions, []cluster.Partition{
		{Leader: 0, Replicas: []int{1001, 0}, ISR: []int{0}},
		{Leader: cluster.NoLeader, Replicas: []int{1001, 7}, ISR: []int{7}},
	})
}

func TestDescribeCompacted(t *testing.T) {
	for configs, want := range map[string]bool{
		"":                       false,
		"cleanup.policy=compact": true,
		"segment.ms=1,cleanup.policy=compact,delete,retention.ms=1": true,
		"cleanup.policy=delete,compact":                             true,
		"cleanup.policy=delete,min.compaction.lag.ms=1":             false,
	} {
		other := strings.ReplaceAll(topicsOutput, "orders", "payments")
		_, topics, _, err := keysOrLoads(strings.NewReader(strings.Replace(topicsOutput, "a=b", configs, 1)+other), "x", Options{})
		assert.NilError(t, err)
		assert.Equal(t, topics[0].Assignment.Compacted, want, configs)
		assert.Assert(t, !topics[1].Assignment.Compacted, configs)
	}
}

func TestDescribeIncomplete(t *testing.T) {
	lines := strings.SplitAfter(topicsOutput, "\n")
	for input, want := range map[string]string{
		lines[0]:                    `topic "orders" has 0 of its 2 partitions`,
		lines[0] + lines[1]:         `topic "orders" has 1 of its 2 partitions`,
		lines[0] + lines[2]:         "want partition 0 next",
		lines[1] + lines[2]:         "no PartitionCount line",
		topicsOutput + topicsOutput: "listed twice",
		strings.TrimSuffix(topicsOutput, "Isr: 2\n"):  "missing or inconsistent",
		strings.Replace(topicsOutput, "none", "9", 1): "missing or inconsistent",
	} {
		_, _, _, err := keysOrLoads(strings.NewReader(input), "x", Options{})
		assert.ErrorContains(t, err, want)
	}
}
