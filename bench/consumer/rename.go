package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/keyspread/keyspread/bench/consumer/coverage"
)

// adoptOffsets lets a group continue where the last group with its scope has stopped, after a rename or its rollback.
// Otherwise it would read records again, and repeat those that were dead-lettered. The metadata is copied too.
func (c *consumer) adoptOffsets(ctx context.Context) error {
	groups, isNoted := c.lastGroups(ctx) // first, because another member copies the offsets before it changes those
	delete(groups, c.Group)
	for last, topics := range groups {
		if err := c.adoptFrom(ctx, last, topics, isNoted); err != nil {
			return err
		}
	}
	return nil
}

func (c *consumer) adoptFrom(ctx context.Context, last string, topics []string, isNoted bool) error {
	own, err := c.offsetsOf(ctx, c.Group)
	if err != nil {
		return err
	}
	isNew := !slices.ContainsFunc(own.Sorted(), func(o kadm.Offset) bool { return commitOf(o).Stamp != coverage.Provisional })
	if !isNew && !isNoted { // The group with the name of the scope can be an unrelated one, with another store.
		return nil
	}
	newer, err := readOffsets(ctx, c.client, last, topics)
	if errors.Is(err, kerr.GroupAuthorizationFailed) { // The scope need not be a group.
		c.Logger.Warn("the new group cannot continue from the offsets of its scope", "error", err)
		return nil
	}
	newer.KeepFunc(func(o kadm.Offset) bool {
		mine, committed := own.Lookup(o.Topic, o.Partition)
		return !committed || isStale(commitOf(mine), commitOf(o))
	})
	if err != nil || len(newer) == 0 {
		return err
	}
	if err := kadm.NewClient(c.client).CommitAllOffsets(ctx, c.Group, newer); err != nil {
		// The broker refuses this once another member has copied the offsets and joined.
		if own, _ := readOffsets(ctx, c.client, c.Group, topics); len(own) == 0 {
			return fmt.Errorf("copy the offsets of group %q to group %q: %w", last, c.Group, err)
		}
		return nil
	}
	c.Logger.Info("the new group continues from the offsets of its scope", "group", c.Group, "scope", c.Scope, "from", last)
	return nil
}

// isStale reports whether a commit must give way to that of a later group. One that an operator has set stands.
func isStale(commit, later coverage.Commit) bool {
	isOlder := cmp.Or(cmp.Compare(commit.Offset, later.Offset), cmp.Compare(commit.Stamp.Version, later.Stamp.Version)) < 0
	return commit.Stamp == coverage.Provisional || isOlder && (commit.Consumed || commit.Stamp.Store != 0)
}

// lastGroups returns the consumer's topics by the group that has last read them with its scope, and whether the store has
// noted any. Otherwise it names the group with the name of the scope, whose offsets are at worst older.
func (c *consumer) lastGroups(ctx context.Context) (groups map[string][]string, isNoted bool) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	var noted map[string]coverage.Topic
	if scope, err := coverage.Read(ctx, c.auditor.notebook, "", c.Scope); err == nil {
		noted = scope.Topics
	}
	usual := c.Scope // for a topic without a note
	if i := slices.IndexFunc(c.Topics, func(name string) bool { return noted[name].Group != "" }); i >= 0 {
		usual, isNoted = noted[c.Topics[i]].Group, true
	}
	groups = map[string][]string{}
	for _, name := range c.Topics {
		last := cmp.Or(noted[name].Group, usual)
		groups[last] = append(groups[last], name)
	}
	return groups, isNoted
}
