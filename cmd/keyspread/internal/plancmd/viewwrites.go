package plancmd

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/steps"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/balance"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// Writes holds the partition count that the writes need, for a user who has not given the speed of the consumers.
type Writes struct {
	Schema string `json:"schema"` // set by WritesView
	Input  string `json:"input"`
	*plan.WriteAdvice
}

// WritesView shows the count for the writes, and that it leaves out the consumers. It has a failed check if no count fits.
func WritesView(w *Writes) *document.Document {
	w.Schema = layout.Schema("writes")
	d := &document.Document{
		Title: "Partitions for the writes", Result: w, Rows: w.csv().Each,
		Assumptions: words.Assumptions(w.Assumptions), Findings: words.Findings(remedy.All, w.Findings),
	}
	if w.Obstacle == plan.Blocked {
		return d
	}
	answer, alternative := w.recommendation(), "Or"
	if !w.Feasible {
		answer, alternative = w.refusal(), "Way out"
		failWithoutPlan(d, w.Input, answer)
	}
	d.Summary = []string{answer, "The consumers were not considered, and may need more partitions than the writes do."}
	d.Facts = slices.DeleteFunc([]document.Fact{
		{Label: "Peak", Text: w.peak()},
		{Label: "Today", Text: w.today()},
		{Label: "Why " + units.FormatCount(int64(w.Plan.Partitions)), Text: w.whyCount()},
		{Label: "Load", Text: w.load(w.Plan)},
		{Label: "Headroom", Text: w.headroom()},
		{Label: "Hot key", Text: w.largestKey()},
		{Label: "Brokers", Text: w.brokers()},
		{Label: alternative, Text: w.wayOut()},
	}, func(f document.Fact) bool { return f.Text == "" })
	d.Findings = append(w.warnings(), d.Findings...)
	d.Next = fmt.Sprintf("Next: add the speed of one consumer, as in %s, for the whole plan.", speedFlags(w.Demand.By))
	return d
}

func (w *Writes) grows() bool { return w.Today != nil && w.Plan.Partitions > w.Today.Partitions }

func (w *Writes) hasHorizon() bool { return w.Rate != w.Demand.PeakRate }

func (w *Writes) isWithinTarget(l *plan.WriteLoad) bool {
	return document.ToneOf(l.Utilisation, w.Demand.Utilisation) == document.Fine
}

// when names the time that the figures are for.
func (w *Writes) when() string {
	if w.hasHorizon() {
		return "at the peak " + reports.InYears(w.Demand.HorizonYears)
	}
	return "at the peak"
}

func (w *Writes) rate(x float64) string {
	return units.Rate{PerSecond: x, Bytes: w.Demand.By == placement.Bytes}.InWords()
}

func (w *Writes) roughRate(x float64) string { return w.rate(units.Round(x, 3)) }

func (w *Writes) share(x float64) string { return units.FormatUtilisation(x, w.Demand.Utilisation) }

func (w *Writes) target() string { return "the " + units.FormatLimit(w.Demand.Utilisation) + " target" }

func (w *Writes) limit() string { return w.Demand.PartitionRate.InWords() }

func (w *Writes) recommendation() string {
	partitions := units.Plural(w.Plan.Partitions, "partition")
	switch {
	case w.Today == nil:
		return fmt.Sprintf("For the writes, create %s.", partitions)
	case !w.grows():
		return fmt.Sprintf("For the writes, keep the %s.", partitions)
	case w.isWithinTarget(w.Today):
		return fmt.Sprintf("The writes do not need the proposed %s: today's %d are enough.", partitions, w.Today.Partitions)
	}
	return fmt.Sprintf("For the writes, grow the topic from %d to %s.", w.Today.Partitions, partitions)
}

func (w *Writes) refusal() string {
	rate := w.rate(w.Rate)
	switch d := w.Demand; {
	case w.Obstacle == plan.KeyTooLarge:
		return fmt.Sprintf("No partition count handles the writes. %s alone sends more %s than the %s that one partition accepts.",
			wording.Capitalise(keyNames(*w.LargestKey)), w.when(), w.limit())
	case w.Obstacle == plan.KeysMustStay && w.Today.Utilisation <= 1:
		return words.Paragraph("The topic cannot get the proposed partitions.", steps.WhyKeysMustStay(d.Compacted))
	case w.Obstacle == plan.KeysMustStay:
		return words.Paragraph(fmt.Sprintf("This topic cannot handle %s of writes, and cannot get more partitions.", rate), steps.WhyKeysMustStay(d.Compacted))
	case d.To > 0:
		return fmt.Sprintf("The proposed %s cannot handle %s of writes.", units.Plural(d.To, "partition"), rate)
	}
	return fmt.Sprintf("No count of at most %s handles %s of writes.", units.Plural(w.Demand.MaxPartitions, "partition"), rate)
}

// peak is empty if the user has typed the only rate that matters.
func (w *Writes) peak() string {
	d := w.Demand
	var today, later string
	switch {
	case d.PeakFactor > 1:
		today = fmt.Sprintf("The topic gets %s at its peak, which is %.3g times the mean.", w.rate(d.PeakRate), d.PeakFactor)
	case w.Window != nil:
		today = fmt.Sprintf("The topic gets %s in its busiest %s.", w.rate(d.PeakRate), units.FormatSeconds(w.Window.Seconds))
	case !w.AssumedKeys || w.hasHorizon():
		today = fmt.Sprintf("The topic gets %s at its peak.", w.rate(d.PeakRate))
	}
	if w.hasHorizon() {
		later = fmt.Sprintf("That will be %s %s.", w.rate(w.Rate), reports.InYears(d.HorizonYears))
	}
	return words.Paragraph(today, later)
}

// today is empty if the load of the answer is today's.
func (w *Writes) today() string {
	if !w.grows() {
		return ""
	}
	return w.load(w.Today)
}

func (w *Writes) load(l *plan.WriteLoad) string {
	partitions := units.Plural(l.Partitions, "partition")
	if w.hasHorizon() {
		return fmt.Sprintf("With %s, the busiest one gets %s of the %s that it accepts at today's peak, and %s %s.",
			partitions, w.share(l.UtilisationToday), w.limit(), w.share(l.Utilisation), w.when())
	}
	return fmt.Sprintf("With %s, the busiest one gets %s of the %s that it accepts at the peak.", partitions, w.share(l.Utilisation), w.limit())
}

// whyCount is empty unless the count is new, and the planner has selected it.
func (w *Writes) whyCount() string {
	n, d, count := w.Count, w.Demand, w.Plan.Partitions
	if n == nil || d.To > 0 {
		return ""
	}
	aim := fmt.Sprintf("The topic is sized for %s.", w.roughRate(n.RequiredRate))
	switch {
	case w.hasHorizon() && n.RequiredRate == w.Rate:
		aim = fmt.Sprintf("The topic is sized for the peak %s.", reports.InYears(d.HorizonYears))
	case n.RequiredRate == 2*d.PeakRate:
		aim = fmt.Sprintf("Adding partitions later moves keys, so their count is sized for twice the peak: %s.", w.roughRate(n.RequiredRate))
	case n.KeyCeiling > 0:
		aim = words.Paragraph(aim, fmt.Sprintf("No count handles more than %s, at which the largest key alone reaches %s.", w.roughRate(n.KeyCeiling), w.target()))
	}
	switch isLast := count+max(1, d.Partitions) > d.MaxPartitions; {
	case isLast && w.Plan.TargetRate < n.RequiredRate:
		return fmt.Sprintf("That is the most that you allow. With the usual room for growth, the topic would have to handle %s.", w.roughRate(n.RequiredRate))
	case n.UnevenKeys:
		return words.Paragraph(aim, "But the keys are so few or so uneven that some always share a partition, and more would hardly help.")
	case n.Smaller == 0 && w.Today != nil:
		return words.Paragraph(aim, fmt.Sprintf("%d is the smallest multiple of today's count, and a multiple moves the fewest keys.", count))
	case n.Smaller == 0 && !n.Irregular:
		return words.Paragraph(aim, fmt.Sprintf("%d is the smallest count that a plan gives a new topic.", count))
	case n.Smaller == 0:
		return aim
	case n.SmallerRate >= n.RequiredRate:
		return words.Paragraph(aim, fmt.Sprintf("On %d partitions, large keys would share one and overload it.", n.Smaller))
	}
	limit := fmt.Sprintf("A partition should get at most %s of its %s.", units.FormatLimit(d.Utilisation), w.limit())
	smaller := fmt.Sprintf("Allowing for uneven hashing, %d partitions handle only %s.", n.Smaller, w.roughRate(n.SmallerRate))
	if w.roughRate(n.SmallerRate) == w.roughRate(n.RequiredRate) {
		smaller = fmt.Sprintf("Allowing for uneven hashing, %d partitions narrowly miss that rate.", n.Smaller)
	}
	if n.Irregular {
		return words.Paragraph(aim, limit, smaller)
	}
	return words.Paragraph(aim, limit, smaller, nextUsualCount(count, w.Today != nil))
}

func (w *Writes) headroom() string {
	if !w.Feasible || !w.isWithinTarget(w.Plan) {
		return ""
	}
	return fmt.Sprintf("The busiest partition reaches %s when the topic gets %s.", w.target(), w.roughRate(w.Plan.TargetRate))
}

func (w *Writes) largestKey() string {
	k := w.LargestKey
	if k == nil {
		return ""
	}
	return fmt.Sprintf("%s sends %s of the traffic, which needs %s of one partition %s. More partitions do not lower that.",
		wording.Capitalise(keyNames(*k)), shareOfKey(k.Share), w.share(w.KeyUtilisation), w.when())
}

func (w *Writes) brokers() string {
	if w.Brokers == nil {
		return ""
	}
	return balance.BrokerSummary(w.Brokers)
}

// wayOut is empty if the count is within the target.
func (w *Writes) wayOut() string {
	d, free := w.Demand, w.Unrestricted
	switch {
	case w.KeyUtilisation > d.Utilisation:
		return "Choose a key that divides the records of the largest one. To compare salting and other options, give the speed of the consumers."
	case free == nil && !w.Feasible:
		return "Use several topics, or brokers that accept more writes per partition."
	case free == nil:
		return ""
	}
	enough := fmt.Sprintf("With %s, the busiest one would get %s.", units.Plural(free.Partitions, "partition"), w.share(free.Utilisation))
	switch {
	case w.Today != nil && d.KeysMustStay():
		return words.Paragraph("Move to a new topic.", enough, "To size that topic, use -p 0.")
	case d.To > 0:
		return words.Paragraph(enough, fmt.Sprintf("For that count, use --to %d.", free.Partitions))
	case free.Partitions > d.MaxPartitions:
		return words.Paragraph(enough, fmt.Sprintf("For that count, use --max-partitions %d.", free.Partitions))
	}
	return words.Paragraph(enough, fmt.Sprintf("Adding partitions cannot be undone. For that count, add --to %d.", free.Partitions))
}

func (w *Writes) warnings() (list []document.Finding) {
	if w.Feasible && w.grows() {
		list = warn(document.Loss, "Adding partitions cannot be undone, and moves keys, which can lose their order. "+
			"Get the whole plan first, so that you add them only once.")
	}
	if w.Feasible && !w.isWithinTarget(w.Plan) {
		list = append(list, warn(document.Disruption, fmt.Sprintf("The busiest partition is above %s %s, so it has little room for growth or a burst.",
			w.target(), w.when()))...)
	}
	return list
}

func (w *Writes) csv() *document.Table {
	t := new(document.Table)
	add := func(name string, l *plan.WriteLoad, feasible bool) {
		t.Add(
			cell.Text("count", name), cell.Bool("feasible", feasible), cell.Count("partitions", l.Partitions),
			cell.Share("writeUtilisation", l.Utilisation), cell.Share("writeUtilisationToday", l.UtilisationToday),
			cell.Number("targetRate", l.TargetRate),
		)
	}
	if w.Plan != nil {
		add("plan", w.Plan, w.Feasible)
	}
	if w.Today != nil {
		add("today", w.Today, document.ToneOf(w.Today.Utilisation, 1) != document.Overloaded)
	}
	if w.Unrestricted != nil {
		add("unrestricted", w.Unrestricted, true)
	}
	return t
}
