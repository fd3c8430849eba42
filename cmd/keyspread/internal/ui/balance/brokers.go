package balance

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/keyspread/keyspread/bench/cluster"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
)

// degradedCluster: Count partitions are in the state Subject, which is "offline" or "under-replicated".
const degradedCluster finding.Code = "degraded-cluster"

// AddBrokers adds the load on each broker and the worst case with one broker down. A nil report adds nothing.
func AddBrokers(d *reports.Document, r *cluster.Report) {
	if r == nil {
		return
	}
	const maxRows, busiest = 9, 5
	if rows := brokerRows(r); len(rows) <= maxRows {
		d.Table("").Rows = rows
	} else {
		d.Table(fmt.Sprintf("The %d busiest of %d brokers", busiest, len(rows))).Rows = rows[:busiest]
		d.VerboseTable("The other brokers").Rows = rows[busiest:]
	}
	if r.WorstFailure != nil {
		d.Note("%s", describeFailure(r))
	}
	if r.Assumed > 0 {
		d.Note("The placement of %s on brokers is assumed, because Kafka randomises it.",
			units.Plural(r.Assumed, "partition"))
	}
	for _, f := range []finding.Finding{
		{Code: degradedCluster, Subject: "offline", Count: int64(r.Offline)},
		{Code: degradedCluster, Subject: "under-replicated", Count: int64(r.UnderReplicated)},
	} {
		if f.Count > 0 {
			d.Findings = append(d.Findings, words.Findings(remedy.All, []finding.Finding{f})...)
		}
	}
	if r.Brokers[0].LeaderShare > 0 {
		d.Explain("Leader load is the share of the topic's load in the partitions that a broker leads.")
	}
	if r.Brokers[0].NetworkOut > 0 {
		d.Explain("Network rates are each broker's peak. They include replication and one consumer group.")
	}
	d.Explain("Leader imbalance is %s: the most leaders on one broker, divided by the mean.",
		units.FormatRatio(r.LeaderImbalance))
}

func brokerRows(r *cluster.Report) (rows []reports.Row) {
	hasShare, hasNetwork := r.Brokers[0].LeaderShare > 0, r.Brokers[0].NetworkOut > 0
	hasDisk := slices.ContainsFunc(r.Brokers, func(b cluster.Broker) bool { return b.Disk > 0 })
	for _, b := range r.Brokers {
		in, out := cell.Rate("records in", b.NetworkIn), cell.Rate("records out", b.NetworkOut)
		disk := cell.Number("records on disk", b.Disk)
		if r.Bytes {
			in = cell.Size("network in/s", b.NetworkIn)
			out = cell.Size("network out/s", b.NetworkOut)
			disk = cell.Size("disk", b.Disk)
		}
		rows = append(rows, reports.Row{
			cell.Text("broker", strconv.Itoa(b.ID)), cell.Count("leaders", b.Leaders), cell.Count("replicas", b.Replicas),
			cell.Share("leader load", b.LeaderShare).If(hasShare), in.If(hasNetwork), out.If(hasNetwork), disk.If(hasDisk),
		})
	}
	return rows
}

func describeFailure(r *cluster.Report) string {
	f, b := r.WorstFailure, r.WorstFailure.Busiest
	load, offline := "", ""
	switch {
	case b.NetworkOut > 0 && r.Bytes:
		load = " and sends " + units.FormatBytes(b.NetworkOut) + "/s"
	case b.NetworkOut > 0:
		load = " and sends " + units.FormatNumber(b.NetworkOut) + " records/s"
	case b.LeaderShare > 0:
		load = " with " + units.FormatPercent(b.LeaderShare) + " of the load"
	}
	if f.Offline > 0 {
		offline = " That failure takes " + units.Plural(f.Offline, "partition") + " offline."
	}
	return fmt.Sprintf("If broker %d fails (the worst case), broker %d leads %s%s.%s",
		f.Broker, b.ID, units.Plural(b.Leaders, "partition"), load, offline)
}
