package bench

import (
	"math"
	"slices"
)

// sightings hold the slots on which the records of each key have been seen.
type sightings struct {
	keys  []sighting
	lists [][]int // the slots of the split keys, each list in ascending order
}

type sighting struct {
	first   int32 // the slot of the key's first record
	list    int32 // 1 + the index in lists, or 0 unless the key is split
	records uint8 // up to manyRecords
}

// manyRecords is the number of real records after which an unsplit key counts as unsplit, whatever test records suggest. A key
// that a router diverts once in a hundred records is then missed in 8% of the cases.
const manyRecords = math.MaxUint8

func newSightings(keys int) *sightings { return &sightings{keys: make([]sighting, keys)} }

func (s *sightings) clone() *sightings {
	c := &sightings{keys: slices.Clone(s.keys)}
	for _, list := range s.lists {
		c.lists = append(c.lists, slices.Clone(list))
	}
	return c
}

func (s *sightings) add(key, slot int32) {
	k := &s.keys[key]
	if k.records == 0 {
		k.first = slot
	}
	if k.records < manyRecords {
		k.records++
	}
	if slot == k.first {
		return
	}
	if k.list == 0 {
		s.lists = append(s.lists, []int{int(k.first)})
		k.list = int32(len(s.lists))
	}
	list := &s.lists[k.list-1]
	if i, known := slices.BinarySearch(*list, int(slot)); !known {
		*list = slices.Insert(*list, i, int(slot))
	}
}

func (s *sightings) records(key int) int { return int(s.keys[key].records) }

func (s *sightings) split(key int) bool { return s.keys[key].list > 0 }

// appendSlots appends the slots of a key, and none if it has had no record.
func (s *sightings) appendSlots(dst []int, key int) []int {
	switch k := s.keys[key]; {
	case k.list > 0:
		return append(dst, s.lists[k.list-1]...)
	case k.records > 0:
		return append(dst, int(k.first))
	}
	return dst
}

// keepsInOrder reports whether a key has had so many records on one slot that no test can call it split.
func (s *sightings) keepsInOrder(key int) bool { return s.records(key) == manyRecords && !s.split(key) }

// confirm reports whether these sightings, which are of real records, support the splits that test records have shown.
//
// Test records have an artificial order, size and time. A router that reacts to those can split every key in a test, and none
// in reality. The keys with at least two real records reveal that.
func (s *sightings) confirm(tested *sightings) bool {
	// A random choice between two partitions splits half of the keys that have two records, so a true test reaches at least
	// twice this share. A false one is near 0.
	const lowestShare = 0.25
	var checked, confirmed float64
	for key := range s.keys {
		if !tested.split(key) || s.records(key) < 2 {
			continue
		}
		checked++
		if s.split(key) {
			confirmed++
		}
	}
	return confirmed >= lowestShare*checked
}
