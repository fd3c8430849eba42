package redrive

import (
	"math"
	"slices"
)

// point returns the sample for the current tick.
func (r *run) point() *Point {
	if len(r.result.Series) <= r.now {
		r.result.Series = append(r.result.Series, Point{})
	}
	return &r.result.Series[r.now]
}

// observe records the state at the end of a tick. It counts queued, retrying and finished messages
// independently, so [Run.Check] can detect a lost message.
func (r *run) observe() {
	p, d, out := r.point(), &r.triage, r.result
	p.Messages, p.Retrying, p.Depth = int64(len(r.messages)), int64(len(r.retrying)), int64(len(d.waiting)+len(d.approved))
	for i := range r.queues {
		p.Lags = append(p.Lags, len(r.queues[i].waiting))
		p.Lag += int64(len(r.queues[i].waiting))
		out.LagMax = max(out.LagMax, len(r.queues[i].waiting))
	}
	handled := out.handled()
	p.Done = out.Live + handled - out.Bounced + out.AlreadyDone
	p.Archived = out.Incompatible + out.PastRetention
	p.Oldest, p.OldestOrigin = d.quarantined.at(r.now), d.age.at(r.now)
	if handled > 0 {
		success := float64(handled-out.Bounced) / float64(handled)
		p.Success = &success
	}
	out.DepthMax, out.OldestMax = max(out.DepthMax, int(p.Depth)), max(out.OldestMax, p.Oldest)
	r.Alerts.evaluate(out.Alerts, p, r.now)
}

// handled returns the number of replays that the consumer has processed.
func (out *Run) handled() int64 {
	return out.Reprocessed + out.Transformed + out.Misread + out.Superseded + out.DoneMeanwhile + out.Bounced
}

func (r *run) finish() {
	out := r.result
	last := out.Series[len(out.Series)-1]
	out.Waiting, out.InFlight, out.Success = last.Depth, out.Sent-out.handled(), last.Success
	out.Reordered, out.Inversions = r.order.reordered, r.order.inversions
	for i, step := range r.steps() {
		count := StepCount{Step: step}
		for _, m := range r.messages {
			if m.applied[i] > 1 {
				count.Messages++
			}
		}
		out.TwiceByStep = append(out.TwiceByStep, count)
	}
	for _, m := range r.messages {
		if slices.Max(m.applied[:]) > 1 {
			out.Twice++
		}
	}
	r.gaps()
	slices.SortStableFunc(out.Alerts, func(a, b Alert) int { return a.order() - b.order() })
}

// gaps counts messages that were applied although an earlier message with the same key was
// archived.
func (r *run) gaps() {
	last := len(r.steps()) - 1
	lost := make([]int32, r.Messages.Keys) // first lost sequence number per key
	for _, m := range r.messages {
		if m.lost && m.applied[last] == 0 && lost[m.key] == 0 {
			lost[m.key] = m.sequence
		}
		if m.applied[last] > 0 && lost[m.key] > 0 {
			r.result.Gaps++
			if m.replayed {
				r.result.GapsReplayed++
			}
		}
	}
}

// addLag computes the lag added relative to a baseline run without a replay.
func (out *Run) addLag(without *Run) {
	for tick := range out.Series {
		p := &out.Series[tick]
		for i, lag := range p.Lags {
			if tick == 0 {
				out.AddedLag = append(out.AddedLag, AddedLag{Partition: i})
			}
			added := max(0, lag-without.Series[tick].Lags[i])
			p.AddedLags = append(p.AddedLags, added)
			of := &out.AddedLag[i]
			if added > of.Max {
				of.Max, of.MaxTick = added, tick
			}
			if added > 0 {
				of.LastTick = tick
			}
		}
	}
}

// ages tracks the age of the oldest waiting record.
type ages struct {
	counts []int // number of waiting records, indexed by the tick from which their age counts
	oldest int   // all entries of counts below this index are 0
}

func (a *ages) add(tick int) {
	a.counts[tick]++
	a.oldest = min(a.oldest, tick)
}

func (a *ages) remove(tick int) { a.counts[tick]-- }

// at returns the age of the oldest record, or 0 if none is waiting.
func (a *ages) at(now int) int {
	for a.oldest < now && a.counts[a.oldest] == 0 {
		a.oldest++
	}
	return now - a.oldest
}

// An Alert reports when a threshold was first crossed.
type Alert struct {
	Name string `json:"name"` // depth, age, success or arrivals
	Tick *int   `json:"tick"` // nil if the alert never fired
}

// order returns a sort key that puts alerts that never fired last.
func (a Alert) order() int {
	if a.Tick == nil {
		return math.MaxInt32
	}
	return *a.Tick
}

// enabled returns the alerts that have a threshold.
func (a Alerts) enabled() []Alert {
	list := []Alert{}
	for _, one := range []struct {
		name    string
		limited bool
	}{{"depth", a.Depth > 0}, {"age", a.Age > 0}, {"success", a.Success > 0}, {"arrivals", a.Arrivals > 0}} {
		if one.limited {
			list = append(list, Alert{Name: one.name})
		}
	}
	return list
}

// evaluate fires the alerts whose threshold p crosses.
func (a Alerts) evaluate(list []Alert, p *Point, tick int) {
	broken := map[string]bool{
		"depth": p.Depth > int64(a.Depth), "age": p.Oldest > a.Age, "success": p.Success != nil && *p.Success < a.Success,
		"arrivals": float64(p.Arrived) > a.Arrivals*a.Baseline,
	}
	for i := range list {
		if list[i].Tick == nil && broken[list[i].Name] {
			list[i].Tick = &tick
		}
	}
}

// A reorderTracker measures per-key reordering.
type reorderTracker struct {
	handled    [][]int32 // sequence numbers of each key, sorted
	inversions int64     // pairs in the wrong order
	reordered  int64     // messages handled after a later message (RFC 4737)
}

func (o *reorderTracker) add(key, sequence int32) {
	list := o.handled[key]
	at, _ := slices.BinarySearch(list, sequence+1)
	if later := len(list) - at; later > 0 {
		o.inversions += int64(later)
		o.reordered++
	}
	o.handled[key] = slices.Insert(list, at, sequence)
}

// superseded reports whether a later message with this key has been handled.
func (o *reorderTracker) superseded(key, sequence int32) bool {
	list := o.handled[key]
	return len(list) > 0 && list[len(list)-1] > sequence
}
