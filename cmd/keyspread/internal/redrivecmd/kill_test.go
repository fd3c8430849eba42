package redrivecmd_test

import (
	"bytes"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
)

// A kill leaves a prefix of the journal, and the replays that were sent until then. This test restores every such
// state, and repeats the command.
func TestKillAtEveryPoint(t *testing.T) {
	for _, name := range []string{"approved", "not applied"} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			class := func(_ *kgo.Record, l *headers.Letter) {
				if name == "not applied" {
					l.Class = deadletter.UnknownOutcome
				}
			}
			f.fail("plain", class)
			f.fail("done", class)
			f.fail("old", class, value(`{"id":"old","euros":"1"}`))
			f.fail("binary", class, value("\xff"))
			f.transform(toCents)
			f.options.IDs = []string{id(0), id(1), id(2), id(3)}
			f.approveAll()
			if name == "not applied" {
				f.states(f.run())
				f.options.NotApplied = &journal.Decision{By: "operator", Reason: "the bank has no charge"}
			}
			f.complete("done")
			size := len(f.readJournal())
			assert.Equal(t, f.states(f.run()), "replayed already-done transformed incompatible")
			journal, replays, want := f.readJournal(), f.replayed(), f.status(time.Now()).States

			for line := range bytes.Lines(journal[size:]) {
				// A send takes place between the previous line and the one that records it.
				const replayed = `"to":"replayed"`
				certain := bytes.Count(journal[:size], []byte(replayed))
				for sent := certain; sent <= certain+bytes.Count(line, []byte(replayed)); sent++ {
					f.restore(journal[:size+len(line)/2], replays[:sent])
					f.states(f.run())
					assert.DeepEqual(t, f.status(time.Now()).States, want)
					got := f.replayed()
					assert.Equal(t, len(got), len(replays))
					for i, r := range got {
						assert.DeepEqual(t, r.Value, replays[i].Value)
						address, _ := headers.AddressOf(r)
						assert.Equal(t, address.NotApplied.IsZero(), name == "approved")
					}
					assert.Assert(t, bytes.Contains(f.readJournal(), []byte(toCents)))
				}
				size += len(line)
			}
		})
	}
}

// restore replaces the journal and the records of the original topic.
func (f *fixture) restore(journal []byte, replays []*kgo.Record) {
	assert.NilError(f, os.WriteFile(f.journal, journal, 0o600))
	for _, r := range f.replayed() {
		assert.NilError(f, f.fake.DeleteRecords(source, r.Partition, r.Offset+1))
	}
	producer := f.producer(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	assert.NilError(f, producer.ProduceSync(f.Context(), replays...).FirstErr())
}
