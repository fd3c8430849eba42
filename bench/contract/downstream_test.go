package contract_test

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/contract"
)

// everyRule is a contract with the rules that need no limit on keys.
const everyRule = `topic: orders
client: java
partitions: 12
maxReorderedShare: 0.1 %
scenario: growing-topic
strategy: salted
coPartitionedWith: [payments, refunds]
deadLetterOf: checkout
workers: {count: 8, hash: crc32}
offsetAsVersion: true
acknowledged:
- {from: 12, to: 18, because: consumers are drained first}
- {from: java, to: sarama, because: a new topic}
`

func TestParseRules(t *testing.T) {
	c := parse(t, everyRule)[0]
	if c.MaxReorderedShare != 0.001 || c.Scenario != "growing-topic" || c.Strategy != "salted" || strings.Join(c.CoPartitionedWith, " ") != "payments refunds" ||
		c.DeadLetterOf != "checkout" || c.Workers.Count != 8 || c.Workers.Hash != "crc32" || !c.OffsetAsVersion ||
		len(c.Acknowledged) != 2 || c.Acknowledged[0] != (contract.Acknowledgement{From: "12", To: "18", Because: "consumers are drained first"}) {
		t.Errorf("parsed as %+v", c)
	}
	const start = "topic: t\nclient: java\npartitions: 12\n"
	for text, want := range map[string]string{
		"maxReorderedShare: 1 %":                                "orders.yaml:4: maxReorderedShare: there is no scenario; write maxReorderedShare and scenario",
		"scenario: growing-topic":                               "scenario: there is no maxReorderedShare",
		"strategy: salted":                                      "strategy: there is no scenario",
		"strategy: slated":                                      `strategy: unknown strategy "slated"; did you mean salted?`,
		"coPartitionedWith: payments":                           `coPartitionedWith: "payments" is not a list; write a list, as in [payments]`,
		"coPartitionedWith: [a, a]":                             `"a" is listed twice`,
		"coPartitionedWith: [t]":                                `coPartitionedWith: "t" is the topic itself`,
		"deadLetterOf: t":                                       `deadLetterOf: "t" is the topic itself`,
		"deadLetterOf: [a]":                                     "a list is not the name of a topic; write a name, as in orders",
		"workers: 8":                                            "workers: 8 does not say by which hash; write for example {count: 8, hash: murmur2}",
		"workers: {hash: murmur2}":                              "workers: count is missing",
		"workers: {count: 0}":                                   "workers.count: 0 is below 1",
		"workers: {count: 8, hash: murmur3}":                    `workers.hash: unknown hash "murmur3"; did you mean murmur2?`,
		"workers: {threads: 8}":                                 `workers: unknown field "threads"; there are count, hash`,
		"offsetAsVersion: 'true'":                               `"true" is neither true nor false`,
		"acknowledged: yes":                                     "does not say what is changed; write for example {from: 12, to: 18, because:",
		"acknowledged: {from: 12, to: 18}":                      "acknowledged: because is missing",
		"acknowledged: {from: 12, to: 18, because: ' '}":        `acknowledged.because: " " says nothing`,
		"acknowledged: [{from: 12, to: 18, reason: 'on call'}]": `acknowledged: unknown field "reason"`,
	} {
		if _, err := contract.Parse(strings.NewReader(start+text+"\n"), "orders.yaml"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\n%v\ndoes not say\n%s", text, err, want)
		}
	}
}

// TestCoPartitioning is J01 of the public cases: a stream of 6 partitions is joined with
// tables of 6, 1 and 6. https://github.com/confluentinc/ksql/issues/7275
func TestCoPartitioning(t *testing.T) {
	const table = "---\ntopic: %s\nclient: java\npartitions: %d\n"
	list := parse(t, "topic: s1\nclient: java\npartitions: 6\ncoPartitionedWith: [t1, t2, t3]\n"+
		fmt.Sprintf(table+table+table, "t1", 6, "t2", 1, "t3", 6))
	r := result(t, list[0].Check(nil, contract.Options{}), contract.RuleCoPartitionedWith)
	if want := "t2 has 1 partition instead of 6 (about 16.7 % of keys meet): a join needs the same count, client and key encoding"; r.Passed || r.Message != want || r.Line != 4 {
		t.Errorf("%+v, want %s", r, want)
	}
	for _, topic := range []string{"t1", "t3"} {
		list[0].CoPartitionedWith = []string{topic}
		if r := result(t, list[0].Check(numbered(t, 100), contract.Options{}), contract.RuleCoPartitionedWith); !r.Passed || *r.Observed != 1 {
			t.Errorf("%s: %+v", topic, r)
		}
	}
}

// TestCoPartitionedKeys compares clients and key encodings on keys.
func TestCoPartitionedKeys(t *testing.T) {
	for other, want := range map[string]string{
		"client: franz-go\npartitions: 12":                      "",
		"client: librdkafka\npartitions: 12":                    "client librdkafka instead of java",
		"client: java\npartitions: 12\nkeyEncoding: json":       "keys written as json instead of raw",
		"client: java\npartitions: 24":                          "24 partitions instead of 12",
		"client: kafka-go\npartitions: 12":                      "client kafka-go instead of java",
		"client: sarama\npartitions: 12\nkeyEncoding: avro:7\n": "client sarama instead of java, keys written as avro:7 instead of raw",
	} {
		list := parse(t, "topic: a\nclient: java\npartitions: 12\ncoPartitionedWith: [b]\n---\ntopic: b\n"+other)
		r := result(t, list[0].Check(numbered(t, 5000), contract.Options{}), contract.RuleCoPartitionedWith)
		if r.Passed != (want == "") || !strings.Contains(r.Message, want) {
			t.Errorf("%s: %+v", other, r)
		}
		if !r.Passed && r.Observed != nil && (*r.Observed > 0.6 || *r.Observed < 0.05) {
			t.Errorf("%s: %v of the keys meet", other, *r.Observed)
		}
	}
	// A count that is proposed for one side only parts them.
	list := parse(t, "topic: a\nclient: java\npartitions: 12\ncoPartitionedWith: [b]\n---\ntopic: b\nclient: java\npartitions: 12\n")
	if r := result(t, list[0].Check(nil, contract.Options{Partitions: 24}), contract.RuleCoPartitionedWith); r.Passed {
		t.Errorf("%+v", r)
	}
}

// TestUnknownTopics asserts that no rule passes because the other contract is missing,
// and that contracts of several files can be linked.
func TestUnknownTopics(t *testing.T) {
	orders := parse(t, "topic: orders-dlt\nclient: java\npartitions: 12\ncoPartitionedWith: [payments]\ndeadLetterOf: payments\n")[0]
	v := orders.Check(nil, contract.Options{})
	if len(v.Rules) != 2 || v.Rules[0].Passed || v.Rules[1].Passed || v.Rules[0].Message != "there is no contract of payments to compare with: name its file, too" {
		t.Errorf("%+v", v.Rules)
	}
	contract.Link([]*contract.Contract{orders, parse(t, "topic: payments\nclient: java\npartitions: 12")[0]})
	if v := orders.Check(nil, contract.Options{}); !v.Passed {
		t.Errorf("%+v", v.Rules)
	}
}

// TestDeadLetters: a record keeps the number of its partition.
func TestDeadLetters(t *testing.T) {
	for partitions, want := range map[int]string{
		13: "13 partitions ≥ 12 of orders",
		12: "12 partitions ≥ 12 of orders",
		11: "11 partitions < 12 of orders: publishers that keep the partition number have nowhere to send what fails on 11; have 12 or more",
		1:  "1 partition < 12 of orders: publishers that keep the partition number have nowhere to send what fails on 1 to 11",
	} {
		list := parse(t, fmt.Sprintf("topic: orders\nclient: java\npartitions: 12\n---\ntopic: orders-dlt\nclient: java\npartitions: %d\ndeadLetterOf: orders", partitions))
		r := result(t, list[1].Check(nil, contract.Options{}), contract.RuleDeadLetterOf)
		if r.Passed != (partitions >= 12) || !strings.HasPrefix(r.Message, want) {
			t.Errorf("%d: %+v", partitions, r)
		}
	}
}

// TestOffsetAsVersion is R02 of the public cases: after growth a delete had a lower
// offset than the document, which stayed.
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
		r := result(t, newContract(t, 12, "offsetAsVersion: true\n"+row.limits).Check(keys, row.o), contract.RuleOffsetAsVersion)
		if r.Passed != (row.moved == 0) || math.Abs(*r.Observed-row.moved) > 0.02 {
			t.Errorf("%s, %+v: %+v", row.limits, row.o, r)
		}
	}
	if r := newContract(t, 12, "offsetAsVersion: false").Check(keys, contract.Options{Partitions: 24}); len(r.Rules) != 2 {
		t.Errorf("%+v", r.Rules)
	}
}

// TestWorkers compares how many workers can get work with the workers that keys reach.
func TestWorkers(t *testing.T) {
	keys := numbered(t, 50000)
	for _, row := range []struct {
		client              string
		partitions, workers int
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
		{"ring", 12, 8, "murmur2", 8},
	} {
		hash := ""
		if row.hash != "" {
			hash = ", hash: " + row.hash
		}
		c := parse(t, fmt.Sprintf("{topic: t, client: %s, partitions: %d, workers: {count: %d%s}}", row.client, row.partitions, row.workers, hash))[0]
		r := result(t, c.Check(keys, contract.Options{}), contract.RuleWorkers)
		if r.Passed != (row.reached == row.workers) || int(*r.Observed) != row.reached || !strings.Contains(r.Message, fmt.Sprintf("(%d on these keys)", row.reached)) {
			t.Errorf("%+v: %+v", row, r)
		}
	}
	ignoring := parse(t, "{topic: t, client: kafka-go, partitions: 12, workers: {count: 8}}")[0].Check(nil, contract.Options{})
	if r := result(t, ignoring, contract.RuleWorkers); r.Passed || !strings.Contains(r.Message, "say by which one workers are picked") {
		t.Errorf("%+v", r)
	}
	r := result(t, newContract(t, 12, "workers: {count: 8}").Check(nil, contract.Options{}), contract.RuleWorkers)
	if want := "murmur2 picks both the partition and the worker: with 12 partitions only 2 of 8 workers get work from each; pick workers by another hash, or have 11"; r.Message != want {
		t.Errorf("%s, want %s", r.Message, want)
	}
}
