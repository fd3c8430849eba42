package collect

import (
	"slices"

	"github.com/keyspread/keyspread/partition/routers"
)

// Lag samples the number of waiting and in-progress records per partition.
//
// The maximum is exact, because it is updated at every arrival. This takes 8 bytes for each
// waiting record that will complete before the last arrival.
type Lag struct {
	step, end int64
	slots     []slotLag
	next      int64 // time of the next sample
	samples   []LagSample
	last      int64 // latest completion time
	horizon   int64 // upper bound on arrival times
	peak      int64 // largest lag of a slot since the last sample
	max       LagPeak

	unordered []unorderedLag // by slot; nil if slots are processed in FIFO order
}

// A LagSample is the lag at one point in time.
type LagSample struct {
	Time  int64 // ns since the start of the run
	Worst int64 // largest lag of a slot, in records
	Peak  int64 // largest lag of a slot since the previous sample
	Total int64 // lag summed over all slots
}

// A LagPeak is a maximum lag, with the slot and time at which it occurred.
type LagPeak struct {
	Value int64
	Slot  int
	Time  int64
}

// slotLag tracks the lag of a slot that is processed in FIFO order.
//
// Completion times are known long before they happen. Lag at a sample is the number of arrivals minus the position of
// the oldest pending record, so one queueHead per sample is enough, however large the backlog is.
type slotLag struct {
	nextSample int64 // latest known completion time, rounded up to a sample time
	arrived    int64
	scheduled  int64 // number of records with a known completion time
	heads      []queueHead
	front      int // heads before this index have completed

	done    []int64 // completion times of consecutive records, in ascending order
	dropped int64   // number of records removed from the front of done
}

// exceeds reports whether more than n records are waiting. Records complete in order, so
// only the one that arrived n records before the latest has to be checked.
func (s *slotLag) exceeds(n, now int64) bool {
	i := s.arrived - 1 - n - s.dropped
	return i >= 0 && (i >= int64(len(s.done)) || s.done[i] > now)
}

// compact removes completion times up to now from s.done and reserves space for new ones.
func (s *slotLag) compact(now int64) {
	n, _ := slices.BinarySearch(s.done, now+1)
	s.dropped += int64(n)
	s.done = s.done[:copy(s.done, s.done[n:])]
	// Spare room in proportion to the length keeps the copying constant per record. The sizes affect only speed.
	s.done = slices.Grow(s.done, max(64, len(s.done)/8))
}

// A queueHead is a record that will be at the front of its partition's queue when lag is sampled.
type queueHead struct {
	done     int64 // completion time
	position int64 // number of earlier records in the slot
}

// maxLagSamples limits the number of samples during the run, and again while the backlog drains.
//
// Each sample visits every slot. The limit gives one sample per second for 2.7 hours. Beyond that, the lengths of
// episodes become coarser, but the maximum stays exact.
const maxLagSamples = 10_000

// LagStep returns the sampling interval for a run, in ns. It is the smallest whole number of
// seconds that gives at most 10,000 samples, or a tenth of the duration for runs under ten
// seconds.
func LagStep(duration int64) int64 {
	const second = 1_000_000_000
	// Whole seconds would leave a short run with too few samples to show a trend.
	if duration < 10*second {
		return max(1, duration/10)
	}
	return second * max(1, (duration+maxLagSamples*second-1)/(maxLagSamples*second))
}

// NewLag returns a collector that samples every step ns; step must be positive. After duration,
// sampling continues until the backlog has drained, at a longer interval if needed to stay within
// 10,000 further samples.
func NewLag(slots int, step, duration int64) *Lag {
	l := &Lag{step: step, end: duration, slots: make([]slotLag, slots), next: step, horizon: unknown - 1}
	for i := range l.slots {
		l.slots[i].nextSample = step
	}
	return l
}

// LastArrival declares that no record arrives after t, in ns, and returns l. This saves
// memory when consumers are overloaded.
func (l *Lag) LastArrival(t int64) *Lag {
	l.horizon = t
	return l
}

// raisePeak notes that a slot's lag exceeds the peak since the last sample. An arrival adds one record, so the lag can
// exceed that peak only by one. That is why callers need only a comparison, and never count a queue.
func (l *Lag) raisePeak(slot int32, now int64) {
	l.peak++
	if l.peak > l.max.Value {
		l.max = LagPeak{l.peak, int(slot), now}
	}
}

// Arrive implements engine.Observer.
func (l *Lag) Arrive(b *routers.Batch, slots []int32, _, done []int64) {
	times := b.Time
	if times[len(times)-1] <= l.next {
		l.arrive(times, slots, done)
		return
	}
	for from := 0; from < len(times); {
		for times[from] > l.next {
			l.sample()
		}
		to := from + 1
		for to < len(times) && times[to] <= l.next {
			to++
		}
		l.arrive(times[from:to], slots[from:to], done[from:to])
		from = to
	}
}

// arrive adds records. None of them may arrive after the next sample time.
func (l *Lag) arrive(times []int64, slots []int32, done []int64) {
	slots = slots[:len(times)]
	done = done[:len(times)]
	last := l.last
	for i, slot := range slots {
		s := &l.slots[slot]
		s.arrived++
		end := done[i]
		if l.unordered != nil {
			u := &l.unordered[slot]
			u.advance(times[i])
			if u.waiting++; u.waiting > l.peak {
				l.raisePeak(slot, times[i])
			}
			if end == unknown {
				continue
			}
			u.schedule(end, l.horizon)
		} else {
			if s.exceeds(l.peak, times[i]) {
				l.raisePeak(slot, times[i])
			}
			// A record that completes after the last arrival is pending at every arrival, which exceeds assumes for a
			// record without a stored time.
			if end <= l.horizon {
				if len(s.done) == cap(s.done) {
					s.compact(times[i])
				}
				s.done = append(s.done, end)
			}
			if end > s.nextSample {
				if end == unknown {
					continue
				}
				l.addHead(s, end)
			}
		}
		last = max(last, end)
		s.scheduled++
	}
	l.last = last
}

// addHead stores a record that will be the oldest in its slot at a future sample.
func (l *Lag) addHead(s *slotLag, done int64) {
	// Dropping the used heads only when they are the majority keeps the copying constant per head.
	if s.front > 64 && s.front > len(s.heads)/2 {
		s.heads = s.heads[:copy(s.heads, s.heads[s.front:])]
		s.front = 0
	}
	s.heads = append(s.heads, queueHead{done, s.scheduled})
	s.nextSample = (done + l.step - 1) / l.step * l.step
}

// Resolve implements engine.Observer.
func (l *Lag) Resolve(b *routers.Batch, slots []int32, _, done []int64) {
	for i, slot := range slots {
		s := &l.slots[slot]
		if done[i] == unknown {
			continue
		}
		if l.unordered != nil {
			l.unordered[slot].schedule(done[i], l.horizon)
		} else {
			if done[i] <= l.horizon {
				if len(s.done) == cap(s.done) {
					s.compact(b.Time[i])
				}
				s.done = append(s.done, done[i])
			}
			if done[i] > s.nextSample {
				l.addHead(s, done[i])
			}
		}
		l.last = max(l.last, done[i])
		s.scheduled++
	}
}

// Finish implements engine.Observer.
func (l *Lag) Finish() {
	for i := range l.unordered {
		slices.Sort(l.unordered[i].late)
	}
	for l.next <= l.end {
		l.sample()
	}
	now := l.next - l.step
	if now >= l.last {
		return
	}
	// Queue heads were stored only for multiples of l.step, so a longer interval must be a
	// multiple too.
	left := (l.last - now + l.step - 1) / l.step
	step := l.step * ((left + maxLagSamples - 1) / maxLagSamples)
	for now < l.last {
		now += step
		l.next = now
		l.sample()
	}
}

// sample takes the next sample. All arrivals up to that time must have been added.
func (l *Lag) sample() {
	now := l.next
	sample := LagSample{Time: now, Peak: l.peak}
	for i := range l.slots {
		s := &l.slots[i]
		for s.front < len(s.heads) && s.heads[s.front].done <= now {
			s.front++
		}
		// Without a head, all scheduled records have completed, and only the deferred ones are left.
		lag := s.arrived - s.scheduled
		if s.front < len(s.heads) {
			lag = s.arrived - s.heads[s.front].position
		}
		if l.unordered != nil {
			lag = l.unordered[i].lagAt(now)
		}
		sample.Total += lag
		sample.Worst = max(sample.Worst, lag)
	}
	l.peak = sample.Worst
	l.samples = append(l.samples, sample)
	l.next += l.step
}

// Samples returns the samples in time order.
func (l *Lag) Samples() []LagSample { return l.samples }

// Max returns the largest lag of a slot at any time, in records.
func (l *Lag) Max() LagPeak { return l.max }

// Drained returns the completion time of the last record.
func (l *Lag) Drained() int64 { return l.last }

// LagEpisodes summarises the periods in which lag exceeds a threshold. Times are in nanoseconds.
type LagEpisodes struct {
	Count   int
	Longest int64
}

// Episodes finds the periods in which the largest lag of a slot exceeds above. An episode ends
// only when lag falls to half the threshold, so fluctuation around it counts once. An episode that
// falls between two samples counts as one sampling interval.
func (l *Lag) Episodes(above int64) (s LagEpisodes) {
	from, inEpisode := int64(0), false
	for _, sample := range l.samples {
		if !inEpisode && sample.Peak > above {
			inEpisode, from = true, sample.Time
			if sample.Worst <= above/2 {
				from -= l.step
			}
			s.Count++
		}
		if inEpisode && sample.Worst <= above/2 {
			inEpisode = false
			s.Longest = max(s.Longest, sample.Time-from)
		}
	}
	return s // The last sample has no lag, so every episode has ended.
}
