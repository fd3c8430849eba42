package formats

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// coverageOf returns the share of key k1, and the severity and the shares of the finding.
func coverageOf(text string, o Options) string {
	in, err := Load(strings.NewReader(strings.ReplaceAll(text, " | ", "\n")), "x", o)
	if err != nil {
		return err.Error()
	}
	keys := in.Traffic.Keys
	total, _ := keys.Total()
	var got string
	for i := range keys.Len() {
		if string(keys.Key(i)) == "k1" {
			got = fmt.Sprintf("%.0f%%", 100*float64(keys.Records(i))/float64(total))
		}
	}
	if f, found := finding.Find(in.Traffic.Findings, finding.Coverage); found {
		got += fmt.Sprintf(" %v %.3g/%.3g", f.Severity, f.Value, f.Limit)
	}
	return got
}

func TestCoverage(t *testing.T) {
	testmode.RaceNightly(t)
	const top, shown = " | k1,100 | k2,60 | k3,40", "10% warning 0.2/0"
	for _, c := range []struct {
		text string
		o    Options
		want string
	}{
		{"key,count" + top, Options{}, "50% warning 0/0"},
		{"key,count" + top, Options{Coverage: 0.2}, shown}, // Unlisted keys could have 4% each.
		{"key,count | k1,100 | k2,99 | k3,2", Options{Coverage: 0.2}, "10% note 0.2/0"},
		{"key,count | k1,100 | k2,99 | k3,1", Options{}, "50%"},
		{"key,count | k1,100 | k2,50 | k3,50", Options{}, "50%"},

		{"user,count,pct | k1,100,10 | k2,60,6 | k3,40,4", Options{}, shown},
		{"user,count,cumulative % | k1,100,10 | k2,60,16 | k3,40,20", Options{}, shown},
		{"user,share | k1,0.10 | k2,0.06 | k3,0.04", Options{}, shown},
		{`{"key":"k1","n":100,"p":"10%"} | {"key":"k2","n":100,"p":"10%"}`, Options{}, shown},
		{"key,count,error_pct | k1,100,3.5 | k2,60,9.1 | k3,40,0.2", Options{}, "50% warning 0/0"},
		{"key,pct | k1,49.9 | k2,30 | k3,20", Options{}, "50%"},
		{"key,pct | k1,0.10 | k2,0.06 | k3,0.04", Options{}, "10% blocker 0.002/0.2"},
		{"key,pct | k1,10 | k2,6 | k3,4", Options{Coverage: 0.4}, "20% warning 0.4/0.2"},
		{"key,pct" + top, Options{}, "x: its percentages add up to 200%"},
		{"key,pct" + top, Options{Coverage: 1}, "50%"},

		{"key,count" + top + " | Other,800", Options{}, shown},
		{"key,count | __other__,800" + top, Options{}, shown},
		{"key,count | (other keys),800" + top, Options{}, shown},
		{"key,count | Other,800" + top, Options{}, "10% blocker 0.2/1"},
		{"key,count | Other,800" + top, Options{Coverage: 0.2}, shown},
		{"key,count | rest.orders,800" + top, Options{}, "10% warning 0/0"},
		{"key,count | /rest/status,800" + top, Options{}, "10% warning 0/0"},
		{"key,count | other-tenants,800" + top, Options{}, "10% blocker 0.2/1"},
		{"key,count" + top + " | Everyone else,800", Options{}, shown},
		{"key,count | Other,800" + top, Options{Totals: []string{"Other"}}, shown},
		{"key,count" + top + " | Other,800", Options{Coverage: 1}, "10%"},
		{"key,count" + top + " | Other,2", Options{}, "50% note 0.99/1"},
		{"key,count" + top + " | otherwise,800", Options{}, "10% warning 0/0"},

		{"key,count" + top + " | Total,1000", Options{Totals: []string{"Total"}}, shown},
		{"key,count" + top + " | Total,200", Options{Totals: []string{"Total"}}, "50%"},
		{"key,count" + top + " | Total,160", Options{Totals: []string{"Total"}}, "x: its keys add up to 125% of its total"},

		{"user,load | k1,100/s | k2,100/s", Options{Rate: 1000}, "50% blocker 0.2/1"},
		{"user,load | k1,100/s | k2,100/s", Options{Rate: 201}, "50%"},
		{"user,load | k1,100/s | k2,100/s", Options{Rate: 100}, "x: its rates add up to 200/s"},

		{"k1 | k2 | k1", Options{Coverage: 0.5}, "x: " + ErrNoCounts.Error()},
	} {
		got := coverageOf(c.text, c.o)
		isError := strings.HasPrefix(c.want, "x: ")
		assert.Check(t, got == c.want || isError && strings.HasPrefix(got, c.want), "%s: got %s, want %s", c.text, got, c.want)
	}
}
