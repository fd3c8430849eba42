package reports

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/plan"
)

// A SavedPlan is a plan file.
type SavedPlan struct{ *plan.Advice }

// Write renders the plans, see [Plan].
func (s SavedPlan) Write(w io.Writer, f Format) error {
	if f == JSON {
		return errOriginal
	}
	return Plan(w, f, s.Advice, false)
}

// maxPlotted is the largest imbalance that a figure shows.
const maxPlotted = 1e12

// loadPlan reads a plan file and holds it to what [Plan] takes for granted.
func loadPlan(text []byte) (Result, error) {
	a := new(plan.Advice)
	if err := json.Unmarshal(text, a); err != nil {
		return nil, err
	}
	if len(a.Plans) == 0 {
		return nil, explainedError{errors.New("the file has a placement and no plans: report renders what keyspread plan --format json writes")}
	}
	d := &a.Parameters
	if err := d.Check(); err != nil {
		return nil, fmt.Errorf("parameters: %w", err)
	}
	if err := follows(figure{"need.rate", &a.Need.Rate}, d.Rate*math.Pow(1+d.GrowthPerYear, d.HorizonYears), "parameters"); err != nil {
		return nil, err
	}
	for i, p := range a.Plans {
		where := fmt.Sprintf("plans[%d]", i)
		if p == nil {
			return nil, fmt.Errorf("%s is null", where)
		}
		if len(p.Because) == 0 {
			return nil, fmt.Errorf("%s.because is empty", where)
		}
		if err := first(
			checkCount(p.Partitions), shares(figure{"withinCapacity", &p.WithinCapacity}, figure{"similarKeys", &p.SimilarKeys}, figure{"reorderedShare", p.ReorderedShare}),
			figures(figure{"hottestRate", &p.HottestRate}, figure{"utilisation", &p.Utilisation}, figure{"imbalance", &p.Imbalance}, figure{"latencyP99Seconds", p.LatencyP99Seconds}),
		); err != nil {
			return nil, fmt.Errorf("%s.%w", where, err)
		}
	}
	before := 0
	for i, c := range a.Counts {
		if c.Partitions <= before || checkCount(c.Partitions) != nil || !(c.Imbalance <= maxPlotted && c.Allowed <= maxPlotted) {
			return nil, fmt.Errorf("counts[%d] is out of order or out of range", i)
		}
		before = c.Partitions
	}
	return SavedPlan{a}, nil
}

func (s SavedPlan) heading() string {
	if s.Input == "" {
		return "Plan: " + s.Topic
	}
	return "Plan: " + s.Input
}

func (s SavedPlan) facts() []string {
	d := &s.Parameters
	facts := []string{"rate " + d.FormatRate(d.Rate)}
	if d.GrowthPerYear != 0 && d.HorizonYears != 0 {
		facts = append(facts, fmt.Sprintf("growth %s a year", Percent(d.GrowthPerYear)), "horizon "+strconv.FormatFloat(d.HorizonYears, 'g', 3, 64)+"y")
	}
	if d.From > 0 {
		facts = append(facts, metrics.Plural(int64(d.From), "partition")+" now")
	}
	return append(facts, "a consumer "+d.FormatRate(d.ConsumerRate), "utilisation "+Percent(d.Utilisation), s.Basis)
}

func (s SavedPlan) summary() []string { return []string{PlanSummary(s.Advice)} }
