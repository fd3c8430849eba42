package spreadcmd

import (
	"cmp"
	"fmt"
	"strconv"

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
		Basis: fmt.Sprintf("Simulated with the assignors of Apache Kafka 4.4: %s.",
			words.Join(", ", words.Join(", client ", units.Plural(partitions, "partition"), client), premises(r.Topics))),
		Rows: assignRows(r, loads),
		Result: struct {
			Schema string `json:"schema"`
			*assignment.Comparison
		}{layout.Schema("assign"), r},
	}
	a, role := r.Assignments[0], ""
	if a.Assignor == string(assignor.Range) {
		role = " (Java's default)"
	}
	d.Summarize("With %s and the %s assignor%s, the busiest has %s the mean load.",
		units.Plural(len(a.Consumers), "consumer"), a.Assignor, role,
		cmp.Or(imbalanceRange(a, " to "), units.FormatRatio(cell.OrNaN(a.Imbalance))))
	d.Summarize("The lower bound for any assignment of whole partitions is %s.", units.FormatRatio(cell.OrNaN(a.Floor)))
	best := a
	for _, other := range r.Assignments {
		if len(other.Consumers) == len(a.Consumers) && other.Assignor != string(assignor.ByLoad) &&
			cell.OrNaN(other.Imbalance) < cell.OrNaN(best.Imbalance)-0.005 {
			best = other
		}
	}
	if best != a {
		d.Summarize("%s balances best, with %s.", best.Assignor, units.FormatRatio(cell.OrNaN(best.Imbalance)))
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
			cell.Text("assignor", a.Assignor), cell.Count("consumers", len(a.Consumers)),
			cell.Of("max "+string(r.By), balance.LoadUnit(r.By), a.Heaviest), cell.Ratio("imbalance", a.Imbalance),
			cell.Text("min–max", imbalances), cell.Ratio("speed-up", a.Speedup), cell.Count("idle", a.Idle),
			cell.Count("moved", a.Moved).If(a.ConsumersBefore > 0), cell.Text("moved min–max", moves),
			cell.Ratio("lower bound", a.Floor).Verbose(), cell.Count("useful consumers", a.UsefulConsumers).Verbose(),
		)
		consumerLoads(d, r, a)
	}
	if varies {
		d.Note("Member IDs and the timing of joins change some results. The table shows the median of %s.",
			units.Plural(r.Groups, "simulated group"))
	}
	d.Explain("With group.protocol=consumer (KIP-848), the broker runs uniform (its default) or server-range.")
	d.Explain("The assignor server-range is group.remote.assignor=range, which needs that protocol.")
	d.Explain("Speed-up is the throughput of the group divided by the throughput of one consumer.")
	d.Explain("Useful consumers is the group size beyond which the maximum load no longer falls.")
	d.Explain("Moved counts the partitions that change owner in one rebalance. Random consumers leave.")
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
		each = append(each, fmt.Sprintf("%s (%s)", t.Topic, t.Premise))
	}
	return words.Join(", ", each...)
}
