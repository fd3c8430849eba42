package dedup_test

import (
	"bytes"
	"context"
	"encoding/json"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/bolt"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// This kills consumer processes at random times, 500 in a nightly run. No completion may be lost, and no effect may
// be repeated within its lease. Transactional effects may not be repeated at all.
func TestKills(t *testing.T) {
	testmode.SkipUnlessLong(t)
	kills := testmode.BySize(0, 25, 125)
	for _, store := range []string{"bolt", "postgres", "postgres-tx", "redis"} {
		t.Run(store, func(t *testing.T) {
			t.Parallel() // Most of the time passes between the start of a process and its kill.
			seed := testmode.Seed(t)
			var address string
			switch store {
			case "bolt":
				address = filepath.Join(t.TempDir(), "claims")
			case "redis":
				address = servertest.Redis(t)
			default:
				address = servertest.Postgres(t)
				migrate(t, address)
			}
			runWithKills(t, consumerConfig{Store: store, Address: address}, kills, seed)
		})
	}
}

func runWithKills(t *testing.T, a consumerConfig, kills int, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 1))
	r := newRecord(faultLease)
	r.inTx = a.Store == "postgres-tx"
	began := time.Now()
	notApplied, notCompleted := 0, 0 // kills that interrupted a claim before and after its effect
	for round := range kills {
		open, acked := r.split()
		slices.Sort(open)
		slices.Sort(acked)
		rng.Shuffle(len(acked), func(i, j int) { acked[i], acked[j] = acked[j], acked[i] })
		a.Seed, a.Open, a.Acked, a.Next = rng.Uint64(), open, acked[:min(len(acked), 100)], round*1_000_000
		lifetime := time.Duration(rng.IntN(150_000)) * time.Microsecond
		run(t, a, r, round, func(process *os.Process) {
			time.Sleep(lifetime)
			_ = process.Kill()
		})
		x, y := r.unfinished(round)
		notApplied += min(x, 1)
		notCompleted += min(y, 1)
		if len(r.violations) > 0 {
			break
		}
	}
	killed := time.Since(began)

	// A final consumer runs to completion.
	a.Open, _ = r.split()
	a.Acked, a.Drain = nil, true
	run(t, a, r, kills, func(*os.Process) {})
	if open, _ := r.split(); len(open) > 0 {
		t.Errorf("%d keys were never acknowledged, e.g. %s", len(open), open[0])
	}
	r.check(t)
	rows := verify(t, a, r)
	t.Logf("%d kills in %s: %d keys, %d completed, %d skipped, %d claims lost, %d effects repeated after a lease; "+
		"%d kills between claim and effect, %d between effect and completion; %d ledger rows",
		kills, killed.Round(time.Millisecond), len(r.keys), r.counts[completed], r.counts[skipped], r.counts[lost], r.repeats,
		notApplied, notCompleted, rows)
	if r.counts[completed] == 0 || r.counts[skipped] == 0 && kills > 20 {
		t.Error("the run had no completions or no duplicates")
	}
	if kills > 50 && !r.inTx && (notApplied == 0 || notCompleted == 0) {
		t.Error("want at least one kill between claim and effect, and one between effect and completion")
	}
}

// As a control, an in-memory store must fail the kill test.
func TestKillsDetectVolatileStore(t *testing.T) {
	r := newRecord(faultLease)
	for round := range 20 {
		open, acked := r.split()
		run(t, consumerConfig{Store: "memory", Seed: uint64(round), Open: open, Acked: acked, Next: round * 1000}, r, round,
			func(process *os.Process) {
				time.Sleep(50 * time.Millisecond)
				_ = process.Kill()
			})
		if len(r.violations) > 0 {
			t.Logf("found after %d kills: %s", round+1, r.violations[0])
			return
		}
	}
	t.Error("no data loss detected after 20 kills")
}

// run starts a consumer process, calls during once it is ready and waits for it to exit.
func run(t *testing.T, a consumerConfig, r *record, holder int, during func(*os.Process)) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	input, err := json.Marshal(a)
	if err != nil {
		t.Fatal(err)
	}
	child := exec.CommandContext(ctx, os.Args[0], "-test.run", "^TestConsumerProcess$")
	child.Env = append(os.Environ(), consumerProcess+"=1")
	child.Stdin = bytes.NewReader(input)
	var stderr bytes.Buffer
	child.Stderr = &stderr
	output, err := child.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	isReady, ended := make(chan struct{}), make(chan struct{})
	var other string
	var readErr error
	go func() {
		defer close(ended)
		other, readErr = r.read(output, holder, func() { close(isReady) })
	}()
	select {
	case <-isReady:
		during(child.Process)
		<-ended
	case <-ended:
		t.Fatalf("consumer exited early: %v, %v\n%s%s", child.Wait(), readErr, other, stderr.String())
	}
	if err := child.Wait(); err != nil && a.Drain {
		t.Fatalf("consumer: %v\n%s%s", err, other, stderr.String())
	}
	if readErr != nil {
		t.Fatal(readErr)
	}
}

// verify checks that the store has every completion and that the ledger has one row per key.
func verify(t *testing.T, a consumerConfig, r *record) (rows int) {
	ctx := t.Context()
	c, err := openConsumer(ctx, a)
	if err != nil {
		t.Fatal(err)
	}
	missing := 0
	for key, k := range r.keys {
		if !k.acked {
			continue
		}
		got, ok, err := c.store.Peek(ctx, dedup.Key(key), wallClock())
		if err != nil {
			t.Fatal(err)
		}
		if !ok || got.Outcome != dedup.Done || string(got.Result) != receipt(key, got.Token) {
			missing++
			t.Logf("key %s was acknowledged and is %+v, %v", key, got, ok)
		}
	}
	if missing > 0 {
		t.Errorf("%d completions are missing", missing)
	}
	if store, ok := c.store.(*bolt.Store); ok {
		if err := store.Close(); err != nil {
			t.Error(err)
		}
	}
	if c.pool == nil {
		return 0
	}
	var keys int
	if err := c.pool.QueryRow(ctx, "SELECT count(*), count(DISTINCT key) FROM ledger").Scan(&rows, &keys); err != nil {
		t.Fatal(err)
	}
	if rows != keys || keys != len(r.keys) {
		t.Errorf("ledger has %d rows for %d keys, want one row for each of %d keys", rows, keys, len(r.keys))
	}
	c.pool.Close()
	return rows
}

// migrate creates the claim and ledger tables.
func migrate(t *testing.T, dsn string) {
	t.Helper()
	ctx := t.Context()
	pool, err := pgxpool.New(ctx, dsn)
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	store, err := postgres.New(pool, postgres.Options{Lifetimes: dedup.Lifetimes{Lease: faultLease}})
	if err != nil {
		t.Fatal(err)
	}
	if err := store.Migrate(ctx); err != nil {
		t.Fatal(err)
	}
	if _, err := pool.Exec(ctx, "CREATE TABLE ledger (key text NOT NULL, token bigint NOT NULL)"); err != nil {
		t.Fatal(err)
	}
}
