package plan_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
)

func java(t testing.TB) *partition.Client {
	t.Helper()
	c, err := partition.Lookup("java")
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// weighted returns a key table with the given record counts.
func weighted(t testing.TB, records map[string]int64) *partition.KeyTable {
	t.Helper()
	keys := new(partition.KeyTable)
	var names []string
	for name := range records {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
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

func advise(t testing.TB, keys *partition.KeyTable, d plan.Demand) *plan.Advice {
	t.Helper()
	if d.By == "" {
		d.By = placement.Records
	}
	if d.Utilisation == 0 {
		d.Utilisation = 0.8
	}
	if d.MaxPartitions == 0 {
		d.MaxPartitions = 100
	}
	a, err := plan.Advise(context.Background(), plan.Source{Keys: keys, Client: java(t), RandomSeed: 1}, d)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// The expected count is max(T/P, T/C) for topic rate T, partition throughput P and consumer throughput C.
func TestThroughputBound(t *testing.T) {
	const mb = 1e6
	for _, row := range []struct {
		name       string
		t, p, c    float64
		partitions int
	}{
		{"https://errorhandle.ai/how-to-choose-the-no-of-partitions-for-a-kafka-topic", 20 * mb, 5 * mb, 3 * mb, 7},
		{"https://conduktor.io/blog/stop-over-partitioning-kafka", 100 * mb, 50 * mb, 25 * mb, 4},
		{"the partition is the limit", 100 * mb, 10 * mb, 25 * mb, 10},
	} {
		a := advise(t, weighted(t, users(2000)),
			plan.Demand{By: placement.Bytes, Rate: row.t, PartitionRate: row.p, ConsumerRate: row.c, Utilisation: 1})
		if a.Need.Partitions != row.partitions {
			t.Errorf("%s: %d partitions, want %d", row.name, a.Need.Partitions, row.partitions)
		}
	}
}

// https://conduktor.io/blog/stop-over-partitioning-kafka recommends 6 to 8 partitions for this
// demand, and gives the cost of 100.
func TestOverPartitioning(t *testing.T) {
	a := advise(t, weighted(t, users(2000)),
		plan.Demand{By: placement.Bytes, Rate: 100e6, PartitionRate: 50e6, ConsumerRate: 25e6})
	if best := a.Plans[0]; !best.Feasible || best.Partitions < 6 || best.Partitions > 8 || best.Strategy != "key-hash" {
		t.Errorf("the best plan is %d partitions, %s (feasible: %t); want 6 to 8", best.Partitions, best.Label, best.Feasible)
	}
	// This demand needs exactly 100 partitions.
	many := advise(t, weighted(t, users(100_000)),
		plan.Demand{Rate: 100, ConsumerRate: 1.25, Utilisation: 0.8, MaxPartitions: 100}).Plans[0]
	if many.Partitions != 100 {
		t.Fatalf("planned %d partitions, want 100", many.Partitions)
	}
	if c := many.Cost; c.IndexBytes != 2e9 || math.Abs(c.FailoverSeconds-0.2) > 1e-9 {
		t.Errorf("100 partitions cost %g bytes of indexes and %g s, want 2e9 and 0.2", c.IndexBytes, c.FailoverSeconds)
	}
}

// One key has 60% of 100 MB/s, and a consumer handles 25 MB/s. The usual formula gives 4
// partitions, but one of them would receive 70 MB/s. See
// https://conduktor.io/blog/stop-over-partitioning-kafka and
// https://www.michal-drozd.com/en/blog/kafka-partition-skew-contracts/.
func TestHotKey(t *testing.T) {
	records := map[string]int64{"whale": 600}
	even := map[int]bool{} // one other key on each of 4 partitions
	for i := 0; len(even) < 4; i++ {
		name := fmt.Sprint("user-", i)
		if p, _ := java(t).Place([]byte(name), 4).Partition(); !even[p] {
			even[p], records[name] = true, 100
		}
	}
	a := advise(t, weighted(t, records), plan.Demand{By: placement.Bytes, Rate: 100e6, ConsumerRate: 25e6, Utilisation: 1})
	if a.Need.Partitions != 4 {
		t.Errorf("the formula gives %d, want 4", a.Need.Partitions)
	}
	found := map[string]bool{}
	for _, p := range a.Plans {
		switch {
		case p.Strategy == "key-hash":
			found["key-hash"] = true
			if p.Feasible || p.Partitions != 4 || math.Abs(p.HottestRate-70e6) > 1 || p.WithinCapacity != 0 {
				t.Errorf("key-hash: %+v, want infeasible with 70 MB/s on one of 4", p)
			}
			if reason := p.Because[0]; !strings.Contains(reason, "whale alone has 60 MB/s") ||
				!strings.Contains(reason, "at least 3 partitions") {
				t.Errorf("key-hash is infeasible because %q", reason)
			}
		case p.Strategy == "salted" && p.Partitions == 4:
			found["salted"] = true
			if p.Label != "salted(top=1, salts=4)" || math.Abs(p.HottestRate-25e6) > 1 {
				t.Errorf("got %s with %g on the busiest partition, want 4 salts and 25 MB/s", p.Label, p.HottestRate)
			}
		case p.Strategy == "isolated" && p.Feasible:
			t.Error("isolation is feasible although the key exceeds one partition")
		}
	}
	if !found["key-hash"] || !found["salted"] {
		t.Errorf("found %v, want key-hash and salted with 4 partitions", found)
	}
}

// Consumers must drain an outage's backlog while new records arrive.
func TestRecovery(t *testing.T) {
	// Processing two hours of traffic at 1,000/s in one hour needs 2,000/s.
	a := advise(t, weighted(t, users(5000)),
		plan.Demand{Rate: 1000, ConsumerRate: 500, Utilisation: 1, OutageSeconds: 3600, DrainSeconds: 3600})
	if a.Need.Partitions != 4 || a.Need.ConsumerRate != 250 {
		t.Errorf("%+v, want 4 partitions of 250/s", a.Need)
	}
	grown := advise(t, weighted(t, users(5000)),
		plan.Demand{Rate: 1000, ConsumerRate: 500, Utilisation: 1, GrowthPerYear: 1, HorizonYears: 3})
	if grown.Need.Rate != 8000 || grown.Need.Partitions != 16 {
		t.Errorf("%+v, want 8,000/s and 16 partitions", grown.Need)
	}
}

func TestTooFewMembers(t *testing.T) {
	a := advise(t, weighted(t, users(5000)), plan.Demand{Rate: 10_000, ConsumerRate: 1000, Members: []int{6, 12}})
	if len(a.Plans) != 1 || a.Plans[0].Feasible || !strings.Contains(a.Plans[0].Because[0], "13 consumers") ||
		a.Plan != nil || a.Contract != nil {
		t.Errorf("%+v, want an infeasible plan that asks for 13 consumers", a.Plans[0])
	}
}

// The planner prefers a multiple of every group size.
func TestEvenDivision(t *testing.T) {
	a := advise(t, weighted(t, users(5000)), plan.Demand{Rate: 5000, ConsumerRate: 1000, Members: []int{4, 10}})
	best := a.Plans[0]
	if !best.Feasible || best.Partitions%20 != 0 {
		t.Errorf("the best is %d partitions for 4 and 10 members", best.Partitions)
	}
	if len(best.Warnings) != 1 || !strings.Contains(best.Warnings[0], "4 consumers cannot keep up with 5,000/s") {
		t.Errorf("%q, want a warning that 4 members of 1,000/s are too few", best.Warnings)
	}
}

// Plans must not shrink the topic. Their key movement must be computed without the partitions
// reserved for hot keys.
func TestTopicNeverShrinks(t *testing.T) {
	hot := users(5000)
	hot["whale"] = 20_000
	keys := weighted(t, hot)
	demand := plan.Demand{Rate: 10_000, ConsumerRate: 4000}
	if best := advise(t, keys, demand).Plans[0]; best.Partitions >= 12 || best.KeysMovedShare != nil {
		t.Fatalf("a new topic: %d partitions, %v of the keys move", best.Partitions, best.KeysMovedShare)
	}
	demand.From = 12
	for _, p := range advise(t, keys, demand).Plans {
		hashed := p.Partitions
		if p.Strategy == "isolated" {
			hashed -= len(p.HotKeys)
		}
		common := min(12, hashed) // becomes the greatest common divisor
		for 12%common != 0 || hashed%common != 0 {
			common--
		}
		want := 1 - float64(common)/float64(max(12, hashed))
		if p.Partitions < 12 || p.KeysMovedShare == nil || math.Abs(*p.KeysMovedShare-want) > 0.03 {
			t.Errorf("%s on %d partitions: %+v, want a moved key share of %.2f", p.Label, p.Partitions, p, want)
		}
	}
	if _, err := plan.Advise(t.Context(), plan.Source{Keys: keys, Client: java(t)},
		plan.Demand{By: placement.Records, Rate: 1, ConsumerRate: 1, Utilisation: 1, From: 101,
			MaxPartitions: 100}); err == nil {
		t.Error("From above MaxPartitions was accepted")
	}
}

// KeepOrder rules out salting.
func TestOrderIsKept(t *testing.T) {
	records := users(500)
	records["whale"] = 10_000
	a := advise(t, weighted(t, records), plan.Demand{Rate: 10_000, ConsumerRate: 2500, KeepOrder: true})
	for _, p := range a.Plans {
		if p.Feasible {
			t.Errorf("%s over %d partitions is feasible", p.Label, p.Partitions)
		}
	}
}

// Each plan must meet its goals when simulated independently with another seed.
func TestPlansMeetGoals(t *testing.T) {
	hot := users(3000)
	hot["whale"], hot["shark"] = 20_000, 4_000
	isolated := users(3000)
	isolated["whale"] = 5_000
	for name, records := range map[string]map[string]int64{"even": users(3000), "hot": hot, "isolated": isolated} {
		keys := weighted(t, records)
		d := plan.Demand{Rate: 20_000, ConsumerRate: 4000, LatencyP99Seconds: 0.05}
		a := advise(t, keys, d)
		if !a.Plans[0].Feasible {
			t.Errorf("%s: no plan: %q", name, a.Plans[0].Because)
		}
		strategies := map[string]bool{}
		for _, p := range a.Plans {
			if !p.Feasible {
				continue
			}
			strategies[p.Strategy] = true
			text := fmt.Sprintf(`
name: replay
randomSeed: 7
workload: {duration: 30s, rate: 20000/s, profile: keys}
topic: {partitions: [%d]}
consumers: {service: {rate: 4000/s, distribution: exponential}}
strategies: [{%s: %s}]
`, p.Partitions, p.Strategy, p.Parameters)
			s, err := scenario.Read(strings.NewReader(text), name, scenario.Options{Profile: keys})
			if err != nil {
				t.Fatal(err)
			}
			results, err := bench.Run(context.Background(), s, bench.RunOptions{})
			if err != nil {
				t.Fatal(err)
			}
			r := results[0]
			if r.LoadMax > 0.82 || *r.LatencyP99Seconds > 0.06 {
				t.Errorf("%s, %s over %d: the busiest consumer is at %.3f, p99 %.4f s",
					name, p.Label, p.Partitions, r.LoadMax, *r.LatencyP99Seconds)
			}
			if math.Abs(r.LoadMax-p.Utilisation) > 0.02 || math.Abs(*r.Imbalance-p.Imbalance) > 0.05*p.Imbalance {
				t.Errorf("%s, %s over %d: utilisation %.3f and imbalance %.3f, planned %.3f and %.3f",
					name, p.Label, p.Partitions, r.LoadMax, *r.Imbalance, p.Utilisation, p.Imbalance)
			}
			if lost := p.Strategy == "salted"; lost != (r.ReorderedShare > 0) || lost != (*p.ReorderedShare > 0) {
				t.Errorf("%s, %s: reordered %g, planned %g", name, p.Label, r.ReorderedShare, *p.ReorderedShare)
			}
		}
		if want := map[string]string{"even": "key-hash", "hot": "salted", "isolated": "isolated"}[name]; !strategies[want] {
			t.Errorf("%s: planned %v, want %s among them", name, strategies, want)
		}
	}
}

// The franz-go partitioner loaded from a plan file must produce the planned loads.
func TestPlanIsDeployed(t *testing.T) {
	records := users(500)
	records["whale"] = 10_000
	a := advise(t, weighted(t, records), plan.Demand{Rate: 10_000, ConsumerRate: 2500})
	text, err := json.Marshal(a)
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
	if best.Strategy != "salted" || loaded.Partitions != best.Partitions {
		t.Fatalf("planned %s over %d, loaded %d partitions", best.Label, best.Partitions, loaded.Partitions)
	}
	if heaviest := slices.Max(load) / total * 10_000; math.Abs(heaviest-best.HottestRate) > 0.03*best.HottestRate {
		t.Errorf("the busiest partition receives %.0f/s, planned %.0f/s", heaviest, best.HottestRate)
	}

	none := advise(t, weighted(t, records), plan.Demand{Rate: 10_000, ConsumerRate: 2500, KeepOrder: true})
	if text, err = json.Marshal(none); err != nil {
		t.Fatal(err)
	}
	if _, err := deploy.Load(bytes.NewReader(text)); err == nil || !strings.Contains(err.Error(), "feasible") {
		t.Errorf("loading a file without a feasible plan: %v", err)
	}
}

// For unknown keys, a feasible plan must fit with a probability of at least 95%.
func TestUnknownKeys(t *testing.T) {
	d, err := workload.ParseKeySpace("zipf:1.05,keys=10000")
	if err != nil {
		t.Fatal(err)
	}
	keys, err := d.Keys(1)
	if err != nil {
		t.Fatal(err)
	}
	a, err := plan.Advise(context.Background(), plan.Source{Keys: keys, Client: java(t), Random: true, RandomSeed: 1},
		plan.Demand{By: placement.Records, Rate: 20_000, ConsumerRate: 5000, Utilisation: 0.8, MaxPartitions: 200})
	if err != nil {
		t.Fatal(err)
	}
	feasible := 0
	for _, p := range a.Plans {
		interval := p.WithinCapacityInterval
		if p.Feasible {
			feasible++
			if !(p.WithinCapacity >= 0.95 && interval[0] < interval[1] && interval[0] <= p.WithinCapacity &&
				p.WithinCapacity <= interval[1]) {
				t.Errorf("%s over %d: within capacity %g %v", p.Label, p.Partitions, p.WithinCapacity, interval)
			}
		}
	}
	if feasible == 0 {
		t.Errorf("no plan: %q", a.Plans[0].Because)
	}
}

// Partitions 0 and 1 of 4 have 58.6% of the load, so the range assignor overloads one of two
// members.
func TestAssignorOfPlan(t *testing.T) {
	records := users(2000)
	for p, i := 0, 0; p < 2; i++ {
		name := fmt.Sprint("hot-", i)
		if at, _ := java(t).Place([]byte(name), 4).Partition(); int(at) == p {
			records[name] = 2500
			p++
		}
	}
	best := advise(t, weighted(t, records),
		plan.Demand{Rate: 1000, ConsumerRate: 550, PartitionRate: 330, Utilisation: 1, Members: []int{1, 2}}).Plans[0]
	warnings := strings.Join(best.Warnings, "\n")
	if best.Partitions != 4 || !best.Feasible || best.Strategy != "key-hash" ||
		!strings.Contains(warnings, "1 consumer cannot keep up with 1,000/s: utilisation would reach 181.8%") ||
		!strings.Contains(warnings, "range, gives 106.5% utilisation") {
		t.Errorf("%d partitions, %s, feasible %t:\n%s", best.Partitions, best.Strategy, best.Feasible, warnings)
	}
}
