package strategy

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/tenancy"
)

// TenantInfo describes the tenants of a stream. Its slices are indexed by tenant.
type TenantInfo struct {
	Names []string
	Rates []float64        // mean records per second
	Owner tenancy.TenantOf // maps a key to its tenant
}

// Find returns the index of a tenant. If no record has it, the error is a [finding.Finding].
func (f *TenantInfo) Find(name partition.Name) (int32, error) {
	tenant := slices.Index(f.Names, name.Reveal())
	if tenant < 0 {
		return 0, unknownName(partition.TenantName(name.Reveal()))
	}
	return int32(tenant), nil
}

// ByRate returns the tenant indexes, highest mean rate first.
func (f *TenantInfo) ByRate() (tenants []int32) {
	for i := range f.Names {
		tenants = append(tenants, int32(i))
	}
	slices.SortStableFunc(tenants, func(a, b int32) int { return cmp.Compare(f.Rates[b], f.Rates[a]) })
	return tenants
}

// ErrNoTenants is returned when a feature needs tenants and the workload has none.
var ErrNoTenants = errors.New("the traffic has no tenants")

// A TenantSelection selects tenants by rank or by name. Set exactly one field.
type TenantSelection struct {
	Top     int              `json:"top,omitempty" jsonschema:"minimum=1,example=3" help:"Select this many of the largest tenants."`
	Tenants []partition.Name `json:"tenants,omitempty" jsonschema:"minItems=1,example=tenant-0" help:"Select these tenants."`
}

// Check returns a [*finding.FieldError] if the parameters contradict each other.
func (s TenantSelection) Check() error {
	switch {
	case s.Top > 0 && s.Tenants != nil:
		return finding.Invalid("", "remove one", "top cannot be combined with tenants")
	case s.Top == 0 && s.Tenants == nil:
		return finding.Invalid("", "add top: 3 or tenants: [tenant-0]", "no tenants are selected")
	}
	return nil
}

// find returns the indexes of the selected tenants. A tenant can be selected only if its entry in
// assigned is still [tenancy.Shared], which means that no earlier selection took it.
func (s TenantSelection) find(f *TenantInfo, assigned []int32) ([]int32, error) {
	if err := s.Check(); err != nil {
		return nil, err
	}
	if s.Top > 0 {
		free := slices.DeleteFunc(f.ByRate(), func(tenant int32) bool { return assigned[tenant] != tenancy.Shared })
		return free[:min(s.Top, len(free))], nil
	}
	var found []int32
	for i, name := range s.Tenants {
		tenant, err := f.Find(name)
		if err != nil {
			return nil, err
		}
		if assigned[tenant] != tenancy.Shared || slices.Contains(found, tenant) {
			return nil, fmt.Errorf("tenants[%d] is already selected; list each tenant once", i)
		}
		found = append(found, tenant)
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

// Check returns a [*finding.FieldError] if the parameters contradict each other.
func (d *Dedicated) Check() error {
	if d.Consumers > 0 && !d.Topics {
		return finding.Invalid("consumers", "add topics: true", "separate consumer groups need separate topics")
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
		r := tenancy.Range{Partitions: cmp.Or(d.Partitions, 1), Consumers: d.Consumers}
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

// DefaultShardSize is the default of [ShuffleShard.Partitions].
//
// The value is a judgement. A larger shard gives a tenant more throughput, and lets a noisy tenant reach more
// neighbours. On 12 partitions, there are 220 shards of 3. Another tenant shares none of a noisy tenant's partitions
// with a probability of 38%, and all of them with 0.5%.
const DefaultShardSize = 3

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
	size := cmp.Or(s.Partitions, DefaultShardSize)
	return s.wrap(info, tenancy.Shuffle{Names: info.Tenants.Names, Partitions: size, Owner: info.Tenants.Owner}.Builder)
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

// Policy implements TenantPolicy.
func (s Sharing) Policy() Sharing { return s }
