package dedupcmd

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/perf/benchfmt"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/benchfile"
)

// basisBenchmark is the Basis of the stores that [readBenchmark] returns.
const basisBenchmark = "your benchmark"

// storeBenchmark matches the store, the workload and the -cpu value in a name from storetest.Benchmark.
var storeBenchmark = regexp.MustCompile(`^(.+)/claims=(new|batch)(?:-([0-9]+))?$`)

// minBenchmarkSeconds excludes trial runs such as -benchtime 1x, which mostly time the start.
const minBenchmarkSeconds = 0.04

// storeRuns holds the results of one store with one number of consumers.
type storeRuns struct {
	store, consumers string
	first            *benchfmt.Result
	values           map[string][]float64 // by workload and unit, such as "new claims/s"
}

// readBenchmark reads the output of go test -bench for benchmarks that call storetest.Benchmark. It
// returns the medians for each benchmark and -cpu value. The name is for messages.
//
// It returns an error if a run failed or was too short, if there are no such results, or if results
// with the same name come from different machines or packages.
func readBenchmark(r io.Reader, name string) ([]StoreConstant, error) {
	var all []*storeRuns
	_, err := benchfile.Read(r, name, func(result *benchfmt.Result) error {
		parts := storeBenchmark.FindStringSubmatch(result.Name.String())
		if parts == nil || isOtherBenchmark(result) {
			return nil
		}
		store, workload, consumers := parts[1], parts[2], cmp.Or(parts[3], "1")
		i := slices.IndexFunc(all, func(s *storeRuns) bool { return s.store == store && s.consumers == consumers })
		if i < 0 {
			i = len(all)
			all = append(all, &storeRuns{store, consumers, result.Clone(), map[string][]float64{}})
		}
		if err := all[i].add(workload, result); err != nil {
			return fmt.Errorf("%q %w", "Benchmark"+store, err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		return nil, fmt.Errorf(`%s: no results of storetest.Benchmark: give the output of go test -bench; `+
			`see "keyspread guide dedup-sizing"`, name)
	}
	var stores []StoreConstant
	for _, s := range all {
		if s.values["new claims/s"] == nil {
			return nil, fmt.Errorf("%s: %q has no result for claims=new: run all its sub-benchmarks",
				name, "Benchmark"+s.store)
		}
		stores = append(stores, s.summary(s.label(all)))
	}
	return stores, nil
}

// isOtherBenchmark reports whether a result only has a name like those of storetest.Benchmark, as those of BenchmarkFilter
// do. A line that was cut off also lacks claims/s, but it lacks the last column too, which is allocs/op.
func isOtherBenchmark(r *benchfmt.Result) bool {
	_, hasRate := r.Value("claims/s")
	_, isWhole := r.Value("allocs/op")
	return isWhole && !hasRate
}

func (s *storeRuns) add(workload string, r *benchfmt.Result) error {
	for _, key := range []string{"goos", "goarch", "cpu", "pkg"} {
		if a, b := s.first.GetConfig(key), r.GetConfig(key); a != b {
			return fmt.Errorf("has results for %s %q and %q: keep only one of them in the file", key, a, b)
		}
	}
	for _, unit := range []string{"claims/s", "entries", "B/entry"} {
		value, ok := r.Value(unit)
		if !ok && unit == "B/entry" {
			continue // the store is not on the heap
		}
		if !(value > 0) || math.IsInf(value, 0) {
			return fmt.Errorf("has no positive value for %s: give the unchanged output of storetest.Benchmark", unit)
		}
		s.values[workload+" "+unit] = append(s.values[workload+" "+unit], value)
	}
	if rate, _ := r.Value("claims/s"); float64(r.Iters)/rate < minBenchmarkSeconds {
		return fmt.Errorf("timed only %s: run it with -benchtime 1s", units.Plural(r.Iters, "claim"))
	}
	return nil
}

func (s *storeRuns) median(key string) float64 { return benchfile.Median(s.values[key]) }

// label shortens a name such as "Dedup/store=redis" to "redis", unless the file has stores of another benchmark too.
func (s *storeRuns) label(all []*storeRuns) string {
	family, store, found := strings.Cut(s.store, "/store=")
	isOutside := func(other *storeRuns) bool { return !strings.HasPrefix(other.store, family+"/store=") }
	if !found || slices.ContainsFunc(all, isOutside) {
		return s.store
	}
	return store
}

func (s *storeRuns) summary(label string) StoreConstant {
	callers, _ := strconv.Atoi(s.consumers) // storeBenchmark has matched digits.
	c := StoreConstant{
		Store: label + " -cpu " + s.consumers, Basis: basisBenchmark, KeyBytes: 36, Callers: callers,
		ClaimsPerSecond: s.median("new claims/s"), BatchClaimsPerSecond: s.median("batch claims/s"),
		ClaimsSource: fmt.Sprintf("Median of %s with %s entries on %s",
			units.Plural(len(s.values["new claims/s"]), "run"), units.FormatCount(int64(s.median("new entries"))),
			strings.TrimSpace(s.first.GetConfig("cpu")+" "+s.first.GetConfig("goos")+"/"+s.first.GetConfig("goarch"))),
		Source: "no entry size, because Subject.OnHeap is not set",
	}
	if sizes := s.values["new B/entry"]; sizes != nil {
		c.Source = "heap size per completed key"
		c.BytesPerEntry = s.median("new B/entry")
		c.BytesPerEntryMin = slices.Min(sizes)
		c.BytesPerEntryMax = slices.Max(sizes)
	}
	return c
}
