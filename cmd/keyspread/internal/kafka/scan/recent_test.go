package scan

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
)

// present is the time of the scans in this file.
var present = time.Date(2025, 3, 10, 3, 0, 0, 0, time.UTC)

// stream writes evenly spaced records to partitions 0 and 1 in turn. They start some time before the present.
func (t testTopic) stream(key string, ago, length time.Duration, perSecond float64) {
	records := make([]*kgo.Record, int(length.Seconds()*perSecond))
	for i := range records {
		records[i] = new(record(int32(i%2), key, 100))
		records[i].Timestamp = present.Add(time.Duration(float64(i)/perSecond*1e9) - ago)
	}
	assert.NilError(t, t.client.ProduceSync(t.Context(), records...).FirstErr())
}

func (t testTopic) readRecent(limit int64) (tally, *profile.Scan) {
	t.Helper()
	return t.read(Options{Recent: limit, Now: present})
}

// costs counts what a client asks of the brokers.
type costs struct{ bytes, lookups atomic.Int64 }

func (c *costs) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, e kgo.BrokerE2E) {
	switch kmsg.Key(key) {
	case kmsg.Fetch:
		c.bytes.Add(int64(e.BytesRead))
	case kmsg.ListOffsets:
		c.lookups.Add(1)
	}
}

func TestRecentIsBounded(t *testing.T) {
	testmode.RaceNightly(t)
	c, _ := startFake(t)
	for name, traffic := range map[string]struct {
		length    time.Duration
		perSecond float64
	}{
		"small": {5 * time.Minute, 10}, "long": {3 * time.Hour, 10}, "fast": {time.Second / 2, 200_000},
	} {
		t.Run(name, func(t *testing.T) {
			const limit, recordBytes = 2000, 110
			topic := c.topic(t, 2)
			topic.stream("a", traffic.length, traffic.length, traffic.perSecond)
			var cost costs
			got, s := c.open(t, topic.name, kgo.WithHooks(&cost)).readRecent(limit)
			assert.Equal(t, got["a"], int64(limit))
			assert.Equal(t, len(s.AllFindings()), 0, "%+v", s.AllFindings())
			assert.Equal(t, len(s.Periods), 1)
			assert.Equal(t, s.Ranges[0].Start, s.Ranges[1].Start)
			// The tail and the ends of the period each cost whole batches.
			assert.Assert(t, cost.bytes.Load()/recordBytes < limit+1000, "fetched %d bytes", cost.bytes.Load())
			assert.Assert(t, cost.lookups.Load() < 500, "%d requests for offsets", cost.lookups.Load())

			again, _ := topic.read(Options{Since: s.Since})
			assert.DeepEqual(t, again, got)
		})
	}
}

func TestRecentLimitsBytes(t *testing.T) {
	c, _ := startFake(t)
	topic := c.topic(t, 1)
	topic.write(3, record(0, "", 10_000))
	s := &scanner{Options: Options{Recent: RecentRecords}, client: topic.client, topic: topic.name}
	assert.NilError(t, s.prepare(t.Context()))
	_, limit, _, err := s.readTail(t.Context())
	assert.NilError(t, err)
	assert.Equal(t, limit, int64(recentBytes/10_000))
}

func TestRecentNamesOlderPeak(t *testing.T) {
	c, _ := startFake(t)
	for name, c2 := range map[string]struct {
		backfill, earlier float64 // records per second
		live              time.Duration
	}{
		"alone":         {100, 0, 90 * time.Second},
		"amid traffic":  {100, 0.05, 90 * time.Second},
		"no higher":     {22, 0, 90 * time.Second},
		"brief traffic": {22, 0, 20 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			topic := c.topic(t, 2)
			topic.stream("old", 5*units.Day, 2*units.Day, c2.earlier)
			topic.stream("backfill", 3*units.Day, time.Minute, c2.backfill)
			topic.stream("old", 3*units.Day-time.Minute, units.Day, c2.earlier)
			topic.stream("live", c2.live, c2.live, 20)
			got, s := topic.readRecent(RecentRecords)
			assert.DeepEqual(t, got, tally{"live": 20 * int64(c2.live.Seconds())})
			assert.DeepEqual(t, s.Periods, []profile.Period{{Since: present.Add(-c2.live), Until: present}})
			f, found := finding.Find(s.Findings, UnreadPeak)
			assert.Equal(t, found, c2.backfill == 100, "%+v", f)
			if found {
				assert.Assert(t, scalar.EqualWithinAbs(f.Value, 100, 1) && f.Limit == 20, "%+v", f)
				got, _ = topic.read(Options{Since: f.Time, Until: f.Time.Add(f.Duration)})
				assert.Equal(t, got["backfill"], int64(6000))
			}
		})
	}
}

// At night, a scan must find noon, and also the key that has just become hot.
func TestRecentCoversDailyPeak(t *testing.T) {
	c, _ := startFake(t)
	topic := c.topic(t, 2)
	topic.stream("morning", 23*time.Hour, 8*time.Hour, 0.5)
	topic.stream("noon", 15*time.Hour, time.Hour, 4)
	topic.stream("evening", 14*time.Hour, 14*time.Hour-time.Minute, 0.25)
	topic.stream("hot", time.Minute, time.Minute, 2)
	got := tally{}
	var times []time.Time
	o := Options{Recent: 2000, Now: present}
	s, err := Read(t.Context(), topic.client, topic.name, o, func(r *formats.Record) error {
		got[string(r.Key)]++
		times = append(times, r.Time)
		return nil
	})
	assert.NilError(t, err)
	assert.Assert(t, len(times) <= 2000 && got["noon"] > 800 && got["hot"] == 120, "%v", got)
	assert.Equal(t, len(s.Periods), 2)
	assert.Equal(t, len(s.AllFindings()), 0, "%+v", s.AllFindings())
	slices.SortFunc(times, time.Time.Compare)
	for i, at := range times[1:] {
		assert.Assert(t, at.Sub(times[i]) < 10*time.Second, "the unread time looks like silence at %v", at)
	}
}

func TestRecentOfStoppedTopic(t *testing.T) {
	c, _ := startFake(t)
	topic := c.topic(t, 2)
	topic.stream("old", 9*units.Day, time.Minute, 10)
	topic.stream("last", 5*units.Day, time.Minute, 10)
	got, s := topic.readRecent(RecentRecords)
	assert.DeepEqual(t, got, tally{"last": 600})
	assert.Equal(t, s.Idle.Round(time.Hour), 5*units.Day)
}

func TestRecentAfterUnevenRetention(t *testing.T) {
	c, _ := startFake(t)
	topic := c.topic(t, 2)
	topic.stream("a", 10*time.Minute, 10*time.Minute, 2)
	topic.deleteBefore(400)
	got, s := topic.readRecent(RecentRecords)
	assert.DeepEqual(t, got, tally{"a": 400})
	assert.Equal(t, len(s.AllFindings()), 0, "%+v", s.AllFindings())
}

// The offsets that compaction has removed are no peak.
func TestRecentOfCompactedTopic(t *testing.T) {
	c, _ := startFake(t)
	topic := c.topic(t, 2, "cleanup.policy=compact", "retention.ms=-1")
	topic.stream("first", 4*units.Day, time.Second, 2)
	topic.stream("updated", 4*units.Day-time.Second, units.Day, 0.05)
	for i := range 60 {
		topic.stream(fmt.Sprint(i), time.Duration(60-i)*time.Second, time.Second, 2)
	}
	c.compact()
	got, s := topic.readRecent(RecentRecords)
	assert.Equal(t, len(got), 60)
	assert.Equal(t, len(s.AllFindings()), 0, "%+v", s.AllFindings())
}

func TestRecentWithWrongTimes(t *testing.T) {
	c, _ := startFake(t)
	future, seconds := c.topic(t, 2), c.topic(t, 2)
	future.stream("stray", -400*units.Day, time.Second, 1)
	future.stream("a", time.Minute, time.Minute, 10)
	seconds.write(601, kgo.Record{Key: []byte("a"), Timestamp: time.UnixMilli(present.Unix())})
	for _, topic := range []testTopic{future, seconds} {
		got, _ := topic.readRecent(1000)
		assert.Equal(t, got["a"]+got["stray"], int64(601))
		_, err := Read(t.Context(), topic.client, topic.name, Options{Recent: 100, Now: present}, nil)
		assert.ErrorContains(t, err, "--sample 100 ")
	}
}

// burst writes one key to one partition, some time before the present.
func (t testTopic) burst(key string, partition int32, ago time.Duration, count int) {
	records := make([]*kgo.Record, count)
	for i := range records {
		records[i] = new(record(partition, key, 10))
		records[i].Timestamp = present.Add(time.Duration(i)*time.Minute/time.Duration(count) - ago)
	}
	assert.NilError(t, t.client.ProduceSync(t.Context(), records...).FirstErr())
}

// quietDay writes a quiet time, a peak of 600 records in each minute, and another quiet time. The peak has an even load.
// The function night writes the records from between 5 and 4 hours ago.
func (t testTopic) quietDay(night func()) {
	t.stream("early", 6*time.Hour, time.Hour, 0.2)
	night()
	t.stream("quiet", 4*time.Hour, time.Hour, 0.2)
	t.stream("noon", 3*time.Hour, 5*time.Minute, 10)
	t.stream("late", 2*time.Hour, 2*time.Hour, 0.2)
}

// Each key is below the topic's peak, and lies across two of the survey's minutes.
func TestRecentReadsHotKeysOfQuietHours(t *testing.T) {
	c, _ := startFake(t)
	topic := c.topic(t, 2)
	topic.quietDay(func() {
		topic.burst("bot", 0, 5*time.Hour-30*time.Second, 500)
		topic.burst("cron", 1, 270*time.Minute-15*time.Second, 200)
	})
	got, s := topic.readRecent(2000)
	assert.Check(t, got["bot"] == 500 && got["cron"] == 200 && got["noon"] >= 600 && got["late"] > 0, "%v", got)
	assert.Check(t, got["noon"] < 1000 && len(s.Periods) > 2, "%v %v", got, s.Periods)
	assert.Equal(t, len(s.AllFindings()), 0, "%+v", s.AllFindings())
}

// A hot key of another field is on all partitions, so only the topic's rate shows it.
func TestRecentReadsSurgesForAnotherKey(t *testing.T) {
	c, _ := startFake(t)
	topic := c.topic(t, 2)
	topic.quietDay(func() { topic.stream("bot", 5*time.Hour, time.Minute, 4) })
	for key, want := range map[string]int64{"": 0, "value:user": 240} {
		got, _ := topic.read(Options{Recent: 2000, Now: present, KeyName: key})
		assert.Equal(t, got["bot"], want, key)
	}
}

// A part of a minute would share the plan's window with the quiet records that follow it.
func TestRecentReadsWholeMinutesOrSaysSo(t *testing.T) {
	c, _ := startFake(t)
	topic := c.topic(t, 2)
	topic.quietDay(func() { topic.burst("bot", 0, 5*time.Hour, 500) })
	got, s := topic.readRecent(300)
	assert.Check(t, got["bot"] == 500 && got["noon"] == 600 && len(s.AllFindings()) == 0, "%v %+v", got, s.AllFindings())

	got, s = topic.readRecent(150)
	f, _ := finding.Find(s.Findings, UnreadHotKey)
	assert.Check(t, got["bot"] == 0 && got["noon"] == 600, "%v", got)
	assert.Check(t, f.Value == 500.0/60 && f.Limit < 1 && f.Count == 500 && f.Total == 600, "%+v", f)
	got, _ = topic.read(Options{Since: f.Time, Until: f.Time.Add(f.Duration)})
	assert.Equal(t, got["bot"], int64(500))

	_, s = topic.readRecent(100)
	f, _ = finding.Find(s.Findings, UnreadPeak)
	assert.Check(t, f.Variant == RegularPeak && f.Value == 10 && f.Limit < 1, "%+v", f)
}

func TestRecentTellsWeekdaysFromABackfill(t *testing.T) {
	c, _ := startFake(t)
	for days, want := range map[int]finding.Variant{1: "", 2: RegularPeak} {
		topic := c.topic(t, 2)
		for day := range days {
			topic.stream("weekday", time.Duration(4-day)*units.Day, time.Minute, 10)
		}
		topic.stream("sunday", 2*time.Minute, 2*time.Minute, 2)
		_, s := topic.readRecent(RecentRecords)
		f, found := finding.Find(s.Findings, UnreadPeak)
		assert.Check(t, found && f.Variant == want, "%+v", f)
	}
}
