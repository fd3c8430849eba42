package simulatecmd

import (
	"cmp"
	"fmt"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/simulatecmd/verify"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
)

// verifiedMetrics are the rows of a comparison.
var verifiedMetrics = []string{"latencyP50Seconds", "latencyP99Seconds", "lagMax", "committedLagMax", "reorderedShare",
	"duplicateRecords", "lostRecords", "imbalance"}

// VerifyView shows simulated and measured results side by side.
func VerifyView(flags remedy.Flags, v *verify.Report) *document.Document {
	var csv document.Table
	d := &document.Document{Title: "Simulation and measurement of " + v.Scenario, Result: v, Rows: csv.Each}
	severalCounts := len(layout.GroupBy(v.Comparisons, func(c *verify.Comparison) int { return c.Partitions })) > 1
	name := func(c *verify.Comparison) string {
		if severalCounts {
			return c.Label + " on " + units.Plural(c.Partitions, "partition")
		}
		return c.Label
	}
	broker := cmp.Or(v.Broker, "kfake, which is not a real broker")
	var measured []*verify.Comparison
	for i, c := range v.Comparisons {
		if c.Measured == nil {
			d.Note("Skipped %s: %s.", name(c), c.Skipped)
			continue
		}
		measured = append(measured, c)
		if len(measured) <= 3 {
			d.Summarize("With %s, p99 latency is %s simulated and %s measured.", name(c),
				units.FormatSeconds(cell.OrNaN(c.Simulated.LatencyP99Seconds)),
				units.FormatSeconds(cell.OrNaN(c.Measured.LatencyP99Seconds)))
		}
		if lost := *c.Measured.LostRecords; lost > 0 {
			d.Summarize("With %s, the consumers lost %s.", name(c), units.Plural(lost, "acknowledged record"))
		}
		table := d.Table(name(c))
		for _, metric := range verifiedMetrics {
			m, _ := metrics.Lookup(metric)
			simulated, ranged := c.Simulated.Intervals[metric]
			x := cell.OrNaN(c.Measured.Value(metric))
			exact, median := metric == "duplicateRecords" || metric == "lostRecords", cell.OrNaN(c.Simulated.Value(metric))
			agrees := x == median || ranged && simulated[0] <= x && x <= simulated[1] ||
				!exact && reports.WithinAccuracy(m.Unit, median, x)
			table.Add(cell.Text("metric", m.Label), metricCell("simulated", m, c.Simulated),
				metricCell("measured", m, c.Measured), cell.Bool("agrees", agrees))
			csv.Add(cell.Text("strategy", c.Label), cell.Count("partitions", c.Partitions), cell.Text("metric", metric),
				cell.Number("simulated", c.Simulated.Value(metric)), cell.Number("simulatedLow", simulated[0]).If(ranged),
				cell.Number("simulatedHigh", simulated[1]).If(ranged), cell.Number("measured", c.Measured.Value(metric)))
			if len(measured) == 1 {
				d.Explain("%s: %s", m.Label, m.Help)
			}
		}
		lag := layout.NewLagChart("", fmt.Sprintf("%s, %s. Simulated Java clients and measured franz-go clients on %s.",
			v.Scenario, units.Plural(c.Partitions, "partition"), broker))
		lag.Name = fmt.Sprintf("verify-lag-%d-%s-%d", i+1, c.Simulated.Strategy, c.Partitions)
		measuredLag := layout.AddLag(lag, "measured", c.Measured.Result, "")
		simulatedLag := layout.AddLag(lag, "simulated", c.Simulated.Result, "")
		lag.Title = fmt.Sprintf("With %s, the measured lag reaches %s, against %s in the simulation",
			c.Simulated.Title, units.Plural(measuredLag, "record"), units.FormatCount(simulatedLag))
		d.AddChart(lag)
	}
	if measured == nil {
		d.Summarize("Nothing was measured.")
		return d
	}
	d.Legend = []document.Term{{
		Name: "agrees", Meaning: "the measured value is within the simulated range, or within 10%, 25 ms, a lag of 15 records or one percentage point",
	}}
	d.Findings = words.RowFindings(flags, measured, func(c *verify.Comparison) (string, []finding.Finding) {
		return name(c), c.Measured.Findings
	})
	d.Basis = fmt.Sprintf("The simulation models Java clients, with the random seed %d. The measurement used franz-go clients on %s.", v.Seed, broker)
	return d
}

// DryRunView lists what a measurement would write.
func DryRunView(v *verify.Report) *document.Document {
	d := &document.Document{Title: "Dry run of " + v.Scenario}
	table := d.Table("")
	d.Rows = table.Each
	total := 0.0
	for _, c := range v.Comparisons {
		if c.Skipped != "" {
			d.Note("Would skip %s on %s: %s.", c.Label, units.Plural(c.Partitions, "partition"), c.Skipped)
			continue
		}
		total += c.ExpectedSeconds
		table.Add(cell.Text("strategy", c.Label), cell.Count("partitions", c.Partitions), cell.Count("records", c.Records),
			cell.Size("bytes", c.Bytes), cell.Seconds("duration", c.ExpectedSeconds))
	}
	d.Result = map[string]any{"comparisons": v.Comparisons}
	d.Summarize("Dry run: nothing was written. The measurement on %s would take about %s.", cmp.Or(v.Broker, "kfake"),
		units.FormatSeconds(total))
	d.Note("Each measurement creates and deletes topics and groups whose names start with %s.", verify.Prefix)
	d.Basis = "Durations are simulated."
	return d
}
