package contract_test

import (
	"fmt"
	"math"
	"strings"
	"testing"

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
deadLetterOf: checkout
threads: {count: 8, hash: crc32}
offsetAsVersion: true
acknowledged:
- {from: 12, to: 18, because: consumers are drained first}
- {from: java, to: sarama, because: a new topic}
`

func TestParseRules(t *testing.T) {
	c := parse(t, everyRule)[0]
	if c.MaxReorderedShare != 0.001 || c.Scenario != "growing-topic" || c.Strategy != "salted" ||
		strings.Join(c.CoPartitionedWith, " ") != "payments refunds" ||
		c.DeadLetterOf != "checkout" || c.Threads.Count != 8 || c.Threads.Hash != "crc32" || !c.OffsetAsVersion ||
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
		start+"deadLetterOf: t",
		start+"deadLetterOf: [a]",
		start+"threads: 8",
		start+"threads: {hash: murmur2}",
		start+"threads: {count: 0}",
		start+"threads: {count: 8, hash: murmur3}",
		start+"threads: {size: 8}",
		start+"offsetAsVersion: 'true'",
		start+"acknowledged: yes",
		start+"acknowledged: {from: 12, to: 18}",
		start+"acknowledged: {from: 12, to: 18, because: ' '}",
		start+"acknowledged: [{from: 12, to: 18, reason: 'on call'}]",
	)
}

// J01: a stream with 6 partitions is joined with tables of 6, 1 and 6:
// https://github.com/confluentinc/ksql/issues/7275
func TestCoPartitioning(t *testing.T) {
	const table = "---\ntopic: %s\nclient: java\npartitions: %d\n"
	list := parse(t, "topic: s1\nclient: java\npartitions: 6\ncoPartitionedWith: [t1, t2, t3]\n"+
		fmt.Sprintf(table+table+table, "t1", 6, "t2", 1, "t3", 6))
	r := result(t, list[0].Check(nil, contract.Options{}), contract.RuleCoPartitionedWith)
	if want := "Topic t2 has 1 partition instead of 6, so about 16.7% of keys are co-located. Joins need the same count, client and key encoding."; r.Passed || r.Message != want || r.Line != 4 {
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
	orders := parse(t,
		"topic: orders-dlt\nclient: java\npartitions: 12\ncoPartitionedWith: [payments]\ndeadLetterOf: payments\n")[0]
	v := orders.Check(nil, contract.Options{})
	if len(v.Rules) != 2 || v.Rules[0].Passed || v.Rules[1].Passed ||
		!strings.Contains(v.Rules[0].Message, "payments has no contract") {
		t.Errorf("%+v", v.Rules)
	}
	contract.Link([]*contract.Contract{orders, parse(t, "topic: payments\nclient: java\npartitions: 12")[0]})
	if v := orders.Check(nil, contract.Options{}); !v.Passed {
		t.Errorf("%+v", v.Rules)
	}
}

func TestDeadLetters(t *testing.T) {
	for partitions, want := range map[int]string{
		13: "The topic has 13 partitions, and its source orders has 12.",
		12: "The topic has 12 partitions, and its source orders has 12.",
		11: "The topic has 11 partitions, and its source orders has 12. Add",
		1:  "The topic has 1 partition, and its source orders has 12. Add",
	} {
		list := parse(t,
			fmt.Sprintf("topic: orders\nclient: java\npartitions: 12\n---\ntopic: orders-dlt\nclient: java\npartitions: %d\ndeadLetterOf: orders", partitions))
		r := result(t, list[1].Check(nil, contract.Options{}), contract.RuleDeadLetterOf)
		if r.Passed != (partitions >= 12) || !strings.HasPrefix(r.Message, want) {
			t.Errorf("%d: %+v", partitions, r)
		}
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
		if r.Passed != (row.moved == 0) || math.Abs(*r.Observed-row.moved) > 0.02 {
			t.Errorf("%s, %+v: %+v", row.limits, row.o, r)
		}
	}
	if r := newContract(t, 12, "offsetAsVersion: false").Check(keys, contract.Options{Partitions: 24}); len(r.Rules) != 2 {
		t.Errorf("%+v", r.Rules)
	}
}

// The predicted number of busy threads must match the number that real keys reach.
func TestThreads(t *testing.T) {
	keys := numbered(t, 50000)
	for _, row := range []struct {
		client              string
		partitions, threads int
		hash                string
		reached             int
	}{
		{"java", 12, 8, "", 2},
		{"java", 12, 8, "murmur2", 2},
		{"java", 12, 8, "crc32", 8},
		{"java", 12, 8, "javahash", 8},
		{"java", 12, 7, "murmur2", 7},
		{"java", 12, 12, "murmur2", 1},
		{"java", 16, 4, "murmur2", 1},
		{"franz-go", 10, 4, "murmur2", 2},
		{"librdkafka", 12, 9, "crc32", 3},
		{"sarama", 6, 4, "", 2},
		{"sarama", 6, 4, "murmur2", 4},
		{"jump", 12, 8, "murmur2", 8},
	} {
		hash := ""
		if row.hash != "" {
			hash = ", hash: " + row.hash
		}
		c := parse(t, fmt.Sprintf("{topic: t, client: %s, partitions: %d, threads: {count: %d%s}}",
			row.client, row.partitions, row.threads, hash))[0]
		r := result(t, c.Check(keys, contract.Options{}), contract.RuleThreads)
		if r.Passed != (row.reached == row.threads) || int(*r.Observed) != row.reached ||
			!strings.Contains(r.Message, fmt.Sprintf("(%d in the sample)", row.reached)) {
			t.Errorf("%+v: %+v", row, r)
		}
	}
	ignoring := parse(t, "{topic: t, client: kafka-go, partitions: 12, threads: {count: 8}}")[0].Check(nil,
		contract.Options{})
	if r := result(t, ignoring, contract.RuleThreads); r.Passed || !strings.Contains(r.Message, "Name the threads' hash") {
		t.Errorf("%+v", r)
	}
	r := result(t, newContract(t, 12, "threads: {count: 8}").Check(nil, contract.Options{}), contract.RuleThreads)
	if want := "Hash murmur2 selects both partition and thread, so each of 12 partitions uses only 2 of 8 threads. Use another hash or 11 threads."; r.Message != want {
		t.Errorf("%s, want %s", r.Message, want)
	}
}
