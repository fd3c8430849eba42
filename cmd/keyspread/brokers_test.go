package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// readsCompacted reports whether plan finds a compacted topic in its arguments.
func readsCompacted(t *testing.T, args string) bool {
	t.Helper()
	var out, remarks strings.Builder
	runQuickly(t.Context(), strings.Fields("plan --rate 0.1/s --consumer-rate 1/s --format json "+args), nil, &out, &remarks)
	var saved struct{ Parameters *struct{ Compacted bool } }
	assert.NilError(t, json.Unmarshal([]byte(out.String()), &saved), &remarks)
	return saved.Parameters.Compacted
}

// No record has been removed from these topics, so only their configuration shows the policy.
func TestCompacted(t *testing.T) {
	testmode.RaceNightly(t)
	t.Chdir(t.TempDir())
	brokers := kfake.MustCluster(kfake.NumBrokers(1))
	defer brokers.Close()
	producer, err := kgo.NewClient(kgo.SeedBrokers(brokers.ListenAddrs()...))
	assert.NilError(t, err)
	defer producer.Close()
	url := "kafka://" + brokers.ListenAddrs()[0] + "/"
	for policy, want := range map[string]bool{"compact": true, "delete": false} {
		assert.NilError(t, brokers.CreateTopic(policy, 1, map[string]string{"cleanup.policy": policy}))
		assert.NilError(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: policy, Key: []byte("a")}).FirstErr())
		runHere(t, exitOK, "scan -o profile.json "+url+policy)
		writeFile(t, "topic.txt", fmt.Sprintf("Topic: a PartitionCount: 1 Configs: cleanup.policy=%s\n"+
			"Topic: a Partition: 0 Leader: 1 Replicas: 1 Isr: 1\n", policy))
		keys := testmode.BySize("keys=10 ", "", "") // Without an input, a plan has a million keys.
		for _, args := range []string{url + policy, "profile.json", "-p 6 profile.json", keys + "--brokers topic.txt"} {
			assert.Equal(t, readsCompacted(t, args), want, "%s: %s", policy, args)
		}
		churn := runHere(t, exitOK, "churn --verbose --to 2 "+url+policy)
		alter := "--bootstrap-server " + brokers.ListenAddrs()[0] + " --alter --topic " + policy
		assert.Equal(t, strings.Contains(churn, alter), !want, churn)
	}

	brokers.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Err: kerr.TopicAuthorizationFailed})
	assert.Assert(t, !readsCompacted(t, url+"compact"))
}
