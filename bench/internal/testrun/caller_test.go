// This test binary is like a caller's: it imports all our kits, and not package testmode.
package testrun_test

import (
	"flag"
	"strings"
	"testing"

	_ "github.com/keyspread/keyspread/bench/dedup/storetest"
	"github.com/keyspread/keyspread/bench/internal/testrun"
	_ "github.com/keyspread/keyspread/bench/strategy/strategytest"
	_ "github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// changed has the flags that the imports have set or added, before go test parses the command line.
var changed = func() (names []string) {
	flag.VisitAll(func(f *flag.Flag) {
		if f.Value.String() != f.DefValue || !strings.HasPrefix(f.Name, "rapid.") {
			names = append(names, f.Name)
		}
	})
	return names
}()

func TestKitsLeaveTheFlagsAlone(t *testing.T) {
	if changed != nil {
		t.Errorf("importing the kits sets or adds the flags %v", changed)
	}
}

func TestKitsHaveTheirFullSize(t *testing.T) {
	t.Setenv("KEYSPREAD_LONG", "")
	t.Setenv("KEYSPREAD_NIGHTLY", "")
	if got, want := testrun.Quick(), testing.Short(); got != want {
		t.Errorf("Quick() = %t, but -short is %t", got, want)
	}
}
