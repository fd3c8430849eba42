package workload

import "sort"

// TenantOf returns the tenant of a key. It returns false if the key has no tenant or may have
// several.
func (s *Stream) TenantOf(key int) (tenant int32, ok bool) {
	p := s.users
	if p.tenants == nil || s.traffic.key() == ByGroup {
		return 0, false
	}
	user := key
	switch s.traffic.key() {
	case ByTenant:
		return int32(key), true
	case BySession:
		user = sort.Search(len(s.starts), func(u int) bool { return int(s.starts[u]) > key }) - 1
	}
	if user < len(p.multiTenant) && p.multiTenant[user] {
		return 0, false
	}
	return p.tenant[user], true
}

// TenantRates returns each tenant's mean rate in records/s. It excludes hot keys that span several
// tenants.
func (s *Stream) TenantRates() []float64 {
	rates := make([]float64, len(s.users.tenants))
	if len(rates) == 0 {
		return rates
	}
	sumByGroup(rates, s.users.rates(s), s.users.tenant)
	for _, h := range s.hot {
		if tenant, ok := s.TenantOf(int(h.Key)); ok {
			rates[tenant] += h.Rate * float64(h.To-h.From) / float64(s.duration)
		}
	}
	return rates
}
