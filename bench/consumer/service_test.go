package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/bolt"
	"github.com/keyspread/keyspread/bench/dedup/memory"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/dedup/redis"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// A stack is a kind of handler on a kind of store. The name of two tiers has the hot tier first.
type stack struct{ handler, store string }

const leastOnce, mostOnce, exactOnce, exactOnceBatch = "AtLeastOnce", "AtMostOnce", "ExactlyOnce", "ExactlyOnceBatch"

var allStacks = []stack{
	{leastOnce, "memory"}, {leastOnce, "bolt"}, {leastOnce, "redis"}, {leastOnce, "postgres"}, {leastOnce, "memory+bolt"},
	{mostOnce, "bolt"}, {mostOnce, "postgres"}, {mostOnce, "memory+bolt"}, {mostOnce, "redis+postgres"},
	{exactOnce, "postgres"}, {exactOnceBatch, "postgres"},
}

func (s stack) String() string      { return s.handler + " on " + s.store }
func (s stack) mayRepeat() bool     { return s.handler == leastOnce }
func (s stack) neverRepeats() bool  { return !s.mayRepeat() }
func (s stack) transactional() bool { return strings.HasPrefix(s.handler, exactOnce) }
func (s stack) inFile() bool        { return strings.HasSuffix(s.store, "bolt") }
func (s stack) onPostgres() bool    { return strings.HasSuffix(s.store, "postgres") }
func (s stack) tiered() bool        { return strings.Contains(s.store, "+") }
func anyStack(stack) bool           { return true }

// onStacks runs a test in parallel on the stacks to which it applies. Those with a server are long tests, and a quick
// run without the race detector has only the first store of each handler.
func onStacks(t *testing.T, applies func(stack) bool, partitions int32, test func(*testing.T, *service)) {
	t.Parallel()
	tested := map[string]bool{} // by handler
	for _, stack := range allStacks {
		if !applies(stack) || testmode.Quick() && !testmode.Race() && tested[stack.handler] {
			continue
		}
		tested[stack.handler] = true
		t.Run(stack.String(), func(t *testing.T) {
			t.Parallel()
			var dsn string
			if stack.onPostgres() {
				dsn = servertest.Postgres(t)
			}
			test(t, newService(t, stack, partitions, dsn))
		})
	}
}

// A service is a program on its own cluster, which a test deploys again and again. It lists the effects of all its
// instances. Those of a transaction are rows in Postgres, so that a rollback or a failover takes them away.
type service struct {
	*cluster
	stack
	pool     *pgxpool.Pool // nil without Postgres
	redisURL string        // empty until it is needed
	names    int           // of tables and prefixes so far
	crashing atomic.Bool
}

func newService(t *testing.T, stack stack, partitions int32, dsn string) *service {
	s := &service{stack: stack}
	if strings.Contains(stack.store, "redis") {
		s.redisURL = servertest.Redis(t)
	}
	s.cluster = newCluster(t, partitions)
	s.refuseCommits(kerr.UnknownServerError, func(kmsg.OffsetCommitRequestTopicPartition) bool { return s.crashing.Load() })
	if dsn == "" {
		return s
	}
	var err error
	s.pool, err = pgxpool.New(t.Context(), dsn+" pool_max_conns=4")
	assert.NilError(t, err)
	t.Cleanup(s.pool.Close)
	_, err = s.pool.Exec(t.Context(), "CREATE TABLE effects (id text, instance text)")
	assert.NilError(t, err)
	return s
}

// A storage opens the same data at each call, as a new process does. So a hot tier is empty each time, and a file that
// an earlier call has opened is closed. A table in memory is the exception: it stays the same until its lifetimes change.
type storage func(dedup.Lifetimes) dedup.Store

// newStorage returns an empty storage of the service's kind.
func (s *service) newStorage() storage {
	hot, durable, tiered := strings.Cut(s.store, "+")
	if !tiered {
		return s.newTier(s.store)
	}
	openDurable := s.newTier(durable)
	return func(lifetimes dedup.Lifetimes) dedup.Store {
		store, err := dedup.NewTwoTier(s.newTier(hot)(lifetimes).(dedup.Cache), openDurable(lifetimes), dedup.TwoTierOptions{})
		assert.NilError(s, err)
		return store
	}
}

func (s *service) newTier(kind string) storage {
	s.names++
	name := fmt.Sprint("claims", s.names)
	switch kind {
	case "memory":
		tables := map[dedup.Lifetimes]*memory.Table{}
		return func(lifetimes dedup.Lifetimes) dedup.Store {
			if tables[lifetimes] == nil {
				table, err := memory.New(memory.Options{Lifetimes: lifetimes})
				assert.NilError(s, err)
				tables[lifetimes] = table
			}
			return tables[lifetimes]
		}
	case "bolt":
		path := filepath.Join(s.TempDir(), name)
		closeLast := func() error { return nil }
		s.Cleanup(func() { assert.Check(s, closeLast()) })
		return func(lifetimes dedup.Lifetimes) dedup.Store {
			assert.NilError(s, closeLast())
			file, err := bolt.Open(path, bolt.Options{Lifetimes: lifetimes})
			assert.NilError(s, err)
			closeLast = file.Close
			return file
		}
	case "redis":
		return func(lifetimes dedup.Lifetimes) dedup.Store {
			client, err := redis.Dial(s.redisURL + "&dial_timeout=1m&write_timeout=1m")
			assert.NilError(s, err)
			s.Cleanup(client.Close)
			store, err := redis.New(client, redis.Options{Lifetimes: lifetimes, Prefix: name})
			assert.NilError(s, err)
			return store
		}
	}
	return func(lifetimes dedup.Lifetimes) dedup.Store {
		return s.openPostgres(postgres.Options{Lifetimes: lifetimes, Table: name})
	}
}

func (s *service) openPostgres(options postgres.Options) *postgres.Store {
	store, err := postgres.New(s.pool, options)
	assert.NilError(s, err)
	assert.NilError(s, store.Migrate(s.Context()))
	return store
}

// configOn returns the configuration of the service with a store.
func (s *service) configOn(store dedup.Store) consumer.Config {
	return s.config(s.handlerOn(store, ""))
}

// handlerOn returns a handler whose effect is the prefix and the ID. A second topic adds its name, as in "refunds/1".
func (s *service) handlerOn(store dedup.Store, prefix string) consumer.Handler {
	effectOf := func(r consumer.Record) string { return prefix + s.label(r.Topic, idOf(r.Record)) }
	call := func(_ context.Context, r consumer.Record) error {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.calls = append(s.calls, effectOf(r))
		return nil
	}
	insert := func(ctx context.Context, tx postgres.Tx, r consumer.Record) error {
		_, err := tx.Exec(ctx, "INSERT INTO effects (id) VALUES ($1)", effectOf(r))
		return err
	}
	switch s.handler {
	case leastOnce:
		return atLeastOnce(store, call)
	case mostOnce:
		return consumer.AtMostOnce(store, call)
	case exactOnce:
		return consumer.ExactlyOnce(store.(*postgres.Store), insert)
	}
	return consumer.ExactlyOnceBatch(store.(*postgres.Store), 4,
		func(ctx context.Context, tx postgres.Tx, records []consumer.Record) (err error) {
			for _, r := range records {
				err = errors.Join(err, insert(ctx, tx, r))
			}
			return err
		})
}

func (s *service) label(topic, id string) string {
	if topic == s.topic {
		return id
	}
	return topic + "/" + id
}

// effects returns the effects so far, with their repetitions, in ascending order.
func (s *service) effects() []string {
	s.Helper()
	effects := s.sent()
	if s.pool != nil {
		var booked []string
		s.await("a connection to Postgres", func() bool { // After a restart, each old connection fails once.
			rows, _ := s.pool.Query(s.Context(), "SELECT id FROM effects")
			var err error
			booked, err = pgx.CollectRows(rows, pgx.RowTo[string])
			return err == nil
		})
		effects = append(effects, booked...)
	}
	slices.Sort(effects)
	return effects
}

// wantEffects checks that each ID has had as many effects as the lists name it.
func (s *service) wantEffects(lists ...[]string) {
	s.Helper()
	assert.Equal(s, fmt.Sprint(s.effects()), sortedList(lists...), "effects of %s", s.stack)
}

// wantLetters checks that the dead letters are those of the lists, and have one class.
func (s *service) wantLetters(class deadletter.Class, lists ...[]string) {
	s.Helper()
	assert.Equal(s, sortedList(s.lettersFrom(0, class)), sortedList(lists...), "dead letters of %s", s.stack)
}

func (s *service) wantNoLetters() {
	s.Helper()
	s.wantLetters("")
}

// lettersFrom returns the IDs of the dead letters from an offset on, which must have one class.
func (s *service) lettersFrom(offset int, class deadletter.Class) (ids []string) {
	s.Helper()
	for _, l := range s.deadLetters()[offset:] {
		id := s.label(l.Topic, strings.TrimPrefix(string(l.DedupKey), private))
		assert.Equal(s, l.Class, class, "%s, %s: %s", s.stack, id, l.Error)
		ids = append(ids, id)
	}
	return ids
}

// wantWarning checks whether AtLeastOnce has said that it may have repeated a record.
func (s *service) wantWarning(want bool) {
	s.Helper()
	warned := slices.ContainsFunc(strings.Split(s.logged(), "\n"), func(line string) bool {
		return strings.Contains(line, "level=WARN") && strings.Contains(line, "the dedup store does not cover")
	})
	assert.Equal(s, warned, want, "warning of %s about a record that is not covered", s.stack)
}

func sortedList(lists ...[]string) string {
	return fmt.Sprint(slices.Sorted(slices.Values(slices.Concat(lists...))))
}

// series returns the IDs name0, name1 and so on.
func series(name string, n int) (ids []string) {
	for i := range n {
		ids = append(ids, fmt.Sprint(name, i))
	}
	return ids
}

func prefixed(prefix string, lists ...[]string) (ids []string) {
	for _, id := range slices.Concat(lists...) {
		ids = append(ids, prefix+id)
	}
	return ids
}

// produceAt produces records with a timestamp. A producer's retry keeps that of the first try.
func (s *service) produceAt(timestamp time.Time, partition int32, ids ...string) {
	var records []*kgo.Record
	for _, id := range ids {
		r := s.record(partition, id)
		r.Timestamp = timestamp
		records = append(records, r)
	}
	s.produceRecords(records...)
}

// An instance is one call of Run.
type instance struct {
	service *service
	config  consumer.Config
	cancel  func()
	ended   chan struct{}
	err     error // is set before ended is closed

	mu         sync.Mutex
	ready      bool
	partitions []int32 // of the first topic
}

// launch starts an instance, which may refuse to run.
func (s *service) launch(config consumer.Config, options ...kgo.Opt) *instance {
	ctx, cancel := context.WithCancel(s.Context())
	in := &instance{service: s, config: config, cancel: cancel, ended: make(chan struct{})}
	config.OnAssignment = func(partitions map[string][]int32, ready bool) {
		in.mu.Lock()
		defer in.mu.Unlock()
		in.ready, in.partitions = ready, partitions[s.topic]
	}
	defaults := []kgo.Opt{s.seeds, kgo.AutoCommitInterval(100 * time.Millisecond), kgo.HeartbeatInterval(100 * time.Millisecond)}
	go func() {
		defer close(in.ended)
		in.err = consumer.Run(ctx, config, append(defaults, options...)...)
	}()
	s.Cleanup(func() { receive(s, in.ended) })
	return in
}

// deploy starts an instance, and waits until it is ready.
func (s *service) deploy(config consumer.Config, options ...kgo.Opt) *instance {
	s.Helper()
	in := s.launch(config, options...)
	in.await("its place in the group", func() bool {
		in.mu.Lock()
		defer in.mu.Unlock()
		return in.ready
	})
	return in
}

// catchUp runs an instance until its group has no lag.
func (s *service) catchUp(config consumer.Config) {
	s.Helper()
	in := s.deploy(config)
	in.drain()
	in.stop()
}

func (in *instance) hasEnded() bool {
	select {
	case <-in.ended:
		return true
	default:
		return false
	}
}

func (in *instance) owned() []int32 {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.partitions
}

// await waits for a condition, and fails at once if Run returns first.
func (in *instance) await(what string, done func() bool) {
	in.service.Helper()
	in.service.await(what, func() bool { return in.hasEnded() || done() })
	if in.hasEnded() {
		in.service.Fatalf("%s: Run returned while the test waited for %s: %v", in.service.stack, what, in.err)
	}
}

func (in *instance) awaitEffects(n int) {
	in.service.Helper()
	in.await(fmt.Sprint(n, " effects"), func() bool { return len(in.service.effects()) >= n })
}

// awaitProcessed waits until the service has processed n records in all. Unlike an effect, that includes the completion.
func (in *instance) awaitProcessed(n int) {
	in.service.Helper()
	in.await(fmt.Sprint(n, " processed records"), func() bool { return len(in.service.processed()) >= n })
}

// drain waits until the group has committed all records that exist.
func (in *instance) drain() {
	in.service.Helper()
	in.await("a lag of 0", func() bool { return in.service.hasNoLag(in.config.Group, in.config.Topics...) })
}

func (s *service) hasNoLag(group string, topics ...string) bool {
	ends, err := s.admin.ListEndOffsets(s.Context(), topics...)
	assert.NilError(s, errors.Join(err, ends.Error()))
	commits, _ := s.admin.FetchOffsets(s.Context(), group) // fails until the group exists
	return !slices.ContainsFunc(ends.Offsets().Sorted(), func(end kadm.Offset) bool {
		commit, _ := commits.Lookup(end.Topic, end.Partition)
		return commit.At < end.At
	})
}

func (in *instance) stop() {
	in.service.Helper()
	in.cancel()
	receive(in.service, in.ended)
	assert.NilError(in.service, in.err, "%s", in.service.stack)
}

// crash ends an instance without its last commit.
func (in *instance) crash() {
	in.service.crashing.Store(true)
	in.cancel()
	receive(in.service, in.ended)
	in.service.crashing.Store(false)
}

// awaitBalance waits until each instance has one of as many partitions.
func awaitBalance(instances ...*instance) {
	instances[0].service.Helper()
	instances[0].await("one partition for each instance", func() bool {
		var owned []int32
		for _, in := range instances {
			assert.Assert(in.service, !in.hasEnded(), "Run returned")
			partitions := in.owned()
			if len(partitions) != 1 || slices.Contains(owned, partitions[0]) {
				return false
			}
			owned = append(owned, partitions[0])
		}
		return true
	})
}

// refusal starts an instance twice. Run must return an error of the type E each time, before any effect or dead letter.
func refusal[E error](s *service, config consumer.Config) (refused E) {
	s.Helper()
	effects, letters := s.effects(), len(s.deadLetters())
	for range 2 {
		in := s.launch(config)
		s.await("a refusal", func() bool { return in.hasEnded() || len(s.effects()) > len(effects) })
		s.wantEffects(effects)
		refused = errorOf[E](in)
		assert.Equal(s, len(s.deadLetters()), letters)
	}
	return refused
}

// errorOf waits until Run returns an error, which must have the type E.
func errorOf[E error](in *instance) E {
	in.service.Helper()
	receive(in.service, in.ended)
	err, ok := errors.AsType[E](in.err)
	assert.Assert(in.service, ok, "%s: Run returned %v, want a %T", in.service.stack, in.err, err)
	return err
}

// rewind commits offsets without metadata for the stopped group, as kafka-consumer-groups.sh does.
func (s *service) rewind(offsets map[string]map[int32]int64) {
	commits := kadm.Offsets{}
	for topic, partitions := range offsets {
		for partition, offset := range partitions {
			commits.AddOffset(topic, partition, offset, -1)
		}
	}
	assert.NilError(s, s.admin.CommitAllOffsets(s.Context(), s.group, commits))
}
