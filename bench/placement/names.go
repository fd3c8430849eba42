package placement

import (
	"slices"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/keysets"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// This file takes the figures for generated keys over many names; see package keysets.

// keySetsOf returns nil unless the traffic has generated keys that the client hashes.
func keySetsOf(t *traffic.Traffic, encoding partition.KeyEncoding, load func() *keyload.Traffic) *keysets.Sets {
	if !t.Origin.HasGeneratedKeys() {
		return nil
	}
	if l := load(); len(l.Large) > 0 && l.Mean.Total() > 0 {
		return keysets.New(l, t.Keys, encoding, t.Origin.IsGenerated)
	}
	return nil
}

// nameOf returns the name of a key for a result. A generated key has its rank.
func (s *spreader) nameOf(key int) partition.Name {
	name := s.keys.Name(key, s.topic.Encoding)
	if name.IsZero() || !s.traffic.Origin.IsGenerated(key) {
		return name
	}
	if s.largeNames != nil {
		if position, large := s.keySets.Positions[key]; large {
			name = s.largeNames.Name(position, s.topic.Encoding)
		}
	}
	if i := slices.Index(s.top, key); i >= 0 {
		return name.Generated(1 + i)
	}
	rank := 1
	for other := range s.keys.Len() {
		if s.weightOf(other) > s.weightOf(key) {
			rank++
		}
	}
	return name.Generated(max(rank, 1+len(s.top)))
}

// overNames is the imbalance of generated keys on one partition count.
type overNames struct{ keysets.Summary }

// overNames returns the imbalance on n partitions, from at most so many key sets. It returns nil for real keys, and if a
// function accepts only the numbers that the description has.
func (s *spreader) overNames(n, most int) *overNames {
	if s.keySets == nil {
		return nil
	}
	defer keysets.IgnoreRefusal()
	study := s.keySets.StudyHashed(s.digests, n, most)
	return &overNames{keysets.Summarise(study.Balances(keyload.EachAlone(n)))}
}

// rename moves the large keys in s.placements to the partitions of a key set that is near the median.
func (s *spreader) rename(o *overNames, n int) {
	m, _ := s.keySets.Typical(s.keySets.Hashed(s.digests, n), keyload.EachAlone(n), o.Summary) // Plain hashing returns no error.
	s.largeNames = s.keySets.Table(m.Index)
	for position, home := range s.keySets.Homes(m.Index, s.digests.Client(), n) {
		s.placements[s.keySets.Large[position]] = home
	}
}

// apply replaces the imbalance of one key set by the median. o may be nil.
func (o *overNames) apply(b *Balance) {
	if o == nil || b.Imbalance == nil {
		return
	}
	median := o.Imbalance.Median
	b.Imbalance, b.CeilingShare = &median, new(1/median)
	b.Intervals = map[string][2]float64{"imbalance": {o.Imbalance.Low, o.Imbalance.High}}
	if b.BytesImbalance != nil { // Generated keys all have the same mean size.
		b.BytesImbalance = &median
	}
}

// placementOf returns the placement of a key on the latest partition count, under the name that it has there.
func (s *spreader) placementOf(key, n int) partition.Placement {
	if s.largeNames != nil {
		return s.placements[key]
	}
	return s.digests.PlaceKey(key, n)
}
