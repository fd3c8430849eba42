package workload

import (
	"math"
	"strconv"

	"github.com/keyspread/keyspread/partition"
)

// A sessionTracker tracks each user's current session.
type sessionTracker struct {
	limit int64 // session length: ns if timed, otherwise records
	timed bool
	users []session
}

type session struct {
	until int64 // end time in ns, or the number of records left
	key   int32 // key index, incremented when a session starts
}

// newSessionTracker takes the key index of each user's first session.
func newSessionTracker(sessions Sessions, starts []int32) *sessionTracker {
	c := &sessionTracker{limit: int64(sessions.Records), users: make([]session, len(starts))}
	first := int64(0)
	if sessions.Duration > 0 {
		c.limit, c.timed = int64(sessions.Duration), true
		first = math.MinInt64
	}
	for i, start := range starts {
		c.users[i] = session{first, start - 1}
	}
	return c
}

// fill sets each record's session key. Records without a user get the null key.
func (c *sessionTracker) fill(key, user []int32, time []int64) {
	for i, u := range user {
		if u < 0 {
			key[i] = partition.NullKey
			continue
		}
		s := &c.users[u]
		if c.timed {
			if time[i] >= s.until {
				s.key++
				s.until = time[i] + c.limit
			}
		} else {
			if s.until == 0 {
				s.key++
				s.until = c.limit
			}
			s.until--
		}
		key[i] = s.key
	}
}

// buildSessionKeys runs the stream once to count each user's sessions, and adds a key for each
// session.
func (s *streamPlan) buildSessionKeys() error {
	p := s.users
	tracker := newSessionTracker(s.traffic.Sessions, make([]int32, p.len()))
	bare := *s
	bare.layout = recordColumns{}
	st := bare.stream()
	key := make([]int32, len(st.out.user))
	for {
		r, ok := st.next()
		if !ok {
			break
		}
		tracker.fill(key, r.user, r.time)
	}
	s.keys = new(partition.KeyTable)
	s.starts = make([]int32, p.len())
	var name []byte
	for u := range s.starts {
		s.starts[u] = int32(s.keys.Len())
		name = append(p.appendName(name[:0], u), "/s"...)
		prefix := len(name)
		for n := range tracker.users[u].key + 1 {
			name = strconv.AppendInt(name[:prefix], int64(n), 10)
			if _, err := s.keys.Add(name, 0, 0, s.tenantOf(u)); err != nil {
				return fieldError("sessions", "use longer sessions or a shorter duration", "%v", err)
			}
		}
	}
	s.nameTenants()
	return nil
}
