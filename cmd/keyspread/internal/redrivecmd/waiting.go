package redrivecmd

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/outcome"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
	"github.com/keyspread/keyspread/partition"
)

// A record that waits for ever has no dead letter. The group's commit names its dedup key instead; see [consumer.Wait].
// The command competes with the consumer for the claim on that key, so only one of the two can finish the record.

// waitingClass is the class of a record without a dead letter.
const waitingClass deadletter.Class = "waiting"

// The states of a waiting record after [Topic.SettleWaiting].
const (
	Settled        = "settled"          // The handler has not succeeded, and will not be called again.
	SettledInDoubt = "settled-in-doubt" // The handler will not be called again, but one call has an unknown outcome.
	Applied        = "applied"          // The handler has succeeded first.
	Finished       = "finished"         // The consumer had applied or skipped the record before the command began.
)

// A waitingRecord is a record of an original topic, for one consumer group.
type waitingRecord struct {
	id, group, topic string
	position

	key dedup.Key // with its scope; nil if the group has finished the record without any settlement
	// The store has the key under this reference once a settlement has begun. The commit stops naming the key as soon as
	// the record is released, and a repeated command must still say what has become of the record.
	reference dedup.Key
	listed    bool // the commit has the wait
	wait      consumer.Wait
}

// journalID includes the group, because several groups can share a dead-letter topic and wait for the same record.
func (r *waitingRecord) journalID() string { return r.id + "@" + r.group }

var recordID = regexp.MustCompile(`^([\w.-]+)/(\d{1,9})/(\d{1,18})$`)

// parseWaiting returns nil unless the ID is that of a record outside the dead-letter topic.
func (t *Topic) parseWaiting(id, group string) *waitingRecord {
	parts := recordID.FindStringSubmatch(id)
	if parts == nil || parts[1] == t.name {
		return nil
	}
	number, _ := strconv.ParseInt(parts[2], 10, 32) // The pattern limits both numbers.
	offset, _ := strconv.ParseInt(parts[3], 10, 64)
	return &waitingRecord{id: id, group: group, topic: parts[1], position: position{int32(number), offset}}
}

// namesWaiting reports whether a filter names any record outside the dead-letter topic.
func (t *Topic) namesWaiting(f Filter) bool {
	return slices.ContainsFunc(f.IDs, func(id string) bool { return t.parseWaiting(id, f.Group) != nil })
}

// SettleWaiting is like [Topic.Settle] for records that have no dead letter, because keyspread's consumer is still
// trying them. The filter has their group, and IDs such as payments/0/17. The consumer may be running: SettleWaiting
// waits for the end of a call, and the state of each record says who came first.
//
// It changes nothing unless the group's commit lists each unfinished record, with claims in this store. It can be
// repeated after an error or a crash.
func (t *Topic) SettleWaiting(ctx context.Context, store *Store, f Filter, by, reason string) (*Result, error) {
	records, err := t.findWaiting(ctx, store, f)
	if err != nil {
		return nil, err
	}
	result := t.result(SettleWaiting, nil)
	result.Findings = append(result.Findings, store.findings...)
	for i, r := range records {
		o := &Outcome{ID: r.id, Topic: r.topic, Group: r.group, Class: waitingClass}
		o.Key = partition.Raw.Text(dedup.Unscoped(r.key))
		o.State, err = t.release(ctx, store, r)
		if err == nil && (o.State == Settled || o.State == SettledInDoubt) {
			o.Reason = settledReason + reason
			failure := journal.Failure{Class: waitingClass, Service: r.group, Cluster: t.cluster}
			err = t.queue.SettleWaiting(r.journalID(), failure, by, o.Reason, t.Now())
		}
		if err != nil {
			return nil, fmt.Errorf("stopped at the record %q, after %d of %d: %w", r.id, i, len(records), err)
		}
		o.AlreadyApplied = o.State == Applied
		result.Records = append(result.Records, o)
	}
	return result, nil
}

// findWaiting returns the records that a filter names, with their keys.
func (t *Topic) findWaiting(ctx context.Context, store *Store, f Filter) (records []*waitingRecord, _ error) {
	for _, id := range slices.Compact(slices.Sorted(slices.Values(f.IDs))) {
		r := t.parseWaiting(id, f.Group)
		switch {
		case r == nil:
			return nil, fmt.Errorf("%q is not the ID of a waiting record; settle dead letters with a separate command", id)
		case f.Group == "":
			return nil, fmt.Errorf("the record %q is not in the dead-letter topic %q; "+
				"if a consumer is waiting for that record, name its group with --group", id, t.name)
		case f.Topic != "" || f.Class != "" || !f.Since.IsZero() || !f.Until.IsZero():
			return nil, errors.New("a waiting record is selected by its ID and --group; remove the other filters")
		}
		if err := t.findKey(ctx, store, r); err != nil {
			return nil, fmt.Errorf("cannot settle the record %q: %w", id, err)
		}
		records = append(records, r)
	}
	return records, nil
}

// orPermanent is the way out for a record that no other process can release.
const orPermanent = "have the consumer return Permanent(NotApplied(err)) for this record, which dead-letters it"

// findKey finds the dedup key of a record in the group's commit, or else where an earlier settlement has left it.
func (t *Topic) findKey(ctx context.Context, store *Store, r *waitingRecord) error {
	metadata, err := t.client.Topic(ctx, r.topic)
	if err != nil {
		return err
	}
	// A topic that is created again has other records at the same offsets, but also another ID.
	place := fmt.Appendf(nil, "%s/%v/%s/%v/%s", t.cluster, metadata.Topics[r.topic].ID, r.topic, r.position, r.group)
	r.reference = fmt.Appendf(nil, "waiting/%x", sha256.Sum256(place)) // No scope has a slash.

	commit, err := t.readCommit(ctx, r)
	switch {
	case err != nil:
		return err
	case commit.IsFinished(r.offset):
		return t.recallKey(ctx, store, r)
	case !r.listed && len(commit.Waits()) > 0:
		return fmt.Errorf("the last commit of group %q does not list it as waiting; the first record that waits there is %s/%d/%d",
			r.group, r.topic, r.partition, commit.Waits()[0].Offset)
	case !r.listed:
		return fmt.Errorf("the last commit of group %q lists no waiting record in that partition; only keyspread's consumer "+
			"lists them, so repeat the command once keyspread lag names the record", r.group)
	}
	r.key, err = r.wait.Key(store.identity)
	switch {
	case errors.Is(err, consumer.ErrUnclaimed):
		return fmt.Errorf("%w, so it could still apply the record; that is so with a local store, ClaimsHot or FailOpen; %s",
			err, orPermanent)
	case errors.Is(err, consumer.ErrNoKey):
		return fmt.Errorf("%w; repeat the command after its next commit, or if Config.DedupKey fails, %s", err, orPermanent)
	case err != nil:
		return fmt.Errorf("%w; correct --store or --store-name, and of two tiers give the durable one", err)
	}
	return nil
}

// readCommit returns the group's commit for the partition of a record, and updates the record's wait if it is listed.
func (t *Topic) readCommit(ctx context.Context, r *waitingRecord) (commit consumer.Commit, _ error) {
	ctx, cancel := context.WithTimeout(ctx, t.client.Timeout)
	defer cancel()
	offsets, err := t.client.Admin.FetchOffsets(ctx, r.group)
	if err := cmp.Or(err, offsets.Error()); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return commit, fmt.Errorf("read the offsets of group %q: %w", r.group, err)
	}
	offset, found := offsets.Lookup(r.topic, r.partition)
	if !found || offset.At < 0 {
		return commit, fmt.Errorf("group %q has no offset for that partition; keyspread lag lists the groups", r.group)
	}
	commit = consumer.ParseCommit(r.topic, r.partition, offset.At, offset.Metadata)
	for _, wait := range commit.Waits() {
		if wait.Offset == r.offset {
			r.wait = wait
			r.listed = true
		}
	}
	return commit, nil
}

// recallKey finds the key of a finished record, if a settlement of that record has begun before.
func (t *Topic) recallKey(ctx context.Context, store *Store, r *waitingRecord) error {
	// The letters were read before the commit, and the consumer may have published one in between.
	now, err := Load(ctx, t.client, t.name, t.queue, LoadOptions{})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, store.Timeout)
	defer cancel()
	stored, _, err := store.peek(ctx, r.reference, t.Now())
	if err != nil {
		return err
	}
	if r.key = stored.Result; r.key != nil {
		return nil
	}
	if t.state(r.journalID()).Settled {
		return errors.New("the journal has its settlement, but this store does not; check --store and --store-name")
	}
	for _, l := range slices.Backward(now.letters) {
		if l.topic == r.topic && l.from == r.position && l.isGroup(r.group) {
			return fmt.Errorf("it has a dead letter; give the ID %s instead", l.id)
		}
	}
	return nil
}

const (
	// claimPatience is the least time to wait for a claim. It covers a lease of a minute, which the guide has, and so also
	// the claim of a consumer that has crashed.
	claimPatience = 65 * time.Second
	// claimInterval is well below the consumer's shortest default backoff of 50 ms, during which the key is free.
	claimInterval = 10 * time.Millisecond
)

// release uses up the ID of a record as soon as no call holds its claim, and returns the state of the record.
func (t *Topic) release(ctx context.Context, store *Store, r *waitingRecord) (state string, _ error) {
	if r.key == nil {
		return Finished, nil
	}
	ctx, cancel := context.WithTimeout(ctx, max(claimPatience, store.Timeout))
	defer cancel()
	maybeApplied := func() (bool, error) { return t.maybeApplied(ctx, store, r) }
	for {
		err := store.remember(ctx, r.reference, r.key, t.Now())
		if err == nil {
			state, err = store.useUp(ctx, r.topic, r.key, r.wait.Round, maybeApplied, t.Now())
		}
		switch {
		case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
			return "", errors.New("a consumer still holds its claim, or the store does not answer; " +
				"repeat the command to learn the outcome, as with --timeout 10m")
		case !errors.Is(err, errClaimed):
			return state, err
		}
		time.Sleep(claimInterval)
	}
}

// maybeApplied reports whether an at-least-once call for a record has an unknown outcome. The caller holds the claim.
func (t *Topic) maybeApplied(ctx context.Context, store *Store, r *waitingRecord) (bool, error) {
	if !r.listed { // The record is finished, and the entry of its success may have expired.
		return true, nil
	}
	// The consumer writes this note before it frees the claim. At time 0, a note that has expired counts too.
	if _, found, err := store.peek(ctx, outcome.DoubtKey(r.key, r.wait.Round), 0); found || err != nil {
		return found, err
	}
	// Redis deletes the claim of a call that outlasts its lease, perhaps while this command has waited.
	_, err := t.readCommit(ctx, r)
	return r.wait.Overdue, err
}

// remember stores a value under a key for ever, unless the key has one.
func (s *Store) remember(ctx context.Context, key dedup.Key, value []byte, now dedup.Time) error {
	claim, err := s.writable.Claim(ctx, key, now)
	switch {
	case err != nil, claim.Outcome == dedup.Done:
		return err
	case claim.Outcome == dedup.InProgress:
		return errClaimed
	}
	return s.writable.Complete(ctx, key, claim.Token, value, now)
}
