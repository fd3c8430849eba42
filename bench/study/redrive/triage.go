package redrive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// A letter is a record in the dead-letter queue.
type letter struct {
	id      string
	message int
	since   int // tick of the message's first quarantine
	replays int // earlier replays of the message
}

// triage holds the dead-letter queue and the state of approval and replay.
type triage struct {
	queue    *deadletter.Queue
	replayer *deadletter.Replayer
	schemas  *deadletter.Schemas // versions up to the current tick
	versions []deadletter.Version
	policy   *deadletter.Policy // nil for manual approval

	letters  int                // total records created
	waiting  map[string]*letter // awaiting approval, by ID
	recent   []string           // IDs created since the last manual approval, in arrival order
	approved []*letter          // awaiting replay, in arrival order
	backlog  []int              // approved records per partition
	credit   float64            // messages that the rate limit still allows to be sent
	rate     Rate

	open             []int   // per key: records that are queued or in flight
	cause            []error // per key: the error of the first record counted in open
	quarantined, age ages    // record ages, counted from quarantine and from the message's arrival
}

func (r *run) open() error {
	if err := r.openConsumer(); err != nil {
		return err
	}
	d := &r.triage
	d.open, d.cause = make([]int, r.Messages.Keys), make([]error, r.Messages.Keys)
	d.waiting, d.backlog = map[string]*letter{}, make([]int, r.partitions())
	d.quarantined.counts, d.age.counts = make([]int, r.Ticks), make([]int, r.Ticks)
	d.policy, d.rate = r.policy(r.redrive), cmp.Or(r.redrive.Rate, Unlimited)
	d.versions = versions(r.Schema.Changes, r.redrive.Checks == BothChecks || r.redrive.Checks == SchemaOnly ||
		r.redrive.Checks == "")
	d.schemas = &deadletter.Schemas{Versions: d.versions[:1]}
	var err error
	if d.queue, err = deadletter.New(cmp.Or(r.redrive.Order, deadletter.SchemaFirst)); err != nil {
		return err
	}
	store := r.consumer.store
	if r.consumer.guard == nil { // an empty store disables the idempotency check
		if store, err = newStore(); err != nil {
			return err
		}
	}
	d.replayer, err = deadletter.NewReplayer(d.queue, store,
		deadletter.ReplayerOptions{Actor: "redrive", Schemas: d.schemas, Clock: r.clock})
	return err
}

// versions builds the schema history. If checked is false, all versions count as compatible. A
// simulated payload is one byte that holds its version.
func versions(changes []Change, checked bool) []deadletter.Version {
	list := make([]deadletter.Version, 1+len(changes))
	for i, c := range changes {
		v := &list[i+1]
		v.Compatible = !checked || c.Kind == Compatible
		if c.Kind == Converts {
			v.Upcast = func([]byte) ([]byte, error) { return []byte{byte(i + 2)}, nil }
		}
	}
	return list
}

// migrate applies the schema changes due by the current tick.
func (r *run) migrate() error {
	r.triage.schemas.Versions = r.triage.versions[:r.version(r.now)]
	return nil
}

func (r *run) quarantine(d delivery, cause error) error {
	if r.triage.letters++; r.triage.letters > MaxLetters {
		return fmt.Errorf("more than %d dead letters: the redrive keeps replaying messages that fail", MaxLetters)
	}
	m := &r.messages[d.message]
	if r.triage.open[m.key] == 0 {
		r.triage.cause[m.key] = cause
	}
	l := &letter{id: fmt.Sprint(d.message), message: d.message, since: r.now}
	failure := deadletter.Failure{
		Class: r.consumer.classifier.Classify(cause), Error: cause.Error(),
		Origin: clock(int(m.tick)), Retention: dedup.Forever,
	}
	if i := slices.IndexFunc(r.consumer.failures, func(failure error) bool { return errors.Is(cause, failure) }); i >= 0 {
		failure.Service = r.Failures[i].Service
	}
	if d.letter != nil {
		l.replays, l.since = d.letter.replays+1, d.letter.since
		l.id = fmt.Sprintf("%d~%d", d.message, l.replays)
		failure.Parent = d.letter.id
		r.result.Bounced++
	}
	if err := r.triage.queue.Move(deadletter.Arrival(l.id, r.clock(), "consumer", failure)); err != nil {
		return err
	}
	r.triage.waiting[l.id] = l
	r.triage.recent = append(r.triage.recent, l.id)
	r.triage.open[m.key]++
	r.triage.quarantined.add(l.since)
	r.triage.age.add(int(m.tick))
	r.result.Letters++
	r.point().Arrived++
	return nil
}

// untrack removes a record from the per-key and age counters.
func (r *run) untrack(l *letter) {
	m := &r.messages[l.message]
	r.triage.open[m.key]--
	r.triage.quarantined.remove(l.since)
	r.triage.age.remove(int(m.tick))
}

// replay expires, approves and resends records for one tick.
func (r *run) replay() error {
	if err := r.expire(); err != nil {
		return err
	}
	if at := r.redrive.At; r.now == at || r.now > at && r.redrive.Every > 0 && (r.now-at)%r.redrive.Every == 0 {
		if err := r.approve(); err != nil {
			return err
		}
	}
	return r.sendApproved()
}

// expire archives unapproved records older than the retention.
func (r *run) expire() error {
	d := &r.triage
	if r.redrive.Retention == 0 {
		return nil
	}
	ids, err := d.queue.Expire(time.Duration(r.redrive.Retention), r.clock())
	if err != nil {
		return err
	}
	for _, id := range ids {
		l := d.waiting[id]
		delete(d.waiting, id)
		r.untrack(l)
		r.messages[l.message].lost = true
		r.result.PastRetention++
	}
	return nil
}

func (r *run) approve() error {
	d := &r.triage
	if r.result.Begin == nil {
		r.result.Begin = &Begin{Tick: r.now, Depth: len(d.waiting), OldestTicks: d.quarantined.at(r.now)}
	}
	var ids []string
	var err error
	if d.policy != nil {
		ids, err = d.queue.ApproveBy(d.policy, r.clock())
		if errors.Is(err, deadletter.ErrBroad) { // the records stay queued for manual review
			r.result.Refused++
			return nil
		}
	} else {
		ids = slices.DeleteFunc(d.recent, func(id string) bool { return d.waiting[id] == nil })
		d.recent = nil
		err = d.queue.Approve(ids, "on-call", "the cause is fixed", r.clock())
	}
	if err != nil {
		return err
	}
	for _, id := range ids {
		l := d.waiting[id]
		delete(d.waiting, id)
		d.approved = append(d.approved, l)
		d.backlog[r.partitionOf(l)]++
	}
	r.plan()
	return nil
}

// plan estimates how the approved backlog drains and updates the safe rate.
func (r *run) plan() {
	drain := r.drain(r.triage.backlog)
	if r.result.Drain == nil && len(r.triage.approved) > 0 {
		r.result.Drain = &drain
	}
	if r.redrive.Rate == Safe {
		r.triage.rate = Unlimited
		if drain.SafeRate != nil {
			r.triage.rate = Rate(*drain.SafeRate)
		}
	}
}

func (r *run) partitionOf(l *letter) int32 { return r.places[r.messages[l.message].key] }

// sendApproved checks approved records and sends as many as the rate allows.
func (r *run) sendApproved() error {
	d := &r.triage
	if d.credit += float64(d.rate); len(d.approved) == 0 {
		d.credit = 0
	}
	const almostOne = 1 - 1e-9 // tolerates floating-point rounding
	for len(d.approved) > 0 && (d.rate == Unlimited || d.credit >= almostOne) {
		last := len(d.approved) - 1
		next, rest := d.approved[0], d.approved[1:]
		if r.redrive.Direction == LIFO {
			next, rest = d.approved[last], d.approved[:last]
		}
		d.approved = rest
		sent, err := r.resend(next)
		if err != nil {
			return err
		}
		if sent {
			d.credit--
		}
	}
	return nil
}

// resend checks a record and reports whether its message was sent.
func (r *run) resend(l *letter) (bool, error) {
	m := &r.messages[l.message]
	r.untrack(l)
	r.triage.backlog[r.partitionOf(l)]--
	disposition, err := r.triage.replayer.Resend(r.ctx, l.id, deadletter.Message{
		Key: messageKey(l.message), Version: int(m.version), Payload: []byte{m.version},
	}, func(_ context.Context, payload []byte) error {
		r.send(delivery{message: l.message, letter: l, version: payload[0]})
		r.triage.open[m.key]++
		return nil
	})
	if err != nil && disposition != deadletter.Incompatible {
		return false, err
	}
	switch disposition {
	case deadletter.Reprocessed, deadletter.Transformed: // the consumer counts the final outcome
		r.result.Sent++
		r.point().Sent++
		return true, nil
	case deadletter.AlreadyDone:
		r.result.AlreadyDone++
	case deadletter.Incompatible:
		r.result.Incompatible++
		m.lost = true
	default: // Unsafe cannot occur without crashes or expiry
		return false, fmt.Errorf("record %s is %s", l.id, disposition)
	}
	return false, nil
}
