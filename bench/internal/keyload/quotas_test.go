package keyload

import (
	"slices"
	"testing"

	"gotest.tools/v3/assert"
)

// In each case, the keys a and b share the first consumer. The limit is 80%, so a surge may take a consumer to 90%.
func TestQuotas(t *testing.T) {
	for name, c := range map[string]struct {
		phases                []phase
		want                  QuotaRates
		heldBack              []string
		utilisation, withheld float64
	}{
		"nobody is cut without an overload": {
			phases:      []phase{{"a", "x", 40, 0, 3}, {"b", "y", 20, 0, 3}, {"c", "z", 10, 0, 3}},
			want:        QuotaRates{Default: 30, Listed: map[string]float64{"x": 70, "y": 50}},
			utilisation: 0.6,
		},
		"a flood gets what the others leave": {
			phases:   []phase{{"a", "x", 150, 0, 3}, {"b", "y", 20, 0, 3}, {"c", "z", 30, 0, 3}},
			want:     QuotaRates{Default: 10, Listed: map[string]float64{"x": 60, "y": 30, "z": 90}},
			heldBack: []string{"x"}, utilisation: 0.8, withheld: 90.0 / 200,
		},
		"two floods are cut to a common level": {
			phases:   []phase{{"a", "x", 150, 0, 3}, {"b", "y", 120, 0, 3}, {"c", "z", 30, 0, 3}},
			want:     QuotaRates{Default: 10, Listed: map[string]float64{"x": 40, "y": 40, "z": 90}},
			heldBack: []string{"x", "y"}, utilisation: 0.8, withheld: 190.0 / 300,
		},
		"records without a tenant pass": {
			phases:   []phase{{"a", "x", 150, 0, 3}, {"b", "", 50, 0, 3}, {"c", "z", 2, 0, 3}},
			want:     QuotaRates{Default: 10, Listed: map[string]float64{"x": 30}},
			heldBack: []string{"x"}, utilisation: 0.8, withheld: 120.0 / 202,
		},
	} {
		t.Run(name, func(t *testing.T) {
			load := counted(t, c.phases...)
			loads := load.Tenants().Under(load.split(1, "a", "b"), nil)
			assert.DeepEqual(t, loads.Quotas(0.8), c.want, rounding)

			admitted := loads.Admit(c.want)
			assert.DeepEqual(t, []float64{admitted.Utilisation, loads.Utilisation(c.want), admitted.Quotas.HeldBackShare},
				[]float64{c.utilisation, c.utilisation, c.withheld}, rounding)
			for i, tenant := range loads.Names {
				assert.Equal(t, admitted.HeldBack[i], slices.Contains(c.heldBack, tenant), tenant)
			}
		})
	}
}

func TestRoundedQuotaStillAdmitsThePeak(t *testing.T) {
	assert.DeepEqual(t, []float64{roundQuota(1239, 1000), roundQuota(1239.9, 1234), roundQuota(1000, 1234)}, []float64{1230, 1239, 1240}, rounding)
}
