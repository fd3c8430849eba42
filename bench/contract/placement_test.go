package contract_test

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/contract"
	"github.com/keyspread/keyspread/partition"
)

// planFile is what keyspread plan writes, with a placement of hot keys.
const planFile = `{
  "schema": "keyspread/plan/v1",
  "client": "java",
  "keyEncoding": "raw",
  "partitions": 4,
  %s
  "topic": "orders",
  "input": "orders.csv",
  "plans": [{"partitions": 4, "strategy": "salted", "withinCapacity": 1, "withinCapacityInterval": [0.99, 1], "because": ["1e-05 \u2264 1"]}],
  "contract": {
    "topic": "orders",
    "client": "java",
    "partitions": 4,
    "keyEncoding": "raw",
    "maxImbalance": 1.2000000000000002,
    "maxKeyShare": 0.8,
    "minDistinctKeys": 40
  },
  "notes": []
}
`

// TestPlanFile asserts that a plan is held to its limits with hot keys placed as it
// says.
func TestPlanFile(t *testing.T) {
	keys := numbered(t, 4000)
	if _, err := keys.Add([]byte("hot"), 8000, 0, 0); err != nil {
		t.Fatal(err)
	}
	for routing, want := range map[string]float64{
		"": 0.75 * 4, // a quarter of the users beside the hot key
		`"salted": [{"key": "hot", "salts": 4, "place": "placed"}],`: 1,
		`"salted": [{"key": "hot", "salts": 2, "place": "placed"}],`: 5. / 12 * 4,
		`"isolated": {"keys": [{"key": "hot"}], "partitions": 1},`:   8. / 12 * 4,
	} {
		c := parse(t, fmt.Sprintf(planFile, routing))[0]
		if c.Topic != "orders" || c.MinDistinctKeys != 40 || c.LineOf("maxImbalance") == 0 || (c.Placement == nil) != (routing == "") {
			t.Fatalf("read as %+v", c)
		}
		v := c.Check(keys, contract.Options{})
		r := result(t, v, contract.RuleMaxImbalance)
		if math.Abs(*r.Observed-want) > 0.1 || r.Passed != (want < 1.2) {
			t.Errorf("%s: %+v, observed %v, want %v", routing, r, *r.Observed, want)
		}
		if placed := strings.HasSuffix(r.Message, "with hot keys placed as the plan says"); placed != (routing != "") {
			t.Errorf("%s: %s", routing, r.Message)
		}
	}

	few, text := new(partition.KeyTable), strings.Replace(strings.ReplaceAll(planFile, `"partitions": 4`, `"partitions": 3`), "1.2000000000000002", "1.2", 1)
	for key, records := range map[string]int64{"a": 40, "b": 30, "c": 30} {
		if _, err := few.Add([]byte(key), records, 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	alone := fmt.Sprintf(text, `"isolated": {"keys": [{"key": "a"}, {"key": "b"}], "partitions": 2, "place": "turn"},`)
	if r := result(t, parse(t, alone)[0].Check(few, contract.Options{}), contract.RuleMaxImbalance); !r.Passed || *r.Observed != 1.2 {
		t.Errorf("40 of 100 records on one of 3 partitions, limit 1.2: %+v, observed %v", r, *r.Observed)
	}

	chosen := parse(t, fmt.Sprintf(planFile, `"twoChoices": {"seed": 1},`))[0].Check(keys, contract.Options{})
	if r := result(t, chosen, contract.RuleMaxImbalance); r.Passed || len(chosen.Warnings) != 1 || !strings.Contains(chosen.Warnings[0], "judged without it: with two choices") {
		t.Errorf("%+v, %q", r, chosen.Warnings)
	}
	redacted := strings.Replace(fmt.Sprintf(planFile, ""), "\n  \"partitions\": 4,", "", 1)
	if v := parse(t, redacted)[0].Check(keys, contract.Options{}); v.Passed || len(v.Warnings) != 1 || !strings.Contains(v.Warnings[0], "does not name its hot keys") {
		t.Errorf("a redacted plan: %q", v.Warnings)
	}
	if _, err := contract.Parse(strings.NewReader(strings.Replace(redacted, "plan/v1", "plan/v2", 1)), "plan.json"); err == nil || !strings.Contains(err.Error(), `"keyspread/plan/v2" is neither a contract nor a plan that this keyspread reads; give`) {
		t.Errorf("a plan of another version: %v", err)
	}
	if _, err := contract.Parse(strings.NewReader(fmt.Sprintf(planFile, `"salted": [{"key": "hot", "salts": 0}],`)), "plan.json"); err == nil || !strings.Contains(err.Error(), "0 salts: want 1 to 65536; make it again") {
		t.Errorf("a wrong placement: %v", err)
	}
}
