//go:build kafka

package redrive_test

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

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/postgres"
	"github.com/keyspread/keyspread/bench/consumer/dedup/redis"
	"github.com/keyspread/keyspread/bench/servertest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/redrive"
)

var lifetimes = dedup.Lifetimes{Lease: time.Minute, TTL: 24 * time.Hour}

func postgresStore(t *testing.T) (dedup.Store, string) {
	url := servertest.Postgres(t)
	pool, err := pgxpool.New(t.Context(), url)
	assert.NilError(t, err)
	t.Cleanup(pool.Close)
	store, err := postgres.New(pool, postgres.Options{Lifetimes: lifetimes})
	assert.NilError(t, err)
	assert.NilError(t, store.Migrate(t.Context()))
	return store, url
}

func redisStore(t *testing.T) (dedup.Store, string) {
	url := servertest.NewRedis(t, "--appendonly", "yes").Address()
	client, err := redis.Dial(url + "?write_timeout=30s")
	assert.NilError(t, err)
	t.Cleanup(client.Close)
	store, err := redis.New(client, redis.Options{Lifetimes: lifetimes})
	assert.NilError(t, err)
	return store, url
}

// In the incident, 200 payments fail while the bank is down. Three have an old schema, and 12 others succeed on a
// delayed retry. The operator uses the command line while the consumer runs.
func TestKafkaIncident(t *testing.T) {
	binary := filepath.Join(t.TempDir(), "keyspread")
	servertest.Run(t, exec.Command("go", "build", "-o", binary, "github.com/keyspread/keyspread/cmd/keyspread"))
	cluster := servertest.Kafka(t, servertest.KafkaOptions{})
	for name, row := range map[string]struct {
		store   func(*testing.T) (dedup.Store, string)
		killsAt []int // the numbers of replays after which run is killed
	}{
		"postgres":        {postgresStore, nil},
		"postgres-killed": {postgresStore, []int{92}},
		"redis":           {redisStore, nil},
		"redis-killed":    {redisStore, []int{20, 40, 60, 80, 100}},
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
				out := servertest.Run(t, command(args...))
				t.Logf("keyspread redrive %s\n%s", strings.Join(args, " "), out)
				return out
			}
			b.awaitEnd(name+".dlt", 200)
			b.down.Store(false)
			b.pay(0, 12)
			b.awaitConsumer()

			assert.Check(t, is.Contains(output("status", url), "has 200 unresolved records"))
			assert.Check(t, is.Contains(
				output("approve", url, "--journal", journal, "--class", "dependency-down", "--reason", "the bank is up"),
				"Approved 200 records."))
			const sum = "200 records = 12 already done + 3 archived + 185 replayed."
			run := []string{"run", url, "--journal", journal, "--store", storeURL, "--json-schema", schemaFile}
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

			metrics := output("status", url, "--journal", journal, "--format", "prometheus")
			for _, line := range []string{
				`records{state="already-done",topic="%s.dlt"} 12`, `records{state="incompatible",topic="%s.dlt"} 3`,
				`records{state="replayed",topic="%s.dlt"} 185`, `depth{topic="%s.dlt"} 0`,
				`replay_success_ratio{topic="%s.dlt"} 1`,
			} {
				assert.Check(t, is.Contains(metrics, "\nkeyspread_dlt_"+fmt.Sprintf(line, name)+"\n"))
			}
			assert.Check(t, is.Contains(output("status", url, "--journal", journal), "The journal is intact."))
			assert.Check(t, is.Contains(output(run...), "No record is ready"))
			assert.Assert(t, b.end(name) <= int64(212+185+len(row.killsAt)))
			b.mu.Lock()
			defer b.mu.Unlock()
			assert.Equal(t, len(b.charges), 197)
			for payment, n := range b.charges {
				assert.Check(t, n == 1, "%s was charged %d times", payment, n)
			}
		})
	}
	t.Run("reference", func(t *testing.T) { testLargeRecord(t, cluster, binary) })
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
	f.options = redrive.RunOptions{Execute: true, Rate: 1e6, Store: redrive.NewStore(newStore(t))}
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
		"--journal", f.journal, "--store", storeURL, "--json-schema", schemaFile)
	out, err := run.CombinedOutput()
	t.Logf("%s", out)
	assert.Error(t, err, "exit status 3")
	assert.Check(t, is.Contains(string(out), "expired"))
	assert.Equal(t, len(f.replayed()), 0)
	assert.DeepEqual(t, f.status(time.Now()).States, map[string]int64{"replayed": 1, "approved": 1})
}

// A bank is a consumer that counts the charges of each payment. Its topic and its group have the same name.
type bank struct {
	*testing.T
	cluster *servertest.Cluster
	name    string
	down    atomic.Bool
	mu      sync.Mutex
	charges map[string]int
}

func startBank(t *testing.T, cluster *servertest.Cluster, name string, store dedup.Store) *bank {
	cluster.CreateTopic(t, name, 6, 1)
	cluster.CreateTopic(t, name+".dlt", 2, 1)
	b := &bank{T: t, cluster: cluster, name: name, charges: map[string]int{}}
	b.down.Store(true)
	errDown := errors.New("the bank is down")
	paymentID := func(r *kgo.Record) (dedup.Key, error) {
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
			id, err := paymentID(r.Record)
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
		records = append(records, &kgo.Record{
			Topic: b.name, Key: fmt.Append(nil, "account-", i%40), Value: fmt.Appendf(nil, `{"id":"p-%d",%s}`, i, amount),
		})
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
