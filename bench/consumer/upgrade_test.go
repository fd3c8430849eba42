package consumer_test

import (
	"archive/zip"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// previousRevision is the last one whose stores and commits say nothing about scopes, topics or the time that is covered.
const previousRevision = "51b579082653f5e131fed00b9a330b8ccbdf04a1"

// buildPrevious builds testdata/previous with previousRevision. The dependencies come from Go's build cache.
func buildPrevious(t *testing.T) (program string) {
	output := func(dir, name string, args ...string) []byte {
		var stderr strings.Builder
		command := exec.CommandContext(t.Context(), name, args...)
		command.Dir, command.Stderr = dir, &stderr
		out, err := command.Output()
		assert.NilError(t, err, "%s\n%sThis test needs a clone with the revision %s; try git fetch --unshallow.",
			command, &stderr, previousRevision)
		return out
	}
	archive := output("../..", "git", "archive", "--format=zip", previousRevision,
		"go.mod", "go.sum", "bench/consumer", "bench/dedup", "bench/internal")
	files, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	assert.NilError(t, err)
	dir := t.TempDir()
	assert.NilError(t, os.CopyFS(dir, files))
	assert.NilError(t, os.CopyFS(filepath.Join(dir, "previous"), os.DirFS("testdata/previous")))
	program = filepath.Join(dir, "program")
	output(dir, "go", "build", "-buildvcs=false", "-ldflags=-s", "-o", program, "./previous")
	return program
}

// An upgrade is a service on Postgres that has instances of both revisions.
type upgrade struct {
	*service
	program, dsn string
}

func TestUpgrade(t *testing.T) {
	testmode.SkipUnlessNightly(t)
	t.Parallel()
	program := buildPrevious(t)
	for name, test := range map[string]func(*testing.T, upgrade){
		"rolling":                    testRollingUpgrade,
		"two services":               testUpgradeOfTwoServices,
		"rename":                     func(t *testing.T, u upgrade) { testUpgradeWithARename(t, u, false) },
		"rename with copied offsets": func(t *testing.T, u upgrade) { testUpgradeWithARename(t, u, true) },
		"second topic":               testUpgradeWithASecondTopic,
		"second topic afterwards":    testSecondTopicAfterTheUpgrade,
	} {
		for _, handler := range []string{leastOnce, mostOnce, exactOnce} {
			t.Run(name+"/"+handler, func(t *testing.T) {
				t.Parallel()
				dsn := servertest.Postgres(t)
				u := upgrade{newService(t, stack{handler, "postgres"}, 4, dsn), program, dsn}
				test(t, u)
				u.wantWarning(false)
			})
		}
	}
}

func (u upgrade) startOld(group, prefix, instance string) *servertest.Server {
	return servertest.Launch(u.TB, instance, `exec "$@"`,
		u.program, u.fake.ListenAddrs()[0], u.dsn, u.handler, group, prefix, instance)
}

func (u upgrade) catchUpOld(group, prefix string) {
	old := u.startOld(group, prefix, "old")
	u.await("a lag of 0 with the old revision", func() bool { return u.hasNoLag(group, u.topic) })
	old.Stop()
}

// newConfig migrates the table, as each instance does when it starts.
func (u upgrade) newConfig(group, prefix string) consumer.Config {
	config := u.config(u.handlerOn(u.openPostgres(postgres.Options{Lifetimes: longLease}), prefix))
	config.Group = group
	return config
}

// startTraffic produces records until stop is called. The producer sends each again at once, and again later. Those
// duplicates go to other partitions, so one revision meets the running claims and the completions of the other.
func (u upgrade) startTraffic() (stop func() (ids []string)) {
	var ids []string
	var times []time.Time
	var producing sync.WaitGroup
	stopped := make(chan struct{})
	producing.Go(func() {
		for n := 0; ; n++ {
			select {
			case <-stopped:
				return
			case <-time.After(25 * time.Millisecond):
			}
			ids, times = append(ids, fmt.Sprint(n)), append(times, time.Now())
			for shift, i := range []int{n, n, n / 2} {
				r := u.record(int32(n+shift)%4, ids[i])
				r.Timestamp = times[i]
				assert.Check(u, u.client.ProduceSync(u.Context(), r).FirstErr())
			}
		}
	})
	stop = sync.OnceValue(func() []string {
		close(stopped)
		producing.Wait()
		return ids
	})
	u.Cleanup(func() { stop() })
	return stop
}

// The old instances are replaced one by one. In between, an old one restarts on the migrated table, as after a crash.
func testRollingUpgrade(t *testing.T, u upgrade) {
	stopTraffic := u.startTraffic()
	var upgraded []*instance
	awaitWork := func(old ...string) {
		t.Helper()
		count := func() (effects []int) {
			for _, instance := range old {
				var n int
				row := u.pool.QueryRow(t.Context(), "SELECT count(*) FROM effects WHERE instance = $1", instance)
				assert.NilError(t, row.Scan(&n))
				effects = append(effects, n)
			}
			if len(upgraded) > 0 {
				effects = append(effects, len(u.processed()))
			}
			return effects
		}
		before := count()
		u.await(fmt.Sprint("work by ", old, " and the new instances"), func() bool {
			for _, in := range upgraded {
				if in.hasEnded() {
					t.Fatalf("a new instance has ended: %v", in.err)
				}
			}
			idle := slices.ContainsFunc(upgraded, func(in *instance) bool { return len(in.owned()) == 0 })
			return !idle && slices.EqualFunc(count(), before, func(now, then int) bool { return now >= then+3 })
		})
	}
	first, second := u.startOld(group, "", "first"), u.startOld(group, "", "second")
	awaitWork("first", "second")
	upgraded = append(upgraded, u.deploy(u.newConfig(group, "")))
	awaitWork("first", "second")
	first.Stop()
	awaitWork("second")
	second.Stop()
	third := u.startOld(group, "", "third")
	awaitWork("third")
	upgraded = append(upgraded, u.deploy(u.newConfig(group, "")))
	awaitWork("third")
	third.Stop()
	awaitWork()

	ids := stopTraffic()
	for _, in := range upgraded {
		in.drain()
		in.stop()
	}
	u.wantEffects(ids)

	// Both revisions can read all entries: after a rewind, and after a rollback with another rewind.
	start := map[string]map[int32]int64{topic: {0: 0, 1: 0, 2: 0, 3: 0}}
	u.rewind(start)
	u.catchUp(u.newConfig(group, ""))
	u.rewind(start)
	u.catchUpOld(group, "")
	u.wantEffects(ids)
	u.wantNoLetters()
}

func testUpgradeOfTwoServices(_ *testing.T, u upgrade) {
	paid, waiting := series("paid", 10), series("waiting", 10)
	u.produce(0, paid...)
	u.catchUpOld(group, "")
	u.catchUpOld("audit", "audit ")
	u.produce(1, paid...)
	u.produceAt(time.Now().Add(-time.Hour), 1, waiting...)

	u.catchUp(u.newConfig(group, ""))
	u.catchUp(u.newConfig("audit", "audit "))
	u.wantEffects(paid, waiting, prefixed("audit ", paid, waiting))
	u.wantNoLetters()
}

func testUpgradeWithARename(t *testing.T, u upgrade, copiesOffsets bool) {
	paid, waiting := series("paid", 10), series("waiting", 10)
	u.produce(0, paid...)
	u.catchUpOld(group, "")
	if copiesOffsets {
		u.copyOffsets(newGroup)
	}
	u.produce(1, paid...)
	u.produce(1, waiting...)

	renamed := u.newConfig(newGroup, "")
	renamed.Scope = refusal[*consumer.ScopeError](u.service, renamed).Other
	assert.Equal(t, renamed.Scope, group)
	u.catchUp(renamed)
	u.wantEffects(paid, waiting)
	u.wantNoLetters()
}

// An old entry does not name its topic, so it counts as a duplicate in any topic.
func testUpgradeWithASecondTopic(_ *testing.T, u upgrade) {
	paid, own := series("paid", 10), series("own", 3)
	u.produce(0, paid...)
	u.catchUpOld(group, "")
	u.createRefunds()
	u.produceRefunds(slices.Concat(paid, own)...)

	config := u.newConfig(group, "")
	config.Topics = []string{topic, refundTopic}
	u.catchUp(config)
	u.wantEffects(paid, asRefunds(own))
	u.wantNoLetters()
}

// The store has noted that the scope had only one topic, so its old entries cannot be those of refunds either.
func testSecondTopicAfterTheUpgrade(_ *testing.T, u upgrade) {
	old, recent := series("old", 5), series("recent", 5)
	u.produce(0, old...)
	u.catchUpOld(group, "")
	u.produce(0, recent...)
	config := u.newConfig(group, "")
	u.catchUp(config)

	u.createRefunds()
	u.produceRefunds(slices.Concat(old, recent)...)
	config.Topics = []string{topic, refundTopic}
	u.catchUp(config)
	u.wantEffects(old, recent)
	u.wantLetters(deadletter.IDConflict, asRefunds(old), asRefunds(recent))
}
