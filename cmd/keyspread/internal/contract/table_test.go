package contract_test

import (
	"fmt"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
)

// withTable returns a plan file that routes the key hot to the given partitions, if there are any.
func withTable(t *testing.T, partitions string) *contract.Contract {
	if partitions != "" {
		partitions = `"table": [{"key": "hot", "partitions": [` + partitions + `]}],`
	}
	return parse(t, fmt.Sprintf(planFile, partitions))[0]
}

func TestComparedTables(t *testing.T) {
	for _, c := range []struct {
		a, b         string
		warns, joins bool
	}{
		{"1", "1", false, true}, {"1, 2", "2, 1", false, false},
		{"1", "2", true, false}, {"", "1", true, false}, {"1", "", true, false},
	} {
		a, b := withTable(t, c.a), withTable(t, c.b)
		v := a.Check(nil, contract.Options{Baseline: &contract.Baseline{Name: "HEAD", Contract: b}})
		changed := finding.Finding{Code: contract.TableChanged, Subject: "HEAD", Count: 1}
		if !v.Passed || slices.Contains(v.Findings, changed) != c.warns {
			t.Errorf("%+v: passed %v, findings %v", c, v.Passed, v.Findings)
		}
		a.CoPartitionedWith, b.Topic = []string{"payments"}, "payments"
		contract.Link([]*contract.Contract{a, b})
		if r := result(t, a.Check(nil, contract.Options{}), contract.RuleCoPartitionedWith); r.Passed != c.joins {
			t.Errorf("%+v: %s", c, r.Message)
		}
	}
}

func TestGrowthFollowsTable(t *testing.T) {
	keys := numbered(t, 4000)
	if _, err := keys.Add([]byte("hot"), 8000, 0, 0); err != nil {
		t.Fatal(err)
	}
	v := withTable(t, "0, 1, 2, 3").Check(keys, contract.Options{Partitions: 8})
	if got, want := *v.Growth[0].Imbalance, 2500./1500; !scalar.EqualWithinAbs(got, want, 0.05) {
		t.Errorf("imbalance %v, want %v", got, want)
	}
}

func TestPlansThatSplitKeys(t *testing.T) {
	for _, routing := range []string{
		`"overflow": {"keyRate": 30, "partitionRate": 720, "decaySeconds": 20},`,
		`"table": [{"key": "a", "partitions": [0, 1]}],`,
	} {
		c, joined := parse(t, fmt.Sprintf(planFile, routing))[0], withTable(t, "")
		joined.Topic = "payments"
		c.CoPartitionedWith = []string{joined.Topic}
		c.OffsetAsVersion = true
		c.MinDistinctKeys = 2
		contract.Link([]*contract.Contract{c, joined})
		v := c.Check(table(t, []string{"a", "b"}, 100, 100), contract.Options{Partitions: 4})
		for _, rule := range []string{contract.RuleCoPartitionedWith, contract.RuleOffsetAsVersion} {
			if r := result(t, v, rule); r.Passed {
				t.Errorf("%s: %s", routing, r.Message)
			}
		}
		if slices.ContainsFunc(v.Rules, func(r contract.RuleResult) bool { return r.Rule == contract.RulePartitions }) {
			t.Errorf("%s: a split key can use all partitions, but the rules are %+v", routing, v.Rules)
		}
	}
}
