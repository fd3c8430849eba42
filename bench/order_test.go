package bench

import (
	"encoding/binary"
	"math"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/routers"
)

// Key a1 has 10 records on the only partition, which are done after 1 s. At 0.25 s it moves to a new partition, and
// sends 2 more. Those overtake 7, and wait 0.65 s and 0.55 s in a resequencer.
func TestCostOfAddingAPartition(t *testing.T) {
	e := scripted(t, 1, burst{0, "a1", "", 10, 0}, burst{0, "b0", "", 5, 0}, burst{0.25, "a1", "", 2, 0})
	e.Group.Consumers = 2
	e.Changes = []Change{{At: 250 * time.Millisecond, Partitions: 2}}
	r := result(t, e)
	want := ChangeCost{
		AtSeconds: 0.25, EffectiveSeconds: 0.25, LastProducerSeconds: 0.25, GroupSeconds: 0.25,
		Partitions: 2, Backlog: 13, BacklogSeconds: 1.25,
	}
	assert.DeepEqual(t, r.Changes, []ChangeCost{want}, rounding)
	assert.DeepEqual(t, r.OrderingSummary, metrics.OrderingSummary{
		ReorderedShare: 7.0 / 17, ReorderedRecords: 7, KeysReordered: 1,
		ResequencerMax: 2, ResequencerMeanSeconds: 1.2 / 17, ResequencerMaxSeconds: 0.65,
	}, rounding)
	assert.DeepEqual(t, r.WorstKeys, []ReorderedKey{{partition.KeyName("a1"), 12, 7, 2, 2}}, rounding)
	assert.DeepEqual(t, []float64{r.FanOutMean, r.OrderedKeyShare, *r.KeysMovedShare}, []float64{1.5, 0.5, 0.5}, rounding)

	want.Held = 2
	for e.Migration, want.PauseSeconds = range map[sim.Migration]float64{sim.DrainFirst: 1.25, sim.NewTopic: 0.75} {
		r = result(t, e)
		assert.DeepEqual(t, r.Changes, []ChangeCost{want}, rounding)
		assert.Check(t, r.ReorderedRecords == 0 && r.Findings == nil && *r.PauseSeconds == want.PauseSeconds)
	}
}

// Only the migration at once may reorder records. The others hold records back, and give the same loads.
func TestMigrationsOfKafkaClients(t *testing.T) {
	for seed := range uint64(5) {
		e := crowded(&strategy.KeyHash{}, &strategy.Salted{})
		e.Seed, e.Group.Assignor = seed, assignor.CooperativeSticky
		e.Kafka.MaxPollRecords = 10
		e.Changes = []Change{{At: 4 * time.Second, Consumers: 5}, {At: 5 * time.Second, Partitions: 6}, {At: 6 * time.Second, Partitions: 8, Consumers: 4}}
		atOnce := results(t, e)
		assert.Check(t, atOnce[0].ReorderedRecords > 0 && atOnce[0].Changes[1].Held == 0)
		for _, e.Migration = range []sim.Migration{sim.DrainFirst, sim.NewTopic} {
			for i, r := range results(t, e) {
				c := r.Changes
				assert.Check(t, c[0].Held == 0 && c[1].Held > 0 && c[2].EffectiveSeconds == 6, c)
				assert.Check(t, (r.ReorderedRecords > 0) == (i == 1), "only salting reorders")
				assert.DeepEqual(t, r.Load, atOnce[i].Load, rounding)
			}
		}
	}
}

// On Kafka 4.4, a topic grew from 12 to 24 partitions under Java clients that had started at random times. Its 500 keys
// came in turn at 100/s, each record from a random producer, and 235 keys moved. Times are seconds after the growth.
func TestGrowthMatchesMeasuredRuns(t *testing.T) {
	load, err := traffic.FromRecords(func(yield func(traffic.Record) bool) {
		for i := range 36_000 {
			key := i % 500
			number := 24*key + key%12
			if key%100 < 47 {
				number += 12
			}
			yield(traffic.Record{Key: binary.BigEndian.AppendUint16(nil, uint16(number)), Time: time.Unix(1, int64(i)*1e7)})
		}
	})
	assert.NilError(t, err)
	modulo := partition.FromFunc("modulo", func(key []byte, n int) int { return int(binary.BigEndian.Uint16(key)) % n })
	for _, run := range []struct {
		producers        []int64
		group, reordered int64
	}{
		{[]int64{50, 112, 157, 203, 206, 221}, 125, 618},
		{[]int64{70, 204, 212, 224, 228, 259}, 255, 1864},
		{[]int64{29, 29, 137, 159, 197, 235}, 219, 3457},
		{[]int64{18, 70, 71, 140, 166, 222}, 249, 3934},
		{[]int64{58}, 222, 0},
	} {
		e := healthy()
		e.Traffic, e.Topic = load, partition.Topic{Client: modulo, Partitions: 12}
		e.Traffic.Producers = len(run.producers)
		e.Group = Group{Consumers: 2, Service: sim.Service{Rate: 5000}}
		e.Changes = []Change{{At: 30 * time.Second, Partitions: 24}}
		e.Kafka.ResetLatest = false
		e.Kafka.ConsumerMetadataAge = 2 * run.group * 1e9 // In the typical timing, the group waits for half of that.
		replication, err := openReplication(e)
		assert.NilError(t, err)
		grown := &replication.deployment.producers.phases[1]
		for _, after := range run.producers {
			grown.seenBy = append(grown.seenBy, (30+after)*1e9)
		}
		grown.from = grown.seenBy[0]
		replication.deployment.producers.enterPhase(0)
		for b := new(routers.Batch); replication.deployment.stream.Next(b); {
			replication.deployment.producers.push(b)
		}
		r, err := replication.result()
		assert.NilError(t, err)
		t.Logf("%d records are reordered, and %d were measured", r.ReorderedRecords, run.reordered)
		assert.Check(t, math.Abs(float64(r.ReorderedRecords-run.reordered)) <= 0.15*float64(run.reordered))
	}
}

// The producers' moments decide what is lost and reordered, even with the three timings of a large run. They change
// neither which keys are split nor what a second topic receives.
func TestProducersSeePartitionsSeparately(t *testing.T) {
	e := healthy(&strategy.KeyHash{}, &strategy.Isolated{HotSelection: strategy.HotSelection{Top: 1}, Topic: "hot", Partitions: 1})
	e.Traffic.Users = traffic.Population{Count: 40}
	e.Group.Service.Rate = 10_000
	e.Kafka.ProducerMetadataAge, e.Kafka.ConsumerMetadataAge = 8e9, 8e9
	e.Changes = []Change{{At: time.Second, Partitions: 6}, {At: 1500 * time.Millisecond, Partitions: 8}}
	run := func(producers int) []*Result {
		e.Traffic.Producers = producers
		list, err := Runner{MaxTimings: 3, KeepNames: true}.Run(t.Context(), e)
		assert.NilError(t, err)
		return list
	}
	one, six := run(1), run(6)
	assert.Check(t, *six[0].LostRecords > *one[0].LostRecords, "typically, some producers are ahead of the group")
	assert.Equal(t, six[0].Highest("lostRecords"), one[0].Highest("lostRecords"), "at worst, all of them are")
	assert.Equal(t, six[1].Load[8].Records, one[1].Load[8].Records)

	e.Kafka.ResetLatest = false
	r := run(6)[0]
	assert.Check(t, r.ReorderedRecords > 50 && r.SplitShare == 0 && r.Highest("lostRecords") == 0, r.ReorderedRecords)
	e.Migration = sim.DrainFirst
	assert.Equal(t, run(6)[0].Highest("reorderedRecords"), 0.0)
}

// A migration of many hours must end, and must keep every key in order.
func TestLongMigration(t *testing.T) {
	e := healthy()
	e.Traffic.Duration, e.Traffic.Rate, e.Group.Service.Rate = 24*time.Hour, 0.16, 0.05
	e.Group.Consumers, e.Kafka.MaxPollRecords = 2, 1
	e.Changes, e.Migration = []Change{{At: 12 * time.Hour, Partitions: 8}}, sim.NewTopic
	r := result(t, e)
	assert.Check(t, r.ReorderedRecords == 0 && r.DrainSeconds < 3*24*3600, r.DrainSeconds)
}

// Hashing many similar users balances the load, and keeps each user in order. A hot user breaks the balance.
// Salting restores the balance, but reorders that user's records, and restoring their order takes a buffer and time.
func TestHotUser(t *testing.T) {
	e := healthy(&strategy.KeyHash{}, &strategy.Salted{Chosen: true})
	e.Traffic.Users.Count = 5000
	r := result(t, e)
	assert.Check(t, *r.Imbalance < 1.1 && r.FanOutMax == 1 && r.ReorderedRecords == 0, r)
	e.Traffic.Hot = []traffic.HotKey{{Key: "bot", Rate: 200}}
	list := results(t, e)
	assert.Check(t, scalar.EqualWithinRel(*list[0].Imbalance, 2.5, 0.04), *list[0].Imbalance)
	r = list[1]
	assert.Check(t, *r.Imbalance < 1.1 && r.FanOutMax == 4 && r.KeysReordered == 1 && r.ResequencerMax > 0 && r.ResequencerMaxSeconds > 0, r)
}

// Keys per session balance better than keys per user, but break the order of each user.
func TestWrongGranularity(t *testing.T) {
	e := healthy()
	e.Traffic.Users.Distribution = traffic.Zipf{S: 1.2}
	user := result(t, e)
	e.Traffic.Key, e.Traffic.Sessions.Records = traffic.BySession, 2
	session := result(t, e)
	assert.Check(t, *session.Imbalance < *user.Imbalance && user.ReorderedRecords == 0)
	assert.Check(t, len(session.WorstKeys) == 5 && session.WorstKeys[0].Key.Reveal() == "user-0", session.WorstKeys)
}

func TestConsumersCanReorderAKey(t *testing.T) {
	e := crowded(&strategy.KeyHash{}, &strategy.Threads{}, &strategy.FairQueue{}, &strategy.ShareGroup{Consumers: 12})
	e.Traffic.Hot, e.Traffic.Key, e.Traffic.Groups.Count = nil, traffic.ByGroup, 8 // Each key has several tenants.
	for i, r := range results(t, e) {
		assert.DeepEqual(t, []any{r.ReorderedRecords > 0, r.Threads, r.Consumers},
			[][]any{{false, 1, 4}, {false, 16, 4}, {true, 1, 4}, {true, 1, 12}}[i], rounding)
	}
}

// A key that is always isolated stays in order. A detected key changes its partition while it has a backlog.
func TestDetectionReordersRecords(t *testing.T) {
	detected := above(30)
	detected.Detect, detected.Window = "online", new(units.Duration(2e9))
	list := results(t, crowded(&strategy.Isolated{}, &strategy.Isolated{HotSelection: detected, Topic: "hot"}))
	assert.DeepEqual(t, []int{list[0].KeysReordered, list[1].KeysReordered, list[1].FanOutMax, *list[1].HotKeys},
		[]int{0, 1, 2, 1})
}

func TestProducersRememberHotKeysAfterAResize(t *testing.T) {
	e := scripted(t, 1, burst{0, "a0", "", 50, 0}, burst{1, "a0", "", 3, 0})
	e.Strategies = []strategy.Strategy{&strategy.Isolated{HotSelection: strategy.HotSelection{Detect: "online"}, Topic: "hot"}}
	unchanged := result(t, e).Load[1].Records
	e.Changes = []Change{{At: time.Second / 2, Partitions: 2}}
	assert.Check(t, unchanged > 3 && result(t, e).Load[2].Records == unchanged)
}

// A third of the records have one key, and each producer sees few of them.
func TestDetectionWithManyProducers(t *testing.T) {
	for producers, detects := range map[int]bool{15: true, 150: false} {
		e := healthy(&strategy.Salted{HotSelection: strategy.HotSelection{Detect: "online"}})
		e.Traffic.Producers, e.Traffic.Hot = producers, []traffic.HotKey{{Key: "bot", Rate: 100}}
		r := result(t, e)
		assert.Check(t, r.KeepsUp() == detects && finding.Has(r.Findings, finding.HotKeysUndetected) != detects, r)
		assert.Check(t, !finding.Has(r.Findings, finding.NoEffect))
	}
}
