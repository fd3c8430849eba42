//go:build kafka

package placement_test

import (
	"encoding/json"
	"maps"
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// TestKafkaGrowth checks the loss and the steps of finding.AddsPartitions, with Java clients.
func TestKafkaGrowth(t *testing.T) {
	// The last digit of a value is its partition. 22 and 23 reach the new partitions before the groups do.
	all, skipped := []int{10, 11, 20, 21, 22, 23, 30, 31, 32, 33}, []int{10, 11, 20, 21, 30, 31, 32, 33}
	want := map[string][]int{}
	for _, protocol := range []string{"classic", "consumer"} {
		want[protocol+"/latest"], want[protocol+"/earliest"], want[protocol+"/by_duration:PT1H"] = skipped, all, all
	}
	c := servertest.SharedKafka(t)
	c.CreateTopic(t, "t", 2, 1)
	grow := servertest.Java(t, slices.AppendSeq([]string{"testdata/Grow.java", c.Addr}, maps.Keys(want))...)
	var got map[string][]int
	assert.NilError(t, json.Unmarshal([]byte(servertest.Run(t, grow)), &got))
	for _, values := range got {
		slices.Sort(values)
	}
	assert.DeepEqual(t, got, want)
}
