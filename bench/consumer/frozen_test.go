package consumer_test

import (
	"encoding/json"
	"os"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
)

// frozenCommit returns a commit of offset 7, and checks that exactly the given offsets before end are unfinished.
func frozenCommit(t *testing.T, commit, name string, end int64, unfinished ...int64) consumer.Commit {
	t.Helper()
	text, err := os.ReadFile("testdata/frozen/" + commit + "/metadata.json")
	assert.NilError(t, err)
	var metadata map[string]string
	assert.NilError(t, json.Unmarshal(text, &metadata))
	assert.Assert(t, metadata[name] != "", name)

	c := consumer.ParseCommit("payments", 3, 7, metadata[name])
	for offset := range end + 2 {
		assert.Equal(t, c.IsFinished(offset), offset < end && !slices.Contains(unfinished, offset), "%s, offset %d", name, offset)
	}
	assert.Equal(t, c.Finished(), end-7-int64(len(unfinished)))
	return c
}

func TestFrozenFinishedOffsets(t *testing.T) {
	for _, commit := range []string{"b616c704", "51b57908"} {
		assert.Equal(t, len(frozenCommit(t, commit, "sparse", 1000, 7, 300, 998).Waits()), 0)
		assert.Equal(t, len(frozenCommit(t, commit, "dense", 17, 7, 8, 10, 11, 13, 15).Waits()), 0)
	}
}

func TestFrozenWaits(t *testing.T) {
	since := time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC)
	want := []struct {
		offset  int64
		since   time.Time
		round   int
		overdue bool
		key     string
		err     error
	}{
		{offset: 7, since: since, round: 2, key: "billing:p-1\xff"},
		{offset: 9, since: since.Add(time.Minute), overdue: true, key: "billing:p-2"},
		{offset: 12, since: since, err: consumer.ErrUnclaimed},
		{offset: 15, err: consumer.ErrNoKey},
	}
	for count, c := range map[int]consumer.Commit{
		4: frozenCommit(t, "51b57908", "waits", 20, 7, 9, 12, 15),
		1: frozenCommit(t, "51b57908", "only-waits", 7),
	} {
		assert.Equal(t, len(c.Waits()), count)
		for i, wait := range c.Waits() {
			assert.Equal(t, wait.Offset, want[i].offset)
			assert.Assert(t, wait.Since.Equal(want[i].since), wait.Since)
			assert.Equal(t, wait.Round, want[i].round)
			assert.Equal(t, wait.Overdue, want[i].overdue)
			key, err := wait.Key("postgres:FROZEN")
			assert.ErrorIs(t, err, want[i].err)
			assert.Equal(t, string(key), want[i].key)
		}
		_, err := c.Waits()[0].Key("postgres:OTHER")
		assert.ErrorIs(t, err, consumer.ErrOtherStore)
	}
}
