package keyload

import (
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/metrics"
)

func TestWhoIsDelayed(t *testing.T) {
	load := counted(t, phase{"whale", "big", 150, 0, 3},
		phase{"a", "x", 10, 0, 3}, phase{"b", "y", 10, 0, 3}, phase{"c", "y", 10, 0, 3}, phase{"d", "z", 10, 0, 3})
	others := load.Others(80)
	assert.Assert(t, len(others.TooLarge) == 1 && others.TooLarge[0].Key == load.index("whale"))
	others.Tenants = load.Tenants()
	for name, c := range map[string]struct {
		setup             Setup
		heldBack          string
		keys, utilisation float64
		tenants           int
	}{
		"beside the whale":         {load.split(1, "whale", "a"), "", 0.25, 1.6, 1},
		"two keys of one tenant":   {load.split(1, "whale", "b", "c"), "", 0.5, 1.7, 1},
		"isolated":                 {load.split(1, "whale"), "", 0, 0.4, 0},
		"behind a full thread":     {load.split(4, "whale", "a"), "", 0.25, 1.5, 1},
		"held back and overloaded": {load.split(1, "whale", "a"), "y", 0.75, 1.6, 2},
		"only held back":           {load.split(1, "whale"), "y", 0.5, 0.4, 1},
		"without keys":             {Setup{Keyless(2), pair(1)}, "", 0, 0.95, 0},
	} {
		t.Run(name, func(t *testing.T) {
			o := others
			for _, tenant := range o.Tenants.Names {
				o.HeldBack = append(o.HeldBack, tenant == c.heldBack)
			}
			want := metrics.Delay{DelayedKeyShare: &c.keys, OtherUtilisation: &c.utilisation, DelayedTenants: &c.tenants}
			assert.DeepEqual(t, o.Delay(c.setup), want, rounding)
		})
	}
}

func TestNoisyTenantIsNotDelayed(t *testing.T) {
	load := counted(t, phase{"a", "bot", 60, 0, 3}, phase{"b", "bot", 60, 0, 3}, phase{"c", "x", 10, 0, 3}, phase{"d", "y", 10, 0, 3})
	others, setup := load.Others(80), load.split(1, "a", "b", "c")
	others.Tenants = load.Tenants()
	assert.Equal(t, *others.Delay(setup).DelayedTenants, 2)
	others.Noisy = []int{slices.Index(others.Tenants.Names, "bot")}
	assert.Equal(t, *others.Delay(setup).DelayedTenants, 1)
}

// The first consumer gets 50/s from the customer and 40/s from the bot. The second gets 50/s from the customer.
func TestSkewMakesATenantNoisy(t *testing.T) {
	load := counted(t, phase{"a", "customer", 50, 0, 3}, phase{"b", "customer", 50, 0, 3}, phase{"c", "bot", 40, 0, 3})
	tenants := load.Tenants()
	for limit, want := range map[float64]string{
		0.8:  "bot",
		0.95: "customer", // No consumer is above the limit.
		0.6:  "customer", // Even load is above the limit too.
	} {
		assert.Equal(t, tenants.Names[tenants.Noisy(load.split(1, "a", "c"), limit)], want, "limit %g", limit)
	}
}
