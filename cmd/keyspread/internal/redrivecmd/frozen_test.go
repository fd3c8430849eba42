package redrivecmd_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/bolt"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
)

var (
	frozenOrigin  = journal.Time(time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC).UnixNano())
	frozenArrival = frozenOrigin.Add(time.Minute)
	frozenStep    = frozenOrigin.Add(time.Hour + 5)
)

func readFrozen(t *testing.T, name string) []byte {
	t.Helper()
	text, err := os.ReadFile("testdata/frozen/" + name)
	assert.NilError(t, err)
	return text
}

// openFrozenJournal opens a copy, because a queue appends to its file.
func openFrozenJournal(t *testing.T, name string, order journal.Order) (_ *journal.Queue, path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "journal")
	assert.NilError(t, os.WriteFile(path, readFrozen(t, name), 0o600))
	queue, err := journal.Open(path, order)
	assert.NilError(t, err)
	t.Cleanup(func() { assert.Check(t, queue.Close()) })
	return queue, path
}

// checkFrozenRecords compares each record as ID|status|approver|actor|reason|note|replays|settled.
func checkFrozenRecords(t *testing.T, queue *journal.Queue, failure journal.Failure, want []string) {
	t.Helper()
	var got []string
	for r := range queue.All() {
		got = append(got, fmt.Sprintf("%s|%s|%s|%s|%s|%s|%d|%t",
			r.ID, r.Status(), r.ApprovedBy, r.Actor, r.Reason, r.Note, r.Replays, r.Settled))
		failure, quarantined, since := failure, frozenArrival, frozenStep
		switch r.ID {
		case "dlt/0/0":
			since = frozenArrival
		case "dlt/0/4":
			failure.Parent = "dlt/0/3"
		case "payments/3/7":
			failure.Waiting, quarantined = true, frozenStep
		}
		assert.Equal(t, r.Failure, failure, r.ID)
		assert.Equal(t, [2]journal.Time{r.Quarantined, r.Since}, [2]journal.Time{quarantined, since}, r.ID)
	}
	assert.DeepEqual(t, got, want)
}

func TestFrozenJournals(t *testing.T) {
	common := []string{
		"dlt/0/0|quarantined||redrive|retries are exhausted||0|false",
		"dlt/0/1|replayed|on-call lead|redrive|checked||0|false",
		"dlt/0/2|transformed|on-call lead|redrive|checked||0|false",
		"dlt/0/3|bounced|on-call lead|redrive|checked||0|false",
		"dlt/0/4|quarantined||redrive|retries are exhausted||1|false",
		"dlt/0/5|already-done|on-call lead|redrive|checked||0|false",
		"dlt/0/6|incompatible|on-call lead|redrive|checked|pay by hand|0|false",
		"dlt/0/7|unsafe|on-call lead|redrive|checked||0|false",
		"dlt/0/8|past-retention||on-call lead|not wanted||0|false",
		"dlt/0/9|refused||on-call lead|not wanted||0|false",
		"dlt/0/10|approved|on-call lead|on-call lead|the bank is back||0|false",
		"dlt/0/11|under-review||on-call lead|looking||0|false",
	}
	for commit, sample := range map[string]struct {
		failure journal.Failure
		own     []string
	}{
		"2a4de1c3": {
			journal.Failure{
				Class: deadletter.DependencyDown, Service: "payments", Origin: frozenOrigin,
				Error: "the bank is down", Location: "payments/3/41",
			},
			[]string{"dlt/0/12|superseded||on-call lead|not wanted||0|false"},
		},
		"51b57908": {
			journal.Failure{
				Class: deadletter.DependencyDown, Service: "payments", Origin: frozenOrigin,
				Scope: "billing/eu", Cluster: "cluster-1", Retention: 24 * time.Hour,
			},
			[]string{
				"dlt/0/12|refused||on-call lead|paid by hand||0|true",
				"dlt/0/13|approved|on-call lead|on-call lead|the schema is fixed||0|false",
				"payments/3/7|refused||on-call lead|paid by hand||0|true",
			},
		},
	} {
		t.Run(commit, func(t *testing.T) {
			queue, _ := openFrozenJournal(t, commit+"/schema-first.journal", journal.SchemaFirst)
			checkFrozenRecords(t, queue, sample.failure, common[:2])

			queue, path := openFrozenJournal(t, commit+"/payments.journal", journal.IdempotencyFirst)
			checkFrozenRecords(t, queue, sample.failure, slices.Concat(common, sample.own))
			assert.ErrorIs(t, queue.Approve([]string{"dlt/0/12"}, "operator", "again", frozenStep), journal.ErrStateChanged)
			replayFrozenRecord(t, queue, "dlt/0/10")

			assert.NilError(t, queue.Close())
			text, err := os.ReadFile(path)
			assert.NilError(t, err)
			assert.Assert(t, bytes.HasPrefix(text, readFrozen(t, commit+"/payments.journal")))
			again, tail, err := journal.Read(bytes.NewReader(text), path)
			assert.NilError(t, err)
			assert.Equal(t, tail.Bytes, int64(len(text)))
			replayed, _ := again.Get("dlt/0/10")
			assert.Equal(t, replayed.Status(), "replayed")
		})
	}
}

func replayFrozenRecord(t *testing.T, queue *journal.Queue, id string) {
	t.Helper()
	options := bolt.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute}, NoSync: true}
	store, err := bolt.Open(filepath.Join(t.TempDir(), "claims.db"), options)
	assert.NilError(t, err)
	defer store.Close()
	replayer, err := journal.NewReplayer(queue, frozenStore{store}, journal.ReplayerOptions{
		Actor: "redrive", Clock: func() journal.Time { return frozenStep }, Retention: 24 * time.Hour,
		Schema: func([]byte) (journal.SchemaResult, error) {
			return journal.SchemaResult{Compatible: true, Finding: "valid"}, nil
		},
	})
	assert.NilError(t, err)
	send := func(context.Context, []byte) error { return nil }
	disposition, err := replayer.Replay(t.Context(), id, journal.Message{Key: dedup.Key("p-1")}, send)
	assert.NilError(t, err)
	assert.Equal(t, disposition, journal.Reprocessed)
}

// A frozenStore declares that it loses nothing, which is true during a test even without a sync.
type frozenStore struct{ dedup.Store }

func (frozenStore) Retention() time.Duration { return dedup.Forever }

func TestFrozenPolicies(t *testing.T) {
	incident := &journal.Policy{
		Name: "payments-down", ApprovedBy: "on-call lead", Service: "payments", Class: deadletter.DependencyDown, Max: 500,
		From: journal.Timestamp(frozenOrigin), To: journal.Timestamp(frozenOrigin.Add(90*time.Minute + time.Second/2)), Unsafe: true,
	}
	byAge := &journal.Policy{Name: "old", ApprovedBy: "on-call lead", OlderThan: units.Duration(36 * time.Hour), Unsafe: true}
	selects := map[string]string{"payments-down": "dlt/0/0 dlt/0/11", "old": "dlt/0/0 dlt/0/4 dlt/0/11"}
	queue, _ := openFrozenJournal(t, "51b57908/payments.journal", journal.IdempotencyFirst)
	for name, want := range map[string][]*journal.Policy{
		"2a4de1c3/policy.yaml":        {incident},
		"2a4de1c3/policy-by-age.yaml": {byAge},
		"2a4de1c3/policies.yaml":      {incident, byAge},
		"51b57908/policy.yaml":        {incident},
		"51b57908/policy-by-age.yaml": {byAge},
	} {
		policies, err := redrivecmd.ReadPolicies(bytes.NewReader(readFrozen(t, name)), name, true)
		assert.NilError(t, err)
		assert.DeepEqual(t, policies, want)
		for _, p := range policies {
			ids, err := queue.Select(p, frozenOrigin.Add(48*time.Hour))
			assert.NilError(t, err)
			assert.Equal(t, strings.Join(ids, " "), selects[p.Name], name)
		}
	}
}

// A file is approved as a whole, or not at all.
func TestSeveralPolicies(t *testing.T) {
	f := newFixture(t)
	f.fail("a")
	f.fail("b")
	policy := func(name, service string, most int) *journal.Policy {
		return &journal.Policy{
			Name: name, ApprovedBy: "operator", Service: service, Class: deadletter.DependencyDown,
			From: 1, To: journal.Timestamp(dedup.MaxTime), Max: most,
		}
	}
	approveBy := func(policies ...*journal.Policy) (*redrivecmd.Result, error) {
		return f.command(func(t *redrivecmd.Topic) (*redrivecmd.Result, error) { return t.ApproveBy(policies...) })
	}
	_, err := approveBy(policy("wide", "ledger", 2), policy("narrow", "ledger", 1))
	assert.ErrorIs(t, err, journal.ErrBroad)
	assert.Equal(t, f.states(approveBy(policy("other", "mailer", 1), policy("wide", "ledger", 2))), "approved approved")
}
