package consumer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/dedup"
)

// deadLetter makes one attempt to publish the dead letter of a task, and reports it.
func (w *worker) deadLetter(t *task) error {
	letter := headers.Letter{
		Group: w.Group, Class: t.class, Error: t.cause.Error(),
		Scope: w.Scope, DedupKey: t.dedupKey, DedupTTL: w.Handler.dedupTTL, Round: t.round,
	}
	if err := w.publish(t, letter); err != nil {
		return fmt.Errorf("publishing the dead letter to %s failed: %w", w.DeadLetterTopic, err)
	}
	w.log(slog.LevelError, "record dead-lettered", &t.record, "class", t.class, "error", t.cause)
	w.emit(t, Event{Kind: DeadLetter, Class: t.class, Err: t.cause})
	return nil
}

// publish makes one attempt to publish a dead letter. If that is too large, it publishes a reference instead.
func (w *worker) publish(t *task, letter headers.Letter) (err error) {
	ctx, cancel := context.WithTimeout(w.work, storeTimeout)
	defer cancel()
	letter.Store, err = dedup.Identity(ctx, w.Handler.store)
	if err := w.unlessFailOpen(storeError(err)); err != nil {
		return err
	}

	// One letter at a time, because the client fails all that are buffered if the broker rejects one.
	w.step.enter(t.public(), "the producer of dead letters")
	if err := w.publishing.Acquire(w.work, 1); err != nil {
		return err
	}
	defer w.publishing.Release(1)
	traced := w.contextOf(t) // The client's hooks then link the dead letter to its record.
	err = w.client.ProduceSync(traced, headers.DeadLetter(w.DeadLetterTopic, &t.record, letter)).FirstErr()
	if errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge) {
		err = w.client.ProduceSync(traced, headers.Reference(w.DeadLetterTopic, &t.record, letter)).FirstErr()
		if err == nil {
			w.log(slog.LevelWarn, "the dead letter only refers to its record, which is too large for it; "+
				"replay it before the record expires", &t.record, "bytes", t.bytes)
		}
	}
	if errors.Is(err, kerr.UnknownTopicID) {
		// The topic was created again. The client refuses the new one until it has forgotten the old one.
		w.client.PurgeTopicsFromProducing(w.DeadLetterTopic)
	}
	return err
}
