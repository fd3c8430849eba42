package engine

import (
	"slices"

	"github.com/keyspread/keyspread/bench/internal/minheap"
	"github.com/keyspread/keyspread/partition/routers"
)

// A sharePartition is the state of a partition in a share group (KIP-932).
//
// A member acquires up to max.poll.records available records, processes them, and acknowledges them
// with its next fetch. The broker hands out no record that is more than RecordLocks beyond the
// first unacknowledged one.
type sharePartition struct {
	members  []int32       // the members that the partition is assigned to
	inFlight []acquisition // in offset order; the first starts at the committed offset
	acquired int64         // time of the latest acquisition
	turn     int           // index in members for the next record's utilisation
}

// An acquisition is a run of records that one member has locked. It ends before the offset end, and the broker receives
// its acknowledgement at the time acknowledged.
type acquisition struct{ end, acknowledged int64 }

// assignShares follows Kafka's SimpleAssignor: every partition gets ⌈members/partitions⌉ members,
// and all members get about the same number of partitions. Which ones depends on the join order.
//
// Partitions are shared only if there are more members than partitions. With 4 members and 8 partitions, a hot
// partition still has a single reader, just as in a consumer group.
func (k *kafkaModel) assignShares(g *group) {
	each := (len(g.members) + len(g.logs) - 1) / len(g.logs)
	// Members are dealt out like cards, and the deck is shuffled again when it is empty. That keeps their counts even.
	var order []int
	for _, p := range g.logs {
		p.share = new(sharePartition)
		for range each {
			if len(order) == 0 {
				order = k.random.Perm(len(g.members))
			}
			// The next member in turn gets the partition, unless it has it already.
			i := slices.IndexFunc(order, func(i int) bool { return !slices.Contains(p.share.members, g.members[i].id) })
			m := g.members[order[i]]
			order = slices.Delete(order, i, i+1)
			m.partitions = append(m.partitions, p)
			p.share.members = append(p.share.members, m.id)
		}
	}
}

// A shareFetch is a member's pending fetch.
type shareFetch struct {
	member *member
	at     int64 // lower bound for the time of the answer
}

// runShareGroup answers the fetches in time order, because members compete for the same records.
// Of several waiting members, the one that asked first gets them.
func (k *kafkaModel) runShareGroup(until int64) {
	fetches := minheap.Heap[shareFetch]{Less: func(a, b *shareFetch) bool {
		if a.at != b.at {
			return a.at < b.at
		}
		return a.member.now < b.member.now || a.member.now == b.member.now && a.member.id < b.member.id
	}}
	// An acquisition can only delay the answers to other members. A time in the heap thus stays a lower bound, and only
	// the top has to be recomputed. The first bound is 0.
	for i := range k.members {
		fetches.Push(shareFetch{&k.members[i], 0})
	}
	for fetches.Items[0].at < until && k.sim.err == nil {
		k.steps++
		f := &fetches.Items[0]
		at := int64(Unknown)
		for _, p := range f.member.partitions {
			at = min(at, k.availableAt(p))
		}
		// The member sends its fetch only after it has processed its previous records.
		at = max(at, f.member.now+k.Delay)
		// If the bound is exact, no other fetch is answered earlier. Otherwise this one queues again at its new time.
		if at == f.at {
			k.acquire(f.member, at)
		}
		f.at = at
		fetches.FixTop()
	}
	// acquire applies acknowledgements only when it needs their locks. The last ones must count too, or the run would
	// never end.
	for i := range k.logs {
		k.logs[i].acknowledge(until - 1)
	}
}

// availableAt returns when a partition's next record can be acquired, or Unknown.
func (k *kafkaModel) availableAt(p *partitionLog) int64 {
	if p.position == p.end {
		return Unknown
	}
	// Records are handed out in offset order, so this one cannot go before the latest acquisition.
	at := max(p.at(p.position).written, p.share.acquired)
	// While all locks are taken, the record waits for the oldest acquisitions to be acknowledged.
	start := p.committed
	for _, a := range p.share.inFlight {
		if p.position-start < k.RecordLocks {
			break
		}
		at = max(at, a.acknowledged)
		start = a.end
	}
	return at
}

// acknowledge advances the partition's start offset to time t.
//
// p.committed stands for the share-partition start offset of KIP-932. It moves only over an unbroken run of
// acknowledged records, so one slow member keeps the locks of all later acquisitions in use.
func (p *partitionLog) acknowledge(t int64) {
	s := p.share
	for len(s.inFlight) > 0 && s.inFlight[0].acknowledged <= t {
		p.committed = s.inFlight[0].end
		s.inFlight = s.inFlight[1:]
	}
}

// acquire answers a member's fetch at time t, and processes the records.
func (k *kafkaModel) acquire(m *member, t int64) {
	m.now = t + k.delay(t)
	left := k.MaxPollRecords
	room := k.FetchBytes
	taken := k.polled[:0]
	for _, p := range m.partitions {
		if left <= 0 || room <= 0 && len(taken) > 0 || k.availableAt(p) > t {
			continue
		}
		p.acknowledge(t)
		// An acquisition ends at the end of the log, at max.poll.records, or where the partition runs out of locks.
		limit := min(p.end, p.position+left, p.committed+k.RecordLocks)
		end := p.position
		for ; end < limit; end++ {
			// The first record may exceed fetch.max.bytes.
			if p.at(end).written > t || room <= 0 && end > p.position {
				break
			}
			room -= p.at(end).bytes
		}
		if end == p.committed+k.RecordLocks {
			// With the defaults and a backlog, four polls of 500 records take all 2,000 locks. A fifth member stays
			// idle.
			k.stats.LockLimited += end - p.position
		}
		p.share.inFlight = append(p.share.inFlight, acquisition{end: end})
		p.share.acquired = t
		left -= end - p.position
		taken = append(taken, pollPart{p, end})
	}
	k.processAll(m, taken)
	acknowledged := m.now + k.Delay // The next fetch carries the acknowledgements.
	for _, p := range taken {
		p.share.inFlight[len(p.share.inFlight)-1].acknowledged = acknowledged
	}
	if acknowledged > t+k.LockDuration { // A broker would deliver these records again. The model only counts them.
		k.stats.ExpiredLocks += k.MaxPollRecords - left
	}
	// The broker rotates the partitions, so that a backlog on one does not starve the others.
	first := m.partitions[0]
	m.partitions = append(slices.Delete(m.partitions, 0, 1), first)
}

// meterShareGroup counts a partition's records towards its members in turn.
//
// Utilisation is measured on arrival, when it is not known which member will acquire a record. Equal turns assume that
// the members of a partition share its load evenly.
func (k *kafkaModel) meterShareGroup(b *routers.Batch, slots []int32) {
	for i, slot := range slots {
		share := k.logs[slot].share
		share.turn = (share.turn + 1) % len(share.members)
		k.sim.server[slot] = share.members[share.turn]
		record := b.Part(i, i+1)
		k.sim.meter(&record, slots[i:i+1])
	}
}
