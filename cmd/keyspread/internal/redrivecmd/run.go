package redrivecmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
	"unique"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/time/rate"

	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/consumer/outcome"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/serde"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/partition"
)

// RunOptions configures [Topic.Run]. Store, Schema and Rate are required.
type RunOptions struct {
	Filter
	// Execute sends the records. Without it, Run changes only the queue, which must then be in memory.
	Execute bool
	Rate    float64 // records sent per second, at most

	Store     *Store          // the consumer's dedup store
	Schema    serde.Validator // the consumer's current schema
	SchemaID  int             // its ID in the Schema Registry, if any, for transformed values in the wire format
	Transform *Transform      // if set, converts JSON values that fail the schema check

	// OriginalTopic is the topic of the dead letters whose format is unknown. Without it they are not checked.
	OriginalTopic string

	// Key and TTL give the dedup key and the store's TTL for records whose headers do not have them.
	// Key returns nil if a record has no key. TTL is [dedup.Forever] if the store has none.
	// A store with a lookup always needs TTL.
	Key func(*kgo.Record) ([]byte, error)
	TTL time.Duration

	// NotApplied, if set, selects the unsafe records instead of the approved ones. It says who has confirmed
	// that their effects were not applied.
	NotApplied *journal.Decision

	// OtherGroups are the groups that may receive the replays, besides the one that failed.
	OtherGroups Groups

	Progress func(done float64) // if set, receives the finished share of the records

	// rehearsal makes a dry run only find out whether Execute would end in a [Refusal]. It then has no result.
	rehearsal bool
}

type run struct {
	*Topic
	RunOptions
	result   *Result
	target   *target
	refusal  *Refusal // nil if the run may send
	store    *readOnly
	producer *kgo.Client
	limiter  *rate.Limiter
	started  time.Time
	sent     bool // the previous record was sent

	// These hold other dead letters by their effect.
	maybeApplied map[digest]*letter // archived by an operator, or with an unknown outcome
	replayed     map[digest]*letter // nil if the consumer is certain to skip a duplicate
	waiting      map[digest]*letter // Another journal has replayed it, and the replay is unconsumed.
	bounces      map[digest][]*letter
	latest       map[digest]*letter // of those that were unresolved, the one that was produced last

	corrections map[*letter]string // the ID of an unconsumed record that may correct the dead letter

	unconsumed map[string]bool // IDs of dead letters whose replays wait in the topic
	otherKey   *letter         // Its dedup key is not what RunOptions.Key gives.
	firstKey   dedup.Key       // of the first replay
}

// maxExamples limits the examples of a transform.
const maxExamples = 3

// Run checks the approved records that match the filter, in the order of their offsets in each original partition.
// It sends those that pass to their original partitions with their key, value and headers, and archives those that
// are done. A record that is [Incompatible], [NotChecked] or [Blocked] keeps its state. Run keeps only a few payloads
// in memory.
//
// Run changes nothing if the store is another consumer's. In place of its first send, it returns a [*Refusal] if the
// options do not name the topic's other groups. It stops at an error of the store, the journal or the
// connection. It can be repeated after an error or a crash, and then looks for the interrupted record in its topic.
func (t *Topic) Run(ctx context.Context, o RunOptions) (*Result, error) {
	if !o.Execute && t.queue.Journaled() {
		return nil, errors.New("a dry run would journal records as replayed; load the queue with journal.Read")
	}
	r := &run{
		Topic: t, RunOptions: o, result: t.result(Run, nil), started: time.Now(),
		store: &readOnly{ttl: dedup.Forever}, limiter: rate.NewLimiter(rate.Limit(o.Rate), 1),
	}
	r.limiter.Allow() // The first record does not wait.
	if o.Store.Lookup != "" {
		r.store.ttl = o.TTL
	}
	letters, err := r.selectLetters()
	if err != nil {
		return nil, err
	}
	if err := r.prepare(ctx, letters); err != nil || r.rehearsal && r.refusal == nil {
		return nil, err
	}
	// The broker enforces the size limit, after compression. Every client can read gzip.
	if r.producer, err = kgo.NewClient(append(t.client.Opts(), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(0), kgo.ProducerBatchMaxBytes(64<<20), kgo.ProducerBatchCompression(kgo.GzipCompression()),
	)...); err != nil {
		return nil, err
	}
	defer r.producer.Close()
	err = r.eachPayload(ctx, letters, func(p *payload) error {
		if o.Progress != nil {
			o.Progress(float64(len(r.result.Records)+1) / float64(len(letters)))
		}
		return r.report(p, r.replay(ctx, p))
	})
	if refusal, ok := errors.AsType[*Refusal](err); ok {
		return nil, exit.UsageError(refusal)
	}
	if err != nil {
		return nil, fmt.Errorf("stopped after %d of %d records; repeat the command to resume: %w",
			len(r.result.Records), len(letters), err)
	}
	r.doubtStore(letters)
	return r.result, nil
}

// doubtStore warns if the idempotency check gave only one answer, as it would with a wrong table or key.
func (r *run) doubtStore(letters []*letter) {
	done := 0
	for _, l := range letters {
		if r.state(l.id).Disposition == journal.AlreadyDone {
			done++
		}
	}
	switch {
	case done > 1 && done == len(letters):
		r.note(finding.Finding{Code: UnverifiedStore, Count: int64(done)})
	case done == 0 && r.firstKey != nil && r.Store.Lookup != "":
		r.note(finding.Finding{Code: UnverifiedStore, Name: partition.KeyName(partition.Raw.Text(r.firstKey))})
	}
}

func (r *run) note(findings ...finding.Finding) {
	r.result.Findings = append(r.result.Findings, findings...)
}

// These errors concern only one record, which keeps its state.
type (
	notChecked   struct{ error }
	blocked      struct{ error }
	incompatible struct{ error }
)

// report adds the outcome of a replay to the result. It returns an error that concerns more than this record.
func (r *run) report(p *payload, err error) error {
	o := r.outcome(p.letter)
	record := r.state(p.id)
	if record.InDoubt() || r.NotApplied != nil {
		key, _ := r.dedupKey(p)
		o.Key = partition.Raw.Text(key)
	}
	if record.State == journal.Replayed && r.firstKey == nil {
		r.firstKey, _ = r.dedupKey(p)
	}
	if cause, ok := errors.AsType[notChecked](err); ok {
		o.State = NotChecked
		o.Reason = unique.Make(cause.Error()).Value()
	} else if cause, ok := errors.AsType[incompatible](err); ok {
		o.State = Incompatible
		o.Reason = unique.Make(cause.Error()).Value()
	} else if cause, ok := errors.AsType[blocked](err); ok {
		o.State = Blocked
		o.Reason = cause.Error()
	} else if err != nil {
		return err
	}
	r.result.Records = append(r.result.Records, o)
	return nil
}

func (r *run) replay(ctx context.Context, p *payload) error {
	// Waiting before the checks keeps their results fresh. Only records that were sent count towards the rate.
	if r.sent {
		if err := r.limiter.Wait(ctx); err != nil {
			return err
		}
	}
	r.sent = false
	if ctx.Err() != nil || !r.state(p.id).Unresolved() { // An interrupted run may have sent it.
		return ctx.Err()
	}
	message, err := r.message(p)
	if err != nil {
		return notChecked{err}
	}
	if !p.from.known() { // Until it passes the schema check, the value may be an envelope with an ID of its own.
		if _, err := r.checkSchema(ctx, p); err != nil {
			return err
		}
	}
	if r.store.fate, err = r.Store.fateOf(ctx, message.Key, p.round); err != nil {
		return err
	}
	cover, err := r.coverOf(ctx, r.Store, p.writer) // after the read, because the server can change during a run
	if err != nil {
		return err
	}
	if cover.isOfAnotherTopic(p.letter, r.store.fate) {
		r.store.fate = fate{}
	}
	message.NotBefore = cover.Earliest(recordOf(p.letter))
	message.MaybeApplied = cmp.Or(message.MaybeApplied, cover.doubt(recordOf(p.letter)))
	if err := r.checkNewest(p.letter, r.store.fate); err != nil {
		return blocked{err}
	}
	// The dead letter of an undecodable duplicate, for example, does not show what happened to the event.
	if r.store.fate.Kind == outcome.Unknown && r.store.fate.round == p.round {
		message.MaybeApplied = "the dedup store has an attempt that ended without a result"
	}
	message.Settled = r.store.fate.settled
	message.Veto = func() error { return r.veto(ctx, p) }
	replayer, err := journal.NewReplayer(r.queue, r.store, journal.ReplayerOptions{
		Actor: actor, Clock: r.Now, Retention: r.TTL,
		Schema: func([]byte) (journal.SchemaResult, error) { return r.checkSchema(ctx, p) },
	})
	if err != nil {
		return err
	}
	send := func(ctx context.Context, value []byte) error { return r.send(ctx, p, value) }
	if r.NotApplied != nil {
		_, err = replayer.ReplayUnsafe(ctx, p.id, *r.NotApplied, message, send)
	} else {
		_, err = replayer.Replay(ctx, p.id, message, send)
	}
	if errors.Is(err, dedup.ErrInProgress) {
		return notChecked{errors.New("a consumer holds a claim on the dedup key; repeat the command after its lease expires")}
	}
	r.remember(p.letter)
	return err
}

// checkNewest returns an error if an event that is not applied has had another attempt since its dead letter.
// An approval, or evidence that the effect was not applied, says nothing about that attempt.
func (r *run) checkNewest(l *letter, f fate) error {
	newest := l
	for _, other := range r.bounces[l.effect] {
		if other.supersedes(newest) {
			newest = other
		}
	}
	switch {
	case f.Kind == outcome.Applied:
		return nil
	case f.round > newest.round:
		return errors.New("a replay of it has failed since; repeat the command to find the newer dead letter")
	case newest != l:
		return fmt.Errorf("a replay of it has failed since; decide on the newer dead letter %s", newest.id)
	}
	return nil
}

// message completes a payload with its effect and its partition, and returns what the checks need.
func (r *run) message(p *payload) (m journal.Message, err error) {
	if m.Key, err = r.dedupKey(p); err != nil {
		return m, err
	}
	if cmp.Or(r.state(p.id).Failure.Retention, r.TTL) == 0 {
		return m, errors.New("the headers do not have the TTL of the dedup store; give it with --ttl")
	}
	if p.headers.Partition, err = r.target.partitionOf(p); err != nil {
		return m, err
	}
	p.effect = p.effectOf(m.Key)
	if r.Store.Lookup == "" {
		m.Key = dedup.Scoped(p.scope, m.Key)
	}
	m.Unsent = true // See confirmSent.
	m.Payload = p.record.Value
	m.Origin = toTime(p.headers.Produced)
	switch other := r.maybeApplied[p.effect]; {
	case p.store != "" && p.store == r.Store.Lost:
		m.MaybeApplied = "the consumer has lost its dedup store since"
	case p.inDoubt:
		m.MaybeApplied = "a request of the consumer timed out"
	case !p.keyed && r.otherKey != nil:
		m.MaybeApplied = fmt.Sprintf("--key does not give the consumer's dedup key, as %s shows", r.otherKey.id)
	case other != nil && other.inDoubt:
		m.MaybeApplied = fmt.Sprintf("its duplicate %s has an unknown outcome", other.id)
	case other != nil:
		m.MaybeApplied = fmt.Sprintf("an operator archived its duplicate %s", other.id)
	}
	return m, dedup.CheckKey(m.Key)
}

// dedupKey returns the key without a scope. An application's own table can have another key than the dedup store.
func (r *run) dedupKey(p *payload) (dedup.Key, error) {
	switch {
	case p.err != nil:
		return nil, p.err
	case r.usesHeaderKey(p.letter):
		return p.headers.DedupKey, nil
	}
	return r.keyOf(p.record)
}

func (r *run) usesHeaderKey(l *letter) bool { return l.keyed && (r.Key == nil || r.Store.Lookup == "") }

func (r *run) keyOf(record *kgo.Record) (dedup.Key, error) {
	if r.Key == nil {
		return nil, errors.New("the headers do not have the dedup key; give its field with --key, such as value:id")
	}
	key, err := r.Key(record)
	if err == nil && len(key) == 0 {
		err = errors.New("--key finds no value; check the name of the field")
	}
	return bytes.Clone(key), err
}

// veto returns an error if the replay of a record that has passed both checks would do harm.
func (r *run) veto(ctx context.Context, p *payload) error {
	// The consumer applies the first version that it gets, and would drop a correction as a duplicate.
	if later := r.latest[p.effect]; later != nil && later.corrects(p.letter) && r.state(later.id).Unresolved() {
		return blocked{fmt.Errorf("%s is a later record with the same dedup key and another value; "+
			"replay or archive that record first", later.id)}
	}
	if later := r.corrections[p.letter]; later != "" {
		return blocked{fmt.Errorf("the later record %s may correct it; repeat the command once the group has committed "+
			"that record, or tell the two apart by their dedup keys, as with --key value:id", later)}
	}
	if other := r.replayed[p.effect]; other != nil && !r.isOver(other, p.letter) {
		return blocked{fmt.Errorf("its duplicate %s is replayed; repeat the command once that is processed", other.id)}
	}
	if r.unconsumed[p.id] {
		return blocked{errors.New("a run with another journal has replayed it; use that journal")}
	}
	// A consumer writes the dead letter of a replay before it commits the replay.
	if other := r.waiting[p.effect]; other != nil && p.replayOf != other.id && p.round <= other.round {
		return blocked{fmt.Errorf("a run with another journal has replayed its duplicate %s; use that journal", other.id)}
	}
	if err := r.checkCompaction(ctx, p); err != nil {
		return err
	}
	return r.checkGroups()
}

// checkCompaction returns an error if a replay would replace a later record of its key.
func (r *run) checkCompaction(ctx context.Context, p *payload) error {
	if !r.target.compacted {
		return nil
	}
	if r.Execute {
		if err := r.target.catchUp(ctx); err != nil {
			return err
		}
	}
	if err := r.target.checkLatest(p); err != nil {
		return blocked{err}
	}
	return nil
}

// isOver reports whether the replay of one dead letter is known to be over, as far as another of the same effect is
// concerned. If another version of the event has bounced, checkNewest has ruled out an unknown outcome.
func (r *run) isOver(replayed, l *letter) bool {
	record := r.state(replayed.id)
	otherVersion := l.keyed && l.value != replayed.value
	return otherVersion && record.Disposition == journal.Bounced || r.isBounce(l, record)
}

// isBounce reports whether a dead letter stems from the replay of another one with the same effect.
func (r *run) isBounce(l *letter, replayed journal.Record) bool {
	record := r.state(l.id)
	if l.from.known() || l.replayOf != "" {
		return record.Replays > replayed.Replays
	}
	// An unknown format may drop our headers. The replay must then have been consumed, and the approval be later.
	return !r.unconsumed[replayed.ID] && record.Since > replayed.Since
}

func (r *run) send(ctx context.Context, p *payload, value []byte) error {
	if !r.Execute {
		if len(r.result.Examples) < maxExamples && !bytes.Equal(value, p.record.Value) {
			r.result.Examples = append(r.result.Examples, Example{p.id, jsonOf(p.record.Value), jsonOf(value)})
		}
		return nil
	}
	replay := headers.Replay(p.id, p.record, p.headers)
	replay.Value = value
	// A dead letter of an unknown format can be from any group.
	address := headers.Address{
		Group: p.group, Scope: p.scope, Round: p.headers.Round, Shared: r.target.compacted || !p.from.known(),
	}
	if r.NotApplied != nil {
		address.NotApplied = r.started
	}
	// A decision passes only the unknown outcome that its own dead letter reports. The operator may not know of another.
	if r.NotApplied != nil && p.inDoubt {
		address.Round++
	}
	headers.SetAddress(replay, address)
	r.sent = true
	return r.produce(ctx, replay)
}

func (r *run) produce(ctx context.Context, replay *kgo.Record) error {
	// An idempotent producer does not give up on a request that it has sent, so ProduceSync could wait forever.
	ctx, cancel := context.WithTimeout(ctx, r.client.Timeout)
	defer cancel()
	done := make(chan error, 1)
	r.producer.Produce(ctx, replay, func(_ *kgo.Record, err error) { done <- err })
	var err error
	select {
	case err = <-done:
	case <-ctx.Done():
		err = ctx.Err()
	}
	switch {
	case errors.Is(err, kerr.MessageTooLarge):
		return notChecked{fmt.Errorf("the record is too large for topic %q; raise its max.message.bytes", r.target.name)}
	case errors.Is(err, kerr.InvalidRecord):
		return notChecked{fmt.Errorf("topic %q rejects the record: %w", r.target.name, err)}
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return fmt.Errorf("not authorised to write to topic %q; add the Write ACL", r.target.name)
	case err != nil:
		return fmt.Errorf("produce to topic %q: %w", r.target.name, r.client.Explain(err, r.target.name))
	}
	return nil
}
