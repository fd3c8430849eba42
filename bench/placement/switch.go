package placement

import (
	"cmp"
	"math"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/keysets"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/clientlib"
)

// switchCost returns what a change to m partitions costs; see package keyload. The keys must have been placed on those.
// For generated keys, the result is over many names. The utilisation is that of today's busiest consumer.
func (c *churner) switchCost(m int, lag int64) (cost keyload.Cost, utilisation float64) {
	p, n := c.Effects, c.from.Partitions
	// Added partitions bring no consumers, so some of today's then have the backlog of several partitions.
	group := func(partitions int) keyload.Group {
		owners := assignor.Rule{Assignor: c.assignor(), Library: c.Consumer.Name}.Owners(partitions, cmp.Or(p.Consumers, n))
		return keyload.Group{Owners: owners, Threads: 1, Rate: cmp.Or(p.ConsumerRate, 1)}
	}
	change := keyload.Change{LagMax: float64(lag), Transit: sim.DefaultKafka(sim.Eager).Transit().Seconds()}
	load := c.load()
	if c.keySets != nil && c.from.Encoding == c.to.Encoding && c.hashesAlike() {
		if cost, utilisation := c.costOverNames(group(n), group(m), change); cost != nil {
			return *cost, utilisation
		}
	}
	today := load.HashingBy(c.today.Client(), n, func(key int) partition.Placement { return c.before[key] })
	change.From = keyload.Setup{Routing: today, Group: group(n)}
	change.To = keyload.Setup{Routing: keyload.Keyless(m), Group: group(m)}
	if c.hashesAlike() {
		change.To.Routing = load.HashingBy(c.digests.Client(), m, func(key int) partition.Placement { return c.after[key] })
	}
	change.Moves = load.Moves(today.SlotsOf, n, c.moves)
	return load.Switch(change), load.Utilisation(change.From)
}

// costOverNames returns nil if the cost can be known only under the generated names.
func (c *churner) costOverNames(from, to keyload.Group, change keyload.Change) (cost *keyload.Cost, utilisation float64) {
	defer keysets.IgnoreRefusal()
	today := c.keySets.StudyHashed(c.today, len(from.Owners), keysets.Most).Today(from, change)
	later := c.keySets.StudyHashed(c.digests, len(to.Owners), keysets.Most)
	return new(today.Switch(later, to)), keysets.RangeOf(today.Utilisations(from)).Median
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
	return cmp.Or(assignor.Assignor(c.Consumer.Assignor), assignor.Range)
}

// addSwitch sets the figures of a movement that depend on the consumers, or on the names of generated keys.
func (c *churner) addSwitch(r *Movement, moved keyload.Moved) {
	p := c.Effects
	timed := r.Effects != nil && p.ConsumerRate > 0 && (p.Lag > 0 || p.Rate > 0)
	if r.Keys == 0 {
		return
	}
	var cost keyload.Cost
	var utilisation float64
	if timed || c.keySets != nil {
		cost, utilisation = c.switchCost(r.To.Partitions, p.Lag)
	}
	if c.keySets != nil {
		moved.KeysMoved = cost.KeysMoved * moved.Keys
		moved.RecordsMoved = cost.RecordsMoved * moved.All
		r.Moved = movedOf(moved)
		r.BytesMoved = int64(math.Round(float64(r.Bytes) * float64(r.RecordsMoved) / float64(max(1, r.Records))))
		r.TopMoved = []MovedKey{} // Which of the largest keys move is luck.
		if r.Effects != nil {
			r.Effects = effects(r, p)
		}
	}
	if timed {
		c.addTimes(r, cost, utilisation)
	} else {
		cost = keyload.Cost{RecordsMoved: moved.RecordShare(), UnluckyMoved: cost.UnluckyMoved}
	}
	// Another mapping takes a deployment, whose length is unknown.
	if r.KeysMoved > 0 && r.SameMapping && c.from.Client.System == "Kafka" && r.Effects != nil && r.To.Partitions > r.From.Partitions {
		refresh := keyload.Refresh(clientlib.Of(c.from.Client), c.Consumer)
		r.Effects.AtRisk = cost.AtRisk(refresh, p.Rate)
		r.Effects.assume(finding.Assumption{Setting: finding.MetadataRefresh, Value: refresh.Seconds(), Unit: finding.Seconds})
	}
}

// addTimes sets the effects of the backlog.
func (c *churner) addTimes(r *Movement, cost keyload.Cost, utilisation float64) {
	e, p := r.Effects, c.Effects
	if p.Consumers == 0 {
		e.assume(finding.Assumption{Setting: finding.Consumers, Value: float64(r.From.Partitions)})
	}
	if p.Lag > 0 {
		e.assume(finding.Assumption{Setting: finding.ProportionalLag})
	}
	shared := cmp.Or(p.Consumers, r.From.Partitions) < max(r.From.Partitions, r.To.Partitions)
	e.assume(finding.Assumption{Setting: finding.Assignor, Name: string(c.assignor()), Minor: !shared})
	e.Switch = cost.Switch()
	if r.To.Partitions <= r.From.Partitions {
		e.OvertakenRecords = new(int(math.Round(cost.Overtaken)))
	}
	if p.Rate == 0 { // The spare capacity is unknown.
		e.Switch.RecoverySeconds, utilisation = nil, 0
	} else if p.Lag > 0 { // A measured lag does not show whether the consumers fall behind.
		cost, _ = c.switchCost(r.To.Partitions, 0)
	}
	e.Drain = &metrics.Drain{Seconds: keyload.DrainSeconds(c.Consumer, utilisation, p.ConsumerRate), SecondsPerHour: cost.PerHour.Pause}
}
