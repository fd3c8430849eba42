package workload

import (
	"cmp"
	"sort"
	"time"

	"github.com/keyspread/keyspread/partition"
)

// A Replay sends the records of a trace once more: the first one at the start of
// the run.
type Replay struct {
	Trace  *Trace
	Speed  float64 // 10: ten times as fast; 0: 1
	Repeat bool    // from the beginning, until Traffic.Duration is over
}

func (r *Replay) speed() float64 {
	if r.Speed == 0 {
		return 1
	}
	return r.Speed
}

// scaled returns how long a time of the trace takes at the speed.
func (r *Replay) scaled(t int64) int64 {
	if speed := r.speed(); speed != 1 {
		return int64(float64(t) / speed)
	}
	return t
}

// length returns how long the trace takes at the speed, in ns: until its last
// record and one gap more, the mean one, so that repeating it keeps the rate.
func (r *Replay) length() int64 {
	last, gaps := r.Trace.time[len(r.Trace.time)-1], int64(max(1, len(r.Trace.time)-1))
	return max(r.scaled(last+last/gaps), r.scaled(last)+1)
}

// checkReplay returns what is wrong with a replay's times.
func (t Traffic) checkReplay() *TrafficError {
	r := t.Replay
	switch {
	case r.Trace == nil || r.Trace.Len() == 0:
		return wrongField("trace", "name a file with time,key", "there are no records")
	case r.Trace.keys.Len() == 0:
		return wrongField("trace", "name a file with keys", "none of its records has a key")
	case t.Rate != 0:
		return wrongField("rate", "leave it out, or write speed: 10", "a trace has its own")
	case t.Arrivals != nil:
		return wrongField("arrivals", "leave them out", "a trace has its own")
	case !(r.speed() > 0) || !isFinite(r.Speed):
		return wrongField("speed", "write for example 10: ten times as fast", "%g is not above 0", r.Speed)
	case float64(r.Trace.time[r.Trace.Len()-1])/r.speed() > float64(MaxDuration/2):
		return wrongField("speed", "write a higher speed", "at %g the trace lasts longer than 50 years", r.speed())
	}
	length := time.Duration(r.length())
	switch {
	case float64(r.Trace.Len())/length.Seconds() > MaxRate:
		return wrongField("speed", "write a lower speed", "at %g the trace has more than %g records/s", r.speed(), MaxRate)
	case t.Duration < 0 || t.Duration > MaxDuration:
		return wrongField("duration", "write for example 10m, or leave it out", "%v is not from 0 to 100 years", t.Duration)
	case t.Duration > length && !r.Repeat:
		return wrongField("duration", "write repeat: true, or a lower speed, or leave the duration out", "%v is longer than the trace, which lasts %v at this speed", t.Duration, length)
	}
	return nil
}

// Length returns how long the run of valid traffic lasts: the duration, or as long
// as a trace does.
func (t Traffic) Length() time.Duration {
	if t.Duration == 0 && t.Replay != nil {
		return time.Duration(t.Replay.length())
	}
	return t.Duration
}

// Records returns the expected number of records of valid traffic, hot keys included.
func (t Traffic) Records() float64 {
	records := t.rate() * t.Length().Seconds()
	for _, h := range t.Hot {
		records += h.Rate * (cmp.Or(h.To, t.Length()) - h.From).Seconds()
	}
	return records
}

// rate returns the mean rate of the base traffic, in records/s.
func (t Traffic) rate() float64 {
	if t.Replay != nil {
		return float64(t.Replay.Trace.Len()) / time.Duration(t.Replay.length()).Seconds()
	}
	return t.Rate
}

// A replayer is the process of a replay.
type replayer struct {
	*Replay
	period int64 // from one beginning to the next, ns; the run is over before if it is not repeated

	from   int   // record of the trace that is the first of the slice
	at     int   // next record
	before int64 // when its round began, ns
	end    int64 // of the slice, ns
}

func newReplayer(r *Replay) *replayer { return &replayer{Replay: r, period: r.length()} }

func (p *replayer) open(_ uint64, start, end int64) {
	p.before, p.end = start/p.period*p.period, end
	p.at = sort.Search(p.Trace.Len(), func(i int) bool { return p.scaled(p.Trace.time[i]) >= start-p.before })
	p.turn()
	p.from = p.at
}

// turn begins the next round if this one is over.
func (p *replayer) turn() {
	if p.at == p.Trace.Len() {
		p.at = 0
		p.before += p.period
	}
}

func (p *replayer) times(at []int64) int {
	for i := range at {
		t := p.before + p.scaled(p.Trace.time[p.at])
		if t >= p.end {
			return i
		}
		at[i] = t
		p.at++
		p.turn()
	}
	return len(at)
}

// A replayed column is one of the trace.
type replayed struct {
	*replayer
	column []int32
}

func (c replayed) fill(column, _ []int32, _ uint64, first int) {
	at := (c.from + first) % len(c.column)
	for len(column) > 0 {
		n := copy(column, c.column[at:])
		column = column[n:]
		at = 0
	}
}

// records returns how many records each key has in a run, and those without one.
func (r *Replay) records(run int64) (of []int64, null int64) {
	of = make([]int64, r.Trace.keys.Len())
	period := r.length()
	for i, t := range r.Trace.time {
		t = r.scaled(t)
		if t >= run {
			break
		}
		if rounds := (run-1-t)/period + 1; r.Trace.key[i] < 0 {
			null += rounds
		} else {
			of[r.Trace.key[i]] += rounds
		}
	}
	return of, null
}

// replayed returns the users of a trace.
func replayedPeople(r *Replay) *people {
	t := r.Trace
	p := &people{base: t.keys.Len(), table: t.keys, weights: func() ([]float64, error) {
		weights := make([]float64, t.keys.Len())
		for _, k := range t.key {
			if k >= 0 {
				weights[k]++
			}
		}
		return weights, nil
	}}
	if t.tenant != nil {
		p.tenants = t.tenants[:len(t.tenants):len(t.tenants)]
		p.tenant = make(groupOf, p.base)
		seen := make([]bool, p.base)
		for i, k := range t.key {
			switch {
			case k < 0:
			case !seen[k]: // the first, as in a table of keys
				seen[k], p.tenant[k] = true, t.tenant[i]
			case p.tenant[k] != t.tenant[i]:
				if p.roam == nil {
					p.roam = make([]bool, p.base)
				}
				p.roam[k] = true
			}
		}
	}
	return p
}

// sizesOfTable returns the mean size of each user that profiled makes of a table,
// nil if it does not tell them.
func sizesOfTable(table *partition.KeyTable) filler {
	records, bytes := table.Total()
	if bytes == 0 {
		return nil
	}
	m := meanSizes{others: float32(float64(bytes) / float64(records))}
	for i := range table.Len() {
		if table.Key(i) != nil {
			m.of = append(m.of, float32(float64(table.Bytes(i))/float64(max(1, table.Records(i)))))
		}
	}
	return m
}

// sizesOfTrace returns the mean sizes for those records that are not the trace's,
// nil if it does not tell them.
func sizesOfTrace(t *Trace) filler {
	if t.bytes == nil {
		return nil
	}
	records, bytes := make([]float64, t.keys.Len()), make([]float64, t.keys.Len())
	total := 0.0
	for i, k := range t.key {
		total += float64(t.bytes[i])
		if k >= 0 {
			records[k]++
			bytes[k] += float64(t.bytes[i])
		}
	}
	m := meanSizes{of: make([]float32, len(records)), others: float32(total / float64(t.Len()))}
	for k := range records {
		m.of[k] = float32(bytes[k] / max(1, records[k]))
	}
	return m
}

// meanSizes are the mean sizes of the records of each user, in bytes. A size is one
// of the two whole numbers around its user's mean, so that the mean is kept.
type meanSizes struct {
	of     []float32
	others float32 // of a user that is not in of
}

func (m meanSizes) fill(column, users []int32, base uint64, first int) {
	for i, u := range users {
		mean := m.others
		if u >= 0 && int(u) < len(m.of) {
			mean = m.of[u]
		}
		fraction := float64(partition.DrawAt(base, first+i)>>11) * 0x1p-53
		column[i] = int32(min(float64(mean)+fraction, MaxSize))
	}
}
