package redrivecmd

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// StatusView shows the depth, ages, arrival rate, replay success and failure classes of a dead-letter topic.
// Unresolved records that the topic may soon delete fail a check.
func StatusView(flags remedy.Flags, s *Status) *document.Document {
	head := *s
	head.Records = nil
	d := &document.Document{
		Title: "Dead letters: " + s.Topic, Result: streamRecords(head, s.Records), Findings: words.Findings(flags, s.Findings),
		Basis: describeBasis(s.Basis, s.Topic, s.Journal),
	}
	gauge := func(name, help string, value float64, labels ...string) {
		g := document.Gauge{
			Name: "keyspread_dlt_" + name, Help: help, Value: value, Labels: map[string]string{"topic": s.Topic},
		}
		for pair := range slices.Chunk(labels, 2) {
			g.Labels[pair[0]] = pair[1]
		}
		d.Gauges = append(d.Gauges, g)
	}

	oldest, oldestProduced := s.oldest(s.Records)
	d.Summarize("Topic %s has %s.", s.Topic, units.Plural(len(s.Records), "unresolved record"))
	if oldest != nil {
		d.Summarize("The oldest failed %s ago.", units.FormatSeconds(*oldest))
	}
	if r := s.Retention; r != nil {
		describeRetention(d, s)
		gauge("at_risk", "1 if the topic may delete an unresolved record within two days, and otherwise 0.",
			map[bool]float64{true: 1}[r.AtRisk])
		if r.FirstLoss != 0 {
			gauge("first_loss_timestamp_seconds", "Unix time at which retention.ms ends for the first unresolved record.",
				time.Duration(r.FirstLoss).Seconds())
		}
	}
	if s.Expired > 0 {
		d.Summarize("Up to %s expired without a decision in the journal.", units.Plural(s.Expired, "more record"))
	}
	arrivalRate := float64(s.Arrivals) / s.WindowSeconds
	d.Summarize("In the last %s, %s arrived (%s).", units.Duration(s.WindowSeconds*float64(time.Second)),
		units.Plural(s.Arrivals, "record"), units.Rate{PerSecond: arrivalRate}.InWords())
	gauge("depth", "Records that are quarantined, approved or unsafe.", float64(len(s.Records)))
	gauge("oldest_age_seconds", "Time since the first failure of the oldest unresolved record.", *cmp.Or(oldest, new(0.0)))
	gauge("oldest_produced_age_seconds", "Time since the oldest unresolved record was produced.",
		*cmp.Or(oldestProduced, new(0.0)))
	gauge("expired_records", "Upper bound of the records that the topic deleted while they were unresolved.", float64(s.Expired))
	gauge("arrivals_per_second", "Arrival rate over the last hour.", arrivalRate)

	classes := layout.GroupBy(s.Records, func(p *Pending) string { return p.Group + "\x00" + string(p.Class) })
	describeClasses(d, s, classes)
	for _, same := range classes {
		gauge("class_depth", "Unresolved records by consumer group and failure class.", float64(len(same)),
			"group", same[0].Group, "class", string(same[0].Class))
	}
	streamTable(d, "Unresolved records", s.Records, func(p *Pending) document.Row {
		return document.Row{
			cell.Text("id", p.ID), cell.Text("state", p.State), cell.Text("class", p.Class), cell.Text("key", p.Key.Reveal()),
			cell.Text("error", firstLine(p.Error, 80)),
		}
	})
	d.Rows = streamRows(s.Records, func(p *Pending) document.Row {
		return document.Row{
			cell.Text("id", p.ID), cell.Text("state", p.State), cell.Text("topic", p.Topic), cell.Text("group", p.Group),
			cell.Text("class", p.Class), cell.Text("error", p.Error), cell.Text("failed", p.Failed.String()).If(p.Failed != 0),
			cell.Text("produced", p.Produced.String()).If(p.Produced != 0), cell.Count("replays", p.Replays),
			cell.Text("key", p.Key.Reveal()),
		}
	})

	if s.Journal == "" {
		d.Note("Without a journal, records that were replayed or archived also count as unresolved.")
	} else {
		states := d.Table("")
		for _, state := range slices.Sorted(maps.Keys(s.States)) {
			states.Add(cell.Text("state", state), cell.Count("records", s.States[state]))
			gauge("records", "Records by state.", float64(s.States[state]), "state", state)
		}
		describeUnsafe(d, s.Records)
		describeJournal(d, s)
	}
	bounced := s.States[journal.Bounced.String()]
	if sent := bounced + s.States[Replayed] + s.States[journal.Transformed.String()]; sent > 0 {
		d.Note("So far, %s of %s failed again.", units.FormatCount(bounced), units.Plural(sent, "replayed record"))
		if success, known := describeReplays(d, s.Replays, sent); known {
			gauge("replay_success_ratio", "Share of the checked replays that were applied. It does not reveal duplicates.",
				success)
		}
	}
	d.Explain("A record is unresolved if it is quarantined, approved but not yet replayed, or unsafe.")
	d.Explain("A failed replay keeps the time of its first failure.")
	return d
}

// describeReplays returns the share of the checked replays that were applied, unless none was checked.
func describeReplays(d *document.Document, r *Replays, sent int64) (success float64, known bool) {
	if r == nil {
		d.Note("To see how many were applied, add the consumer's store, as in --store redis://HOST:6379/0.")
		return 0, false
	}
	if r.Checked > 0 {
		success = words.Fraction(r.Applied, r.Checked)
		d.Note("Replay success is %s: the store shows %s of %s as applied. This figure does not reveal duplicates.",
			units.FormatPercent(success), units.FormatCount(r.Applied), units.Plural(r.Checked, "replay"))
	}
	if len(r.Missing) > 0 {
		d.Note("The handler has skipped or not yet received %s, such as %s. --format json lists all.",
			units.Plural(len(r.Missing), "replay"), r.Missing[0])
	}
	if r.Checked < sent {
		d.Note("The check left out %s. It needs the dead letter, its dedup key (see --key), and its consumer's store "+
			"within the TTL.", units.Plural(sent-r.Checked, "replay"))
	}
	return success, r.Checked > 0
}

func describeBasis(basis, topic, journal string) string {
	if basis == "simulated" {
		return fmt.Sprintf("Simulated: the demo topic %s has synthetic records.", topic)
	}
	if journal == "" {
		return fmt.Sprintf("Measured in topic %s.", topic)
	}
	return fmt.Sprintf("Measured in topic %s and %s.", topic, journal)
}

// describeUnsafe lists the oldest unsafe records with their dedup keys.
func describeUnsafe(d *document.Document, records []*Pending) {
	const maxRows = 3 // CSV has all of them.
	table := d.Table("")
	var unsafe, keyless int
	for _, p := range records {
		if p.State != journal.Unsafe.String() {
			continue
		}
		unsafe++
		if p.Key.IsZero() {
			keyless++
		}
		if unsafe <= maxRows {
			table.Add(cell.Text("unsafe record", p.ID), cell.Text("dedup key", p.Key.Reveal()))
		}
	}
	switch {
	case keyless > 0:
		d.Note("Found no dedup key for %s; name its field, as in --key value:id.", units.Plural(keyless, "unsafe record"))
	case unsafe > maxRows:
		d.Note("--format csv lists the keys of all %s.", units.Plural(unsafe, "unsafe record"))
	}
}

// describeJournal adds what an audit needs.
func describeJournal(d *document.Document, s *Status) {
	streamTable(d, "Records that were not replayed", s.Archived, func(a Archived) document.Row {
		original := fmt.Sprintf("%s/%d/%d", a.Original.Topic, a.Original.Partition, a.Original.Offset)
		return document.Row{
			cell.Text("id", a.ID), cell.Text("state", a.State), cell.Text("produced", a.Produced.String()).If(a.Produced != 0),
			cell.Text("original", original).If(a.Original.Topic != ""), cell.Text("key", a.Key.Reveal()).If(!a.Key.IsZero()),
			cell.Text("by", a.By), cell.Text("reason", a.Reason),
		}
	})
	d.Note("The journal is intact.")
	if s.TornBytes > 0 {
		d.Note("An unfinished write of %s at its end was ignored.", units.Plural(s.TornBytes, "byte"))
	}
	d.Explain("The journal's last hash is %s.", s.Chain)
	d.Explain("Store the hash elsewhere to detect a later rewrite of the journal.")
}

// firstLine shortens an error message to width characters. It keeps both ends, because a wrapped error ends with its cause.
func firstLine(message string, width int) string {
	line, _, _ := strings.Cut(message, "\n")
	if runes := []rune(line); len(runes) > width {
		head := width / 3
		tail := width - head - 1
		return string(runes[:head]) + "…" + string(runes[len(runes)-tail:])
	}
	return line
}

// ResultView shows what approve, archive or run did. Records that a run leaves unresolved fail a check.
func ResultView(flags remedy.Flags, r *Result) *document.Document {
	head := *r
	head.Records = nil
	d := &document.Document{
		Title: "Redrive: " + r.Topic, Result: streamRecords(head, r.Records), Findings: words.Findings(flags, r.Findings),
		Basis: describeBasis(r.Basis, r.Topic, ""),
	}
	switch {
	case r.Action == SettleWaiting:
		describeWaiting(d, r)
	case r.Action != Run:
		summarizeDecision(d, r)
		summary := d.Table("")
		byClass := func(o *Outcome) string { return o.Group + "\x00" + string(o.Class) }
		for _, same := range layout.GroupBy(r.Records, byClass) {
			summary.Add(cell.Text("group", same[0].Group), cell.Text("class", same[0].Class), cell.Count("records", len(same)))
		}
	case len(r.Records) == 0:
		d.Summarize("No record is ready for a replay. See keyspread redrive status and approve.")
	default:
		describeRun(d, r)
	}
	if r.DryRun && len(r.Records) > 0 {
		isSent := func(o *Outcome) bool { return cmp.Or(stateTerms[o.State], o.State) == Replayed }
		switch {
		case r.Target != nil && r.Target.Refusal != nil:
			describeRefusal(d, r.Topic, r.Target.Refusal)
		case r.Action == Run && !slices.ContainsFunc(r.Records, isSent):
			d.Summarize("Nothing was changed. --execute would send nothing, and would only update the journal.")
		default:
			d.Summarize("Nothing was changed. To go ahead, add --execute.")
		}
		describeSelection(d, r.Records)
	}
	streamTable(d, "Records", r.Records, func(o *Outcome) document.Row {
		return document.Row{
			cell.Text("id", o.ID), cell.Text("state", o.State), cell.Text("key", o.Key).If(o.Key != ""),
			cell.Text("reason", o.Reason),
		}
	})
	d.Rows = streamRows(r.Records, func(o *Outcome) document.Row {
		return document.Row{
			cell.Text("id", o.ID), cell.Text("state", o.State), cell.Text("topic", o.Topic), cell.Text("group", o.Group),
			cell.Text("class", o.Class), cell.Text("reason", o.Reason), cell.Text("key", o.Key),
		}
	})
	return d
}

func summarizeDecision(d *document.Document, r *Result) {
	records := units.Plural(len(r.Records), "record")
	switch {
	case r.DryRun && r.Action == Settle:
		d.Summarize("Dry run: %s would be archived as settled, and each ID used up.", records)
	case r.DryRun:
		d.Summarize("Dry run: %s would be archived, which only stops replays.", records)
	case r.Action == Approve:
		d.Summarize("Approved %s.", records)
	case r.Action == Archive:
		d.Summarize("Archived %s, which only stops replays.", records)
		d.Summarize("A reset of the offsets, or a new record with the same ID, still reaches the handler.")
		d.Summarize("To prevent that for a record that you have settled by hand, archive its ID again with --settled.")
	case r.Action == Settle:
		d.Summarize("Archived %s as settled, and used up each ID in the consumer's store.", records)
	}
	applied := slices.DeleteFunc(slices.Clone(r.Records), func(o *Outcome) bool { return !o.AlreadyApplied })
	if len(applied) > 0 {
		d.Summarize("The consumer had already applied %s, so check for a double booking.", units.Plural(len(applied), "record"))
		table := d.Table("")
		for _, o := range applied {
			table.Add(cell.Text("already applied", o.ID))
		}
	}
}

// waitingVerdicts has a sentence for each state of a waiting record, the most urgent first. The arguments are the
// records, and "Settled" or its form for a dry run.
var waitingVerdicts = []struct{ state, text string }{
	{Applied, "Not settled: the consumer has applied %[1]s. If you have booked it by hand too, undo that."},
	{Finished, "Not settled: the consumer has already applied or skipped %[1]s. Ask the receiver which."},
	{SettledInDoubt, "%[2]s %[1]s, but an earlier call may have had an effect. Ask the receiver before you book it."},
	{Settled, "%[2]s %[1]s, for which the handler has not succeeded."},
}

// describeWaiting says who has finished each waiting record. Only a clear settlement passes, so that a script can
// book the payment by hand if the command succeeds.
func describeWaiting(d *document.Document, r *Result) {
	verb := "Settled"
	if r.DryRun {
		verb = "Dry run: this would settle"
	}
	table := d.Table("")
	for _, verdict := range waitingVerdicts {
		same := slices.DeleteFunc(slices.Clone(r.Records), func(o *Outcome) bool { return o.State != verdict.state })
		if len(same) == 0 {
			continue
		}
		text := fmt.Sprintf(verdict.text, units.Plural(len(same), "record"), verb)
		d.Summarize("%s", text)
		if verdict.state != Settled {
			d.Checks = append(d.Checks, document.Check{Subject: r.Topic, Rule: verdict.state, Status: document.Failed, Message: text})
		}
		for _, o := range same {
			table.Add(cell.Text("record", o.ID), cell.Text("group", o.Group), cell.Text("dedup key", o.Key).If(o.Key != ""),
				cell.Text("state", o.State))
		}
	}
	d.Failure = "the consumer may have had an effect"
	d.Note("The consumer passes over a settled record at its next try, so leave the offsets as they are.")
}

// unresolvedAdvice has the states that leave a record unresolved.
var unresolvedAdvice = map[string]string{
	NotChecked: "Records that were not checked stay unresolved. Fix the cause and repeat the command, " +
		"or archive them.",
	Incompatible: "Incompatible records stay unresolved. Correct the schema, add --transform, or archive them.",
	Blocked:      "Blocked records stay unresolved.",
	journal.Unsafe.String(): "Ask the receiver whether an unsafe record was applied. After --execute, " +
		"redrive status lists the keys. If it was applied, archive its ID, with --settled for keyspread's consumer. " +
		"If not, run it with its ID and --not-applied.",
}

// stateTerms has the states that the sum of a run does not call by their names.
var stateTerms = map[string]string{
	NotChecked:                     "not checked",
	journal.AlreadyDone.String():   "already done",
	journal.PastRetention.String(): "past retention",
	journal.Transformed.String():   Replayed,
}

func describeRun(d *document.Document, r *Result) {
	states := layout.GroupBy(r.Records, func(o *Outcome) string { return o.State })
	slices.SortFunc(states, func(a, b []*Outcome) int { return cmp.Compare(a[0].State, b[0].State) })
	reasons, counts := d.Table(""), map[string]int64{}
	for _, same := range states {
		state := same[0].State
		counts[cmp.Or(stateTerms[state], state)] += int64(len(same))
		addReasons(reasons, same)
		if advice, unresolved := unresolvedAdvice[state]; unresolved {
			d.Note("%s", advice)
			d.Checks = append(d.Checks, document.Check{
				Subject: r.Topic, Rule: state, Status: document.Failed,
				Message: fmt.Sprintf("%s; the first reason is: %s", units.Plural(len(same), "record"), same[0].Reason),
			})
		}
	}
	sum, sends := sumOfOutcomes(len(r.Records), counts), counts[Replayed] > 0
	if r.DryRun {
		d.Summarize("Dry run: %s.", sum)
	} else {
		d.Summarize("%s.", sum)
	}
	if sends && !r.DryRun {
		d.Summarize("The replayed records were sent.")
	}
	examples := d.Table("Examples of the transform")
	for _, e := range r.Examples {
		examples.Add(cell.Text("id", e.ID), cell.Text("version", "before"), cell.Text("value", string(e.Before)))
		examples.Add(cell.Text("id", e.ID), cell.Text("version", "after"), cell.Text("value", string(e.After)))
	}
	switch t := r.Target; {
	case t != nil && t.Compacted:
		d.Note("Topic %s is compacted, so a record is replayed only if it is the last of its key.", t.Topic)
	case sends:
		d.Note("The replays go to topic %s, after any newer records with the same key.", t.Topic)
	}
	if sends && r.Target.Refusal == nil {
		describeGroups(d, r.Target)
	}
}

// describeGroups says who receives the replays of a run that may send.
func describeGroups(d *document.Document, t *Target) {
	switch others := slices.Concat(t.OtherGroups, t.UndescribedGroups); {
	case len(others) > 0:
		d.Note("You have allowed these groups to receive the replays: %s.", quoteEach(others))
	case !t.HiddenGroups:
		d.Note("No other consumer group reads that topic.")
	}
}

// describeRefusal fails a dry run whose command would be refused with --execute.
func describeRefusal(d *document.Document, topic string, r *Refusal) {
	d.Summarize("Nothing was changed. With --execute, nothing is sent until you have named the other groups.")
	for _, reason := range r.reasons() {
		d.Note("%s", reason)
	}
	d.Steps = []document.Step{{Action: "name-other-groups", Text: r.advice(), Properties: []string{r.Flag}}}
	d.Checks = append(d.Checks, document.Check{
		Subject: topic, Rule: "other-groups", Status: document.Failed,
		Message: "other groups could process the records a second time; if that is safe, add " + r.Flag,
	})
}

// addReasons adds a row for each of the first reasons of one state, and one row for the rest.
func addReasons(table *document.Table, outcomes []*Outcome) {
	const maxReasons = 5
	shown := map[string]bool{}
	reasonOf := func(o *Outcome) string {
		if !shown[o.Reason] && len(shown) == maxReasons {
			return "other reasons"
		}
		shown[o.Reason] = true
		return o.Reason
	}
	for _, same := range layout.GroupBy(outcomes, reasonOf) {
		o := same[0]
		table.Add(cell.Text("state", o.State), cell.Count("records", len(same)), cell.Text("first ID", o.ID),
			cell.Text("reason", reasonOf(o)))
	}
}

// sumOfOutcomes returns a sum such as "5 records = 2 archived + 3 replayed".
func sumOfOutcomes(records int, counts map[string]int64) string {
	total, names := units.Plural(records, "record"), slices.Sorted(maps.Keys(counts))
	if len(names) == 1 {
		return total + " " + names[0]
	}
	var terms []string
	for _, name := range names {
		terms = append(terms, units.FormatCount(counts[name])+" "+name)
	}
	return total + " = " + strings.Join(terms, " + ")
}

// streamRows makes each row only when it is written.
func streamRows[T any](items []T, row func(T) document.Row) document.RowSource {
	return func(add func(...document.Cell) bool) error {
		for _, item := range items {
			if !add(row(item)...) {
				break
			}
		}
		return nil
	}
}

// streamTable adds a verbose table, unless it would be empty.
func streamTable[T any](d *document.Document, title string, items []T, row func(T) document.Row) {
	if len(items) > 0 {
		d.VerboseTable(title).Stream = streamRows(items, row)
	}
}

// streamRecords returns a result with the members of head and the member "records", which has one record per line.
func streamRecords[T any](head any, records []T) func(io.Writer) error {
	return func(w io.Writer) error {
		members, err := document.MarshalJSON(head, "  ")
		if err != nil {
			return err
		}
		out := bufio.NewWriter(w) // Flush returns any error.
		fmt.Fprintf(out, "%s,\n  \"records\": [", bytes.TrimSuffix(members, []byte("\n}\n")))
		separator := ""
		for _, record := range records {
			line, err := document.MarshalJSON(record, "")
			if err != nil {
				return err
			}
			fmt.Fprintf(out, "%s\n    %s", separator, bytes.TrimSpace(line))
			separator = ","
		}
		out.WriteString("\n  ]\n}\n")
		return out.Flush()
	}
}
