package partition_test

import (
	"errors"
	"fmt"
	"hash/fnv"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/clientlib"
	"github.com/keyspread/keyspread/partition/fault"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

func secretKeys(t *testing.T) *keytable.Table {
	keys := new(keytable.Table)
	for i := range 1000 {
		_, err := keys.Add(fmt.Append(nil, "secret-", i), int64(1000/(i+1)), 0, 0)
		assert.NilError(t, err)
	}
	return keys
}

func TestFuncMayShareAHashAndKeepOrChangeKeys(t *testing.T) {
	shared := fnv.New32a()
	var kept [][]byte
	client := partition.FromFunc("fnv", func(key []byte, n int) int {
		shared.Reset()
		shared.Write(key)
		key[0] = 'x'
		kept = append(kept, key)
		return int(shared.Sum32() % uint32(n))
	})
	keys, preset := secretKeys(t), lookup(t, "franz-go-sarama-hasher")
	err := keytable.NewDigests(keys, client).Sweep(t.Context(), keys, []int{2, 3, 4, 6, 12, 13}, func(h keytable.Histogram) {
		want := make([]int64, h.Partitions)
		for i := range keys.Len() {
			want[preset.Place(fmt.Append(nil, "secret-", i), h.Partitions)]++
		}
		assert.Check(t, fmt.Sprint(h.Keys) == fmt.Sprint(want), "got %v, want %v", h.Keys, want)
	})
	assert.NilError(t, err)
	assert.Equal(t, string(keys.Key(0)), "secret-0")
	assert.Equal(t, string(kept[0]), "xecret-0")
}

func TestFuncWithNullAndEmptyKeys(t *testing.T) {
	client := partition.FromFunc("mine", func(key []byte, _ int) int {
		if key == nil {
			return 1
		}
		return 2
	})
	assert.Equal(t, client.Place([]byte{}, 3).String(), "2")
	assert.Equal(t, client.Place(nil, 3).Rule(), partition.Sticky)
	client.Null = partition.Hashed
	router, err := routers.NewMapping(client, routers.DefaultUnkeyed(client))(secretKeys(t), 3)
	assert.NilError(t, err)
	slots := make([]int32, 2)
	router.Route(&routers.Batch{Time: []int64{0, 0}, Key: []int32{routers.NullKey, 0}}, slots)
	assert.DeepEqual(t, slots, []int32{1, 2})
}

func TestFuncNameSelectsNothing(t *testing.T) {
	int64s, err := partition.ParseKeyEncoding("int64")
	assert.NilError(t, err)
	for _, name := range []string{"java", "murmur2", "javahash", "flink", "franz-go", "sarama", "jump", "mask"} {
		client := partition.FromFunc(name, func([]byte, int) int { return 5 })
		assert.Equal(t, client.ForEncoding(int64s), client)
		assert.Equal(t, client.KnownImbalance(31), 0.0)
		assert.Equal(t, clientlib.Of(client), clientlib.Java)
		assert.Equal(t, routers.DefaultUnkeyed(client), routers.DefaultUnkeyed(lookup(t, "java")))
		topic := partition.Topic{Client: client, Partitions: 12}
		for _, other := range []*partition.Client{nil, client, partition.FromFunc(name, func([]byte, int) int { return 0 })} {
			change := partition.Change{From: partition.Topic{Client: other, Partitions: 6}, To: topic}
			assert.Equal(t, change.From.SameMapping(topic), other == client)
			assert.Check(t, math.IsNaN(change.Expected()) && !change.CleanSplit())
		}
	}
}

func TestFuncFaults(t *testing.T) {
	random, calls := rand.New(rand.NewPCG(1, 1)), 0
	for _, c := range []struct {
		name, want string
		f          func(key []byte, n int) int
	}{
		{"too high", "partition 12 is out of range: want 0 to 11", func(_ []byte, n int) int { return n }},
		{"negative", "partition -1 is out of range", func([]byte, int) int { return -1 }},
		{"panic", "function_test.go:", func(key []byte, _ int) int { panic(string(key)) }},
		{"index", "index out of range", func(key []byte, _ int) int { return int(key[99]) }},
		{"round robin", "and then", func(_ []byte, n int) int { calls++; return calls % n }},
		{"sticky", "and then", func(_ []byte, n int) int { calls++; return (calls - 1) / 1000 % n }},
		{"rarely salted", "and then", func(key []byte, _ int) int {
			if string(key) == "secret-1" && random.IntN(20) == 0 {
				return 1
			}
			return 0
		}},
	} {
		calls = 0
		keys := secretKeys(t)
		digests := keytable.NewDigests(keys, partition.FromFunc(c.name, c.f))
		err := digests.Sweep(t.Context(), keys, []int{12}, func(keytable.Histogram) {})
		assert.ErrorContains(t, err, fmt.Sprintf("partitioner %q with 12 partitions", c.name))
		assert.ErrorContains(t, err, c.want)
		assert.Check(t, !strings.Contains(err.Error(), "secret"), err)
		failure, _ := errors.AsType[*partition.Fault](err)
		assert.Check(t, strings.HasPrefix(failure.Key.Reveal(), "secret-"))
	}
}

func TestFuncThatChangesItsAnswerLater(t *testing.T) {
	keys := new(keytable.Table)
	for _, key := range []string{"a", "b"} {
		_, err := keys.Add([]byte(key), 0, 0, 0)
		assert.NilError(t, err)
	}
	for name, use := range map[string]func(*partition.Client, routers.Router){
		"a router checks its first record": func(_ *partition.Client, r routers.Router) {
			r.Route(&routers.Batch{Time: []int64{0}, Key: []int32{0}}, []int32{0})
		},
		"a client asks for its first key again": func(c *partition.Client, _ routers.Router) {
			for range 127 {
				c.Place([]byte("other"), 2)
			}
		},
	} {
		shift := 0
		client := partition.FromFunc("mine", func(key []byte, n int) int { return (int(key[0]) + shift) % n })
		client.Null = partition.Hashed // No record has the null key, so the function must not get it.
		assert.Equal(t, keytable.NewDigests(keys, client).PlaceKey(1, 1), partition.Placement(0))
		router, err := routers.NewMapping(client, routers.DefaultUnkeyed(client))(keys, 2)
		assert.NilError(t, err)
		try := func() (err error) {
			defer fault.Recover(&err)
			use(client, router)
			return nil
		}
		assert.NilError(t, try(), name)
		shift = 1
		assert.ErrorContains(t, try(), "partition 1 and then 0", name)
	}
}
