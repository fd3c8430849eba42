package plan

import (
	"math"
	"testing"

	"gotest.tools/v3/assert"
)

func TestRequiredRateOfANewTopic(t *testing.T) {
	for _, c := range []struct {
		key               float64
		choice            Choice
		ceiling, required float64
	}{
		{10, Partitions, 8000, 2000},
		{40, Partitions, 2000, 1200},
		{64, Isolated, 1250, 1000},
		{100, Pinned, 800, 0.98 * 800},
		{800, ShareGroup, 2500, 1500}, // 25 members can share the key.
		{100, Salted, math.Inf(1), 2000},
		{100, NoKey, math.Inf(1), 2000},
		{100, Overflow, math.Inf(1), 1000},
	} {
		p := oneKey(t, Demand{PeakRate: 1000}, c.key)
		assert.DeepEqual(t, []float64{counter{p.space}.keyCeiling(c.choice), counter{p.space}.requiredRate(c.choice)}, []float64{c.ceiling, c.required}, rounding)
	}
}

func TestFirstCountCarriesTwiceThePeak(t *testing.T) {
	counts := []int{6, 12, 24, 48, 96, 144, 192, 240, 360, 480, 720, 960, 1440, 1920, 2880, 3840, 4000}
	p := evenLoad(t, Demand{PeakRate: 1000})
	assert.DeepEqual(t, p.countsFrom(1), counts)
	assert.Equal(t, counter{p.space}.firstCount(Partitions), 48)
	// A partition has locks for 25 members. Members of 2,000/s need polls of 200 records, for which it has locks for 6.
	assert.Equal(t, counter{evenLoad(t, Demand{PeakRate: 10_000}).space}.firstCount(ShareGroup), 12)
	assert.Equal(t, counter{evenLoad(t, Demand{PeakRate: 200_000, ConsumerRate: 2000}).space}.firstCount(ShareGroup), 48)
	assert.Equal(t, counter{evenLoad(t, Demand{PeakRate: 950}).space}.firstCount(Partitions), 24)
	assert.Equal(t, counter{evenLoad(t, Demand{PeakRate: 1e6}).space}.firstCount(Partitions), 4000)
	// Overflow needs a quarter more than the peak: 12 × 80 / 1.25 = 768.
	assert.DeepEqual(t, []int{counter{oneKey(t, Demand{PeakRate: 760}, 200).space}.firstCount(Overflow), counter{oneKey(t, Demand{PeakRate: 770}, 200).space}.firstCount(Overflow)},
		[]int{12, 24})
	assert.Equal(t, counter{oneKey(t, Demand{PeakRate: 240}, 79).space}.firstCount(Partitions), 8*3)
}

func TestUnlistedCountsAreTheLastResort(t *testing.T) {
	for p, want := range map[*planner][][]int{
		evenLoad(t, Demand{PeakRate: 100}):                          {{10, 12, 15, 16, 18}, {8, 6}},
		evenLoad(t, Demand{PeakRate: 100, To: 1}):                   {nil, nil},
		generatedKeys(t, Demand{PeakRate: 100}, 4):                  {nil, nil},
		generatedKeys(t, Demand{PeakRate: 100, MaxConsumers: 7}, 4): {{10, 12, 14, 15, 16, 18}, {8, 7, 6}},
	} {
		larger, smaller := p.unlistedCounts(Partitions, 9)
		assert.DeepEqual(t, [][]int{larger, smaller}, want)
	}
}

func TestReasonsForACount(t *testing.T) {
	explain := func(p *planner, choice Choice, a allocation) *Count {
		count, err := whatIf{p.describer}.explainCount(t.Context(), p.judge(choice, a))
		assert.NilError(t, err)
		count.SmallerRate = math.Round(count.SmallerRate)
		return count
	}
	// On 6 partitions, the key and its neighbours have 100/s, which reach the limit at 80% of the rate.
	p := oneKey(t, Demand{PeakRate: 400}, 40)
	assert.DeepEqual(t, explain(p, Partitions, keyHash(12)),
		&Count{RequiredRate: 480, KeyCeiling: 800, Smaller: 6, SmallerRate: 320}, rounding)
	assert.Check(t, !explain(p, Partitions, keyHash(48)).UnevenKeys && explain(oneKey(t, Demand{PeakRate: 240}, 79), Partitions, keyHash(24)).UnevenKeys)

	p = evenLoad(t, Demand{PeakRate: 450, PerThread: true})
	assert.DeepEqual(t, explain(p, Threads, setup(6, 2, 8)), &Count{RequiredRate: 900, WithoutThreads: &Size{Choice: Partitions, Partitions: 12, Consumers: 7, Utilisation: 0.75}}, rounding)
	p = evenLoad(t, Demand{PeakRate: 450, Partitions: 5})
	assert.DeepEqual(t, explain(p, Partitions, keyHash(15)), &Count{RequiredRate: 900, Smaller: 10, SmallerRate: 800}, rounding)
}

func TestNewTopicUsesThreadsOnlyForALargeCount(t *testing.T) {
	p := evenLoad(t, Demand{PeakRate: 450, PerThread: true})
	assert.Equal(t, sizeOf(p.newTopic(t.Context(), Threads)), "12 / 2 × 8")
	assert.Equal(t, sizeOf(p.newTopic(t.Context(), NoKey)), "12 / 7 × 1")
	assert.Equal(t, sizeOf(p.newTopic(t.Context(), ShareGroup)), "6 / 12 × 1")
	p = evenLoad(t, Demand{PeakRate: 4500, PerThread: true})
	assert.Equal(t, sizeOf(p.newTopic(t.Context(), NoKey)), "144 / 72 × 1")
	assert.Equal(t, sizeOf(evenLoad(t, Demand{PeakRate: 4500}).newTopic(t.Context(), Partitions)), "144 / 72 × 1")
	p = evenLoad(t, Demand{PeakRate: 7800, PerThread: true}) // 192 partitions carry just under twice that.
	assert.Equal(t, sizeOf(p.newTopic(t.Context(), Threads)), "96 / 4 × 32")
	assert.Equal(t, sizeOf(p.newTopic(t.Context(), NoKey)), "96 / 4 × 32")
	plain := p.newTopic(t.Context(), Partitions)
	assert.Check(t, sizeOf(plain) == "240 / 120 × 1" && !plain.needsNoThreads, sizeOf(plain))
}

func TestNewTopicKeepsTheCeiling(t *testing.T) {
	r := evenLoad(t, Demand{PeakRate: 450}).ranker
	r.ceiling = 0.5
	assert.Equal(t, sizeOf(r.newTopic(t.Context(), Partitions)), "12 / 12 × 1")
}
