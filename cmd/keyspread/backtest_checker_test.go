package main_test

import (
	"encoding/binary"
	"encoding/json"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"gotest.tools/v3/assert"
)

// This file measures a plan on later traffic. It imports nothing from this module, so that it cannot share a mistake
// with the planner or the routers.

// A planFile holds the fields of a plan that the checker reads.
type planFile struct {
	Client     string
	Partitions int
	Table      []struct {
		Key        string
		Partitions []int
	}
	Isolated *struct {
		Keys       []struct{ Key string }
		Partitions int
	}
	Overflow *struct {
		KeyRate, PartitionRate, DecaySeconds float64
		Producers                            int
		ByBytes                              bool
	}
	Tenants json.RawMessage // The checker does not know these.

	Plans []struct {
		Choice                         string
		Feasible, KeepsOrder           bool
		Partitions, Consumers, Threads int
		Risk, Cost                     float64
	}
	Parameters struct{ Assignor string }
}

// A record has a time in seconds.
type record struct {
	time float64
	key  string
}

const windowSeconds = 60

// murmur2 is Austin Appleby's MurmurHash2 with the seed of Kafka's Java client.
func murmur2(data []byte) uint32 {
	const m = 0x5bd1e995
	h := 0x9747b28c ^ uint32(len(data))
	for ; len(data) >= 4; data = data[4:] {
		k := binary.LittleEndian.Uint32(data) * m
		h = h*m ^ (k^k>>24)*m
	}
	if len(data) > 0 {
		var tail [4]byte
		copy(tail[:], data)
		h = (h ^ binary.LittleEndian.Uint32(tail[:])) * m
	}
	h = (h ^ h>>13) * m
	return h ^ h>>15
}

func hashed(key string, partitions int) int { return int(murmur2([]byte(key))&0x7fffffff) % partitions }

// listedRoutes returns the partitions that each listed key uses in turn, and the number that other keys hash to.
func (p *planFile) listedRoutes() (routes map[string][]int, shared int) {
	routes = map[string][]int{}
	for _, route := range p.Table {
		routes[route.Key] = route.Partitions
	}
	if p.Isolated == nil {
		return routes, p.Partitions
	}
	shared = p.Partitions - p.Isolated.Partitions
	for i, listed := range p.Isolated.Keys {
		routes[listed.Key] = []int{shared + i%p.Isolated.Partitions}
	}
	return routes, shared
}

// place returns the partition of each record, without overflow.
func (p *planFile) place(records []record) []int {
	routes, shared := p.listedRoutes()
	sent := map[string]int{}
	partitions := make([]int, len(records))
	for i, r := range records {
		if route, listed := routes[r.key]; listed {
			partitions[i] = route[sent[r.key]%len(route)]
			sent[r.key]++
		} else {
			partitions[i] = hashed(r.key, shared)
		}
	}
	return partitions
}

// divert applies overflow to the partitions of the records, and returns how many it changed. Each record comes from a
// random producer, and counts as weight records.
func (p *planFile) divert(records []record, partitions []int, producers int, weight float64) (diverted int) {
	o := p.Overflow
	assumed := float64(max(1, o.Producers))
	keyRate := o.KeyRate / assumed / weight
	budget := o.PartitionRate / assumed / weight
	depth := keyRate*o.DecaySeconds + min(max(budget*o.DecaySeconds/4, 2), 16)
	halfLife := o.DecaySeconds / 2

	type bucket struct{ used, time float64 }
	type producer struct {
		buckets  map[string]bucket
		counts   []float64
		halvings int
	}
	all := make([]producer, producers)
	for i := range all {
		all[i] = producer{buckets: map[string]bucket{}, counts: make([]float64, p.Partitions)}
	}
	random := rand.New(rand.NewPCG(1, 1))
	for i, r := range records {
		id := random.IntN(producers)
		sender := &all[id]
		halvings, phase := math.Modf(r.time / halfLife)
		for ; sender.halvings < int(halvings); sender.halvings++ {
			for at := range sender.counts {
				sender.counts[at] /= 2
			}
		}
		b := sender.buckets[r.key]
		used := max(0, b.used-keyRate*(r.time-b.time)) + 1
		if used <= depth {
			sender.buckets[r.key] = bucket{used: used, time: r.time}
		} else if sender.counts[partitions[i]] >= budget*halfLife*(1+phase) {
			least := id * p.Partitions / producers
			for sender.counts[least] > slices.Min(sender.counts) {
				least = (least + 1) % p.Partitions
			}
			if least != partitions[i] {
				diverted++
			}
			partitions[i] = least
		}
		sender.counts[partitions[i]]++
	}
	return diverted
}

// rangeOwners gives each consumer consecutive partitions. The first consumers get one more than the others.
func rangeOwners(partitions, consumers int) (owners []int) {
	for consumer := range consumers {
		n := partitions / consumers
		if consumer < partitions%consumers {
			n++
		}
		owners = append(owners, slices.Repeat([]int{consumer}, n)...)
	}
	return owners
}

// peakRate returns the highest rate of any owner in any window.
func peakRate(records []record, ownerOf func(record int) int) float64 {
	counts := map[int]int{}
	oldest, highest := 0, 0
	for i, r := range records {
		for ; records[oldest].time <= r.time-windowSeconds; oldest++ {
			counts[ownerOf(oldest)]--
		}
		counts[ownerOf(i)]++
		highest = max(highest, counts[ownerOf(i)])
	}
	return float64(highest) / windowSeconds
}

// measure returns the peak rate of the busiest consumer under Java's default assignor, and the diverted share.
func (p *planFile) measure(records []record, producers int, weight float64) (busiest, divertedShare float64) {
	partitions := p.place(records)
	if p.Overflow != nil {
		divertedShare = float64(p.divert(records, partitions, producers, weight)) / float64(len(records))
	}
	owners := rangeOwners(p.Partitions, p.Plans[0].Consumers)
	busiest = weight * peakRate(records, func(i int) int { return owners[partitions[i]] })
	return busiest, divertedShare
}

func TestBacktestChecker(t *testing.T) {
	// These hashes are from Kafka's UtilsTest.
	for key, want := range map[string]int32{"21": -973932308, "foobar": -790332482, "abc": 479470107} {
		assert.Equal(t, int32(murmur2([]byte(key))), want)
	}
	assert.DeepEqual(t, rangeOwners(5, 3), []int{0, 0, 1, 1, 2})

	var records []record // Key abc hashes to partition 3 of 4, and has 8 records/s.
	for i := range 8 * 300 {
		records = append(records, record{time: float64(i) / 8, key: "abc"})
	}
	for routing, want := range map[string]float64{
		`"table": []`: 8,
		`"table": [{"key": "abc", "partitions": [0, 2]}]`:                   4,
		`"isolated": {"keys": [{"key": "abc"}], "partitions": 1}`:           8,
		`"overflow": {"keyRate": 1, "partitionRate": 3, "decaySeconds": 1}`: 3,
	} {
		var p planFile
		assert.NilError(t, json.Unmarshal([]byte(`{"partitions": 4, "plans": [{"consumers": 4}], `+routing+"}"), &p))
		got, _ := p.measure(records, 1, 1)
		assert.Assert(t, math.Abs(got/want-1) < 0.15, "%s: %v/s, want %v/s", routing, got, want)
	}
}
