package consumer

import (
	"context"
	"maps"
	"slices"

	"github.com/keyspread/keyspread/bench/consumer/coverage"
)

// register adds the consumer's topics to an update of its scope. It returns a [ScopeError] if the scope is new to the
// store, and may be another one under a new name.
func (a *audit) register(ctx context.Context, update *coverage.Update) error {
	isNew := len(a.scope.Topics) == 0
	var hasIDs bool // The store has IDs of the scope from before it kept notes.
	if isNew {
		used, err := a.auditor.notebook.UsedScopes(ctx, []string{a.Scope})
		if err != nil {
			return storeError(err)
		}
		hasIDs = len(used) > 0
	}
	if isNew && !hasIDs && !a.isNamed() {
		if err := a.checkScope(ctx); err != nil {
			return err
		}
	}
	now, noted := a.scope.Now(), slices.Collect(maps.Values(a.scope.Topics))
	hasPast := isNew || slices.ContainsFunc(noted, func(t coverage.Topic) bool { return t.Adopted })
	for _, name := range a.Topics {
		topic, known := a.scope.Topics[name]
		hasRounds := topic.HasRounds || a.Handler.guarantee == atMostOnce
		if known && topic.Group == a.Group && topic.SharedIDs == a.SharedIDs && topic.HasRounds == hasRounds {
			continue
		}
		wasRead := hasIDs || a.hasConsumed(name)
		if !known {
			topic = coverage.Topic{Lineage: a.scope.Server.Lineage, Untagged: isNew && len(a.Topics) == 1, Adopted: wasRead && hasPast}
		}
		if !known && !wasRead {
			ends, err := a.ends()
			if err != nil {
				return err
			}
			topic.Started = now
			topic.Backlog = maps.Clone(ends)
			maps.DeleteFunc(topic.Backlog, func(p coverage.Partition, end int64) bool { return p.Topic != name || end == 0 })
		}
		isLater := slices.ContainsFunc(noted, func(t coverage.Topic) bool { return t.Started < topic.Started })
		if a.SharedIDs && isLater { // Its events may have been processed from the other topics, long ago.
			topic.Started, topic.Backlog = 0, nil
		}
		topic.SetGroup(a.Group)
		topic.SharedIDs, topic.HasRounds = a.SharedIDs, hasRounds
		update.SetTopic(name, topic)
	}
	return nil
}

// hasConsumed reports whether the group's commits show that it may have processed records of a topic.
func (a *audit) hasConsumed(topic string) bool {
	for p, commit := range a.commits {
		if p.Topic == topic && (commit.Consumed || commit.Stamp.Store != 0) {
			return true
		}
	}
	return false
}
