package engine

import (
	"math"
	"math/rand/v2"
	"slices"
	"sort"

	"github.com/keyspread/keyspread/bench/internal/minheap"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/partition/routers"
)

// This file drives the Kafka model. Records pass through it in three steps: write appends them to the logs as a
// producer would, run lets the consumers catch up, and report tells the observers which records have completed. Unlike
// in the FIFO model, a completion time is not known on arrival, because it depends on which later records share a
// fetch.

// tick is the time resolution of group coordination, 10 ms. It also stands for the round trips of a rebalance step.
//
// A tick is a few round trips at the default delay of 2 ms, and far below the seconds that a rebalance waits for
// heartbeats and slow polls. A longer tick would lengthen every rebalance, and a shorter one would visit all members
// more often.
const tick = second / 100

// Sizes in Kafka's record batch format, version 2. They count towards batch.size and the limits of a fetch, so they
// matter for small records.
const (
	// batchHeaderBytes is DefaultRecordBatch.RECORD_BATCH_OVERHEAD.
	batchHeaderBytes = 61
	// recordHeaderBytes is a typical value, because most of DefaultRecord's seven fields besides the data are
	// variable-length integers. With a value of 100 bytes, the two lengths that include the value take two bytes each,
	// and the other five fields one.
	recordHeaderBytes = 9
)

// A kafkaModel simulates Java clients and one broker.
//
// Members affect each other only in rebalances, which advance at ticks. Between two ticks, each
// member therefore runs on its own. A stable group needs hardly any ticks.
type kafkaModel struct {
	sim.Kafka
	random  *rand.Rand            // seeded with the Timing
	delays  [1 << delayBits]int64 // quantiles of the transport delay in ns, in random order
	sim     *Sim
	logs    []partitionLog // by slot of the final layout
	members []member
	groups  []*group
	target  []int32    // by slot, the member that should own it; during a rebalance, partitionLog.owner differs
	events  []event    // future changes, in time order
	gates   []*logGate // migrations that are holding records back
	pauseAt int        // see Config.pauseAt

	now         int64 // everything before this time, in ns, has been simulated
	nextTick    int64 // when coordinate runs next; ticks at which nothing can happen are skipped
	interacting bool  // members can affect each other before the next tick
	request     produceRequest

	firstUses []int64 // see Config.firstUses
	resizes   int     // number of resizes that any producer knows of
	slotOf    []int32 // maps the producers' slot numbers to those of the final layout; nil if they are equal

	fresh     loggedRecords   // not yet reported to the observers
	inTransit int             // the fresh records that the latest report has left
	deferred  loggedRecords   // reported with an Unknown completion time
	entities  []int32         // scratch space for reportFresh
	filled    []*partitionLog // scratch space for fetch
	polled    []pollPart      // scratch space for polls

	risks minheap.Heap[evictionRisk] // scratch space for skipIdleTicks

	stalled   int   // evictions since the last commit that advanced an offset
	reordered bool  // a worker pool has taken records out of arrival order
	steps     int64 // visits to members and commits, by which tests judge the cost of a run without a clock
	stats     KafkaStats
}

// KafkaStats holds the results that only the Kafka model has.
type KafkaStats struct {
	CommittedLagMax int64 // highest log end offset minus committed offset of any partition
	Duplicates      int64 // number of times that a record was processed again
	Lost            int64 // records that an offset reset skipped
	Evictions       int64 // number of times that a member exceeded MaxPollInterval
	ExpiredLocks    int64 // records that a member of a share group held for longer than LockDuration
	LockLimited     int64 // records in acquisitions that RecordLocks cut short

	// KeyWorkMax is the longest processing time of one key on one partition in ns, if keys are processed in parallel.
	// Those records can use only one thread.
	KeyWorkMax int64
	// KeyPeak is the busiest time window of such a thread, among the keys that are busier than their member.
	KeyPeak Peak
	// KeyUtilisation is like [ServerLoad.Utilisation] for the thread of such a key.
	KeyUtilisation float64

	// FetchBoundMax is the longest time in ns that a member needs to fetch and process its records. It covers only the
	// members that spend over a tenth of that time waiting, because fetches are too small for their backlog.
	FetchBoundMax int64

	// Livelock is set if the simulation gave up because evictions prevented every commit. The
	// observers receive the time at which it gave up as the completion time of unprocessed records.
	Livelock bool
}

// KafkaStats returns the results of a finished run, or nil for the FIFO model.
func (s *Sim) KafkaStats() *KafkaStats {
	if s.kafka == nil {
		return nil
	}
	return &s.kafka.stats
}

// An event is a change from the configuration, such as a crash, that coordinate applies at its time.
type event struct {
	at    int64
	apply func()
}

// newKafkaModel returns empty logs and stable groups. It fails if the assignor returns an invalid assignment.
func newKafkaModel(s *Sim) (*kafkaModel, error) {
	c := &s.config
	k := &kafkaModel{Kafka: *c.Kafka, sim: s, logs: make([]partitionLog, s.layout.Slots())}
	k.request.due = -1
	k.risks.Less = func(a, b *evictionRisk) bool { return a.from < b.from }
	// The seed is the Timing and not Config.Seed, so that the same traffic can be run with different luck in the
	// clients.
	k.random = rand.New(rand.NewPCG(uint64(k.Timing), 0))
	k.setDelays()
	k.pauseAt = c.pauseAt()
	k.firstUses = c.firstUses()
	k.slotOf = renumbering(c.Layout, s.layout)
	k.target = slices.Repeat([]int32{noMember}, len(k.logs))
	// Labels cost memory. Only worker pools and gates read a record's key or tenant.
	labelled := c.Fair != nil || c.Quota != nil || k.Concurrency > 0 ||
		slices.ContainsFunc(c.Resizes, func(r sim.Resize) bool { return r.Migration != sim.AtOnce })
	for slot, rank := range k.random.Perm(len(k.logs)) {
		// Any power of two will do, because a log doubles when it is full.
		const initialSize = 16
		k.logs[slot] = partitionLog{slot: int32(slot), rank: rank, entries: make([]logEntry, initialSize)}
		if labelled {
			k.logs[slot].labels = make([]logLabel, initialSize)
		}
	}
	k.addMembers()
	if err := k.addGroups(); err != nil {
		return nil, err
	}
	k.scheduleChanges()
	return k, nil
}

// push appends records to the logs. The consumers catch up when enough records have accumulated.
func (k *kafkaModel) push(b *routers.Batch, slots []int32) {
	works := k.sim.sampler.times(b)
	n := b.Len()
	for from := 0; from < n; {
		to := n // A resize splits the batch, because it changes the meaning of slots.
		if k.resizes < len(k.firstUses) {
			at := k.firstUses[k.resizes]
			to = from + sort.Search(n-from, func(i int) bool { return b.Time[from+i] >= at })
		}
		part := b.Part(from, to)
		k.write(&part, slots[from:to], works[from:to])
		from = to
		if from < n {
			k.switchLayout()
		}
	}
	// Each report visits all deferred records and all slots. Waiting for at least as many new records keeps the cost
	// per record constant, however large the backlog grows. At a million records per second, the same goes for those in transit.
	if len(k.fresh.slots) >= max(minReport, len(k.deferred.slots), 2*k.inTransit, minReportPerSlot*len(k.logs)) {
		k.advance(b.Time[b.Len()-1])
		k.inTransit = len(k.fresh.slots)
	}
}

// The number of new records that justifies a report. These values trade memory for speed, and do not change results.
const (
	minReport        = 1 << 14
	minReportPerSlot = 4
)

// switchLayout numbers the slots of further records by the next resize.
func (k *kafkaModel) switchLayout() {
	r := k.sim.config.Resizes[k.resizes]
	k.resizes++
	k.slotOf = renumbering(r.Layout, k.sim.layout)
	if r.Migration != sim.AtOnce {
		// The gate must know which records are unfinished at the resize, and it opens only at ticks.
		k.run(r.At)
		k.gates = append(k.gates, newLogGate(k.logs, r, k.now))
		k.nextTick = min(k.nextTick, k.now+tick)
	}
}

// A produceRequest has the records that the producer is collecting.
type produceRequest struct {
	number   int64 // counts the requests, so that a partition can tell whether it already has a batch in this one
	records  int
	due      int64 // when linger.ms ends; -1 if the request has been sent
	written  int64 // when the records reach the log
	earliest int64 // when the previous request reaches the log
}

// write models the producer. It sends the batches of all partitions in one request, when linger.ms
// has passed since the first record or when one batch is full.
//
// This follows the Java producer's RecordAccumulator. One batch that is full or has lingered makes its broker ready,
// and the sender then drains a batch of every partition on that broker. The model has one broker, so a busy partition
// shortens the wait of all others.
func (k *kafkaModel) write(b *routers.Batch, slots []int32, works []int64) {
	slots, offsets := k.fresh.add(b, slots)
	r := &k.request
	for i, time := range b.Time {
		if k.slotOf != nil {
			slots[i] = k.slotOf[slots[i]]
		}
		if time > r.due {
			// The previous request has left, so this record starts a new linger.
			k.startRequest(time)
		}
		p := &k.logs[slots[i]]
		if p.full() {
			p.grow()
		}
		size := int64(valueOr(b.Bytes, i, sim.DefaultRecordBytes)) + recordHeaderBytes
		if p.request != r.number { // The first record of a batch carries its header.
			p.request = r.number
			p.batchBytes = 0
			size += batchHeaderBytes
		}
		// The entry assumes that the request lingers to the end. sendEarly corrects the time if a batch fills up.
		*p.at(p.next) = logEntry{written: r.written, work: works[i], done: Unknown, bytes: size}
		if p.labels != nil {
			*p.label(p.next) = logLabel{
				key:    b.Key[i],
				entity: b.Entities()[i],
				tenant: valueOr(b.Tenant, i, noMember),
				bytes:  valueOr(b.Bytes, i, 0),
			}
		}
		offsets[i] = p.next
		p.next++
		if len(k.gates) == 0 { // During a migration, openGates decides when a record can be fetched.
			p.end = p.next
		}
		r.records++
		p.batchBytes += size
		if p.batchBytes >= k.BatchBytes {
			k.sendEarly(time, len(k.fresh.slots)-len(slots)+i+1)
		}
	}
}

// startRequest begins to collect records at time t.
func (k *kafkaModel) startRequest(t int64) {
	r := &k.request
	r.number++
	r.records = 0
	r.due = t + k.Linger
	// Requests share a connection, so a short delay must not let this one overtake the previous one. The write times in
	// a log therefore ascend, which the binary searches over a log rely on.
	r.earliest = r.written
	r.written = max(r.earliest, r.due+k.delay(t))
}

// sendEarly sends the request at time t, because a batch has reached batch.size. Its records are those before index end
// in k.fresh. They are already in the logs with the time for a full linger, which sendEarly replaces.
func (k *kafkaModel) sendEarly(t int64, end int) {
	r := &k.request
	r.due = -1
	r.written = max(r.earliest, t+k.delay(t))
	for i := end - r.records; i < end; i++ {
		k.logs[k.fresh.slots[i]].at(k.fresh.offsets[i]).written = r.written
	}
}

// Message delays vary by an exponential amount. Under a backlog, a millisecond decides which records a fetch just
// misses, and that changes the size of all later fetches. A constant delay would show only one of these outcomes.
const (
	// meanJitter is half of the default delay, and enough to tell the outcomes apart.
	meanJitter = second / 1000
	// delayBits sets the size of the table of delays, which saves a logarithm for every message. A larger table would
	// reach further into the tail, and need a higher maxJitter.
	delayBits = 10
	// maxJitter bounds the table, whose highest quantile is -ln(0.5/1024) = 7.6 times the mean.
	maxJitter = 8 * meanJitter
)

// setDelays fills the table of transport delays. A delay is a fixed part plus exponential jitter, and the mean of their
// sum is k.Delay.
func (k *kafkaModel) setDelays() {
	jitter := min(k.Delay, meanJitter)
	for i, rank := range k.random.Perm(len(k.delays)) {
		// The midpoints of equal steps of probability give nearly the exact distribution, which random samples would
		// not. -ln(q) is the value that an exponential variable with mean 1 exceeds with probability q.
		quantile := (float64(rank) + 0.5) / float64(len(k.delays))
		k.delays[i] = k.Delay - jitter + toTime(-float64(jitter)*math.Log(quantile))
	}
}

// delay returns the transport delay of a message that is sent at time t.
func (k *kafkaModel) delay(t int64) int64 {
	// The delay is a hash of the time, and not the next random number. answerTime may ask about the same fetch several
	// times, and members run in an order that depends on the batches, yet a message must always get the same delay.
	const fibonacci = 0x9E3779B97F4A7C15 // 2⁶⁴ divided by the golden ratio (Knuth's multiplicative hashing)
	return k.delays[uint64(t)*fibonacci>>(64-delayBits)]
}

// valueOr returns column[i], or fallback if the column is nil.
func valueOr(column []int32, i int, fallback int32) int32 {
	if column == nil {
		return fallback
	}
	return column[i]
}

// run simulates the consumers up to until. All earlier records must be in the logs.
func (k *kafkaModel) run(until int64) {
	for k.sim.err == nil && k.nextTick <= until {
		k.skipIdleTicks(until)
		k.runMembers(k.nextTick)
		k.coordinate()
	}
	// During a rebalance, what a member sees depends on how far the others have run. Stopping between two ticks would
	// then make the results depend on until, and so on the size of the caller's batches.
	if until > k.now && !k.interacting {
		k.runMembers(until)
	}
}

// runMembers advances all members to until, with no coordination in between. Members of a consumer group own different
// partitions, so they can run one after the other. Members of a share group compete for records, and must be
// interleaved.
func (k *kafkaModel) runMembers(until int64) {
	if k.Share {
		k.runShareGroup(until)
	} else {
		for i := range k.members {
			k.consume(&k.members[i], until)
		}
	}
	k.now = until
}

// advance simulates the consumers up to now and reports to the observers.
func (k *kafkaModel) advance(now int64) {
	// A migration's gate must exist before the consumers run past its resize, even if no record has followed it.
	for k.resizes < len(k.firstUses) && k.firstUses[k.resizes] <= now {
		k.switchLayout()
	}
	k.run(now)
	for i := range k.logs {
		p := &k.logs[i]
		if p.reset { // Its first owner will skip these records, so the log need not keep them.
			k.stats.Lost += p.skipTo(k.now - 1)
		}
		for _, g := range k.gates { // The logs may drop the records that are reported next.
			g.update(p, k.now)
		}
	}
	// Only records that have certainly reached their log are reported. For a later record, it is still open whether an
	// offset reset skips it, and observers expect to hear of a loss when the record arrives.
	written := k.now - k.Linger - k.Delay - maxJitter
	k.report(sort.Search(len(k.fresh.slots), func(i int) bool { return k.fresh.batch.Time[i] >= written }))
}

// maxStalled is the number of evictions per member, without any progress, that counts as a livelock.
//
// If every poll takes longer than max.poll.interval.ms, a member is evicted before it can commit, and the next owner
// polls the same records again. The simulation would never end. A few evictions in a row prove nothing, because a later
// poll may be shorter. A lower value could give up on a group that recovers, and a higher one simulates more futile
// rounds, which count as duplicates.
const maxStalled = 10

// finish runs until the groups have committed all records.
//
// The backlog at the end of the traffic holds the worst latencies. Stopping at Duration would leave them out, and make
// an overloaded group look healthy.
func (k *kafkaModel) finish() {
	k.run(k.sim.config.Duration)
	for k.sim.err == nil && !k.allCommitted() {
		if k.now > 2*maxTime {
			// Beyond this time, adding another duration could overflow; see maxTime.
			k.sim.err = errTimeOverflow
		} else if k.livelocked() {
			k.giveUp()
			break
		}
		// The end of the backlog is not known. Doubling the time reaches that end in a few rounds.
		k.skipIdleTicks(2 * min(k.now, maxTime))
		k.run(k.nextTick)
	}
	k.findFetchBound()
	if k.sim.err == nil {
		k.now = Unknown // Every completion is now final.
		k.report(len(k.fresh.slots))
	}
}

// livelocked reports whether evictions prevent every commit, and no future change can end that.
func (k *kafkaModel) livelocked() bool {
	// In a large group, only a member with one of the few stuck partitions is evicted. Each eviction takes a rebalance of all
	// members, so to wait for maxStalled of each would take minutes, and prove no more.
	const smallGroup = 32
	if k.stalled <= maxStalled*min(smallGroup, len(k.members)) || len(k.events) > 0 || k.now <= k.sim.config.lastSpeedChange() {
		return false
	}
	stuck := 0
	for i := range k.logs {
		if k.logs[i].committed < k.logs[i].next {
			stuck++
		}
	}
	return k.stalled > maxStalled*min(stuck, len(k.members))
}

// fetchWaitDivisor makes a member count as limited by its fetches if it waits for over a tenth of its busy time.
//
// Any member with a backlog waits a little. One that is simply too slow would be told to fetch more, which would not
// help. With a wait below a tenth, larger fetches could raise its throughput by at most 11%. The value errs towards
// blaming the processing: a member at 95% utilisation can fall behind through a shorter wait.
const fetchWaitDivisor = 10

// findFetchBound sets [KafkaStats.FetchBoundMax].
//
// Utilisation counts only processing, so it misses a member that falls behind while it waits for the broker. For
// example, records of 1 MB arrive one per partition and fetch. If a record takes 0.5 ms and a round trip 4 ms, a member
// with one partition is idle most of the time, and still falls behind above 250 records/s.
func (k *kafkaModel) findFetchBound() {
	for i := range k.members {
		m := &k.members[i]
		busy := m.fetchWait
		if m.pools == nil && !k.sim.config.ParallelPartitions { // The polling thread cannot work while it waits.
			busy += k.sim.servers[i].work
		}
		if m.fetchWait > busy/fetchWaitDivisor {
			k.stats.FetchBoundMax = max(k.stats.FetchBoundMax, busy)
		}
	}
}

// allCommitted reports whether the run is over. It is not enough that all records are processed, because a crash or an
// eviction before the commit would deliver them again.
func (k *kafkaModel) allCommitted() bool {
	for i := range k.logs {
		// A new partition with records also has to get its first owner, which settles how many of them are lost.
		if p := &k.logs[i]; p.committed < p.next || p.reset && p.next > 0 {
			return false
		}
	}
	return true
}

// giveUp ends a livelock. An unprocessed record completes now, but not before earlier ones of its partition.
//
// Observers need a completion time for every record, and expect a partition to complete in order. The resulting
// latencies are only lower bounds, which [KafkaStats.Livelock] tells the caller.
func (k *kafkaModel) giveUp() {
	k.stats.Livelock = true
	for i := range k.logs {
		p := &k.logs[i]
		last := k.now
		k.stats.CommittedLagMax = max(k.stats.CommittedLagMax, p.next-p.committed)
		server := int32(i) // Unprocessed records still count as load.
		if !k.sim.config.ParallelPartitions {
			server = max(0, k.sim.phases[0].owner[i]) // The latest assignment may have a single member.
		}
		for offset := p.reported; offset < p.next; offset++ {
			if e := p.at(offset); e.done == Unknown {
				e.done = last
				k.sim.servers[server].work += e.work
			} else {
				last = max(last, e.done)
			}
		}
		p.untouched = p.next
	}
}

// loggedRecords holds records in arrival order, with their places in the logs. The logs are by partition, but observers
// need the order of the whole stream, and columns that the logs do not keep.
type loggedRecords struct {
	batch   routers.Batch
	slots   []int32
	offsets []int64
	indexes []int32 // scratch space for addUnknown
}

// add appends records, and returns their slots and offsets for the caller to set.
func (r *loggedRecords) add(b *routers.Batch, slots []int32) ([]int32, []int64) {
	n := len(r.slots)
	to := &r.batch
	to.Time = append(to.Time, b.Time...)
	// An optional column that the stream lacks stays nil, because appending nothing to nil gives nil.
	to.Sent = append(to.Sent, b.Sent...)
	to.Key = append(to.Key, b.Key...)
	to.Entity = append(to.Entity, b.Entity...)
	to.Tenant = append(to.Tenant, b.Tenant...)
	to.Bytes = append(to.Bytes, b.Bytes...)
	r.slots = append(r.slots, slots...)
	r.offsets = slices.Grow(r.offsets, len(slots))[:len(r.slots)]
	return r.slots[n:], r.offsets[n:]
}

// addUnknown appends those of the first len(done) records of from whose completion time is Unknown.
// r may be a truncated copy of from.
func (r *loggedRecords) addUnknown(from *loggedRecords, done []int64) {
	// The indexes ascend, so filtering in place never overwrites a record that is still to be read.
	r.indexes = r.indexes[:0]
	for i, d := range done {
		if d == Unknown {
			r.indexes = append(r.indexes, int32(i))
		}
	}
	to, b := &r.batch, &from.batch
	to.Time = appendAt(to.Time, b.Time, r.indexes)
	to.Sent = appendAt(to.Sent, b.Sent, r.indexes)
	to.Key = appendAt(to.Key, b.Key, r.indexes)
	to.Entity = appendAt(to.Entity, b.Entity, r.indexes)
	to.Tenant = appendAt(to.Tenant, b.Tenant, r.indexes)
	to.Bytes = appendAt(to.Bytes, b.Bytes, r.indexes)
	r.slots = appendAt(r.slots, from.slots, r.indexes)
	r.offsets = appendAt(r.offsets, from.offsets, r.indexes)
}

// appendAt appends the elements of column at the given indexes, unless the column is nil.
func appendAt[T any](to, column []T, indexes []int32) []T {
	if column == nil {
		return to
	}
	for _, i := range indexes {
		to = append(to, column[i])
	}
	return to
}

// clear removes all records and keeps the memory.
func (r *loggedRecords) clear() {
	r.batch = r.batch.Part(0, 0)
	r.slots = r.slots[:0]
	r.offsets = r.offsets[:0]
}

// report passes the deferred records and the first n fresh ones to the observers.
func (k *kafkaModel) report(n int) {
	s := k.sim
	// Old records come first. [Observer] promises that a completion is known before any later record arrives.
	if old := k.deferred; len(old.slots) > 0 {
		k.lookUp(&old, len(old.slots))
		for _, o := range s.observers {
			o.Resolve(&old.batch, old.slots, s.begun, s.done)
		}
		k.deferred.clear()
		k.deferred.addUnknown(&old, s.done)
	}
	if n > 0 {
		k.reportFresh(n)
	}
	// A log must keep its records from the first one that has not been reported as complete.
	for i := range k.logs {
		k.logs[i].reported = k.logs[i].next
	}
	for _, r := range []*loggedRecords{&k.fresh, &k.deferred} {
		for i, slot := range r.slots {
			k.logs[slot].reported = min(k.logs[slot].reported, r.offsets[i])
		}
	}
}

// reportFresh shows the first n fresh records to the observers for the first time. Those that have not completed become
// deferred, so that a long backlog does not hold up the reports of other partitions.
func (k *kafkaModel) reportFresh(n int) {
	s := k.sim
	all := k.fresh
	b := all.batch.Part(0, n)
	slots := all.slots[:n]
	if lost := k.lookUp(&all, n); lost { // A lost record has no entity, so that it cannot count as reordered.
		k.entities = append(k.entities[:0], b.Entities()...)
		for i, begun := range s.begun {
			if begun == Lost {
				k.entities[i] = -1
			}
		}
		b.Entity = k.entities
	}
	k.meter(&b, slots)
	for _, o := range s.observers {
		o.Arrive(&b, slots, s.begun, s.done)
	}
	k.deferred.addUnknown(&all, s.done)

	// The remaining records move to the front of the same buffers.
	rest := all.batch.Part(n, len(all.slots))
	k.fresh.clear()
	_, offsets := k.fresh.add(&rest, all.slots[n:])
	copy(offsets, all.offsets[n:])
}

// lookUp stores the start and completion times of the first n records in the Sim's buffers, and
// reports whether any is lost. A completion in the future is Unknown, because a rebalance could
// give the record to a member that completes it sooner.
func (k *kafkaModel) lookUp(r *loggedRecords, n int) (lost bool) {
	s := k.sim
	s.begun = withLength(s.begun, n)
	s.done = withLength(s.done, n)
	// Local slices of length n save loads and bounds checks in the loop.
	logs := k.logs
	now := k.now
	offsets := r.offsets[:n]
	begun, done := s.begun[:n], s.done[:n]
	for i, slot := range r.slots[:n] {
		p := &logs[slot]
		offset := offsets[i]
		switch {
		case offset >= p.untouched || p.at(offset).done >= now: // The first test saves reading a long backlog.
			begun[i], done[i] = Unknown, Unknown
		case p.at(offset).done == Lost:
			begun[i], done[i] = Lost, r.batch.Time[i]
			lost = true
		default:
			e := p.at(offset)
			// The log saves memory by not storing the start. This value is too late if the member was slowed or paused.
			begun[i], done[i] = e.done-e.work, e.done
		}
	}
	return lost
}

// meter counts each record towards the utilisation of the member to which its partition was
// assigned when it arrived.
//
// Utilisation measures demand. Counting the work that a member has done would never give more than 100%, however
// overloaded the member is. The phases here are the assignments that [kafkaModel.assign] has recorded.
func (k *kafkaModel) meter(b *routers.Batch, slots []int32) {
	s := k.sim
	if k.Share {
		k.meterShareGroup(b, slots)
		return
	}
	for from := 0; from < len(slots); {
		end := int64(math.MaxInt64)
		if s.phase+1 < len(s.phases) {
			end = s.phases[s.phase+1].from
		}
		to := from + sort.Search(len(slots)-from, func(i int) bool { return b.Time[from+i] >= end })
		part := b.Part(from, to)
		s.meter(&part, slots[from:to])
		from = to
		if from < len(slots) {
			s.enterPhase(s.phase + 1)
		}
	}
}
