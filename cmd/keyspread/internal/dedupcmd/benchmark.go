package dedupcmd

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/perf/benchfmt"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/benchfile"
)

// storeBenchmark matches the store, the callers and the -cpu value in a name from storetest.Benchmark.
var storeBenchmark = regexp.MustCompile(`^(.+)/callers=(1|16)(?:-([0-9]+))?$`)

// benchmarkAdvice says how to make a file that [readBenchmark] accepts.
const benchmarkAdvice = "for your own store, run the benchmark that calls storetest.Benchmark; " +
	"for ours, run this in keyspread's repository:\n" +
	"go test -run '^$' -bench Dedup ./bench/dedup > dedup-bench.txt"

// storeRuns holds the results of one store with one -cpu value.
type storeRuns struct {
	store, cores string
	first        *benchfmt.Result
	values       map[string][]float64 // by callers and unit, such as "16 records/s"
}

// readBenchmark reads the output of go test -bench for benchmarks that call storetest.Benchmark. It
// returns the medians of whole records for each benchmark and -cpu value. The name is for messages.
//
// It returns an error if a run failed or was too short, if a store lacks such results, or if results
// with the same name come from different machines or packages.
func readBenchmark(r io.Reader, name string) ([]StoreSpeed, error) {
	var all []*storeRuns
	_, err := benchfile.Read(r, name, func(result *benchfmt.Result) error {
		parts := storeBenchmark.FindStringSubmatch(result.Name.String())
		if parts == nil || isOtherBenchmark(result) {
			return nil
		}
		store, callers, cores := parts[1], parts[2], cmp.Or(parts[3], "1")
		i := slices.IndexFunc(all, func(s *storeRuns) bool { return s.store == store && s.cores == cores })
		if i < 0 {
			i = len(all)
			all = append(all, &storeRuns{store, cores, result.Clone(), map[string][]float64{}})
		}
		if err := all[i].add(callers, result); err != nil {
			return fmt.Errorf("%q %w", "Benchmark"+store, err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s has no records/s for callers=1 and callers=16; %s", name, benchmarkAdvice)
	}
	coresDiffer := slices.ContainsFunc(all, func(s *storeRuns) bool { return s.cores != all[0].cores })
	var stores []StoreSpeed
	for _, s := range all {
		speed := s.speed()
		if speed.OneCaller == 0 || speed.SixteenCallers == 0 {
			return nil, fmt.Errorf("%s: %q has only one of callers=1 and callers=16; %s",
				name, "Benchmark"+s.store, benchmarkAdvice)
		}
		if coresDiffer {
			speed.Store += " -cpu " + s.cores
		}
		stores = append(stores, speed)
	}
	return stores, nil
}

// isOtherBenchmark reports whether a result only has a name like those of storetest.Benchmark, as those of
// BenchmarkEmptyHandler do. A line that was cut off also lacks the entries, but it ends with the time.
func isOtherBenchmark(r *benchfmt.Result) bool {
	_, hasEntries := r.Value("entries")
	return !hasEntries && len(r.Values) > 1
}

func (s *storeRuns) add(callers string, r *benchfmt.Result) error {
	for _, key := range []string{"goos", "goarch", "cpu", "pkg"} {
		if a, b := s.first.GetConfig(key), r.GetConfig(key); a != b {
			return fmt.Errorf("has results for %s %q and %q: keep only one of them in the file", key, a, b)
		}
	}
	for _, unit := range []string{"records/s", "entries", "B/entry"} {
		value, ok := r.Value(unit)
		if !ok && unit == "B/entry" {
			continue // the store is not on the heap
		}
		if !(value > 0) || math.IsInf(value, 0) {
			return fmt.Errorf("has no positive value for %s: give the unchanged output of storetest.Benchmark", unit)
		}
		s.values[callers+" "+unit] = append(s.values[callers+" "+unit], value)
	}
	if benchfile.IsTooShort(r) {
		return fmt.Errorf("timed only %s: run it with -benchtime 1s", units.Plural(r.Iters, "record"))
	}
	return nil
}

func (s *storeRuns) median(key string) float64 { return benchfile.Median(s.values[key]) }

func (s *storeRuns) speed() StoreSpeed {
	config := s.first.GetConfig
	speed := StoreSpeed{
		Store: s.store, OneCaller: s.median("1 records/s"), SixteenCallers: s.median("16 records/s"),
		RateSource: fmt.Sprintf("the median of %s with %s entries on %s",
			units.Plural(len(s.values["1 records/s"]), "run"), units.FormatCount(int64(s.median("1 entries"))),
			strings.TrimSpace(config("cpu")+" "+config("goos")+"/"+config("goarch"))),
		heapBytes: s.median("1 B/entry"),
	}
	// A user's own store can be called redis too, but its entries need not look like ours.
	store, found := strings.CutPrefix(s.store, "Dedup/store=")
	if found && strings.HasSuffix(config("pkg"), "/bench/dedup") {
		speed.Store = store
		speed.sizedAs = kindOf(store)
	}
	return speed
}
