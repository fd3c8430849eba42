package consumer

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// adoptOffsets lets a new group continue where the group that is named by its scope has stopped. Otherwise a renamed
// group would read the topics again, and repeat what is older than the TTL or was dead-lettered. The metadata is copied too.
func (c *consumer) adoptOffsets(ctx context.Context) error {
	if c.Scope == c.Group {
		return nil
	}
	if own, err := c.offsetsOf(ctx, c.Group); err != nil || len(own) > 0 {
		return err
	}
	old, err := c.offsetsOf(ctx, c.Scope)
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
			return fmt.Errorf("copy the offsets of group %q to group %q: %w", c.Scope, c.Group, err)
		}
	}
	c.Logger.Info("the new group continues from the offsets of its scope", "group", c.Group, "scope", c.Scope)
	return nil
}

// offsetsOf returns what a group has committed for the consumer's topics.
func (c *consumer) offsetsOf(ctx context.Context, group string) (kadm.Offsets, error) {
	committed, err := kadm.NewClient(c.client).FetchOffsets(ctx, group)
	if err = errors.Join(err, committed.Error()); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, fmt.Errorf("read the offsets of group %q: %w", group, err)
	}
	offsets := committed.Offsets()
	offsets.KeepFunc(func(o kadm.Offset) bool { return o.At >= 0 && slices.Contains(c.Topics, o.Topic) })
	return offsets, nil
}
