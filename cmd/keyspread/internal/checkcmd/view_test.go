package checkcmd

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/redact"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports/document"
)

func TestView(t *testing.T) {
	for name, o := range map[string]Request{
		"passes":         {Args: []string{"orders.yaml", "orders.csv"}},
		"fails":          {Args: []string{"strict.yaml", "orders.csv"}},
		"proposal":       {Args: []string{"orders.yaml", "orders.csv"}, Options: contract.Options{Partitions: 8}},
		"change":         {Args: []string{"orders-8.yaml", "orders.csv"}, Base: "orders.yaml"},
		"unchanged":      {Args: []string{"topics/two.yaml"}, Base: "one.yaml"},
		"removed":        {Args: []string{"one.yaml"}, Base: "topics/two.yaml"},
		"excluded":       {Args: []string{"one.yaml"}, Base: "topics/two.yaml", Topic: "orders"},
		"same-name":      {Args: []string{"one.yaml", "infra/one.yaml"}, Base: "one.yaml"},
		"only-valid":     {Args: []string{"topics"}},
		"terraform-file": {Args: []string{"infra"}, Base: "one.yaml"},
		"terraform-plan": {Args: []string{"grow.json"}},
		"no-topics":      {Args: []string{"unchanged.json"}},
		"not-yet-grown":  {Args: []string{"orders-8.yaml", "placed.csv"}},
		"scenario":       {Args: []string{"reordered.yaml", "orders.csv"}},
	} {
		result, err := runAmongFiles(t, &o)
		assert.NilError(t, err, name)
		d := View(remedy.All, result)
		cmdtest.Golden(t, name, fmt.Sprintf("%s%s passed: %t\n", cmdtest.Transcript(t, d), result.Schema, result.Passed))
	}
}

func TestBasis(t *testing.T) {
	for want, v := range map[string]contract.Verdict{
		"Calculated":              {Basis: "simulated"},
		"Calculated for a sample": {Basis: "simulated", Sampled: true},
		"Measured":                {Basis: "measured"},
		"Estimated from a sample": {Basis: "measured", Sampled: true},
	} {
		v.Records, v.Keys, v.Partitions, v.Unit, v.Client = 9, 3, 2, "shard", "java"
		assert.Equal(t, checkBasis(&v), want+": 9 records; 3 keys; 2 shards; the Java client's partitioner (murmur2).")
	}
}

// A topic and its replacement have one name and one place. A blocker leaves the rule of the replacement undecided.
func TestReplacedTopic(t *testing.T) {
	java, err := partition.Lookup("java")
	assert.NilError(t, err)
	verdict := func(resource string, rule contract.RuleResult) *contract.Verdict {
		return &contract.Verdict{
			Topic: "t", Resource: resource, Contract: "plan.json", Client: "java", Partitions: 2, Unit: "partition",
			Assumed: true,
			Present: partition.Topic{Client: java, Partitions: 2}, Rules: []contract.RuleResult{rule},
			Change: new(contract.Change),
		}
	}
	removed := verdict("kafka_topic.t", contract.RuleResult{Rule: contract.RuleChange, Message: "Removed."})
	removed.NoKeys = true
	removed.Change.Removed = true
	added := verdict("kafka_topic.t", contract.RuleResult{Rule: contract.RuleMaxImbalance, Blocked: true, Message: "Undecided."})
	added.Findings = []finding.Finding{{Code: finding.WrongClient, Severity: finding.Blocker, Subject: "java", Other: "sarama"}}
	added.Growth = []contract.Growth{{Partitions: 4}}
	cmdtest.Golden(t, "replaced", cmdtest.Transcript(t, View(remedy.All, &Result{Verdicts: []*contract.Verdict{removed, added}})))
}

func TestAVerdictWithoutRules(t *testing.T) {
	java, err := partition.Lookup("java")
	assert.NilError(t, err)
	for _, v := range []contract.Verdict{
		{NoKeys: false},
		{NoKeys: true, Change: new(contract.Change)},
		{NoKeys: true, Findings: []finding.Finding{{Code: contract.RulesSkipped, Subject: "maxImbalance"}}},
	} {
		v.Topic, v.Unit, v.Present.Client = "t", "partition", java
		d := View(remedy.All, &Result{Verdicts: []*contract.Verdict{&v}})
		assert.Check(t, strings.HasPrefix(d.Summary[0], "No rule was checked for t."), d.Summary)
	}
}

func TestRedactionReachesTheMessages(t *testing.T) {
	result, err := runAmongFiles(t, &Request{Args: []string{"strict.yaml", "orders.csv"}})
	assert.NilError(t, err)
	names := redact.New("secret")
	d := View(remedy.All, redact.Copy(names, result))
	for _, format := range []document.Format{document.Text, document.JSON} {
		text := cmdtest.Encode(t, format, d)
		assert.Check(t, !strings.Contains(text, "bot-7") &&
			strings.Contains(text, names.Name(partition.KeyName("bot-7")).Reveal()), text)
	}
}
