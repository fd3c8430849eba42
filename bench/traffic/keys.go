package traffic

import (
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// This file builds the keys of a [Stream]. A partitioner hashes the bytes of a key, so each key needs its real name,
// and not only an index. Batches refer to the keys by their index in the table.

// buildKeys builds the key table for Traffic.Key.
func (s *streamPlan) buildKeys() (err error) {
	p := s.users
	switch s.keyedBy {
	case ByUser:
		return s.buildUserKeys()
	case ByTenant:
		return s.buildGroupKeys(p.tenants, func(i int) int { return i })
	case ByGroup:
		return s.buildGroupKeys(p.groups, func(int) int { return 0 })
	case BySession:
		return s.buildSessionKeys()
	}
	if s.derivedKey, err = s.derive(s.keyedBy); err != nil {
		return err
	}
	s.keys = s.derivedKey.index.Table()
	s.nameTenants()
	return nil
}

// buildUserKeys builds one key per user, at the user's own index. It fills the columns of the table directly, because
// there can be millions of users, and a plan opens one stream for each remedy.
func (s *streamPlan) buildUserKeys() (err error) {
	p := s.users
	n := p.len()
	columns := keytable.Columns{Ends: make([]int, n), Records: make([]int64, n), Tenant: p.tenant,
		Tenants: p.tenants, Null: -1}
	size := 0           // Growing the buffer step by step would allocate five times as much.
	if p.table == nil { // The highest-numbered user has the longest name.
		size = p.base * len(p.appendName(nil, p.base-1))
	} else {
		for i := range p.table.Len() {
			size += len(p.table.Key(i))
		}
	}
	arena := make([]byte, 0, size)
	for i := range n {
		arena = p.appendName(arena, i)
		columns.Ends[i] = len(arena)
	}
	columns.Arena = arena
	s.keys, err = keytable.New(columns)
	return err
}

// buildGroupKeys builds one key per tenant or group. A group has users of many tenants, so group keys get no tenant
// names.
func (s *streamPlan) buildGroupKeys(names []string, tenantOf func(int) int) error {
	s.keys = new(keytable.Table)
	for i, name := range names {
		if _, err := s.keys.Add([]byte(name), 0, 0, tenantOf(i)); err != nil {
			return err
		}
	}
	if s.keyedBy == ByTenant {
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

// A sessionTracker tracks each user's current session.
type sessionTracker struct {
	length int // records per session
	users  []session
}

type session struct {
	left int   // records left in the session
	key  int32 // key index, incremented when a session starts
}

// newSessionTracker returns a tracker. starts holds the key index of each user's first session.
func newSessionTracker(sessions Sessions, starts []int32) *sessionTracker {
	c := &sessionTracker{length: sessions.Records, users: make([]session, len(starts))}
	for i, start := range starts {
		// Each user begins in a finished session before its first, so that its first record moves on to the key start.
		c.users[i] = session{0, start - 1}
	}
	return c
}

// fill sets each record's session key. Records without a user get the null key.
func (c *sessionTracker) fill(key, user []int32) {
	for i, u := range user {
		if u < 0 {
			key[i] = routers.NullKey
			continue
		}
		s := &c.users[u]
		if s.left == 0 {
			s.key++
			s.left = c.length
		}
		s.left--
		key[i] = s.key
	}
}

// buildSessionKeys adds one key per session. It runs the stream once to count the sessions.
func (s *streamPlan) buildSessionKeys() error {
	p := s.users
	// The key table must be complete before the first batch, but a user's number of sessions depends on the random
	// records. In this first pass, every user's sessions count from 0, so its last key gives their number.
	tracker := newSessionTracker(s.traffic.Sessions, make([]int32, p.len()))
	st := s.bareStream()
	key := make([]int32, len(st.out.user))
	for {
		r, ok := st.next()
		if !ok {
			break
		}
		tracker.fill(key, r.user)
	}
	s.keys = new(keytable.Table)
	s.starts = make([]int32, p.len())
	var name []byte
	for u := range s.starts {
		// A user's sessions get consecutive indexes, so the tracker finds the next key by adding 1.
		s.starts[u] = int32(s.keys.Len())
		for n := range tracker.users[u].key + 1 {
			name = p.appendSession(name[:0], u, n)
			if _, err := s.keys.Add(name, 0, 0, s.tenantOf(u)); err != nil {
				return finding.Invalid("Sessions", "use longer sessions or a shorter duration", "%v", err)
			}
		}
	}
	s.nameTenants()
	return nil
}
