package redrivecmd_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/serde"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
)

const (
	demoURL     = "kafka://demo/payments.dlt"
	unreachable = "kafka://127.0.0.1:1/payments.dlt"
	invalidURL  = "mysql://host" // Opening this store fails without a connection.
)

// deadLetters selects the records with some offsets. The builder receives the remarks for standard error.
func deadLetters(t *testing.T, url, path string, offsets ...int) (redrivecmd.DeadLetters, *strings.Builder) {
	reader, stderr := cmdtest.Reader(t, "")
	o := redrivecmd.DeadLetters{Source: reader, URL: url, Journal: path}
	for _, offset := range offsets {
		o.Filter.IDs = append(o.Filter.IDs, id(offset))
	}
	return o, stderr
}

func contentOf(t *testing.T, path string) string {
	content, err := os.ReadFile(path)
	assert.NilError(t, err)
	return string(content)
}

// In the demo, the record 0 is done, the record 12 has an old schema, and the records from 15 on can be replayed.
func TestRequestsOnTheDemo(t *testing.T) {
	t.Parallel()
	f := &fixture{T: t, journal: filepath.Join(t.TempDir(), "journal")}
	on := func(offsets ...int) redrivecmd.DeadLetters {
		o, _ := deadLetters(t, demoURL, f.journal, offsets...)
		o.DefaultStore = invalidURL
		return o
	}
	letters, stderr := deadLetters(t, demoURL, f.journal, 0, 12, 15, 16)
	approve := redrivecmd.ApproveRequest{Decision: redrivecmd.Decision{DeadLetters: letters, Reason: "the bank is up"}}
	assert.Equal(t, f.states(approve.Run(t.Context())), "approved approved approved approved")
	assert.Assert(t, strings.Contains(stderr.String(), "creating the journal"))
	approved := contentOf(t, f.journal)
	assert.Assert(t, strings.Contains(approved, "the bank is up"))

	run := redrivecmd.RunRequest{DeadLetters: on(0, 12, 15), Rate: 1e6}
	assert.Equal(t, f.states(run.Run(t.Context())), "already-done incompatible replayed")
	assert.Equal(t, contentOf(t, f.journal), approved)

	var err error
	run.Transform, err = redrivecmd.ParseTransform("{id, cents: 1200}")
	assert.NilError(t, err)
	run.Execute = true
	assert.Equal(t, f.states(run.Run(t.Context())), "already-done transformed replayed")

	settle := redrivecmd.ArchiveRequest{Decision: redrivecmd.Decision{DeadLetters: on(16), Reason: "paid"}, Settled: true}
	settle.Execute = true
	result, err := settle.Run(t.Context())
	assert.Equal(t, f.states(result, err), "refused")
	assert.Equal(t, result.Action, redrivecmd.Settle)

	assert.NilError(t, os.WriteFile(f.journal, []byte(contentOf(t, f.journal)+"{}"), 0o644))
	status, err := (&redrivecmd.StatusRequest{DeadLetters: on(), TTL: time.Hour}).Run(t.Context())
	assert.NilError(t, err)
	assert.DeepEqual(t, status.States,
		map[string]int64{"already-done": 1, "transformed": 1, "replayed": 1, "refused": 1, "quarantined": 196})
	assert.Assert(t, status.Journal == f.journal && len(status.Chain) == 64 && status.TornBytes == 2)
	assert.Equal(t, status.WindowSeconds, 3600.0)
	assert.Equal(t, status.Replays.Checked, int64(2))
	assert.Equal(t, status.Records[0].Error, "the bank is down")
	assert.Equal(t, status.Archived[1].Reason, "settled by hand: paid")
}

func TestRequestsOnACluster(t *testing.T) {
	f := newFixture(t)
	f.fail("p0", noKey)
	f.fail("p1")
	cluster := "kafka://" + f.fake.ListenAddrs()[0] + "/"

	letters, stderr := deadLetters(t, cluster+dlt, f.journal)
	status, err := (&redrivecmd.StatusRequest{DeadLetters: letters}).Run(t.Context())
	assert.NilError(t, err)
	assert.Assert(t, len(status.Records) == 2 && status.Journal == "" && status.Replays == nil)
	assert.Assert(t, strings.Contains(stderr.String(), "does not exist yet"))

	archive := redrivecmd.ArchiveRequest{Decision: redrivecmd.Decision{Reason: "paid"}, Execute: true}
	archive.DeadLetters, _ = deadLetters(t, cluster+"misspelled", f.journal, 0)
	_, err = archive.Run(t.Context())
	cmdtest.Fails(t, err, exit.Failure, "misspelled")
	_, err = os.Stat(f.journal)
	assert.ErrorIs(t, err, os.ErrNotExist)

	archive.URL = cluster + dlt
	assert.Equal(t, f.states(archive.Run(t.Context())), "refused")

	approve := redrivecmd.ApproveRequest{Decision: redrivecmd.Decision{DeadLetters: letters}, Unsafe: true}
	approve.Policy = cmdtest.File(t, "policy.yaml", "{name: all, approvedBy: ana, olderThan: 1ns}")
	stderr.Reset()
	assert.Equal(t, f.states(approve.Run(t.Context())), "approved")
	assert.Equal(t, stderr.String(), "")

	key, err := serde.ParseSelector("value:id")
	assert.NilError(t, err)
	status, err = (&redrivecmd.StatusRequest{DeadLetters: letters, Values: redrivecmd.Values{Key: &key}}).Run(t.Context())
	assert.NilError(t, err)
	assert.Equal(t, status.Archived[0].Key.Reveal(), "p0")
	assert.Assert(t, status.Archived[0].Reason == "paid" && status.Archived[0].By != "")

	for want, change := range map[string]func(*redrivecmd.StatusRequest){
		"replays needs the consumer's dedup store": func(o *redrivecmd.StatusRequest) { o.Store.Name = "claims" },
		"invalid URL":          func(o *redrivecmd.StatusRequest) { o.DefaultStore = invalidURL },
		"with --store-name":    func(o *redrivecmd.StatusRequest) { o.Store.Name, o.Store.Lookup = "claims", "{key}" },
		"the journal is empty": func(o *redrivecmd.StatusRequest) { o.Journal = cmdtest.File(t, "empty", "") },
	} {
		o := redrivecmd.StatusRequest{DeadLetters: letters}
		change(&o)
		_, err := o.Run(t.Context())
		assert.Check(t, is.ErrorContains(err, want))
	}
}

// The request starts with every mistake, and each step corrects the one that was reported.
func TestOrderOfTheChecksOfARun(t *testing.T) {
	schema, err := serde.OpenValueSchema(schemaFile, remedy.All)
	assert.NilError(t, err)
	o := redrivecmd.RunRequest{
		Values: redrivecmd.Values{Schema: schema}, Subject: "payments-value", NotApplied: "no charge", Execute: true,
		Store: redrivecmd.StoreOptions{Lookup: "{key}", Name: "claims", Lost: "old"},
	}
	o.DeadLetters, _ = deadLetters(t, "payments.dlt", "missing")
	o.Source = o.Source.With(func(options *input.Options) { options.Topics.Connection.Properties = []string{"nonsense"} })
	o.Filter.Since, o.Filter.Until = time.Unix(1, 0), time.Unix(1, 0)
	path := cmdtest.File(t, "journal", "")
	for _, step := range []struct {
		code    int
		want    string
		correct func()
	}{
		{exit.Usage, "not key=value", func() {
			o.Source = o.Source.With(func(options *input.Options) { options.Topics.Connection.Properties = nil })
		}},
		{exit.Usage, "--value-schema cannot be combined with --subject", func() { o.Values.Schema = nil }},
		{exit.Usage, "--lookup cannot be combined with --store-name", func() { o.Store.Name = "" }},
		{exit.Usage, "--lookup cannot be combined with --lost-store", func() { o.Store.Lost = "" }},
		{exit.Usage, `"missing" does not exist`, func() { o.Journal, o.Output = path, path }},
		{exit.Usage, "add --ttl", func() { o.TTL = time.Hour }},
		{exit.Usage, "--not-applied needs the ID", func() { o.StatedFilter = true }},
		{exit.Usage, "--not-applied needs the ID", func() { o.Filter.IDs = []string{id(20)} }},
		{exit.Usage, "needs the consumer's schema", func() { o.Subject = "" }},
		{exit.Usage, "needs the consumer's schema", func() { o.Values.Schema = schema }},
		{exit.Usage, "the idempotency check needs", func() { o.DefaultStore = invalidURL }},
		{exit.Failure, "invalid URL", func() { o.URL = "kafka://demo" }},
		{exit.Usage, "the idempotency check needs", func() { o.Store.Lookup = "" }},
		{exit.Usage, "names no topic", func() { o.URL = demoURL }},
		{exit.Usage, "would overwrite the journal", func() { o.Output = "" }},
		{exit.Usage, "--since must be earlier", func() { o.Filter = redrivecmd.Filter{IDs: []string{id(20)}} }},
		{exit.Failure, "approve it by its ID first", func() {}},
	} {
		_, err := o.Run(t.Context())
		cmdtest.Fails(t, err, step.code, step.want)
		step.correct()
	}
}

func TestIncompleteDecisions(t *testing.T) {
	decision := func(all bool, reason string, offsets ...int) redrivecmd.Decision {
		letters, _ := deadLetters(t, unreachable, "journal", offsets...)
		return redrivecmd.Decision{DeadLetters: letters, All: all, Reason: reason}
	}
	complete := decision(true, "fixed")
	broad := cmdtest.File(t, "policy.yaml", "{name: all, approvedBy: ana, olderThan: 1h}")
	for _, c := range []struct {
		request interface {
			Run(context.Context) (*redrivecmd.Result, error)
		}
		want string
	}{
		{&redrivecmd.ApproveRequest{Decision: decision(false, "")}, "or else with --all"},
		{&redrivecmd.ApproveRequest{Decision: decision(true, "fixed", 1)}, "or else with --all"},
		{&redrivecmd.ArchiveRequest{Decision: decision(true, "")}, "--reason is required"},
		{&redrivecmd.ApproveRequest{Decision: decision(false, "", 1), Policy: broad}, `remove "payments.dlt/0/1"`},
		{&redrivecmd.ApproveRequest{Decision: decision(false, ""), Policy: broad}, "--unsafe"},
		{&redrivecmd.ArchiveRequest{Decision: complete, Store: redrivecmd.StoreOptions{Lost: "old"}}, "add --settled"},
		{&redrivecmd.ArchiveRequest{Decision: complete, Values: redrivecmd.Values{RegistryURL: "x"}}, "add --settled"},
		{&redrivecmd.ArchiveRequest{Decision: complete, Settled: true}, "--settled needs the ID"},
		{&redrivecmd.ArchiveRequest{Decision: decision(false, "", 1), Settled: true}, "--settled needs the consumer's"},
	} {
		_, err := c.request.Run(t.Context())
		cmdtest.Fails(t, err, exit.Usage, c.want)
	}
}

func TestOnlyTheDemoHasItsOwnPresent(t *testing.T) {
	now := time.Unix(5, 0)
	assert.Equal(t, redrivecmd.Present(unreachable, now), now)
	assert.Equal(t, redrivecmd.Present(demoURL, now).UTC().Format(time.DateTime), "2026-01-05 12:30:00")
}

func TestArchiveIsADryRunByDefault(t *testing.T) {
	t.Parallel()
	for _, settled := range []bool{false, true} {
		letters, _ := deadLetters(t, demoURL, filepath.Join(t.TempDir(), "journal"), 0, 17)
		decision := redrivecmd.Decision{DeadLetters: letters, Reason: "paid"}
		result, err := (&redrivecmd.ArchiveRequest{Decision: decision, Settled: settled}).Run(t.Context())
		assert.NilError(t, err)
		assert.Equal(t, result.Records[0].AlreadyApplied, settled)
		assert.Equal(t, result.Records[1].Error, "the bank is down")
		assert.Check(t, is.Contains(redrivecmd.ResultView(remedy.All, result).Summary[0], "Dry run: 2 records would"))
		_, err = os.Stat(letters.Journal)
		assert.ErrorIs(t, err, os.ErrNotExist)
	}
}

// Before its first send, this run would journal a new dead letter, and a record that is already done.
func TestRefusedRunJournalsNothing(t *testing.T) {
	f := newFixture(t)
	f.fail("done")
	f.fail("open")
	f.complete("done")
	f.approveAll()
	f.fail("new")
	f.stopped(source, "audit")
	approved := contentOf(t, f.journal)
	request := new(redrivecmd.RunRequest)
	request.DeadLetters, _ = deadLetters(t, "kafka://"+f.fake.ListenAddrs()[0]+"/"+dlt, f.journal)
	_, err := request.RunWith(t.Context(), f.options)
	cmdtest.Fails(t, err, exit.Usage, "--other-groups audit")
	assert.Equal(t, contentOf(t, f.journal), approved)
	assert.Equal(t, len(f.replayed()), 0)

	f.options.IDs = []string{id(0)}
	assert.Equal(t, f.states(request.RunWith(t.Context(), f.options)), "already-done")
	f.options.IDs = nil
	f.options.OtherGroups = redrivecmd.Groups{"audit"}
	assert.Equal(t, f.states(request.RunWith(t.Context(), f.options)), "replayed")
	assert.Equal(t, len(f.replayed()), 1)
}
