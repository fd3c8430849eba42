package dedupsim

import (
	"testing"

	"context"
	"fmt"
	"math"
	"strings"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

func TestOutageOfOneTier(t *testing.T) {
	for _, row := range []struct {
		tier       string
		policy     dedup.FailurePolicy
		waits      bool
		duplicates bool
	}{
		{TierHot, dedup.DurableOnly, false, false},
		{TierHot, dedup.FailOpen, false, false},
		{TierHot, dedup.FailClosed, true, false},
		{TierDurable, dedup.DurableOnly, true, false},
		{TierDurable, dedup.FailClosed, true, false},
		{TierDurable, dedup.FailOpen, false, true},
		{TierAll, dedup.DurableOnly, true, false},
		{TierAll, dedup.FailOpen, false, true},
	} {
		for _, claims := range []string{ClaimsHot, ClaimsDurable} {
			if claims == ClaimsHot && row.policy == dedup.DurableOnly {
				continue // invalid combination
			}
			p := plain()
			p.Claims = claims
			p.ProcessingTime = 2 * tick // so that some effects are running when the outage starts
			p.Messages, p.Rate, p.Redelivered, p.Delay = 3000, 5, 0.3, Delay{"fixed", []Duration{50 * tick}}
			p.TTL, p.FailurePolicy = 20*tick, row.policy
			p.Outage = &StoreOutage{From: 200 * tick, Until: 300 * tick, Tier: row.tier}
			r := simulate(t, p)
			if (r.Outage.Backlog > 0) != row.waits || (r.MissedDuplicates > 0) != row.duplicates {
				t.Errorf("%s tier down, %s, claims %s: backlog %d, %d duplicates: %+v",
					row.tier, row.policy, claims, r.Outage.Backlog, r.MissedDuplicates, r.Reasons)
			}
			if !row.duplicates && r.Once != r.Effects {
				t.Errorf("%s tier down, %s, claims %s: %d of %d once, %d lost, %d stuck",
					row.tier, row.policy, claims, r.Once, r.Effects, r.Lost, r.Stuck)
			}
			for _, cause := range r.Reasons {
				if cause.Reason != "outage" && cause.Reason != "unrecorded" {
					t.Errorf("%s tier down, %s, claims %s: %+v", row.tier, row.policy, claims, cause)
				}
			}
		}
	}
}

// expected reports whether got is within 4.9 standard deviations of a Poisson mean (α = 1e-6).
func expected(got int64, want *float64) bool {
	return want != nil && math.Abs(float64(got)-*want) <= 4.9*math.Sqrt(*want)+0.5
}

// Simulated and expected values must agree even before the steady state, and when crashes cause
// unrelated duplicates.
func TestExpectedFollowsTierAndPolicy(t *testing.T) {
	for _, delay := range []string{"uniform:1m..2h", "exponential:30m", "20m", "list:5m,40m,90m"} {
		for _, tier := range []string{TierHot, TierDurable, TierAll} {
			for _, policy := range []dedup.FailurePolicy{dedup.FailOpen, dedup.FailClosed, dedup.DurableOnly} {
				for _, claims := range []string{ClaimsHot, ClaimsDurable} {
					if claims == ClaimsHot && policy == dedup.DurableOnly {
						continue // invalid combination
					}
					p := DefaultSimulation()
					p.Messages, p.Rate, p.Redelivered = 5000, 1, 0.5
					p.TTL, p.Claims = 30*60*tick, claims
					p.Outage, p.FailurePolicy = &StoreOutage{40 * 60 * tick, 60 * 60 * tick, tier}, policy
					var err error
					if p.Delay, err = ParseDelay(delay); err != nil {
						t.Fatal(err)
					}
					r := simulate(t, p)
					o := r.Outage
					if !expected(o.Duplicates, o.ExpectedDuplicates) || !expected(o.LaterDuplicates, o.ExpectedLaterDuplicates) ||
						!expected(o.Backlog, o.ExpectedBacklog) {
						t.Errorf("%s, %s tier down, %s, claims %s: %d duplicates (expected %s), %d later (%s), backlog %d (%s)",
							delay, tier, policy, claims,
							o.Duplicates, formatOptional(o.ExpectedDuplicates), o.LaterDuplicates, formatOptional(o.ExpectedLaterDuplicates),
							o.Backlog, formatOptional(o.ExpectedBacklog))
					}
					if o.Duplicates != r.reasonCount("outage") || o.LaterDuplicates != r.reasonCount("unrecorded") {
						t.Errorf("%+v, but %+v", o, r.Reasons)
					}
				}
			}
		}
	}
}

func formatOptional(x *float64) string {
	if x == nil {
		return "none"
	}
	return fmt.Sprintf("%.4g", *x)
}

// This covers a store with only a hot tier, repeated redeliveries, and cases that have no formula.
func TestExpectedOfOneTier(t *testing.T) {
	alone := DefaultSimulation()
	alone.Messages, alone.Rate, alone.Redelivered = 20_000, 4, 0.5
	alone.Durable, alone.TTL = false, 30*60*tick
	alone.Delay, alone.FailurePolicy = Delay{"uniform", []Duration{60 * tick, hour}}, dedup.FailOpen
	alone.Outage = &StoreOutage{50 * 60 * tick, 70 * 60 * tick, TierHot}
	o := simulate(t, alone).Outage
	if !expected(o.Duplicates, o.ExpectedDuplicates) || !expected(o.LaterDuplicates, o.ExpectedLaterDuplicates) ||
		o.Duplicates < 100 {
		t.Errorf("hot alone: %d (%s), %d later (%s)",
			o.Duplicates, formatOptional(o.ExpectedDuplicates), o.LaterDuplicates, formatOptional(o.ExpectedLaterDuplicates))
	}
	chain := alone
	chain.Durable, chain.Redeliveries, chain.Causes = true, 3, Causes{LostAck: 1}
	chain.Outage = &StoreOutage{40 * 60 * tick, 60 * 60 * tick, TierAll}
	o = simulate(t, chain).Outage
	// The three redeliveries of a message are correlated, which triples the variance.
	if o.ExpectedDuplicates == nil ||
		math.Abs(float64(o.Duplicates)-*o.ExpectedDuplicates) > 4.9*math.Sqrt(3**o.ExpectedDuplicates) ||
		!expected(o.LaterDuplicates, o.ExpectedLaterDuplicates) {
		t.Errorf("chain: %d (%s), %d later (%s)",
			o.Duplicates, formatOptional(o.ExpectedDuplicates), o.LaterDuplicates, formatOptional(o.ExpectedLaterDuplicates))
	}
	for want, change := range map[string]func(*SimulateParameters){
		"key user_id":          func(p *SimulateParameters) { p.Key = "user_id" },
		"several redeliveries": func(p *SimulateParameters) { p.Redeliveries = 2 },
		"flushed":              func(p *SimulateParameters) { p.FlushHot = []Duration{hour} },
		"sliding":              func(p *SimulateParameters) { p.Sliding = true },
		"trace":                func(p *SimulateParameters) { p.Trace = once(0, 3010) },
	} {
		p := alone
		change(&p)
		if o := simulate(t, p).Outage; o.ExpectedDuplicates != nil || !strings.Contains(strings.Join(o.Notes, "\n"), want) {
			t.Errorf("%s: expected %s, notes %q", want, formatOptional(o.ExpectedDuplicates), o.Notes)
		}
	}
}

// After the longest delay, expected values must match the steady-state formulas:
//
//	duplicates = repeats/s · outage
//	backlog    = deliveries/s · outage
//	drain      = backlog / (capacity − deliveries/s)
func TestExpectedAtASteadyRate(t *testing.T) {
	p := plain()
	p.Messages, p.Rate, p.Redelivered, p.Delay = 60_000, 10, 0.01, Delay{"uniform", []Duration{60 * tick, 1200 * tick}}
	p.Outage, p.FailurePolicy, p.Capacity = &StoreOutage{2000 * tick, 2900 * tick, TierAll}, dedup.FailOpen, 12
	duplicates, backlog := 0.1*900, 10.1*900
	drain := Duration(backlog / (12 - 10.1) * 1e9)
	if o := simulate(t, p).Outage; math.Abs(*o.ExpectedDuplicates-duplicates) > 1e-6*duplicates {
		t.Errorf("%g expected, %g at a steady rate", *o.ExpectedDuplicates, duplicates)
	}
	p.FailurePolicy = dedup.FailClosed
	o := simulate(t, p).Outage
	if math.Abs(*o.ExpectedBacklog-backlog) > 1e-6*backlog || math.Abs((*o.ExpectedDrain-drain).Seconds()) > 1e-3 {
		t.Errorf("backlog %g and drain %s expected, %g and %s at a steady rate",
			*o.ExpectedBacklog, o.ExpectedDrain, backlog, drain)
	}
}

// Failing closed delays deliveries by up to the length of the outage.
func TestDelayOfFailingClosed(t *testing.T) {
	p := plain()
	p.Messages, p.Rate, p.Redelivered = 6000, 10, 0
	p.Outage, p.FailurePolicy = &StoreOutage{100 * tick, 200 * tick, TierAll}, dedup.FailClosed
	o := simulate(t, p).Outage
	// Ten deliveries arrive at the start of each second, so they wait 100 s, 99 s, …, 1 s.
	if o.Delayed != 1000 || o.DelayMax != 100*tick || o.DelayMean.Seconds() != 50.5 || o.Backlog != 1000 {
		t.Errorf("%+v", o)
	}
	if o.Drain != nil || o.ExpectedDrain != nil || len(o.Notes) != 1 || !strings.Contains(o.Notes[0], "--capacity") {
		t.Errorf("without a capacity: drained in %v, expected %v, %q", o.Drain, o.ExpectedDrain, o.Notes)
	}
	p.Capacity = 20
	o = simulate(t, p).Outage
	if o.Drain == nil || math.Abs((*o.Drain-100*tick).Seconds()) > 2 || o.Delayed < 1990 || o.DelayMax < 99*tick ||
		o.DelayMax > 101*tick || o.DelayMean < 40*tick {
		t.Errorf("capacity 20/s: %+v, drained in %v", o, o.Drain)
	}
	peak := int64(0)
	for i, w := range o.Waiting {
		peak = max(peak, w.Deliveries)
		if i > 0 && w.At <= o.Waiting[i-1].At {
			t.Errorf("points at %s and %s", o.Waiting[i-1].At, w.At)
		}
	}
	if last := o.Waiting[len(o.Waiting)-1]; peak != o.Backlog || last.Deliveries != 0 ||
		len(o.Waiting) > maxWaitingPoints {
		t.Errorf("%d points, peak %d of a backlog of %d, last %+v", len(o.Waiting), peak, o.Backlog, last)
	}
	// Nothing queues while the durable tier can serve claims.
	p.FailurePolicy, p.Outage.Tier, p.Claims = dedup.DurableOnly, TierHot, ClaimsDurable
	if o := simulate(t, p).Outage; o.Delayed != 0 || o.DelayMax != 0 || o.Backlog > 20 {
		t.Errorf("durable-only: %+v", o)
	}
}

// A backlog that empties only because traffic stops has no drain time.
func TestDrainNeedsTraffic(t *testing.T) {
	p := plain()
	p.Messages, p.Rate, p.Redelivered = 4000, 10, 0.1
	p.Delay = Delay{"fixed", []Duration{10 * tick}}
	p.Outage, p.FailurePolicy = &StoreOutage{100 * tick, 200 * tick, TierAll}, dedup.FailClosed
	for capacity, want := range map[float64]string{
		9:  "never drains",
		11: "never drains", // 10 new messages and 1 redelivery arrive per second
		12: "run ends before",
	} {
		p.Capacity = capacity
		o := simulate(t, p).Outage
		if o.Drain != nil || (o.ExpectedDrain != nil) != (capacity > 11) ||
			!strings.Contains(strings.Join(o.Notes, "\n"), want) {
			t.Errorf("capacity %g: drained in %v, expected %v, %q", capacity, o.Drain, o.ExpectedDrain, o.Notes)
		}
		if capacity == 12 && (math.Abs(o.ExpectedDrain.Seconds()-1100) > 1 ||
			!strings.Contains(o.Notes[0], "13,000 messages (21m40s)")) {
			t.Errorf("%v, %q", o.ExpectedDrain, o.Notes)
		}
	}
}

func TestOutageWarnings(t *testing.T) {
	base := plain()
	base.Messages, base.Rate, base.Redelivered, base.TTL = 600, 1, 0.5, 300*tick
	base.Delay, base.FailurePolicy = Delay{"fixed", []Duration{100 * tick}}, dedup.FailOpen
	for want, change := range map[string]func(*SimulateParameters){
		"No deliveries": func(p *SimulateParameters) { p.Outage = &StoreOutage{hour, 2 * hour, TierAll} },
		"after the last message (10m)": func(p *SimulateParameters) {
			p.Outage = &StoreOutage{620 * tick, 660 * tick, TierAll}
		},
		"outlasts": func(p *SimulateParameters) {
			p.Outage = &StoreOutage{500 * tick, 660 * tick, TierAll}
		},
		"TTL (1h)":     func(p *SimulateParameters) { p.TTL, p.FailurePolicy = hour, 0 },
		"20,000,000":   func(p *SimulateParameters) { p.Rate, p.TTL, p.FailurePolicy = 2000, 24*hour, 0 },
		"up to 11m40s": func(p *SimulateParameters) { p.Delay.Values[0], p.FailurePolicy = 700*tick, 0 },
	} {
		p := base
		p.Delay.Values = []Duration{100 * tick}
		change(&p)
		r, err := Simulate(context.Background(), []SimulateParameters{p}, SimulateOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if text := strings.Join(r.Warnings, "\n"); !strings.Contains(text, want) {
			t.Errorf("no %q in %q", want, text)
		}
	}
	r, err := Simulate(context.Background(), []SimulateParameters{base}, SimulateOptions{})
	if err != nil || len(r.Warnings) != 0 {
		t.Errorf("a run that is long enough: %q, %v", r.Warnings, err)
	}
}
