package traffic

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/splitmix"
)

// A resolvedHotKey is a [HotKey] whose name has been looked up.
type resolvedHotKey struct {
	Window
	userFiller filler
}

// findHot finds the tenant, group or user that each hot key names, in that order of preference.
func (s *streamPlan) findHot() error {
	wanted := map[string][]int{} // unresolved names, with their indexes in s.hot
	for i, h := range s.traffic.Hot {
		to := int64(h.To)
		if to == 0 {
			to = s.duration
		}
		s.hot = append(s.hot, resolvedHotKey{Window: Window{Key: -1, From: int64(h.From), To: to, Rate: h.Rate}})
		wanted[h.Key] = append(wanted[h.Key], i)
	}
	if len(wanted) == 0 {
		return nil
	}
	p := s.users
	switch s.traffic.key() {
	case ByTenant:
		if err := s.findHotGroups(wanted, p.tenants, &p.tenant); err != nil {
			return err
		}
	case ByGroup:
		if err := s.findHotGroups(wanted, p.groups, &p.group); err != nil {
			return err
		}
	case ByTenantUser:
		s.findHotUsers(wanted, func(b []byte, i int) []byte { return p.appendTenantUser(b, i) })
	}
	if len(wanted) > 0 {
		s.findHotUsers(wanted, p.appendName)
	}
	random := s.generator(fallbackTenantStream)
	for i, h := range s.traffic.Hot { // Iterating over the map would not be deterministic.
		if _, unresolved := wanted[h.Key]; !unresolved {
			continue
		}
		u, err := s.addHot(h.Key, &random)
		if err != nil {
			err.Field = fmt.Sprintf("hot[%d].key", i)
			return err
		}
		s.setHot(wanted, h.Key, u)
	}
	return nil
}

// addHot adds a user for a hot key that does not occur in the base traffic.
func (s *streamPlan) addHot(name string, random *splitmix.Source) (int32, *finding.FieldError) {
	p := s.users
	u, err := p.add(name, random)
	if err != nil {
		return 0, err
	}
	switch s.traffic.key() { // The new key also needs its own tenant or group.
	case ByTenant:
		p.tenants = append(p.tenants, name)
		p.tenant[u] = int32(len(p.tenants) - 1)
	case ByGroup:
		p.groups = append(p.groups, name)
		p.group[u] = int32(len(p.groups) - 1)
	}
	return u, nil
}

// setHot assigns the hot keys with the given name to a user.
func (s *streamPlan) setHot(wanted map[string][]int, name string, user int32) {
	for _, i := range wanted[name] {
		h := &s.hot[i]
		h.userFiller = constantFiller(user)
		h.Key = user
		switch s.traffic.key() {
		case ByTenant:
			h.Key = s.users.tenant[user]
		case ByGroup:
			h.Key = s.users.group[user]
		}
	}
	delete(wanted, name)
}

func (s *streamPlan) findHotUsers(wanted map[string][]int, appendName func([]byte, int) []byte) {
	var name []byte
	for i := range s.users.len() {
		name = appendName(name[:0], i)
		if _, found := wanted[string(name)]; found {
			s.setHot(wanted, string(name), int32(i))
		}
	}
}

func (s *streamPlan) findHotGroups(wanted map[string][]int, names []string, of *membership) error {
	for g, name := range names {
		hot, found := wanted[name]
		if !found {
			continue
		}
		users, err := s.members(*of, int32(g))
		if err != nil {
			return err
		}
		if users == nil { // The group is empty, so add a user to it.
			random := s.generator(fallbackTenantStream)
			u, err := s.users.add(name, &random)
			if err != nil {
				return err
			}
			(*of)[u] = int32(g)
			users = constantFiller(u)
		}
		for _, i := range hot {
			s.hot[i].userFiller = users
			s.hot[i].Key = int32(g)
		}
		delete(wanted, name)
	}
	return nil
}

// members returns a filler that picks each record's user from a group, by weight.
// It returns nil if the group has no records.
func (s *streamPlan) members(of membership, group int32) (filler, error) {
	weights, err := s.users.weights()
	if err != nil {
		return nil, err
	}
	m := memberFiller{}
	var memberWeights []float64
	for u, w := range weights {
		if of[u] == group && w > 0 {
			m.users = append(m.users, int32(u))
			memberWeights = append(memberWeights, w)
		}
	}
	if len(m.users) == 0 {
		return nil, nil
	}
	m.aliasTable, err = newAliasTable(memberWeights)
	return m, err
}
