package sizing

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats"
	"gotest.tools/v3/assert"
)

// hubTopic has one key with a rate of 50 to 78, and up to 40 smaller keys for each partition. The mean load is 40 to 72.
func hubTopic(seed uint64) topic {
	random := rand.New(rand.NewPCG(seed, 1))
	n := 6 + random.IntN(11)
	hub := 50 + 28*random.Float64()
	mean := 40 + 32*random.Float64()
	exponent := 0.6 * random.Float64()
	rates := make([]float64, n*(10+random.IntN(31)))
	for i := range rates {
		rates[i] = math.Pow(float64(i+2), -exponent)
	}
	floats.Scale((mean*float64(n)-hub)/floats.Sum(rates), rates)
	c := topic{small: make([]float64, n), keys: []key{steady(0, hub)}, reliable: true}
	for _, rate := range rates {
		c.keys = append(c.keys, steady(random.IntN(n), min(rate, hub)))
	}
	return c
}

// under returns the rate of each partition with some pins, and the rate that they move.
func (c topic) under(pins []Route) (loads []float64, moved float64) {
	loads = c.peaks().Hashed(len(c.small))[0]
	for _, r := range pins {
		if k := c.keys[r.Rank]; k.home != r.Partitions[0] {
			loads[k.home] -= k.rates[0]
			loads[r.Partitions[0]] += k.rates[0]
			moved += k.rates[0]
		}
	}
	return loads, moved
}

// Neither the largest key nor the mean exceeds the limit. No table reaches the target load unless it moves what is
// above that load.
func TestPinsReachTheLimitAndMoveLittle(t *testing.T) {
	const limit = 80
	for seed := range uint64(500) {
		c := hubTopic(seed)
		hashed, _ := c.under(nil)
		excess := 0.0
		for _, load := range hashed {
			excess += max(0, load-targetShareOfLimit*limit)
		}
		pins := c.fit().Pin(limit)
		loads, moved := c.under(pins)
		assert.Check(t, slices.Max(loads) <= limit && len(pins) <= MaxListed, "seed %d: %d pins give %.1f", seed, len(pins), loads)
		assert.Check(t, moved <= 1.5*excess+c.keys[1].rates[0], "seed %d: %.1f move for an excess of %.1f", seed, moved, excess)
	}
}

func TestPinsListNoSmallKeyByChance(t *testing.T) {
	for seed := range uint64(50) {
		c := hubTopic(seed)
		c.reliable = false
		pins := c.fit().Pin(80)
		assert.Check(t, pins[len(pins)-1].Rank < MaxListed, "seed %d", seed)
	}
}

func BenchmarkPin(b *testing.B) {
	var fits []*Fit
	for seed := range uint64(100) {
		fits = append(fits, hubTopic(seed).fit())
	}
	for b.Loop() {
		for i, fit := range fits {
			fit.Pin(float64(40 + i))
		}
	}
}
