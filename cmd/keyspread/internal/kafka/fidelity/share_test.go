//go:build kafka

package fidelity

import (
	"bufio"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

const (
	shareTopic      = "share-backlog"
	sharePartitions = 2
	shareWork       = 60 * time.Millisecond
	// A window has three of the plan's polls. In a shorter one, the members might not have to wait for locks yet.
	shareWindow = 18 * time.Second
	// The backlog lasts this long at full capacity, and the test gives up before it can run out.
	shareBacklog = 4 * time.Minute
	// This is Java's batch.size, and holds about 500 records, or several polls. A much larger batch would hide a lack of
	// locks: once the broker has begun a batch, it hands out all of its records, whatever the limit on locks.
	shareBatchBytes = 16 << 10
)

// A sharedRecord is a line from ShareGroup.java.
type sharedRecord struct {
	id, member, poll int
	start, end       time.Duration
}

// testShareBacklog starts a share group with the properties of a plan, and gives it a backlog in large batches.
func (l *lab) testShareBacklog(t *testing.T) {
	cmd := exec.Command(filepath.Join(l.bin, "keyspread"), "plan", "users=10k", "--consumers=2", "--rate=300/s",
		fmt.Sprint("--partitions=", sharePartitions), fmt.Sprint("--processing-time=", shareWork), "--topic="+shareTopic,
		"--ordered-by=none", "--max-threads=1", "--choice=share-group", "--format=json")
	out, err := cmd.Output()
	assert.NilError(t, err)
	var p planFile
	assert.NilError(t, json.Unmarshal(out, &p))
	best := p.Plans[0]
	var properties []string
	for _, step := range p.Steps {
		if step.Action == "run-consumers" {
			properties = step.Properties
		}
	}
	t.Logf("%d members with %v", best.Consumers, properties)

	l.CreateTopic(t, shareTopic, best.Partitions, 1)
	l.writeBacklog(t, shareTopic, best.Consumers, shareWork)
	l.startAtEarliest(t, shareTopic+"-share")
	results := l.startShareGroup(t, shareTopic, best.Consumers, properties)
	expectCapacity(t, results, best.Consumers, best.Poll.Records)
}

// writeBacklog writes records with exponential processing times, as the planner assumes.
func (l *lab) writeBacklog(t *testing.T, topic string, members int, work time.Duration) {
	producer, err := kgo.NewClient(kgo.SeedBrokers(l.Addr), kgo.ManualFlushing(), kgo.MaxBufferedRecords(1<<30),
		kgo.ProducerBatchMaxBytes(shareBatchBytes))
	assert.NilError(t, err)
	defer producer.Close()
	random := rand.New(rand.NewPCG(1, 0))
	sent := kgo.AbortingFirstErrPromise(producer)
	for id := range members * int(shareBacklog/work) {
		key := fmt.Append(nil, "user-", random.IntN(10_000))
		value := fmt.Appendf(nil, "%d %.0f", id, random.ExpFloat64()*float64(work))
		producer.Produce(t.Context(), &kgo.Record{Topic: topic, Key: key, Value: value}, sent.Promise())
	}
	assert.NilError(t, producer.Flush(t.Context()))
	assert.NilError(t, sent.Err())
}

// startAtEarliest stands in for the steps that hand over the offsets, which moveToShareGroup takes.
func (l *lab) startAtEarliest(t *testing.T, group string) {
	request := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "share.auto.offset.reset", Value: kadm.StringPtr("earliest")},
		},
	}}}
	response, err := request.RequestWith(t.Context(), l.Client)
	assert.NilError(t, err)
	assert.NilError(t, kerr.ErrorForCode(response.Resources[0].ErrorCode))
}

// startShareGroup runs ShareGroup.java until the test ends.
func (l *lab) startShareGroup(t *testing.T, topic string, members int, properties []string) <-chan sharedRecord {
	args := []string{"testdata/ShareGroup.java", topic, fmt.Sprint(members), "bootstrap.servers=" + l.Addr}
	cmd := servertest.Java(t, slices.Concat(args, properties)...)
	cmd.Stderr = t.Output()
	_, err := cmd.StdinPipe()
	assert.NilError(t, err)
	out, err := cmd.StdoutPipe()
	assert.NilError(t, err)
	assert.NilError(t, cmd.Start())
	t.Cleanup(func() { cmd.Wait() })

	results := make(chan sharedRecord, 1<<16) // A handler must never wait for the test.
	go func() {
		defer close(results)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			var r sharedRecord
			if _, err := fmt.Sscan(lines.Text(), &r.id, &r.member, &r.poll, &r.start, &r.end); err == nil {
				results <- r
			}
		}
	}()
	return results
}

// expectCapacity waits until every member has had a record, and then for a window in which the group reaches 90% of its
// capacity. That share is the part of their time that the members spend in the handler, so a sleep that a busy machine
// prolongs does not count against the group. A stall of the machine spoils one window, but a lack of locks spoils all.
func expectCapacity(t *testing.T, results <-chan sharedRecord, members, pollSize int) {
	timeout := time.After(shareBacklog * 3 / 4)
	var done []sharedRecord
	seen, working := map[int]bool{}, map[int]bool{}
	receive := func() (now time.Duration) {
		select {
		case r, ok := <-results:
			assert.Assert(t, ok, "ShareGroup.java has exited")
			assert.Assert(t, r.poll <= pollSize, "a poll has %d records", r.poll)
			assert.Assert(t, !seen[r.id], "record %d was processed twice", r.id)
			seen[r.id], working[r.member] = true, true
			done = append(done, r)
			now = r.end
		case <-timeout:
			t.Fatalf("the group does not reach its capacity; %d of %d members have had records", len(working), members)
		}
		return now
	}
	var now time.Duration
	for len(working) < members {
		now = receive()
	}
	for from := now; ; from += shareWindow {
		to := from + shareWindow
		for now < to+time.Second { // The records that were in progress at the end of the window count too.
			now = receive()
		}
		var busy time.Duration
		for _, r := range done {
			busy += max(0, min(r.end, to)-max(r.start, from))
		}
		share := busy.Seconds() / shareWindow.Seconds() / float64(members)
		t.Logf("from %v on, the group reached %.1f%% of its capacity", from.Round(time.Second), 100*share)
		if share >= 0.9 {
			return
		}
	}
}
