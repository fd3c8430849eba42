// Package strategytest benchmarks partitioning strategies on the standard [Workloads], or on your own.
//
// Call [Benchmark] from a benchmark of your own, to judge your strategy beside the [Builtin] ones:
//
//	func BenchmarkStrategy(b *testing.B) {
//		mine := strategytest.Subject{Name: "mine", Strategy: &Mine{}}
//		strategytest.Benchmark(b, append(strategytest.Builtin(), mine)...)
//	}
//
// [BenchmarkOn] does the same for your own traffic.
package strategytest

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/metrics"
)

const functionNote = "The time and the allocations of a function or a franz-go partitioner include keyspread's checks of " +
	"its answers, so compare them only with others of their kind."

// reported are the metrics of each result.
var reported = slices.DeleteFunc(slices.Clone(metrics.Table), func(m metrics.Metric) bool {
	names := []string{
		"imbalance", "utilisation", "latencyP99Seconds", "splitShare", "reorderedShare", "keysMovedShare", "recordsMovedShare",
		"delayedKeyShare", "delayedTenants", "otherUtilisation",
	}
	return !slices.Contains(names, m.Name)
})

// Benchmark is [BenchmarkOn] for the standard [Workloads].
func Benchmark(b *testing.B, subjects ...Subject) { BenchmarkOn(b, Workloads(), subjects...) }

// BenchmarkOn runs a sub-benchmark such as "workload=zipf/strategy=salted" for each workload and each subject that is
// for its problem. It fails if no subject runs, if a workload is invalid, if a name is missing or repeats, or if
// [bench.Run] fails.
//
// The time and the allocations are measured. One operation builds the strategy's router, and routes all records of the
// workload. A router hashes each distinct key once, whereas a producer hashes the key of every record. For a function
// from [partition.FromFunc], both figures include our checks of its answers, so compare them only with another function's.
//
// The other metrics come from [bench.Run] with a fixed seed, so they do not depend on b.N or on the machine's speed. For
// generated keys, the first four are medians over key names:
//
//	imbalance            the records on the busiest partition, divided by the mean
//	utilisation          the busiest consumer's work divided by its capacity, in its worst 5 s
//	delayed-key-share    the share of the other keys that wait because of an overload; see [metrics.Delay]
//	other-utilisation    the utilisation of the busiest consumer that has any of the other keys
//	p99-sec              the 99th percentile of the latency; while a lag grows, a longer run would give more
//	split-share          the share of the records whose keys have no order any more
//	splits-any-key       1 if the router decides at run time, so that split-share has only the keys of this run
//	reordered-share      the share of the records that are processed after a later record of their key
//	keys-moved-share     the share of the keys with a record on another partition than under key hashing
//	records-moved-share  the share of the records that those keys have
//	delayed-tenants      the tenants with a delayed key, without the noisy one, if the workload has tenants
//	consumers            the size of the group, with the consumers that the strategy adds
//	threads              the threads in each consumer, if there are several
//
// A list is made from the very traffic that it then routes. If a trace has [finding.HotKeysChange], that is hindsight, and
// the output calls the problem [MovingKeys]. If the trace is replayed, a subject with [Needs].List then also reports
// backtest-utilisation: the utilisation of the workload's group in the second half, with the routing for the first half.
//
// Each workload ends with "strategy=bound", which has no time. Its utilisation and imbalance are the lowest that are
// possible with every key in order. Its split-share is the least that is needed to be within the limit, and is missing if
// even load exceeds the limit. See [metrics.Bound].
func BenchmarkOn(b *testing.B, workloads []Workload, subjects ...Subject) {
	if err := check(workloads, subjects); err != nil {
		b.Fatal(err)
	}
	problems := describe(b, workloads, subjects)
	for _, w := range workloads {
		suited := slices.DeleteFunc(slices.Clone(subjects), func(s Subject) bool { return !s.suits(w) })
		if len(suited) == 0 {
			continue
		}
		b.Run("workload="+nameInBenchmark(w.Name), func(b *testing.B) {
			stream, err := w.record(b.Context())
			if err != nil {
				b.Fatal(err)
			}
			simulations := simulationsOf(b.Context(), w, suited)
			for i, s := range suited {
				s.run(b, w, problems[w.Name], stream, simulations[i])
			}
			b.Run("strategy="+metrics.BoundBenchmark, func(b *testing.B) { reportBound(b, stream.result) })
		})
	}
}

// check finds the mistakes that would otherwise show only after minutes, or as a missing row.
func check(workloads []Workload, subjects []Subject) error {
	names := []string{metrics.BoundBenchmark}
	for i, s := range subjects {
		switch {
		case s.Strategy == nil:
			return fmt.Errorf("subject %d has no Strategy", i)
		case slices.Contains(names, s.name()):
			return fmt.Errorf("two rows would be called %q; give subject %d another Name", s.name(), i)
		}
		names = append(names, s.name())
	}
	names = nil
	runs := false
	for i, w := range workloads {
		name := nameInBenchmark(w.Name)
		switch err := w.Validate(); {
		case name == "" || slices.Contains(names, name):
			return fmt.Errorf("workload %d is called %q; give each workload a Name of its own", i, w.Name)
		case len(w.Strategies) > 0:
			return fmt.Errorf("workload %s has Strategies; pass them as subjects instead", name)
		case w.Problem == Growth && cmp.Or(w.PartitionsToday, w.Topic.Partitions) >= w.Topic.Partitions:
			return fmt.Errorf("workload %s does not grow; set PartitionsToday to less than %d", name, w.Topic.Partitions)
		case err != nil:
			return fmt.Errorf("workload %s: %w", name, err)
		}
		names = append(names, name)
		runs = runs || slices.ContainsFunc(subjects, func(s Subject) bool { return s.suits(w) })
	}
	if !runs {
		return errors.New("there is nothing to benchmark; pass a Workload, and a Subject that is for its Problem")
	}
	return nil
}

// describe prints what keyspread compare and benchstat must know beyond the figures. The lines for keyspread start with
// "#", because benchstat would otherwise read them as configuration, and print the last one above every table. It returns
// the problem that each workload shows, by name.
func describe(b *testing.B, workloads []Workload, subjects []Subject) map[string]Problem {
	// With these lines, benchstat needs only one run of a simulated metric, and keyspread compare fails if one worsens.
	for _, m := range append(slices.Clip(reported), metrics.Consumers, metrics.Threads, metrics.Backtest) {
		fmt.Printf("Unit %s assume=exact better=%s\n", m.BenchmarkUnit(), m.Better)
	}
	function, _, _ := strings.Cut(strings.TrimPrefix(b.Name(), "Benchmark"), "/")
	function = strings.ToLower(function)
	problems := map[string]Problem{}
	for _, w := range workloads {
		problem, err := w.shownProblem(b.Context())
		if err != nil {
			b.Fatal(err)
		}
		problems[w.Name] = problem
		fmt.Printf("# about-%s: workload=%s problem=%s", function, nameInBenchmark(w.Name), problem)
		if w.Problem == Growth {
			fmt.Printf(" from=%d to=%d", w.PartitionsToday, w.Topic.Partitions)
		}
		if w.Description != "" {
			fmt.Printf(" -- %s", strings.Join(strings.Fields(w.Description), " ")) // A line break would end the remark.
		}
		fmt.Println()
	}
	for _, s := range subjects {
		if s.Needs != nil {
			fmt.Printf("# about-%s: strategy=%s list=%t partitioner=%t\n", function, s.name(), s.Needs.List, s.Needs.Partitioner)
		}
	}
	// Without this note, the page of keyspread compare would make any function look slow, and a good hash look bad.
	if slices.ContainsFunc(subjects, Subject.isFunc) {
		fmt.Printf("# note-%s: %s\n", function, functionNote)
	}
	return problems
}

// A simulation returns the result of one subject on one workload. It simulates only once, for any -count.
type simulation func() (*bench.Result, error)

// simulationsOf returns the simulation of each subject. If all subjects are going to run, it simulates them together at once,
// which shares the records and uses all cores. Otherwise, a subject is simulated only when its benchmark asks.
func simulationsOf(ctx context.Context, w Workload, subjects []Subject) (simulations []simulation) {
	var experiments []*bench.Experiment
	for _, s := range subjects {
		experiments = append(experiments, s.on(w))
	}
	var together []*bench.Result
	if !selectsSubBenchmarks() {
		together, _ = bench.Runner{}.Run(ctx, experiments...) // An error recurs below, in the benchmark that causes it.
	}
	for i, e := range experiments {
		simulations = append(simulations, sync.OnceValues(func() (*bench.Result, error) {
			if len(together) == len(experiments) {
				return together[i], nil
			}
			alone, err := bench.Run(ctx, e)
			if err != nil {
				return nil, err
			}
			return alone[0], nil
		}))
	}
	return simulations
}

// selectsSubBenchmarks reports whether the flags of go test may leave out some benchmarks of a function.
func selectsSubBenchmarks() bool {
	return slices.ContainsFunc([]string{"test.bench", "test.skip"}, func(name string) bool {
		f := flag.Lookup(name)
		return f != nil && strings.Contains(f.Value.String(), "/")
	})
}

// run adds the sub-benchmark for one workload.
func (s Subject) run(b *testing.B, w Workload, shown Problem, stream *recording, simulated simulation) {
	b.Run("strategy="+s.name(), func(b *testing.B) {
		result, err := simulated()
		if err != nil {
			b.Fatal(err)
		}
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
		if result.Threads > 1 {
			b.ReportMetric(float64(result.Threads), metrics.Threads.BenchmarkUnit())
		}
		if result.SplitsAnyKey {
			b.ReportMetric(1, metrics.SplitsAnyKeyUnit)
		}
		if shown == MovingKeys && s.Needs != nil && s.Needs.List {
			// The result's strategy would not do, because its sizes come from the whole trace.
			later, err := w.backtest(b.Context(), s.Strategy)
			if err != nil {
				b.Fatal(err)
			}
			if later != nil {
				b.ReportMetric(*later, metrics.Backtest.BenchmarkUnit())
			}
		}
	})
}

func reportBound(b *testing.B, r *bench.Result) {
	bound := r.Bound
	b.StopTimer()
	b.ReportMetric(0, "ns/op") // Package testing then prints no time.
	b.ReportMetric(bound.Utilisation, "utilisation")
	b.ReportMetric(bound.Imbalance, "imbalance")
	b.ReportMetric(float64(r.Consumers), "consumers")
	if bound.EvenUtilisation <= r.Target {
		b.ReportMetric(bound.SplitShare, "split-share")
	}
}
