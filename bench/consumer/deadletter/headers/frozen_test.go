package headers_test

import (
	"encoding/json"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/dedup"
)

var frozenProduced = time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC)

// frozenRecords returns the story of one payment: original, its dead letter, the replay of that, and bounced, the dead
// letter of the replay. The dead letter bare has no optional header.
func frozenRecords(t *testing.T, commit string) (records map[string]*kgo.Record) {
	t.Helper()
	text, err := os.ReadFile("testdata/frozen/" + commit + "/records.json")
	assert.NilError(t, err)
	assert.NilError(t, json.Unmarshal(text, &records))
	return records
}

// replayFrozen parses a dead letter, and checks that its replay restores the record that failed.
func replayFrozen(t *testing.T, letter, source, failed *kgo.Record, want headers.Letter) {
	t.Helper()
	got, err := headers.Parse(letter)
	assert.NilError(t, err)
	assert.DeepEqual(t, got, want)

	replay := headers.Replay("payments.dlt/0/9", source, got)
	assert.Equal(t, replay.Topic, failed.Topic)
	assert.Equal(t, replay.Partition, failed.Partition)
	assert.DeepEqual(t, [][]byte{replay.Key, replay.Value}, [][]byte{failed.Key, failed.Value})
	assert.DeepEqual(t, replay.Headers, append(append([]kgo.RecordHeader{}, failed.Headers...),
		kgo.RecordHeader{Key: "keyspread.replay.id", Value: []byte("payments.dlt/0/9")},
		kgo.RecordHeader{Key: "keyspread.replay.timestamp", Value: []byte("1772359200000")}))
}

func frozenLetter(commit string) headers.Letter {
	l := headers.Letter{
		Topic: "payments", Partition: 3, Offset: 41, Produced: frozenProduced, Failed: frozenProduced.Add(time.Minute),
		Group: "billing", Class: deadletter.DependencyDown, Error: "the bank is down",
		DedupKey: dedup.Key("p-1\xff"), DedupTTL: 24 * time.Hour,
	}
	if commit != "507c0e84" {
		l.Scope, l.Store, l.Round = "billing/eu", "postgres:FROZEN", 1
	}
	return l
}

func TestFrozenDeadLetters(t *testing.T) {
	for _, commit := range []string{"507c0e84", "51b57908"} {
		t.Run(commit, func(t *testing.T) {
			r := frozenRecords(t, commit)
			replayFrozen(t, r["letter"], r["letter"], r["original"], frozenLetter(commit))
			replayFrozen(t, r["bounced"], r["bounced"], r["original"], headers.Letter{
				Topic: "payments", Partition: 3, Offset: 90, Produced: frozenProduced, Failed: frozenProduced.Add(2 * time.Hour),
				Group: "billing", Class: deadletter.Rejected, Error: "declined",
				DedupKey: dedup.Key("p-1\xff"), DedupTTL: dedup.Forever, ReplayOf: "payments.dlt/0/5",
			})
			replayFrozen(t, r["bare"], r["bare"], &kgo.Record{Topic: "payments"}, headers.Letter{
				Topic: "payments", Offset: 2, Produced: frozenProduced, Failed: frozenProduced.Add(time.Minute),
				Group: "billing", Class: deadletter.Undecodable, Error: "no value",
			})
			assert.Equal(t, headers.ReplayOf(r["replay"]), "payments.dlt/0/5")
			assert.Assert(t, headers.Produced(r["replay"]).Equal(frozenProduced))
		})
	}
}

func TestFrozenReference(t *testing.T) {
	r, want := frozenRecords(t, "51b57908"), frozenLetter("51b57908")
	want.Reference = "3e94282fc3546a68ed0cd9cb236e0223351a2ad7f8407c29164cb933748cb39a"
	assert.Assert(t, want.RefersTo(r["original"]))
	replayFrozen(t, r["reference"], r["original"], r["original"], want)
}

func TestFrozenAddress(t *testing.T) {
	address, ok := headers.AddressOf(frozenRecords(t, "51b57908")["replay"])
	assert.Assert(t, ok)
	assert.DeepEqual(t, address, headers.Address{
		Group: "billing", Scope: "billing/eu", Round: 2, Shared: true, NotApplied: frozenProduced.Add(30 * time.Minute),
	})
	_, ok = headers.AddressOf(frozenRecords(t, "507c0e84")["replay"])
	assert.Assert(t, !ok, "a replay without an address is for every group")
}
