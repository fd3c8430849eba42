package consumer

import (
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
	last, isNoted := c.lastGroup(ctx) // first, because another member copies the offsets before it changes that
	if last == c.Group {
		return nil
	}
	own, err := c.offsetsOf(ctx, c.Group)
	if err != nil {
		return err
	}
	isNew := !slices.ContainsFunc(own.Sorted(), func(o kadm.Offset) bool { return commitOf(o).Stamp != coverage.Provisional })
	if !isNew && !isNoted { // The group with the name of the scope can be an unrelated one, with another store.
		return nil
	}
	newer, err := c.offsetsOf(ctx, last)
	if errors.Is(err, kerr.GroupAuthorizationFailed) { // The scope need not be a group.
		c.Logger.Warn("the new group cannot continue from the offsets of its scope", "error", err)
		return nil
	}
	newer.KeepFunc(func(o kadm.Offset) bool {
		mine, committed := own.Lookup(o.Topic, o.Partition)
		return !committed || isStale(commitOf(mine), o.At)
	})
	if err != nil || len(newer) == 0 {
		return err
	}
	if err := kadm.NewClient(c.client).CommitAllOffsets(ctx, c.Group, newer); err != nil {
		// The broker refuses this once another member has copied the offsets and joined.
		if own, _ := c.offsetsOf(ctx, c.Group); len(own) == 0 {
			return fmt.Errorf("copy the offsets of group %q to group %q: %w", last, c.Group, err)
		}
		return nil
	}
	c.Logger.Info("the new group continues from the offsets of its scope", "group", c.Group, "scope", c.Scope, "from", last)
	return nil
}

// isStale reports whether a commit must give way to the offset of a later group. One that an operator has set stands.
func isStale(commit coverage.Commit, later int64) bool {
	return commit.Stamp == coverage.Provisional || commit.Offset < later && (commit.Consumed || commit.Stamp.Store != 0)
}

// lastGroup returns the group that has last read with the consumer's scope, and whether the store has noted that.
// Otherwise it returns the group with the name of the scope, whose offsets are at worst older.
func (c *consumer) lastGroup(ctx context.Context) (group string, isNoted bool) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	if scope, err := coverage.Read(ctx, c.auditor.notebook, "", c.Scope); err == nil {
		for _, name := range c.Topics {
			if topic, known := scope.Topics[name]; known {
				return topic.Group, true
			}
		}
	}
	return c.Scope, false
}
