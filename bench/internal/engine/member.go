package engine

import (
	"math"
	"slices"
	"sort"

	"github.com/keyspread/keyspread/bench/sim"
)

// A member is a Java consumer in a poll loop: it calls poll, processes the records, and calls poll again.
//
// It has at most one fetch in flight, because the client sends one at a time to each broker (AbstractFetch). It sends
// the next fetch when a poll has emptied its buffer, just before that poll returns (ClassicKafkaConsumer.poll). Records
// that arrive while the poll's records are processed therefore miss that fetch, unless the broker is still holding it.
// A poll returns the buffered records one partition after the other, so one partition's backlog delays the member's
// other partitions.
//
// All times are in ns.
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
	fetchSent int64 // when the latest fetch was sent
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
//
// Such a member's offsets advance while it waits in poll, so "commit after every poll" needs a length for an empty
// poll. The application chooses that timeout, and the first examples in KafkaConsumer's documentation use 100 ms. A
// longer one would raise the committed lag and the duplicates after a crash.
const pollTimeout = second / 10

// addMembers creates the members of all groups, including those that join later.
func (k *kafkaModel) addMembers() {
	c := &k.sim.config
	// The polling thread can only process records in the order of the poll. Any other order needs a pool, even if the
	// pool has a single thread.
	pooled := c.Fair != nil || c.Quota != nil || k.Concurrency > 0
	commitInterval := k.CommitInterval
	if pooled || c.ParallelPartitions {
		commitInterval = max(commitInterval, pollTimeout)
	}
	k.members = make([]member, len(k.sim.speeds))
	for i := range k.members {
		m := &k.members[i]
		*m = member{id: int32(i), speeds: c.runningSpeeds(i), evictedAt: Unknown}
		// √3 gives commits a phase that is independent of the other timers; see [timerPhase].
		m.commits = timer{first: groupTimer(k.Timing, commitInterval, math.Sqrt(3)).next(0), period: commitInterval}
		m.heartbeats = k.newHeartbeats()
		m.killedAt = c.nextKill(i, 0)
		if pooled && !c.ParallelPartitions {
			m.pools = []*workerPool{k.newPool(m, int32(i))}
		}
	}
	if c.ParallelPartitions {
		for slot := range k.logs {
			// The pool belongs to the partition and follows it from owner to owner; see startReading.
			k.logs[slot].pool = k.newPool(nil, int32(slot))
		}
	}
}

// newHeartbeats returns the heartbeat timer of one member.
func (k *kafkaModel) newHeartbeats() timer {
	if k.Protocol != sim.ServerSide { // A classic rebalance restarts the timers of all members together.
		return groupTimer(k.Timing, k.Heartbeat, math.Sqrt(7))
	}
	// KIP-848 has no step that all members take together, and the logs of real consumers show staggered heartbeats.
	heartbeats := newTimer(-k.Heartbeat, k.Heartbeat, k.random.Float64())
	resizes := k.sim.config.Resizes
	if len(resizes) > 0 && (k.Timing == mostLoss || k.Timing == leastLoss) {
		// A member learns of new partitions from a heartbeat, so the extreme cases fix its distance from the resize.
		phase := groupPhase(k.Timing)
		// The phase is 0 or 1. A whole interval would put the previous heartbeat exactly on the resize, hence the -1.
		noticed := resizes[0].At + int64(phase*float64(k.Heartbeat-1))
		heartbeats.first = noticed%k.Heartbeat - k.Heartbeat
	}
	return heartbeats
}

// consume runs the polls that start before until.
//
// One round of the loop is a call of ClassicKafkaConsumer.poll and the processing of its records. The member takes part
// in rebalances and commits only inside poll (ConsumerCoordinator.poll), so slow processing delays both. A poll that is
// still waiting at until stays open, because records or a rebalance may yet change its result.
func (k *kafkaModel) consume(m *member, until int64) {
	k.steps++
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
	// Worker threads go on while the polling thread waits.
	for _, pool := range m.pools {
		k.work(pool, until)
	}
}

// nextRecords fetches if the buffer is empty, and returns the time at which the current poll returns records. That time
// is Unknown if the broker does not answer before until. In either case the poll lasts at least until waited, so the
// caller can make the commits that are due by then.
func (k *kafkaModel) nextRecords(m *member, until int64) (waited, at int64) {
	at = m.now
	if k.pauseAt > 0 { // The member pauses its partitions while its threads have enough records.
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
	// The answer may have arrived while the member was still processing. Then the fetch costs no time.
	received := max(at, answered+k.delay(answered))
	if m.behind {
		// The broker has records ready, so the fetch takes one round trip at most. A longer wait is part of a
		// rebalance, and larger fetches would not shorten it.
		m.fetchWait += min(received-at, 2*k.Delay+maxJitter)
	}
	k.fetch(m, answered)
	return max(at, answered), received
}

// answerTime returns when the broker answers the member's fetch with records. A result of until or
// later is not final.
//
// A fetch is a long poll. The broker holds it (DelayedFetch) until there are fetch.min.bytes, or until
// fetch.max.wait.ms has passed. An idle consumer therefore gets a new record at once, and not at the next of some
// regular polls.
func (k *kafkaModel) answerTime(m *member, until int64) int64 {
	first := m.firstUnread()
	if first >= until {
		return until
	}
	received := m.fetchSent + k.delay(m.fetchSent)
	if first > received+k.FetchWait { // The answer was empty. The member repeats the fetch while it polls.
		// Each empty fetch takes the full wait and a round trip. A timer finds the fetch that meets the first record,
		// so that an idle hour costs no more to simulate than an idle second.
		cycle := k.FetchWait + 2*k.Delay
		resent := max(m.fetchSent+cycle, m.now)
		deadlines := timer{first: resent + k.Delay + k.FetchWait, period: cycle}
		received = deadlines.next(first) - k.FetchWait
	}
	from := max(received, first)
	// Every batch is larger than its header, so any record is enough. The default of 1 byte takes this path.
	if k.FetchMinBytes <= batchHeaderBytes {
		return from
	}
	// The broker holds the fetch until it has fetch.min.bytes, or until fetch.max.wait.ms has passed.
	deadline := min(received+k.FetchWait, until)
	// The available bytes only grow, so a binary search finds the moment. Microseconds are precise enough beside a
	// delay of milliseconds, and the limit keeps the count within a 32-bit int.
	steps := (max(0, deadline-from) + microsecond - 1) / microsecond
	waited := sort.Search(int(min(steps, math.MaxInt32)), func(i int) bool {
		return k.availableBytes(m, from+int64(i)*microsecond) >= k.FetchMinBytes
	})
	return from + int64(waited)*microsecond
}

// firstUnread returns when the first unread record reaches any of the member's partitions, or Unknown.
func (m *member) firstUnread() int64 {
	first := int64(Unknown)
	for _, p := range m.partitions {
		if p.position < p.end {
			first = min(first, p.at(p.position).written)
		}
	}
	return first
}

// availableBytes returns what the broker counts towards fetch.min.bytes at time t.
//
// As in DelayedFetch, a partition counts with at most max.partition.fetch.bytes. If fetch.min.bytes is above the sum of
// those limits, every fetch waits for fetch.max.wait.ms, even under a backlog.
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
	// The broker serves the partitions in order until fetch.max.bytes is used up (KIP-74).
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
	// The partitions with records move to the end, as in the broker's FetchSession (KIP-227). Otherwise a backlog on
	// the first partitions could fill every answer, and starve the others.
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
	// Like FetchCollector, take all buffered records of one partition before any of the next. max.poll.records limits
	// only the poll and not the fetch, so one large fetch can feed many polls.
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
	// If processing outlasts max.poll.interval.ms, the heartbeat thread leaves the group (KIP-62). The application does
	// not notice and finishes the records, but cannot commit them, so their next owner repeats them.
	if m.now > deadline && deadline < m.killedAt {
		m.evictedAt = deadline
	}
}

// A pollPart is a partition's records in one poll, from its position up to end.
type pollPart struct {
	*partitionLog
	end int64
}

// processAll processes the records of a poll from m.now on, or hands them to the worker threads.
func (k *kafkaModel) processAll(m *member, polled []pollPart) {
	k.polled = polled
	// The client collects a poll in a HashMap by partition (class Fetch). The application therefore sees the partitions
	// in an order that is arbitrary but the same in every poll, as the logs of real consumers confirm. The same
	// partition always waits for the others.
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
//
// This loop runs for every record of a plain consumer, so it handles the common case itself. processOne deals with
// duplicates, speed changes and crashes.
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
		// Until the next speed change or crash, processInOrder can simply add processing times.
		m.fastUntil = min(m.speeds[last+1].from, m.killedAt, 2*maxTime)
	}
	// A repeated record takes time but is not load. Utilisation should describe the traffic, not the failures.
	if e.done == Unknown {
		server.work += e.work
	} else {
		k.stats.Duplicates++
	}
	e.done = min(e.done, done) // Latency and order count the first completion.
	return done
}

// commitWhileWaiting makes the commits that are due before until.
//
// The Java client limits each wait for records to the time of the next automatic commit
// (ConsumerCoordinator.timeToNextPoll). Without this, an idle member would leave its last records uncommitted.
func (k *kafkaModel) commitWhileWaiting(m *member, until int64) {
	for m.commits.first < until {
		k.commit(m, m.commits.first)
		m.commits.first += m.commits.period
		if m.commits.first < until { // The commits that would only repeat these offsets are skipped.
			m.commits.first = m.commits.next(min(until, k.nextProgress(m)))
		}
	}
}

// nextProgress returns the earliest time at which a member that has just committed can have new offsets to commit in
// the same poll, or Unknown.
func (k *kafkaModel) nextProgress(m *member) int64 {
	next := int64(Unknown)
	// Without worker threads, the offsets do not change during a poll.
	if m.pools == nil || !k.canCommit(m) {
		return next
	}
	for _, p := range m.partitions {
		if p.committed < p.position {
			// The first unfinished record has a completion time only once a thread has started that record.
			next = min(next, p.at(p.committed).done, p.pool.nextStart)
		}
	}
	return next
}

// canCommit reports whether the coordinator accepts the member's commits.
//
// Between JoinGroup and the new assignment, a classic member's commits fail with RebalanceInProgressException. A
// cooperative member keeps processing in that time, so its uncommitted work grows.
func (k *kafkaModel) canCommit(m *member) bool {
	return m.step <= preparing || k.Protocol == sim.ServerSide
}

// commit commits the member's offsets at time t. With worker threads, a partition's offset is that
// of its first unfinished record.
func (k *kafkaModel) commit(m *member, t int64) {
	k.steps++
	if !k.canCommit(m) {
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

// commitOffset commits one partition at time t, and keeps track of the highest committed lag.
func (k *kafkaModel) commitOffset(p *partitionLog, offset, t int64) {
	if offset == p.committed {
		return
	}
	// Committed lag only grows between commits, so it peaks just before one. It exceeds the maximum so far only if the
	// record at that distance is already written. That one lookup saves a binary search at most commits.
	if beyond := p.committed + k.stats.CommittedLagMax; beyond < p.end && p.at(beyond).written <= t {
		k.stats.CommittedLagMax = p.endAt(beyond, t) - p.committed
	}
	p.committed = offset
	// The group makes progress, so earlier evictions are no sign of a livelock.
	k.stalled = 0
}
