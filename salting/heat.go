package salting

import (
	"errors"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// A hotKeyClassifier identifies records with hot keys. It must see every record of the stream.
type hotKeyClassifier interface {
	// hotRecords returns the ascending indexes of the hot records in b. The next call reuses the
	// slice.
	hotRecords(b *partition.Batch) []int32

	// isHot classifies a single-record batch whose non-nil key is outside the key table.
	isHot(key []byte, b *partition.Batch) bool
}

// hotKeyConfig selects how hot keys are identified. Set exactly one field.
type hotKeyConfig struct {
	known    hotkeys.Source
	detected hotkeys.Online
}

func (t hotKeyConfig) check() error {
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

func (t hotKeyConfig) classifier(keys int) hotKeyClassifier {
	if t.detected != nil {
		return &onlineClassifier{detector: t.detected.Detector()}
	}
	return newScheduledClassifier(t.known, keys)
}

// knownKeys returns the keys that are hot at some time and at all times. Both are nil with
// detection.
func (t hotKeyConfig) knownKeys(keys int) (some, always []int32, err error) {
	if t.detected != nil {
		return nil, nil, nil
	}
	return knownHotKeys(t.known, keys)
}

// An onlineClassifier adapts a [hotkeys.Detector]. Null keys are never hot.
type onlineClassifier struct {
	detector hotkeys.Detector
	list     []int32 // scratch
}

func (d *onlineClassifier) hotRecords(b *partition.Batch) []int32 {
	d.list = d.list[:0]
	for i, k := range b.Key {
		if k != partition.NullKey && d.detector.Hot(uint64(k), sourceOf(b, i), b.Time[i]) {
			d.list = append(d.list, int32(i))
		}
	}
	return d.list
}

func (d *onlineClassifier) isHot(key []byte, b *partition.Batch) bool {
	return d.detector.Hot(idOf(key), sourceOf(b, 0), b.Time[0])
}

// transferDetector preserves detection state when a router is replaced.
func transferDetector(from, to hotKeyClassifier) {
	if a, ok := from.(*onlineClassifier); ok {
		if b, ok := to.(*onlineClassifier); ok {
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

// A runSplitter splits a batch into runs of consecutive hot or cold records.
type runSplitter struct{ part partition.Batch }

// each calls do for each run in order. list holds the indexes of the hot records.
func (r *runSplitter) each(b *partition.Batch, list []int32, do func(part *partition.Batch, from, to int, hot bool)) {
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
