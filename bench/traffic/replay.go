package traffic

import (
	"cmp"
	"sort"
	"time"

	"github.com/keyspread/keyspread/partition"
)

// A Replay sends the records of a trace, starting at the beginning of the run.
type Replay struct {
	Trace *Trace
	Speed float64 // speed-up factor; 0 means 1
}

func (r *Replay) speed() float64 {
	if r.Speed == 0 {
		return 1
	}
	return r.Speed
}

// scaled converts a time in the trace to a time in the simulation by applying the replay speed.
func (r *Replay) scaled(t int64) int64 {
	if speed := r.speed(); speed != 1 {
		return int64(float64(t) / speed)
	}
	return t
}

// length returns the duration of the replay in ns. It adds the mean time between records after the
// last record, so that the mean rate is that of the trace.
func (r *Replay) length() int64 {
	last, gaps := r.Trace.time[len(r.Trace.time)-1], int64(max(1, len(r.Trace.time)-1))
	return max(r.scaled(last+last/gaps), r.scaled(last)+1)
}

func (t Traffic) checkReplay() *TrafficError {
	r := t.Replay
	switch {
	case r.Trace == nil || r.Trace.Len() == 0:
		return fieldError("trace", "name a file with time,key", "the trace is empty")
	case r.Trace.keys.Len() == 0:
		return fieldError("trace", "name a file with keys", "all keys are null")
	case t.Rate != 0:
		return fieldError("rate", "remove it, or set speed: 10", "cannot be combined with a trace")
	case t.Arrivals != nil:
		return fieldError("arrivals", "remove it", "cannot be combined with a trace")
	case !(r.speed() > 0) || !isFinite(r.Speed):
		return fieldError("speed", "use a value such as 10 to replay ten times as fast", "%g must be above 0", r.Speed)
	case float64(r.Trace.time[r.Trace.Len()-1])/r.speed() > float64(MaxDuration/2):
		return fieldError("speed", "use a higher speed", "at %g the trace lasts longer than 50 years", r.speed())
	}
	length := time.Duration(r.length())
	switch {
	case float64(r.Trace.Len())/length.Seconds() > MaxRate:
		return fieldError("speed", "use a lower speed", "at %g the trace has more than %g records/s", r.speed(), MaxRate)
	case t.Duration < 0 || t.Duration > MaxDuration:
		return fieldError("duration", "use a value such as 10m, or omit it", "%v must be from 0 to 100 years", t.Duration)
	case t.Duration > length:
		return fieldError("duration", "lower the speed or remove the duration",
			"%v is longer than the trace, which lasts %v at this speed", t.Duration, length)
	}
	return nil
}

// Length returns Duration, or the replay time of the trace if Duration is 0. The traffic must be
// valid.
func (t Traffic) Length() time.Duration {
	if t.Duration == 0 && t.Replay != nil {
		return time.Duration(t.Replay.length())
	}
	return t.Duration
}

// Records returns the expected number of records, including hot keys. t must be valid.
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

// A replayer is the arrival process of a [Replay].
type replayer struct {
	*Replay
	from int   // index in the trace of the first record of the time slice
	at   int   // index in the trace of the next record
	end  int64 // end of the time slice, in ns
}

func (p *replayer) open(_ uint64, start, end int64) {
	p.from = sort.Search(p.Trace.Len(), func(i int) bool { return p.scaled(p.Trace.time[i]) >= start })
	p.at, p.end = p.from, end
}

func (p *replayer) times(at []int64) int {
	n := 0
	for ; n < len(at) && p.at < p.Trace.Len(); n++ {
		t := p.scaled(p.Trace.time[p.at])
		if t >= p.end {
			break
		}
		at[n] = t
		p.at++
	}
	return n
}

// A traceFiller copies a column from the trace.
type traceFiller struct {
	*replayer
	column []int32
}

func (c traceFiller) fill(column, _ []int32, _ uint64, first int) {
	copy(column, c.column[c.from+first:])
}

// records counts the records of each key, and the null keys, in a run of the given length in ns.
func (r *Replay) records(run int64) (of []int64, null int64) {
	of = make([]int64, r.Trace.keys.Len())
	for i, t := range r.Trace.time {
		if r.scaled(t) >= run {
			break
		}
		if key := r.Trace.key[i]; key < 0 {
			null++
		} else {
			of[key]++
		}
	}
	return of, null
}

func traceUsers(r *Replay) *userSet {
	t := r.Trace
	p := &userSet{base: t.keys.Len(), table: t.keys, weights: func() ([]float64, error) {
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
		p.tenant = make(membership, p.base)
		seen := make([]bool, p.base)
		for i, k := range t.key {
			switch {
			case k < 0:
			case !seen[k]: // A key belongs to its first tenant, as in a key table.
				seen[k], p.tenant[k] = true, t.tenant[i]
			case p.tenant[k] != t.tenant[i]:
				if p.multiTenant == nil {
					p.multiTenant = make([]bool, p.base)
				}
				p.multiTenant[k] = true
			}
		}
	}
	return p
}

// sizesOfTable sizes each record by its key's mean in table. It returns nil if sizes are unknown.
func sizesOfTable(table *partition.KeyTable) filler {
	records, bytes := table.Total()
	if bytes == 0 {
		return nil
	}
	m := meanSizes{others: float32(float64(bytes) / float64(records))}
	for i := range table.Len() {
		if table.Key(i) != nil {
			m.byUser = append(m.byUser, float32(float64(table.Bytes(i))/float64(max(1, table.Records(i)))))
		}
	}
	return m
}

// sizesOfTrace sizes the extra records of hot keys by each key's mean size in the trace. It
// returns nil if sizes are unknown.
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
	m := meanSizes{byUser: make([]float32, len(records)), others: float32(total / float64(t.Len()))}
	for k := range records {
		m.byUser[k] = float32(bytes[k] / max(1, records[k]))
	}
	return m
}

// meanSizes holds each user's mean record size in bytes. Sizes are rounded at random to preserve
// the mean.
type meanSizes struct {
	byUser []float32
	others float32 // overall mean, for added users and records without a user
}

func (m meanSizes) fill(column, users []int32, base uint64, first int) {
	for i, u := range users {
		mean := m.others
		if u >= 0 && int(u) < len(m.byUser) {
			mean = m.byUser[u]
		}
		fraction := float64(partition.DrawAt(base, first+i)>>11) * 0x1p-53
		column[i] = int32(min(float64(mean)+fraction, MaxSize))
	}
}
