package bench

import (
	"cmp"
	"maps"
	"slices"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

const (
	maxHeavyKeys    = 5       // maximum length of Result.HeavyKeys
	watchedCounters = 1 << 12 // limit on tracked keys × partitions
	minWatchedKeys  = 64      // keys to track even if that exceeds watchedCounters
)

// watchKeys selects the busiest keys for per-partition counting.
func watchKeys(s *scenario.Scenario, rates *workload.Rates) *metrics.KeyWatch {
	n := min(metrics.MaxWatchedKeys, max(minWatchedKeys, watchedCounters/s.MaxPartitions()))
	mean := rates.Mean()
	var list []int32 // highest rate first
	before := func(a, b int32) int { return cmp.Or(cmp.Compare(mean[b], mean[a]), cmp.Compare(a, b)) }
	for k := range int32(len(mean)) {
		if len(list) == n && before(k, list[n-1]) > 0 {
			continue
		}
		at, _ := slices.BinarySearchFunc(list, k, before)
		list = slices.Insert(list, at, k)
		list = list[:min(len(list), n)]
	}
	return metrics.NewKeyWatch(list)
}

func (t *trial) heaviest(slot int) *Heaviest {
	h := &Heaviest{Slot: slot}
	if key, n, ok := t.keyLoads.Top(slot); ok {
		h.TopKey = &KeyLoad{t.stream.keys.Text(int(key), t.scenario.Encoding), n}
	}
	return h
}

// heavyKeys lists the dominant keys and how the strategy salts them.
func (t *trial) heavyKeys() []HeavyKey {
	partitions := t.phases[len(t.phases)-1].partitions
	list := []HeavyKey{}
	for _, k := range peaks(t.stream.rates, 0.5/float64(partitions)) {
		h := HeavyKey{KeyText: t.stream.keys.Text(int(k.key), t.scenario.Encoding), PeakShare: k.share, Salting: []KeySalting{}}
		for _, p := range t.phases {
			slots, available := salting.Parts(p.router, int(k.key))
			if parts := len(slots); parts > 0 {
				slices.Sort(slots)
				h.Salting = append(h.Salting, KeySalting{p.partitions, parts, min(parts, available), len(slices.Compact(slots))})
			}
		}
		list = append(list, h)
	}
	return list
}

// A peak is a key's highest share of the traffic.
type peak struct {
	key   int32
	share float64
}

// peaks returns up to maxHeavyKeys keys that reach the given share of the traffic at some time, largest first.
func peaks(r *workload.Rates, share float64) []peak {
	base := 0.0
	for _, rate := range r.Base {
		base += rate
	}
	times := []int64{0}
	for _, w := range r.Windows {
		times = append(times, w.From, w.To)
	}
	slices.Sort(times)
	lowest := -1.0 // lowest total rate at any time
	peakShare := map[int32]float64{}
	for _, t := range slices.Compact(times) {
		if t >= r.Duration {
			break
		}
		total, now := base, map[int32]float64{}
		for _, w := range r.Windows {
			if w.From <= t && t < w.To {
				total += w.Rate
				now[w.Key] += w.Rate
			}
		}
		if total <= 0 {
			continue
		}
		if lowest < 0 || total < lowest {
			lowest = total
		}
		for k, rate := range now {
			peakShare[k] = max(peakShare[k], (r.Base[k]+rate)/total)
		}
	}
	if lowest > 0 {
		for _, w := range r.ShareWindows(share) {
			peakShare[w.Key] = max(peakShare[w.Key], min(1, w.Rate/lowest))
		}
		for k, rate := range r.Base {
			if rate/lowest >= share { // A steady key's share peaks when total traffic is lowest.
				peakShare[int32(k)] = max(peakShare[int32(k)], rate/lowest)
			}
		}
	}
	var list []peak
	for _, k := range slices.Sorted(maps.Keys(peakShare)) {
		if peakShare[k] >= share {
			list = append(list, peak{k, peakShare[k]})
		}
	}
	slices.SortStableFunc(list, func(a, b peak) int { return cmp.Compare(b.share, a.share) })
	return list[:min(len(list), maxHeavyKeys)]
}

// entityName returns the name of the key, user or tenant whose ordering is measured.
func (t *trial) entityName(i int) partition.KeyText {
	if t.stream.Entities() > 0 {
		return partition.TextOf(t.stream.EntityName(i))
	}
	return t.stream.keys.Text(i, t.scenario.Encoding)
}

// A detectionScore compares the keys that producers flag as hot with the periods in which keys are really hot.
type detectionScore struct {
	end            int64                // end of the run, in nanoseconds
	hotPeriods     map[int32][]interval // true hot periods per key, in time order
	flaggedAt      map[producerKey]int64
	falsePositives map[int32]bool             // keys flagged outside their hot periods
	detectedBy     map[hotPeriod]map[int]bool // producers that detected each period
	flagged        map[int32]bool             // keys flagged at any time

	switches  int
	delays    []int64 // detection delay per period and producer
	coolDowns []int64 // time from the end of a hot period until the flag is cleared
}

type (
	// An interval is a time range in nanoseconds.
	interval struct{ from, to int64 }

	// A producerKey identifies one producer's state for one key.
	producerKey struct {
		key    int32
		source int
	}

	// A hotPeriod identifies an entry in hotPeriods.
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

// onSwitch records that a producer flagged or unflagged a key.
func (d *detectionScore) onSwitch(s hotkeys.Transition) {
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

// score evaluates an interval during which a producer flagged a key. If ended is false, the key
// was still flagged at the end of the run.
func (d *detectionScore) score(w producerKey, hot interval, ended bool) {
	overlaps, last := false, interval{}
	for i, s := range d.hotPeriods[w.key] {
		if s.to <= hot.from || s.from >= hot.to {
			continue
		}
		overlaps, last = true, s
		at := hotPeriod{w.key, i}
		if d.detectedBy[at] == nil {
			d.detectedBy[at] = make(map[int]bool)
		}
		if d.detectedBy[at][w.source] {
			continue // Only the first detection in a period counts.
		}
		d.detectedBy[at][w.source] = true
		d.delays = append(d.delays, max(0, hot.from-s.from))
	}
	switch {
	case !overlaps:
		d.falsePositives[w.key] = true
	case ended && hot.to > last.to:
		d.coolDowns = append(d.coolDowns, hot.to-last.to)
	}
}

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
	hot, falseKeys, missedKeys := len(d.flagged), len(d.falsePositives), len(missed)
	r.HotKeys, r.FalseHotKeys, r.MissedHotKeys, r.HotSwitches = &hot, &falseKeys, &missedKeys, &d.switches
	if len(d.delays) > 0 {
		r.DetectionMeanSeconds, r.DetectionMaxSeconds = finite(meanSeconds(d.delays)), finite(seconds(slices.Max(d.delays)))
	}
	if len(d.coolDowns) > 0 {
		r.CoolingMeanSeconds = finite(meanSeconds(d.coolDowns))
	}
}

func meanSeconds(times []int64) float64 {
	sum := int64(0)
	for _, t := range times {
		sum += t
	}
	return float64(sum) / float64(len(times)) / 1e9
}
