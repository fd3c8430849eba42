package scancmd

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/balance"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
)

// View shows the hot keys and the balance of a topic.
func View(flags remedy.Flags, result *Result) *document.Document {
	p, s, r := result.ProfileSummary, result.Scan, result.Balance
	results := []*placement.Balance{r}
	d := &document.Document{
		Title: "Topic " + s.Topic, Result: result, Findings: balance.Findings(flags, results),
		Basis: basis(results, s.KeyField), Rows: balance.Rows(results, false),
	}
	if result.File != nil {
		d.Result = result.File
	}
	if s.KeyField != "" {
		d.Summarize("This simulates topic %s with %s as the key, and %s.", s.Topic, s.KeyField, reports.Partitioner(r.Client))
	}
	balance.Summarize(d, results)
	if r.Imbalance != nil {
		balance.AddLoadTable(d, r)
		d.Charts = reports.Spread(r)
	}
	summarizeProducer(d, p)
	t := d.Table("")
	for _, k := range r.TopKeys {
		if k.Records < r.ReliableCount {
			break
		}
		t.Add(cell.Text("key", words.NameInCell(k.Key)), cell.Count("records", k.Records),
			cell.Share("share", words.Fraction(k.Records, r.Records)),
			cell.Size("bytes", k.Bytes), cell.Count("partition", k.Partition))
	}
	tenantTable(d.Table(""), p, max(5, len(r.TopKeys)))
	profileDetails(d, p)
	return d
}

// basis says where the figures come from, and which period they are for.
func basis(results []*placement.Balance, key string) string {
	premise := words.Premise{Key: key, Load: balance.Load(results)}
	if premise.Load == words.Averaged {
		premise.Load = words.WholePeriod
	}
	return fmt.Sprintf("%s, %s.", balance.Origin(results), premise)
}
