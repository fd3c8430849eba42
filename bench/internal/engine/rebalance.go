package engine

import (
	"slices"

	"github.com/keyspread/keyspread/bench/sim"
)

// This file is the state machine of a rebalance; see [group] and [step]. The coordinator acts in step, and a member
// in takePart.
//
// The model has the single steps because their number decides the cost. A member acts only when it polls, so under a
// backlog each step takes as long as max.poll.records records: 5 s at 10 ms each. Real cooperative and KIP-848
// handovers took 15 to 20 s under a backlog. The classic steps follow AbstractCoordinator and ConsumerCoordinator.

// rebalance starts a rebalance at time t, unless members are already joining one.
func (k *kafkaModel) rebalance(g *group, t int64) {
	g.stable = false
	g.stale = false
	if k.Protocol == sim.ServerSide { // The coordinator does not wait for anybody.
		k.assign(g, t)
		for _, m := range g.members {
			m.noticeAt = Unknown
			if m.step == syncing { // The assignment that the member has yet to apply may be out of date.
				m.awaitHeartbeat(t)
			}
		}
		k.announceMoves(g, t)
		return
	}
	if g.joining {
		return
	}
	for _, m := range g.members {
		// The coordinator cannot call a member. It can only answer the member's next heartbeat.
		m.noticeAt = m.heartbeats.next(t)
		// The previous round is void for a member that has not received its assignment.
		m.outdated = m.step == joined || m.step == syncing && !g.assigned
	}
	g.joining = true
}

// announceMoves schedules a heartbeat for each KIP-848 member that has to give up a partition, or waits for one.
//
// The answers to all other heartbeats change nothing, so those heartbeats get no tick. A group can wait for hours for
// one slow poll, while every member sends a heartbeat every 5 s.
func (k *kafkaModel) announceMoves(g *group, t int64) {
	for _, p := range g.logs {
		target := k.target[p.slot]
		if p.owner != nil && p.owner.id == target {
			continue
		}
		if target != noMember {
			k.members[target].awaitHeartbeat(t)
		}
		if p.owner != nil {
			p.owner.awaitHeartbeat(t)
		}
	}
}

// awaitHeartbeat makes the coordinator answer the member's first heartbeat from time t on, unless an earlier one is due.
func (m *member) awaitHeartbeat(t int64) { m.noticeAt = min(m.noticeAt, m.heartbeats.next(t)) }

// step advances a rebalance by one tick.
func (k *kafkaModel) step(g *group) {
	if g.allJoined() { // The coordinator answers every JoinGroup, and waits for the leader's assignment.
		g.joining = false
		g.assigned = false
	}
	for _, m := range g.members {
		if m.killedAt <= k.now {
			// A crashed member does nothing, but the group still waits for it until its session expires.
			continue
		}
		if k.Protocol == sim.ServerSide && m.inGroup() && m.noticeAt <= k.now {
			k.answerHeartbeat(m)
		}
		if m.polling { // A member that is waiting for records reacts at once.
			m.now = max(m.now, k.now)
			k.takePart(m)
		}
	}
	g.stable = k.settled(g)
}

// allJoined reports whether the coordinator can end the join phase. It waits for every member, so the slowest poll sets
// the length of a classic rebalance. A member whose JoinGroup was for an earlier round has to join again.
func (g *group) allJoined() bool {
	missing := func(m *member) bool { return m.inGroup() && (m.step != joined || m.outdated) }
	return g.joining && !slices.ContainsFunc(g.members, missing)
}

// answerHeartbeat tells a KIP-848 member which partitions it may have now. If that is a change, it syncs.
func (k *kafkaModel) answerHeartbeat(m *member) {
	m.granted = k.grant(m)
	m.noticeAt = Unknown
	// Comparing the counts finds a revoked partition. If one is revoked and another added, the counts are equal, but
	// the added partition has no owner.
	unowned := func(p *partitionLog) bool { return p.owner == nil }
	if len(m.granted) != len(m.partitions) || slices.ContainsFunc(m.granted, unowned) {
		m.step = syncing
	}
}

// settled reports whether every member is working, and every partition is with its target.
//
// A settled group needs no more ticks, so this must not be true while any step is outstanding. With KIP-848, all
// members can be working while a freed partition still waits for its new owner's heartbeat.
func (k *kafkaModel) settled(g *group) bool {
	busy := func(m *member) bool { return m.step != outside && (m.step != working || m.leaving) }
	moving := func(p *partitionLog) bool {
		return k.target[p.slot] != noMember && p.owner != &k.members[k.target[p.slot]]
	}
	return !g.stale && !g.joining && !slices.ContainsFunc(g.members, busy) && !slices.ContainsFunc(g.logs, moving)
}

// takePart does a member's part of the group protocol during a poll.
//
// It corresponds to ConsumerCoordinator.poll. The member first deals with what has happened to it, then with the answer
// to its last request, and then sends at most one new request.
func (k *kafkaModel) takePart(m *member) {
	g := m.group
	switch {
	case m.step == outside:
		return
	case m.leaving: // It commits, gives up its partitions and sends LeaveGroup.
		k.apply(m, nil, true)
		k.remove(m, outside, m.now)
		return
	case m.step == evicted: // It has just found out, or has just started.
		m.step = working
		k.rejoin(m)
	case g.stale && m == g.leaderNow(): // Only the leader watches the metadata for new partitions.
		k.rejoin(m)
	}
	if m.step == syncing && g.assigned && !m.outdated {
		k.finishSync(m)
	}
	if k.Protocol != sim.ServerSide {
		k.sendNextRequest(m)
	}
}

// rejoin makes a member start a rebalance.
func (k *kafkaModel) rejoin(m *member) {
	k.rebalance(m.group, m.now)
	// A classic member knows of the rebalance that it started. With KIP-848, the assignment is computed in the
	// background and comes with a later heartbeat.
	if k.Protocol != sim.ServerSide {
		m.noticeAt = m.now
	}
}

// finishSync applies the assignment that a member has received.
//
// In the classic protocol, this is ConsumerCoordinator.onJoinComplete.
func (k *kafkaModel) finishSync(m *member) {
	// With the cooperative protocol, auto-commit does not commit the partitions that it revokes, so their new owners
	// repeat what was processed since JoinGroup. An application that commits by itself, as one with worker threads
	// must, is assumed to commit in onPartitionsRevoked.
	commit := k.Protocol != sim.Cooperative || k.CommitInterval == 0 || m.pools != nil
	revoked := k.apply(m, m.granted, commit)
	m.step = working
	if k.Protocol == sim.ServerSide {
		k.announceMoves(m.group, m.now+1) // The +1 skips a heartbeat that has just been answered.
		return
	}
	// The end of a classic round restarts the member's timers.
	m.heartbeats.first = m.now + k.Heartbeat
	m.commits.first = m.now + m.commits.period
	if m.commits.period == 0 { // The application repeats the commit that failed.
		k.commit(m, m.now)
	}
	if revoked { // The partitions reach their new owners in a second round.
		k.rejoin(m)
	}
}

// sendNextRequest takes a member one step through the classic protocol.
//
// One step per call is deliberate. The Java consumer does not wait for these answers while it has records to return, so
// it needs one poll each for the commit, JoinGroup and SyncGroup.
func (k *kafkaModel) sendNextRequest(m *member) {
	g := m.group
	switch m.step {
	case working:
		if g.joining && m.noticeAt <= m.now { // A heartbeat has told it of the rebalance.
			k.prepareToJoin(m)
		}
	case preparing: // Its commit has completed.
		m.step = joined
		m.outdated = false
	case joined:
		if m.outdated { // It syncs for a round that is over, and learns that only from the answer.
			m.step = syncing
			return
		}
		if g.joining { // Others are still missing.
			return
		}
		m.step = syncing
		if m == g.leaderNow() { // The leader's SyncGroup carries the assignment for everybody.
			k.assign(g, m.now)
			k.grantAll(g)
		}
	case syncing:
		if m.outdated { // Its SyncGroup has failed, so it joins the new round.
			m.step = joined
			m.outdated = false
		}
	}
}

// prepareToJoin does what a member must do before JoinGroup.
//
// This is ConsumerCoordinator.onJoinPrepare, where the two classic protocols part. An eager member stops reading, so
// the whole group is idle until its slowest member joins. A cooperative member keeps its partitions (KIP-429).
func (k *kafkaModel) prepareToJoin(m *member) {
	if k.Protocol == sim.Eager { // It commits, gives up all partitions and waits.
		k.apply(m, nil, true)
		m.step = joined
		return
	}
	k.commit(m, m.now)
	if k.CommitInterval > 0 { // Auto-commit is asynchronous, so JoinGroup waits for another poll.
		m.step = preparing
	} else {
		m.step = joined
	}
}

// nextStep returns the earliest time at which a rebalance can make progress.
//
// coordinate skips the ticks before that time. For example, nothing happens in most of the 45 s in which a group waits
// for a crashed member. A time that is too early costs only a needless tick, but one that is too late delays the
// rebalance.
func (k *kafkaModel) nextStep(g *group) int64 {
	if g.allJoined() {
		return k.now
	}
	next := int64(Unknown)
	for _, m := range g.members {
		next = min(next, k.nextMove(m))
	}
	return next
}

// nextMove returns when a member can next take part in the rebalance, or Unknown if it waits for others.
//
// m.now is the start of the member's next poll, and m.noticeAt its next heartbeat that brings news.
func (k *kafkaModel) nextMove(m *member) int64 {
	g := m.group
	switch {
	case m.step == outside || m.killedAt <= k.now:
		return Unknown
	case k.Protocol == sim.ServerSide && m.step == working && !m.leaving: // It needs a heartbeat.
		return m.noticeAt
	case k.Protocol == sim.ServerSide && m.step == syncing: // It needs a poll, but a heartbeat may change the assignment.
		return min(m.noticeAt, m.now)
	case m.needsOnlyPoll():
		return m.now
	case m.step == working && g.joining: // It needs a heartbeat, and then a poll.
		return max(m.now, m.noticeAt)
	}
	return Unknown
}

// needsOnlyPoll reports whether the member will act in its next poll, whatever the others do.
//
// The conditions mirror the cases in which takePart and sendNextRequest act without a heartbeat, and must change with
// them.
func (m *member) needsOnlyPoll() bool {
	g := m.group
	if m.leaving || m.step == evicted || m.step == preparing || m.outdated {
		return true
	}
	if g.stale && m == g.leaderNow() {
		return true
	}
	// The answer to its JoinGroup or SyncGroup is ready.
	return m.step == joined && !g.joining || m.step == syncing && g.assigned
}
