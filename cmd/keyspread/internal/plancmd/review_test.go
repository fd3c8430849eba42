package plancmd

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/figures"
)

func TestTitleDescribesAnUnnamedTopic(t *testing.T) {
	for partitions, want := range map[int]string{0: "a new topic", 12: "a topic with 12 partitions"} {
		advice := &plan.Advice{Demand: plan.Demand{Partitions: partitions}}
		v := planView{File: &File{Topic: words.UnnamedTopic, Advice: advice}}
		assert.Equal(t, review{planView: v}.title(), "Partitioning review: "+want)
	}
}

func TestChartsOfAllCasesAreGoodSlides(t *testing.T) {
	for name := range cases {
		for _, chart := range Review(pageOf(t, name)).AllCharts() {
			assert.Check(t, figures.Check(chart), "%s of the case %s", chart.Name, name)
		}
	}
}

func TestReviewTellsOneStory(t *testing.T) {
	for name, want := range map[string]string{
		"salted":    "load; Options; The answer in detail; Evidence limits strategies partitions keys churn lag; Assumptions; Steps",
		"new-later": "load; Options; The answer in detail; Evidence limits partitions growth keys churn; Assumptions; Steps",
		"quota":     "load; Options; The answer in detail; Evidence limits partitions keys churn lag; Tenants tenants; Assumptions; Steps",
	} {
		d := Review(pageOf(t, name))
		parts := []string{strings.Join(ui.FigureNames(d.Charts), " ")}
		for _, s := range d.Sections {
			parts = append(parts, strings.Join(append([]string{s.Title}, ui.FigureNames(s.Charts)...), " "))
		}
		assert.Check(t, is.Equal(strings.Join(parts, "; "), want))
	}
}

// Wherever the chart of the counts has the setup of an option, it has the figure of the table.
func TestPartitionsChartHasTheFiguresOfThePlans(t *testing.T) {
	compared := 0
	for name := range cases {
		v := pageOf(t, name).view()
		for _, at := range v.Evidence.Counts {
			for _, p := range (optionTable{v}).plans() {
				for _, c := range []*plan.Capacity{&at.Hashing, at.Planned} {
					sameGroup := c != nil && p.Partitions == c.Partitions && p.Consumers >= c.Partitions && p.Threads == c.Threads
					if sameGroup && p.Remedy() == c.Remedy && p.Choice != plan.Quota {
						assert.Check(t, is.Equal(v.utilisation(c.Utilisation), v.utilisation(p.Utilisation)), "%s in the case %s", p.Choice, name)
						compared++
					}
				}
			}
		}
	}
	assert.Check(t, compared >= len(cases), compared)
}

func TestEveryChartAndTableNamesItsDateAndGroup(t *testing.T) {
	scope := regexp.MustCompile(`(?i)\b(today|in 2 years|at any date|as measured)\b.*\. Group: .+\.$`)
	for name := range cases {
		d := Review(pageOf(t, name))
		for _, c := range d.AllCharts() {
			assert.Check(t, is.Regexp(scope, c.Scope), "%s of the case %s", c.Name, name)
		}
		for _, s := range d.Sections {
			for _, table := range s.Tables {
				if s.Title != "Assumptions" && len(table.Rows) > 0 {
					assert.Check(t, is.Regexp(scope, table.Title), "%s of the case %s", s.Title, name)
				}
			}
		}
	}
}

// The headline, the chart of the loads and the steps start with the first row of the schedule, and name the last one as later.
func TestReviewWithGrowthStartsWithTheFirstGroup(t *testing.T) {
	for _, name := range []string{"new-later", "new-growing"} {
		page := pageOf(t, name)
		v, d := page.view(), Review(page)
		first, last := v.best.Schedule[0], v.best.Schedule[len(v.best.Schedule)-1]
		assert.Assert(t, first.Consumers < last.Consumers, name)
		today, later := v.utilisation(first.Utilisation), v.utilisation(last.LastUtilisation)
		assert.Check(t, is.Regexp(fmt.Sprintf(`today's peak .* of %s would get %s .* In 2 years, .* of %s would get %s`,
			groupAt(first), today, groupAt(last), later), d.Decision.Problem))
		panels := d.Charts[0].LoadPanels
		for want, panel := range map[string]*document.LoadPanel{
			fmt.Sprint("Today: the plan, ", first.Consumers, today):     panels[0],
			fmt.Sprint("In 2 years: the plan, ", last.Consumers, later): panels[len(panels)-1],
		} {
			load, _, _ := strings.Cut(panel.Figures[0].Text, ",")
			assert.Check(t, is.Equal(fmt.Sprint(panel.Name+", ", len(panel.Bars), load), want), name)
		}
		assert.Check(t, is.Contains(d.Sections[len(d.Sections)-1].Notes[0], "Group: "+groupAt(first)+"."))
	}
}

func TestGrowthChartAgreesWithTheHeadroom(t *testing.T) {
	for _, name := range []string{"later", "new-growing"} {
		v := pageOf(t, name).view()
		lines := charts{v}.named(reports.Growth)[0].Lines
		reaches := func(line document.Line) string { return v.roughRate(v.Demand.PeakRate * v.limit() / line.Points[0].Y) }
		assert.Check(t, is.Contains(capacity{v}.headroom(), "at "+reaches(lines[0])), name)
		assert.Check(t, is.Equal(reaches(lines[len(lines)-1]), v.roughRate(v.best.Schedule[0].LastRate)), name)
	}
}
