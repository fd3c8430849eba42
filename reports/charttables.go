package reports

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// This file has the charts that are tables of bars: strategies, keys and migration.

// Strategies returns the chart [Strategies]: a table with a row for each option, whose cells are bars. The columns are the
// utilisation of the busiest consumer, the imbalance, the keys or tenants that an overload delays, the ordering loss and the
// churn, as far as they apply. There must be at least one option, and the first is the baseline with which the others are
// compared.
func (c *Charts) Strategies(options ...Option) *document.Chart {
	subtitle := c.setup(simulated, options...)
	if options[0].Group == "" && !sameTopic(options) {
		subtitle[2] = fmt.Sprintf("%s, unless a row differs.", options[0].topic())
	}
	chart := c.newChart(Strategies, c.strategiesTitle(options), subtitle...)
	chart.Limit = c.target()
	chart.Table = new(document.BarTable)
	for _, o := range options {
		row := document.BarRow{Group: o.Group, Name: o.Name, Stated: o.Chosen}
		if o.ExtraConsumers > 0 {
			row.Remark = units.Plural(o.ExtraConsumers, "more consumer")
		}
		chart.Table.Rows = append(chart.Table.Rows, row)
	}
	table := optionTable{chart.Table, options}

	table.add(c.busiestColumn(), c.busiestCell)
	table.add(document.BarColumn{Title: "Imbalance", Axis: document.Axis{Label: "busiest partition ÷ mean", Unit: units.KindRatio}},
		func(o Option) document.BarCell { return document.BarCell{Value: o.Imbalance} })
	if tenants := withTenants(options); slices.ContainsFunc(options, func(o Option) bool { return o.Utilisation > 1 || o.Delays() }) {
		table.add(delayColumn(tenants), func(o Option) document.BarCell { return delayCell(o, tenants) })
	}
	table.add(document.BarColumn{Title: "Ordering loss", Axis: shareAxis("records with no order guarantee"), AtLeast: 1}, c.lossCell)
	table.add(document.BarColumn{Title: "Churn", Axis: shareAxis("records that change partition"), AtLeast: 1},
		func(o Option) document.BarCell { return shareCell(o.Churn) })

	addNotes(chart, c.doubts(options)...)
	addNotes(chart, c.waitingNote(options), c.rangeNote(options))
	if sameTopic(options) {
		addNotes(chart, c.capacityNote(options[0]))
	}
	if slices.ContainsFunc(options, func(o Option) bool { return strings.Contains(o.Name, "quiet partition") }) {
		addNotes(chart, "Quiet partitions are the least loaded ones. Plain salts land wherever they hash.")
	}
	return chart
}

// An optionTable has a row for each option.
type optionTable struct {
	*document.BarTable
	options []Option
}

// add appends a column, unless it is unknown for every option.
func (t optionTable) add(column document.BarColumn, cell func(Option) document.BarCell) {
	if !column.TextOnly && !slices.ContainsFunc(t.options, func(o Option) bool { return !math.IsNaN(cell(o).Value) }) {
		return
	}
	t.Columns = append(t.Columns, column)
	for i, o := range t.options {
		t.Rows[i].Cells = append(t.Rows[i].Cells, cell(o))
	}
}

func shareAxis(label string) document.Axis { return document.Axis{Label: label, Unit: units.KindShare} }

func (c *Charts) busiestColumn() document.BarColumn {
	return document.BarColumn{Title: "Busiest " + c.worker(), Axis: shareAxis("load against its capacity"), AtLeast: 1, Utilisations: true}
}

func (c *Charts) busiestCell(o Option) document.BarCell {
	cell := document.BarCell{Value: o.Utilisation, Text: c.percent(o.Utilisation), Tone: o.tone(c.target())}
	if cell.Tone == document.Waiting {
		cell.Text = cell.Tone.Sign() + " " + cell.Text
	}
	return cell
}

// waitingNote explains the mark of busiestCell. It is empty if no option has that mark.
func (c *Charts) waitingNote(options []Option) string {
	if !slices.ContainsFunc(options, func(o Option) bool { return o.tone(c.target()) == document.Waiting }) {
		return ""
	}
	return document.Waiting.Sign() + " The load is within the target, but records wait all the same, such as those above a quota."
}

// shareCell writes a share as the table of a comparison does.
func shareCell(share float64) document.BarCell {
	cell := document.BarCell{Value: share, Text: units.FormatPercent(share)}
	if share == 0 {
		cell.Text = "none"
	} else if math.IsNaN(share) {
		cell.Text = "–"
	}
	return cell
}

// lossCell gives a full bar to an option under which any key can lose its order, because no record then has a guarantee.
func (c *Charts) lossCell(o Option) document.BarCell {
	cell := shareCell(o.OrderingLoss)
	if o.Observed {
		cell.Text = seenLoss(o.OrderingLoss)
	}
	if o.AnyKey {
		cell = document.BarCell{Value: 1, Text: "any " + Entity(c.OrderedBy)}
	}
	return cell
}

func delayHeading(tenants bool) string {
	if tenants {
		return "Other tenants delayed"
	}
	return "Other keys delayed"
}

func delayColumn(tenants bool) document.BarColumn {
	if tenants {
		return document.BarColumn{Title: tenantsColumn.name(), Axis: document.Axis{Label: "others that wait", Unit: units.KindCount}, AtLeast: 1}
	}
	return document.BarColumn{Title: keysColumn.name(), Axis: shareAxis("other keys that wait"), AtLeast: 1}
}

func delayCell(o Option, tenants bool) document.BarCell {
	cell := shareCell(o.delayed(tenants))
	if cell.Value > 0 && document.ToneOf(o.Utilisation, 1) == document.Overloaded { // A quota delays without an overload.
		cell.Tone = document.Overloaded
	}
	if cell.Value > 0 && tenants {
		cell.Text = units.FormatCount(int64(cell.Value))
	}
	return cell
}

// strategiesTitle says which options meet the target, and whether that costs order.
func (c *Charts) strategiesTitle(options []Option) string {
	first, best := options[0], c.best(options)
	meeting := where(options, func(o Option) bool { return o.meets(c.target()) })
	reliable := where(meeting, func(o Option) bool { return !o.Hindsight })
	inOrder := where(reliable, Option.keepsOrder)
	switch {
	case len(options) == 1:
		return c.stateOf(first)
	case best.Chosen && best.meets(c.target()) && best.keepsOrder():
		return fmt.Sprintf("The plan meets %s, and keeps every %s in order", c.theTarget(), Entity(c.OrderedBy))
	case best.Chosen && best.meets(c.target()) && c.Unordered:
		return fmt.Sprintf("The plan meets %s, and no key needs its order", c.theTarget())
	case best.Chosen && best.meets(c.target()):
		return fmt.Sprintf("The plan meets %s, at the cost of order", c.theTarget())
	case first.meets(c.target()) && first.keepsOrder() && !first.Hindsight && first.Group == "":
		return c.stateOf(first)
	case len(inOrder) > 0:
		counted := fmt.Sprintf("Of these %d options, %d can meet %s with every %s in order", len(options), len(inOrder), c.theTarget(), Entity(c.OrderedBy))
		if first.Group != "" {
			return counted
		}
		return firstThatFits(fmt.Sprintf("With %s, %s is met and every %s stays in order", nounsOf(inOrder, "or"), c.theTarget(), Entity(c.OrderedBy)), counted)
	case len(meeting) > 0 && !slices.ContainsFunc(meeting, Option.keepsOrder):
		return c.costOfOrderTitle(meeting)
	case len(meeting) > 0:
		return fmt.Sprintf("%s is met in order only if the hot keys are known in advance", wording.Capitalise(c.theTarget()))
	case len(containing(options)) > 0:
		return firstThatFits(
			fmt.Sprintf("No option meets %s, but with %s no other %s waits", c.theTarget(), containing(options)[0].Noun, delayedNoun(options)),
			fmt.Sprintf("No option meets %s, but the other %ss can be protected", c.theTarget(), delayedNoun(options)))
	case document.ToneOf(best.Utilisation, c.target()) == document.Fine:
		return fmt.Sprintf("No option meets %s without leaving records to wait", c.theTarget())
	}
	return fmt.Sprintf("No option meets %s: at best, the busiest %s is at %s", c.theTarget(), c.worker(), c.percent(best.Utilisation))
}

// costOfOrderTitle is for options that all meet the target and lose order. It names the one that loses the least, if that is certain.
func (c *Charts) costOfOrderTitle(options []Option) string {
	plain := fmt.Sprintf("Every option that meets %s gives up the order of some %ss", c.theTarget(), Entity(c.OrderedBy))
	least := slices.MinFunc(options, func(a, b Option) int { return cmp.Compare(c.lossCell(a).Value, c.lossCell(b).Value) })
	tied := where(options, func(o Option) bool { return c.lossCell(o).Text == c.lossCell(least).Text })
	if len(options) == 1 || len(tied) > 1 || least.AnyKey || least.Hindsight || least.Group != "" {
		return plain
	}
	return firstThatFits(fmt.Sprintf("%s needs ordering loss; that loss is lowest with %s", wording.Capitalise(c.theTarget()), least.Noun), plain)
}

// Keys returns the chart [Keys]: a bar for each of c.LargestKeys, which compares its rate with what one consumer can process.
// If no key is hot and the traffic has tenants, it shows c.LargestTenants instead.
//
// The argument is the number of threads in each consumer. Above 1, the labels speak of a thread, because only one thread can
// process a key in order. The result is nil if there are no keys or tenants to show.
func (c *Charts) Keys(threads int) *document.Chart {
	peaks, noun, worker := c.LargestKeys, "key", "consumer"
	if threads > 1 {
		worker = "thread"
	}
	note := fmt.Sprintf("A key stays in order only on one %s, so more partitions cannot help a key above the capacity.", worker)
	if c.HotKeys == 0 && len(c.LargestTenants) > 0 && !c.keysAreTenants() {
		peaks, noun = c.LargestTenants, "tenant"
		note = fmt.Sprintf("This is only a what-if. Each tenant has many keys, which spread its load over the %ss.", worker)
	}
	if len(peaks) == 0 {
		return nil
	}
	chart := c.newChart(Keys, c.keysTitle(peaks, noun, worker), c.traffic(), c.peak(), c.capacity(Option{Threads: threads}), calculated)
	chart.Limit = c.target()
	chart.Table = &document.BarTable{Columns: []document.BarColumn{
		{Title: "Load", Axis: shareAxis(fmt.Sprintf("as a share of what one %s can process", worker)), AtLeast: 1, Utilisations: true},
	}}
	for _, k := range peaks {
		rate := units.Rate{PerSecond: k.Utilisation * c.ThreadRate.PerSecond, Bytes: c.ThreadRate.Bytes}
		cell := document.BarCell{
			Value: k.Utilisation, Note: fmt.Sprintf("%s, or %s of the topic's peak", rounded(rate).InWords(), units.FormatPercent(k.Share)),
		}
		chart.Table.Rows = append(chart.Table.Rows, document.BarRow{Name: keyName(k), Cells: []document.BarCell{cell}})
	}
	if c.WindowSeconds > 0 {
		addNotes(chart, fmt.Sprintf("Each %s is shown at its own busiest time, so the shares do not add up.", noun))
	}
	addNotes(chart, note)
	return chart
}

func (c *Charts) keysTitle(peaks []bench.KeyPeak, noun, worker string) string {
	largest := c.percent(peaks[0].Utilisation)
	tooLarge := len(where(peaks, func(k bench.KeyPeak) bool { return k.Utilisation > 1 }))
	switch {
	case noun == "tenant":
		return fmt.Sprintf("If the records were keyed by tenant, the largest tenant would need %s of a %s", largest, worker)
	case tooLarge > 1 && tooLarge == len(peaks):
		return fmt.Sprintf("At least %d %ss are each too large for one %s: the largest needs %s", tooLarge, noun, worker, largest)
	case tooLarge > 1:
		return fmt.Sprintf("%d %ss are each too large for one %s: the largest needs %s", tooLarge, noun, worker, largest)
	case c.HotKeys == 0 && peaks[0].Utilisation <= c.target():
		return fmt.Sprintf("No key is hot: the largest needs %s of what one %s can process", largest, worker)
	}
	return fmt.Sprintf("The largest %s needs %s of what one %s can process", noun, largest, worker)
}

// migration shows what each way to add partitions reorders and loses, and how long it pauses the producers.
func (c *Comparison) migration(charts *Charts) *document.Chart {
	chart := charts.newChart(Migration, c.migrationTitle(), charts.traffic(), charts.peak(), groupName(c.Results)+".", charts.capacity(), simulated)
	records := document.Axis{Label: "records", Unit: units.KindCount}
	chart.Table = &document.BarTable{Columns: []document.BarColumn{
		{Title: "Reordered", Axis: records, AtLeast: 1},
		{Title: "Lost", Axis: records, AtLeast: 1},
		{Title: "Pause", Axis: document.Axis{Label: "wait for the backlog", Unit: units.KindSeconds}, AtLeast: 1},
	}}
	for i, o := range c.Options(c.Results...) {
		r := c.Results[i]
		chart.Table.Rows = append(chart.Table.Rows, document.BarRow{
			Group: o.Group, Name: o.Name,
			Cells: []document.BarCell{rangeCell(r, "reorderedRecords"), rangeCell(r, "lostRecords"), pauseCell(r)},
		})
	}
	addNotes(chart, append(c.ClientRemarks(), "In brackets: the range, depending on the timing of the clients.")...)
	if c.has(simulatesPartOfLoss) {
		addNotes(chart, "This simulation shows only a part of the harm.")
	}
	return chart
}

func (c *Comparison) migrationTitle() string {
	atOnce := where(c.Today(), (*Row).GrowsAtOnce)
	if len(atOnce) == 0 {
		return fmt.Sprintf("Draining the backlog first pauses the producers for %s, plus a restart", span(c.Today(), units.FormatSeconds, (*Row).Pause))
	}
	most := func(metric string) string { return units.FormatCount(int64(worst(atOnce, metric).Highest(metric))) }
	switch {
	case worst(atOnce, "lostRecords").Highest("lostRecords") > 0:
		return fmt.Sprintf("Adding partitions without a pause can lose %s records, and reorder %s", most("lostRecords"), most("reorderedRecords"))
	case worst(atOnce, "reorderedRecords").Highest("reorderedRecords") > 0:
		return fmt.Sprintf("Adding partitions without a pause can reorder %s records", most("reorderedRecords"))
	}
	return "This simulation shows no harm from adding partitions without a pause"
}

// rangeCell returns the median and the range of a metric.
func rangeCell(r *Row, metric string) document.BarCell {
	cell := document.BarCell{Value: valueOf(r, metric)}
	if ends := r.Intervals[metric]; ends[0] < ends[1] {
		cell.Low, cell.High = ends[0], ends[1]
	}
	return cell
}

// pauseCell returns [Row.Pause] with its range.
func pauseCell(r *Row) document.BarCell {
	if r.GrowsAtOnce() {
		return document.BarCell{Text: "none"}
	}
	cell, drain := document.BarCell{Value: r.Pause(), Note: "+ restart"}, rangeCell(r, "pauseSeconds")
	if low, high := max(1, math.Round(drain.Low)), max(1, math.Round(drain.High)); low < high {
		cell.Low, cell.High = low, high
	}
	return cell
}
