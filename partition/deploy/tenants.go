package deploy

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyspread/keyspread/tenancy"
)

// A TenantPlan holds a tenant's dedicated partitions and quota, for example:
//
//	{"partitions": 3, "rate": 7000, "burst": 700}
type TenantPlan struct {
	Partitions int     `json:"partitions,omitempty"` // dedicated partitions at the end of the topic; 0 means shared
	Rate       float64 `json:"rate,omitempty"`       // records or bytes per second (see Plan.QuotaBy); 0 means unlimited
	Burst      int64   `json:"burst,omitempty"`      // token bucket size
}

// Quota returns a tenant's quota, or false if it is unlimited. A partitioner cannot delay records,
// so the producer must enforce the quota, as [Plan.Throttle] does.
func (p *Plan) Quota(tenant string) (q tenancy.Quota, ok bool) {
	own, named := p.Tenants[tenant]
	if !named && p.Others != nil {
		own = *p.Others
	}
	return tenancy.Quota{Rate: own.Rate, Burst: own.Burst}, own.Rate > 0
}

// Throttle returns a throttle for one of several producers of a topic. Each gets an equal part of every rate and
// burst, and can always send at least one record at once. Pass 1 if each tenant sends through only one producer.
// maxWait is that of [tenancy.ThrottleConfig].
//
// Throttle fails if the plan is invalid, names another topic, or leaves any tenant unlimited.
func (p *Plan) Throttle(topic string, producers int, maxWait time.Duration) (*tenancy.Throttle, error) {
	if err := p.Check(); err != nil {
		return nil, err
	}
	switch {
	case producers < 1:
		return nil, fmt.Errorf("plan: cannot divide quotas among %d producers: want 1 or more", producers)
	case p.Topic != "" && p.Topic != topic:
		return nil, fmt.Errorf(`plan: the topic is %q, and not %q: load that topic's plan, or correct "topic"`, p.Topic, topic)
	case p.Others == nil || p.Others.Rate == 0:
		return nil, errors.New("plan: otherTenants has no rate, so tenants would be unlimited: plan again with the choice quota")
	}
	config := tenancy.ThrottleConfig{
		Default:  p.Others.dividedAmong(producers),
		ByTenant: map[string]tenancy.Quota{},
		Bytes:    p.QuotaBy == "bytes",
		MaxWait:  maxWait,
	}
	for name, own := range p.Tenants {
		config.ByTenant[name] = own.dividedAmong(producers)
	}
	throttle, err := tenancy.NewThrottle(config)
	if err != nil {
		return nil, fmt.Errorf("plan: %w", err)
	}
	return throttle, nil
}

func (t TenantPlan) dividedAmong(producers int) tenancy.Quota {
	return tenancy.Quota{Rate: t.Rate / float64(producers), Burst: max(1, t.Burst/int64(producers))}
}

func (p *Plan) checkTenants() error {
	check := func(where string, t TenantPlan) error {
		if t.Partitions < 0 {
			return fmt.Errorf("plan: %s: %d partitions: want 0 or more", where, t.Partitions)
		}
		if t.Rate == 0 && t.Burst == 0 {
			return nil
		}
		if err := (tenancy.Quota{Rate: t.Rate, Burst: t.Burst}).Check(); err != nil {
			return fmt.Errorf("plan: %s: %w", where, err)
		}
		return nil
	}
	limited := p.Others != nil
	for _, name := range slices.Sorted(maps.Keys(p.Tenants)) {
		if err := check(fmt.Sprintf("tenants[%q]", name), p.Tenants[name]); err != nil {
			return err
		}
		limited = limited || p.Tenants[name].Rate > 0
	}
	if p.Others != nil {
		if p.Others.Partitions != 0 {
			return errors.New("plan: otherTenants share the remaining partitions: remove otherTenants.partitions")
		}
		if err := check("otherTenants", *p.Others); err != nil {
			return err
		}
	}
	if limited && p.QuotaBy != "records" && p.QuotaBy != "bytes" {
		return fmt.Errorf("plan: quotaBy is %q: want records or bytes", p.QuotaBy)
	}
	return nil
}

// dedicatedTenants returns the sorted names of the tenants with dedicated partitions.
func (p *Plan) dedicatedTenants() (names []string) {
	for _, name := range slices.Sorted(maps.Keys(p.Tenants)) {
		if p.Tenants[name].Partitions > 0 {
			names = append(names, name)
		}
	}
	return names
}

// dedicate keeps the plan's tenants within their dedicated partitions.
func (r *routing) dedicate(p *Plan) {
	var s tenancy.Ranges
	r.tenants = map[string]int32{}
	for i, name := range p.dedicatedTenants() {
		r.tenants[name] = int32(i)
		s.Of = append(s.Of, int32(i))
		s.Ranges = append(s.Ranges, tenancy.Range{Partitions: p.Tenants[name].Partitions})
	}
	r.planned = s.Builder(r.planned)
}
