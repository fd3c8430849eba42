package plan

import (
	"math"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/salting"
)

func TestContradictionAllowsForChance(t *testing.T) {
	p := withRates(t, Demand{}, 100)
	for _, c := range []struct {
		a                   allocation
		calculated, highest float64
	}{
		{keyHash(1), 0.5, 1},
		{keyHash(1), 0.99, 0.99 * (1 + 3*0.01)}, // √(2/20,000) is 0.01.
		{keyHash(100), 1, 1 + (1+3.03485)*0.1},  // √(2 ln 100)
		{withoutKeys(1), 1, 1 + 3*0.03},         // A batch has 16 records.
		{p.withOverflow(keyHash(1)), 1, 1.03 + 5.0/50},
	} {
		for _, excess := range []float64{-1e-5, 1e-5} {
			r := new(bench.Result)
			r.Records, r.Bytes, r.DurationSeconds = 20_000, 20_000*1024, 50
			r.MeanUtilisation = c.highest + excess
			assert.Equal(t, p.simulator().contradicts(r, &candidate{allocation: c.a, utilisation: c.calculated}), excess > 0)
		}
	}
	r := &bench.Result{Findings: []finding.Finding{{Code: finding.LocksExpire, Count: 7}}}
	assert.Check(t, p.simulator().contradicts(r, &candidate{allocation: keyHash(1)}))
	assert.DeepEqual(t, contradiction(r, 0.5), finding.Finding{Code: finding.LocksExpire, Severity: finding.Blocker, Count: 7}, rounding)
	r.Findings[0].Code = finding.SmallFetches
	r.MeanUtilisation = 1.5
	want := finding.Finding{Code: finding.PlanContradicted, Severity: finding.Blocker, Value: 1.5, Limit: 0.5, Subject: "max.partition.fetch.bytes"}
	assert.DeepEqual(t, warner{p.describer}.risks(&remedy{obstacle: Contradicted, simulated: r}, &Proposal{Utilisation: 0.5}),
		[]finding.Finding{want}, rounding)
}

func experimentOf(t *testing.T, p *planner, a allocation) *bench.Experiment {
	t.Helper()
	p.demand.MaxSimulatedRecords = 0
	return p.simulator().experimentFor(a, 7)
}

func TestLengthOfASimulation(t *testing.T) {
	overflow := withRates(t, Demand{}, 1).withOverflow(keyHash(4)) // Its decay time is 5 s.
	for _, c := range []struct {
		rate            float64
		a               allocation
		seconds, warmup float64
	}{
		{1000, keyHash(4), 200, 20},
		{1000, keyHash(100), 500, 50},
		{1000, keyHash(300), 1000, 100},
		{2000, overflow, 100, 10},
		{10_000, overflow, 40, 4},
		{1e6, overflow, 0.4, 0.04},
	} {
		e := experimentOf(t, withRates(t, Demand{}, c.rate), c.a)
		assert.DeepEqual(t, []float64{e.Traffic.Rate, e.Traffic.Duration.Seconds(), e.Peak.Seconds(), e.Warmup.Seconds()},
			[]float64{c.rate, c.seconds, c.seconds, c.warmup}, rounding)
		if s, diverts := e.Strategies[0].(*strategy.Overflow); diverts { // A short run leaves the decay time to the strategy.
			assert.Equal(t, s.Decay == 0, c.seconds < 50)
			assert.DeepEqual(t, e.SplitPeriod.Seconds(), min(60, c.seconds), rounding)
		}
	}
	assert.Equal(t, experimentOf(t, withRates(t, Demand{}, traffic.MinRate), keyHash(300)).Traffic.Duration,
		traffic.MaxDuration/2)
	assert.DeepEqual(t, Runner(), bench.Runner{MaxTimings: 1}, rounding)
}

func TestOnlyWholeTracesAreReplayed(t *testing.T) {
	records := singly(withBurst(t))
	grown := func(growth float64) *planner {
		return plannerOf(t, Demand{GrowthPerYear: growth, HorizonYears: 1}, records)
	}
	assert.Equal(t, grown(-0.9).traffic.PeakRate(), grown(0).traffic.PeakRate(), "traffic that shrinks must still fit today")
	for rate, want := range map[float64]bool{4: false, 5: true, 17: true, 19: false} { // The trace has 9/s.
		assert.Check(t, plannerOf(t, Demand{PeakRate: rate}, records).traffic.Replayable() == want, rate)
	}
	assert.Check(t, !plannerOf(t, Demand{}, withBurst(t)).traffic.Replayable())
	p := grown(1)
	e := experimentOf(t, p, keyHash(2))
	assert.DeepEqual(t, []any{e.Traffic.Speed, e.Peak, e.Warmup}, []any{2.0, 30 * time.Second, time.Duration(0)}, rounding)
	assert.Equal(t, experimentOf(t, p, p.withOverflow(keyHash(2))).Warmup, 15*time.Second)
	e = experimentOf(t, grown(9), p.withOverflow(keyHash(2)))
	assert.Check(t, scalar.EqualWithinAbs(e.Warmup.Seconds(), 6, 0.01))
}

// ratesIn returns the rate of each key of constant traffic, to three decimals.
func ratesIn(sent *traffic.Traffic) (rates []float64) {
	total, _ := sent.Keys.Total()
	for key := range sent.Keys.Len() {
		rates = append(rates, math.Round(sent.Rate*float64(sent.Keys.Records(key))/float64(total)*1e3)/1e3)
	}
	return rates
}

func TestSimulationHasTheDecidingWindow(t *testing.T) {
	const burst, doubled = 9.0, 8.0 // the rates of the two windows
	for _, d := range []Demand{{}, {By: placement.Bytes, PeakRate: 1800, RecordBytes: 200, ConsumerRate: 1e4}} {
		p := plannerOf(t, d, withBurst(t))
		rates := func(a allocation) float64 {
			r, err := p.simulator().simulate(t.Context(), a, 1).result()
			assert.NilError(t, err)
			return math.Round(float64(r.Records) / r.DurationSeconds)
		}
		assert.DeepEqual(t, rates(keyHash(1)), burst, rounding)
		assert.DeepEqual(t, rates(keyHash(3)), doubled, rounding)
		assert.DeepEqual(t, rates(setup(1, 1, 2)), doubled, rounding) // The thread of the largest key decides.
		assert.DeepEqual(t, rates(withoutKeys(3)), burst, rounding)
		assert.DeepEqual(t, rates(setup(3, 3, 1, route{1, []int{0, 1}})), burst, rounding)
		assert.DeepEqual(t, rates(setup(3, 3, 1, route{1, []int{2}})), burst, rounding)
	}
	e := experimentOf(t, withRates(t, Demand{By: placement.Bytes, RecordBytes: 200, ConsumerRate: 1e4}, 1000), setup(4, 2, 3))
	assert.DeepEqual(t, []any{e.Traffic.Rate, e.Traffic.Sizes}, []any{5.0, traffic.FixedSize(200)}, rounding)
	assert.DeepEqual(t, e.Group,
		bench.Group{Consumers: 2, Threads: 3, Assignor: assignor.Range, Library: "java", Service: sim.Service{Rate: 1e4, PerByte: true}}, rounding)

	sized := experimentOf(t, plannerOf(t, Demand{By: placement.Bytes, ConsumerRate: 1e4}, bucketed(t, 60)), keyHash(2)).Traffic
	assert.Check(t, scalar.EqualWithinRel(sized.PeakRate, 30, 1e-6), sized.PeakRate)
	assert.Check(t, scalar.EqualWithinRel(sized.MeanSize(), 10, 1e-6))
	assert.DeepEqual(t, []string{sized.Keys.Tenant(0), sized.Keys.Tenant(1)}, []string{"t0", "t1"})
}

func TestStrategyOfAnAllocation(t *testing.T) {
	p := withRates(t, Demand{}, 60, 30)
	of := func(a allocation) strategy.Strategy { return experimentOf(t, p, a).Strategies[0] }
	table := func(partitions ...int) salting.Table { return deployedTable("", 4, partitions...).Routing.Table }
	got := []strategy.Strategy{
		of(keyHash(4)), of(shareGroup(4, 2)), of(withoutKeys(4)), of(p.isolate(keyHash(4), p.traffic.Top[:1])),
		of(setup(4, 4, 1, route{0, []int{3}})), of(setup(4, 4, 1, route{0, []int{2, 3}})),
	}
	want := []strategy.Strategy{
		&strategy.KeyHash{}, &strategy.ShareGroup{Consumers: 8}, &strategy.NoKey{},
		&strategy.Isolated{Table: table(0)}, &strategy.Pinned{Table: table(3)}, &strategy.Salted{Chosen: true, Table: table(2, 3)},
	}
	assert.DeepEqual(t, got, want, rounding)
	p = plannerOn(t, topicWith(t, "librdkafka-murmur2"), Demand{PeakRate: 1}, keysWith(t, 1))
	assert.Equal(t, strategy.Name(of(withoutKeys(4))), "round-robin")

	var topic partition.Topic
	binary := tableIn(&topic, salting.Table{{KeyText: partition.TextOf("\xff")}})
	assert.Check(t, topic.Encoding == partition.Hex && *binary[0].Key == "ff")
}

func TestQuietKeysAndTenantsOfARoutingAreAdded(t *testing.T) {
	routing := deployedTable(Pinned, 4, 1).Routing
	present := keysWith(t, 1, 2)
	assert.Check(t, withRouted(present, routing) == present)
	routing.Tenants = map[string]deploy.TenantPlan{"a": {Partitions: 1}, "x": {Partitions: 1}, "y": {Partitions: 1}, "shares": {Rate: 1}}
	keys := withRouted(listOf(t, entry{keyAt(1), 5, 50, "a"}), routing).Keys
	records, size := keys.Total()
	assert.DeepEqual(t, []int64{int64(keys.Len()), records, size}, []int64{4, 5, 50})
	assert.DeepEqual(t, []string{keys.Tenant(0), string(keys.Key(1)), keys.Tenant(2), keys.Tenant(3)},
		[]string{"a", string(keyAt(0)), "x", "y"})
}

func TestWindowOfThreadsAndSalts(t *testing.T) {
	// The first minute has the most records, and the second the largest key.
	p := plannerOf(t, Demand{}, byMinute(t, []float64{0, 24, 24, 24, 24}, []float64{60}))
	salted := route{0, []int{0, 1}}
	for i, c := range []struct {
		a    allocation
		want int
	}{
		{setup(1, 1, 2), 1},
		{shareGroup(1, 2), 0},
		{allocation{partitions: 1, consumers: 1, threads: 8, keyless: true}, 0},
		{p.withOverflow(setup(1, 1, 8)), 1},
		{setup(2, 1, 2, salted), 0}, // 96/2 against 30
		{setup(2, 1, 4, salted), 1},
		{setup(6, 3, 1, route{0, []int{0, 2, 4}}), 0}, // 48 against 20
		{setup(6, 3, 1, route{0, []int{0}}, route{1, []int{2}}), 0},
	} {
		assert.Check(t, p.worstWindow(c.a) == p.traffic.Windows[c.want], "case %d", i)
	}
	run, err := p.traffic.During(p.traffic.Windows[0])
	assert.NilError(t, err)
	assert.Check(t, scalar.EqualWithinRel(float64(run.Keys.Records(1)), 1e9/4, 1e-6)) // The counts do not depend on the rate, and so cannot overflow.
}
