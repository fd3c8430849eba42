package hotkeys

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/salting/internal/sketch"
)

// An Online configures hot key detection. It is stateless; each router creates its own [Detector].
type Online interface {
	// Check validates the parameters.
	Check() error

	// Detector returns a new, empty detector.
	Detector() Detector
}

// A Detector detects hot keys separately for each producer. It must see every record in order.
type Detector interface {
	// Hot counts a record from producer number source, and reports whether that producer now
	// considers the key hot. now is in ns and must not decrease.
	Hot(key uint64, source int, now int64) bool
}

// Always treats every key as hot. Use it inside a router that has already selected the hot
// records.
func Always() Online { return allHot{} }

type allHot struct{}

func (allHot) Check() error                { return nil }
func (a allHot) Detector() Detector        { return a }
func (allHot) Hot(uint64, int, int64) bool { return true }

// Threshold detects keys whose rate or share exceeds a limit in a sliding window. It uses
// hysteresis: a key becomes hot when the lower bound of its count exceeds the limit, and cold when
// the upper bound falls below 80% of the limit.
//
// Apart from counting error, a key at r > 1 times the limit is detected within Window/r. With Share, a key
// also needs more than [MinRecords] records in the window, however few records its producer sends.
type Threshold struct {
	// Rate is the limit in records/s per producer. Share is the limit as a fraction of the
	// producer's records, in (0, 1). Set exactly one.
	Rate, Share float64
	// Window is the window length in ns, at least 2.
	Window int64
	// Counters is the sketch size per producer and half window. A count is too high by at most
	// 1/Counters of the records. It defaults to 10/Share and is required with Rate.
	Counters int
	// OnTransition, if set, is called when a key becomes hot or cold.
	OnTransition func(Transition)
}

// A Transition records that a key became hot or cold for a producer.
type Transition struct {
	Key    uint64 // as it was passed to [Detector.Hot]
	Source int    // index of the producer
	At     int64  // ns since the start of the run
	Hot    bool   // true if the key became hot, and false if it became cold
}

// coolRatio is the fraction of the limit below which a hot key becomes cold.
const coolRatio = 0.8

// Check implements [Online].
func (t Threshold) Check() error {
	switch {
	case t.Rate != 0 && t.Share != 0:
		return errors.New("hot keys: set either a rate or a share, not both")
	case t.Share != 0 && !(t.Share > 0 && t.Share < 1):
		return fmt.Errorf("hot keys: share %v must be above 0 and below 1", t.Share)
	case t.Share == 0 && !(t.Rate > 0) || math.IsInf(t.Rate, 1):
		return fmt.Errorf("hot keys: rate %v must be above 0", t.Rate)
	case t.Window < 2:
		return fmt.Errorf("hot keys: window of %d ns: must be 2 or more", t.Window)
	case t.counters() < 1 || t.counters() > sketch.MaxCounters:
		return fmt.Errorf("hot keys: %d counters: must be from 1 to %d", t.counters(), sketch.MaxCounters)
	}
	return nil
}

func (t Threshold) counters() int {
	if t.Counters == 0 && t.Share > 0 {
		return int(math.Min(math.Ceil(10/t.Share), sketch.MaxCounters+1))
	}
	return t.Counters
}

// Detector implements [Online].
func (t Threshold) Detector() Detector {
	d := &thresholdDetector{Threshold: t}
	d.Counters = t.counters()
	return d
}

type thresholdDetector struct {
	Threshold
	producers []producerState
	keys      []uint64
}

type producerState struct {
	sketch *sketch.Sliding
	hot    map[uint64]struct{}
	mask   uint64 // one-word Bloom filter that avoids most lookups in hot
}

func bitOf(key uint64) uint64 { return 1 << (key * 0x9E3779B97F4A7C15 >> 58) }

// Hot implements [Detector].
func (d *thresholdDetector) Hot(key uint64, source int, now int64) bool {
	for source >= len(d.producers) {
		seen, err := sketch.NewSliding(d.Counters, d.Window)
		if err != nil {
			panic("hotkeys: invalid Threshold: " + err.Error())
		}
		d.producers = append(d.producers, producerState{sketch: seen, hot: make(map[uint64]struct{})})
	}
	w := &d.producers[source]
	if w.sketch.Advance(now) && len(w.hot) > 0 {
		d.expire(w, source, now)
	}
	e := w.sketch.Add(key)
	limit := d.limit(w, now)
	if w.mask&bitOf(key) == 0 || !w.has(key) {
		tooFew := d.Share > 0 && e.LowerBound() <= MinRecords
		if tooFew || float64(e.LowerBound()) <= limit {
			return false
		}
		w.hot[key] = struct{}{}
		w.mask |= bitOf(key)
		d.notify(Transition{key, source, now, true})
		return true
	}
	if float64(e.Count) < coolRatio*limit {
		d.markCold(w, Transition{key, source, now, false})
		return false
	}
	return true
}

func (w *producerState) has(key uint64) bool {
	_, hot := w.hot[key]
	return hot
}

// limit returns the threshold as a record count in the current window.
func (d *thresholdDetector) limit(w *producerState, now int64) float64 {
	if d.Share > 0 {
		return d.Share * float64(w.sketch.N())
	}
	return d.Rate * float64(w.sketch.Covered(now)) / 1e9
}

// MinRecords is the count in a window up to which a producer cannot tell a hot key from chance.
const MinRecords = 10

// expire rechecks all hot keys, so that a key becomes cold even if it has no more records.
func (d *thresholdDetector) expire(w *producerState, source int, now int64) {
	d.keys = d.keys[:0]
	for key := range w.hot {
		d.keys = append(d.keys, key)
	}
	slices.Sort(d.keys)
	limit := d.limit(w, now)
	for _, key := range d.keys {
		if e := w.sketch.Estimate(key); float64(e.Count) < coolRatio*limit {
			d.markCold(w, Transition{key, source, now, false})
		}
	}
}

func (d *thresholdDetector) markCold(w *producerState, s Transition) {
	delete(w.hot, s.Key)
	w.mask = 0
	for key := range w.hot {
		w.mask |= bitOf(key)
	}
	d.notify(s)
}

func (d *thresholdDetector) notify(s Transition) {
	if d.OnTransition != nil {
		d.OnTransition(s)
	}
}
