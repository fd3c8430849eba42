package dedupcmd

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"gonum.org/v1/gonum/floats/scalar"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

const (
	second = Duration(time.Second)
	minute = Duration(time.Minute)
	hour   = Duration(time.Hour)
)

// repeating returns one message per second, each of which is redelivered after the next of the delays.
func repeating(messages int64, delays ...Duration) Scenario {
	return Scenario{Messages: messages, Rate: 1, Redelivered: 1, Delay: Delay{Kind: "list", Values: delays}, Seed: 1}
}

func byID(tiers Tiers, ttl Duration) Setup { return Setup{Key: "payment_id", Tiers: tiers, TTL: ttl} }

func simulate(t *testing.T, s Scenario, setup Setup) Run {
	t.Helper()
	r, err := simulateSetups(t.Context(), s, []Setup{setup}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return r.Runs[0]
}

// binomial reports whether got is within five standard deviations of n·p.
func binomial(got, n int64, p float64) bool {
	return scalar.EqualWithinAbs(float64(got), float64(n)*p, 5*math.Sqrt(float64(n)*p*(1-p)))
}

// Deliveries come in order, and the three causes of redelivery change different fields.
func TestDeliveries(t *testing.T) {
	s := Scenario{Messages: 9000, Rate: 3, Redelivered: 0.3, Delay: Delay{"uniform", []Duration{second, hour}}, Seed: 1}
	first, causes := map[int64]delivery{}, map[cause]int64{}
	var last Duration
	for d := range s.deliveries() {
		if d.due < last {
			t.Fatalf("a delivery at %s follows one at %s", d.due, last)
		}
		last = d.due
		causes[d.cause]++
		if d.cause == firstDelivery {
			first[d.payment] = d
			continue
		}
		f := first[d.payment]
		if !f.repeated || d.user != f.user || d.amount != f.amount || d.number == f.number ||
			(d.offset == f.offset) != (d.cause == crash) || (d.timestamp != f.timestamp) != (d.cause == producerRetry) {
			t.Fatalf("%+v is redelivered as %+v", f, d)
		}
	}
	if causes[firstDelivery] != s.Messages {
		t.Errorf("%d first deliveries", causes[firstDelivery])
	}
	for _, c := range []cause{crash, networkBlip, producerRetry} {
		if !binomial(causes[c], s.Messages, 0.1) {
			t.Errorf("cause %d: %d redeliveries, want about 900", c, causes[c])
		}
	}
}

// With delays of 1 to 24 hours, the hot tier alone lets 24 − TTL through, and a TTL beyond the longest
// delay gains nothing.
func TestTTLCurve(t *testing.T) {
	var delays []Duration
	for h := range Duration(24) {
		delays = append(delays, (h+1)*hour)
	}
	s := repeating(24, delays...)
	for hours, slipped := range map[Duration]int64{0: 24, 6: 18, 12: 12, 18: 6, 23: 1, 24: 0, 365 * 24: 0} {
		run := simulate(t, s, byID(HotTier, hours*hour))
		if run.Duplicated != slipped || run.Causes != (DuplicateCauses{Expired: slipped}) || run.Once != 24-slipped {
			t.Errorf("ttl %dh: %+v, want %d expired", hours, run, slipped)
		}
		run = simulate(t, s, byID(BothTiers, hours*hour))
		if run.Once != 24 || run.Late != slipped || run.Durable.Skipped != slipped || run.Hot.Skipped != 24-slipped {
			t.Errorf("ttl %dh with a durable tier: %+v, want it to catch %d", hours, run, slipped)
		}
	}
}

// The share of duplicates is the probability that the delay exceeds the TTL.
func TestDelayShapes(t *testing.T) {
	for text, want := range map[string]float64{"exponential:6h": math.Exp(-1), "uniform:1h..24h": 18.0 / 23} {
		delay, err := ParseDelay(text)
		if err != nil {
			t.Fatal(err)
		}
		s := repeating(10_000)
		s.Delay = delay
		if run := simulate(t, s, byID(HotTier, 6*hour)); !binomial(run.Duplicated, s.Messages, want) {
			t.Errorf("%s: %d duplicated, want a share of %.3f", text, run.Duplicated, want)
		}
	}
}

// A job that a backlog delays beyond the TTL is published twice: github.com/gocasters/rankr/pull/191.
func TestDelayedBacklog(t *testing.T) {
	for delay, want := range map[Duration]int64{3000 * second: 0, 4000 * second: 1} {
		if run := simulate(t, repeating(1, delay), byID(HotTier, 3600*second)); run.Duplicated != want {
			t.Errorf("delay %s: %d duplicated, want %d", delay, run.Duplicated, want)
		}
	}
}

// A flush at 100 s forgets the 60 messages whose redelivery is still to come, unless there is a durable tier.
func TestFlush(t *testing.T) {
	s := repeating(300, minute)
	s.Flushes = []Duration{100 * second}
	if run := simulate(t, s, byID(HotTier, hour)); run.Causes != (DuplicateCauses{Flushed: 60}) {
		t.Errorf("hot tier: %+v", run)
	}
	if run := simulate(t, s, byID(BothTiers, hour)); run.Once != 300 || run.Durable.Skipped != 60 {
		t.Errorf("both tiers: %+v", run)
	}
}

// The durable tier gives correctness, and the hot tier lowers the latency of duplicates.
func TestLatency(t *testing.T) {
	// A new message takes a claim and a completion, and a duplicate takes one lookup.
	for tiers, want := range map[Tiers]float64{HotTier: 1.5 * 200e-9, DurableTier: 1.5e-3, BothTiers: 1e-3 + 2.5*200e-9} {
		run := simulate(t, repeating(100, minute), byID(tiers, hour))
		if !scalar.EqualWithinAbs(run.LatencySeconds, want, 1e-12) {
			t.Errorf("%s: %g s per delivery, want %g", tiers, run.LatencySeconds, want)
		}
	}
}

// One user makes two equal payments in the same second, and the first is retried.
func TestKeyChoice(t *testing.T) {
	p1 := delivery{due: 100 * second, timestamp: 100 * second, payment: 1, user: 1, amount: 10, repeated: true}
	retry := p1.again(producerRetry, second)
	retry.number = 1
	p2 := delivery{due: 101 * second, timestamp: 100 * second, payment: 2, user: 1, amount: 10, number: 2}
	for key, want := range map[string][3]int64{ // charges, missed duplicates, false merges
		"payment_id": {2, 0, 0}, "user_id": {1, 0, 1}, "user_id+amount+timestamp": {2, 1, 1},
		"payload_hash": {3, 1, 0}, "delivery_id": {3, 1, 0},
	} {
		c, err := newConsumer(Scenario{}, Setup{Key: key, Tiers: BothTiers, TTL: hour})
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range []delivery{p1, retry, p2} {
			if err := c.consume(t.Context(), d); err != nil {
				t.Fatal(err)
			}
		}
		run := c.result()
		if got := [3]int64{run.Once + 2*run.Duplicated, run.Causes.KeyChanged, run.Lost}; got != want {
			t.Errorf("%s: %v, want %v", key, got, want)
		}
	}
}

// A key per delivery misses every duplicate, and other unstable keys miss some of the causes.
func TestUnstableKeys(t *testing.T) {
	s := repeating(3000, minute)
	for key, missed := range map[string]float64{"payment_id": 0, "payload_hash": 1.0 / 3, "offset": 2.0 / 3, "delivery_id": 1} {
		run := simulate(t, s, Setup{Key: key, Tiers: BothTiers, TTL: hour})
		if !binomial(run.Duplicated, run.Redeliveries, missed) || run.Causes.KeyChanged != run.Duplicated || run.Lost != 0 {
			t.Errorf("%s: %+v, want a share of %.2f duplicated", key, run, missed)
		}
	}
	if run := simulate(t, s, Setup{Key: "amount", Tiers: DurableTier}); run.Once != amountCount || run.Duplicated != 0 {
		t.Errorf("amount: %+v, want one message for each amount", run)
	}
}

// A message whose first delivery is skipped by mistake is not lost if its redelivery is applied.
func TestRedeliveryRepairsFalseMerge(t *testing.T) {
	c, err := newConsumer(Scenario{}, Setup{Key: "user_id", Tiers: HotTier, TTL: minute})
	if err != nil {
		t.Fatal(err)
	}
	merged := delivery{payment: 2, repeated: true}
	for _, d := range []delivery{{payment: 1}, merged, merged.again(crash, hour)} {
		if err := c.consume(t.Context(), d); err != nil {
			t.Fatal(err)
		}
	}
	if run := c.result(); run.Once != 2 || run.Lost != 0 || run.Duplicated != 0 {
		t.Errorf("%+v", run)
	}
}

// 500 deliveries per second, of which 1% are repeats, meet an outage of 600 s and a consumer that handles
// 750 per second. The short test runs a twenty-fifth of that traffic.
func TestOutage(t *testing.T) {
	scale := 1.0
	if testmode.Quick() {
		scale = 0.04
	}
	s := Scenario{
		Messages: int64(495 * 2000 * scale), Rate: 495 * scale, Redelivered: 1.0 / 99, ConsumerRate: 750 * scale,
		Delay: Delay{"fixed", []Duration{minute}}, Outage: &Outage{100 * second, 700 * second}, Seed: 1,
	}
	inOutage := int64(600 * s.Rate)
	setup := byID(HotTier, hour)

	setup.FailurePolicy = dedup.FailOpen
	open := simulate(t, s, setup)
	if !binomial(open.Causes.DuringOutage, inOutage, s.Redelivered) || open.Backlog != 0 || open.Drain != nil {
		t.Errorf("fail-open: %+v, want about %g duplicates during the outage", open, 3000*scale)
	}
	// The messages of the outage's last minute left no record, and come again after it.
	if later := open.Causes.AfterOutage; later == 0 || !binomial(later, inOutage/10, s.Redelivered) {
		t.Errorf("fail-open: %d duplicates after the outage, want about %g", later, 300*scale)
	}

	setup.FailurePolicy = dedup.FailClosed
	closed := simulate(t, s, setup)
	if closed.Once != s.Messages || !binomial(closed.Backlog-inOutage, inOutage, s.Redelivered) {
		t.Errorf("fail-closed: %+v, want a backlog of about %g", closed, 300_000*scale)
	}
	if closed.Drain == nil || !scalar.EqualWithinAbs(closed.Drain.Seconds(), 1200, 12) {
		t.Errorf("fail-closed: drained in %v, want 1,200 s", closed.Drain)
	}
}

// Without redeliveries the backlog and its drain time are exact. The drain time is unknown if the
// messages run out first, or if the consumer has no limit.
func TestDrain(t *testing.T) {
	setup := Setup{Key: "payment_id", Tiers: BothTiers, TTL: hour, FailurePolicy: dedup.FailClosed}
	for _, row := range []struct {
		messages     int64
		consumerRate float64
		want         string
	}{{2000, 1.5, "20m"}, {1000, 1.5, "unknown"}, {2000, 0, "unknown"}} {
		s := repeating(row.messages, minute)
		s.Redelivered, s.ConsumerRate, s.Outage = 0, row.consumerRate, &Outage{0, 600 * second}
		run, got := simulate(t, s, setup), "unknown"
		if run.Drain != nil {
			got = Duration(time.Duration(*run.Drain).Round(time.Second)).String()
		}
		if run.Backlog != 600 || got != row.want {
			t.Errorf("%+v: backlog %d, drain time %s", row, run.Backlog, got)
		}
	}
}

func TestSeedDeterminesResult(t *testing.T) {
	s := Scenario{Messages: 2000, Rate: 1, Redelivered: 0.5, Delay: Delay{"exponential", []Duration{hour}}, Seed: 1}
	setup := Setup{Key: "user_id+amount", Tiers: HotTier, TTL: hour}
	first := simulate(t, s, setup)
	if diff := cmp.Diff(first, simulate(t, s, setup)); diff != "" {
		t.Errorf("the same seed gives another result:\n%s", diff)
	}
	s.Seed = 2
	if cmp.Equal(first, simulate(t, s, setup)) {
		t.Error("another seed gives the same result")
	}
}

func TestSimulateErrors(t *testing.T) {
	for want, change := range map[string]func(*Scenario, *Setup){
		"0 messages":             func(s *Scenario, _ *Setup) { s.Messages = 0 },
		"and 10,000,000":         func(s *Scenario, _ *Setup) { s.Messages = 3e7 },
		"rate NaN":               func(s *Scenario, _ *Setup) { s.Rate = math.NaN() },
		"more than 5 years":      func(s *Scenario, _ *Setup) { s.Rate = 1e-9 },
		"redelivered share 2":    func(s *Scenario, _ *Setup) { s.Redelivered = 2 },
		"exceed the 2 deliver":   func(s *Scenario, _ *Setup) { s.ConsumerRate = 2 },
		"delay: unknown":         func(s *Scenario, _ *Setup) { s.Delay = Delay{} },
		"flush at 1h":            func(s *Scenario, _ *Setup) { s.Flushes = []Duration{hour} },
		"start must come first":  func(s *Scenario, _ *Setup) { s.Outage = &Outage{minute, second} },
		"messages end at 10m":    func(s *Scenario, _ *Setup) { s.Outage = &Outage{minute, hour} },
		"policy has no default":  func(s *Scenario, _ *Setup) { s.Outage = &Outage{second, minute} },
		`unknown field "colour"`: func(_ *Scenario, s *Setup) { s.Key = "user_id+colour" },
		"amount is listed twice": func(_ *Scenario, s *Setup) { s.Key = "amount+amount" },
		`tiers "warm"`:           func(_ *Scenario, s *Setup) { s.Tiers = "warm" },
		"ttl -1s":                func(_ *Scenario, s *Setup) { s.TTL = -second },
		"number of milliseconds": func(_ *Scenario, s *Setup) { s.TTL = 1 },
	} {
		s, setup := repeating(600, minute), byID(BothTiers, hour)
		change(&s, &setup)
		if _, err := simulateSetups(t.Context(), s, []Setup{setup}, nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	stop := func(float64) { cancel() }
	_, err := simulateSetups(ctx, repeating(600, minute), []Setup{byID(BothTiers, hour)}, stop)
	if !errors.Is(err, context.Canceled) {
		t.Errorf("after cancellation: %v", err)
	}
}

func TestParseFailurePolicy(t *testing.T) {
	for text, want := range map[string]dedup.FailurePolicy{
		"fail-open": dedup.FailOpen, "fail-closed": dedup.FailClosed, "": 0, "Fail-Open": 0, "open": 0, "fail-open ": 0,
	} {
		if got, err := ParseFailurePolicy(text); got != want || (err != nil) != (want == 0) {
			t.Errorf("%q is %s, %v", text, got, err)
		}
	}
}
