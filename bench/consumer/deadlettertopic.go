package consumer

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/units"
)

// CheckDeadLetterTopic returns an error if a dead-letter topic is compacted. Dead letters keep their keys, so
// compaction would delete all but the last of each key. It returns nil if the client cannot read the configuration.
func CheckDeadLetterTopic(ctx context.Context, client *kgo.Client, topic string) error {
	settings, _ := readTopicSettings(ctx, client, topic)
	return checkNotCompacted(topic, settings)
}

// inspectDeadLetterTopic is like [CheckDeadLetterTopic], and also logs how long the topic keeps a dead letter.
func (c *consumer) inspectDeadLetterTopic(ctx context.Context) error {
	settings, err := readTopicSettings(ctx, c.client, c.DeadLetterTopic)
	if err != nil {
		c.Logger.Warn("cannot read when the dead-letter topic deletes unresolved dead letters; "+
			"grant the DescribeConfigs ACL on it", "topic", c.DeadLetterTopic, "error", err)
		return nil
	}
	if err := checkNotCompacted(c.DeadLetterTopic, settings); err != nil {
		return err
	}
	age, size := settings["retention.ms"], settings["retention.bytes"]
	message := "dead letters expire even if they are unresolved; keyspread redrive status says when"
	if age == "-1" && size == "-1" {
		message = "the dead-letter topic keeps dead letters for ever"
	}
	c.Logger.Info(message, "topic", c.DeadLetterTopic, "retention", describeRetention(age),
		"retention.ms", age, "retention.bytes", size)
	return nil
}

// describeRetention returns a value of retention.ms in words, such as "7 d".
func describeRetention(setting string) string {
	milliseconds, err := strconv.ParseFloat(setting, 64)
	switch {
	case err != nil:
		return "unknown"
	case milliseconds < 0:
		return "no time limit"
	}
	return units.FormatSeconds(milliseconds * time.Millisecond.Seconds())
}

// readTopicSettings returns the configuration of a topic by name, with the defaults of the brokers.
func readTopicSettings(ctx context.Context, client *kgo.Client, topic string) (map[string]string, error) {
	topics, requestErr := kadm.NewClient(client).DescribeTopicConfigs(ctx, topic)
	described, missing := topics.On(topic, nil)
	if err := cmp.Or(requestErr, missing, described.Err); err != nil {
		return nil, err
	}
	settings := map[string]string{}
	for _, config := range described.Configs {
		settings[config.Key] = config.MaybeValue()
	}
	return settings, nil
}

func checkNotCompacted(topic string, settings map[string]string) error {
	if strings.Contains(settings["cleanup.policy"], "compact") {
		return fmt.Errorf("topic %q is compacted, so it keeps only one dead letter per key; set cleanup.policy=delete", topic)
	}
	return nil
}
