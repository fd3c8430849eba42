package document

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
)

// A Benchmark is one line in the Go benchmark format (https://go.dev/design/14313-benchmark-format).
type Benchmark struct {
	Name   string           // without the prefix "Benchmark"
	Values []BenchmarkValue // in the order in which they are printed
}

// A BenchmarkValue is one metric of a benchmark.
type BenchmarkValue struct {
	Unit   string  // such as "p99-sec"; also names the metric
	Better string  // "lower", "higher" or empty
	Value  float64 // in Unit
}

// Add appends a metric unless its value is nil.
func (b *Benchmark) Add(unit, better string, value *float64) {
	if value != nil {
		b.Values = append(b.Values, BenchmarkValue{unit, better, *value})
	}
}

func encodeBench(w io.Writer, d *Document) error {
	if len(d.Benchmarks) == 0 {
		return errors.New("this result has no benchmark form; use JSON")
	}
	for _, f := range d.AllFindings() {
		if f.Severity == finding.Blocker { // This is a configuration line, which benchstat shows above its tables.
			fmt.Fprintf(w, "blocker-%s: %s\n", EscapeText(string(f.Code)), EscapeText(f.Text))
		}
	}
	declared := map[string]bool{}
	var lines []string
	for _, b := range d.Benchmarks {
		line := "Benchmark" + strings.ReplaceAll(EscapeText(b.Name), " ", "_") + " 1"
		for _, v := range b.Values {
			line += " " + formatFloat(v.Value, 6) + " " + v.Unit
			if declared[v.Unit] {
				continue
			}
			declared[v.Unit] = true
			// Simulated values have no noise, so benchstat can compare single runs.
			fmt.Fprintf(w, "Unit %s assume=exact", v.Unit)
			if v.Better != "" {
				fmt.Fprintf(w, " better=%s", v.Better)
			}
			fmt.Fprintln(w)
		}
		if len(b.Values) > 0 {
			lines = append(lines, line+"\n")
		}
	}
	_, err := io.WriteString(w, strings.Join(lines, ""))
	return err
}
