package input

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

func TestTheWayToChangeADescriptionRuns(t *testing.T) {
	generate := func(description string) error {
		space, err := traffic.ParseKeySpace(description)
		if err == nil {
			_, err = space.Traffic(1, traffic.HeavyKeys)
		}
		return err
	}
	descriptions := []string{"keys=3"}
	if !testmode.Quick() { // Each of these has a million keys.
		descriptions = append(descriptions, "top-key=1%", "top-key=0.001%", "zipf:1.1", "tenants=4", "tenants=400,top-tenant=0.5%")
	}
	for _, keys := range []string{"keys=50", "keys=9k", "users=9k,top-key=0.3%", "keys=9k,top-key=25%", "zipf:1.1,keys=9k", "uniform,keys=9k"} {
		for _, tenants := range []string{
			"", ",tenants=4", ",tenants=40", ",tenants=2000", ",tenants=40,top-tenant=30%", ",tenants=400,top-tenant=0.5%",
			",tenants=400,top-tenant=20%", ",tenants=400,top-tenant=20%,others=equal",
		} {
			if generate(keys+tenants) == nil {
				descriptions = append(descriptions, keys+tenants)
			}
		}
	}
	for _, description := range descriptions {
		for _, a := range words.Assumptions(traffic.Assumptions(description, "")) {
			assert.Check(t, a.Change != "", a.Text)
			if strings.Contains(a.Change, " ") { // This names an option, and is not for pasting.
				continue
			}
			assert.Check(t, generate(a.Change), a.Change)
			for _, left := range traffic.Assumptions(a.Change, "") {
				assert.Check(t, left.Setting != a.Setting, a.Change)
			}
		}
	}
}
