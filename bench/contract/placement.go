package contract

import (
	"encoding/json"
	"fmt"
	"math"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition/deploy"
)

// plan returns the contract in a plan file, which is JSON and so YAML, too.
func (f *contractFile) plan() (*Contract, error) {
	contract := f.At("contract")
	if contract == nil {
		return nil, f.ErrorAt("contract", "the plan has none, since none of its plans is feasible", "see plans[0].because")
	}
	part := *f.Document
	part.Root = contract
	c, err := (&contractFile{&part, f.text}).contract()
	if err == nil && f.At("partitions") == nil { // the plan has a placement, and was made with --redact
		c.hiddenPlacement = true
	}
	if err != nil || f.At("salted") == nil && f.At("isolated") == nil && f.At("twoChoices") == nil && f.At("tenants") == nil {
		return c, err
	}
	c.Placement = new(deploy.Plan)
	if err = json.Unmarshal(f.text, c.Placement); err == nil {
		err = c.Placement.Check()
	}
	if err != nil {
		return nil, &ContractError{Name: f.Name, Problem: err.Error(), Fix: "make it again with keyspread plan"}
	}
	return c, nil
}

// plannedImbalance judges the imbalance where a plan splits or isolates hot keys, as
// the producers that loaded it do. It returns false, with a warning, if that cannot be
// said.
func (k *checker) plannedImbalance(r *RuleResult) bool {
	p := *k.Placement
	p.Client, p.Partitions = k.client.Name, k.checked.Partitions
	loads, err := k.plannedLoads(&p)
	if err != nil {
		k.warn("the plan treats hot keys in a way of their own, and imbalance is judged without it: %v", err)
		return false
	}
	heaviest, sum := 0, 0.0
	for i, load := range loads {
		sum += load
		if load > loads[heaviest] {
			heaviest = i
		}
	}
	if sum == 0 {
		return false
	}
	share := loads[heaviest] / sum
	imbalance := max(1, loads[heaviest]*float64(len(loads))/sum)
	if math.Abs(imbalance-k.MaxImbalance) <= 1e-9*imbalance {
		imbalance = k.MaxImbalance // the parts of salted keys are rounded, and what is equal to a limit keeps it
	}
	r.Limit, r.Observed = &k.MaxImbalance, &imbalance
	r.Passed = *r.Observed <= *r.Limit
	sign := "≤"
	if !r.Passed {
		sign = ">"
	}
	observed, limit := formatAgainstLimit(*r.Observed, *r.Limit, 1, "×")
	placed := "hot keys"
	if len(p.Tenants) > 0 {
		placed = "tenants"
	}
	r.Message = fmt.Sprintf("imbalance %s %s %s: %s %d of %s has %s of the %s, with %s placed as the plan says",
		observed, sign, limit, k.spread.Unit, heaviest, count(len(loads)), units.FormatPercent(share), k.spread.By, placed)
	return true
}

// plannedLoads returns the load of each partition in the contract's unit.
func (k *checker) plannedLoads(p *deploy.Plan) ([]float64, error) {
	weights := make([]int64, k.keys.Len())
	for i := range weights {
		weights[i] = k.By.Of(k.keys.Records(i), k.keys.Bytes(i))
	}
	weighted, err := k.keys.WithRecords(weights)
	if err != nil {
		return nil, err
	}
	return p.Loads(weighted)
}
