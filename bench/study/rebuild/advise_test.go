package rebuild

import (
	"strings"
	"testing"
)

func TestAdvise(t *testing.T) {
	for _, row := range []struct {
		name, set string
		fits      string
		remedies  int
		because   string
	}{
		{"ledger", "", EventLog, 3, "audit needs the reason"},
		{"ledger", "readModels.team=short-of-time", ChangeFeed, 3, "no time"},
		{"ledger", "readModels.audit=what", EventLog, 1, "5y of history so far, but a retention of 30d covers only 1.6%"},
		{"ledger", "readModels.audit=what changefeed.retention=7y", ChangeFeed, 0, "retention of 7y"},
		{"ledger", "changefeed.retention=7y changefeed.reason=true", EventLog, 1, "3.2%"},
		{"ledger", "readModels.audit=none readModels.changes=0/y", ChangeFeed, 0, "No audit"},
		{"catalog", "", ChangeFeed, 0, "No audit"},
	} {
		a, err := Advise(read(t, row.name, strings.Fields(row.set)...))
		if err != nil {
			t.Fatal(err)
		}
		fired := false
		for _, r := range a.Rules {
			fired = fired || strings.Contains(r.Because, row.because)
		}
		if a.Fits != row.fits || len(a.Remedies) != row.remedies || !fired {
			t.Errorf("%s %s: %s, %q, %q", row.name, row.set, a.Fits, a.Remedies, a.Rules)
		}
	}
}
