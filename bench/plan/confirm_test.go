package plan_test

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
)

// routingOf returns the routing of any plan of an advice. For overflow, that must be the first.
func routingOf(t *testing.T, a *plan.Advice, p *plan.Proposal) *deploy.Plan {
	t.Helper()
	if p == a.Plans[0] && a.Routing != nil {
		return a.Routing
	}
	assert.Assert(t, p.Choice != plan.Overflow)
	routing := &deploy.Plan{Schema: deploy.Schema, Client: "java", Partitions: p.Partitions}
	for _, hot := range p.HotKeys {
		text := weighted(t, map[string]int64{hot.Key.Reveal(): 1}).Text(0, java(t).Encoding)
		if p.Choice == plan.Isolated {
			routing.Isolated = append(routing.Isolated, salting.Route{KeyText: text, Partitions: hot.Partitions})
		} else {
			routing.Table = append(routing.Table, salting.Route{KeyText: text, Partitions: hot.Partitions})
		}
	}
	return routing
}

// deployed returns a strategy that routes keys as the partitioner of a plan does.
func deployed(routing *deploy.Plan) strategy.Strategy {
	if o := routing.Overflow; o != nil {
		return &strategy.Overflow{
			KeyRate: o.KeyRate, PartitionRate: &o.PartitionRate, Decay: time.Duration(o.DecaySeconds * 1e9),
			ByBytes: o.ByBytes,
		}
	}
	return strategyFunc(func(stream strategy.StreamInfo) (routers.Builder, error) {
		routes, err := routing.PartitionsOf(stream.Keys)
		table := salting.Table{}
		for key, partitions := range routes {
			if partitions != nil {
				table = append(table, salting.Route{KeyText: stream.Keys.Text(key, partition.Raw), Partitions: partitions})
			}
		}
		return table.Builder(stream.ClientBuilder()), err
	})
}

// simulate runs a plan with the Kafka model and a seed that the planner does not use.
func simulate(t *testing.T, a *plan.Advice, p *plan.Proposal, sent *traffic.Traffic) *bench.Result {
	t.Helper()
	d := a.Demand
	e := &bench.Experiment{
		Traffic: new(*sent),
		Topic:   partition.Topic{Partitions: p.Partitions},
		Group: bench.Group{
			Consumers: p.Consumers,
			Threads:   p.Threads,
			Service:   sim.Service{Rate: d.ConsumerRate, PerByte: d.By == placement.Bytes, Distribution: sim.Exponential},
		},
		Strategies: []strategy.Strategy{deployed(routingOf(t, a, p))},
		Kafka:      sim.DefaultKafka(sim.Eager),
		Seed:       77,
	}
	e.Traffic.Producers = strategy.TypicalFleet
	if sent.Trace == nil {
		e.Warmup = sent.Duration / 5
	}
	if p.Poll != nil {
		e.Kafka.MaxPollRecords = p.Poll.Records
		e.Kafka.MaxPollInterval = cmp.Or(p.Poll.IntervalMS*1e6, e.Kafka.MaxPollInterval)
		e.Kafka.LockDuration = cmp.Or(p.Poll.LockMS*1e6, e.Kafka.LockDuration)
	}
	if p.Choice == plan.ShareGroup {
		e.Group.Consumers = 0
		e.Strategies = []strategy.Strategy{&strategy.ShareGroup{Consumers: p.Consumers}}
	}
	if p.Choice == plan.NoKey {
		e.Strategies = []strategy.Strategy{&strategy.Sticky{}}
	}
	results, err := bench.Runner{MaxTimings: 1}.Run(t.Context(), e)
	assert.NilError(t, err)
	return results[0]
}

// rerun runs the experiment of the first plan with another seed and 150,000 records, which give precise figures.
func rerun(t *testing.T, a *plan.Advice, input *traffic.Traffic) *bench.Result {
	t.Helper()
	e, err := a.Experiment(input, java(t))
	assert.NilError(t, err)
	if !e.Traffic.Replays() { // A replay has its own length.
		e.Traffic.Duration = time.Duration(150_000 / cmp.Or(e.Traffic.Rate, e.Traffic.PeakRate) * 1e9)
	}
	e.Seed = 77
	if e.Traffic.Rate > 0 {
		e.Peak = e.Traffic.Duration
	}
	results, err := plan.Runner().Run(t.Context(), e)
	assert.NilError(t, err)
	return results[0]
}

// steady returns Poisson arrivals of a number of records.
func steady(keys *keytable.Table, rate, records float64) *traffic.Traffic {
	return &traffic.Traffic{Keys: keys, Rate: rate, Duration: time.Duration(math.Ceil(records/rate)) * time.Second}
}

// rangeOwners returns the consumer of each partition under the range assignor, which is Java's default.
func rangeOwners(partitions, consumers int) (owners []int) {
	for p := range partitions {
		owners = append(owners, p%consumers)
	}
	slices.Sort(owners)
	return owners
}

// busiest returns the most records or bytes that one group of rows has in any window. The rows are in time order.
func busiest(rows traffic.Trace, by placement.Weight, window time.Duration, groupOf func(traffic.Row) int) float64 {
	loads := map[int]int64{}
	oldest, highest := 0, int64(0)
	for _, r := range rows {
		for ; rows[oldest].Time <= r.Time-int64(window); oldest++ {
			loads[groupOf(rows[oldest])] -= by.Of(1, rows[oldest].Bytes)
		}
		loads[groupOf(r)] += by.Of(1, r.Bytes)
		highest = max(highest, loads[groupOf(r)])
	}
	return float64(highest)
}

// busiestConsumer sends a trace through the franz-go partitioner of a routing. It returns the most records or bytes
// that a consumer gets in any window. Each record comes from a random producer.
func busiestConsumer(
	t *testing.T, routing *deploy.Plan, producers, consumers int, s *traffic.Traffic, by placement.Weight,
	window time.Duration,
) float64 {
	t.Helper()
	var now int64
	topics, hooks := make([]kgo.TopicPartitioner, producers), make([][]kgo.Hook, producers)
	for i := range producers {
		o := deploy.Options{Seed: uint64(1 + i), Now: func() int64 { return now }}
		client, err := deploy.NewClient([]*deploy.Plan{routing}, o)
		assert.NilError(t, err)
		defer client.Close()
		topics[i] = client.OptValue(kgo.RecordPartitioner).(kgo.Partitioner).ForTopic("topic")
		hooks[i] = client.OptValue(kgo.WithHooks).([]kgo.Hook)
	}
	random := rand.New(rand.NewPCG(1, 2))
	ends := make([]int64, routing.Partitions)
	routed := slices.Clone(s.Trace) // with partitions in the place of keys
	routed.Sort()
	record := kgo.Record{Topic: "topic"}
	for i, r := range routed {
		now = r.Time
		record.Key = s.Keys.Key(int(r.Key))
		size := max(0, int(r.Bytes)-len(record.Key))
		record.Value = slices.Grow(record.Value[:0], size)[:size]
		producer := random.IntN(producers)
		record.Partition = int32(topics[producer].Partition(&record, routing.Partitions))
		record.Offset = ends[record.Partition]
		ends[record.Partition]++
		for _, hook := range hooks[producer] {
			hook.(kgo.HookProduceRecordUnbuffered).OnProduceRecordUnbuffered(&record, nil)
		}
		routed[i].Key = record.Partition
	}
	owners := rangeOwners(routing.Partitions, consumers)
	return busiest(routed, by, window, func(r traffic.Row) int { return owners[r.Key] })
}

// randomDemand returns keys and a demand that some plan can usually meet.
func randomDemand(t *testing.T, random *rand.Rand) (*keytable.Table, plan.Demand) {
	between := func(low, high float64) float64 { return low * math.Pow(high/low, random.Float64()) }
	oneIn := func(n int) bool { return random.IntN(n) == 0 }
	keys := synthetic(t, fmt.Sprintf("zipf:%.2f,keys=%.0f", between(0.2, 1.4), between(3, 5000)))
	d := plan.Demand{
		ConsumerRate: between(2, 5000), Utilisation: between(0.5, 0.9), MaxPartitions: 100,
		PerThread: oneIn(2), AllowReorder: !oneIn(3), Compacted: oneIn(8),
	}
	d.PeakRate = d.ConsumerRate * between(0.8, 20)
	if oneIn(2) {
		d.Partitions = int(between(1, 24))
	}
	if oneIn(3) {
		d.Consumers = int(between(1, 24))
	}
	if oneIn(5) {
		d.MaxConsumers = max(d.Consumers, int(between(2, 30)))
	}
	if oneIn(4) {
		d.MaxThreads = int(between(1, 8))
	}
	if oneIn(6) {
		d.Choice = plan.ShareGroup
	}
	return keys, d
}

// Every feasible plan obeys its demand, and stays within its limit in a simulation.
func TestFeasiblePlansHold(t *testing.T) {
	demands := testmode.BySize(2, 6, 30)
	for seed := range demands {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			keys, d := randomDemand(t, rand.New(rand.NewPCG(uint64(seed), 33)))
			t.Cleanup(func() {
				if t.Failed() {
					t.Logf("%+v", d)
				}
			})
			all := advise(t, keys, d)
			assert.Equal(t, all.Routing != nil, all.Plans[0].Feasible)
			for i, p := range all.Plans {
				if !p.Feasible {
					continue
				}
				a := all
				assert.Check(t, d.Choice != "" || a.Plans[0].Feasible, summary(a))
				if p.Choice == plan.Overflow && i > 0 { // Only the first plan has the parameters of its router.
					selected := d
					selected.Choice = plan.Overflow
					a = advise(t, keys, selected)
					p = a.Plans[0]
				}
				assert.Check(t, p.Partitions >= d.Partitions && p.Partitions <= d.MaxPartitions, summary(a))
				assert.Check(t, d.MaxConsumers == 0 || p.Consumers <= d.MaxConsumers, summary(a))
				assert.Check(t, p.Threads <= a.Demand.MaxThreads && (d.PerThread || p.Threads == 1), summary(a))
				assert.Check(t, p.KeepsOrder || d.AllowReorder && !p.Choice.IgnoresOrder() || p.Choice == d.Choice, summary(a))
				assert.Check(t, !d.Compacted || d.Partitions == 0 || *p.KeysMovedShare == 0, summary(a))
				assert.Check(t, p.Utilisation <= p.UtilisationLimit+1e-6 && p.UtilisationLimit <= 1, summary(a))

				r := simulate(t, a, p, steady(keys, d.PeakRate, max(200_000, 60*d.PeakRate)))
				assert.Check(t, r.MeanUtilisation <= p.UtilisationLimit+0.03 && r.Highest("evictions") == 0,
					"%s is simulated at %.3f: %s", p.Choice, r.MeanUtilisation, summary(a))
				assert.Check(t, !p.KeepsOrder || r.ReorderedShare == 0, "%s reorders records", p.Choice)
			}
		})
	}
}

// A strategyFunc is a strategy without parameters.
type strategyFunc func(strategy.StreamInfo) (routers.Builder, error)

func (f strategyFunc) Builder(info strategy.StreamInfo) (routers.Builder, error) { return f(info) }
