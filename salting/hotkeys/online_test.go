package hotkeys_test

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/salting/hotkeys"
	"github.com/keyspread/keyspread/salting/internal/sketch"
)

const second = 1_000_000_000

// A recorder collects a detector's transitions.
type recorder struct {
	detector    hotkeys.Detector
	transitions []hotkeys.Transition
}

func newRecorder(t testing.TB, h hotkeys.Threshold) *recorder {
	t.Helper()
	if err := h.Check(); err != nil {
		t.Fatal(err)
	}
	f := new(recorder)
	h.OnTransition = func(s hotkeys.Transition) { f.transitions = append(f.transitions, s) }
	f.detector = h.Detector()
	return f
}

// send sends evenly spaced records during [from, to).
func (f *recorder) send(key uint64, from, to int64, rate float64) {
	for i := 0; ; i++ {
		at := from + int64(float64(i)/rate*second)
		if at >= to {
			return
		}
		f.detector.Hot(key, 0, at)
	}
}

// A key at r times the threshold must become hot within Window/r, and cold within one window after
// the burst.
func TestDetectionDelay(t *testing.T) {
	for _, r := range []float64{1.2, 2, 4, 10} {
		f := newRecorder(t, hotkeys.Threshold{Rate: 100, Window: 10 * second, Counters: 10})
		const start, end = 20 * second, 60 * second
		f.send(1, 0, start, 50)
		f.send(1, start, end, 100*r)
		f.send(1, end, end+20*second, 50)
		if len(f.transitions) != 2 || !f.transitions[0].Hot || f.transitions[1].Hot {
			t.Errorf("%v times the threshold: transitions %+v, want on and off", r, f.transitions)
			continue
		}
		on, off := f.transitions[0].At-start, f.transitions[1].At-end
		if on <= 0 || float64(on) > 10*second/r {
			t.Errorf("%v times the threshold: hot after %d ns, want at most %v", r, on, 10*second/r)
		}
		if off <= 0 || off > 10*second {
			t.Errorf("%v times the threshold: cool after %d ns, want at most 10 s", r, off)
		}
	}
}

// A hot key that stops sending must become cold as records of other keys advance the window.
func TestIdleKeysBecomeCold(t *testing.T) {
	f := newRecorder(t, hotkeys.Threshold{Rate: 100, Window: 10 * second, Counters: 10})
	f.send(1, 0, 10*second, 300)
	f.send(2, 10*second, 40*second, 10)
	if n := len(f.transitions); n != 2 || f.transitions[1].Hot || f.transitions[1].Key != 1 ||
		f.transitions[1].At > 20*second {
		t.Errorf("transitions %+v, want key 1 to cool by 20 s", f.transitions)
	}
	// The first few records must not be mistaken for a high rate.
	f = newRecorder(t, hotkeys.Threshold{Rate: 100, Window: 10 * second, Counters: 10})
	f.send(3, 1, 60*second, 99)
	if len(f.transitions) > 0 {
		t.Errorf("a key below the threshold: %+v", f.transitions)
	}
}

// A key must keep its state while its rate stays between the two thresholds.
func TestHysteresisNeverFlaps(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		const cool = .8
		h := hotkeys.Threshold{Rate: 100, Window: 2 * second, Counters: 4}
		transitions := 0
		h.OnTransition = func(s hotkeys.Transition) { transitions++ }
		d := h.Detector()
		now := int64(0)
		// The margin allows for one record more or fewer per half window.
		slowest, fastest := int64(second/int64(100*cool+2)), int64(second/(100-2))
		steps := func(n int) {
			for range n {
				now += rapid.Int64Range(fastest, slowest).Draw(t, "gap")
				d.Hot(7, 0, now)
			}
		}
		steps(300)
		if transitions != 0 {
			t.Fatalf("a cold key in the band switched %d times", transitions)
		}
		for range 800 { // 400 records/s makes the key hot.
			now += second / 400
			d.Hot(7, 0, now)
		}
		if transitions != 1 {
			t.Fatalf("%d transitions of a key at four times the threshold, want 1", transitions)
		}
		steps(600)
		if transitions != 1 {
			t.Fatalf("a hot key in the band switched %d times", transitions-1)
		}
	})
}

// A key must be hot if its count exceeds the threshold plus the sketch error. A key may become hot only if its true count
// exceeds the threshold, and must become cold once the sketch's upper bound is below the cooling threshold.
func TestDetectorsMissNoHeavyKey(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		counters := rapid.IntRange(2, 12).Draw(t, "counters")
		share := rapid.SampledFrom([]float64{.05, .2, .4}).Draw(t, "share")
		h := hotkeys.Threshold{Share: share, Window: 1000, Counters: counters}
		if err := h.Check(); err != nil {
			t.Fatal(err)
		}
		d := h.Detector()
		bounds, err := sketch.NewSliding(counters, h.Window)
		if err != nil {
			t.Fatal(err)
		}
		truth, hot := map[uint64]int{}, map[uint64]bool{}
		n := rapid.IntRange(1, 400).Draw(t, "records")
		for i := range n {
			u := rapid.Uint64Range(0, 399).Draw(t, "u")
			k := u * u / 8000
			truth[k]++
			upperBound := bounds.Add(k).Count
			wasHot := hot[k]
			hot[k] = d.Hot(k, 0, int64(i)) // All records fall in the first half window.
			limit := share * float64(i+1)
			if hot[k] && !wasHot && float64(truth[k]) <= limit {
				t.Fatalf("record %d: key %d with %d records became hot at a limit of %v", i, k, truth[k], limit)
			}
			if hot[k] && float64(upperBound) < .8*limit {
				t.Fatalf("record %d: key %d with at most %d records is hot at a limit of %v", i, k, upperBound, limit)
			}
			if !hot[k] && float64(truth[k]) > max(limit, hotkeys.MinRecords)+float64((i+1)/counters) {
				t.Fatalf("record %d: key %d with %d records is not hot at a limit of %v and an error of %d", i, k, truth[k],
					limit, (i+1)/counters)
			}
		}
	})
}

func TestProducersAreIndependent(t *testing.T) {
	d := hotkeys.Threshold{Rate: 100, Window: 10 * second, Counters: 10}.Detector()
	for i := range 2000 {
		now := int64(i) * second / 200
		first := d.Hot(1, 0, now)
		second := i%10 == 0 && d.Hot(1, 3, now)
		if i == 1999 && (!first || second) {
			t.Errorf("hot at 200/s: %v, want true; hot at 20/s: %v, want false", first, second)
		}
	}
}

func TestThresholdErrors(t *testing.T) {
	good := hotkeys.Threshold{Rate: 100, Window: second, Counters: 10}
	if err := good.Check(); err != nil {
		t.Error(err)
	}
	for want, change := range map[string]func(h *hotkeys.Threshold){
		"not both":        func(h *hotkeys.Threshold) { h.Share = .1 },
		"share 1 must be": func(h *hotkeys.Threshold) { h.Rate, h.Share = 0, 1 },
		"rate 0 must be":  func(h *hotkeys.Threshold) { h.Rate = 0 },
		"window of 1 ns":  func(h *hotkeys.Threshold) { h.Window = 1 },
		"0 counters":      func(h *hotkeys.Threshold) { h.Counters = 0 },
	} {
		h := good
		change(&h)
		if err := h.Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}
