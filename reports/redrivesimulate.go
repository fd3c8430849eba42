package reports

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/study/redrive"
)

// RedriveSimulation writes what came of each redrive: what became of the records, what
// was applied twice or in the wrong order, and what live traffic met. CSV has a row for
// each tick of each redrive.
func RedriveSimulation(w io.Writer, f Format, r *redrive.Result) error {
	switch f {
	case JSON:
		return WriteJSON(w, r)
	case Bench:
		return errNoRedriveBench
	case CSV:
		return redriveSeries(r).Write(w, f)
	}
	p := page{f: f}
	p.table(redriveOutcomes(r, f))
	p.table(redriveEffects(r, f))
	if drains := redriveDrains(r); len(drains.Rows) > 0 {
		p.table(drains)
	}
	p.list("what to look at", concerns(r.Warnings, nil))
	return p.write(w)
}

// redriveOutcomes says what became of the records.
func redriveOutcomes(r *redrive.Result, f Format) *Table {
	t := &Table{Title: or(r.Scenario.Question, r.Scenario.Name), Columns: []Column{{Name: "redrive"}, {Name: "records", Right: true}}}
	shown := map[string]bool{} // what happened to none is left out
	for _, run := range r.Runs {
		for _, o := range run.Outcomes() {
			shown[o.Name] = shown[o.Name] || o.Records > 0
		}
	}
	for _, o := range r.Runs[0].Outcomes() {
		if shown[o.Name] {
			t.Columns = append(t.Columns, Column{Name: o.Name, Right: true})
		}
	}
	for _, run := range r.Runs {
		row := []string{run.Name, f.Count(run.Letters)}
		for _, o := range run.Outcomes() {
			if shown[o.Name] {
				row = append(row, f.Count(o.Records))
			}
		}
		t.Rows = append(t.Rows, row)
	}
	t.Notes = []string{"records: all that came into the queue, again if they bounced; the other columns add up to it"}
	if shown["superseded"] {
		t.Notes = append(t.Notes, "superseded: dropped for good, since a later message of the key was handled: right for states, wrong for payments")
	}
	return t
}

// redriveEffects says what the replay did to effects, order and live traffic. The share of
// success stands beside what it hides.
func redriveEffects(r *redrive.Result, f Format) *Table {
	t := &Table{
		Title: "what the replay did",
		Columns: []Column{
			{Name: "redrive"}, {Name: "success", Right: true}, {Name: "applied twice", Right: true}, {Name: "reordered", Right: true}, {Name: "inversions", Right: true}, {Name: "gaps", Right: true},
			{Name: "deepest", Right: true}, {Name: "oldest", Right: true}, {Name: "sent in", Right: true}, {Name: "lag", Right: true}, {Name: "added lag", Right: true}, {Name: "gone after", Right: true}, {Name: "first alert"},
		},
	}
	for _, run := range r.Runs {
		success, added, gone := "n/a", "·", "·"
		if run.Success != nil {
			success = f.Percent(*run.Success)
		}
		if worst := worstLag(run); worst.Max > 0 {
			added, gone = f.Count(int64(worst.Max)), ticksUntil(run, worst.LastTick, true)
		}
		t.Rows = append(t.Rows, []string{
			run.Name, success, twiceText(run, f), f.Count(run.Reordered), f.Count(run.Inversions), f.Count(run.Gaps),
			f.Count(int64(run.DepthMax)), plural(int64(run.OldestMax), "tick", "ticks"), sentIn(run), f.Count(int64(run.LagMax)), added, gone, firstAlert(run),
		})
	}
	t.Notes = []string{
		"success: share of the replays that did not bounce; it says nothing of what was applied twice",
		"reordered: messages for which a later one of their key was handled before; inversions: pairs in the wrong order; gaps: messages handled although an earlier one of their key was archived for good",
		"deepest, oldest: at the end of a tick, since the record came into the queue first; sent in: from the first approval to the last replay",
	}
	if r.Scenario.Topic.Capacity > 0 {
		t.Notes = append(t.Notes, "lag: of the partition that has it worst; added lag: more than without the replay, and gone so long after that began")
	} else { // whatever comes is handled in the next tick
		dropColumn(t, "lag")
		dropColumn(t, "added lag")
		dropColumn(t, "gone after")
	}
	if len(r.Runs[0].Alerts) == 0 {
		dropColumn(t, "first alert")
	}
	t.Notes = append(t.Notes, capital(modelledNote("the queue and its checks are real, traffic and time are not")))
	return t
}

// sentIn says how long the replay took, and that it is not over if it is not.
func sentIn(run *redrive.Run) string {
	last := len(run.Series) - 1
	for last >= 0 && run.Series[last].Sent == 0 {
		last--
	}
	if last < 0 || run.Begin == nil {
		return "·"
	}
	return ticksUntil(run, last, run.Waiting > 0)
}

// ticksUntil says how long something took from the first approval to its last tick: more
// than that if the run ended before it did.
func ticksUntil(run *redrive.Run, last int, goesOn bool) string {
	took := plural(int64(last+1-run.Begin.Tick), "tick", "ticks")
	if goesOn && last == len(run.Series)-1 {
		return "> " + took
	}
	return took
}

// worstLag returns the partition to whose lag the replay adds most.
func worstLag(run *redrive.Run) (worst redrive.AddedLag) {
	for _, added := range run.AddedLag {
		if added.Max > worst.Max {
			worst = added
		}
	}
	if run.Begin == nil {
		return redrive.AddedLag{}
	}
	return worst
}

// twiceText says how many messages were applied twice, and which of several effects.
func twiceText(run *redrive.Run, f Format) string {
	text := f.Count(run.Twice)
	if len(run.TwiceByStep) < 2 || run.Twice == 0 {
		return text
	}
	var steps []string
	for _, s := range run.TwiceByStep {
		steps = append(steps, s.Step+" "+f.Count(s.Messages))
	}
	return text + " (" + strings.Join(steps, ", ") + ")"
}

func firstAlert(run *redrive.Run) string {
	if len(run.Alerts) == 0 || run.Alerts[0].Tick == nil {
		return "none"
	}
	return fmt.Sprintf("%s, tick %d", run.Alerts[0].Name, *run.Alerts[0].Tick)
}

// redriveDrains has the arithmetic of what was approved first.
func redriveDrains(r *redrive.Result) *Table {
	t := &Table{
		Title: "how fast can it be sent?",
		Columns: []Column{
			{Name: "partition", Right: true}, {Name: "keys", Right: true}, {Name: "backlog", Right: true}, {Name: "live a tick", Right: true}, {Name: "headroom", Right: true}, {Name: "ticks to drain", Right: true},
		},
	}
	run := slices.MaxFunc(r.Runs, func(a, b *redrive.Run) int { return backlog(a) - backlog(b) })
	if backlog(run) == 0 || run.Drain.SafeRate == nil {
		return t
	}
	d := run.Drain
	for _, p := range d.Partitions {
		t.Rows = append(t.Rows, []string{fmt.Sprint(p.Partition), Count(int64(p.Keys)), Count(int64(p.Backlog)), thousandths(p.Live), orNone(p.Headroom), orNone(p.Ticks)})
	}
	safe := "no rate is safe: a partition with a backlog has nothing to spare"
	if d.SafeTicks != nil {
		safe = fmt.Sprintf("safe rate: %s messages a tick, for %s ticks", thousandths(*d.SafeRate), thousandths(*d.SafeTicks))
	}
	t.Notes = []string{
		safe + " (the least headroom ÷ share of the backlog)",
		"ticks to drain: if all is sent at once; " + modelledNote("by arithmetic, for what \""+run.Name+"\" approved first"),
	}
	return t
}

// backlog is how much a redrive approved first.
func backlog(run *redrive.Run) (records int) {
	if run.Drain != nil {
		for _, p := range run.Drain.Partitions {
			records += p.Backlog
		}
	}
	return records
}

func orNone(x *float64) string {
	if x == nil {
		return "none"
	}
	return thousandths(*x)
}

// redriveSeries has what to watch, tick by tick.
func redriveSeries(r *redrive.Result) *Table {
	t := &Table{}
	for _, name := range []string{"redrive", "tick", "depth", "oldestTicks", "oldestOriginTicks", "arrived", "baseline", "sent", "success", "lag", "addedLag", "retrying", "done", "archived"} {
		t.Columns = append(t.Columns, Column{Name: name})
	}
	for _, run := range r.Runs {
		for tick, p := range run.Series {
			success, added := "", 0
			if p.Success != nil {
				success = bare(*p.Success)
			}
			for _, lag := range p.AddedLags {
				added += lag
			}
			row := []string{run.Name, fmt.Sprint(tick)}
			for _, n := range []int64{p.Depth, int64(p.Oldest), int64(p.OldestOrigin), p.Arrived} {
				row = append(row, CSV.Count(n))
			}
			row = append(row, bare(r.Scenario.Alerts.Baseline), CSV.Count(p.Sent), success)
			for _, n := range []int64{p.Lag, int64(added), p.Retrying, p.Done, p.Archived} {
				row = append(row, CSV.Count(n))
			}
			t.Rows = append(t.Rows, row)
		}
	}
	return t
}

// RedriveScenarios lists scenarios with their questions.
func RedriveScenarios(w io.Writer, f Format, list []NamedText) error {
	if f == JSON {
		return WriteJSON(w, list)
	}
	t := &Table{Title: "redrive scenarios", Columns: []Column{{Name: "scenario"}, {Name: "question"}}}
	for _, s := range list {
		t.Rows = append(t.Rows, []string{s.Name, s.Text})
	}
	return t.Write(w, f)
}
