package redrivecmd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/consumer/outcome"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
	"github.com/keyspread/keyspread/partition"
)

// settledReason begins the reason of a settlement in the journal.
const settledReason = "settled by hand: "

// Settle is like [Topic.Archive], but first uses up the IDs of the records in the consumer's store, so that no record
// with such an ID reaches the handler again. It also takes records that were refused earlier, and those that were
// replayed, which keep that state. KeyOf is like Key of [RunOptions],
// and the store must have no lookup.
//
// Settle changes nothing if a record has no dedup key or belongs to another store. It can be repeated after an error
// or a crash, because it writes the journal last.
func (t *Topic) Settle(ctx context.Context, store *Store, keyOf keyFunc, f Filter, by, reason string) (*Result, error) {
	letters, err := t.findToSettle(f)
	if err != nil {
		return nil, err
	}
	if err := t.checkCorrections(letters); err != nil {
		return nil, err
	}
	keys, err := t.keysToUseUp(ctx, letters, store, keyOf)
	if err != nil {
		return nil, err
	}
	if err := t.checkConflicts(ctx, store, letters, keys); err != nil {
		return nil, err
	}
	applied := make([]bool, len(letters))
	for i, l := range letters {
		if applied[i], err = store.useUpLetter(ctx, l, keys[l.id], t.Now()); err != nil {
			return nil, fmt.Errorf("used up %d of %d IDs and archived nothing: record %q: %w", i, len(letters), l.id, err)
		}
	}
	ids := slices.DeleteFunc(idsOf(letters), func(id string) bool {
		return t.state(id).Settled || t.state(id).State == journal.Replayed
	})
	if err := t.queue.Settle(ids, by, settledReason+reason, t.Now()); err != nil {
		return nil, err
	}
	result := t.result(Settle, letters)
	for i, o := range result.Records {
		o.AlreadyApplied = applied[i]
		o.Key = partition.Raw.Text(dedup.Unscoped(keys[o.ID]))
	}
	result.Findings = append(result.Findings, store.findings...)
	if store.URL != "" && slices.ContainsFunc(letters, func(l *letter) bool { return l.store == "" }) {
		result.Findings = append(result.Findings, finding.Finding{Code: UnverifiedStore})
	}
	return result, nil
}

// findToSettle returns the records that match f and can be settled.
func (t *Topic) findToSettle(f Filter) ([]*letter, error) {
	letters, err := t.find(f, func(r journal.Record) bool {
		// The handler may have skipped a replay, or may not have received it yet.
		return r.Unresolved() || r.Disposition == journal.Refused || r.State == journal.Replayed
	})
	if err != nil {
		return nil, err
	}
	present := idsOf(t.letters)
	slices.Sort(present)
	for _, id := range f.IDs {
		if _, found := slices.BinarySearch(present, id); !found {
			return nil, fmt.Errorf("the topic has deleted the record %q, so its dedup key is unknown; "+
				"leave the record out, and keep its original out of any reset of the offsets", id)
		}
	}
	return letters, nil
}

// checkCorrections returns an error if a settlement would silently drop an unresolved correction of one of the letters.
// After an unknown outcome, the consumer refuses corrections anyway.
func (t *Topic) checkCorrections(letters []*letter) error {
	selected := map[*letter]bool{}
	byEffect := map[digest]*letter{}
	for _, l := range letters {
		selected[l] = true
		if l.keyed && !l.inDoubt && !t.state(l.id).Settled {
			byEffect[l.effect] = l
		}
	}
	for _, later := range t.letters {
		if l := byEffect[later.effect]; l != nil && !selected[later] && later.corrects(l) && t.state(later.id).Unresolved() {
			return fmt.Errorf("%s is a later record with the dedup key of %s and another value, and would never be applied; "+
				"replay that correction instead, or give both IDs", later.id, l.id)
		}
	}
	return nil
}

// checkConflicts returns an error if the ID of a dead letter belongs to an event of another topic. A settlement would
// take that event for the letter's own.
func (t *Topic) checkConflicts(ctx context.Context, store *Store, letters []*letter, keys map[string]dedup.Key) error {
	for _, l := range letters {
		cover, err := t.knownCover(ctx, store, l.writer)
		if err != nil {
			return err
		}
		if len(cover.Topics) < 2 {
			continue
		}
		f, err := store.fateOf(ctx, keys[l.id], l.round)
		if err != nil {
			return err
		}
		if cover.isOfAnotherTopic(l, f) {
			return fmt.Errorf("the record %q was not applied, but another topic has used up its ID, so there is none to settle; "+
				"archive the record without --settled", l.id)
		}
	}
	return nil
}

// keysToUseUp returns the scoped keys of all letters by their IDs, after the checks that a run makes of its store.
func (t *Topic) keysToUseUp(ctx context.Context, letters []*letter, store *Store, keyOf keyFunc) (map[string]dedup.Key, error) {
	keys, err := t.readKeys(ctx, letters, headerOr(keyOf))
	if err != nil {
		return nil, err
	}
	for _, l := range letters {
		switch {
		case l.scope == "" && l.store == "":
			return nil, fmt.Errorf("the record %q is not from keyspread's consumer; "+
				"mark its ID as processed in the application, and archive the record without --settled", l.id)
		case keys[l.id] == nil:
			return nil, fmt.Errorf("found no dedup key in the record %q; give its field, as in --key value:id", l.id)
		}
		keys[l.id] = dedup.Scoped(l.scope, keys[l.id])
		if err := dedup.CheckKey(keys[l.id]); err != nil {
			return nil, fmt.Errorf("record %q: %w", l.id, err)
		}
	}
	r := &run{Topic: t, RunOptions: RunOptions{Store: store, Key: keyOf}}
	consumer, err := r.consumerOf(letters)
	if err != nil || !slices.ContainsFunc(letters, func(l *letter) bool { return !l.keyed }) {
		return keys, err
	}
	if r.target, err = openTarget(ctx, t.client, consumer.topic); err != nil {
		return nil, err
	}
	if err := r.compareKeys(ctx, consumer); err != nil || r.otherKey == nil {
		return keys, err
	}
	return nil, fmt.Errorf("--key does not give the consumer's dedup key, as the record %q shows; "+
		"name the field that the consumer uses", r.otherKey.id)
}

var errClaimed = errors.New("a consumer or an interrupted command holds a claim on its dedup key; " +
	"repeat the command after the lease expires")

// useUpLetter uses up the ID of a dead letter. It reports whether the consumer had applied the event.
func (s *Store) useUpLetter(ctx context.Context, l *letter, event dedup.Key, now dedup.Time) (applied bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	state, err := s.useUp(ctx, l.topic, event, 0, func() (bool, error) { return l.inDoubt, nil }, now)
	return state == Applied, err
}

// useUp completes the rounds of an event that have not ended, up to the first such round from the current one on.
// Operators have decided about the unknown outcomes before the current round. It returns [Settled], [SettledInDoubt] or
// [Applied]. The first two are also the results that it stores, with the tag of the topic, which a consumer takes for an applied effect.
//
// MaybeApplied says whether a call has an unknown outcome that the store does not show. It is asked under the claim.
func (s *Store) useUp(
	ctx context.Context, topic string, event dedup.Key, current int, maybeApplied func() (bool, error), now dedup.Time,
) (state string, _ error) {
	for round := 0; ; round++ {
		key := outcome.Key(event, round)
		claim, err := s.writable.Claim(ctx, key, now)
		switch {
		case err != nil:
			return "", err
		case claim.Outcome == dedup.InProgress:
			return "", errClaimed
		case claim.Outcome == dedup.Claimed:
			// An error must not leave the claim behind, and a question without an answer is a doubt too.
			doubt, err := maybeApplied()
			claim.Result = []byte(Settled)
			if doubt || err != nil || claim.TookOver || round > current {
				claim.Result = []byte(SettledInDoubt)
			}
			claim.Result = append(claim.Result, outcome.TagOf(topic)...)
			if err := s.writable.Complete(ctx, key, claim.Token, claim.Result, now); err != nil {
				return "", err
			}
		}
		if isSettlement(claim.Result) {
			if round >= current {
				result, _ := outcome.CutTag(claim.Result)
				return string(result), nil
			}
			continue
		}
		// A new record begins at round 0, so it would reach the handler once the consumer's own entry had expired.
		if err := dedup.Renew(ctx, s.renewing, key, now); err != nil {
			return "", err
		}
		record := dedup.Record{Outcome: dedup.Done, Result: claim.Result, HasResult: claim.HasResult}
		if outcome.Of(record).Kind == outcome.Applied {
			return Applied, nil
		}
	}
}

// isSettlement reports whether useUp has stored a result.
func isSettlement(result []byte) bool {
	result, _ = outcome.CutTag(result)
	return string(result) == Settled || string(result) == SettledInDoubt
}

// discardWrites makes every later write to the store do nothing, for a dry run.
func (s *Store) discardWrites() {
	s.writable = dryRunStore{peek: s.peek}
	s.renewing = s.writable
}

// A dryRunStore answers claims from what a store has now. It assumes that a running call will have no effect.
type dryRunStore struct {
	dedup.Store // nil, because a settlement only claims and completes
	peek        outcome.Peeker
}

func (r dryRunStore) Claim(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
	stored, _, err := r.peek(ctx, key, 0) // At time 0 no claim has expired.
	expired := dedup.Expired(stored.Expires, now)
	if stored.Outcome == dedup.Done && !expired {
		return dedup.Claim{Outcome: dedup.Done, Result: stored.Result, HasResult: stored.HasResult}, err
	}
	return dedup.Claim{Outcome: dedup.Claimed, TookOver: stored.Outcome == dedup.InProgress && expired}, err
}

func (dryRunStore) Complete(context.Context, dedup.Key, dedup.Token, []byte, dedup.Time) error {
	return nil
}
