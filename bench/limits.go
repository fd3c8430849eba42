package bench

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/breaking"
	"github.com/keyspread/keyspread/bench/metrics"
)

// Limits says what would have to happen for the first strategy of an experiment to fail: how far the rate, the time for a record,
// the largest tenant and the largest key can each grow, and how many consumers can be lost, until the busiest consumer passes
// e.Target and until it falls behind. Use it to assert a margin in a test:
//
//	limits, err := e.Limits(ctx)
//	if err != nil {
//		t.Fatal(err)
//	}
//	if first := limits[0]; first.Margin() < 1.2 {
//		t.Errorf("the %s has a margin of only %.2f", first.Change, first.Margin())
//	}
//
// The strategy keeps the parameters that it has for the present traffic; see [Sized]. Each figure comes from runs of the changed
// experiment, so the call takes about twenty of those. A plan has the same figures without any run, in plan.Advice.Limits.
//
// The experiment must have no Changes, because each limit is for one size of the topic and the group. The other errors are those
// of [Run].
func (e *Experiment) Limits(ctx context.Context) (metrics.Limits, error) {
	sized, err := Sized(e)
	if err != nil {
		return nil, err
	}
	if len(e.Changes) > 0 {
		return nil, finding.Invalid("Changes", "remove them", "limits are for one size of the topic and the group")
	}
	fixed := *e
	fixed.Strategies = sized[:1]
	planned, err := fixed.runOnce(ctx)
	if err != nil {
		return nil, err
	}
	subject := breaking.Subject{
		Rate: planned.PeakRate.PerSecond, Bytes: planned.PeakRate.Bytes, Target: e.target(),
		Consumers: planned.Consumers, Threads: planned.Threads, ThreadRate: planned.ThreadRate.PerSecond, PerThread: true,
		// A share group, a pool for each tenant and a topic for hot keys bring their own consumers.
		FixedGroup: planned.Consumers != cmp.Or(e.Group.Consumers, e.Topic.Partitions) || len(e.Group.Stops)+len(e.Group.Speeds) > 0,
		Erratic:    planned.KeySets == 0 && planned.Assignments == 0,
	}
	switch m, err := fixed.tableModel(); {
	case err == nil:
		subject.Key, subject.Tenant = m.senderOf(ofKey, planned.LargestKeys), m.senderOf(ofTenant, planned.LargestTenants)
	case !errors.Is(err, ErrCannotScale):
		return nil, err
	}
	subject.Load = func(c breaking.Change, _ metrics.Bottleneck) (float64, error) {
		if c == (breaking.Change{}) {
			return planned.Utilisation, nil
		}
		changed, err := fixed.after(c, subject)
		if err != nil {
			return 0, err
		}
		r, err := changed.runOnce(ctx)
		if err != nil {
			return 0, err
		}
		return r.Utilisation, nil
	}
	return subject.Limits()
}

// runOnce simulates an experiment with one strategy. Further timings would change its latency, but not its load.
func (e *Experiment) runOnce(ctx context.Context) (*Result, error) {
	results, err := Runner{MaxTimings: 1}.Run(ctx, e)
	if err != nil {
		return nil, err
	}
	return results[0], nil
}

// senderOf describes the largest key or tenant, given the largest ones of a run.
func (m *skewModel) senderOf(kind senderKind, largest []KeyPeak) (s breaking.Sender) {
	_, s.Rate = m.largest(kind)
	if len(largest) > 0 && m.load.Origin == nil {
		s.Name = largest[0].Key
	}
	return s
}

// after returns the experiment with one change to its world.
func (e Experiment) after(c breaking.Change, s breaking.Subject) (*Experiment, error) {
	switch c.What {
	case metrics.RateGrows:
		e.Traffic = new(*e.Traffic)
		if scaleRates(e.Traffic, c.Factor); e.Traffic.Replays() {
			e.Traffic.Speed = cmp.Or(e.Traffic.Speed, 1) * c.Factor
			e.Peak, e.Warmup = shortened(e.withDefaults().Peak, c.Factor), shortened(e.Warmup, c.Factor)
			e.Traffic.Duration = shortened(e.Traffic.Duration, c.Factor)
		}
	case metrics.TimeGrows:
		service := &e.Group.Service
		service.Rate /= c.Factor
		service.Quantiles = slices.Clone(service.Quantiles)
		for i, q := range service.Quantiles {
			service.Quantiles[i].Time = int64(c.Factor * float64(q.Time))
		}
	case metrics.KeyGrows:
		return e.WithLargestKeyRate(c.Factor * s.Key.Rate)
	case metrics.TenantGrows:
		return e.WithLargestTenantRate(c.Factor * s.Tenant.Rate)
	case metrics.ConsumersLost:
		e.Group.Consumers = s.Consumers - c.Lost
	}
	return &e, nil
}

// shortened returns the time in which a replay at so many times the speed covers the same records.
func shortened(d time.Duration, speed float64) time.Duration {
	return time.Duration(float64(d) / speed)
}
