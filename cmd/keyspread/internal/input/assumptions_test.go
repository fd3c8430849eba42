package input

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

func TestTheWayToChangeADescriptionIsADescription(t *testing.T) {
	for _, description := range []string{
		"users=5000,top-key=25%", "top-key=1%", "zipf:1.1", "keys=3", "keys=50", "tenants=4", "keys=9k,tenants=400,top-tenant=20%",
	} {
		for _, a := range words.Assumptions(traffic.Assumptions(description, "")) {
			_, err := traffic.ParseKeySpace(a.Change)
			assert.Check(t, err, a.Text)
			for _, left := range traffic.Assumptions(a.Change, "") {
				assert.Check(t, left.Setting != a.Setting, a.Change)
			}
		}
	}
}
