package strategy

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/tenancy"
)

// TenantInfo are what a strategy may know of the tenants of a stream.
type TenantInfo struct {
	Names []string
	Rates []float64        // mean records/s of each over the run
	Owner tenancy.TenantOf // of the stream's keys
}

// Unnamed returns the number of the tenant without a name, -1 if all have one.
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
var ErrNoTenants = errors.New("the workload has no tenants: write for example workload.tenants: {count: 200}")

// A TenantSelection says which tenants are meant: one of top and tenants.
type TenantSelection struct {
	Top     int      `json:"top,omitempty" jsonschema:"minimum=1,example=3" jsonschema_description:"The so many tenants with the most records."`
	Tenants []string `json:"tenants,omitempty" jsonschema:"minItems=1,example=tenant-0" jsonschema_description:"Tenants by name."`
}

// Rules lists the invalid combinations of fields.
func (TenantSelection) Rules() []config.Rule {
	return []config.Rule{
		config.Forbid("top tenants", "", "top cannot be combined with tenants", "remove one"),
		config.Forbid("!top !tenants", "", "no tenants are selected", "add top: 3 or tenants: [tenant-0]"),
	}
}

// find returns the numbers of the tenants that are meant, without those that have a
// number other than [tenancy.Shared] already.
func (s TenantSelection) find(f *TenantInfo, of []int32) ([]int32, error) {
	if s.Top > 0 {
		free := slices.DeleteFunc(f.ByRate(), func(tenant int32) bool { return of[tenant] != tenancy.Shared })
		return free[:min(s.Top, len(free))], nil
	}
	var found []int32
	for i, name := range s.Tenants {
		tenant := slices.Index(f.Names, name)
		switch {
		case tenant < 0:
			return nil, fmt.Errorf("tenants[%d]: there is no tenant %s", i, config.Quote(name))
		case of[tenant] != tenancy.Shared || slices.Contains(found, int32(tenant)):
			return nil, fmt.Errorf("tenants[%d]: %s is among the tenants before: name each once", i, config.Quote(name))
		}
		found = append(found, int32(tenant))
	}
	return found, nil
}

// Dedicated gives some tenants partitions of their own: see [tenancy.Ranges].
type Dedicated struct {
	TenantSelection
	Partitions int  `json:"partitions,omitempty" jsonschema:"minimum=1,maximum=10000,example=2" jsonschema_description:"Of each of these tenants: the last ones of the topic, unless each has a topic of its own. Default 1."`
	Topics     bool `json:"topics,omitempty" jsonschema_description:"Each of these tenants has a topic of its own, with its name."`
	Members    int  `json:"members,omitempty" jsonschema:"minimum=1,example=2" jsonschema_description:"Consumers of each such topic, in a group of their own. Default: the consumers of the first topic."`
	Sharing
}

// Rules lists the invalid combinations of fields.
func (Dedicated) Rules() []config.Rule {
	return append(slices.Concat(TenantSelection{}.Rules(), Sharing{}.Rules()),
		config.Forbid("members !topics=true", "members", "separate consumer groups need separate topics",
			"add topics: true"),
	)
}

// Builder implements Strategy.
func (d *Dedicated) Builder(at StreamInfo) (partition.Builder, error) {
	if at.Tenants == nil {
		return nil, ErrNoTenants
	}
	s := tenancy.Ranges{Of: slices.Repeat([]int32{tenancy.Shared}, len(at.Tenants.Names)), Owner: at.Tenants.Owner}
	selected, err := d.find(at.Tenants, s.Of)
	if err != nil {
		return nil, err
	}
	for _, tenant := range selected {
		r := tenancy.Range{Partitions: d.Partitions, Members: d.Members}
		if d.Topics {
			r.Topic = at.Tenants.Names[tenant]
		}
		s.Of[tenant] = int32(len(s.Ranges))
		s.Ranges = append(s.Ranges, r)
	}
	return d.wrap(at, s.Builder)
}

// Tiered gives groups of tenants partitions of their own: see [tenancy.Ranges].
type Tiered struct {
	Tiers []Tier `json:"tiers" jsonschema:"minItems=1" jsonschema_description:"Groups of tenants with their partitions; all others share the rest."`
	Sharing
}

// Check implements config.Checker.
func (t *Tiered) Check() (string, *config.Problem) {
	for i, tier := range t.Tiers {
		if tier.Topic != "" && slices.ContainsFunc(t.Tiers[:i], func(before Tier) bool { return before.Topic == tier.Topic }) {
			return config.Item("tiers", i) + ".topic", config.Problemf("name another topic, or make one tier of both", "%s is that of another tier", config.Quote(tier.Topic))
		}
	}
	return "", nil
}

// A Tier is a group of tenants that are served alike.
type Tier struct {
	TenantSelection
	Partitions int    `json:"partitions" jsonschema:"minimum=1,maximum=10000,example=4" jsonschema_description:"Of all tenants of the tier together."`
	Topic      string `json:"topic,omitempty" jsonschema_description:"Name of a topic of their own. Default: the last partitions of the topic."`
	Members    int    `json:"members,omitempty" jsonschema:"minimum=1,example=2" jsonschema_description:"Consumers of that topic, in a group of their own. Default: the consumers of the first topic."`
}

// Rules lists the invalid combinations of fields.
func (Tier) Rules() []config.Rule {
	return append(TenantSelection{}.Rules(),
		config.Forbid("members !topic", "members", "a separate consumer group needs a separate topic",
			"add topic: NAME"),
	)
}

// Builder implements Strategy.
func (t *Tiered) Builder(at StreamInfo) (partition.Builder, error) {
	if at.Tenants == nil {
		return nil, ErrNoTenants
	}
	s := tenancy.Ranges{Of: slices.Repeat([]int32{tenancy.Shared}, len(at.Tenants.Names)), Owner: at.Tenants.Owner}
	for i, tier := range t.Tiers {
		selected, err := tier.find(at.Tenants, s.Of)
		if err != nil {
			return nil, fmt.Errorf("tiers[%d]: %w", i, err)
		}
		for _, tenant := range selected {
			s.Of[tenant] = int32(i)
		}
		s.Ranges = append(s.Ranges, tenancy.Range{Partitions: tier.Partitions, Topic: tier.Topic, Members: tier.Members})
	}
	return t.wrap(at, s.Builder)
}

// ShuffleShard gives each tenant a few of all partitions: see [tenancy.Shuffle].
type ShuffleShard struct {
	Partitions int `json:"partitions,omitempty" jsonschema:"minimum=1,maximum=10000,example=3" jsonschema_description:"Of each tenant. Default 3."`
	Sharing
}

// Builder implements Strategy.
func (s *ShuffleShard) Builder(at StreamInfo) (partition.Builder, error) {
	if at.Tenants == nil {
		return nil, ErrNoTenants
	}
	return s.wrap(at, tenancy.Shuffle{Names: at.Tenants.Names, Partitions: s.Partitions, Owner: at.Tenants.Owner}.Builder)
}

// Shared leaves tenants where the client places them.
type Shared struct{ Sharing }

// Builder implements Strategy.
func (s *Shared) Builder(at StreamInfo) (partition.Builder, error) {
	if at.Tenants == nil {
		return nil, ErrNoTenants
	}
	return s.wrap(at, func(within partition.Builder) partition.Builder { return within })
}

// Sharing is what can be done for tenants on the partitions that they have in common.
type Sharing struct {
	Salted  *Salted        `json:"salted,omitempty" jsonschema_description:"Splits hot keys within the partitions of their tenant. Default: none is."`
	Quota   *TenantQuota   `json:"quota,omitempty" jsonschema_description:"How much each tenant may send. Default: any."`
	Fair    bool           `json:"fair,omitempty" jsonschema_description:"Consumers take turns between tenants who have records waiting, for the same time each (deficit round robin), however far they must read ahead. Default: records are taken in the order in which they arrive."`
	Weights []TenantWeight `json:"weights,omitempty" jsonschema:"minItems=1" jsonschema_description:"Tenants with longer turns, with fair."`
}

// Rules lists the invalid combinations of fields.
func (Sharing) Rules() []config.Rule {
	return []config.Rule{
		config.Forbid("weights !fair=true", "weights", "applies only to fair queuing", "add fair: true"),
	}
}

// wrap wraps a strategy for tenants around what places records within.
func (s Sharing) wrap(at StreamInfo, wrap func(partition.Builder) partition.Builder) (partition.Builder, error) {
	within := at.ClientBuilder()
	if s.Salted != nil {
		var err error
		if within, err = s.Salted.Builder(at); err != nil {
			return nil, err
		}
	}
	return wrap(within), nil
}

// Admission implements Admitting.
func (s Sharing) Admission(at StreamInfo) (*Admission, error) {
	if s.Quota == nil || s.Quota.At == atConsumers {
		return nil, nil
	}
	return s.Quota.admission(at.Tenants)
}

// Scheduling implements Disciplined.
func (s Sharing) Scheduling(at StreamInfo) (d Scheduling, err error) {
	if s.Quota != nil && s.Quota.At == atConsumers {
		d.Quota = func() (*Admission, error) { return s.Quota.admission(at.Tenants) }
	}
	if s.Fair {
		d.FairQueue, err = fairQueueOptions(at.Tenants, s.Weights)
	}
	return d, err
}

// ForTenants reports whether the named built-in strategy requires a workload with tenants.
func ForTenants(name string) bool {
	_, ok := new(Spec).Choose(name).(TenantPolicy)
	return ok
}
