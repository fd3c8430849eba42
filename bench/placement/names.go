package placement

import (
	"slices"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/naming"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// This file takes the figures for invented keys over many names; see package naming.

// namingsOf returns nil unless the traffic has invented keys that the client hashes.
func namingsOf(t *traffic.Traffic, encoding partition.KeyEncoding, load func() *keyload.Traffic) *naming.Namings {
	if !t.Origin.InventsKeys() {
		return nil
	}
	if l := load(); len(l.Large) > 0 && l.Mean.Total() > 0 {
		return naming.New(l, t.Keys, encoding, t.Origin.Invents)
	}
	return nil
}

// nameOf returns the name of a key for a result. An invented key has its rank.
func (s *spreader) nameOf(key int) partition.Name {
	name := s.keys.Name(key, s.topic.Encoding)
	if name.IsZero() || !s.traffic.Origin.Invents(key) {
		return name
	}
	if s.largeNames != nil {
		if position, large := slices.BinarySearch(s.namings.Large, key); large {
			name = s.largeNames.Name(position, s.topic.Encoding)
		}
	}
	if i := slices.Index(s.top, key); i >= 0 {
		return name.Invented(1 + i)
	}
	rank := 1
	for other := range s.keys.Len() {
		if s.weightOf(other) > s.weightOf(key) {
			rank++
		}
	}
	return name.Invented(max(rank, 1+len(s.top)))
}

// overNames is the imbalance of invented keys on one partition count.
type overNames struct {
	naming.Summary
	small naming.SmallKeys
}

// overNames returns the imbalance on n partitions, from at most so many namings. It returns nil for real keys, and if a
// function accepts only the numbers that the description has.
func (s *spreader) overNames(n, most int) (o *overNames) {
	if s.namings == nil {
		return nil
	}
	var refused error
	defer partition.Recover(&refused)
	client := s.digests.Client()
	small, unkeyed, group := s.namings.SmallKeysOn(s.digests, n), s.namings.Unhashed(client, n), keyload.EachAlone(n)
	balances := make([]keyload.Balance, min(most, s.namings.Count(small, len(s.namings.Large))))
	for name := range balances {
		balances[name] = s.namings.Loads(s.namings.Hashing(name, client, small, unkeyed)).Balance(group)
	}
	return &overNames{naming.Summarise(balances), small}
}

// rename moves the large keys in s.placements to the partitions of a naming that is near the median.
func (s *spreader) rename(o *overNames, n int) {
	loads := make([]float64, n)
	large := s.namings.Large
	for key, placement := range s.placements {
		if len(large) > 0 && large[0] == key {
			large = large[1:]
		} else if p, hashed := placement.Partition(); hashed && key != s.keys.NullIndex() {
			loads[p] += float64(s.By.Of(s.keys.Records(key), s.keys.Bytes(key)))
		}
	}
	client := s.digests.Client()
	small, unkeyed := o.small.AsGenerated(loads), s.namings.Unhashed(client, n)
	name := o.Typical(func(name int) keyload.Balance {
		return s.namings.Loads(s.namings.Hashing(name, client, small, unkeyed)).Balance(keyload.EachAlone(n))
	})
	s.largeNames = s.namings.Table(name)
	for position, home := range s.namings.Homes(name, client, n) {
		s.placements[s.namings.Large[position]] = home
	}
}

// apply replaces the imbalance of one naming by the median. o may be nil.
func (o *overNames) apply(b *Balance) {
	if o == nil || b.Imbalance == nil {
		return
	}
	median := o.Imbalance.Median
	b.Imbalance, b.CeilingShare = &median, new(1/median)
	b.Intervals = map[string][2]float64{"imbalance": {o.Imbalance.Low, o.Imbalance.High}}
	if b.BytesImbalance != nil { // Invented keys all have the same mean size.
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
