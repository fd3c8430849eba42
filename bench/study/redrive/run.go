package redrive

import (
	"context"
	"fmt"
)

// maxSteps limits the number of effects per message.
const maxSteps = 8

// A message holds the state shared by all deliveries of one produced message.
type message struct {
	key      int32
	sequence int32 // position among the messages with this key, from 1
	tick     int32 // arrival time
	version  byte  // schema version
	failure  int8  // 1-based index of the PerTick failure that affects this message, or 0
	applied  [maxSteps]uint8
	lost     bool // archived without a replay
	replayed bool
}

// A delivery is a message on its way to the consumer.
type delivery struct {
	message  int
	letter   *letter // the replayed record; nil for live traffic
	version  byte    // schema version after any conversion
	attempts int     // failed attempts
	due      int     // tick of the next attempt
}

// A partitionQueue holds a partition's unconsumed messages, oldest first.
type partitionQueue struct {
	waiting     []delivery
	pausedUntil int // a blocking retry pauses the partition until this tick
}

// A run holds the simulation state for one redrive.
type run struct {
	*traffic
	ctx     context.Context
	redrive *Redrive
	retries Retries
	now     int

	messages []message
	last     []int32 // latest sequence number of each key
	queues   []partitionQueue
	retrying []delivery // the retry topic, ordered by due time

	consumer consumer
	triage   triage
	order    reorderTracker
	result   *Run
}

// Simulate runs each redrive of a scenario. The result is deterministic.
func Simulate(ctx context.Context, s *Scenario) (*Result, error) {
	if err := s.Validate(); err != nil {
		return nil, fmt.Errorf("redrive scenario: %w", err)
	}
	t, err := newTraffic(s)
	if err != nil {
		return nil, err
	}
	without := map[Redrive]*Run{}
	result := &Result{Schema: ResultSchema, Basis: "simulated", Scenario: s, Warnings: []string{}}
	for i := range s.Redrives {
		r := &s.Redrives[i]
		out, err := runRedrive(ctx, t, r)
		if err != nil {
			return nil, fmt.Errorf("redrive %q: %w", r.Name, err)
		}
		// Added lag is measured against a baseline run without a replay. Redrives with the same
		// key policy, retries and retention share one baseline.
		baseline := Redrive{Name: "no replay", At: s.Ticks, Keys: r.Keys, Retries: r.Retries, Retention: r.Retention}
		if without[baseline] == nil {
			if without[baseline], err = runRedrive(ctx, t, &baseline); err != nil {
				return nil, fmt.Errorf("without replay: %w", err)
			}
		}
		out.addLag(without[baseline])
		result.Runs = append(result.Runs, out)
	}
	result.warn()
	return result, nil
}

func runRedrive(ctx context.Context, t *traffic, redrive *Redrive) (*Run, error) {
	r := &run{
		traffic: t, ctx: ctx, redrive: redrive, result: &Run{Name: redrive.Name, Alerts: t.Alerts.enabled()},
		last: make([]int32, t.Messages.Keys), queues: make([]partitionQueue, t.partitions()),
		order: reorderTracker{handled: make([][]int32, t.Messages.Keys)},
	}
	if r.retries = t.Retries; redrive.Retries != nil {
		r.retries = *redrive.Retries
	}
	if err := r.open(); err != nil {
		return nil, err
	}
	for r.now = range t.Ticks {
		for _, step := range []func() error{ctx.Err, r.migrate, r.runRetries, r.arrive, r.consume, r.replay} {
			if err := step(); err != nil {
				return nil, fmt.Errorf("tick %d: %w", r.now, err)
			}
		}
		r.observe()
	}
	r.finish()
	return r.result, r.result.Check()
}

func (r *run) arrive() error {
	if r.now > r.lastArrival() {
		return nil
	}
	leak, left := r.partialFailure()
	for range r.Messages.PerTick {
		i := len(r.messages)
		key := r.keyOf(i)
		r.last[key]++
		m := message{key: int32(key), sequence: r.last[key], tick: int32(r.now), version: byte(r.version(r.now))}
		if within(r.Schema.Old, i) {
			m.version--
		}
		if left > 0 {
			m.failure = leak
			left--
		}
		r.messages = append(r.messages, m)
		r.send(delivery{message: i, version: m.version})
	}
	return nil
}

// partialFailure finds the active failure that has PerTick set. It returns its 1-based index and
// PerTick, or zeros.
func (r *run) partialFailure() (failure int8, messages int) {
	for i, f := range r.Failures {
		if f.PerTick > 0 && f.From <= r.now && r.now <= f.To {
			return int8(i + 1), f.PerTick
		}
	}
	return 0, 0
}

// send puts a message at the end of its partition.
func (r *run) send(d delivery) {
	l := &r.queues[r.places[r.messages[d.message].key]]
	l.waiting = append(l.waiting, d)
}

// runRetries processes the retry topic and the late retries due in this tick.
func (r *run) runRetries() error {
	for len(r.retrying) > 0 && r.retrying[0].due <= r.now {
		d := r.retrying[0]
		r.retrying = r.retrying[1:]
		if err := r.process(d); err != nil {
			return err
		}
	}
	sent := r.now - r.LateRetries.After
	if len(r.LateRetries.Messages) == 0 || sent < 0 {
		return nil
	}
	for i := sent * r.Messages.PerTick; i < min((sent+1)*r.Messages.PerTick, len(r.messages)); i++ {
		if !within(r.LateRetries.Messages, i) {
			continue
		}
		// A late retry never fails to decode. If it fails otherwise, it is dropped and not
		// dead-lettered.
		m := &r.messages[i]
		if done, err := r.handle(&delivery{message: i, version: byte(r.version(r.now))}); err == nil && done != doneBefore {
			r.order.add(m.key, m.sequence)
			r.result.Late++
		} else if r.ctx.Err() != nil {
			return r.ctx.Err()
		}
	}
	return nil
}

// consume processes each partition up to its capacity.
func (r *run) consume() error {
	for p := range r.queues {
		l := &r.queues[p]
		for left := r.capacity(); left > 0 && len(l.waiting) > 0 && l.pausedUntil <= r.now; left-- {
			if err := r.process(l.waiting[0]); err != nil {
				return err
			}
			if l.pausedUntil > r.now { // a blocking retry keeps the message at the head
				break
			}
			l.waiting = l.waiting[1:]
		}
	}
	return nil
}

// retry schedules another attempt. It returns false if retries are exhausted.
func (r *run) retry(d delivery) bool {
	if d.attempts == r.retries.Attempts {
		return false
	}
	d.attempts++
	d.due = r.now + min(max(1, r.retries.Every), r.Ticks) // capped to avoid overflow
	if !r.retries.Blocking {
		r.retrying = append(r.retrying, d)
		return true
	}
	l := &r.queues[r.places[r.messages[d.message].key]]
	l.waiting[0], l.pausedUntil = d, d.due
	return true
}
