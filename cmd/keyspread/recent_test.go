package main

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
)

// A liveTopic has 6 partitions, and 3 consumers that process 50/s each.
type liveTopic struct {
	*testing.T
	address  string
	producer *kgo.Client
}

func startLiveTopic(t *testing.T, opts ...kgo.Opt) liveTopic {
	cluster := kfake.MustCluster(kfake.SeedTopics(6, "orders"))
	t.Cleanup(cluster.Close)
	// kfake forgets to list the aborted transactions of a response that reaches its size limit.
	cluster.ControlKey(int16(kmsg.Fetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		r.(*kmsg.FetchRequest).MaxBytes = math.MaxInt32
		return nil, nil, false
	})
	address := cluster.ListenAddrs()[0]
	producer, err := kgo.NewClient(append(opts, kgo.SeedBrokers(address), kgo.DefaultProduceTopic("orders"))...)
	assert.NilError(t, err)
	t.Cleanup(producer.Close)
	return liveTopic{t, address, producer}
}

// stream writes evenly spaced records, each with a key of its own.
func (t liveTopic) stream(start time.Time, seconds, perSecond int) {
	var records []*kgo.Record
	for i := range seconds * perSecond {
		at := start.Add(time.Duration(i) * time.Second / time.Duration(perSecond))
		records = append(records, &kgo.Record{Key: fmt.Append(nil, "key-", at.UnixMicro()), Timestamp: at})
	}
	assert.NilError(t, t.producer.ProduceSync(t.Context(), records...).FirstErr())
}

func (t liveTopic) screen(flags ...string) string {
	var out strings.Builder
	args := strings.Fields("plan kafka://" + t.address + "/orders --consumer-rate 50/s --consumers 3 --observe 0s")
	assert.Equal(t, runQuickly(t.Context(), append(args, flags...), nil, &out, io.Discard), exitOK, out.String())
	return out.String()
}

type livePlan struct {
	Need     struct{ Rate float64 }
	Plans    []struct{ Partitions, Consumers int }
	Findings []struct{ Code, Severity string }
	Source   contract.PlanInput
}

// severity is empty if the plan has no such finding.
func (p livePlan) severity(code finding.Code) string {
	for _, f := range p.Findings {
		if f.Code == string(code) {
			return f.Severity
		}
	}
	return ""
}

func (t liveTopic) plan(flags ...string) (p livePlan) {
	assert.NilError(t, json.Unmarshal([]byte(t.screen(append(flags, "--format", "json")...)), &p))
	return p
}

func TestPlanForRecentTraffic(t *testing.T) {
	testmode.SkipUnlessLong(t) // Package scan has the quick tests of the period and its finding.
	t.Parallel()
	topic, start := startLiveTopic(t), time.Date(2025, 3, 10, 12, 0, 0, 0, time.UTC)
	topic.stream(start.AddDate(0, 0, -3), 60, 1000)
	topic.stream(start, 90, 210)

	p := topic.plan()
	assert.Check(t, scalar.EqualWithinAbs(p.Need.Rate, 210, 1), "%+v", p)
	assert.Equal(t, fmt.Sprint(p.Plans[0]), "{6 7}")
	assert.Equal(t, p.Source.Periods[0].Since, start)
	assert.Equal(t, p.severity(scan.UnreadPeak), "warning")
	screen := topic.screen()
	assert.Check(t, cmp.Contains(screen, start.Format(time.RFC3339)))

	// The screen has the flags that plan for the backfill.
	flags := regexp.MustCompile(`--since\s+2025-03-07\S+Z\s+--until\s+\S+Z`).FindString(screen)
	p = topic.plan(strings.Fields(flags)...)
	assert.Check(t, scalar.EqualWithinAbs(p.Need.Rate, 1000, 1) && p.severity(scan.UnreadPeak) == "", "%+v", p)
}

// A change for a peak that is over says so first, because one day does not show whether the peak will return.
func TestPlanAfterABurst(t *testing.T) {
	t.Parallel()
	topic, start := startLiveTopic(t), time.Date(2025, 3, 10, 12, 0, 0, 0, time.UTC)
	topic.stream(start, 60, 210)
	assert.Check(t, !strings.Contains(topic.screen(), "past peak"))
	topic.stream(start.Add(time.Minute), 180, 10)
	assert.Check(t, cmp.Regexp(`--rate\s+1[01]/s`, topic.screen()))
}

// A read_committed group gets nine of every ten transactions, and a read_uncommitted one gets all.
func TestPlanWithAbortedTransactions(t *testing.T) {
	t.Parallel()
	topic, start := startLiveTopic(t, kgo.TransactionalID("a")), time.Now().Add(-2*time.Minute)
	for second := range 120 {
		assert.NilError(t, topic.producer.BeginTransaction())
		topic.stream(start.Add(time.Duration(second)*time.Second), 1, 100)
		assert.NilError(t, topic.producer.EndTransaction(t.Context(), second%10 != 5))
	}
	p := topic.plan()
	assert.Check(t, scalar.EqualWithinAbs(p.Need.Rate, 90, 1) && p.severity(scan.Aborted) == "warning", "%+v", p)
	p = topic.plan("-X", "isolation.level=read_uncommitted")
	assert.Check(t, scalar.EqualWithinAbs(p.Need.Rate, 100, 1) && p.severity(scan.Aborted) == "", "%+v", p)
}

// Over the whole period, the bot is too small to make the load uneven.
func TestScanShowsAHotKeyOfAQuietHour(t *testing.T) {
	testmode.LongAndConcurrent(t)
	t.Parallel()
	topic, start := startLiveTopic(t), time.Date(2025, 3, 10, 12, 0, 0, 0, time.UTC)
	topic.stream(start, 3600, 10)
	var burst []*kgo.Record
	for i := range 500 {
		burst = append(burst, &kgo.Record{Key: []byte("bot"), Timestamp: start.Add(time.Hour + time.Duration(i)*time.Minute/500)})
	}
	assert.NilError(t, topic.producer.ProduceSync(t.Context(), burst...).FirstErr())
	var out strings.Builder
	assert.Equal(t, runQuickly(t.Context(), []string{"scan", "kafka://" + topic.address + "/orders"}, nil, &out, io.Discard), exitOK)
	assert.Check(t, cmp.Contains(out.String(), "2 min (from 2025-03-10T12:59:00Z)")) // The sparse traffic widens the window.
	assert.Check(t, !strings.Contains(out.String(), "counts as even"), out.String())
}
