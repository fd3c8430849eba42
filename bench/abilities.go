package bench

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// This file asks a strategy what it declares through the optional interfaces of package strategy. Nothing may depend on
// the type of a strategy, or a caller's own could not compete on equal terms.

func dropsKeys(s strategy.Strategy) bool {
	d, ok := s.(strategy.KeyDropper)
	return ok && d.DropsKeys()
}

func diverts(s strategy.Strategy) bool {
	d, ok := s.(strategy.Diverter)
	return ok && d.Diverts()
}

func followsRates(s strategy.Strategy) bool {
	f, ok := s.(strategy.RateFollower)
	return ok && f.FollowsRates()
}

func keepsPartitioner(s strategy.Strategy) bool {
	k, ok := s.(strategy.PartitionerKeeper)
	return ok && k.KeepsPartitioner()
}

// threadsOf returns nil if the strategy has no threads of its own.
func threadsOf(s strategy.Strategy) *strategy.Threads {
	if u, ok := s.(strategy.ThreadUser); ok {
		return u.UsesThreads()
	}
	return nil
}

// shareGroupOf returns nil if the strategy has no share group.
func shareGroupOf(s strategy.Strategy) *strategy.ShareGroup {
	if u, ok := s.(strategy.ShareGroupUser); ok {
		return u.UsesShareGroup()
	}
	return nil
}

func changesConsumers(s strategy.Strategy) bool { return threadsOf(s) != nil || shareGroupOf(s) != nil }

// shouldDiffer reports whether a strategy is meant to place or schedule records differently than key hashing does.
func shouldDiffer(s strategy.Strategy) bool {
	_, byTenant := s.(strategy.TenantPolicy)
	return byTenant || !keepsPartitioner(s)
}

// checkDeclarations returns an error if a router contradicts what its strategy declares. The split and the moved keys
// would otherwise be wrong. A type that embeds a built-in strategy and replaces its Builder can do that by accident.
func checkDeclarations(s strategy.Strategy, phases []phase, client *keytable.Digests) error {
	keeps, drops := keepsPartitioner(s), dropsKeys(s)
	for _, p := range phases {
		if keeps && !p.placesAs(client) {
			return fmt.Errorf("strategy %q declares that it keeps the client's partitioner, but has another router; "+
				"let KeepsPartitioner return false", p.label)
		}
		if drops && p.slots > 1 && !p.splitsEveryKey() {
			return fmt.Errorf("strategy %q declares that it drops keys, but its router keeps a key on one partition; "+
				"let DropsKeys return false, or use a router that ignores keys", p.label)
		}
	}
	return nil
}

// placesAs reports whether the router fixes every key that a client hashes to the partition that the client gives it.
func (p *phase) placesAs(client *keytable.Digests) bool {
	for key := range p.keys.Len() {
		home, hashed := client.PlaceKey(key, p.partitions).Partition()
		slot, fixed := routers.FixedSlot(p.router, key)
		if hashed && (!fixed || int(slot) != home) {
			return false
		}
	}
	return true
}

func (p *phase) splitsEveryKey() bool {
	for key := range p.keys.Len() {
		if !routers.SplitsKey(p.router, key) {
			return false
		}
	}
	return true
}
