package spreadcmd

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/spreadcmd/assignment"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/balance"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/reports/document"
)

// AssignView shows the load of each consumer under each assignor.
func AssignView(r *assignment.Comparison) *document.Document {
	var topics []string
	var client string
	loads := map[string][]int64{}
	partitions := 0
	for _, t := range r.Topics {
		topics = append(topics, t.Topic)
		loads[t.Topic] = t.Load
		client = cmp.Or(client, t.Client)
		partitions += len(t.Load)
	}
	d := &document.Document{
		Title: "Consumer assignment: " + words.List(topics, 4),
		Basis: fmt.Sprintf("Simulated with the assignors of %s: %s.", assignorSource(r),
			basis(units.Plural(partitions, "partition"), knownPartitioner(client, r.Assumptions), premises(r.Topics))),
		Assumptions: wordAssumptions(r.Assumptions),
		Rows:        assignRows(r, loads),
		Result: struct {
			Schema string `json:"schema"`
			*assignment.Comparison
		}{layout.Schema("assign"), r},
	}
	a := r.Assignments[0]
	name := a.Assignor + " assignor"
	if a.Assignor == string(assignor.Range) && r.ConsumerClient == "" {
		name = "range assignor (Java's default)"
	}
	d.Summarize("With %s and the %s, the busiest has %s the mean load.", units.Plural(len(a.Consumers), "consumer"), name,
		cmp.Or(imbalanceRange(a, " to "), units.FormatRatio(cell.OrNaN(a.Imbalance))))
	d.Summarize("No assignment of whole partitions can do better than %s.", units.FormatRatio(cell.OrNaN(a.Floor)))
	best := a
	for _, other := range r.Assignments {
		if len(other.Consumers) == len(a.Consumers) && other.Assignor != string(assignor.ByLoad) &&
			cell.OrNaN(other.Imbalance) < cell.OrNaN(best.Imbalance)-0.005 {
			best = other
		}
	}
	if best != a {
		d.Summarize("Of Kafka's assignors, %s balances best, with %s.", best.Assignor,
			units.FormatRatio(cell.OrNaN(best.Imbalance)))
	}
	if a.Imbalance == nil {
		d.Summary = []string{"The balance is unknown, because no partition has a known load."}
	}
	t, varies := d.Table(""), false
	for _, a := range r.Assignments {
		imbalances, moves := imbalanceRange(a, "–"), ""
		if a.MovedMin != a.MovedMax {
			moves = fmt.Sprintf("%d–%d", a.MovedMin, a.MovedMax)
		}
		varies = varies || imbalances+moves != ""
		t.Add(
			cell.Text("Assignor", a.Assignor), cell.Count("Consumers", len(a.Consumers)),
			cell.Of("Most "+string(r.By), balance.LoadUnit(r.By), a.Heaviest), cell.Ratio("Imbalance", a.Imbalance),
			cell.Text("Range", imbalances), cell.Ratio("Speed-up", a.Speedup), cell.Count("Idle", a.Idle),
			cell.Count("Moved", a.Moved).If(a.ConsumersBefore > 0), cell.Text("Range of moved", moves),
			cell.Ratio("Lower bound", a.Floor).Verbose(), cell.Count("Useful consumers", a.UsefulConsumers).Verbose(),
		)
		consumerLoads(d, r, a)
	}
	if varies {
		d.Note("Member IDs and the timing of joins change some results. The table shows the median of %s, and their range.",
			units.Plural(r.Groups, "simulated group"))
	}
	noteLibrary(d, r)
	d.Explain("With group.protocol=consumer (KIP-848), the broker runs uniform (its default) or server-range.")
	d.Explain("The assignor server-range is group.remote.assignor=range, which needs that protocol.")
	define(d, t, []document.Term{
		{Name: "Most " + string(r.By), Meaning: "the load of the busiest consumer"},
		{Name: "Imbalance", Meaning: "that load, divided by the mean"},
		{Name: "Speed-up", Meaning: "the throughput of the group, divided by that of one consumer"},
		{Name: "Idle", Meaning: "the consumers without work"},
		{Name: "Moved", Meaning: "the partitions that change owner when the group reaches this size; random consumers leave"},
		{Name: "Useful consumers", Meaning: "the group size beyond which the busiest consumer's load no longer falls"},
	})
	if slices.ContainsFunc(r.Assignments, func(a *assignment.Group) bool { return a.Assignor == string(assignor.ByLoad) }) {
		d.Legend = append(d.Legend, document.Term{
			Name: "by-load", Meaning: "not in Kafka; it shows what an assignor that knows the loads could do",
		})
	}
	d.Explain("A rebalance pauses all partitions with range, round-robin and sticky, and otherwise only those that move.")
	return d
}

// imbalanceRange returns the lowest and the highest imbalance, or "" if they look the same.
func imbalanceRange(a *assignment.Group, separator string) string {
	low, high := units.FormatRatio(cell.OrNaN(a.ImbalanceMin)), units.FormatRatio(cell.OrNaN(a.ImbalanceMax))
	if low == high {
		return ""
	}
	return low + separator + high
}

func consumerLoads(d *document.Document, r *assignment.Comparison, a *assignment.Group) {
	t := d.VerboseTable(a.Assignor + ", " + units.Plural(len(a.Consumers), "consumer"))
	for _, m := range a.Consumers {
		var names []string
		for _, p := range m.Partitions {
			name := strconv.Itoa(p.Partition)
			if len(r.Topics) > 1 {
				name = p.Topic + "-" + name
			}
			names = append(names, name)
		}
		t.Add(cell.Count("consumer", m.Consumer), cell.Of("load", balance.LoadUnit(r.By), m.Load),
			cell.Share("share", words.Fraction(m.Load, r.Load)), cell.Text("partitions", words.List(names, 12)))
	}
}

func assignRows(r *assignment.Comparison, loads map[string][]int64) document.RowSource {
	return func(add func(...document.Cell) bool) error {
		for _, a := range r.Assignments {
			for _, m := range a.Consumers {
				row := func(topic string, partition *int, load int64) {
					add(cell.Count("consumers", len(a.Consumers)), cell.Text("assignor", a.Assignor),
						cell.Count("consumer", m.Consumer),
						cell.Text("topic", topic), cell.Count("partition", partition), cell.Count("load", load),
						cell.Text("by", r.By))
				}
				if len(m.Partitions) == 0 {
					row("", nil, 0)
				}
				for _, p := range m.Partitions {
					row(p.Topic, &p.Partition, loads[p.Topic][p.Partition])
				}
			}
		}
		return nil
	}
}

// premises words the premise that all topics share, or else that of each topic.
func premises(topics []assignment.Topic) string {
	if len(layout.GroupBy(topics, func(t assignment.Topic) words.Premise { return t.Premise })) == 1 {
		return topics[0].Premise.String()
	}
	var each []string
	for _, t := range topics {
		each = append(each, title(t.Topic, t.Premise.String()))
	}
	return strings.Join(each, "; ")
}
