package consumer_test

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gotest.tools/v3/assert"
)

var resetToEnd = kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd())

// startMember runs a consumer that logs its assignments. The function last returns the latest, or "" before the first.
func (c *cluster) startMember(options ...kgo.Opt) (last func() string, stop func()) {
	var latest atomic.Value
	latest.Store("")
	config := c.config(atLeastOnce(newTable(c), c.send))
	config.OnAssignment = func(partitions map[string][]int32, ready bool) {
		latest.Store(fmt.Sprint(ready, partitions))
		config.Logger.Info("assignment", "ready", ready)
	}
	return func() string { return latest.Load().(string) }, c.start(config, options...)
}

// While the broker refuses the start of the group, a crash would move that start past new records.
func TestNotReadyBeforeTheStartIsCommittedOrAfterALoss(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	var refusals atomic.Int32
	var accept atomic.Bool
	c.fake.ControlKey(int16(kmsg.OffsetCommit), func(request kmsg.Request) (kmsg.Response, error, bool) {
		c.fake.KeepControl()
		response := request.ResponseKind().(*kmsg.OffsetCommitResponse)
		refusal := []kmsg.OffsetCommitResponseTopicPartition{{ErrorCode: kerr.RebalanceInProgress.Code}}
		response.Topics = []kmsg.OffsetCommitResponseTopic{{Partitions: refusal}}
		refusals.Add(1)
		return response, nil, !accept.Load()
	})
	c.produce(1, "old")
	first, _ := c.startMember(resetToEnd)
	second, _ := c.startMember(resetToEnd)
	c.await("several refusals", func() bool { return refusals.Load() >= 4 })
	assert.Equal(t, first()+second(), "")

	accept.Store(true)
	c.await("both members", func() bool { return first() != "" && second() != "" })
	c.produce(1, "new")
	c.awaitCommit(1, 2)
	assert.DeepEqual(t, c.sent(), []string{"new"})

	c.expel()
	c.awaitLog("ready=false", 1)
}
