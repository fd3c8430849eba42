package redrivecmd_test

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd"
)

func TestRedriveStatusGauges(t *testing.T) {
	for name, row := range map[string]struct {
		replays       *redrivecmd.Replays
		success, note string
	}{
		"no store":      {nil, "", "--store"},
		"none checked":  {&redrivecmd.Replays{}, "", "left out 10 replays"},
		"some left out": {&redrivecmd.Replays{Checked: 8, Applied: 2}, "0.25", "left out 2 replays"},
		"none applied":  {&redrivecmd.Replays{Checked: 10}, "0", "Replay success is 0"},
	} {
		t.Run(name, func(t *testing.T) {
			d := redrivecmd.StatusView(&redrivecmd.Status{
				States: map[string]int64{"replayed": 9, "bounced": 1}, Replays: row.replays, Expired: 7, WindowSeconds: 1,
			})
			gauges := map[string]string{}
			for _, g := range d.Gauges {
				gauges[g.Name] = fmt.Sprint(g.Value)
			}
			assert.Equal(t, gauges["keyspread_dlt_replay_success_ratio"], row.success)
			assert.Equal(t, gauges["keyspread_dlt_expired_records"], "7")
			assert.Check(t, cmp.Contains(strings.Join(d.Notes, " "), row.note))
			assert.Check(t, cmp.Contains(strings.Join(d.Summary, " "), "Up to 7 more records expired"))
		})
	}
}
