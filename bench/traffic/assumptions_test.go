package traffic_test

import (
	"testing"

	"gonum.org/v1/gonum/floats"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
)

func TestADescriptionAssumesWhatItLeavesOut(t *testing.T) {
	for description, want := range map[string][]finding.Setting{
		"users=5000,top-key=25%":                  {finding.OtherKeys},
		"users=5000,top-key=25%,others=zipf":      nil,
		"top-key=25%,others=equal":                {finding.KeyCount},
		"keys=100":                                {finding.EvenKeys},
		"uniform,keys=100":                        nil,
		"zipf:1.1":                                {finding.KeyCount},
		"tenants=40":                              {finding.EvenTenants},
		"keys=9k,tenants=40,top-tenant=20%":       {finding.EvenKeys, finding.OtherTenants},
		"keys=9k,top-key=1%,tenants=40,others=no": nil,
	} {
		var got []finding.Setting
		for _, a := range traffic.Assumptions(description, "") {
			if !a.Minor {
				got = append(got, a.Setting)
			}
		}
		assert.DeepEqual(t, got, want)
	}
}

func TestAssumedSharesAreThoseOfTheKeys(t *testing.T) {
	const description = "users=5000,top-key=25%"
	space, err := traffic.ParseKeySpace(description)
	assert.NilError(t, err)
	weights, err := space.Weights()
	assert.NilError(t, err)
	assert.Check(t, floats.EqualApprox(traffic.Assumptions(description, "")[0].Values, weights[1:4], 1e-4))
}
