package traffic

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/splitmix"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// This file turns each [HotKey] and [Trends] into steps with a constant rate, and finds the users who send their
// records. With constant steps, the arrival processes and [Rates] need to know nothing about rising or fading.

// A resolvedHotKey is a step of a [HotKey] whose name has been looked up.
type resolvedHotKey struct {
	hotkeys.Window
	userFiller filler
}

// hotKeys returns t.Hot, followed by the keys of t.Trends. The last of those may outlast the run.
func (t Traffic) hotKeys(seed uint64) []HotKey {
	keys := slices.Clone(t.Hot)
	random := splitmix.Source(partition.DrawBase(seed, trendStream, 0))
	trends, run := t.Trends, t.Length()
	// One trend per period, at a random time within it, keeps the number of trends the same for every seed. A fixed
	// time could coincide with something else that is periodic, such as the bursts.
	for period := time.Duration(0); trends.Every > 0 && period < run; period += min(trends.Every, run) {
		from := period + time.Duration(random.Float64()*float64(min(trends.Every, run-period)))
		keys = append(keys, HotKey{
			Key: fmt.Sprint(trendPrefix, len(keys)-len(t.Hot)), Rate: trends.Rate, From: from, To: from + trends.Duration,
			// Equal thirds for the rise, the top and the fade are a convention; see [Trends].
			Rise: trends.Duration / 3, Fade: trends.Duration / 3,
		})
	}
	return keys
}

// rampSteps is the number of constant rates in a rise or a fade. With eight, the rate differs from a straight line by
// at most 1/16 of the key's top rate. More steps would be smoother, but each step is a component with a buffer of its
// own.
const rampSteps = 8

// steps returns the consecutive periods within the run in which the key has a constant rate. They have no Key yet.
func (h HotKey) steps(run time.Duration) (steps []hotkeys.Window) {
	add := func(from, to time.Duration, level float64) {
		// This drops the empty steps of a key without a rise or a fade, and the steps of a trend that come after the
		// run.
		if end := min(to, run); from < end {
			steps = append(steps, hotkeys.Window{Key: -1, From: int64(from), To: int64(end), Rate: level * h.Rate})
		}
	}
	// Each step has the rate that a straight line has in its middle, so both send the same number of records.
	level := func(step time.Duration) float64 { return (float64(step) + 0.5) / rampSteps }
	rise, fade := h.Rise/rampSteps, h.Fade/rampSteps
	top := h.From + rampSteps*rise
	decline := cmp.Or(h.To, run) - rampSteps*fade
	for step := range time.Duration(rampSteps) {
		add(h.From+step*rise, h.From+(step+1)*rise, level(step))
	}
	add(top, decline, 1)
	for step := range time.Duration(rampSteps) {
		add(decline+step*fade, decline+(step+1)*fade, 1-level(step))
	}
	return steps
}

// findHot finds the tenant, group or user that each hot key names, in that order of preference.
func (s *streamPlan) findHot() error {
	keys := s.traffic.hotKeys(s.seed)
	wanted := map[string][]int{} // unresolved names, with their indexes in s.hot
	for _, h := range keys {
		for _, step := range h.steps(s.traffic.Length()) {
			wanted[h.Key] = append(wanted[h.Key], len(s.hot))
			s.hot = append(s.hot, resolvedHotKey{Window: step})
		}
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
	// A user's name is accepted under every kind of key. With tenant keys, the extra records of user-7 then go to the
	// key of that user's tenant.
	if len(wanted) > 0 {
		s.findHotUsers(wanted, p.appendName)
	}
	random := s.generator(fallbackTenantStream)
	// Names that are still unresolved become new users.
	for _, h := range keys { // Iterating over the map would not be deterministic.
		if _, unresolved := wanted[h.Key]; !unresolved {
			continue
		}
		u, err := s.addHot(h.Key, &random)
		if err != nil {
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

// findHotUsers resolves the wanted names that belong to users. It builds each user's name in turn and looks it up among
// the few wanted ones, because an index of millions of names would need far more memory.
func (s *streamPlan) findHotUsers(wanted map[string][]int, appendName func([]byte, int) []byte) {
	var name []byte
	for i := range s.users.len() {
		name = appendName(name[:0], i)
		if _, found := wanted[string(name)]; found {
			s.setHot(wanted, string(name), int32(i))
		}
	}
}

// findHotGroups resolves the wanted names that belong to tenants or groups. The extra records come from all members, as
// when a whole customer gets busier. That matters if order is kept per user, because the records of different users may
// then be processed in parallel. of is a pointer because adding a user extends the membership.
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
