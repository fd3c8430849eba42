package keyload

import (
	"math"
	"slices"
	"time"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/traffic"
)

// This file has the cost of a switch from one routing to another. Records that wait at that moment stay on their
// partitions. If their key moves, newer records can overtake them. For example, a consumer that gets 2,320/s and
// processes 1,000/s is 79,200 records behind after a minute. If 2,000/s of that load move, so do 68,300 of those records.

// Moves says which keys have a record on another slot after a switch.
type Moves struct {
	Large []bool    // by position
	Small []float64 // by today's slot, the share of its small keys' load that moves

	SmallKeys, SmallRecords float64 // the shares of all small keys, and of their records, that move
}

// Differs reports whether a key moves: whether it has a slot later that it has not today, or the other way round. The
// slots of other topics follow those of the main topic, which later has so many partitions. Such a slot can have the
// number of today's partition if today's topic is larger.
func Differs(today, later []int, partitions int) bool {
	if len(today) == 1 && len(later) == 1 { // This is the case for nearly all of a million keys.
		return later[0] != today[0] || later[0] >= partitions
	}
	if len(today) > 1 && len(today) != len(later) {
		return true
	}
	return slices.ContainsFunc(later, func(slot int) bool { return slot >= partitions || !slices.Contains(today, slot) })
}

// Moves returns the moves of all hashed keys, in one pass. today gives the slots of a key among so many.
func (t *Traffic) Moves(today func(key int) []int, slots int, moves func(key int) bool) Moves {
	m := Moves{Small: make([]float64, slots)}
	for _, key := range t.Large {
		m.Large = append(m.Large, moves(key))
	}
	all := make([]float64, slots)
	small := Moved{All: t.records.Small}
	for key := range t.Small() {
		chance, homes, rate := Chance(moves(key)), today(key), t.Rate(key)
		small.Add(float64(t.Table.Represents(key)), t.recordsOf(key), chance)
		Divide(all, homes, rate)
		Divide(m.Small, homes, chance*rate)
	}
	for slot := range all {
		m.Small[slot] = ratio(m.Small[slot], all[slot])
	}
	m.SmallKeys, m.SmallRecords = small.KeyShare(), small.RecordShare()
	return m
}

// A Setup is a routing with its consumers.
type Setup struct {
	*Routing
	Group
}

// A Change is a switch from today's setup to another.
type Change struct {
	From, To Setup
	Moves    Moves

	// Utilisation stands in for a To.Routing of nil, whose loads only its records can show. Such a router evens out the
	// load, so every consumer is taken to be as busy as the busiest.
	Utilisation float64
	// Transit is the mean time in seconds that a record spends in the clients and on the network.
	Transit float64
	// Lag is the measured lag of each of today's slots, in records. If only the highest is known, LagMax has that, and
	// each slot is taken to lag in proportion to its load. Without either, the backlog is calculated.
	Lag    []float64
	LagMax float64
}

// Times holds how long a backlog takes, in seconds.
type Times struct {
	Pause     float64 // with today's group, and no new records
	Inherited float64 // the same with the later group
	Recovery  float64 // with the spare capacity of that group; infinite if there is none
}

// A Cost is what a [Change] costs.
type Cost struct {
	KeysMoved, RecordsMoved float64 // shares of the hashed keys, and of all records
	Overtaken               float64 // records
	// UnluckyMoved is the 90th percentile of RecordsMoved over the names of invented keys, and 0 for real keys.
	UnluckyMoved float64

	Backlog metrics.Backlog
	Times   Times // for that backlog
	PerHour Times // for each hour of overload; Pause is 0 without an overload, and if the lag is measured
}

// Switch returns the times as results have them.
func (c Cost) Switch() *metrics.Switch {
	s := &metrics.Switch{Backlog: c.Backlog, PerHour: c.PerHour.Pause > 0}
	times := c.Times
	if s.PerHour {
		times = c.PerHour
	}
	s.BacklogSeconds = times.Pause
	if !math.IsInf(times.Recovery, 1) {
		s.RecoverySeconds = &times.Recovery
	}
	return s
}

// From returns the cost with the backlog of another, which starts from the same setup. Each of its times keeps its ratio
// to the pause.
//
// Near 100%, the median backlog differs much between two samples of key names. Without this, today's pause would seem to
// depend on what follows it.
func (c Cost) From(today Cost) Cost {
	known := c.PerHour
	if known.Pause == 0 {
		known = c.Times
	}
	if known.Pause == 0 {
		return c
	}
	scaled := func(pause float64) Times {
		if pause == 0 {
			return Times{}
		}
		return Times{Pause: pause, Inherited: pause * known.Inherited / known.Pause, Recovery: pause * known.Recovery / known.Pause}
	}
	c.Backlog, c.Times, c.PerHour = today.Backlog, scaled(today.Times.Pause), scaled(today.PerHour.Pause)
	return c
}

// DrainingAt returns the cost with the recovery of a group in which every consumer has the given utilisation.
func (c Cost) DrainingAt(utilisation float64) Cost {
	c.Times.Recovery = drainTime(c.Times.Inherited, 1-utilisation)
	c.PerHour.Recovery = drainTime(c.PerHour.Inherited, 1-utilisation)
	return c
}

// Slowed returns the cost with a recovery that takes so many times as long, because the consumers wait for part of the time.
func (c Cost) Slowed(factor float64) Cost {
	for _, times := range []*Times{&c.Times, &c.PerHour} {
		if times.Recovery > 0 { // The factor can be infinite.
			times.Recovery *= factor
		}
	}
	return c
}

// overloadTime is how long an overload has lasted at the switch. It is the window in which utilisation is judged. Real
// overloads last longer, so the times are also given per hour.
const overloadTime = time.Minute

// A lane is the records of one of today's slots. With threads, each large key of that slot has a lane of its own.
type lane struct {
	slot     int
	position int     // of the key, or -1 for the other records
	rate     float64 // today
	moved    float64 // the part of that rate whose key moves
}

// Switch returns the cost of a change, in the window that is worst for today's setup.
func (t *Traffic) Switch(c Change) Cost {
	moved := t.Moved(c.Moves)
	cost := Cost{KeysMoved: moved.KeyShare(), RecordsMoved: moved.RecordShare()}

	w := t.WorstWindow(c.From)
	lanes := c.lanes(w)
	cost.Backlog = metrics.MeasuredLag
	var waiting []float64 // by lane, in the unit of the rates
	if c.Lag != nil || c.LagMax > 0 {
		waiting = t.lagByLane(lanes, c)
	} else {
		var growth []float64
		waiting, growth = t.queues(lanes, c)
		cost.Backlog = metrics.MeanLag
		if floats.Sum(growth) > 0 {
			cost.Backlog = metrics.MinuteAtPeak
			floats.Scale(time.Hour.Seconds(), growth)
			cost.PerHour = c.times(lanes, growth, w)
		}
	}
	for i, l := range lanes {
		cost.Overtaken += waiting[i] * ratio(l.moved, l.rate) / t.RecordSize
	}
	cost.Times = c.times(lanes, waiting, w)
	return cost
}

// lanes returns the lanes of the slots in their order, and then those of the large keys.
func (c Change) lanes(w *Window) []lane {
	from, total := c.From.Routing, w.Total()
	lanes := make([]lane, len(from.Unkeyed))
	small := from.small(w)
	for slot, unkeyed := range from.Unkeyed {
		l := lane{slot: slot, position: -1, rate: unkeyed * total}
		if !from.Keyless {
			l.rate = small[slot] + unkeyed*w.Unkeyed
			l.moved = small[slot] * c.Moves.Small[slot]
		}
		lanes[slot] = l
	}
	byKey := c.From.limitsKeys() || c.To.limitsKeys()
	if byKey {
		lanes = slices.Grow(lanes, len(from.Parts))
	}
	for _, p := range from.Parts {
		l := lane{slot: p.Slot, position: p.Position, rate: p.Share * w.Large[p.Position]}
		if c.Moves.Large[p.Position] {
			l.moved = l.rate
		}
		if byKey {
			lanes = append(lanes, l)
		} else {
			lanes[l.slot].rate += l.rate
			lanes[l.slot].moved += l.moved
		}
	}
	return lanes
}

// lagByLane divides the lag of each slot among its lanes, in proportion to their rates.
func (t *Traffic) lagByLane(lanes []lane, c Change) (waiting []float64) {
	rates := make([]float64, len(c.From.Owners))
	for _, l := range lanes {
		rates[l.slot] += l.rate
	}
	lag := c.Lag
	if lag == nil {
		lag = floats.ScaleTo(make([]float64, len(rates)), ratio(c.LagMax, floats.Max(rates)), rates)
	}
	for _, l := range lanes {
		share := ratio(l.rate, rates[l.slot])
		if rates[l.slot] == 0 && l.position < 0 { // The input has none of these records, but they take their time too.
			share = 1
		}
		waiting = append(waiting, share*lag[l.slot]*t.RecordSize)
	}
	return waiting
}

// queues returns what waits in each lane at the switch, and by how much that grows each second.
func (t *Traffic) queues(lanes []lane, c Change) (waiting, growth []float64) {
	g := c.From.Group
	// A key that exceeds its one thread falls behind by itself, and gives its consumer only one thread's work.
	offered := func(l lane) float64 {
		if l.position >= 0 && g.limitsKeys() && l.rate > g.Rate*(1+roundingSlack) {
			return g.Rate
		}
		return l.rate
	}
	utilisations := make([]float64, g.consumers())
	for _, l := range lanes {
		utilisations[g.Owners[l.slot]] += offered(l) / g.capacity()
	}
	stays := make([]float64, len(utilisations))
	for consumer, u := range utilisations {
		stays[consumer] = c.Transit + meanStay(u, g.Threads, t.RecordSize/g.Rate)
	}
	waiting, growth = make([]float64, len(lanes)), make([]float64, len(lanes))
	for i, l := range lanes {
		consumer := g.Owners[l.slot]
		growth[i] = l.rate - offered(l)
		if u := utilisations[consumer]; u > 1+roundingSlack { // A queue holds its keys in proportion to their rates.
			growth[i] += offered(l) * (1 - 1/u)
		}
		waiting[i] = max(growth[i]*overloadTime.Seconds(), l.rate*stays[consumer])
	}
	return waiting, growth
}

// meanStay returns the mean time that a record spends at a consumer, in the unit of the processing time, which is
// seconds. By Little's law, the rate times that time is the mean lag.
//
// Source: Sakasegawa's approximation for the M/M/c queue, in "An approximation formula Lq = α·ρ^β/(1−ρ)", 1977. It is
// exact for one thread.
func meanStay(utilisation float64, threads int, processing float64) float64 {
	c := float64(threads)
	// Towards 100%, the formula has no limit. But a queue that starts empty only wanders, by the square root of the
	// records that it processes.
	wait := math.Sqrt(overloadTime.Seconds() * processing / c)
	if utilisation < 1 {
		wait = min(wait, processing*math.Pow(utilisation, math.Sqrt(2*(c+1))-1)/(c*(1-utilisation)))
	}
	return processing + wait
}

// times returns how long a backlog takes, which is given by lane.
func (c Change) times(lanes []lane, backlog []float64, w *Window) Times {
	today, later := c.From.Group, c.To.Group
	owned, inherited := make([]float64, today.consumers()), make([]float64, later.consumers())
	var times Times
	for i, l := range lanes {
		owned[today.Owners[l.slot]] += backlog[i]
		// Kafka cannot remove partitions. For a smaller count, the consumers are taken to divide the old ones evenly.
		inherited[later.Owners[l.slot%len(later.Owners)]] += backlog[i]
		if l.position >= 0 && today.limitsKeys() {
			times.Pause = max(times.Pause, backlog[i]/today.Rate)
		}
		if l.position >= 0 && later.limitsKeys() {
			times.Inherited = max(times.Inherited, backlog[i]/later.Rate)
		}
	}
	times.Pause = max(times.Pause, floats.Max(owned)/today.capacity())
	times.Inherited = max(times.Inherited, floats.Max(inherited)/later.capacity())
	if c.To.Routing == nil { // The old partition of a large key is taken to keep its thread as busy as the busiest consumer is.
		times.Recovery = drainTime(times.Inherited, 1-c.Utilisation)
	} else {
		times.Recovery = c.recovery(lanes, backlog, inherited, w)
	}
	return times
}

// recovery returns the time in which the spare capacity clears a backlog, which is given by lane and by new consumer.
func (c Change) recovery(lanes []lane, backlog, inherited []float64, w *Window) (longest float64) {
	g := c.To.Group
	load := c.To.In(w)
	for consumer, rate := range ByOwner(load.Slots, g.Owners) {
		longest = max(longest, drainTime(inherited[consumer]/g.capacity(), 1-rate/g.capacity()))
	}
	if !g.limitsKeys() {
		return longest
	}
	// One key's backlog drains on one thread, which also has what that key still sends to the same slot.
	stays := map[[2]int]float64{}
	for _, p := range c.To.Parts {
		stays[[2]int{p.Position, p.Slot}] = p.Share * w.Large[p.Position]
	}
	for i, l := range lanes {
		if l.position >= 0 {
			longest = max(longest, drainTime(backlog[i]/g.Rate, 1-stays[[2]int{l.position, l.slot}]/g.Rate))
		}
	}
	return max(longest, drainTime(0, 1-load.largestKey/g.Rate))
}

// drainTime returns the time for so many seconds of work, if a share of the capacity is spare.
func drainTime(work, spare float64) float64 {
	if spare <= roundingSlack {
		return math.Inf(1)
	}
	return work / spare
}

// Waiting counts the records of a backlog.
type Waiting struct {
	ByKey  map[int]float64
	bySlot []float64
}

// queue sends single records through plain queues at a speed, and visits each with its times in seconds.
//
// Source: Lindley's recursion, with constant processing times. Random ones hardly change a backlog that matters.
func (t *Traffic) queue(s Setup, rows traffic.Trace, speed float64, visit func(key, slot int, sent, done float64)) {
	var unkeyed []int
	for _, p := range partsFrom(s.Unkeyed) {
		unkeyed = append(unkeyed, p.Slot)
	}
	consumers := make([]float64, s.consumers()) // when each has finished its records, in seconds
	threads := map[[2]int]float64{}             // the same by key and slot
	for i, row := range rows {
		key, slots := int(row.Key), unkeyed
		keyed := !s.Keyless && t.Hashed(key)
		if keyed {
			slots = s.SlotsOf(key)
		}
		slot, size := slots[i%len(slots)], t.amount(row)*t.unit
		sent := float64(row.Time-rows[0].Time) / 1e9 / speed
		free := &consumers[s.Owners[slot]]
		*free = max(*free, sent) + size/s.capacity()
		done := *free
		if at := [2]int{key, slot}; keyed && s.limitsKeys() {
			threads[at] = max(threads[at], sent) + size/s.Rate
			done = max(done, threads[at])
		}
		visit(key, slot, sent, done)
	}
}

// LateShare returns the share of the records of a replay that take longer than some seconds in plain queues.
func (t *Traffic) LateShare(s Setup, replay *traffic.Traffic, seconds float64) float64 {
	late := 0.0
	t.queue(s, replay.Trace, replay.Speed, func(_, _ int, sent, done float64) {
		if done-sent > seconds {
			late++
		}
	})
	return late / float64(len(replay.Trace))
}

// Backlog returns the records that wait at the moment at which a consumer is furthest behind. The traffic must be
// [Traffic.Replayable].
func (t *Traffic) Backlog(s Setup) Waiting {
	var moment, longest float64
	t.queue(s, t.Rows, t.Speed(), func(_, _ int, sent, done float64) {
		if done-sent > longest {
			moment, longest = sent, done-sent
		}
	})
	waiting := Waiting{ByKey: map[int]float64{}, bySlot: make([]float64, len(s.Owners))}
	t.queue(s, t.Rows, t.Speed(), func(key, slot int, sent, done float64) {
		if sent <= moment && done > moment {
			waiting.ByKey[key]++
			waiting.bySlot[slot]++
		}
	})
	return waiting
}

// Replayed is like [Traffic.Switch], with the highest backlog of a replay. The function reports whether a key moves.
func (t *Traffic) Replayed(c Change, w Waiting, moves func(key int) bool) Cost {
	perHour := t.Switch(c).PerHour
	c.Lag = w.bySlot
	cost := t.Switch(c)
	cost.Backlog, cost.PerHour, cost.Overtaken = metrics.HighestLag, perHour, 0
	for key, records := range w.ByKey { // The counts are whole numbers, so their sum does not depend on the order.
		if t.Hashed(key) && moves(key) {
			cost.Overtaken += records
		}
	}
	return cost
}
