package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// maxQueued is the number of fetches that may wait for a worker. The limit is not in bytes, because even
// one small record keeps its whole fetch response in memory.
const maxQueued = 4

// A worker processes one partition in order, for one assignment.
type worker struct {
	*consumer
	id      topicPartition
	queue   chan []*kgo.Record
	backoff backoff.ExponentialBackOff

	// parent is the context of Run.
	parent context.Context
	// owned ends with the assignment or at shutdown. No attempt starts after that.
	owned context.Context
	stop  context.CancelFunc
	// work is the context of an attempt. It ends when the worker returns, or a grace period after owned.
	work context.Context

	pauseMu sync.Mutex
	paused  bool
}

func (c *consumer) startWorker(ctx context.Context, id topicPartition) *worker {
	w := &worker{consumer: c, id: id, queue: make(chan []*kgo.Record, maxQueued), backoff: backoff.ExponentialBackOff{
		InitialInterval: c.MinBackoff, MaxInterval: c.MaxBackoff, Multiplier: 2, RandomizationFactor: 0.5,
	}}
	var abort context.CancelFunc
	w.parent = ctx
	w.owned, w.stop = context.WithCancel(ctx)
	w.work, abort = context.WithCancel(context.WithoutCancel(ctx))
	context.AfterFunc(w.owned, func() { time.AfterFunc(c.GracePeriod, abort) })
	c.running.Go(func() {
		defer abort()
		w.run()
	})
	return w
}

// stopped also checks the parent, because a handler can see it end before the cancellation reaches owned.
func (w *worker) stopped() bool { return w.parent.Err() != nil || w.owned.Err() != nil }

// enqueue does not block, because the client returns no records of a paused partition.
func (w *worker) enqueue(records []*kgo.Record) {
	select {
	case w.queue <- records:
		w.updatePause()
	case <-w.owned.Done():
	}
}

// updatePause pauses the partition when the queue is full, and resumes it when the queue is nearly empty.
// Pauses should be rare, because each can discard a fetch. It also resumes a revoked partition, because the
// pause would outlast the assignment.
func (w *worker) updatePause() {
	w.pauseMu.Lock()
	defer w.pauseMu.Unlock()
	queued := len(w.queue)
	pause := w.owned.Err() == nil && (queued == maxQueued || w.paused && queued > 1)
	if pause == w.paused {
		return
	}
	w.paused = pause
	if partition := map[string][]int32{w.id.topic: {w.id.partition}}; pause {
		w.client.PauseFetchPartitions(partition)
	} else {
		w.client.ResumeFetchPartitions(partition)
	}
}

func (w *worker) run() {
	for {
		select {
		case <-w.owned.Done():
			return
		case records := <-w.queue:
			w.updatePause()
			for i, r := range records {
				// After the grace period the partition may have a new worker, which does its own marking.
				if w.stopped() || !w.process(r) || w.work.Err() != nil {
					return
				}
				w.client.MarkCommitRecords(records[i : i+1]...)
			}
		}
	}
}

// process reports whether r is finished, so that its offset may be committed. It returns false only if the
// worker was stopped.
func (w *worker) process(r *kgo.Record) bool {
	if r.Attrs.IsControl() {
		return true
	}
	var key dedup.Key
	err := call(func() (err error) {
		key, err = w.Key(r)
		return cmp.Or(err, dedup.CheckKey(key))
	})
	if err != nil {
		return w.deadLetter(r, nil, deadletter.Undecodable, err)
	}
	w.backoff.Reset()
	failures, unknown := 0, false
	for {
		verdict, err := w.Handler.deliver(w.work, key, r)
		if verdict.Acknowledge() {
			if err != nil {
				w.log(slog.LevelWarn, "record processed, but a duplicate is possible", r, "error", redact(err, key))
			} else if verdict == dedup.Skipped {
				w.log(slog.LevelDebug, "duplicate skipped", r)
			}
			return true
		}
		failure, failed := errors.AsType[handlerError](err)
		switch {
		case w.stopped(): // The stop may have caused the error, so the next owner decides.
			return false
		case failed:
			failures++
			unknown = unknown || w.Handler.guarantee != exactlyOnce && dedup.MaybeApplied(failure) ||
				w.Handler.guarantee == atMostOnce && !errors.Is(failure, dedup.ErrNotApplied)
			_, permanent := errors.AsType[permanentError](failure)
			if permanent || failures >= w.Attempts || unknown && w.Handler.guarantee == atMostOnce {
				return w.deadLetter(r, key, w.classify(failure, unknown), failure)
			}
			w.log(slog.LevelWarn, "handler failed", r, "attempt", failures, "error", failure)
		case errors.Is(err, dedup.ErrUnknownOutcome):
			return w.deadLetter(r, key, deadletter.UnknownOutcome, redact(err, key))
		default:
			w.log(slog.LevelWarn, "record is waiting", r, "error", redact(err, key))
		}
		if !w.sleep() {
			return false
		}
	}
}

func (w *worker) classify(err error, unknown bool) deadletter.Class {
	if unknown {
		return deadletter.UnknownOutcome
	}
	if _, panicked := errors.AsType[panicError](err); panicked {
		return deadletter.Defect
	}
	return cmp.Or(w.Classifier.Classify(err), deadletter.Unclassified)
}

// deadLetter publishes r until the broker acknowledges it. It returns false if the worker was stopped first.
func (w *worker) deadLetter(r *kgo.Record, key dedup.Key, class deadletter.Class, cause error) bool {
	letter := headers.Letter{
		Group: w.Group, Class: class, Error: cause.Error(), DedupKey: key, DedupTTL: w.Handler.dedupTTL,
	}
	w.backoff.Reset()
	for {
		err := w.client.ProduceSync(w.work, headers.DeadLetter(w.DeadLetterTopic, r, letter)).FirstErr()
		if err == nil {
			w.log(slog.LevelError, "record dead-lettered", r, "class", class, "error", cause)
			return true
		}
		w.log(slog.LevelError, "publishing the dead letter failed", r, "error", err)
		if !w.sleep() {
			return false
		}
	}
}

// sleep waits for the next retry. It returns false if the worker was stopped.
func (w *worker) sleep() bool {
	select {
	case <-w.owned.Done():
	case <-time.After(w.backoff.NextBackOff()):
	}
	return !w.stopped()
}

func (w *worker) log(level slog.Level, message string, r *kgo.Record, args ...any) {
	if w.Logger.Enabled(w.work, level) {
		args = append([]any{"topic", r.Topic, "partition", r.Partition, "offset", r.Offset}, args...)
		w.Logger.Log(w.work, level, message, args...)
	}
}

// redact removes the dedup key from an error of a guard or a store, which print its first 24 bytes in hex.
func redact(err error, key dedup.Key) error {
	return errors.New(strings.ReplaceAll(err.Error(), fmt.Sprintf(" %.24x", []byte(key)), ""))
}
