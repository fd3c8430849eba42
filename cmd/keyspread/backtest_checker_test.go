package main_test

import (
	"encoding/binary"
	"encoding/json"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
)

// This file measures a plan on later traffic. It imports nothing from this module, so that it cannot share a mistake
// with the planner or the routers.

// A planFile holds the fields of a plan that the checker reads.
type planFile struct {
	Client          string
	Partitions      int
	Table, Isolated []listedKey
	Overflow        *struct {
		KeyRate, PartitionRate, DecaySeconds float64
		ByBytes                              bool
	}
	Tenants json.RawMessage // The checker does not know these.

	Plans []struct {
		Choice                         string
		Feasible, KeepsOrder           bool
		Partitions, Consumers, Threads int
		Risk                           float64
	}
	Parameters struct{ Assignor string }
}

type listedKey struct {
	Key        string
	Partitions []int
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

// listedRoutes returns the partitions that each listed key uses in turn, and those that other keys must avoid.
func (p *planFile) listedRoutes() (routes map[string][]int, isolated map[int]bool) {
	routes, isolated = map[string][]int{}, map[int]bool{}
	for _, route := range p.Table {
		routes[route.Key] = route.Partitions
	}
	for _, route := range p.Isolated {
		routes[route.Key] = route.Partitions
		isolated[route.Partitions[0]] = true
	}
	return routes, isolated
}

// place returns the partition of each record, without overflow.
func (p *planFile) place(records []record) []int {
	routes, isolated := p.listedRoutes()
	sent := map[string]int{}
	partitions := make([]int, len(records))
	for i, r := range records {
		if route, listed := routes[r.key]; listed {
			partitions[i] = route[sent[r.key]%len(route)]
			sent[r.key]++
		} else {
			partitions[i] = hashed(r.key, p.Partitions)
			for suffix := 0; isolated[partitions[i]]; suffix++ {
				partitions[i] = hashed(r.key+"#"+strconv.Itoa(suffix), p.Partitions)
			}
		}
	}
	return partitions
}

// divert applies overflow to the partitions of the records, and returns how many it changed. A record comes from the
// producer that senderOf returns, and counts as weight records. Its offset is acknowledged at once.
func (p *planFile) divert(records []record, partitions []int, senderOf func(record) int, weight float64) (diverted int) {
	o := p.Overflow
	decay := o.DecaySeconds
	type count struct{ value, time float64 }
	at := func(c count, now, decay float64) float64 { return c.value * math.Exp((c.time-now)/decay) }
	type view struct {
		own, seconds count
		others       float64 // per second
		offset       int     // from 1
	}
	type producer struct {
		keys    map[string]count
		offered count // to all partitions
		views   []view
	}
	all := map[int]*producer{}
	ends := make([]int, p.Partitions)
	random := rand.New(rand.NewPCG(1, 2))
	for i, r := range records {
		id := senderOf(r)
		if all[id] == nil {
			all[id] = &producer{keys: map[string]count{}, views: make([]view, p.Partitions)}
		}
		sender := all[id]
		rate := func(partition int) float64 {
			v := sender.views[partition]
			return v.others + at(v.own, r.time, decay)/max(v.seconds.value, decay/4)
		}
		ofKey := at(sender.keys[r.key], r.time, 4*decay) + 1
		sender.keys[r.key] = count{ofKey, r.time}

		home := partitions[i]
		v := &sender.views[home]
		keyRate := ofKey / (4 * decay) * max(1, (rate(home)*decay+1)/(at(v.own, r.time, decay)+1))
		fresh := v.offset > 0 && r.time-v.own.time <= decay
		sender.offered = count{at(sender.offered, r.time, 4*decay) + 1, r.time}
		large := ofKey > 2 && ofKey >= sender.offered.value/float64(p.Partitions)/10
		if fresh && large && weight*rate(home) >= o.PartitionRate && weight*keyRate > o.KeyRate {
			others := p.Partitions - 1
			first := random.IntN(others)
			second := (first + 1 + random.IntN(max(1, others-1))) % others
			for _, step := range []int{first, second} {
				if target := (home + 1 + step) % p.Partitions; rate(target) < rate(partitions[i]) {
					partitions[i] = target
				}
			}
		}
		if partitions[i] != home {
			diverted++
		}

		ends[partitions[i]]++
		v = &sender.views[partitions[i]]
		seconds := decay / 4
		if v.offset > 0 { // The others' records since the last offset count as evenly spread over that time.
			gap := max(r.time-v.own.time, 1e-9)
			added := -decay * math.Expm1(-gap/decay)
			before := at(v.seconds, r.time, decay)
			seconds = before + added
			v.others = (v.others*before + float64(ends[partitions[i]]-v.offset-1)/gap*added) / seconds
		}
		v.seconds = count{seconds, r.time}
		v.own = count{at(v.own, r.time, decay) + 1, r.time}
		v.offset = ends[partitions[i]]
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
		random := rand.New(rand.NewPCG(1, 1))
		anyProducer := func(record) int { return random.IntN(producers) }
		divertedShare = float64(p.divert(records, partitions, anyProducer, weight)) / float64(len(records))
	}
	ownerOf := func(i int) int { return partitions[i] } // A bare routing has a consumer for each partition.
	if p.Plans != nil {
		owners := rangeOwners(p.Partitions, p.Plans[0].Consumers)
		ownerOf = func(i int) int { return owners[partitions[i]] }
	}
	busiest = weight * peakRate(records, ownerOf)
	return busiest, divertedShare
}

func TestBacktestChecker(t *testing.T) {
	// These hashes are from Kafka's UtilsTest.
	for key, want := range map[string]int32{"21": -973932308, "foobar": -790332482, "abc": 479470107} {
		assert.Equal(t, int32(murmur2([]byte(key))), want)
	}
	assert.DeepEqual(t, rangeOwners(5, 3), []int{0, 0, 1, 1, 2})
	assert.DeepEqual(t, rangeOwners(3, 4), []int{0, 1, 2}) // The spare consumer is idle.

	var records []record // Key abc hashes to partition 3 of 4, and has 8 records/s.
	for i := range 8 * 300 {
		records = append(records, record{time: float64(i) / 8, key: "abc"})
	}
	for routing, want := range map[string]float64{
		`"table": []`: 8,
		`"table": [{"key": "abc", "partitions": [0, 2]}]`:                   4,
		`"isolated":[{"key":"abc","partitions":[3]}]`:                       8,
		`"overflow": {"keyRate": 1, "partitionRate": 3, "decaySeconds": 1}`: 3,
	} {
		var p planFile
		assert.NilError(t, json.Unmarshal([]byte(`{"partitions": 4, "plans": [{"consumers": 4}], `+routing+"}"), &p))
		got, _ := p.measure(records, 1, 1)
		assert.Assert(t, scalar.EqualWithinAbs(got, want, 0.15*want), "%s: %v/s, want %v/s", routing, got, want)
	}
}
