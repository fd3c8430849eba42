package balance

import (
	"fmt"
	"strconv"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement/cluster"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// degradedCluster: Count partitions are in the state that the Variant gives.
const degradedCluster finding.Code = "degraded-cluster"

// The variants of [degradedCluster].
const (
	offline         finding.Variant = "offline"          // the partitions have no leader
	underReplicated finding.Variant = "under-replicated" // some of their replicas are not in sync
)

// AddBrokers adds the load on each broker and the worst case with one broker down. A nil report adds nothing.
func AddBrokers(d *document.Document, r *cluster.Report) {
	if r == nil {
		return
	}
	if r.Assumed > 0 {
		d.Note("%s", BrokerSummary(r))
	}
	addBrokerDetails(d, r)
}

// SummarizeBrokers is like [AddBrokers], but makes the busiest broker's share of the load a part of the answer.
// It names that broker only if all leaders are known.
func SummarizeBrokers(d *document.Document, r *cluster.Report) {
	if b, n := r.Brokers[0], len(r.Brokers); r.Assumed == 0 {
		d.Summarize("Broker %d leads partitions with %s of the load, which is %s the mean of %s.", b.ID,
			units.FormatPercent(b.LeaderShare), units.FormatRatio(b.LeaderShare*float64(n)), units.Plural(n, "broker"))
	} else {
		d.Summarize("%s", BrokerSummary(r))
	}
	addBrokerDetails(d, r)
}

// addBrokerDetails adds the table of brokers and its notes. If the whole placement is assumed, the brokers differ only
// by chance, so those are left out unless d is verbose.
func addBrokerDetails(d *document.Document, r *cluster.Report) {
	const maxRows, busiest = 9, 5
	note := d.Note
	if rows := brokerRows(r); r.Assumed == r.Partitions {
		d.VerboseTable("One placement that Kafka could choose").Rows = rows
		note = d.Explain
	} else if len(rows) <= maxRows {
		d.Table("").Rows = rows
	} else {
		d.Table(fmt.Sprintf("The %d busiest of %d brokers", busiest, len(rows))).Rows = rows[:busiest]
		d.VerboseTable("The other brokers").Rows = rows[busiest:]
	}
	if r.WorstFailure != nil {
		note("%s", describeFailure(r))
	}
	if r.Assumed > 0 {
		note("Kafka places %s at random. The table of brokers and the failure are for one possible placement.",
			units.Plural(r.Assumed, "partition"))
	}
	for _, f := range []finding.Finding{
		{Code: degradedCluster, Variant: offline, Count: int64(r.Offline)},
		{Code: degradedCluster, Variant: underReplicated, Count: int64(r.UnderReplicated)},
	} {
		if f.Count > 0 {
			d.Findings = append(d.Findings, words.Findings(remedy.All, []finding.Finding{f})...)
		}
	}
	if r.Brokers[0].LeaderShare > 0 {
		note("Leader load is the share of the topic's load in the partitions that a broker leads.")
	}
	if r.Brokers[0].NetworkOut > 0 {
		d.Explain("Network rates are each broker's peak. They include replication and %s.", units.Plural(max(1, r.Groups), "consumer group"))
	}
	if highest(r).DiskAtMost {
		d.Explain("The disk is a bound, because the mean rate of a whole day, or what compaction keeps, is unknown.")
	}
	if highest(r).Live > 0 {
		d.Explain("A compacted partition takes up to twice its live data, plus one segment of 1 GiB.")
	}
	d.Explain("Leader imbalance is %s: the most leaders on one broker, divided by the mean.",
		units.FormatRatio(r.LeaderImbalance))
}

// highest returns the busiest broker, with the highest input and disk of any. The one that sends most may not hold most.
func highest(r *cluster.Report) cluster.Broker {
	top := r.Brokers[0]
	for _, b := range r.Brokers {
		top.NetworkIn = max(top.NetworkIn, b.NetworkIn)
		top.DiskAtMost = top.DiskAtMost || b.DiskAtMost
		if b.Disk > top.Disk {
			top.Disk, top.Live = b.Disk, b.Live
		}
	}
	return top
}

func brokerRows(r *cluster.Report) (rows []document.Row) {
	hasShare, hasNetwork := r.Brokers[0].LeaderShare > 0, r.Brokers[0].NetworkOut > 0
	top, diskTitle := highest(r), "disk"
	if top.DiskAtMost {
		diskTitle = "disk at most"
	}
	for _, b := range r.Brokers {
		in, out := cell.Rate("records in", b.NetworkIn), cell.Rate("records out", b.NetworkOut)
		disk := cell.Number("records on "+diskTitle, b.Disk)
		if r.Bytes {
			in = cell.Size("network in/s", b.NetworkIn)
			out = cell.Size("network out/s", b.NetworkOut)
			disk = cell.Size(diskTitle, b.Disk)
		}
		rows = append(rows, document.Row{
			cell.Text("broker", strconv.Itoa(b.ID)), cell.Count("leaders", b.Leaders), cell.Count("replicas", b.Replicas),
			cell.Share("leader load", b.LeaderShare).If(hasShare), in.If(hasNetwork), out.If(hasNetwork),
			disk.If(top.Disk > 0), cell.Size("live data", b.Live).If(top.Live > 0),
		})
	}
	return rows
}

func describeFailure(r *cluster.Report) string {
	f, b := r.WorstFailure, r.WorstFailure.Busiest
	text := fmt.Sprintf("If broker %d fails (the worst case), broker %d leads %s.", f.Broker, b.ID, units.Plural(b.Leaders,
		"partition"))
	if r.Assumed == r.Partitions { // The IDs would mean nothing.
		text = fmt.Sprintf("If a broker fails, in the worst case another leads %s.", units.Plural(b.Leaders, "partition"))
	}
	switch {
	case b.NetworkOut > 0:
		text += fmt.Sprintf(" It then sends %s.", units.Rate{PerSecond: b.NetworkOut, Bytes: r.Bytes}.InWords())
	case b.LeaderShare > 0:
		text += fmt.Sprintf(" It then has %s of the load.", units.FormatPercent(b.LeaderShare))
	}
	if f.Offline > 0 {
		text += fmt.Sprintf(" That failure takes %s offline.", units.Plural(f.Offline, "partition"))
	}
	return text
}
