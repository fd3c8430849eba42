package bench_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
)

// A skewed is a random topic with real keys, whose loads this file adds up by itself. One thread processes 1 record/s.
type skewed struct {
	partitions, consumers, threads int

	keys   []string
	steady []float64   // the rate of each key
	rates  [][]float64 // the same with any bursts, by period and key
}

// period is the length of a burst, and of the window in which utilisation is judged.
const period = 10 * time.Second

// A shape says what a random topic has beyond steady keys and a consumer for each partition.
type shape struct{ fewerConsumers, threads, bursts bool }

// drawOverloaded returns a topic on which hashing exceeds 100%, at a mean of 35% to 65% in the busiest period.
func drawOverloaded(random *rand.Rand, has shape) *skewed {
	for {
		s := &skewed{partitions: []int{6, 12, 24, 48, 96}[random.IntN(5)], threads: 1}
		s.consumers = s.partitions
		if has.fewerConsumers {
			s.consumers = max(3, s.partitions/(2+random.IntN(3))+random.IntN(2))
		}
		if has.threads {
			s.threads = 2 << random.IntN(3)
		}
		exponent, prefix := 0.5+random.Float64(), random.Uint32()
		for rank := range int(50 * math.Pow(60, random.Float64())) {
			s.keys = append(s.keys, fmt.Sprintf("%x-%d", prefix, rank))
			s.steady = append(s.steady, math.Pow(float64(rank+1), -exponent))
		}
		s.rates = [][]float64{slices.Clone(s.steady)}
		for bursts := 1 + random.IntN(24); has.bursts && bursts > 0; bursts-- {
			rates := slices.Clone(s.steady)
			rates[random.IntN(len(rates))] += floats.Sum(s.steady) * 0.01 * math.Pow(30, random.Float64()) // from 1% to 30%
			s.rates = append(s.rates, rates)
		}
		peak := 0.0
		for _, rates := range s.rates {
			peak = max(peak, floats.Sum(rates))
		}
		factor := (0.35 + 0.3*random.Float64()) * float64(s.consumers*s.threads) / peak
		for _, rates := range append(s.rates, s.steady) {
			floats.Scale(factor, rates)
		}
		if s.utilisation(s.hashed(), s.rates) > 1 {
			return s
		}
	}
}

// hashed returns the partitions of each key under the Java client.
func (s *skewed) hashed() (routes [][]int) {
	for _, key := range s.keys {
		routes = append(routes, []int{int(partition.Murmur2([]byte(key))&math.MaxInt32) % s.partitions})
	}
	return routes
}

// spaced returns the obvious salts, for comparison: each key above half the mean partition gets at least 8 partitions at
// equal distances, and enough that a part is a quarter of the mean thread.
func (s *skewed) spaced() [][]int {
	routes, peak := s.hashed(), 0.0
	for _, rates := range s.rates {
		peak = max(peak, floats.Sum(rates))
	}
	for key, home := range routes {
		load := s.peak(key) / peak * float64(s.partitions)
		if load <= 0.5 && key > 0 {
			continue
		}
		salts := min(s.partitions, max(8, int(math.Ceil(4*load*float64(s.threads)))))
		for salt := 1; salt < salts; salt++ {
			routes[key] = append(routes[key], (home[0]+salt*s.partitions/salts)%s.partitions)
		}
	}
	return routes
}

func (s *skewed) peak(key int) (highest float64) {
	for _, rates := range s.rates {
		highest = max(highest, rates[key])
	}
	return highest
}

// utilisation returns that of the busiest consumer, or of the thread of the largest part of a key, in any period.
func (s *skewed) utilisation(routes [][]int, periods [][]float64) (highest float64) {
	owners := assignor.Rule{Assignor: assignor.Range}.Owners(s.partitions, s.consumers)
	for _, rates := range periods {
		loads := make([]float64, s.consumers)
		for key, partitions := range routes {
			part := rates[key] / float64(len(partitions))
			highest = max(highest, part)
			for _, p := range partitions {
				loads[owners[p]] += part / float64(s.threads)
			}
		}
		highest = max(highest, floats.Max(loads))
	}
	return highest
}

// share returns the share of all records that some keys have.
func (s *skewed) share(counts func(key int) bool) float64 {
	var counted, all float64
	for _, rates := range s.rates {
		for key, rate := range rates {
			all += rate
			if counts(key) {
				counted += rate
			}
		}
	}
	return counted / all
}

// drifted returns the rates after each key's has been multiplied by a random factor, with the same total.
func (s *skewed) drifted(factor func() float64) (periods [][]float64) {
	factors := make([]float64, len(s.keys))
	for key := range factors {
		factors[key] = factor()
	}
	for _, rates := range s.rates {
		drifted := floats.MulTo(make([]float64, len(rates)), rates, factors)
		floats.Scale(floats.Sum(rates)/floats.Sum(drifted), drifted)
		periods = append(periods, drifted)
	}
	return periods
}

// A watched strategy notes where its router sends each key.
type watched struct {
	strategy.Strategy
	routes map[string][]int
}

func (w watched) Builder(info strategy.StreamInfo) (routers.Builder, error) {
	build, err := w.Strategy.Builder(info)
	return func(keys *keytable.Table, n int) (routers.Router, error) {
		router, err := build(keys, n)
		for key := 0; err == nil && key < keys.Len(); key++ {
			slots := salting.EqualParts(router, key)
			if slot, fixed := routers.FixedSlot(router, key); fixed {
				slots = []int32{slot}
			}
			w.routes[string(keys.Key(key))] = nil
			for _, slot := range slots {
				w.routes[string(keys.Key(key))] = append(w.routes[string(keys.Key(key))], int(slot))
			}
		}
		return router, err
	}, err
}

// routedBy runs a strategy, and returns the partitions that it gives each key.
func (s *skewed) routedBy(t *testing.T, tried strategy.Strategy) (routes [][]int) {
	load := &traffic.Traffic{Keys: new(keytable.Table), Rate: floats.Sum(s.steady), Duration: time.Duration(len(s.rates)) * period}
	for key, rate := range s.steady {
		_, err := load.Keys.Add([]byte(s.keys[key]), int64(1e9*rate), 0, 0)
		assert.NilError(t, err)
		for i, rates := range s.rates {
			if from := time.Duration(i) * period; rates[key] > rate {
				load.Hot = append(load.Hot, traffic.HotKey{Key: s.keys[key], Rate: rates[key] - rate, From: from, To: from + period})
			}
		}
	}
	w := watched{tried, map[string][]int{}}
	_, err := bench.Runner{MaxTimings: 1}.Run(t.Context(), &bench.Experiment{
		Traffic: load, Topic: partition.Topic{Partitions: s.partitions}, Peak: period, Strategies: []strategy.Strategy{w},
		Group: bench.Group{Consumers: s.consumers, Threads: s.threads, Service: sim.Service{Rate: 1}},
		Kafka: sim.DefaultKafka(sim.Eager),
	})
	assert.NilError(t, err)
	for _, key := range s.keys {
		routes = append(routes, w.routes[key])
	}
	return routes
}

// A score counts what one kind of salts achieves on many topics.
type score struct {
	within             int       // the limit
	drift, strongDrift int       // overloads once each key's rate has changed by up to 30%, or with a standard deviation of 30%
	excess             []float64 // the split traffic above the bound
}

func (c score) medianExcess() float64 { return slices.Sorted(slices.Values(c.excess))[len(c.excess)/2] }

func (c score) String() string {
	return fmt.Sprintf("%d within the limit, %.1f points above the bound, %d overloaded after a drift and %d after a strong one",
		c.within, 100*c.medianExcess(), c.drift, c.strongDrift)
}

func (c *score) add(s *skewed, routes [][]int, drifted, strongly [][]float64) {
	count := func(n *int, applies bool) {
		if applies {
			*n++
		}
	}
	count(&c.within, s.utilisation(routes, s.rates) <= metrics.UtilisationLimit)
	count(&c.drift, s.utilisation(routes, drifted) > 1)
	count(&c.strongDrift, s.utilisation(routes, strongly) > 1)
	bound := s.share(func(key int) bool { return s.peak(key) > metrics.UtilisationLimit })
	c.excess = append(c.excess, s.share(func(key int) bool { return len(routes[key]) > 1 })-bound)
}

func TestChosenSaltsAreNearTheBound(t *testing.T) {
	testmode.SkipUnlessNightly(t)
	// The claims are about shares of topics, so this test has no smaller size. In the hardest shape, chosen salts miss
	// the limit on 1.7% of topics. By chance, a sample of 20 then shows more than the allowed 5% for one seed in 25, and
	// a sample of 300 for fewer than one in 10,000.
	const topics = 300
	random := rand.New(rand.NewPCG(testmode.Seed(t), 0))
	var chosenOverloads, spacedOverloads int
	for _, has := range []shape{
		{}, {fewerConsumers: true}, {fewerConsumers: true, threads: true}, {bursts: true}, {bursts: true, fewerConsumers: true},
	} {
		var chosen, spaced score
		for range topics {
			s := drawOverloaded(random, has)
			drifted := s.drifted(func() float64 { return 0.7 + 0.6*random.Float64() })
			strongly := s.drifted(func() float64 { return math.Exp(0.3 * random.NormFloat64()) })
			chosen.add(s, s.routedBy(t, &strategy.Salted{Chosen: true}), drifted, strongly)
			spaced.add(s, s.spaced(), drifted, strongly)
		}
		t.Logf("%d topics with %+v\nchosen: %v\nspaced: %v", topics, has, chosen, spaced)
		assert.Check(t, chosen.within >= 95*topics/100)
		assert.Check(t, chosen.medianExcess() <= 0.04)
		assert.Check(t, chosen.drift <= spaced.drift)
		chosenOverloads += chosen.strongDrift
		spacedOverloads += spaced.strongDrift
	}
	// A key that is left whole at 70% needs to grow by only 43%. So with few consumers, where the spaced salts split 30
	// points more traffic, those can survive a strong drift more often. Only the sum is in favour of chosen salts.
	assert.Check(t, chosenOverloads <= spacedOverloads, "%d against %d", chosenOverloads, spacedOverloads)
}
