package plan_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/partition/keytable"
)

func java(t testing.TB) partition.Topic {
	t.Helper()
	c, err := partition.Lookup("java")
	if err != nil {
		t.Fatal(err)
	}
	return partition.Topic{Client: c}
}

// weighted returns a key table with the given record counts.
func weighted(t testing.TB, records map[string]int64) *keytable.Table {
	t.Helper()
	keys := new(keytable.Table)
	for _, name := range slices.Sorted(maps.Keys(records)) {
		if _, err := keys.Add([]byte(name), records[name], 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	return keys
}

// users returns n keys of equal weight.
func users(n int) map[string]int64 {
	records := map[string]int64{}
	for i := range n {
		records[fmt.Sprint("user-", i)] = 10
	}
	return records
}

// withWhale returns n keys of equal weight, and the key "whale" with a share of all records.
func withWhale(t testing.TB, n int, share float64) *keytable.Table {
	t.Helper()
	records := users(n)
	records["whale"] = int64(math.Round(10 * float64(n) * share / (1 - share)))
	return weighted(t, records)
}

// keyOn returns a key that the Java client hashes to partition p of n.
func keyOn(t testing.TB, prefix string, p, n int) string {
	for i := 0; ; i++ {
		if name := fmt.Sprint(prefix, i); int(java(t).Client.Place([]byte(name), n)) == p {
			return name
		}
	}
}

func adviseBriefly(ctx context.Context, t *traffic.Traffic, topic partition.Topic, d plan.Demand) (*plan.Advice, error) {
	d.MaxSimulatedRecords = cmp.Or(d.MaxSimulatedRecords, plan.BriefRun)
	d.MaxKeySets = cmp.Or(d.MaxKeySets, briefKeySets)
	return plan.Advise(ctx, t, topic, d)
}

func reviewBriefly(ctx context.Context, t *traffic.Traffic, topic partition.Topic, d plan.Demand) (*plan.Advice, error) {
	d.MaxSimulatedRecords = cmp.Or(d.MaxSimulatedRecords, plan.BriefRun)
	d.MaxKeySets = cmp.Or(d.MaxKeySets, briefKeySets)
	return plan.Review(ctx, t, topic, d)
}

func advise(t testing.TB, keys *keytable.Table, d plan.Demand) *plan.Advice {
	t.Helper()
	d.MaxPartitions = cmp.Or(d.MaxPartitions, 100)
	a, err := adviseBriefly(context.Background(), &traffic.Traffic{Keys: keys}, java(t), d)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// planFor returns the plan for one choice.
func planFor(t testing.TB, a *plan.Advice, choice plan.Choice) *plan.Proposal {
	t.Helper()
	i := slices.IndexFunc(a.Plans, func(p *plan.Proposal) bool { return p.Choice == choice })
	assert.Assert(t, i >= 0, "there is no plan for %s", choice)
	return a.Plans[i]
}

// summary describes all plans for the message of a failure.
func summary(a *plan.Advice) (text string) {
	for _, p := range a.Plans {
		text += fmt.Sprintf("\n%s: %d partitions, %d × %d consumers at %.3f, risk %.2f, cost %.1f %s",
			p.Choice, p.Partitions, p.Consumers, p.Threads, p.Utilisation, p.Risk, p.Cost, p.Obstacle)
	}
	return text
}

func bytesPerSecond(rate float64) units.Rate { return units.Rate{PerSecond: rate, Bytes: true} }

// https://conduktor.io/blog/stop-over-partitioning-kafka recommends 6 to 8 partitions for this
// demand, with a consumer for each. A partition costs far less than a consumer, so the plan may have two for each.
func TestOverPartitioning(t *testing.T) {
	a := advise(t, weighted(t, users(2000)),
		plan.Demand{By: placement.Bytes, PeakRate: 100e6, PartitionRate: bytesPerSecond(50e6), ConsumerRate: 25e6})
	best := a.Plans[0]
	if !best.Feasible || best.Consumers < 6 || best.Consumers > 8 || best.Partitions > 2*best.Consumers || best.Choice != plan.Partitions {
		t.Errorf("got %+v, want 6 to 8 consumers", best)
	}
}

// One key has 60% of 100 MB/s, and a consumer handles 25 MB/s. The usual formula gives 4
// partitions, but one of them would receive 70 MB/s. See
// https://conduktor.io/blog/stop-over-partitioning-kafka and
// https://www.michal-drozd.com/en/blog/kafka-partition-skew-contracts/.
func TestHotKey(t *testing.T) {
	records := map[string]int64{"whale": 600e6} // The sampling error is negligible.
	for p := range 4 {
		records[keyOn(t, "user-", p, 4)] = 100e6
	}
	a := advise(t, weighted(t, records), plan.Demand{
		By: placement.Bytes, PeakRate: 100e6, ConsumerRate: 25.1e6, PartitionRate: bytesPerSecond(100e6), Utilisation: 1,
		Partitions: 4, Choice: plan.Salted,
		RecordBytes: 10_000, // One poll takes a whole fetch, so that a consumer at 99.6% never waits for the next.
	})
	if a.Need.Partitions != 4 {
		t.Errorf("the formula gives %d, want 4", a.Need.Partitions)
	}
	if p := a.Plans[0]; !p.Feasible || p.Partitions != 4 || len(p.HotKeys[0].Partitions) != 4 ||
		!scalar.EqualWithinAbs(p.HottestRate, 25e6, 1) {
		t.Errorf("got %+v, want 4 partitions, 4 salts and 25 MB/s", p)
	}
	for _, choice := range []plan.Choice{plan.Today, plan.Partitions, plan.Pinned, plan.Isolated} {
		assert.Equal(t, planFor(t, a, choice).Obstacle, plan.KeyTooLarge, choice)
	}
	assert.Check(t, scalar.EqualWithinRel(planFor(t, a, plan.Today).HottestRate, 70e6, 1e-9))
	assert.Check(t, a.Oversized.Key.Reveal() == "whale" && scalar.EqualWithinRel(a.Oversized.Rate, 60e6, 1e-9), "%+v", a.Oversized)
}

func TestMaxConsumers(t *testing.T) {
	keys, d := weighted(t, users(5000)), plan.Demand{PeakRate: 10_000, ConsumerRate: 1000, MaxConsumers: 9}
	a := advise(t, keys, d)
	p := a.Plans[0]
	if p.Obstacle != plan.Overloaded || a.Binding.Limit != plan.MaxConsumersLimit || a.Need.Consumers != 13 || a.Routing != nil {
		t.Errorf("%+v, want an infeasible plan that asks for more consumers", p)
	}
	p = a.Binding.Plan
	d.MaxConsumers = p.Consumers
	if !advise(t, keys, d).Plans[0].Feasible {
		t.Errorf("the advised %d consumers are not enough", p.Consumers)
	}
}

// Plans must not shrink the topic.
func TestTopicNeverShrinks(t *testing.T) {
	hot := users(5000)
	hot["whale"] = 20_000
	keys := weighted(t, hot)
	demand := plan.Demand{PeakRate: 10_000, ConsumerRate: 12_000}
	if best := advise(t, keys, demand).Plans[0]; best.Partitions >= 12 || best.KeysMovedShare != nil {
		t.Fatalf("a new topic: %d partitions, %v of the keys move", best.Partitions, best.KeysMovedShare)
	}
	demand.Partitions = 12
	for _, p := range advise(t, keys, demand).Plans {
		if p.Consumers == 0 {
			assert.Check(t, p.Partitions >= 12 && !p.Feasible, "%+v", p)
			continue
		}
		if p.Choice == plan.NoKey {
			continue
		}
		hashed := p.Partitions
		common := min(12, hashed) // becomes the greatest common divisor
		for 12%common != 0 || hashed%common != 0 {
			common--
		}
		want := 1 - float64(common)/float64(max(12, hashed))
		if p.Choice == plan.Isolated { // The neighbours of the whale move too.
			want += (1 - want) / float64(p.Partitions)
		}
		if p.Partitions < 12 || p.KeysMovedShare == nil || !scalar.EqualWithinAbs(*p.KeysMovedShare, want, 0.03) {
			t.Errorf("%s on %d partitions: %+v, want a moved key share of %.2f", p.Choice, p.Partitions, p, want)
		}
	}
	if _, err := adviseBriefly(t.Context(), &traffic.Traffic{Keys: keys}, java(t),
		plan.Demand{By: placement.Records, PeakRate: 1, ConsumerRate: 1, Utilisation: 1, Partitions: 101,
			MaxPartitions: 100}); err == nil {
		t.Error("Partitions above MaxPartitions was accepted")
	}
}

// Order is a requirement unless the demand waives it.
func TestOrderIsKept(t *testing.T) {
	records := users(500)
	records["whale"] = 10_000
	a := advise(t, weighted(t, records), plan.Demand{PeakRate: 10_000, ConsumerRate: 2500})
	for _, p := range a.Plans {
		if p.Feasible {
			t.Errorf("%s over %d partitions is feasible", p.Choice, p.Partitions)
		}
	}
	assert.Check(t, a.Plans[0].Obstacle == plan.KeyTooLarge && a.Routing == nil, summary(a))
	for _, choice := range []plan.Choice{plan.Overflow, plan.Salted} {
		p := planFor(t, a, choice)
		assert.Check(t, p.Obstacle == plan.BreaksOrder && !p.KeepsOrder && *p.ReorderedShare > 0, "%+v", p)
	}
}

// Each plan must meet its goals when simulated independently with another seed.
func TestPlansMeetGoals(t *testing.T) {
	testmode.SkipUnlessLong(t)
	hot := users(3000)
	hot["whale"], hot["shark"] = 20_000, 4_000
	isolated := users(3000)
	isolated["whale"] = 5_000
	for want, records := range map[plan.Choice]map[string]int64{
		plan.Partitions: users(3000), plan.Salted: hot, plan.Isolated: isolated,
	} {
		keys := weighted(t, records)
		a := advise(t, keys, plan.Demand{
			PeakRate: 20_000, ConsumerRate: 4000, LatencyP99Seconds: 0.05, AllowReorder: true, Choice: plan.Overflow, MaxPartitions: 48,
		})
		assert.Check(t, planFor(t, a, want).Feasible, "%s: %s", want, summary(a))
		for _, p := range a.Plans {
			if !p.Feasible {
				continue
			}
			r := simulate(t, a, p, &traffic.Traffic{Keys: keys, Rate: 20_000, Duration: 10 * time.Second})
			if r.MeanUtilisation > p.UtilisationLimit+0.02 || *r.LatencyP99Seconds > 0.06 {
				t.Errorf("%s, %s over %d: the busiest consumer is at %.3f, p99 %.4f s",
					want, p.Choice, p.Partitions, r.MeanUtilisation, *r.LatencyP99Seconds)
			}
			tolerance := 0.02
			if p.Choice == plan.Overflow { // The router starts without any history.
				tolerance += p.Utilisation * a.Routing.Overflow.DecaySeconds / 10
			}
			if !scalar.EqualWithinAbs(r.MeanUtilisation, p.Utilisation, tolerance) || !scalar.EqualWithinRel(*r.Imbalance, p.Imbalance, 0.05) {
				t.Errorf("%s, %s over %d: utilisation %.3f and imbalance %.3f, planned %.3f and %.3f",
					want, p.Choice, p.Partitions, r.MeanUtilisation, *r.Imbalance, p.Utilisation, p.Imbalance)
			}
			lost := p.Choice == plan.Salted || p.Choice == plan.Overflow && *p.DivertedShare > 0
			if lost != (r.ReorderedShare > 0) || lost != (*p.ReorderedShare > 0) {
				t.Errorf("%s, %s: reordered %g, planned %g", want, p.Choice, r.ReorderedShare, *p.ReorderedShare)
			}
		}
	}
}

// The franz-go partitioner loaded from a plan file must produce the planned loads.
func TestPlanIsDeployed(t *testing.T) {
	records := users(500)
	records["whale"] = 10_000
	a := advise(t, weighted(t, records), plan.Demand{PeakRate: 10_000, ConsumerRate: 2500, Choice: plan.Salted})
	text, err := json.Marshal(a.Routing)
	if err != nil {
		t.Fatal(err)
	}
	loaded, err := deploy.Load(bytes.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	partitioner, err := loaded.Partitioner(deploy.Options{Seed: 3})
	if err != nil {
		t.Fatal(err)
	}
	of, load, total := partitioner.ForTopic("t"), make([]float64, loaded.Partitions), 0.0
	for name, n := range records {
		for range n {
			load[of.Partition(&kgo.Record{Key: []byte(name)}, loaded.Partitions)]++
			total++
		}
	}
	best := a.Plans[0]
	if best.Choice != plan.Salted || loaded.Partitions != best.Partitions {
		t.Fatalf("planned %s over %d, loaded %d partitions", best.Choice, best.Partitions, loaded.Partitions)
	}
	if heaviest := slices.Max(load) / total * 10_000; !scalar.EqualWithinRel(heaviest, best.HottestRate, 0.03) {
		t.Errorf("the busiest partition receives %.0f/s, planned %.0f/s", heaviest, best.HottestRate)
	}
}

func synthetic(t testing.TB, distribution string) *keytable.Table {
	t.Helper()
	space, err := traffic.ParseKeySpace(distribution)
	assert.NilError(t, err)
	drawn, err := space.Traffic(1, traffic.EveryKey)
	assert.NilError(t, err)
	return drawn.Keys
}

// Two hot keys are on neighbouring partitions, which the range assignor gives to one consumer.
func TestAssignorOfTheGroup(t *testing.T) {
	records := users(2000)
	for p := range 2 {
		records[keyOn(t, "hot-", p, 4)] = 5000
	}
	for _, c := range []struct {
		client string
		stated assignor.Assignor
		want   float64 // share of the busiest consumer
	}{
		{"java", "", 2.0 / 3},
		{"java", assignor.RoundRobin, 0.5},
		{"kafkajs", "", 0.5},
		{"franz-go", "", 2.0 / 3}, // Most of its groups give one member the first two partitions.
		{"franz-go", assignor.Range, 2.0 / 3},
	} {
		client, err := partition.Lookup(c.client)
		assert.NilError(t, err)
		d := plan.Demand{PeakRate: 1000, ConsumerRate: 1000, Partitions: 4, Consumers: 2, Assignor: c.stated}
		a, err := adviseBriefly(t.Context(), &traffic.Traffic{Keys: weighted(t, records)}, partition.Topic{Client: client}, d)
		assert.NilError(t, err)
		today := a.Find(plan.Today)
		simulated := rerun(t, a, &traffic.Traffic{Keys: weighted(t, records)})
		assert.Check(t, scalar.EqualWithinRel(today.Utilisation, c.want, 0.03) && scalar.EqualWithinRel(simulated.Utilisation, c.want, 0.03),
			"%+v: calculated %.3f, simulated %.3f", c, today.Utilisation, simulated.Utilisation)
	}
}

// A key that nearly fills a consumer leaves no room for hashed keys. It takes one of today's partitions if the others
// can do without, because that can be undone. Only its neighbours then move. Otherwise the topic doubles.
func TestIsolatedPartition(t *testing.T) {
	records := users(10_000)
	records["whale"] = 10_000
	keys := weighted(t, records)
	for today, want := range map[int]int{16: 16, 11: 22} {
		a := advise(t, keys, plan.Demand{PeakRate: 9900, ConsumerRate: 950, Partitions: today, Choice: plan.Isolated, Utilisation: 0.95})
		p := a.Plans[0]
		assert.Check(t, len(p.HotKeys) == 1 && p.Partitions == want, summary(a))
		assert.Check(t, (scalar.EqualWithinAbs(*p.KeysMovedShare, 1.0/16, 0.01)) == (want == today), *p.KeysMovedShare)
		assertFitsOwnInput(t, a, &traffic.Traffic{Keys: keys})
	}
}

// An M/M/1 queue has a p99 latency of ln(100)/(μ-λ). For 1 s and μ = 10/s, λ must be below 5.4/s.
func TestLatencyTarget(t *testing.T) {
	keys, d := weighted(t, users(20_000)), plan.Demand{PeakRate: 50, ConsumerRate: 10, LatencyP99Seconds: 1, MaxSimulatedRecords: 60_000}
	if p := advise(t, keys, d).Plans[0]; !p.Feasible || p.Consumers < 10 || p.Consumers > 12 {
		t.Errorf("got %+v, want 10 to 12 consumers", p)
	}
	d.LatencyP99Seconds = 0.4
	a := advise(t, keys, d)
	if p := a.Plans[0]; p.Obstacle != plan.TooSlow || !scalar.EqualWithinAbs(a.Need.ProcessingP99Seconds, 0.46, 0.01) {
		t.Errorf("got %+v, want an infeasible plan that names the processing time", p)
	}
}

// A plan keeps today's group if that is large enough, and grows it otherwise. A limit alone adds no consumers.
func TestConsumersAreNotALimit(t *testing.T) {
	keys := weighted(t, users(5000))
	for _, c := range []struct{ today, limit, want int }{
		{0, 0, 8}, {4, 0, 8}, {10, 0, 10}, {0, 50, 8}, {4, 50, 8}, {10, 10, 10},
	} {
		d := plan.Demand{PeakRate: 5000, ConsumerRate: 1000, Consumers: c.today, MaxConsumers: c.limit}
		if p := advise(t, keys, d).Plans[0]; !p.Feasible || p.Consumers != c.want {
			t.Errorf("%+v: got %d consumers on %d partitions, feasible: %v", c, p.Consumers, p.Partitions, p.Feasible)
		}
	}
}

// The settings of a plan must prevent evictions even if every poll is full, as it is after an outage.
func TestPollSettings(t *testing.T) {
	keys := weighted(t, users(200))
	for seconds, want := range map[float64]*plan.Poll{
		0.4: nil,
		0.6: {Records: 200}, // A mean poll takes exactly the interval.
		5:   {Records: 20},
		30:  {Records: 1, IntervalMS: 900_000}, // One record in 22,000 takes over 5 minutes.
	} {
		a := advise(t, keys, plan.Demand{PeakRate: 1 / seconds, ConsumerRate: 1 / seconds})
		best := a.Plans[0]
		assert.DeepEqual(t, best.Poll, want)
		assert.Assert(t, best.Feasible && finding.Has(a.Findings, finding.PollTooSlow) == (want != nil))

		backlog := &bench.Experiment{
			Traffic: &traffic.Traffic{Keys: keys, Rate: 1000, Duration: 30 * time.Second},
			Topic:   partition.Topic{Partitions: best.Partitions},
			Group:   bench.Group{Service: sim.Service{Rate: 1 / seconds, Distribution: sim.Exponential}},
			Kafka:   sim.DefaultKafka(sim.Eager),
		}
		evictions := func() int {
			results, err := plan.Runner().Run(t.Context(), backlog)
			assert.NilError(t, err)
			return *results[0].Evictions
		}
		assert.Equal(t, evictions() > 0, want != nil, "%g s with the defaults", seconds)
		if want != nil {
			backlog.Kafka.MaxPollRecords = want.Records
			backlog.Kafka.MaxPollInterval = cmp.Or(want.IntervalMS*1e6, backlog.Kafka.MaxPollInterval)
			assert.Equal(t, evictions(), 0, "%g s with %+v", seconds, want)
		}
	}
}

// At 6 partitions, librdkafka puts user-8831 on partition 4, and Java puts it on partition 3.
func TestAnotherClientThanTheObservedOneBlocksThePlan(t *testing.T) {
	librdkafka, err := partition.Lookup("librdkafka")
	assert.NilError(t, err)
	keys := new(keytable.Table)
	_, err = keys.Add([]byte("user-8831"), 1000, 0, 0)
	assert.NilError(t, err)
	producer := partition.Topic{Client: librdkafka, Partitions: 6}
	recorded := &traffic.Traffic{Keys: keys, Observed: &traffic.Observed{
		Partitions: 6, Loads: []traffic.Load{{Partition: 4, Records: 1000}}, Producer: &producer,
	}}
	for topic, blocked := range map[partition.Topic]bool{producer: false, {Partitions: 6}: true} {
		a, err := adviseBriefly(t.Context(), recorded, topic, plan.Demand{PeakRate: 10, ConsumerRate: 100, MaxPartitions: 6})
		assert.NilError(t, err)
		assert.Equal(t, finding.Has(a.Findings, finding.WrongClient), blocked)
		assert.Equal(t, a.Plans[0].Feasible, !blocked)
	}
}

// briefKeySets give the median utilisation to within about 3 points. A test of the median itself takes allKeySets.
const briefKeySets, allKeySets = 101, 1001
