package scan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/profile"
	"github.com/keyspread/keyspread/partition/assignor"
)

// groups reads the state of consumer groups on one topic, without joining them.
type groups struct {
	client     *kafka.Client
	topic      string
	partitions int
	clock      Clock
	stable     bool // end the partitions at their open transactions, as a consumer with read_committed does

	names     []string
	states    map[string]string
	assignors map[string]assignor.Assignor // empty for a group whose assignor is unknown
	members   map[string][]lag.Assignment
}

func (g *groups) admin() *kadm.Client { return kadm.NewClient(g.client.Client) }

// describeGroup returns the assignment and lag of a group on a topic with n partitions.
func describeGroup(ctx context.Context, c *kafka.Client, name, topic string, n int) (*profile.Group, error) {
	g := &groups{client: c, topic: topic, partitions: n, clock: realClock{}}
	samples, err := g.find(ctx, name)
	if err != nil {
		return nil, err
	}
	s := samples[0]
	described := &profile.Group{Name: name, State: g.states[name], Partitions: make([]profile.GroupPartition, n)}
	for _, m := range s.Members {
		described.Members = append(described.Members, m.ID)
		for _, p := range m.Partitions {
			described.Partitions[p].Member = m.ID
		}
	}
	for p, offset := range s.Committed {
		if offset >= 0 {
			described.Partitions[p].Lag = new(max(0, s.End[p]-offset))
		}
	}
	return described, nil
}

// find selects the named group, or all that the user may describe if the name is empty. It keeps those that have
// members or offsets for the topic, and returns a sample of each.
func (g *groups) find(ctx context.Context, name string) (found []lag.Sample, err error) {
	g.names = []string{name}
	if name == "" {
		if err := retry(ctx, g.client, g.list); err != nil {
			return nil, g.client.Explain(err, g.topic)
		}
	}
	samples, err := g.sample(ctx, true)
	switch {
	case errors.Is(err, kerr.GroupAuthorizationFailed):
		return nil, fmt.Errorf("missing ACL: Describe on group %q; ask for it, or remove --group", name)
	case err != nil:
		return nil, g.client.Explain(err, g.topic)
	}
	var names []string
	for i, s := range samples {
		if s.Members != nil || slices.Max(s.Committed) >= 0 {
			names = append(names, g.names[i])
			found = append(found, s)
		}
	}
	g.names = names
	switch {
	case name == "" || found != nil:
		return found, nil
	case g.states[name] == "" || g.states[name] == "Dead":
		return nil, fmt.Errorf("group %q does not exist; list the groups with kafka-consumer-groups.sh --list", name)
	}
	return nil, fmt.Errorf("group %q does not consume topic %s; choose another group, or remove --group", name, g.topic)
}

func (g *groups) list(ctx context.Context) error {
	listed, err := g.admin().ListGroups(ctx)
	g.names = nil
	for _, group := range listed.Sorted() {
		// A consumer that assigns itself partitions has no protocol. Share groups and Connect workers have no offsets.
		if slices.Contains([]string{"", "consumer", "streams"}, group.ProtocolType) {
			g.names = append(g.names, group.Group)
		}
	}
	return err
}

// sample returns the offsets of each group. Unless describe is set, it assumes that the members have not changed.
func (g *groups) sample(ctx context.Context, describe bool) (samples []lag.Sample, err error) {
	if g.names == nil {
		return nil, nil
	}
	err = retry(ctx, g.client, func(ctx context.Context) error {
		if describe {
			if err := g.describe(ctx); err != nil {
				return err
			}
		}
		samples, err = g.offsets(ctx)
		return err
	})
	return samples, err
}

func (g *groups) offsets(ctx context.Context) (samples []lag.Sample, _ error) {
	commits := g.admin().FetchManyOffsets(ctx, g.names...)
	now := g.clock.Now()
	listEnds := g.admin().ListEndOffsets
	if g.stable {
		listEnds = g.admin().ListCommittedOffsets
	}
	listed, err := listEnds(ctx, g.topic)
	if err = cmp.Or(err, listed.Error()); err != nil {
		return nil, err
	}
	ends := make([]int64, g.partitions)
	for p := range ends {
		end, ok := listed.Lookup(g.topic, int32(p))
		if !ok {
			return nil, fmt.Errorf("partition %d: %w", p, kerr.LeaderNotAvailable)
		}
		ends[p] = end.Offset
	}
	for _, name := range g.names {
		if err := commits[name].Err; err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			return nil, err
		}
		committed := slices.Repeat([]int64{-1}, g.partitions)
		for p := range committed {
			if commit, ok := commits[name].Fetched.Lookup(g.topic, int32(p)); ok && commit.Err != nil {
				return nil, commit.Err
			} else if ok {
				committed[p] = commit.At
			}
		}
		samples = append(samples, lag.Sample{Time: now, Members: g.members[name], Committed: committed, End: ends})
	}
	return samples, nil
}

// describe reads the state and the members of each group.
func (g *groups) describe(ctx context.Context) error {
	g.states = map[string]string{}
	g.assignors = map[string]assignor.Assignor{}
	g.members = map[string][]lag.Assignment{}
	var classic []string
	// This request fails for classic groups, and on brokers without KIP-848.
	modern, _ := g.admin().DescribeConsumerGroups(ctx, g.names...)
	for _, name := range g.names {
		group, found := modern[name]
		if !found || group.Err != nil {
			classic = append(classic, name)
			continue
		}
		g.states[name] = group.State
		g.assignors[name] = assignor.OfProtocol(group.AssignorName, true)
		for _, m := range group.Members {
			id := m.ClientID + "-" + m.MemberID // as in a classic group
			g.add(name, lag.Assignment{ID: id, Host: m.ClientHost, CommitsAhead: true}, m.SubscribedTopics, m.Assignment)
		}
	}
	if classic == nil {
		return nil
	}
	described, err := g.admin().DescribeGroups(ctx, classic...)
	for name, group := range described {
		if !errors.Is(group.Err, kerr.GroupIDNotFound) {
			err = cmp.Or(err, group.Err)
			g.states[name] = group.State
			g.assignors[name] = assignor.OfProtocol(group.Protocol, false)
		}
		for _, m := range group.Members {
			if join, ok := m.Join.AsConsumer(); ok {
				only := kadm.DescribedGroup{Members: []kadm.DescribedGroupMember{m}}
				g.add(name, lag.Assignment{ID: m.MemberID, Host: m.ClientHost}, join.Topics, only.AssignedPartitions())
			}
		}
	}
	return err
}

// add adds a member to a group, if it reads the topic.
func (g *groups) add(group string, a lag.Assignment, subscribed []string, assigned kadm.TopicsSet) {
	a.Host = strings.TrimPrefix(a.Host, "/")
	a.Partitions = []int{}
	for p := range g.partitions {
		if assigned.Lookup(g.topic, int32(p)) {
			a.Partitions = append(a.Partitions, p)
		}
	}
	for topic, partitions := range assigned {
		a.OtherTopics = a.OtherTopics || topic != g.topic && len(partitions) > 0
	}
	if len(a.Partitions) > 0 || slices.Contains(subscribed, g.topic) {
		g.members[group] = append(g.members[group], a)
		slices.SortFunc(g.members[group], func(a, b lag.Assignment) int { return cmp.Compare(a.ID, b.ID) })
	}
}
