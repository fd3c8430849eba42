package views

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports"
)

// Assign shows the load of each consumer under each assignor.
func Assign(r *placement.Assignments) *reports.Document {
	var topics []string
	var client string
	loads := map[string][]int64{}
	partitions := 0
	for _, t := range r.Topics {
		topics, loads[t.Topic], client = append(topics, t.Topic), t.Load, cmp.Or(client, t.Client)
		partitions += len(t.Load)
	}
	d := &reports.Document{
		Title: "Consumer assignment: " + list(topics, 4),
		Basis: fmt.Sprintf("Simulated with the assignors of franz-go: %s.",
			join(", client ", units.Plural(partitions, "partition"), client)),
		Warnings: r.Warnings,
		Rows:     assignRows(r, loads),
		Result: struct {
			Schema string `json:"schema"`
			*placement.Assignments
		}{schema("assign"), r},
	}
	a := r.Assignments[0]
	d.Summarize("With %s and the %s assignor, the busiest consumer has %s the mean load.",
		units.Plural(len(a.Members), "consumer"), a.Assignor, units.FormatRatio(value(a.Imbalance)))
	d.Summarize("No assignment of whole partitions can do better than %s.", units.FormatRatio(value(a.Floor)))
	if a.Imbalance == nil {
		d.Summary = []string{"The balance is unknown, because no partition has a known load."}
	}
	t := d.Table("")
	for _, a := range r.Assignments {
		t.Add(
			text("assignor", a.Assignor), count("consumers", len(a.Members)),
			cell("max "+string(r.By), loadUnit(r.By), a.Heaviest), ratio("imbalance", a.Imbalance),
			ratio("speed-up", a.Speedup), count("idle", a.Idle), count("partitions moved", a.Moved).If(a.MembersBefore > 0),
			ratio("lower bound", a.Floor).Verbose(), count("useful consumers", a.UsefulMembers).Verbose(),
		)
		memberLoads(d, r, a)
	}
	d.Explain("Speed-up is the throughput of the group divided by the throughput of one consumer.")
	d.Explain("Useful consumers is the group size beyond which the maximum load no longer falls.")
	d.Explain("When the group shrinks, the newest consumers leave.")
	d.Explain("During a rebalance, cooperative-sticky pauses only the partitions that move. The other assignors pause all.")
	return d
}

func memberLoads(d *reports.Document, r *placement.Assignments, a *placement.Assignment) {
	t, bars := d.VerboseTable(a.Assignor+", "+units.Plural(len(a.Members), "consumer")), new(reports.Bars)
	for _, m := range a.Members {
		var names []string
		for _, p := range m.Partitions {
			name := strconv.Itoa(p.Partition)
			if len(r.Topics) > 1 {
				name = p.Topic + "-" + name
			}
			names = append(names, name)
		}
		t.Add(count("consumer", m.Member), cell("load", loadUnit(r.By), m.Load), share("share", fraction(m.Load, r.Load)),
			text("partitions", list(names, 12)))
		bars.Values = append(bars.Values, float64(m.Load))
	}
	d.AddChart(&reports.Chart{
		Name: fmt.Sprintf("assign-%s-%d", a.Assignor, len(a.Members)), Title: t.Title, Subtitle: d.Basis,
		X: axis("consumer", units.KindCount), Y: axis(string(r.By), loadUnit(r.By)), Bars: bars,
	})
}

func assignRows(r *placement.Assignments, loads map[string][]int64) reports.RowSource {
	return func(add func(...reports.Cell) bool) error {
		for _, a := range r.Assignments {
			for _, m := range a.Members {
				row := func(topic string, partition *int, load int64) {
					add(count("members", len(a.Members)), text("assignor", a.Assignor), count("member", m.Member),
						text("topic", topic), count("partition", partition), count("load", load), text("by", r.By))
				}
				if len(m.Partitions) == 0 {
					row("", nil, 0)
				}
				for _, p := range m.Partitions {
					if p.Partition < 0 || p.Partition >= len(loads[p.Topic]) {
						return errIncomplete
					}
					row(p.Topic, &p.Partition, loads[p.Topic][p.Partition])
				}
			}
		}
		return nil
	}
}
