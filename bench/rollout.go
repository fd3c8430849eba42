package bench

import (
	"fmt"
	"math"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/partition"
)

// A rollout prices a switch from today's key hashing to another setup.
type rollout struct {
	experiment *Experiment
	stream     *sharedStream
	change     keyload.Change // the parts of a switch that do not depend on the keys
}

func newRollout(d *deployment) rollout {
	o := rollout{experiment: d.experiment, stream: d.stream}
	if k := d.config.Kafka; k != nil {
		o.change.Transit = k.Transit().Seconds()
	}
	return o
}

// cost returns the cost of a switch to a later setup. The function reports whether a key moves, and is nil if none does.
func (o rollout) cost(load *keyload.Traffic, later keyload.Setup, utilisation float64, moves func(key int) bool) keyload.Cost {
	e := o.experiment
	from := o.stream.hashing(load, e.Topic.Client, e.PartitionsToday)
	c := o.change
	c.From = keyload.Setup{Routing: from, Group: e.groupToday()}
	c.To = later
	c.Moves = keyload.Moves{Large: make([]bool, len(load.Large)), Small: make([]float64, e.PartitionsToday)}
	if moves != nil {
		moves = inStream(load, moves)
		c.Moves = load.Moves(from.SlotsOf, e.PartitionsToday, moves)
	}
	c.Utilisation = utilisation
	if !e.Traffic.Replays() || !load.Whole {
		return load.Switch(c)
	}
	key := e.backlogKey(load, c.From.Group)
	waiting := once(o.stream, key, func() keyload.Waiting { return load.Backlog(c.From) })
	return load.Replayed(c, waiting, func(key int) bool { return moves != nil && moves(key) })
}

// switchCost returns the cost of a switch from today's routing, once the run is over. The utilisation is that of the run,
// and applies only without a routing.
func switchCost(d *deployment, load *keyload.Traffic, routing *keyload.Routing, utilisation float64) keyload.Cost {
	e, keys := d.experiment, d.producers.keys
	if routing == nil { // Otherwise the router has said where every key goes.
		keys.probe()
	}
	var moves func(key int) bool
	if keys.keys != nil || dropsKeys(d.strategy) || e.Topic.Partitions != e.PartitionsToday { // Otherwise this saves a pass.
		moves = keys.moves
	}
	return newRollout(d).cost(load, keyload.Setup{Routing: routing, Group: d.group(len(d.producers.phases) - 1)}, utilisation, moves)
}

// These are keys for [once]. All strategies of a comparison start from the same routing and the same backlog.
type (
	todayKey struct {
		load       *keyload.Traffic
		client     *partition.Client
		partitions int
	}
	backlogKey struct {
		todayKey
		threads int
		rate    float64
		owners  string
	}
)

// backlogKey returns the key for the backlog that today's group has built.
func (e *Experiment) backlogKey(load *keyload.Traffic, today keyload.Group) backlogKey {
	return backlogKey{todayKey{load, e.Topic.Client, e.PartitionsToday}, today.Threads, today.Rate, fmt.Sprint(today.Owners)}
}

func (r *Result) setCost(cost keyload.Cost) {
	r.KeysMovedShare, r.RecordsMovedShare = &cost.KeysMoved, &cost.RecordsMoved
	r.OvertakenRecords = new(int(math.Round(cost.Overtaken)))
	r.Switch = cost.Switch()
}
