//go:build kafka

package deploy_test

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/servertest"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/salting"
)

const sendPython = `
from routing_table import producer, send
for method in "explicit", "salted":
    for key in 6 * open("keys.txt").read().splitlines():
        send("python-orders", key, "python " + method, method == "salted")
assert producer.flush(60) == 0
`

// The guide's Python producer must fill a real topic as the Go partitioner does.
func TestKafkaPython(t *testing.T) {
	cluster := servertest.SharedKafka(t)
	cluster.CreateTopic(t, "python-orders", 12, 1)
	dir := t.TempDir()
	assert.NilError(t, os.CopyFS(dir, os.DirFS("testdata/producers")))
	cmd := servertest.Python(t, "-c", sendPython)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "BROKERS="+cluster.Addr)
	servertest.Run(t, cmd)

	plan, err := deploy.Load(strings.NewReader(producerFile(t, "plan.json")))
	assert.NilError(t, err)
	partitioner, err := plan.Partitioner(deploy.Options{})
	assert.NilError(t, err)
	type cell struct {
		producer, key string
		partition     int
	}
	topic := partitioner.ForTopic("python-orders")
	got, want := map[cell]int{}, map[cell]int{}
	unread := 0
	for _, producer := range []string{"python explicit", "python salted"} {
		for key := range strings.SplitSeq(strings.TrimSpace(producerFile(t, "keys.txt")), "\n") {
			for range 6 {
				want[cell{producer, key, topic.Partition(&kgo.Record{Key: []byte(key)}, 12)}]++
				unread++
			}
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cluster.Client.AddConsumeTopics("python-orders")
	for unread > 0 {
		fetches := cluster.Client.PollFetches(ctx)
		assert.NilError(t, fetches.Err())
		for _, r := range fetches.Records() {
			if strings.HasSuffix(string(r.Value), "salted") {
				r.Key, _, _ = salting.Codec{}.Split(r.Key)
			}
			got[cell{string(r.Value), string(r.Key), int(r.Partition)}]++
			unread--
		}
	}
	assert.DeepEqual(t, got, want)
}
