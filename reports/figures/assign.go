package figures

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/reports"
)

// Assignments returns the figures of a group, one for each assignor at each step: the
// load per member, with the fair share.
func Assignments(r *placement.Assignments) []Named {
	var list []Named
	for _, a := range r.Assignments {
		members := reports.Plural(int64(len(a.Members)), "member")
		f := LoadBars{
			Title:        fmt.Sprintf("%s, %s", a.Assignor, members),
			Load:         make([]float64, len(a.Members)),
			Fair:         float64(r.Load) / float64(len(a.Members)),
			TopPartition: -1,
			XLabel:       "member", YLabel: string(r.By) + " per member", Unit: string(r.By),
		}
		if a.Imbalance != nil && a.Floor != nil {
			f.Subtitle = captioned(reports.GroupTopics(r), fmt.Sprintf("imbalance %s · least possible %s · %d idle", reports.Ratio(*a.Imbalance), reports.Ratio(*a.Floor), a.Idle))
		}
		for m, member := range a.Members {
			f.Load[m] = float64(member.Load)
		}
		list = append(list, Named{
			Kind: "assign", Input: reports.GroupTopics(r), Name: fmt.Sprintf("%s-%d", a.Assignor, len(a.Members)),
			Caption: captioned(reports.GroupTopics(r), fmt.Sprintf("%s per member, %s among %s, with the fair share as a dashed line", r.By, a.Assignor, members)), Figure: f,
		})
	}
	return list
}
