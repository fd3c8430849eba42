package sim

import (
	"math"
	"slices"
	"sort"
)

// A member is a Java consumer in a poll loop.
//
// It has at most one fetch in flight, and sends the next one when a poll has emptied its buffer. A
// poll returns the buffered records one partition after the other. Records that arrive during a
// poll's processing therefore miss the next fetch.
type member struct {
	id    int32
	group *group
	pools []*workerPool // nil if the polling thread processes the records itself

	// partitions has the order of the broker's fetch session, which moves a partition to the end
	// whenever it returns records. Those from index buffered on have records in the buffer.
	partitions []*partitionLog
	buffered   int

	now       int64 // start of the current or next call of poll
	polling   bool  // the call at now has started
	fetchSent int64
	commits   timer // first is the time of the next commit
	behind    bool  // the last fetch left records behind
	fetchWait int64 // total time spent waiting for a fetch while behind
	killedAt  int64 // next time that the process dies
	evictedAt int64 // when max.poll.interval.ms expires, if it does before the next poll

	speeds    []speedInterval
	interval  int   // index at which to start searching speeds
	fastUntil int64 // until this time, speed is normal and the member is alive

	membership
}

// pollTimeout is how often a member with worker threads can commit while no records arrive.
const pollTimeout = second / 10

func (k *kafkaModel) addMembers() {
	c := &k.sim.config
	pooled := c.Fair != nil || c.Quota != nil || k.Concurrency > 0
	commitInterval := k.CommitInterval
	if pooled || c.ParallelPartitions {
		commitInterval = max(commitInterval, pollTimeout)
	}
	k.members = make([]member, len(k.sim.speeds))
	for i := range k.members {
		m := &k.members[i]
		*m = member{id: int32(i), speeds: c.runningSpeeds(i), evictedAt: Unknown}
		m.commits = timer{first: k.Timing.groupTimer(commitInterval, math.Sqrt(3)).next(0), period: commitInterval}
		m.heartbeats = k.newHeartbeats()
		m.killedAt = c.nextKill(i, 0)
		if pooled && !c.ParallelPartitions {
			m.pools = []*workerPool{k.newPool(m, int32(i))}
		}
	}
	if c.ParallelPartitions {
		for slot := range k.logs {
			k.logs[slot].pool = k.newPool(nil, int32(slot))
		}
	}
}

// newHeartbeats returns the heartbeat timer of one member.
func (k *kafkaModel) newHeartbeats() timer {
	if k.Protocol != ServerSide { // A classic rebalance restarts the timers of all members together.
		return k.Timing.groupTimer(k.Heartbeat, math.Sqrt(7))
	}
	heartbeats := newTimer(-k.Heartbeat, k.Heartbeat, k.random.Float64())
	resizes := k.sim.config.Resizes
	if len(resizes) > 0 && (k.Timing == mostLoss || k.Timing == leastLoss) {
		// A member learns of new partitions from a heartbeat, so the extreme cases fix its distance from the resize.
		_, phase := k.Timing.metadataPhases()
		noticed := resizes[0].At + int64(phase*float64(k.Heartbeat-1))
		heartbeats.first = noticed%k.Heartbeat - k.Heartbeat
	}
	return heartbeats
}

// consume runs the polls that start before until.
func (k *kafkaModel) consume(m *member, until int64) {
	until = min(until, m.killedAt)
	for m.now < until {
		if !m.polling { // A call of poll begins with the group protocol and the automatic commit.
			m.polling = true
			if !m.group.stable {
				k.takePart(m)
			}
			if m.commits.first <= m.now {
				k.commit(m, m.now)
				m.commits.first = m.now + m.commits.period
			}
		}
		waited, at := k.nextRecords(m, until)
		if m.commits.first < waited && m.commits.period > 0 { // A poll that is waiting for records commits on time.
			k.commitWhileWaiting(m, waited)
		}
		if at == Unknown { // The same poll continues in the next call.
			break
		}
		m.now = at
		m.polling = false
		k.process(m)
	}
	for _, pool := range m.pools {
		k.work(pool, until)
	}
}

// nextRecords returns when the current poll returns records, or Unknown. The poll lasts at least
// until waited, which is no later than until.
func (k *kafkaModel) nextRecords(m *member, until int64) (waited, at int64) {
	at = m.now
	if k.Concurrency > 0 { // The member pauses its partitions while its threads have enough records.
		at = max(at, k.waitForRoom(m.pools[0], until))
		if at >= until {
			return until, Unknown
		}
	}
	if m.buffered < len(m.partitions) { // An earlier fetch has records left.
		return at, at
	}
	answered := k.answerTime(m, until)
	if answered >= until {
		return until, Unknown
	}
	received := max(at, answered+k.delay(answered))
	if m.behind {
		m.fetchWait += min(received-at, 2*k.Delay+maxJitter) // A longer wait is part of a rebalance.
	}
	k.fetch(m, answered)
	return max(at, answered), received
}

// answerTime returns when the broker answers the member's fetch with records. A result of until or
// later is not final.
func (k *kafkaModel) answerTime(m *member, until int64) int64 {
	first := int64(Unknown)
	for _, p := range m.partitions {
		if p.position < p.end {
			first = min(first, p.at(p.position).written)
		}
	}
	if first >= until {
		return until
	}
	received := m.fetchSent + k.delay(m.fetchSent)
	if first > received+k.FetchWait { // The answer was empty. The member repeats the fetch while it polls.
		cycle := k.FetchWait + 2*k.Delay
		resent := max(m.fetchSent+cycle, m.now)
		deadlines := timer{first: resent + k.Delay + k.FetchWait, period: cycle}
		received = deadlines.next(first) - k.FetchWait
	}
	from := max(received, first)
	if k.FetchMinBytes <= batchHeaderBytes { // Any record is enough.
		return from
	}
	// The broker holds the fetch until it has fetch.min.bytes, or until fetch.max.wait.ms has passed.
	deadline := min(received+k.FetchWait, until)
	steps := (max(0, deadline-from) + microsecond - 1) / microsecond
	waited := sort.Search(int(min(steps, math.MaxInt32)), func(i int) bool {
		return k.availableBytes(m, from+int64(i)*microsecond) >= k.FetchMinBytes
	})
	return from + int64(waited)*microsecond
}

// availableBytes returns what the broker counts towards fetch.min.bytes at time t.
func (k *kafkaModel) availableBytes(m *member, t int64) (available int64) {
	for _, p := range m.partitions {
		_, bytes, full := p.read(t, k.PartitionFetchBytes)
		if full { // The broker counts bytes up to the limit, not whole records.
			bytes = max(bytes, k.PartitionFetchBytes)
		}
		available += bytes
	}
	return available
}

// fetch fills the buffer with the broker's answer at time t.
func (k *kafkaModel) fetch(m *member, t int64) {
	m.behind = false
	empty := m.partitions[:0]
	filled := k.filled[:0]
	room := k.FetchBytes
	for _, p := range m.partitions {
		answerFull := room <= 0 && len(filled) > 0 // The first partition may exceed fetch.max.bytes.
		if p.position == p.end || p.at(p.position).written > t || answerFull {
			empty = append(empty, p)
			continue
		}
		end, bytes, full := p.read(t, min(room, k.PartitionFetchBytes))
		p.fetched = end
		filled = append(filled, p)
		room -= bytes
		m.behind = m.behind || full
	}
	// The partitions with records move to the end, so that the others come first in the next fetch.
	m.buffered = len(empty)
	for i, p := range filled {
		m.partitions[m.buffered+i] = p
	}
	k.filled = filled
}

// process handles the records of one poll, and sets the time of the next.
func (k *kafkaModel) process(m *member) {
	start := m.now
	polled := k.polled[:0]
	for left := k.MaxPollRecords; left > 0 && m.buffered < len(m.partitions); {
		p := m.partitions[m.buffered]
		end := min(p.fetched, p.position+left)
		polled = append(polled, pollPart{p, end})
		left -= end - p.position
		if end == p.fetched { // Otherwise the next poll continues with this partition.
			m.buffered++
		}
	}
	k.processAll(m, polled)
	m.fetchSent = start // This matters only if the poll has emptied the buffer.
	deadline := start + k.MaxPollInterval
	if m.now > deadline && deadline < m.killedAt { // The heartbeat thread leaves the group while the work goes on.
		m.evictedAt = deadline
	}
}

// A pollPart is a partition's records in one poll, from its position up to end.
type pollPart struct {
	*partitionLog
	end int64
}

// processAll processes the records of a poll from m.now on. The application receives the partitions
// in the order of a hash map, which is arbitrary but the same in every poll.
func (k *kafkaModel) processAll(m *member, polled []pollPart) {
	k.polled = polled
	if len(polled) > 1 {
		slices.SortFunc(polled, func(a, b pollPart) int { return a.rank - b.rank })
	}
	for _, part := range polled {
		if m.pools == nil {
			m.now = k.processInOrder(m, part.partitionLog, part.end, m.now)
		} else {
			k.handOver(m, part.partitionLog, part.end)
		}
		part.position = part.end
		part.untouched = max(part.untouched, part.end)
	}
}

// processInOrder processes a partition's records from its position up to end, starting at time t.
// It returns the completion time of the last one.
func (k *kafkaModel) processInOrder(m *member, p *partitionLog, end, t int64) int64 {
	server := &k.sim.servers[m.id]
	for offset := p.position; offset < end; offset++ {
		e := p.at(offset)
		if e.done == Unknown && t+e.work <= m.fastUntil { // The common case is a first delivery at normal speed.
			t += e.work
			e.done = t
			server.work += e.work
		} else {
			t = k.processOne(m, server, e, t)
		}
	}
	return t
}

// processOne processes a record from start on, and returns when its thread is free again.
func (k *kafkaModel) processOne(m *member, server *server, e *logEntry, start int64) int64 {
	for m.speeds[m.interval+1].from <= start {
		m.interval++
	}
	for m.speeds[m.interval].from > start { // Threads of one member start records in any order.
		m.interval--
	}
	_, done, last, ok := schedule(m.speeds, m.interval, start, e.work)
	m.fastUntil = -1
	if done > m.killedAt { // The record stays unprocessed for the partition's next owner.
		return m.killedAt
	}
	if !ok {
		k.sim.err = errTimeOverflow
		return 2 * maxTime
	}
	if m.speeds[last].speed == speedUnit {
		m.fastUntil = min(m.speeds[last+1].from, m.killedAt, 2*maxTime)
	}
	if e.done == Unknown {
		server.work += e.work
	} else {
		k.stats.Duplicates++
	}
	e.done = min(e.done, done) // Latency and order count the first completion.
	return done
}

// commitWhileWaiting makes the commits that are due before until.
func (k *kafkaModel) commitWhileWaiting(m *member, until int64) {
	for m.commits.first < until {
		k.commit(m, m.commits.first)
		m.commits.first += m.commits.period
		if m.pools == nil { // Without worker threads, the offsets do not change during a poll.
			m.commits.first = m.commits.next(until)
		}
	}
}

// commit commits the member's offsets at time t. With worker threads, a partition's offset is that
// of its first unfinished record.
func (k *kafkaModel) commit(m *member, t int64) {
	if m.step > preparing && k.Protocol != ServerSide { // Commits fail while the member rejoins.
		return
	}
	for _, pool := range m.pools {
		k.work(pool, t)
	}
	for _, p := range m.partitions {
		offset := p.position
		if m.pools != nil {
			offset = p.firstUnfinished(t)
		}
		k.commitOffset(p, offset, t)
	}
}

func (k *kafkaModel) commitOffset(p *partitionLog, offset, t int64) {
	if offset == p.committed {
		return
	}
	// The lag peaks just before the commit. One lookup tells whether it exceeds the maximum so far.
	if beyond := p.committed + k.stats.CommittedLagMax; beyond < p.end && p.at(beyond).written <= t {
		k.stats.CommittedLagMax = p.endAt(beyond, t) - p.committed
	}
	p.committed = offset
	k.stalled = 0
}
