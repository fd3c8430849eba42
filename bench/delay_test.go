package bench

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

// A plainTopic is counted with maps and with franz-go's partitioner, and so shares no code with the model.
type plainTopic struct {
	partitions, consumers, threads int
	capacity                       float64           // the records that one thread processes in a window
	tenants                        map[string]string // by key
	windows                        []map[string]int  // the records of each key
}

var franzGo = kgo.StickyKeyPartitioner(nil).ForTopic("")

func (p plainTopic) hash(key string) int {
	return franzGo.Partition(&kgo.Record{Key: []byte(key)}, p.partitions)
}

func (p plainTopic) hashing(key string) []int { return []int{p.hash(key)} }

// consumerOf is the range assignor, which gives the first consumers one partition more.
func (p plainTopic) consumerOf(partition int) int {
	each, longer := p.partitions/p.consumers, p.partitions%p.consumers
	if partition < longer*(each+1) {
		return partition / (each + 1)
	}
	return longer + (partition-longer*(each+1))/each
}

func (p plainTopic) utilisations(window map[string]int, route func(string) []int) []float64 {
	sums, threads := make([]float64, p.consumers), make([]float64, p.consumers)
	for key, records := range window {
		parts := map[int]float64{}
		for _, at := range route(key) {
			parts[at] += float64(records) / float64(len(route(key))) / p.capacity
		}
		for at, part := range parts {
			sums[p.consumerOf(at)] += part / float64(p.threads)
			threads[p.consumerOf(at)] = max(threads[p.consumerOf(at)], part)
		}
	}
	for c := range sums {
		sums[c] = max(sums[c], threads[c])
	}
	return sums
}

// noisy is for the first window.
func (p plainTopic) noisy() (noisy string) {
	loads := p.utilisations(p.windows[0], p.hashing)
	there, mean, even := map[string]float64{}, map[string]float64{}, 0.0
	for key, records := range p.windows[0] {
		mean[p.tenants[key]] += float64(records) / float64(p.consumers)
		even += float64(records) / float64(p.consumers*p.threads) / p.capacity
		if loads[p.consumerOf(p.hash(key))] == slices.Max(loads) {
			there[p.tenants[key]] += float64(records)
		}
	}
	highest := math.Inf(-1)
	for tenant, load := range there {
		if even <= 0.8 && slices.Max(loads) > 0.8 {
			load -= mean[tenant]
		}
		if load > highest {
			noisy, highest = tenant, load
		}
	}
	return noisy
}

func (p plainTopic) delay(noisy string, route func(string) []int) metrics.Delay {
	var others []string
	for key := range p.tenants {
		if !slices.ContainsFunc(p.windows, func(w map[string]int) bool { return float64(w[key]) > 0.8*p.capacity }) {
			others = append(others, key)
		}
	}
	var share, busiest float64
	var most int
	for _, w := range p.windows {
		loads, keys, tenants := p.utilisations(w, route), map[string]bool{}, map[string]bool{}
		for _, key := range others {
			for _, at := range route(key) {
				busiest = max(busiest, loads[p.consumerOf(at)])
				if loads[p.consumerOf(at)] > 1 {
					keys[key], tenants[p.tenants[key]] = true, true
				}
			}
		}
		delete(tenants, noisy)
		share, most = max(share, float64(len(keys))/float64(len(others))), max(most, len(tenants))
	}
	return metrics.Delay{DelayedKeyShare: &share, DelayedTenants: &most, OtherUtilisation: &busiest}
}

// experiment has the first window as a table of counts. Its run is short, because the figures are calculated.
func (p plainTopic) experiment(t *testing.T, strategies ...strategy.Strategy) *Experiment {
	const threadRate = 10
	counter, total := traffic.NewCounter(), 0.0
	for _, key := range slices.Sorted(maps.Keys(p.windows[0])) {
		_, err := counter.Put([]byte(key), int64(p.windows[0][key]), 0, []byte(p.tenants[key]), keytable.Extra{})
		assert.NilError(t, err)
		total += float64(p.windows[0][key])
	}
	return &Experiment{
		Traffic: &traffic.Traffic{Keys: counter.Table(), Rate: total / p.capacity * threadRate, Duration: time.Second},
		Topic:   partition.Topic{Partitions: p.partitions}, Strategies: strategies,
		Group: Group{Consumers: p.consumers, Threads: p.threads, Service: sim.Service{Rate: threadRate}},
	}
}

// withBots fills a topic with so many small keys up to a mean utilisation, and adds one to four bots of 0.9 to 36 threads.
func (p plainTopic) withBots(random *rand.Rand, keys int, mean float64) plainTopic {
	p.capacity, p.tenants = 1e6+0.37, map[string]string{} // No load is then exactly 100%.
	counts := map[string]int{}
	add := func(key string, threads float64) {
		counts[key], p.tenants[key] = 1+int(threads*p.capacity), fmt.Sprint("org", random.IntN(1+random.IntN(200)))
	}
	for range keys {
		add(fmt.Sprint("u", random.Int()), random.ExpFloat64()*mean*float64(p.consumers*p.threads)/float64(keys))
	}
	for i := range 1 + random.IntN(4) {
		add(fmt.Sprint("bot-", i), 0.9*math.Pow(40, random.Float64()))
	}
	p.windows = []map[string]int{counts}
	return p
}

func calculated(t *testing.T, e *Experiment) []*Result {
	t.Helper()
	list, err := Runner{MaxTimings: 1, MaxKeySets: 31}.Run(t.Context(), e)
	assert.NilError(t, err)
	return list
}

func TestDelayEqualsAPlainCount(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range testmode.BySize(12, 30, 2000) {
		p := plainTopic{partitions: 2 + random.IntN(40), threads: []int{1, 1, 4, 16}[random.IntN(4)]}
		p.consumers = min(p.partitions, 2+random.IntN(2*p.partitions))
		p = p.withBots(random, 600, 0.1+0.8*random.Float64())
		bot := strategy.HotSelection{Keys: []partition.Name{partition.KeyName("bot-0")}}
		list := calculated(t, p.experiment(t, &strategy.KeyHash{}, &strategy.Salted{HotSelection: bot, Salts: 3}, &strategy.Isolated{HotSelection: bot}))
		salted := func(key string) []int {
			if key == "bot-0" {
				return []int{p.hash("bot-0#0"), p.hash("bot-0#1"), p.hash("bot-0#2")}
			}
			return p.hashing(key)
		}
		isolated := func(key string) []int {
			at := p.hash(key)
			for i := 0; key != "bot-0" && at == p.hash("bot-0"); i++ {
				at = p.hash(fmt.Sprint(key, "#", i))
			}
			return []int{at}
		}
		for i, route := range []func(string) []int{p.hashing, salted, isolated} {
			assert.DeepEqual(t, list[i].NoisyTenants, tenantNames(p.noisy()))
			assert.DeepEqual(t, list[i].Delay, p.delay(p.noisy(), route), rounding)
		}
	}
}

// traceWithBots returns a minute of 200 users, of which some have a burst of ten seconds.
func traceWithBots(t *testing.T, random *rand.Rand, bots int) (plainTopic, *Experiment) {
	const seconds, window, rate = 60, 5, 10.03
	p := plainTopic{partitions: 12, consumers: 6 + random.IntN(7), threads: 1 + random.IntN(2), capacity: window * rate, tenants: map[string]string{}}
	for range seconds + window {
		p.windows = append(p.windows, map[string]int{})
	}
	var records []traffic.Record
	send := func(user, second int) {
		key := fmt.Sprint("u", user)
		p.tenants[key] = fmt.Sprint("org", user%70)
		records = append(records, traffic.Record{Key: []byte(key), Tenant: p.tenants[key], Time: time.Unix(int64(1+second), 0)})
		for _, w := range p.windows[second:][:window] {
			w[key]++
		}
	}
	for i := range 20 * seconds {
		send(random.IntN(200), i/20)
	}
	for range bots {
		bot, start := random.IntN(200), 5+random.IntN(40)
		for range 60 + random.IntN(150) {
			send(bot, start+random.IntN(10))
		}
	}
	trace, err := traffic.FromRecords(slices.Values(records))
	assert.NilError(t, err)
	e := p.experiment(t)
	e.Traffic, e.Peak, e.Group.Service.Rate, e.NoisyTenants = trace, window*time.Second, rate, tenantNames("org0")
	return p, e
}

// Bots come and go, so the worst window has only some of the consumers that are ever overloaded.
func TestDelayOfATraceEqualsAPlainCount(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	for range testmode.BySize(6, 12, 400) {
		p, e := traceWithBots(t, random, 8)
		want := p.delay("org0", p.hashing)
		assert.DeepEqual(t, calculated(t, e)[0].Delay, want, rounding)
		if p.threads == 1 { // The meter follows a thread only from the second in which that thread stands out.
			assert.DeepEqual(t, result(t, e).Delay, want, rounding)
		}
	}
}

func TestIsolationDelaysNoOrdinaryKey(t *testing.T) {
	random := rand.New(rand.NewPCG(5, 6))
	for range testmode.BySize(10, 25, 1000) {
		n := []int{12, 12, 16, 24, 48}[random.IntN(5)]
		p := plainTopic{partitions: n, consumers: n, threads: 1}.withBots(random, 250*n, 0.1+0.35*random.Float64())
		for _, r := range calculated(t, p.experiment(t, &strategy.Isolated{}, &strategy.Isolated{Topic: "hot"})) {
			assert.Check(t, *r.DelayedKeyShare == 0 && *r.OtherUtilisation <= metrics.UtilisationLimit, "%s: %g", r, *r.OtherUtilisation)
			assert.Equal(t, *r.HotKeys, len(r.TooLarge))
		}
	}
}

// flooded has four consumers of 100/s at 20%, and one user who adds a rate between two seconds of a run of 30 s.
func flooded(rate float64, from, to time.Duration, strategies ...strategy.Strategy) *Experiment {
	e := healthy(strategies...)
	e.Traffic.Duration, e.Traffic.Rate, e.Traffic.Tenants.Count = 30*time.Second, 80, 10
	e.Traffic.Hot = []traffic.HotKey{{Key: "user-7", Rate: rate, From: from * time.Second, To: to * time.Second}}
	return e
}

func TestWhoIsDelayed(t *testing.T) {
	throttle := &strategy.Quota{Rate: perSecond(30), At: strategy.AtConsumers}
	grown, moved := flooded(300, 0, 30), flooded(300, 20, 30)
	grown.Group.Consumers, grown.Changes = 2, []Change{{At: 10 * time.Second, Consumers: 4}}
	moved.Changes, moved.Peak = []Change{{At: 2 * time.Second, Partitions: 8, Consumers: 8}}, 5*time.Second
	moved.Group.IdealQueues = true
	for name, c := range map[string]struct {
		*Experiment
		share   float64
		tenants int
	}{
		"hashing":                              {flooded(600, 0, 30), 0.25, 9},
		"round robin":                          {flooded(600, 0, 30, &strategy.RoundRobin{}), 1, 9},
		"round robin with room":                {flooded(200, 0, 30, &strategy.RoundRobin{}), 0, 0},
		"overflow":                             {flooded(600, 0, 30, &strategy.Overflow{}), 1, 9},
		"a share group":                        {flooded(600, 0, 30, &strategy.ShareGroup{Consumers: 8}), 0.25, 9},
		"a key that exceeds its thread":        {flooded(200, 0, 30, &strategy.Threads{}), 0.25, 9},
		"a quota for the noisy tenant":         {flooded(600, 0, 30, &strategy.Quota{Rate: perSecond(30)}), 0.1, 0},
		"a quota below every tenant":           {flooded(600, 0, 30, &strategy.Quota{Rate: perSecond(5)}), 1, 9},
		"a quota that blocks its consumer":     {flooded(50, 0, 30, throttle), 0.25 + 0.75*0.1, 9},
		"a burst that fits a fair queue":       {flooded(300, 5, 10, &strategy.FairQueue{}), 0, 0},
		"a burst that ends in the last window": {flooded(300, 10, 27, &strategy.FairQueue{}), 0, 0},
		"a burst that fills the buffer":        {flooded(300, 5, 10, &strategy.FairQueue{Buffer: 500}), 0.25, 9},
		"a burst that does not end":            {flooded(300, 25, 30, &strategy.FairQueue{}), 0.25, 9},
		"a lasting overload of a fair queue":   {flooded(300, 0, 30, &strategy.FairQueue{}), 0.25, 9},
		"before the group grows":               {grown, 0.5, 9},
		"after the topic has grown":            {moved, 0.125, 9},
	} {
		r := calculated(t, c.Experiment)[0]
		// Hashing gives a partition a quarter of 1,000 keys with a deviation of 1.4 points.
		assert.Check(t, scalar.EqualWithinAbs(*r.DelayedKeyShare, c.share, 0.04), "%s: %g", name, *r.DelayedKeyShare)
		assert.Check(t, *r.DelayedTenants == c.tenants, "%s: %d tenants", name, *r.DelayedTenants)
	}
}

func TestDelayWithoutOtherKeysIsUnknown(t *testing.T) {
	e := healthy()
	e.Traffic.Users.Count = 2
	r := calculated(t, e)[0]
	assert.Check(t, r.Delay == metrics.Delay{} && len(r.TooLarge) == 2)
}

// Both tenants use the key, but only the records of one of them go to the overloaded topic.
func TestDedicatedTopicSparesTheOtherTenantsOfAKey(t *testing.T) {
	e := scripted(t, 2, burst{0, "bot0", "loud", 300, 0}, burst{1, "both0", "loud", 1, 0}, burst{2, "both0", "quiet", 1, 0})
	e.Strategies = []strategy.Strategy{&strategy.KeyHash{}, &strategy.Dedicated{Partitions: 1}}
	for i, r := range results(t, e) {
		assert.DeepEqual(t, []any{*r.DelayedKeyShare, *r.DelayedTenants}, []any{1.0, 1 - i})
	}
}

// A scaled trace runs only in a few windows. Those must include the one in which another tenant has a bot.
func TestProtectionIsJudgedBeyondTheNoisyTenantsPeak(t *testing.T) {
	bursts := []burst{{0, "bot0", "loud", 900, 0}, {15, "bot1", "second", 500, 0}, {8, "a1", "quiet", 5, 0}, {8, "a1", "loud", 5, 0}}
	e := scripted(t, 2, bursts...)
	e.Traffic.PeakRate, e.Peak = 90, 5*time.Second
	e.Strategies = []strategy.Strategy{&strategy.Dedicated{}}
	assert.Equal(t, *result(t, e).DelayedTenants, 1)
}

func TestNullKeysOfAStickyClientDelayNobody(t *testing.T) {
	p := plainTopic{partitions: 12, consumers: 12, threads: 1, capacity: 1000, windows: []map[string]int{{"a": 100, "b": 100}}}
	e := p.experiment(t)
	_, err := e.Traffic.Keys.Add(nil, 4800, 0, 0)
	assert.NilError(t, err)
	e.Traffic.Rate = 50
	e.Topic.Client, err = partition.Lookup("librdkafka")
	assert.NilError(t, err)
	r := calculated(t, e)[0]
	assert.DeepEqual(t, r.Delay, metrics.Delay{DelayedKeyShare: new(0.0), OtherUtilisation: new(0.5)}, rounding)
}
