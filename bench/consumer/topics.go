package consumer

import (
	"cmp"
	"fmt"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/outcome"
	"github.com/keyspread/keyspread/bench/dedup"
)

// Payments and refunds can both number their events from 1. So a completion has a tag that names its topic, and a
// record is a duplicate only of a completion from its own topic, unless Config.SharedIDs is set.

// tag returns the tag for the completions of the job's topic. Shared IDs have it too, because that setting can end.
func (w *worker) tag() outcome.Tag { return w.auditor.view.Load().Tag(w.id.topic) }

// comparesTags reports whether the store can have a completion from another topic.
func (w *worker) comparesTags() bool {
	return !w.SharedIDs && (len(w.Topics) > 1 || len(w.auditor.view.Load().Topics) > 1)
}

// successResult returns the result with which to complete the key of a task that has succeeded. In a store that keeps
// no results, the tag becomes an entry of its own. That store is in memory, so this needs no round trip.
func (w *worker) successResult(t *task) []byte {
	tag := w.tag()
	if tag == "" || w.Handler.keepsResults {
		return outcome.Outcome{Kind: outcome.Applied, Tag: tag}.Result()
	}
	key := outcome.TagKey(t.storeKey, tag)
	if claim, err := w.Handler.store.Claim(w.work, key, dedup.Now()); err == nil && claim.Outcome == dedup.Claimed {
		_ = w.Handler.store.Complete(w.work, key, claim.Token, nil, dedup.Now())
	}
	return nil
}

// tagOf returns the tag of the completion that has made a task a duplicate, and that has a result.
func (w *worker) tagOf(t *task, result []byte) outcome.Tag {
	if w.Handler.keepsResults || !w.comparesTags() {
		return outcomeOf(result).Tag
	}
	for topic := range w.auditor.view.Load().Topics {
		if _, found, _ := w.Handler.store.Peek(w.work, outcome.TagKey(t.storeKey, outcome.TagOf(topic)), dedup.Now()); found {
			return outcome.TagOf(topic)
		}
	}
	return ""
}

// isDuplicate reports whether a completion with a tag was made for the event of a task. If not, it fails the task.
func (w *worker) isDuplicate(t *task, tag outcome.Tag) bool {
	other, elsewhere := w.auditor.view.Load().CompletedElsewhere(w.id.topic, tag)
	if w.SharedIDs || !elsewhere {
		return true
	}
	if !t.unknown { // An unknown outcome of the task's own call matters more.
		t.fail(deadletter.IDConflict, fmt.Errorf("the ID is already used by %s. If these are different events, let Config.DedupKey "+
			"add a prefix to the IDs of %s, except those that it has already processed, and replay the record. "+
			"Only if they are the same event, set Config.SharedIDs, which skips such records", cmp.Or(other, "another topic"), w.id.topic))
	}
	return false
}
