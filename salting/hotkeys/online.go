package hotkeys

import (
	"errors"
	"fmt"
	"math"
	"slices"
)

// An Online source finds out which keys are hot from the records that are sent.
// It is parameters only: every router has a [Detector] of its own.
type Online interface {
	// Check says what is wrong with the parameters.
	Check() error

	// Detector returns one that has seen nothing yet.
	Detector() Detector
}

// A Detector says of each record whether its key is hot. It is told of all records
// of a stream in their order, and knows of each producer only what this one has sent.
type Detector interface {
	// Hot counts a record and reports whether its key is hot for its producer, from
	// this record on. Keys are numbers; times are in ns and never fall.
	Hot(key uint64, source int, now int64) bool
}

// Always is an Online source to which all records that it is told of are hot, such
// as those that another router has found to be.
type Always struct{}

// Check implements [Online].
func (Always) Check() error { return nil }

// Detector implements [Online].
func (a Always) Detector() Detector { return a }

// Hot implements [Detector].
func (Always) Hot(uint64, int, int64) bool { return true }

// Threshold is an Online source by rate or share, in a window, with hysteresis: a key
// becomes hot when it has surely more than the threshold in the window, and cools when
// it has surely less than a part of it. In between it stays what it is.
//
// The window is that of [Sliding], between half of Window and all of it; what came
// before the start counts as nothing. A key that comes at r times the threshold, r
// above 1, becomes hot within Window/r, or later by what errors of the counts take.
type Threshold struct {
	// Rate is that of a key in the records of one producer, in records/s, above 0; or
	// Share is, of all of them, from above 0 to less than 1. The other is 0.
	Rate, Share float64
	// CoolRatio is below which part of that a hot key cools, from 0 to 1; 0 takes 0.8.
	CoolRatio float64
	// Window in ns, 2 or more.
	Window int64
	// Counters of each half window of each producer, see [NewSpaceSaving]. All records
	// of a producer in half a window over Counters is the largest error of a count: a
	// tenth of what a hot key has there is a good value. 0 is 10/Share; a rate needs
	// them to be given.
	Counters int
	// OnTransition, unless it is nil, is told when a key becomes hot or cools.
	OnTransition func(Transition)
}

// A Transition is that a key becomes hot for a producer, or cools.
type Transition struct {
	Key    uint64
	Source int
	At     int64 // ns since the start of the run
	Hot    bool
}

// coolBelow is the default of [Threshold.Cool].
const coolBelow = 0.8

// Check implements [Online].
func (t Threshold) Check() error {
	switch {
	case t.Rate != 0 && t.Share != 0:
		return errors.New("hot keys: set either a rate or a share, not both")
	case t.Share != 0 && !(t.Share > 0 && t.Share < 1):
		return fmt.Errorf("hot keys: share %v must be above 0 and below 1", t.Share)
	case t.Share == 0 && !(t.Rate > 0) || math.IsInf(t.Rate, 1):
		return fmt.Errorf("hot keys: rate %v must be above 0", t.Rate)
	case !(t.CoolRatio >= 0 && t.CoolRatio <= 1):
		return fmt.Errorf("hot keys: cool ratio %v must be from 0 to 1", t.CoolRatio)
	case t.Window < 2:
		return fmt.Errorf("hot keys: window of %d ns: must be 2 or more", t.Window)
	case t.counters() < 1 || t.counters() > MaxCounters:
		return fmt.Errorf("hot keys: %d counters: must be from 1 to %d", t.counters(), MaxCounters)
	}
	return nil
}

func (t Threshold) counters() int {
	if t.Counters == 0 && t.Share > 0 {
		return int(math.Min(math.Ceil(10/t.Share), MaxCounters+1))
	}
	return t.Counters
}

// Detector implements [Online].
func (t Threshold) Detector() Detector {
	d := &thresholdDetector{Threshold: t, cool: t.CoolRatio}
	if t.CoolRatio == 0 {
		d.cool = coolBelow
	}
	d.Counters = t.counters()
	return d
}

type thresholdDetector struct {
	Threshold
	cool    float64
	watches []watch // of producers
	keys    []uint64
}

// A watch is what one producer knows.
type watch struct {
	seen *Sliding
	hot  map[uint64]struct{}
	mask uint64 // a bit of each hot key
}

func bitOf(key uint64) uint64 { return 1 << (key * 0x9E3779B97F4A7C15 >> 58) }

// Hot implements [Detector].
func (d *thresholdDetector) Hot(key uint64, source int, now int64) bool {
	for source >= len(d.watches) {
		seen, err := NewSliding(d.Counters, d.Window)
		if err != nil {
			panic("hotkeys: invalid Threshold: " + err.Error())
		}
		d.watches = append(d.watches, watch{seen: seen, hot: make(map[uint64]struct{})})
	}
	w := &d.watches[source]
	if w.seen.Advance(now) && len(w.hot) > 0 {
		d.look(w, source, now)
	}
	e := w.seen.Add(key)
	limit, known := d.limit(w, now)
	if w.mask&bitOf(key) == 0 || !w.has(key) {
		if !known || float64(e.LowerBound()) <= limit {
			return false
		}
		w.hot[key] = struct{}{}
		w.mask |= bitOf(key)
		d.tell(Transition{key, source, now, true})
		return true
	}
	if known && float64(e.Count) < d.cool*limit {
		d.forget(w, Transition{key, source, now, false})
		return false
	}
	return true
}

func (w *watch) has(key uint64) bool {
	_, hot := w.hot[key]
	return hot
}

// limit returns how many records within the window are at the threshold; known is
// false while there are too few of them to tell a share.
func (d *thresholdDetector) limit(w *watch, now int64) (limit float64, known bool) {
	if d.Share > 0 {
		n := float64(w.seen.N())
		return d.Share * n, d.Share*n >= leastHot
	}
	return d.Rate * float64(w.seen.Covered(now)) / 1e9, true
}

// leastHot is how many records a key must have at the threshold before a share is
// told by them.
const leastHot = 10

// look asks of all hot keys whether they have cooled, since some may have no
// records any more.
func (d *thresholdDetector) look(w *watch, source int, now int64) {
	d.keys = d.keys[:0]
	for key := range w.hot {
		d.keys = append(d.keys, key)
	}
	slices.Sort(d.keys)
	limit, known := d.limit(w, now)
	for _, key := range d.keys {
		if e := w.seen.Estimate(key); known && float64(e.Count) < d.cool*limit {
			d.forget(w, Transition{key, source, now, false})
		}
	}
}

func (d *thresholdDetector) forget(w *watch, s Transition) {
	delete(w.hot, s.Key)
	w.mask = 0
	for key := range w.hot {
		w.mask |= bitOf(key)
	}
	d.tell(s)
}

func (d *thresholdDetector) tell(s Transition) {
	if d.OnTransition != nil {
		d.OnTransition(s)
	}
}
