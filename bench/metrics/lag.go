package metrics

import (
	"slices"

	"github.com/keyspread/keyspread/partition"
)

// Lag samples how many records of each partition have arrived and are not done,
// those in work included, and how old the oldest of them is. It is an observer of
// a simulation.
//
// The maximum is exact: it is updated at every arrival. That takes 8 bytes for each
// record that is waiting and will be done before the last arrival.
type Lag struct {
	step, end int64
	slots     []slotLag
	next      int64 // time of the next sample
	samples   []LagSample
	last      int64 // when the last record is done
	horizon   int64 // no record arrives after it
	peak      int64 // largest lag of a slot since the last sample
	most      LagPeak
	oldest    LagPeak

	unordered *unordered // nil: slots do their records in the order of their arrival
}

// A LagSample is the state at one time.
type LagSample struct {
	Time  int64 // ns since the start of the run
	Worst int64 // records, of the slot with most
	Peak  int64 // records, the largest lag of a slot from the previous sample to this one
	Total int64 // records, of all slots
	Age   int64 // ns since the oldest record of any slot arrived, 0 if nothing waits
}

// A LagPeak says where and when something was largest.
type LagPeak struct {
	Value int64
	Slot  int
	Time  int64
}

// slotLag follows a slot that does its records in the order of their arrival.
type slotLag struct {
	border  int64 // time of the first sample after the last record with a time is done
	arrived int64
	timed   int64 // arrived records that have a time
	aside   int64 // when the first one without a time arrived; unknown if there is none
	heads   []head
	taken   int // heads that samples are through with

	done    []int64 // completion times of consecutive records, in ascending order
	dropped int64   // number of records before done[0]
}

// exceeds reports whether more than n records are waiting. Records complete in order, so
// only the one that arrived n records before the latest has to be checked.
func (s *slotLag) exceeds(n, now int64) bool {
	i := s.arrived - 1 - n - s.dropped
	return i >= 0 && (i >= int64(len(s.done)) || s.done[i] > now)
}

// compact drops the records that are done by now and makes room for more.
func (s *slotLag) compact(now int64) {
	n, _ := slices.BinarySearch(s.done, now+1)
	s.dropped += int64(n)
	s.done = s.done[:copy(s.done, s.done[n:])]
	s.done = slices.Grow(s.done, max(64, len(s.done)/8))
}

// A head is the record that is the first not done at some samples.
type head struct {
	until int64 // when it is done: it is not at samples before that
	time  int64 // when it arrived
	done  int64 // records of the slot that are done before
}

// lagSamples is how many samples there are at most within a run, if they are taken
// every second or more rarely, and as many after it.
const lagSamples = 10_000

// LagStep returns how far samples of a run are apart, in ns: a second; for long
// runs the shortest whole number of seconds that makes no more than 10,000 of them;
// a tenth of a run of less than ten seconds.
func LagStep(duration int64) int64 {
	const second = 1_000_000_000
	if duration < 10*second {
		return max(1, duration/10)
	}
	return second * max(1, (duration+lagSamples*second-1)/(lagSamples*second))
}

// NewLag returns a collector that samples at step, 2 step and so on, 1 ns or more
// apart, until the end of the run. Then it samples on until everything is done, at a
// multiple of the step that makes no more than 10,000 samples: when arrivals have
// ended lag only falls.
func NewLag(slots int, step, duration int64) *Lag {
	l := &Lag{step: step, end: duration, slots: make([]slotLag, slots), next: step, horizon: unknown - 1}
	for i := range l.slots {
		l.slots[i].border, l.slots[i].aside = step, unknown
	}
	return l
}

// LastArrival promises that no record arrives after t, in ns, and returns l. This saves
// memory when consumers are overloaded.
func (l *Lag) LastArrival(t int64) *Lag {
	l.horizon = t
	return l
}

// raise records that the lag of a slot exceeds the peak since the last sample by one.
func (l *Lag) raise(slot int32, now int64) {
	if l.peak++; l.peak > l.most.Value {
		l.most = LagPeak{l.peak, int(slot), now}
	}
}

// Arrive implements the observer.
func (l *Lag) Arrive(b *partition.Batch, slots []int32, _, done []int64) {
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

// arrive takes in records that are there at the next sample.
func (l *Lag) arrive(times []int64, slots []int32, done []int64) {
	slots, done = slots[:len(times)], done[:len(times)]
	last := l.last
	oldest := l.oldest.Value
	for i, slot := range slots {
		s := &l.slots[slot]
		s.arrived++
		end := done[i]
		if l.unordered != nil {
			if l.unordered.arrive(slot, times[i], end) > l.peak {
				l.raise(slot, times[i])
			}
		} else {
			if s.exceeds(l.peak, times[i]) {
				l.raise(slot, times[i])
			}
			if end <= l.horizon {
				if len(s.done) == cap(s.done) {
					s.compact(times[i])
				}
				s.done = append(s.done, end)
			}
			if end > s.border {
				if end == unknown {
					s.aside = min(s.aside, times[i])
					continue
				}
				l.cross(s, times[i], end)
			}
		}
		if age := end - times[i]; age > oldest {
			oldest = age
			l.oldest = LagPeak{age, int(slot), end}
		}
		last = max(last, end)
		s.timed++
	}
	l.last = last
}

// cross notes a record that is not done at the next sample of its slot.
func (l *Lag) cross(s *slotLag, time, done int64) {
	if s.taken > 64 && s.taken > len(s.heads)/2 {
		s.heads = s.heads[:copy(s.heads, s.heads[s.taken:])]
		s.taken = 0
	}
	s.heads = append(s.heads, head{done, time, s.timed})
	s.border = (done + l.step - 1) / l.step * l.step
}

// Resolve implements the observer.
func (l *Lag) Resolve(b *partition.Batch, slots []int32, _, done []int64) {
	for i := range l.slots {
		l.slots[i].aside = unknown
	}
	for i, slot := range slots {
		s := &l.slots[slot]
		if done[i] == unknown {
			s.aside = min(s.aside, b.Time[i])
			continue
		}
		if done[i] <= l.horizon {
			s.done = append(s.done, done[i])
		}
		if done[i] > s.border {
			l.cross(s, b.Time[i], done[i])
		}
		if age := done[i] - b.Time[i]; age > l.oldest.Value {
			l.oldest = LagPeak{age, int(slot), done[i]}
		}
		l.last = max(l.last, done[i])
		s.timed++
	}
}

// Finish implements the observer.
func (l *Lag) Finish() {
	for l.next <= l.end {
		l.sample()
	}
	now := l.next - l.step
	if now >= l.last {
		return
	}
	// Slots know what they were at multiples of the step.
	left := (l.last - now + l.step - 1) / l.step
	step := l.step * ((left + lagSamples - 1) / lagSamples)
	for now < l.last {
		now += step
		l.next = now
		l.sample()
	}
}

// sample takes the next sample, when all that has arrived by then is known.
func (l *Lag) sample() {
	now := l.next
	sample := LagSample{Time: now, Peak: l.peak}
	if l.unordered != nil {
		sample.Age = now - l.unordered.advance(now)
	}
	for i := range l.slots {
		s := &l.slots[i]
		for s.taken < len(s.heads) && s.heads[s.taken].until <= now {
			s.taken++
		}
		lag, since := s.arrived-s.timed, s.aside
		if s.taken < len(s.heads) {
			h := &s.heads[s.taken]
			lag, since = s.arrived-h.done, h.time
		}
		if l.unordered != nil {
			lag, since = l.unordered.waiting[i], now
		}
		sample.Total += lag
		if lag == 0 {
			continue
		}
		sample.Worst = max(sample.Worst, lag)
		sample.Age = max(sample.Age, now-since)
	}
	l.peak = sample.Worst
	l.samples = append(l.samples, sample)
	l.next += l.step
}

// Step returns how far samples are apart, in ns.
func (l *Lag) Step() int64 { return l.step }

// Samples returns the samples in rising order of time.
func (l *Lag) Samples() []LagSample { return l.samples }

// Max returns the largest lag of a slot at any time, in records.
func (l *Lag) Max() LagPeak { return l.most }

// AgeMax returns the largest age in ns that a record reaches until it is done, and
// when it is.
func (l *Lag) AgeMax() LagPeak { return l.oldest }

// Drained returns when the last record is done, in ns since the start of the run.
func (l *Lag) Drained() int64 { return l.last }

// LagEpisodes are the times in which a slot lags.
type LagEpisodes struct {
	Count       int
	From, Until int64 // of the first spell, and of the last one, ns since the start of the run
	Total       int64 // ns
	Longest     int64 // ns
}

// Episodes returns when more than so many records waited on the worst slot. A spell
// begins at the first sample with more and ends at the first with no more than half
// of that: what goes up and down around the limit is one spell. A spell between two
// samples lasts from one to the other.
func (l *Lag) Episodes(above int64) (s LagEpisodes) {
	from, lags := int64(0), false
	for _, sample := range l.samples {
		if !lags && sample.Peak > above {
			lags, from = true, sample.Time
			if sample.Worst <= above/2 {
				from -= l.step
			}
			if s.Count++; s.Count == 1 {
				s.From = from
			}
		}
		if lags && sample.Worst <= above/2 {
			lags = false
			s.Until = sample.Time
			s.Total += sample.Time - from
			s.Longest = max(s.Longest, sample.Time-from)
		}
	}
	return s // the last sample is taken when all is done
}
