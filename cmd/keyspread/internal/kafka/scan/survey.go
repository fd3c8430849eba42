package scan

import (
	"math"
	"slices"
	"sort"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
)

// UnreadHotKey: the scan leaves out a minute in which one key may have sent Value offsets per second. Limit is the highest
// such rate among the minutes that were read. The unread minute has Count offsets, and the busiest one that was read has Total.
// It lies in the period that starts at Time and lasts for Duration. The finding is a note, unless that key could overturn a plan.
const UnreadHotKey finding.Code = "unread-hot-key"

const (
	// hotMinutes are read at most. More would find further keys that are hot at other times, and give each a shorter period.
	hotMinutes = 8
	// overdraft is the multiple of the scan's limit that whole minutes may take. A part of a minute would share the plan's
	// window with another period, which lowers its load. A higher value would make the plan of a fast topic take minutes.
	overdraft = 5
	// surroundings is how far from a minute the topic's usual rate is measured. A surge that lasts longer counts as usual.
	surroundings = 2 * time.Hour
	// sameSurge is how near two minutes must be to count as one surge of the topic. More would take different surges for
	// one, and less would spend hotMinutes on a single long one.
	sameSurge = 30 * time.Minute
)

// A survey has the offsets of every partition at every minute of a day that is too large to read. It chooses the minutes that
// could decide a plan: that of the topic's peak, and those in which a key may have been hot, however quiet the topic was.
type survey struct {
	*timeIndex
	day, last, peak span // last is the newest minute
	minutes         []span
	// usual has the median rate around each minute. It is set only if the partitions cannot show a hot key, because there
	// is just one, or because the scan counts another key than the producers have hashed.
	usual []float64

	covered float64 // offsets per second in the busiest minute that is chosen
}

func newSurvey(x *timeIndex, day, last span) *survey {
	v := &survey{timeIndex: x, day: day, last: last, minutes: x.minutes(day), covered: last.rate()}
	v.peak = x.align(day, slices.MaxFunc(v.minutes, byRate), span.rate)
	if len(x.cursors) > 1 && x.KeyName == "" {
		return v
	}
	var rates []float64
	for _, m := range v.minutes {
		rates = append(rates, m.rate())
	}
	const reach = int(surroundings / time.Minute)
	for i := range rates {
		v.usual = append(v.usual, median(rates[max(0, i-reach):min(len(rates), i+reach+1)]))
	}
	return v
}

// median returns the lower of two middle values, so that one of two partitions can exceed it.
func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[(len(values)-1)/2] }

// A surplus is a rate that one key may have caused, in offsets per second: that of a partition above the median partition,
// or that of the topic above its usual rate.
type surplus struct {
	rate  float64
	noise float64 // what chance could add to the difference between two such rates
}

// surpluses returns that of each partition, and then that of the topic if the survey has its usual rates.
func (v *survey) surpluses(p span, seconds float64) (list []surplus) {
	// A day of 1,000 partitions has over a million counts, of which chance would put one 5 standard errors too high.
	const errors = 5
	of := func(rate, usual float64) surplus { return surplus{rate - usual, errors * math.Sqrt(2*rate/seconds)} }
	var rates []float64
	for i, end := range p.to.offsets {
		rates = append(rates, float64(max(0, end-p.from.offsets[i]))/seconds)
	}
	typical := median(rates)
	for _, rate := range rates {
		list = append(list, of(rate, typical))
	}
	if v.usual != nil {
		i := min(int(p.from.time.Sub(v.day.from.time)/time.Minute), len(v.usual)-1)
		list = append(list, of(float64(p.offsets())/seconds, v.usual[i]))
	}
	return list
}

// A reading is a span that the scan reads, with its surpluses.
type reading struct {
	span
	surpluses []surplus
}

// unexplained returns the highest surplus of a minute that is clearly above those that are read, or 0.
func (v *survey) unexplained(minute span, read []reading) (highest float64) {
	// A smaller key adds at most a tenth to a partition at the peak, and a plan at the default target has room for a quarter.
	negligible := 0.1 * v.peak.rate() / float64(len(v.cursors))
	for i, s := range v.surpluses(minute, time.Minute.Seconds()) {
		var known float64
		for _, r := range read {
			// The topic's surplus at noon says nothing about the keys behind one at night.
			if i < len(v.cursors) || r.from.time.Sub(minute.from.time).Abs() <= sameSurge {
				known = max(known, r.surpluses[i].rate)
			}
		}
		if s.rate-known > max(negligible, s.noise) {
			highest = max(highest, s.rate)
		}
	}
	return highest
}

// choose returns the spans to read, in ascending order. The span newest is all that the limit allows at the end of the day.
func (v *survey) choose(newest span, limit int64) []span {
	tail := v.last
	if !newest.contains(tail) {
		tail = newest
	}
	read := []reading{{tail, v.surpluses(tail, tail.length().Seconds())}}
	var busy []span
	room := overdraft*limit - v.last.offsets()
	take := func(minute span) bool {
		if !newest.contains(minute) && minute.offsets() > room {
			return false
		}
		room -= minute.offsets()
		busy = append(busy, minute)
		read = append(read, reading{minute, v.surpluses(minute, time.Minute.Seconds())})
		return true
	}

	// The minutes of steady traffic differ a little, and the busiest of them is not worth half of the records. A
	// peak that this factor ignores is at most 5% above the last minute.
	const noise = 1.05
	if v.peak.rate() <= noise*v.last.rate() || take(v.peak) {
		v.covered = v.peak.rate()
	}
	for n := 0; v.err == nil; n++ {
		score := func(minute span) float64 { return v.unexplained(minute, read) }
		hottest, rate := span{}, 0.0
		for _, minute := range v.minutes {
			if s := score(minute); s > rate {
				hottest, rate = minute, s
			}
		}
		if rate == 0 {
			break
		}
		if hottest = v.align(v.day, hottest, score); n == hotMinutes || !take(hottest) {
			v.leaveOut(hottest, score(hottest), read)
			break
		}
	}
	if !slices.ContainsFunc(busy, func(minute span) bool { return !newest.contains(minute) }) {
		return []span{newest}
	}
	return v.widen(busy, limit/int64(1+len(busy)))
}

// leaveOut adds the finding for the hottest minute that is not read.
func (v *survey) leaveOut(minute span, rate float64, read []reading) {
	f := unread(UnreadHotKey, minute)
	f.Severity, f.Value, f.Count, f.Total = finding.Note, rate, minute.offsets(), int64(v.covered*time.Minute.Seconds())
	for _, r := range read {
		for _, s := range r.surpluses {
			f.Limit = max(f.Limit, s.rate)
		}
	}
	v.result.Findings = append(v.result.Findings, f)
}

// widen extends each busy minute, and the newest one, to at most limit offsets, and joins the spans that touch.
func (v *survey) widen(busy []span, limit int64) (joined []span) {
	spans := []span{v.last}
	if end := v.newest(v.day, limit); end.contains(v.last) {
		spans[0] = end
	}
	for _, p := range busy {
		spans = append(spans, v.grow(p, limit))
	}
	slices.SortFunc(spans, func(a, b span) int { return a.from.time.Compare(b.from.time) })
	for _, p := range spans {
		if last := len(joined) - 1; last < 0 || p.from.time.After(joined[last].to.time) {
			joined = append(joined, p)
		} else if p.to.time.After(joined[last].to.time) {
			joined[last].to = p.to
		}
	}
	return joined
}

// grow adds the busier of its two neighbouring minutes to a span, for as long as the span has at most limit offsets.
func (v *survey) grow(p span, limit int64) span {
	before := sort.Search(len(v.minutes), func(i int) bool { return !v.minutes[i].from.time.Before(p.from.time) }) - 1
	after := sort.Search(len(v.minutes), func(i int) bool { return v.minutes[i].to.time.After(p.to.time) })
	for before >= 0 || after < len(v.minutes) {
		wider := p
		if after == len(v.minutes) || before >= 0 && byRate(v.minutes[before], v.minutes[after]) > 0 {
			wider.from = v.minutes[before].from
			before--
		} else {
			wider.to = v.minutes[after].to
			after++
		}
		if wider.offsets() > limit {
			break
		}
		p = wider
	}
	return p
}
