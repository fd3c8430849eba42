package consumer_test

import (
	"fmt"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
)

func atMostOnceInFile(s stack) bool { return s.neverRepeats() && s.inFile() }

// With one partition, the second instance may get none, and would then take over when the first one stops.
func TestSecondInstanceWithItsOwnFileRefuses(t *testing.T) {
	t.Parallel()
	for _, partitions := range []int32{1, 2} {
		t.Run(fmt.Sprint(partitions, " partitions"), func(t *testing.T) {
			onStacks(t, atMostOnceInFile, partitions, func(t *testing.T, s *service) {
				var all []string
				produce := func(name string) {
					for partition := range partitions {
						ids := series(fmt.Sprint(name, partition, "-"), 10)
						s.produce(partition, ids...)
						all = append(all, ids...)
					}
				}
				first := s.deploy(s.configOn(s.newStorage()(longLease)))
				produce("paid")
				first.drain()

				refusal[*consumer.StoreError](s, s.configOn(s.newStorage()(longLease)))
				for partition := range partitions {
					s.produce(partition, all...)
				}
				produce("later")
				first.drain()
				first.stop()
				s.wantEffects(all)
				s.wantNoLetters()
			})
		})
	}
}

// Each ID is in both partitions, so a record is repeated if both instances work even for a moment.
func TestOneOfTwoFilesWinsWhenInstancesStartTogether(t *testing.T) {
	onStacks(t, atMostOnceInFile, 2, func(t *testing.T, s *service) {
		paid, later := series("paid", 20), series("later", 5)
		s.produce(0, paid...)
		s.produce(1, paid...)
		configs := []consumer.Config{s.configOn(s.newStorage()(longLease)), s.configOn(s.newStorage()(longLease))}
		winner, loser := s.launch(configs[0]), s.launch(configs[1])
		s.await("a refusal", func() bool { return winner.hasEnded() || loser.hasEnded() || len(s.effects()) > len(paid) })
		assert.Assert(t, len(s.effects()) <= len(paid), "both instances work")
		if winner.hasEnded() {
			winner, loser = loser, winner
		}
		errorOf[*consumer.StoreError](loser)
		winner.drain()
		refusal[*consumer.StoreError](s, loser.config)

		s.produce(0, later...)
		s.produce(1, later...)
		winner.drain()
		winner.stop()
		refusal[*consumer.StoreError](s, loser.config)
		s.wantEffects(paid, later)
		s.wantNoLetters()
	})
}

func TestAtLeastOnceWorksWithAStoreInEachInstance(t *testing.T) {
	local := func(s stack) bool { return s.mayRepeat() && (s.inFile() || s.store == "memory") }
	onStacks(t, local, 2, func(t *testing.T, s *service) {
		var all []string
		produceTwice := func(name string) {
			for partition := range int32(2) {
				ids := series(fmt.Sprint(name, partition, "-"), 5)
				s.produce(partition, ids...)
				s.produce(partition, ids...)
				all = append(all, ids...)
			}
		}
		first := s.deploy(s.configOn(s.newStorage()(longLease)))
		produceTwice("alone")
		first.drain()

		second := s.deploy(s.configOn(s.newStorage()(longLease)))
		awaitBalance(first, second)
		produceTwice("together")
		second.drain()

		first.stop()
		produceTwice("taken over")
		second.drain()
		second.stop()
		s.wantEffects(all)
		s.wantNoLetters()
	})
}

func TestOneStoreReplacesThoseOfSeveralInstances(t *testing.T) {
	t.Parallel()
	s := newService(t, stack{leastOnce, "bolt"}, 2, "")
	first, second := s.deploy(s.configOn(s.newStorage()(longLease))), s.deploy(s.configOn(s.newStorage()(longLease)))
	awaitBalance(first, second)
	s.produce(0, "a")
	s.produce(1, "b")
	first.drain()
	first.cancel() // Both end at once, so that neither takes the other's partition.
	second.stop()
	first.stop()

	s.handler = mostOnce
	s.produce(0, "b")
	config := s.configOn(s.newStorage()(longLease))
	config.ReplacesStore = refusal[*consumer.StoreError](s, config).Store
	s.catchUp(config)
	s.wantEffects([]string{"a", "b"})
	s.wantLetters(deadletter.UnknownOutcome, []string{"b"})
}
