package redrivecmd_test

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd"
)

// A replicatedShop has its store on a Postgres server with a standby. It begins with dead letters for the payments
// "done" and "open". A producer's retry of the first has been charged.
type replicatedShop struct {
	*shop
	primary  *servertest.Server
	standby  *servertest.Standby
	url      string // of whichever server is the primary
	handler  consumer.Handler
	running  till
	produced time.Time // of both payments
}

func newReplicatedShop(t *testing.T) *replicatedShop {
	s := &replicatedShop{shop: newShop(t), primary: servertest.NewPostgres(t, "fsync=off")}
	s.standby = servertest.NewStandby(t, s.primary)
	s.url = s.standby.FailoverAddress()
	s.handler = consumer.AtMostOnce(s.storeOn(s.url, lifetimes), s.charge)
	s.running = s.start(s.handler)
	s.produced = time.Now()
	s.running.decline("done", s.produced)
	s.running.decline("open", s.produced)
	s.running.deliver("done", s.produced)
	s.wantStates(s.url, "already-done replayed")
	return s
}

// A retry of the payment "open" is charged, and the standby never hears of it.
func TestFailoverWithLossMakesEarlierRecordsUnsafe(t *testing.T) {
	s := newReplicatedShop(t)
	s.standby.Cut()
	s.running.deliver("open", s.produced)
	s.running.stop()
	s.wantStates(s.url, "already-done already-done")
	s.wantStates(s.standby.Address(), "already-done unsafe")

	s.primary.Kill()
	s.standby.Promote()
	s.wantStates(s.url, "already-done unsafe") // No consumer has seen the new primary yet.

	s.running = s.start(s.handler)
	s.running.deliver("done", s.produced)
	s.running.decline("later", time.Now())
	s.wantRun(s.url, "already-done unsafe replayed")
	s.running.drain()
	s.wantCharges("done later open")
}

func TestSwitchoverUnderARunningConsumerChangesNothing(t *testing.T) {
	s := newReplicatedShop(t)
	s.primary.Stop()
	s.standby.Promote()
	s.running.deliver("later", time.Now())
	s.wantRun(s.url, "already-done replayed")
	s.running.drain()
	s.wantCharges("done later open")
}

func TestSwitchoverAfterACleanStopChangesNothing(t *testing.T) {
	s := newReplicatedShop(t)
	s.running.stop()
	s.primary.Stop()
	s.standby.Promote()
	s.wantStates(s.url, "already-done replayed") // No consumer has seen the new primary yet.

	s.running = s.start(s.handler)
	s.wantRun(s.url, "already-done replayed")
	s.running.drain()
	s.wantCharges("done open")
}

// A standby cannot tell whether it has caught up. A restart of the primary loses nothing.
func TestOnlyThePrimaryIsASafeStore(t *testing.T) {
	s := newReplicatedShop(t)
	s.standby.AwaitCatchUp()
	s.wantStates(s.standby.Address(), "already-done unsafe")

	s.running.stop()
	s.primary.Stop()
	s.primary.Restart()
	s.wantRun(s.url, "already-done replayed")
	s.start(s.handler)
	s.wantCharges("done open")
}

func TestLookupOnAStandby(t *testing.T) {
	f, primary := newFixture(t), servertest.NewPostgres(t, "fsync=off")
	standby := servertest.NewStandby(t, primary)
	lookUp := func(url string) {
		assert.NilError(t, f.open(redrivecmd.StoreOptions{URL: url, Lookup: "SELECT 1 FROM processed WHERE id = $1"}))
	}
	openPool(t, primary.Address(), "CREATE TABLE processed (id text); INSERT INTO processed VALUES ('done')")
	standby.Cut()
	for _, payment := range []string{"done", "lost", "open"} {
		f.fail(payment, foreign)
	}
	openPool(t, primary.Address(), "INSERT INTO processed VALUES ('lost')")
	f.approveAll()
	f.useLookup()
	lookUp(primary.Address())
	assert.Equal(t, f.states(f.dryRun()), "already-done already-done replayed")
	lookUp(standby.Address())
	assert.Equal(t, f.states(f.dryRun()), "already-done unsafe unsafe")

	primary.Kill()
	standby.Promote()
	// The server has the time of its promotion in whole seconds.
	time.Sleep(2 * time.Second)
	f.fail("later", foreign)
	f.approveAll()
	lookUp(standby.Address())
	assert.Equal(t, f.states(f.run()), "already-done unsafe unsafe replayed")
	replays := f.replayed()
	assert.Equal(t, len(replays), 1)
	assert.Equal(t, string(replays[0].Value), `{"id":"later","cents":100}`)
}

// The standby knows only the old group, whose commits show no loss.
func TestFailoverThatLosesARename(t *testing.T) {
	s := newReplicatedShop(t)
	s.running.stop()
	s.standby.Cut()
	s.config.Group, s.config.Scope = "ledger-v2", "ledger"
	s.running = s.start(s.handler)
	s.running.deliver("open", s.produced)
	s.running.stop()
	s.primary.Kill()
	s.standby.Promote()
	s.wantStates(s.url, "already-done unsafe")
}
