package redrive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

type consumer struct {
	store      dedup.Store
	guard      *dedup.Guard // nil if deduplication is off
	failures   []error      // indexed like Scenario.Failures
	classifier deadletter.Classifier
}

var errUndecodable = errors.New("the payload does not match the current schema")

func (r *run) openConsumer() error {
	c := &r.consumer
	var err error
	if c.store, err = newStore(); err != nil {
		return err
	}
	if r.redrive.Checks != SchemaOnly && r.redrive.Checks != NoCheck {
		if c.guard, err = dedup.NewGuard(c.store, dedup.FailClosed, r.clock); err != nil {
			return err
		}
	}
	c.classifier = deadletter.Classifier{{Err: errUndecodable, Class: deadletter.Undecodable}}
	for _, f := range r.Failures {
		failed := fmt.Errorf("%s is unavailable", cmp.Or(f.Service, "a dependency"))
		c.failures = append(c.failures, failed)
		if f.Class != "" {
			c.classifier = append(c.classifier, deadletter.Rule{Err: failed, Class: f.Class})
		}
	}
	return nil
}

func newStore() (dedup.Store, error) {
	store, err := dedup.NewReference(dedup.Lifetimes{Lease: time.Minute})
	return durable{store}, err
}

// durable models a durable store without a TTL. A simulation has no restarts that could lose records.
type durable struct{ dedup.Store }

func (durable) Retention() time.Duration { return dedup.Forever }

func (r *run) clock() deadletter.Time { return clock(r.now) }

// A handleResult is the outcome of handling a message without an error.
type handleResult uint8

const (
	doneNow handleResult = iota
	doneBefore
	doneMisread // a lenient decoder misread the message
)

// process handles a delivery, and retries or quarantines it on failure.
func (r *run) process(d delivery) error {
	m := &r.messages[d.message]
	if d.letter != nil {
		r.triage.open[m.key]--
	}
	switch {
	case d.letter == nil && r.redrive.Keys == HoldKey && r.triage.open[m.key] > 0:
		return r.quarantine(d, fmt.Errorf("held behind an earlier message with the same key: %w", r.triage.cause[m.key]))
	case d.letter != nil && r.redrive.Keys == SequenceGuard && r.order.superseded(m.key, m.sequence):
		r.result.Superseded++
		return nil
	}
	result, err := r.handle(&d)
	switch {
	case r.ctx.Err() != nil:
		return r.ctx.Err()
	case errors.Is(err, errUndecodable):
		return r.quarantine(d, err) // retrying cannot help
	case err != nil:
		if r.retry(d) {
			if d.letter != nil {
				r.triage.open[m.key]++
			}
			return nil
		}
		return r.quarantine(d, err)
	}
	if result != doneBefore {
		r.order.add(m.key, m.sequence)
	}
	r.count(d, result)
	return nil
}

func (r *run) count(d delivery, result handleResult) {
	m := &r.messages[d.message]
	m.replayed = d.letter != nil
	switch {
	case d.letter == nil:
		r.result.Live++
		if result == doneMisread {
			r.result.LiveMisread++
		}
	case result == doneBefore:
		r.result.DoneMeanwhile++
	case result == doneMisread:
		r.result.Misread++
	case d.version != m.version:
		r.result.Transformed++
	default:
		r.result.Reprocessed++
	}
}

// handle decodes a message and applies its effects.
func (r *run) handle(d *delivery) (handleResult, error) {
	result := doneNow
	if !r.canDecode(d.version) {
		if !r.Schema.Lenient {
			return result, errUndecodable
		}
		result = doneMisread
	}
	if r.consumer.guard == nil {
		return result, r.apply(r.ctx, d)
	}
	verdict, _, err := r.consumer.guard.Do(r.ctx, messageKey(d.message),
		func(ctx context.Context, _ dedup.Token) ([]byte, error) {
			return nil, r.apply(ctx, d)
		})
	if verdict == dedup.Skipped {
		result = doneBefore
	}
	return result, err
}

// apply applies the effects one after another, until one fails.
func (r *run) apply(ctx context.Context, d *delivery) error {
	m := &r.messages[d.message]
	for i, step := range r.steps() {
		if err := r.injectedError(d, i, step); err != nil {
			return err
		}
		effect := func(context.Context, dedup.Token) ([]byte, error) {
			m.applied[i] = min(m.applied[i], 254) + 1
			return nil, nil
		}
		if r.consumer.guard == nil || r.redrive.Claims == WholeMessage || len(r.steps()) == 1 {
			_, _ = effect(ctx, 0) // it cannot fail
			continue
		}
		if _, _, err := r.consumer.guard.Do(ctx, fmt.Appendf(nil, "%d/%d", d.message, i), effect); err != nil {
			return err
		}
	}
	return nil
}

func messageKey(message int) dedup.Key { return fmt.Appendf(nil, "%d", message) }

// injectedError returns the scenario's failure for this step at the current tick, or nil.
func (r *run) injectedError(d *delivery, i int, step string) error {
	for n, f := range r.Failures {
		switch {
		case r.now < f.From || r.now > f.To:
		case f.Step != step && !(f.Step == "" && i == 0):
		case f.Transient && d.letter != nil:
		case f.PerTick > 0 && r.messages[d.message].failure != int8(n+1):
		default:
			return r.consumer.failures[n]
		}
	}
	return nil
}

// canDecode reports whether the current consumer can decode a version without conversion.
func (r *run) canDecode(version byte) bool {
	for i, c := range r.Schema.Changes {
		if i+1 >= int(version) && c.At <= r.now && c.Kind != Compatible {
			return false
		}
	}
	return true
}
