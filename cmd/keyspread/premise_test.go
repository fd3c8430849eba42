package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
)

func TestEveryAnswerStatesItsPremise(t *testing.T) {
	trace := "time,shop,user\n"
	for i := range 300 {
		trace += fmt.Sprintf("%d,s%d,u%d\n", 1_772_323_200+i, i%7, i%31)
	}
	counts := "shop_id,events\n"
	for i := range 30 {
		counts += fmt.Sprintf("s%d,%d\n", i, 900/(i+1)/(i+1))
	}
	const contract = "topic: orders\nclient: java\npartitions: 2\n"
	const scenario = "name: s\nconsumers: {service: {rate: 50/s}}\nworkload: {keys: 20, tenants: 2, rate: 5/s, duration: 20s, "
	arguments := map[string][]string{
		"TRACE":    {cmdtest.File(t, "trace.csv", trace)},
		"COUNTS":   {cmdtest.File(t, "counts.csv", counts)},
		"PLAIN":    {cmdtest.File(t, "plain.csv", "key,count\na,5\nb,1\n")},
		"TENANTS":  {cmdtest.File(t, "tenants.csv", "key,tenant\na,x\nb,y\n")},
		"SHARE":    {cmdtest.File(t, "share.yaml", contract+"maxKeyShare: 90%\n")},
		"DISTINCT": {cmdtest.File(t, "distinct.yaml", contract+"minDistinctKeys: 2\n")},
		"BURSTS":   {cmdtest.File(t, "bursts.yaml", scenario+"arrivals: bursts}\n")},
		"RATES":    strings.Fields("-p 2 --rate 1/s --consumer-rate 5/s"),
	}
	for line, want := range map[string]string{
		"plan keys=20,tenants=2 RATES":                                 "keyed by user, steady traffic, without bursts",
		"plan keys=20 RATES":                                           "steady traffic, without bursts",
		"plan COUNTS --rate 9/s --consumer-rate 1/s":                   "keyed by shop_id, steady traffic, without bursts",
		"plan COUNTS --rate 1/s":                                       "keyed by shop_id, steady traffic, without bursts",
		"plan TRACE --key shop RATES":                                  "keyed by shop, busiest window of 60 s",
		"plan TRACE --key shop RATES --format markdown":                "keyed by shop, busiest window of 60 s",
		"plan TRACE --key shop --columns time=- RATES":                 "keyed by shop, steady traffic, without bursts",
		"plan TRACE --key shop,user RATES":                             "busiest window",
		"plan BURSTS":                                                  "keyed by user, busiest window",
		"simulate BURSTS -s key-hash":                                  "keyed by user, busiest window",
		"simulate BURSTS -s key-hash --sweep workload.key=user,tenant": "busiest window",
		"simulate TRACE --key shop -s key-hash RATES":                  "keyed by shop, busiest window",
		"simulate COUNTS -s key-hash RATES":                            "keyed by shop_id, steady traffic, without bursts",
		"spread PLAIN":                                                 "steady traffic, without bursts",
		"spread TENANTS":                                               `keyed by the column "key", steady traffic, without bursts`,
		"spread COUNTS --redact":                                       "steady traffic, without bursts",
		"spread TRACE --key {shop}-{time/1m}":                          "keyed by {shop}-{time/1m}, busiest window",
		"churn TRACE --key 3 -p 2 --to 4":                              "keyed by user, steady traffic, without bursts",
		"assign TRACE --key shop --consumers 2":                        "keyed by shop, steady traffic, without bursts",
		"check SHARE TRACE --key shop":                                 "keyed by shop, busiest window",
		"check SHARE COUNTS":                                           "keyed by shop_id, steady traffic, without bursts",
		"check DISTINCT TRACE --key shop":                              "keyed by shop, steady traffic, without bursts",
	} {
		var args []string
		for word := range strings.FieldsSeq(line) {
			if expanded, ok := arguments[word]; ok {
				args = append(args, expanded...)
			} else {
				args = append(args, word)
			}
		}
		var out, errs strings.Builder
		shortened(rootCommand, fewestRecords).run(t.Context(), args, nil, &out, &errs)
		basis := regexp.MustCompile(`(?s)\n(The records are keyed|The figures are|The traffic is|The load is|The peak is|Simulated|Calculated|\| Simulated).*`).FindString(out.String()) // with the assumptions
		basis = strings.Join(strings.Fields(basis), " ")
		for fact := range strings.SplitSeq(want, ", ") {
			assert.Check(t, is.Contains(basis, fact), "%s\n%s", line, &errs)
		}
		assert.Check(t, strings.Count(basis, "keyed by") == strings.Count(want, "keyed by"), "%s: %s", line, basis)
	}
}
