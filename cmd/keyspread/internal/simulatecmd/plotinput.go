package simulatecmd

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/setup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/study"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/reports"
)

// simulateInput runs the study with its sweeps, and without them. Only the chart of a sweep is about the swept values.
func (p *plotter) simulateInput(ctx context.Context) (err error) {
	for _, s := range p.study.Sweeps {
		if chart := chartOfSweep(s.Path); chart != "" && !p.wants(chart) && s.Path != "partitions" {
			p.study.Notef("--sweep %s is not drawn; for its chart, give --chart %s", s.Path, chart)
		}
	}
	sweeps := slices.DeleteFunc(slices.Clone(p.study.Sweeps), p.takeSalts)
	p.study.Sweeps = nil
	if sweeps != nil || p.study.Growth.Stated() {
		if err := p.study.KeepInput(ctx); err != nil {
			return err
		}
	}
	if sweeps, err = p.implyFlags(ctx, sweeps); err != nil {
		return err
	}
	if err := p.chooseCount(ctx); err != nil {
		return err
	}
	for _, chart := range []reports.ChartName{reports.Salts, reports.Skew, reports.Sweep} {
		swept := p.study
		swept.Sweeps = slices.DeleteFunc(slices.Clone(sweeps), func(s study.Sweep) bool { return chartOfSweep(s.Path) != chart })
		if len(swept.Sweeps) == 0 {
			continue
		}
		table, err := swept.Run(ctx)
		if err != nil {
			return err
		}
		p.Swept = append(p.Swept, table)
	}
	p.Outcome, err = p.study.Run(ctx)
	return err
}

// takeSalts reports whether a sweep only replaces the numbers of salts that their chart would choose, and keeps those numbers.
// The chart then has its usual form.
func (p *plotter) takeSalts(s study.Sweep) bool {
	const plausibleSalts = 1 << 10 // Salting accepts more, and says where its limit is.
	var salts []int
	for _, value := range s.Values {
		n, err := strconv.Atoi(value)
		if s.Path != "salts" || err != nil || n < 1 || n > plausibleSalts {
			return false // Such a sweep runs as in simulate, which also explains a bad value.
		}
		salts = append(salts, n)
	}
	p.salts = salts
	return true
}

// implyFlags gives each swept flag its first value for the other charts, unless the flag or a saved plan has one. It returns the
// sweeps that need a chart of their own, which the partition counts do not.
func (p *plotter) implyFlags(ctx context.Context, sweeps []study.Sweep) (remaining []study.Sweep, _ error) {
	st := &p.study
	source, err := st.Reader.Identify(ctx, st.Args[0])
	if err != nil {
		return nil, err
	}
	for _, s := range sweeps {
		flag := st.Flags[s.Path]
		switch {
		case flag == nil || st.IsParameter(s):
		case s.Path == "partitions":
			if err := st.AddCounts(s); err != nil {
				return nil, err
			}
			continue
		case st.Origins()[s.Path] < setup.FromFlag && source.Kind != input.Plan:
			p.Implied = append(p.Implied, scenario.Setting{Path: s.Path, Value: s.Values[0]})
			if err := flag(&st.Setup, s.Values[0]); err != nil {
				return nil, exit.Usagef("--sweep %s=%s: %w", s.Path, s.Values[0], err)
			}
		}
		remaining = append(remaining, s)
	}
	return remaining, nil
}

// chooseCount lets the planner choose the partition count for a growth, unless the user or the input has one. Assumed rates
// follow the count, and so cannot decide it.
func (p *plotter) chooseCount(ctx context.Context) error {
	s := p.study.Setup
	if !s.Growth.Stated() || s.Partitions.Known() || !s.Speed.Known() || len(s.Keys) > 1 {
		return nil
	}
	if err := s.Build(ctx, p.study.Args...); err != nil || s.Plan != nil || s.Source.Kind == input.Scenario {
		return err
	}
	if err := s.Read(ctx); err != nil || s.Partitions.Known() {
		return err
	}
	spinner := s.Reader.Console.Progress("choosing the partition count", 0)
	defer spinner.Close()
	demand := s.Demand()
	demand.HorizonYears = cmp.Or(demand.HorizonYears, defaultYears)
	demand.Consumers = 0 // A new topic has no group yet.
	advice, err := plan.Advise(ctx, s.Input.Traffic, s.Hashing(), demand)
	if err != nil {
		return s.Explain(err)
	}
	best := advice.Plans[0]
	p.Planned, p.NoPlan = best.Feasible, !best.Feasible
	if p.Planned {
		p.advice, p.PlannedThreads = advice, best.Threads
		p.study.Partitions.Offer([]int{best.Partitions}, setup.FromInput)
	}
	return nil
}
