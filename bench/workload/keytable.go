package workload

import "github.com/keyspread/keyspread/partition"

// buildKeys builds the key table for the traffic's key scope.
func (s *streamPlan) buildKeys() error {
	p := s.users
	switch s.traffic.key() {
	case ByTenant:
		return s.buildGroupKeys(p.tenants, func(i int) int { return i })
	case ByGroup:
		return s.buildGroupKeys(p.groups, func(int) int { return 0 })
	case ByTenantUser:
		return s.buildUserKeys(p.appendTenantUser)
	case BySession:
		return s.buildSessionKeys()
	}
	if err := s.buildUserKeys(p.appendName); err != nil {
		return err
	}
	if h := p.hidden(); h != nil {
		s.keys.Hide(h)
	}
	return nil
}

// appendTenantUser appends tenant/user. Users that were added for hot keys keep their plain names.
func (p *userSet) appendTenantUser(b []byte, i int) []byte {
	if i < p.base {
		b = append(append(b, p.tenants[p.tenant[i]]...), '/')
	}
	return p.appendName(b, i)
}

func (s *streamPlan) buildUserKeys(appendName func([]byte, int) []byte) (err error) {
	p := s.users
	n := p.len()
	columns := partition.KeyColumns{Ends: make([]int, n), Records: make([]int64, n), Tenant: p.tenant, Tenants: p.tenants, Null: -1}
	var arena []byte
	if p.table == nil { // The last name is a good estimate of the typical length.
		arena = make([]byte, 0, p.base*len(appendName(nil, p.base-1)))
	}
	for i := range n {
		arena = appendName(arena, i)
		columns.Ends[i] = len(arena)
	}
	columns.Arena = arena
	s.keys, err = partition.NewKeyTable(columns)
	return err
}

func (s *streamPlan) buildGroupKeys(names []string, tenantOf func(int) int) error {
	s.keys = new(partition.KeyTable)
	for i, name := range names {
		if _, err := s.keys.Add([]byte(name), 0, 0, tenantOf(i)); err != nil {
			return err
		}
	}
	if s.traffic.key() == ByTenant {
		s.nameTenants()
	}
	return nil
}

func (s *streamPlan) nameTenants() { s.keys.SetTenants(s.users.tenants) }

// tenantOf returns a user's tenant, or 0 if the traffic has no tenants.
func (s *streamPlan) tenantOf(user int) int {
	if s.users.tenant == nil {
		return 0
	}
	return int(s.users.tenant[user])
}
