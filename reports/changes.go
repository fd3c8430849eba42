package reports

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
)

// changesTable has a row for each change during the run and each result, so that ways
// to make it stand below each other; nil if nothing changes.
func changesTable(o *bench.Outcome) *Table {
	t := &Table{
		Title: "What changes during the run cost",
		Columns: []Column{
			{Name: "strategy"}, {Name: "at", Right: true}, {Name: "change"}, {Name: "old records", Right: true}, {Name: "done after", Right: true},
			{Name: "reordered", Right: true}, {Name: "held", Right: true}, {Name: "pause", Right: true},
		},
	}
	for _, r := range o.Results {
		for _, c := range r.Changes {
			t.Rows = append(t.Rows, []string{
				rowName(o, r), Seconds(c.AtSeconds), changeName(c), Count(c.Backlog), Latency(c.BacklogSeconds),
				Count(int64(c.Reordered)), Count(int64(c.Held)), Latency(c.PauseSeconds),
			})
		}
	}
	if t.Rows == nil {
		return nil
	}
	entity := o.Info().Entity()
	note := "old records: sent before the change and not done by then; reordered: old records that a later one of their " + entity + " overtook"
	if slices.ContainsFunc(o.Results, func(r *bench.Result) bool { return r.Strategy != "key-hash" }) {
		note += " (without a change some would be, too, where a strategy splits keys)"
	}
	note += "; held: later records that wait for old ones, so that order is kept; pause: the longest that they do"
	if runsOf(o) > 1 {
		note += ". Of the first run"
	}
	t.Notes = []string{note}
	return t
}

// changeName says what changes.
func changeName(c bench.ChangeCost) string {
	var parts []string
	if c.Partitions > 0 {
		parts = append(parts, Plural(int64(c.Partitions), "partition"))
	}
	if c.Members > 0 {
		parts = append(parts, Plural(int64(c.Members), "member"))
	}
	if c.Assignor != "" {
		parts = append(parts, "assignor "+string(c.Assignor))
	}
	return strings.Join(parts, ", ")
}

// changeInWords says what a change costs under a migration.
func changeInWords(entity string, r *bench.Result, c bench.ChangeCost) string {
	text := fmt.Sprintf("%s%s from %s on: ", inFirstRun(r), changeName(c), Seconds(c.AtSeconds))
	if c.Backlog == 0 {
		return text + "nothing waited"
	}
	text += fmt.Sprintf("what waited is done %s later", Latency(c.BacklogSeconds))
	if c.Reordered > 0 {
		text += fmt.Sprintf(", %s of it after a later one of the same %s", Plural(int64(c.Reordered), "record"), entity)
	}
	switch {
	case c.Partitions == 0:
	case r.Migration == "drain-first":
		text += fmt.Sprintf("; for so long producers pause and hold %s", Plural(int64(c.Held), "record"))
	case r.Migration == "new-topic":
		text += "; for so long two topics are read"
		if c.Held > 0 {
			text += fmt.Sprintf(", and %s for old ones of their %s, up to %s", plural(int64(c.Held), "record waits", "records wait"), entity, Latency(c.PauseSeconds))
		}
	}
	return text
}
