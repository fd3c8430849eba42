package traffic

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/splitmix"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// This file turns each [HotKey] and [Trends] into steps with a constant rate, and finds the users who send their
// records. With constant steps, the arrival processes and [Rates] need to know nothing about rising or fading.

// A resolvedHotKey is a step of a [HotKey] whose name has been looked up.
type resolvedHotKey struct {
	hotkeys.Window // without a Key
	*hotSource
}

// A hotSource is the users who send the extra records for one name.
type hotSource struct {
	name   string
	stated bool // in Traffic.Hot, and not a trend

	users      []int32   // nil until the name is found
	shares     []float64 // of the extra records, for each of those users
	userFiller filler

	keys map[int32]float64 // the same shares by key; nil if only the records can show them
}

func (h *hotSource) setUser(user int32) {
	h.users = []int32{user}
	h.shares = []float64{1}
	h.userFiller = constantFiller(user)
}

// hotKeys returns t.Hot, followed by the keys of t.Trends. The last of those may outlast the run.
func (t Traffic) hotKeys(seed uint64) []HotKey {
	keys := slices.Clone(t.Hot)
	random := splitmix.Source(routers.DrawBase(seed, trendStream, 0))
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

// findHot finds the user, tenant or group that each hot key names. Any name is accepted under any key, so that several
// keys can be compared on the same records.
func (s *streamPlan) findHot() error {
	wanted := map[string]*hotSource{} // the unresolved names
	for i, h := range s.traffic.hotKeys(s.seed) {
		for _, step := range h.steps(s.traffic.Length()) {
			wanted[h.Key] = cmp.Or(wanted[h.Key], &hotSource{name: h.Key, stated: i < len(s.traffic.Hot)})
			s.hot = append(s.hot, resolvedHotKey{step, wanted[h.Key]})
		}
	}
	// A recorded user can have the name of a tenant. The name then means whichever of the two is the key.
	p := s.users
	if s.keyedBy == ByUser {
		s.findHotUsers(wanted)
	}
	if err := cmp.Or(s.findHotGroups(wanted, p.tenants, &p.tenant), s.findHotGroups(wanted, p.groups, &p.group)); err != nil {
		return err
	}
	if s.keyedBy != ByUser {
		s.findHotUsers(wanted)
	}
	random := s.generator(fallbackTenantStream)
	for _, h := range s.hot { // Iterating over the map would not be deterministic.
		if h.users != nil {
			continue
		}
		user, err := s.addHot(h.name, &random)
		if err != nil {
			return err
		}
		h.setUser(user)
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
	switch key := template(s.keyedBy); { // To have a key of its own, the new user may also need its own tenant or group.
	case key.Contains(ByUser) || key.Contains(BySession):
	case key.Contains(ByTenant):
		p.tenants = append(p.tenants, name)
		p.tenant[u] = int32(len(p.tenants) - 1)
	case key.Contains(ByGroup):
		p.groups = append(p.groups, name)
		p.group[u] = int32(len(p.groups) - 1)
	}
	return u, nil
}

// findHotUsers resolves the wanted names that belong to users. It builds each user's name in turn and looks it up among
// the few wanted ones, because an index of millions of names would need far more memory.
func (s *streamPlan) findHotUsers(wanted map[string]*hotSource) {
	var name []byte
	for i := 0; i < s.users.len() && len(wanted) > 0; i++ {
		name = s.users.appendName(name[:0], i)
		if h := wanted[string(name)]; h != nil {
			h.setUser(int32(i))
			delete(wanted, h.name)
		}
	}
}

// findHotGroups resolves the wanted names that belong to tenants or groups. The extra records come from all members, as
// when a whole customer gets busier. That matters if order is kept per user, because the records of different users may
// then be processed in parallel. of is a pointer because adding a user extends the membership.
func (s *streamPlan) findHotGroups(wanted map[string]*hotSource, names []string, of *membership) error {
	for g, name := range names {
		h := wanted[name]
		if h == nil {
			continue
		}
		if err := s.setMembers(h, *of, int32(g)); err != nil {
			return err
		}
		if h.users == nil { // The group is empty, so add a user to it.
			random := s.generator(fallbackTenantStream)
			u, err := s.users.add(name, &random)
			if err != nil {
				return err
			}
			(*of)[u] = int32(g)
			h.setUser(u)
		}
		delete(wanted, name)
	}
	return nil
}

// setMembers lets the users of a group send the records of h, by weight. It does nothing if the group has no records.
func (s *streamPlan) setMembers(h *hotSource, of membership, group int32) error {
	weights, err := s.users.weights()
	if err != nil {
		return err
	}
	for u, w := range weights {
		if of[u] == group && w > 0 {
			h.users = append(h.users, int32(u))
			h.shares = append(h.shares, w)
		}
	}
	if h.users == nil {
		return nil
	}
	table, err := newAliasTable(h.shares)
	h.userFiller = memberFiller{aliasFiller{table}, h.users}
	floats.Scale(1/pairwiseSum(h.shares), h.shares)
	return err
}

// maxHotSpread is the most keys among which the rate of one hot name is divided. Each of them gets its own windows, so
// for a hot tenant with more users than this, counting the records takes less memory.
const maxHotSpread = 256

// findHotKeys finds the keys of the extra records, once the keys are listed.
func (s *streamPlan) findHotKeys() {
	classOf := s.classes(s.keyedBy, s.derivedKey)
	if classOf == nil {
		return
	}
	d := cmp.Or(s.derivedKey, new(derivedKeys))
	for _, h := range s.hot {
		if h.keys != nil { // The steps of one name share their source.
			continue
		}
		keys := map[int32]float64{}
		var total float64
		for i := 0; i < len(h.users) && len(keys) <= maxHotSpread; i++ {
			d.divide(classOf(h.users[i]), h.shares[i], func(key int32, share float64) { keys[key] += share })
			total += h.shares[i]
		}
		for key := range keys { // A single key must get exactly the stated rate.
			keys[key] /= total
		}
		if len(keys) <= maxHotSpread {
			h.keys = keys
		}
	}
}
