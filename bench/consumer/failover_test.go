package consumer_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// A tenant is a service on a Postgres server that has a standby. Each handler has one, and they share the servers.
type tenant struct {
	*service
	config  consumer.Config
	running *instance
}

// Both servers have the safe records. The lost ones are processed after the replication has stopped.
var safeIDs, lostIDs, laterIDs = series("safe", 10), series("lost", 10), series("later", 5)

// newTenants returns running services that have processed and committed safeIDs.
func newTenants(t *testing.T) (tenants []*tenant, primary *servertest.Server, standby *servertest.Standby) {
	t.Parallel()
	primary = servertest.NewPostgres(t, "fsync=off")
	standby = servertest.NewStandby(t, primary)
	conn, err := pgx.Connect(t.Context(), primary.Address())
	assert.NilError(t, err)
	defer conn.Close(t.Context())
	for i, handler := range []string{leastOnce, mostOnce, exactOnce, exactOnceBatch} {
		schema := fmt.Sprint("tenant", i)
		_, err := conn.Exec(t.Context(), "CREATE SCHEMA "+schema)
		assert.NilError(t, err)
		s := newService(t, stack{handler, "postgres"}, 1, standby.FailoverAddress()+" search_path="+schema)
		config := s.configOn(s.newStorage()(longLease))
		s.produce(0, safeIDs...)
		tenants = append(tenants, &tenant{s, config, s.deploy(config)})
	}
	for _, s := range tenants {
		s.running.drain()
	}
	return tenants, primary, standby
}

// restart replaces the running instance.
func (s *tenant) restart(options ...kgo.Opt) {
	s.Helper()
	s.running.stop()
	s.running = s.deploy(s.config, options...)
}

// followRewind does what the error says, which must reach back to the first lost record.
func (s *tenant) followRewind(err *consumer.RewindError) {
	s.Helper()
	offset, named := err.Offsets[s.topic][0]
	assert.Assert(s, named && offset <= int64(len(safeIDs)), "%s: %v", s.stack, err)
	s.rewind(err.Offsets)
	s.running = s.deploy(s.config)
}

// wantRecovery checks a running service that has been given lostIDs again. It then rewinds the service to the start.
func (s *tenant) wantRecovery() {
	s.Helper()
	s.running.drain()
	s.produce(0, laterIDs...)
	s.running.drain()
	s.running.stop()
	var repeated, inDoubt []string
	switch s.handler {
	case leastOnce:
		repeated = lostIDs
		s.wantWarning(true)
	case mostOnce:
		inDoubt = lostIDs
	}
	s.wantEffects(safeIDs, lostIDs, repeated, laterIDs)
	s.wantLetters(deadletter.UnknownOutcome, inDoubt)

	s.reset(0, "")
	s.catchUp(s.config)
	s.wantEffects(safeIDs, lostIDs, repeated, laterIDs)
	for _, id := range s.lettersFrom(len(inDoubt), deadletter.UnknownOutcome) {
		assert.Assert(s, s.handler == mostOnce && slices.Contains(lostIDs, id), "%s has a dead letter for %s", s.stack, id)
	}
}

func TestFailoverWithLossUnderARunningConsumer(t *testing.T) {
	tenants, primary, standby := newTenants(t)
	standby.Cut()
	produced := time.Now()
	for _, s := range tenants {
		s.produceAt(produced, 0, lostIDs...)
		s.running.drain()
	}
	primary.Kill()
	standby.Promote()

	for _, s := range tenants {
		if s.transactional() { // Only the rewind can bring back the other lost records.
			s.produceAt(produced, 0, lostIDs[:3]...)
			errorOf[*consumer.RewindError](s.running)
			s.followRewind(refusal[*consumer.RewindError](s.service, s.config))
		} else {
			s.produceAt(produced, 0, lostIDs...)
		}
		s.wantRecovery()
	}
}

func TestFailoverWithLossWhileTheConsumerIsStopped(t *testing.T) {
	tenants, primary, standby := newTenants(t)
	standby.Cut()
	for _, s := range tenants {
		s.produce(0, lostIDs...)
		s.running.drain()
		s.running.stop()
	}
	primary.Kill()
	standby.Promote()

	for _, s := range tenants {
		if s.transactional() {
			s.followRewind(refusal[*consumer.RewindError](s.service, s.config))
		} else {
			s.reset(0, "") // This also erases what the commit says about the store.
			s.running = s.deploy(s.config)
		}
		s.wantRecovery()
	}
}

// loseUncommitted has lostIDs processed, and kills the primary. Neither a commit nor the standby has a trace of them.
func loseUncommitted(t *testing.T) (tenants []*tenant, standby *servertest.Standby, produced time.Time) {
	tenants, primary, standby := newTenants(t)
	for _, s := range tenants {
		s.restart(noPeriodicCommit)
	}
	standby.Cut()
	produced = time.Now()
	for _, s := range tenants {
		s.produceAt(produced, 0, lostIDs...)
		s.running.awaitProcessed(len(safeIDs) + len(lostIDs))
	}
	primary.Kill()
	return tenants, standby, produced
}

// resume starts an instance. ExactlyOnce need not ask for a rewind if the group has not committed the lost records.
func (s *tenant) resume() {
	s.Helper()
	s.running = s.launch(s.config)
	s.await("a lag of 0", func() bool { return s.running.hasEnded() || s.hasNoLag(s.group, s.topic) })
	if s.running.hasEnded() {
		assert.Assert(s, s.transactional(), "%s: %v", s.stack, s.running.err)
		s.followRewind(errorOf[*consumer.RewindError](s.running))
	}
}

// Only the running instance knows of the loss.
func TestFailoverWithLossBetweenTwoCommits(t *testing.T) {
	tenants, standby, produced := loseUncommitted(t)
	standby.Promote()
	for _, s := range tenants {
		if s.transactional() {
			s.produceAt(produced, 0, lostIDs[:3]...)
			s.followRewind(errorOf[*consumer.RewindError](s.running))
		} else {
			s.produceAt(produced, 0, lostIDs...)
			s.running.await("the producer's retries", func() bool {
				return len(s.processed())+len(s.eventsOf(consumer.DeadLetter)) >= len(safeIDs)+2*len(lostIDs)
			})
			s.restart()
		}
		s.wantRecovery()
	}
}

// The instance stops before it has used the new primary. Its last commit must not hide the loss.
func TestFailoverWithLossJustBeforeAShutdown(t *testing.T) {
	tenants, standby, produced := loseUncommitted(t)
	standby.Promote()
	for _, s := range tenants {
		s.running.cancel()
		receive(t, s.running.ended)
		if s.transactional() {
			s.produceAt(produced, 0, lostIDs[:3]...)
		} else {
			assert.NilError(t, s.running.err)
			assert.Equal(t, s.committed(0), int64(len(safeIDs)+len(lostIDs)))
			s.produceAt(produced, 0, lostIDs...)
		}
		s.resume()
		s.wantRecovery()
	}
}

func TestFailoverWithLossThatTakesTheConsumerWithIt(t *testing.T) {
	tenants, standby, _ := loseUncommitted(t)
	for _, s := range tenants {
		s.running.crash()
	}
	standby.Promote()

	for _, s := range tenants {
		s.resume()
		s.wantRecovery()
	}
}

// Records that are produced before or during the change wait for it, and must then run.
func TestPostgresChangesWithoutLoss(t *testing.T) {
	t.Parallel()
	type server = *servertest.Server
	for name, row := range map[string]struct {
		stopped  bool // the consumer
		end      func(server)
		promotes bool
	}{
		"switchover under a running consumer": {false, server.Stop, true},
		"switchover after a clean stop":       {true, server.Stop, true},
		"restart under a running consumer":    {false, server.Stop, false},
		"crash recovery after a clean stop":   {true, server.Kill, false},
	} {
		t.Run(name, func(t *testing.T) {
			tenants, primary, standby := newTenants(t)
			waiting := series("waiting", 10)
			if row.stopped {
				for _, s := range tenants {
					s.running.stop()
				}
			}
			produced := time.Now()
			row.end(primary)
			for _, s := range tenants {
				s.produceAt(produced, 0, waiting...)
				s.produceAt(produced, 0, safeIDs...)
			}
			if row.promotes {
				standby.Promote()
			} else {
				primary.Restart()
			}

			for _, s := range tenants {
				if row.stopped {
					s.running = s.deploy(s.config)
				}
				s.running.drain()
				s.running.stop()
				s.wantEffects(safeIDs, waiting)

				// A later start must come to the same conclusion.
				s.produceAt(produced, 0, laterIDs...)
				s.reset(0, "")
				s.catchUp(s.config)
				s.wantEffects(safeIDs, waiting, laterIDs)
				s.wantNoLetters()
				s.wantWarning(false)
			}
		})
	}
}

// The completions since the last commit have reached the standby, and the instances use it before they commit again.
func TestSwitchoverBetweenTwoCommits(t *testing.T) {
	tenants, primary, standby := newTenants(t)
	uncommitted := series("uncommitted", 5)
	for _, s := range tenants {
		s.restart(noPeriodicCommit)
		s.produce(0, uncommitted...)
		s.running.awaitProcessed(len(safeIDs) + len(uncommitted))
	}
	produced := time.Now()
	primary.Stop()
	standby.Promote()
	for _, s := range tenants {
		s.produceAt(produced, 0, slices.Concat(uncommitted, laterIDs)...)
		s.running.await("the later records", func() bool {
			return len(s.processed())+len(s.eventsOf(consumer.DeadLetter)) >= len(safeIDs)+len(uncommitted)+len(laterIDs)
		})
		s.running.stop()
		s.wantEffects(safeIDs, uncommitted, laterIDs)
		s.wantNoLetters()
		s.wantWarning(false)
	}
}

// Only the first instance has lost writes, but the producer's retries reach the second, which has lost none.
func TestFailoverWithLossInAGroupOfTwo(t *testing.T) {
	t.Parallel()
	primary := servertest.NewPostgres(t, "fsync=off")
	standby := servertest.NewStandby(t, primary)
	s := newService(t, stack{mostOnce, "postgres"}, 2, standby.FailoverAddress())
	open := s.newStorage()
	first, second := s.deploy(s.configOn(open(longLease))), s.deploy(s.configOn(open(longLease)))
	awaitBalance(first, second)
	s.produce(first.owned()[0], safeIDs[:5]...)
	s.produce(second.owned()[0], safeIDs[5:]...)
	first.drain()

	standby.Cut()
	produced := time.Now()
	s.produceAt(produced, first.owned()[0], lostIDs...)
	first.drain()
	primary.Kill()
	standby.Promote()
	s.produceAt(produced, second.owned()[0], slices.Concat(safeIDs, lostIDs)...)
	second.drain()
	s.produce(first.owned()[0], laterIDs...)
	s.produce(second.owned()[0], laterIDs...)
	first.drain()
	s.wantEffects(safeIDs, lostIDs, laterIDs)
	s.wantLetters(deadletter.UnknownOutcome, lostIDs)
}

func TestFailoverThatLosesOnlyTheClaimOfARunningCall(t *testing.T) {
	t.Parallel()
	primary := servertest.NewPostgres(t, "fsync=off")
	standby := servertest.NewStandby(t, primary)
	s := newService(t, stack{mostOnce, "postgres"}, 2, standby.FailoverAddress())
	call, endCall := context.WithCancel(t.Context())
	defer endCall()
	running := s.deploy(s.config(consumer.AtMostOnce(s.newStorage()(longLease), func(ctx context.Context, r consumer.Record) error {
		err := s.send(ctx, r)
		if r.Partition == 0 && idOf(r.Record) == "slow" {
			<-call.Done()
		}
		return err
	})))
	s.produce(0, "a")
	s.produce(1, "b")
	running.drain()
	standby.Cut()
	produced := time.Now()
	s.produceAt(produced, 0, "slow")
	s.awaitSent(3)
	primary.Kill()
	standby.Promote()

	s.produceAt(produced, 1, "slow")
	s.awaitCommit(1, 2)
	endCall()
	running.drain()
	s.wantEffects([]string{"a", "b", "slow"})
	s.wantLetters(deadletter.UnknownOutcome, []string{"slow"})
}

// A bad release skips the records, and the standby stops before the reset that recovers them.
func TestFailoverThatLosesAReset(t *testing.T) {
	t.Parallel()
	primary := servertest.NewPostgres(t, "fsync=off")
	standby := servertest.NewStandby(t, primary)
	s := newService(t, stack{exactOnce, "postgres"}, 1, standby.FailoverAddress())
	config := s.configOn(s.newStorage()(longLease))
	bad := config
	bad.DedupKey = func(context.Context, *kgo.Record) (dedup.Key, error) { return nil, consumer.ErrSkip }
	s.produce(0, safeIDs...)
	s.catchUp(config)
	s.produce(0, lostIDs...)
	s.catchUp(bad)
	standby.Cut()
	s.reset(int64(len(safeIDs)), "")
	s.catchUp(config)
	s.wantEffects(safeIDs, lostIDs)
	primary.Kill()
	standby.Promote()

	s.wantEffects(safeIDs)
	s.rewind(refusal[*consumer.RewindError](s, config).Offsets)
	s.catchUp(config)
	s.wantEffects(safeIDs, lostIDs)
	s.wantNoLetters()
}
