//go:build kafka && unix

package main

import (
	"flag"
	"slices"
	"strings"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/servertest"
)

// Every fault strikes inside a transaction, however many payments there are. make test-nightly books 100,000.
var payments = flag.Int("payments", 30_000, "number of payments in each crash test")

// Static members book one payment at a time, through 100 SIGKILLs, a broker restart and a database outage.
func TestKafkaCrashes(t *testing.T) {
	s := newSystem(t, servertest.Kafka(t, servertest.KafkaOptions{}), static)
	s.checkMetrics()
	faults := slices.Repeat([]fault{(*system).kill}, 100)
	faults = slices.Insert(faults, 33, (*system).restartBroker)
	faults = slices.Insert(faults, 66, (*system).crashDatabase)
	s.run(*payments, faults)
	assert.NilError(t, s.check())
	assert.Equal(t, s.transactions(), len(s.ledger))
	assert.Equal(t, s.overtaken(), 0)
}

// dynamicFaults each cause a rebalance. The group has between two and four members.
var dynamicFaults = []fault{
	(*system).add,
	(*system).stop,
	(*system).freeze,
	(*system).kill,
	(*system).stop,
	(*system).add,
	(*system).pause,
	(*system).kill,
}

func TestKafkaCrashesWithThreads(t *testing.T) {
	s := newSystem(t, servertest.SharedKafka(t), dynamic, "-concurrency=8")
	s.run(*payments, dynamicFaults)
	assert.NilError(t, s.check())
	assert.Equal(t, s.transactions(), len(s.ledger))
	assert.Assert(t, s.overtaken() > 0, "no partition was processed in parallel")
}

func TestKafkaCrashesWithBatches(t *testing.T) {
	s := newSystem(t, servertest.SharedKafka(t), dynamic, "-concurrency=8", "-batch=50")
	s.run(*payments, dynamicFaults)
	assert.NilError(t, s.check())
	assert.Assert(t, s.transactions() < len(s.ledger)/2, "%d transactions are too many for batches", s.transactions())
}

// The trigger deletes each dedup row in the statement that inserts it. The program is the same.
func TestKafkaCrashesFailWithoutDedup(t *testing.T) {
	s := newSystem(t, servertest.SharedKafka(t), static)
	s.exec(`CREATE FUNCTION forget() RETURNS trigger LANGUAGE plpgsql AS
			'BEGIN DELETE FROM dedup_claims WHERE key = NEW.key; RETURN NULL; END';
		CREATE TRIGGER forget AFTER INSERT ON dedup_claims FOR EACH ROW EXECUTE FUNCTION forget()`)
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

// run spreads the faults evenly over the payments, stops the members at the end, and reads the result.
func (s *system) run(total int, faults []fault) {
	share := (total - len(s.sent)) / len(faults)
	for _, fault := range faults {
		n := len(s.sent) + share
		s.produce(n - share/2)
		s.awaitBacklog()
		fault(s, n)
	}
	s.produce(total)
	s.awaitNoLag()
	for _, m := range slices.Clone(s.members) {
		s.signal(m, syscall.SIGTERM)
		s.awaitExit(m, "exit status 0")
	}
	s.readResult()
	s.Logf("%d payments in the ledger and %d dead-lettered, after %d process starts",
		len(s.ledger), len(s.deadLetters), s.starts)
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

// transactions returns the number of transactions that wrote the ledger.
func (s *system) transactions() int {
	return s.count("SELECT count(DISTINCT xmin::text) FROM ledger")
}

// overtaken returns the number of payments that were booked after a later payment of their partition.
func (s *system) overtaken() (n int) {
	var latest [partitions]int64
	for _, row := range s.ledger {
		partition := s.sent[row.Cents-1].partition
		if row.Cents < latest[partition] {
			n++
		}
		latest[partition] = max(latest[partition], row.Cents)
	}
	return n
}
