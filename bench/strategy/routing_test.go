package strategy

import (
	"fmt"
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/internal/sizing"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

func TestRoutersWithoutSizes(t *testing.T) {
	info := streamWith(t, 8, 600, 200, 100, 40, 30, 20, 10)
	client, hash := info.Topic.Client, info.ClientBuilder()
	heads := func(policy salting.HeadPolicy, share float64, counters int, rates []float64) routers.Builder {
		return salting.Heads{Client: client, Unkeyed: info.Unkeyed, Policy: policy, Seed: 7, Share: share, Counters: counters, Rates: rates}.Builder()
	}
	for s, want := range map[Strategy]routers.Builder{
		&KeyHash{}: hash, &Threads{}: hash, &ShareGroup{}: hash, &Quota{}: hash, &FairQueue{}: hash, Partitioner{}: hash,
		&NoKey{}:                 routers.NewSticky(info.Unkeyed),
		&Sticky{}:                routers.NewSticky(info.Unkeyed),
		&RoundRobin{}:            routers.NewRoundRobin(),
		&TwoChoices{}:            salting.TwoChoices{Client: client, Unkeyed: info.Unkeyed, Seed: 7}.Builder(),
		&WChoices{}:              heads(salting.WChoices, 1.0/40, 7, nil),
		&DChoices{Head: "known"}: heads(salting.DChoices, 0, 0, info.Rates.Base),
	} {
		assertRoutesAs(t, s, info, want)
	}
	var err error
	info.Topic.Client, err = partition.Lookup("kafka-go")
	assert.NilError(t, err)
	assertRoutesAs(t, &NoKey{}, info, routers.NewRoundRobin())
	info.Topic.Client, err = partition.Lookup("librdkafka-murmur2")
	assert.NilError(t, err)
	assert.ErrorContains(t, failure(&NoKey{}, info), "does not spread")
}

func TestPinsMoveANeighbourForTheLimit(t *testing.T) {
	info := streamWith(t, 4, 45, 30, 14, 2, 9)
	info.Throughput.PerSecond = 0.6 * info.Peaks().Total // The first partition is at 90%.
	assert.Equal(t, fmt.Sprint(reached(t, &Pinned{}, info)), "[[0] [1] [2] [3] [3]]")
}

func TestSlotsOfListedKeys(t *testing.T) {
	// Keys 0, 1 and 2 are hot, and key 4 shares the partition of key 0.
	info := streamWith(t, 4, 45, 30, 14, 2, 9)
	for _, c := range []struct {
		s            Strategy
		slots, label string
		hot          int
	}{
		{&Pinned{}, "[[0] [1] [2] [3] [0]]", "pinned", 0},
		{&Pinned{Top: 1}, "[[3] [1] [2] [3] [0]]", "pinned, 1 key", 0},
		{&Pinned{Table: tableOf(1, 3)}, "[[0] [3] [2] [3] [0]]", "pinned, 1 key", 0},
		{&Salted{Table: append(tableOf(1, 0, 2, 3), tableOf(9, 0, 1)...)}, "[[0] [0 2 3] [2] [3] [0]]", "salted, chosen", 0},
		{&Salted{Chosen: true}, "[[0] [1] [2] [3] [0]]", "salted, chosen", 0},
		{&Salted{Chosen: true, Salts: 2, HotSelection: named(1)}, "[[0] [1 3] [2] [3] [0]]", "salted, 2 chosen salts", 1},
		{&Salted{Chosen: true, Salts: 9, HotSelection: named(2)}, "[[0] [1] [0 1 2 3] [3] [0]]", "salted, 4 chosen salts", 1},
		{&Salted{Chosen: true, HotSelection: above(99)}, "[[0] [1] [2] [3] [0]]", "salted, chosen", 0},
		{&Salted{Chosen: true, Salts: 1}, "[[1] [2] [3] [3] [0]]", "salted, 1 chosen salt", 3},
		{&Isolated{Partitions: 3}, "[[0] [1] [2] [3] [3]]", "isolated, 3 keys", 3},
		{&Isolated{HotSelection: HotSelection{Top: 3}}, "[[0] [1] [2] [3] [3]]", "isolated, 3 keys", 3},
		{&Isolated{HotSelection: named(1, 2)}, "[[0] [1] [2] [3] [0]]", "isolated, 2 keys", 2},
		{&Isolated{Table: append(tableOf(1, 2), tableOf(2, 1)...)}, "[[0] [2] [1] [3] [0]]", "isolated, 2 keys", 0},
		{&Isolated{Topic: "hot"}, "[[0] [1] [2] [3] [0]]", "isolated, separate topic", 0},
		{&Isolated{Topic: "hot", HotSelection: HotSelection{Top: 3}}, "[[4] [5] [6] [3] [0]]", "isolated, separate topic", 3},
		{&Isolated{Topic: "hot", Partitions: 2, TopicSalts: 1, HotSelection: named(0, 2, 4)}, "[[4] [1] [5] [3] [4]]", "isolated, separate topic", 3},
	} {
		hot := 0
		info.OnHotKeys = func(n int) { hot = n }
		slots := fmt.Sprint(reached(t, c.s, info))
		assert.DeepEqual(t, []any{slots, Label(sizedFor(t, c.s.(Sizer), info)), hot},
			[]any{c.slots, c.label, c.hot}, rounding)
	}
	assert.Equal(t, Label(sizedFor(t, &Salted{}, info)), "salted, 8 salts")
	assert.Equal(t, sizedFor(t, &Isolated{Topic: "hot", HotSelection: above(99)}, info).(*Isolated).Consumers, 1)
	assert.Equal(t, sizing.Hot(streamWith(t, 48, slices.Repeat([]float64{1}, 70)...).Peaks(), 48), 64)
	assert.DeepEqual(t, []int{sizing.MostIsolated(1), sizing.MostIsolated(5)}, []int{0, 2})
}

func TestChosenSaltsAndIsolationAimAtTheLimit(t *testing.T) {
	// A consumer reaches the aim at 72/s. Keys 0 and 4 share a partition.
	for _, c := range []struct {
		rates           []float64
		slots, isolated string
		hot             int
	}{
		{[]float64{60, 30, 20, 25, 10}, "[[0] [1] [2] [3] [0]]", "isolated", 0},
		{[]float64{60, 30, 20, 25, 15}, "[[0] [1] [2] [3] [2]]", "isolated, 1 key", 1},
		{[]float64{90, 60, 20, 25, 15}, "[[0 2 3] [1] [2] [3] [0]]", "isolated, 1 key", 1},
	} {
		info, hot := streamWith(t, 4, c.rates...), -1
		info.OnHotKeys = func(n int) { hot = n }
		assert.Equal(t, fmt.Sprint(reached(t, &Salted{Chosen: true}, info)), c.slots)
		assert.Equal(t, hot, c.hot)
		assert.Equal(t, Label(sizedFor(t, &Isolated{}, info)), c.isolated)
	}
}

func TestSaltsWithoutATable(t *testing.T) {
	info := streamWith(t, 48, 200, 100, 50, 650)
	hot := hotkeys.List(0, 3)
	for s, want := range map[*Salted]salting.Salted{
		{HotSelection: above(150)}:                                           {Salts: 8, Choose: salting.ByRandom},
		{HotSelection: above(150), Chosen: true}:                             {Salts: 48, Choose: salting.ByRoundRobin, Place: salting.Chosen},
		{HotSelection: above(150), Chosen: true, Salts: 5, Choose: "record"}: {Salts: 5, Choose: salting.ByRecord, Place: salting.Chosen},
	} {
		want.Hot, want.Seed = hot, 7
		assertRoutesAs(t, s, info, want.Builder(info.ClientBuilder()))
	}
	separate := &Isolated{HotSelection: above(150), Topic: "hot", Partitions: 48, TopicSalts: 2}
	assert.Equal(t, len(reached(t, separate, info)[3]), 2)
	separate.Detect = "online"
	assert.Equal(t, len(reached(t, separate, info)[3]), 3) // The key is at home until it is detected.
}

func TestTableListsTextOrSerialisedKeys(t *testing.T) {
	info := streamWith(t, 4, 5)
	for want, table := range map[string]salting.Table{
		"no record has any": tableOf(9, 0), "partition 4 is out of range": tableOf(0, 4), "listed twice": append(tableOf(0, 1), tableOf(0, 2)...),
	} {
		assert.ErrorContains(t, failure(&Pinned{Table: table}, info), want)
	}
	info.Topic.Encoding = partition.Hex
	text := fmt.Sprintf("%x", keyAt(0))
	for _, key := range []partition.KeyText{partition.TextOf(text), {Key: new("other"), KeyHex: text}} {
		assert.DeepEqual(t, reached(t, &Pinned{Table: salting.Table{{KeyText: key, Partitions: []int{3}}}}, info), [][]int32{{3}})
	}
}
