package steps

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/partition/clientlib"
)

func TestInstancesAddUpToTheGroup(t *testing.T) {
	for n := 1; n <= 4000; n++ {
		instances, each, rest := SplitGroup(n)
		assert.Equal(t, instances*each+rest, n)
		assert.Check(t, each <= min(8, instances) && rest < each && (each > 1 || n < 8), n)
	}
}

func TestPlainConsumersFollowTheLibrary(t *testing.T) {
	c := testChange(t, "java", 0, plan.Proposal{Choice: plan.Partitions, Partitions: 96, Consumers: 32, Threads: 1})
	for name, want := range map[string]string{
		"java":          "8 instances with spring.kafka.listener.concurrency=4. The plan is not sized for 4 consumers down",
		"kafka-streams": "8 instances with num.stream.threads=4.",
		"librdkafka":    "consumer object", "sarama": "ConsumerGroup", "franz-go": "kgo.Client", "kafka-go": "Reader",
		"kafkajs": "kafka.consumer()", "aiokafka": "a member of the group",
	} {
		var err error
		c.Consumer, err = clientlib.Lookup(name)
		assert.NilError(t, err)
		text := c.runConsumers().Text
		assert.Check(t, is.Contains(text, want))
		assert.Check(t, is.Contains(text, "before you stop an old one"))
		assert.Equal(t, strings.Contains(text, "Spring"), name == "java")
	}
	c.Consumer = clientlib.Java
	c.Spring = true
	c.To.Consumers = 17
	s := c.runConsumers()
	assert.Check(t, is.Contains(s.Text, "4 instances with spring.kafka.listener.concurrency=4, and another with 1."))
	assert.DeepEqual(t, s.Properties, []string{"spring.kafka.consumer.properties.auto.offset.reset=earliest"})
}
