package reports

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/study/dedupsim"
)

// DedupRace writes in how many orders of their steps consumers of one message apply
// its effect more than once, and one such order. CSV has a row for each protocol.
func DedupRace(w io.Writer, f Format, r *dedupsim.RaceResult) error {
	switch f {
	case JSON:
		return WriteJSON(w, r)
	case Bench:
		return errNoDedupBench
	case CSV:
		return dedupRaceTable(r, f).Write(w, f)
	}
	p := page{f: f}
	p.table(dedupRaceTable(r, f))
	for _, protocol := range r.Protocols {
		if protocol.Example != nil {
			p.table(dedupInterleaving(protocol))
		}
	}
	p.list("what to look at", concerns(r.Warnings, r.Advice))
	return p.write(w)
}

func dedupRaceTable(r *dedupsim.RaceResult, f Format) *Table {
	t := &Table{
		Title: fmt.Sprintf("one message, %s: %s", Plural(int64(r.Parameters.Consumers), "consumer"), Plural(r.Interleavings, "order")+" of their steps"),
		Columns: []Column{
			{Name: "protocol"}, {Name: "orders", Right: true}, {Name: "fail", Right: true}, {Name: "share", Right: true},
		},
		Notes: []string{"fail: the effect happens more than once, or never; one thread: each consumer takes both steps before the next begins, as most tests do"},
	}
	for times := range r.Parameters.Consumers {
		t.Columns = append(t.Columns, Column{Name: fmt.Sprintf("%d×", times+1), Key: fmt.Sprintf("applied%d", times+1), Right: true})
	}
	t.Columns = append(t.Columns, Column{Name: "one thread", Key: "sequential", Right: true}, Column{Name: "of which fail", Key: "sequentialFailing", Right: true})
	for _, p := range r.Protocols {
		row := []string{p.Name, f.Count(p.Interleavings), f.Count(p.Failing), f.Percent(p.FailingShare)}
		for _, n := range p.AppliedTimes {
			row = append(row, f.Count(n))
		}
		t.Rows = append(t.Rows, append(row, f.Count(p.Sequential), f.Count(p.SequentialFailing)))
		t.Notes = append(t.Notes, p.Name+": "+strings.Join(p.Steps, "; "))
	}
	t.Notes = append(t.Notes, modelledNote("every order of the steps is played once, on a store"))
	return t
}

// dedupInterleaving has a row for each step of an order.
func dedupInterleaving(p dedupsim.RaceProtocol) *Table {
	t := &Table{
		Title:   fmt.Sprintf("%s: an order in which the effect happens %s", p.Name, times(p.Example.Applied)),
		Columns: []Column{{Name: "step", Right: true}, {Name: "consumer"}, {Name: "what it does"}},
	}
	for i, words := range p.Example.Steps {
		consumer := "consumer " + strconv.Itoa(p.Example.Consumers[i])
		words = strings.TrimPrefix(strings.TrimPrefix(words, consumer), ": ")
		t.Rows = append(t.Rows, []string{strconv.Itoa(i + 1), consumer, strings.TrimSpace(words)})
	}
	return t
}

// times counts in words.
func times(n int) string {
	switch n {
	case 0:
		return "never"
	case 1:
		return "once"
	case 2:
		return "twice"
	}
	return fmt.Sprintf("%d times", n)
}
