package reports

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

// MaxPanels is the largest number of options that [Charts.Load] shows. More panels would not fit on a slide.
const MaxPanels = 4

// Load returns the chart [Load]. Each option gets a panel with a bar for each consumer, or for each partition if those are the
// same. The bar is the utilisation, and the part that comes from the hot keys is in colour.
//
// There must be at least one option, and the first is the baseline with which the others are compared. If there are more than
// [MaxPanels], Load first drops those that have the colour of an earlier option, such as a second kind of salting, and then
// those at the end. The caller's own strategies are dropped last. A note on the chart says how many it shows.
func (c *Charts) Load(options ...Option) *document.Chart {
	shown := fewest(options, MaxPanels)
	chart := c.newChart(Load, c.loadTitle(shown), c.setup(simulated, shown...)...)
	chart.Limit = c.target()
	chart.Y = document.Axis{Label: fmt.Sprintf("load, as a share of one %s's capacity", c.worker()), Unit: units.KindShare}
	if slices.ContainsFunc(shown, func(o Option) bool { return o.Threads > 1 }) && c.WriteLimit.PerSecond == 0 {
		chart.Y.Label = "load of a consumer, or of a hot key's thread"
	}
	for _, o := range shown {
		panel := c.loadPanel(o)
		panel.Figures = c.loadFigures(o, shown)
		if !sameTopic(shown) {
			panel.Detail = o.topic()
		} else if o.ExtraConsumers > 0 {
			panel.Detail = "with " + units.Plural(o.ExtraConsumers, "more consumer")
		}
		if slices.ContainsFunc(panel.Bars, func(bar document.LoadBar) bool { return bar.Highlighted > 0 }) {
			chart.Highlight = c.hotKeysName()
		}
		chart.LoadPanels = append(chart.LoadPanels, panel)
	}
	addNotes(chart, slices.Concat(c.loadNotes(shown), c.doubts(shown))...)
	if len(options) > len(shown) {
		addNotes(chart, fmt.Sprintf("This shows %d of the %d strategies that were simulated.", len(shown), len(options)))
	}
	return chart
}

// fewest returns at most n options. If there are more, it leaves out the later forms of a built-in strategy first, and then the
// other built-in ones. Whoever has written a strategy wants to see that one.
func fewest(options []Option, n int) []Option {
	options = slices.Clone(options)
	repeatsColour := func(i int) bool {
		colour := options[i].Colour
		return colour != 0 && slices.ContainsFunc(options[:i], func(o Option) bool { return o.Colour == colour })
	}
	always := func(int) bool { return true }
	for _, mayDrop := range []func(i int) bool{repeatsColour, always} {
		for i := len(options) - 1; i > 0 && len(options) > n; i-- {
			if !options[i].Custom && mayDrop(i) {
				options = slices.Delete(options, i, i+1)
			}
		}
	}
	return options[:min(len(options), n)]
}

func (c *Charts) hotKeysName() string {
	switch c.HotKeys {
	case 0:
		return "the hot keys"
	case 1:
		return "the hot key"
	}
	return fmt.Sprintf("the %d hot keys", c.HotKeys)
}

// isPartition reports whether each bar of an option is one partition.
func (c *Charts) isPartition(o Option) bool {
	several := slices.ContainsFunc(o.Loads, func(l metrics.ConsumerLoad) bool { return len(l.Partitions) != 1 })
	return c.WriteLimit.PerSecond > 0 || !several && o.Threads <= 1 && o.Consumers <= o.Partitions+1
}

// loadPanel keeps the numbers of the partitions for real keys. Generated keys hash differently for each option, so their
// numbers would suggest moves that mean nothing.
func (c *Charts) loadPanel(o Option) *document.LoadPanel {
	panel := &document.LoadPanel{Name: o.Name, Colour: o.Colour, X: "consumer"}
	loads := slices.Clone(o.Loads)
	if c.isPartition(o) {
		panel.X = "partition"
	}
	noun := panel.X
	withPartitions := !slices.ContainsFunc(loads, func(l metrics.ConsumerLoad) bool { return len(l.Partitions) == 0 })
	panel.Numbered = !c.GeneratedKeys && c.isPartition(o) && withPartitions
	if panel.Numbered {
		slices.SortStableFunc(loads, byPartition)
	} else {
		slices.SortStableFunc(loads, func(a, b metrics.ConsumerLoad) int { return cmp.Compare(b.Utilisation, a.Utilisation) })
		panel.X = units.Plural(len(loads), noun) + ", busiest first"
	}
	if first := slices.IndexFunc(loads, func(l metrics.ConsumerLoad) bool { return l.OtherTopic }); first >= 0 && panel.Numbered {
		panel.X = fmt.Sprintf("partition; the new topic from %d", first)
	}
	busiest := 0
	for i, l := range loads {
		bar := document.LoadBar{Value: l.Utilisation, Highlighted: l.HotUtilisation, Name: fmt.Sprintf("%s of rank %d", noun, i+1)}
		if panel.Numbered {
			bar.Name = "partition " + strconv.Itoa(l.Partitions[0])
		}
		if l.Utilisation > loads[busiest].Utilisation {
			busiest = i
		}
		panel.Bars = append(panel.Bars, bar)
	}
	// A generated key has no name worth showing, and a part of a salted key would not explain its bar.
	if len(loads) > 0 && !loads[busiest].Key.IsZero() && loads[busiest].Key.Rank() == 0 && o.keepsOrder() {
		panel.Bars[busiest].Label = keyName(bench.KeyPeak{Key: loads[busiest].Key})
	}
	return panel
}

func byPartition(a, b metrics.ConsumerLoad) int {
	switch {
	case a.OtherTopic == b.OtherTopic:
		return a.Partitions[0] - b.Partitions[0]
	case a.OtherTopic:
		return 1
	}
	return -1
}

// loadFigures returns the table below the panel of one of some options. It has no row that is unknown for all of them.
func (c *Charts) loadFigures(o Option, all []Option) []document.PanelFigure {
	figures := []document.PanelFigure{{Name: "Busiest " + c.worker(), Text: c.verdict(o), Tone: o.tone(c.target())}}
	tenants := withTenants(all)
	if slices.ContainsFunc(all, func(o Option) bool { return !math.IsNaN(o.delayed(tenants)) }) {
		cell := delayCell(o, tenants)
		figures = append(figures, document.PanelFigure{Name: delayHeading(tenants), Text: cell.Text, Tone: cell.Tone})
	}
	loss := c.lossCell(o)
	if o.OrderingLoss > 0 && !o.AnyKey {
		loss.Text = shareCell(o.OrderingLoss).Text + " of the records"
		if o.Observed {
			loss.Text += " (observed)"
		}
	}
	figures = append(figures, document.PanelFigure{Name: "Ordering loss", Text: loss.Text})
	if hasChurn(all) {
		churn := shareCell(o.Churn).Text
		if o.Churn > 0 {
			churn += " of the records move"
		}
		figures = append(figures, document.PanelFigure{Name: "Churn", Text: churn})
	}
	return figures
}

// verdict is a utilisation with what it means, so that no reader depends on its colour.
func (c *Charts) verdict(o Option) string {
	load := c.percent(o.Utilisation)
	switch tone := document.ToneOf(o.Utilisation, c.target()); {
	case tone == document.Overloaded:
		return load + ", overloaded"
	case tone == document.AtRisk && o.HeldBack > 0:
		return load + ", above the target, and records wait"
	case tone == document.AtRisk:
		return load + ", above the target"
	case o.HeldBack > 0:
		return load + ", with records held back"
	case o.Stalls:
		return load + ", but never catches up"
	}
	return load + ", within the target"
}

// hotShareNote explains why a fix affects more records than the largest key has. It is empty for a recording with times, whose keys
// have their peaks at different times.
func (c *Charts) hotShareNote() string {
	if c.WindowSeconds > 0 || c.HotKeys < 2 || c.HotKeys > len(c.LargestKeys) {
		return ""
	}
	total := 0.0
	for _, k := range c.LargestKeys[:c.HotKeys] {
		total += k.Share
	}
	return fmt.Sprintf("The %d hot keys together send %s of the records.", c.HotKeys, units.FormatPercent(total))
}

func (c *Charts) loadNotes(options []Option) (notes []string) {
	notes = append(notes, c.hotShareNote())
	if c.WindowSeconds > 0 {
		notes = append(notes, "Each bar is from its own busiest time. Ordering loss and churn are shares of the whole input.")
	}
	if slices.ContainsFunc(options, func(o Option) bool { return o.Threads > 1 }) && c.HotKeys > 0 {
		notes = append(notes, "One thread processes a key's records in a partition. If that thread is busier than its whole consumer, the bar shows the thread.")
	}
	if sameTopic(options) && !slices.ContainsFunc(options, func(o Option) bool { return o.Chosen }) {
		notes = append(notes, c.capacityNote(options[0]))
	}
	if note := c.rangeNote(options); note != "" { // The bars need not have the median of every figure.
		notes = append(notes, "The table has typical values, and the bars are one example. "+note)
	}
	return notes
}

// rangeNote says how far the load depends on the real keys: for the first option, and for one that typically meets the target
// but can miss it, because a reader would rely on that option. The note is empty if the load hardly varies.
func (c *Charts) rangeNote(options []Option) string {
	varies := func(o Option) bool { return c.percent(o.Range[0]) != c.percent(o.Range[1]) }
	canMiss := func(o Option) bool { return o.meets(c.target()) && o.Range[1] > c.target() }
	ends := func(o Option) string { return fromTo(c.percent(o.Range[0]), c.percent(o.Range[1])) }
	noun := func(o Option) string {
		if o.Group == "" {
			return o.Noun
		}
		return fmt.Sprintf("%s (%s)", o.Noun, o.Group)
	}
	shown := where(slices.Concat(options[:1], where(options[1:], canMiss)), varies)
	if len(shown) == 0 {
		return ""
	}
	first := fmt.Sprintf("Depending on where your real keys hash, expect %s with %s.", ends(shown[0]), noun(shown[0]))
	if len(shown) == 1 {
		return first
	}
	return fmt.Sprintf("%s With %s, expect %s.", first, noun(shown[1]), ends(shown[1]))
}

// loadTitle says what the best of the other options does about the load of the first.
func (c *Charts) loadTitle(options []Option) string {
	first, others := options[0], options[1:]
	before := c.percent(first.Utilisation)
	if len(others) == 0 || first.meets(c.target()) && !slices.ContainsFunc(others, func(o Option) bool { return o.Chosen }) {
		return c.stateOf(first)
	}
	best := c.best(others)
	if best.Salts > 0 && best.Noun == saltingFamily {
		best.Noun = units.Plural(best.Salts, "salt") // The chart of the salts has other loads for other numbers.
	}
	after := c.percent(best.Utilisation)
	containing := containing(options)
	withCost := func(template string) string { // A long name can leave no room for the cost, which the table below has too.
		return firstThatFits(
			fmt.Sprintf(template, best.Noun, c.worker(), before, after),
			fmt.Sprintf("With %s, the busiest %s goes from %s to %s", best.Noun, c.worker(), before, after),
			c.stateOf(first))
	}
	improves := "With %s, the busiest %s goes from %s to %s"
	if !best.keepsOrder() && !c.Unordered {
		improves = "With %s, the busiest %s goes from %s to %s, at the cost of order"
	}
	switch {
	case best.Utilisation > 1 && len(containing) > 0:
		return firstThatFits(
			fmt.Sprintf("The overload remains, but with %s it delays no other %s", nounsOf(containing, "or"), delayedNoun(options)),
			fmt.Sprintf("The overload remains, but with %s it delays no other %s", containing[0].Noun, delayedNoun(options)))
	case best.Utilisation >= first.Utilisation && !best.Chosen || after == before:
		return c.stateOf(first)
	case best.Utilisation > 1:
		return withCost("With %s, the busiest %s goes from %s to %s, and is still overloaded")
	case best.Hindsight:
		return withCost("If hot keys were known in advance, %s would cut the busiest %s from %s to %s")
	case best.HeldBack > 0:
		return withCost("With %s, the busiest %s goes from %s to %s, but records are held back")
	case len(containing) > 0:
		return firstThatFits(
			fmt.Sprintf("With %s, the highest load falls from %s to %s; with %s, no other %s waits", best.Noun, before, after,
				containing[0].Noun, delayedNoun(options)),
			withCost(improves))
	}
	return withCost(improves)
}

// stateOf is a title about one option.
func (c *Charts) stateOf(o Option) string {
	load := c.percent(o.Utilisation)
	plain := fmt.Sprintf("The busiest %s is at %s of its capacity", c.worker(), load)
	switch tone := document.ToneOf(o.Utilisation, c.target()); {
	case tone == document.Overloaded:
		return firstThatFits(fmt.Sprintf("With %s, the busiest %s is overloaded, at %s of its capacity", o.Noun, c.worker(), load), plain)
	case o.Stalls || o.HeldBack > 0:
		return firstThatFits(fmt.Sprintf("With %s, the busiest %s is at %s, but records still wait", o.Noun, c.worker(), load), plain)
	case tone == document.AtRisk:
		return firstThatFits(fmt.Sprintf("With %s, the busiest %s is at %s, above %s", o.Noun, c.worker(), load, c.theTarget()), plain)
	case o.Range[1] > c.target(): // Unlucky keys would miss the target.
		return firstThatFits(fmt.Sprintf("With %s, the busiest %s is typically at %s, within %s", o.Noun, c.worker(), load, c.theTarget()), plain)
	}
	return firstThatFits(fmt.Sprintf("With %s, the busiest %s is at %s, within %s", o.Noun, c.worker(), load, c.theTarget()), plain)
}

// best returns the option that a title is about. Of those that meet the target, one that keeps the order is worth more than
// a lower load, because spare capacity beyond the target buys little.
func (c *Charts) best(options []Option) Option {
	for _, preferred := range []func(Option) bool{
		func(o Option) bool { return o.Chosen },
		func(o Option) bool { return o.meets(c.target()) },
		func(o Option) bool { return o.meets(c.target()) && !o.Hindsight },
		func(o Option) bool { return o.meets(c.target()) && o.keepsOrder() },
	} {
		if slices.ContainsFunc(options, preferred) {
			options = where(options, preferred)
		}
	}
	return slices.MinFunc(options, byUtilisation)
}

// containing returns the options that leave an overload but keep it from everybody else, if the first option does not.
func containing(options []Option) []Option {
	tenants := withTenants(options)
	if !(options[0].delayed(tenants) > 0) {
		return nil
	}
	return where(options, func(o Option) bool { return o.Utilisation > 1 && o.delayed(tenants) == 0 })
}

// withTenants is like [Comparison.WithTenants].
func withTenants(options []Option) bool {
	return !slices.ContainsFunc(options, func(o Option) bool { return o.DelayedTenants == nil })
}

func delayedNoun(options []Option) string {
	if withTenants(options) {
		return "tenant"
	}
	return "key"
}

func hasChurn(options []Option) bool {
	return slices.ContainsFunc(options, func(o Option) bool { return !math.IsNaN(o.Churn) })
}
