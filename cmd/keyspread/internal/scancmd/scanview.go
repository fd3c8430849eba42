package scancmd

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/cluster"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/balance"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

// View shows the hot keys and the balance of a topic.
func View(result *Result) *reports.Document {
	p, s, r := result.ProfileSummary, result.Scan, result.Balance
	results := []*placement.Balance{r}
	d := &reports.Document{
		Title: "Topic " + s.Topic, Result: result, Findings: balance.Findings(results), Basis: balance.Basis(results),
		Rows: balance.Rows(results, false),
	}
	if result.File != nil {
		d.Result = result.File
	}
	if s.KeyField != "" {
		d.Summarize("This simulates topic %s with %s as the key, and client %s.", s.Topic, s.KeyField, r.Client)
	}
	balance.Summarize(d, results)
	if r.Imbalance != nil {
		balance.AddLoadTable(d, r)
		d.AddChart(balance.Chart(r))
	}
	summarizeProducer(d, p)
	t := d.Table("")
	for _, k := range r.TopKeys {
		if k.Records < r.ReliableCount {
			break
		}
		t.Add(cell.Text("key", words.NameInCell(k.Key)), cell.Count("records", k.Records), cell.Share("share", words.Fraction(k.Records, p.Records)),
			cell.Size("bytes", k.Bytes), cell.Count("partition", k.Partition))
	}
	tenantTable(d.Table(""), p, max(5, len(r.TopKeys)))
	profileDetails(d, p)
	return d
}

func summarizeProducer(d *reports.Document, p *ProfileSummary) {
	if p.Client != "" {
		d.Summarize("The keys are on the partitions that the %s client chooses.", p.Client)
	}
}

func summarizeSavedScan(d *reports.Document, p *ProfileSummary) {
	if n := p.Scan.Partitions; p.loadsKnown() {
		top := slices.MaxFunc(p.Partitions, func(a, b traffic.Load) int { return cmp.Compare(a.Records, b.Records) })
		d.Summarize("The busiest of %s is %d, with %s the mean load.", units.Plural(n, "partition"),
			top.Partition, units.FormatRatio(words.Fraction(top.Records, p.Records)*float64(n)))
	}
	summarizeProducer(d, p)
}

// loadsKnown reports whether the partition totals of a scan represent the topic.
func (p *ProfileSummary) loadsKnown() bool {
	return len(p.Partitions) > 0 && !finding.Blocked(p.Scan.AllFindings())
}

// savedEncoding returns the encoding in which to show the keys of a saved scan.
func savedEncoding(s *profile.Scan) partition.KeyEncoding {
	e, _ := partition.ParseKeyEncoding(s.KeyEncoding) // It is raw if none was saved.
	if _, needsSchema := e.Schema(); needsSchema {
		return partition.Hex
	}
	return e
}

// showScan adds what a profile knows about its topic, brokers and consumer group.
func showScan(d *reports.Document, p *ProfileSummary) {
	s := p.Scan
	note := func(n int64, kind string) {
		if n > 0 {
			d.Note("%s: %s (%s).", kind, units.Plural(n, "record"), units.FormatPercent(words.Fraction(n, p.Records)))
		}
	}
	note(s.NullKeys, "Null keys")
	note(s.EmptyKeys, "Empty keys")
	note(s.Tombstones, "Tombstones")
	shares := make([]float64, s.Partitions)
	for _, t := range p.Partitions {
		shares[t.Partition] = words.Fraction(t.Records, p.Records)
	}
	known := p.loadsKnown()
	if known && s.Assignment != nil && len(s.Assignment.Brokers) > 1 {
		// A scan is about keys, so the brokers are a detail. Their warnings are always shown.
		var brokers reports.Document
		balance.AddBrokers(&brokers, s.Assignment.Load(cluster.Traffic{Mean: shares}))
		for _, t := range brokers.Tables {
			d.VerboseTable(t.Title).Rows = t.Rows
		}
		d.Details = slices.Concat(d.Details, brokers.Notes, brokers.Details)
		d.Findings = append(d.Findings, brokers.Findings...)
	}
	if p.Group != nil {
		groupTable(d, p.Group, shares, known)
	}
}

// A scanGroup is a [profile.Group] whose member IDs are names, because they often contain host names.
type scanGroup struct {
	Name    string           `json:"name"`
	State   string           `json:"state"`
	Members []partition.Name `json:"members"`
	Owners  []partition.Name `json:"owners"` // by partition
	Lags    []*int64         `json:"lags"`   // by partition
}

func newScanGroup(g *profile.Group) *scanGroup {
	if g == nil {
		return nil
	}
	named := &scanGroup{Name: g.Name, State: g.State}
	for _, id := range g.Members {
		named.Members = append(named.Members, partition.MemberName(id))
	}
	for _, p := range g.Partitions {
		named.Owners = append(named.Owners, partition.MemberName(p.Member))
		named.Lags = append(named.Lags, p.Lag)
	}
	return named
}

func groupTable(d *reports.Document, g *scanGroup, shares []float64, sharesKnown bool) {
	members := d.Table(fmt.Sprintf("Group %s (%s)", g.Name, g.State))
	partitions := d.VerboseTable("Lag by partition")
	uncommitted := 0
	for _, member := range append(slices.Clone(g.Members), partition.Name{}) {
		name := memberCell("member", member)
		var assigned []int
		var load float64
		var lag *int64
		for p, owner := range g.Owners {
			if owner != member {
				continue
			}
			assigned = append(assigned, p)
			load += shares[p]
			partitions.Add(cell.Count("partition", p), name, cell.Count("lag", g.Lags[p]))
			if g.Lags[p] == nil {
				uncommitted++
			} else {
				lag = new(*cmp.Or(lag, new(int64)) + *g.Lags[p])
			}
		}
		if !member.IsZero() || assigned != nil {
			members.Add(name, cell.Text("partitions", words.List(assigned, 4)), cell.Share("load", load).If(sharesKnown), cell.Count("lag", lag))
		}
	}
	if uncommitted > 0 {
		d.Note("The lag does not include %s for which the group has no committed offset.",
			units.Plural(uncommitted, "partition"))
	}
}

// RankingView shows the topics of a cluster, most skewed first.
func RankingView(r *scan.Ranking) *reports.Document {
	const shown = 20
	r.Schema = layout.Schema("topics")
	var all reports.Table
	d := &reports.Document{
		Title: "Topics by skew", Result: r, Rows: all.Each, Findings: words.Findings(r.Findings),
		Basis: "Measured from offsets and log sizes.",
	}
	if top := r.Topics[0]; top.Small() {
		d.Summarize("No topic has enough records to judge its balance.")
	} else {
		d.Summarize("The most skewed of %s is %s.", units.Plural(len(r.Topics), "topic"), top.Topic)
		d.Note("To see a topic's hot keys, add its name to this command.")
	}
	for _, t := range r.Topics {
		all.Add(cell.Text("topic", t.Topic), cell.Count("partitions", t.Partitions), cell.Count("offsets", t.Offsets),
			cell.Ratio("imbalance", t.Imbalance).If(t.Offsets > 0), cell.Count("busiest partition", t.Busiest).If(t.Offsets > 0),
			cell.Size("size", t.Bytes).If(t.Bytes > 0), cell.Ratio("size imbalance", t.BytesImbalance).If(t.Bytes > 0))
	}
	d.Table("").Rows = layout.First(all.Rows, shown)
	d.VerboseTable("The other topics").Rows = all.Rows[min(shown, len(all.Rows)):]
	if slices.ContainsFunc(r.Topics, scan.TopicLoad.Small) {
		d.Note("Topics with fewer than 100 offsets per partition come last, because chance can skew them.")
	}
	d.Explain("Offsets include transaction markers, open transactions and compacted records. " +
		"Sizes are those on the leaders' disks.")
	if r.TimeRange {
		d.Basis = "Measured from offsets."
		d.Note("Compaction or one wrong timestamp can shift the range of its partition. Scan the topic to confirm.")
	} else {
		d.Note("With retention.bytes, a hot partition can look normal. To compare recent traffic, use --since 1h.")
	}
	return d
}

func memberCell(column string, member partition.Name) reports.Cell {
	return cell.Text(column, cmp.Or(member.Reveal(), "(unassigned)"))
}
