package bench_test

import (
	"reflect"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/routers"
)

// routes is a caller's strategy that has the routers of another one, and declares nothing.
type routes struct{ as strategy.Strategy }

func (r routes) Builder(info strategy.StreamInfo) (routers.Builder, error) {
	return r.as.Builder(info)
}

// own is a caller's strategy that declares what its fields say.
type own struct {
	routes
	drops, diverts, keeps bool
	threads               *strategy.Threads
	share                 *strategy.ShareGroup
}

func (o own) DropsKeys() bool                      { return o.drops }
func (o own) Diverts() bool                        { return o.diverts }
func (o own) KeepsPartitioner() bool               { return o.keeps }
func (o own) UsesThreads() *strategy.Threads       { return o.threads }
func (o own) UsesShareGroup() *strategy.ShareGroup { return o.share }

var hashing = routes{&strategy.KeyHash{}}

// contest has a key that needs more than one consumer.
func contest(strategies ...strategy.Strategy) *bench.Experiment {
	return &bench.Experiment{
		Traffic: &traffic.Traffic{
			Duration: 5 * time.Second, Rate: 100, Users: traffic.Population{Count: 20},
			Hot: []traffic.HotKey{{Key: "hot", Rate: 150}},
		},
		Topic:      partition.Topic{Partitions: 4},
		Group:      bench.Group{Service: sim.Service{Rate: 100}},
		Strategies: strategies,
	}
}

var quickly = bench.Runner{MaxTimings: 1, MaxKeySets: 11}

// apartFromTheName compares every figure and every finding of two results exactly.
var apartFromTheName = gocmp.Options{
	cmpopts.IgnoreFields(bench.Result{}, "Strategy", "Label"),
	gocmp.Exporter(func(reflect.Type) bool { return true }),
}

func TestOwnStrategyGetsTheSameResult(t *testing.T) {
	threads, share := &strategy.Threads{Count: 4, Buffer: 50}, &strategy.ShareGroup{Consumers: 8}
	for _, c := range []struct{ builtin, own strategy.Strategy }{
		{&strategy.KeyHash{}, own{routes: hashing, keeps: true}},
		{threads, own{routes: hashing, threads: threads}},
		{share, own{routes: hashing, share: share}},
		{&strategy.NoKey{}, own{routes: routes{&strategy.NoKey{}}, drops: true}},
		{&strategy.Sticky{}, own{routes: routes{&strategy.Sticky{}}, drops: true}},
		{&strategy.RoundRobin{}, own{routes: routes{&strategy.RoundRobin{}}, drops: true}},
		{&strategy.Overflow{}, own{routes: routes{&strategy.Overflow{}}, diverts: true}},
	} {
		t.Run(strategy.Name(c.builtin), func(t *testing.T) {
			silent, matters := routes{c.builtin}, false
			for _, groupThreads := range []int{0, 2} {
				e := contest(c.builtin, c.own, silent, own{routes: silent})
				e.Group.Threads = groupThreads
				results, err := quickly.Run(t.Context(), e)
				assert.NilError(t, err)
				assert.DeepEqual(t, results[1], results[0], apartFromTheName)
				assert.DeepEqual(t, results[3], results[2], apartFromTheName) // To decline is to say nothing.
				matters = matters || !gocmp.Equal(results[2], results[0], apartFromTheName)
			}
			assert.Check(t, matters, "the result is the same without the declaration")
		})
	}
}

// No built-in strategy has both a router and threads of its own, but the group of an experiment can have those threads.
func TestOwnStrategyCombinesARouterWithThreads(t *testing.T) {
	salted := routes{&strategy.Salted{Salts: 4}}
	declared, inGroup := contest(own{routes: salted, threads: &strategy.Threads{Count: 2}}), contest(salted)
	inGroup.Group.Threads = 2
	results, err := quickly.Run(t.Context(), declared, inGroup)
	assert.NilError(t, err)
	// The bound and today's backlog are those of the experiment's own group.
	assert.DeepEqual(t, results[0], results[1], apartFromTheName,
		cmpopts.IgnoreFields(bench.Result{}, "Bound", "Switch", "Summary.OvertakenRecords"))
	assert.Check(t, results[0].SplitShare > 0.5 && !finding.Has(results[0].Findings, finding.NoEffect))
}

// embedsThreads inherits the promise to keep the client's partitioner, and then breaks it.
type embedsThreads struct{ strategy.Threads }

func (*embedsThreads) Builder(info strategy.StreamInfo) (routers.Builder, error) {
	return new(strategy.TwoChoices).Builder(info)
}

func TestContradictoryDeclarationsAreErrors(t *testing.T) {
	jump := routes{strategy.Partitioner{Client: partition.Jump()}}
	for _, c := range []struct {
		s    strategy.Strategy
		want string
	}{
		{&embedsThreads{}, "let KeepsPartitioner return false"},
		{own{routes: jump, keeps: true}, "let KeepsPartitioner return false"},
		{own{routes: hashing, drops: true}, "let DropsKeys return false"},
		{own{routes: hashing, threads: &strategy.Threads{}, share: &strategy.ShareGroup{}}, "cannot have threads"},
	} {
		_, err := quickly.Run(t.Context(), contest(c.s))
		assert.ErrorContains(t, err, c.want)
	}
}

// protects is a caller's strategy that hashes keys, and has a policy for tenants.
type protects struct {
	routes
	sharing strategy.Sharing
}

func (p protects) Policy() strategy.Sharing { return p.sharing }

func TestOwnTenantPolicyGetsTheSameResult(t *testing.T) {
	for _, c := range []struct{ builtin, own strategy.Strategy }{
		{&strategy.Quota{}, protects{hashing, strategy.Sharing{Quota: &strategy.Quota{}}}},
		{&strategy.FairQueue{}, protects{hashing, strategy.Sharing{Fair: true}}},
	} {
		t.Run(strategy.Name(c.builtin), func(t *testing.T) {
			e := contest(c.builtin, c.own)
			e.Traffic.Hot = nil
			e.Traffic.Rate = 400
			e.Traffic.Tenants = traffic.Population{Count: 5, Distribution: traffic.HotSet{Keys: 20, Records: 70}}
			results, err := quickly.Run(t.Context(), e)
			assert.NilError(t, err)
			assert.DeepEqual(t, results[1], results[0], apartFromTheName)
			assert.Check(t, !finding.Has(results[0].Findings, finding.NoEffect))

			_, err = quickly.Run(t.Context(), contest(c.own))
			assert.ErrorIs(t, err, strategy.ErrNoTenants)
		})
	}
}

// hashedWithPolicy keeps the client's partitioner, but is meant to differ from key hashing.
type hashedWithPolicy struct {
	strategy.KeyHash
	strategy.Sharing
}

func TestIdleQuotaIsReportedAlthoughThePartitionerIsKept(t *testing.T) {
	ample := &strategy.Quota{Rate: units.Rate{PerSecond: 1e6}}
	e := contest(&hashedWithPolicy{Sharing: strategy.Sharing{Quota: ample}})
	e.Traffic.Tenants = traffic.Population{Count: 5}
	results, err := quickly.Run(t.Context(), e)
	assert.NilError(t, err)
	assert.Check(t, finding.Has(results[0].Findings, finding.NoEffect))
}
