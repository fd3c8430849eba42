package metrics_test

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/keyspread/keyspread/bench/metrics"
)

// A reused Meter must exactly match the reference functions, which use a comparison sort.
func TestMeter(t *testing.T) {
	random := rand.New(rand.NewPCG(9, 1))
	var meter metrics.Meter
	for round := range 400 {
		loads := make([]int64, 1+random.IntN(1+round*10))
		largest := int64(1) << random.IntN(50)
		idle := random.Float64()
		for i := range loads {
			if random.Float64() >= idle {
				loads[i] = random.Int64N(largest + 1)
			}
		}
		got := meter.Measure(loads)
		want := metrics.Balance{
			Imbalance: metrics.Imbalance(loads), CeilingShare: metrics.CeilingShare(loads), CV: metrics.CV(loads),
			Gini: metrics.Gini(loads), Entropy: metrics.Entropy(loads), Idle: metrics.Idle(loads),
		}
		if !same(got, want) {
			t.Fatalf("round %d, %d loads up to %d: got\n%+v, want\n%+v", round, len(loads), largest, got, want)
		}
	}
}

func same(a, b metrics.Balance) bool {
	equal := func(x, y float64) bool { return x == y || math.IsNaN(x) && math.IsNaN(y) }
	return equal(a.Imbalance, b.Imbalance) && equal(a.CeilingShare, b.CeilingShare) && equal(a.CV, b.CV) &&
		equal(a.Gini, b.Gini) && equal(a.Entropy, b.Entropy) && a.Idle == b.Idle
}

// The 5,000 keys leave about half of the 8,000 partitions idle.
func BenchmarkMeter(b *testing.B) {
	random := rand.New(rand.NewPCG(9, 2))
	loads := make([]int64, 8000)
	for range 5000 {
		loads[random.IntN(len(loads))] += 1 + random.Int64N(1000)
	}
	var meter metrics.Meter
	for b.Loop() {
		meter.Measure(loads)
	}
}
