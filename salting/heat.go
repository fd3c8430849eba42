package salting

import (
	"errors"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// Heat says which records of a stream are hot. It is told of all of them.
type heat interface {
	// mark returns which records of a batch are hot, in rising order. The list is used
	// again.
	mark(b *partition.Batch) []int32

	// isHot reports whether the only record of a batch is hot, whose key, which the
	// table lacks, is given; it is not nil.
	isHot(key []byte, b *partition.Batch) bool
}

// A temperature is what is said of hot keys: by one of its fields.
type temperature struct {
	known    hotkeys.Source
	detected hotkeys.Online
}

func (t temperature) check() error {
	switch {
	case t.known == nil && t.detected == nil:
		return errors.New("no hot keys are configured; set Hot or Detect")
	case t.known != nil && t.detected != nil:
		return errors.New("set either Hot or Detect, not both")
	case t.detected != nil:
		return t.detected.Check()
	}
	return nil
}

// heat returns the heat for so many keys.
func (t temperature) heat(keys int) heat {
	if t.detected != nil {
		return &detectedHeat{detector: t.detected.Detector()}
	}
	return newHotSet(t.known, keys)
}

// ever returns the keys that are known to be hot at some time and all the time.
func (t temperature) ever(keys int) (some, always []int32, err error) {
	if t.detected != nil {
		return nil, nil, nil
	}
	return ever(t.known, keys)
}

// A detectedHeat asks a detector.
type detectedHeat struct {
	detector hotkeys.Detector
	list     []int32 // scratch
}

// mark implements heat. Records without a key are not hot.
func (d *detectedHeat) mark(b *partition.Batch) []int32 {
	d.list = d.list[:0]
	for i, k := range b.Key {
		if k != partition.NullKey && d.detector.Hot(uint64(k), sourceOf(b, i), b.Time[i]) {
			d.list = append(d.list, int32(i))
		}
	}
	return d.list
}

// isHot implements heat.
func (d *detectedHeat) isHot(key []byte, b *partition.Batch) bool {
	return d.detector.Hot(idOf(key), sourceOf(b, 0), b.Time[0])
}

// passOn lets a router go on with what an earlier one has detected.
func passOn(from, to heat) {
	if a, ok := from.(*detectedHeat); ok {
		if b, ok := to.(*detectedHeat); ok {
			b.detector = a.detector
		}
	}
}

// allFixed reports whether a router has a fixed slot for every key of its table.
func allFixed(r partition.Router, keys int) bool {
	for k := range keys {
		if _, ok := partition.FixedSlot(r, k); !ok {
			return false
		}
	}
	return true
}

// A runner cuts a batch into runs of hot and of other records.
type runner struct{ part partition.Batch }

// each calls do for each run in its order; the list names the hot records.
func (r *runner) each(b *partition.Batch, list []int32, do func(part *partition.Batch, from, to int, hot bool)) {
	run := func(from, to int, hot bool) {
		if from < to {
			r.part = b.Part(from, to)
			do(&r.part, from, to, hot)
		}
	}
	done := 0
	for len(list) > 0 {
		start, n := int(list[0]), 1
		for n < len(list) && list[n] == list[n-1]+1 {
			n++
		}
		run(done, start, false)
		done = start + n
		run(start, done, true)
		list = list[n:]
	}
	run(done, b.Len(), false)
}
