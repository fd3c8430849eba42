package consumer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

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

// CheckDeadLetterTopic returns an error if a dead-letter topic is compacted. Dead letters keep their keys, so
// compaction would delete all but the last of each key. It returns nil if the client cannot read the configuration.
func CheckDeadLetterTopic(ctx context.Context, client *kgo.Client, topic string) error {
	topics, _ := kadm.NewClient(client).DescribeTopicConfigs(ctx, topic)
	for _, t := range topics {
		for _, config := range t.Configs {
			if config.Key == "cleanup.policy" && strings.Contains(config.MaybeValue(), "compact") {
				return fmt.Errorf("topic %q is compacted, so it keeps only one dead letter per key; "+
					"set cleanup.policy=delete", topic)
			}
		}
	}
	return nil
}
