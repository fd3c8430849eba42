package bench

import (
	"maps"
	"slices"

	"github.com/keyspread/keyspread/salting/hotkeys"
)

// A detectionScore compares when producers take keys for hot with when they are by their
// known mean rates.
type detectionScore struct {
	end            int64                // of the run
	hotPeriods     map[int32][]interval // in which a key is hot, by what is known; in the order of time
	flaggedAt      map[producerKey]int64
	falsePositives map[int32]bool             // keys that are taken for hot outside of their spells
	detectedBy     map[hotPeriod]map[int]bool // producers that detected it
	flagged        map[int32]bool             // keys that are taken for hot at some time

	switches  int
	delays    []int64 // of each spell and producer that detected it
	coolDowns []int64 // from the end of a spell until a key is cool again
}

type (
	// A interval is a stretch of time.
	interval struct{ from, to int64 }

	// A producerKey is a producer that watches a key.
	producerKey struct {
		key    int32
		source int
	}

	// A hotPeriod is one of those of a key.
	hotPeriod struct {
		key    int32
		number int
	}
)

func newDetectionScore(truth hotkeys.Source, end int64) *detectionScore {
	d := &detectionScore{
		end: end, hotPeriods: make(map[int32][]interval), flaggedAt: make(map[producerKey]int64),
		falsePositives: make(map[int32]bool), detectedBy: make(map[hotPeriod]map[int]bool), flagged: make(map[int32]bool),
	}
	for now := int64(0); now < end; {
		keys, until := truth.Hot(now)
		until = min(until, end)
		for _, k := range keys {
			list := d.hotPeriods[k]
			if n := len(list); n > 0 && list[n-1].to == now {
				list[n-1].to = until
			} else {
				d.hotPeriods[k] = append(list, interval{now, until})
			}
		}
		now = until
	}
	return d
}

// onSwitch takes down that a key becomes hot for a producer, or cools.
func (d *detectionScore) onSwitch(s hotkeys.Switch) {
	d.switches++
	w := producerKey{int32(s.Key), s.Source}
	if s.Hot {
		d.flaggedAt[w] = s.At
		d.flagged[w.key] = true
		return
	}
	d.score(w, interval{d.flaggedAt[w], s.At}, true)
	delete(d.flaggedAt, w)
}

// score takes down the time in which a producer took a key for hot, and whether it
// ended within the run.
func (d *detectionScore) score(w producerKey, hot interval, ended bool) {
	right, last := false, interval{}
	for i, s := range d.hotPeriods[w.key] {
		if s.to <= hot.from || s.from >= hot.to {
			continue
		}
		right, last = true, s
		at := hotPeriod{w.key, i}
		if d.detectedBy[at] == nil {
			d.detectedBy[at] = make(map[int]bool)
		}
		if d.detectedBy[at][w.source] {
			continue // again, after it had cooled too early
		}
		d.detectedBy[at][w.source] = true
		d.delays = append(d.delays, max(0, hot.from-s.from))
	}
	switch {
	case !right:
		d.falsePositives[w.key] = true
	case ended && hot.to > last.to:
		d.coolDowns = append(d.coolDowns, hot.to-last.to)
	}
}

// finish fills in a result. It is called once.
func (d *detectionScore) finish(r *Result) {
	order := func(a, b producerKey) int {
		if a.key != b.key {
			return int(a.key) - int(b.key)
		}
		return a.source - b.source
	}
	for _, w := range slices.SortedFunc(maps.Keys(d.flaggedAt), order) {
		d.score(w, interval{d.flaggedAt[w], d.end}, false)
	}
	missed := map[int32]bool{}
	for k, list := range d.hotPeriods {
		for i := range list {
			if len(d.detectedBy[hotPeriod{k, i}]) == 0 {
				missed[k] = true
			}
		}
	}
	hot, invalid, not := len(d.flagged), len(d.falsePositives), len(missed)
	r.HotKeys, r.FalseHotKeys, r.MissedHotKeys, r.HotSwitches = &hot, &invalid, &not, &d.switches
	if len(d.delays) > 0 {
		r.DetectionMeanSeconds, r.DetectionMaxSeconds = pointer(meanSeconds(d.delays)), pointer(seconds(slices.Max(d.delays)))
	}
	if len(d.coolDowns) > 0 {
		r.CoolingMeanSeconds = pointer(meanSeconds(d.coolDowns))
	}
}

func meanSeconds(times []int64) float64 {
	sum := int64(0)
	for _, t := range times {
		sum += t
	}
	return float64(sum) / float64(len(times)) / 1e9
}
