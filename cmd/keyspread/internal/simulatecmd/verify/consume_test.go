package verify

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/partition/routers"
)

// A crash ends the context of the client and the context of the poll, in either order. This test forces the rare
// order, in which the poll notices the closed client first.
func TestCrashDuringPollIsNoError(t *testing.T) {
	t.Parallel()
	cluster, err := kfake.NewCluster(kfake.SeedTopics(1, "orders"))
	assert.NilError(t, err)
	t.Cleanup(cluster.Close)
	connected, crash := context.WithCancel(t.Context())
	defer crash()
	client, err := kafka.Connect(t.Context(), new(kafka.Config), cluster.ListenAddrs()[0], 30*time.Second,
		kgo.WithContext(connected), kgo.ConsumeTopics("orders"))
	assert.NilError(t, err)
	t.Cleanup(client.Close)
	settings := &sim.Kafka{CommitInterval: int64(time.Hour), MaxPollRecords: 1}
	m := &member{run: &run{Comparison: new(Comparison), kafka: settings}, client: client}

	crash()
	assert.NilError(t, m.poll(t.Context()))
}

// On a busy machine, a member can process more records and rebalance before its last periodic commit has been sent.
func TestPeriodicCommitDoesNotUndoTheCommitOfARebalance(t *testing.T) {
	t.Parallel()
	cluster, err := kfake.NewCluster(kfake.SeedTopics(1, "orders"))
	assert.NilError(t, err)
	t.Cleanup(cluster.Close)
	client, err := kafka.Connect(t.Context(), new(kafka.Config), cluster.ListenAddrs()[0], time.Minute,
		kgo.ConsumerGroup("billing"), kgo.DisableAutoCommit())
	assert.NilError(t, err)
	t.Cleanup(client.Close)
	workload := &Workload{layouts: []routers.Layout{{{Partitions: 1}}}}
	r := &run{Comparison: &Comparison{Workload: workload}, slots: make([]slot, 1)}
	r.producer.topics = []string{"orders"}
	m := &member{run: r, client: client, offsets: map[string]map[int32]kgo.EpochOffset{"orders": {}}}

	m.offsets["orders"][0] = kgo.EpochOffset{Epoch: -1, Offset: 1}
	assert.Assert(t, m.startCommit())
	m.offsets["orders"][0] = kgo.EpochOffset{Epoch: -1, Offset: 2}
	m.revoke(t.Context(), client.Client, map[string][]int32{"orders": {0}})

	m.committing.Lock() // This waits for the periodic commit.
	defer m.committing.Unlock()
	offsets, err := client.Admin.FetchOffsets(t.Context(), "billing")
	assert.NilError(t, err)
	assert.Equal(t, offsets["orders"][0].At, int64(2))
}
