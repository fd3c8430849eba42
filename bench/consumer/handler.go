package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/outcome"
	"github.com/keyspread/keyspread/bench/dedup"
)

// A Record is a Kafka record with its dedup key. Handlers and hooks must not modify it.
type Record struct {
	*kgo.Record
	// DedupKey is the result of Config.DedupKey. Pass it to a receiver that accepts an idempotency key.
	DedupKey dedup.Key
}

// A Handler is a function that processes records, together with its dedup store and its guarantee. Create one
// with [AtLeastOnce], [AtMostOnce], [ExactlyOnce] or [ExactlyOnceBatch]. [Run] reports invalid arguments.
//
// The function is called concurrently, and should return when its context ends. That context has the values of the
// context of Run and of [kgo.Record.Context], where hooks such as kotel's put the span of the record. A batch has
// several spans, so its function must take them from its records.
type Handler struct {
	// attempt finishes the tasks, or fails one whose earlier delivery has an unknown outcome. An error of the handler
	// finishes none.
	attempt   func(*worker, []*task) error
	guarantee guarantee
	invalid   error

	store        dedup.Store
	lifetimes    dedup.Lifetimes // zero if unknown
	dedupTTL     time.Duration   // for dead letters
	ttl          time.Duration   // after which the store forgets an ID; 0 if it never does, or does not say
	keepsResults bool
	isLocal      bool // see [dedup.IsLocal]
	failOpen     bool
	batchSize    int // 0 without transactions
	transactions int // how many may be open at a time
}

type guarantee uint8

const (
	atLeastOnce guarantee = iota
	atMostOnce
	exactlyOnce
)

// storeTimeout limits a call of the store.
const storeTimeout = 5 * time.Second

var (
	errNoFunction = errors.New("the function is nil")
	errVolatile   = errors.New("the store can lose claims, so a crash could repeat a call: " +
		"use package postgres or bolt, alone or as the durable tier, or choose AtLeastOnce")
)

// maxTimeout returns half the lease, or 0 if that is unknown.
func (h Handler) maxTimeout() time.Duration { return h.lifetimes.Lease / 2 }

// isStrict reports whether the handler promises that no effect is repeated.
func (h Handler) isStrict() bool { return h.guarantee != atLeastOnce }

// finite returns 0 for a retention that is [dedup.Forever].
func finite(retention time.Duration) time.Duration {
	if retention == dedup.Forever {
		return 0
	}
	return retention
}

// maybeApplied reports whether a call that returned err may have had an effect.
func (h Handler) maybeApplied(err error) bool {
	switch h.guarantee {
	case atLeastOnce:
		return dedup.MaybeApplied(err)
	case atMostOnce:
		return dedup.MaybeApplied(err) || !errors.Is(err, dedup.ErrNotApplied)
	}
	return false
}

// AtLeastOnce calls handle again after an error, or if the outcome of an earlier call is unknown; see
// [dedup.Guard.Do]. The policy says whether records wait or are processed without deduplication while the store
// is down. A record that the store does not cover is processed, with a warning in the log.
func AtLeastOnce(store dedup.Store, policy dedup.FailurePolicy, handle func(context.Context, Record) error) Handler {
	return guarded(store, policy, atLeastOnce, handle)
}

// AtMostOnce calls handle again only after an error that is marked with [NotApplied]. Any other error has an
// unknown outcome, and the record is dead-lettered. So is a record whose earlier call was interrupted, or that the
// store does not cover, as when it is older than the TTL. The age counts from [headers.Produced].
// A replay gets one more call if an operator has confirmed that the last one was not applied; see [headers.Address].
//
// Unknown outcomes in a row slow their partition down, to at most one call per Config.MaxBackoff, until one succeeds.
// Records wait while the store is down. The store must have a positive [dedup.Guard.Retention].
// The program examples/charges shows how to mark the errors of an HTTP request.
func AtMostOnce(store dedup.Store, handle func(context.Context, Record) error) Handler {
	return guarded(store, dedup.FailClosed, atMostOnce, handle)
}

// guarded returns a handler for effects outside the store.
func guarded(
	store dedup.Store, policy dedup.FailurePolicy, guarantee guarantee, handle func(context.Context, Record) error,
) Handler {
	if handle == nil {
		return Handler{invalid: errNoFunction}
	}
	store, err := bounded(store, guarantee)
	if err != nil {
		return Handler{invalid: err}
	}
	guard, err := dedup.NewGuard(store, policy, dedup.Now)
	if err != nil {
		return Handler{invalid: err}
	}
	if guarantee == atMostOnce && guard.Retention() <= 0 {
		return Handler{invalid: errVolatile}
	}
	h := Handler{guarantee: guarantee, store: store, dedupTTL: guard.CompletionTTL(), failOpen: policy == dedup.FailOpen}
	h.lifetimes, _ = dedup.LifetimesOf(store)
	h.ttl, h.keepsResults = finite(cmp.Or(guard.Retention(), h.lifetimes.TTL)), dedup.KeepsResults(store)
	h.isLocal = dedup.IsLocal(store)
	h.attempt = func(w *worker, tasks []*task) error { return w.attemptGuarded(guard, tasks[0], handle) }
	return h
}

// bounded adds a timeout to a store that can block.
func bounded(store dedup.Store, guarantee guarantee) (dedup.Store, error) {
	if _, inMemory := store.(interface{ NeverBlocks() }); inMemory {
		return store, nil
	}
	timeout := storeTimeout
	if guarantee == atMostOnce {
		// A claim that times out may still succeed, and then looks like an interrupted call. So wait while it is of use.
		lifetimes, _ := dedup.LifetimesOf(store)
		timeout = max(timeout, lifetimes.Lease)
	}
	return dedup.WithTimeout(store, timeout)
}

func (w *worker) attemptGuarded(guard *dedup.Guard, t *task, handle func(context.Context, Record) error) (err error) {
	effect := func(_ context.Context, token dedup.Token) (_ []byte, err error) {
		if w.Handler.guarantee == atMostOnce {
			w.claimed.Store(new(t.storeKey)) // before checkNew, so that an audit either stops the call or knows of it
			defer func() {
				if err != nil && !w.Handler.maybeApplied(err) { // The guard releases the claim.
					w.claimed.Store(nil)
				}
			}()
		}
		if err := w.checkNew(t); err != nil {
			return nil, NotApplied(err)
		}
		t.token = token
		if err := w.call(t, func(ctx context.Context) error { return handle(ctx, t.public()) }); err != nil {
			return nil, err
		}
		return w.successResult(t), nil
	}
	var verdict dedup.Verdict
	var result []byte
	if w.Handler.guarantee == atMostOnce {
		// The guard would judge the record's age by today's TTL alone, so checkNew does that instead.
		verdict, result, err = guard.DoAtMostOnce(w.work, t.storeKey, dedup.MaxTime, effect)
	} else {
		verdict, result, err = guard.Do(w.work, t.storeKey, effect)
	}
	switch {
	case verdict == dedup.Wait:
		return err
	case verdict == dedup.Skipped && (w.Handler.guarantee == atMostOnce || outcomeOf(result).Kind == outcome.Unknown):
		return w.recall(t)
	case verdict == dedup.Skipped:
		if w.isDuplicate(t, w.tagOf(t, result)) {
			w.finish(Duplicate, t)
		}
		return nil
	}
	t.completed = verdict == dedup.Applied
	w.finish(Processed, t)
	if verdict == dedup.Unprotected && !w.Handler.failOpen {
		err = w.retryCompletion(t, result)
	}
	if err != nil {
		w.log(slog.LevelWarn, "record processed, but a duplicate is possible", &t.record, "error", err)
	}
	return nil
}

// retryCompletion records an effect once the store is back, so that an outage causes no duplicate.
func (w *worker) retryCompletion(t *task, result []byte) (err error) {
	w.insist(t, "the dedup store", func(t *task) error {
		err = w.Handler.store.Complete(w.work, t.storeKey, t.token, result, dedup.Now())
		if errors.Is(err, dedup.ErrLost) {
			return nil
		}
		return storeError(err)
	})
	return err
}

// A TxStore commits claims and their effects in one transaction. The Store of package postgres is a
// TxStore[postgres.Tx], and documents the methods.
type TxStore[Tx any] interface {
	dedup.Store
	Transact(ctx context.Context, keys []dedup.Key, now dedup.Time, effect func(tx Tx, fresh []int) error) error
	TransactWithResult(
		ctx context.Context, keys []dedup.Key, result []byte, now dedup.Time, effect func(tx Tx, fresh []int) error,
	) (others map[string][]byte, err error)
	MaxTransactions() int
	Retention() time.Duration
}

// ExactlyOnce calls handle in the transaction that writes the dedup key. Changes made through the transaction
// are committed once per key within the TTL of the store. The handler cannot commit. It returns nil for a
// commit, and an error for a rollback. Anything that it does outside the transaction can happen repeatedly.
//
// A record that may come again after its ID has expired, as after a reset of the offsets, is dead-lettered with an
// unknown outcome. If the database loses transactions, [Run] returns a [RewindError].
//
// Records wait while the store is down. A statement that fails because of the server, a pooler or the connection uses
// no attempt, whatever handle returns. Nor does a deadlock or a lock timeout. Config.Timeout and statement_timeout use one.
func ExactlyOnce[Tx any](store TxStore[Tx], handle func(context.Context, Tx, Record) error) Handler {
	if handle == nil {
		return Handler{invalid: errNoFunction}
	}
	return ExactlyOnceBatch(store, 1, func(ctx context.Context, tx Tx, records []Record) error {
		return handle(ctx, tx, records[0])
	})
}

// ExactlyOnceBatch is like [ExactlyOnce], but calls handle with 1 to size records in one transaction. A size of
// 500 suits most tables. The records are of one partition, in the order of their offsets, and without duplicates.
// A batch does not wait for more records to arrive.
//
// After an error of handle, the batch is rolled back and tried again in halves. So the error need not say which record
// caused it. Only a record that fails alone is retried, dead-lettered or, after [ErrSkip], skipped. With
// Config.Concurrency, the other keys of the batch do not wait for its retries. If a batch takes a second or more to
// fail, its records are tried one by one instead.
//
// Batches run in parallel, and a deadlock between two costs a second. If they can update the same rows, lock those
// in a fixed order first, with SELECT … ORDER BY id FOR UPDATE.
func ExactlyOnceBatch[Tx any](store TxStore[Tx], size int, handle func(context.Context, Tx, []Record) error) Handler {
	switch {
	case store == nil:
		return Handler{invalid: errors.New("the store is nil")}
	case handle == nil:
		return Handler{invalid: errNoFunction}
	case size < 1:
		return Handler{invalid: fmt.Errorf("the batch size is %d: must be positive, such as 500", size)}
	}
	h := Handler{guarantee: exactlyOnce, dedupTTL: store.Retention(), batchSize: size}
	h.ttl, h.keepsResults = finite(store.Retention()), true
	h.store, h.invalid = bounded(store, exactlyOnce) // for the calls outside a transaction
	h.lifetimes, _ = dedup.LifetimesOf(store)
	h.transactions = store.MaxTransactions()
	h.attempt = func(w *worker, tasks []*task) error { return attemptInTransaction(w, store, tasks, handle) }
	return h
}

// errUncovered rolls back a transaction with tasks that need dead letters.
var errUncovered = errors.New("the store does not cover a record of the batch")

func attemptInTransaction[Tx any](
	w *worker, store TxStore[Tx], tasks []*task, handle func(context.Context, Tx, []Record) error,
) (err error) {
	var processed []*task
	effect := func(tx Tx, fresh []int) error {
		var records []Record
		for _, i := range fresh {
			processed = append(processed, tasks[i])
			records = append(records, tasks[i].public())
		}
		if err := w.checkAllNew(processed); err != nil {
			return err
		}
		return w.call(processed[0], func(ctx context.Context) error {
			err := handle(ctx, tx, records)
			// A late call fails even if it succeeds, because the server may have ended its transaction.
			return cmp.Or(err, ctx.Err())
		})
	}
	keys := make([]dedup.Key, len(tasks))
	for i, t := range tasks {
		keys[i] = t.storeKey
	}
	var others map[string][]byte
	if w.tag() != "" || w.comparesTags() || w.auditor.view.Load().Topics[w.id.topic].HasRounds {
		others, err = store.TransactWithResult(w.owned, keys, w.successResult(tasks[0]), dedup.Now(), effect)
	} else {
		err = store.Transact(w.owned, keys, dedup.Now(), effect)
	}
	switch {
	case errors.Is(err, errUncovered):
		return nil
	case errors.Is(err, dedup.ErrAborted):
		return handlerError{err}
	case err != nil:
		return err
	}
	for _, t := range processed {
		t.completed = true
	}
	w.finish(Processed, processed...)
	if len(processed) < len(tasks) {
		return w.finishKnown(tasks, others)
	}
	return nil
}

// finishKnown ends the tasks of a batch whose keys were done. Results has those that differ from the batch's own.
func (w *worker) finishKnown(tasks []*task, results map[string][]byte) (err error) {
	var duplicates []*task
	for _, t := range tasks {
		switch result, differs := results[string(t.storeKey)]; {
		case t.finished:
		case outcomeOf(result).Kind == outcome.Unknown: // The handler has replaced AtMostOnce.
			err = cmp.Or(err, w.recall(t))
		case !differs || w.isDuplicate(t, w.tagOf(t, result)):
			duplicates = append(duplicates, t)
		}
	}
	w.finish(Duplicate, duplicates...)
	return err
}

// outcomeOf returns the outcome of a key that is done.
func outcomeOf(result []byte) outcome.Outcome {
	return outcome.Of(dedup.Record{Outcome: dedup.Done, Result: result})
}

// checkAllNew is like checkNew for a batch. It fails each task that the store does not cover, and then returns errUncovered.
func (w *worker) checkAllNew(tasks []*task) (err error) {
	for _, t := range tasks {
		switch doubt := w.checkNew(t); {
		case errors.Is(doubt, dedup.ErrUnknownOutcome):
			t.fail(deadletter.UnknownOutcome, doubt)
			err = errUncovered
		case doubt != nil:
			return doubt
		}
	}
	return err
}
