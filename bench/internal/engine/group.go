package engine

import (
	"cmp"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/sim"
)

// This file has the coordinator's side of a consumer group: who is a member, when ticks happen, and how partitions
// change hands. The steps of the rebalance protocols are in rebalance.go.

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
	heartbeats timer           // a working member learns of a rebalance only from the answer to a heartbeat
	noticeAt   int64           // when the member next hears news from the coordinator, or Unknown
	outdated   bool            // a new round has started, so the member's SyncGroup request fails
	leaving    bool            // the member shuts down after its current poll
	granted    []*partitionLog // the assignment that the member has yet to apply
}

// A step is where a member is in a rebalance. A classic member goes from working to joined, a cooperative one by way
// of preparing, and then through syncing back to working. A KIP-848 member is only ever working or syncing.
//
// The order of the values matters, because inGroup and [kafkaModel.canCommit] compare them.
type step int

const (
	outside   step = iota // not running
	evicted               // running, but removed from the group
	working               // no request is outstanding
	preparing             // waits for the commit that precedes JoinGroup
	joined                // has sent JoinGroup
	syncing               // has sent SyncGroup, or has received a KIP-848 assignment
)

// inGroup reports whether the coordinator counts the member.
func (m *membership) inGroup() bool { return m.step >= working }

// addGroups forms the groups, which are stable when the run starts.
//
// A run stands for a part of a long-lived group's life. The first assignment therefore takes no time, or every run
// would begin with a backlog from the start-up.
func (k *kafkaModel) addGroups() error {
	main := k.addGroup(0, k.sim.config.Members)
	nextMember, slot := len(main.members), 0
	for i, topic := range k.sim.layout {
		g := main
		if i > 0 && topic.Consumers > 0 {
			g = k.addGroup(nextMember, topic.Consumers)
			nextMember += topic.Consumers
		}
		for n := range topic.Partitions {
			p := &k.logs[slot+n]
			p.reset = k.ResetLatest && k.addedAtOnce(i, n)
			g.logs = append(g.logs, p)
		}
		slot += topic.Partitions
	}
	// The phases so far assumed instant rebalances, and served only for validation. assign records the real ones.
	k.sim.phases = nil
	for _, g := range k.groups {
		k.assign(g, 0)
		if k.Share {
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

// addGroup forms a group from count members, beginning at the index first.
func (k *kafkaModel) addGroup(first, count int) *group {
	g := &group{main: first == 0, stable: true}
	for i := first; i < first+count; i++ {
		m := &k.members[i]
		m.group = g
		g.members = append(g.members, m)
		if k.sim.config.presentAt(i, 0) {
			m.step = working
		}
	}
	// In Kafka, the first member to join leads, which is a matter of luck. It matters whether that is a busy member,
	// because the leader acts only when it polls.
	g.leader = g.members[k.random.IntN(count)]
	k.groups = append(k.groups, g)
	return g
}

// addedAtOnce reports whether partition n of a topic appears while producers run. The group then has no offset for
// it, and auto.offset.reset decides where it starts.
func (k *kafkaModel) addedAtOnce(topic, n int) bool {
	c := &k.sim.config
	// The other migrations restart the clients, and the model assumes that such a planned step loses nothing.
	resize := slices.IndexFunc(c.Resizes, func(r sim.Resize) bool { return n < r.Layout[topic].Partitions })
	return n >= c.Layout[topic].Partitions && c.Resizes[resize].Migration == sim.AtOnce
}

// scheduleChanges turns the changes in the configuration into events.
func (k *kafkaModel) scheduleChanges() {
	c := &k.sim.config
	for i, r := range c.Resizes {
		k.schedule(r.At, func() {}) // A migration needs a tick at this time.
		k.schedule(c.ConsumersSee(i), func() { k.noticeResize(i) })
	}
	for _, stop := range c.Stops {
		k.scheduleStop(stop)
	}
	// The sort is stable, because events can coincide: a member's old session must expire before the member returns.
	slices.SortStableFunc(k.events, func(a, b event) int { return cmp.Compare(a.at, b.at) })
}

func (k *kafkaModel) schedule(at int64, apply func()) { k.events = append(k.events, event{at, apply}) }

// noticeResize tells the groups of the partitions that resize i has added.
//
// In the classic protocol, the coordinator knows nothing of the subscribed topics. The leader notices that the metadata
// differs from what it used for the assignment (ConsumerCoordinator.rejoinNeededOrPending).
func (k *kafkaModel) noticeResize(i int) {
	unassigned := func(p *partitionLog) bool { return k.target[p.slot] == noMember }
	for _, g := range k.groups {
		g.resizes = max(g.resizes, i+1)
		switch {
		case k.Protocol == sim.ServerSide: // The coordinator sees the partitions itself.
			k.rebalance(g, k.now)
		case slices.ContainsFunc(g.logs, unassigned): // The leader asks for a rebalance in its next poll.
			g.stale = true
			g.stable = false
		}
	}
}

// scheduleStop schedules how a member leaves and returns. A pause within the session timeout goes unnoticed.
func (k *kafkaModel) scheduleStop(stop sim.Stop) {
	_, back, away := absence(stop)
	if !away {
		return
	}
	m := &k.members[stop.Member]
	switch {
	case stop.SessionTimeout > 0: // A crash. The coordinator notices it when the heartbeats have been missing for long.
		// session.timeout.ms runs from the last heartbeat and not from the crash, so it ends up to a heartbeat interval
		// earlier than one might expect.
		lastHeartbeat := m.heartbeats.next(stop.From) - k.Heartbeat
		expiry := max(stop.From, lastHeartbeat+stop.SessionTimeout)
		k.schedule(expiry, func() { k.remove(m, outside, k.now) })
		if stop.Restart && stop.To != 0 && stop.To < back { // The new process joins, and waits with the others.
			k.schedule(min(stop.To, expiry), func() { k.rebalance(m.group, k.now) })
			back = max(stop.To, expiry)
		}
	case stop.From > 0: // A clean shutdown. The member finishes its poll first.
		k.schedule(stop.From, func() {
			m.leaving = true
			m.group.stable = false
		})
	}
	if back != math.MaxInt64 {
		k.schedule(back, func() { k.restart(m) })
	}
}

// restart starts a new process for a member that has left. The process has no partitions and fresh timers, and joins
// the group in its first poll.
func (k *kafkaModel) restart(m *member) {
	m.leaving = false
	if m.step != outside { // It has not finished its last poll yet, so it simply stays.
		return
	}
	m.now = k.now
	m.polling = true
	m.commits.first = k.now + m.commits.period
	m.killedAt = k.sim.config.nextKill(int(m.id), k.now)
	m.fastUntil = -1

	m.step = evicted // It joins in the same way as after an eviction.
	m.group.stable = false
}

// coordinate does the coordinators' work at a tick, and schedules the next tick.
//
// Ticking every 10 ms would cost more than the records of a quiet topic. The next tick is therefore the earliest time
// at which anything can happen: an event, an eviction, a step of a rebalance or the opening of a gate.
func (k *kafkaModel) coordinate() {
	for len(k.events) > 0 && k.events[0].at <= k.now {
		k.events[0].apply()
		k.events = k.events[1:]
	}
	k.openGates()

	// No poll that starts from now on can lead to an eviction before this time.
	k.nextTick = k.now + k.MaxPollInterval
	nextStep := int64(Unknown)
	for _, g := range k.groups {
		k.evictSlowMembers(g)
		if !g.stable {
			k.step(g)
			nextStep = min(nextStep, k.nextStep(g))
		}
	}
	if len(k.events) > 0 {
		k.nextTick = min(k.nextTick, k.events[0].at)
	}
	// If a member can act before the next tick, run must not stop in between.
	k.interacting = nextStep < k.now+tick
	nextStep = max(nextStep, k.now+tick)
	// A gate opens only at a tick, so it has to be checked regularly. Checking after each further thousandth of its age
	// makes a pause at most 0.1% too long, or one tick. An hour's drain then takes 7,000 ticks instead of 360,000.
	const gatePrecision = 1000
	for _, g := range k.gates {
		nextStep = min(nextStep, k.now+max(tick, (k.now-g.at)/gatePrecision))
	}
	k.nextTick = min(k.nextTick, nextStep)
}

// An evictionRisk is the earliest time at which a poll that a member has yet to make can get the member evicted.
type evictionRisk struct {
	member *member
	from   int64
}

// skipIdleTicks postpones the next tick to the first one that has work to do, or else to the last one by until.
//
// Stable groups tick once per max.poll.interval.ms, only so that no member runs past the eviction of another. With 300
// members and a record every 100 s, those ticks would visit 100 members for each record. Here, only a member that has
// records runs, and only up to the earliest possible eviction. The others catch up at the tick.
func (k *kafkaModel) skipIdleTicks(until int64) {
	skipped := (until - k.nextTick) / k.MaxPollInterval
	if skipped <= 0 || k.needsEveryTick() {
		return
	}
	k.nextTick += skipped * k.MaxPollInterval
	if len(k.events) > 0 {
		k.nextTick = min(k.nextTick, k.events[0].at)
	}
	k.risks.Items = k.risks.Items[:0]
	for i := range k.members {
		m := &k.members[i]
		k.nextTick = min(k.nextTick, m.evictedAt)
		k.risks.Push(evictionRisk{m, k.earliestEviction(m, k.now)})
	}
	for k.risks.Items[0].from < k.nextTick && k.sim.err == nil {
		first := &k.risks.Items[0]
		k.consume(first.member, first.from)
		k.nextTick = min(k.nextTick, first.member.evictedAt)
		first.from = k.earliestEviction(first.member, first.from)
		k.risks.FixTop()
	}
}

// needsEveryTick reports whether a rebalance, a migration or a possible livelock is under way.
func (k *kafkaModel) needsEveryTick() bool {
	rebalancing := slices.ContainsFunc(k.groups, func(g *group) bool { return !g.stable })
	return rebalancing || len(k.gates) > 0 || k.stalled > 0
}

// earliestEviction returns the earliest time at which a further poll can get a member evicted, or Unknown. The member
// has been simulated up to now.
func (k *kafkaModel) earliestEviction(m *member, now int64) int64 {
	// With worker threads a poll takes no time, and the model evicts no member of a share group.
	if m.pools != nil || k.Share {
		return Unknown
	}
	poll := max(now, m.now, m.firstUnread())
	if poll >= m.killedAt { // This includes a member without records, because no time is later than Unknown.
		return Unknown
	}
	return poll + k.MaxPollInterval
}

// evictSlowMembers removes the members whose poll has exceeded max.poll.interval.ms, and asks for a tick when the
// next one would.
//
// [kafkaModel.process] knows of the eviction as soon as the poll starts. It takes effect only here, at a tick, because
// it changes the state of the other members.
func (k *kafkaModel) evictSlowMembers(g *group) {
	for _, m := range g.members {
		if m.evictedAt <= k.now {
			k.stats.Evictions++
			k.stalled++
			k.remove(m, evicted, k.now)
		}
		k.nextTick = min(k.nextTick, m.evictedAt)
	}
}

// leaderNow returns the leader. If it has left, the first remaining member takes over. In the classic protocol the
// leader computes the assignment and notices new partitions, so the group cannot do without one.
func (g *group) leaderNow() *member {
	for i := 0; !g.leader.inGroup() && i < len(g.members); i++ {
		g.leader = g.members[i]
	}
	return g.leader
}

// remove takes a member out of its group without a commit.
//
// next is evicted if the process keeps running and will join again, and outside otherwise. Whatever the member has
// processed since its last commit is processed again by the next owners.
func (k *kafkaModel) remove(m *member, next step, t int64) {
	wasMember := m.inGroup()
	m.step = next
	m.evictedAt = Unknown
	m.granted = nil
	m.outdated = false
	// A member that is evicted during its last poll still shuts down afterwards.
	m.leaving = m.leaving && next == evicted
	k.keepOnly(m, nil)
	// An evicted member has already caused its rebalance, and does not cause another when it then stops or crashes.
	if wasMember {
		k.rebalance(m.group, t)
	}
}

// assign computes the group's target assignment at time t.
//
// The target says only where partitions should go. They move later, as each member applies its part.
func (k *kafkaModel) assign(g *group, t int64) {
	s := k.sim
	c, layout := s.config, s.config.Layout
	// The assignor sees only the partitions that the group knows of, although producers may already use more.
	if g.resizes > 0 {
		layout = c.Resizes[g.resizes-1].Layout
	}
	if !g.main { // The assignor has state, which only the main group may change.
		c.Assignor = nil
	}
	next := phase{from: t, present: make([]bool, len(k.members))}
	for _, m := range g.members {
		next.present[m.id] = m.inGroup()
	}
	if err := c.assign(&next, layout, s.layout); err != nil {
		s.err = err
		return
	}
	for _, p := range g.logs {
		k.target[p.slot] = next.owner[p.slot]
	}
	g.assigned = true
	// Record the assignment as a phase, for the utilisation meters. Phases must ascend, so an assignment that is not
	// later than the last one replaces it. After the traffic has ended, there are no arrivals left to meter.
	if n := len(s.phases); n > 0 && s.phases[n-1].from >= t {
		copy(s.phases[n-1].owner, k.target)
	} else if t < c.Duration {
		s.phases = append(s.phases, phase{from: t, owner: slices.Clone(k.target)})
	}
}

// grantee returns the member that may own a partition now, or noMember.
//
// A partition must never have two owners. The cooperative protocol (KIP-429) and KIP-848 both withhold it from the new
// owner until the old one has given it up. In an eager rebalance, all partitions are free by this point.
func (k *kafkaModel) grantee(p *partitionLog) int32 {
	if p.owner != nil && p.owner.id != k.target[p.slot] {
		return noMember
	}
	return k.target[p.slot]
}

// grant returns the partitions of a member's target assignment that no other member still owns.
func (k *kafkaModel) grant(m *member) (list []*partitionLog) {
	for _, p := range m.group.logs {
		if k.grantee(p) == m.id {
			list = append(list, p)
		}
	}
	return list
}

// grantAll fixes what each member receives in this round. A partition that is freed later needs another round.
func (k *kafkaModel) grantAll(g *group) {
	for _, m := range g.members {
		m.granted = m.granted[:0]
	}
	for _, p := range g.logs {
		if id := k.grantee(p); id != noMember {
			k.members[id].granted = append(k.members[id].granted, p)
		}
	}
}

// apply revokes the partitions that are not granted, optionally with a commit, and starts to read
// the new ones. It reports whether it revoked any.
func (k *kafkaModel) apply(m *member, granted []*partitionLog, commit bool) (revoked bool) {
	// The threads catch up first, so that the commit covers all that they have started.
	for _, pool := range m.pools {
		k.work(pool, m.now)
	}
	for _, p := range m.partitions {
		if slices.Contains(granted, p) {
			continue
		}
		revoked = true
		if commit {
			k.commitOffset(p, p.firstUnfinished(Unknown-1), m.now) // Records in progress are completed first.
		}
		if p.pool != nil {
			// The next owner must wait for the records in progress, or it could overtake them.
			p.idleAt = p.pool.idleAt
		}
	}
	k.keepOnly(m, granted)
	for _, p := range granted {
		if p.owner == nil {
			k.startReading(m, p)
		}
	}
	return revoked
}

// startReading makes a member read a partition from its committed offset.
func (k *kafkaModel) startReading(m *member, p *partitionLog) {
	if p.reset { // There is no committed offset, so the member starts at the end.
		k.stats.Lost += p.skipTo(m.now)
		p.reset = false
	}
	p.owner = m
	// Only the committed offset survives a change of owner. This is where duplicates come from.
	p.position = p.committed
	p.fetched = p.committed

	// The client's initial order of partitions is arbitrary. The new partition has nothing in the buffer, so it must go
	// before index m.buffered.
	m.partitions = slices.Insert(m.partitions, k.random.IntN(m.buffered+1), p)
	m.buffered++
	// A fetch that was sent earlier cannot have asked for this partition.
	m.fetchSent = max(m.fetchSent, m.now, p.idleAt)
	if k.sim.config.ParallelPartitions {
		p.pool.member = m
		m.pools = append(m.pools, p.pool)
	} else if m.pools != nil {
		p.pool = m.pools[0]
	}
}

// keepOnly drops a member's other partitions, together with their buffered records.
func (k *kafkaModel) keepOnly(m *member, keep []*partitionLog) {
	// Going backwards keeps the remaining indexes valid while partitions are deleted.
	for i := len(m.partitions) - 1; i >= 0; i-- {
		p := m.partitions[i]
		if slices.Contains(keep, p) {
			continue
		}
		p.owner = nil
		// This voids the partition's tasks in the worker pool, without a search through its queue.
		p.epoch++
		m.partitions = slices.Delete(m.partitions, i, i+1)
		// If the partition had buffered records, dropping them may empty the buffer, and the next fetch starts only
		// now.
		if i < m.buffered {
			m.buffered--
		} else {
			m.fetchSent = max(m.fetchSent, m.now)
		}
		if k.sim.config.ParallelPartitions {
			m.pools = slices.DeleteFunc(m.pools, func(pool *workerPool) bool { return pool == p.pool })
		}
	}
}
