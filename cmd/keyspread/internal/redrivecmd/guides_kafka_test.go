//go:build kafka

package redrivecmd_test

import (
	"bytes"
	"context"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/dedup/redis"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// TestKafkaGuides runs the programs and the commands of the guides consume, replay and repair, as they are printed.
func TestKafkaGuides(t *testing.T) {
	t.Parallel()
	cluster := servertest.SharedKafka(t)
	const module, examples = "github.com/keyspread/keyspread/", "bench/consumer/examples/"
	bin := t.TempDir()
	servertest.Run(t, exec.Command("go", "build", "-o", bin,
		module+"cmd/keyspread", module+examples+"charges", module+examples+"mailer"))
	script := "#!/bin/sh\nexec"
	for _, arg := range servertest.Java(t, "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand").Args {
		script += " " + words.ShellQuote(arg)
	}
	assert.NilError(t, os.WriteFile(filepath.Join(bin, "kafka-consumer-groups.sh"), []byte(script+` "$@"`), 0o755))
	run := func(topic, group string, test func(*reader)) {
		t.Run(topic, func(t *testing.T) { test(newReader(t, cluster, bin, topic, group)) })
	}

	// These two mostly wait for their outage and their lease, so they take none of the few parallel slots.
	var programs sync.WaitGroup
	defer programs.Wait()
	programs.Go(func() { run("charges", "charger", testCharges) })
	programs.Go(func() { run("emails", "mailer", testMailer) })
	run("guide-replay", "guide-replay", testReplay)
	run("guide-correction", "guide-correction", testCorrection)
	run("guide-release", "guide-release", testBadRelease)
	run("guide-waiting-postgres", "guide-waiting-postgres", func(r *reader) {
		r.store = servertest.Postgres(r)
		pool, err := pgxpool.New(r.Context(), r.store)
		assert.NilError(r, err)
		r.Cleanup(pool.Close)
		// With this TTL, a payment that is delivered again is booked again.
		store, err := postgres.New(pool, postgres.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute, TTL: time.Millisecond}})
		assert.NilError(r, err)
		assert.NilError(r, store.Migrate(r.Context()))
		testWaitingRecord(r, store, exactlyOnce)
	})
	run("guide-waiting-redis", "guide-waiting-redis", func(r *reader) { testWaitingRecord(r, r.open(redisStore), atLeastOnce) })
}

// A reader follows a guide, with a topic of three partitions.
type reader struct {
	*testing.T
	cluster                       *servertest.Cluster
	producer                      *kgo.Client
	bin, dir, topic, group, store string

	mu      sync.Mutex
	effects map[string]int // by ID
}

func newReader(t *testing.T, cluster *servertest.Cluster, bin, topic, group string) *reader {
	cluster.CreateTopic(t, topic, 3, 1)
	cluster.CreateTopic(t, topic+".dlt", 1, 1)
	producer, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addr), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	assert.NilError(t, err)
	t.Cleanup(producer.Close)
	r := &reader{T: t, cluster: cluster, producer: producer, bin: bin, dir: t.TempDir(), topic: topic, group: group}
	r.effects = map[string]int{}
	assert.NilError(t, os.WriteFile(filepath.Join(r.dir, "payment.schema.json"), []byte(contentOf(t, schemaFile)), 0o644))
	return r
}

func (r *reader) open(open func(testing.TB) (dedup.Store, string)) (store dedup.Store) {
	store, r.store = open(r)
	return store
}

var guideCommand = regexp.MustCompile(`(?m)^(?:\$ )?((?:keyspread|kafka-consumer-groups\.sh) (?:.*\\\n)*.*)`)

// commands returns the commands under a heading of a guide. There must be n, so that a new command gets a test.
func (r *reader) commands(guide, heading string, n int) (commands []string) {
	_, section, _ := strings.Cut(contentOf(r.T, "../../guides/"+guide+".md"), "\n## "+heading)
	section, _, _ = strings.Cut(section, "\n## ")
	for _, match := range guideCommand.FindAllStringSubmatch(section, -1) {
		commands = append(commands, match[1])
	}
	assert.Equal(r, len(commands), n, heading)
	return commands
}

// paste runs a command with the reader's own names, and with further pairs of old and new text.
func (r *reader) paste(code int, command string, replace ...string) string {
	r.Helper()
	command = strings.NewReplacer(replace...).Replace(command)
	command = strings.NewReplacer("localhost:9092", r.cluster.Addr, "//demo", "//"+r.cluster.Addr, "payments", r.topic,
		"ledger", r.group, "postgres://app@localhost/shop", words.ShellQuote(r.store)).Replace(command)
	cmd := exec.CommandContext(r.Context(), "sh", "-c", command)
	cmd.Dir = r.dir
	cmd.Env = append(os.Environ(), "PATH="+r.bin+":"+os.Getenv("PATH"))
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	r.Logf("$ %s\n%s%s", command, out, &stderr)
	assert.Equal(r, cmd.ProcessState.ExitCode(), code, "%v", err)
	return string(out)
}

// says checks for a text, wherever its lines break.
func (r *reader) says(output, text string) {
	r.Helper()
	assert.Check(r, is.Contains(strings.Join(strings.Fields(output), " "), text))
}

// produce writes the events NAME-0 to NAME-(n-1) with further JSON members, each with its own key, and returns their IDs.
func (r *reader) produce(partition int32, name string, n int, members string) (ids []string) {
	var records []*kgo.Record
	for i := range n {
		ids = append(ids, fmt.Sprint(name, "-", i))
		value := fmt.Appendf(nil, `{"id":%q,%s}`, ids[i], members)
		records = append(records, &kgo.Record{Topic: r.topic, Partition: partition, Key: []byte(ids[i]), Value: value})
	}
	assert.NilError(r, r.producer.ProduceSync(r.Context(), records...).FirstErr())
	return ids
}

func (r *reader) pay(partition int32, name string, n int) []string {
	return r.produce(partition, name, n, `"cents":100`)
}

func (r *reader) apply(id string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.effects[id]++
}

func (r *reader) applied() map[string]int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.effects)
}

// expect checks that each event has had as many effects as the lists name it.
func (r *reader) expect(ids ...[]string) {
	r.Helper()
	want := map[string]int{}
	for _, id := range slices.Concat(ids...) {
		want[id]++
	}
	assert.DeepEqual(r, r.applied(), want)
}

// awaitGroup waits until the group has finished all records, except for so many that it lists as waiting.
func (r *reader) awaitGroup(waiting int64) {
	r.Helper()
	await(r, "the group", func() bool {
		ends, err := r.cluster.Admin.ListEndOffsets(r.Context(), r.topic)
		offsets, _ := r.cluster.Admin.FetchOffsets(r.Context(), r.group) // fails until the group exists
		var lag, listed int64
		for p, end := range ends[r.topic] {
			o, _ := offsets.Lookup(r.topic, p)
			commit := consumer.ParseCommit(r.topic, p, o.At, o.Metadata)
			lag += end.Offset - max(0, o.At) - commit.Finished()
			if isListed(commit) {
				listed++
			}
		}
		return err == nil && lag == waiting && listed == waiting
	})
}

// consume starts a consumer that books each payment, unless it has an error for the name of the payment.
func (r *reader) consume(
	store dedup.Store, handler func(dedup.Store, handleFunc) consumer.Handler, errs map[string]error,
) (stop func()) {
	return startConsumer(r, r.cluster.Addr, consumer.Config{
		Group: r.group, Topics: []string{r.topic}, DeadLetterTopic: r.topic + ".dlt",
		Classifier: deadletter.Classifier{{Err: errBank, Class: deadletter.DependencyDown}, {Err: errCard, Class: deadletter.Rejected}},
		Handler: handler(store, func(_ context.Context, record consumer.Record) error {
			name, _, _ := strings.Cut(string(record.DedupKey), "-")
			if errs[name] == nil {
				r.apply(string(record.DedupKey))
			}
			return errs[name]
		}),
	})
}

var (
	errRejected = consumer.Permanent(consumer.NotApplied(errBank))
	errCard     = consumer.Permanent(consumer.NotApplied(errors.New("the card was declined")))
)

const archiveAll = "keyspread redrive archive kafka://localhost:9092/payments.dlt --journal dlt.journal " +
	"--all --reason fraud --execute"

// One record waits for ever. Behind it, 200 are booked and 10 archived.
func testWaitingRecord(r *reader, store dedup.Store, handler func(dedup.Store, handleFunc) consumer.Handler) {
	early := r.pay(2, "early", 17)
	r.pay(2, "stuck", 1)
	r.pay(2, "fraud", 10)
	late := r.pay(2, "late", 200)
	stop := r.consume(store, handler, map[string]error{"stuck": errFrozen, "fraud": errRejected})
	r.awaitGroup(1)
	r.says(r.paste(0, archiveAll), "Archived 10 records")

	steps := r.commands("repair", "Release a waiting record", 3)
	lag := r.paste(3, steps[0])
	for _, text := range []string{"lags by 1 record", "210 finished", r.topic + "/2/17", "redrive archive --settled"} {
		r.says(lag, text)
	}
	r.says(r.paste(0, "keyspread scan kafka://localhost:9092/payments --group ledger --format json"), `"lag": 1 `)
	journal := contentOf(r.T, filepath.Join(r.dir, "dlt.journal"))
	preview := r.paste(0, steps[1])
	r.says(preview, "Dry run: this would settle 1 record")
	r.says(preview, "stuck-0")
	entry, _, err := store.Peek(r.Context(), dedup.Scoped(r.group, dedup.Key("stuck-0")), dedup.Now())
	assert.Assert(r, err == nil && entry.Outcome != dedup.Done)
	assert.Equal(r, contentOf(r.T, filepath.Join(r.dir, "dlt.journal")), journal)
	r.says(r.paste(0, steps[2]), "Settled 1 record, for which the handler has not succeeded")
	r.awaitGroup(0)
	r.says(r.paste(0, steps[0]), "keeps up")

	stop()
	r.consume(store, handler, nil) // This consumer would book any record that it gets.
	r.pay(2, "stuck", 1)
	r.awaitGroup(0)
	r.expect(early, late)
}

// A release loses 100 payments, half of them behind a record that has waited since before the release.
func testBadRelease(r *reader) {
	store := r.open(postgresStore)
	before := slices.Concat(r.pay(0, "a", 5), r.pay(1, "b", 5), r.pay(2, "stuck", 1), r.pay(2, "c", 5))
	r.pay(2, "fraud", 1)
	stop := r.consume(store, exactlyOnce, map[string]error{"stuck": errFrozen, "fraud": errRejected, "earlier": errCard})
	r.awaitGroup(1)
	r.paste(0, archiveAll)
	r.pay(1, "earlier", 1) // The later consumers would book this payment if it were replayed.
	r.awaitGroup(1)
	stop()

	released := []string{"2026-01-05T12:00:00.000Z", time.Now().UTC().Format("2006-01-02T15:04:05.000Z")}
	lost := slices.Concat(r.pay(0, "skipped-a", 25), r.pay(1, "rejected-b", 25), r.pay(2, "skipped-c", 25), r.pay(2, "rejected-c", 25))
	booked := r.pay(0, "booked", 5)
	r.pay(0, "declined", 1)
	stop = r.consume(store, exactlyOnce, map[string]error{
		"stuck": errFrozen, "skipped": consumer.ErrSkip, "rejected": errRejected, "declined": errCard,
	})
	r.awaitGroup(1)
	stop()

	steps := r.commands("repair", "Repair a bad release", 13)
	offsets := func(table string) (byPartition [3]int) {
		for _, row := range regexp.MustCompile(r.topic+` +(\d) +(\d+)`).FindAllStringSubmatch(table, -1) {
			byPartition[row[1][0]-'0'], _ = strconv.Atoi(row[2])
		}
		return byPartition
	}
	assert.Equal(r, offsets(r.paste(0, steps[0])), [3]int{36, 31, 0})
	assert.Equal(r, offsets(r.paste(0, steps[1], released...)), [3]int{5, 6, 7}, "only partition 2 is behind")
	r.says(r.paste(3, steps[2]), r.topic+"/2/0 has waited for")
	r.says(r.paste(0, steps[3]), "fraud-0")
	for _, step := range steps[4:7] {
		r.paste(0, step, released...)
	}
	r.consume(store, exactlyOnce, map[string]error{"declined": errCard})
	r.awaitGroup(0)
	r.expect(before, lost, booked)

	r.says(r.paste(0, steps[7], released...), "Approved 52 records") // The declined payment has failed twice.
	r.says(r.paste(0, steps[8]), "50 already done")
	r.awaitGroup(0)
	r.says(r.paste(0, steps[9]), "has 3 unresolved records")
	r.says(r.paste(0, steps[10]), "Dry run: 3 records")
	r.paste(0, steps[11])
	r.says(r.paste(0, steps[12]), "has 0 unresolved records")
	r.expect(before, lost, booked)
}

// A payment has an unknown outcome, and its correction arrives while the consumer is stopped.
func testCorrection(r *reader) {
	store := r.open(postgresStore)
	consume := func(answer error) {
		stop := startConsumer(r, r.cluster.Addr, consumer.Config{
			Group: r.group, Topics: []string{r.topic}, DeadLetterTopic: r.topic + ".dlt",
			Handler: consumer.AtMostOnce(store, func(_ context.Context, record consumer.Record) error {
				if answer == nil {
					r.apply(string(record.Value))
				}
				return answer
			}),
		})
		r.awaitGroup(0)
		stop()
	}
	steps := r.commands("replay", "Decide an unknown outcome", 5)
	decide := func(code int, offset string) string {
		r.paste(0, steps[0], "charges", r.topic)
		r.paste(3, steps[1], "charges", r.topic)
		return r.paste(code, steps[4], "charges", r.topic, "/0/5", "/0/"+offset)
	}
	r.produce(0, "v", 1, `"cents":25000`)
	consume(errBank)
	r.produce(0, "v", 1, `"cents":250`)
	r.says(decide(3, "0"), "1 record blocked")
	consume(nil)
	decide(0, "1")
	consume(nil)
	r.expect([]string{`{"id":"v-0","cents":250}`})
}

// The incident of the demo happens on a real broker.
func testReplay(r *reader) {
	store := r.open(redisStore)
	all := slices.Concat(r.pay(0, "p", 197), r.produce(1, "old", 3, `"euros":"12.00"`))
	stop := r.consume(store, atLeastOnce, map[string]error{"p": errRejected, "old": errRejected})
	r.awaitGroup(0)
	stop()
	r.consume(store, atLeastOnce, nil)
	r.pay(0, "p", 12)
	r.awaitGroup(0)

	r.says(r.paste(0, r.commands("replay", "1.", 1)[0]), "has 200 unresolved records")
	r.says(r.paste(0, r.commands("replay", "2.", 1)[0]), "Approved 200 records")
	own := []string{"--journal", "--store postgres://app@localhost/shop --value-schema payment.schema.json --journal"}
	steps := r.commands("replay", "3.", 2)
	r.says(r.paste(0, steps[0], own...), "12 already done + 3 incompatible + 185 replayed")
	r.says(r.paste(0, steps[1], own...), "12 already done + 188 replayed")
	r.awaitGroup(0)
	r.expect(all)
}

// A receiver is a bank or a mail service. It declines an event without cents. It does not answer the first request for
// hangs-0, which it applies, or that for hangs-1, which it does not apply. It answers the first request for each event
// busy-N with 503, and drops the connection after it has applied an event dropped-N.
type receiver struct {
	*reader
	hanging atomic.Int64
	seen    sync.Map // by ID
}

func (s *receiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	var event struct {
		ID    string
		Cents int
	}
	body, _ := io.ReadAll(request.Body)
	if json.Unmarshal(body, &event) != nil || event.Cents == 0 {
		w.WriteHeader(http.StatusPaymentRequired)
		return
	}
	_, seen := s.seen.LoadOrStore(event.ID, true)
	switch {
	case strings.HasPrefix(event.ID, "busy") && !seen:
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	case strings.HasPrefix(event.ID, "dropped"):
		s.apply(event.ID)
		panic(http.ErrAbortHandler)
	}
	hangs := strings.HasPrefix(event.ID, "hangs") && s.hanging.Load() < 2
	if !hangs || event.ID == "hangs-0" {
		s.apply(event.ID)
	}
	if hangs {
		s.hanging.Add(1)
		<-request.Context().Done()
	}
}

// reservePort binds a port without listening. Connections are refused until listen is called, and no other test can take
// the port meanwhile.
func reservePort(t *testing.T) (url string, listen func() net.Listener) {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	assert.NilError(t, err)
	syscall.CloseOnExec(fd)
	socket := os.NewFile(uintptr(fd), "socket")
	t.Cleanup(func() { socket.Close() })
	assert.NilError(t, syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	address, err := syscall.Getsockname(fd)
	assert.NilError(t, err)
	return fmt.Sprint("http://127.0.0.1:", address.(*syscall.SockaddrInet4).Port), func() net.Listener {
		assert.NilError(t, syscall.Listen(fd, syscall.SOMAXCONN))
		listener, err := net.FileListener(socket)
		assert.NilError(t, err)
		return listener
	}
}

// outageAndKill takes a program through 100 events, some produced twice. The receiver refuses connections for 30 s, and
// the program is then killed during two calls. It returns the IDs of all events. The file "log" has the log since then.
func (r *reader) outageAndKill(program string, env ...string) (ids []string) {
	r.store = servertest.Postgres(r)
	url, listen := reservePort(r.T)
	start := func() (kill func()) {
		cmd := exec.Command(filepath.Join(r.bin, program))
		cmd.Env = append(env, "KAFKA="+r.cluster.Addr, "POSTGRES="+r.store, "BANK="+url, "MAIL_API="+url)
		log, err := os.Create(filepath.Join(r.dir, "log"))
		assert.NilError(r, err)
		r.Cleanup(func() { log.Close() })
		cmd.Stderr = io.MultiWriter(r.Output(), log)
		assert.NilError(r, cmd.Start())
		kill = sync.OnceFunc(func() {
			assert.Check(r, cmd.Process.Kill())
			assert.Check(r, is.ErrorContains(cmd.Wait(), "killed"))
		})
		r.Cleanup(kill)
		return kill
	}
	kill := start()
	ids = r.pay(0, "first", 1)
	r.awaitGroup(1)
	ids = slices.Concat(ids, r.pay(0, "a", 33), r.pay(1, "b", 33), r.pay(2, "c", 31))
	time.Sleep(30 * time.Second)

	s := &receiver{reader: r}
	server := &http.Server{Handler: s}
	go server.Serve(listen())
	r.Cleanup(func() { server.Close() })
	r.awaitGroup(0)
	r.expect(ids)

	ids = append(ids, r.pay(0, "hangs", 2)...)
	await(r, "two calls", func() bool { return s.hanging.Load() == 2 })
	kill()
	start()
	r.pay(1, "b", 33)
	r.awaitGroup(0)
	return ids
}

func testCharges(r *reader) {
	ids := r.outageAndKill("charges")
	r.produce(0, "declined", 1, `"cents":0`)
	corrected := r.pay(0, "declined", 1)
	r.awaitGroup(0)

	steps := r.commands("replay", "Decide an unknown outcome", 5)
	r.says(r.paste(0, steps[0]), "Approved 2 records")
	r.says(r.paste(3, steps[1]), "2 records unsafe")
	rows, err := csv.NewReader(strings.NewReader(r.paste(0, steps[2]))).ReadAll()
	assert.NilError(r, err)
	letterOf := map[string]string{}
	for _, row := range rows {
		letterOf[row[slices.Index(rows[0], "key")]] = row[0]
	}
	r.says(r.paste(0, steps[3], "charges.dlt/0/4", letterOf["hangs-0"], " --execute", ""), "hangs-0")
	r.says(r.paste(0, steps[4], "charges.dlt/0/5", letterOf["hangs-1"], " --execute", ""), "hangs-1")
	r.paste(0, steps[3], "charges.dlt/0/4", letterOf["hangs-0"])
	r.paste(0, steps[4], "charges.dlt/0/5", letterOf["hangs-1"])
	r.pay(0, "hangs", 2)
	r.awaitGroup(0)
	r.expect(ids, corrected)

	// One class has charges that the bank has, and charges that it lacks.
	// They are spread out, because the consumer slows down on a partition with many failures in a row.
	dropped := r.pay(0, "dropped", 5)
	busy := slices.Concat(r.pay(1, "busy-b", 7), r.pay(2, "busy-c", 8))
	r.awaitGroup(0)
	r.paste(2, archiveAll, "dlt.journal", "charges.journal")
	r.paste(0, steps[0])
	r.says(r.paste(3, steps[1]), "20 records unsafe")
	status := r.paste(0, steps[2], " --format csv", "")
	assert.Check(r, is.Regexp(`unknown-outcome +15 .*503 Service Unavailable\n.*unknown-outcome +5 `, status))

	bulk := r.commands("replay", "Decide many records", 2)
	r.paste(0, bulk[0])
	journal := contentOf(r.T, filepath.Join(r.dir, "charges.journal"))
	for _, selection := range []string{"--class unknown-outcome", "$(true)"} {
		r.paste(2, steps[3], "charges.dlt/0/4", selection)
		r.paste(2, steps[4], "charges.dlt/0/5", selection)
	}
	// If this dry run used up the IDs, those cards could never be charged.
	r.says(r.paste(0, steps[3], "charges.dlt/0/4", "$(cat ids.txt)", " --execute", ""), "Dry run: 15 records")
	assert.Check(r, is.Regexp(`Dry run: 15 records replayed(?s:.*) 15 +busy-.*503 Service Unavailable`, r.paste(0, bulk[1])))
	assert.Equal(r, contentOf(r.T, filepath.Join(r.dir, "charges.journal")), journal)

	r.paste(0, bulk[1]+" --execute")
	r.paste(0, bulk[0], "503 Service Unavailable", "dropped-")
	r.says(r.paste(0, steps[3], "charges.dlt/0/4", "$(cat ids.txt)"), "Archived 5 records as settled")
	r.awaitGroup(0)
	r.expect(ids, corrected, dropped, busy)
}

func testMailer(r *reader) {
	cache := servertest.NewRedis(r)
	cache.Kill()
	ids := r.outageAndKill("mailer", "REDIS="+cache.Address())
	logged := func(text string) int { return strings.Count(contentOf(r.T, filepath.Join(r.dir, "log")), text) }
	const warning, recovery = "WARN the hot tier", "INFO the hot tier"
	assert.Equal(r, logged(warning), 1)

	cache.Restart()
	client, err := redis.Dial(cache.Address() + "?dial_timeout=1m&write_timeout=1m")
	assert.NilError(r, err)
	defer client.Close()
	send := func(name string) {
		ids = append(ids, r.pay(0, name, 100)...)
		r.awaitGroup(0)
	}
	awaitRecovery := func() { await(r, "the recovery", func() bool { return logged(recovery) == logged(warning) }) }
	awaitRecovery()
	send("cached")
	keys, err := client.Do(r.Context(), client.B().Keys().Pattern("*cached-*").Build()).AsStrSlice()
	assert.Assert(r, err == nil && len(keys) > 0, "the mailer does not use Redis: %v", err)

	awaitRecovery() // A busy machine can exceed HotTimeout too.
	outages := logged(recovery)
	cache.Pause()
	send("frozen")
	cache.Resume()
	awaitRecovery()
	assert.Equal(r, logged(warning), outages+1)

	cache.Kill() // Postgres must answer for duplicates and for new e-mails.
	r.pay(0, "a", 33)
	later := r.pay(0, "later", 10)
	r.awaitGroup(0)
	r.expect(ids, later, []string{"hangs-0"}) // Only the e-mail whose confirmation was lost is sent twice.
}
