package consumer_test

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// newOutage returns a service, and a function that starts an instance while Postgres is down. Postgres comes back once
// the instance has committed for a topic.
func newOutage(t *testing.T) (_ *service, launch func(config consumer.Config, topic string) *instance) {
	t.Parallel()
	server := servertest.NewPostgres(t, "fsync=off")
	s := newService(t, stack{mostOnce, "postgres"}, 1, server.Address())
	return s, func(config consumer.Config, topic string) *instance {
		server.Stop()
		in := s.launch(config)
		in.await("a commit", func() bool {
			commits, _ := s.admin.FetchOffsets(t.Context(), config.Group) // fails until the group exists
			_, committed := commits.Lookup(topic, 0)
			return committed
		})
		server.Restart()
		return in
	}
}

func TestFirstStartInAnOutageCoversItsBacklog(t *testing.T) {
	s, launch := newOutage(t)
	paid := series("paid", 3)
	s.produceAt(time.Now().Add(-2*longLease.TTL), 0, paid...)
	launch(s.configOn(s.newStorage()(longLease)), topic).drain()
	s.wantEffects(paid)
	s.wantNoLetters()
}

func TestTopicThatIsAddedInAnOutageLosesNoRecord(t *testing.T) {
	s, launch := newOutage(t)
	ids := series("", 3)
	s.createRefunds()
	s.produce(0, ids...)
	config := s.configOn(s.newStorage()(longLease))
	s.catchUp(config)
	s.produceRefunds(ids...)
	config.Topics = []string{topic, refundTopic}
	launch(config, refundTopic).drain()
	s.wantEffects(ids)
	s.wantLetters(deadletter.IDConflict, asRefunds(ids))
}

func TestRenameInAnOutageStillContinuesFromTheOldOffsets(t *testing.T) {
	s, launch := newOutage(t)
	config := s.configOn(s.newStorage()(longLease))
	s.produce(0, "paid")
	s.catchUp(config)
	config.Group = newGroup
	config.Scope = errorOf[*consumer.ScopeError](launch(config, topic)).Other
	s.catchUp(config)
	s.wantEffects([]string{"paid"})
	assert.Equal(t, len(s.eventsOf(consumer.Duplicate)), 0)
}
