package plan

import (
	"context"
	"fmt"
	"math"
	"testing"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/partition"
)

// drawRecords generates record counts for up to 40 keys, some of them hot.
func drawRecords(t *rapid.T) []int64 {
	return rapid.SliceOfN(rapid.OneOf(rapid.Int64Range(1, 20), rapid.Int64Range(1, 1000)), 1, 40).Draw(t, "records")
}

// testPlanner returns a planner in which each key's record count is its rate per second.
func testPlanner(t *rapid.T, records []int64, consumer float64) *planner {
	java, err := partition.Lookup("java")
	if err != nil {
		t.Fatal(err)
	}
	keys, total := new(partition.KeyTable), int64(0)
	for i, n := range records {
		if _, err := keys.Add(fmt.Appendf(nil, "user-%d", i), n, 0, 0); err != nil {
			t.Fatal(err)
		}
		total += n
	}
	d := &Demand{By: placement.Records, Rate: float64(total), ConsumerRate: consumer, Utilisation: 0.8, MaxPartitions: 60}
	if err := d.Check(); err != nil {
		t.Fatal(err)
	}
	return &planner{Source: Source{Keys: keys, Client: java}, demand: d,
		loads: newLoads(keys, java, d.By, d.MaxPartitions)}
}

// fewestPartitions returns the smallest partition count that fits, or infinity.
func fewestPartitions(t *rapid.T, a *planner, strategy string) float64 {
	w, err := a.smallest(context.Background(), strategy, a.demand.MaxPartitions)
	if err != nil {
		t.Fatal(err)
	}
	if w == nil {
		return math.Inf(1)
	}
	return float64(w.partitions)
}

func TestMoreCapacityNeverNeedsMorePartitions(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		records := drawRecords(t)
		consumer := rapid.Float64Range(10, 2000).Draw(t, "consumer rate")
		more := consumer * rapid.Float64Range(1, 3).Draw(t, "times")
		before, after := fewestPartitions(t, testPlanner(t, records, consumer), keyHash), fewestPartitions(t,
			testPlanner(t, records, more), keyHash)
		if after > before {
			t.Fatalf("%g partitions with consumers of %g, %g with %g", before, consumer, after, more)
		}
	})
}

// Adding a key's traffic must never make a plan smaller or an infeasible demand feasible.
func TestExtraKeyNeverShrinksPlan(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		records := drawRecords(t)
		consumer := rapid.Float64Range(10, 2000).Draw(t, "consumer rate")
		hot := append(records[:len(records):len(records)], rapid.Int64Range(1, 5000).Draw(t, "hot"))
		before, after := testPlanner(t, records, consumer), testPlanner(t, hot, consumer)
		if few, now := fewestPartitions(t, before, keyHash), fewestPartitions(t, after, keyHash); now < few {
			t.Fatalf("%g partitions before, %g after", few, now)
		}
		feasible := func(a *planner) bool {
			for _, strategy := range []string{keyHash, isolated, salted} {
				if !math.IsInf(fewestPartitions(t, a, strategy), 1) {
					return true
				}
			}
			return false
		}
		if !feasible(before) && feasible(after) {
			t.Fatal("adding a hot key made the plan feasible")
		}
	})
}
