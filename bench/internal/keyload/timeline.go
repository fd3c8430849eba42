package keyload

import (
	"errors"
	"math"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// This file follows the usage of each consumer over time.

// ErrNoTimes means that traffic shows no change over time.
var ErrNoTimes = errors.New("the traffic has no times, or covers less than two windows")

// Steps divide a period at round times. A window belongs to the step in which it ends, or at whose end it does. Times are in ns.
type Steps struct {
	Start, Length int64
	Count         int
	Window        int64
	Dated         bool // the times are Unix times
	first         int  // the step of the first full window
}

// NewSteps returns steps of at least the finest length for the period [from, to), in which the first window starts at
// metered. It returns [ErrNoTimes] if the period is too short to show a change.
func NewSteps(from, metered, to, window, finest int64) (Steps, error) {
	const fewest = 23 // A day has hourly steps, even if a little of it is missing. The next length gives at most 2.5 times as many.
	s := Steps{Window: window}
	for length := range roundLengths {
		if s.Length >= finest && length > (to-from)/fewest {
			break
		}
		s.Length = length
	}
	s.Start = from - (from%s.Length+s.Length)%s.Length
	s.Count = int((to-s.Start-1)/s.Length) + 1
	s.first = s.Of(metered + window)
	if to-metered < 2*window || s.first == s.Count-1 {
		return Steps{}, ErrNoTimes
	}
	return s, nil
}

// roundLengths yields the lengths that a clock or a calendar suggests, in ns and in ascending order.
func roundLengths(yield func(int64) bool) {
	const s, m, h, d = time.Second, time.Minute, time.Hour, units.Day
	for _, length := range []time.Duration{
		s, 2 * s, 5 * s, 10 * s, 15 * s, 30 * s, m, 2 * m, 5 * m, 10 * m, 15 * m, 30 * m, h, 2 * h, 3 * h, 6 * h, 12 * h, d, 2 * d, 4 * d,
	} {
		if !yield(int64(length)) {
			return
		}
	}
	for weeks := int64(7 * d); weeks > 0 && yield(weeks); weeks *= 2 {
	}
}

// Of returns the step of a window by its end. A window that is not full yet counts for the first full one, and a stray
// time for the nearest step.
func (s Steps) Of(end int64) int {
	return int(min(max((end-1-s.Start)/s.Length, int64(s.first)), int64(s.Count-1)))
}

// End returns the time at which a step ends.
func (s Steps) End(step int) int64 { return s.Start + int64(step+1)*s.Length }

// A Timeline holds the usage of each consumer in the worst window of each step.
type Timeline struct {
	Steps
	Usages [][]Usage // by consumer and step
}

// NewTimeline returns a timeline of idle consumers.
func NewTimeline(s Steps, consumers int) *Timeline {
	l := &Timeline{Steps: s}
	for row := range slices.Chunk(make([]Usage, consumers*s.Count), s.Count) {
		l.Usages = append(l.Usages, row)
	}
	return l
}

// Describe returns the timeline as a result has it. Each row has the consumer of this timeline with the index that sources
// gives, and the load at its own index.
//
// The worst window of each row gets the utilisation of its load. They differ by little: the model leaves out windows that are
// hardly busier than those that it has chosen, and a median over runs can lie between two of those.
func (l *Timeline) Describe(sources []int, loads []metrics.ConsumerLoad, nameOf func(key int) partition.Name) *metrics.Timeline {
	out := &metrics.Timeline{Step: time.Duration(l.Length), Window: time.Duration(l.Window)}
	if l.Dated {
		out.Start = time.Unix(0, l.Start).UTC()
	}
	for i, source := range sources {
		cells, highest := make([]metrics.TimelineCell, l.Count), Highest(l.Usages[source])
		for step, u := range l.Usages[source] {
			u = u.At(ratio(u.Utilisation, highest) * loads[i].Utilisation)
			cells[step] = metrics.TimelineCell{Utilisation: u.Utilisation, KeyUtilisation: u.OfKey}
			if u.OfKey > 0 {
				cells[step].Key = nameOf(u.Key)
			}
			if step < l.first {
				cells[step].Utilisation = math.NaN()
			}
		}
		out.Cells = append(out.Cells, cells)
		out.Partitions = append(out.Partitions, loads[i].Partitions)
	}
	return out
}

// Timeline follows the usages of [Traffic.Usages] over time. It returns [ErrNoTimes] unless the rates have times, and cover
// two windows.
func (t *Traffic) Timeline(s Setup, hot []int) (*Timeline, error) {
	switch {
	case t.formula != nil:
		return t.formulaTimeline(s, hot)
	case t.Timed():
		return t.rowTimeline(s, hot)
	}
	return nil, ErrNoTimes
}

// A formula gives the rates of a stream that change over time.
type formula struct {
	duration int64
	between  func(from, to int64) *Window
}

func (t *Traffic) formulaTimeline(s Setup, hot []int) (*Timeline, error) {
	steps, err := NewSteps(0, 0, t.formula.duration, t.Width, int64(time.Second))
	if err != nil {
		return nil, err
	}
	l, parts := NewTimeline(steps, s.consumers()), t.hotParts(s, hot)
	note := func(w *Window) {
		usages := t.usagesIn(s, w, hot, parts)
		t.raiseToThreads(usages, s, w, hot)
		for consumer, u := range usages {
			l.Usages[consumer][l.Of(w.end)].Raise(u)
		}
	}
	for _, w := range t.Windows {
		note(w)
	}
	// The peaks of the keys are among the chosen windows, and the rates rise or fall steadily between those.
	const perStep = 10
	every := max(int64(time.Second), l.Length/perStep)
	for end := (t.Width + every - 1) / every * every; end <= t.formula.duration; end += every {
		note(t.divided(*t.formula.between(end-t.Width, end)))
	}
	return l, nil
}

// rowTimeline slides a window over the rows. The load of a consumer can peak when it gets a row that is counted one by one, when
// the steady keys peak, or at the start of a step.
func (t *Traffic) rowTimeline(s Setup, hot []int) (*Timeline, error) {
	resolution, stretch := t.Resolution(), t.stretch()
	from, length := t.Rows[0].Time, t.Length()
	if t.HasStrayTimes() {
		from, length = t.Rows[len(t.Rows)/NegligibleOneIn].Time, t.Covered()
	}
	steps, err := NewSteps(from/stretch, from/stretch, (from+length)/stretch, t.Width/stretch, resolution/stretch)
	if err != nil {
		return nil, err
	}
	steps.Dated = t.Counted != nil && t.RecordedInTime()
	l := NewTimeline(steps, s.consumers())
	stepAt := func(rowTime int64) int { return l.Of((rowTime + resolution) / stretch) } // A row lasts until the next one can come.

	w := t.newSweep(s, hot)
	noteAll := func(step int) {
		for consumer, row := range l.Usages {
			w.note(&row[step], consumer)
		}
	}
	moments := t.steadyPeaks(steps.Count, stepAt)
	next := l.first + 1 // the first step whose start has not been noted
	for w.to < len(t.Rows) {
		first, now := w.to, t.Rows[w.to].Time
		step := stepAt(now)
		for ; next <= step; next++ {
			if start := l.End(next-1) * stretch; start < now {
				w.moveTo(start)
				noteAll(next)
			}
		}
		w.moveTo(now)
		if moments[w.to] || now == l.End(step-1)*stretch {
			noteAll(step)
			continue
		}
		for _, row := range t.Rows[first:w.to] {
			for _, p := range w.partsOf(int(row.Key)) {
				w.note(&l.Usages[p.Slot][step], p.Slot)
			}
		}
	}
	return l, nil
}

// stretch returns the factor by which newSample has lengthened the steps of a scenario.
func (s Sample) stretch() int64 {
	if s.Counted == nil || s.Bucket == 0 {
		return 1
	}
	return s.Bucket / (s.Counted.Timeline.Width * int64(time.Second))
}

// isCounted reports whether a key has the load of its own rows, and not its mean share of the steady keys.
func (t *Traffic) isCounted(key int) bool { return t.Whole || t.IsBursty(key) }

// steadyPeaks returns the chosen windows and, for each step, the window in which the steady keys are busiest. It gives each
// by the index after its last row.
func (t *Traffic) steadyPeaks(steps int, stepAt func(rowTime int64) int) map[int]bool {
	ends := map[int]bool{}
	if t.Whole {
		return ends
	}
	peaks, steady := make([]Span, steps), 0.0
	for w, rows := range t.Slide(func(key int, amount float64) {
		if !t.isCounted(key) {
			steady += amount
		}
	}) {
		if peak := &peaks[stepAt(rows[0].Time)]; steady > peak.Amount {
			*peak = Span{w.from, w.to, steady}
		}
	}
	for _, peak := range peaks {
		ends[peak.to] = true
	}
	for _, w := range t.Windows {
		ends[w.to] = true
	}
	return ends
}

// A sweep holds the amounts in a window that moves over the rows.
type sweep struct {
	Span
	traffic *Traffic
	setup   Setup
	hot     []int

	steady     float64   // of the keys that are not counted
	byKey      []float64 // of the others
	byConsumer []float64 // the same

	steadyShares []float64   // by consumer
	hotKeys      [][]keyPart // by consumer
	threads      [][]keyPart // by consumer, the largest keys on its slots; nil unless those are limited to one thread
	parts        [][]Part    // caches partsOf
	divide       func(key int) []Part
}

// A keyPart is the share of a key that goes to a consumer, or to one of its slots.
type keyPart struct {
	key   int
	share float64
}

func (t *Traffic) newSweep(s Setup, hot []int) *sweep {
	n := s.consumers()
	w := &sweep{
		traffic: t, setup: s, hot: hot, byKey: make([]float64, t.Keys), byConsumer: make([]float64, n), parts: make([][]Part, t.Keys),
		steadyShares: t.steadyShares(s.Routing, s.Owners), hotKeys: make([][]keyPart, n), threads: make([][]keyPart, n),
		divide: func(key int) []Part { return partsFrom(ByOwner(t.slotShares(s.Routing, key), s.Owners)) },
	}
	if s.SlotsOf != nil { // This takes less time for each key.
		w.divide = t.ownerParts(s.Routing, s.Owners)
	}
	for i, parts := range t.hotParts(s, hot) {
		for _, p := range parts {
			w.hotKeys[p.Slot] = append(w.hotKeys[p.Slot], keyPart{hot[i], p.Share})
		}
	}
	for _, k := range t.keyPeaks() {
		if _, large := slices.BinarySearch(t.Large, k.Key); s.limitsKeys() && (large || s.SlotsOf != nil) {
			for _, p := range partsFrom(t.slotShares(s.Routing, k.Key)) {
				w.threads[s.Owners[p.Slot]] = append(w.threads[s.Owners[p.Slot]], keyPart{k.Key, p.Share})
			}
		}
	}
	return w
}

// partsOf divides a counted key among the consumers, which it gives as slots. Any other key has no parts.
func (w *sweep) partsOf(key int) []Part {
	if !w.traffic.isCounted(key) {
		return nil
	}
	if w.parts[key] == nil {
		w.parts[key] = w.divide(key)
	}
	return w.parts[key]
}

// moveTo lets the window end with the rows of a time, which must not be before the previous one.
func (w *sweep) moveTo(now int64) {
	t := w.traffic
	add := func(key int, amount float64) {
		if !t.isCounted(key) {
			w.steady += amount
			return
		}
		w.byKey[key] += amount
		for _, p := range w.partsOf(key) {
			w.byConsumer[p.Slot] += p.Share * amount
		}
	}
	for ; w.to < len(t.Rows) && t.Rows[w.to].Time <= now; w.to++ {
		add(int(t.Rows[w.to].Key), t.amount(&t.Rows[w.to]))
	}
	for ; w.from < w.to && t.Rows[w.from].Time <= now-t.Width; w.from++ {
		add(int(t.Rows[w.from].Key), -t.amount(&t.Rows[w.from]))
	}
}

// rateOf returns the rate of a part of a key.
func (w *sweep) rateOf(p keyPart) float64 {
	t := w.traffic
	return t.Scale * p.share * (w.byKey[p.key] + w.steady*ratio(t.Steady[p.key].Rate, t.SteadySum.Rate))
}

// note raises a usage to the present one of a consumer.
func (w *sweep) note(worst *Usage, consumer int) {
	s := w.setup
	amount := w.byConsumer[consumer] + w.steady*w.steadyShares[consumer]
	u := Usage{Utilisation: w.traffic.Scale * amount / s.capacity()}
	if u.Utilisation > worst.Utilisation {
		for _, p := range w.hotKeys[consumer] {
			if part := w.rateOf(p) / s.capacity(); part > roundingSlack*u.Utilisation { // A key that has left can leave an error.
				u.AddHot(p.key, part)
			}
		}
		*worst = u
	}
	for _, p := range w.threads[consumer] {
		if utilisation := w.rateOf(p) / s.Rate; utilisation > worst.Utilisation {
			*worst = OfThread(utilisation, p.key, slices.Contains(w.hot, p.key))
		}
	}
}
