package comparecmd

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// A report is the JSON output of the compare command. The view fills in Schema and Basis.
type report struct {
	Schema string `json:"schema"`
	Basis  string `json:"basis"`
	// Base is nil if the results come from two files.
	Base *Base `json:"base,omitempty"`
	*Comparison
}

// view shows how benchmarks have changed. Each time, allocation count, byte count and exact metric becomes a check.
func view(s *report) *document.Document {
	var csv document.Table
	s.Schema = layout.Schema("compare")
	s.Basis = "measured"
	d := &document.Document{
		Title: "Benchmark comparison", Result: s, Rows: csv.Each, Findings: words.Findings(remedy.All, s.Findings),
		Basis: "Measured.",
	}
	if s.Machine != "" {
		d.Basis = fmt.Sprintf("Measured on %s.", s.Machine)
	}
	isMeasured := func(b Change) bool { return b.Time != nil || b.Allocs != nil }
	if s.Base == nil && !slices.ContainsFunc(s.Benchmarks, isMeasured) { // as in two outputs of simulate --format bench
		s.Basis = "simulated"
		d.Basis = "Simulated: the files have only exact metrics."
	}
	if s.Base != nil {
		d.Basis = fmt.Sprintf("Measured against %s on %s.", s.Base, s.Machine)
	}
	chart := &document.Chart{
		Name: "compare", X: layout.Axis("time relative to the base", units.KindRatio),
		Subtitle: "Measured: the ratio, the middle half of the runs, and the limit (dashed)", Limit: 1 + s.Threshold,
	}
	table, names := d.Table(""), changeNames(s.Benchmarks)
	var failed, inconclusive int
	for i, b := range s.Benchmarks {
		result, checks := judgeChange(names[i], b)
		if t := b.Time; t != nil && t.Verdict == Inconclusive {
			noisy := finding.Finding{Code: NoisyBenchmark, Subject: names[i], Value: t.Ratio, Limit: t.P}
			d.Findings = append(d.Findings, words.Findings(remedy.All, []finding.Finding{noisy})...)
		}
		if slices.ContainsFunc(checks, func(f document.Check) bool { return f.Status == document.Skipped }) {
			inconclusive++
		}
		if slices.ContainsFunc(checks, func(f document.Check) bool { return f.Status == document.Failed }) {
			result, failed = "FAIL", failed+1
		}
		d.Checks = append(d.Checks, checks...)
		timed, counted := b.Time != nil, b.Allocs != nil
		t, a := cmp.Or(b.Time, new(Time)), cmp.Or(b.Allocs, new(Allocs))
		sized, size := b.Bytes != nil, cmp.Or(b.Bytes, new(Allocs))
		table.Add(cell.Text("benchmark", names[i]), cell.Seconds("base", t.BaseSeconds).If(timed),
			cell.Seconds("head", t.HeadSeconds).If(timed), cell.Ratio("ratio", t.Ratio).If(timed),
			cell.Number("p", t.P).If(timed).Verbose(), cell.Count("runs", t.Runs).If(timed).Verbose(),
			cell.Text("allocs", allocsText(a)).If(counted), cell.Text("bytes", allocsText(size)).If(sized).Verbose(),
			cell.Text("result", result))
		csv.Add(cell.Text("package", b.Package), cell.Text("benchmark", b.Name),
			cell.Number("baseSeconds", t.BaseSeconds).If(timed),
			cell.Number("headSeconds", t.HeadSeconds).If(timed), cell.Number("ratio", t.Ratio).If(timed),
			cell.Number("p", t.P).If(timed), cell.Text("verdict", t.Verdict),
			cell.Number("baseAllocs", a.Base).If(counted), cell.Number("headAllocs", a.Head).If(counted),
			cell.Bool("allocsIncreased", a.Increased).If(counted), cell.Number("baseBytes", size.Base).If(sized),
			cell.Number("headBytes", size.Head).If(sized), cell.Bool("bytesIncreased", size.Increased).If(sized))
		if timed {
			dot := document.Dot{Name: names[i], Value: t.Ratio, Low: t.LowRatio, High: t.HighRatio}
			chart.Dots = append(chart.Dots, dot)
		}
	}
	for _, f := range words.Findings(remedy.All, s.Findings) {
		skipped := document.Check{Subject: "benchmarks", Rule: string(f.Code), Status: document.Skipped, Message: f.Text}
		d.Checks = append(d.Checks, skipped)
	}
	d.Summarize("%s.", verdict(len(names), failed, inconclusive))
	layout.MentionSkipped(d)
	chart.Title = strings.TrimSuffix(d.Summary[0], ".")
	for _, f := range d.Checks {
		// An inconclusive time has a warning of its own.
		inconclusiveMemory := f.Status == document.Skipped && (f.Rule == "allocs" || f.Rule == "bytes")
		if f.Status == document.Failed || inconclusiveMemory {
			d.Summarize("%s: %s", f.Subject, f.Message)
		}
	}
	if s.hasTimes() {
		d.Note("A benchmark fails if it allocates more, or if it is over %s slower with p < %g.",
			units.FormatLimit(s.Threshold), alpha)
	} else {
		d.Note("Times were not compared.")
	}
	if slices.ContainsFunc(s.Benchmarks, func(b Change) bool { return b.Exact != nil }) {
		d.Note("A benchmark fails if an exact metric, such as a simulated one, worsens by over %s.",
			units.FormatLimit(exactTolerance))
	}
	if slices.ContainsFunc(s.Benchmarks, func(b Change) bool { return b.Time != nil && b.Time.Paired }) {
		d.Note("The times are medians. Base and head ran in turns, and the ratio comes from those pairs of runs.")
	}
	// A chart has a limited number of rows, so the slowest come first.
	slices.SortStableFunc(chart.Dots, func(a, b document.Dot) int { return cmp.Compare(b.Value, a.Value) })
	d.AddChart(chart)
	return d
}

// verdict answers whether any of the benchmarks has regressed.
func verdict(benchmarks, failed, inconclusive int) string {
	all := units.Plural(benchmarks, "benchmark")
	switch {
	case benchmarks == 0:
		return "Nothing was compared, because all benchmarks are new"
	case failed > 0:
		return fmt.Sprintf("%d of %s regressed", failed, all)
	case inconclusive > 0:
		return fmt.Sprintf("%d of %s may have regressed, but the runs cannot confirm it", inconclusive, all)
	}
	return "No regression was found in " + all
}

func allocsText(a *Allocs) string {
	base, head := units.FormatCount(int64(a.Base)), units.FormatCount(int64(a.Head))
	if base == head {
		return head
	}
	return base + " → " + head
}

// changeNames adds the package to a name only if several benchmarks have that name.
func changeNames(all []Change) (names []string) {
	uses := map[string]int{}
	for _, b := range all {
		uses[b.Name]++
	}
	for _, b := range all {
		if uses[b.Name] > 1 {
			b.Name = path.Join(b.Package, b.Name)
		}
		names = append(names, b.Name)
	}
	return names
}

// judgeChange returns the checks for a benchmark, and its result in case none of them has failed.
func judgeChange(name string, b Change) (result string, checks []document.Check) {
	result = "pass"
	if t := b.Time; t != nil {
		f := document.Check{Subject: name, Rule: "time", Message: fmt.Sprintf("It takes %s the time (p = %.2g).",
			units.FormatRatio(t.Ratio), t.P)}
		switch t.Verdict {
		case Slower:
			f.Status = document.Failed
		case Inconclusive:
			f.Status, result = document.Skipped, "inconclusive"
			f.Message += " To confirm this, use more runs or a quieter machine."
		case Faster:
			result = "faster"
		}
		checks = append(checks, f)
	}
	judge := func(rule, noun string, a *Allocs) {
		if a == nil {
			return
		}
		f := document.Check{Subject: name, Rule: rule, Message: fmt.Sprintf(
			"%s per operation went from %s to %s.", noun,
			units.FormatCount(int64(a.Base)), units.FormatCount(int64(a.Head)))}
		if a.Increased {
			f.Status = document.Failed
		} else if a.Inconclusive {
			f.Status, result = document.Skipped, "inconclusive"
			f.Message += " To confirm this, use more runs, and call b.ResetTimer after any setup."
		}
		checks = append(checks, f)
	}
	judge("allocs", "Allocations", b.Allocs)
	judge("bytes", "Bytes", b.Bytes)
	for _, e := range b.Exact {
		f := document.Check{Subject: name, Rule: e.Unit}
		f.Message = fmt.Sprintf("The exact metric %s went from %g to %g.", e.Unit, e.Base, e.Head)
		if e.Worsened {
			f.Status = document.Failed
		}
		checks = append(checks, f)
	}
	return result, checks
}
