package bench

import (
	"fmt"
	"slices"
	"sync"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/partition/routers"
)

// This file gives the model of the load its tenants, and says which of them are noisy.

// tenantsOf returns the tenants of the experiment's model. The stream must have tenants.
func (s *sharedStream) tenantsOf(e *Experiment) *keyload.Tenants {
	s = s.generated
	load := s.load(e, nil)
	return once(s, [2]any{"tenants", load}, func() *keyload.Tenants {
		if load == e.recorded() && load.Table.HasTenants() {
			return load.Tenants()
		}
		shared := sync.OnceValue(s.countSharedKeys)
		return load.TenantsBy(s.tenants.Names, func(dst []keyload.TenantShare, key int) []keyload.TenantShare {
			if key == load.Null {
				return append(dst, shared()[routers.NullKey]...)
			}
			key = streamKey(load, key)
			if tenant, owned := s.TenantOf(key); owned {
				return append(dst, keyload.TenantShare{Tenant: int(tenant), Share: 1})
			}
			return append(dst, shared()[int32(key)]...)
		})
	})
}

// countSharedKeys returns the tenants of the keys that can have several, such as a country. Only the records show those.
func (s *sharedStream) countSharedKeys() map[int32][]keyload.TenantShare {
	pairs, totals := map[[2]int32]float64{}, map[int32]float64{}
	for again, b := s.Again(), new(routers.Batch); again.Next(b); {
		for i, key := range b.Key {
			owned := false
			if key != routers.NullKey {
				_, owned = s.TenantOf(int(key))
			}
			if !owned {
				pairs[[2]int32{key, b.Tenant[i]}]++
				totals[key]++
			}
		}
	}
	shares := map[int32][]keyload.TenantShare{}
	for pair, records := range pairs {
		key, tenant := pair[0], pair[1]
		shares[key] = append(shares[key], keyload.TenantShare{Tenant: int(tenant), Share: records / totals[key]})
	}
	return shares
}

// noisyTenants returns the names of [Experiment.NoisyTenants] or of their default, which is the same for all strategies. A
// single tenant has no neighbours, and so is not noisy.
func (s *sharedStream) noisyTenants(spec replicationSpec) []string {
	if s.tenants == nil || len(s.tenants.Names) < 2 {
		return nil
	}
	// A study asks again for each of a thousand key sets.
	key := [3]any{"noisy", spec.Experiment, spec.keepNames}
	return once(s.generated, key, func() []string { return findNoisyTenants(spec, s.generated) })
}

func findNoisyTenants(spec replicationSpec, s *sharedStream) (names []string) {
	e := spec.Experiment
	for _, name := range e.NoisyTenants {
		tenant, _ := s.tenants.Find(name) // openStream has checked the names.
		names = append(names, s.tenants.Names[tenant])
	}
	if names != nil {
		return names
	}
	load, n := s.load(e, nil), e.Topic.Partitions
	g := e.groupOn(routers.Layout{{Partitions: n}}, e.Group.Consumers)
	return once(s, [3]any{"noisy", load, fmt.Sprint(g)}, func() []string {
		hashing := keyload.Setup{Group: g}
		if s.renames(spec) && len(load.Large) > 0 {
			hashing.Routing = s.keySets(e, nil).TypicalHashing(g)
		} else {
			hashing.Routing = s.hashing(load, e.Topic.Client, n)
		}
		tenants := s.tenantsOf(e)
		return []string{tenants.Names[tenants.Noisy(hashing, e.target())]}
	})
}

// indexesOf returns the indexes that some names have in a list.
func indexesOf[T int | int32](list, names []string) (indexes []T) {
	for _, name := range names {
		if i := slices.Index(list, name); i >= 0 {
			indexes = append(indexes, T(i))
		}
	}
	return indexes
}
