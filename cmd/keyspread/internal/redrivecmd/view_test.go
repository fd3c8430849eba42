package redrivecmd_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports/document"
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
			d := redrivecmd.StatusView(remedy.All, &redrivecmd.Status{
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

func TestStatusView(t *testing.T) {
	const second = journal.Timestamp(time.Second)
	now := journal.Timestamp(redrivecmd.DemoNow())
	s := &redrivecmd.Status{
		Basis: "measured", Topic: dlt, Time: now, Journal: "dlt.journal", Chain: "abc", TornBytes: 1, Expired: 1,
		WindowSeconds: 3600, Arrivals: 36,
		States:  map[string]int64{"unsafe": 4, "quarantined": 1, "replayed": 5, "transformed": 2, "bounced": 1},
		Replays: &redrivecmd.Replays{Checked: 8, Applied: 6, Missing: []string{id(8)}},
		Archived: []redrivecmd.Archived{
			{ID: id(6), State: "already-done", By: "keyspread redrive", Reason: "done"},
			{
				ID: id(7), State: "refused", By: "ana", Reason: "paid", Produced: now, Key: partition.KeyName("p7"),
				Original: redrivecmd.Original{Topic: source, Partition: 3, Offset: 17},
			},
		},
		Records: []*redrivecmd.Pending{{ID: id(0), State: "quarantined", Class: "defect", Error: strings.Repeat("é", 81)}},
	}
	for i := 1; i <= 4; i++ {
		failed := now - journal.Timestamp(100-i)*second
		s.Records = append(s.Records, &redrivecmd.Pending{
			ID: id(i), State: "unsafe", Topic: source, Group: "ledger", Class: "defect", Error: fmt.Sprint("error ", i, "\nat x"),
			Failed: failed, Produced: failed - 200*second, Replays: i, Key: partition.KeyName(fmt.Sprint("p", i)),
		})
	}
	cmdtest.Golden(t, "status", cmdtest.Transcript(t, redrivecmd.StatusView(remedy.All, s)))

	notes := func() string { return strings.Join(redrivecmd.StatusView(remedy.All, s).Notes, " ") }
	s.Records = s.Records[:4]
	assert.Check(t, !strings.Contains(notes(), "unsafe record"))
	s.Records[1].Key = partition.Name{}
	assert.Check(t, cmp.Contains(notes(), "no dedup key for 1 unsafe record;"))

	d := redrivecmd.StatusView(remedy.All, &redrivecmd.Status{
		Basis: "simulated", Topic: dlt, WindowSeconds: 60, Records: s.Records[:2],
	})
	cmdtest.Golden(t, "status-json", cmdtest.Encode(t, document.JSON, d))
	d = redrivecmd.StatusView(remedy.All, &redrivecmd.Status{Basis: "simulated", Topic: dlt, WindowSeconds: 60})
	cmdtest.Golden(t, "status-empty", cmdtest.Transcript(t, d))
}

func TestStatusShowsTheErrorsOfAClass(t *testing.T) {
	const reset = "read tcp 10.0.0.1:4#->10.0.0.2:443: read: connection reset"
	for name, row := range map[string]struct {
		errors map[string]int // # stands for the number of the record
		want   []string
	}{
		"one":   {map[string]int{"status 503": 3}, []string{"3 status 503"}},
		"ports": {map[string]int{reset: 5, "status 503": 15}, []string{"15 status 503", "5 read tcp * read: connection reset"}},
		"IDs": {
			map[string]int{"p# status 503 for p#": 4, "p# status 504 for p#": 2, "status 500": 1},
			[]string{"4 * status 503 for *", "2 * status 504 for *", "1 status 500"},
		},
		"many": {map[string]int{"a": 5, "b": 4, "c": 3, "d": 2, "e": 1}, []string{"5 a", "4 b", "6 (3 different errors)"}},
	} {
		s := &redrivecmd.Status{Topic: dlt, WindowSeconds: 1}
		for _, text := range slices.Sorted(maps.Keys(row.errors)) {
			for range row.errors[text] {
				message := strings.ReplaceAll(text, "#", fmt.Sprint(len(s.Records)))
				s.Records = append(s.Records, &redrivecmd.Pending{Group: "ledger", Class: "defect", Error: message})
			}
		}
		output := cmdtest.Encode(t, document.Text, redrivecmd.StatusView(remedy.All, s))
		var rows []string
		for line := range strings.Lines(output) {
			if strings.HasPrefix(line, "ledger") {
				rows = append(rows, strings.Join(strings.Fields(line)[2:], " "))
			}
		}
		assert.Check(t, cmp.DeepEqual(rows, row.want), name)
		assert.Check(t, strings.Contains(output, "several errors") == (len(row.errors) > 1), name)
	}
}

func TestResultView(t *testing.T) {
	outcomes := func(states ...string) (list []*redrivecmd.Outcome) {
		for i, state := range states {
			list = append(list, &redrivecmd.Outcome{
				ID: id(i), Topic: source, Group: "ledger", Class: "defect", State: state, Reason: fmt.Sprint("reason ", i),
			})
		}
		return list
	}
	settled := outcomes("refused", "refused")
	settled[1].AlreadyApplied = true
	settled[1].Group = "audit"
	mixed := outcomes("unsafe", "replayed", "transformed", "already-done", "not-checked", "blocked", "incompatible",
		"past-retention")
	mixed[0].Key = "p0"
	reasons := outcomes(slices.Repeat([]string{"blocked"}, 8)...)
	reasons[7].Reason = reasons[0].Reason
	mistyped := outcomes(slices.Repeat([]string{"refused"}, 6)...)
	for i, o := range mistyped {
		o.Key = fmt.Sprint("p", i)
		o.Error = "status 503"
	}
	mistyped[4].Error = "connection reset"
	examples := []redrivecmd.Example{{ID: id(2), Before: []byte(`{"a":1}`), After: []byte(`{"b":1}`)}}
	target := &redrivecmd.Target{Topic: source}
	var all strings.Builder
	for _, r := range []redrivecmd.Result{
		{Action: redrivecmd.Approve, Records: outcomes("approved", "approved")},
		{Action: redrivecmd.Archive, Records: outcomes("refused")},
		{Action: redrivecmd.Settle, Records: settled},
		{Action: redrivecmd.Settle, DryRun: true, Records: mistyped},
		{Action: redrivecmd.Run, DryRun: true},
		{Action: redrivecmd.Run, DryRun: true, Records: mixed, Target: target, Examples: examples},
		{Action: redrivecmd.Run, Records: reasons, Target: target},
		{
			Action: redrivecmd.Run, Records: outcomes("replayed"),
			Target: &redrivecmd.Target{Topic: source, Compacted: true, OtherGroups: []string{"audit"}},
		},
	} {
		r.Topic = dlt
		fmt.Fprintln(&all, cmdtest.Transcript(t, redrivecmd.ResultView(remedy.All, &r)))
	}
	d := redrivecmd.ResultView(remedy.All, &redrivecmd.Result{Action: redrivecmd.Settle, Records: settled})
	cmdtest.Golden(t, "results", all.String()+cmdtest.Encode(t, document.JSON, d))
}
