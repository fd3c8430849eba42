package reports

import (
	"errors"
	"fmt"
	"io"

	"github.com/keyspread/keyspread/bench/study/rebuild"
)

// errNoRebuildBench is what writing a rebuild as [Bench] gives.
var errNoRebuildBench = errors.New("rebuilds have no benchmark format: want text, markdown, csv or json")

// Rebuild writes how long a read model takes to rebuild, which ways build the same one,
// and what a changefeed could build. What was measured stands apart, at the end. CSV has
// a row for each number of partitions.
func Rebuild(w io.Writer, f Format, r *rebuild.Result) error {
	switch f {
	case JSON:
		return WriteJSON(w, r)
	case Bench:
		return errNoRebuildBench
	case CSV:
		return rebuildTimes(r, f).Write(w, f)
	}
	p := page{f: f}
	p.table(rebuildTimes(r, f))
	p.table(rebuildWays(r, f))
	p.table(rebuildSources(&r.Feed, r.AsOf, f))
	p.list("what to look at", rebuildConcerns(r))
	if len(r.Timings) > 0 {
		p.table(rebuildTimed(r, f))
	}
	return p.write(w)
}

// rebuildTitle says what is rebuilt.
func rebuildTitle(r *rebuild.Result) string {
	return fmt.Sprintf("%s: a new read model replays %s of %s events, %s back", r.Scenario, Count(r.Backlog), Count(r.Events), rebuild.Days(r.BackDays))
}

// rebuildTimes has a row for each number of partitions.
func rebuildTimes(r *rebuild.Result, f Format) *Table {
	t := &Table{
		Title: rebuildTitle(r),
		Columns: []Column{
			{Name: "partitions", Right: true}, {Name: "time", Key: "seconds", Right: true},
			{Name: "caught up", Key: "catchUpSeconds", Right: true},
			{Name: "speed-up", Key: "speedUp", Right: true}, {Name: "at most", Key: "speedUpBound", Right: true},
			{Name: "hottest", Key: "hottest", Right: true}, {Name: "its events", Key: "hottestEvents", Right: true},
		},
		Notes: []string{
			fmt.Sprintf("time: events of the hottest partition / %s, which one worker writes to the read model, whose database must take that from all partitions at once; caught up: the same while %s come in, which go to the hottest partition in proportion. Modelled", perSecond(r.Rate), perSecond(float64(int64(r.Live*1000))/1000)),
			fmt.Sprintf("%s has %s of the events, and one worker replays them in order: no number of partitions gains more than %s", r.HottestEntity, Percent(r.HottestShare), Ratio(1/r.HottestShare)),
		},
	}
	for _, x := range r.Times {
		caughtUp := "never"
		switch {
		case x.CatchUpSeconds != nil:
			caughtUp = f.seconds(*x.CatchUpSeconds)
		case f == CSV:
			caughtUp = ""
		}
		hottest := fmt.Sprintf("partition %d", x.Hottest)
		if f == CSV {
			hottest = f.Count(int64(x.Hottest))
		}
		t.Rows = append(t.Rows, []string{
			f.Count(int64(x.Partitions)), f.seconds(x.Seconds), caughtUp, f.Ratio(x.SpeedUp), f.Ratio(x.SpeedUpBound), hottest, f.Count(x.HottestEvents),
		})
	}
	return t
}

// seconds returns a time for a cell of the format.
func (f Format) seconds(s float64) string {
	if f == CSV {
		return bare(s)
	}
	return Seconds(s)
}

// rebuildWays has a row for each way to rebuild.
func rebuildWays(r *rebuild.Result, f Format) *Table {
	t := &Table{
		Title: fmt.Sprintf("which ways build the same read model? %s on %s, really replayed", Plural(int64(r.Replayed), "modelled event"), Plural(int64(r.Partitions), "partition")),
		Columns: []Column{
			{Name: "rebuilt"}, {Name: "the same"}, {Name: "wrong entities", Right: true}, {Name: "applied", Right: true},
			{Name: "left out", Right: true}, {Name: "upcasts", Right: true}, {Name: "unreadable", Right: true}, {Name: "effects held back", Right: true},
		},
		Notes: []string{"the same: the digest of all entities and their states is that of the first row, and an entity on two partitions has two halves of a state; left out: events that came again; effects held back: e-mails and the like, which a replay that is not told to rebuild sends again"},
	}
	for _, x := range r.Replays {
		same := "yes"
		switch {
		case x.Refused != "":
			same = "refused"
			t.Notes = append(t.Notes, x.Name+": "+x.Refused)
		case x.Wrong > 0:
			same = "NO"
		}
		t.Rows = append(t.Rows, []string{
			x.Name, same, f.Count(int64(x.Wrong)), f.Count(x.Applied), f.Count(x.Repeated), f.Count(x.Upcasts), f.Count(x.Unreadable), f.Count(x.Suppressed),
		})
	}
	return t
}

// rebuildSources sets side by side what an event log and a changefeed have.
func rebuildSources(feed *rebuild.FeedResult, asOf []rebuild.AsOf, f Format) *Table {
	c := feed.Coverage
	t := &Table{
		Title:   "what can a read model be built of? (modelled)",
		Columns: []Column{{Name: "of what it needs"}, {Name: rebuild.EventLog, Right: true}, {Name: fmt.Sprintf("%s of %s", rebuild.ChangeFeed, rebuild.Days(feed.RetentionDays)), Right: true}},
		Rows: [][]string{
			{"rows as they are now", f.Percent(1), f.Percent(c.CurrentState)},
			{"every change of a row", f.Percent(1), f.rareShare(c.History)},
			{"why it happened", f.Percent(1), f.rareShare(c.Intent)},
		},
	}
	for _, a := range asOf {
		answer := "unavailable"
		switch rows := a.Answered + a.Unavailable + a.Wrong; {
		case rows == 0:
			answer = "no row yet"
		case a.Answered > 0:
			answer = f.Percent(float64(a.Answered) / float64(rows))
		}
		t.Rows = append(t.Rows, []string{fmt.Sprintf("rows as they were %s ago", rebuild.Days(a.DaysAgo)), f.Percent(1), answer})
	}
	t.Rows = append(t.Rows, []string{"consumers that changes of the table break", "0", f.Count(int64(feed.Broken))})
	return t
}

// rebuildConcerns are what the tables do not say.
func rebuildConcerns(r *rebuild.Result) []string {
	lines := []string{feedLoss(&r.Feed)}
	for _, c := range r.Feed.SchemaChanges {
		if c.Consumers > 0 {
			lines = append(lines, fmt.Sprintf("after %s, %s of column %s breaks %s of the changefeed; a nullable column more breaks none", rebuild.Days(c.AtDays), c.Change, c.Column, Plural(int64(c.Consumers), "consumer")))
		}
	}
	if p := r.Repartition; p != nil {
		lines = append(lines, fmt.Sprintf("%d → %d partitions: %s of %s entities move, so that %s are copied to a new topic and %s rebuilt, each in %s",
			p.From, p.To, Count(int64(p.EntitiesMoved)), Count(int64(p.Entities)), Plural(p.EventsCopied, "event"), Plural(int64(p.ReadModels), "read model"), Seconds(p.Seconds)))
	}
	for _, w := range r.Warnings {
		lines = append(lines, "warning: "+w)
	}
	return lines
}

// feedLoss says what changes of rows do not tell, were they all kept.
func feedLoss(feed *rebuild.FeedResult) string {
	i := feed.Intents
	return fmt.Sprintf("a changefeed that kept everything would still not tell why for %s of %s events: %s changed no row, and the others are %s (%s bits are missing for each)",
		Count(i.Lost), Count(i.Events), Count(i.Events-i.Visible), Plural(int64(i.Kinds), "kind")+" of change", thousandths(i.Bits))
}

// rebuildTimed has what was measured.
func rebuildTimed(r *rebuild.Result, f Format) *Table {
	t := &Table{
		Title:   "measured: the same replay in memory, without a database",
		Columns: []Column{{Name: "workers", Right: true}, {Name: "processors", Right: true}, {Name: "events", Right: true}, {Name: "time", Right: true}, {Name: "all events, modelled from it", Right: true}},
	}
	for _, x := range r.Timings {
		t.Rows = append(t.Rows, []string{f.Count(int64(x.Workers)), f.Count(int64(x.Processors)), f.Count(x.Events), Seconds(x.Seconds), Seconds(x.BacklogSeconds)})
	}
	return t
}

// RebuildAdvice writes which of event log and changefeed fits, and why. CSV has a row
// for each rule that fired.
func RebuildAdvice(w io.Writer, f Format, a *rebuild.Advice) error {
	switch f {
	case JSON:
		return WriteJSON(w, a)
	case Bench:
		return errNoRebuildBench
	}
	rules := &Table{Title: adviceTitle(a), Columns: []Column{{Name: "speaks for"}, {Name: "because"}}}
	for _, r := range a.Rules {
		rules.Rows = append(rules.Rows, []string{r.For, r.Because})
	}
	if f == CSV {
		return rules.Write(w, f)
	}
	p := page{f: f}
	p.table(rules)
	p.table(rebuildSources(&a.Feed, nil, f))
	p.table(rebuildCosts(a))
	return p.write(w)
}

func adviceTitle(a *rebuild.Advice) string {
	fits, otherwise := "a changefeed fits", ", if you "
	if a.Fits == rebuild.EventLog {
		fits, otherwise = "an event log fits", "; a changefeed would do if you "
	}
	title := a.Scenario + ": " + fits
	for i, remedy := range a.Remedies {
		switch {
		case i == 0:
			title += otherwise
		case i == len(a.Remedies)-1:
			title += " and "
		default:
			title += ", "
		}
		title += remedy
	}
	return title
}

// rebuildCosts has what each of the two asks of those who run it.
func rebuildCosts(a *rebuild.Advice) *Table {
	c := a.Costs
	return &Table{
		Title:   "what has to be looked after?",
		Columns: []Column{{Name: rebuild.EventLog}, {Name: rebuild.ChangeFeed}},
		Rows: [][]string{
			{fmt.Sprintf("a store that only grows, %s so far, with its backups", Plural(c.StoredEvents, "event")), fmt.Sprintf("a connector, and a source log kept for %s", rebuild.Days(a.Feed.RetentionDays))},
			{fmt.Sprintf("%s, and one more for each new version of events", Plural(int64(c.Upcasters), "upcaster")), fmt.Sprintf("%s to mend after changes of the table", Plural(int64(a.Feed.Broken), "consumer"))},
			{fmt.Sprintf("%s with snapshots and checkpoints; about %s in %s", Plural(int64(c.ReadModels), "projection"), Plural(int64(c.Rebuilds+0.5), "replay"), rebuild.Days(c.BackDays)), "a fresh snapshot of all rows whenever the source log was purged too soon"},
		},
		Notes: []string{"modelled from the scenario"},
	}
}
