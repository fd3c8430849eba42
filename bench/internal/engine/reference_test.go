package engine_test

import (
	"cmp"
	"container/heap"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/partition/routers"
)

// A record of the reference simulator.
type record struct {
	index       int // in order of arrival
	time        int64
	slot        int // in the final layout
	entity      int32
	work        int64
	begun, done int64
}

// reference is an independent discrete-event implementation of the model, with an event heap and a
// queue per partition.
type reference struct {
	config  engine.Config
	last    routers.Layout
	records []*record
	events  events
	sent    []*record   // buffered by paused producers
	queues  [][]*record // by slot
	servers []*worker
	owner   []int32 // by slot
	present []bool
	factors []float64
	stopped []int // number of active stops by member
	members int
}

// A worker processes one record at a time.
type worker struct {
	current *record
	member  int32 // member processing the current record
	left    int64 // work left, in millionths of ns
	since   int64
	version int
}

type event struct {
	time    int64
	order   int // at equal times, completions come first, then changes, then arrivals
	worker  int
	version int
	change  func()
	record  *record
}

type events []event

func (e events) Len() int { return len(e) }
func (e events) Less(i, j int) bool {
	if e[i].time != e[j].time {
		return e[i].time < e[j].time
	}
	if e[i].order != e[j].order {
		return e[i].order < e[j].order
	}
	return e[i].record != nil && e[j].record != nil && e[i].record.index < e[j].record.index
}
func (e events) Swap(i, j int) { e[i], e[j] = e[j], e[i] }
func (e *events) Push(x any)   { *e = append(*e, x.(event)) }
func (e *events) Pop() any {
	last := (*e)[len(*e)-1]
	*e = (*e)[:len(*e)-1]
	return last
}

// runReference fills in the start and completion times of records.
func runReference(c engine.Config, last routers.Layout, records []*record) {
	r := &reference{config: c, last: last, records: records, queues: make([][]*record, last.Slots())}
	r.members = c.Members
	for _, t := range c.Layout[1:] {
		r.members += t.Consumers
	}
	r.present, r.factors, r.stopped = make([]bool, r.members), make([]float64, r.members), make([]int, r.members)
	for m := range r.present {
		r.present[m], r.factors[m] = true, 1
	}
	n := r.members
	if c.ParallelPartitions {
		n = last.Slots()
	}
	for range n {
		r.servers = append(r.servers, &worker{})
	}
	layout := c.Layout
	owners := c.Assignor
	assign := func() { r.assign(layout, owners) }
	at := func(t int64, change func()) { heap.Push(&r.events, event{time: t, order: 1, change: change}) }
	at(0, assign)
	for _, g := range c.Resizes {
		at(g.At, func() { layout = g.Layout; assign() })
	}
	for _, s := range c.Speeds {
		at(s.At, func() { r.changeSpeed(s.Member, func() { r.factors[s.Member] = s.Factor }) })
	}
	for _, s := range c.Stops {
		at(s.From, func() { r.changeSpeed(s.Member, func() { r.stopped[s.Member]++ }) })
		if s.To != 0 {
			at(s.To, func() { r.changeSpeed(s.Member, func() { r.stopped[s.Member]-- }) })
		}
		if leave := s.From + s.SessionTimeout; s.Rebalance && (s.To == 0 || leave < s.To) {
			at(leave, func() { r.leave(s.Member, leave); assign() })
			if s.To != 0 {
				at(s.To, func() { r.present[s.Member] = true; assign() })
			}
		}
	}
	for _, rec := range records {
		heap.Push(&r.events, event{time: rec.time, order: 2, record: rec})
	}
	for len(r.events) > 0 {
		now := r.events[0].time
		for len(r.events) > 0 && r.events[0].time == now {
			e := heap.Pop(&r.events).(event)
			switch {
			case e.change != nil:
				changeTime = now
				e.change()
			case e.record != nil:
				r.sent = append(r.sent, e.record)
			case r.servers[e.worker].version == e.version && r.servers[e.worker].current != nil:
				w := r.servers[e.worker]
				w.current.done = now
				w.current = nil
			}
		}
		for len(r.sent) > 0 && !r.waits(r.sent[0], sim.DrainFirst) {
			r.queues[r.sent[0].slot] = append(r.queues[r.sent[0].slot], r.sent[0])
			r.sent = r.sent[1:]
		}
		r.begin(now)
	}
}

// waits reports whether a migration of type m blocks rec behind an older record.
func (r *reference) waits(rec *record, m sim.Migration) bool {
	for _, g := range r.config.Resizes {
		if g.Migration != m || g.At > rec.time {
			continue
		}
		for _, older := range r.records {
			if older.time < g.At && older.done == 0 && (m == sim.DrainFirst || older.entity == rec.entity && rec.entity >= 0) {
				return true
			}
		}
	}
	return false
}

// changeTime is the time of the change event being applied.
var changeTime int64

// changeSpeed applies change and reschedules the member's records in progress.
func (r *reference) changeSpeed(member int, change func()) {
	before := r.speed(member)
	change()
	for i, w := range r.servers {
		if w.current != nil && int(w.member) == member {
			w.left -= (changeTime - w.since) * before
			r.schedule(i, changeTime)
		}
	}
}

func (r *reference) speed(member int) int64 {
	if r.stopped[member] > 0 {
		return 0
	}
	return int64(math.Round(r.factors[member] * 1e6))
}

// schedule queues the completion event of worker i and invalidates earlier ones.
func (r *reference) schedule(i int, now int64) {
	w := r.servers[i]
	w.since = now
	w.version++
	if speed := r.speed(int(w.member)); speed > 0 {
		heap.Push(&r.events, event{time: now + (w.left+speed-1)/speed, worker: i, version: w.version})
	}
}

// leave removes a member from the group and requeues its records in progress.
func (r *reference) leave(member int, now int64) {
	r.present[member] = false
	for _, w := range r.servers {
		if w.current != nil && int(w.member) == member {
			q := &r.queues[w.current.slot]
			*q = append([]*record{w.current}, *q...)
			w.current = nil
			w.version++
		}
	}
}

func (r *reference) assign(layout routers.Layout, owners engine.Assignor) {
	owned := engine.RoundRobin(layout, r.config.Members, r.present)
	if owners != nil {
		owned = owners(layout, r.config.Members, r.present)
	}
	r.owner = slices.Repeat([]int32{-1}, r.last.Slots())
	for slot, m := range owned {
		topic, p := layout.At(slot)
		r.owner[slotOf(r.last, topic, p)] = m
	}
}

func slotOf(l routers.Layout, topic, p int) int {
	for _, t := range l[:topic] {
		p += t.Partitions
	}
	return p
}

// begin starts the oldest eligible record on each idle worker.
func (r *reference) begin(now int64) {
	for i, w := range r.servers {
		if w.current != nil {
			continue
		}
		var own []int
		member := int32(i)
		if r.config.ParallelPartitions {
			own, member = []int{i}, r.owner[i]
		} else {
			for slot, m := range r.owner {
				if int(m) == i {
					own = append(own, slot)
				}
			}
		}
		if member < 0 || r.speed(int(member)) == 0 || r.inProgress(own) {
			continue
		}
		var first *record
		for _, slot := range own {
			if q := r.queues[slot]; len(q) > 0 && (first == nil || q[0].index < first.index) {
				first = q[0]
			}
		}
		if first != nil && !r.waits(first, sim.NewTopic) {
			r.queues[first.slot] = r.queues[first.slot][1:]
			w.current, w.member, w.left, first.begun = first, member, first.work*1e6, now
			r.schedule(i, now)
		}
	}
}

// inProgress reports whether a record of any of the slots is being processed.
func (r *reference) inProgress(slots []int) bool {
	for _, w := range r.servers {
		if w.current != nil && slices.Contains(slots, w.current.slot) {
			return true
		}
	}
	return false
}

// lagAt returns the largest lag of a slot, the total lag and the age of the oldest pending record
// at time t.
func lagAt(records []*record, slots int, t int64) (worst, total int64) {
	lags := make([]int64, slots)
	for _, r := range records {
		if r.time <= t && t < r.done {
			lags[r.slot]++
			total++
		}
	}
	return slices.Max(lags), total
}

// completions returns each entity's records in completion order.
func completions(records []*record) map[int32][]*record {
	all := map[int32][]*record{}
	for _, r := range records {
		if r.entity >= 0 {
			all[r.entity] = append(all[r.entity], r)
		}
	}
	for _, rs := range all {
		slices.SortFunc(rs, func(a, b *record) int {
			return cmp.Or(cmp.Compare(a.done, b.done), cmp.Compare(a.index, b.index))
		})
	}
	return all
}
