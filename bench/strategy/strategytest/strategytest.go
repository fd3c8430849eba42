// Package strategytest benchmarks partitioning strategies on the standard workloads.
//
// Call [Benchmark] from a benchmark of your own, to judge your strategy beside the [Builtin] ones:
//
//	func BenchmarkStrategy(b *testing.B) {
//		mine := strategytest.Subject{Name: "mine", Strategy: &Mine{}}
//		strategytest.Benchmark(b, append(strategytest.Builtin(), mine)...)
//	}
//
// In every workload, 4 Java producers write to 12 partitions for a minute, and each partition has one consumer. With a
// perfect balance, the consumers would run at about 50%.
//
//	even       100,000 users send equally often
//	zipf       their activity follows Zipf's law, and the largest sends 8% of the records
//	hot-user   one user sends 25% of the records
//	moving     every 10 s, a new key becomes that hot, and fades again
//	tenants    records are keyed by tenant, and the largest of 200 tenants sends 17%
//	wikipedia  a real day of Wikipedia edits, keyed by editor, with the wikis as tenants
package strategytest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/strategy"
)

// A Subject is a strategy to benchmark.
type Subject struct {
	Name         string            // follows "strategy=" in the name of a benchmark; by default, [strategy.Label] without sizes
	Strategy     strategy.Strategy // required
	NeedsTenants bool              // leaves out the workloads that have no tenants
}

func (s Subject) name() string {
	kind, _, _ := strings.Cut(strategy.Label(s.Strategy), ",")
	return strings.ReplaceAll(cmp.Or(s.Name, kind), "/", "_") // A slash would start another part of the name.
}

// isFunc reports whether the subject is a caller's function or franz-go partitioner.
func (s Subject) isFunc() bool {
	p, ok := s.Strategy.(strategy.Partitioner)
	return ok && p.Client != nil && p.Client.IsFunc()
}

const functionNote = "The time and the allocations of a function or a franz-go partitioner include keyspread's checks of " +
	"its answers, so compare them only with others of their kind."

// Builtin returns key hashing, the usual ways to place hot keys, and the protections against a noisy tenant. Each has its
// default sizes. Threads and share groups are left out, because they change the consumers and not the placement.
func Builtin() []Subject {
	subjects := []Subject{
		{Strategy: &strategy.KeyHash{}},
		{Strategy: &strategy.RoundRobin{}},
		{Strategy: &strategy.Salted{}},
		{Name: "salted-chosen", Strategy: &strategy.Salted{Chosen: true}},
		{Name: "salted-online", Strategy: &strategy.Salted{HotSelection: strategy.HotSelection{Detect: "online"}}},
		{Strategy: &strategy.Pinned{}},
		{Strategy: &strategy.Isolated{}},
		{Name: "isolated-topic", Strategy: &strategy.Isolated{Topic: "hot"}},
		{Strategy: &strategy.Overflow{}},
		{Strategy: &strategy.TwoChoices{}},
		{Strategy: &strategy.WChoices{}},
	}
	for _, protection := range strategy.Protections(partitions, 1) {
		subjects = append(subjects, Subject{Strategy: protection, NeedsTenants: true})
	}
	return subjects
}

// reported are the metrics of each result.
var reported = slices.DeleteFunc(slices.Clone(metrics.Table), func(m metrics.Metric) bool {
	names := []string{
		"imbalance", "utilisation", "latencyP99Seconds", "splitShare", "reorderedShare", "keysMovedShare", "recordsMovedShare",
		"victims",
	}
	return !slices.Contains(names, m.Name)
})

// Benchmark runs a sub-benchmark such as "workload=zipf/strategy=salted" for each workload and subject. It fails if there
// is no subject, if two have the same name, or if [bench.Run] fails for one.
//
// The time and the allocations are measured. One operation builds the strategy's router, and routes all records of the
// workload. A router hashes each distinct key once, whereas a producer hashes the key of every record. For a function
// from [partition.FromFunc], both figures include our checks of its answers, so compare them only with another function's.
//
// The other metrics come from [bench.Run] with a fixed seed, so they do not depend on b.N or on the machine's speed. For
// invented keys, the first two are medians over key names:
//
//	imbalance            the records on the busiest partition, divided by the mean
//	utilisation          the busiest consumer's work divided by its capacity, in its worst 5 s
//	p99-sec              the 99th percentile of the latency; while a lag grows, a longer run would give more
//	split-share          the share of the records whose keys have no order any more
//	reordered-share      the share of the records that are processed after a later record of their key
//	keys-moved-share     the share of the keys with a record on another partition than under key hashing
//	records-moved-share  the share of the records that those keys have
//	delayed-tenants      the tenants that the largest tenant delays, if the workload has tenants
//	consumers            the size of the group, with the consumers that the strategy adds
func Benchmark(b *testing.B, subjects ...Subject) {
	if len(subjects) == 0 {
		b.Fatal("there is no strategy to benchmark; pass a Subject, or strategytest.Builtin()...")
	}
	for i, s := range subjects {
		if slices.ContainsFunc(subjects[:i], func(other Subject) bool { return other.name() == s.name() }) {
			b.Fatalf("two subjects are called %q; give subject %d a Name", s.name(), i)
		}
	}
	// With these lines, benchstat needs only one run of a simulated metric, and keyspread compare fails if one worsens.
	for _, m := range append(slices.Clip(reported), metrics.Consumers) {
		fmt.Printf("Unit %s assume=exact better=%s\n", m.BenchmarkUnit(), m.Better)
	}
	// Without this note, the page of keyspread compare would make any function look slow, and a good hash look bad.
	if slices.ContainsFunc(subjects, Subject.isFunc) {
		function, _, _ := strings.Cut(strings.TrimPrefix(b.Name(), "Benchmark"), "/")
		fmt.Printf("note-%s: %s\n", strings.ToLower(function), functionNote)
	}

	workloads, err := standardWorkloads()
	if err != nil {
		b.Fatal(err)
	}
	for _, w := range workloads {
		b.Run("workload="+w.name, func(b *testing.B) {
			stream, err := w.record(b.Context())
			if err != nil {
				b.Fatal(err)
			}
			for _, s := range subjects {
				if w.traffic.HasTenants() || !s.NeedsTenants {
					s.run(b, w, stream)
				}
			}
		})
	}
}

// run adds the sub-benchmark for one workload.
func (s Subject) run(b *testing.B, w workload, stream *recording) {
	// The simulation runs only if -bench selects the subject, and only once for any -count.
	simulate := sync.OnceValues(func() ([]*bench.Result, error) { return bench.Run(b.Context(), w.experiment(s.Strategy)) })
	b.Run("strategy="+s.name(), func(b *testing.B) {
		results, err := simulate()
		if err != nil {
			b.Fatal(err)
		}
		result := results[0]
		// The first replay measures the stream's peaks, if the strategy asks for them. That is no work of a producer.
		if err := stream.replay(result.Strategy); err != nil {
			b.Fatal(err)
		}
		b.ReportAllocs()
		for b.Loop() {
			if err := stream.replay(result.Strategy); err != nil {
				b.Fatal(err)
			}
		}
		for _, m := range reported {
			if value := result.Value(m.Name); value != nil {
				b.ReportMetric(*value, m.BenchmarkUnit())
			}
		}
		b.ReportMetric(float64(result.Consumers+result.ExtraConsumers), metrics.Consumers.BenchmarkUnit())
	})
}
