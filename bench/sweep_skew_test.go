package bench_test

import (
	"math"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench"
)

// TestSkewCurves holds the curves of imbalance against skew to their published shape:
// with the share p of the heaviest key on d of N partitions none gets below
// max(1, N·p/d). Two choices lie on it where it is well above 1, key hashing above it,
// and the choices of heads stay even.
func TestSkewCurves(t *testing.T) {
	const n, keys = 20, 10_000
	file, err := bench.ParseScenario(strings.NewReader(`
name: skew
workload: {duration: 20s, rate: 10000/s, users: {count: 10000, distribution: "zipf:1"}, producers: 5}
topic: {partitions: [20], client: java}
consumers: {members: 20, service: {rate: 100000/s}}
strategies: [key-hash, two-choices, d-choices, w-choices]
`), "skew.yaml")
	if err != nil {
		t.Fatal(err)
	}
	sweep, err := bench.ParseSweep("workload.users.distribution=zipf:0.1..2.0")
	if err != nil {
		t.Fatal(err)
	}
	scs, err := file.Sweep(bench.ReadOptions{}, []bench.Sweep{sweep})
	if err != nil || len(scs) != 20 {
		t.Fatalf("%d scenarios, %v", len(scs), err)
	}
	before := 0.0 // of two choices
	for i, s := range scs {
		z, sum := float64(i+1)/10, 0.0
		for k := range keys {
			sum += math.Pow(float64(k+1), -z)
		}
		p := 1 / sum
		for _, r := range run(t, s, bench.RunOptions{}) {
			d := map[string]float64{"key-hash": 1, "two-choices": 2}[r.Strategy]
			if *r.Imbalance < *r.ImbalanceFloor*(1-1e-12) {
				t.Errorf("z=%.1f, %s: imbalance %v below its floor %v", z, r.Strategy, *r.Imbalance, *r.ImbalanceFloor)
			}
			if d == 0 {
				if *r.Imbalance > map[string]float64{"w-choices": 1.02, "d-choices": 1.15}[r.Strategy] { // d is chosen by an expectation
					t.Errorf("z=%.1f, %s: imbalance %v, want it even", z, r.Strategy, *r.Imbalance)
				}
				continue
			}
			// Of 200,000 records a share has a standard deviation of 0.0011 at most.
			floor := max(1, n*p/d)
			if math.Abs(*r.ImbalanceFloor-floor) > n*0.005/d {
				t.Errorf("z=%.1f, %s: floor %v, want %v", z, r.Strategy, *r.ImbalanceFloor, floor)
			}
			if d == 2 {
				if floor > 1.5 && *r.Imbalance > 1.05*floor || *r.Imbalance < before-0.02 {
					t.Errorf("z=%.1f: imbalance of two choices %v, want the floor %v and no less than before, %v", z, *r.Imbalance, floor, before)
				}
				before = *r.Imbalance
			}
		}
	}
}
