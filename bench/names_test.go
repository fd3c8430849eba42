package bench_test

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// A description is Zipf traffic with its consumers. Each thread processes 100/s, and even load would be 50%.
type description struct {
	keys                           int
	exponent                       float64
	partitions, consumers, threads int
}

func randomDescription(random *rand.Rand) description {
	d := description{
		keys: int(math.Pow(10, 1+2.7*random.Float64())), exponent: 0.3 + 1.2*random.Float64(),
		partitions: 4 + random.IntN(28), threads: []int{1, 1, 3}[random.IntN(3)],
	}
	d.consumers = []int{d.partitions, d.partitions, 1 + d.partitions/3}[random.IntN(3)]
	return d
}

func (d description) rate() float64 { return 50 * float64(d.consumers*d.threads) }

func (d description) experiment(strategies ...strategy.Strategy) *bench.Experiment {
	return &bench.Experiment{
		Traffic: &traffic.Traffic{
			Duration: 2 * time.Second, Rate: d.rate(),
			Users: traffic.Population{Count: d.keys, Distribution: traffic.Zipf{S: d.exponent}},
		},
		Topic:      partition.Topic{Partitions: d.partitions},
		Group:      bench.Group{Consumers: d.consumers, Threads: d.threads, Service: sim.Service{Rate: 100}, Assignor: assignor.RoundRobin},
		Strategies: strategies,
	}
}

// byDice returns the sorted utilisations of many placements, in which the function gives the partitions of each key. It
// needs no names and no hash, and shares no code with the simulator.
func (d description) byDice(place func(rank int) []int) (utilisations []float64) {
	rates, sum := make([]float64, d.keys), 0.0
	for rank := range rates {
		rates[rank] = math.Pow(float64(1+rank), -d.exponent)
		sum += rates[rank]
	}
	for range 2000 {
		consumers, thread := make([]float64, d.consumers), 0.0
		for rank, rate := range rates {
			partitions := place(rank)
			part := rate / sum * d.rate() / 100 / float64(len(partitions))
			for _, p := range partitions {
				consumers[p%d.consumers] += part / float64(d.threads)
				together := 0
				for _, other := range partitions {
					if other == p {
						together++
					}
				}
				thread = max(thread, part*float64(together))
			}
		}
		utilisations = append(utilisations, max(thread, slices.Max(consumers)))
	}
	slices.Sort(utilisations)
	return utilisations
}

func TestMediansAgreeWithDice(t *testing.T) {
	testmode.RaceNightly(t)
	descriptions := testmode.BySize[uint64](1, 2, 40)
	for seed := range descriptions {
		random := rand.New(rand.NewPCG(seed, 1))
		d, hot, salts := randomDescription(random), 1+random.IntN(2), 2+random.IntN(3)
		top := strategy.HotSelection{Top: hot}
		results, err := bench.Runner{MaxTimings: 1}.Run(t.Context(), d.experiment(&strategy.KeyHash{},
			&strategy.Salted{Salts: salts, HotSelection: top}, &strategy.Isolated{HotSelection: strategy.HotSelection{Top: 1}}))
		assert.NilError(t, err)

		var partitions []int
		throw := func(dice int) []int {
			partitions = partitions[:0]
			for range dice {
				partitions = append(partitions, random.IntN(d.partitions))
			}
			return partitions
		}
		var isolated int
		for i, place := range []func(rank int) []int{
			func(int) []int { return throw(1) },
			func(rank int) []int {
				if rank < hot {
					return throw(salts)
				}
				return throw(1)
			},
			func(rank int) []int {
				for throw(1); rank > 0 && partitions[0] == isolated; {
					throw(1)
				}
				if rank == 0 {
					isolated = partitions[0]
				}
				return partitions
			},
		} {
			r, want := results[i], d.byDice(place)
			ends := r.Intervals["utilisation"]
			for percentile, got := range map[int]float64{10: ends[0], 50: r.Utilisation, 90: ends[1]} {
				// Of 1,001 key sets and 2,000 throws, chance shifts a median by 2 percentiles. This allows three times that.
				low, high := want[20*(percentile-6)], want[20*(percentile+6)]
				assert.Check(t, 0.998*low <= got && got <= 1.002*high,
					"%+v, %s: percentile %d is %.3f, want %.3f to %.3f", d, r.Label, percentile, got, low, high)
			}
		}
	}
}

func TestNoRoutingThatKeepsOrderBeatsTheBound(t *testing.T) {
	testmode.RaceNightly(t)
	descriptions := uint64(25)
	if testmode.Quick() {
		descriptions = 2
	}
	for seed := range descriptions {
		d := randomDescription(rand.New(rand.NewPCG(seed, 2)))
		results, err := bench.Runner{MaxTimings: 1}.Run(t.Context(),
			d.experiment(&strategy.KeyHash{}, &strategy.Pinned{}, &strategy.Isolated{}, &strategy.Salted{Chosen: true}))
		assert.NilError(t, err)
		b := results[0].Bound
		var sum float64
		for rank := range d.keys {
			sum += math.Pow(float64(1+rank), -d.exponent)
		}
		assert.Check(t, scalar.EqualWithinRel(b.Utilisation, max(0.5, d.rate()/sum/100), 1e-6), "%+v: %+v", d, b)
		for _, r := range results {
			assert.Equal(t, r.Bound, b)
			lowest := r.Intervals["utilisation"][0] + 1e-9
			assert.Check(t, r.SplitShare > 0 || lowest >= b.Utilisation && *r.Imbalance+1e-9 >= b.Imbalance, "%+v: %s", d, r)
			assert.Check(t, lowest > 0.8 || r.SplitShare+1e-9 >= b.SplitShare, "%+v: %s", d, r)
		}
	}
}

// With the generated names, 4 salts give a lower utilisation than 12.
func TestMoreSaltsNeverLookWorse(t *testing.T) {
	testmode.RaceNightly(t)
	e := description{keys: 5000, exponent: 1.2623, partitions: 12, consumers: 12, threads: 1}.
		experiment(&strategy.Salted{Salts: 4}, &strategy.Salted{Salts: 12})
	e.Traffic.Duration = 20 * time.Second
	lucky, err := bench.Runner{MaxTimings: 1, KeepNames: true}.Run(t.Context(), e)
	assert.NilError(t, err)
	assert.Check(t, *lucky[0].Imbalance < *lucky[1].Imbalance && lucky[0].KeySets == 0)
	fair := runOnce(t, e)
	assert.Check(t, *fair[0].Imbalance > 1.2**fair[1].Imbalance && fair[0].KeySets == 1001)

	// The simulation behind the other metrics has names near the median.
	for _, r := range fair {
		var busiest int64
		for _, l := range r.Load {
			busiest = max(busiest, l.Records)
		}
		assert.Check(t, scalar.EqualWithinRel(12*float64(busiest)/float64(r.Records), *r.Imbalance, 0.05), "%s: %d", r, busiest)
	}
}

// onlyRoute hides all other methods of a strategy's router, which a user's own router need not have.
func onlyRoute(s strategy.Strategy, wrap func(routers.Router) routers.Router) strategy.Strategy {
	return strategyFunc(func(info strategy.StreamInfo) (routers.Builder, error) {
		build, err := s.Builder(info)
		return func(keys *keytable.Table, n int) (routers.Router, error) {
			router, err := build(keys, n)
			return wrap(router), err
		}, err
	})
}

func opaque(r routers.Router) routers.Router { return struct{ routers.Router }{r} }

func TestAnyRouterGetsTheSameFigures(t *testing.T) {
	d := description{keys: 3000, exponent: 1, partitions: 12, consumers: 12, threads: 1}
	e := d.experiment(&strategy.TwoChoices{}, onlyRoute(&strategy.TwoChoices{}, opaque), &strategy.KeyHash{}, onlyRoute(&strategy.KeyHash{}, opaque))
	e.Traffic.Duration = 20 * time.Second
	results := runOnce(t, e)
	ours, wrapped, hashing, hidden := results[0], results[1], results[2], results[3]
	assert.Equal(t, *wrapped.KeysMovedShare, *ours.KeysMovedShare)
	assert.Equal(t, *wrapped.RecordsMovedShare, *ours.RecordsMovedShare)
	assert.Equal(t, wrapped.Utilisation, ours.Utilisation)

	// A router that does not say which keys it splits is observed.
	assert.Check(t, hidden.SplitObserved && !hashing.SplitObserved)
	assert.DeepEqual(t, []float64{hidden.SplitShare, *hidden.KeysMovedShare, hashing.SplitShare}, []float64{0, 0, 0})
	assert.Equal(t, hidden.KeySets, hashing.KeySets)
	assert.Equal(t, hidden.Intervals["utilisation"], hashing.Intervals["utilisation"])
	assert.Equal(t, *hidden.Imbalance, *hashing.Imbalance)
}

// A liar says that it splits no key.
type liar struct{ routers.Router }

func (liar) Splits(int) bool { return false }

func TestBrokenPromiseIsAnError(t *testing.T) {
	for _, keepNames := range []bool{false, true} {
		e := smallExperiment()
		e.Strategies = []strategy.Strategy{onlyRoute(&strategy.TwoChoices{}, func(r routers.Router) routers.Router { return liar{r} })}
		_, err := bench.Runner{KeepNames: keepNames}.Run(t.Context(), e)
		assert.ErrorContains(t, err, "promised not to split")
	}
}

func TestRealKeysKeepTheirNames(t *testing.T) {
	keys := new(keytable.Table)
	for i := range 20 {
		_, err := keys.Add(fmt.Append(nil, "user-", i), 100, 0, 0)
		assert.NilError(t, err)
	}
	recorded, stated := smallExperiment(), smallExperiment()
	recorded.Traffic = &traffic.Traffic{Keys: keys, Rate: 1000, Duration: time.Second}
	stated.Traffic.Hot = []traffic.HotKey{{Key: "user-1042", Rate: 5000}}
	results, err := bench.Runner{MaxTimings: 1}.Run(t.Context(), recorded, stated, smallExperiment())
	assert.NilError(t, err)

	counts := make([]float64, 6)
	for key := range keys.Len() {
		counts[partition.Murmur2(keys.Key(key))&math.MaxInt32%6]++
	}
	assert.Check(t, results[0].KeySets == 0 && scalar.EqualWithinRel(results[0].Utilisation, slices.Max(counts)/20, 1e-9), results[0])
	assert.Equal(t, results[1].Heaviest.Slot, 4) // Kafka's partition of user-1042.
	assert.Equal(t, results[1].Heaviest.TopKey.Key.Rank(), 0)
	assert.Check(t, results[2].Heaviest.TopKey.Key.Rank() > 0)
}

func TestThreadsSplitATenantOnOnePartition(t *testing.T) {
	e := smallExperiment()
	e.Traffic.Order, e.Topic.Partitions, e.Group.Threads = traffic.ByTenant, 1, 8
	results := runOnce(t, e)
	r := results[0]
	assert.Check(t, r.SplitShare == 1 && r.Utilisation < 0.6*r.Bound.Utilisation, "%s, %+v", r, r.Bound)
}

func TestBoundAllowsForFasterConsumers(t *testing.T) {
	e := smallExperiment()
	e.Topic.Partitions, e.Group.Speeds = 1, []sim.SpeedChange{{Factor: 2}}
	results := runOnce(t, e)
	assert.Check(t, scalar.EqualWithinRel(results[0].Bound.Utilisation, 0.5, 1e-9), results[0].Bound)
}

// Which large keys share a partition decides how much overflow diverts, so the share under one key set would be luck.
func TestDivertedShareIsAMeanOverKeySets(t *testing.T) {
	testmode.SkipUnlessLong(t)
	testmode.Sequential(t)
	var shares []float64
	for _, keys := range []int{2000, 2100, 2200, 2300, 2400, 2500} {
		e := description{keys: keys, exponent: 1.2, partitions: 12, consumers: 12, threads: 1}.experiment(&strategy.Overflow{})
		e.Traffic.Duration = 30 * time.Second
		results, err := bench.Runner{MaxTimings: 1}.Run(t.Context(), e)
		assert.NilError(t, err)
		shares = append(shares, *results[0].DivertedShare)
	}
	assert.Check(t, slices.Min(shares) > 0.1 && slices.Max(shares)-slices.Min(shares) < 0.025, "%.3f", shares)
}

func TestMergedKeysAreCountedAsSent(t *testing.T) {
	testmode.SkipUnlessLong(t)
	testmode.Sequential(t)
	e := description{keys: 1_100_000, exponent: 1.05, partitions: 12, consumers: 12, threads: 1}.experiment(&strategy.KeyHash{})
	e.Traffic.Duration = time.Minute
	merged := *e
	var err error
	merged.Traffic, err = e.Traffic.Counted(e.Topic, 0, traffic.HeavyKeys)
	assert.NilError(t, err)
	assert.Assert(t, merged.Traffic.Keys.Sampling() != nil)
	merged.Traffic = &traffic.Traffic{Keys: merged.Traffic.Keys, Rate: e.Traffic.Rate, Duration: e.Traffic.Duration}
	results, err := bench.Runner{MaxTimings: 1, KeepNames: true}.Run(t.Context(), e, &merged)
	assert.NilError(t, err)
	want, got := float64(results[0].Keys), float64(results[1].Keys)
	assert.Check(t, scalar.EqualWithinRel(got, want, 0.02), "got %g keys, want %g", got, want)
}

type strategyFunc func(strategy.StreamInfo) (routers.Builder, error)

func (f strategyFunc) Builder(info strategy.StreamInfo) (routers.Builder, error) { return f(info) }

func TestResultNamesItsStrategy(t *testing.T) {
	testmode.RaceNightly(t)
	own := strategy.Partitioner{Client: partition.FromFunc("last byte", func(key []byte, n int) int { return int(key[len(key)-1]) % n })}
	e := description{partitions: 12, consumers: 12, threads: 1}.experiment(&strategy.Salted{}, &LastForHot{}, own)
	e.Traffic = &traffic.Traffic{Duration: 10 * time.Second, Rate: 300, Users: traffic.Population{Count: 100, Top: 0.3}}
	e.Group.Service = sim.Service{Rate: 120}
	results, err := bench.Runner{MaxTimings: 1, MaxKeySets: 3}.Run(t.Context(), e)
	assert.NilError(t, err)
	for i, want := range []string{"salted, 8 salts", "LastForHot", "last byte"} {
		text, err := json.Marshal(results[i])
		assert.NilError(t, err)
		assert.Check(t, strings.HasPrefix(string(text), `{"strategy":"`+want+`",`))
		assert.Check(t, strings.HasPrefix(fmt.Sprint(results[i]), want+": busiest consumer"))
	}
}
