package bench

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// traceStart is a whole hour.
var traceStart = time.Date(2026, 3, 2, 9, 0, 0, 0, time.UTC)

// withBots returns ten minutes of 20 records/s from 200 users of 4 tenants. In addition, the key "steady" sends 4/s throughout,
// "early" 30/s in the third minute, and "late" 20/s in the eighth. So many records per second have no key.
func withBots(t *testing.T, unkeyed int) *traffic.Traffic {
	t.Helper()
	var records []traffic.Record
	random := rand.New(rand.NewPCG(1, 2))
	send := func(from, to, rate int, key func() (string, int)) {
		for i := range (to - from) * rate {
			name, tenant := key()
			at := traceStart.Add(time.Duration(from)*time.Second + time.Duration(i)*time.Second/time.Duration(rate))
			records = append(records, traffic.Record{
				Key: append([]byte(nil), name...), Tenant: fmt.Sprint("shop", tenant), Time: at.Truncate(time.Millisecond), Bytes: 100,
			})
		}
	}
	send(0, 600, 20, func() (string, int) {
		user := random.IntN(200)
		return fmt.Sprint("user", user), user % 4
	})
	send(0, 600, 4, func() (string, int) { return "steady", 1 })
	send(120, 180, 30, func() (string, int) { return "early", 0 })
	send(420, 480, 20, func() (string, int) { return "late", 2 })
	send(0, 600, unkeyed, func() (string, int) { return "", 3 })
	load, err := traffic.FromRecords(slices.Values(records))
	assert.NilError(t, err)
	return load
}

// An input is one kind of traffic on 6 partitions, with a key that overloads its consumer.
type input struct {
	name string
	*Experiment
	peak    float64 // in the unit of the consumers; 0 if only the records show it
	changes bool    // over time
}

func inputs(t *testing.T) (list []input) {
	t.Helper()
	base := func(load *traffic.Traffic, rate float64) Experiment {
		return Experiment{Traffic: load, Topic: partition.Topic{Partitions: 6}, Group: Group{Service: sim.Service{Rate: rate}}, Seed: 1}
	}
	atPeak := func(name string, e Experiment, peak float64, changes bool) {
		completed, err := AtPeak(e, PeakOptions{PeakRate: peak, MaxRecords: 20_000})
		assert.NilError(t, err, name)
		list = append(list, input{name, completed, peak, changes})
	}
	users := func() *traffic.Traffic {
		return &traffic.Traffic{Users: traffic.Population{Count: 500, Top: 0.3}, Tenants: traffic.Population{Count: 5, Top: 0.5}}
	}
	trace := withBots(t, 0)
	atPeak("description", base(users(), 100), 400, false)
	atPeak("counts", base(&traffic.Traffic{Keys: trace.Keys}, 40), 400, false)
	atPeak("replay", base(trace, 25), 0, true)
	atPeak("faster replay", base(trace, 40), 80, true)
	atPeak("sample", base(trace, 400), 1000, true)
	whole := base(&traffic.Traffic{Keys: trace.Keys, Trace: trace.Trace, PeakRate: 54, Duration: time.Minute}, 25)
	list = append(list, input{"whole trace that is not replayed", &whole, 54, true})
	atPeak("null keys", base(withBots(t, 5), 400), 1000, true)

	hashedNull := base(withBots(t, 40), 400)
	hashedNull.Topic.Client, _ = partition.Lookup("librdkafka-murmur2")
	atPeak("hashed null keys", hashedNull, 1000, true)
	inBytes := base(trace, 40_000)
	inBytes.Group.Service.PerByte = true
	atPeak("bytes", inBytes, 100_000, true)
	for name, load := range map[string]*traffic.Traffic{"description": users(), "sample": trace} {
		threads, few := base(load, 100), base(load, 200)
		threads.Group.Threads = 4
		few.Group.Consumers = 2
		atPeak(name+" with threads", threads, 600, load == trace)
		atPeak(name+" with few consumers", few, 600, load == trace)
	}

	scenario := func(name string, peak float64, change func(e *Experiment)) {
		e := base(users(), 100)
		e.Traffic.Rate, e.Traffic.Duration = 200, time.Minute
		e.Traffic.Hot = []traffic.HotKey{{Key: "bot", Rate: 150, From: 20 * time.Second, To: 30 * time.Second}}
		e.Kafka = sim.DefaultKafka(sim.Eager)
		e.Kafka.ProducerMetadataAge, e.Kafka.ConsumerMetadataAge = 0, 0
		change(&e)
		list = append(list, input{name, &e, peak, true})
	}
	scenario("scenario", 350, func(*Experiment) {})
	scenario("scenario with real keys", 350, func(e *Experiment) {
		e.Traffic.Users, e.Traffic.Tenants, e.Traffic.Keys = traffic.Population{}, traffic.Population{}, trace.Keys
	})
	scenario("scenario with sessions", 0, func(e *Experiment) {
		e.Traffic.Key, e.Traffic.Sessions = traffic.BySession, traffic.Sessions{Records: 2000}
	})
	scenario("scenario with a change", 350, func(e *Experiment) {
		e.Changes = []Change{{At: 10 * time.Second, Partitions: 8, Consumers: 8}}
	})
	return list
}

// sweptInputs is like inputs, but below the nightly size it has only one for each way to get the rates. The others vary the
// keys, the unit or the group.
func sweptInputs(t *testing.T) []input {
	ways := []string{"description", "replay", "sample", "scenario"}
	return slices.DeleteFunc(inputs(t), func(in input) bool { return !testmode.Nightly() && !slices.Contains(ways, in.name) })
}

func busiest(loads []metrics.ConsumerLoad) metrics.ConsumerLoad {
	return slices.MaxFunc(loads, func(a, b metrics.ConsumerLoad) int { return cmp.Compare(a.Utilisation, b.Utilisation) })
}

func TestConsumerLoadsHaveTheUtilisation(t *testing.T) {
	for _, in := range sweptInputs(t) {
		t.Run(in.name, func(t *testing.T) {
			in.Strategies = []strategy.Strategy{
				&strategy.KeyHash{}, &strategy.Salted{}, &strategy.Salted{Chosen: true}, &strategy.Isolated{}, &strategy.RoundRobin{},
				&strategy.Overflow{}, &strategy.Threads{Count: 3},
			}
			if in.Changes == nil {
				in.Strategies = append(in.Strategies, &strategy.ShareGroup{Consumers: 12}, &strategy.Quota{})
			}
			list, err := Runner{Runs: 2, MaxTimings: 1, MaxKeySets: 21}.Run(t.Context(), in.Experiment)
			assert.NilError(t, err)
			for _, r := range list {
				assert.Check(t, busiest(r.ConsumerLoads).Utilisation == r.Utilisation, r.Label)
				var hot float64
				for _, l := range r.ConsumerLoads {
					hot += l.HotUtilisation
					assert.Check(t, 0 <= l.HotUtilisation && l.HotUtilisation <= l.Utilisation, "%s: %+v", r.Label, l)
					assert.Check(t, l.Key.IsZero() == (l.HotUtilisation == 0) && len(l.Partitions) > 0, "%s: %+v", r.Label, l)
				}
				assert.Check(t, hot > 0 && r.HotKeyCount == list[0].HotKeyCount, r.Label)
				assert.Check(t, r.LargestKeys[0] == *r.LargestKey && len(r.LargestKeys) == 10, r.Label)
				assert.Check(t, in.peak == 0 || r.PeakRate.PerSecond == in.peak, "%s: %v", r.Label, r.PeakRate.PerSecond)
				assert.Check(t, r.ThreadRate.PerSecond == in.Group.Service.Rate && r.PeakRate.Bytes == in.Group.Service.PerByte)
				assert.Check(t, r.GeneratedKeys == (in.Traffic.Keys == nil), r.Label)
				assert.Check(t, r.LargestTenants[0].Share >= r.LargestTenants[1].Share, r.Label)
			}
		})
	}
}

// With steady traffic, the loads add up to the topic's, and their hot parts to the hot key's, whatever the routing.
func TestConsumerLoadsAddUp(t *testing.T) {
	e := healthy(
		&strategy.KeyHash{}, &strategy.Salted{}, &strategy.Isolated{}, &strategy.RoundRobin{}, &strategy.Overflow{},
		&strategy.ShareGroup{Consumers: 8},
	)
	e.Traffic.Users = traffic.Population{Count: 1000, Top: 0.4, EqualOthers: true}
	e.Traffic.Rate, e.Traffic.Duration = 300, time.Minute
	list, err := Runner{MaxTimings: 1}.Run(t.Context(), e)
	assert.NilError(t, err)
	for _, r := range list {
		var all, hot float64
		for _, l := range r.ConsumerLoads {
			all += l.Utilisation
			hot += l.HotUtilisation
			assert.Check(t, l.Key.IsZero() || l.Key == r.LargestKey.Key, r.Label)
		}
		assert.Check(t, scalar.EqualWithinRel(all, 3, 0.02) && scalar.EqualWithinRel(hot, 1.2, 0.03), "%s: %v, %v", r.Label, all, hot)
		assert.Check(t, r.HotKeyCount == 1 && r.DistinctKeys == 1000 && r.LargestTenants == nil, r.Label)
	}
	isolated := busiest(list[2].ConsumerLoads)
	assert.Equal(t, isolated.HotUtilisation, isolated.Utilisation)
	assert.Equal(t, len(list[5].ConsumerLoads), 8)

	even := result(t, healthy())
	assert.Equal(t, even.HotKeyCount, 0)
	assert.Check(t, busiest(even.ConsumerLoads).Key.IsZero())
}

// Each bot has its own consumer and its own minute. A meter and a calculation must find the same parts.
func TestEachConsumerHasItsOwnWindow(t *testing.T) {
	client := partition.FromFunc("bots", func(key []byte, n int) int {
		return cmp.Or(map[string]int{"early": 1, "late": 2, "steady": 2}[string(key)], 0) % n
	})
	for _, threads := range []int{1, 2} {
		for name, o := range map[string]struct {
			speed     float64
			keepNames bool
		}{"calculated": {1, false}, "metered": {1, true}, "sampled": {10, false}} {
			e, err := AtPeak(Experiment{
				Traffic: withBots(t, 0), Topic: partition.Topic{Client: client, Partitions: 8},
				Group: Group{Service: sim.Service{Rate: 10 * o.speed}, Threads: threads},
			}, PeakOptions{PeakRate: 54 * o.speed, MaxRecords: 10_000})
			assert.NilError(t, err)
			list, err := Runner{MaxTimings: 1, KeepNames: o.keepNames}.Run(t.Context(), e)
			assert.NilError(t, err)
			want := []metrics.ConsumerLoad{
				{Utilisation: 2 / float64(threads), Partitions: []int{0}},
				{Utilisation: 3, HotUtilisation: 3, Key: partition.KeyName("early"), Partitions: []int{1}},
				{Utilisation: 2.4, HotUtilisation: 2.4, Key: partition.KeyName("late"), Partitions: []int{2}},
			}
			if threads > 1 { // The thread of the key is busier than its consumer.
				want[2].Utilisation, want[2].HotUtilisation = 2, 2
			}
			t.Log(name, threads)
			assert.DeepEqual(t, list[0].ConsumerLoads[:3], want, cmpopts.EquateApprox(0.002, 0), gocmp.Comparer(partition.Name.Equal))
			assert.Equal(t, list[0].DistinctKeys, 203)
			assert.Equal(t, list[0].LargestTenants[0].Key.Reveal(), "shop0")
		}
	}
}

func TestConsumerLoadsOfAnotherTopic(t *testing.T) {
	e := healthy(&strategy.Isolated{Topic: "hot"})
	e.Traffic.Users = traffic.Population{Count: 1000, Top: 0.6, EqualOthers: true}
	r := result(t, e)
	assert.Equal(t, len(r.ConsumerLoads), 4+r.ExtraConsumers)
	for i, l := range r.ConsumerLoads {
		assert.Equal(t, l.OtherTopic, i >= 4)
	}
	assert.DeepEqual(t, busiest(r.ConsumerLoads).Partitions, []int{0})
	assert.Check(t, busiest(r.ConsumerLoads).OtherTopic)
}

// The quota halves the tenant of the hot key, and so that key.
func TestConsumerLoadsUnderAQuota(t *testing.T) {
	e := healthy(&strategy.KeyHash{}, &strategy.Quota{Rate: perSecond(60)})
	e.Traffic.Users = traffic.Population{Count: 1000, Top: 0.3, EqualOthers: true}
	e.Traffic.Tenants = traffic.Population{Count: 20, Top: 0.6, EqualOthers: true}
	list := results(t, e)
	free, limited := busiest(list[0].ConsumerLoads), busiest(list[1].ConsumerLoads)
	assert.Check(t, scalar.EqualWithinRel(limited.HotUtilisation, 0.3, 0.01), limited)
	assert.Check(t, scalar.EqualWithinRel(free.HotUtilisation, 0.6, 0.1), free)
}
