package regression

import (
	"fmt"
	"io"
	"math"

	"golang.org/x/perf/benchfmt"

	"github.com/keyspread/keyspread/bench/internal/benchfile"
)

// Results holds the output of go test -bench.
type Results struct {
	name       string
	machine    string // goos, goarch and cpu
	benchmarks []benchmark
	samples    map[benchmark]*samples
}

// A benchmark identifies the lines that are runs of the same code.
type benchmark struct{ pkg, name string }

type samples struct{ seconds, allocs []float64 }

// Read parses the output of go test -bench. The name appears in errors. It fails if there is no result, if a result
// is malformed, if the run failed, or if the results come from different machines.
func Read(r io.Reader, name string) (*Results, error) {
	results := &Results{name: name, samples: map[benchmark]*samples{}}
	if err := benchfile.Read(r, name, results.add); err != nil {
		return nil, err
	}
	if results.benchmarks == nil {
		return nil, fmt.Errorf("%s has no benchmark results; write it with: %s", name, goTest)
	}
	return results, nil
}

const goTest = "go test -run '^$' -bench . -benchmem -count 10"

func (s *Results) add(r *benchfmt.Result) error {
	machine := fmt.Sprintf("%s/%s, %s", r.GetConfig("goos"), r.GetConfig("goarch"), r.GetConfig("cpu"))
	if s.benchmarks != nil && machine != s.machine {
		return fmt.Errorf("this result is from %q, but earlier ones are from %q; use one machine", machine, s.machine)
	}
	s.machine = machine
	b := benchmark{r.GetConfig("pkg"), r.Name.String()}
	if s.samples[b] == nil {
		s.samples[b], s.benchmarks = new(samples), append(s.benchmarks, b)
	}
	for _, v := range r.Values {
		list := map[string]*[]float64{"sec/op": &s.samples[b].seconds, "allocs/op": &s.samples[b].allocs}[v.Unit]
		if list == nil {
			continue
		}
		if !(v.Value >= 0) || math.IsInf(v.Value, 0) {
			return fmt.Errorf("benchmark %q reports %g %s; run it again", b.name, v.Value, v.Unit)
		}
		*list = append(*list, v.Value)
	}
	return nil
}
