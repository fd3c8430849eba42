package consumer

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// CheckDeadLetterTopic returns an error if a dead-letter topic is compacted. Dead letters keep their keys, so
// compaction would delete all but the last of each key. It returns nil if the client cannot read the configuration.
func CheckDeadLetterTopic(ctx context.Context, client *kgo.Client, topic string) error {
	topics, _ := kadm.NewClient(client).DescribeTopicConfigs(ctx, topic)
	for _, t := range topics {
		for _, config := range t.Configs {
			if config.Key == "cleanup.policy" && strings.Contains(config.MaybeValue(), "compact") {
				return fmt.Errorf("topic %q is compacted, so it keeps only one dead letter per key; "+
					"set cleanup.policy=delete", topic)
			}
		}
	}
	return nil
}
