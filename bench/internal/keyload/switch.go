package keyload

import (
	"math"
	"slices"
	"time"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/metrics"
)

// This file calculates the cost of changing from one routing to another: how many keys and records move to another partition
// (the churn), how many records can be processed out of order, and how long the backlog takes to clear.
//
// The records that are waiting at the moment of the change stay on their old partitions. If their key moves, its newer records
// can overtake them. For example, a consumer that receives 2,320 records/s and processes 1,000 is 79,200 records behind after
// a minute. If the keys that move account for 2,000 of those 2,320 records/s, then 68,300 of the waiting records can be
// overtaken.
//
// "Today" refers to the routing and the consumers before the change.

// Moves says which keys move in a change of routing. A key moves if the set of its slots changes; see [Differs].
type Moves struct {
	Large []bool    // for each key of Traffic.Large, whether it moves
	Small []float64 // for each of today's slots, the share of its load from small keys that moves

	SmallKeys, SmallRecords float64 // the share of all small keys that move, and the share of their records
}

// Differs reports whether a key moves, given its slots today and after the change. It moves if it gains or loses a slot.
//
// partitions is the partition count of the main topic after the change. A later slot at or above that count belongs to another
// topic, and so always means a move, even if today's topic is larger and has a partition with the same number.
func Differs(today, later []int, partitions int) bool {
	if len(today) == 1 && len(later) == 1 { // This fast path serves nearly all of a million keys.
		return later[0] != today[0] || later[0] >= partitions
	}
	if len(today) > 1 && len(today) != len(later) {
		return true
	}
	return slices.ContainsFunc(later, func(slot int) bool { return slot >= partitions || !slices.Contains(today, slot) })
}

// Moves returns the moves of all hashed keys, in one pass over them. today returns the slots that a key has today, slots is
// the number of today's slots, and moves reports whether a key moves.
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

// A Setup is a routing together with the consumer group that reads its slots.
type Setup struct {
	*Routing
	Group
}

// A Change describes the change from today's setup to another one, for [Traffic.Switch].
type Change struct {
	From, To Setup
	Moves    Moves

	// Utilisation is the utilisation of the busiest consumer after the change. It is used only if To.Routing is nil, which is
	// the case for a router that decides record by record, so that its loads cannot be calculated. Such a router evens out the
	// load, so every consumer is taken to be this busy.
	Utilisation float64
	// Transit is the mean time in seconds that a record spends in the clients and on the network, and so counts as lag even
	// without a queue.
	Transit float64
	// Lag is the measured lag of each of today's slots, in records. If only the highest lag of any slot is known, set LagMax
	// instead. Each slot is then taken to lag in proportion to its load. If neither is set, the backlog is estimated from the
	// rates.
	Lag    []float64
	LagMax float64
}

// Times says how long it takes to clear a backlog, in seconds.
type Times struct {
	Pause     float64 // for today's consumers, if the producers pause
	Inherited float64 // for the consumers after the change, if the producers pause
	Recovery  float64 // for those consumers, if the producers go on; +Inf if there is no spare capacity
}

// A Cost holds the consequences of a [Change].
type Cost struct {
	// KeysMoved is the share of the hashed keys that move, and RecordsMoved is the share of all records that those keys have.
	KeysMoved, RecordsMoved float64
	// Overtaken is the number of waiting records whose key moves, so that newer records of that key can overtake them.
	Overtaken float64
	// UnluckyMoved is the 90th percentile of RecordsMoved over the key sets of generated keys. It is 0 for recorded keys.
	UnluckyMoved float64

	Backlog metrics.Backlog // which backlog was assumed, such as the measured lag
	Times   Times           // the times to clear that backlog
	// PerHour holds the times to clear the backlog that each hour of today's overload adds. Its Pause is 0 if no consumer is
	// overloaded, or if the lag was measured.
	PerHour Times
}

// Switch converts the times to the form that results report. It uses c.PerHour if today's setup is overloaded, and c.Times
// otherwise.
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

// From returns c with the backlog of another cost, which must start from the same setup. The pauses become those of today, and
// the other times of c are scaled so that they keep their ratios to the pause.
//
// This makes the costs of several strategies comparable. Near a utilisation of 100%, the median backlog differs greatly
// between two samples of key sets. Without From, the time to clear today's backlog would seem to depend on which strategy
// follows.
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

// DrainingAt returns c with its recovery times recalculated for a group in which every consumer has the given utilisation.
func (c Cost) DrainingAt(utilisation float64) Cost {
	c.Times.Recovery = drainTime(c.Times.Inherited, 1-utilisation)
	c.PerHour.Recovery = drainTime(c.PerHour.Inherited, 1-utilisation)
	return c
}

// Slowed returns c with its recovery times multiplied by a factor, for consumers that spend part of their time waiting instead
// of processing.
func (c Cost) Slowed(factor float64) Cost {
	for _, times := range []*Times{&c.Times, &c.PerHour} {
		if times.Recovery > 0 { // The factor can be infinite, and 0 times infinity is NaN.
			times.Recovery *= factor
		}
	}
	return c
}

// overloadTime is how long an overload is assumed to have lasted at the moment of the change. It equals the default window
// over which utilisation is averaged. Real overloads last longer, so [Cost.PerHour] also gives the times for each hour.
const overloadTime = time.Minute

// A substream is a part of today's traffic whose backlog is calculated separately. Usually it is all records of one slot. But
// if the consumers have several threads, a key can use only one of them, so each large key on a slot is a substream of its
// own.
type substream struct {
	slot     int     // today's slot
	position int     // the key's index in Traffic.Large, or -1 for all remaining records of the slot
	rate     float64 // its rate today
	moved    float64 // the part of that rate that belongs to keys that move
}

// Switch returns the cost of a change. It assumes that the change happens in the window in which today's setup has its highest
// utilisation.
func (t *Traffic) Switch(c Change) Cost {
	moved := t.Moved(c.Moves)
	cost := Cost{KeysMoved: moved.KeyShare(), RecordsMoved: moved.RecordShare()}

	w := t.WorstWindow(c.From)
	substreams := c.substreams(w)
	cost.Backlog = metrics.MeasuredLag
	var waiting []float64 // the backlog of each substream, in records or bytes as the rates are
	if c.Lag != nil || c.LagMax > 0 {
		waiting = t.lagBySubstream(substreams, c)
	} else {
		var growth []float64
		waiting, growth = t.queues(substreams, c)
		cost.Backlog = metrics.MeanLag
		if floats.Sum(growth) > 0 {
			cost.Backlog = metrics.MinuteAtPeak
			floats.Scale(time.Hour.Seconds(), growth)
			cost.PerHour = c.times(substreams, growth, w)
		}
	}
	for i, sub := range substreams {
		cost.Overtaken += waiting[i] * ratio(sub.moved, sub.rate) / t.RecordSize
	}
	cost.Times = c.times(substreams, waiting, w)
	return cost
}

// substreams divides today's traffic during a window. The result starts with one substream for each slot, in the order of the
// slots. Those of the large keys follow, if they have their own.
func (c Change) substreams(w *Window) []substream {
	from, total := c.From.Routing, w.Total()
	substreams := make([]substream, len(from.Unkeyed))
	small := from.small(w)
	for slot, unkeyed := range from.Unkeyed {
		sub := substream{slot: slot, position: -1, rate: unkeyed * total}
		if !from.Keyless {
			sub.rate = small[slot] + unkeyed*w.Unkeyed
			sub.moved = small[slot] * c.Moves.Small[slot]
		}
		substreams[slot] = sub
	}
	byKey := c.From.limitsKeys() || c.To.limitsKeys()
	if byKey {
		substreams = slices.Grow(substreams, len(from.Parts))
	}
	for _, p := range from.Parts {
		sub := substream{slot: p.Slot, position: p.Position, rate: p.Share * w.Large[p.Position]}
		if c.Moves.Large[p.Position] {
			sub.moved = sub.rate
		}
		if byKey {
			substreams = append(substreams, sub)
		} else {
			substreams[sub.slot].rate += sub.rate
			substreams[sub.slot].moved += sub.moved
		}
	}
	return substreams
}

// lagBySubstream divides the measured lag of each slot among its substreams, in proportion to their rates. The result is in
// records or bytes, as the rates are.
func (t *Traffic) lagBySubstream(substreams []substream, c Change) (waiting []float64) {
	rates := make([]float64, len(c.From.Owners))
	for _, sub := range substreams {
		rates[sub.slot] += sub.rate
	}
	lag := c.Lag
	if lag == nil {
		lag = floats.ScaleTo(make([]float64, len(rates)), ratio(c.LagMax, floats.Max(rates)), rates)
	}
	for _, sub := range substreams {
		share := ratio(sub.rate, rates[sub.slot])
		// The input may have no records for a slot, but its lag must still be cleared.
		if rates[sub.slot] == 0 && sub.position < 0 {
			share = 1
		}
		waiting = append(waiting, share*lag[sub.slot]*t.RecordSize)
	}
	return waiting
}

// queues estimates the backlog of each substream at the moment of the change, and by how much it grows each second. An
// overloaded substream has been growing for overloadTime. Any other has the mean lag that queueing theory gives it.
func (t *Traffic) queues(substreams []substream, c Change) (waiting, growth []float64) {
	g := c.From.Group
	// A key that is too much for its one thread builds up a backlog of its own. It loads its consumer only with as much as
	// that thread can process.
	offered := func(sub substream) float64 {
		if sub.position >= 0 && g.limitsKeys() && sub.rate > g.Rate*(1+roundingSlack) {
			return g.Rate
		}
		return sub.rate
	}
	utilisations := make([]float64, g.consumers())
	for _, sub := range substreams {
		utilisations[g.Owners[sub.slot]] += offered(sub) / g.capacity()
	}
	stays := make([]float64, len(utilisations))
	for consumer, u := range utilisations {
		stays[consumer] = c.Transit + meanStay(u, g.Threads, t.RecordSize/g.Rate)
	}
	waiting, growth = make([]float64, len(substreams)), make([]float64, len(substreams))
	for i, sub := range substreams {
		consumer := g.Owners[sub.slot]
		growth[i] = sub.rate - offered(sub)
		if u := utilisations[consumer]; u > 1+roundingSlack { // The excess is divided in proportion to the rates.
			growth[i] += offered(sub) * (1 - 1/u)
		}
		waiting[i] = max(growth[i]*overloadTime.Seconds(), sub.rate*stays[consumer])
	}
	return waiting, growth
}

// meanStay returns the mean time in seconds that a record spends at a consumer, both waiting and being processed. Queueing
// theory calls this the sojourn time. processing is the mean processing time of a record in seconds. By Little's law, the rate
// multiplied by the result is the mean lag.
//
// Source: Sakasegawa's approximation for the M/M/c queue, in "An approximation formula Lq = α·ρ^β/(1−ρ)", 1977. It is exact
// for one thread.
func meanStay(utilisation float64, threads int, processing float64) float64 {
	c := float64(threads)
	// The formula gives the steady state, in which the wait grows without limit as the utilisation approaches 100%. But a
	// queue that starts empty at that load is a random walk, whose length grows only with the square root of the number of
	// records. So the wait is capped at what such a queue reaches in overloadTime.
	wait := math.Sqrt(overloadTime.Seconds() * processing / c)
	if utilisation < 1 {
		wait = min(wait, processing*math.Pow(utilisation, math.Sqrt(2*(c+1))-1)/(c*(1-utilisation)))
	}
	return processing + wait
}

// times returns how long it takes to clear a backlog, which has an element for each substream.
func (c Change) times(substreams []substream, backlog []float64, w *Window) Times {
	today, later := c.From.Group, c.To.Group
	owned, inherited := make([]float64, today.consumers()), make([]float64, later.consumers())
	var times Times
	for i, sub := range substreams {
		owned[today.Owners[sub.slot]] += backlog[i]
		// Kafka cannot remove partitions, so a lower count means a new topic. The new consumers are then assumed to divide the
		// old partitions evenly.
		inherited[later.Owners[sub.slot%len(later.Owners)]] += backlog[i]
		if sub.position >= 0 && today.limitsKeys() {
			times.Pause = max(times.Pause, backlog[i]/today.Rate)
		}
		if sub.position >= 0 && later.limitsKeys() {
			times.Inherited = max(times.Inherited, backlog[i]/later.Rate)
		}
	}
	times.Pause = max(times.Pause, floats.Max(owned)/today.capacity())
	times.Inherited = max(times.Inherited, floats.Max(inherited)/later.capacity())
	// Without a routing, every consumer is taken to be as busy as the busiest, and so is the thread that has the backlog of a
	// large key.
	if c.To.Routing == nil {
		times.Recovery = drainTime(times.Inherited, 1-c.Utilisation)
	} else {
		times.Recovery = c.recovery(substreams, backlog, inherited, w)
	}
	return times
}

// recovery returns the time in seconds until the last consumer has cleared its backlog with its spare capacity, while the
// producers go on. backlog has an element for each substream, and inherited has the same backlog for each consumer after the
// change.
func (c Change) recovery(substreams []substream, backlog, inherited []float64, w *Window) (longest float64) {
	g := c.To.Group
	load := c.To.In(w)
	for consumer, rate := range ByOwner(load.Slots, g.Owners) {
		longest = max(longest, drainTime(inherited[consumer]/g.capacity(), 1-rate/g.capacity()))
	}
	if !g.limitsKeys() {
		return longest
	}
	// Only one thread can clear the backlog of a large key, and that thread must also process whatever the key still sends to
	// the same slot.
	parts := c.To.Parts // Like the substreams, they are in the order of their positions.
	for i, sub := range substreams {
		if sub.position < 0 {
			continue
		}
		for len(parts) > 0 && parts[0].Position < sub.position {
			parts = parts[1:]
		}
		var stays float64
		for j := 0; j < len(parts) && parts[j].Position == sub.position; j++ {
			if parts[j].Slot == sub.slot {
				stays = parts[j].Share * w.Large[sub.position]
			}
		}
		longest = max(longest, drainTime(backlog[i]/g.Rate, 1-stays/g.Rate))
	}
	return max(longest, drainTime(0, 1-load.largestKey/g.Rate))
}

// drainTime returns the seconds that it takes to clear a backlog. work is the time that the backlog would take at full
// capacity, and spare is the share of the capacity that is free for it. The result is +Inf if none is free.
func drainTime(work, spare float64) float64 {
	if spare <= roundingSlack {
		return math.Inf(1)
	}
	return work / spare
}
