package redrive

import (
	"context"
	"fmt"
)

// maxSteps is how many effects a message can have.
const maxSteps = 8

// A message is one that was sent once, whatever becomes of it.
type message struct {
	key      int32
	sequence int32 // within its key, from 1
	tick     int32 // in which it arrived
	version  byte  // of its schema
	failure  int8  // the leak that hits it, from 1; 0 for none
	applied  [maxSteps]uint8
	lost     bool // archived, so that nobody will apply it
	replayed bool
}

// A delivery is a message on its way to the consumer.
type delivery struct {
	message  int
	letter   *letter // whose replay this is; nil on the first way
	version  byte    // of the schema in which it was sent
	attempts int     // that failed
	due      int     // tick of the next one
}

// A lane is one partition: what waits in it, the oldest first.
type lane struct {
	waiting []delivery
	stopped int // until this tick a retry blocks it
}

// A run is one redrive that is played.
type run struct {
	*traffic
	ctx     context.Context
	redrive *Redrive
	retries Retries
	now     int

	messages []message
	last     []int32 // sequence number of each key
	lanes    []lane
	retrying []delivery // in the retry topic, by when they are due

	consumer consumer
	desk     desk
	order    order
	result   *Run
}

// Simulate plays each redrive of a scenario. The same scenario gives the same result.
func Simulate(ctx context.Context, s *Scenario) (*Result, error) {
	if err := s.Validate(); err != nil {
		return nil, fmt.Errorf("redrive scenario: %w", err)
	}
	t, err := newTraffic(s)
	if err != nil {
		return nil, err
	}
	without := map[Redrive]*Run{}
	result := &Result{Schema: ResultSchema, Basis: "modelled", Scenario: s, Warnings: []string{}}
	for i := range s.Redrives {
		r := &s.Redrives[i]
		played, err := play(ctx, t, r)
		if err != nil {
			return nil, fmt.Errorf("redrive %q: %w", r.Name, err)
		}
		// What the replay adds to the lag is the difference to a run without it, which
		// has the same lag for all that treat live traffic alike.
		alike := Redrive{Name: "no replay", At: s.Ticks, Keys: r.Keys, Retries: r.Retries, Retention: r.Retention}
		if without[alike] == nil {
			if without[alike], err = play(ctx, t, &alike); err != nil {
				return nil, fmt.Errorf("without replay: %w", err)
			}
		}
		played.addLag(without[alike])
		result.Runs = append(result.Runs, played)
	}
	result.warn()
	return result, nil
}

// play plays one redrive.
func play(ctx context.Context, t *traffic, redrive *Redrive) (*Run, error) {
	r := &run{
		traffic: t, ctx: ctx, redrive: redrive, result: &Run{Name: redrive.Name, Alerts: t.Alerts.watched()},
		last: make([]int32, t.Messages.Keys), lanes: make([]lane, t.partitions()), order: order{handled: make([][]int32, t.Messages.Keys)},
	}
	if r.retries = t.Retries; redrive.Retries != nil {
		r.retries = *redrive.Retries
	}
	if err := r.open(); err != nil {
		return nil, err
	}
	for r.now = range t.Ticks {
		for _, step := range []func() error{ctx.Err, r.migrate, r.comeAgain, r.arrive, r.consume, r.replay} {
			if err := step(); err != nil {
				return nil, fmt.Errorf("tick %d: %w", r.now, err)
			}
		}
		r.observe()
	}
	r.finish()
	return r.result, r.result.Check()
}

// arrive brings the new messages of the tick.
func (r *run) arrive() error {
	if r.now > r.lastMessages() {
		return nil
	}
	leak, left := r.leak()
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

// leak returns the failure that hits only some messages of the tick, and how many.
func (r *run) leak() (failure int8, messages int) {
	for i, f := range r.Failures {
		if f.PerTick > 0 && f.From <= r.now && r.now <= f.To {
			return int8(i + 1), f.PerTick
		}
	}
	return 0, 0
}

// send puts a message at the end of its partition.
func (r *run) send(d delivery) {
	l := &r.lanes[r.places[r.messages[d.message].key]]
	l.waiting = append(l.waiting, d)
}

// comeAgain brings what comes neither new nor from the queue: retries that are due, and
// those that were forgotten.
func (r *run) comeAgain() error {
	for len(r.retrying) > 0 && r.retrying[0].due <= r.now {
		d := r.retrying[0]
		r.retrying = r.retrying[1:]
		if err := r.take(d); err != nil {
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
		// It was decoded when it was new, and nobody waits for it: if it fails nothing
		// comes of it.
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

// consume lets each partition handle what it can.
func (r *run) consume() error {
	for p := range r.lanes {
		l := &r.lanes[p]
		for left := r.capacity(); left > 0 && len(l.waiting) > 0 && l.stopped <= r.now; left-- {
			if err := r.take(l.waiting[0]); err != nil {
				return err
			}
			if l.stopped > r.now { // by a retry of it
				break
			}
			l.waiting = l.waiting[1:]
		}
	}
	return nil
}

// again gives a delivery that failed another attempt, unless it had all of them.
func (r *run) again(d delivery) bool {
	if d.attempts == r.retries.Attempts {
		return false
	}
	d.attempts++
	d.due = r.now + min(max(1, r.retries.Every), r.Ticks) // which is after the run
	if !r.retries.Blocking {
		r.retrying = append(r.retrying, d)
		return true
	}
	l := &r.lanes[r.places[r.messages[d.message].key]]
	l.waiting[0], l.stopped = d, d.due
	return true
}
