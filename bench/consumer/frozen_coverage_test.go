package consumer_test

import (
	"encoding/json"
	"os"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/coverage"
	"github.com/keyspread/keyspread/bench/consumer/outcome"
	"github.com/keyspread/keyspread/bench/dedup"
)

// The sample's store has replaced another one. Its group has then raised the TTL, reset an offset, and added refunds.
func TestFrozenNotesAndStamp(t *testing.T) {
	text, err := os.ReadFile("testdata/frozen/e6a84781/coverage.json")
	assert.NilError(t, err)
	var sample struct {
		Identity, Metadata, RefundResult string
		Offset                           int64
		Notes                            map[string]map[string]dedup.Note
	}
	assert.NilError(t, json.Unmarshal(text, &sample))
	notebook := new(dedup.MemoryNotebook)
	for folder, notes := range sample.Notes {
		assert.NilError(t, notebook.Write(t.Context(), folder, notes, dedup.Server{}))
	}
	newcomer, err := coverage.Read(t.Context(), notebook, sample.Identity, "newcomer")
	assert.NilError(t, err)
	others, err := newcomer.Others(t.Context(), sample.Identity)
	assert.NilError(t, err)
	assert.Equal(t, len(others), 1)
	scope := others[0]
	scope.Server = dedup.Server{} // as in a bbolt file

	const lost, raised, added, stopped = 1799188011347363275, 1799188011451335630, 1799188011456814129, 1799188011560944049
	emails, refunds := coverage.Partition{Topic: "emails"}, coverage.Partition{Topic: "refunds"}
	rewind := coverage.Rewind{Version: 196616, Offset: 2}
	assert.DeepEqual(t, scope.Topics, map[string]coverage.Topic{
		"emails":  {Untagged: true, Group: "mailer"},
		"refunds": {Started: added, Backlog: coverage.Offsets{refunds: 1}, Group: "mailer"},
	})
	assert.DeepEqual(t, scope.Marks, map[coverage.Partition]coverage.Mark{
		emails:  {Version: 196619, Time: stopped, TTL: 24 * time.Hour, Offset: 3, End: 3, Seen: 3, Rewind: rewind},
		refunds: {Version: 65540, Time: stopped, TTL: 24 * time.Hour, Offset: 1, End: 1},
	})
	assert.Equal(t, scope.LastUse(time.Hour), dedup.Time(raised))
	assert.ErrorIs(t, scope.Lost(coverage.Record{Partition: emails, Offset: 2, Origin: lost - 1}), dedup.ErrUnknownOutcome)
	assert.ErrorIs(t, scope.Lost(coverage.Record{Partition: emails, Offset: 1, Origin: lost}), dedup.ErrUnknownOutcome)
	assert.NilError(t, scope.Lost(coverage.Record{Partition: emails, Offset: 2, Origin: lost}))

	commit := consumer.ParseCommit("emails", 0, sample.Offset, sample.Metadata)
	assert.Equal(t, len(commit.Waits()), 0)
	assert.Equal(t, commit.Stamp(), coverage.Stamp{Store: scope.Store, Version: 196619, Rewind: rewind})
	for stamp, want := range map[coverage.Stamp]coverage.Evidence{
		commit.Stamp(): coverage.Intact,
		{Store: 0x01da4b4c249708a9, Version: 65539}: coverage.Intact, // The gap accounts for it.
		{Store: 0x01da4b4c249708a9, Version: 65540}: coverage.Elsewhere,
	} {
		assert.Equal(t, scope.Compare([]string{"emails"}, coverage.Commits{emails: {Stamp: stamp}})[emails], want)
	}

	tag := outcome.Of(dedup.Record{Outcome: dedup.Done, Result: []byte(sample.RefundResult)}).Tag
	other, _ := scope.CompletedElsewhere("emails", tag)
	assert.Equal(t, other, "refunds")
}

// The sample's store had IDs before it had notes. AtMostOnce has crashed there, and its group was then renamed.
func TestFrozenNotesOfACrashAndARename(t *testing.T) {
	text, err := os.ReadFile("testdata/frozen/06848911/notes.json")
	assert.NilError(t, err)
	var notes map[string]dedup.Note
	assert.NilError(t, json.Unmarshal(text, &notes))
	notebook := new(dedup.MemoryNotebook)
	assert.NilError(t, notebook.Write(t.Context(), "scope=mailer", notes, dedup.Server{}))
	scope, err := coverage.Read(t.Context(), notebook, "", "mailer")
	assert.NilError(t, err)

	assert.DeepEqual(t, scope.Topics, map[string]coverage.Topic{
		"emails": {Untagged: true, Adopted: true, HasRounds: true, Group: "mailer-v2", Earlier: []string{"mailer"}},
	})
	assert.DeepEqual(t, scope.Marks, map[coverage.Partition]coverage.Mark{{Topic: "emails"}: {
		Version: 131076, Time: 1799217236312785195, TTL: 24 * time.Hour, Seen: 3,
		Crash: coverage.Crash{End: 3, Overdue: 1799260436289461646},
	}})
	assert.Assert(t, scope.Topics["emails"].HasGroup("mailer"))
}
