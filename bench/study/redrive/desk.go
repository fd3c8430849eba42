package redrive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// A letter is one record of the queue.
type letter struct {
	id      string
	message int
	since   int // tick in which the message first came into the queue
	replays int // of the message, before this record
}

// A desk is the queue with those who decide about it.
type desk struct {
	queue    *deadletter.Queue
	replayer *deadletter.Replayer
	schemas  *deadletter.Schemas // as the check has them now
	versions []deadletter.Version
	policy   *deadletter.Policy // nil where a person approves

	letters  int       // in all
	waiting  []*letter // for approval, as they arrived
	approved []*letter // to be sent, as they arrived
	backlog  []int     // how many of these each partition gets
	credit   float64   // messages that may be sent by now
	rate     Rate

	open             []int   // records of each key that wait, approved or not, or are sent and not handled yet
	cause            []error // of the first of them
	quarantined, age ages    // since quarantine, and since the message arrived
}

func (r *run) open() error {
	if err := r.openConsumer(); err != nil {
		return err
	}
	d := &r.desk
	d.open, d.cause = make([]int, r.Messages.Keys), make([]error, r.Messages.Keys)
	d.backlog = make([]int, r.partitions())
	d.quarantined.counts, d.age.counts = make([]int, r.Ticks), make([]int, r.Ticks)
	if d.policy, d.rate = r.policy(r.redrive), r.redrive.Rate; d.rate == 0 {
		d.rate = Unlimited
	}
	d.versions = versions(r.Schema.Changes, r.redrive.Checks == BothChecks || r.redrive.Checks == SchemaOnly || r.redrive.Checks == "")
	d.schemas = &deadletter.Schemas{Versions: d.versions[:1]}
	first := r.redrive.Order
	if first == 0 {
		first = deadletter.SchemaFirst
	}
	var err error
	if d.queue, err = deadletter.New(first); err != nil {
		return err
	}
	store := r.consumer.store
	if r.consumer.guard == nil { // the check asks a store that knows nothing
		if store, err = newStore(); err != nil {
			return err
		}
	}
	d.replayer, err = deadletter.NewReplayer(d.queue, store, deadletter.ReplayerOptions{Actor: "redrive", Schemas: d.schemas, Clock: r.clock})
	return err
}

// versions returns the schema's versions as the check has them. One that is left out takes
// all of them for compatible. The payload of a message is its version.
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

// migrate brings the schema of the tick.
func (r *run) migrate() error {
	r.desk.schemas.Versions = r.desk.versions[:r.version(r.now)]
	return nil
}

// quarantine puts a message into the queue.
func (r *run) quarantine(d delivery, why error) error {
	if r.desk.letters++; r.desk.letters > MaxLetters {
		return fmt.Errorf("more than %d records: the replay brings the same messages back again and again", MaxLetters)
	}
	m := &r.messages[d.message]
	if r.desk.open[m.key] == 0 {
		r.desk.cause[m.key] = why
	}
	l := &letter{id: fmt.Sprint(d.message), message: d.message, since: r.now}
	failure := deadletter.Failure{
		Class: r.consumer.classifier.Classify(why), Error: why.Error(),
		Origin: clock(int(m.tick)), Retention: dedup.Forever,
	}
	if i := slices.IndexFunc(r.consumer.failures, func(failure error) bool { return errors.Is(why, failure) }); i >= 0 {
		failure.Service = r.Failures[i].Service
	}
	if d.letter != nil {
		l.replays, l.since = d.letter.replays+1, d.letter.since
		l.id = fmt.Sprintf("%d~%d", d.message, l.replays)
		failure.Parent = d.letter.id
		r.result.Bounced++
	}
	if err := r.desk.queue.Move(deadletter.Arrival(l.id, r.clock(), "consumer", failure)); err != nil {
		return err
	}
	r.desk.waiting = append(r.desk.waiting, l)
	r.desk.open[m.key]++
	r.desk.quarantined.add(l.since)
	r.desk.age.add(int(m.tick))
	r.result.Letters++
	r.point().Arrived++
	return nil
}

// leave takes a record out of what waits.
func (r *run) leave(l *letter) {
	m := &r.messages[l.message]
	r.desk.open[m.key]--
	r.desk.quarantined.remove(l.since)
	r.desk.age.remove(int(m.tick))
}

// replay is a tick of the redrive: retention, approval, and what is sent.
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

// expire archives what nobody approved in time.
func (r *run) expire() error {
	d := &r.desk
	if r.redrive.Retention == 0 || len(d.waiting) == 0 || d.quarantined.at(r.now) <= r.redrive.Retention {
		return nil
	}
	if _, err := d.queue.Expire(time.Duration(r.redrive.Retention), r.clock()); err != nil {
		return err
	}
	d.waiting = slices.DeleteFunc(d.waiting, func(l *letter) bool {
		record, _ := d.queue.Get(l.id)
		if !record.State.Final() {
			return false
		}
		r.leave(l)
		r.messages[l.message].lost = true
		r.result.PastRetention++
		return true
	})
	return nil
}

// approve chooses what is replayed: what is there now, and nothing that arrives later.
func (r *run) approve() error {
	d := &r.desk
	if r.result.Begin == nil {
		r.result.Begin = &Begin{Tick: r.now, Depth: len(d.waiting), OldestTicks: d.quarantined.at(r.now)}
	}
	var ids []string
	var err error
	if d.policy != nil {
		ids, err = d.queue.ApproveBy(d.policy, r.clock())
		if errors.Is(err, deadletter.ErrBroad) { // more than it allows are for a person
			r.result.Refused++
			return nil
		}
	} else {
		for _, l := range d.waiting {
			ids = append(ids, l.id)
		}
		err = d.queue.Approve(ids, "on-call", "the cause is gone", r.clock())
	}
	if err != nil {
		return err
	}
	chosen := make(map[string]bool, len(ids))
	for _, id := range ids {
		chosen[id] = true
	}
	d.waiting = slices.DeleteFunc(d.waiting, func(l *letter) bool {
		if chosen[l.id] {
			d.approved = append(d.approved, l)
			d.backlog[r.placeOf(l)]++
		}
		return chosen[l.id]
	})
	r.plan()
	return nil
}

// plan computes what the approved messages do to live traffic, and the safe rate if that
// is asked for.
func (r *run) plan() {
	drain := r.drain(r.desk.backlog)
	if r.result.Drain == nil && len(r.desk.approved) > 0 {
		r.result.Drain = &drain
	}
	if r.redrive.Rate == Safe {
		r.desk.rate = Unlimited
		if drain.SafeRate != nil {
			r.desk.rate = Rate(*drain.SafeRate)
		}
	}
}

// placeOf returns the partition of a record's message.
func (r *run) placeOf(l *letter) int32 { return r.places[r.messages[l.message].key] }

// sendApproved checks approved records and sends as many as the rate allows.
func (r *run) sendApproved() error {
	d := &r.desk
	if d.credit += float64(d.rate); len(d.approved) == 0 {
		d.credit = 0
	}
	const almost = 1 - 1e-9 // ten times 0.1 is less than 1
	for len(d.approved) > 0 && (d.rate == Unlimited || d.credit >= almost) {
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

// resend takes one record through its checks, and tells whether its message was sent.
func (r *run) resend(l *letter) (bool, error) {
	m := &r.messages[l.message]
	r.leave(l)
	r.desk.backlog[r.placeOf(l)]--
	disposition, err := r.desk.replayer.Resend(r.ctx, l.id, deadletter.Message{
		Key: messageKey(l.message), Version: int(m.version), Payload: []byte{m.version},
	}, func(_ context.Context, payload []byte) error {
		r.send(delivery{message: l.message, letter: l, version: payload[0]})
		r.desk.open[m.key]++
		return nil
	})
	if err != nil && disposition != deadletter.Incompatible {
		return false, err
	}
	switch disposition {
	case deadletter.Reprocessed, deadletter.Transformed: // what the consumer says of it counts
		r.result.Sent++
		r.point().Sent++
		return true, nil
	case deadletter.AlreadyDone:
		r.result.AlreadyDone++
	case deadletter.Incompatible:
		r.result.Incompatible++
		m.lost = true
	default: // a claim whose end nobody knows, which the model has not
		return false, fmt.Errorf("record %s is %s", l.id, disposition)
	}
	return false, nil
}
