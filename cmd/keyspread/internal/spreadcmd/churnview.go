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
	d := &document.Document{Result: s}
	describe := func(input string, keys int, findings []finding.Finding) {
		d.Title = words.Join(": ", "Key movement", input)
		d.Basis = fmt.Sprintf("Calculated for %s.", words.Join(", ", words.KeysRead(keys, findings), s.Premise.String()))
	}
	if len(s.Changes) > 0 {
		describe(s.Changes[0].Input, s.Changes[0].Keys, s.Changes[0].Findings)
		s.addChanges(flags, d)
	} else {
		describe(s.Sweep.Input, s.Sweep.Keys, s.Sweep.Findings)
		s.Changes = []*placement.Movement{}
	}
	if s.Sweep != nil {
		churnSweep(flags, d, s.Sweep)
	}
	if c := s.comparisonChart(); c != nil {
		c.Subtitle = d.Basis
		d.Charts = slices.Insert(d.Charts, 0, c)
	}
	s.addSteps(d)
	if s.AssumedKeys {
		d.Summarize("%s", words.AssumesEvenKeys)
	}
	d.Explain(`On average, this partitioner moves the "expected" share, and a consistent hash the "ideal" one.`)
	d.Explain("In a clean split, each new partition receives keys from only one old partition.")
	return d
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
			d.Summarize("Do not add partitions, but move to a new topic. %s", steps.WhyKeysMustStay(s.Compacted))
			c.Today.Compacted, c.Today.Joined, c.Today.Replication = s.Compacted, s.Joined, plan.DefaultReplication
			s.Procedure = c.NewTopicProcedure()
		}
		if s.Brief {
			d.Next = "Next: add --verbose for the steps."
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

func changeName(r *placement.Movement) string {
	if keepsMapping(r) {
		return fmt.Sprintf("%d to %s (%s)", r.From.Partitions, units.Plural(r.To.Partitions, r.To.Client.Unit), r.To.Client.Name)
	}
	return words.TopicName(r.From) + " to " + words.TopicName(r.To)
}

func (s *ChurnResults) addChanges(flags remedy.Flags, d *document.Document) {
	changes := s.Changes
	least := slices.MinFunc(changes, func(a, b *placement.Movement) int { return a.KeysMoved - b.KeysMoved })
	verb := "moves"
	if len(changes) > 1 {
		verb = "moves the least:"
	}
	if least.KeysMovedShare == nil {
		d.Summarize("Going from %s, no key has a fixed partition on both sides.", changeName(least))
	} else {
		d.Summarize("Going from %s %s %s of the keys and %s of the traffic.", changeName(least), verb,
			units.FormatPercent(cell.OrNaN(least.KeysMovedShare)), units.FormatPercent(cell.OrNaN(least.RecordsMovedShare)))
	}
	if slices.ContainsFunc(changes, func(r *placement.Movement) bool { return r.KeysMoved > 0 }) {
		if risk := s.change(least).Reordering(); risk != "" {
			d.Summarize("The %s.", risk)
		} else {
			d.Summarize("A moved key can be reordered until every producer has switched and the backlog is done.")
		}
		d.Explain("In a compacted topic, the last value of a moved key stays on its old partition and is never replaced.")
		d.Explain("A consumer that uses offsets as versions drops updates of a moved key " +
			"until the new offsets pass the old ones.")
		d.Explain("A Kafka Streams application must be reset and must rebuild its state.")
	}
	d.Findings = words.RowFindings(flags, changes, func(r *placement.Movement) (string, []finding.Finding) {
		return changeName(r), r.Findings
	})
	d.Rows = flowRows(changes)
	t := d.Table("")
	for _, r := range changes {
		t.Add(
			cell.Text("from", words.TopicName(r.From)), cell.Text("to", words.TopicName(r.To)),
			cell.Count("keys moved", r.KeysMoved).If(!words.HasRemainder(r.Findings)),
			cell.Share("of keys", r.KeysMovedShare), cell.Share("of traffic", r.RecordsMovedShare),
			cell.Share("of bytes", words.Fraction(r.BytesMoved, r.Bytes)),
			layout.OvertakenCell(cmp.Or(r.Effects, new(placement.Effects)).OvertakenRecords),
			cell.Share("expected", r.ExpectedShare).Verbose(),
			cell.Share("ideal", r.OptimumShare).Verbose(), cell.Count("tenants affected", r.TenantsTouched).If(r.Tenants > 0).Verbose(),
		)
		d.Explain("%s: %s", changeName(r), describeSplit(r))
		moved := d.VerboseTable(changeName(r) + ": largest moved keys")
		for _, k := range r.TopMoved {
			moved.Add(cell.Text("key", words.NameInCell(k.Key)), cell.Count("records", k.Records), cell.Share("share", k.Share),
				cell.Count("from", k.From), cell.Count("to", k.To))
		}
		if risk := s.change(r).Reordering(); risk != "" && risk != s.change(least).Reordering() {
			d.Note("%s: the %s.", changeName(r), risk)
		}
		if r.Effects != nil && r.KeysMoved > 0 {
			churnEffects(d, r, s.change(r))
		}
		d.AddChart(flowChart(r))
		d.Benchmarks = append(d.Benchmarks, churnBenchmark(r.From, r.To, placement.SweepPoint{
			Moved:         r.Moved,
			ExpectedShare: r.ExpectedShare, OptimumShare: r.OptimumShare,
		}))
	}
}

// describeSplit says how the old partitions map to the new ones.
func describeSplit(r *placement.Movement) string {
	switch {
	case r.Keys == 0:
		return "no key has a fixed partition on both sides."
	case r.KeysMoved == 0:
		return "no key moves."
	case r.CleanSplit:
		return "clean split."
	case !slices.ContainsFunc(r.Flow, func(f placement.Flow) bool { return f.From != f.To && f.To < r.From.Partitions }):
		return "keys move only to the new " + r.To.Client.Unit + "s."
	}
	sources, most := map[int]int{}, 0
	for _, f := range r.Flow {
		sources[f.To]++
		most = max(most, sources[f.To])
	}
	return fmt.Sprintf("no clean split. A new %s receives these keys from up to %s.", r.To.Client.Unit,
		units.Plural(most, "old one"))
}

func churnEffects(d *document.Document, r *placement.Movement, c steps.Change) {
	e, name := r.Effects, changeName(r)
	if s := e.Switch; s != nil {
		var text words.Clauses
		measured := s.Backlog == metrics.MeasuredLag
		group := units.Plural(cmp.Or(e.Parameters.Consumers, r.From.Partitions), "consumer")
		text.Add(true, "with %s, order is kept if %s.", group, c.Downtime())
		text.Add(s.PerHour || measured && e.Parameters.Rate > 0, "Without a pause, the lag %s.", steps.CatchUp(s))
		text.Add(measured, "This assumes that each partition lags in proportion to its load.")
		text.Add(e.OvertakenRecords != nil, "Overtaken is the moved keys' backlog %s, if all producers switch at once.",
			layout.Backlogs[s.Backlog])
		d.Note("%s: %s", name, words.Join(" ", text...))
	}
	if s := e.State; s.SecondsMoved != nil {
		report, assumption := d.Note, ""
		if s.Of == "records" { // Without --state-bytes, this is only a guess.
			report, assumption = d.Explain, ", if the state is as large as the records"
		}
		report("%s: %s of state moves%s. At an assumed %s/s, that takes %s, and a full rebuild takes %s.",
			name, units.FormatBytes(float64(s.BytesMoved)), assumption, units.FormatBytes(placement.RestoreRate),
			units.FormatSeconds(*s.SecondsMoved), units.FormatSeconds(cell.OrNaN(s.SecondsAll)))
	}
}

func churnSweep(flags remedy.Flags, d *document.Document, s *placement.ChurnSweep) {
	const shown = 10 // With a warning, these rows fill one screen.
	d.Summarize("Up to %s, the best count to grow %s to is %d. It moves %s of the keys.",
		units.Plural(s.To.Partitions, "partition"), words.TopicName(s.From), s.Counts[0].Partitions,
		units.FormatPercent(cell.OrNaN(s.Counts[0].KeysMovedShare)))
	d.Findings = append(d.Findings, words.Findings(flags, s.Findings)...)
	t, csv := d.Table(""), new(document.Table)
	for i, r := range s.Counts {
		if i < shown {
			t.Add(cell.Count("partitions", r.Partitions),
				cell.Count("keys moved", r.KeysMoved).If(!words.HasRemainder(s.Findings)),
				cell.Share("of keys", r.KeysMovedShare),
				cell.Share("of traffic", r.RecordsMovedShare), cell.Share("expected", r.ExpectedShare).Verbose(),
				cell.Share("ideal", r.OptimumShare).Verbose(), cell.Bool("clean split", r.CleanSplit))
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
	if d.Rows == nil {
		d.Rows = csv.Each
	}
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

// comparisonChart shows all changes and the whole sweep together. It returns nil for a single change.
func (s *ChurnResults) comparisonChart() *document.Chart {
	const mostRows = 20 // that a figure has room for
	changes := slices.DeleteFunc(slices.Clone(s.Changes), func(m *placement.Movement) bool { return m.Keys == 0 })
	c := &document.Chart{Name: "churn", X: layout.Axis("keys that change their partition", units.KindShare)}
	var all []document.Dot
	for _, m := range changes {
		all = append(all, document.Dot{Name: changeName(m), Value: *m.KeysMovedShare, High: *m.KeysMovedShare})
	}
	switch {
	case s.Sweep != nil && s.Sweep.Keys > 0:
		var points []document.Point
		for _, r := range s.Sweep.Counts {
			points = append(points, document.Point{X: float64(r.Partitions), Y: *r.KeysMovedShare})
			name := changeName(&placement.Movement{From: s.Sweep.From, To: s.Sweep.To.Resized(r.Partitions)})
			all = append(all, document.Dot{Name: name, Value: *r.KeysMovedShare})
		}
		c = layout.NewChurnChart(s.Sweep.From.Partitions, points)
		for _, m := range changes {
			c.AddPoint("to a listed count", float64(m.To.Partitions), *m.KeysMovedShare).Join = document.Unjoined
		}
	case len(changes) < 2:
		return nil
	case len(changes) <= mostRows:
		c.Dots = all
	default:
		c.X, c.Y = layout.Axis("new partition count", units.KindCount), c.X
		for _, m := range changes {
			c.AddPoint(m.From.Client.Name, float64(m.To.Partitions), *m.KeysMovedShare).Join = document.Unjoined
		}
	}
	least := slices.MinFunc(all, func(a, b document.Dot) int { return cmp.Compare(a.Value, b.Value) })
	c.Title = fmt.Sprintf("Going from %s moves the fewest keys: %s", least.Name, units.FormatPercent(least.Value))
	return c
}

func flowChart(r *placement.Movement) *document.Chart {
	m := &document.HeatMap{Rows: r.From.Partitions, Columns: r.To.Partitions}
	for _, f := range r.Flow {
		m.Cells = append(m.Cells, document.HeatCell{Row: f.From, Column: f.To, Value: float64(f.Keys)})
	}
	return &document.Chart{
		Name:     "churn-" + words.TopicName(r.From) + "-to-" + words.TopicName(r.To),
		Title:    fmt.Sprintf("%s: %s of the keys move", changeName(r), units.FormatPercent(cell.OrNaN(r.KeysMovedShare))),
		Subtitle: words.Join(". ", r.Input, "Calculated for "+words.KeysRead(r.Keys, r.Findings)+"."),
		X:        layout.Axis("new "+r.To.Client.Unit, units.KindCount),
		Y:        layout.Axis("old "+r.From.Client.Unit, units.KindCount),
		HeatMap:  m,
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
