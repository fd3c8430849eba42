//go:build kafka

package main

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// The share group queue-jobs first keeps up, and then falls 19,000 records behind. The consumer group queue-billing
// joins last.
func TestKafkaPlanNamesShareGroups(t *testing.T) {
	const topic, jobs, billing = "queue", "queue-jobs", "queue-billing"
	c := servertest.SharedKafka(t)
	c.CreateTopic(t, topic, 1, 1)
	ctx := t.Context()
	connect := func(options ...kgo.Opt) *kgo.Client {
		client, err := kgo.NewClient(append(options, kgo.SeedBrokers(c.Addr))...)
		assert.NilError(t, err)
		t.Cleanup(client.Close)
		return client
	}
	producer := connect()
	produce := func(n int) {
		var records []*kgo.Record
		for i := range n {
			records = append(records, &kgo.Record{Topic: topic, Key: fmt.Append(nil, "user-", i%500), Value: []byte("x")})
		}
		assert.NilError(t, producer.ProduceSync(ctx, records...).FirstErr())
	}
	says := func(command string, wantCode int, phrases ...string) string {
		t.Helper()
		var out strings.Builder
		code := runQuickly(ctx, append(strings.Fields(command), "kafka://"+c.Addr+"/"+topic), nil, &out, &out)
		t.Logf("%s\n%s", command, &out)
		assert.Check(t, is.Equal(code, wantCode), command)
		text := strings.Join(strings.Fields(out.String()), " ")
		for _, phrase := range phrases {
			assert.Check(t, strings.Contains(text, phrase), "%s does not say %q", command, phrase)
		}
		return text
	}

	worker := connect(kgo.ShareGroup(jobs), kgo.ConsumeTopics(topic))
	poll := func() int { // A poll accepts the records of the one before.
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		return worker.PollFetches(ctx).NumRecords()
	}
	servertest.Eventually(t, func() error { // A share group starts at the end of the log.
		produce(1)
		if poll() == 0 {
			return fmt.Errorf("%s has received nothing", jobs)
		}
		return nil
	})
	servertest.Eventually(t, func() error {
		poll()
		described, err := c.Admin.DescribeShareGroupOffsets(ctx, jobs)
		if o, found := described[jobs].Offsets.Lookup(topic, 0); !found || o.Lag != 0 {
			return fmt.Errorf("%s has not caught up: %+v, %v", jobs, o, err)
		}
		return nil
	})
	says("lag --observe 0s", 0, "Group queue-jobs keeps up")
	worker.Close()
	produce(19_000)

	const (
		plan       = "plan --observe 1s --consumer-rate 100/s --rate "
		unsized    = "It does not size share group queue-jobs (lag 19,000)."
		forBilling = "The plan is for group queue-billing."
		earliest   = "--entity-name queue-jobs --add-config share.auto.offset.reset=earliest"
	)
	says(plan+"50/s", 0, "only share groups read the topic", unsized)
	says("plan --observe 1s", 3, "Group queue-jobs lags by 19,000 records", "Only share groups read the topic")
	says(plan+"50/s --group "+jobs, 1, "is a share group")

	ends, err := c.Admin.ListEndOffsets(ctx, topic)
	assert.NilError(t, err)
	assert.NilError(t, c.Admin.CommitAllOffsets(ctx, billing, ends.Offsets()))
	connect(kgo.ConsumerGroup(billing), kgo.ConsumeTopics(topic))
	servertest.Eventually(t, func() error {
		described, err := c.Admin.DescribeGroups(ctx, billing)
		if state := described[billing].State; state != "Stable" {
			return fmt.Errorf("%s is in the state %q: %v", billing, state, err)
		}
		return nil
	})
	says(plan+"50/s", 0, "Group queue-jobs lags by 19,000 records", "Group queue-billing keeps up", forBilling, unsized)
	says(plan+"50/s --format markdown", 0, forBilling, unsized)
	says(plan+"500/s --max-partitions 1", 3, forBilling, unsized)
	says("plan --observe 1s", 3, "Group queue-jobs lags by 19,000 records", "The plan will be for group queue-billing.")
	says("lag --observe 0s", 3, "Group queue-jobs lags by 19,000 records", billing)
	steps := says(plan+"200/s --steps", 0, earliest)
	assert.Check(t, !strings.Contains(steps, "--group "+jobs), "kafka-consumer-groups.sh cannot describe a share group")
	says(plan+"200/s --steps --group "+billing, 0, earliest)

	saved := filepath.Join(t.TempDir(), "plan.json")
	says(plan+"200/s --choice share-group -o "+saved, 0)
	says(plan+"200/s --base "+saved, 0, "The plan is for group queue-jobs.", billing)
	says(plan+"200/s --base "+saved+" --group "+jobs, 0, "Group queue-jobs lags by 19,000 records")
}
