package bench

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// withTenants fills a topic up to a mean utilisation. Its tenants have very different sizes, and from 1 to 100 keys.
func (p plainTopic) withTenants(random *rand.Rand, mean float64) plainTopic {
	p.capacity, p.tenants = 1e8+0.37, map[string]string{}
	weights, skew, sum := map[string]float64{}, 1.5*random.Float64(), 0.0
	for rank := range 5 + random.IntN(60) {
		keys := int(math.Pow(100, random.Float64()))
		for range keys {
			key := fmt.Sprint("u", random.Int())
			p.tenants[key] = fmt.Sprint("org", rank)
			weights[key] = random.ExpFloat64() / float64(keys) / math.Pow(float64(1+rank), skew)
			sum += weights[key]
		}
	}
	p.windows = []map[string]int{{}}
	for key, weight := range weights {
		p.windows[0][key] = 1 + int(weight/sum*mean*float64(p.consumers*p.threads)*p.capacity)
	}
	return p
}

// busiestUnder returns the highest utilisation in any window, if one tenant tries to send ten times as much.
func (p plainTopic) busiestUnder(q *metrics.Quotas, threadRate float64, surging string) (busiest float64) {
	listed := map[string]float64{}
	for _, each := range q.Tenants {
		listed[each.Tenant.Reveal()] = each.Rate
	}
	const parts = 1e6 // A quota can admit a fraction of a record.
	fine := p
	fine.capacity *= parts
	for _, w := range p.windows {
		rates, admitted := map[string]float64{}, map[string]int{}
		for key, records := range w {
			rates[p.tenants[key]] += float64(records) / p.capacity * threadRate
		}
		for key, records := range w {
			tenant, growth := p.tenants[key], 1.0
			if tenant == surging {
				growth = 10
			}
			admitted[key] = int(parts * float64(records) * min(growth, cmp.Or(listed[tenant], q.Default)/rates[tenant]))
		}
		busiest = max(busiest, slices.Max(fine.utilisations(admitted, p.hashing)))
	}
	return busiest
}

// checkQuotas compares the default quotas of an experiment with a plain count, and returns them.
func (p plainTopic) checkQuotas(t *testing.T, e *Experiment) *metrics.Quotas {
	t.Helper()
	e.Strategies = []strategy.Strategy{&strategy.KeyHash{}, &strategy.Quota{}}
	list := calculated(t, e)
	today, r, q := list[0], list[1], list[1].Quotas
	assert.Equal(t, q.HeldBack() != nil, today.Utilisation > 1)
	counted := p.busiestUnder(q, e.Group.Service.Rate, "")
	assert.Check(t, counted <= 1 && scalar.EqualWithinRel(r.Utilisation, counted, 1e-4), "%g, but %g counted", r.Utilisation, counted)
	for _, tenant := range slices.Compact(slices.Sorted(maps.Values(p.tenants))) {
		reported := slices.ContainsFunc(q.Uncontained(), func(u metrics.TenantQuota) bool { return u.Tenant.Reveal() == tenant })
		u := p.busiestUnder(q, e.Group.Service.Rate, tenant)
		assert.Check(t, u <= 1 || reported, "a surge of %s gives %g", tenant, u)
	}
	return q
}

func TestQuotasContainTheSurgeOfAnyTenant(t *testing.T) {
	random := rand.New(rand.NewPCG(7, 8))
	topics, overloaded := testmode.BySize(6, 24, 2000), 0
	for range topics {
		p := plainTopic{partitions: 1 + random.IntN(40), threads: []int{1, 1, 1, 4}[random.IntN(4)]}
		p.consumers = min(p.partitions, 1+random.IntN(2*p.partitions))
		p = p.withTenants(random, 0.05*math.Pow(30, random.Float64()))
		q := p.checkQuotas(t, p.experiment(t))
		assert.Check(t, q.Uncontained() == nil)
		if q.HeldBack() != nil {
			overloaded++
		}
	}
	t.Logf("%d of %d topics were overloaded", overloaded, topics)
	assert.Check(t, 0 < overloaded && overloaded < topics)
}

func TestQuotasHoldInEveryWindowOfATrace(t *testing.T) {
	random := rand.New(rand.NewPCG(9, 10))
	for i := range testmode.BySize(1, 3, 300) {
		p, e := traceWithBots(t, random, i%3*4)
		p.checkQuotas(t, e)
	}
}

// Each tenant has one key on the only consumer, which processes 10 records per second.
func TestWhomQuotasHoldBack(t *testing.T) {
	for want, percents := range map[string]map[string]int{
		"default 3: a 7, b 5":                    {"a": 40, "b": 20},
		"default 0.2: a 9.2, b 0.8":              {"a": 90, "b": 6}, // The ceiling is 98%.
		"default 1: a 5.6 held, b 3":             {"a": 200, "b": 20, "c": 4},
		"default 1: a 3.5 held, b 3.5 held, c 2": {"a": 70, "b": 65, "c": 10}, // Cut alone, a would keep only 5%.
		"default 0.25: a 0.5 held":               {"a": 50, "": 90},
		"default 9: a 9":                         {"a": 50, "": 120}, // No quota can help.
	} {
		p := plainTopic{partitions: 1, consumers: 1, threads: 1, capacity: 100, tenants: map[string]string{}, windows: []map[string]int{{}}}
		for tenant, percent := range percents {
			p.tenants["key-"+tenant], p.windows[0]["key-"+tenant] = tenant, percent
		}
		assert.Check(t, is.Equal(describeQuotas(calculated(t, p.experiment(t, &strategy.Quota{}))[0].Quotas), want))
	}
}

func describeQuotas(q *metrics.Quotas) string {
	var rates []string
	for _, each := range q.Tenants {
		rate := fmt.Sprint(each.Tenant.Reveal(), " ", each.Rate)
		if each.HeldBack {
			rate += " held"
		}
		rates = append(rates, rate)
	}
	return fmt.Sprintf("default %g: %s", q.Default, strings.Join(rates, ", "))
}

// A tenant has the consumer to itself at night, and the others take 60% of that consumer by day.
func TestQuotasAllowForTheBusyHoursOfOthers(t *testing.T) {
	quotasFor := func(nightRate int) *metrics.Quotas {
		var records []traffic.Record
		for second := range int64(200) {
			tenant, rate := "day", 6
			if second < 20 {
				tenant, rate = "night", nightRate
			} else if second < 40 {
				continue
			}
			record := traffic.Record{Key: []byte(tenant), Tenant: tenant, Time: time.Unix(1+second, 0)}
			records = append(records, slices.Repeat([]traffic.Record{record}, rate)...)
		}
		trace, err := traffic.FromRecords(slices.Values(records))
		assert.NilError(t, err)
		return calculated(t, &Experiment{
			Traffic: trace, Peak: 10 * time.Second, Topic: partition.Topic{Partitions: 1},
			Group: Group{Service: sim.Service{Rate: 10}}, Strategies: []strategy.Strategy{&strategy.Quota{}},
		})[0].Quotas
	}
	// The backlog of an overload drains by day, so the tenant does not get the 8/s that the night has room for.
	held := quotasFor(20).HeldBack()
	assert.Check(t, len(held) == 1 && held[0].Rate == 3 && held[0].CatchesUp(), held)
	assert.Check(t, !quotasFor(40).HeldBack()[0].CatchesUp())

	// Without an overload, each tenant keeps its peak, although the two peaks do not fit together.
	healthy := quotasFor(7)
	assert.Equal(t, describeQuotas(healthy), "default 2: night 7, day 6")
	assert.DeepEqual(t, healthy.Uncontained()[0].SurgeUtilisation, 1.3, rounding)
}

// The pool's two consumers of 100/s limit its tenant, whatever the key of that tenant's records is.
func TestQuotasFollowTheRoutingOfTheirStrategy(t *testing.T) {
	for name, change := range map[string]func(*traffic.Traffic){
		"own keys":    func(*traffic.Traffic) {},
		"shared keys": func(tr *traffic.Traffic) { tr.Key, tr.Groups.Count = traffic.ByGroup, 1000 },
		"null keys":   func(tr *traffic.Traffic) { tr.NullShare = 0.9 },
	} {
		pool := strategy.Pool{TenantSelection: strategy.TenantSelection{Top: 1}, Partitions: 2}
		e := healthy(&strategy.PerTenant{Pools: []strategy.Pool{pool}, Sharing: strategy.Sharing{Quota: &strategy.Quota{}}})
		e.Traffic.Rate, e.Traffic.Users.Count, e.Traffic.Tenants = 300, 5000, traffic.Population{Count: 10, Top: 0.9}
		change(e.Traffic)
		held := calculated(t, e)[0].Quotas.HeldBack()
		assert.Check(t, len(held) == 1 && 145 <= held[0].Rate && held[0].Rate <= 160, "%s: %v", name, held)
	}
}
