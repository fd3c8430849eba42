//go:build kafka

package assignor

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// TestKafkaVectors checks that Kafka's classes still produce the recorded vectors. Use -update to record them.
func TestKafkaVectors(t *testing.T) {
	golden.Assert(t, servertest.Run(t, servertest.Java(t, "testdata/Vectors.java")), "vectors.jsonl")
}

// TestKafkaUniform checks that identically configured groups of Java consumers get different assignments from a
// real broker, and that some seed predicts each of them. The topic is large enough for hash order to matter.
func TestKafkaUniform(t *testing.T) {
	const partitions, members = 42, 4
	describe := func(owned [][]int) string {
		slices.SortFunc(owned, slices.Compare)
		return fmt.Sprint(owned)
	}
	predicted := map[string]bool{}
	for seed := range uint64(1001) {
		owned := make([][]int, members)
		for p, m := range NewGroup(seed).Rebalance(Uniform, topics(partitions), group(members))[0] {
			owned[m] = append(owned[m], p)
		}
		predicted[describe(owned)] = true
	}

	c := servertest.SharedKafka(t)
	c.CreateTopic(t, "uniform", partitions, 1)
	join := servertest.Java(t, "testdata/Join.java", c.Addr, "uniform", strconv.Itoa(partitions), "1,2,3,4", "1,3,4", "2,4", "4")
	measured := map[string]bool{}
	for line := range strings.Lines(servertest.Run(t, join)) {
		var owned [][]int
		assert.NilError(t, json.Unmarshal([]byte(line), &owned))
		assert.Check(t, predicted[describe(owned)], "%v is not among the %d predicted outcomes", owned, len(predicted))
		measured[describe(owned)] = true
	}
	t.Logf("%d predicted outcomes; measured: %v", len(predicted), measured)
	assert.Check(t, len(measured) > 1, "all groups got the same assignment")
}
