package bench

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/routers"
)

// followOwners returns the owner of each partition after each rebalance. Each step starts with the
// absent members and uses the next assignor in the comma-separated list.
func followOwners(assignors string, partitions, members int, steps []string) (list []string) {
	names, now := strings.Split(assignors, ","), assignor.NewGroup(1)
	for i, step := range steps {
		owners := ownersFunc(assignor.Assignor(names[min(i, len(names)-1)]), now)
		absent, _, _ := strings.Cut(step, ":")
		present := make([]bool, members)
		for m := range present {
			present[m] = !strings.Contains(absent, strconv.Itoa(m))
		}
		text := ""
		for _, m := range owners(routers.Layout{{Partitions: partitions}}, members, present) {
			text += strconv.Itoa(int(m))
		}
		list = append(list, text)
	}
	return list
}

func TestOwners(t *testing.T) {
	for _, row := range []struct {
		assignor string
		steps    []string // absent members, a colon, and the owner of each partition
	}{
		{"range", []string{": 0001122", "1: 0000222", ": 0001122"}},
		{"round-robin", []string{": 0120120", "1: 0202020", ": 0120120"}},
		{"cooperative-sticky", []string{": 0120120", "1: 0020222", ": 0120120"}},
		{"range,cooperative-sticky,round-robin",
			[]string{": 0001122", ": 0001122", ": 0120120"}}, // Sticky keeps a balanced assignment.
	} {
		got := followOwners(row.assignor, 7, 3, row.steps)
		if row.assignor == "cooperative-sticky" { // Any balanced assignment with minimal movement is valid.
			if !strings.HasPrefix(got[0], "0120120") || moved(got[0], got[1], "1") > 0 || !balanced(got[1]) ||
				!balanced(got[2]) {
				t.Errorf("%s: %q", row.assignor, got)
			}
			continue
		}
		for i, step := range row.steps {
			if _, want, _ := strings.Cut(step, ": "); got[i] != want {
				t.Errorf("%s: %q, want %q", row.assignor, got, row.steps)
			}
		}
	}
}

func balanced(owners string) bool {
	count := map[rune]int{}
	for _, m := range owners {
		count[m]++
	}
	lowest, highest := len(owners), 0
	for _, n := range count {
		lowest, highest = min(lowest, n), max(highest, n)
	}
	return highest-lowest <= 1
}

// moved counts the partitions taken from members that are still present.
func moved(before, after, gone string) (n int) {
	for i := range before {
		if before[i] != after[i] && string(before[i]) != gone {
			n++
		}
	}
	return n
}

func TestMembersJoinAndLeave(t *testing.T) {
	largest, absences := Group{Consumers: 1}.membership([]Change{{At: 10, Consumers: 3}, {At: 15, Partitions: 9}, {At: 20, Consumers: 1}, {At: 30, Consumers: 2}})
	assert.Equal(t, largest, 3)
	assert.DeepEqual(t, absences, []sim.Stop{
		{Member: 1, To: 10, Rebalance: true}, {Member: 2, To: 10, Rebalance: true},
		{Member: 1, From: 20, To: 30, Rebalance: true}, {Member: 2, From: 20, Rebalance: true},
	}, rounding)

	// One consumer leaves 100 records per second, and two just keep up. A record takes 0.01 s.
	e := clockwork()
	e.Group.Consumers = 1
	e.Changes = []Change{{At: time.Second, Consumers: 2}, {At: 5 * time.Second, Consumers: 1}}
	r := result(t, e)
	assert.Check(t, scalar.EqualWithinAbs(r.Changes[0].BacklogSeconds, 0.5, 0.03), r.Changes[0].BacklogSeconds)
	assert.Check(t, scalar.EqualWithinAbs(r.Changes[1].BacklogSeconds, 1, 0.03), r.Changes[1].BacklogSeconds)
	assert.Check(t, scalar.EqualWithinAbs(r.DrainSeconds, 6, 0.03), r.DrainSeconds)
}

func TestGroupReadsTheTopicsWithoutOwnConsumers(t *testing.T) {
	topics, slots := sharedTopics(routers.Layout{{Partitions: 3, Consumers: 9}, {Partitions: 2, Consumers: 1}, {Partitions: 4}})
	assert.DeepEqual(t, []any{topics, slots}, []any{[]assignor.Topic{{Partitions: 3}, {Partitions: 4}}, []int{0, 5}}, rounding)
}

func TestSettingsOfTheClients(t *testing.T) {
	for a, want := range map[assignor.Assignor]sim.Protocol{
		assignor.Range: sim.Eager, assignor.CooperativeSticky: sim.Cooperative, assignor.Uniform: sim.ServerSide,
	} {
		e := healthy()
		e.Group.Assignor = a
		assert.Equal(t, e.simConfig(0, 0, 1).Kafka.Protocol, want)
	}
	for s, want := range map[strategy.Strategy][]any{
		&strategy.KeyHash{}:                    {2, 10_000, false, false},
		&strategy.Threads{Count: 3, Buffer: 7}: {3, 7, false, false},
		&strategy.NoKey{}:                      {2, 10_000, true, false},
		&strategy.ShareGroup{}:                 {0, 10_000, false, true},
	} {
		e := healthy(s)
		e.Group.Threads = 2
		c, err := SetupOf(e)
		assert.NilError(t, err)
		assert.DeepEqual(t, []any{c.Kafka.Concurrency, c.Kafka.Buffer, c.Kafka.NullKeys, c.Kafka.Share}, want, rounding)
	}
	assert.ErrorContains(t, configureGroup(new(engine.Config), &strategy.Threads{}), "need the Kafka model")
}

// Each consumer receives 5 s of work. Its capacity is the sum of speed × time.
func TestUtilisationIncludesSlowdowns(t *testing.T) {
	for _, c := range []struct {
		speeds   []sim.SpeedChange
		stops    []sim.Stop
		capacity float64
	}{
		{speeds: []sim.SpeedChange{{Factor: 2}}, capacity: 10},
		{speeds: []sim.SpeedChange{{Member: 1, At: 1e9, Factor: 0.2}}, capacity: 1 + 9*0.2},
		{speeds: []sim.SpeedChange{{At: 1e9, Factor: 0.5}, {At: 3e9, Factor: 1}}, capacity: 9},
		{stops: []sim.Stop{{Member: 1, From: 1e9, To: 6e9}}, capacity: 5},
		{stops: []sim.Stop{{Member: 1, From: 1e9, To: 7e9}}, capacity: 4},
	} {
		e := clockwork()
		e.Group.Speeds, e.Group.Stops = c.speeds, c.stops
		for _, e.Group.ParallelPartitions = range []bool{false, true} {
			r := result(t, e)
			assert.DeepEqual(t, []float64{r.MeanUtilisation, r.Utilisation}, []float64{5 / c.capacity, 5 / c.capacity}, rounding)
			f, behind := finding.Find(r.Findings, finding.FallsBehind)
			assert.Equal(t, behind, c.capacity < 5)
			if behind {
				assert.Equal(t, f.Value, r.Utilisation)
				assert.Check(t, scalar.EqualWithinAbs(f.Limit, c.capacity/10, 1e-9), f)
			}
			assert.Equal(t, r.KeepsUp(), c.capacity >= 5)
		}
	}
}

// Utilisation is that of the worst window of Experiment.Peak. A shorter overload is a finding.
func TestPeakUtilisation(t *testing.T) {
	bursts, slowed := traffic.Bursts{On: 0.2, Period: 10 * time.Second}, []sim.SpeedChange{{At: 4e9, Factor: 0.25}, {At: 8e9, Factor: 1}}
	for name, c := range map[string]struct {
		arrivals     traffic.Arrivals
		speeds       []sim.SpeedChange
		peak, warmup time.Duration
		want         float64
		temporary    bool
	}{
		"steady":             {want: 0.5},
		"bursts":             {arrivals: bursts, want: 2.5, temporary: true},
		"bursts in a minute": {arrivals: bursts, peak: time.Minute, want: 0.5, temporary: true},
		"diurnal":            {arrivals: traffic.Diurnal{Amplitude: 0.8, Day: 20 * time.Second}, peak: 2 * time.Second, want: 0.9},
		"slow consumer":      {speeds: slowed, peak: 4 * time.Second, want: 2, temporary: true},
		"in the warm-up":     {speeds: slowed, peak: 4 * time.Second, warmup: 8 * time.Second, want: 0.5, temporary: true},
	} {
		e := clockwork()
		e.Traffic.Duration, e.Traffic.Rate, e.Traffic.Arrivals = 20*time.Second, 1000, c.arrivals
		e.Group.Service.Rate, e.Group.Speeds, e.Peak, e.Warmup = 500, c.speeds, c.peak, c.warmup
		for _, e.Group.IdealQueues = range []bool{false, true} {
			r := result(t, e)
			// A window has at least 3,600 records, so 5% are three standard errors.
			assert.Check(t, scalar.EqualWithinRel(r.Utilisation, c.want, 0.05), "%s: %v", name, r)
			assert.Check(t, finding.Has(r.Findings, finding.TemporaryOverload) == c.temporary, name)
		}
	}
}

// A router without history lets a hot key overload its consumer, or its thread, for the first second. A later burst is no such start.
func TestOverloadAtTheStartOfARouter(t *testing.T) {
	for _, c := range []struct {
		threads int
		from    time.Duration
		want    finding.Variant
	}{{1, 0, finding.RouterStart}, {8, 0, finding.RouterStart}, {1, 10 * time.Second, ""}} {
		e := healthy(&strategy.Overflow{Decay: 5 * time.Second})
		e.Topic.Partitions, e.Group.Consumers, e.Group.Threads, e.Group.Service.Rate = 24, 24, c.threads, 400
		e.Traffic.Duration, e.Traffic.Rate, e.Warmup = 20*time.Second, 100, 2*time.Second
		e.Traffic.Hot = []traffic.HotKey{{Key: "bot", Rate: 4000, From: c.from}}
		r := result(t, e)
		f, found := finding.Find(r.Findings, finding.TemporaryOverload)
		assert.Check(t, found && f.Variant == c.want && !finding.Has(r.Findings, finding.KeyExceedsThread), "%+v: %v", c, r.Findings)
		if c.want == finding.RouterStart {
			assert.Check(t, r.Utilisation <= 0.8 && f.Duration == time.Second, "%v, %v", r.Utilisation, f)
		}
	}
}

func TestFindingsOfTheKafkaModel(t *testing.T) {
	fill := func(share bool, members int, stats engine.KafkaStats) *Result {
		r := new(Result)
		r.Records = 1000
		groupCollector{&engine.Config{Kafka: &sim.Kafka{Share: share}, Members: members, Duration: 100}, 4, 0}.fillDelivery(r, &stats)
		return r
	}
	r := fill(false, 4, engine.KafkaStats{Duplicates: 1, Lost: 2, CommittedLagMax: 3, Evictions: 4, FetchBoundMax: 90, LockLimited: 10})
	assert.DeepEqual(t, []int{*r.DuplicateRecords, *r.LostRecords, *r.CommittedLagMax, *r.Evictions, len(r.Findings)},
		[]int{1, 2, 3, 4, 0})
	assert.DeepEqual(t, r.Utilisation, 0.9, rounding)
	peak := engine.Peak{Utilisation: 3, LowerBound: 1.1}
	for stats, want := range map[engine.KafkaStats]finding.Finding{
		{KeyWorkMax: 150, KeyPeak: peak}: {Code: finding.KeyExceedsThread, Value: 1.5},
		{KeyPeak: peak}:                  {Code: finding.KeyExceedsThread, Value: 3},
		{FetchBoundMax: 110}:             {Code: finding.SmallFetches, Value: 1.1},
		{LockLimited: 11}:                {Code: finding.FewLocks},
		{ExpiredLocks: 1}:                {Code: finding.LocksExpire, Count: 1},
	} {
		r = fill(true, 5, stats)
		assert.DeepEqual(t, r.Findings, []finding.Finding{want}, rounding)
		assert.Check(t, r.Evictions == nil && (r.DuplicateRecords == nil) == (stats.ExpiredLocks > 0))
	}
	assert.DeepEqual(t, fill(true, 4, engine.KafkaStats{}).Findings,
		[]finding.Finding{{Code: finding.NoEffect, Variant: finding.OfShareGroup}}, rounding)
	r = fill(false, 4, engine.KafkaStats{Livelock: true})
	assert.Check(t, !r.KeepsUp())
	assert.DeepEqual(t, r.IncompleteLatencies,
		[]string{"latencyP50Seconds", "latencyP99Seconds", "latencyMaxSeconds", "tenantP99MaxSeconds"})
}

func TestBottlenecksAreNamed(t *testing.T) {
	for code, change := range map[finding.Code]func(*Experiment){
		finding.SmallFetches: func(e *Experiment) {
			e.Traffic.Sizes, e.Traffic.Rate, e.Group.Service.Rate = traffic.FixedSize(1e6), 1600, 2000
		},
		finding.Evictions: func(e *Experiment) { e.Traffic.Duration, e.Traffic.Rate, e.Group.Service.Rate = 10*time.Minute, 20, 1 },
		finding.FewLocks: func(e *Experiment) {
			e.Strategies, e.Kafka.RecordLocks = []strategy.Strategy{&strategy.ShareGroup{Consumers: 20}}, 2
		},
	} {
		e := healthy()
		change(e)
		r := result(t, e)
		assert.Check(t, finding.Has(r.Findings, code) && r.KeepsUp() == (code == finding.FewLocks), "%s: %v", code, r.Findings)
	}
	assert.Check(t, result(t, healthy()).Findings == nil)
}

func TestRunMustOutlastTheMetadata(t *testing.T) {
	e := healthy()
	e.Kafka.ProducerMetadataAge, e.Kafka.ConsumerMetadataAge = 2e9, 7e9
	e.Changes = []Change{{At: time.Second, Partitions: 5}, {At: 5 * time.Second, Partitions: 6}}
	for a, want := range map[assignor.Assignor]time.Duration{assignor.Range: 12 * time.Second, assignor.Uniform: 0} {
		e.Group.Assignor = a
		r := result(t, e)
		f, _ := finding.Find(r.Findings, finding.LossNotSimulated)
		assert.Equal(t, f.Duration, want)
		assert.DeepEqual(t, []float64{r.Changes[0].EffectiveSeconds, r.Changes[1].EffectiveSeconds}, []float64{2, 6}, rounding)
	}
}
