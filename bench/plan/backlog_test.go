package plan_test

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
)

// randomRequest returns traffic and a demand that select a choice. The choice need not be feasible.
func randomRequest(t *testing.T, random *rand.Rand, choice plan.Choice) (*traffic.Traffic, plan.Demand) {
	between := func(low, high float64) float64 { return low * math.Pow(high/low, random.Float64()) }
	oneIn := func(n int) bool { return random.IntN(n) == 0 }
	d := plan.Demand{
		Choice: choice, ConsumerRate: between(5, 50_000), MaxPartitions: 100,
		PerThread: choice == plan.Threads || oneIn(3), Unordered: choice.IgnoresOrder(),
	}
	load := between(1, 40)    // in threads
	if choice == plan.NoKey { // Its outage is the longest, so a larger group would take minutes to simulate.
		load = math.Sqrt(load)
	}
	d.ConsumerRate = min(d.ConsumerRate, 100_000/load) // Higher rates only take longer to simulate.
	d.PeakRate = load * d.ConsumerRate
	switch {
	case choice == plan.Today || choice == plan.Quota:
		d.Partitions = int(load * between(2, 4))
		d.MaxPartitions = d.Partitions
	case choice == plan.Consumers:
		d.Partitions = int(load * between(2, 4))
		d.MaxPartitions = d.Partitions
		d.Consumers = int(between(1, load))
	case !oneIn(4):
		d.Partitions = int(between(1, 48))
		d.Consumers = int(between(1, float64(d.Partitions+1)))
	}
	if oneIn(2) {
		d.RecordBytes = math.Round(between(50, 200_000))
		d.PartitionRate = bytesPerSecond(plan.UnlimitedRate)
	}
	if d.RecordBytes*d.ConsumerRate > 200e6 { // No consumer reads faster than that.
		d.RecordBytes = math.Round(200e6 / d.ConsumerRate)
	}
	if d.RecordBytes*d.ConsumerRate > 1000 && oneIn(2) {
		d.By = placement.Bytes
		d.PeakRate *= d.RecordBytes
		d.ConsumerRate *= d.RecordBytes
	}
	skew := between(0.2, 1.3)
	keys := int(between(10, 5000))
	if choice.LimitsTenants() {
		tenants := traffic.Population{Count: 20, Distribution: traffic.Zipf{S: skew}}
		return &traffic.Traffic{Users: traffic.Population{Count: max(200, keys)}, Tenants: tenants}, d
	}
	return &traffic.Traffic{Keys: synthetic(t, fmt.Sprintf("zipf:%.2f,keys=%d", skew, keys))}, d
}

// randomPlan returns the first feasible plan of a choice among random requests, and its traffic. The plan overloads nothing.
func randomPlan(t *testing.T, seed uint64, choice plan.Choice) (*plan.Advice, *traffic.Traffic) {
	random := rand.New(rand.NewPCG(seed, 71))
	for range 50 {
		input, d := randomRequest(t, random, choice)
		a, err := adviseBriefly(t.Context(), input, java(t), d)
		assert.NilError(t, err, "%+v", d)
		if p := a.Plans[0]; p.Feasible && p.Choice == choice && p.Containment == nil {
			return a, input
		}
	}
	t.Fatalf("no request has a plan with %s", choice)
	return nil, nil
}

// afterOutage stops all consumers of the first plan, and lets the traffic go on for a multiple of the time that the plan promises
// for that backlog. It returns the share of the outage by which the slowest consumer is then still behind.
func afterOutage(t *testing.T, a *plan.Advice, input *traffic.Traffic, multiple float64) (behind float64) {
	t.Helper()
	p := a.Plans[0]
	e, err := a.Experiment(input, java(t))
	assert.NilError(t, err)
	rate := cmp.Or(e.Traffic.Rate, e.Traffic.PeakRate) // in records
	threadRate := rate * a.Demand.ConsumerRate / a.Need.Rate

	// The promise is for an hour, which would take too long to simulate. The outage is long enough that chance hardly matters,
	// and that the backlog exceeds the buffer of a pool several times.
	outage := max(2, 10_000/threadRate)
	if p.Threads > 1 {
		outage = max(outage, min(500_000, 50_000*float64(p.Consumers))/rate)
	}
	if p.Choice == plan.NoKey { // These records arrive in batches of 16 KiB, of which each thread gets over a thousand.
		outage = max(outage, min(time.Hour.Seconds(), 2e7/cmp.Or(a.Demand.RecordBytes, sim.DefaultRecordBytes)/threadRate))
	}
	start := 0.0
	if o := a.Routing.Overflow; o != nil { // A short simulation has a quicker router than the one that is deployed.
		e.Strategies = []strategy.Strategy{deployed(a.Routing)}
		start = 3 * o.DecaySeconds
	}
	promised := outage * *p.Headroom.CatchUpSeconds / time.Hour.Seconds()
	e.Traffic.Duration = time.Duration((start + outage + multiple*promised) * 1e9)
	e.Warmup, e.Peak, e.Seed = 0, 0, 77
	if p.Choice == plan.ShareGroup {
		e.Group.Consumers = p.Consumers
	}
	for member := range e.Group.Consumers {
		e.Group.Stops = append(e.Group.Stops, sim.Stop{Member: member, From: int64(start * 1e9), To: int64((start + outage) * 1e9)})
	}
	e.Kafka.MaxPollInterval += int64(outage * 1e9) // A real outage is no slow poll.
	if p.Poll != nil {
		assert.Equal(t, e.Kafka.MaxPollRecords, p.Poll.Records)
	}
	results, err := plan.Runner().Run(t.Context(), e)
	assert.NilError(t, err)
	return results[0].DrainSeconds / outage
}

// caughtUp is the result of afterOutage for a group whose only lag is its ordinary queues.
const caughtUp = 0.02

func assertClearsBacklog(t *testing.T, a *plan.Advice, input *traffic.Traffic) {
	t.Helper()
	assert.Assert(t, a.Plans[0].Feasible && a.Plans[0].Headroom.CatchUpSeconds != nil, summary(a))
	behind := afterOutage(t, a, input, 1.25)
	assert.Check(t, behind < caughtUp, "still %.0f%% of the outage behind: %+v%s", 100*behind, a.Demand, summary(a))
}

func TestRandomPlansClearTheirBacklog(t *testing.T) {
	testmode.SkipUnlessLong(t) // TestPlansCountTheWaitsOfABacklog has the quick cases.
	choices := plan.Choices()
	for i := range testmode.BySize(0, 8, 300) {
		choice := choices[i%len(choices)]
		t.Run(fmt.Sprint(i, " ", choice), func(t *testing.T) {
			t.Parallel()
			a, input := randomPlan(t, uint64(i), choice)
			assertClearsBacklog(t, a, input)
		})
	}
}

// Each of these plans once took far longer than it promised, or never caught up.
func TestPlansCountTheWaitsOfABacklog(t *testing.T) {
	for name, c := range map[string]struct {
		keys string
		plan.Demand
	}{
		"record locks": {"uniform,keys=1000", plan.Demand{Choice: plan.ShareGroup, Partitions: 1, PeakRate: 1400, ConsumerRate: 200}},
		"round trips":  {"uniform,keys=1000", plan.Demand{Choice: plan.ShareGroup, Partitions: 1, PeakRate: 22_000, ConsumerRate: 10_000}},
		"fetches": {"uniform,keys=1000", plan.Demand{
			Choice: plan.Today, Partitions: 1, PeakRate: 21_000, ConsumerRate: 50_000, RecordBytes: 8000,
			PartitionRate: bytesPerSecond(1e9),
		}},
		"few keys fill the buffer": {"uniform,keys=8", plan.Demand{
			Choice: plan.Threads, Partitions: 48, Consumers: 1, PeakRate: 400, ConsumerRate: 100, PerThread: true,
		}},
	} {
		t.Run(name, func(t *testing.T) {
			input := &traffic.Traffic{Keys: synthetic(t, c.keys)}
			a, err := adviseBriefly(t.Context(), input, java(t), c.Demand)
			assert.NilError(t, err)
			assertClearsBacklog(t, a, input)
			if a.Plans[0].Threads == 1 { // A pool waits less after this short outage than after the hour of its promise.
				assert.Check(t, afterOutage(t, a, input, 0.4) > caughtUp, "the promise is far too cautious: %s", summary(a))
			}
		})
	}
}

// With a backlog, about locks ÷ poll size members work on each partition. On Kafka 4.4, 12 members of a partition reached their
// capacity with polls of 50 records, 97% of it with 160, and a third with the default of 500.
func TestShareGroupGetsAPollSizeForAllItsMembers(t *testing.T) {
	for _, c := range []struct {
		partitions, consumers int
		rate, seconds         float64
		poll                  int64
	}{
		{6, 132, 20_000, 0.005, 50},
		{2, 24, 300, 0.06, 100},
		{2, 4, 100, 0.01, 500}, // Even the default size needs the strict mode.
	} {
		best := advise(t, synthetic(t, "uniform,keys=10000"), plan.Demand{
			Choice: plan.ShareGroup, Partitions: c.partitions, PeakRate: c.rate, ConsumerRate: 1 / c.seconds,
		}).Plans[0]
		assert.Check(t, best.Feasible && best.Consumers == c.consumers, "%d consumers", best.Consumers)
		assert.DeepEqual(t, best.Poll, &plan.Poll{Records: c.poll})
	}
}

// Even polls of one record would leave hundreds of members on one partition waiting for the slowest.
func TestShareGroupNeedsPartitionsForItsLocks(t *testing.T) {
	keys, d := synthetic(t, "uniform,keys=10000"), plan.Demand{Choice: plan.ShareGroup, Partitions: 1, PeakRate: 4000, ConsumerRate: 10}
	a := advise(t, keys, d)
	best := a.Plans[0]
	assert.Check(t, best.Feasible && best.Partitions > 1 && best.Poll.Records >= 50, summary(a))

	d.MaxPartitions = 4 // Smaller polls are better than no plan.
	a = advise(t, keys, d)
	assert.Check(t, a.Plans[0].Feasible && a.Plans[0].Partitions == 4, summary(a))
}

func TestFullConsumerIsNoPlan(t *testing.T) {
	keys, d := weighted(t, equalKeys(2)), plan.Demand{Choice: plan.Today, Partitions: 1, PeakRate: 100, ConsumerRate: 100}
	best := advise(t, keys, d).Plans[0]
	assert.Check(t, !best.Feasible && best.DecidedBy == plan.RecoveryLimit, best.Obstacle)
}

// On more partitions, the polls could be larger, which would save a few members.
func TestShareGroupStaysOnTodaysPartitions(t *testing.T) {
	a := advise(t, synthetic(t, "uniform,keys=10000"), plan.Demand{Choice: plan.ShareGroup, Partitions: 2, PeakRate: 100_000, ConsumerRate: 2000})
	assert.Check(t, a.Plans[0].Feasible && a.Plans[0].Partitions == 2, summary(a))
}
