package reports

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/study/dedupsim"
)

// DedupCrash writes what becomes of a message whose first delivery crashes: a row for
// each run, a column for each policy, the story of each run that ends badly, and which
// store survives what. CSV has a row for each run of each policy.
func DedupCrash(w io.Writer, f Format, r *dedupsim.CrashResult) error {
	switch f {
	case JSON:
		return WriteJSON(w, r)
	case Bench:
		return errNoDedupBench
	case CSV:
		return dedupCrashRuns(r).Write(w, f)
	}
	p := page{f: f}
	p.table(dedupPolicies(r, f))
	p.table(dedupMatrix(r, f))
	for _, policy := range crashPolicies(r) {
		p.list(policy.Name+": what happens in the runs that are not once", dedupStories(policy))
	}
	if len(r.Choices) > 0 {
		p.table(dedupChoices(r))
	}
	p.list("what to look at", concerns(r.Warnings, r.Advice))
	return p.write(w)
}

// crashPolicies returns the policies and, after them, what a lease that outlives all
// deliveries does to one of them.
func crashPolicies(r *dedupsim.CrashResult) []dedupsim.CrashPolicy {
	if r.LongLease.Runs == 0 {
		return r.Policies
	}
	return append(slices.Clone(r.Policies), r.LongLease)
}

func dedupPolicies(r *dedupsim.CrashResult, f Format) *Table {
	c := r.Parameters
	t := &Table{
		Title: fmt.Sprintf("one message is delivered at tick 0 and crashes; TTL %d and lease %d ticks: each holds to the end of its last tick and is over after it, not at it", c.TTL, c.Lease),
		Columns: []Column{
			{Name: "policy"}, {Name: "runs", Right: true}, {Name: "once", Right: true}, {Name: "lost", Right: true},
			{Name: "duplicate", Right: true}, {Name: "stuck", Right: true}, {Name: "rule"},
		},
	}
	for _, p := range crashPolicies(r) {
		t.Rows = append(t.Rows, []string{
			p.Name, f.Count(int64(p.Runs)), f.Count(int64(p.Once)), f.Count(int64(p.Lost)), f.Count(int64(p.Duplicate)), f.Count(int64(p.Stuck)), p.Rule,
		})
	}
	return t
}

// A crashCell is a run without its policy.
type crashCell struct {
	crashAt, redeliveries string
	hotLost               bool
}

func crashCellOf(c dedupsim.CrashRun) crashCell {
	return crashCell{c.CrashAt, tickList(c.Redeliveries), c.HotLost}
}

// dedupMatrix has the runs of all policies side by side.
func dedupMatrix(r *dedupsim.CrashResult, f Format) *Table {
	t := &Table{
		Title:   "what becomes of the message",
		Columns: []Column{{Name: "crashes"}, {Name: "comes again at"}, {Name: "hot tier"}},
		Notes:   []string{"once: applied once and acknowledged; LOST: acknowledged, never applied; DUPLICATE: applied again; STUCK: still waits at the end; hot tier lost: it is empty from just before the first redelivery on. " + capital(modelledNote("each run is played on the stores in ticks"))},
	}
	var cells []crashCell
	policies := crashPolicies(r)
	verdicts := make([]map[crashCell]string, len(policies))
	for i, policy := range policies {
		t.Columns = append(t.Columns, Column{Name: policy.Name})
		verdicts[i] = map[crashCell]string{}
		for _, run := range policy.Cells {
			cell := crashCellOf(run)
			if !slices.Contains(cells, cell) {
				cells = append(cells, cell)
			}
			verdicts[i][cell] = run.Verdict
		}
	}
	before := ""
	for _, cell := range cells {
		crashes, hot := stepInWords(cell.crashAt), "kept"
		if crashes == before && f == Text { // said once for each block
			crashes = ""
		}
		before = cell.crashAt
		if cell.hotLost {
			hot = "lost"
		}
		row := []string{crashes, cell.redeliveries, hot}
		for i := range policies {
			verdict, played := verdicts[i][cell]
			if !played {
				verdict = "·"
			}
			row = append(row, f.loud(verdict))
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}

// stepInWords reads before-claim as before claim.
func stepInWords(step string) string { return strings.ReplaceAll(step, "-", " ") }

// capital begins a sentence.
func capital(s string) string { return strings.ToUpper(s[:1]) + s[1:] }

// dedupStories tells the runs that do not end well, of those that crash at one step
// and end alike the first.
func dedupStories(p dedupsim.CrashPolicy) []string {
	type kind struct{ verdict, crashAt string }
	var lines []string
	var kinds []kind
	for i, run := range p.Cells {
		k := kind{run.Verdict, run.CrashAt}
		if run.Verdict == "once" || len(run.Log) == 0 || slices.Contains(kinds, k) {
			continue
		}
		kinds = append(kinds, k)
		hot, more := "hot tier kept", ""
		if run.HotLost {
			hot = "hot tier lost"
		}
		if n := countCells(p.Cells[i+1:], run.Verdict, run.CrashAt); n > 0 {
			more = fmt.Sprintf(" (and %s like it)", Plural(int64(n), "run"))
		}
		lines = append(lines, fmt.Sprintf("%s, crashes %s, again at %s, %s%s: %s",
			run.Verdict, stepInWords(run.CrashAt), tickList(run.Redeliveries), hot, more, strings.Join(run.Log, "; ")))
	}
	return lines
}

func countCells(cells []dedupsim.CrashRun, verdict, crashAt string) int {
	n := 0
	for _, c := range cells {
		if c.Verdict == verdict && c.CrashAt == crashAt {
			n++
		}
	}
	return n
}

// dedupChoices has a row for each danger and a column for each store.
func dedupChoices(r *dedupsim.CrashResult) *Table {
	t := &Table{Title: "which store survives what", Columns: []Column{{Name: "danger"}}}
	var dangers []string
	for _, choice := range r.Choices {
		t.Columns = append(t.Columns, Column{Name: choice.Store})
		for _, s := range choice.Survives {
			dangers = append(dangers, s.Failure)
		}
		t.Notes = append(t.Notes, fmt.Sprintf("%s: for %s; latency: %s; expires: %s", choice.Store, choice.UseWhen, choice.Latency, choice.Expiry))
	}
	for _, danger := range unique(dangers) {
		row := []string{danger}
		for _, choice := range r.Choices {
			at := slices.IndexFunc(choice.Survives, func(s dedupsim.Survival) bool { return s.Failure == danger })
			if at < 0 {
				row = append(row, "·")
				continue
			}
			row = append(row, choice.Survives[at].Answer)
		}
		t.Rows = append(t.Rows, row)
	}
	best := []string{"at best as"}
	for _, choice := range r.Choices {
		best = append(best, choice.Policy)
	}
	t.Rows = append(t.Rows, best)
	return t
}

// dedupCrashRuns has a row for each run of each policy.
func dedupCrashRuns(r *dedupsim.CrashResult) *Table {
	t := &Table{Columns: []Column{
		{Name: "policy"}, {Name: "crashAt"}, {Name: "redeliveries"}, {Name: "hotLost"}, {Name: "verdict"}, {Name: "applied"}, {Name: "ackedAt"},
	}}
	for _, policy := range crashPolicies(r) {
		for _, run := range policy.Cells {
			acked := ""
			if run.AckedAt != nil {
				acked = CSV.Count(*run.AckedAt)
			}
			t.Rows = append(t.Rows, []string{
				policy.Name, run.CrashAt, tickList(run.Redeliveries), fmt.Sprint(run.HotLost), run.Verdict, CSV.Count(int64(run.Applied)), acked,
			})
		}
	}
	return t
}
