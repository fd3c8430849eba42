package scenario

import (
	"fmt"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
)

// rescaleLargest applies the fields for the largest key and tenant that change an experiment, and not its description. Generated
// keys get their shares as they are made.
func (s *Scenario) rescaleLargest() *finding.FieldError {
	w := s.Workload
	type change struct {
		path, fix string
		apply     func(*bench.Experiment) (*bench.Experiment, error)
	}
	var changes []change
	ofShare := func(path, fix string, share config.Share, with func(*bench.Experiment, float64) (*bench.Experiment, error)) {
		if share > 0 && w.Users == nil {
			changes = append(changes, change{path, fix, func(e *bench.Experiment) (*bench.Experiment, error) { return with(e, float64(share)) }})
		}
	}
	ofRate := func(path, fix string, rate *units.Rate, with func(*bench.Experiment, float64) (*bench.Experiment, error)) {
		if rate != nil {
			changes = append(changes, change{path, fix, func(e *bench.Experiment) (*bench.Experiment, error) {
				if rate.Bytes != e.Group.Service.PerByte {
					return nil, fmt.Errorf("%v has another unit than the rate of the consumers", *rate)
				}
				return with(e, rate.PerSecond)
			}})
		}
	}
	if w.Tenants == nil {
		ofShare("workload.topTenant", "use another share, or an input with tenants", w.TopTenant, (*bench.Experiment).WithLargestTenant)
	}
	ofShare("workload.topKey", "use another share", w.TopKey, (*bench.Experiment).WithLargestKey)
	ofRate("workload.topTenantRate", "use another rate, or an input with tenants", w.TopTenantRate, (*bench.Experiment).WithLargestTenantRate)
	ofRate("workload.topKeyRate", "use another rate", w.TopKeyRate, (*bench.Experiment).WithLargestKeyRate)
	if changes == nil {
		return nil
	}
	rescaled := map[int]*bench.Experiment{}
	for _, n := range s.Topic.Partitions {
		rescaled[n] = s.experiment(n)
		for _, c := range changes {
			var err error
			if rescaled[n], err = c.apply(rescaled[n]); err != nil {
				return finding.Invalid(c.path, c.fix, "%v", err)
			}
		}
	}
	s.rescaled = rescaled
	return nil
}
