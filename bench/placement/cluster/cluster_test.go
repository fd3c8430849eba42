package cluster_test

import (
	"encoding/json"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/placement/cluster"
)

func TestLoad(t *testing.T) {
	empty, err := cluster.New(3, 2)
	assert.NilError(t, err)
	l := empty.Grow(3) // The replicas are 1,2 and 2,3 and 3,1.
	traffic := cluster.Traffic{
		Peak: [][]float64{{100, 10, 0}, {20, 50, 20}}, Mean: []float64{60, 30, 10}, RetentionSeconds: 10,
	}
	r := l.Load(traffic)
	assert.DeepEqual(t, r.Brokers, []cluster.Broker{
		{ID: 1, Leaders: 1, Replicas: 2, LeaderShare: 0.6, NetworkIn: 100, NetworkOut: 200, Disk: 700},
		{ID: 2, Leaders: 1, Replicas: 2, LeaderShare: 0.3, NetworkIn: 110, NetworkOut: 100, Disk: 900},
		{ID: 3, Leaders: 1, Replicas: 2, LeaderShare: 0.1, NetworkIn: 70, NetworkOut: 40, Disk: 400},
	})
	assert.DeepEqual(t, r.WorstFailure, &cluster.Failure{Broker: 3, Busiest: cluster.Broker{
		ID: 1, Leaders: 2, Replicas: 2, LeaderShare: 0.7, NetworkIn: 100, NetworkOut: 200, Disk: 700,
	}})

	// An offline partition is worse than any load.
	l.Partitions[1].ISR = []int{2}
	r = l.Load(traffic)
	assert.Equal(t, r.UnderReplicated, 1)
	assert.Equal(t, r.WorstFailure.Broker, 2)
	assert.Equal(t, r.WorstFailure.Offline, 1)
}

func TestIdleSingleBroker(t *testing.T) {
	l, err := cluster.New(1, 1)
	assert.NilError(t, err)
	for _, l := range []*cluster.Assignment{l.Grow(1), l.Grow(1).Without(1)} {
		r := l.Load(cluster.Traffic{Peak: [][]float64{{0}}, Mean: []float64{0}})
		assert.Assert(t, r.WorstFailure == nil)
		_, err := json.Marshal(r) // NaN is an error.
		assert.NilError(t, err)
	}
}

func TestDisk(t *testing.T) {
	empty, err := cluster.New(1, 1)
	assert.NilError(t, err)
	const compacted = 2*4e8 + 2<<30
	for name, c := range map[string]struct {
		traffic    cluster.Traffic
		disk, live float64
		atMost     bool
	}{
		"mean":         {cluster.Traffic{RetentionSeconds: 1e6, LiveBytes: 4e8}, 2e12, 0, false},
		"peak":         {cluster.Traffic{RetentionSeconds: 1e6, MeanIsBound: true}, 2e12, 0, true},
		"unknown keys": {cluster.Traffic{RetentionSeconds: 1e6, Compacted: true}, 2e12, 0, true},
		"known keys":   {cluster.Traffic{RetentionSeconds: 1e6, Compacted: true, LiveBytes: 4e8}, compacted, 4e8, false},
		"no retention": {cluster.Traffic{Compacted: true, LiveBytes: 4e8, MeanIsBound: true}, compacted, 4e8, false},
		"idle keys":    {cluster.Traffic{RetentionSeconds: 1, Compacted: true, LiveBytes: 4e8}, compacted, 4e8, false},
	} {
		c.traffic.Mean, c.traffic.Bytes = []float64{1e6, 1e6}, true
		b := empty.Grow(2).Load(c.traffic).Brokers[0]
		assert.Check(t, b.Disk == c.disk && b.Live == c.live && b.DiskAtMost == c.atMost, "%s: %+v", name, b)
	}
}
