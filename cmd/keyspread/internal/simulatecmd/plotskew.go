package simulatecmd

import (
	"context"
	"errors"
	"slices"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/study"
	"github.com/keyspread/keyspread/reports"
)

// Skew has results for several shares of the largest key or tenant.
type Skew struct {
	Noun     string    // "key" or "tenant"
	Own      float64   // the share in the input
	Shares   []float64 // by result
	Results  []*bench.Result
	HasFloor bool // a share below Own was impossible
}

// A skewing varies the share of the largest key or tenant.
type skewing struct {
	*plotter
	strategies []strategy.Strategy
	withShare  func(*bench.Experiment, float64) (*bench.Experiment, error)
}

// addSkew varies the largest key or, if only the tenants are skewed, the largest tenant.
func (p *plotter) addSkew(ctx context.Context) error {
	first := p.Outcome.Results[0]
	if !p.wants(reports.Skew) || first.LargestKey == nil {
		return nil
	}
	key, tenant, err := p.base.LargestShares()
	if errors.Is(err, bench.ErrCannotScale) {
		return nil
	} else if err != nil {
		return err
	}
	ofTenant := tenant > 0 && first.HotKeyCount == 0 && p.Outcome.Premise.Key != traffic.ByTenant
	swept := p.sweepOf(reports.Skew)
	if swept != nil {
		ofTenant = chartsOf(swept).sweptNoun() == "tenant"
	}
	s := skewing{p, p.lines(p.anySalting()), (*bench.Experiment).WithLargestKey}
	p.Skew = &Skew{Noun: "key", Own: key}
	shares := largestShares(key, first.ThreadRate.PerSecond/first.PeakRate.PerSecond)
	if !first.GeneratedKeys && len(first.LargestKeys) > 1 { // A real key can shrink only until the second is as large.
		const margin = 1.1 // The second key grows a little as the largest shrinks.
		if lowest := units.Round(margin*first.LargestKeys[1].Share, 2); lowest > shares[0] && lowest < key/margin {
			shares = slices.Compact(slices.Sorted(slices.Values(append(shares, lowest))))
		}
	}
	switch {
	case ofTenant:
		s = skewing{p, p.lines(), (*bench.Experiment).WithLargestTenant}
		p.Skew = &Skew{Noun: "tenant", Own: tenant}
		const large = 0.25 // No share of a tenant fills one thread, so the chart goes on until the tenant has most of the traffic.
		shares = largestShares(tenant, large)
	case p.Outcome.Premise.Key == traffic.ByTenant:
		p.Skew.Noun = "tenant"
	}
	if swept != nil { // The sweep has the results, and needs only the mark.
		return nil
	}
	return s.addShares(ctx, shares)
}

func (s skewing) addShares(ctx context.Context, shares []float64) error {
	bar := s.setup.Reader.Console.Progress(label(reports.Skew), len(shares))
	defer bar.Close()
	for _, share := range shares { // Each has its own table of keys, so they are made in turn.
		if err := s.addShare(ctx, share); err != nil {
			return err
		}
		bar.Step()
	}
	// The title states where the first line passes the capacity. That line can bend, so the place gets a point of its own.
	skew, lines := s.Skew, len(s.strategies)
	for i := lines; i < len(skew.Results); i += lines {
		low, high := skew.Shares[i-lines], skew.Shares[i]
		if from, to := skew.Results[i-lines].Utilisation, skew.Results[i].Utilisation; from <= 1 && to > 1 {
			const near = 0.1 // So close to a point, the line has no room to bend, and a second marker would smudge the first.
			if way := (1 - from) / (to - from); near < way && way < 1-near {
				return s.addShare(ctx, units.Round(low+way*(high-low), 2))
			}
			break
		}
	}
	return nil
}

// addShare adds a result for each strategy, unless the traffic cannot have that share. For example, the largest of 10 keys sends
// at least 10%.
func (s skewing) addShare(ctx context.Context, share float64) (err error) {
	e := s.table.With(s.strategies...)
	if share != s.Skew.Own {
		e, err = s.withShare(e, share)
	}
	var results []*bench.Result
	if err == nil {
		need := study.Loads
		if len(s.strategies) == 1 { // A single line has room for the records that are actually out of order.
			need = study.AllFigures
		}
		results, err = s.table.Result(ctx, need, e)
	}
	s.Skew.HasFloor = s.Skew.HasFloor || errors.Is(err, bench.ErrImpossibleShare) && share < s.Skew.Own
	if errors.Is(err, bench.ErrImpossibleShare) || errors.Is(err, bench.ErrCannotScale) || study.IsImpossible(err) {
		return nil
	}
	s.Skew.Results = append(s.Skew.Results, results...)
	s.Skew.Shares = append(s.Skew.Shares, slices.Repeat([]float64{share}, len(results))...)
	return err
}
