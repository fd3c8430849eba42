//go:build kafka && unix

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

const (
	partitions = 12
	accounts   = 500

	// backlog is how far the producer runs ahead of the ledger, so that the members have work when a fault occurs.
	backlog = 3000
	// patience is the longest wait for a condition.
	patience = 3 * time.Minute

	// The lease of a dynamic member outlasts its session, so the next owner of a partition meets its row locks.
	// The lease is short for static members too, because a SIGKILL can leave a claim that lasts for one lease.
	sessionTimeout = 3 * time.Second
	shortLease     = 8 * time.Second
)

type membership string

const (
	static  membership = "static"
	dynamic membership = "dynamic"
)

// TestMain runs the example instead of the tests in the process of a member.
func TestMain(m *testing.M) {
	name := os.Getenv("PAYMENTS_MEMBER")
	if name == "" {
		m.Run()
		os.RemoveAll(commandDir)
		return
	}
	go func() { // ends the process if the test dies
		io.Copy(io.Discard, os.Stdin)
		os.Exit(3)
	}()
	log.SetFlags(log.Lmicroseconds | log.Lmsgprefix)
	log.SetPrefix(name + " ")
	flag.Parse()
	options := []kgo.Opt{kgo.ClientID(name), kgo.AutoCommitInterval(time.Second / 4)}
	if membership(os.Getenv("PAYMENTS_MEMBERSHIP")) == dynamic {
		options = append(options, kgo.SessionTimeout(sessionTimeout), kgo.HeartbeatInterval(100*time.Millisecond))
	}
	var bad release
	if _, err := fmt.Sscan(os.Getenv("PAYMENTS_RELEASE"), &bad.from, &bad.to); err != nil {
		log.Fatal(err)
	}
	err := run(shortLease, func(ctx context.Context, config consumer.Config, own ...kgo.Opt) error {
		config.DedupKey = func(ctx context.Context, r *kgo.Record) (dedup.Key, error) {
			p, _ := decode(r)
			if err := bad.fault(p); err != nil {
				return nil, err
			}
			return paymentID(ctx, r)
		}
		return consumer.Run(ctx, config, append(options, own...)...)
	})
	if err != nil {
		log.Fatal(err)
	}
}

// A release mishandles some of the payments whose amounts are in a range. The zero value is a good release.
type release struct{ from, to int64 }

// fault skips every tenth payment in the range, and dead-letters every hundredth.
func (r release) fault(p payment) error {
	switch {
	case p.Cents < r.from || p.Cents > r.to:
	case p.Cents%10 == 3:
		return consumer.ErrSkip
	case p.Cents%100 == 7:
		return errors.New("a defect of the release")
	}
	return nil
}

var commandDir string

// buildCommand returns the path of the keyspread command.
var buildCommand = sync.OnceValues(func() (path string, err error) {
	if commandDir, err = os.MkdirTemp("", "payments"); err != nil {
		return "", err
	}
	path = filepath.Join(commandDir, "keyspread")
	if output, err := exec.Command("go", "build", "-C", "../../../..", "-o", path, "./cmd/keyspread").CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w: %s", err, output)
	}
	return path, nil
})

// redrive replays the dead letters of the declined payments with the keyspread command.
func (s *system) redrive() {
	command, err := buildCommand()
	assert.NilError(s, err)
	common := []string{
		"kafka://" + s.kafka.Addr + "/" + s.topic + ".dlt", "--journal", filepath.Join(s.TempDir(), "journal"),
		"--class", string(deadletter.Unclassified), "--timeout", patience.String(),
	}
	run := []string{
		"run", "--execute", "--max-rate", "1k/s", "--store", s.database.Address(), "--value-schema", "payment.schema.json",
	}
	for _, args := range [][]string{{"approve", "--reason", "the causes have gone"}, run} {
		output := servertest.Run(s, exec.Command(command, slices.Concat([]string{"redrive"}, args, common)...))
		summary, _, _ := strings.Cut(output, "\n")
		s.Log(summary)
	}
}

// A system is a broker, a database, a producer, and processes that run the example.
type system struct {
	*testing.T
	result
	kafka        *servertest.Cluster
	topic, group string // unique, because other tests and other runs can share the broker
	database     *servertest.Server
	pool         *pgxpool.Pool
	producer     *kgo.Client
	random       *rand.Rand
	account      *rand.Zipf
	onlyPoison   bool  // No payment fails for a while.
	declined     []int // the payments that the database still declines
	nextLetter   int64 // offset of the first dead letter that the test has not read

	membership membership
	flags      []string
	release    release   // of the members that start next
	members    []*member // oldest first
	starts     int
	log        *os.File // shared by all members
}

type member struct {
	*exec.Cmd
	name     string // its client ID, and the application_name of its database sessions
	instance string
	exited   chan struct{}
}

// newSystem starts three members at once on an empty database, and waits until they have partitions.
func newSystem(t *testing.T, kafka *servertest.Cluster, membership membership, flags ...string) *system {
	s := &system{T: t, kafka: kafka, membership: membership, flags: flags, random: rand.New(rand.NewPCG(1, 2))}
	s.topic = fmt.Sprint(t.Name(), "-", time.Now().UnixNano())
	s.group = s.topic
	s.deadLetters = map[string][]letter{}
	s.account = rand.NewZipf(s.random, 1.1, 1, accounts-1) // The largest account has a fifth of the payments.
	s.kafka.CreateTopic(t, s.topic, partitions, 1)
	s.kafka.CreateTopic(t, s.topic+".dlt", 1, 1)
	s.database = servertest.NewPostgres(t, "fsync=off") // The page cache survives a SIGKILL.
	var err error
	s.pool, err = pgxpool.New(t.Context(), s.database.Address())
	assert.NilError(t, err)
	t.Cleanup(s.pool.Close)
	s.producer, err = kgo.NewClient(kgo.SeedBrokers(s.kafka.Addr), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.UnknownTopicRetries(-1), kgo.RecordDeliveryTimeout(patience), kgo.ConsumeTopics(s.topic+".dlt"))
	assert.NilError(t, err)
	t.Cleanup(s.producer.Close)
	s.log, err = os.Create(filepath.Join(t.TempDir(), "log"))
	assert.NilError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			text := s.logged()
			t.Logf("log of the members:\n%s", text[max(0, len(text)-8192):])
		}
		s.log.Close()
	})
	for i := range 3 {
		instance := ""
		if membership == static {
			instance = fmt.Sprint("instance", i)
		}
		s.start(instance)
	}
	s.awaitGroup(s.members)
	s.exec(createCauses)
	return s
}

func (s *system) start(instance string) *member {
	s.starts++
	m := &member{name: fmt.Sprint("member", s.starts), instance: instance, exited: make(chan struct{})}
	m.Cmd = exec.CommandContext(s.Context(), os.Args[0], "-brokers", s.kafka.Addr, "-topic", s.topic, "-group", s.group,
		"-instance", instance, "-postgres", s.database.Address()+" application_name="+m.name, "-metrics", "127.0.0.1:0")
	m.Args = append(m.Args, s.flags...)
	m.Env = append(os.Environ(), "PAYMENTS_MEMBER="+m.name, "PAYMENTS_MEMBERSHIP="+string(s.membership))
	m.Env = append(m.Env, fmt.Sprint("PAYMENTS_RELEASE=", s.release.from, s.release.to))
	m.Stderr = s.log
	_, err := m.StdinPipe()
	assert.NilError(s, errors.Join(err, m.Start()))
	go func() {
		m.Wait()
		close(m.exited)
	}()
	s.Cleanup(func() { <-m.exited })
	s.members = append(s.members, m)
	return m
}

func (m *member) hasExited() bool {
	select {
	case <-m.exited:
		return true
	default:
		return false
	}
}

func (s *system) signal(m *member, signal syscall.Signal) {
	fmt.Fprintf(s.log, "%s signal for %s: %s\n", time.Now().Format("15:04:05.000000"), m.name, signal)
	assert.NilError(s, m.Process.Signal(signal))
}

// await polls done. No member may exit meanwhile.
func (s *system) await(what string, done func() bool) {
	s.Helper()
	for deadline := time.Now().Add(patience); !done(); time.Sleep(10 * time.Millisecond) {
		assert.Assert(s, time.Now().Before(deadline), "waiting for %s", what)
		if i := slices.IndexFunc(s.members, (*member).hasExited); i >= 0 {
			s.Fatalf("%s ended by itself: %s", s.members[i].name, s.members[i].ProcessState)
		}
	}
}

func (s *system) awaitExit(m *member, state string) {
	s.Helper()
	s.members = slices.DeleteFunc(s.members, func(other *member) bool { return other == m })
	s.await(m.name+" to exit", m.hasExited)
	assert.Equal(s, m.ProcessState.String(), state, m.name)
}

// assignment returns the number of partitions of each member of the group. All are 0 during a rebalance.
func (s *system) assignment() map[string]int {
	groups, _ := s.kafka.Admin.DescribeGroups(s.Context(), s.group) // fails until the group exists
	counts := map[string]int{}
	for _, m := range groups[s.group].Members {
		counts[m.ClientID] = 0
		assigned, ok := m.Assigned.AsConsumer()
		if ok && len(assigned.Topics) > 0 && groups[s.group].State == "Stable" {
			counts[m.ClientID] = len(assigned.Topics[0].Partitions)
		}
	}
	return counts
}

// awaitGroup waits until the members have equal shares of all partitions.
func (s *system) awaitGroup(members []*member) {
	s.Helper()
	s.await(fmt.Sprintf("a group of %d members", len(members)), func() bool {
		time.Sleep(50 * time.Millisecond)
		counts := s.assignment()
		return !slices.ContainsFunc(members, func(m *member) bool { return counts[m.name] != partitions/len(members) })
	})
}

// awaitBacklog waits until about backlog payments are left. A rollback skips serials, but counting rows is slow.
func (s *system) awaitBacklog() {
	s.Helper()
	s.await("a smaller backlog", func() bool {
		return s.count("SELECT coalesce(max(serial), 0) FROM ledger") >= len(s.sent)-backlog
	})
}

// awaitNoLag waits until the group has committed the offsets of all records.
func (s *system) awaitNoLag() {
	s.Helper()
	s.await("a lag of 0", func() bool {
		time.Sleep(100 * time.Millisecond)
		lags, err := s.kafka.Admin.Lag(s.Context(), s.group)
		lag := lags[s.group].Lag
		return err == nil && len(lag[s.topic]) == partitions && !slices.ContainsFunc(lag.Sorted(),
			func(l kadm.GroupMemberLag) bool { return l.Lag != 0 })
	})
}

// inTransaction produces the payments up to number n, and calls f with the oldest member that is inside a transaction.
// A lock on the ledger keeps it there until f returns: it has written its dedup rows, and waits in its INSERT.
func (s *system) inTransaction(n int, f func(*member)) *member {
	s.Helper()
	records := s.generate(n)
	ctx, cancel := context.WithTimeout(s.Context(), patience)
	defer cancel()
	lock, err := s.pool.Begin(ctx)
	assert.NilError(s, err)
	defer lock.Rollback(ctx)
	_, err = lock.Exec(ctx, "LOCK TABLE ledger IN SHARE MODE")
	assert.NilError(s, err)

	// Waiting for the producer would give the members time to commit their offsets.
	produced := make(chan error, 1)
	go func() { produced <- s.producer.ProduceSync(ctx, records...).FirstErr() }()

	var oldest int
	s.await("a member inside a transaction", func() bool {
		rows, _ := s.pool.Query(ctx, `SELECT application_name FROM pg_stat_activity
			WHERE query LIKE 'INSERT INTO ledger%' AND wait_event = 'relation' AND backend_xid IS NOT NULL`)
		names, err := pgx.CollectRows(rows, pgx.RowTo[string])
		assert.NilError(s, err)
		oldest = slices.IndexFunc(s.members, func(m *member) bool { return slices.Contains(names, m.name) })
		return oldest >= 0
	})
	m := s.members[oldest]
	f(m)
	lock.Rollback(ctx) // It fails if f has killed the database.
	assert.NilError(s, <-produced)
	return m
}

func (s *system) produce(n int) {
	assert.NilError(s, s.producer.ProduceSync(s.Context(), s.generate(n)...).FirstErr())
}

// generate returns the records of the payments up to number n, with one duplicate per ten.
// Of 1,000 payments, two are poison, one is declined for a while, and two succeed at their third attempt.
func (s *system) generate(n int) (records []*kgo.Record) {
	for i := len(s.sent); i < n; i++ {
		s.newPayment(s.account.Uint64())
		switch p := &s.sent[i]; {
		case i%1000 == 250:
			p.class = deadletter.Rejected
			p.Cents = -1
		case i%1000 == 750:
			p.class = deadletter.Undecodable
		case s.onlyPoison:
		case i%1000 == 500:
			s.decline(i)
		case i%1000 == 100, i%1000 == 601: // The first gets a duplicate at once.
			s.fail(i, 2)
		}
		records = append(records, s.record(i))
		switch i % 20 {
		case 0:
			records = append(records, s.record(i))
		case 10:
			records = append(records, s.record(s.random.IntN(i)))
		}
	}
	return records
}

// newPayment returns the number i of a payment that has no record yet. Its amount is i+1 cents.
func (s *system) newPayment(account uint64) int {
	i := len(s.sent)
	s.sent = append(s.sent, sent{
		payment:   payment{ID: fmt.Sprint("p", i), Account: fmt.Sprint("account", account), Cents: int64(i + 1)},
		partition: int32(account % partitions),
	})
	return i
}

// createCauses makes the database fail the payments in the table causes. A sequence counts the attempts of each,
// because a rollback does not undo nextval. A batch fails without counting, as it uses up no attempt of the consumer.
// The trigger also makes account0 wait while the test holds advisory lock 0.
const createCauses = `
	CREATE TABLE causes (id text PRIMARY KEY, failures bigint NOT NULL);
	CREATE FUNCTION disturb() RETURNS trigger LANGUAGE plpgsql AS $$ DECLARE cause causes; BEGIN
		PERFORM pg_advisory_xact_lock_shared(0) FROM added WHERE account = 'account0';
		SELECT causes.* INTO cause FROM added JOIN causes USING (id);
		IF NOT FOUND THEN RETURN NULL; END IF;
		IF (SELECT count(*) FROM added) > 1 THEN RAISE 'the batch is declined'; END IF;
		IF nextval(cause.id) <= cause.failures THEN RAISE 'the payment is declined'; END IF;
		RETURN NULL;
	END $$;
	CREATE TRIGGER disturb AFTER INSERT ON ledger REFERENCING NEW TABLE AS added EXECUTE FUNCTION disturb()`

// fail makes the first attempts of payment i fail.
func (s *system) fail(i, attempts int) {
	s.exec(fmt.Sprintf("CREATE SEQUENCE %[1]s; INSERT INTO causes VALUES ('%[1]s', %d)", s.sent[i].ID, attempts))
}

// decline makes payment i fail until it has a dead letter and the test calls removeCauses.
func (s *system) decline(i int) {
	s.fail(i, math.MaxInt32)
	s.sent[i].failed = true
	s.declined = append(s.declined, i)
}

// removeCauses lets the declined payments that have a dead letter succeed, should they reach the handler again.
// The producer then repeats those with an even number. For the others, only a crash or a replay is a second chance.
func (s *system) removeCauses() {
	s.readDeadLetters()
	s.declined = slices.DeleteFunc(s.declined, func(i int) bool {
		if len(s.deadLetters[s.sent[i].ID]) == 0 {
			return false
		}
		s.exec(fmt.Sprintf("DELETE FROM causes WHERE id = '%s'", s.sent[i].ID))
		if i%2 == 0 {
			assert.NilError(s, s.producer.ProduceSync(s.Context(), s.record(i)).FirstErr())
		}
		return true
	})
}

// record returns one more copy of payment i.
func (s *system) record(i int) *kgo.Record {
	p := &s.sent[i]
	p.copies++
	value := fmt.Appendf(nil, `{"id":%q,"cents":%d}`, p.ID, p.Cents)
	if p.class == deadletter.Undecodable {
		value = value[:len(value)-1]
	}
	return &kgo.Record{Topic: s.topic, Partition: p.partition, Key: []byte(p.Account), Value: value}
}

func (s *system) exec(sql string) {
	_, err := s.pool.Exec(s.Context(), sql)
	assert.NilError(s, err)
}

func (s *system) count(sql string, args ...any) (n int) {
	assert.NilError(s, s.pool.QueryRow(s.Context(), sql, args...).Scan(&n))
	return n
}

func (s *system) logged() string {
	text, err := os.ReadFile(s.log.Name())
	assert.NilError(s, err)
	return string(text)
}

// settle waits until every record is finished and the cause of every declined payment has gone.
func (s *system) settle() {
	s.awaitNoLag()
	s.removeCauses()
	s.awaitNoLag()
}

func (s *system) readResult() {
	s.readDeadLetters()
	rows, _ := s.pool.Query(s.Context(), "SELECT id, account, cents FROM ledger ORDER BY serial")
	var err error
	s.ledger, err = pgx.CollectRows(rows, pgx.RowToStructByPos[payment])
	assert.NilError(s, err)
}

// readDeadLetters reads on to the end of the dead-letter topic.
func (s *system) readDeadLetters() {
	var end int64
	s.await("the end of the dead-letter topic", func() bool { // It has no leader just after a restart of the broker.
		ends, err := s.kafka.Admin.ListEndOffsets(s.Context(), s.topic+".dlt")
		end = ends[s.topic+".dlt"][0].Offset
		return err == nil && ends.Error() == nil
	})
	ctx, cancel := context.WithTimeout(s.Context(), patience)
	defer cancel()
	for s.nextLetter < end {
		fetches := s.producer.PollFetches(ctx)
		assert.NilError(s, fetches.Err())
		for r := range fetches.RecordsAll() {
			parsed, err := headers.Parse(r)
			assert.NilError(s, err)
			var id string
			_, err = fmt.Sscanf(string(r.Value), `{"id":%q`, &id)
			assert.NilError(s, err)
			s.deadLetters[id] = append(s.deadLetters[id], letter{parsed.Class, parsed.Offset})
			s.nextLetter = r.Offset + 1
		}
	}
}
