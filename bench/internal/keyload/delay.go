package keyload

import (
	"encoding/binary"
	"slices"

	"github.com/keyspread/keyspread/bench/metrics"
)

// This file counts who is delayed, as [metrics.Delay] defines that. The overloaded consumers come from overload.go, or
// from the meter of a simulation.

// Others are the keys that are not too large, and so the keys that a remedy can protect. They do not depend on the routing.
type Others struct {
	TooLarge []TopKey // largest first; at most [TopKeys]

	Tenants  *Tenants // nil if no tenants are counted
	Noisy    []int    // the tenants that never count as delayed
	HeldBack []bool   // by tenant, whether a quota delays all of its keys; may be nil
	// SlotFor returns where one tenant sends a key that several tenants use. It is nil unless the router places by tenant.
	SlotFor func(key, tenant int) int

	traffic    *Traffic
	isOther    []bool  // by key
	all, small float64 // the number of other keys, and of the small ones among them
}

// Others returns the keys whose peak is at most the limit, which is the rate that one thread may receive. It takes a pass
// over the keys. To count tenants too, set the fields of a copy.
func (t *Traffic) Others(limit float64) Others {
	limit *= 1 + roundingSlack
	o := Others{traffic: t, isOther: make([]bool, t.Keys)}
	for key := range t.Keys {
		if key != t.Null && !t.Table.IsUnlisted(key) && t.recordsOf(key) > 0 {
			// Only the top keys have peaks of their own, and those follow below.
			o.isOther[key] = t.rateIn(key, t.Windows[0]) <= limit*float64(t.Table.Represents(key))
		}
	}
	for _, k := range t.keyPeaks() {
		o.isOther[k.Key] = k.Peak <= limit
		if k.Peak > limit {
			o.TooLarge = append(o.TooLarge, k)
		}
	}
	for key := range t.Keys {
		o.all += o.keys(key)
	}
	o.small = o.all
	for _, key := range t.Large {
		o.small -= o.keys(key)
	}
	return o
}

// keys returns the number of other keys for which a key of the table stands.
func (o Others) keys(key int) float64 {
	if !o.isOther[key] {
		return 0
	}
	return float64(o.traffic.Table.Represents(key))
}

// Delay returns who is delayed under a setup. It takes a pass over the keys, and up to two over the rows of a trace. Under a
// key set, the small keys have no names. They then count by their share of each slot, and no tenants are counted.
func (o Others) Delay(s Setup) metrics.Delay {
	overload := o.traffic.overload(s)
	switch {
	case s.Keyless:
		return o.DelayBy(overload, func(int) []int { return nil })
	case s.SlotsOf != nil:
		return o.DelayBy(overload, s.SlotsOf)
	}
	o.Tenants = nil
	c := newCensus(overload)
	for slot, share := range s.Small {
		c.cohortOn([]int{slot}).keys += share * o.small
	}
	var slots []int
	for i, p := range s.Parts {
		slots = append(slots, p.Slot)
		if i+1 < len(s.Parts) && s.Parts[i+1].Position == p.Position {
			continue
		}
		if keys := o.keys(o.traffic.Large[p.Position]); keys > 0 {
			c.cohortOn(slots).keys += keys
		}
		slots = slots[:0]
	}
	return o.delayOf(c)
}

// DelayBy is like [Others.Delay] for a known overload. slotsOf returns the slots of a hashed key, or none if the key can go
// to any slot.
func (o Others) DelayBy(overload Overload, slotsOf func(key int) []int) metrics.Delay {
	c := newCensus(overload)
	for key, isOther := range o.isOther {
		if !isOther {
			continue
		}
		var slots []int
		if o.traffic.Hashed(key) {
			slots = slotsOf(key)
		}
		o.add(c, key, slots)
	}
	return o.delayOf(c)
}

// add counts a key, and its tenants, for the cohort of its slots.
func (o Others) add(c *census, key int, slots []int) {
	var shares []TenantShare
	if o.Tenants != nil && (len(c.Windows) > 0 || o.HeldBack != nil || len(slots) != 1) { // Otherwise no tenant matters.
		shares = o.Tenants.of(key)
	}
	byTenant, held := o.SlotFor != nil && len(shares) > 1, false
	if byTenant {
		slots = nil
	}
	for _, s := range shares {
		own := slots
		if byTenant {
			own = []int{o.SlotFor(key, s.Tenant)}
			slots = append(slots, own...)
		}
		if len(c.Windows) > 0 { // Without an overload, this saves a list of a million keys.
			to := c.cohortOn(own)
			to.tenants = append(to.tenants, int32(s.Tenant))
		}
		if o.HeldBack != nil && o.HeldBack[s.Tenant] {
			held = true
			c.heldTenants[s.Tenant] = true
		}
	}
	to := c.cohortOn(slots)
	to.keys += o.keys(key)
	if held {
		to.held += o.keys(key)
	}
}

// A cohort holds the other keys that go to the same consumers, and so are delayed together.
type cohort struct {
	consumers  []int
	keys, held float64 // all of those keys, and the ones that a quota holds back
	tenants    []int32
}

func (c *cohort) meets(overloaded []bool) bool {
	return slices.ContainsFunc(c.consumers, func(consumer int) bool { return overloaded[consumer] })
}

// A census divides the other keys into cohorts, so that no window needs a pass over the keys.
type census struct {
	Overload
	cohorts     []cohort       // first one for each consumer, and then those of the keys that have several slots
	bySlots     map[string]int // the indexes of the latter
	heldTenants map[int]bool
}

func newCensus(overload Overload) *census {
	consumers := EachAlone(len(overload.Utilisations)).Owners
	c := &census{Overload: overload, cohorts: make([]cohort, len(consumers)), bySlots: map[string]int{}, heldTenants: map[int]bool{}}
	for i := range consumers {
		c.cohorts[i].consumers = consumers[i : i+1]
	}
	return c
}

// cohortOn returns the cohort of a key that has some slots, where none means all. The result is valid until the next call.
func (c *census) cohortOn(slots []int) *cohort {
	if len(slots) == 1 {
		return &c.cohorts[c.Owners[slots[0]]]
	}
	var id []byte
	var consumers []int
	for _, slot := range slots {
		id = binary.AppendUvarint(id, uint64(slot))
		consumers = append(consumers, c.Owners[slot])
	}
	if len(slots) == 0 {
		consumers = c.Owners
	}
	if _, known := c.bySlots[string(id)]; !known {
		c.bySlots[string(id)] = len(c.cohorts)
		c.cohorts = append(c.cohorts, cohort{consumers: consumers})
	}
	return &c.cohorts[c.bySlots[string(id)]]
}

// delayOf returns the figures of a complete census.
func (o Others) delayOf(c *census) (d metrics.Delay) {
	for i, each := range c.cohorts {
		slices.Sort(each.tenants)
		c.cohorts[i].tenants = slices.Compact(each.tenants)
	}
	var keys float64
	var tenants int
	calm := make([]bool, len(c.Utilisations)) // A quota also delays keys while no consumer is overloaded.
	for _, overloaded := range append(slices.Clip(c.Windows), calm) {
		keys = max(keys, c.delayedKeys(overloaded))
		if o.Tenants != nil && len(o.Tenants.Names) > 1 { // A single tenant has no neighbours.
			tenants = max(tenants, o.delayedTenants(c, overloaded))
			d.DelayedTenants = &tenants
		}
	}
	if o.all > 0 {
		d.DelayedKeyShare = new(share(keys, o.all))
		d.OtherUtilisation = new(c.busiest())
	}
	return d
}

// busiest returns the highest utilisation of a consumer that has any of the other keys.
func (c *census) busiest() (utilisation float64) {
	for _, each := range c.cohorts {
		if each.keys == 0 {
			continue
		}
		for _, consumer := range each.consumers {
			utilisation = max(utilisation, c.Utilisations[consumer])
		}
	}
	return utilisation
}

func (c *census) delayedKeys(overloaded []bool) (keys float64) {
	for _, each := range c.cohorts {
		if each.meets(overloaded) {
			keys += each.keys
		} else {
			keys += each.held
		}
	}
	return keys
}

func (o Others) delayedTenants(c *census, overloaded []bool) (count int) {
	delayed := make([]bool, len(o.Tenants.Names))
	for _, each := range c.cohorts {
		if each.meets(overloaded) {
			for _, tenant := range each.tenants {
				delayed[tenant] = true
			}
		}
	}
	for tenant, name := range o.Tenants.Names {
		isOther := name != "" && !slices.Contains(o.Noisy, tenant)
		if isOther && (delayed[tenant] || c.heldTenants[tenant]) {
			count++
		}
	}
	return count
}
