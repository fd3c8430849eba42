package plan

import (
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/salting"
)

func TestCountsOfARemedy(t *testing.T) {
	for _, c := range []struct {
		d      Demand
		choice Choice
		want   []int
	}{
		{Demand{Partitions: 7}, Consumers, []int{7}},
		{Demand{Partitions: 1}, Threads, []int{1}},
		{Demand{Partitions: 7, Compacted: true}, ShareGroup, []int{7}},
		{Demand{Partitions: 7, MaxPartitions: 21}, ShareGroup, []int{7, 14, 21}},
		{Demand{Partitions: 7, MaxPartitions: 60}, Partitions, []int{14, 21, 28, 35, 42, 56}},
		{Demand{Partitions: 1, MaxPartitions: 3}, Partitions, []int{2, 3}},
		{Demand{Partitions: 7, To: 9}, Partitions, []int{9}},
		{Demand{Partitions: 1, To: 1}, Partitions, nil},
		{Demand{Partitions: 1, To: 1}, Pinned, []int{1}},
		{Demand{Partitions: 3}, Pinned, []int{3, 6, 9, 12, 15, 18, 24}},
		{Demand{MaxPartitions: 15}, Partitions, []int{6, 8, 9, 10, 12, 15}},
		{Demand{MaxPartitions: 15, Consumers: 7}, Partitions, []int{7, 8, 9, 10, 12, 14, 15}},
	} {
		assert.DeepEqual(t, withRates(t, c.d, 100).counts(c.choice), c.want)
	}
	assert.DeepEqual(t, []int{withRates(t, Demand{}, 100).mostRouted(), withRates(t, Demand{}, 800).mostRouted()},
		[]int{8 * 6, 8 * 10})
}

func TestGroupsOnTwelvePartitions(t *testing.T) {
	for _, c := range []struct {
		d      Demand
		choice Choice
		want   []int
	}{
		{Demand{Partitions: 12, Consumers: 5}, Today, []int{5}},
		{Demand{Partitions: 12, Consumers: 20}, Today, []int{12}},
		{Demand{Partitions: 12, Consumers: 1}, Consumers, []int{2, 3, 4, 6, 12}},
		{Demand{Partitions: 12, Consumers: 5, MaxConsumers: 11}, Threads, []int{5, 6}},
		{Demand{Partitions: 1}, Partitions, []int{1, 3, 4, 6, 12}},
		{Demand{Partitions: 1, PartitionRate: perSecond(120), PerThread: true, MaxThreads: 2}, Partitions, []int{1, 2, 3, 4, 6, 12}},
		{Demand{}, ShareGroup, []int{12}},
		{Demand{}, Partitions, []int{2, 3, 4, 5, 6, 7, 12, 13}},
		{Demand{Consumers: 9, MaxConsumers: 12}, Partitions, []int{9, 12}},
		{Demand{MaxConsumers: 1}, Partitions, []int{1}},
	} {
		assert.DeepEqual(t, withRates(t, c.d, slices.Repeat([]float64{5}, 20)...).groups(c.choice, 12), c.want)
	}
	// Four keys have work for four consumers, but a plan never shrinks a group.
	assert.DeepEqual(t, withRates(t, Demand{}, 5, 5, 5, 5).groups(Partitions, 12), []int{2, 3, 4, 5})
	assert.DeepEqual(t, withRates(t, Demand{Partitions: 12, Consumers: 7}, 5, 5, 5, 5).groups(Threads, 12), []int{7})
}

func TestRangeOfThreads(t *testing.T) {
	today := Demand{Partitions: 4, Threads: 3, PerThread: true}
	for _, c := range []struct {
		d      Demand
		choice Choice
		a      allocation
		want   []int
	}{
		{today, Today, keyHash(4), []int{3, 3}},
		{today, Consumers, keyHash(4), []int{3, 3}},
		{today, Threads, keyHash(4), []int{4, 32}},
		{today, Partitions, keyHash(8), []int{3, 32}},
		{today, Overflow, allocation{partitions: 8, consumers: 2, threads: 5, overflow: new(salting.Overflow)}, []int{5, 5}},
		{today, Overflow, allocation{partitions: 4, consumers: 2, threads: 2, overflow: new(salting.Overflow)}, []int{3, 32}},
		{today, ShareGroup, keyHash(4), []int{2, 201}}, // More members would wait for record locks.
		{Demand{Partitions: 5}, ShareGroup, keyHash(5), []int{2, 200}},
		{today, ShareGroup, keyHash(8), []int{2, 125}},
		{today, Today, shareGroup(4, 1), []int{1, 1}},
		{Demand{Partitions: 4, Consumers: 9, MaxConsumers: 21}, ShareGroup, keyHash(4), []int{3, 5}},
		{Demand{Partitions: 4, Consumers: 12}, Today, shareGroup(4, 1), []int{3, 3}},
		{Demand{Partitions: 4, To: 8, PerThread: true}, Partitions, keyHash(8), []int{1, 1}},
		{Demand{PerThread: true}, Pinned, keyHash(8), []int{2, 32}},
		{Demand{}, Pinned, keyHash(8), []int{1, 1}},
	} {
		fewest, most := withRates(t, c.d, 100).threadRange(c.choice, c.a)
		assert.DeepEqual(t, []int{fewest, most}, c.want)
	}
	pools := slices.DeleteFunc(slices.Clone(partitionNumbers[1:50]), func(n int) bool { return !isPoolSize(n) })
	assert.DeepEqual(t, pools, []int{1, 2, 4, 8, 12, 16, 24, 32, 48})
}

func TestTablesForHotKeys(t *testing.T) {
	// The second key is split only for consumers that it would take above the target load.
	p := withRates(t, Demand{ConsumerRate: 200}, 945, 150, 60, 30, 10, 3, 1, 1)
	assert.Equal(t, tableOf(p, Salted, keyHash(12)).splitKeys(), 2)
	p.demand.ConsumerRate = 210
	assert.Equal(t, tableOf(p, Salted, keyHash(12)).splitKeys(), 1)
	isolated := p.isolate(keyHash(6), p.traffic.Top[:2])
	assert.DeepEqual(t, isolated.table, []route{{0, []int{0}}, {1, []int{1}}}, rounding)
	assert.DeepEqual(t, isolated.hashed, []int{2, 3, 4, 5})
	assert.Check(t, isolated.isolates())

	p = withRates(t, Demand{Partitions: 2}, 50, 2, 40, 12)
	assert.DeepEqual(t, p.utilisation(*tableOf(p, Pinned, keyHash(2))), 0.54, rounding)
}

func TestThreadsOfOverflow(t *testing.T) {
	threads := func(d Demand, consumers int) (list []int) {
		for _, a := range withRates(t, d, 100).overflows(withGroup(6, consumers)) {
			list = append(list, a.threads)
		}
		return list
	}
	assert.DeepEqual(t, threads(Demand{Partitions: 3, PerThread: true}, 6), []int{1})
	assert.Check(t, threads(Demand{Partitions: 3}, 3) == nil)
	assert.DeepEqual(t, threads(Demand{Partitions: 3, PartitionRate: perSecond(50)}, 3), []int{1})
	assert.DeepEqual(t, threads(Demand{Partitions: 3, PerThread: true}, 2), []int{3})
	assert.DeepEqual(t, threads(Demand{Partitions: 6, PerThread: true, MaxThreads: 2}, 3), []int{1, 2})
}
