package redrivecmd_test

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/reports/document"
)

const day = 24 * time.Hour

// failAt writes a dead letter of about 10 kB with a timestamp.
func (f *fixture) failAt(at time.Time) {
	letter := headers.DeadLetter(dlt, &kgo.Record{Topic: source, Value: make([]byte, 10_000), Timestamp: at}, failure("a"))
	letter.Timestamp = at
	f.produce(letter)
}

// configure applies settings such as retention.ms=-1 to the dead-letter topic.
func (f *fixture) configure(settings string) {
	for setting := range strings.SplitSeq(settings, ",") {
		name, value, _ := strings.Cut(setting, "=")
		_, err := f.client.Admin.AlterTopicConfigs(f.Context(), []kadm.AlterConfig{{Name: name, Value: &value}}, dlt)
		assert.NilError(f, err)
	}
}

func (f *fixture) denyConfigs() {
	f.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Err: kerr.TopicAuthorizationFailed, Count: -1})
}

func failedRules(s *redrivecmd.Status) (rules []finding.Code) {
	for _, check := range redrivecmd.StatusView(remedy.All, s).Checks {
		if check.Status == document.Failed {
			rules = append(rules, finding.Code(check.Rule))
		}
	}
	return rules
}

func TestRetention(t *testing.T) {
	const never = time.Duration(math.MinInt64)
	now := time.Now().Truncate(time.Millisecond)
	const byAge, bySize = "retention.ms=-1", "retention.bytes=-1"
	for name, row := range map[string]struct {
		ages     []time.Duration // of the dead letters, in the order of their offsets
		arrange  func(*fixture)
		loss     time.Duration // from now
		setting  string
		failures []finding.Code
	}{
		"new":              {ages: []time.Duration{0}, loss: 7 * day, setting: byAge},
		"exactly two days": {ages: []time.Duration{5 * day}, loss: 2 * day, setting: byAge},
		"less than two days": {
			ages: []time.Duration{5*day + time.Second}, loss: 2*day - time.Second, setting: byAge,
			failures: []finding.Code{redrivecmd.ExpiringLetters},
		},
		"overdue, and not the first offset": {
			ages: []time.Duration{day, 8 * day}, loss: -day, setting: byAge, failures: []finding.Code{redrivecmd.ExpiringLetters},
		},
		"the oldest is resolved": {
			ages: []time.Duration{6 * day, day}, arrange: func(f *fixture) { f.states(f.archive(id(0))) }, loss: 6 * day, setting: byAge,
		},
		"approved is unresolved": {
			ages: []time.Duration{6 * day}, arrange: (*fixture).approveAll, loss: day, setting: byAge,
			failures: []finding.Code{redrivecmd.ExpiringLetters},
		},
		"all are resolved": {ages: []time.Duration{8 * day}, arrange: func(f *fixture) { f.states(f.archive(id(0))) }, loss: never},
		"empty":            {arrange: func(f *fixture) { f.configure("retention.ms=1000") }, loss: never},
		"no limit":         {ages: []time.Duration{8 * day}, arrange: func(f *fixture) { f.configure(byAge) }, loss: never},
		"the largest limit": {
			ages: []time.Duration{8 * day}, arrange: func(f *fixture) { f.configure(fmt.Sprint("retention.ms=", int64(math.MaxInt64))) },
			loss: never,
		},
		"far from the size limit": {
			ages: []time.Duration{3 * day, 3 * day}, arrange: func(f *fixture) { f.configure(byAge + ",retention.bytes=30000") },
			loss: never, setting: bySize,
		},
		"growing to the size limit": {
			ages: []time.Duration{3 * day, day}, arrange: func(f *fixture) { f.configure("retention.bytes=30000") },
			loss: 4 * day, setting: byAge + "," + bySize, failures: []finding.Code{redrivecmd.FullTopic},
		},
		"compacted": {
			ages: []time.Duration{8 * day}, arrange: func(f *fixture) { f.configure("cleanup.policy=compact") },
			loss: never, failures: []finding.Code{redrivecmd.UnsafeTopic},
		},
		"unreadable": {
			ages: []time.Duration{0}, arrange: (*fixture).denyConfigs, loss: never, failures: []finding.Code{redrivecmd.UnknownRetention},
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			for _, age := range row.ages {
				f.failAt(now.Add(-age))
			}
			if row.arrange != nil {
				row.arrange(f)
			}
			s := f.status(now)
			var want journal.Timestamp
			if row.loss != never {
				want = journal.Timestamp(now.Add(row.loss).UnixNano())
			}
			assert.Equal(t, s.Retention.FirstLoss, want)
			assert.Equal(t, s.Retention.Setting, row.setting)
			assert.Equal(t, s.Retention.AtRisk, row.failures != nil)
			assert.DeepEqual(t, failedRules(s), row.failures)
			if row.setting != "" {
				f.configure(row.setting)
				r := f.status(now).Retention
				assert.Assert(t, !r.AtRisk && r.FirstLoss == 0 && r.Setting == "")
			}
		})
	}
}

// A reference has no value, so it is lost as soon as either topic deletes its part.
func TestRetentionOfAReference(t *testing.T) {
	f := newFixture(t)
	now := time.Now().Truncate(time.Millisecond)
	age := func(r *kgo.Record, _ *headers.Letter) { r.Timestamp = now.Add(-6 * day) }
	f.fail("copied", age)
	f.refer("referred", age)
	f.configure("retention.ms=-1")

	s := f.status(now)
	assert.Equal(t, s.Retention.FirstLoss, journal.Timestamp(now.Add(day).UnixNano()))
	assert.Equal(t, s.Retention.FirstRecord, id(1))
	assert.Equal(t, s.Retention.OriginalTopic, source)
	assert.DeepEqual(t, failedRules(s), []finding.Code{redrivecmd.ExpiringLetters})

	_, err := f.client.Admin.AlterTopicConfigs(f.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: new("-1")}}, source)
	assert.NilError(t, err)
	r := f.status(now).Retention
	assert.Assert(t, !r.AtRisk && r.FirstLoss == 0)

	_, err = f.client.Admin.DeleteTopic(f.Context(), source)
	assert.NilError(t, err)
	assert.DeepEqual(t, failedRules(f.status(now)), []finding.Code{redrivecmd.UnknownRetention})

	f.states(f.archive(id(1)))
	assert.Assert(t, !f.status(now).Retention.AtRisk)
}

func TestUnreadableRetentionOfAnEmptyTopicOnlyWarns(t *testing.T) {
	f := newFixture(t)
	f.denyConfigs()
	s := f.status(time.Now())
	assert.Assert(t, finding.Has(s.Findings, redrivecmd.UnknownRetention))
	assert.Assert(t, s.Retention.Milliseconds == nil && failedRules(s) == nil)
}

// The journal keeps the time of the first failure, but Kafka goes by the timestamp of the new dead letter.
func TestRetentionOfAFailedReplay(t *testing.T) {
	f := newFixture(t)
	f.options.Schema = func([]byte) (string, error) { return "any schema", nil }
	f.failAt(time.Now().Add(-time.Hour))
	f.approveAll()
	assert.Equal(t, f.states(f.run()), "replayed")
	f.deadLetter(f.replayed()[0], "a")
	r := f.status(time.Now()).Retention
	assert.Equal(t, r.FirstRecord, id(1))
	assert.Equal(t, r.FirstLoss, journal.Timestamp(f.read(dlt)[1].Timestamp.Add(7*day).UnixNano()))
}

func TestRetentionWording(t *testing.T) {
	now := journal.Timestamp(redrivecmd.DemoNow())
	week, none := new((7 * day).Milliseconds()), new(int64(-1))
	const command = "kafka-configs.sh --alter"
	overdue := journal.Timestamp(dedup.Time(now).Add(-day))
	var screens strings.Builder
	for _, row := range []struct {
		code     finding.Code
		original string
		r        redrivecmd.Retention
	}{
		{redrivecmd.ExpiringLetters, "", redrivecmd.Retention{Milliseconds: week, Bytes: none, FirstLoss: overdue, Command: command}},
		{redrivecmd.FullTopic, "", redrivecmd.Retention{Milliseconds: none, Bytes: new(int64(1e6)), Command: command}},
		{redrivecmd.UnknownRetention, "", redrivecmd.Retention{}},
		{redrivecmd.ExpiringLetters, source, redrivecmd.Retention{Milliseconds: none, Bytes: none, FirstLoss: overdue, OriginalTopic: source}},
		{redrivecmd.UnknownRetention, source, redrivecmd.Retention{Milliseconds: none, Bytes: none}},
	} {
		r := row.r
		r.FirstRecord = id(0)
		r.AtRisk = true
		d := redrivecmd.StatusView(remedy.All, &redrivecmd.Status{
			Topic: dlt, Time: now, WindowSeconds: 3600, Retention: &r,
			Records:  []*redrivecmd.Pending{{ID: id(0), Group: "ledger", Class: "defect"}},
			Findings: []finding.Finding{{Code: row.code, Subject: row.original, Value: 1.2e6, Limit: 1e6}},
		})
		fmt.Fprintf(&screens, "%s%s\n\n", cmdtest.Encode(t, document.Text, d), d.Checks[0].Message)
	}
	cmdtest.Golden(t, "retention", screens.String())
}
