package reports

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/study/dedupsim"
)

// DedupDemo writes the example of the e-mail consumer: a table for each of its
// sections, of calls and answers. CSV has all calls in one.
func DedupDemo(w io.Writer, f Format, r *dedupsim.DemoResult) error {
	switch f {
	case JSON:
		return WriteJSON(w, r)
	case Bench:
		return errNoDedupBench
	case CSV:
		return dedupCalls(r).Write(w, f)
	}
	p := page{f: f}
	for i, section := range r.Sections {
		p.table(dedupSection(r, i, section))
	}
	p.list("what to look at", concerns(r.Warnings, r.Advice))
	return p.write(w)
}

func dedupSection(r *dedupsim.DemoResult, i int, s dedupsim.DemoSection) *Table {
	t := &Table{
		Title:   fmt.Sprintf("%d. %s (tick %d)", i+1, s.Title, s.Tick),
		Columns: []Column{{Name: "call"}, {Name: "answer"}},
	}
	for _, line := range s.Lines {
		t.Rows = append(t.Rows, []string{line.Call, line.Answer})
	}
	sent := "nothing"
	if len(s.SendLog) > 0 {
		var mails []string
		for _, mail := range s.SendLog {
			mails = append(mails, fmt.Sprintf("%s to %s", mail.EmailID, mail.Recipient))
		}
		sent = strings.Join(mails, ", ")
	}
	t.Notes = append(t.Notes, "sent so far: "+sent)
	if s.Why != "" {
		t.Notes = append(t.Notes, s.Why)
	}
	if i == len(r.Sections)-1 {
		t.Notes = append(t.Notes, fmt.Sprintf("the hot tier remembers for %d ticks. %s", r.Parameters.TTL, capital(modelledNote("the calls are played on the stores in ticks"))))
	}
	return t
}

// dedupCalls has a row for each call.
func dedupCalls(r *dedupsim.DemoResult) *Table {
	t := &Table{Columns: []Column{{Name: "section"}, {Name: "tick"}, {Name: "call"}, {Name: "answer"}}}
	for i, s := range r.Sections {
		for _, line := range s.Lines {
			t.Rows = append(t.Rows, []string{strconv.Itoa(i + 1), strconv.FormatInt(s.Tick, 10), line.Call, line.Answer})
		}
	}
	return t
}
