package dedupsim

import (
	"fmt"
	"math/big"

	"github.com/keyspread/keyspread/bench/units"
)

// sweep computes the cost of deleting expired rows. The table is largest just before a sweep.
func (r *SizeResult) sweep() error {
	p := r.Parameters
	s := &r.Sweep
	for _, quantity := range []struct {
		name string
		n    *big.Int
		to   *int64
	}{
		{"peak rows = rate · (retention + sweep interval)", countIn(p.Rate, p.Retention, p.SweepInterval), &s.PeakRows},
		{"rows = rate · retention", countIn(p.Rate, p.Retention), &s.RetainedRows},
		{"rows per sweep = rate · sweep interval", countIn(p.Rate, p.SweepInterval), &s.RowsPerSweep},
	} {
		var err error
		if *quantity.to, err = toInt64(quantity.name, quantity.n); err != nil {
			return err
		}
	}
	s.Rows = r.Keys
	s.Batches = (s.RowsPerSweep-1)/p.SweepBatch + 1
	s.DeletesPerSec = p.Rate
	s.OverRetention = float64(p.Retention) / float64(p.TTL)
	s.Text = fmt.Sprintf("Every %s, a sweep deletes %s rows in %s batches of %s. Only bolt and Postgres need sweeps.",
		p.SweepInterval, units.FormatCount(s.RowsPerSweep), units.FormatCount(s.Batches), units.FormatCount(p.SweepBatch))
	return nil
}

// countIn returns rate times the sum of the durations, rounded up.
func countIn(rate float64, durations ...Duration) *big.Int {
	sum := new(big.Int)
	for _, d := range durations {
		sum.Add(sum, big.NewInt(int64(d)))
	}
	r := decimal(rate)
	return ceilRat(r.Mul(r, new(big.Rat).SetFrac(sum, big.NewInt(1e9))))
}
