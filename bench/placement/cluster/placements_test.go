package cluster_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/placement/cluster"
)

func TestPlacements(t *testing.T) {
	empty, err := cluster.New(3, 1)
	assert.NilError(t, err)
	// Partitions 0 and 3 are in different rounds, so they share a broker in a third of the placements.
	rates := []float64{40, 0, 0, 60, 0, 0}
	traffic := cluster.Traffic{Peak: [][]float64{rates}, Mean: rates, RetentionSeconds: 2}
	network := cluster.Range{Low: 60, Median: 60, High: 100}
	assert.DeepEqual(t, empty.Grow(6).Load(traffic).Placements, &cluster.Placements{
		Count: 1001, Leaders: cluster.Range{Low: 2, Median: 2, High: 2}, LeaderShare: cluster.Range{Low: 0.6, Median: 0.6, High: 1},
		NetworkIn: network, NetworkOut: network, Disk: cluster.Range{Low: 120, Median: 120, High: 200},
	})

	// Partitions 0 and 2 are in the same round, so they never do.
	r := empty.Grow(6).Load(cluster.Traffic{Mean: []float64{40, 0, 60, 0, 0, 0}})
	assert.Equal(t, r.Placements.LeaderShare, cluster.Range{Low: 0.6, Median: 0.6, High: 0.6})
}

func TestKnownPartitionsStay(t *testing.T) {
	onFirst := cluster.Partition{Leader: 1, Replicas: []int{1}, ISR: []int{1}}
	live := &cluster.Assignment{Brokers: []int{1, 2, 3}, Partitions: []cluster.Partition{onFirst, onFirst}}
	assert.Assert(t, live.Grow(2).Load(cluster.Traffic{Mean: []float64{1, 1}}).Placements == nil)

	// The added partition can go to any broker, although it is the first of its round.
	p := live.Grow(3).Load(cluster.Traffic{Mean: []float64{1, 2, 1}}).Placements
	assert.Equal(t, p.Leaders, cluster.Range{Low: 2, Median: 2, High: 3})
	assert.Equal(t, p.LeaderShare, cluster.Range{Low: 0.75, Median: 0.75, High: 1})
}
