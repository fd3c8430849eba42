package consumer_test

import (
	"fmt"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/coverage"
)

const newGroup = group + "-v2"

func TestRenamedServiceContinuesInItsOldScope(t *testing.T) {
	onStacks(t, anyStack, 1, func(t *testing.T, s *service) {
		open, paid, waiting := s.newStorage(), series("paid", 20), series("waiting", 5)
		s.produce(0, paid...)
		s.catchUp(s.configOn(open(longLease)))
		s.produce(0, waiting...)
		s.produce(0, paid...)

		renamed := s.configOn(open(longLease))
		renamed.Group = newGroup
		renamed.Scope = refusal[*consumer.ScopeError](s, renamed).Other
		assert.Equal(t, renamed.Scope, group)
		s.catchUp(renamed)
		s.wantEffects(paid, waiting)

		// A later deploy that forgets the scope is the same mistake again.
		s.produce(0, paid...)
		renamed.Scope = ""
		renamed.Scope = refusal[*consumer.ScopeError](s, renamed).Other
		s.catchUp(renamed)
		s.wantEffects(paid, waiting)
		s.wantNoLetters()
		s.wantWarning(false)
	})
}

func TestRenameAfterACrashBeforeTheFirstCommit(t *testing.T) {
	onStacks(t, anyStack, 1, func(t *testing.T, s *service) {
		open, paid := s.newStorage(), series("paid", 10)
		s.produce(0, paid...)
		first := s.deploy(s.configOn(open(longLease)), noPeriodicCommit)
		first.awaitProcessed(len(paid))
		first.crash()

		renamed := s.configOn(open(longLease))
		renamed.Group = newGroup
		renamed.Scope = refusal[*consumer.ScopeError](s, renamed).Other
		s.catchUp(renamed)
		s.wantEffects(paid)
		s.wantNoLetters()
	})
}

// The copied offsets prevent a second delivery, but not a producer's retry.
func TestRenameWithCopiedOffsetsIsRefusedToo(t *testing.T) {
	onStacks(t, anyStack, 1, func(t *testing.T, s *service) {
		open, paid := s.newStorage(), series("paid", 10)
		s.produce(0, paid...)
		s.catchUp(s.configOn(open(longLease)))
		s.copyOffsets(newGroup)
		s.produce(0, paid...)

		renamed := s.configOn(open(longLease))
		renamed.Group = newGroup
		renamed.Scope = refusal[*consumer.ScopeError](s, renamed).Other
		s.catchUp(renamed)
		s.wantEffects(paid)
		s.wantNoLetters()
	})
}

// copyOffsets gives another group the commits of the service's group, as a script with an admin client does.
func (s *service) copyOffsets(to string) {
	commits, err := s.admin.FetchOffsets(s.Context(), s.group)
	assert.NilError(s, err)
	assert.NilError(s, s.admin.CommitAllOffsets(s.Context(), to, commits.Offsets()))
}

func TestSecondServiceNamesItsOwnScope(t *testing.T) {
	onStacks(t, anyStack, 1, func(t *testing.T, s *service) {
		store, paid, later := s.newStorage()(longLease), series("paid", 20), series("later", 5)
		s.produce(0, paid...)
		s.catchUp(s.configOn(store))

		audit := s.config(s.handlerOn(store, "audit "))
		audit.Group = "audit"
		assert.Equal(t, refusal[*consumer.ScopeError](s, audit).Other, group)
		audit.Scope = audit.Group
		s.catchUp(audit)

		// The store now knows both scopes, so neither service needs to name its own.
		s.produce(0, later...)
		s.produce(0, paid...)
		audit.Scope = ""
		s.catchUp(audit)
		s.catchUp(s.configOn(store))
		s.wantEffects(paid, later, prefixed("audit ", paid, later))
		s.wantNoLetters()
		s.wantWarning(false)
	})
}

func TestServiceOfAnotherTopicNeedsNoScope(t *testing.T) {
	onStacks(t, anyStack, 1, func(t *testing.T, s *service) {
		store, ids := s.newStorage()(longLease), series("", 5)
		s.createRefunds()
		s.produce(0, ids...)
		s.produceRefunds(ids...)
		s.catchUp(s.configOn(store))

		other := s.configOn(store)
		other.Group, other.Topics = "refunder", []string{refundTopic}
		s.catchUp(other)
		s.wantEffects(ids, asRefunds(ids))
		s.wantNoLetters()
		s.wantWarning(false)
	})
}

// At the offsets of the first group, the third would get a duplicate.
func TestSecondRenameContinuesFromTheLastGroup(t *testing.T) {
	onStacks(t, anyStack, 1, func(_ *testing.T, s *service) {
		config := s.configOn(s.newStorage()(longLease))
		for i, name := range []string{group, "second", "third"} {
			config.Group, config.Scope = name, group
			s.produce(0, fmt.Sprint("paid", i))
			s.catchUp(config)
		}
		s.wantEffects([]string{"paid0", "paid1", "paid2"})
		assert.Equal(s, len(s.eventsOf(consumer.Duplicate)), 0)
	})
}

func TestNewScopeOfTheSameGroupIsRefused(t *testing.T) {
	onStacks(t, stack.neverRepeats, 1, func(_ *testing.T, s *service) {
		paid := series("paid", 5)
		config := s.configOn(s.newStorage()(longLease))
		s.produce(0, paid...)
		s.catchUp(config)
		s.produce(0, paid...)

		config.Scope = "another"
		config.Scope = refusal[*consumer.StoreError](s, config).Scope
		s.catchUp(config)
		s.wantEffects(paid)
		s.wantNoLetters()
	})
}

func TestRollbackOfARenameContinuesFromTheLastGroup(t *testing.T) {
	onStacks(t, anyStack, 1, func(_ *testing.T, s *service) {
		config := s.configOn(s.newStorage()(longLease))
		renamed := config
		renamed.Group, renamed.Scope = newGroup, group
		for i, deployed := range []consumer.Config{config, renamed, config} {
			s.produce(0, fmt.Sprint("paid", i))
			s.catchUp(deployed)
		}
		s.wantEffects([]string{"paid0", "paid1", "paid2"})
		assert.Equal(s, len(s.eventsOf(consumer.Duplicate)), 0)

		// An operator's reset stands, whichever group was the last.
		s.catchUp(renamed)
		s.reset(0, "")
		s.catchUp(config)
		assert.Equal(s, len(s.eventsOf(consumer.Duplicate)), 3)
	})
}

// The name of the last group is no scope, so it would lose the IDs.
func TestScopeThatNamesARenamedGroupIsRefused(t *testing.T) {
	onStacks(t, anyStack, 1, func(_ *testing.T, s *service) {
		config, paid := s.configOn(s.newStorage()(longLease)), series("paid", 5)
		s.produce(0, paid...)
		for _, config.Group = range []string{group, "second", "third"} {
			config.Scope = group
			s.catchUp(config)
		}
		s.produce(0, paid...)
		config.Group = "fourth"
		for _, config.Scope = range []string{"second", "third"} {
			config.Scope = refusal[*consumer.ScopeError](s, config).Other
		}
		s.catchUp(config)
		s.wantEffects(paid)
		s.wantNoLetters()
	})
}

func TestRenameOfOneOfTwoServicesNamesBothScopes(t *testing.T) {
	onStacks(t, anyStack, 1, func(_ *testing.T, s *service) {
		store, paid, waiting := s.newStorage()(longLease), series("paid", 5), series("waiting", 5)
		config, audit := s.configOn(store), s.config(s.handlerOn(store, "audit "))
		audit.Group, audit.Scope = "audit", "audit"
		s.produce(0, paid...)
		s.catchUp(config)
		s.produce(0, waiting...)
		s.catchUp(audit)

		config.Group = newGroup
		refused := refusal[*consumer.ScopeError](s, config)
		assert.Equal(s, refused.Other, "")
		assert.ErrorContains(s, refused, `to "audit" if it was group "audit", or to "mailer" if it was group "mailer"`)
		config.Scope = refused.Scopes[group]
		s.catchUp(config)
		s.wantEffects(paid, waiting, prefixed("audit ", paid, waiting))
	})
}

func TestRenameNamesTheLatestScopeOfAGroup(t *testing.T) {
	onStacks(t, stack.neverRepeats, 1, func(_ *testing.T, s *service) {
		config := s.configOn(s.newStorage()(longLease))
		s.produce(0, "paid")
		s.catchUp(config)
		config.Scope = "payments"
		config.ReplacesStore = refusal[*consumer.StoreError](s, config).Store
		s.produce(0, "later")
		s.catchUp(config)

		config.Group, config.Scope, config.ReplacesStore = newGroup, "", ""
		assert.Equal(s, refusal[*consumer.ScopeError](s, config).Other, "payments")
	})
}

// The first group's commit has the same offset, but names the lost store.
func TestRollbackOfARenameKeepsTheReplacedStore(t *testing.T) {
	onStacks(t, stack.neverRepeats, 1, func(_ *testing.T, s *service) {
		config := s.configOn(s.newStorage()(longLease))
		s.produce(0, "paid")
		s.catchUp(config)
		config = s.configOn(s.newStorage()(longLease))
		config.Group, config.Scope = newGroup, group
		config.ReplacesStore = refusal[*consumer.StoreError](s, config).Store
		in := s.deploy(config)
		in.await("a commit that names the new store", func() bool {
			commits, err := consumer.ReadCommits(s.Context(), s.client, newGroup, topic)
			return err == nil && commits[coverage.Partition{Topic: topic}].Stamp.Store.String() != config.ReplacesStore
		})
		in.stop()

		config.Group, config.Scope, config.ReplacesStore = group, "", ""
		s.produceAt(time.Now().Add(time.Second), 0, "later")
		s.catchUp(config)
		s.wantEffects([]string{"later", "paid"})
		s.wantNoLetters()
	})
}

func TestTopicThatARenameHasDroppedKeepsItsOffsets(t *testing.T) {
	onStacks(t, anyStack, 1, func(_ *testing.T, s *service) {
		config, both := s.configOn(s.newStorage()(longLease)), []string{topic, refundTopic}
		s.createRefunds()
		s.produceRefunds("refunded")
		config.Topics = both
		s.catchUp(config)
		config.Group, config.Scope = newGroup, group
		for _, config.Topics = range [][]string{{topic}, both} {
			s.catchUp(config)
		}
		s.wantEffects(asRefunds([]string{"refunded"}))
		assert.Equal(s, len(s.eventsOf(consumer.Duplicate)), 0)
	})
}
