package strategy

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/tenancy"
)

// TenantInfo describes the tenants of a stream. A tenant is identified by its index in Names.
type TenantInfo struct {
	Names []string         // the name of each tenant; the empty name stands for the records without a tenant
	Rates []float64        // the mean records/s of each tenant
	Owner tenancy.TenantOf // returns the tenant of a key index, and false unless the key has exactly one
	Noisy []int32          // the tenants from which the others need protection; empty if there is only one tenant

	// Alias returns the name that a router should hash for a tenant. For a generated tenant, that name changes with each
	// renaming of the generated keys, so that no strategy profits from a lucky hash. If Alias is nil, hash the name in Names.
	Alias func(tenant int) string
}

// aliases returns the names under which a router sees the tenants, by index.
func (f *TenantInfo) aliases() []string {
	names := slices.Clone(f.Names)
	if f.Alias != nil {
		for tenant := range names {
			names[tenant] = f.Alias(tenant)
		}
	}
	return names
}

// Find returns the index of the tenant with the given name. If there is no such tenant, the error is a [finding.Finding] with
// the code [finding.UnknownName].
func (f *TenantInfo) Find(name partition.Name) (int32, error) {
	tenant := slices.Index(f.Names, name.Reveal())
	if tenant < 0 {
		return 0, unknownName(partition.TenantName(name.Reveal()))
	}
	return int32(tenant), nil
}

// byRate returns the tenant indexes, highest mean rate first.
func (f *TenantInfo) byRate() (tenants []int32) {
	for i := range f.Names {
		tenants = append(tenants, int32(i))
	}
	slices.SortStableFunc(tenants, func(a, b int32) int { return cmp.Compare(f.Rates[b], f.Rates[a]) })
	return tenants
}

// ErrNoTenants is returned if a strategy or a setting needs tenants, and the traffic has none. Test for it with [errors.Is].
var ErrNoTenants = errors.New("the traffic has no tenants")

// ErrNoSelection is wrapped by the error for a [TenantSelection] in which neither field is set.
var ErrNoSelection = errors.New("no tenants are selected")

// A TenantSelection selects either the Top tenants with the highest mean rates, or the Tenants that it names with
// [partition.TenantName]. Set exactly one of the two fields. Only [Dedicated] also accepts the zero value.
type TenantSelection struct {
	Top     int              `json:"top,omitempty" jsonschema:"minimum=1,example=3" help:"Select this many of the largest tenants."`
	Tenants []partition.Name `json:"tenants,omitempty" jsonschema:"minItems=1,example=tenant-0" help:"Select these tenants."`
}

// Check returns a [*finding.FieldError] if the parameters contradict each other.
func (s TenantSelection) Check() error {
	switch {
	case s.Top > 0 && s.Tenants != nil:
		return finding.Exclusive("Top", "Tenants")
	case s.Top == 0 && s.Tenants == nil:
		return &finding.FieldError{Problem: ErrNoSelection.Error(), Fix: "set Top or Tenants", Err: ErrNoSelection}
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
		free := slices.DeleteFunc(f.byRate(), func(tenant int32) bool { return assigned[tenant] != tenancy.Shared })
		return free[:min(s.Top, len(free))], nil
	}
	var found []int32
	for i, name := range s.Tenants {
		tenant, err := f.Find(name)
		if err != nil {
			return nil, err
		}
		if assigned[tenant] != tenancy.Shared || slices.Contains(found, tenant) {
			return nil, finding.Invalid(fmt.Sprintf("Tenants[%d]", i), "list each tenant once", "is already selected")
		}
		found = append(found, tenant)
	}
	return found, nil
}

// Dedicated moves each selected tenant to a topic of its own, which is read by additional consumers. All other tenants stay on
// the main topic.
//
// The zero value selects the noisy tenants, from which the others need protection; see bench.Experiment.NoisyTenants. It adds
// enough consumers for their peak rate, with the headroom of [TenantRoom].
type Dedicated struct {
	TenantSelection
	Partitions int `json:"partitions,omitempty" jsonschema:"minimum=1,maximum=10000,example=2" help:"Partitions of each tenant's topic. Default: one per consumer."`
	Consumers  int `json:"consumers,omitempty" jsonschema:"minimum=1,example=2" help:"Consumers of each tenant's topic. Default: one per partition, or enough for the tenant's peak."`
	Sharing
}

// Check returns a [*finding.FieldError] if the parameters contradict each other.
func (d *Dedicated) Check() error {
	if d.Top == 0 && d.Tenants == nil {
		return d.Sharing.Check()
	}
	return cmp.Or(d.TenantSelection.Check(), d.Sharing.Check())
}

func (d *Dedicated) selected(f *TenantInfo) ([]int32, error) {
	if d.Top == 0 && d.Tenants == nil {
		return f.Noisy, nil
	}
	return d.find(f, f.noRanges().Of)
}

// Sized implements Sizer.
func (d *Dedicated) Sized(info StreamInfo) (_ Strategy, err error) {
	sized := *d
	if err := d.checkFor(info); err != nil {
		return nil, err
	}
	selected, err := d.selected(info.Tenants)
	if err != nil {
		return nil, err
	}
	sized.Consumers = cmp.Or(d.Consumers, d.Partitions)
	if sized.Consumers == 0 {
		peaks := info.TenantPeaks()
		for _, tenant := range selected {
			sized.Consumers = max(sized.Consumers, peaks.consumersFor(info, tenant, 1))
		}
	}
	sized.Partitions = cmp.Or(d.Partitions, sized.Consumers)
	sized.Sharing, err = d.WithDefaults(info, &sized)
	return &sized, err
}

// Builder implements Strategy.
func (d *Dedicated) Builder(info StreamInfo) (routers.Builder, error) {
	sized, err := d.Sized(info)
	if err != nil {
		return nil, err
	}
	d = sized.(*Dedicated)
	s := info.Tenants.noRanges()
	selected, _ := d.selected(info.Tenants) // Sized has checked the selection.
	for _, tenant := range selected {
		s.Of[tenant] = int32(len(s.Ranges))
		topic := cmp.Or(info.Tenants.Names[tenant], "no-tenant")
		s.Ranges = append(s.Ranges, tenancy.Range{Partitions: d.Partitions, Consumers: d.Consumers, Topic: topic})
	}
	return d.wrap(info, s.Builder)
}

func (d *Dedicated) detail() string {
	if d.Consumers == 0 {
		return ""
	}
	return units.Plural(d.Consumers, "consumer")
}

// noRanges returns ranges in which all tenants still share the topic.
func (f *TenantInfo) noRanges() tenancy.Ranges {
	return tenancy.Ranges{Of: slices.Repeat([]int32{tenancy.Shared}, len(f.Names)), Owner: f.Owner}
}

// PerTenant reserves the last partitions of the topic for large tenants. All other tenants share the first partitions. Unlike
// [Dedicated], it adds no topic and no consumers.
type PerTenant struct {
	// Pools lists the reserved ranges of partitions. If it is nil, each tenant whose peak rate needs 40% of a consumer's
	// capacity gets a pool, as long as the group has consumers to spare.
	Pools []Pool `json:"pools,omitempty" jsonschema:"minItems=1" help:"Reserved partitions. Default: a pool for each tenant that needs 40% of a consumer, as far as they fit."`
	Sharing
}

// A Pool is a range of partitions that [PerTenant] reserves for one tenant, or for a tier of several tenants. Partitions and
// one field of the selection are required. Top skips the tenants that are in an earlier pool.
type Pool struct {
	TenantSelection
	Partitions int `json:"partitions" jsonschema:"minimum=1,maximum=10000,example=4" help:"Partitions that the selected tenants share."`
}

// Sized implements Sizer.
func (t *PerTenant) Sized(info StreamInfo) (_ Strategy, err error) {
	sized := *t
	if err := t.checkFor(info); err != nil {
		return nil, err
	}
	if t.Pools == nil {
		sized.Pools = info.TenantPeaks().pools(info)
	}
	sized.Sharing, err = t.WithDefaults(info, &sized)
	return &sized, err
}

// Builder implements Strategy.
func (t *PerTenant) Builder(info StreamInfo) (routers.Builder, error) {
	sized, err := t.Sized(info)
	if err != nil {
		return nil, err
	}
	s := info.Tenants.noRanges()
	for i, pool := range sized.(*PerTenant).Pools {
		selected, err := pool.find(info.Tenants, s.Of)
		if err != nil {
			return nil, finding.Within(fmt.Sprintf("Pools[%d]", i), err)
		}
		for _, tenant := range selected {
			s.Of[tenant] = int32(i)
		}
		s.Ranges = append(s.Ranges, tenancy.Range{Partitions: pool.Partitions})
	}
	return t.wrap(info, s.Builder)
}

func (t *PerTenant) detail() string {
	if t.Pools == nil {
		return ""
	}
	if len(t.Pools) == 0 {
		return "no pool"
	}
	reserved := 0
	for _, pool := range t.Pools {
		reserved += pool.Partitions
	}
	return units.Plural(reserved, "partition")
}

// DefaultShardSize is the default of [ShuffleShard.Partitions].
//
// A larger shard gives a tenant more throughput, but also lets a noisy tenant delay more of the others. A topic of 12
// partitions has 220 different shards of 3. Another tenant then shares none of a noisy tenant's partitions with a probability
// of 38%, and all of them with a probability of 0.5%.
const DefaultShardSize = 3

// ShuffleShard limits each tenant to a few partitions, called its shard, which follow from a hash of the tenant's name. A
// noisy tenant can then overload only its own shard. But a keyed record cannot fail over to another partition, so every tenant
// that shares a partition with the noisy one can still be delayed. See [tenancy.Shuffle].
type ShuffleShard struct {
	Partitions int `json:"partitions,omitempty" jsonschema:"minimum=1,maximum=10000,example=3" help:"Partitions per tenant. Default 3."`
	Sharing
}

// Builder implements Strategy.
func (s *ShuffleShard) Builder(info StreamInfo) (routers.Builder, error) {
	if info.Tenants == nil {
		return nil, ErrNoTenants
	}
	size := cmp.Or(s.Partitions, DefaultShardSize)
	return s.wrap(info, tenancy.Shuffle{Names: info.Tenants.aliases(), Partitions: size, Owner: info.Tenants.Owner}.Builder)
}

// Sized implements Sizer.
func (s *ShuffleShard) Sized(info StreamInfo) (Strategy, error) {
	sharing, err := s.WithDefaults(info, s)
	return &ShuffleShard{cmp.Or(s.Partitions, DefaultShardSize), sharing}, err
}

func (s *ShuffleShard) detail() string {
	return fmt.Sprint(cmp.Or(s.Partitions, DefaultShardSize), " each")
}

// FairQueue keeps the client's partitioner, and lets the tenants of each consumer take turns (deficit round-robin) instead of
// processing records in the order of their arrival.
//
// A partition can only be read in order. So to reach the record of a quiet tenant, the consumer must hold all earlier
// unfinished records in a buffer. Once the backlog of a noisy tenant fills that buffer, all tenants wait. Records that are
// throttled by a quota at the consumers take room in the buffer too. If each partition has a thread of its own, each thread
// has a buffer.
type FairQueue struct {
	Buffer int    `json:"buffer,omitempty" jsonschema:"minimum=1,maximum=100000000,example=10000" help:"Unfinished records at which all tenants wait. Default 10000."`
	Quota  *Quota `json:"quota,omitempty" help:"Per-tenant rate limit. Default: unlimited."`
}

// Sized implements Sizer.
func (f *FairQueue) Sized(info StreamInfo) (Strategy, error) {
	sharing, err := f.Policy().WithDefaults(info, f)
	return &FairQueue{Buffer: f.Buffer, Quota: sharing.Quota}, err
}

// Builder implements Strategy.
func (*FairQueue) Builder(info StreamInfo) (routers.Builder, error) {
	return info.ClientBuilder(), nil
}

// Policy implements TenantPolicy.
func (f *FairQueue) Policy() Sharing { return Sharing{Quota: f.Quota, Fair: true, Buffer: f.Buffer} }

// Sharing holds the options that can be added to the strategies that route by tenant: [Dedicated], [PerTenant] and
// [ShuffleShard]. The zero value adds none.
type Sharing struct {
	Salted *Salted `json:"salted,omitempty" help:"Salt hot keys within their tenant's partitions."`
	Quota  *Quota  `json:"quota,omitempty" help:"Per-tenant rate limit. Default: unlimited."`
	// Fair lets the tenants of each consumer take turns, as in a [FairQueue].
	Fair bool `json:"fair,omitempty" help:"Each consumer's tenants take turns."`
	// Buffer is the size of that queue's buffer, in records. The default is 10,000. Set it only together with Fair.
	Buffer int `json:"buffer,omitempty" jsonschema:"minimum=1,maximum=100000000,example=10000" help:"As for fair-queue."`
}

// Check returns a [*finding.FieldError] if the parameters contradict each other.
func (s Sharing) Check() error {
	switch {
	case s.Buffer < 0:
		return finding.Invalid("Buffer", fmt.Sprint("use a size such as ", DefaultBuffer), "%d must be at least 1", s.Buffer)
	case s.Buffer > 0 && !s.Fair:
		return finding.Conflict("Buffer", "Fair", "set Fair to true, or remove Buffer",
			"%d has no effect without fair queuing", s.Buffer)
	}
	return nil
}

// additions continues a [Label] with the options that are set.
func (s Sharing) additions() (names []string) {
	if s.Salted != nil {
		names = append(names, "salted")
	}
	if s.Quota != nil {
		names = append(names, "quota")
	}
	if s.Fair {
		names = append(names, "fair")
	}
	return names
}

func (s Sharing) checkFor(info StreamInfo) error {
	if info.Tenants == nil {
		return ErrNoTenants
	}
	if err := s.Check(); err != nil || s.Quota == nil {
		return err
	}
	return finding.Within("Quota", s.Quota.Check())
}

// WithDefaults returns a copy of s in which a quota without a rate has the default rates of [Quota]. Those rates depend on
// where the records go, so routing must be the strategy that routes them.
//
// It returns [ErrNoTenants] if the traffic has no tenants, and a [*finding.FieldError] if s is invalid.
func (s Sharing) WithDefaults(info StreamInfo, routing Strategy) (Sharing, error) {
	if err := s.checkFor(info); err != nil {
		return s, err
	}
	if s.Quota == nil || s.Quota.Rate.PerSecond != 0 || info.Quotas == nil {
		return s, nil
	}
	quotas, err := info.Quotas(routing)
	if err != nil {
		return s, err
	}
	rates := QuotaOf(quotas)
	s.Quota = new(*s.Quota)
	s.Quota.Rate, s.Quota.Tenants = rates.Rate, rates.Tenants
	return s, nil
}

// wrap builds a tenant router around the client's partitioner, which it first salts if s.Salted is set.
func (s Sharing) wrap(info StreamInfo, wrap func(routers.Builder) routers.Builder) (routers.Builder, error) {
	within := info.ClientBuilder()
	if s.Salted != nil {
		var err error
		// The peaks are those of the whole topic, and say nothing about the partitions of one tenant.
		if within, err = s.Salted.blindBuilder(info); err != nil {
			return nil, finding.Within("Salted", err)
		}
	}
	return wrap(within), nil
}

// Policy implements TenantPolicy.
func (s Sharing) Policy() Sharing { return s }
