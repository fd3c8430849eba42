package strategytest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

func workload(name string) Workload {
	all := Workloads()
	return all[slices.IndexFunc(all, func(w Workload) bool { return w.Name == name })]
}

func simulate(t *testing.T, runner bench.Runner, w Workload, s strategy.Strategy) *bench.Result {
	t.Helper()
	results, err := runner.Run(t.Context(), Subject{Strategy: s}.on(w))
	assert.NilError(t, err)
	return results[0]
}

// The bursts of the replay last a few seconds, and a router with a longer decay time would follow too late.
func TestOverflowFollowsTheBurstsOfWikipedia(t *testing.T) {
	w, runner := workload("wikipedia"), bench.Runner{MaxTimings: 1}
	assert.Check(t, simulate(t, runner, w, &strategy.Overflow{}).Utilisation <= metrics.UtilisationLimit)
	assert.Check(t, simulate(t, runner, w, &strategy.Overflow{Decay: peak}).Utilisation > 1)
}

// If each tenant has one key, a shuffle shard is just another hash.
func TestProtectionsRunOnTrafficThatIsKeyedByUser(t *testing.T) {
	workloads := Workloads()
	for _, protection := range append(strategy.Protections(partitions), &strategy.FairQueue{}, &strategy.ShuffleShard{}) {
		i := slices.IndexFunc(Builtin(), func(s Subject) bool { return s.name() == strategy.Name(protection) })
		assert.Assert(t, i >= 0, "%s is not in the suite", strategy.Name(protection))
		for _, w := range workloads {
			assert.Equal(t, Builtin()[i].suits(w), w.Name == "noisy")
		}
	}

	w := workload("noisy")
	w.Traffic.Duration = time.Second
	w.Traffic.Users.Count /= 100
	partitionsOfNoisy := func(s strategy.Strategy) int {
		r := simulate(t, bench.Runner{MaxTimings: 1, KeepNames: true}, w, s)
		i := slices.IndexFunc(r.TenantLoads, func(l bench.TenantLoad) bool { return l.Tenant == r.NoisyTenants[0] })
		return r.TenantLoads[i].Partitions
	}
	assert.Equal(t, partitionsOfNoisy(&strategy.KeyHash{}), partitions)
	assert.Equal(t, partitionsOfNoisy(&strategy.ShuffleShard{}), strategy.DefaultShardSize)
}

// From 12 to 18 partitions, a consistent hash moves 6/18 of the keys. A remainder stays the same for 12 of every 36 hashes.
func TestAHashGrowsFromItsOwnPlacement(t *testing.T) {
	w := workload("growth")
	w.Traffic = &traffic.Traffic{Duration: time.Second, Rate: 100, Users: traffic.Population{Count: 10_000}}
	jump := strategy.Partitioner{Client: partition.Jump()}
	for s, want := range map[strategy.Strategy]float64{&strategy.KeyHash{}: 2.0 / 3, jump: 1.0 / 3, &jump: 1.0 / 3} {
		got := *simulate(t, bench.Runner{MaxTimings: 1, MaxKeySets: 3}, w, s).KeysMovedShare
		assert.Check(t, scalar.EqualWithinAbs(got, want, 0.02), "%T moves %g of the keys", s, got)
	}
}

func TestMistakesShowBeforeTheFirstBenchmark(t *testing.T) {
	valid, hash := workload("even"), Subject{Strategy: &strategy.KeyHash{}}
	changed := func(change func(*Workload)) []Workload {
		w := valid
		change(&w)
		return []Workload{w}
	}
	assert.NilError(t, check(Workloads(), Builtin()))
	for want, subjects := range map[string][]Subject{
		"nothing to benchmark": {{Strategy: hash.Strategy, For: []Problem{Growth}}},
		"has no Strategy":      {{Name: "mine"}},
		`called "key-hash"`:    {hash, hash},
		`called "bound"`:       {{Name: "bound", Strategy: hash.Strategy}},
	} {
		assert.Check(t, is.ErrorContains(check([]Workload{valid}, subjects), want))
	}
	for want, workloads := range map[string][]Workload{
		"nothing to benchmark":               nil,
		`1 is called "even"`:                 {valid, valid},
		`0 is called ""`:                     changed(func(w *Workload) { w.Name = "" }),
		"workload even: Traffic: is missing": changed(func(w *Workload) { w.Traffic = nil }),
		"does not grow":                      changed(func(w *Workload) { w.Problem = Growth }),
		"pass them as subjects":              changed(func(w *Workload) { w.Strategies = []strategy.Strategy{hash.Strategy} }),
	} {
		assert.Check(t, is.ErrorContains(check(workloads, []Subject{hash}), want))
	}
}

func TestWorkloadsTakeAKeyTemplate(t *testing.T) {
	for _, w := range Workloads() {
		if !w.Traffic.HasTenants() {
			continue
		}
		w.Traffic.Key = "{tenant}:{user%8}"
		w.Traffic.Order = "user"
		w.Traffic.Duration = time.Second
		results, err := bench.Runner{MaxTimings: 1, MaxKeySets: 3}.Run(t.Context(), &w.Experiment)
		assert.NilError(t, err)
		// Only an editor of Wikipedia can have several tenants.
		assert.Check(t, results[0].SplitShare == 0 || w.Name == "wikipedia", "%s: %v", w.Name, results[0])
		assert.Check(t, strings.Contains(results[0].Heaviest.TopKey.Key.Reveal(), ":"), w.Name)
	}
}
