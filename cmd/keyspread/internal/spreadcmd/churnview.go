package spreadcmd

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/steps"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/clientlib"
	"github.com/keyspread/keyspread/reports/document"
)

// ChurnView shows which keys move when the partition count, client or key encoding changes.
func ChurnView(flags remedy.Flags, s *ChurnResults) *document.Document {
	s.Schema = layout.Schema("churn")
	d := &document.Document{Result: s, Assumptions: wordAssumptions(s.Assumptions)}
	describe := func(input string, from partition.Topic, keys int, findings []finding.Finding) {
		facts := []string{words.KeysRead(keys, findings), withoutAssumed(s.Premise, s.Assumptions).String()}
		if !s.hasSeveralClients() && (len(s.Changes) == 0 || keepsMapping(s.Changes[0])) { // Otherwise each change names its client.
			facts = slices.Insert(facts, 1, knownPartitioner(from.Client.Name, s.Assumptions))
		}
		d.Title = title("Key movement", input)
		d.Basis = fmt.Sprintf("Calculated for %s.", basis(facts...))
	}
	if len(s.Changes) > 0 {
		describe(s.Changes[0].Input, s.Changes[0].From, s.Changes[0].Keys, s.Changes[0].Findings)
		s.addChanges(flags, d)
	} else {
		describe(s.Sweep.Input, s.Sweep.From, s.Sweep.Keys, s.Sweep.Findings)
		s.Changes = []*placement.Movement{}
	}
	if s.Sweep != nil {
		churnSweep(flags, d, s.Sweep)
	}
	if slices.ContainsFunc(d.Findings, func(f document.Finding) bool { return f.Code == finding.AddsPartitions }) {
		d.Summarize("Adding partitions cannot be undone.")
	}
	if s.Generated {
		d.Note("The keys are generated, so these are averages. If one of your real keys is hot, the churn depends on " +
			"whether that key moves.")
	}
	if c := s.mainChart(d.Basis); c != nil {
		d.Charts = slices.Insert(d.Charts, 0, c)
	}
	s.addSteps(d)
	return d
}

var churnTerms = []document.Term{
	{Name: "Keys moved", Meaning: "the share of the keys that go to another partition than today"},
	{Name: "Churn", Meaning: "the share of the records whose key goes to another partition than today"},
	{Name: "In bytes", Meaning: "the same share of the bytes"},
	{Name: "Records at risk", Meaning: "the most records that the moved keys send while they can be reordered"},
	{Name: "Clean split", Meaning: "each new partition gets its keys from only one old partition"},
	{Name: "Expected", Meaning: "the share of the keys that this partitioner moves on average"},
	{Name: "Ideal", Meaning: "the share of the keys that a consistent hash would move"},
}

// addSteps says how to add the partitions, if that is the only change.
func (s *ChurnResults) addSteps(d *document.Document) {
	if s.Site == nil || len(s.Changes) != 1 || s.Sweep != nil {
		return
	}
	m := s.Changes[0]
	switch {
	case !finding.Has(m.Findings, finding.AddsPartitions), finding.Blocked(m.Findings):
	case !keepsMapping(m):
	default:
		c := s.change(m)
		c.Site = *s.Site
		s.Procedure = c.Procedure()
		if s.Compacted || s.Joined {
			d.Summary = slices.Insert(d.Summary, 0,
				"Do not add partitions, but move to a new topic. "+steps.WhyKeysMustStay(s.Compacted))
			c.Today.Compacted, c.Today.Joined, c.Today.Replication = s.Compacted, s.Joined, plan.DefaultReplication
			s.Procedure = c.NewTopicProcedure()
		}
		if s.Brief {
			d.Next = "Next: --verbose prints the steps that avoid losing or reordering records."
		} else {
			d.Procedure = s.Procedure
		}
	}
}

// change returns a movement as a plan would have it, so that both commands give the same times in the same words.
func (s *ChurnResults) change(m *placement.Movement) steps.Change {
	e := cmp.Or(m.Effects, new(placement.Effects))
	return steps.Change{
		Site:   steps.Site{Switches: e.AtRisk == nil}, // Any change other than a growth is a deployment.
		Client: m.From.Client, Consumer: cmp.Or(s.Consumer, clientlib.Of(m.From.Client)), Drain: e.Drain,
		Today: plan.Demand{Partitions: m.From.Partitions},
		To:    &plan.Proposal{Partitions: m.To.Partitions, Switch: e.Switch, AtRisk: e.AtRisk},
	}
}

// keepsMapping reports whether a change leaves the client and the key encoding as they are.
func keepsMapping(m *placement.Movement) bool {
	return m.From.Client.Name == m.To.Client.Name && m.From.Encoding.String() == m.To.Encoding.String()
}

// changeName follows "from", as in "12 to 18 partitions". It names only what changes, or tells the change from the others.
func (s *ChurnResults) changeName(r *placement.Movement) string {
	from, to := r.From, r.To
	switch {
	case keepsMapping(r) && s.hasSeveralClients():
		return fmt.Sprintf("%d to %s with %s", from.Partitions, units.Plural(to.Partitions, to.Client.Unit), to.Client.Name)
	case keepsMapping(r):
		return fmt.Sprintf("%d to %s", from.Partitions, units.Plural(to.Partitions, to.Client.Unit))
	case from.Encoding.String() == to.Encoding.String():
		return fmt.Sprintf("%s to %s", clientOn(from), clientOn(to))
	}
	return fmt.Sprintf("%s with %s keys to %s with %s keys", clientOn(from), from.Encoding, clientOn(to), to.Encoding)
}

func (s *ChurnResults) hasSeveralClients() bool {
	return len(s.Changes) > 1 && s.Changes[0].From.Client.Name != s.Changes[len(s.Changes)-1].From.Client.Name
}

func clientOn(t partition.Topic) string {
	return fmt.Sprintf("%s on %s", t.Client.Name, units.Plural(t.Partitions, t.Client.Unit))
}

func (s *ChurnResults) addChanges(flags remedy.Flags, d *document.Document) {
	changes := s.Changes
	least := slices.MinFunc(changes, func(a, b *placement.Movement) int { return a.KeysMoved - b.KeysMoved })
	name, keys := s.changeName(least), units.FormatPercent(cell.OrNaN(least.KeysMovedShare))
	records := units.FormatPercent(cell.OrNaN(least.RecordsMovedShare))
	switch {
	case least.KeysMovedShare == nil:
		d.Summarize("Going from %s, no key has a fixed partition both before and after.", name)
	case least.KeysMoved == 0:
		d.Summarize("Going from %s moves no key.", name)
	case len(changes) > 1:
		d.Summarize("Going from %s moves the fewest keys: %s, which send %s of the records.", name, keys, records)
	default:
		d.Summarize("Going from %s moves %s of the keys, which send %s of the records.", name, keys, records)
	}
	if least.KeysMoved > 0 && keepsMapping(least) && slices.ContainsFunc(changes, func(r *placement.Movement) bool { return !r.CleanSplit }) {
		explainMultiple(d, least.From.Partitions, least.To.Partitions, least.CleanSplit)
	}
	d.Findings = words.RowFindings(flags, changes, func(r *placement.Movement) (string, []finding.Finding) {
		return "From " + s.changeName(r), r.Findings
	})
	d.Rows = flowRows(changes)
	t := d.Table("")
	for _, r := range changes {
		name := s.changeName(r)
		t.Add(slices.Concat(document.Row{cell.Text("Change", name)}, movedCells(r.Moved, r.Findings), document.Row{
			cell.Share("In bytes", words.Fraction(r.BytesMoved, r.Bytes)),
			cell.Count("Records at risk", s.recordsAtRisk(r)).If(s.recordsAtRisk(r) > 0),
			cell.Count("Tenants affected", r.TenantsTouched).If(r.Tenants > 0),
			cell.Share("Expected", r.ExpectedShare).Verbose(), cell.Share("Ideal", r.OptimumShare).Verbose(),
		})...)
		moved := d.VerboseTable("The largest keys that move from " + name)
		for _, k := range r.TopMoved {
			moved.Add(cell.Text("key", words.NameInCell(k.Key)), cell.Count("records", k.Records), cell.Share("share", k.Share),
				cell.Count("from", k.From), cell.Count("to", k.To))
		}
		if r.KeysMoved > 0 {
			d.Explain("From %s: %s", name, describeSplit(r))
		}
		if e := r.Effects; e != nil && e.State.Of == "records" && r.KeysMoved > 0 { // Without --state-bytes, this is only a guess.
			d.Explain("From %s: %s", name, restoreTime(e.State))
		}
		d.AddChart(flowChart(r, name))
		d.Benchmarks = append(d.Benchmarks, churnBenchmark(r.From, r.To, placement.SweepPoint{
			Moved:         r.Moved,
			ExpectedShare: r.ExpectedShare, OptimumShare: r.OptimumShare,
		}))
	}
	define(d, t, churnTerms)
	s.addConsequences(d)
}

// explainMultiple says why a count moves the fewest keys, if that is because it is a multiple of today's.
func explainMultiple(d *document.Document, from, to int, cleanSplit bool) {
	if cleanSplit && from > 1 && to%from == 0 {
		d.Summarize("A multiple of %d only splits each partition. Other counts also move keys between the old ones.", from)
	}
}

// recordsAtRisk is 0 unless the table has the figure. For a single change, a sentence has it.
func (s *ChurnResults) recordsAtRisk(r *placement.Movement) int64 {
	if len(s.Changes) == 1 || s.change(r).Reordering() == "" {
		return 0
	}
	return int64(units.Round(float64(r.Effects.AtRisk.Records), 2))
}

func movedCells(m placement.Moved, findings []finding.Finding) document.Row {
	return document.Row{
		cell.Share("Keys moved", m.KeysMovedShare), cell.Count("Number moved", m.KeysMoved).If(!words.HasRemainder(findings)),
		cell.Share("Churn", m.RecordsMovedShare),
	}
}

// addConsequences says what the moved keys mean for order and state. What holds for only some changes starts with their names.
func (s *ChurnResults) addConsequences(d *document.Document) {
	moving := slices.DeleteFunc(slices.Clone(s.Changes), func(r *placement.Movement) bool { return r.KeysMoved == 0 })
	for _, consequence := range []func(*placement.Movement) string{s.reordering, s.downtime, catchUp, movedState} {
		for _, same := range layout.GroupBy(moving, consequence) {
			var names []string
			for _, r := range same {
				names = append(names, s.changeName(r))
			}
			switch text := consequence(same[0]); {
			case text == "":
			case len(same) == len(moving):
				d.Note("%s", text)
			default:
				d.Note("From %s: %s", words.List(names, 4), text)
			}
		}
	}
	if len(moving) > 0 {
		d.Note("%s", keysLeaveState)
		d.Explain("A consumer that uses offsets as versions drops updates of a moved key until the new offsets pass the old ones.")
		d.Explain("A Kafka Streams application must be reset and must rebuild its state.")
	}
}

const keysLeaveState = "A moved key leaves its old records behind, which breaks compaction, joins and any state that is " +
	"kept by partition."

// overtaken has a template for each backlog from which the records are counted.
var overtaken = map[metrics.Backlog]string{
	metrics.MeanLag:      "If all producers change at once, at the mean lag, newer records can overtake about %s.",
	metrics.MinuteAtPeak: "If all producers change at once, after a minute at the peak, newer records can overtake about %s.",
	metrics.HighestLag:   "If all producers change at once, at the highest lag, newer records can overtake about %s.",
	metrics.MeasuredLag:  "If all producers change at once, at today's lag, newer records can overtake about %s.",
}

func (s *ChurnResults) reordering(r *placement.Movement) string {
	c := s.change(r)
	if s.recordsAtRisk(r) > 0 {
		c.To.AtRisk = new(*c.To.AtRisk)
		c.To.AtRisk.Records = 0
	}
	text := cmp.Or(c.Reordering(), "The moved keys can be reordered until every producer has changed and the backlog is done.")
	if e := r.Effects; e != nil && e.OvertakenRecords != nil {
		records := int64(units.Round(float64(*e.OvertakenRecords), 3)) // The backlog is an estimate.
		text += " " + fmt.Sprintf(overtaken[e.Switch.Backlog], units.Plural(records, "record"))
	}
	return text
}

func (s *ChurnResults) downtime(r *placement.Movement) string { return s.change(r).Downtime() }

func catchUp(r *placement.Movement) string {
	e := r.Effects
	if e == nil || e.Switch == nil || !e.Switch.PerHour && (e.Switch.Backlog != metrics.MeasuredLag || e.Parameters.Rate == 0) {
		return ""
	}
	return steps.CatchUp(e.Switch)
}

func movedState(r *placement.Movement) string {
	if r.Effects == nil || r.Effects.State.Of != "state" {
		return ""
	}
	return restoreTime(r.Effects.State)
}

func restoreTime(s placement.StateMove) string {
	return fmt.Sprintf("%s of state moves, and takes %s to restore. Rebuilding all of it takes %s.",
		units.FormatBytes(float64(s.BytesMoved)),
		units.FormatSeconds(cell.OrNaN(s.SecondsMoved)), units.FormatSeconds(cell.OrNaN(s.SecondsAll)))
}

// describeSplit says how the old partitions map to the new ones, if any key moves.
func describeSplit(r *placement.Movement) string {
	switch {
	case r.CleanSplit:
		return fmt.Sprintf("Each new %s gets its keys from only one old one.", r.To.Client.Unit)
	case !slices.ContainsFunc(r.Flow, func(f placement.Flow) bool { return f.From != f.To && f.To < r.From.Partitions }):
		return fmt.Sprintf("Keys move only to the new %ss.", r.To.Client.Unit)
	}
	sources, most := map[int]int{}, 0
	for _, f := range r.Flow {
		sources[f.To]++
		most = max(most, sources[f.To])
	}
	return fmt.Sprintf("A new %s gets its keys from up to %s.", r.To.Client.Unit,
		units.Plural(most, "old one"))
}

func churnSweep(flags remedy.Flags, d *document.Document, s *placement.ChurnSweep) {
	const shown = 10
	d.Summarize("Of all counts up to %d, growing from %d to %s is expected to move the fewest keys. It moves %s of them.",
		s.To.Partitions, s.From.Partitions, units.Plural(s.Counts[0].Partitions, s.To.Client.Unit),
		units.FormatPercent(cell.OrNaN(s.Counts[0].KeysMovedShare)))
	d.Findings = append(d.Findings, words.Findings(flags, s.Findings)...)
	t, csv := d.Table(""), new(document.Table)
	for i, r := range s.Counts {
		if i < shown {
			t.Add(slices.Concat(document.Row{cell.Count("Partitions", r.Partitions)}, movedCells(r.Moved, s.Findings), document.Row{
				cell.Share("Expected", r.ExpectedShare).Verbose(), cell.Share("Ideal", r.OptimumShare).Verbose(),
				cell.Bool("Clean split", r.CleanSplit),
			})...)
		}
		csv.Add(cell.Count("partitions", r.Partitions), cell.Share("expectedShare", r.ExpectedShare),
			cell.Share("optimumShare", r.OptimumShare),
			cell.Count("keysMoved", r.KeysMoved), cell.Share("keysMovedShare", r.KeysMovedShare),
			cell.Count("recordsMoved", r.RecordsMoved),
			cell.Share("recordsMovedShare", r.RecordsMovedShare), cell.Bool("cleanSplit", r.CleanSplit))
		d.Benchmarks = append(d.Benchmarks, churnBenchmark(s.From, s.To.Resized(r.Partitions), r))
	}
	if len(s.Counts) > shown {
		d.Note("These are the best %d of %s. --format csv lists them all.", shown, units.Plural(len(s.Counts), "count"))
	}
	if d.Rows == nil { // There is only the sweep.
		d.Rows = csv.Each
		explainMultiple(d, s.From.Partitions, s.Counts[0].Partitions, s.Counts[0].CleanSplit)
		d.Note("The moved keys can be reordered, unless the producers stop until the backlog is done.")
		d.Note("%s", keysLeaveState)
	}
	define(d, t, churnTerms)
}

func flowRows(changes []*placement.Movement) document.RowSource {
	return func(add func(...document.Cell) bool) error {
		for _, r := range changes {
			for _, f := range r.Flow {
				add(cell.Text("fromClient", r.From.Client.Name), cell.Count("fromPartitions", r.From.Partitions),
					cell.Text("fromKeyEncoding", r.From.Encoding.String()),
					cell.Text("toClient", r.To.Client.Name), cell.Count("toPartitions", r.To.Partitions),
					cell.Text("toKeyEncoding", r.To.Encoding.String()),
					cell.Count("from", f.From), cell.Count("to", f.To), cell.Count("keys", f.Keys),
					cell.Count("records", f.Records))
			}
		}
		return nil
	}
}

func churnBenchmark(from, to partition.Topic, r placement.SweepPoint) document.Benchmark {
	b := document.Benchmark{Name: "Churn/client=" + layout.BenchName(from.Client.Name)}
	if from.Client.Name != to.Client.Name {
		b.Name = "Churn/fromClient=" + layout.BenchName(from.Client.Name) + "/toClient=" + layout.BenchName(to.Client.Name)
	}
	if from.Encoding.String() != to.Encoding.String() {
		b.Name += "/fromKeyEncoding=" + layout.BenchName(from.Encoding.String()) +
			"/toKeyEncoding=" + layout.BenchName(to.Encoding.String())
	} else if from.Encoding.String() != "raw" {
		b.Name += "/keyEncoding=" + layout.BenchName(from.Encoding.String())
	}
	b.Name += fmt.Sprintf("/from=%d/to=%d", from.Partitions, to.Partitions)
	b.Add("keys-moved", "lower", new(float64(r.KeysMoved)))
	b.Add("keys-moved-share", "lower", r.KeysMovedShare)
	b.Add("expected-share", "", r.ExpectedShare)
	b.Add("optimum-share", "", &r.OptimumShare)
	b.Add("records-moved", "lower", new(float64(r.RecordsMoved)))
	b.Add("records-moved-share", "lower", r.RecordsMovedShare)
	return b
}
