package scan

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
)

// Readers are the groups that receive the records of a topic.
type Readers struct {
	// Groups has one sample of each group with members or offsets for the topic, by name. It covers all of Kafka's group
	// protocols: classic, consumer, streams and share.
	Groups map[string]*lag.History
	// Undescribed has the groups that may read the topic too. The user may not describe them, or they have no offsets
	// and are rebalancing, which hides their subscriptions.
	Undescribed []string
	// Complete means that the brokers list every group, which they do for a user who may describe the cluster.
	Complete bool
}

// Readers returns the groups that read the topic, and what prevents a certain answer. It fails if a partition
// without a leader hides an offset or a group.
func (l Log) Readers(ctx context.Context) (Readers, error) {
	w, err := sampleTopic(ctx, l.client, WatchOptions{Topic: l.topic, ShareGroups: true, needsLeaders: true})
	if err != nil {
		return Readers{}, err
	}
	if LacksCoordinators(ctx, l.client) {
		return Readers{}, l.client.Explain(kerr.LeaderNotAvailable, offsetsTopic)
	}
	r := Readers{Groups: map[string]*lag.History{}, Undescribed: w.undescribed, Complete: l.mayDescribeCluster(ctx)}
	for _, g := range w.groups {
		r.Groups[g.Name] = &g.History
	}
	return r, nil
}

// mayDescribeCluster reports false also if the brokers do not say, as before Kafka 2.8.
func (l Log) mayDescribeCluster(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, l.client.Timeout)
	defer cancel()
	request := kmsg.NewPtrDescribeClusterRequest()
	request.IncludeClusterAuthorizedOperations = true
	response, err := request.RequestWith(ctx, l.client)
	return err == nil && response.ErrorCode == 0 && response.ClusterAuthorizedOperations&(1<<kmsg.ACLOperationDescribe) != 0
}
