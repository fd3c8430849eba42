package contract_test

import (
	"fmt"
	"strings"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
)

// everyRule sets all rules that work without a key sample.
const everyRule = `topic: orders
client: java
partitions: 12
maxReorderedShare: 0.1 %
scenario: growing-topic
strategy: salted
coPartitionedWith: [payments, refunds]
offsetAsVersion: true
acknowledged:
- {from: 12, to: 18, because: consumers are drained first}
- {from: java, to: sarama, because: a new topic}
`

func TestParseRules(t *testing.T) {
	c := parse(t, everyRule)[0]
	if c.MaxReorderedShare != 0.001 || c.Scenario != "growing-topic" || c.Strategy != "salted" ||
		strings.Join(c.CoPartitionedWith, " ") != "payments refunds" || !c.OffsetAsVersion ||
		len(c.Acknowledged) != 2 || c.Acknowledged[0] != (contract.Acknowledgement{From: "12", To: "18",
		Because: "consumers are drained first"}) {
		t.Errorf("parsed as %+v", c)
	}
	const start = "topic: t\nclient: java\npartitions: 12\n"
	checkParseErrors(t,
		start+"maxReorderedShare: 1 %",
		start+"scenario: growing-topic",
		start+"strategy: salted",
		start+"strategy: slated\nscenario: s\nmaxReorderedShare: 1%",
		start+"coPartitionedWith: payments",
		start+"coPartitionedWith: [a, a]",
		start+"coPartitionedWith: [t]",
		start+"offsetAsVersion: 'true'",
		start+"acknowledged: yes",
		start+"acknowledged: {from: 12, to: 18}",
		start+"acknowledged: {from: 12, to: 18, because: ' '}",
		start+"acknowledged: [{from: 12, to: 18, reason: 'on call'}]",
	)
}

// A stream with 6 partitions is joined with tables of 6, 1 and 6:
// https://github.com/confluentinc/ksql/issues/7275
func TestCoPartitioning(t *testing.T) {
	const table = "---\ntopic: %s\nclient: java\npartitions: %d\n"
	list := parse(t, "topic: s1\nclient: java\npartitions: 6\ncoPartitionedWith: [t1, t2, t3]\n"+
		fmt.Sprintf(table+table+table, "t1", 6, "t2", 1, "t3", 6))
	r := result(t, list[0].Check(nil, contract.Options{}), contract.RuleCoPartitionedWith)
	if want := "Topic t2 has 1 partition instead of 6, so about 17% of keys are co-located. Joins need the same count, client and key encoding."; r.Passed || r.Message != want || r.Line != 4 {
		t.Errorf("%+v, want %s", r, want)
	}
	for _, topic := range []string{"t1", "t3"} {
		list[0].CoPartitionedWith = []string{topic}
		if r := result(t, list[0].Check(numbered(t, 100), contract.Options{}),
			contract.RuleCoPartitionedWith); !r.Passed || *r.Observed != 1 {
			t.Errorf("%s: %+v", topic, r)
		}
	}
}

// A different client or key encoding breaks co-partitioning.
func TestCoPartitionedKeys(t *testing.T) {
	for other, want := range map[string]string{
		"client: franz-go\npartitions: 12":                      "",
		"client: librdkafka\npartitions: 12":                    "client librdkafka instead of java",
		"client: java\npartitions: 12\nkeyEncoding: json":       "key encoding json instead of raw",
		"client: java\npartitions: 24":                          "24 partitions instead of 12",
		"client: kafka-go\npartitions: 12":                      "client kafka-go instead of java",
		"client: sarama\npartitions: 12\nkeyEncoding: avro:7\n": "client sarama instead of java, key encoding avro:7 instead of raw",
	} {
		list := parse(t, "topic: a\nclient: java\npartitions: 12\ncoPartitionedWith: [b]\n---\ntopic: b\n"+other)
		r := result(t, list[0].Check(numbered(t, 5000), contract.Options{}), contract.RuleCoPartitionedWith)
		if r.Passed != (want == "") || !strings.Contains(r.Message, want) {
			t.Errorf("%s: %+v", other, r)
		}
		if !r.Passed && r.Observed != nil && (*r.Observed > 0.6 || *r.Observed < 0.05) {
			t.Errorf("%s: co-located share is %v", other, *r.Observed)
		}
	}
	// Growing only one topic breaks the join.
	list := parse(t,
		"topic: a\nclient: java\npartitions: 12\ncoPartitionedWith: [b]\n---\ntopic: b\nclient: java\npartitions: 12\n")
	if r := result(t, list[0].Check(nil, contract.Options{Partitions: 24}), contract.RuleCoPartitionedWith); r.Passed {
		t.Errorf("%+v", r)
	}
}

// Rules about another topic must fail until its contract is linked.
func TestUnknownTopics(t *testing.T) {
	orders := parse(t, "topic: orders\nclient: java\npartitions: 12\ncoPartitionedWith: [payments]\n")[0]
	v := orders.Check(nil, contract.Options{})
	if len(v.Rules) != 1 || v.Rules[0].Passed || !strings.Contains(v.Rules[0].Message, "payments has no contract") {
		t.Errorf("%+v", v.Rules)
	}
	contract.Link([]*contract.Contract{orders, parse(t, "topic: payments\nclient: java\npartitions: 12")[0]})
	if v := orders.Check(nil, contract.Options{}); !v.Passed {
		t.Errorf("%+v", v.Rules)
	}
}

// In this incident, deletes were ignored after a resize because their offsets were lower:
// https://www.slideshare.net/Dainius/dont-change-the-partition-count-for-kafka-topics
func TestOffsetAsVersion(t *testing.T) {
	keys := numbered(t, 20000)
	for _, row := range []struct {
		limits string
		o      contract.Options
		moved  float64
	}{
		{"", contract.Options{}, 0},
		{"allowedGrowth: [12]", contract.Options{}, 0},
		{"", contract.Options{Client: client(t, "franz-go")}, 0},
		{"", contract.Options{Partitions: 24}, 0.5},
		{"allowedGrowth: [24, 48]", contract.Options{}, 0.75},
		{"", contract.Options{Baseline: &contract.Baseline{Name: "main", Contract: newContract(t, 6, "")}}, 0.5},
	} {
		r := result(t, newContract(t, 12, "offsetAsVersion: true\n"+row.limits).Check(keys, row.o),
			contract.RuleOffsetAsVersion)
		if r.Passed != (row.moved == 0) || !scalar.EqualWithinAbs(*r.Observed, row.moved, 0.02) {
			t.Errorf("%s, %+v: %+v", row.limits, row.o, r)
		}
	}
	if r := newContract(t, 12, "offsetAsVersion: false").Check(keys, contract.Options{Partitions: 24}); len(r.Rules) != 2 {
		t.Errorf("%+v", r.Rules)
	}
}
