package spreadcmd

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/balance"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// barTable draws the load of each partition, or that of the busiest if there are many.
func barTable(d *document.Document, r *placement.Balance) {
	const mostRows, longestBar = 12, 30
	sorted := balance.BusiestFirst(r)
	share := func(l traffic.Load) float64 { return r.Share(l.Records, l.Bytes) }
	t, loads := d.Table(""), r.Load
	if len(loads) > mostRows {
		t.Title = fmt.Sprintf("The %d busiest of %s", mostRows, units.Plural(r.Partitions, r.Unit))
		loads = sorted[:mostRows]
		d.Note("The quietest %s has %s of the %s.", r.Unit, units.FormatPercent(share(sorted[len(sorted)-1])), r.By)
	}
	heading, keys := wording.Capitalise(string(r.By)), largeKeys(r)
	for _, l := range loads {
		bar := strings.Repeat("█", int(math.Round(longestBar*share(l)/share(sorted[0]))))
		t.Add(
			cell.Count(wording.Capitalise(r.Unit), l.Partition),
			cell.Share(heading, share(l)), document.Cell{Value: bar},
			document.Cell{Column: "Largest key", Value: keys[l.Partition]}.If(len(keys) > 0),
		)
	}
	if r.Idle > 0 {
		d.Note("No %s go to %d of the %ss.", r.By, r.Idle, r.Unit)
	}
	inAnswer := r.By == placement.Bytes || finding.Has(r.Findings, finding.UnevenBytes)
	if r.BytesImbalance != nil && !inAnswer {
		d.Note("In bytes, the busiest %s has %s the mean load.", r.Unit, units.FormatRatio(*r.BytesImbalance))
	}
	for _, largest := range layout.First(r.Tenants, 1) {
		d.Note("The largest of %s is %s. It sends %s of the %s, and uses %s.", units.Plural(r.TenantCount, "tenant"),
			wording.Name(largest.Name), units.FormatPercent(largest.Share), r.By, units.Plural(largest.Partitions, r.Unit))
	}
	if ends, generated := r.Intervals["imbalance"]; generated {
		d.Note("The bars are for generated keys. Depending on where your real keys hash, expect %s to %s the mean.",
			units.FormatRatio(ends[0]), units.FormatRatio(ends[1]))
	}
	even := units.FormatPercent(1 / float64(r.Partitions))
	define(d, t, []document.Term{
		{Name: heading, Meaning: fmt.Sprintf("the %s's share of all %s; an even load would give each %s", r.Unit, r.By, even)},
		{Name: "Largest key", Meaning: fmt.Sprintf("a key that stands out there, with its share of all %s", r.By)},
	})
}

// largeKeys names the largest key of each partition on which one stands out.
func largeKeys(r *placement.Balance) map[int]string {
	const ofMeanLoad = 0.25 // A smaller key cannot make a partition uneven by itself.
	keys := map[int]string{}
	for _, k := range slices.Backward(r.TopKeys) {
		if k.Partition != nil && k.Share*float64(r.Partitions) >= ofMeanLoad && k.Records >= r.ReliableCount {
			keys[*k.Partition] = fmt.Sprintf("%s (%s)", wording.Name(k.Key), units.FormatPercent(k.Share))
		}
	}
	return keys
}
