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
