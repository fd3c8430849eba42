package keyload

import (
	"encoding/binary"
	"slices"

	"github.com/keyspread/keyspread/bench/metrics"
)

// This file counts the keys and tenants that are delayed because they share an overloaded consumer with a hot key or a noisy
// tenant, or because a quota throttles them. [metrics.Delay] defines the figures. Which consumers are overloaded is either
// calculated in overload.go, or measured in a simulation.

// Others is the set of keys whose delay is counted, which this file calls the other keys.
//
// A key whose peak alone exceeds the target rate of one thread is too large: no routing that keeps it in order can bring it
// within the target. All remaining keys are the other keys, which a better routing can protect from those. The set depends
// only on the traffic, so one Others serves for comparing several routings.
type Others struct {
	TooLarge []TopKey // the keys that are too large, largest first; there are at most [TopKeys]

	Tenants  *Tenants // the tenants of the keys; nil if delayed tenants are not to be counted
	Noisy    []int    // the tenants that cause the overload, and so never count as delayed
	HeldBack []bool   // for each tenant, whether a quota throttles it, which delays all of its keys; may be nil
	// SlotFor returns the slot to which one tenant sends a key that several tenants use. It is nil unless the router chooses
	// the slot by tenant.
	SlotFor func(key, tenant int) int

	traffic    *Traffic
	isOther    []bool  // for each key, whether it is one of the other keys
	all, small float64 // the number of other keys, and how many of those are not in Traffic.Large
}

// Others returns the keys whose peak rate is at most limit, which is the target rate of one thread. It takes a pass over all
// keys. To count delayed tenants too, set Tenants and the fields after it in a copy of the result.
func (t *Traffic) Others(limit float64) Others {
	limit *= 1 + roundingSlack
	o := Others{traffic: t, isOther: make([]bool, t.Keys)}
	for key := range t.Keys {
		if key != t.Null && !t.Table.IsUnlisted(key) && t.recordsOf(key) > 0 {
			// Judge the key by the topic's busiest window. Only the top keys have known peaks of their own, and the next loop
			// corrects those.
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

// keys returns the number of other keys that one key of the table represents. That is 0 or 1, unless the table is a sample.
func (o Others) keys(key int) float64 {
	if !o.isOther[key] {
		return 0
	}
	return float64(o.traffic.Table.Represents(key))
}

// Delay returns the share of the other keys and the number of tenants that are delayed under a routing and its consumers. It
// takes a pass over the keys, and up to two over the rows of a trace.
//
// A routing for a key set does not place the small keys individually; see [Routing.SlotsOf]. Their number on each slot is then
// taken to be proportional to their load there, and no tenants are counted.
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

// DelayBy is like [Others.Delay] for a caller that already knows which consumers are overloaded, such as a simulation. slotsOf
// returns the slots of a hashed key, or none if its records can go to any slot.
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

// add counts a key and its tenants in the cohort for its slots.
func (o Others) add(c *census, key int, slots []int) {
	var shares []TenantShare
	if o.Tenants != nil && (len(c.Windows) > 0 || o.HeldBack != nil || len(slots) != 1) { // Otherwise the tenants change no figure.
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
		if len(c.Windows) > 0 { // Without an overload, skipping this saves an entry for each of a million keys.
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

// A cohort is a set of other keys whose records go to the same consumers, so that an overload delays all of them or none.
type cohort struct {
	consumers  []int   // the consumers that receive their records
	keys, held float64 // the number of keys, and how many of those a quota throttles
	tenants    []int32 // the tenants that send these keys
}

// meets reports whether any of the cohort's consumers is overloaded. The argument has an element for each consumer.
func (c *cohort) meets(overloaded []bool) bool {
	return slices.ContainsFunc(c.consumers, func(consumer int) bool { return overloaded[consumer] })
}

// A census divides the other keys into cohorts. The delay in each window can then be found from the few cohorts, without
// another pass over the keys.
type census struct {
	Overload
	cohorts     []cohort       // one for each consumer, followed by one for each list of several slots that a key has
	bySlots     map[string]int // the index in cohorts for each such list, encoded as a string
	heldTenants map[int]bool   // the throttled tenants that send at least one of the other keys
}

func newCensus(overload Overload) *census {
	consumers := EachAlone(len(overload.Utilisations)).Owners
	c := &census{Overload: overload, cohorts: make([]cohort, len(consumers)), bySlots: map[string]int{}, heldTenants: map[int]bool{}}
	for i := range consumers {
		c.cohorts[i].consumers = consumers[i : i+1]
	}
	return c
}

// cohortOn returns the cohort for a key that goes to the given slots, and creates it if necessary. An empty list means all
// slots. The pointer is valid until the next call.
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

// delayOf returns the figures for a census to which all keys have been added. Each figure is for its own worst window.
func (o Others) delayOf(c *census) (d metrics.Delay) {
	for i, each := range c.cohorts {
		slices.Sort(each.tenants)
		c.cohorts[i].tenants = slices.Compact(each.tenants)
	}
	var keys float64
	var tenants int
	calm := make([]bool, len(c.Utilisations)) // Also try a window without any overload, in which a quota still delays keys.
	for _, overloaded := range append(slices.Clip(c.Windows), calm) {
		keys = max(keys, c.delayedKeys(overloaded))
		if o.Tenants != nil && len(o.Tenants.Names) > 1 { // A single tenant has no other tenant to delay.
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

// busiest returns the highest utilisation among the consumers that receive any of the other keys.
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

// delayedKeys returns the number of other keys that are delayed while the given consumers are overloaded.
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

// delayedTenants returns the number of tenants that have a delayed key while the given consumers are overloaded. It counts
// neither the noisy tenants, nor the records without a tenant.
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
