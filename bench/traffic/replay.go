package traffic

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// This file replays a [Trace]. Drawing keys from their counts assumes that each record is independent of the previous
// one. A replay keeps what that assumption loses, such as the bursts of a key and the keys that are busy together.

// A replay sends the records of a trace, starting at the beginning of the run.
type replay struct {
	trace Trace
	keys  *keytable.Table
	speed float64 // 10 replays ten times as fast as recorded
}

// replay returns nil unless the trace is replayed.
func (t Traffic) replay() *replay {
	if t.Trace == nil || t.Rate != 0 || t.PeakRate != 0 {
		return nil
	}
	return &replay{trace: t.Trace, keys: t.Keys, speed: cmp.Or(t.Speed, 1)}
}

// span returns the time from the first row of the trace to row i, in ns.
func (r *replay) span(i int) int64 { return r.trace[i].Time - r.trace[0].Time }

// scaled converts a time in the trace to a time in the simulation by applying the replay speed.
func (r *replay) scaled(t int64) int64 {
	// At the recorded speed, the times stay exact. A float64 would round those beyond 104 days.
	if r.speed != 1 {
		return int64(float64(t) / r.speed)
	}
	return t
}

// length returns the duration of the replay in ns. It adds the mean time between records after the
// last record, so that the mean rate is that of the trace.
func (r *replay) length() int64 {
	last := r.span(len(r.trace) - 1)
	gaps := int64(max(1, len(r.trace)-1))
	// The end of a run is exclusive, so it must be at least 1 ns after the last record, even if all times are equal.
	return max(r.scaled(last+last/gaps), r.scaled(last)+1)
}

// recorded is the inverse of scaled, and returns a Unix time in ns. It rounds up, so that a record on the hour stays in
// its hour.
func (r *replay) recorded(t int64) int64 {
	if r.speed != 1 {
		t = int64(float64(t+1) * r.speed)
	}
	return r.trace[0].Time + t
}

func (r *replay) user(row *Row) int32 { return userOf(r.keys, row.Key) }

// userOf returns the user of a recorded key, or [routers.NullKey]. The users are the keys other than the null key.
func userOf(keys *keytable.Table, key int32) int32 {
	switch null := int32(keys.NullIndex()); {
	case null < 0 || key < null:
		return key
	case key == null:
		return routers.NullKey
	}
	return key - 1
}

// checkTrace checks what every reader of a trace relies on without checking again: the rows are in time order, and
// their indexes exist in the key table.
func (t Traffic) checkTrace() *finding.FieldError {
	switch {
	case t.Trace == nil:
		return nil
	case t.Keys == nil:
		return finding.Invalid("Keys", "set the table that the trace refers to", "required with a trace")
	case len(t.Trace) == 0:
		return finding.Invalid("Trace", "add records with times", "the trace is empty")
	}
	keys := t.Keys.Len()
	tenants := max(1, len(t.Keys.TenantNames()))
	previous := t.Trace[0].Time
	for i := range t.Trace {
		row := &t.Trace[i]
		if row.Time < previous {
			return finding.Invalid("Trace", "sort it", "the rows are not in time order")
		}
		previous = row.Time
		if row.Key < 0 || int(row.Key) >= keys || row.Tenant < 0 || int(row.Tenant) >= tenants {
			return finding.Invalid("Trace", "use the indexes of the key table", "row %d has an unknown key or tenant", i)
		}
	}
	return nil
}

// checkReplay checks the further conditions for sending a trace record by record. A row with several records does not
// say when each of them arrived, so such a trace can only be sent at a rate.
func (t Traffic) checkReplay(r *replay) *finding.FieldError {
	last := r.span(len(r.trace) - 1)
	switch {
	case r.keys.Len() == 1 && r.keys.HasNull():
		return finding.Invalid("Trace", "add records with keys", "all keys are null")
	// The rows are sorted, so a negative span means that the subtraction has overflowed.
	case last < 0 || last > int64(MaxDuration):
		return finding.Invalid("Trace", "replay a part of it", "the trace is longer than 100 years")
	case slices.ContainsFunc(r.trace, func(row Row) bool { return row.Records != 1 || row.Bytes > MaxSize }):
		return finding.Invalid("Trace", "set a rate instead", "a replay needs one record of at most 2 GiB in each row")
	case t.Arrivals != nil:
		return finding.Invalid("Arrivals", "remove it", "cannot be combined with a trace")
	case !(r.speed > 0) || !isFinite(r.speed):
		return finding.Invalid("Speed", "use a value such as 10 to replay ten times as fast", "%g must be above 0", r.speed)
	// The length of a replay includes one more mean gap, which doubles it for a trace of two rows. Hence the half.
	case float64(last)/r.speed > float64(MaxDuration/2):
		return finding.Invalid("Speed", "use a higher speed", "at %g the trace lasts longer than 50 years", r.speed)
	}
	length := time.Duration(r.length())
	switch {
	case float64(len(r.trace))/length.Seconds() > MaxRate:
		return finding.Invalid("Speed", "use a lower speed", "at %g the trace has more than %g records/s", r.speed, MaxRate)
	case t.Duration < 0 || t.Duration > MaxDuration:
		return finding.Invalid("Duration", "use a value such as 10m, or omit it", "%v must be from 0 to 100 years",
			t.Duration)
	case t.Duration > length:
		return finding.Invalid("Duration", "lower the speed or remove the duration",
			"%v is longer than the trace, which lasts %v at this speed", t.Duration, length)
	}
	return nil
}

// Length returns the length of the run. That is t.Duration or, for a replay without a Duration, the time that the whole trace
// takes at t.Speed. The traffic must be valid.
func (t Traffic) Length() time.Duration {
	if r := t.replay(); r != nil && t.Duration == 0 {
		return time.Duration(r.length())
	}
	return t.Duration
}

// Records returns the expected number of records in the run, including the extra ones of hot keys. With Trends it is an
// approximation, because the seed decides how much of the last trends falls into the run. The traffic must be valid.
func (t Traffic) Records() float64 {
	records := t.rate() * t.Length().Seconds()
	for _, h := range t.hotKeys(0) {
		for _, step := range h.steps(t.Length()) {
			records += step.Rate * time.Duration(step.To-step.From).Seconds()
		}
	}
	return records
}

// rate returns the mean rate of the base traffic, in records/s.
func (t Traffic) rate() float64 {
	if r := t.replay(); r != nil {
		return float64(len(r.trace)) / time.Duration(r.length()).Seconds()
	}
	return cmp.Or(t.Rate, t.PeakRate)
}

// A replayer is the arrival process of a replay.
type replayer struct {
	*replay
	from int   // index in the trace of the first record of the time slice
	at   int   // index in the trace of the next record
	end  int64 // end of the time slice, in ns
}

// open searches for the first row of the time slice, so that it does not depend on the previous slice.
func (p *replayer) open(_ uint64, start, end int64) {
	p.from = sort.Search(len(p.trace), func(i int) bool { return p.scaled(p.span(i)) >= start })
	p.at = p.from
	p.end = end
}

func (p *replayer) times(at []int64) int {
	n := 0
	for ; n < len(at) && p.at < len(p.trace); n++ {
		t := p.scaled(p.span(p.at))
		if t >= p.end {
			break
		}
		at[n] = t
		p.at++
	}
	return n
}

// A traceFiller copies one field of each row from the trace.
type traceFiller struct {
	*replayer
	field func(*Row) int32
}

func (f traceFiller) fill(column, _ []int32, _ uint64, first int) {
	rows := f.trace[f.from+first:]
	for i := range column {
		column[i] = f.field(&rows[i])
	}
}

// records counts the records of each of n users in a run of the given length in ns.
func (r *replay) records(n int, run int64) []int64 {
	counts := make([]int64, n)
	for i := range r.trace {
		if r.scaled(r.span(i)) >= run {
			break
		}
		if user := r.user(&r.trace[i]); user >= 0 {
			counts[user]++
		}
	}
	return counts
}

// sizesOfTable sizes each record by its key's mean in table. It returns nil if sizes are unknown. One mean for all keys
// would hide a key whose few records are large enough to overload a partition.
func sizesOfTable(table *keytable.Table) filler {
	records, bytes := table.Total()
	if bytes == 0 {
		return nil
	}
	m := meanSizes{others: float32(float64(bytes) / float64(records))}
	for i := range table.Len() {
		// The null key is not a user, so skipping it keeps byUser in the order of the users.
		if table.Key(i) != nil {
			m.byUser = append(m.byUser, float32(float64(table.Bytes(i))/float64(max(1, table.Records(i)))))
		}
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
		// Adding a uniform fraction (see [unit]) before rounding down turns a mean of 10.3 into 11 for 30% of the
		// records, and into 10 for the others.
		fraction := float64(routers.DrawAt(base, first+i)>>11) * 0x1p-53
		column[i] = int32(min(float64(mean)+fraction, MaxSize))
	}
}
