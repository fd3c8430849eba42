package redrivecmd_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"
	"gotest.tools/v3/poll"

	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/reports/document"
)

// stopped creates groups that have an offset in a topic, and no member.
func (f *fixture) stopped(topic string, groups ...string) {
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, 0, -1)
	for _, group := range groups {
		assert.NilError(f, f.client.Admin.CommitAllOffsets(f.Context(), group, offsets))
	}
}

// running starts a member on the original topic that never commits.
func (f *fixture) running(group string) {
	assigned := make(chan struct{}, 1)
	f.producer(kgo.ConsumerGroup(group), kgo.ConsumeTopics(source), kgo.DisableAutoCommit(),
		kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) { assigned <- struct{}{} }))
	<-assigned
}

func (f *fixture) sharing(group string) {
	f.producer(kgo.ShareGroup(group), kgo.ConsumeTopics(source))
	poll.WaitOn(f, func(poll.LogT) poll.Result {
		described, _ := f.client.Admin.DescribeShareGroups(f.Context(), group)
		if d := described[group]; len(d.SubscribedTopics()) == 0 {
			return poll.Continue("the share group has no member")
		}
		return poll.Success()
	}, poll.WithTimeout(time.Minute), poll.WithDelay(20*time.Millisecond))
}

// answer replaces the cluster's answers to one kind of request.
func (f *fixture) answer(key kmsg.Key, fill func(kmsg.Response)) {
	f.fake.ControlKey(int16(key), func(request kmsg.Request) (kmsg.Response, error, bool) {
		f.fake.KeepControl()
		response := request.ResponseKind()
		fill(response)
		return response, nil, true
	})
}

// listOnly makes the cluster list one group.
func (f *fixture) listOnly(group, protocol string) {
	f.answer(kmsg.ListGroups, func(r kmsg.Response) {
		r.(*kmsg.ListGroupsResponse).Groups = []kmsg.ListGroupsResponseGroup{{Group: group, ProtocolType: protocol}}
	})
}

// denyCluster takes away the Describe ACL on the cluster.
func (f *fixture) denyCluster() {
	f.answer(kmsg.DescribeCluster, func(r kmsg.Response) { r.(*kmsg.DescribeClusterResponse).ClusterAuthorizedOperations = 0 })
}

// follow passes a flag through a shell, as an operator does who pastes it.
func (f *fixture) follow(flag string) {
	out, err := exec.Command("sh", "-c", `set -- `+flag+`; test $# = 2 && test "$1" = --other-groups && printf %s "$2"`).Output()
	assert.NilError(f, err, flag)
	f.options.OtherGroups, err = redrivecmd.ParseGroups(string(out))
	assert.NilError(f, err)
}

func (f *fixture) refusal() *redrivecmd.Refusal {
	f.Helper()
	sent, journal := len(f.replayed()), string(f.readJournal())
	_, err := f.run()
	refusal, ok := errors.AsType[*redrivecmd.Refusal](err)
	assert.Assert(f, ok, "%v", err)
	assert.Equal(f, exit.Code(err), exit.Usage)
	assert.Equal(f, len(f.replayed()), sent)
	assert.Equal(f, string(f.readJournal()), journal)
	return refusal
}

func TestOtherGroupsMustBeNamed(t *testing.T) {
	renamed := from("books", "ledger")
	connector := func(f *fixture) {
		f.useLookup()
		f.produce(&kgo.Record{Topic: dlt, Value: []byte(`{"id":"a","cents":1}`), Headers: []kgo.RecordHeader{
			{Key: "__connect.errors.topic", Value: []byte(source)}, {Key: "__connect.errors.partition", Value: []byte("0")},
			{Key: "__connect.errors.offset", Value: []byte("7")}, {Key: "__connect.errors.connector.name", Value: []byte("sink")},
		}})
	}
	for name, row := range map[string]struct {
		arrange func(*fixture)
		want    string // the value of the flag, or "" if the run needs none
	}{
		"only the own group":   {func(f *fixture) { f.fail("a"); f.running("ledger") }, ""},
		"another topic":        {func(f *fixture) { f.fail("a"); f.stopped("other", "audit") }, ""},
		"stopped with offsets": {func(f *fixture) { f.fail("a"); f.stopped(source, "ledger", "mailer", "audit") }, "audit,mailer"},
		"no commits yet":       {func(f *fixture) { f.fail("a"); f.running("audit") }, "audit"},
		"share group":          {func(f *fixture) { f.fail("a"); f.sharing("jobs") }, "jobs"},
		"streams protocol": {func(f *fixture) {
			f.fail("a")
			f.stopped(source, "counts")
			f.listOnly("counts", "streams")
		}, "counts"},
		"first rebalance": {func(f *fixture) {
			f.fail("a")
			f.listOnly("audit", "consumer")
			f.answer(kmsg.DescribeGroups, func(r kmsg.Response) {
				r.(*kmsg.DescribeGroupsResponse).Groups = []kmsg.DescribeGroupsResponseGroup{
					{Group: "audit", State: "PreparingRebalance", ProtocolType: "consumer"},
				}
			})
		}, "audit"},
		"letter without a group": {func(f *fixture) {
			f.useLookup()
			f.fail("a", func(_ *kgo.Record, l *headers.Letter) { *l = headers.Letter{Class: l.Class} })
			f.stopped(source, "ledger")
		}, "ledger"},
		"old name":              {func(f *fixture) { f.fail("a", renamed); f.stopped(source, "ledger", "books") }, ""},
		"old name in use":       {func(f *fixture) { f.fail("a", renamed); f.running("ledger") }, "ledger"},
		"new name":              {func(f *fixture) { f.fail("a"); f.running("books") }, "books"},
		"connector":             {func(f *fixture) { connector(f); f.stopped(source, "connect-sink") }, ""},
		"named as a connector":  {func(f *fixture) { connector(f); f.stopped(source, "connect-sink", "sink") }, "sink"},
		"connector of its name": {func(f *fixture) { f.fail("a"); f.stopped(source, "connect-ledger") }, "connect-ledger"},
		"new name with a dead letter": {func(f *fixture) {
			f.fail("a")
			f.fail("b", renamed)
			f.running("books")
			f.options.IDs = []string{id(0)}
		}, ""},
		"odd names": {
			func(f *fixture) { f.fail("a"); f.stopped(source, "eu,us", ` it's "$HOME"; *`) },
			`'" it'\''s ""$HOME""; *","eu,us"'`,
		},
		"called none": {func(f *fixture) { f.fail("a"); f.stopped(source, "none") }, `'"none"'`},
		"listed but denied": {func(f *fixture) {
			f.fail("a")
			f.stopped(source, "audit")
			f.fake.Fault(kfake.Fault{
				Keys: []kmsg.Key{kmsg.OffsetFetch, kmsg.DescribeGroups}, Group: "audit", Err: kerr.GroupAuthorizationFailed, Count: -1,
			})
		}, "audit"},
		"hidden by ACLs": {func(f *fixture) { f.fail("a"); f.denyCluster() }, "none"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			row.arrange(f)
			f.approveAll()
			preview, err := f.dryRun()
			assert.Equal(t, f.states(preview, err), "replayed")
			assert.Equal(t, preview.Target.Refusal != nil, row.want != "")
			if row.want != "" {
				refusal := f.refusal()
				assert.Equal(t, refusal.Flag, "--other-groups "+row.want)
				assert.DeepEqual(t, preview.Target.Refusal, refusal)
				f.follow(refusal.Flag)
			}
			assert.Equal(t, f.states(f.run()), "replayed")
			assert.Equal(t, len(f.replayed()), 1)
		})
	}
}

func TestMisspelledGroup(t *testing.T) {
	f := newFixture(t)
	f.fail("a")
	f.stopped(source, "audit", "mailer")
	f.approveAll()
	f.options.OtherGroups = redrivecmd.Groups{}
	assert.DeepEqual(t, f.refusal().Unnamed, []string{"audit", "mailer"})

	f.options.OtherGroups = redrivecmd.Groups{"audti", "mailer"}
	refusal := f.refusal()
	assert.DeepEqual(t, refusal.Unnamed, []string{"audit"})
	assert.DeepEqual(t, refusal.Unmatched, []string{"audti"})
	assert.Equal(t, refusal.Flag, "--other-groups audit,mailer")

	f.options.OtherGroups = redrivecmd.Groups{"audit", "mailer", "expired"}
	assert.Equal(t, f.states(f.run()), "replayed")
	assert.Equal(t, len(f.replayed()), 1)
}

func TestRunThatSendsNothingNeedsNoGroups(t *testing.T) {
	f := newFixture(t)
	f.fail("done")
	f.fail("old", value("{}"))
	f.complete("done")
	f.stopped(source, "audit")
	f.approveAll()
	preview, err := f.dryRun()
	assert.NilError(t, err)
	assert.Check(t, is.Nil(preview.Target.Refusal))
	assert.Equal(t, f.states(f.run()), "already-done incompatible")
	assert.Equal(t, len(f.replayed()), 0)
}

// The first run dies after it has sent one of two records, and a group appears before the second run.
func TestGroupsAreCheckedAgainAfterACrash(t *testing.T) {
	f := newFixture(t)
	f.fail("a")
	f.fail("b")
	f.stopped(source, "audit")
	f.approveAll()
	f.options.OtherGroups = redrivecmd.Groups{"audit"}
	f.options.IDs = []string{id(0)}
	f.states(f.run())
	assert.NilError(t, os.Truncate(f.journal, int64(len(f.readJournal())-10)))

	f.stopped(source, "mailer")
	f.options.IDs = nil
	_, err := f.run()
	refusal, ok := errors.AsType[*redrivecmd.Refusal](err)
	assert.Assert(t, ok, "%v", err)
	assert.Equal(t, len(f.replayed()), 1)
	f.follow(refusal.Flag)
	assert.Equal(t, f.states(f.run()), "replayed")
	assert.Equal(t, len(f.replayed()), 2)
}

func TestParseGroups(t *testing.T) {
	groups, err := redrivecmd.ParseGroups("audit, mailer")
	assert.NilError(t, err)
	assert.DeepEqual(t, groups, redrivecmd.Groups{"audit", "mailer"})
	for _, text := range []string{"", `"audit`, "audit\nmailer"} {
		_, err := redrivecmd.ParseGroups(text)
		assert.ErrorContains(t, err, "not a list of groups")
	}
}

func TestRefusalWording(t *testing.T) {
	f := newFixture(t)
	f.useLookup()
	f.fail("a", func(_ *kgo.Record, l *headers.Letter) { *l = headers.Letter{Class: l.Class} })
	f.approveAll()
	f.denyCluster()
	screens := f.refusal().Error() + "\n\n"

	f.stopped(source, "audit", "ledger", "secret")
	f.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetFetch}, Group: "secret", Err: kerr.GroupAuthorizationFailed, Count: -1})
	f.options.OtherGroups = redrivecmd.Groups{"audti"}
	preview, err := f.dryRun()
	assert.NilError(t, err)
	preview.DryRun = true
	d := redrivecmd.ResultView(remedy.All, preview)
	assert.Check(t, is.Len(d.Checks, 1))
	screens += strings.Join([]string{
		f.refusal().Error(), cmdtest.Encode(t, document.Text, d), cmdtest.Encode(t, document.JSON, d),
	}, "\n\n")
	cmdtest.Golden(t, "refusal", screens)
}
