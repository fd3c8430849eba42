package consumer_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/dedup"
)

func TestRetentionOfDeadLettersIsLogged(t *testing.T) {
	for name, row := range map[string]struct {
		settings []kadm.AlterConfig
		denied   bool
		want     string
	}{
		"default": {want: `level=INFO .* expire .* retention="7 d" retention.ms=604800000 retention.bytes=-1`},
		"for ever": {
			settings: []kadm.AlterConfig{{Name: "retention.ms", Value: new("-1")}},
			want:     `level=INFO .* keeps .* retention.ms=-1 retention.bytes=-1`,
		},
		"size": {
			settings: []kadm.AlterConfig{{Name: "retention.ms", Value: new("-1")}, {Name: "retention.bytes", Value: new("5000")}},
			want:     `level=INFO .* expire .* retention.ms=-1 retention.bytes=5000`,
		},
		"unreadable": {denied: true, want: `level=WARN .*DescribeConfigs`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1)
			_, err := c.admin.AlterTopicConfigs(t.Context(), row.settings, deadLetterTopic)
			assert.NilError(t, err)
			reads := c.fake.Fault(kfake.Fault{
				Keys: []kmsg.Key{kmsg.DescribeConfigs}, Resource: deadLetterTopic, Count: -1,
				Err: kerr.TopicAuthorizationFailed, Observe: !row.denied,
			})
			c.produce(0, "a")
			c.start(c.config(consumer.AtLeastOnce(newStore(t), dedup.FailClosed, c.send)))
			c.awaitSent(1)
			assert.Check(t, is.Regexp(row.want, c.logged()))
			assert.Equal(t, reads.Hits(), 1)
		})
	}
}
