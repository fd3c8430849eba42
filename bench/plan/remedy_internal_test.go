package plan

import (
	"fmt"
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/traffic"
)

func TestAllowedRemedies(t *testing.T) {
	for _, c := range []struct {
		d    Demand
		want string
	}{
		{Demand{}, "[partitions pinned isolated]"},
		{Demand{PerThread: true, AllowReorder: true}, "[threads partitions pinned isolated salted overflow]"},
		{Demand{Partitions: 4, Unordered: true}, "[today partitions pinned isolated salted overflow no-key share-group]"},
		{Demand{Partitions: 4, Consumers: 2, To: 8}, "[partitions pinned isolated]"},
		{Demand{Partitions: 1, To: 1}, "[today pinned isolated]"},
		{Demand{Partitions: 4, MaxPartitions: 4, MeasuredRate: true}, "[today pinned isolated]"},
		{Demand{Partitions: 4, Consumers: 2, Choice: Consumers}, "[today consumers]"},
		{Demand{Partitions: 4, Choice: NoKey}, "[no-key]"},
		{Demand{Compacted: true}, "[partitions]"},
		{Demand{Partitions: 1, Compacted: true, Unordered: true, PerThread: true}, "[today threads share-group]"},
		{Demand{Partitions: 4, Joined: true, Unordered: true}, "[today]"},
		{Demand{Partitions: 4, Joined: true, To: 8, PerThread: true}, "[]"},
		{Demand{Partitions: 4, Compacted: true, Unordered: true, Base: deployedTable(Pinned, 4, 1)}, "[today]"},
		{Demand{Partitions: 4, Base: deployedTable(Salted, 4, 1, 2)}, "[partitions pinned isolated]"},
		{Demand{Partitions: 4, Unordered: true, Base: deployedTable(NoKey, 4)}, "[today partitions]"},
		{Demand{Partitions: 4, Unordered: true, Base: deployedTable(ShareGroup, 4)}, "[today share-group]"},
		{Demand{PerThread: true, ConsumerClient: "kafka-streams"}, "[partitions pinned isolated]"},
	} {
		assert.Equal(t, fmt.Sprint(withRates(t, c.d, 50).allowed()), c.want)
	}
	p := withRates(t, Demand{Partitions: 4, To: 8, Compacted: true}, 50)
	assert.DeepEqual(t, []Obstacle{p.forbids(Today), p.forbids(Salted)}, []Obstacle{OtherCount, KeysMustStay})
	assert.DeepEqual(t, evenLoad(t, Demand{PeakRate: 50}).choices(), []Choice{Partitions, NoKey, ShareGroup})
}

func TestRemediesFollowTheLibraries(t *testing.T) {
	for _, c := range []struct {
		producer, consumer string
		choice             Choice
		want               Obstacle
	}{
		{"confluent-python", "java", Overflow, OtherClient},
		{"spring-hashcode", "", Overflow, OtherClient},
		{"sarama", "", Overflow, OtherClient},
		{"franz-go", "sarama", Overflow, ""},
		{"confluent-python", "", ShareGroup, OtherClient},
		{"confluent-python", "franz-go", ShareGroup, ""},
		{"java", "ksqldb", ShareGroup, OtherClient},
		{"java", "kafka-streams", Threads, OtherClient},
		{"sarama", "sarama", PerTenant, ""},
		{"sarama", "", NoKey, ""},
		{"librdkafka-murmur2", "", NoKey, OtherClient},
	} {
		p := plannerOn(t, topicWith(t, c.producer), Demand{PeakRate: 1, ConsumerClient: c.consumer, Unordered: true}, keysWith(t, 1))
		assert.Check(t, p.forbids(c.choice) == c.want, c)
	}
}

func costing(choice Choice, cost float64, obstacle Obstacle) *remedy {
	return &remedy{choice: choice, candidate: &candidate{choice: choice, cost: cost}, obstacle: obstacle}
}

func TestRecommendationOrBestExplanation(t *testing.T) {
	list := []*remedy{
		costing(Consumers, 1, Overloaded), costing(Today, 2, Overloaded), costing(Partitions, 1, Overloaded),
		costing(Salted, 1, TooSlow), costing(Threads, 3, Contradicted), costing(Pinned, 4, TooSlow),
		costing(Isolated, 9, ""), costing(Isolated, 8, ""),
	}
	p := withRates(t, Demand{Partitions: 4}, 50)
	for length, want := range map[int]int{1: 0, 4: 1, 5: 4, 6: 5, 7: 6, 8: 7} {
		assert.Equal(t, slices.Index(list, p.recommend(list[:length])), want)
	}
	assert.Equal(t, len(p.feasible(list)), 2)
	assert.Equal(t, withRates(t, Demand{}, 50).recommend(list[:3]).choice, Partitions)
	assert.Equal(t, withRates(t, Demand{Partitions: 4, To: 8}, 50).recommend(list[:3]).choice, Partitions)

	ways := []*remedy{list[1], costing(NoKey, 1, BreaksOrder), costing(Salted, 5, BreaksOrder), costing(Overflow, 4, BreaksOrder)}
	assert.Check(t, proposed(list[1], ways) == ways[3] && proposed(list[1], ways[:2]) == nil && proposed(list[6], ways) == list[6])
}

func TestIdleRoutersHaveNoRow(t *testing.T) {
	rows := func(d Demand, key float64) int {
		list := []*remedy{costing(Partitions, 20, ""), costing(Pinned, 28.9, ""), costing(Isolated, 29.1, ""), costing(NoKey, 50, "")}
		return len(withRates(t, d, key).withoutIdleRouters(list))
	}
	assert.DeepEqual(t, []int{rows(Demand{Partitions: 4}, 8), rows(Demand{Partitions: 4}, 8.1), rows(Demand{Choice: Pinned}, 8)},
		[]int{2, 4, 3})
	assert.DeepEqual(t, []int{rows(Demand{}, 9), rows(Demand{LatencyP99Seconds: 1}, 9), rows(Demand{Choice: Pinned}, 9)},
		[]int{3, 4, 4})
}

func TestSizesThatWereAskedAboutAreShown(t *testing.T) {
	size := func(d Demand, choice Choice) string {
		return sizeOf(withRates(t, d, 101).size(t.Context(), choice).candidate)
	}
	assert.Equal(t, size(Demand{Partitions: 4, Consumers: 2}, Today), "4 / 2 × 1")
	assert.Equal(t, size(Demand{Partitions: 4, Consumers: 2}, Consumers), "none")
	assert.Equal(t, size(Demand{Partitions: 4, Consumers: 2, MaxConsumers: 3, MeasuredRate: true}, Consumers),
		"4 / 3 × 1")
	assert.Equal(t, size(Demand{Partitions: 4, To: 8, MaxConsumers: 5}, Partitions), "8 / 5 × 1")
	assert.Equal(t, size(Demand{Partitions: 4}, Partitions), "none")
	p := withRates(t, Demand{}, 101)
	assert.DeepEqual(t, []Obstacle{p.whyNoSize(Pinned), p.whyNoSize(Salted)}, []Obstacle{KeyTooLarge, Overloaded})
	assert.Equal(t, withRates(t, Demand{}, 99).whyNoSize(Pinned), Overloaded)
}

// assumeResult makes the simulations of an allocation give a result, for the seeds 0 to 3.
func assumeResult(p *planner, a allocation, p99 float64) (bySeed []*bench.Result) {
	for seed := range uint64(4) {
		r := new(bench.Result)
		r.LatencyP99Seconds = new(p99)
		p.runs.simulated[a.id(seed)] = &simulation{func() (*bench.Result, error) { return r, nil }}
		bySeed = append(bySeed, r)
	}
	return bySeed
}

func TestLatencyTargetEnlargesTheGroup(t *testing.T) {
	for _, c := range []struct {
		target, bound, idle float64
		want                string
		obstacle            Obstacle
		ceiling             float64
	}{
		{0.37, 99, 0, "12 / 3 × 1", "", 1},
		{0.36, 99, 0, "12 / 4 × 1", "", 20.0 / 32}, // just below the 65% of three consumers
		{0.10, 99, 0.09, "12 / 12 × 1", "", 10.0 / 32},
		{0.09, 99, 0, "12 / 3 × 1", TooSlow, 1},
		{0.36, 1, 0, "12 / 4 × 1", "", 20.0 / 32}, // More consumers can come before a cheaper remedy.
		{0.36, 99, 0.33, "12 / 3 × 1", TooSlow, 1},
	} {
		p := evenLoad(t, Demand{PeakRate: 195, Partitions: 12, Consumers: 1, LatencyP99Seconds: c.target})
		p.runs.idleP99 = c.idle
		for _, consumers := range p.groups(Consumers, 12) {
			assumeResult(p, withGroup(12, consumers), 1/float64(consumers))
		}
		r := p.size(t.Context(), Consumers)
		assert.NilError(t, p.confirm(t.Context(), r, c.bound))
		assert.DeepEqual(t, []any{sizeOf(r.candidate), r.obstacle, r.ceiling}, []any{c.want, c.obstacle, c.ceiling}, rounding)
		assert.Equal(t, p.decidedBy(r) == LatencyLimit, c.ceiling < 1)
	}
}

func TestEveryShortRunMustConfirmAPlan(t *testing.T) {
	p := evenLoad(t, Demand{PeakRate: 50, Partitions: 1, LatencyP99Seconds: 1})
	obstacle := func() Obstacle {
		r := p.size(t.Context(), Today)
		assert.NilError(t, p.confirm(t.Context(), r, 0))
		return r.obstacle
	}
	runs := assumeResult(p, keyHash(1), 0.5)
	*runs[3].LatencyP99Seconds = 2
	runs[1].Records = 749_999
	assert.Equal(t, obstacle(), TooSlow)
	runs[1].Records++
	assert.Equal(t, obstacle(), Obstacle(""))
	runs[0].Evictions = new(1)
	assert.Equal(t, obstacle(), Contradicted)
}

func TestKeysThatExpireAreNotListed(t *testing.T) {
	routers := func(selected Choice, input *traffic.Traffic) []Choice {
		p := plannerOf(t, Demand{ConsumerRate: 100, Choice: selected}, input)
		return slices.DeleteFunc(p.choices(), func(c Choice) bool { return !c.treatsHotKeys() })
	}
	all, expiring := []Choice{Pinned, Isolated, Salted, Overflow}, changingKeys(t, 2)
	assert.DeepEqual(t, routers("", expiring), []Choice{Overflow})
	assert.DeepEqual(t, routers(Salted, expiring), []Choice{Salted, Overflow})
	assert.DeepEqual(t, routers("", changingKeys(t, 9)), all) // One hot key lasts.

	calm, first, second := []float64{1, 1, 1}, []float64{50, 0}, []float64{0, 50}
	assert.DeepEqual(t, routers("", byMinute(t, calm, calm, []float64{1, 1, 1, 50}, calm, calm, calm)), all)
	assert.DeepEqual(t, routers("", byMinute(t, first, second, first, second, first, second)), all)
}
