package consumer

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/keyspread/keyspread/bench/consumer/coverage"
)

// adoptOffsets lets a new group continue where the last group with its scope has stopped. Otherwise a renamed
// group would read the topics again, and repeat what is older than the TTL or was dead-lettered. The metadata is copied too.
func (c *consumer) adoptOffsets(ctx context.Context) error {
	if c.Scope == c.Group {
		return nil
	}
	last := c.lastGroup(ctx) // first, because another member copies the offsets before it changes that
	if own, err := c.offsetsOf(ctx, c.Group); err != nil || len(own) > 0 {
		return err
	}
	old, err := c.offsetsOf(ctx, last)
	if errors.Is(err, kerr.GroupAuthorizationFailed) { // The scope need not be a group.
		c.Logger.Warn("the new group cannot continue from the offsets of its scope", "error", err)
		return nil
	}
	if err != nil || len(old) == 0 {
		return err
	}
	if err := kadm.NewClient(c.client).CommitAllOffsets(ctx, c.Group, old); err != nil {
		// The broker refuses this once another member has copied the offsets and joined.
		if own, _ := c.offsetsOf(ctx, c.Group); len(own) == 0 {
			return fmt.Errorf("copy the offsets of group %q to group %q: %w", last, c.Group, err)
		}
	}
	c.Logger.Info("the new group continues from the offsets of its scope", "group", c.Group, "scope", c.Scope, "from", last)
	return nil
}

// lastGroup returns the group that has last read with the consumer's scope. If the store does not say, that is the group
// with the name of the scope, whose offsets are at worst older.
func (c *consumer) lastGroup(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	if scope, err := coverage.Read(ctx, c.auditor.notebook, "", c.Scope); err == nil {
		for _, name := range c.Topics {
			if topic, known := scope.Topics[name]; known {
				return topic.Group
			}
		}
	}
	return c.Scope
}
