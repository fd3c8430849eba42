//go:build kafka && unix

package main

import (
	"errors"
	"flag"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// Every fault strikes inside a transaction, however many payments there are. make test-kafka-nightly books 100,000.
var payments = flag.Int("payments", 30_000, "number of payments for static members; the other crash tests book half as many")

// Static members book one payment at a time, through 10 graceful restarts, a bad release, 100 SIGKILLs, a
// broker restart and a database outage. A partition has one thread here, so no account can get ahead of a slow one.
func TestKafkaCrashes(t *testing.T) {
	t.Parallel() // The crash tests spend much of their time waiting for retries, sessions and leases.
	s := newSystem(t, servertest.Kafka(t, servertest.KafkaOptions{}), static)
	s.checkMetrics()
	faults := slices.Repeat([]fault{(*system).kill}, 100)
	faults = slices.Insert(faults, 33, (*system).restartBroker)
	faults = slices.Insert(faults, 66, (*system).crashDatabase)
	restarts := slices.Repeat([]fault{(*system).restart}, 10)
	s.run(*payments, slices.Concat(restarts, []fault{(*system).checkGraceful, (*system).badRelease}, faults))
	assert.NilError(t, s.check())
	assert.Equal(t, s.transactions(), len(s.ledger))
	assert.Equal(t, s.overtaken(), 0)
}

// dynamicFaults cause rebalances, first the graceful ones. The group has between two and four members.
var dynamicFaults = []fault{
	(*system).add,
	(*system).stop,
	holdBack(syscall.SIGTERM),
	(*system).checkGraceful,
	(*system).freeze,
	(*system).kill,
	(*system).stop,
	(*system).add,
	(*system).badRelease,
	(*system).pause,
	(*system).kill,
	holdBack(syscall.SIGKILL),
}

func TestKafkaCrashesWithThreads(t *testing.T) {
	t.Parallel()
	s := newSystem(t, servertest.SharedKafka(t), dynamic, "-concurrency=8")
	s.run(*payments/2, dynamicFaults)
	assert.NilError(t, s.check())
	assert.Equal(t, s.transactions(), len(s.ledger))
	assert.Assert(t, s.overtaken() > 0, "no partition was processed in parallel")
}

func TestKafkaCrashesWithBatches(t *testing.T) {
	t.Parallel()
	s := newSystem(t, servertest.SharedKafka(t), dynamic, "-concurrency=8", "-batch=50")
	s.run(*payments/2, dynamicFaults)
	assert.NilError(t, s.check())
	assert.Assert(t, s.transactions() < len(s.ledger)/2, "%d transactions are too many for batches", s.transactions())
}

// The trigger deletes each dedup row in the statement that inserts it. The program is the same.
func TestKafkaCrashesFailWithoutDedup(t *testing.T) {
	t.Parallel()
	s := newSystem(t, servertest.SharedKafka(t), static)
	s.exec(`CREATE FUNCTION forget() RETURNS trigger LANGUAGE plpgsql AS
			'BEGIN DELETE FROM dedup_claims WHERE key = NEW.key; RETURN NULL; END';
		CREATE TRIGGER forget AFTER INSERT ON dedup_claims FOR EACH ROW WHEN (NEW.done AND NEW.key NOT LIKE 'keyspread/notes/%')
			EXECUTE FUNCTION forget()`)
	s.onlyPoison = true // While one partition waits for retries, the others commit, and a kill would repeat nothing.
	s.run(10_000, slices.Repeat([]fault{(*system).kill}, 10))
	assert.ErrorIs(t, s.check(), errBookedTwice)

	// This shows that the kills cause redeliveries, and that the other tests do not only skip producer duplicates.
	redelivered := len(s.ledger)
	for _, p := range s.sent {
		if p.class == "" {
			redelivered -= p.copies
		}
	}
	t.Logf("%d ledger rows come from redeliveries", redelivered)
	assert.Assert(t, redelivered > 0)
}

// A fault produces the payments up to number n, and disturbs the members while they book them. It fails the test
// unless the disturbance has its effect.
type fault func(s *system, n int)

// run spreads the faults evenly over the payments, redrives the dead letters, stops the members, and reads the result.
func (s *system) run(total int, faults []fault) {
	share := (total - len(s.sent)) / len(faults)
	for _, fault := range faults {
		n := len(s.sent) + share
		s.removeCauses()
		s.produce(n - share/2)
		s.awaitBacklog()
		fault(s, n)
	}
	s.produce(total)
	s.settle()
	if !s.onlyPoison {
		s.redrive()
		s.awaitNoLag()
	}
	s.endAll(syscall.SIGTERM)
	s.readResult()
	s.Logf("%d payments in the ledger and %d dead-lettered, with %d repeated dead letters, after %d process starts",
		len(s.ledger), len(s.deadLetters), s.repeatedLetters(), s.starts)

	// Two payments in 1,000 have failed twice and then succeeded; see generate. The bound leaves room for holdBack.
	recovered := s.count(`SELECT count(*) FROM causes JOIN pg_sequences ON sequencename = id
		WHERE last_value > failures`)
	assert.Assert(s, s.onlyPoison || recovered >= total/1000, "only %d payments recovered", recovered)
	assert.Equal(s, s.count("SELECT count(*) FROM causes"), recovered, "some causes have not gone away")
}

// endAll sends a signal to all members, and waits until they have exited.
func (s *system) endAll(signal syscall.Signal) {
	members := s.members
	s.members = nil
	for _, m := range members {
		s.signal(m, signal)
	}
	for _, m := range members {
		s.awaitExit(m, exitStates[signal])
	}
}

var exitStates = map[syscall.Signal]string{syscall.SIGTERM: "exit status 0", syscall.SIGKILL: "signal: killed"}

// holdBack returns a fault in which the hottest account waits for a lock, and so holds back the commit of partition 0.
// Meanwhile 200 later payments of that partition finish, 20 of them as dead letters whose cause then goes away.
// The signal then ends all members, so their successors fetch all of those records again.
func holdBack(signal syscall.Signal) fault {
	return func(s *system, n int) {
		s.settle() // No earlier payment is left to wait behind the lock.
		lock, err := s.pool.Begin(s.Context())
		assert.NilError(s, err)
		defer lock.Rollback(s.Context())
		_, err = lock.Exec(s.Context(), "SELECT pg_advisory_xact_lock(0)")
		assert.NilError(s, err)

		var records []*kgo.Record
		for range 50 { // They fill a batch, so that no other account shares their transaction.
			records = append(records, s.record(s.newPayment(0)))
		}
		for j := range uint64(200) {
			i := s.newPayment(partitions * (1 + j%40)) // These 40 accounts are in partition 0 too.
			if j%21 < 2 {                              // Each has an account of its own, so their retries overlap.
				s.decline(i)
			}
			records = append(records, s.record(i))
		}
		assert.NilError(s, s.producer.ProduceSync(s.Context(), records...).FirstErr())
		s.await("the dead letters behind the hot account", func() bool {
			s.removeCauses()
			return len(s.declined) == 0
		})
		s.produce(n) // The signal finds the members busy.

		size := len(s.members)
		s.endAll(signal)
		committed, err := s.kafka.Admin.FetchOffsets(s.Context(), s.group)
		assert.NilError(s, errors.Join(err, committed.Error()))
		assert.Equal(s, committed[s.topic][0].At, records[0].Offset, "the hot account must hold back the commit")
		for range size {
			s.start("")
		}
		s.awaitGroup(s.members)
	}
}

// badRelease deploys a release that skips and dead-letters valid payments, and in which a member crashes. It then rolls
// back, and resets the offsets to before the release. The final redrive leaves out those dead letters, so only the
// reset can recover the payments.
func (s *system) badRelease(n int) {
	s.settle()
	before, err := s.kafka.Admin.FetchOffsets(s.Context(), s.group)
	assert.NilError(s, errors.Join(err, before.Error()))
	first := len(s.sent)
	bad := release{int64(first + 1), int64(n)}
	s.deploy(bad, func() {})
	s.kill(n)
	s.settle()
	for i := first; i < n; i++ {
		if p := &s.sent[i]; bad.fault(p.payment) != nil {
			p.failed = true
			assert.Equal(s, s.count("SELECT count(*) FROM ledger WHERE id = $1", p.ID), 0)
		}
	}

	s.deploy(release{}, func() {
		reset := kadm.Offsets{}
		before.Each(func(o kadm.OffsetResponse) { reset.AddOffset(o.Topic, o.Partition, max(0, o.At-100), -1) })
		assert.NilError(s, s.kafka.Admin.CommitAllOffsets(s.Context(), s.group, reset))
	})
}

// deploy stops all members, calls between while the group is empty, and starts them with another release.
func (s *system) deploy(r release, between func()) {
	members := s.members
	s.endAll(syscall.SIGTERM)
	for _, m := range members {
		if m.instance != "" { // A static member stays in the group until its session expires.
			_, err := s.kafka.Admin.LeaveGroup(s.Context(), kadm.LeaveGroup(s.group).InstanceIDs(m.instance))
			assert.NilError(s, err)
		}
	}
	s.await("an empty group", func() bool { return len(s.assignment()) == 0 })
	between()
	s.release = r
	for _, m := range members {
		s.start(m.instance)
	}
	s.awaitGroup(s.members)
}

// checkGraceful is no disturbance, but ends a series of graceful ones. Those must not repeat a record that has a dead
// letter, neither with a second letter nor with a success.
func (s *system) checkGraceful(n int) {
	s.produce(n)
	s.settle()
	s.readResult()
	if strings.Contains(s.logged(), "group manage loop errored") {
		// An overloaded machine can freeze a member for longer than its session.
		s.Logf("a member lost its session, which excuses %d repeated dead letters", s.repeatedLetters())
		return
	}
	assert.Equal(s, s.repeatedLetters(), 0, "repeated dead letters")
	for _, p := range s.sent {
		if p.failed {
			hasSecondChance := p.copies > len(s.deadLetters[p.ID])
			assert.Equal(s, slices.Contains(s.ledger, p.payment), hasSecondChance, p.ID)
		}
	}
}

// restart sends SIGTERM to a static member inside a transaction, and replaces it.
func (s *system) restart(n int) {
	m := s.inTransaction(n, func(m *member) { s.signal(m, syscall.SIGTERM) })
	s.awaitExit(m, "exit status 0")
	s.start(m.instance)
}

// kill sends SIGKILL to a member inside a transaction, and replaces it.
func (s *system) kill(n int) {
	m := s.inTransaction(n, func(m *member) { s.signal(m, syscall.SIGKILL) })
	s.awaitExit(m, "signal: killed")
	s.start(m.instance)
	if s.membership == dynamic {
		s.awaitGroup(s.members)
	}
}

// stop sends SIGTERM to a member inside a transaction. The others take over its partitions.
func (s *system) stop(n int) {
	m := s.inTransaction(n, func(m *member) { s.signal(m, syscall.SIGTERM) })
	s.awaitExit(m, "exit status 0")
	s.awaitGroup(s.members)
}

// add starts a member. The transactions of the others stay open until the rebalance has begun.
func (s *system) add(n int) {
	s.inTransaction(n, func(*member) {
		added := s.start("")
		s.await(added.name+" to join", func() bool {
			_, joined := s.assignment()[added.name]
			return joined
		})
	})
	s.awaitGroup(s.members)
}

// freeze sends SIGSTOP to a member inside a transaction, and wakes it after its session and its lease have expired.
func (s *system) freeze(n int) {
	zombie := s.evict(n)
	// The frozen member never finished the payments in its transaction, so the others must have booked them.
	s.awaitNoLag()
	s.await("the lease to end the transactions of "+zombie.name, func() bool {
		return s.count(`SELECT count(*) FROM pg_stat_activity
			WHERE application_name = $1 AND backend_xid IS NOT NULL`, zombie.name) == 0
	})
	s.signal(zombie, syscall.SIGCONT)
	s.awaitGroup(s.members)
}

// pause is like freeze, but wakes the member as soon as it has lost its partitions. Its transactions can still commit,
// and it competes with the new owners for the records that it has fetched.
func (s *system) pause(n int) {
	zombie := s.evict(n)
	s.signal(zombie, syscall.SIGCONT)
	s.awaitGroup(s.members)
}

// evict sends SIGSTOP to a member inside a transaction, and returns it when the others own all partitions.
func (s *system) evict(n int) *member {
	frozen := s.inTransaction(n, func(m *member) { s.signal(m, syscall.SIGSTOP) })
	others := slices.DeleteFunc(slices.Clone(s.members), func(m *member) bool { return m == frozen })
	s.awaitGroup(others)
	return frozen
}

// restartBroker sends SIGKILL to the broker, and starts it again.
func (s *system) restartBroker(n int) {
	s.awaitNoLag() // All members have started then. One that starts during an outage exits.
	s.produce(n)
	before := len(s.logged())
	s.kafka.Restart(1)
	s.awaitNoLag()
	assert.Assert(s, strings.Contains(s.logged()[before:], "unable to open connection to broker"))
}

// crashDatabase sends SIGKILL to the database during a transaction, and starts it again once the members wait for it.
func (s *system) crashDatabase(n int) {
	s.awaitNoLag() // All members have started then. One that starts during an outage exits.
	before := len(s.logged())
	s.inTransaction(n, func(*member) { s.database.Kill() })
	s.await("a warning", func() bool { return strings.Contains(s.logged()[before:], "store is unavailable") })
	s.await("the members to keep waiting", func() bool { return s.scrape().sum(`_total{kind="waiting"`) > 20 })
	s.database.Restart()
	s.pool.Reset()
}

// repeatedLetters returns the number of dead letters whose record already had one.
func (s *system) repeatedLetters() (n int) {
	for _, letters := range s.deadLetters {
		n += len(letters) - distinct(letters)
	}
	return n
}

// transactions returns the number of transactions that wrote the ledger.
func (s *system) transactions() int {
	return s.count("SELECT count(DISTINCT xmin::text) FROM ledger")
}

// overtaken returns the number of payments that were booked after a later payment of their partition, although
// they never failed.
func (s *system) overtaken() (n int) {
	var latest [partitions]int64
	for _, row := range s.ledger {
		if s.sent[row.Cents-1].failed {
			continue
		}
		partition := s.sent[row.Cents-1].partition
		if row.Cents < latest[partition] {
			n++
		}
		latest[partition] = max(latest[partition], row.Cents)
	}
	return n
}
