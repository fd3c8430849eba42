package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/keyspread/keyspread/bench/consumer/coverage"
	"github.com/keyspread/keyspread/bench/dedup"
)

// checkScope returns a [ScopeError] if a scope that is new to the store may belong to a service that the store knows.
func (a *audit) checkScope(ctx context.Context) error {
	if a.hasScope && a.Scope == a.Group {
		return nil
	}
	others, err := a.scope.Others(ctx, a.identity)
	if err != nil {
		return storeError(err)
	}
	// A group that has had several scopes keeps its IDs in the latest.
	slices.SortStableFunc(others, func(s, t *coverage.Scope) int { return cmp.Compare(lastMark(s), lastMark(t)) })
	if a.hasScope {
		return a.checkOldName(others)
	}
	refusal := &ScopeError{Group: a.Group, Scopes: map[string]string{}}
	for _, other := range others {
		for _, name := range a.Topics {
			if topic, read := other.Topics[name]; read {
				refusal.Topic, refusal.Scopes[topic.Group] = name, other.Name
				break
			}
		}
	}
	if err := a.addUnnoted(ctx, refusal, others); err != nil && len(refusal.Scopes) == 0 {
		return err
	}
	scopes := slices.Collect(maps.Values(refusal.Scopes))
	if len(scopes) == 0 {
		return nil
	}
	if len(scopes) == 1 {
		refusal.Other = scopes[0]
	}
	return refusal
}

func lastMark(s *coverage.Scope) (last dedup.Time) {
	for _, mark := range s.Marks {
		last = max(last, mark.Time)
	}
	return last
}

// checkOldName refuses a Config.Scope that is the name of a group with another scope, as after a second rename.
func (a *audit) checkOldName(others []*coverage.Scope) error {
	for _, other := range slices.Backward(others) {
		for _, name := range a.Topics {
			if other.Topics[name].HasGroup(a.Scope) {
				return &ScopeError{Group: a.Group, Topic: name, Other: other.Name, Scopes: map[string]string{a.Scope: other.Name}}
			}
		}
	}
	return nil
}

// addUnnoted adds the scopes without notes that have read one of the consumer's topics. Such a scope has only its IDs in
// the store, and its topics in the commits of the group with its name.
func (a *audit) addUnnoted(ctx context.Context, refusal *ScopeError, noted []*coverage.Scope) error {
	groups, err := kadm.NewClient(a.client).ListGroups(ctx)
	if err != nil {
		return fmt.Errorf("cannot tell whether %q is another group under a new name, so set Config.Scope: list the groups: %w", a.Group, err)
	}
	names := slices.DeleteFunc(groups.Groups(), func(name string) bool {
		hasNotes := slices.ContainsFunc(noted, func(s *coverage.Scope) bool { return s.Name == name })
		return name == a.Group || hasNotes || refusal.Scopes[name] != ""
	})
	if names, err = a.auditor.notebook.UsedScopes(ctx, names); err != nil {
		return storeError(err)
	}
	for _, name := range names {
		offsets, err := a.offsetsOf(ctx, name)
		if err != nil && !errors.Is(err, kerr.GroupAuthorizationFailed) {
			return err
		}
		if read := offsets.Sorted(); len(read) > 0 {
			refusal.Topic, refusal.Scopes[name] = read[0].Topic, name
		}
	}
	return nil
}
