package redrivecmd_test

import (
	"regexp"
	"strconv"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/redis"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// awaitUptime waits until a Redis server has certainly started before now. Redis gives its uptime in whole seconds.
func awaitUptime(t *testing.T, url string) {
	client, err := redis.Dial(url + "?dial_timeout=1m&write_timeout=1m")
	assert.NilError(t, err)
	defer client.Close()
	await(t, "an uptime of 3 s", func() bool {
		info, err := client.Do(t.Context(), client.B().Info().Section("server").Build()).ToString()
		assert.NilError(t, err)
		uptime, err := strconv.Atoi(regexp.MustCompile(`uptime_in_seconds:(\d+)`).FindStringSubmatch(info)[1])
		assert.NilError(t, err)
		return uptime >= 3
	})
}

// A restart sets the count of evictions to 0, and the append-only file does not bring the keys back.
func TestRedisThatHasEvictedKeysAndRestarted(t *testing.T) {
	s := newShop(t)
	server := servertest.NewRedis(t, "--appendonly", "yes", "--maxmemory-policy", "volatile-lru")
	url := server.Address()
	awaitUptime(t, url)
	store := s.storeOn(url, lifetimes)
	running := s.start(atLeastOnce(store, s.charge))
	produced := time.Now()
	running.decline("evicted", produced)
	s.wantStates(url, "replayed")
	running.deliver("evicted", produced)
	running.stop()
	s.wantStates(url, "already-done")

	client, err := redis.Dial(url + "?dial_timeout=1m&write_timeout=1m")
	assert.NilError(t, err)
	defer client.Close()
	limitMemory := func(bytes string) {
		set := client.B().ConfigSet().ParameterValue().ParameterValue("maxmemory", bytes).Build()
		assert.NilError(t, client.Do(t.Context(), set).Error())
	}
	await(t, "the eviction", func() bool {
		limitMemory("1")
		limitMemory("0")
		_, found, err := store.Peek(t.Context(), stored("evicted"), dedup.Now())
		assert.NilError(t, err)
		return !found
	})
	s.wantStates(url, "unsafe")

	server.Stop()
	server.Restart()
	s.wantStates(url, "unsafe")

	awaitUptime(t, url)
	running = s.start(atLeastOnce(s.storeOn(url, lifetimes), s.charge))
	running.decline("later", time.Now())
	s.wantRun(url, "unsafe replayed")
	running.drain()
	s.wantCharges("evicted later")
}
