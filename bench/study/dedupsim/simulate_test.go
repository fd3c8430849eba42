package dedupsim

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

const (
	tick = Duration(time.Second)
	hour = Duration(time.Hour)
)

func simulate(t *testing.T, p SimulateParameters) *Run {
	t.Helper()
	run, err := runOne(context.Background(), p, SimulateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	check(t, run)
	return run
}

// check verifies the invariants of a run.
func check(t *testing.T, r *Run) {
	t.Helper()
	if r.Once+r.Twice+r.Lost+r.Stuck != r.Effects {
		t.Errorf("%d once + %d twice + %d lost + %d stuck are not %d effects", r.Once, r.Twice, r.Lost, r.Stuck, r.Effects)
	}
	cause := map[string]int64{}
	for _, w := range r.Reasons {
		cause[w.Kind] += w.Count
	}
	if cause["duplicate"] != r.MissedDuplicates || cause["loss"] != r.Lost {
		t.Errorf("reasons %v, want %d duplicates and %d losses", cause, r.MissedDuplicates, r.Lost)
	}
	if applied := r.Effects - r.Lost - r.Stuck; r.Applications != applied+r.MissedDuplicates {
		t.Errorf("%d applications of %d effects that were applied, %d missed duplicates",
			r.Applications, applied, r.MissedDuplicates)
	}
}

func (r *Run) reasonCount(word string) int64 {
	for _, w := range r.Reasons {
		if w.Reason == word {
			return w.Count
		}
	}
	return 0
}

func (r *Run) tier(name string) TierStats {
	for _, u := range r.Tiers {
		if u.Tier == name {
			return u
		}
	}
	return TierStats{}
}

// once returns a trace that delivers one message at each of the given ticks.
func once(ticks ...int64) []Delivery {
	var trace []Delivery
	for _, at := range ticks {
		trace = append(trace, Delivery{At: Duration(at) * tick, Effect: 0, Fields: map[string]string{"payment_id": "p1"}})
	}
	return trace
}

// plain returns parameters with no processing time, in which only lost acknowledgements cause
// redeliveries.
func plain() SimulateParameters {
	p := DefaultSimulation()
	p.Causes = Causes{LostAck: 1}
	p.ProcessingTime = 0
	return p
}

// short reduces a run to two hours.
func short(p SimulateParameters) SimulateParameters {
	p.Messages = 7200
	return p
}

// shortTTL returns parameters with a hot TTL of 5 ticks.
func shortTTL() SimulateParameters {
	p := plain()
	p.TTL, p.Lease = 5*tick, 5*tick
	return p
}

// within reports whether got is within 4.9 standard deviations of a binomial mean (α = 1e-6).
func within(got int64, n, share float64) bool {
	return math.Abs(float64(got)-n*share) <= 4.9*math.Sqrt(n*share*(1-share))+1
}

func TestPromotion(t *testing.T) {
	for promotion, want := range map[string]int64{PromotionKeepsTime: 4, PromotionRefreshes: 1} {
		p := shortTTL()
		p.Promotion = promotion
		p.Trace = once(0, 6, 7, 8, 9)
		r := simulate(t, p)
		// Subtract the read caused by the first delivery.
		if got := r.DurableReads - 1; got != want || r.Applications != 1 {
			t.Errorf("%s: %d durable reads, want %d; %d sent", promotion, got, want, r.Applications)
		}
	}
}

// With PromotionKeepsTime, a record older than the hot TTL gains nothing from being copied to the
// hot tier.
func TestPromotedCopyExpires(t *testing.T) {
	p := shortTTL()
	p.Promotion = PromotionKeepsTime
	p.Trace = once(0, 6, 6, 6)
	if r := simulate(t, p); r.DurableReads != 4 {
		t.Errorf("%d durable reads, want 4: one for each delivery", r.DurableReads)
	}
}

func TestNotSliding(t *testing.T) {
	for sliding, want := range map[bool]int64{false: 3, true: 1} {
		p := shortTTL()
		p.Durable, p.Sliding = false, sliding
		p.Trace = once(0, 4, 8, 12, 16)
		if r := simulate(t, p); r.Applications != want {
			t.Errorf("sliding %v: %d effects, want %d", sliding, r.Applications, want)
		}
	}
}

// Redeliveries do not refresh a fixed TTL, so the entry expires however often they arrive.
func TestRepeatedRedeliveries(t *testing.T) {
	p := plain()
	p.Durable = false
	p.Messages, p.Redelivered, p.Redeliveries = 1000, 1, 4
	p.Delay = Delay{"fixed", []Duration{50 * 60 * tick}}
	r := simulate(t, p)
	// Each message arrives at 0, 50, 100, 150 and 200 minutes, and is applied at 0, 100 and 200.
	if r.Applications != 3000 || r.reasonCount("forgotten") != 2000 {
		t.Errorf("%d applications, %+v", r.Applications, r.Reasons)
	}
	p.Sliding = true
	if r := simulate(t, p); r.Applications != 1000 {
		t.Errorf("sliding: %d applications", r.Applications)
	}
}

// hours returns 24 messages with redelivery delays of 1 to 24 hours.
func hours() SimulateParameters {
	p := plain()
	p.Tick, p.RetryAfter, p.Lease = hour, hour, hour
	p.Messages, p.Rate, p.Redelivered = 24, 1, 1
	p.Delay = Delay{Kind: "list"}
	for h := Duration(1); h <= 24; h++ {
		p.Delay.Values = append(p.Delay.Values, h*hour)
	}
	return p
}

func TestSweepTTL(t *testing.T) {
	want := map[Duration]int64{0: 24, 6: 18, 12: 12, 18: 6, 23: 1, 24: 0}
	var ttls []Duration
	for h := range want {
		ttls = append(ttls, h*hour)
	}
	points, err := SweepTTL(context.Background(), hours(), ttls, SimulateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range points {
		if p.Duplicates != want[p.TTL/hour] || p.Redeliveries != 24 || p.WithDurable != 0 {
			t.Errorf("ttl %s: %d of %d duplicated, %d with a durable tier, want %d",
				p.TTL, p.Duplicates, p.Redeliveries, p.WithDurable, want[p.TTL/hour])
		}
		if math.Abs(p.Expected-p.Share) > 1e-12 {
			t.Errorf("ttl %s: share %g, expected %g", p.TTL, p.Share, p.Expected)
		}
	}
}

// The simulated duplicate rate must match the probability that the redelivery delay exceeds the
// TTL.
func TestHotLifetime(t *testing.T) {
	for _, text := range []string{"uniform:1h..24h", "exponential:6h", "6h", "list:1h,5h,20h"} {
		delay, err := ParseDelay(text)
		if err != nil {
			t.Fatal(err)
		}
		p := plain()
		p.Tick, p.Lease, p.RetryAfter = Duration(time.Minute), Duration(time.Minute), Duration(time.Minute)
		p.Messages, p.Rate, p.Redelivered, p.Delay = 1500, 1, 1, delay
		points, err := SweepTTL(context.Background(), p, []Duration{0, hour, 6 * hour, 12 * hour, 24 * hour},
			SimulateOptions{})
		if err != nil {
			t.Fatal(err)
		}
		last := int64(math.MaxInt64)
		for _, point := range points {
			if !within(point.Duplicates, float64(point.Redeliveries), point.Expected) {
				t.Errorf("%s, ttl %s: %d of %d duplicated, expected share %g",
					text, point.TTL, point.Duplicates, point.Redeliveries, point.Expected)
			}
			if point.Duplicates > last {
				t.Errorf("%s: the longer TTL %s misses more duplicates", text, point.TTL)
			}
			last = point.Duplicates
		}
	}
}

// A TTL beyond the longest delay only uses more memory.
func TestExcessTTL(t *testing.T) {
	p := hours()
	p.Messages, p.Rate = 2400, 1.0/360 // ten an hour
	points, err := SweepTTL(context.Background(), p, []Duration{24 * hour, 120 * hour}, SimulateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if points[0].Duplicates != 0 || points[1].Duplicates != 0 {
		t.Errorf("%+v", points)
	}
	if points[1].PeakEntries < 3*points[0].PeakEntries {
		t.Errorf("peak entries %d with 24 h, %d with 120 h", points[0].PeakEntries, points[1].PeakEntries)
	}
}

func TestPrefilterReads(t *testing.T) {
	p := plain()
	p.Messages, p.Rate = 40_000, 100
	p.Redelivered = 1.0 / 99 // 1% of deliveries
	p.TTL, p.Delay = 60*tick, Delay{"fixed", []Duration{100 * tick}}
	p.Filter, p.FalsePositives = FilterPrefilter, 0.01
	r := simulate(t, p)
	// The filter reaches its target rate only when full, so the mean rate is lower.
	fp := *r.FalsePositive
	want := 0.01 + 0.99*fp
	if got := *r.DurableReadRate; math.Abs(got-want) > 0.002 || fp > 0.0125 {
		t.Errorf("durable reads %.4f of the deliveries, want %.4f; false positives %.4f", got, want, fp)
	}
	if r.MissedDuplicates != 0 || r.Lost != 0 {
		t.Errorf("%d duplicates, %d lost", r.MissedDuplicates, r.Lost)
	}
	p.Filter = FilterNone
	if r := simulate(t, p); r.DurableReads != r.Deliveries {
		t.Errorf("without a filter %d reads of %d deliveries", r.DurableReads, r.Deliveries)
	}
}

// Wiping a prefilter adds durable reads but causes no duplicates or losses.
func TestPrefilterDoesNotChangeOutcomes(t *testing.T) {
	p := DefaultSimulation()
	p.Messages, p.Redelivered = 10_000, 0.2
	var outcomes, reads []int64
	for _, row := range []struct {
		filter string
		wipes  []Duration
	}{{FilterNone, nil}, {FilterPrefilter, nil}, {FilterPrefilter, []Duration{hour / 2, hour}}} {
		p.Filter, p.FlushHot = row.filter, row.wipes
		r := simulate(t, p)
		outcomes = append(outcomes, r.reasonCount("forgotten")+r.reasonCount("flushed")+r.Lost)
		reads = append(reads, r.DurableReads)
	}
	if !slices.Equal(outcomes, []int64{0, 0, 0}) {
		t.Errorf("duplicated or lost: %v", outcomes)
	}
	if !(reads[1] < reads[2] && reads[2] < reads[0]) {
		t.Errorf("durable reads %v, want fewest with the filter, more after a wipe", reads)
	}
}

// Trusting an emptied filter before it is rebuilt causes duplicates.
func TestFilterIsEmptyAfterRestart(t *testing.T) {
	p := plain()
	p.Messages, p.Rate, p.Redelivered = 10_000, 1, 0.5
	p.FlushHot = []Duration{5000 * tick}
	p.Filter = FilterBlind
	blind := simulate(t, p)
	if blind.reasonCount("blind-filter") == 0 || blind.MissedDuplicates != blind.reasonCount("blind-filter") {
		t.Errorf("blind: %+v", blind.Reasons)
	}
	p.Filter = FilterPrefilter
	if r := simulate(t, p); r.MissedDuplicates != 0 {
		t.Errorf("prefilter: %+v", r.Reasons)
	}
}

func TestUnconfirmedMatchesLoseMessages(t *testing.T) {
	p := plain()
	p.Messages, p.Rate, p.Redelivered = 20_000, 100, 0
	p.Filter, p.FalsePositives = FilterCertain, 0.01
	r := simulate(t, p)
	if r.FilterDropped == 0 || r.Lost != r.FilterDropped || r.FilterDropped != r.FilterFalse {
		t.Errorf("%d dropped, %d lost, %d false", r.FilterDropped, r.Lost, r.FilterFalse)
	}
	p.Filter = FilterPrefilter
	if r := simulate(t, p); r.Lost != 0 || r.FilterFalse == 0 {
		t.Errorf("prefilter: %d lost, %d false positives", r.Lost, r.FilterFalse)
	}
}

func TestFlush(t *testing.T) {
	p := plain()
	p.Messages, p.Rate, p.Redelivered = 5000, 1, 0.5
	p.Delay, p.TTL = Delay{"fixed", []Duration{600 * tick}}, hour
	p.FlushHot = []Duration{2500 * tick}
	if r := simulate(t, p); r.MissedDuplicates != 0 || r.Once != r.Effects {
		t.Errorf("with a durable tier: %+v", r.Reasons)
	}
	p.Durable = false
	r := simulate(t, p)
	if r.reasonCount("flushed") == 0 || r.MissedDuplicates != r.reasonCount("flushed") {
		t.Errorf("memory alone: %+v", r.Reasons)
	}
	// About half of the 600 messages before the flush are redelivered after it.
	if !within(r.MissedDuplicates, 600, 0.5) {
		t.Errorf("%d duplicates", r.MissedDuplicates)
	}
}

func TestMemoryOnly(t *testing.T) {
	p := plain()
	p.Durable = false
	p.Trace = once(0, 10)
	p.FlushHot = []Duration{5 * tick}
	if r := simulate(t, p); r.Applications != 2 || r.reasonCount("flushed") != 1 {
		t.Errorf("restart: %+v", r.Reasons)
	}
	p.FlushHot, p.TTL = nil, 9*tick
	if r := simulate(t, p); r.Applications != 2 || r.reasonCount("forgotten") != 1 {
		t.Errorf("ttl: %+v", r.Reasons)
	}
}

func TestTierPurposes(t *testing.T) {
	r := simulate(t, short(DefaultSimulation()))
	hot, durable := r.tier("hot"), r.tier("durable")
	if !strings.HasPrefix(hot.Purpose, "latency") || !strings.HasPrefix(durable.Purpose, "correctness") ||
		hot.Calls == 0 || durable.Calls == 0 {
		t.Errorf("%+v", r.Tiers)
	}
}

// Of all causes of redelivery, only a crash between effect and completion makes an effect happen
// twice.
func TestCauses(t *testing.T) {
	p := DefaultSimulation()
	p.Messages, p.Redelivered = 30_000, 0.3
	r := simulate(t, p)
	if len(r.Causes) != 3 {
		t.Fatalf("%+v", r.Causes)
	}
	for _, c := range r.Causes {
		if !within(c.Redeliveries, float64(r.Redeliveries), 1.0/3) {
			t.Errorf("%+v of %d", c, r.Redeliveries)
		}
		if (c.Missed > 0) != (c.Cause == "crash") {
			t.Errorf("%+v", c)
		}
	}
	if r.MissedDuplicates != r.reasonCount("crash") || r.Lost != 0 || r.Stuck != 0 ||
		!within(r.MissedDuplicates, float64(r.Causes[0].Redeliveries), 0.25) {
		t.Errorf("%+v", r.Reasons)
	}
}

func TestRedeliveryByDefault(t *testing.T) {
	if r := simulate(t, short(DefaultSimulation())); r.Redeliveries == 0 {
		t.Error("the default simulation has no redeliveries")
	}
}

func TestSkipInProgress(t *testing.T) {
	p := shortTTL()
	p.InProgress = InProgressSkip
	p.Trace = once(0, 1)
	p.Trace[0].Crash = crashAfterClaim
	if r := simulate(t, p); r.Lost != 1 || r.reasonCount("in-progress") != 1 {
		t.Errorf("skip: %+v", r.Reasons)
	}
	p.InProgress = InProgressWait
	if r := simulate(t, p); r.Once != 1 || r.Waited != 1 {
		t.Errorf("wait: %d once, %d waited", r.Once, r.Waited)
	}
}

// A crashed consumer's claim blocks the message for the whole lease.
func TestLeaseAsLongAsTTL(t *testing.T) {
	p := plain()
	p.Trace = once(0, 60)
	p.Trace[0].Crash = crashAfterClaim
	p.TTL, p.Lease, p.Drain = 24*hour, 24*hour, 48*hour
	r := simulate(t, p)
	if r.Once != 1 || r.StuckFor != 1 || r.WaitMax < 23*hour {
		t.Errorf("%d applied once, %d with a long wait, wait %s", r.Once, r.StuckFor, r.WaitMax)
	}
	p.Lease = 1000 * 24 * hour
	if r := simulate(t, p); r.Stuck != 1 {
		t.Errorf("%d stuck", r.Stuck)
	}
	p.Lease = 60 * tick
	if r := simulate(t, p); r.Once != 1 || r.WaitMax > 20*tick {
		t.Errorf("short lease: %d once, wait %s", r.Once, r.WaitMax)
	}
}

// A slow consumer finishes after another consumer has taken over its claim.
func TestZombie(t *testing.T) {
	p := plain()
	p.ProcessingTime, p.Lease = 100*tick, 60*tick
	p.Trace = once(0, 70)
	if r := simulate(t, p); r.Applications != 2 || r.reasonCount("takeover") != 1 {
		t.Errorf("%d applications, %+v", r.Applications, r.Reasons)
	}
}

// The trace has a payment, its retry with a new timestamp, and a second payment of the same
// amount.
func TestKeys(t *testing.T) {
	payment := func(id, stamp string) map[string]string {
		return map[string]string{"payment_id": id, "user_id": "u1", "amount": "10.00", "currency": "EUR", "timestamp": stamp}
	}
	trace := []Delivery{
		{At: 100 * tick, Effect: 0, Fields: payment("p1", "100")},
		{At: 101 * tick, Effect: 0, Fields: payment("p1", "101")},
		{At: 102 * tick, Effect: 1, Fields: payment("p2", "100")},
	}
	for key, want := range map[string][3]int64{
		"payment_id":               {2, 0, 0},
		"user_id":                  {1, 0, 1},
		"user_id+amount+timestamp": {2, 1, 1},
		"payload_hash":             {3, 1, 0},
		"delivery_id":              {3, 1, 0},
	} {
		p := plain()
		p.Key, p.Trace = key, trace
		r := simulate(t, p)
		if got := [3]int64{r.Applications, r.MissedDuplicates, r.FalseMerges}; got != want {
			t.Errorf("%s: charges, missed duplicates, false merges %v, want %v", key, got, want)
		}
	}
}

// keyed simulates payments from few users, with producer retries, using the given dedup key.
func keyed(t *testing.T, key string) *Run {
	p := plain()
	p.Messages, p.Rate, p.Redelivered = 5000, 20, 0.2
	p.Causes = Causes{LostAck: 1, Retry: 1}
	p.Users, p.Amounts = 50, 5
	p.Key = key
	return simulate(t, p)
}

func TestUserIDMerges(t *testing.T) {
	if r := keyed(t, "user_id"); r.FalseMerges != 5000-50 || r.MissedDuplicates != 0 {
		t.Errorf("%d false merges, %d missed", r.FalseMerges, r.MissedDuplicates)
	}
	if r := keyed(t, "payment_id"); r.Once != r.Effects {
		t.Errorf("payment_id: %+v", r.Reasons)
	}
}

func TestCompositeKeyFailsBothWays(t *testing.T) {
	r := keyed(t, "user_id+amount+timestamp")
	if r.MissedDuplicates == 0 || r.FalseMerges == 0 || r.reasonCount("other-key") != r.MissedDuplicates {
		t.Errorf("%d missed, %d false merges: %+v", r.MissedDuplicates, r.FalseMerges, r.Reasons)
	}
}

// A producer retry has a new timestamp and therefore a new payload hash.
func TestPayloadHash(t *testing.T) {
	r := keyed(t, "payload_hash")
	retries := r.Causes[1].Redeliveries
	if r.Causes[1].Cause != "retry" || r.MissedDuplicates != retries || r.Causes[0].Missed != 0 {
		t.Errorf("%d missed of %d retries", r.MissedDuplicates, retries)
	}
}

func TestDeliveryID(t *testing.T) {
	if r := keyed(t, "delivery_id"); r.MissedDuplicates != r.Redeliveries || r.Redeliveries == 0 {
		t.Errorf("%d missed of %d redeliveries", r.MissedDuplicates, r.Redeliveries)
	}
}

func TestCompositeKey(t *testing.T) {
	for key, want := range map[string]int64{"email_id": 1, "email_id+recipient": 3} {
		p := plain()
		p.Messages, p.Recipients, p.Redelivered, p.Key = 3, 3, 0, key
		if r := simulate(t, p); r.Applications != want || r.Lost != 3-want {
			t.Errorf("%s: %d sends, %d lost", key, r.Applications, r.Lost)
		}
	}
}

// With a TTL of 3,600 s, a redelivery after 3,000 s is caught and one after 4,000 s is not.
func TestDelayedBacklog(t *testing.T) {
	for delay, want := range map[int64]int64{3000: 0, 4000: 1} {
		p := plain()
		p.TTL, p.Durable = 3600*tick, false
		p.Trace = once(0, delay)
		if r := simulate(t, p); r.MissedDuplicates != want {
			t.Errorf("delay %d s: %d duplicates, want %d", delay, r.MissedDuplicates, want)
		}
	}
}

// The first delivery after expiry creates a new record, which catches the next one.
func TestExpiredThenFirst(t *testing.T) {
	p := plain()
	p.TTL, p.Durable = 300*tick, false
	p.Trace = once(0, 301, 302)
	if r := simulate(t, p); r.Applications != 2 {
		t.Errorf("applied %d times, want 2: at 0 and 301 s", r.Applications)
	}
}

func TestFailurePolicyIsRequired(t *testing.T) {
	p := DefaultSimulation()
	if p.FailurePolicy != 0 {
		t.Errorf("the default is %s", p.FailurePolicy)
	}
	p.Outage = &StoreOutage{From: hour, Until: 2 * hour, Tier: TierAll}
	if _, err := runOne(context.Background(), p, SimulateOptions{}); err == nil ||
		!strings.Contains(err.Error(), "has no default") {
		t.Error(err)
	}
}

// outage returns a 600 s outage with 25 deliveries/s and a capacity of 37.5/s.
func outage(policy dedup.FailurePolicy) SimulateParameters {
	p := plain()
	p.Rate, p.Redelivered = 24.75, 1.0/99 // 1% of deliveries are repeats
	p.Messages = 24.75 * (100 + 600 + 1300)
	p.Delay = Delay{"fixed", []Duration{50 * tick}}
	p.Outage = &StoreOutage{From: 100 * tick, Until: 700 * tick, Tier: TierAll}
	p.FailurePolicy, p.Capacity = policy, 37.5
	return p
}

func TestFailOpen(t *testing.T) {
	r := simulate(t, outage(dedup.FailOpen))
	o := r.Outage
	if math.Abs(*o.ExpectedDuplicates-150) > 1e-9 || !within(o.Duplicates, 24.75*600, 1.0/99) {
		t.Errorf("%d duplicates during the outage, %g expected", o.Duplicates, *o.ExpectedDuplicates)
	}
	if o.Backlog > 1 {
		t.Errorf("backlog %d", o.Backlog)
	}
}

// Effects applied during a fail-open outage leave no record, so they can be duplicated afterwards.
func TestFailOpenLeavesNoRecords(t *testing.T) {
	r := simulate(t, outage(dedup.FailOpen))
	// Messages from the last 50 s of the outage are redelivered after it.
	if o := r.Outage; o.LaterDuplicates == 0 || !within(o.LaterDuplicates, 24.75*50, 1.0/99) ||
		o.LaterDuplicates != r.reasonCount("unrecorded") {
		t.Errorf("%d later duplicates: %+v", o.LaterDuplicates, r.Reasons)
	}
}

func TestFailClosed(t *testing.T) {
	r := simulate(t, outage(dedup.FailClosed))
	o := r.Outage
	if o.Duplicates != 0 || r.MissedDuplicates != 0 || r.Once != r.Effects {
		t.Errorf("%d duplicates, %+v", o.Duplicates, r.Reasons)
	}
	if math.Abs(*o.ExpectedBacklog-15_000) > 1e-6 || math.Abs(float64(o.Backlog)-15_000) > 150 {
		t.Errorf("backlog %d, expected %g", o.Backlog, *o.ExpectedBacklog)
	}
	if o.Drain == nil || o.ExpectedDrain == nil || math.Abs(o.ExpectedDrain.Seconds()-1200) > 1e-6 ||
		math.Abs(o.Drain.Seconds()-1200) > 60 {
		t.Errorf("drained after %v, expected %v", o.Drain, o.ExpectedDrain)
	}
}

func TestLatency(t *testing.T) {
	p := short(DefaultSimulation())
	r := simulate(t, p)
	hot, durable := r.tier("hot"), r.tier("durable")
	want := (float64(hot.Calls)*p.HotLatency.Seconds() + float64(durable.Calls)*p.DurableLatency.Seconds()) / float64(r.Deliveries)
	if math.Abs(r.Latency.MeanSeconds-want) > 1e-12 || r.Latency.DurableSeconds <= r.Latency.HotSeconds {
		t.Errorf("%+v, want %g", r.Latency, want)
	}
	p.Durable = false
	if fast := simulate(t, p); fast.Latency.DurableSeconds != 0 || fast.Latency.MeanSeconds >= r.Latency.MeanSeconds/100 {
		t.Errorf("hot tier only: %+v; with a durable tier: %+v", fast.Latency, r.Latency)
	}
}

func TestMemoryAgainstDisk(t *testing.T) {
	p := plain()
	p.Messages, p.Rate, p.Redelivered = 20_000, 1, 0.1
	p.FlushHot = []Duration{10_000 * tick}
	p.Delay = Delay{"fixed", []Duration{2 * hour}}
	memory, disk := p, p
	memory.Durable, disk.Hot = false, false
	m, d := simulate(t, memory), simulate(t, disk)
	if m.MissedDuplicates == 0 || d.MissedDuplicates != 0 {
		t.Errorf("missed duplicates: %d in memory, %d on disk", m.MissedDuplicates, d.MissedDuplicates)
	}
	// The tier holds 3,600 s of messages at 1/s, plus the duplicates that it recorded again.
	if m.PeakEntries < 3600 || m.PeakEntries > 3600+3600/10+100 {
		t.Errorf("peak in-memory records = %d", m.PeakEntries)
	}
	if !(m.Latency.MeanSeconds < d.Latency.MeanSeconds/1000) {
		t.Errorf("memory %g s, disk %g s", m.Latency.MeanSeconds, d.Latency.MeanSeconds)
	}
}

func TestDeterminism(t *testing.T) {
	text := func(seed uint64) string {
		p := DefaultSimulation()
		p.Seed, p.Messages, p.Redelivered, p.SlowShare = seed, 5000, 0.3, 0.05
		p.FlushHot = []Duration{hour}
		b, err := json.Marshal(simulate(t, p))
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	if first := text(7); first != text(7) || first == text(8) {
		t.Error("runs are not determined by the seed")
	}
}

// Every effect is applied exactly once given a durable tier, a unique key, processing within the
// lease and no crash between effect and completion.
func TestExactlyOnce(t *testing.T) {
	for seed := uint64(1); seed <= 60; seed++ {
		random := randomAt(seed, 99, 0)
		p := DefaultSimulation()
		p.Seed, p.Messages, p.Rate = seed, 300, 1+random.Float64()*20
		p.Redelivered, p.Redeliveries = random.Float64(), 1+int(random.below(4))
		p.Causes.CrashAt.AfterEffect = 0
		p.Delay = Delay{"exponential", []Duration{Duration(1+random.below(7200)) * tick}}
		p.TTL = Duration(1+random.below(3600)) * tick
		p.Lease = Duration(2+random.below(100)) * tick
		p.ProcessingTime = Duration(random.below(int64(p.Lease/tick))) * tick
		p.Sliding = random.below(2) == 0
		p.Claims = []string{ClaimsHot, ClaimsDurable}[random.below(2)]
		p.Promotion = []string{PromotionRefreshes, PromotionKeepsTime}[random.below(2)]
		if p.Claims == ClaimsHot {
			p.Filter = []string{FilterNone, FilterPrefilter}[random.below(2)]
		} else {
			p.FlushHot = []Duration{Duration(random.below(600)) * tick}
		}
		r := simulate(t, p)
		if r.Once != r.Effects {
			t.Errorf("seed %d: %d of %d once, %d twice, %d lost, %d stuck: %+v\n%+v",
				seed, r.Once, r.Effects, r.Twice, r.Lost, r.Stuck, r.Reasons, p)
		}
	}
}

func TestRunLabels(t *testing.T) {
	a := plain()
	a.Messages = 100
	b := a
	b.TTL, b.Key = 2*hour, "user_id"
	r, err := Simulate(context.Background(), []SimulateParameters{a, b}, SimulateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if got := []string{r.Runs[0].Label, r.Runs[1].Label}; !slices.Equal(got,
		[]string{"key=payment_id ttl=1h", "key=user_id ttl=2h"}) {
		t.Errorf("%q", got)
	}
}

func TestSimulateErrors(t *testing.T) {
	for want, change := range map[string]func(*SimulateParameters){
		"tick 0s":         func(p *SimulateParameters) { p.Tick = 0 },
		"0 messages":      func(p *SimulateParameters) { p.Messages = 0 },
		"rate NaN":        func(p *SimulateParameters) { p.Rate = math.NaN() },
		"redelivered 1.5": func(p *SimulateParameters) { p.Redelivered = 1.5 },
		"0 redeliveries":  func(p *SimulateParameters) { p.Redeliveries = 0 },
		"causes":          func(p *SimulateParameters) { p.Causes = Causes{} },
		"crash steps":     func(p *SimulateParameters) { p.Causes.CrashAt = CrashAt{} },
		"ttl 1.5s":        func(p *SimulateParameters) { p.TTL = Duration(1500 * time.Millisecond) },
		"lease 0s":        func(p *SimulateParameters) { p.Lease = 0 },
		`claims "both"`:   func(p *SimulateParameters) { p.Claims = "both" },
		`filter "x"`:      func(p *SimulateParameters) { p.Filter = "x" },
		"both tiers":      func(p *SimulateParameters) { p.Filter, p.Durable = FilterPrefilter, false },
		" 9":              func(p *SimulateParameters) { p.FailurePolicy = 9 },
		"outage of the durable tier": func(p *SimulateParameters) {
			p.Durable, p.FailurePolicy, p.Outage = false, dedup.FailOpen, &StoreOutage{0, tick, TierDurable}
		},
		"claims durable": func(p *SimulateParameters) {
			p.FailurePolicy, p.Outage = dedup.DurableOnly, &StoreOutage{0, tick, TierHot}
		},
		"outage from 2s until 1s": func(p *SimulateParameters) {
			p.FailurePolicy, p.Outage = dedup.FailOpen, &StoreOutage{2 * tick, tick, TierAll}
		},
		"unknown distribution": func(p *SimulateParameters) { p.Delay.Kind = "pareto" },
		"sorted":               func(p *SimulateParameters) { p.Trace = append(once(5), once(4)...) },
		`crash "often"`:        func(p *SimulateParameters) { p.Trace = once(1); p.Trace[0].Crash = "often" },
		"colour":               func(p *SimulateParameters) { p.Key = "colour" },
		"retry after 0s":       func(p *SimulateParameters) { p.RetryAfter = 0 },
		"capacity -1":          func(p *SimulateParameters) { p.Capacity = -1 },
		"100 years":            func(p *SimulateParameters) { p.Rate = 1e-9 },
		"flush at -1s":         func(p *SimulateParameters) { p.FlushHot = []Duration{-tick} },
		"false positives 0":    func(p *SimulateParameters) { p.Filter, p.FalsePositives = FilterPrefilter, 0 },
		"0 users":              func(p *SimulateParameters) { p.Users = 0 },
		"durable ttl 30m":      func(p *SimulateParameters) { p.DurableTTL = hour / 2 },
		"slow share 2":         func(p *SimulateParameters) { p.SlowShare = 2 },
	} {
		p := DefaultSimulation()
		change(&p)
		if _, err := runOne(context.Background(), p, SimulateOptions{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
	cancelled, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := runOne(cancelled, DefaultSimulation(), SimulateOptions{}); err == nil {
		t.Error("cancellation was ignored")
	}
}

func Example() {
	size, err := Size(SizeParameters{Rate: 500, TTL: Duration(24 * time.Hour), EntryBytes: 150})
	if err != nil {
		panic(err)
	}
	fmt.Println(size.Keys, size.Bytes)
	// Output: 43200000 6480000000
}

// A trace may use arbitrary effect numbers and field names.
func TestTrace(t *testing.T) {
	p := plain()
	p.Key = "invoice"
	p.Trace = []Delivery{
		{At: 0, Effect: 700, Fields: map[string]string{"invoice": "a"}},
		{At: tick, Effect: -3, Fields: map[string]string{"invoice": "b"}},
		{At: 2 * tick, Effect: 700, Fields: map[string]string{"invoice": "a"}},
	}
	r := simulate(t, p)
	if r.Effects != 2 || r.Once != 2 || r.Redeliveries != 1 || r.Causes[0].Cause != "trace" {
		t.Errorf("%+v", r)
	}
	p.Trace[2].Fields = nil
	if _, err := runOne(context.Background(), p, SimulateOptions{}); err == nil ||
		!strings.Contains(err.Error(), "trace, delivery 3") {
		t.Error(err)
	}
}

func TestSimulateAdvice(t *testing.T) {
	memory := func(delay string, ttl Duration) SimulateParameters {
		p := short(plain())
		p.Redelivered, p.Durable, p.TTL = 0.1, false, ttl
		var err error
		if p.Delay, err = ParseDelay(delay); err != nil {
			t.Fatal(err)
		}
		return p
	}
	crashed := short(DefaultSimulation())
	crashed.Redelivered, crashed.Lease, crashed.Drain = 0.1, 1000*hour, hour
	crashed.RetryAfter = 10 * 60 * tick
	wrongKey := short(plain())
	wrongKey.Key = "delivery_id"
	for want, p := range map[string]SimulateParameters{
		"TTL of 2h":   memory("uniform:1h..2h", hour),
		"TTL equals":  memory("1h", hour),
		"36.8%":       memory("exponential:1h", hour),
		"expired":     memory("2h", hour),
		"stuck":       crashed,
		"delivery_id": wrongKey,
	} {
		r, err := Simulate(context.Background(), []SimulateParameters{p}, SimulateOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if text := strings.Join(slices.Concat(r.Warnings, r.Advice), "\n"); !strings.Contains(text, want) {
			t.Errorf("no %q in %q", want, text)
		}
	}
}

// A flushed prefilter saves reads again once it has been rebuilt.
func TestFilterIsRebuilt(t *testing.T) {
	p := plain()
	p.Messages, p.Rate, p.Redelivered, p.TTL = 20_000, 1, 0.2, 600*tick
	p.Delay = Delay{"fixed", []Duration{2000 * tick}} // longer than the hot TTL
	p.Filter, p.FlushHot = FilterPrefilter, []Duration{10_000 * tick}
	var reads []int64
	for _, after := range []Duration{0, 1000 * tick, 5000 * tick, 20 * hour} {
		p.FilterRebuild = after
		r := simulate(t, p)
		if want := int64(1); (after < 20*hour) != (r.FilterRebuilds == want) || r.MissedDuplicates != 0 || r.Lost != 0 {
			t.Errorf("rebuilt after %s: %d rebuilds, %d duplicates, %d lost",
				after, r.FilterRebuilds, r.MissedDuplicates, r.Lost)
		}
		reads = append(reads, r.DurableReads)
	}
	// Until the rebuild, each new message costs one durable read.
	if !(reads[1]-reads[0] > 700 && reads[2]-reads[1] > 2800 && reads[3] > reads[2]) || reads[1]-reads[0] > 1100 {
		t.Errorf("durable reads %v", reads)
	}
	// The durable tier cannot be read while it is down.
	p.FilterRebuild = 1000 * tick
	p.Outage, p.FailurePolicy = &StoreOutage{10_500 * tick, 12_000 * tick, TierDurable}, dedup.FailOpen
	if r := simulate(t, p); r.FilterRebuilds != 1 || r.reasonCount("outage") == 0 ||
		r.MissedDuplicates != r.reasonCount("outage")+r.reasonCount("unrecorded") {
		t.Errorf("%d rebuilds, %+v", r.FilterRebuilds, r.Reasons)
	}
}

// With 500 deliveries/s, 1% repeats and a capacity of 750/s, a 600 s outage causes 3,000 duplicates
// when failing open, or a backlog of 300,000 that drains in 1,200 s when failing closed.
func TestExpectedOutageAtFullRate(t *testing.T) {
	expect := func(policy dedup.FailurePolicy) (stats OutageStats) {
		p := outage(policy)
		p.Rate, p.Capacity, p.Messages = 495, 750, 495*800
		c, err := newSimulation(t.Context(), &p)
		if err != nil {
			t.Fatal(err)
		}
		stats.expect(c)
		return stats
	}
	if got := *expect(dedup.FailOpen).ExpectedDuplicates; !near(got, 3000, 1e-6) {
		t.Errorf("got %g duplicates, want 3000", got)
	}
	got := expect(dedup.FailClosed)
	if !near(*got.ExpectedBacklog, 300_000, 1e-6) || !near(got.ExpectedDrain.Seconds(), 1200, 1e-6) {
		t.Errorf("got backlog %g and drain %s", *got.ExpectedBacklog, got.ExpectedDrain)
	}
}

func TestNoRedeliveriesNeedNoDelay(t *testing.T) {
	p := DefaultSimulation()
	p.Messages, p.Redelivered, p.Delay = 10, 0, Delay{}
	r, err := Simulate(t.Context(), []SimulateParameters{p}, SimulateOptions{})
	if err != nil || r.Runs[0].Once != 10 {
		t.Errorf("got %+v, %v, want 10 messages applied once", r, err)
	}
}
