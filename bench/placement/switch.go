package placement

import (
	"cmp"
	"math"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/naming"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
)

// switchCost returns what a change to m partitions costs; see package keyload. The keys must have been placed on those.
// For invented keys, the result is over many names.
func (c *churner) switchCost(m int) keyload.Cost {
	p, n := c.Effects, c.from.Partitions
	// Added partitions bring no consumers, so some of today's then have the backlog of several partitions.
	group := func(partitions int) keyload.Group {
		owners := c.assignor().Owners(partitions, cmp.Or(p.Consumers, n))
		return keyload.Group{Owners: owners, Threads: 1, Rate: cmp.Or(p.ConsumerRate, 1)}
	}
	change := keyload.Change{LagMax: float64(p.Lag), Transit: sim.DefaultKafka(sim.Eager).Transit().Seconds()}
	load := c.load()
	if c.namings != nil && c.from.Encoding == c.to.Encoding && c.hashesAlike() {
		if cost := c.costOverNames(group(n), group(m), change); cost != nil {
			return *cost
		}
	}
	today := load.HashingBy(c.today.Client(), n, func(key int) partition.Placement { return c.before[key] })
	change.From = keyload.Setup{Routing: today, Group: group(n)}
	change.To = keyload.Setup{Routing: keyload.Keyless(m), Group: group(m)}
	if c.hashesAlike() {
		change.To.Routing = load.HashingBy(c.digests.Client(), m, func(key int) partition.Placement { return c.after[key] })
	}
	change.Moves = load.Moves(today.SlotsOf, n, c.moves)
	return load.Switch(change)
}

// costOverNames returns nil if the cost can be known only under the generated names.
func (c *churner) costOverNames(from, to keyload.Group, change keyload.Change) *keyload.Cost {
	defer naming.IgnoreRefusal()
	today := c.namings.StudyHashed(c.today, len(from.Owners), naming.Most).Today(from, change)
	return new(today.Switch(c.namings.StudyHashed(c.digests, len(to.Owners), naming.Most), to))
}

// hashesAlike reports whether the new client hashes every key that today's does.
func (c *churner) hashesAlike() bool {
	for key, before := range c.before {
		if key != c.keys.NullIndex() && before.Decided() && !c.after[key].Decided() {
			return false
		}
	}
	return true
}

// assignor returns the default of the consumers' library.
func (c *churner) assignor() assignor.Assignor {
	return cmp.Or(assignor.Assignor(cmp.Or(c.Consumer, c.from.Client.Library()).Assignor), assignor.Range)
}

// addSwitch sets the figures of a movement that depend on the consumers, or on the names of invented keys.
func (c *churner) addSwitch(r *Movement, moved keyload.Moved) {
	p := c.Effects
	timed := r.Effects != nil && p.ConsumerRate > 0 && (p.Lag > 0 || p.Rate > 0)
	if r.Keys == 0 || !timed && c.namings == nil {
		return
	}
	cost := c.switchCost(r.To.Partitions)
	if c.namings != nil {
		moved.KeysMoved = cost.KeysMoved * moved.Keys
		moved.RecordsMoved = cost.RecordsMoved * moved.All
		r.Moved = movedOf(moved)
		r.BytesMoved = int64(math.Round(float64(r.Bytes) * float64(r.RecordsMoved) / float64(max(1, r.Records))))
		r.TopMoved = []MovedKey{} // Which of the largest keys move is luck.
		if r.Effects != nil {
			r.Effects = effects(r, p)
		}
	}
	if !timed {
		return
	}
	r.Effects.OvertakenRecords = new(int(math.Round(cost.Overtaken)))
	r.Effects.Switch = cost.Switch()
	if p.Rate == 0 { // The spare capacity is unknown.
		r.Effects.Switch.RecoverySeconds = nil
	}
}
