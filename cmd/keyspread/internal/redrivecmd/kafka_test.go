//go:build kafka

package redrivecmd_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
)

func build(t testing.TB) string {
	binary := filepath.Join(t.TempDir(), "keyspread")
	servertest.Run(t, exec.Command("go", "build", "-o", binary, "github.com/keyspread/keyspread/cmd/keyspread"))
	return binary
}

// exits runs a command that must have the exit code, and returns its output.
func exits(t *testing.T, code int, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.CombinedOutput()
	t.Logf("keyspread %s\n%s", strings.Join(cmd.Args[1:], " "), out)
	assert.Equal(t, cmd.ProcessState.ExitCode(), code, "%v", err)
	return string(out)
}

// In the incident, 200 payments fail while the bank is down. Three have an old schema, and 12 others succeed on a
// delayed retry. The operator uses the command line while the consumer runs.
func TestKafkaIncident(t *testing.T) {
	binary := build(t)
	cluster := servertest.SharedKafka(t)
	for name, row := range map[string]struct {
		store       func(testing.TB) (dedup.Store, string)
		killsAt     []int // the numbers of replays after which run is killed
		transformed int
	}{
		"postgres":        {postgresStore, nil, 0},
		"postgres-killed": {postgresStore, []int{92}, 0},
		"redis":           {redisStore, nil, 0},
		"redis-killed":    {redisStore, []int{20, 40, 60, 80, 100}, 0},
		"transform":       {postgresStore, nil, 3},
	} {
		t.Run(name, func(t *testing.T) {
			store, storeURL := row.store(t)
			b := startBank(t, cluster, name, store)
			b.pay(0, 200)
			journal, url := filepath.Join(t.TempDir(), "journal"), "kafka://"+cluster.Addr+"/"+name+".dlt"
			command := func(args ...string) *exec.Cmd {
				return exec.CommandContext(t.Context(), binary, append([]string{"redrive"}, args...)...)
			}
			output := func(args ...string) string {
				if args[0] == "run" && row.transformed == 0 { // The old payments stay unresolved.
					return exits(t, 3, command(args...))
				}
				return exits(t, 0, command(args...))
			}
			b.awaitEnd(name+".dlt", 200)
			b.down.Store(false)
			b.pay(0, 12)
			b.awaitConsumer()

			assert.Check(t, is.Contains(output("status", url), "has 200 unresolved records"))
			assert.Check(t, is.Contains(
				output("approve", url, "--journal", journal, "--class", "dependency-down", "--reason", "the bank is up"),
				"Approved 200 records."))
			sum := "200 records = 12 already done + 3 incompatible + 185 replayed."
			run := []string{"run", url, "--journal", journal, "--store", storeURL, "--value-schema", schemaFile}
			oldState := "refused"
			if row.transformed > 0 {
				run = append(run, "--transform", toCents)
				sum = "200 records = 12 already done + 188 replayed."
				oldState = "transformed"
			}
			approved, _ := os.ReadFile(journal)
			assert.Check(t, is.Contains(output(run...), "Dry run: "+sum))
			afterDryRun, _ := os.ReadFile(journal)
			assert.Check(t, bytes.Equal(afterDryRun, approved))
			assert.Equal(t, b.end(name), int64(212))

			run = append(run, "--execute")
			for _, replays := range row.killsAt {
				cmd := command(append(run, "--max-rate", "20/s")...)
				assert.NilError(t, cmd.Start())
				b.awaitEnd(name, int64(212+replays))
				assert.NilError(t, cmd.Process.Signal(syscall.SIGSTOP)) // It keeps the lock on the journal.
				assert.Check(t, is.Contains(output("status", url, "--journal", journal), "approved"))
				assert.NilError(t, cmd.Process.Kill())
				assert.ErrorContains(t, cmd.Wait(), "killed")
				b.awaitConsumer()
			}
			if out := output(run...); row.killsAt == nil {
				assert.Check(t, is.Contains(out, sum))
			}
			b.awaitConsumer()
			if row.transformed == 0 {
				assert.Check(t, is.Contains(output("archive", url, "--execute", "--journal", journal, "--all", "--reason", "paid by hand"),
					"Archived 3 records, which"))
			}

			metrics := output("status", url, "--journal", journal, "--store", storeURL, "--format", "prometheus")
			for _, line := range []string{
				`records{state="already-done",topic="%s.dlt"} 12`, `records{state="` + oldState + `",topic="%s.dlt"} 3`,
				`records{state="replayed",topic="%s.dlt"} 185`, `depth{topic="%s.dlt"} 0`,
				`replay_success_ratio{topic="%s.dlt"} 1`,
			} {
				assert.Check(t, is.Contains(metrics, "\nkeyspread_dlt_"+fmt.Sprintf(line, name)+"\n"))
			}
			assert.Check(t, is.Contains(output("status", url, "--journal", journal), "The journal is intact."))
			assert.Check(t, is.Contains(exits(t, 0, command(run...)), "No record is ready"))
			assert.Equal(t, b.end(name), int64(212+185+row.transformed))
			b.mu.Lock()
			defer b.mu.Unlock()
			assert.Equal(t, len(b.charges), 197+row.transformed)
			for payment, n := range b.charges {
				assert.Check(t, n == 1, "%s was charged %d times", payment, n)
			}
		})
	}
	t.Run("reference", func(t *testing.T) { testLargeRecord(t, cluster, binary) })
	t.Run("two-operators", func(t *testing.T) { testTwoOperators(t, cluster, binary) })
	for name, open := range map[string]func(testing.TB) (dedup.Store, string){"postgres": postgresStore, "redis": redisStore} {
		t.Run("fates-"+name, func(t *testing.T) { testFates(t, cluster, binary, open) })
	}
	t.Run("compacted", func(t *testing.T) { testTransactions(t, cluster) })
	for _, program := range []string{"StreamsLedger", "SpringLedger"} {
		t.Run(program, func(t *testing.T) { testApplication(t, cluster, binary, program) })
	}
}

// Of four dead letters, one is settled by hand, one is only archived, one is replayed and skipped, and one expires.
func testFates(t *testing.T, cluster *servertest.Cluster, binary string, open func(testing.TB) (dedup.Store, string)) {
	store, storeURL := open(t)
	name, journal := fmt.Sprint("fates-", time.Now().UnixNano()), filepath.Join(t.TempDir(), "journal")
	b := startBank(t, cluster, name, store)
	redrive := func(action string, args ...string) string {
		common := []string{"redrive", action, "kafka://" + cluster.Addr + "/" + name + ".dlt", "--journal", journal}
		return exits(t, 0, exec.CommandContext(t.Context(), binary, append(common, args...)...))
	}
	fail := func(payment int) {
		b.down.Store(true)
		b.pay(payment, payment+1)
		b.awaitConsumer()
		b.down.Store(false)
	}
	fail(0)
	_, rows, _ := strings.Cut(redrive("status", "--format", "csv"), ",key\n")
	letter, _, _ := strings.Cut(rows, ",")
	redrive("archive", "--execute", letter, "--reason", "booked by hand", "--settled", "--store", storeURL)
	fail(1)
	assert.Check(t, is.Contains(redrive("archive", "--execute", "--all", "--reason", "declined"), "still reaches the handler"))
	fail(2)
	b.skips.Store(true)
	redrive("approve", "--all", "--reason", "the bank is up")
	redrive("run", "--execute", "--store", storeURL, "--value-schema", schemaFile)
	b.awaitConsumer()
	assert.Check(t, is.Contains(redrive("status", "--store", storeURL), "Replay success is 0%"))

	fail(3)
	ends, err := cluster.Admin.ListEndOffsets(t.Context(), name+".dlt")
	assert.NilError(t, err)
	_, err = cluster.Admin.DeleteRecords(t.Context(), ends.Offsets())
	assert.NilError(t, err)
	assert.Check(t, is.Contains(redrive("status", "--format", "prometheus"), `expired_records{topic="`+name+`.dlt"} 1`+"\n"))

	b.skips.Store(false)
	b.pay(0, 2)
	b.awaitConsumer()
	b.mu.Lock()
	defer b.mu.Unlock()
	assert.DeepEqual(t, b.charges, map[string]int{"p-1": 1})
}

// A transaction deletes a key of a compacted topic. This needs a real broker, because kfake does not list aborted
// transactions in a response that is full.
func testTransactions(t *testing.T, cluster *servertest.Cluster) {
	cluster.CreateTopic(t, "accounts", 1, 1, "cleanup.policy=compact")
	cluster.CreateTopic(t, "accounts.dlt", 1, 1)
	client, err := kafka.Connect(t.Context(), new(kafka.Config), cluster.Addr, time.Minute)
	assert.NilError(t, err)
	defer client.Close()
	producer, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addr), kgo.TransactionalID("accounts"))
	assert.NilError(t, err)
	defer producer.Close()
	f := &fixture{T: t, client: client}
	for _, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
		r := &kgo.Record{Topic: "accounts", Key: fmt.Append(nil, end), Value: []byte("{}")}
		f.produce(r)
		f.produce(headers.DeadLetter("accounts.dlt", r, failure(string(r.Key))))
		assert.NilError(t, producer.BeginTransaction())
		assert.NilError(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: r.Topic, Key: r.Key}).FirstErr())
		assert.NilError(t, producer.EndTransaction(t.Context(), end))
	}
	(&bank{T: t, cluster: cluster}).awaitEnd("accounts", 6) // The markers follow later.
	queue := newQueue(t, journal.IdempotencyFirst)
	topic, err := redrivecmd.Load(t.Context(), client, "accounts.dlt", queue, redrivecmd.LoadOptions{})
	assert.NilError(t, err)
	f.states(topic.Approve(redrivecmd.Filter{}, "operator", "fixed"))
	options := redrivecmd.RunOptions{Execute: true, Rate: 1e6, Store: redrivecmd.NewStore(newStore(t))}
	options.Schema = func([]byte) (string, error) { return "any schema", nil }
	assert.Equal(t, f.states(topic.Run(t.Context(), options)), "blocked replayed")
}

// A Java application books payments in its own table, without any dedup. It dead-letters 200, of which 12 then succeed
// on a retry. One replay comes too early and fails again, and one run is killed.
func testApplication(t *testing.T, cluster *servertest.Cluster, binary, topic string) {
	cluster.CreateTopic(t, topic, 3, 1)
	cluster.CreateTopic(t, topic+"-dlt", 3, 1)
	database := servertest.Postgres(t)
	pool := openPool(t, database, `CREATE TABLE processed (topic text, id text); CREATE TABLE outage AS SELECT 1`)
	program, err := filepath.Abs("testdata/" + topic + ".java")
	assert.NilError(t, err)
	servertest.Launch(t, topic, `exec "$@"`,
		servertest.Java(t, program, cluster.Addr, servertest.JDBCURL(t, database), topic).Args...)
	awaitBooked := func(want int) {
		servertest.Eventually(t, func() error {
			var rows, ids int
			err := pool.QueryRow(t.Context(), `SELECT count(*), count(DISTINCT id) FROM processed`).Scan(&rows, &ids)
			if err == nil && (rows != want || ids != want) {
				err = fmt.Errorf("the table has %d rows for %d of %d payments", rows, ids, want)
			}
			return err
		})
	}
	journal := filepath.Join(t.TempDir(), "journal")
	command := func(name string, args ...string) *exec.Cmd {
		common := []string{"redrive", name, "kafka://" + cluster.Addr + "/" + topic + "-dlt", "--journal", journal}
		return exec.CommandContext(t.Context(), binary, append(common, args...)...)
	}
	run := func(args ...string) *exec.Cmd {
		if topic == "StreamsLedger" { // The dead letters of Kafka Streams do not name their group.
			args = append(args, "--other-groups", topic+"-ledger")
		}
		return command("run", append(args, "--store", database, "--lookup", "SELECT 1 FROM processed WHERE id = $1",
			"--key", "value:id", "--ttl", "1d", "--value-schema", schemaFile, "--transform", toCents)...)
	}

	b := &bank{T: t, cluster: cluster, name: topic}
	b.pay(0, 200)
	b.awaitEnd(topic+"-dlt", 200)
	servertest.Run(t, command("approve", topic+"-dlt/0/20", "--reason", "too early"))
	servertest.Run(t, run("--execute"))
	b.awaitEnd(topic+"-dlt", 201)
	openPool(t, database, `DELETE FROM outage`)
	b.pay(0, 12)
	awaitBooked(12)

	servertest.Run(t, command("approve", "--all", "--reason", "the ledger is up"))
	dryRun := servertest.Run(t, run())
	t.Log(dryRun)
	assert.Check(t, is.Contains(dryRun, "200 records = 12 already done + 188 replayed."))
	killed := run("--execute", "--max-rate", "20/s")
	assert.NilError(t, killed.Start())
	b.awaitEnd(topic, 213+20)
	assert.NilError(t, killed.Process.Kill())
	assert.ErrorContains(t, killed.Wait(), "killed")
	servertest.Run(t, run("--execute"))
	assert.Equal(t, b.end(topic), int64(213+188))
	awaitBooked(200)
	assert.Check(t, is.Contains(servertest.Run(t, command("status")), "has 0 unresolved records"))
}

// Two records of 1,000,091 random bytes have references as dead letters. The second is deleted before its replay.
func testLargeRecord(t *testing.T, cluster *servertest.Cluster, binary string) {
	cluster.CreateTopic(t, source, 1, 1)
	cluster.CreateTopic(t, dlt, 1, 1)
	client, err := kafka.Connect(t.Context(), new(kafka.Config), cluster.Addr, time.Minute,
		kgo.ProducerBatchMaxBytes(2<<20))
	assert.NilError(t, err)
	defer client.Close()
	random := make([]byte, 1_000_091)
	_, err = rand.NewChaCha8([32]byte{}).Read(random)
	assert.NilError(t, err)
	f := &fixture{T: t, client: client, journal: filepath.Join(t.TempDir(), "journal")}
	f.options = redrivecmd.RunOptions{Execute: true, Rate: 1e6, Store: redrivecmd.NewStore(newStore(t))}
	f.options.Schema = func(value []byte) (string, error) {
		assert.Check(t, bytes.Equal(value, random))
		return "any schema", nil
	}
	original := f.refer("a", value(string(random)))
	f.approveAll()
	assert.Equal(t, f.states(f.run()), "replayed")
	f.wantCopy(original)

	original = f.refer("b", value(string(random)))
	f.approveAll()
	var until kadm.Offsets
	until.AddOffset(source, 0, original.Offset+1, -1)
	deleted, err := cluster.Admin.DeleteRecords(t.Context(), until)
	assert.NilError(t, errors.Join(err, deleted.Error()))
	_, storeURL := postgresStore(t)
	run := exec.CommandContext(t.Context(), binary, "redrive", "run", "kafka://"+cluster.Addr+"/"+dlt, "--execute",
		"--journal", f.journal, "--store", storeURL, "--value-schema", schemaFile)
	assert.Check(t, is.Contains(exits(t, 3, run), "expired"))
	assert.Equal(t, len(f.replayed()), 0)
	assert.DeepEqual(t, f.status(time.Now()).States, map[string]int64{"replayed": 1, "approved": 1})
}

// A bank is a consumer that counts the charges of each payment. Its topic and its group have the same name.
type bank struct {
	*testing.T
	cluster *servertest.Cluster
	name    string
	down    atomic.Bool
	skips   atomic.Bool
	mu      sync.Mutex
	charges map[string]int
}

func startBank(t *testing.T, cluster *servertest.Cluster, name string, store dedup.Store) *bank {
	cluster.CreateTopic(t, name, 6, 1)
	cluster.CreateTopic(t, name+".dlt", 2, 1)
	b := &bank{T: t, cluster: cluster, name: name, charges: map[string]int{}}
	b.down.Store(true)
	errDown := errors.New("the bank is down")
	paymentID := func(_ context.Context, r *kgo.Record) (dedup.Key, error) {
		var payment struct{ ID string }
		err := json.Unmarshal(r.Value, &payment)
		return dedup.Key(payment.ID), err
	}
	config := consumer.Config{
		Group: name, Topics: []string{name}, DeadLetterTopic: name + ".dlt", DedupKey: paymentID, Attempts: 1,
		Classifier: deadletter.Classifier{{Err: errDown, Class: deadletter.DependencyDown}},
		Logger:     slog.New(slog.DiscardHandler),
		Handler: consumer.AtLeastOnce(store, dedup.FailClosed, func(_ context.Context, r consumer.Record) error {
			if b.down.Load() {
				return errDown
			}
			if b.skips.Load() {
				return consumer.ErrSkip
			}
			id, err := paymentID(context.Background(), r.Record)
			b.mu.Lock()
			defer b.mu.Unlock()
			b.charges[string(id)]++
			return err
		}),
	}
	stopped := make(chan error)
	go func() {
		stopped <- consumer.Run(t.Context(), config, kgo.SeedBrokers(cluster.Addr),
			kgo.AutoCommitInterval(100*time.Millisecond))
	}()
	t.Cleanup(func() { assert.Check(t, <-stopped) })
	return b
}

func (b *bank) pay(from, to int) {
	var records []*kgo.Record
	for i := from; i < to; i++ {
		amount := `"cents":100`
		if 12 <= i && i < 15 {
			amount = `"euros":"1.00"`
		}
		r := &kgo.Record{
			Topic: b.name, Key: fmt.Append(nil, "account-", i%40), Value: fmt.Appendf(nil, `{"id":"p-%d",%s}`, i, amount),
		}
		records = append(records, r)
	}
	assert.NilError(b, b.cluster.Client.ProduceSync(b.Context(), records...).FirstErr())
}

func (b *bank) end(topic string) (sum int64) {
	ends, err := b.cluster.Admin.ListEndOffsets(b.Context(), topic)
	assert.NilError(b, err)
	for _, end := range ends[topic] {
		sum += end.Offset
	}
	return sum
}

func (b *bank) awaitEnd(topic string, want int64) {
	servertest.Eventually(b, func() error {
		if got := b.end(topic); got < want {
			return fmt.Errorf("topic %s has %d of %d records", topic, got, want)
		}
		return nil
	})
}

func (b *bank) awaitConsumer() {
	servertest.Eventually(b, func() error {
		commits, err := b.cluster.Admin.FetchOffsets(b.Context(), b.name)
		lag := b.end(b.name)
		for _, commit := range commits[b.name] {
			lag -= commit.At
		}
		if err == nil && lag > 0 {
			err = fmt.Errorf("the consumer has a lag of %d", lag)
		}
		return err
	})
}

// Four charges in plain Protobuf have an unknown outcome. Two operators, each with a journal, find that the bank does
// not have the first. The reply to the first operator's replay is lost too.
func testTwoOperators(t *testing.T, cluster *servertest.Cluster, binary string) {
	dir := t.TempDir()
	store, storeURL := postgresStore(t)
	name := fmt.Sprint("charges-", time.Now().UnixNano())
	cluster.CreateTopic(t, name, 1, 1)
	cluster.CreateTopic(t, name+".dlt", 1, 1)
	b := &bank{T: t, cluster: cluster, name: name}
	var charges atomic.Int64
	config := consumer.Config{
		Group: name, Topics: []string{name}, DeadLetterTopic: name + ".dlt", Logger: slog.New(slog.DiscardHandler),
		DedupKey: func(_ context.Context, r *kgo.Record) (dedup.Key, error) { return r.Key, nil },
		Handler: consumer.AtMostOnce(store, func(context.Context, consumer.Record) error {
			charges.Add(1)
			return errors.New("the reply was lost")
		}),
	}
	consume := func() {
		ctx, stop := context.WithCancel(t.Context())
		stopped := make(chan error, 1)
		go func() {
			stopped <- consumer.Run(ctx, config, kgo.SeedBrokers(cluster.Addr), kgo.AutoCommitInterval(100*time.Millisecond))
		}()
		b.awaitConsumer()
		stop()
		assert.NilError(t, <-stopped)
	}
	command := func(code int, operator, action string, args ...string) string {
		url := "kafka://" + cluster.Addr + "/" + name + ".dlt"
		common := []string{"redrive", action, url, "--journal", filepath.Join(dir, operator)}
		return exits(t, code, exec.CommandContext(t.Context(), binary, append(common, args...)...))
	}
	run := func(code int, operator, message string, args ...string) string {
		schema := "../kafka/serde/testdata/order.proto:" + message
		return command(code, operator, "run", append(args, "--execute", "--store", storeURL, "--value-schema", schema)...)
	}
	notApplied := []string{name + ".dlt/0/0", "--not-applied", "the bank lists no charge"}

	for i := range 4 {
		charge := &kgo.Record{Topic: name, Key: fmt.Append(nil, "=order\x1b-", i), Value: []byte("\x08\x07")}
		assert.NilError(t, cluster.Client.ProduceSync(t.Context(), charge).FirstErr())
	}
	consume()
	for _, operator := range []string{"alice", "bob"} {
		command(0, operator, "approve", "--all", "--reason", "the bank is up")
		assert.Check(t, is.Contains(run(3, operator, "Order"), "4 records unsafe."))
	}
	assert.Check(t, is.Contains(run(3, "alice", "Order.Line", notApplied...), "1 record incompatible."))
	status := command(0, "alice", "status")
	assert.Check(t, strings.Contains(status, `=order\x1b-0`) && strings.Count(status, "\n") <= 24)
	assert.Check(t, is.Contains(command(0, "alice", "status", "--format", "csv"), `'=order\x1b-3`))
	assert.Check(t, is.Contains(command(0, "alice", "status", "--format", "json"), `"=order\u001b-3"`))

	run(0, "alice", "Order", notApplied...)
	assert.Check(t, is.Contains(run(3, "bob", "Order", notApplied...), "another journal"))
	consume()
	assert.Check(t, is.Contains(run(3, "bob", "Order", notApplied...), name+".dlt/0/4"))
	assert.Equal(t, b.end(name), int64(4+1))
	assert.Equal(t, charges.Load(), int64(4+1))

	// A decision on the newer dead letter does reach the handler.
	notApplied[0] = name + ".dlt/0/4"
	command(0, "bob", "approve", "--all", "--reason", "the bank is up")
	run(3, "bob", "Order")
	run(0, "bob", "Order", notApplied...)
	consume()
	assert.Equal(t, charges.Load(), int64(4+2))
}
