package consumer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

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
	if isNew && !hasIDs && !a.hasScope && !a.isNamed() {
		if err := a.checkRename(ctx); err != nil {
			return err
		}
	}
	for _, name := range a.Topics {
		topic, known := a.scope.Topics[name]
		if known && topic.Group == a.Group && topic.SharedIDs == a.SharedIDs {
			continue
		}
		if !known {
			topic = coverage.Topic{Lineage: a.scope.Server.Lineage, Untagged: isNew && len(a.Topics) == 1}
		}
		if !known && !hasIDs && !a.hasConsumed(name) {
			ends, err := a.ends()
			if err != nil {
				return err
			}
			topic.Started = a.scope.Now()
			topic.Backlog = maps.Clone(ends)
			maps.DeleteFunc(topic.Backlog, func(p coverage.Partition, end int64) bool { return p.Topic != name || end == 0 })
		}
		if a.SharedIDs && !isNew && !topic.SharedIDs { // Its events may have been processed from the other topics, long ago.
			topic.Started, topic.Backlog = 0, nil
		}
		topic.Group, topic.SharedIDs = a.Group, a.SharedIDs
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

// checkRename returns a [ScopeError] if another scope of the store has read one of the consumer's topics.
func (a *audit) checkRename(ctx context.Context) error {
	others, err := a.scope.Others(ctx, a.identity)
	if err != nil {
		return storeError(err)
	}
	for _, other := range others {
		for _, topic := range a.Topics {
			if _, read := other.Topics[topic]; read {
				return &ScopeError{Group: a.Group, Topic: topic, Other: other.Name}
			}
		}
	}

	// A scope without notes has only its IDs in the store, and its topics in the commits of the group with its name.
	groups, err := kadm.NewClient(a.client).ListGroups(ctx)
	if err != nil {
		return fmt.Errorf("cannot tell whether %q is another group under a new name, so set Config.Scope: list the groups: %w", a.Group, err)
	}
	names := slices.DeleteFunc(groups.Groups(), func(name string) bool { return name == a.Group })
	if names, err = a.auditor.notebook.UsedScopes(ctx, names); err != nil {
		return storeError(err)
	}
	for _, name := range names {
		offsets, err := a.offsetsOf(ctx, name)
		if err != nil && !errors.Is(err, kerr.GroupAuthorizationFailed) {
			return err
		}
		if read := offsets.Sorted(); len(read) > 0 {
			return &ScopeError{Group: a.Group, Topic: read[0].Topic, Other: name}
		}
	}
	return nil
}
