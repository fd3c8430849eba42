package consumer_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/dedup/bolt"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// fileAndCopy returns the configurations with a file that has safeIDs in each of two partitions, and with a copy of it.
func fileAndCopy(t *testing.T) (s *service, original, copied consumer.Config) {
	t.Parallel()
	s = newService(t, stack{mostOnce, "bolt"}, 2, "")
	open := func(path string) consumer.Config {
		file, err := bolt.Open(path, bolt.Options{Lifetimes: longLease})
		assert.NilError(t, err)
		t.Cleanup(func() { assert.Check(t, file.Close()) })
		return s.configOn(file)
	}
	path := filepath.Join(t.TempDir(), "claims")
	original = open(path)
	s.produce(0, safeIDs...)
	s.produce(1, safeIDs...)
	s.catchUp(original)
	content, err := os.ReadFile(path)
	assert.NilError(t, err)
	assert.NilError(t, os.WriteFile(path+".copy", content, 0o600))
	return s, original, open(path + ".copy")
}

func TestRestoredFileDoesNotCoverWhatCameAfterItsBackup(t *testing.T) {
	s, original, backup := fileAndCopy(t)
	s.produce(0, lostIDs...)
	s.catchUp(original)

	// The producer's clock is ahead, and it sends its duplicates to another partition.
	s.produceAt(time.Now().Add(10*time.Minute), 1, lostIDs...)
	restored := s.deploy(backup)
	s.produce(1, laterIDs...)
	restored.drain()
	restored.stop()
	s.wantEffects(safeIDs, lostIDs, laterIDs)
	s.wantLetters(deadletter.UnknownOutcome, lostIDs)
}

func TestSecondInstanceWithACopyOfTheFileRefuses(t *testing.T) {
	s, original, copied := fileAndCopy(t)
	first := s.deploy(original)
	errorOf[*consumer.StoreError](s.launch(copied))
	s.produce(0, laterIDs...)
	s.produce(1, laterIDs...)
	first.drain()
	first.stop()
	s.wantEffects(safeIDs, laterIDs)
	s.wantNoLetters()
}

func TestTableThatIsEmptiedUnderARunningConsumer(t *testing.T) {
	onStacks(t, func(s stack) bool { return s.neverRepeats() && s.store == "postgres" }, 1, func(t *testing.T, s *service) {
		config := s.configOn(s.openPostgres(postgres.Options{Lifetimes: longLease}))
		running := s.deploy(config)
		s.produce(0, safeIDs...)
		running.drain()
		_, err := s.pool.Exec(t.Context(), "TRUNCATE dedup_claims")
		assert.NilError(t, err)
		s.produce(0, safeIDs...)

		config.ReplacesStore = errorOf[*consumer.StoreError](running).Store
		running = s.deploy(config)
		s.produce(0, laterIDs...)
		running.drain()
		running.stop()
		s.wantEffects(safeIDs, laterIDs)
		s.wantLetters(deadletter.UnknownOutcome, safeIDs)
	})
}

// The standby lags, but the primary has lost nothing.
func TestRecordsWaitWhileTheStoreIsAStandby(t *testing.T) {
	t.Parallel()
	primary := servertest.NewPostgres(t, "fsync=off")
	standby := servertest.NewStandby(t, primary)
	s := newService(t, stack{exactOnce, "postgres"}, 1, primary.Address())
	config := s.configOn(s.openPostgres(postgres.Options{Lifetimes: longLease}))
	s.produce(0, safeIDs...)
	s.catchUp(config)
	standby.Cut()
	s.produce(0, lostIDs...)
	s.catchUp(config)

	s.produce(0, laterIDs...)
	misdirected := s.deploy(s.configOn(openLedger(t, standby.Address(), longLease).Store))
	s.awaitLog("the server is a standby", 1)
	misdirected.stop()
	s.catchUp(config)
	s.wantEffects(safeIDs, lostIDs, laterIDs)
	s.wantNoLetters()
}

// Neither copy is behind the other, so both may refuse.
func TestCopiesOfAFileThatStartTogetherRepeatNothing(t *testing.T) {
	s, original, copied := fileAndCopy(t)
	s.produce(0, laterIDs...)
	s.produce(1, laterIDs...)
	one, other := s.launch(original, noPeriodicCommit), s.launch(copied, noPeriodicCommit)
	repeats := func() bool {
		effects := s.effects()
		return len(slices.Compact(effects)) < len(effects)
	}
	s.await("a refusal", func() bool { return one.hasEnded() || other.hasEnded() || repeats() })
	assert.Assert(t, !repeats(), "both instances work")
	if one.hasEnded() {
		one, other = other, one
	}
	errorOf[*consumer.StoreError](other)
	one.cancel()
	receive(s, one.ended)
	assert.Assert(t, !repeats())
}

// The backup names the old group as the last one. Its commits have the same offsets, but not the evidence of the loss.
func TestRestoreAfterARenameIsNoticed(t *testing.T) {
	s, original, backup := fileAndCopy(t)
	original.Group, original.Scope, backup.Group, backup.Scope = newGroup, group, newGroup, group
	s.produce(0, lostIDs...)
	in := s.deploy(original, noPeriodicCommit)
	in.awaitProcessed(len(safeIDs) + len(lostIDs))
	in.crash()
	s.catchUp(backup)
	s.wantEffects(safeIDs, lostIDs)
	s.wantLetters(deadletter.UnknownOutcome, lostIDs)
}
