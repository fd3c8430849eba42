package assignor

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/partition/clientlib"
)

var stickyRules = []Rule{
	{Sticky, ""}, {CooperativeSticky, ""}, {Uniform, ""}, {Sticky, franzGo}, {CooperativeSticky, franzGo},
}

// sharing describes which partitions share a member, whatever the members' numbers are.
func sharing[T comparable](owners []T) string {
	first := make([]int, len(owners))
	for p, owner := range owners {
		first[p] = slices.Index(owners, owner)
	}
	return fmt.Sprint(first)
}

// outcomes counts the samples by [sharing].
func outcomes(r Rule, today, planned Size, samples int) map[string]int {
	count := map[string]int{}
	for i := range samples {
		count[sharing(r.Sample(today, planned, i))]++
	}
	return count
}

func TestGuaranteed(t *testing.T) {
	all := []Assignor{Range, RoundRobin, ServerRange}
	for library, want := range map[string][]Assignor{
		"java": all, "librdkafka": all, "franz-go": all, "aiokafka": all, "kafka-python": all,
		"sarama": {Range, ServerRange}, "kafka-streams": nil,
		"kafka-go": {ServerRange}, "kafkajs": {ServerRange}, "ruby-kafka": {ServerRange},
	} {
		l, err := clientlib.Lookup(library)
		assert.NilError(t, err)
		for _, a := range All() {
			r := Rule{a, l.Name}
			assert.Check(t, r.Guaranteed() == slices.Contains(want, a), "%v", r)
			if count := outcomes(r, Size{12, 2}, Size{14, 5}, 20); r.Guaranteed() {
				assert.Check(t, count[sharing(r.Owners(14, 5))] == 20, "%v: %v", r, count)
			} else if a != ByLoad {
				assert.Check(t, len(count) > 1, "%v always gives the same", r)
			}
		}
	}
}

func TestSamplesAreEven(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, r := range append([]Rule{{Range, kafkaGo}, {RoundRobin, sarama}, {RoundRobin, kafkaStreams}}, stickyRules...) {
		for range 40 {
			today, planned := Size{random.IntN(40), random.IntN(30)}, Size{1 + random.IntN(60), 1 + random.IntN(30)}
			for i := range 2 * len(mixture) {
				owners, counts := r.Sample(today, planned, i), make([]int, min(planned.Partitions, planned.Members))
				for _, m := range owners {
					counts[m]++
				}
				if len(owners) != planned.Partitions || slices.Max(counts) > slices.Min(counts)+1 {
					t.Fatalf("%v from %v to %v, sample %d: %v", r, today, planned, i, owners)
				}
				if again := r.Sample(today, planned, i); !slices.Equal(again, owners) {
					t.Fatalf("%v from %v to %v, sample %d: got %v, then %v", r, today, planned, i, owners, again)
				}
			}
		}
	}
}

// TestHistoryIsAGroup checks the shortcuts of a history against a Group with the same member IDs.
func TestHistoryIsAGroup(t *testing.T) {
	for _, r := range stickyRules {
		for seed := range 100 {
			random := randomFor(seed)
			h, g, size := newHistory(r, 12, random), NewGroup(0), Size{12 + random.IntN(60), 0}
			g.topicHash, g.Library = oneTopic, r.Library
			twins := map[*member]*member{}
			for i, m := range h.allByID {
				twins[m] = &member{number: int32(i), id: uint64(i), hash: uint64(slices.Index(h.allByHash, m))}
			}
			for range 5 {
				size = Size{size.Partitions + random.IntN(2)*random.IntN(20), 1 + random.IntN(12)}
				h.step(size)
				var present []*member
				for m, twin := range twins {
					if slices.Contains(h.byID, m) {
						present = append(present, twin)
					} else {
						twin.owned = nil
					}
				}
				assert.Equal(t, sharing(h.owners()), sharing(g.assign(r.Assignor, topics(size.Partitions), present)[0]), "%v, seed %d", r, seed)
			}
		}
	}
}

// TestCommonOutcomesAreSampled checks that a limit of 2% cannot overlook what real groups often have, in any fair prefix.
func TestCommonOutcomesAreSampled(t *testing.T) {
	for _, r := range stickyRules {
		for name, sizes := range map[string][]Size{
			"formed at once":   {{24, 5}},
			"first alone":      {{24, 1}, {24, 5}},
			"grown":            {{24, 2}, {24, 3}},
			"shrunk":           {{24, 3}, {24, 2}},
			"more partitions":  {{12, 2}, {24, 3}},
			"partitions first": {{12, 2}, {24, 2}, {24, 3}},
		} {
			if r.Assignor == Uniform && len(sizes) == 1 {
				continue // Its first member always starts alone.
			}
			// Member IDs decide among a few outcomes, which count together.
			possible := map[string]bool{}
			for seed := range uint64(100) {
				g := NewGroup(seed)
				g.Library = r.Library
				var owners Owners
				for _, s := range sizes {
					owners = g.Rebalance(r.Assignor, topics(s.Partitions), group(s.Members))
				}
				possible[sharing(owners[0])] = true
			}
			today, planned := sizes[0], sizes[len(sizes)-1]
			if today.Members == 1 {
				today = Size{}
			}
			for _, samples := range []int{40, Samples} {
				found := 0
				for outcome, n := range outcomes(r, today, planned, samples) {
					if possible[outcome] {
						found += n
					}
				}
				assert.Check(t, found*100 > 2*samples, "%v, %s: %d of %d samples", r, name, found, samples)
			}
		}
	}
}

// TestBothJDKsAreSampled has a set of 12 partitions, for which JDK 17 has 32 buckets and JDK 25 has 16.
func TestBothJDKsAreSampled(t *testing.T) {
	var set []topicPartition
	for p := range 12 {
		set = append(set, partitionOf(0, 12+p))
	}
	for jdk17, first := range map[bool]int{true: 12, false: 16} {
		sorted := slices.Clone(set)
		(&balancer{jdk17: jdk17}).sortAsHashSets(sorted)
		assert.Equal(t, sorted[0].partition(), first)

		h := newHistory(Rule{Assignor: Uniform}, 3, randomFor(0))
		h.jdk17 = jdk17
		h.form(Size{24, 2}, atOnce)
		h.step(Size{24, 3})
		assert.Check(t, outcomes(h.rule, Size{24, 2}, Size{24, 3}, Samples)[sharing(h.owners())] > Samples/50, "JDK 17: %t", jdk17)
	}
}

// TestBothSaramasAreSampled has the assignment that sarama 1.62.0 gives.
func TestBothSaramasAreSampled(t *testing.T) {
	assert.DeepEqual(t, outcomes(Rule{RoundRobin, sarama}, Size{}, Size{12, 3}, Samples), map[string]int{
		sharing([]int{0, 1, 1, 2, 0, 1, 2, 0, 1, 2, 2, 0}): Samples / 2,
		sharing([]int{0, 1, 2, 0, 1, 2, 0, 1, 2, 0, 1, 2}): Samples / 2,
	})
}

// BenchmarkSamples draws all samples for one size.
func BenchmarkSamples(b *testing.B) {
	for _, r := range []Rule{{CooperativeSticky, "java"}, {CooperativeSticky, franzGo}, {Uniform, "java"}} {
		for _, planned := range []Size{{96, 16}, {3840, 240}} {
			b.Run(fmt.Sprintf("assignor=%s/library=%s/partitions=%d", r.Assignor, r.Library, planned.Partitions), func(b *testing.B) {
				for b.Loop() {
					for i := range Samples {
						r.Sample(Size{planned.Partitions, planned.Members / 4}, planned, i)
					}
				}
			})
		}
	}
}
