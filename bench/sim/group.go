package sim

import (
	"cmp"
	"math"
	"slices"
)

// A group is a consumer group as its coordinator sees it.
//
// In the classic protocol, a member learns of a rebalance from a heartbeat, and joins in its next
// poll. When all members have joined, the leader computes the assignment. An eager member gives up
// all partitions when it joins, and waits. A cooperative member keeps processing, so each step of
// the protocol takes it another poll: commit, JoinGroup, SyncGroup and the new assignment.
// If it has to give up partitions, it starts a second round.
//
// With KIP-848, the coordinator computes the assignment at once. A heartbeat tells a member which
// partitions to give up and which are free for it, and the member applies this in its next poll.
type group struct {
	main    bool // the group reads the first topic
	members []*member
	logs    []*partitionLog
	leader  *member
	resizes int // number of resizes that the leader or coordinator knows of

	stable   bool // no member has anything to do in the group protocol
	stale    bool // the leader has to request a rebalance
	joining  bool // the coordinator is waiting for members to join
	assigned bool // the assignment of the current round is known
}

// membership is a member's state in the group protocol.
type membership struct {
	step       step
	heartbeats timer
	noticeAt   int64           // when the member next hears from the coordinator
	outdated   bool            // a new round has started, so the member's SyncGroup request fails
	leaving    bool            // the member shuts down after its current poll
	granted    []*partitionLog // the assignment that the member has yet to apply
}

type step int

const (
	outside   step = iota // not running
	evicted               // running, but removed from the group
	working               // no request is outstanding
	preparing             // waits for the commit that precedes JoinGroup
	joined                // has sent JoinGroup
	syncing               // has sent SyncGroup, or has received a KIP-848 assignment
)

// addGroups forms the groups, which are stable when the run starts.
func (k *kafkaModel) addGroups() error {
	c := &k.sim.config
	add := func(first, count int) *group {
		g := &group{main: first == 0, stable: true}
		for i := first; i < first+count; i++ {
			m := &k.members[i]
			m.group, g.members = g, append(g.members, m)
			if c.presentAt(i, 0) {
				m.step = working
			}
		}
		g.leader = g.members[k.random.IntN(count)]
		k.groups = append(k.groups, g)
		return g
	}
	main, nextMember, slot := add(0, c.Members), c.Members, 0
	for i, topic := range k.sim.layout {
		g := main
		if i > 0 && topic.Consumers > 0 {
			g, nextMember = add(nextMember, topic.Consumers), nextMember+topic.Consumers
		}
		for n := range topic.Partitions {
			p := &k.logs[slot+n]
			g.logs = append(g.logs, p)
			if r := slices.IndexFunc(c.Resizes, func(r Resize) bool { return n < r.Layout[i].Partitions }); r >= 0 {
				p.reset = k.ResetLatest && n >= c.Layout[i].Partitions && c.Resizes[r].Migration == AtOnce
			}
		}
		slot += topic.Partitions
	}
	k.sim.phases = nil
	for _, g := range k.groups {
		if k.assign(g, 0); k.Share {
			k.assignShares(g)
			continue
		}
		k.grantAll(g)
		for _, m := range g.members {
			k.apply(m, m.granted, false)
		}
	}
	return k.sim.err
}

// scheduleChanges turns the changes in the configuration into events.
func (k *kafkaModel) scheduleChanges() {
	c := &k.sim.config
	add := func(at int64, apply func()) { k.events = append(k.events, event{at, apply}) }
	for i, r := range c.Resizes {
		add(r.At, func() {}) // A migration needs a tick at this time.
		add(c.consumersSee(i), func() {
			for _, g := range k.groups {
				if g.resizes = max(g.resizes, i+1); k.Protocol == ServerSide {
					k.rebalance(g, k.now)
				} else if slices.ContainsFunc(g.logs, func(p *partitionLog) bool { return k.target[p.slot] == noMember }) {
					g.stale, g.stable = true, false
				}
			}
		})
	}
	for _, stop := range c.Stops {
		_, back, away := stop.absence()
		m := &k.members[stop.Member]
		switch {
		case !away:
			continue
		case stop.SessionTimeout > 0:
			lastHeartbeat := m.heartbeats.next(stop.From) - k.Heartbeat
			expiry := max(stop.From, lastHeartbeat+stop.SessionTimeout)
			add(expiry, func() { k.remove(m, outside, k.now) })
			if stop.Restart && stop.To != 0 && stop.To < back { // The new process joins, and waits with the others.
				add(min(stop.To, expiry), func() { k.rebalance(m.group, k.now) })
				back = max(stop.To, expiry)
			}
		case stop.From > 0:
			add(stop.From, func() { m.leaving, m.group.stable = true, false })
		}
		if back != math.MaxInt64 {
			add(back, func() { k.restart(m) })
		}
	}
	slices.SortStableFunc(k.events, func(a, b event) int { return cmp.Compare(a.at, b.at) })
}

func (k *kafkaModel) restart(m *member) {
	m.leaving = false
	if m.step != outside { // It has not finished its last poll yet, so it simply stays.
		return
	}
	m.now, m.polling, m.commits.first = k.now, true, k.now+m.commits.period
	m.killedAt, m.fastUntil = k.sim.config.nextKill(int(m.id), k.now), -1
	m.step, m.group.stable = evicted, false // It joins in the same way as after an eviction.
}

// coordinate does the coordinators' work at a tick, and schedules the next tick.
func (k *kafkaModel) coordinate() {
	for ; len(k.events) > 0 && k.events[0].at <= k.now; k.events = k.events[1:] {
		k.events[0].apply()
	}
	k.openGates()
	// No poll that starts from now on can lead to an eviction before this time.
	k.nextTick = k.now + k.MaxPollInterval
	nextStep := int64(Unknown)
	for _, g := range k.groups {
		for _, m := range g.members {
			if m.evictedAt <= k.now {
				k.stats.Evictions++
				k.stalled++
				k.remove(m, evicted, k.now)
			}
			k.nextTick = min(k.nextTick, m.evictedAt)
		}
		if !g.stable {
			k.step(g)
			nextStep = min(nextStep, k.nextStep(g))
		}
	}
	if len(k.events) > 0 {
		k.nextTick = min(k.nextTick, k.events[0].at)
	}
	if k.interacting = nextStep < k.now+tick; k.interacting {
		nextStep = k.now + tick
	}
	for _, g := range k.gates { // A long migration needs only a relative precision.
		nextStep = min(nextStep, k.now+max(tick, (k.now-g.at)/1000))
	}
	k.nextTick = min(k.nextTick, nextStep)
}

// nextStep returns the earliest time at which a rebalance can make progress.
func (k *kafkaModel) nextStep(g *group) int64 {
	if g.allJoined() {
		return k.now
	}
	next := int64(Unknown)
	for _, m := range g.members {
		switch {
		case m.step == outside || m.killedAt <= k.now:
		case k.Protocol == ServerSide && m.step == working && !m.leaving:
			next = min(next, m.noticeAt)
		case k.Protocol == ServerSide && m.step == syncing:
			next = min(next, m.noticeAt, m.now)
		case m.leaving, m.step == evicted, m.step == preparing, m.outdated, g.stale && m == g.leaderNow(),
			m.step == joined && !g.joining, m.step == syncing && g.assigned:
			next = min(next, m.now)
		case m.step == working && g.joining:
			next = min(next, max(m.now, m.noticeAt))
		}
	}
	return next
}

func (g *group) allJoined() bool {
	return g.joining &&
		!slices.ContainsFunc(g.members, func(m *member) bool { return m.step >= working && (m.step != joined || m.outdated) })
}

// step advances a rebalance by one tick.
func (k *kafkaModel) step(g *group) {
	if g.allJoined() {
		g.joining, g.assigned = false, false
	}
	for _, m := range g.members {
		if m.killedAt <= k.now {
			continue
		}
		if k.Protocol == ServerSide && m.step >= working && m.noticeAt <= k.now {
			m.granted, m.noticeAt = k.grant(m), m.heartbeats.next(k.now+1)
			unowned := func(p *partitionLog) bool { return p.owner == nil }
			if len(m.granted) != len(m.partitions) || slices.ContainsFunc(m.granted, unowned) {
				m.step = syncing
			}
		}
		if m.polling { // A member that is waiting for records reacts at once.
			m.now = max(m.now, k.now)
			k.takePart(m)
		}
	}
	busy := func(m *member) bool { return m.step != outside && (m.step != working || m.leaving) }
	moving := func(p *partitionLog) bool {
		return k.target[p.slot] != noMember && p.owner != &k.members[k.target[p.slot]]
	}
	g.stable = !g.stale && !g.joining && !slices.ContainsFunc(g.members, busy) && !slices.ContainsFunc(g.logs, moving)
}

// takePart does a member's part of the group protocol during a poll.
func (k *kafkaModel) takePart(m *member) {
	g := m.group
	rejoin := func() {
		// With KIP-848, the assignment is computed in the background and comes with a later heartbeat.
		if k.rebalance(g, m.now); k.Protocol != ServerSide {
			m.noticeAt = m.now
		}
	}
	switch {
	case m.step == outside:
		return
	case m.leaving:
		k.apply(m, nil, true)
		k.remove(m, outside, m.now)
		return
	case m.step == evicted:
		m.step = working
		rejoin()
	case g.stale && m == g.leaderNow():
		rejoin()
	}
	if m.step == syncing && g.assigned && !m.outdated {
		// With the cooperative protocol, auto-commit does not commit the partitions that it revokes.
		revoked := k.apply(m, m.granted, k.Protocol != Cooperative || k.CommitInterval == 0 || m.pools != nil)
		if m.step = working; k.Protocol == ServerSide {
			return
		}
		m.heartbeats.first, m.commits.first = m.now+k.Heartbeat, m.now+m.commits.period
		if m.commits.period == 0 { // The application repeats the commit that failed.
			k.commit(m, m.now)
		}
		if revoked {
			rejoin()
		}
	}
	switch {
	case m.step == working && g.joining && m.noticeAt <= m.now && k.Protocol == Eager:
		k.apply(m, nil, true)
		m.step = joined
	case m.step == working && g.joining && m.noticeAt <= m.now:
		if k.commit(m, m.now); k.CommitInterval > 0 {
			m.step = preparing
		} else {
			m.step = joined
		}
	case m.step == preparing, m.step == syncing && m.outdated:
		m.step, m.outdated = joined, false
	case m.step == joined && m.outdated:
		m.step = syncing
	case m.step == joined && !g.joining:
		if m.step = syncing; m == g.leaderNow() {
			k.assign(g, m.now)
			k.grantAll(g)
		}
	}
}

// leaderNow returns the leader. If it has left, the first remaining member takes over.
func (g *group) leaderNow() *member {
	for i := 0; g.leader.step < working && i < len(g.members); i++ {
		g.leader = g.members[i]
	}
	return g.leader
}

// rebalance starts a rebalance at time t, unless members are already joining one.
func (k *kafkaModel) rebalance(g *group, t int64) {
	g.stable, g.stale = false, false
	if g.joining {
		return
	}
	for _, m := range g.members {
		m.noticeAt = m.heartbeats.next(t)
		m.outdated = m.step == joined || m.step == syncing && !g.assigned
	}
	if k.Protocol == ServerSide {
		k.assign(g, t)
	} else {
		g.joining = true
	}
}

// remove takes a member out of its group without a commit.
func (k *kafkaModel) remove(m *member, next step, t int64) {
	wasMember := m.step >= working
	m.step, m.evictedAt, m.granted, m.outdated = next, Unknown, nil, false
	m.leaving = m.leaving && next == evicted
	k.keepOnly(m, nil)
	if wasMember {
		k.rebalance(m.group, t)
	}
}

// assign computes the group's target assignment at time t.
func (k *kafkaModel) assign(g *group, t int64) {
	s := k.sim
	c, layout := s.config, s.config.Layout
	if g.resizes > 0 {
		layout = c.Resizes[g.resizes-1].Layout
	}
	if !g.main { // The assignor has state, which only the main group may change.
		c.Assignor = nil
	}
	next := phase{from: t, present: make([]bool, len(k.members))}
	for _, m := range g.members {
		next.present[m.id] = m.step >= working
	}
	if err := c.assign(&next, layout, s.layout); err != nil {
		s.err = err
		return
	}
	for _, p := range g.logs {
		k.target[p.slot] = next.owner[p.slot]
	}
	g.assigned = true
	if n := len(s.phases); n > 0 && s.phases[n-1].from >= t {
		copy(s.phases[n-1].owner, k.target)
	} else if t < c.Duration {
		s.phases = append(s.phases, phase{from: t, owner: slices.Clone(k.target)})
	}
}

// grant returns the partitions of a member's target assignment that no other member still owns.
func (k *kafkaModel) grant(m *member) (list []*partitionLog) {
	for _, p := range m.group.logs {
		if k.target[p.slot] == m.id && (p.owner == nil || p.owner == m) {
			list = append(list, p)
		}
	}
	return list
}

func (k *kafkaModel) grantAll(g *group) {
	for _, m := range g.members {
		m.granted = k.grant(m)
	}
}

// apply revokes the partitions that are not granted, optionally with a commit, and starts to read
// the new ones at their committed offsets. It reports whether it revoked any.
func (k *kafkaModel) apply(m *member, granted []*partitionLog, commit bool) (revoked bool) {
	for _, pool := range m.pools {
		k.work(pool, m.now)
	}
	for _, p := range m.partitions {
		if !slices.Contains(granted, p) {
			if revoked = true; commit {
				k.commitOffset(p, p.firstUnfinished(Unknown-1), m.now) // Records in progress are completed first.
			}
			if p.pool != nil {
				p.idleAt = p.pool.idleAt
			}
		}
	}
	k.keepOnly(m, granted)
	for _, p := range granted {
		if p.owner != nil {
			continue
		}
		if p.reset {
			k.stats.Lost += p.skipTo(m.now)
		}
		p.owner, p.reset, p.position, p.fetched = m, false, p.committed, p.committed
		// The client's initial order of partitions is arbitrary.
		m.partitions = slices.Insert(m.partitions, k.random.IntN(m.buffered+1), p)
		m.buffered++
		m.fetchSent = max(m.fetchSent, m.now, p.idleAt)
		if k.sim.config.ParallelPartitions {
			p.pool.member, m.pools = m, append(m.pools, p.pool)
		} else if m.pools != nil {
			p.pool = m.pools[0]
		}
	}
	return revoked
}

// keepOnly drops a member's other partitions, together with their buffered records.
func (k *kafkaModel) keepOnly(m *member, keep []*partitionLog) {
	for i := len(m.partitions) - 1; i >= 0; i-- {
		p := m.partitions[i]
		if slices.Contains(keep, p) {
			continue
		}
		p.owner = nil
		p.epoch++
		if m.partitions = slices.Delete(m.partitions, i, i+1); i < m.buffered {
			m.buffered--
		} else {
			m.fetchSent = max(m.fetchSent, m.now)
		}
		if k.sim.config.ParallelPartitions {
			m.pools = slices.DeleteFunc(m.pools, func(pool *workerPool) bool { return pool == p.pool })
		}
	}
}
