package main

import (
	"encoding/json"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// startMember runs a consumer that takes the given time for each batch, and returns when it has fetched.
func startMember(t *testing.T, brokers []string, group string, batch int, each time.Duration) {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumerGroup(group), kgo.ConsumeTopics("orders"),
		kgo.DisableAutoCommit())
	assert.NilError(t, err)
	assert.NilError(t, client.PollRecords(t.Context(), 1).Err())
	var running sync.WaitGroup
	t.Cleanup(client.Close)
	t.Cleanup(running.Wait)
	running.Go(func() {
		for t.Context().Err() == nil {
			client.PollRecords(t.Context(), batch)
			time.Sleep(each)
			client.CommitUncommittedOffsets(t.Context())
		}
	})
}

// The topic receives 600/s. Its groups process at most 100/s and 400/s, keep up, and do not run.
func TestSeveralGroups(t *testing.T) {
	testmode.SkipUnlessLong(t) // The test watches groups in real time.
	t.Parallel()
	cluster := kfake.MustCluster(kfake.SeedTopics(4, "orders"))
	t.Cleanup(cluster.Close)
	brokers := cluster.ListenAddrs()
	producer, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.DefaultProduceTopic("orders"))
	assert.NilError(t, err)
	t.Cleanup(producer.Close)
	var records []*kgo.Record
	start := time.Now()
	for i := range 120_000 {
		at := start.Add(time.Duration(i-120_000) * time.Second / 600)
		records = append(records, &kgo.Record{Key: fmt.Append(nil, i), Timestamp: at})
	}
	assert.NilError(t, producer.ProduceSync(t.Context(), records...).FirstErr())
	admin := kadm.NewClient(producer)
	starts, err := admin.ListStartOffsets(t.Context(), "orders")
	assert.NilError(t, err)
	for _, group := range []string{"slow", "fast", "stopped"} {
		assert.NilError(t, admin.CommitAllOffsets(t.Context(), group, starts.Offsets()))
	}
	startMember(t, brokers, "slow", 50, 500*time.Millisecond)
	startMember(t, brokers, "fast", 200, 500*time.Millisecond)
	startMember(t, brokers, "idle", 0, 0)
	var sending sync.WaitGroup
	t.Cleanup(sending.Wait)
	sending.Go(func() {
		for i := 0; t.Context().Err() == nil; i++ {
			at := start.Add(time.Duration(i) * time.Second / 600)
			time.Sleep(time.Until(at))
			producer.Produce(t.Context(), &kgo.Record{Key: fmt.Append(nil, i), Timestamp: at}, nil)
		}
	})

	type group struct {
		Name, Status string
		Planned      bool
		ConsumerRate float64
		Consumers    int
	}
	var got struct {
		Groups []group
		Plans  []struct{ Partitions, Consumers int }
		Steps  []struct{ Action, Text, Command string }
	}
	plan := func(flags ...string) (output string, code int) {
		var out strings.Builder
		args := append([]string{"plan", "kafka://" + brokers[0] + "/orders", "--observe", "1s"}, flags...)
		code = run(t.Context(), args, nil, &out, io.Discard)
		return out.String(), code
	}
	output, code := plan()
	assert.Equal(t, code, exitCheckFailed, "the slow group needs 8 partitions, but only by its measured throughput")
	assert.Check(t, cmp.Regexp(`--consumer-rate slow=[\d.]+/s,fast=[\d.]+/s[\s\\]+--group slow,fast`, output))

	output, code = plan("--choice", "partitions", "--format", "json")
	assert.Equal(t, code, exitOK)
	assert.NilError(t, json.Unmarshal([]byte(output), &got))
	assert.Assert(t, cmp.Len(got.Groups, 4))
	slow, fast, stopped := got.Groups[0], got.Groups[1], got.Groups[2] // Running groups come first.
	assert.Equal(t, stopped, group{Name: "stopped", Status: "behind"})
	assert.Equal(t, slow.Name+" "+fast.Name, "slow fast")
	assert.Equal(t, got.Groups[3], group{Name: "idle", Status: "keeps-up", Consumers: 1})
	assert.Check(t, slow.Planned && !fast.Planned)
	assert.Equal(t, slow.Consumers, got.Plans[0].Consumers)
	assert.Check(t, got.Plans[0].Partitions >= slow.Consumers && fast.Consumers < slow.Consumers)
	for _, g := range []group{slow, fast} {
		assert.Check(t, 0.8*g.ConsumerRate*float64(g.Consumers) >= 600, "%+v", g)
	}
	steps := map[string]string{}
	for _, s := range got.Steps {
		steps[s.Action] += s.Text + s.Command
	}
	assert.Check(t, cmp.Contains(steps["drain"], "--group fast --group idle --group slow --group stopped"))
	assert.Check(t, cmp.Contains(steps["run-consumers"], fmt.Sprint(fast.Consumers, " consumers in group fast")))

	// The saved plan has both groups, and check holds each against the one consumer that it has.
	saved := filepath.Join(t.TempDir(), "plan.json")
	output, code = plan("--group", "fast,slow", "--consumer-rate", "slow=400/s,fast=2000/s", "-o", saved)
	assert.Equal(t, code, exitOK)
	assert.Check(t, cmp.Contains(output, "The group slow has the highest load"))
	var checked strings.Builder
	code = run(t.Context(), []string{"check", saved, "kafka://" + brokers[0] + "/orders"}, nil, &checked, io.Discard)
	assert.Equal(t, code, exitCheckFailed)
	assert.Check(t, cmp.Regexp(`^Topic orders fails 1 of \d checks: utilisation \(slow\)\.`, checked.String()))

	output, _ = plan("--group", "stopped")
	assert.Check(t, strings.HasPrefix(output, "Group stopped lags by 1") && strings.Contains(output, "has no members"), output)

	output, code = plan("--group", "idle")
	assert.Equal(t, code, exitCheckFailed)
	assert.Check(t, strings.HasPrefix(output, "Group idle keeps up"), output)
	assert.Check(t, cmp.Contains(output, "--consumer-rate"))
}
