package salting_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"gonum.org/v1/gonum/floats/scalar"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
)

func on(key string, partitions ...int) salting.Route {
	return salting.Route{KeyText: partition.TextOf(key), Partitions: partitions}
}

// neighbourOf applies the rule for neighbours with the murmur2 of franz-go.
func neighbourOf(key []byte, n int, isolated ...int) int {
	stock := kgo.StickyKeyPartitioner(nil).ForTopic("")
	for i := 0; ; i++ {
		if p := stock.Partition(&kgo.Record{Key: fmt.Appendf(nil, "%s#%d", key, i)}, n); !slices.Contains(isolated, p) {
			return p
		}
	}
}

func TestIsolationMovesOnlyNeighbours(t *testing.T) {
	const n = 12
	keys := users(t, 1000)
	// With ten isolated partitions, many neighbours need a suffix of two digits.
	for _, isolated := range [][]int{{4}, {4, 0, 11}, {4, 0, 1, 2, 3, 5, 7, 8, 10, 11}} {
		s := salting.Isolated{Keys: salting.Table{on("user-7", 4)}}
		for _, p := range isolated[1:] {
			s.Keys = append(s.Keys, on(fmt.Sprint("quiet-", p), p))
		}
		for _, name := range []string{"java", "librdkafka", "sarama"} {
			r := build(t, s.Builder(plain(t, name)), keys, n)
			for key, slot := range route(r, batch(sequence(1000)...)) {
				want, _ := client(t, name).Place(keys.Key(key), n).Partition()
				if key == 7 {
					want = 4
				} else if slices.Contains(isolated, want) {
					want = neighbourOf(keys.Key(key), n, isolated...)
				}
				if int(slot) != want || routers.SplitsKey(r, key) {
					t.Fatalf("%s, isolating %v: user-%d is on %d, want only %d", name, isolated, key, slot, want)
				}
			}
		}
	}
}

func TestIsolationOfNullAndEmptyKeys(t *testing.T) {
	const n, records = 5, 6000
	for _, name := range []string{"java", "librdkafka", "librdkafka-murmur2", "librdkafka-consistent", "kafkajs"} {
		for index, key := range map[int32][]byte{routers.NullKey: nil, 0: {}} {
			home, hashed := client(t, name).Place(key, n).Partition()
			builder := salting.Isolated{Keys: salting.Table{on("hot", home)}}.Builder(plain(t, name))
			known, unknown := build(t, builder, table(t, ""), n), build(t, builder, table(t), n)
			var shares [n]float64
			for i := range records {
				// Each record is large and late enough to make a sticky producer choose again.
				b := &routers.Batch{First: i, Key: []int32{index}, Time: []int64{int64(i) * 1e9}, Bytes: []int32{1e6}}
				slot := route(known, b)[0]
				if got := unknown.(routers.KeyRouter).RouteKey(key, b); got != slot {
					t.Fatalf("%s, key %#v: RouteKey gives %d, and Route %d", name, key, got, slot)
				}
				shares[slot] += 1.0 / records
			}
			want := [n]float64{.25, .25, .25, .25, .25}
			if hashed {
				want = [n]float64{}
				want[neighbourOf(key, n, home)] = 1
			}
			want[home] = 0
			for p := range n {
				if !scalar.EqualWithinAbs(shares[p], want[p], want[p]/10) {
					t.Fatalf("%s, key %#v: shares %.2f, want %.2f", name, key, shares, want)
				}
			}
		}
	}
}

// Key b must leave the home of a, and its first choice is the home of the smaller key c.
func TestIsolateMovesTheLaterOfTwoKeys(t *testing.T) {
	keys := [][]byte{[]byte("a"), []byte("b"), []byte("c")}
	first := neighbourOf(keys[1], 12, 3)
	want := []int{3, neighbourOf(keys[1], 12, 3, first), first}
	if got := salting.Isolate(keys, []int{3, 3, first}, 12); !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestIsolatedErrors(t *testing.T) {
	for want, listed := range map[string]salting.Table{
		"3 keys leave none of 3 partitions":    {on("a", 0), on("b", 1), on("c", 2)},
		"isolated[0]: the key has 2":           {on("a", 0, 1)},
		"isolated[0]: the partition list":      {on("a")},
		"isolated[1]: partition 3 is out of":   {on("a", 0), on("b", 3)},
		"isolated[1]: partition 0 already has": {on("a", 0), on("b", 0)},
		"the key is listed twice":              {on("a", 0), on("a", 1)},
	} {
		_, err := salting.Isolated{Keys: listed}.Builder(plain(t, "java"))(table(t, "a"), 3)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}
