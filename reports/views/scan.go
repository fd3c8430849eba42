package views

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/keyspread/keyspread/bench/cluster"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/kafka/scan"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

// Scan shows the profile of a topic with its balance, and decodes its keys with e.
// It returns an error if the profile's timeline is corrupt.
func Scan(p *profile.File, r *placement.Spread, e partition.KeyEncoding) (*reports.Document, error) {
	s := profile.CombinedScan(p.Sources)
	d := &reports.Document{
		Title: "Topic " + s.Topic, Result: p, Warnings: r.Warnings, Basis: spreadBasis([]*placement.Spread{r}),
		Rows: spreadRows(&SpreadResults{Results: []*placement.Spread{r}}),
	}
	if s.KeyField != "" {
		d.Summarize("This simulates topic %s with %s as the key, and client %s.", s.Topic, s.KeyField, r.Client)
	}
	if len(s.Ranges) < s.Partitions || s.Partial {
		d.Summarize("The scan read only part of topic %s, so its balance is unknown.", s.Topic)
	} else if !s.CommonStart.IsZero() {
		d.Summarize("The partitions of topic %s cover different periods, so their loads cannot be compared.", s.Topic)
	} else if summarizeSpreads(d, []*placement.Spread{r}); r.Imbalance != nil {
		loadTables(d, r)
		d.AddChart(spreadChart(r))
	}
	summarizeProducer(d, p)
	t := d.Table("")
	for _, k := range r.TopKeys {
		if k.Records < s.ReliableCount() {
			break
		}
		t.Add(text("key", keyName(k.KeyText)), count("records", k.Records), share("share", fraction(k.Records, p.Records)),
			size("bytes", k.Bytes), count("partition", k.Partition))
	}
	tenantTable(d.Table(""), p, max(5, len(r.TopKeys)))
	return d, profileDetails(d, p, keyNamer(p, e))
}

func summarizeProducer(d *reports.Document, p *profile.File) {
	if p.Producer != nil && p.Producer.Exact {
		d.Summarize("The keys are on the partitions that the %s client chooses.", p.Producer.Client)
	}
}

// keyNamer returns a function that names the keys of a profile. Those of a topic are decoded with e.
func keyNamer(p *profile.File, e partition.KeyEncoding) func(partition.KeyText) string {
	if s := profile.CombinedScan(p.Sources); s == nil || s.KeyField != "" {
		return keyName
	}
	return func(k partition.KeyText) string {
		if key, _ := k.Bytes(); key != nil {
			k = partition.TextOf(e.Text(key))
		}
		return keyName(k)
	}
}

// summarizeSavedScan adds the findings of a saved scan.
func summarizeSavedScan(d *reports.Document, p *profile.File, s *profile.Scan) {
	d.Warnings = append(d.Warnings, s.Warnings...)
	if len(p.Partitions) > 0 && !finding.Blocked(s.AllFindings()) {
		top := slices.MaxFunc(p.Partitions, func(a, b traffic.Load) int {
			return cmp.Compare(a.Records, b.Records)
		})
		d.Summarize("The busiest of %s is %d, with %s the mean load.", units.Plural(s.Partitions, "partition"),
			top.Partition, units.FormatRatio(fraction(top.Records, p.Records)*float64(s.Partitions)))
	}
	summarizeProducer(d, p)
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
func showScan(d *reports.Document, p *profile.File, s *profile.Scan) {
	note := func(n int64, kind string) {
		if n > 0 {
			d.Note("%s: %s (%s).", kind, units.Plural(n, "record"), units.FormatPercent(fraction(n, p.Records)))
		}
	}
	note(s.NullKeys, "Null keys")
	note(s.EmptyKeys, "Empty keys")
	note(s.Tombstones, "Tombstones")
	shares := make([]float64, s.Partitions)
	for _, t := range p.Partitions {
		shares[t.Partition] = fraction(t.Records, p.Records)
	}
	known := len(p.Partitions) > 0 && !finding.Blocked(s.AllFindings())
	if known && s.Layout != nil && len(s.Layout.Brokers) > 1 {
		addBrokers(d, s.Layout.Load(cluster.Traffic{Mean: shares}))
	}
	if s.Group != nil {
		groupTable(d, s.Group, shares, known)
	}
}

func groupTable(d *reports.Document, g *profile.Group, shares []float64, sharesKnown bool) {
	members := d.Table(fmt.Sprintf("Group %s (%s)", g.Name, g.State))
	partitions := d.VerboseTable("Lag by partition")
	uncommitted := 0
	for _, member := range append(slices.Clone(g.Members), "") {
		name := text("member", cmp.Or(member, "(unassigned)"))
		var assigned []string
		var load float64
		var lag *int64
		for i, p := range g.Partitions {
			if p.Member != member {
				continue
			}
			assigned, load = append(assigned, strconv.Itoa(i)), load+shares[i]
			partitions.Add(count("partition", i), name, count("lag", p.Lag))
			if p.Lag == nil {
				uncommitted++
			} else {
				lag = new(*cmp.Or(lag, new(int64)) + *p.Lag)
			}
		}
		if member != "" || assigned != nil {
			members.Add(name, text("partitions", list(assigned, 4)), share("load", load).If(sharesKnown), count("lag", lag))
		}
	}
	if uncommitted > 0 {
		d.Note("The lag does not include %s for which the group has no committed offset.",
			units.Plural(uncommitted, "partition"))
	}
}

// Topics shows the topics of a cluster, most skewed first.
func Topics(r *scan.Ranking) *reports.Document {
	const shown = 20
	r.Schema = schema("topics")
	var all reports.Table
	d := &reports.Document{
		Title: "Topics by skew", Result: r, Rows: all.Each, Warnings: r.Warnings,
		Basis: "Measured from offsets and log sizes.",
	}
	if top := r.Topics[0]; top.Small() {
		d.Summarize("No topic has enough records to judge its balance.")
	} else {
		d.Summarize("The most skewed of %s is %s.", units.Plural(len(r.Topics), "topic"), top.Topic)
		d.Note("To see a topic's hot keys, add its name to this command.")
	}
	for _, t := range r.Topics {
		all.Add(text("topic", t.Topic), count("partitions", t.Partitions), count("offsets", t.Offsets),
			ratio("imbalance", t.Imbalance).If(t.Offsets > 0), count("busiest partition", t.Busiest).If(t.Offsets > 0),
			size("size", t.Bytes).If(t.Bytes > 0), ratio("size imbalance", t.BytesImbalance).If(t.Bytes > 0))
	}
	d.Table("").Rows = first(all.Rows, shown)
	d.VerboseTable("The other topics").Rows = all.Rows[min(shown, len(all.Rows)):]
	if slices.ContainsFunc(r.Topics, scan.TopicLoad.Small) {
		d.Note("Topics with fewer than 100 offsets per partition come last, because chance can skew them.")
	}
	d.Explain("Offsets include transaction markers and compacted records. Sizes are those on the leaders' disks.")
	if r.TimeRange {
		d.Basis = "Measured from offsets."
		d.Note("One record with a wrong timestamp can shift the range of its partition. Scan the topic to confirm.")
	} else {
		d.Note("With retention.bytes, a hot partition can look normal. To compare recent traffic, use --since 1h.")
	}
	return d
}
