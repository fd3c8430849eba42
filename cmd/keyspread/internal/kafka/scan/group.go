package scan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/profile"
)

// describeGroup returns the assignment and lag of a group on a topic with n partitions, without joining the group.
func describeGroup(ctx context.Context, c *kafka.Client, name, topic string, n int) (g *profile.Group, err error) {
	admin := kadm.NewClient(c.Client)
	err = retry(ctx, c, func(ctx context.Context) error {
		g = &profile.Group{Name: name, Partitions: make([]profile.GroupPartition, n)}
		return cmp.Or(addMembers(ctx, admin, g, topic), addLag(ctx, admin, g, topic))
	})
	switch {
	case errors.Is(err, kerr.GroupAuthorizationFailed):
		return nil, fmt.Errorf("missing ACL: Describe on group %q; ask for it, or remove --group", name)
	case errors.Is(err, kerr.GroupIDNotFound) || g.State == "Dead":
		return nil, fmt.Errorf("group %q does not exist; list the groups with kafka-consumer-groups.sh --list", name)
	case err != nil:
		return nil, c.Explain(err, topic)
	case g.Members == nil && !slices.ContainsFunc(g.Partitions,
		func(p profile.GroupPartition) bool { return p.Lag != nil }):
		return nil, fmt.Errorf("group %q does not consume topic %s; choose another group, or remove --group", name, topic)
	}
	slices.Sort(g.Members)
	return g, nil
}

func addMembers(ctx context.Context, admin *kadm.Client, g *profile.Group, topic string) error {
	add := func(member string, subscribed []string, assigned kadm.TopicsSet) {
		if len(assigned[topic]) > 0 || slices.Contains(subscribed, topic) {
			g.Members = append(g.Members, member)
		}
		for p := range g.Partitions {
			if assigned.Lookup(topic, int32(p)) {
				g.Partitions[p].Member = member
			}
		}
	}
	// This request fails for classic groups, and on brokers without KIP-848.
	if groups, err := admin.DescribeConsumerGroups(ctx, g.Name); err == nil && groups.Error() == nil {
		g.State = groups[g.Name].State
		for _, m := range groups[g.Name].Members {
			add(m.ClientID+"-"+m.MemberID, m.SubscribedTopics, m.Assignment) // Classic IDs have the same form.
		}
		return nil
	}
	groups, err := admin.DescribeGroups(ctx, g.Name)
	g.State = groups[g.Name].State
	for _, m := range groups[g.Name].Members {
		if join, ok := m.Join.AsConsumer(); ok {
			only := kadm.DescribedGroup{Members: []kadm.DescribedGroupMember{m}}
			add(m.MemberID, join.Topics, only.AssignedPartitions())
		}
	}
	return cmp.Or(err, groups.Error())
}

func addLag(ctx context.Context, admin *kadm.Client, g *profile.Group, topic string) error {
	commits, err := admin.FetchOffsets(ctx, g.Name)
	if err != nil {
		return err
	}
	ends, err := admin.ListEndOffsets(ctx, topic)
	for p := range g.Partitions {
		if commit, ok := commits.Lookup(topic, int32(p)); ok && commit.At >= 0 {
			g.Partitions[p].Lag = new(max(0, ends[topic][int32(p)].Offset-commit.At))
		}
	}
	return cmp.Or(err, ends.Error(), commits.Error())
}
