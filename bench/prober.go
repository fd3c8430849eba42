package bench

import (
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/partition/routers"
)

// A prober finds out where the router of a phase sends records, without a run.
type prober struct {
	experiment *Experiment
	stream     *sharedStream
}

// isStateless reports whether the loads of a phase follow from the rates of the keys.
func (pr prober) isStateless(p *phase) bool {
	if p.observed != nil && hasNullKeys(pr.experiment.Traffic) { // A survey does not cover the records without a key.
		return false
	}
	for key := range pr.stream.keys.Len() {
		if p.slotsOf(key) == nil && pr.stream.hashes(pr.experiment.Topic.Client, key) {
			return false
		}
	}
	return true
}

// unkeyed returns keyload.Routing.Unkeyed for the router of a phase. Its first call routes records, and so changes the
// router's state.
func (pr prober) unkeyed(p *phase, load *keyload.Traffic) []float64 {
	if load.Mean.Unkeyed == 0 || !hasNullKeys(pr.experiment.Traffic) {
		return keyload.Keyless(p.slots).Unkeyed
	}
	if p.unkeyed != nil {
		return p.unkeyed
	}
	p.unkeyed = keyload.Even(p.slots, p.reached(pr.unkeyedProbes(p)))
	return p.unkeyed
}

// unkeyedProbes returns enough records without a key to reach every slot that such records can have. Each call gives later times.
func (pr prober) unkeyedProbes(p *phase) routers.Batch {
	// Each record fills a batch, so that a sticky client moves on. It then misses a partition once in 160,000 cases.
	const recordsPerSlot, fullBatch = 12, 1 << 30
	b := pr.stream.probes(slices.Repeat([]int32{routers.NullKey}, recordsPerSlot*p.slots), p.probes)
	b.Bytes = slices.Repeat([]int32{int32(min(pr.experiment.Unkeyed.BatchBytes, fullBatch))}, b.Len())
	for i := range b.Time { // Other sticky clients move on after some time.
		b.Time[i] += int64(p.probes+i) * int64(time.Minute)
	}
	p.probes += b.Len()
	return b
}

// tenantSlots returns a function that gives the slots to which a tenant sends a key of the model. Unless the router knows
// those, the function routes records, and remembers the answer. Its result is valid until its next call.
func (pr prober) tenantSlots(p *phase, load *keyload.Traffic, tenants *keyload.Tenants) func(key, tenant int) []int {
	indexes := map[string]int32{}
	for i, name := range pr.stream.tenants.Names {
		indexes[name] = int32(i)
	}
	probe := func(key, tenant int) []int {
		var b routers.Batch
		if load.Hashed(key) {
			b = pr.stream.probes([]int32{int32(streamKey(load, key))}, 0)
		} else {
			b = pr.unkeyedProbes(p)
		}
		b.Tenant = slices.Repeat([]int32{indexes[tenants.Names[tenant]]}, b.Len())
		return p.reached(b)
	}
	known := map[[2]int][]int{}
	return func(key, tenant int) []int {
		if !load.Hashed(key) {
			key = load.Null // All keys that the client does not hash go the same way.
		} else if slots := p.slotsOf(streamKey(load, key)); slots != nil {
			return slots
		}
		pair := [2]int{key, tenant}
		if known[pair] == nil {
			known[pair] = probe(key, tenant)
		}
		return known[pair]
	}
}

// reached routes a batch, and returns its distinct slots.
func (p *phase) reached(b routers.Batch) (reached []int) {
	slots := make([]int32, b.Len())
	p.route(&b, slots)
	slices.Sort(slots)
	for _, slot := range slices.Compact(slots) {
		reached = append(reached, int(slot))
	}
	return reached
}
