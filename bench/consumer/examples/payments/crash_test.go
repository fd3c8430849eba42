//go:build kafka && unix

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/internal/testserver"
	"github.com/keyspread/keyspread/bench/kafka/kafkatest"
)

const (
	payments, kills, consumers, partitions = 100_000, 100, 3, 12

	// backlog is how far the producer runs ahead of the ledger, so that the consumers always have work.
	backlog = 5000
	// patience is the longest time without progress.
	patience = 3 * time.Minute
)

// TestMain runs the example instead of the tests in a consumer process.
func TestMain(m *testing.M) {
	if os.Getenv("RUN_EXAMPLE") == "" {
		os.Exit(m.Run())
	}
	go func() { // ends the process if the test dies
		io.Copy(io.Discard, os.Stdin)
		os.Exit(3)
	}()
	main()
}

func TestKafkaCrashes(t *testing.T) {
	assert.NilError(t, runCrashes(t, "").check())
}

// The trigger deletes each dedup row when it is completed. The program and everything else are the same.
func TestKafkaCrashesFailWithoutDedup(t *testing.T) {
	r := runCrashes(t, `
		CREATE FUNCTION forget() RETURNS trigger LANGUAGE plpgsql AS
			'BEGIN DELETE FROM dedup_claims WHERE key = NEW.key; RETURN NULL; END';
		CREATE TRIGGER forget AFTER UPDATE ON dedup_claims FOR EACH ROW EXECUTE FUNCTION forget()`)
	assert.ErrorIs(t, r.check(), errBookedTwice)
	// This shows that the kills cause redeliveries, and that the other test does not only skip producer duplicates.
	redelivered := 0
	for id, rows := range r.ledger {
		redelivered += len(rows) - r.copies[id]
	}
	t.Logf("%d ledger rows come from redeliveries", redelivered)
	assert.Assert(t, redelivered > 0)
}

// The amount of payment i is i+1 cents. One payment in 500 is poison, in one of two ways.
func value(i int) (id, json string, class deadletter.Class) {
	id = fmt.Sprint("p", i)
	switch i % 1000 {
	case 250:
		return id, fmt.Sprintf(`{"id":%q,"cents":-1}`, id), deadletter.Rejected
	case 750:
		return id, fmt.Sprintf(`{"id":%q,"cen`, id), deadletter.Undecodable
	}
	return id, fmt.Sprintf(`{"id":%q,"cents":%d}`, id, i+1), ""
}

// A result holds, by payment ID, what was produced and where it ended.
type result struct {
	copies      map[string]int
	ledger      map[string][]int64
	deadLetters map[string]deadletter.Class
}

var errBookedTwice = errors.New("booked more than once")

func (r result) check() error {
	for i := range payments {
		id, _, class := value(i)
		var want []int64
		if class == "" {
			want = []int64{int64(i + 1)}
		}
		switch rows := r.ledger[id]; {
		case len(rows) > 1:
			return fmt.Errorf("payment %s is %w", id, errBookedTwice)
		case !slices.Equal(rows, want):
			return fmt.Errorf("payment %s has the ledger rows %v, want %v", id, rows, want)
		case r.deadLetters[id] != class:
			return fmt.Errorf("payment %s is dead-lettered as %q, want %q", id, r.deadLetters[id], class)
		}
	}
	return nil
}

type system struct {
	*testing.T
	result
	kafka    *kafkatest.Cluster
	database *testserver.Server
	pool     *pgxpool.Pool
	producer *kgo.Client
	random   *rand.Rand
	produced int // payments, without duplicates

	log       *os.File // shared by all consumers
	processes [consumers]*process
	starts    int
}

type process struct {
	*exec.Cmd
	name   string // application_name of its database sessions
	exited chan struct{}
}

// runCrashes processes all payments through the kills and the outages. It runs setup in the database first.
func runCrashes(t *testing.T, setup string) result {
	s := newSystem(t)
	for i := range consumers {
		s.start(i)
	}
	s.await("all consumers to have partitions", s.balanced)
	s.exec(setup + "; ALTER TABLE ledger ADD serial bigserial PRIMARY KEY") // makes progress cheap to read

	began := time.Now()
	for kill := range kills {
		s.await(fmt.Sprint("kill ", kill), func() bool {
			return s.feed() >= (kill+1)*(payments-2*backlog)/kills && s.killDuringTransaction()
		})
		switch kill {
		case kills / 3:
			s.kafka.Restart(1)
		case 2 * kills / 3:
			s.database.Kill()
			s.produce(s.produced + 1000)
			s.await("the consumers to wait", func() bool {
				return strings.Count(s.logged(), "store is unavailable") > 20
			})
			s.database.Restart()
			s.pool.Reset()
		}
	}
	s.produce(payments)
	s.await("a lag of 0", func() bool {
		time.Sleep(100 * time.Millisecond)
		lags, err := s.kafka.Admin.Lag(t.Context(), "ledger")
		lag := lags["ledger"].Lag
		return err == nil && len(lag["payments"]) == partitions && !slices.ContainsFunc(lag.Sorted(),
			func(l kadm.GroupMemberLag) bool { return l.Lag != 0 })
	})
	for _, p := range s.processes {
		assert.NilError(t, p.Process.Signal(syscall.SIGTERM))
		<-p.exited
		assert.Assert(t, p.ProcessState.Success(), "graceful stop: %s", p.ProcessState)
	}
	s.readResult()
	t.Logf("%d payments in the ledger and %d dead-lettered, after %d process starts and %s",
		len(s.ledger), len(s.deadLetters), s.starts, time.Since(began).Round(time.Second))
	return s.result
}

func newSystem(t *testing.T) *system {
	s := &system{T: t, random: rand.New(rand.NewPCG(1, 2)), result: result{
		copies: map[string]int{}, ledger: map[string][]int64{}, deadLetters: map[string]deadletter.Class{},
	}}
	s.kafka = kafkatest.Start(t, kafkatest.Options{})
	s.kafka.CreateTopic(t, "payments", partitions, 1)
	s.kafka.CreateTopic(t, "payments.dlt", 1, 1)
	s.database = testserver.NewPostgres(t, "fsync=off") // The page cache survives a SIGKILL.
	var err error
	s.pool, err = pgxpool.New(t.Context(), s.database.Address())
	assert.NilError(t, err)
	t.Cleanup(s.pool.Close)
	s.producer, err = kgo.NewClient(kgo.SeedBrokers(s.kafka.Addr), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.UnknownTopicRetries(-1), kgo.RecordDeliveryTimeout(patience))
	assert.NilError(t, err)
	t.Cleanup(s.producer.Close)
	s.log, err = os.Create(filepath.Join(t.TempDir(), "log"))
	assert.NilError(t, err)
	t.Cleanup(func() {
		if text := s.logged(); t.Failed() {
			t.Logf("log of the consumers:\n%s", text[max(0, len(text)-8192):])
		}
		s.log.Close()
	})
	return s
}

func (s *system) start(i int) {
	s.starts++
	p := &process{name: fmt.Sprint("consumer", s.starts), exited: make(chan struct{})}
	p.Cmd = exec.CommandContext(s.Context(), os.Args[0], "-brokers", s.kafka.Addr, "-instance", fmt.Sprint(i),
		"-postgres", s.database.Address()+" application_name="+p.name)
	p.Env, p.Stderr = append(os.Environ(), "RUN_EXAMPLE=1"), s.log
	_, err := p.StdinPipe()
	assert.NilError(s, errors.Join(err, p.Start()))
	go func() {
		p.Wait()
		close(p.exited)
	}()
	s.Cleanup(func() { <-p.exited })
	s.processes[i] = p
}

// await polls done. Meanwhile it restarts consumers that fail to start, as they do during an outage.
func (s *system) await(what string, done func() bool) {
	s.Helper()
	for deadline := time.Now().Add(patience); !done(); time.Sleep(10 * time.Millisecond) {
		assert.Assert(s, time.Now().Before(deadline), "waiting for %s", what)
		for i, p := range s.processes {
			select {
			case <-p.exited:
				assert.Equal(s, p.ProcessState.ExitCode(), 1, "only log.Fatal may end a consumer")
				s.start(i)
			default:
			}
		}
	}
}

func (s *system) balanced() bool {
	groups, _ := s.kafka.Admin.DescribeGroups(s.Context(), "ledger") // fails until the group exists
	group := groups["ledger"]
	return group.State == "Stable" && len(group.Members) == consumers &&
		len(group.AssignedPartitions()["payments"]) == partitions
}

// killDuringTransaction restarts the oldest consumer that has written a ledger row and not yet committed it.
func (s *system) killDuringTransaction() bool {
	rows, _ := s.pool.Query(s.Context(), `SELECT application_name FROM pg_stat_activity
		WHERE query LIKE 'INSERT INTO ledger%' AND xact_start IS NOT NULL ORDER BY backend_start`)
	names, err := pgx.CollectRows(rows, pgx.RowTo[string])
	assert.NilError(s, err)
	for _, name := range names {
		if i := slices.IndexFunc(s.processes[:], func(p *process) bool { return p.name == name }); i >= 0 {
			assert.NilError(s, s.processes[i].Process.Kill())
			<-s.processes[i].exited
			s.start(i)
			return true
		}
	}
	return false
}

// feed tops up the backlog, and returns about how many payments are booked.
func (s *system) feed() (progress int) {
	assert.NilError(s, s.pool.QueryRow(s.Context(), `SELECT coalesce(max(least(cents, serial)), 0)
		FROM (SELECT * FROM ledger ORDER BY serial DESC LIMIT 50) AS latest`).Scan(&progress))
	if s.produced < progress+backlog {
		s.produce(progress + backlog + 500)
	}
	return progress
}

// produce writes the payments up to number n, and one duplicate per ten. Partitions are random, so that
// two consumers can get the same payment at the same time.
func (s *system) produce(n int) {
	var records []*kgo.Record
	add := func(i int) {
		id, json, _ := value(i)
		s.copies[id]++
		records = append(records, &kgo.Record{
			Topic: "payments", Partition: s.random.Int32N(partitions), Key: []byte(id), Value: []byte(json),
		})
	}
	for ; s.produced < min(n, payments); s.produced++ {
		switch add(s.produced); s.produced % 20 {
		case 0:
			add(s.produced)
		case 10:
			add(s.random.IntN(s.produced))
		}
	}
	assert.NilError(s, s.producer.ProduceSync(s.Context(), records...).FirstErr())
}

func (s *system) exec(sql string) {
	_, err := s.pool.Exec(s.Context(), sql)
	assert.NilError(s, err)
}

func (s *system) logged() string {
	text, err := os.ReadFile(s.log.Name())
	assert.NilError(s, err)
	return string(text)
}

func (s *system) readResult() {
	var p payment
	rows, _ := s.pool.Query(s.Context(), "SELECT id, cents FROM ledger")
	_, err := pgx.ForEachRow(rows, []any{&p.ID, &p.Cents}, func() error {
		s.ledger[p.ID] = append(s.ledger[p.ID], p.Cents)
		return nil
	})
	assert.NilError(s, err)

	ctx, cancel := context.WithTimeout(s.Context(), patience)
	defer cancel()
	ends, err := s.kafka.Admin.ListEndOffsets(ctx, "payments.dlt")
	assert.NilError(s, errors.Join(err, ends.Error()))
	s.producer.AddConsumeTopics("payments.dlt")
	for next := int64(0); next < ends["payments.dlt"][0].Offset; {
		fetches := s.producer.PollFetches(ctx)
		assert.NilError(s, fetches.Err())
		for r := range fetches.RecordsAll() {
			letter, err := headers.Parse(r)
			assert.NilError(s, err)
			s.deadLetters[string(r.Key)], next = letter.Class, r.Offset+1
		}
	}
}
