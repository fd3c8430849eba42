package redrive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/time/rate"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/serde"
)

// RunOptions configures [Topic.Run]. Store, Schema and Rate are required.
type RunOptions struct {
	Filter
	// Execute sends the records. Without it, Run changes only the queue, which must then be in memory.
	Execute bool
	Rate    float64 // records sent per second, at most

	Store  *Store          // the consumer's dedup store
	Schema serde.Validator // the consumer's current schema

	// Key and TTL give the dedup key and the store's TTL for records whose headers do not have them.
	// Key returns nil if a record has no key. TTL is [dedup.Forever] if the store has none.
	// Run adds the scope from the record's headers, if any, to the key.
	Key func(*kgo.Record) ([]byte, error)
	TTL time.Duration

	// NotApplied, if set, selects the unsafe records instead of the approved ones. It says who has confirmed
	// that their effects were not applied.
	NotApplied *deadletter.Decision

	Progress func(done float64) // if set, receives the finished share of the records
}

type run struct {
	*Topic
	RunOptions
	producer     *kgo.Client
	replayer     *deadletter.Replayer
	maybeApplied map[string]string
	limiter      *rate.Limiter
	sent         bool           // the previous record was sent
	partitions   map[string]int // of the original topics
}

// Run checks the approved records that match the filter, in the order of their original offsets. It sends those
// that pass to their original partitions with their key, value and headers, and archives those that fail.
// A record for which a check cannot be made stays approved and is reported as [NotChecked]. So does a
// [headers.Reference] whose original is no longer in its topic.
//
// Run stops at an error of the store, the journal or the connection. It can be repeated after an error or a crash.
// It may then send the interrupted record a second time, which the consumer skips as a duplicate.
func (t *Topic) Run(ctx context.Context, o RunOptions) (*Result, error) {
	if !o.Execute && t.queue.Journaled() {
		return nil, errors.New("a dry run would journal records as replayed; load the queue with deadletter.Read")
	}
	letters, err := t.findReplays(ctx, o)
	if err != nil {
		return nil, err
	}
	r := &run{
		Topic: t, RunOptions: o, limiter: rate.NewLimiter(rate.Limit(o.Rate), 1),
		partitions: map[string]int{}, maybeApplied: t.findMaybeApplied(),
	}
	r.limiter.Allow() // The first record does not wait.
	// The broker enforces the size limit, after compression. Every client can read gzip.
	if r.producer, err = kgo.NewClient(append(t.client.Opts(), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(0), kgo.ProducerBatchMaxBytes(64<<20), kgo.ProducerBatchCompression(kgo.GzipCompression()),
	)...); err != nil {
		return nil, err
	}
	defer r.producer.Close()
	r.replayer, err = deadletter.NewReplayer(t.queue, &readOnly{Store: o.Store.store, history: o.Store.history},
		deadletter.ReplayerOptions{Actor: actor, Schema: r.checkSchema, Clock: t.Now, Retention: o.TTL})
	if err != nil {
		return nil, err
	}
	result := t.result(DryRun, nil)
	result.Findings = append(result.Findings, o.Store.findings...)
	if o.Execute {
		result.Action = Execute
	}
	for i, l := range letters {
		err := r.replay(ctx, l)
		outcome := t.outcome(l)
		if cause, ok := errors.AsType[notChecked](err); ok {
			outcome.State = NotChecked
			outcome.Reason = cause.Error()
		} else if err != nil {
			return nil, fmt.Errorf("stopped after %d of %d records; repeat the command to resume: %w", i, len(letters), err)
		}
		result.Records = append(result.Records, outcome)
		if o.Progress != nil {
			o.Progress(float64(i+1) / float64(len(letters)))
		}
	}
	notDone := func(l *letter) bool { return t.state(l.id).Disposition != deadletter.AlreadyDone }
	if len(letters) > 1 && !slices.ContainsFunc(letters, notDone) {
		result.Findings = append(result.Findings, finding.Finding{Code: AllDone})
	}
	return result, nil
}

// findReplays returns the selected records with their payloads.
func (t *Topic) findReplays(ctx context.Context, o RunOptions) ([]*letter, error) {
	eligible := deadletter.Record.Approved
	if o.NotApplied != nil {
		eligible = unsafe
	}
	letters, err := t.find(o.Filter, eligible)
	if err != nil || len(letters) == 0 {
		return nil, err
	}
	var first *letter // that has a group
	var topic string
	byID := map[string]*letter{}
	for _, l := range letters {
		if l.Group != "" {
			first = cmp.Or(first, l)
			if !sameConsumer(first, l) {
				return nil, fmt.Errorf("the records are from the groups %q and %q, and each can have its own dedup store; "+
					"replay one at a time, as with --group %[1]q", first.Group, l.Group)
			}
		}
		if topic = cmp.Or(topic, l.Topic); l.Topic != "" && l.Topic != topic {
			return nil, fmt.Errorf("the records are from the topics %q and %q, and each has its own schema; "+
				"replay one at a time, as with --source %[1]q", topic, l.Topic)
		}
		byID[l.id] = l
	}
	_, _, err = scan.Records(ctx, t.client, t.name, func(r *kgo.Record) {
		if l := byID[t.idOf(r)]; l != nil {
			l.record = r
		}
	})
	slices.SortStableFunc(letters, func(a, b *letter) int { return cmp.Compare(a.Offset, b.Offset) })
	return letters, err
}

// sameConsumer reports whether two dead letters are from one group, which may have been renamed between them.
// Unrelated groups can choose the same scope if they have different stores.
func sameConsumer(a, b *letter) bool {
	return a.Group == b.Group || a.Scope != "" && a.Scope == b.Scope && a.Store == b.Store
}

// identity is equal for two dead letters of the same effect. A consumer writes a second one if the producer sent a
// duplicate, or if it crashed before its commit.
func (l *letter) identity() string {
	scope := cmp.Or(l.Scope, l.Group)
	if len(l.DedupKey) > 0 {
		return fmt.Sprintf("%q %q", scope, l.DedupKey)
	}
	return fmt.Sprintf("%q %s/%d/%d", scope, l.Topic, l.Partition, l.Offset)
}

// findMaybeApplied returns, by identity, why an effect may have been applied although the store does not show it.
func (t *Topic) findMaybeApplied() map[string]string {
	maybeApplied := map[string]string{}
	for _, l := range t.letters {
		switch r := t.state(l.id); {
		case r.Disposition == deadletter.Refused:
			maybeApplied[l.identity()] = fmt.Sprintf("an operator archived its duplicate %s", l.id)
		case l.Class == deadletter.UnknownOutcome && r.State != deadletter.Replayed:
			maybeApplied[l.identity()] = fmt.Sprintf("its duplicate %s has an unknown outcome", l.id)
		}
	}
	return maybeApplied
}

// A notChecked error says why one record could not be checked, or does not fit its topic.
type notChecked struct{ error }

func (r *run) replay(ctx context.Context, l *letter) error {
	// Waiting before the checks keeps their results fresh. Only records that were sent count towards the rate.
	if r.sent {
		if err := r.limiter.Wait(ctx); err != nil {
			return err
		}
	}
	r.sent = false
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if l.invalid {
		return r.archiveMalformed(l, l.Error)
	} else if l.record == nil {
		return notChecked{errors.New("the topic has just deleted the record")}
	}
	if l.Reference != "" {
		original, err := r.original(ctx, l)
		if err != nil {
			return err
		}
		resolved := *l // Originals are large, so only one is in memory at a time.
		resolved.record = original
		l = &resolved
	}
	if i := slices.IndexFunc(l.record.Headers, isSchemaID); i >= 0 {
		if _, err := r.Schema(l.record.Value); err != nil {
			return notChecked{fmt.Errorf("a schema ID in the header %q is not supported", l.record.Headers[i].Key)}
		}
	}
	key, err := r.storeKey(l)
	if err != nil {
		if _, invalid := r.Schema(l.record.Value); errors.Is(invalid, serde.ErrIncompatible) {
			return r.archiveMalformed(l, "no dedup key, and "+invalid.Error())
		}
		return notChecked{err}
	}
	if cmp.Or(r.state(l.id).Failure.Retention, r.TTL) == 0 {
		return notChecked{errors.New("the headers do not have the TTL of the dedup store; give it with --ttl")}
	}
	if err := r.checkPartition(ctx, l); err != nil {
		return err
	}
	message := deadletter.Message{Key: key, Payload: l.record.Value, MaybeApplied: r.maybeApplied[l.identity()]}
	send := func(ctx context.Context, _ []byte) error { return r.send(ctx, l) }
	if r.NotApplied != nil {
		_, err = r.replayer.ReplayUnsafe(ctx, l.id, *r.NotApplied, message, send)
	} else {
		_, err = r.replayer.Replay(ctx, l.id, message, send)
	}
	if errors.Is(err, dedup.ErrInProgress) {
		return notChecked{errors.New("a consumer holds a claim on the dedup key; repeat the command after its lease expires")}
	}
	return err
}

// original reads the record that a reference refers to.
func (r *run) original(ctx context.Context, l *letter) (*kgo.Record, error) {
	unavailable := func(cause error) error {
		return notChecked{fmt.Errorf("the dead letter only refers to offset %d of partition %d of topic %q: %w; "+
			"if it is lost, get it from its producer and archive the dead letter", l.Offset, l.Partition, l.Topic, cause)}
	}
	original, err := scan.Record(ctx, r.client, l.Topic, l.Partition, l.Offset)
	switch {
	case errors.Is(err, scan.ErrNoRecord):
		return nil, unavailable(err)
	case errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.InvalidTopicException):
		return nil, unavailable(errors.New("this cluster has no such topic"))
	case err != nil:
		return nil, fmt.Errorf("read the original of %s: %w", l.id, err)
	case !l.RefersTo(original):
		return nil, unavailable(errors.New("the record there has another checksum, as when a topic is created again"))
	}
	return original, nil
}

// isSchemaID recognises the headers in which the Confluent and Apicurio serialisers can put a schema ID. The value
// is then not in the wire format, and would look malformed.
func isSchemaID(h kgo.RecordHeader) bool {
	return h.Key == "__value_schema_id" || h.Key == "apicurio.value.globalId" || h.Key == "apicurio.value.contentId"
}

func (r *run) archiveMalformed(l *letter, reason string) error {
	return r.queue.Archive([]string{l.id}, deadletter.Malformed, actor, reason, r.Now())
}

// storeKey returns the key under which the consumer's store would have the record.
func (r *run) storeKey(l *letter) (dedup.Key, error) {
	key, err := r.dedupKey(l)
	if err != nil {
		return nil, err
	}
	key = dedup.Scoped(l.Scope, key)
	return key, dedup.CheckKey(key)
}

func (r *run) dedupKey(l *letter) (dedup.Key, error) {
	if len(l.DedupKey) > 0 {
		return l.DedupKey, nil
	}
	if r.Key == nil {
		return nil, errors.New("the headers do not have the dedup key; give its field with --key, such as value:id")
	}
	key, err := r.Key(l.record)
	if err == nil && len(key) == 0 {
		err = errors.New("--key finds no value; check the name of the field")
	}
	return key, err
}

// checkPartition checks that the original partition exists, so that a dry run reports it too.
func (r *run) checkPartition(ctx context.Context, l *letter) error {
	n, known := r.partitions[l.Topic]
	if !known {
		m, err := r.client.Topic(ctx, l.Topic)
		if err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) && !errors.Is(err, kerr.InvalidTopicException) {
			return err
		}
		n = len(m.Topics[l.Topic].Partitions)
		r.partitions[l.Topic] = n
	}
	if int(l.Partition) >= n {
		return notChecked{fmt.Errorf("this cluster has no topic %q with a partition %d", l.Topic, l.Partition)}
	}
	return nil
}

func (r *run) send(ctx context.Context, l *letter) error {
	if !r.Execute {
		return nil
	}
	r.sent = true
	// An idempotent producer does not give up on a request that it has sent, so ProduceSync could wait forever.
	ctx, cancel := context.WithTimeout(ctx, r.client.Timeout)
	defer cancel()
	done := make(chan error, 1)
	r.producer.Produce(ctx, headers.Replay(l.id, l.record, l.Letter), func(_ *kgo.Record, err error) { done <- err })
	var err error
	select {
	case err = <-done:
	case <-ctx.Done():
		err = ctx.Err()
	}
	switch {
	case errors.Is(err, kerr.MessageTooLarge):
		return notChecked{fmt.Errorf("the record is too large for topic %q; raise its max.message.bytes", l.Topic)}
	case errors.Is(err, kerr.InvalidRecord):
		return notChecked{fmt.Errorf("topic %q rejects the record: %w", l.Topic, err)}
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return fmt.Errorf("not authorised to write to topic %q; add the Write ACL", l.Topic)
	case err != nil:
		return fmt.Errorf("produce to topic %q: %w", l.Topic, r.client.Explain(err, l.Topic))
	}
	return nil
}

func (r *run) checkSchema(payload []byte) (deadletter.SchemaResult, error) {
	switch finding, err := r.Schema(payload); {
	case errors.Is(err, serde.ErrIncompatible):
		return deadletter.SchemaResult{Finding: err.Error()}, nil
	case err != nil:
		return deadletter.SchemaResult{}, notChecked{err}
	default:
		return deadletter.SchemaResult{Compatible: true, Finding: finding}, nil
	}
}
