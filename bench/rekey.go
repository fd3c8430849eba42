package bench

import (
	"cmp"
	"math"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/keysets"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/traffic/keytemplate"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/fault"
	"github.com/keyspread/keyspread/partition/routers"
)

// A KeyChange describes a change of the record key, such as from {customer} to {customer}:{order%8}, for [Runner.SetCost]. One
// of today's keys counts as moved if any of its records gets another partition under the new key.
type KeyChange struct {
	// Today and Later are experiments with the same records, under the present key and under the new one. Both use key
	// hashing.
	Today, Later *Experiment
	// Pairs says which old and new keys occur in the same record, and is required for recorded keys. In each pair, Key is an
	// index in the keys of Later, and Value is an index in the keys of Today.
	Pairs []traffic.Pair
}

// SetCost corrects the churn in r, which must be a result of c.Later. [Run] assumes that the topic already has the new key, so
// it does not count the records that move because the key changes. SetCost overwrites KeysMovedShare, RecordsMovedShare,
// OvertakenRecords and Switch with the cost of changing from c.Today.
//
// The recovery time assumes that every consumer is as busy as the busiest one. The errors are those of Run.
func (o Runner) SetCost(r *Result, c KeyChange) (err error) {
	defer fault.Recover(&err)
	if err := cmp.Or(c.Today.Validate(), c.Later.Validate()); err != nil {
		return err
	}
	if c.Pairs == nil && c.Today.Traffic.Keys != nil {
		return finding.Invalid("Pairs", "", "required for recorded keys")
	}
	c.Today, c.Later = c.Today.withDefaults(), c.Later.withDefaults()
	stream, err := openStream(c.Today, c.Today.Seed, c.Today.maxPartitions())
	if err != nil {
		return err
	}
	stream.maxKeySets = o.MaxKeySets
	if !stream.load(c.Today, nil).HasKeys() { // No key has a partition to leave.
		return nil
	}
	today, err := deployRoutes(replicationSpec{Experiment: c.Today}, stream, nil)
	if err != nil {
		return err
	}
	group := c.Later.groupOn(routers.Layout{{Partitions: c.Later.Topic.Partitions}}, c.Later.Group.Consumers)
	moves, err := c.moves(stream)
	if err != nil {
		return err
	}
	var cost keyload.Cost
	if moves != nil {
		cost = newRollout(today).cost(stream.load(c.Today, nil), keyload.Setup{Group: group}, r.Utilisation, moves)
	} else if cost, err = c.meanCost(stream, group, r.Utilisation); err != nil {
		return err
	}
	r.setCost(cost)
	for _, metric := range []string{"keysMovedShare", "recordsMovedShare", "overtakenRecords"} {
		delete(r.Intervals, metric)
	}
	return nil
}

// moves returns a function that reports whether a key of today's stream moves, or nil if that depends on the key set.
func (c KeyChange) moves(today *sharedStream) (func(key int) bool, error) {
	if c.Pairs != nil {
		return c.recordedMoves(today), nil
	}
	if today.isGenerated != nil {
		return nil, nil
	}
	later, err := openStream(c.Later, c.Today.Seed, c.Later.Topic.Partitions)
	if err != nil || later.isGenerated != nil {
		return nil, err
	}
	// Both keys are numbers, as under {user%8}. The streams have the same records, in the same batches.
	from := today.placements(c.Today.Topic.Client, c.Today.Topic.Partitions)
	to := later.placements(c.Later.Topic.Client, c.Later.Topic.Partitions)
	moved := make([]bool, len(from))
	var a, b routers.Batch
	for again := today.Again(); again.Next(&a) && later.Next(&b); {
		for i, key := range a.Key[:min(a.Len(), b.Len())] {
			if key >= 0 && (b.Key[i] < 0 || from[key] != to[b.Key[i]]) {
				moved[key] = true
			}
		}
	}
	return func(key int) bool { return moved[key] }, nil
}

// recordedMoves is like moves for c.Pairs.
func (c KeyChange) recordedMoves(s *sharedStream) func(key int) bool {
	place := func(e *Experiment, key int32) partition.Placement {
		return e.Topic.Client.Place(e.Traffic.Keys.Key(int(key)), e.Topic.Partitions)
	}
	keys := c.Today.Traffic.Keys
	paired, moved := make([]bool, keys.Len()), make([]bool, keys.Len())
	for _, p := range c.Pairs {
		paired[p.Value] = true
		moved[p.Value] = moved[p.Value] || place(c.Later, p.Key) != place(c.Today, p.Value)
	}
	return func(key int) bool {
		i, recorded := s.recorded(keys, key)
		return !recorded || !paired[i] || moved[i] // An unlisted key would stay only by chance.
	}
}

// meanCost returns the mean cost over the key sets. It takes the backlog of all keys, and the part of those that moves.
func (c KeyChange) meanCost(today *sharedStream, group keyload.Group, utilisation float64) (keyload.Cost, error) {
	st, err := newStudy(today, replicationSpec{Experiment: c.Today})
	if err != nil {
		return keyload.Cost{}, err
	}
	keys, records, err := c.chanceToMove()
	if err != nil {
		return keyload.Cost{}, err
	}
	anywhere, err := st.Study(keysets.Keyless(len(group.Owners)), keysets.Most)
	if err != nil {
		return keyload.Cost{}, err
	}
	cost := st.today().Switch(anywhere, group).DrainingAt(utilisation)
	cost.KeysMoved *= keys
	cost.RecordsMoved *= records
	cost.Overtaken *= records
	return cost, nil
}

// chanceToMove returns the expected shares of today's generated keys, and of their records, that move. A key stays only
// if each of its new keys happens to hash to its partition.
func (c KeyChange) chanceToMove() (keys, records float64, err error) {
	stays := 1 / float64(max(c.Today.Topic.Partitions, c.Later.Topic.Partitions))
	today, _ := keytemplate.Parse(c.Today.Traffic.KeyedBy()) // The experiment is valid.
	t := *c.Later.Traffic
	t.Order = today.Stable() // So the entities of t are today's keys.
	t.Sessions = cmp.Or(t.Sessions, c.Today.Traffic.Sessions)
	switch verdict := t.KeepsOrder(); {
	case stays == 1 || t.Order != "" && verdict == keytemplate.Always:
		return 1 - stays, 1 - stays, nil
	case t.Order == "" || verdict == keytemplate.Never || t.UsesSessions():
		return 1, 1, nil
	}
	t.Sessions = traffic.Sessions{}
	stream, err := t.Open(c.Later.Seed)
	if err != nil {
		return 0, 0, finding.Within("Traffic", err)
	}
	newKeys, shares := make([]float64, stream.Entities()), make([]float64, stream.Entities())
	seen := map[[2]int32]bool{}
	const certain = 20 // Even on two partitions, so many new keys all stay only once in a million cases.
	for p := range stream.Pairs() {
		shares[p.Value] += p.Share
		if pair := [2]int32{p.Key, p.Value}; newKeys[p.Value] < certain && !seen[pair] {
			seen[pair] = true
			newKeys[p.Value]++
		}
	}
	moved := keyload.Moved{All: floats.Sum(shares)}
	for entity, n := range newKeys {
		moved.Add(min(n, 1), shares[entity], 1-math.Pow(stays, n))
	}
	// With more digits, the chance that eight new keys all stay would turn 100% into ">99.9%".
	const digits = 4
	return units.Round(moved.KeyShare(), digits), units.Round(moved.RecordShare(), digits), nil
}
