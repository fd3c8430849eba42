package consumer_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/dedup"
)

const refundTopic = "refunds"

func (s *service) createRefunds() {
	_, err := s.admin.CreateTopic(s.Context(), 1, 1, nil, refundTopic)
	assert.NilError(s, err)
}

func (s *service) produceRefunds(ids ...string) {
	var records []*kgo.Record
	for _, id := range ids {
		r := s.record(0, id)
		r.Topic = refundTopic
		records = append(records, r)
	}
	s.produceRecords(records...)
}

func asRefunds(ids []string) []string { return prefixed(refundTopic+"/", ids) }

func TestIDOfAnotherTopicIsAConflict(t *testing.T) {
	t.Parallel()
	both := []string{topic, refundTopic}
	for name, firstTopics := range map[string][]string{"from the start": both, "topic added later": {topic}} {
		t.Run(name, func(t *testing.T) {
			onStacks(t, anyStack, 1, func(t *testing.T, s *service) {
				open, shared, own := s.newStorage(), series("", 10), series("own", 3)
				s.createRefunds()
				s.produce(0, shared...)
				config := s.configOn(open(longLease))
				config.Topics = firstTopics
				s.catchUp(config)

				// Each topic also has true duplicates.
				s.produce(0, shared...)
				s.produceRefunds(slices.Concat(own, shared, own)...)
				config = s.configOn(open(longLease))
				config.Topics = both
				s.catchUp(config)
				s.wantEffects(shared, asRefunds(own))
				s.wantLetters(deadletter.IDConflict, asRefunds(shared))

				// The repair gives the refunds that were refused IDs of their own.
				config.DedupKey = func(_ context.Context, r *kgo.Record) (dedup.Key, error) {
					if r.Topic == refundTopic && slices.Contains(shared, idOf(r)) {
						return key("refund " + idOf(r)), nil
					}
					return key(idOf(r)), nil
				}
				s.rewind(map[string]map[int32]int64{topic: {0: 0}, refundTopic: {0: 0}})
				s.catchUp(config)
				s.wantEffects(shared, asRefunds(own), asRefunds(shared))
				s.wantLetters(deadletter.IDConflict, asRefunds(shared))
			})
		})
	}
}

// The topics race for each ID, and a hot tier answers for the IDs that it has just seen.
func TestEachRecordOfTwoTopicsHasAnEffectOrADeadLetter(t *testing.T) {
	onStacks(t, anyStack, 1, func(t *testing.T, s *service) {
		ids := series("", 20)
		s.createRefunds()
		s.produce(0, ids...)
		s.produceRefunds(ids...)
		config := s.configOn(s.newStorage()(longLease))
		config.Topics = []string{topic, refundTopic}
		s.catchUp(config)
		assert.Equal(t, len(s.effects()), len(ids))
		assert.Equal(t, sortedList(s.effects(), s.lettersFrom(0, deadletter.IDConflict)), sortedList(ids, asRefunds(ids)))
	})
}

func TestTopicsThatShareTheirIDsHaveDuplicates(t *testing.T) {
	onStacks(t, anyStack, 1, func(t *testing.T, s *service) {
		open, ids := s.newStorage(), series("", 10)
		s.createRefunds()
		s.produce(0, ids[:5]...)
		s.catchUp(s.configOn(open(longLease)))

		config := s.configOn(open(longLease))
		config.Topics, config.SharedIDs = []string{topic, refundTopic}, true
		in := s.deploy(config)
		s.produce(0, ids[5:]...)
		in.drain()
		s.produceRefunds(ids...)
		in.drain()
		in.stop()
		s.wantEffects(ids)
		s.wantNoLetters()
	})
}

// The same events are in both topics, and the second is added when their IDs are gone.
func TestAddedTopicWithSharedIDsHasNoFirstStart(t *testing.T) {
	onStacks(t, stack.neverRepeats, 1, func(_ *testing.T, s *service) {
		paid := series("paid", 3)
		s.createRefunds()
		s.produce(0, paid...)
		s.produceRefunds(paid...)
		s.catchUp(s.configOn(s.newStorage()(longLease)))
		config := s.configOn(s.newStorage()(longLease))
		config.ReplacesStore = refusal[*consumer.StoreError](s, config).Store
		s.catchUp(config)

		config.Topics, config.SharedIDs = []string{topic, refundTopic}, true
		s.catchUp(config)
		s.wantEffects(paid)
		s.wantLetters(deadletter.UnknownOutcome, asRefunds(paid))
	})
}

func TestDuplicateIsStillOneAfterSharedIDsHaveEnded(t *testing.T) {
	onStacks(t, anyStack, 1, func(_ *testing.T, s *service) {
		s.createRefunds()
		config := s.configOn(s.newStorage()(longLease))
		s.produce(0, "paid")
		s.catchUp(config)
		config.Topics = []string{topic, refundTopic}
		for _, config.SharedIDs = range []bool{true, false} {
			s.produceRefunds("refunded")
			s.catchUp(config)
		}
		s.wantEffects([]string{"paid"}, asRefunds([]string{"refunded"}))
		s.wantNoLetters()
	})
}

func TestRunningMemberLearnsOfATopicThatAnotherAdds(t *testing.T) {
	onStacks(t, func(s stack) bool { return s.store == "postgres" }, 1, func(_ *testing.T, s *service) {
		open, ids := s.newStorage(), series("", 3)
		s.createRefunds()
		s.produceRefunds(ids...)
		old := s.deploy(s.configOn(open(longLease)))
		s.produce(0, "first")
		old.drain()
		config := s.configOn(open(longLease))
		config.Topics = []string{topic, refundTopic}
		added := s.deploy(config)
		added.drain()
		s.produce(0, ids...)
		added.drain()
		s.wantEffects([]string{"first"}, asRefunds(ids))
		s.wantLetters(deadletter.IDConflict, ids)
	})
}

// Neither history gives the refunds completions without a tag.
func TestAddedTopicWithAHistoryHasConflictsToo(t *testing.T) {
	t.Parallel()
	for name, history := range map[string]func(*service, consumer.Config){
		"shared IDs": func(s *service, config consumer.Config) {
			config.SharedIDs = true
			s.catchUp(config)
		},
		"read by another client": func(s *service, _ consumer.Config) {
			s.produceRefunds("old")
			commit := kadm.Offsets{}
			commit.AddOffset(refundTopic, 0, 1, 0)
			assert.NilError(s, s.admin.CommitAllOffsets(s.Context(), group, commit))
		},
	} {
		t.Run(name, func(t *testing.T) {
			onStacks(t, anyStack, 1, func(_ *testing.T, s *service) {
				config, ids := s.configOn(s.newStorage()(longLease)), series("", 5)
				s.createRefunds()
				s.produce(0, ids...)
				s.catchUp(config)
				config.Topics = []string{topic, refundTopic}
				history(s, config)
				s.produceRefunds(ids...)
				s.catchUp(config)
				s.wantEffects(ids)
				s.wantLetters(deadletter.IDConflict, asRefunds(ids))
			})
		})
	}
}

func TestSharedIDsKeepTheBacklogOfACommonFirstStart(t *testing.T) {
	onStacks(t, stack.neverRepeats, 1, func(_ *testing.T, s *service) {
		config, old := s.configOn(s.newStorage()(longLease)), series("old", 5)
		s.createRefunds()
		s.produceAt(time.Now().Add(-3*longLease.TTL), 0, old...)
		config.Topics = []string{topic, refundTopic}
		s.waitOnce(config)
		config.SharedIDs = true
		s.catchUp(config)
		s.wantEffects(old)
		s.wantNoLetters()
	})
}
