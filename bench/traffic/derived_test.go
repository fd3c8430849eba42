package traffic_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/routers"
)

// surging has a hot tenant and a hot user.
func surging(key string) traffic.Traffic {
	t := traffic.Traffic{
		Duration: 4 * time.Second, Rate: 2000, Key: key,
		Users: traffic.Population{Count: 600}, Tenants: traffic.Population{Count: 2}, Groups: traffic.Population{Count: 3},
		Hot: []traffic.HotKey{{Key: "tenant-1", Rate: 1000, From: time.Second}, {Key: "user-3", Rate: 500}},
	}
	if t.UsesSessions() {
		t.Sessions.Records = 5
	}
	return t
}

// sent returns the key, the entity and the time of each record.
func sent(t *testing.T, tr traffic.Traffic) (keys, entities []string, times []int64) {
	t.Helper()
	stream, err := tr.Open(1)
	assert.NilError(t, err)
	for b := new(routers.Batch); stream.Next(b); {
		for _, key := range b.Key {
			keys = append(keys, string(stream.Keys().Key(int(key))))
		}
		for _, entity := range b.Entity {
			entities = append(entities, stream.EntityName(int(entity)))
		}
		times = append(times, b.Time...)
	}
	return keys, entities, times
}

func TestTemplatesKeyTheSameRecords(t *testing.T) {
	users, _, times := sent(t, surging("user"))
	tenants, _, _ := sent(t, surging("{tenant}"))
	groups, _, _ := sent(t, surging("group"))
	sessions, _, _ := sent(t, surging("session"))
	for key, want := range map[string]func(i int) string{
		"{tenant}:{user%8}":   func(i int) string { return fmt.Sprint(tenants[i], ":", partition.Murmur2([]byte(users[i]))%8) },
		"{group}-{time/1s}":   func(i int) string { return fmt.Sprint(groups[i], "-", times[i]/1e9) },
		"{user}@{time/1h}":    func(i int) string { return users[i] + "@0" },
		"tenant+session+user": func(i int) string { return tenants[i] + ":" + sessions[i] + ":" + users[i] },
	} {
		tr := surging(key)
		tr.Order = "tenant+group"
		keys, entities, _ := sent(t, tr)
		assert.Equal(t, len(keys), len(users))
		for i := range keys {
			assert.Equal(t, keys[i], want(i))
			assert.Equal(t, entities[i], tenants[i]+":"+groups[i])
		}
	}
}

func TestRatesOfDerivedKeysAreThoseOfTheirRecords(t *testing.T) {
	for _, key := range []string{"{tenant}:{user%8}", "{group}#{random%4}", "{tenant}-{time/1s}", "{user%3}", "user"} {
		keys, _, _ := sent(t, surging(key))
		counts := map[string]float64{}
		for _, key := range keys {
			counts[key]++
		}
		stream, err := surging(key).Open(1)
		assert.NilError(t, err)
		rates := stream.Rates().Mean()
		assert.Equal(t, len(rates), len(counts), key)
		for i, rate := range rates {
			got := counts[string(stream.Keys().Key(i))]
			assert.Check(t, math.Abs(got-4*rate) < 4*math.Sqrt(4*rate), "%s has %g records at %g/s", stream.Keys().Key(i), got, rate)
		}
	}
}

func TestManySuffixesNeedFewKeys(t *testing.T) {
	testmode.SkipUnlessLong(t) // The test lists a million keys.
	tr := traffic.Traffic{Duration: time.Second, Rate: 5000, Users: traffic.Population{Count: 100}, Key: "{user}:{random%1000000}"}
	keys, _, _ := sent(t, tr)
	long := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return len(key[strings.Index(key, ":"):]) < len(":100000") })
	assert.Check(t, scalar.EqualWithinAbs(float64(len(long))/float64(len(keys)), 0.9, 0.02), "the records lack some suffixes")

	stream, err := tr.Open(1)
	assert.NilError(t, err)
	assert.Check(t, stream.Keys().Len() < 1_010_000 && scalar.EqualWithinRel(floats.Sum(stream.Rates().Base), 5000, 1e-9))
	counted, err := tr.Expected(1, 0, traffic.EveryKey)
	assert.NilError(t, err)
	assert.Equal(t, counted.Keys.Sampling().Keys, 100_000_000)
}

func TestDefaultOrder(t *testing.T) {
	for key, want := range map[string]string{
		"": "key", "{tenant}:{user%8}": "key", "{random%4}": "key", "{tenant}#{random%4}": "tenant", "{user}-{time/1h}": "user",
		"tenant+session": "user",
	} {
		assert.Equal(t, traffic.Traffic{Key: key}.OrderedBy(), want, key)
	}
}

func TestReplayedKeysHaveTheirRecordedTimes(t *testing.T) {
	tr, err := traffic.FromRecords(slices.Values([]traffic.Record{
		{Key: []byte("17"), Time: time.Unix(7199, 0)}, {Key: []byte("17"), Time: time.Unix(7200, 0)},
	}))
	assert.NilError(t, err)
	tr.Key = "{user%8}-{time/1h}"
	tr.Speed = 7
	keys, _, _ := sent(t, *tr)
	assert.DeepEqual(t, keys, []string{"1-1", "1-2"})
}
