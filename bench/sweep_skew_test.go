package bench_test

import (
	"math"
	"slices"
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

// TestRanges asserts the values that a range in a sweep stands for.
func TestRanges(t *testing.T) {
	for text, want := range map[string]string{
		"salts=1..4":                 "1 2 3 4",
		"salts=1,8..10":              "1 8 9 10",
		"x.y=zipf:0.8..1.1":          "zipf:0.8 zipf:0.9 zipf:1.0 zipf:1.1",
		"x.y=zipf:1..1.03":           "zipf:1.00 zipf:1.01 zipf:1.02 zipf:1.03",
		"x.y=98..100/s":              "98/s 99/s 100/s",
		"x.y=../keys.csv":            "../keys.csv",
		"x.y=keys..2001.csv":         "keys..2001.csv",
		"x.y=lognormal:0,1.5,zipf:1": "lognormal:0,1.5 zipf:1",
		"x.y=hotset:20 %,80 %":       "hotset:20 %,80 %",
		"x.y=lognormal:0,1..3":       "lognormal:0,1 lognormal:0,2 lognormal:0,3",
		"salts=4..1":                 `"4..1" runs backwards; write 1..4`,
		"salts=1..1000000":           `"1..1000000" stands for more than 1000; sweep fewer values`,
		"salts=2,1..3":               `"salts=2,1..3" has 2 twice; leave one out`,
		"x.y=zipf:0.1..2.00000":      `"zipf:0.1..2.00000" stands for more than 1000; sweep fewer values`,
	} {
		s, err := bench.ParseSweep(text)
		got := strings.Join(s.Values, " ")
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
	if s, err := bench.ParseSweep("x.y=zipf:0.1..2.0"); err != nil || len(s.Values) != 20 || !slices.IsSorted(s.Values) || s.Values[19] != "zipf:2.0" {
		t.Errorf("%v, %v", s.Values, err)
	}
}
