package strategy

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/tenancy"
	"github.com/keyspread/keyspread/tenancy/fairqueue"
)

// TenantInfo describes the tenants of a stream. Its slices are indexed by tenant.
type TenantInfo struct {
	Names []string
	Rates []float64        // mean records per second
	Owner tenancy.TenantOf // maps a key to its tenant
}

// Unnamed returns the index that stands for records without a tenant, or -1.
func (f *TenantInfo) Unnamed() int32 { return int32(slices.Index(f.Names, "")) }

// ByRate returns the tenant indexes, highest mean rate first.
func (f *TenantInfo) ByRate() (tenants []int32) {
	for i := range f.Names {
		tenants = append(tenants, int32(i))
	}
	slices.SortStableFunc(tenants, func(a, b int32) int { return cmp.Compare(f.Rates[b], f.Rates[a]) })
	return tenants
}

// ErrNoTenants is returned when a feature needs tenants and the workload has none.
var ErrNoTenants = errors.New("the workload has no tenants; add workload.tenants: {count: 200}")

// A TenantSelection selects tenants by rank or by name. Set exactly one field.
type TenantSelection struct {
	Top     int      `json:"top,omitempty" jsonschema:"minimum=1,example=3" help:"Select this many of the largest tenants."`
	Tenants []string `json:"tenants,omitempty" jsonschema:"minItems=1,example=tenant-0" help:"Select these tenants."`
}

// Check implements config.Checker.
func (s TenantSelection) Check() (string, *config.Problem) {
	switch {
	case s.Top > 0 && s.Tenants != nil:
		return "", config.Problemf("remove one", "top cannot be combined with tenants")
	case s.Top == 0 && s.Tenants == nil:
		return "", config.Problemf("add top: 3 or tenants: [tenant-0]", "no tenants are selected")
	}
	return "", nil
}

// find returns the indexes of the selected tenants. A tenant can be selected only if its entry in
// assigned is still [tenancy.Shared], which means that no earlier selection took it.
func (s TenantSelection) find(f *TenantInfo, assigned []int32) ([]int32, error) {
	if s.Top > 0 {
		free := slices.DeleteFunc(f.ByRate(), func(tenant int32) bool { return assigned[tenant] != tenancy.Shared })
		return free[:min(s.Top, len(free))], nil
	}
	var found []int32
	for i, name := range s.Tenants {
		tenant := slices.Index(f.Names, name)
		switch {
		case tenant < 0:
			return nil, fmt.Errorf("tenants[%d]: unknown tenant %s", i, config.Quote(name))
		case assigned[tenant] != tenancy.Shared || slices.Contains(found, int32(tenant)):
			return nil, fmt.Errorf("tenants[%d]: %s is already selected; list each tenant once", i, config.Quote(name))
		}
		found = append(found, int32(tenant))
	}
	return found, nil
}

// Dedicated reserves partitions for each selected tenant.
type Dedicated struct {
	TenantSelection
	Partitions int  `json:"partitions,omitempty" jsonschema:"minimum=1,maximum=10000,example=2" help:"Partitions per selected tenant. Default 1."`
	Topics     bool `json:"topics,omitempty" help:"Give each selected tenant a separate topic instead of the last partitions."`
	Consumers  int  `json:"consumers,omitempty" jsonschema:"minimum=1,example=2" help:"Size of a separate consumer group per topic. Default: use the main group."`
	Sharing
}

// Check implements config.Checker.
func (d *Dedicated) Check() (string, *config.Problem) {
	if d.Consumers > 0 && !d.Topics {
		return "consumers", config.Problemf("add topics: true", "separate consumer groups need separate topics")
	}
	return d.TenantSelection.Check()
}

// Builder implements Strategy.
func (d *Dedicated) Builder(info StreamInfo) (partition.Builder, error) {
	if info.Tenants == nil {
		return nil, ErrNoTenants
	}
	s := tenancy.Ranges{Of: slices.Repeat([]int32{tenancy.Shared}, len(info.Tenants.Names)), Owner: info.Tenants.Owner}
	selected, err := d.find(info.Tenants, s.Of)
	if err != nil {
		return nil, err
	}
	for _, tenant := range selected {
		r := tenancy.Range{Partitions: d.Partitions, Consumers: d.Consumers}
		if d.Topics {
			r.Topic = info.Tenants.Names[tenant]
		}
		s.Of[tenant] = int32(len(s.Ranges))
		s.Ranges = append(s.Ranges, r)
	}
	return d.wrap(info, s.Builder)
}

// Tiered reserves partitions for groups of tenants.
type Tiered struct {
	Tiers []Tier `json:"tiers" jsonschema:"minItems=1" help:"Groups of tenants. All other tenants share the remaining partitions."`
	Sharing
}

// A Tier is a group of tenants that share reserved partitions.
type Tier struct {
	TenantSelection
	Partitions int `json:"partitions" jsonschema:"minimum=1,maximum=10000,example=4" help:"Partitions for the whole tier."`
}

// Builder implements Strategy.
func (t *Tiered) Builder(info StreamInfo) (partition.Builder, error) {
	if info.Tenants == nil {
		return nil, ErrNoTenants
	}
	s := tenancy.Ranges{Of: slices.Repeat([]int32{tenancy.Shared}, len(info.Tenants.Names)), Owner: info.Tenants.Owner}
	for i, tier := range t.Tiers {
		selected, err := tier.find(info.Tenants, s.Of)
		if err != nil {
			return nil, fmt.Errorf("tiers[%d]: %w", i, err)
		}
		for _, tenant := range selected {
			s.Of[tenant] = int32(i)
		}
		s.Ranges = append(s.Ranges, tenancy.Range{Partitions: tier.Partitions})
	}
	return t.wrap(info, s.Builder)
}

// ShuffleShard limits each tenant to a pseudo-random subset of the partitions.
type ShuffleShard struct {
	Partitions int `json:"partitions,omitempty" jsonschema:"minimum=1,maximum=10000,example=3" help:"Partitions per tenant. Default 3."`
	Sharing
}

// Builder implements Strategy.
func (s *ShuffleShard) Builder(info StreamInfo) (partition.Builder, error) {
	if info.Tenants == nil {
		return nil, ErrNoTenants
	}
	return s.wrap(info,
		tenancy.Shuffle{Names: info.Tenants.Names, Partitions: s.Partitions, Owner: info.Tenants.Owner}.Builder)
}

// Shared lets all tenants use all partitions.
type Shared struct{ Sharing }

// Builder implements Strategy.
func (s *Shared) Builder(info StreamInfo) (partition.Builder, error) {
	if info.Tenants == nil {
		return nil, ErrNoTenants
	}
	return s.wrap(info, func(within partition.Builder) partition.Builder { return within })
}

// Sharing holds the options that all tenant strategies support.
type Sharing struct {
	Salted *Salted      `json:"salted,omitempty" help:"Salt hot keys within their tenant's partitions."`
	Quota  *TenantQuota `json:"quota,omitempty" help:"Per-tenant rate limit. Default: unlimited."`
	Fair   bool         `json:"fair,omitempty" help:"Consumers serve tenants by deficit round-robin with unlimited read-ahead, instead of in arrival order."`
}

// wrap builds a tenant router around the client's partitioner, which it first salts if s.Salted is set.
func (s Sharing) wrap(info StreamInfo, wrap func(partition.Builder) partition.Builder) (partition.Builder, error) {
	within := info.ClientBuilder()
	if s.Salted != nil {
		var err error
		if within, err = s.Salted.Builder(info); err != nil {
			return nil, err
		}
	}
	return wrap(within), nil
}

// Admission implements TenantPolicy.
func (s Sharing) Admission() (*Admission, error) {
	if s.Quota == nil || s.Quota.At == atConsumers {
		return nil, nil
	}
	return s.Quota.admission()
}

// Scheduling implements TenantPolicy.
func (s Sharing) Scheduling() (d Scheduling) {
	if s.Quota != nil && s.Quota.At == atConsumers {
		d.Quota = s.Quota.admission
	}
	if s.Fair {
		d.FairQueue = new(fairqueue.Options)
	}
	return d
}

// RoutesKeys reports whether the named built-in strategy only places keys, and so suits any
// scenario. The others need tenants or change the consumers.
func RoutesKeys(name string) bool {
	switch new(Spec).Choose(name).(type) {
	case TenantPolicy, *Threads, *ShareGroup:
		return false
	}
	return true
}
