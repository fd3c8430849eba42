package plan

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gonum.org/v1/gonum/stat"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/keytable"
)

func TestDrawsOfTheHighestNormal(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	one := highestOfNormals(random, 1)
	assert.Check(t, len(one) == 2*4096 && !slices.IsSorted(one[:draws]))
	assert.DeepEqual(t, stat.Mean(one, nil), 0.0, rounding)
	assert.Check(t, scalar.EqualWithinAbs(stat.StdDev(one, nil), 1, 0.001))
	assert.Check(t, scalar.EqualWithinAbs(stat.Mean(highestOfNormals(random, 2), nil), 1/math.SqrtPi, 0.001))
}

func TestKeysKeepTheirNames(t *testing.T) {
	kept := func(trials []bool) (share float64) {
		for _, keeps := range trials {
			if keeps {
				share += 1.0 / 200
			}
		}
		return share
	}
	assert.DeepEqual(t, kept(withRates(t, Demand{}, 1).trials().keepsName[0]), 0.5, rounding)
	tr := plannerOf(t, Demand{}, withBurst(t)).trials()
	assert.DeepEqual(t, tr.stable, []bool{true, false, true})
	assert.Check(t, scalar.EqualWithinAbs(kept(tr.keepsName[0]), 0.9, 0.05)) // The standard error is 0.02.
	assert.DeepEqual(t, kept(tr.keepsName[1]), 0.0, rounding)

	stable := func(calm, busy []float64) []bool {
		return plannerOf(t, Demand{}, byMinute(t, calm, calm, busy, busy, calm, calm)).traffic.StableKeys()
	}
	assert.DeepEqual(t, stable([]float64{80, 10, 10}, []float64{60, 21, 19}), []bool{true, false, true})
	assert.DeepEqual(t, stable([]float64{8, 2}, []float64{40, 10}), []bool{true, true}) // All traffic rises alike.
}

func TestTrialPlacesOnlyTheLargestKeys(t *testing.T) {
	p := withRates(t, Demand{}, slices.Repeat([]float64{2}, 300)...)
	w := p.trials().windows[0]
	assert.DeepEqual(t, []float64{float64(len(w.keys)), w.total, w.rest, w.squares, w.cubes},
		[]float64{200, 600, 200, 100 * 4, 0}, rounding)
	assert.Equal(t, len(generatedKeys(t, Demand{PeakRate: 600}, 300).trials().windows[0].keys), 300)

	w = generatedKeys(t, Demand{PeakRate: 4000}, 2000).trials().windows[0]
	assert.Check(t, scalar.EqualWithinRel(w.squares, 4*1800, 0.01), w.squares)
	assert.Check(t, scalar.EqualWithinRel(w.cubes, 8*1800, 0.01), w.cubes)

	// The one key of this table stands for four keys of 2/s.
	sampled := keysWith(t, 4)
	sampled.Origin = new(traffic.Origin)
	sampled.Keys.MarkSampled(&keytable.Sampling{Keys: 4, Extra: []keytable.Extra{{Records: 3e9}}})
	w = plannerOf(t, Demand{PeakRate: 8}, sampled).trials().windows[0]
	assert.DeepEqual(t, []float64{w.squares, w.cubes}, []float64{4 * 4, 4 * 8}, rounding)

	// Nine records give an unbiased estimate of 9 × 8 for their square. The burst is placed by itself.
	w = plannerOf(t, Demand{PeakRate: 9}, listOf(t, entry{key: keyAt(0), records: 9})).trials().windows[0]
	assert.DeepEqual(t, []float64{w.squares, w.dispersion}, []float64{72, 2}, rounding)
	p = plannerOf(t, Demand{}, withBurst(t))
	w = p.newTrialWindow(p.traffic.Windows[0], 11*660*660, 0)
	assert.DeepEqual(t, w.keys, []trialKey{{1, 2, 5}, {0, 1, 3}, {2, 0, 1}}, rounding)
	assert.DeepEqual(t, w.squares, float64(11-3*3-1), rounding)
	assert.Equal(t, len(p.trials().windows[1].keys), 2)
}

func TestSmallKeysAreNearlyNormal(t *testing.T) {
	tr := withRates(t, Demand{}, 1).trials()
	p := tr.newPlacement(keyHash(5), trialWindow{rest: 100, squares: 25, cubes: 50}, owners{0, 1, 1, 1, 1}, []float64{0.2, 0.8}, anyKey)
	assert.DeepEqual(t, [][]float64{p.even, p.deviations, p.skews}, [][]float64{{20, 80}, {2, 2}, {0.2, -0.2}}, rounding)
	tr.hashes = [][]uint32{{1}}
	tr.normal = []float64{0, 3, -2}
	loads := newSplitLoads(2)
	p.place(loads, 0)
	assert.DeepEqual(t, loads.rates, []float64{20 + 6 + 0.2*8, 80 - 4 - 0.2*3}, rounding)
}

func TestNoiseOfAnotherSample(t *testing.T) {
	tr := &trials{estimate: &estimate{traffic: new(keyload.Traffic)}, randomDraws: randomDraws{hashes: [][]uint32{{0, 1}}}}
	w := trialWindow{total: 1, dispersion: 0.25, noise: []float64{9, -1, 4}}
	assert.DeepEqual(t, tr.busiest([]float64{0.8, 0.2}, w, 0), 0.8*(1-0.08), rounding)
	tr.traffic.Measured = true // Both rates have a deviation of √(0.25 × 0.8 × 0.2) = 0.2.
	assert.DeepEqual(t, tr.busiest([]float64{0.8, 0.2}, w, 0), 0.2+4*0.2, rounding)
}

// Without times, half of the 200 trials rename the keys. A risk then has a standard error of up to 0.025.
func TestRiskOfTwoKeys(t *testing.T) {
	p := withRates(t, Demand{Partitions: 4}, 60, 60)
	assert.Check(t, scalar.EqualWithinAbs(p.judge(Today, keyHash(4)).risk, 0.5/4, 0.05))
	overloaded := p.judge(Today, withGroup(4, 2)) // Half of all other names would part the keys.
	assert.DeepEqual(t, []float64{overloaded.utilisation, overloaded.risk}, []float64{1.2, 1}, rounding)
	assert.DeepEqual(t, p.judge(NoKey, withoutKeys(2)).risk, 0.0, rounding)
	assert.DeepEqual(t, p.judge(Threads, setup(4, 1, 2)).risk, 0.0, rounding)
	assert.DeepEqual(t, withRates(t, Demand{}, 60, 60).judge(Partitions, keyHash(2)).risk, 1.0, rounding) // A new topic has one consumer down.
	assert.Check(t, scalar.EqualWithinRel(p.unluckyRate(keyHash(2)), 120, 1e-4))
	assert.Check(t, scalar.EqualWithinRel(p.unluckyRate(keyHash(48)), 60, 1e-4))
	assert.Check(t, scalar.EqualWithinRel(p.unluckyRate(*tableOf(p, Pinned, keyHash(2))), 60, 1e-4))

	p = withRates(t, Demand{Partitions: 4}, 240)
	assert.DeepEqual(t, p.judge(Salted, setup(4, 4, 8, route{0, []int{0, 1, 2}})).risk, 0.5, rounding)
	assert.DeepEqual(t, p.judge(Salted, setup(4, 4, 8, route{0, []int{0, 1}})).risk, 1.0, rounding)
	assert.DeepEqual(t, p.judge(ShareGroup, shareGroup(4, 3)).risk, 0.0, rounding)
}

// The trials add up the keys themselves, for speed. Without the noise of another sample, they must agree with the model.
func TestTrialsAgreeWithTheModel(t *testing.T) {
	for _, p := range []*planner{withRates(t, Demand{}, 50, 31, 17, 11, 7, 5, 3, 2), plannerOf(t, Demand{}, withBurst(t))} {
		tr := p.trials()
		tr.keepsName = slices.Repeat([][]bool{inAllTrials}, len(tr.keepsName))
		for i := range tr.windows {
			tr.windows[i].dispersion = 0
		}
		for _, a := range []allocation{
			keyHash(5), withGroup(7, 3), withoutKeys(4), setup(6, 4, 1, route{0, []int{1, 2, 5}}, route{2, []int{1}}),
			p.isolate(keyHash(3), p.traffic.Top[:1]),
		} {
			got := tr.allPeaks(a, p.owners(a), anyKey, 1)[0]
			want := p.traffic.Balance(p.routing(a), p.owners(a).group()).Utilisation
			assert.Check(t, scalar.EqualWithinRel(got, want, 1e-6), "on %d partitions: got %v, want %v", a.partitions, got, want)
		}
	}

	// Under new names, the median of 200 trials has a standard error of 0.5%, and is 20% above even load.
	p, a := generatedKeys(t, Demand{PeakRate: 4000}, 2000), keyHash(24)
	p.keySets().Limit = 0
	got := quantile(0.5, p.trials().allPeaks(a, p.owners(a), anyKey, weights.trials))
	want := quantile(0.5, p.study(a, 201).Utilisations(p.owners(a).group()))
	assert.Check(t, scalar.EqualWithinRel(got, want, 0.02), "got %v, want %v", got, want)
}
