package reports_test

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/study/dedupsim"
	"github.com/keyspread/keyspread/reports"
)

// TestLoadRandomSimulations is a round trip of what the real model makes of random
// parameters: whatever it returns can be loaded and is rendered alike.
func TestLoadRandomSimulations(t *testing.T) {
	const rounds, seed = 300, 11
	ctx := context.Background()
	played, outages, slips, waits := 0, 0, 0, 0
	for round := range rounds {
		random := rand.New(rand.NewPCG(seed, uint64(round)))
		var sets []dedupsim.SimulateParameters
		for want := 1 + random.IntN(2); len(sets) < want; {
			if p := randomSimulation(random); p.Validate() == nil {
				sets = append(sets, p)
			}
		}
		r, err := dedupsim.Simulate(ctx, sets, dedupsim.SimulateOptions{})
		if err != nil {
			t.Errorf("random seed %d, round %d: %v\n%+v", seed, round, err, sets)
			continue
		}
		if random.IntN(8) == 0 && sets[0].Tick == dedupsim.Duration(time.Second) {
			r.ByTTL, err = dedupsim.SweepTTL(ctx, sets[0], []dedupsim.Duration{0, 40e9, 3600e9}, dedupsim.SimulateOptions{})
			if err != nil {
				t.Fatalf("random seed %d, round %d: %v\n%+v", seed, round, err, sets)
			}
			slips++
		}
		write := func(w io.Writer, f reports.Format) error { return reports.DedupSimulation(w, f, r) }
		saved := written(t, write, reports.JSON)
		loaded, err := reports.Load(strings.NewReader(saved), "saved.json")
		if err != nil {
			t.Errorf("random seed %d, round %d: %v\n%s", seed, round, err, saved[:min(len(saved), 3000)])
			continue
		}
		for _, f := range []reports.Format{reports.Text, reports.CSV} {
			if diff := cmp.Diff(written(t, write, f), written(t, loaded[0].Write, f)); diff != "" {
				t.Errorf("random seed %d, round %d, as %s (-command +report):\n%s", seed, round, f, diff)
			}
		}
		for _, run := range r.Runs {
			played++
			if run.Outage != nil {
				outages++
			}
			if run.Waited > 0 {
				waits++
			}
		}
	}
	t.Logf("%d runs played: %d with an outage, %d in which somebody waited, %d slip curves", played, outages, waits, slips)
	if played < rounds || outages < rounds/4 || waits < rounds/10 || slips < 10 {
		t.Errorf("%d runs played, %d with an outage, %d with waits, %d slip curves: the parameters test nothing", played, outages, waits, slips)
	}
}

// randomSimulation draws parameters, some of which do not go together.
func randomSimulation(r *rand.Rand) dedupsim.SimulateParameters {
	pick := func(words ...string) string { return words[r.IntN(len(words))] }
	span := func(list ...dedupsim.Duration) dedupsim.Duration { return list[r.IntN(len(list))] }
	p := dedupsim.DefaultSimulation()
	p.Seed, p.Messages = r.Uint64N(1000), 1+r.Int64N(400)
	p.Rate = []float64{0.1, 1, 7, 250}[r.IntN(4)]
	p.Redelivered = []float64{0, 0.01, 0.3, 1}[r.IntN(4)]
	p.Redeliveries = 1 + r.IntN(3)
	p.Delay = []dedupsim.Delay{
		{Kind: "fixed", Values: []dedupsim.Duration{30e9}}, {Kind: "exponential", Values: []dedupsim.Duration{90e9}},
		{Kind: "uniform", Values: []dedupsim.Duration{0, 600e9}}, {Kind: "list", Values: []dedupsim.Duration{1e9, 70e9, 4000e9}},
	}[r.IntN(4)]
	weight := func() float64 { return float64(r.IntN(3)) }
	p.Causes = dedupsim.Causes{Crash: weight(), LostAck: weight(), Retry: weight()}
	p.Causes.CrashAt = dedupsim.CrashAt{BeforeClaim: weight(), AfterClaim: weight(), AfterEffect: weight(), AfterComplete: weight()}
	p.Tick = span(1e9, 1e9, 1e6, 250e6)
	p.ProcessingTime = span(0, 1e9, 1, 123456789)
	p.SlowShare, p.SlowTime = []float64{0, 0.2, 1}[r.IntN(3)], span(5e9, 120e9)
	p.RetryAfter, p.StuckFor, p.Drain = span(1e9, 10e9), span(0, 30e9, hour), span(0, 60e9, 24*hour)
	p.Key = pick("payment_id", "payment_id", "user_id", "user_id+amount", "timestamp", "payload_hash", "delivery_id", "email_id+recipient")
	p.Users, p.Amounts, p.Recipients = 1+r.Int64N(50), 1+r.Int64N(5), 1+r.Int64N(3)
	p.Hot, p.Durable = r.IntN(4) > 0, r.IntN(4) > 0
	p.TTL, p.Lease = span(0, 30e9, hour, 20_000*hour+1e6), span(1e9, 60e9)
	p.Sliding = r.IntN(4) == 0
	p.DurableTTL = span(0, 0, hour, 30_000*hour+1e6)
	p.Claims, p.Promotion = pick(dedupsim.ClaimsHot, dedupsim.ClaimsDurable), pick(dedupsim.PromotionRefreshes, dedupsim.PromotionKeepsTime)
	p.InProgress = pick(dedupsim.InProgressWait, dedupsim.InProgressWait, dedupsim.InProgressSkip)
	p.Filter = pick(dedupsim.FilterNone, dedupsim.FilterNone, dedupsim.FilterPrefilter, dedupsim.FilterBlind, dedupsim.FilterCertain)
	p.FalsePositives = []float64{0.01, 0.3}[r.IntN(2)]
	p.FilterKeys = []int64{0, 10}[r.IntN(2)]
	for range r.IntN(3) {
		p.FlushHot = append(p.FlushHot, dedupsim.Duration(r.Int64N(400e9)))
	}
	if r.IntN(2) == 0 {
		from := dedupsim.Duration(r.Int64N(300e9))
		p.Outage = &dedupsim.StoreOutage{From: from, Until: from + 1 + dedupsim.Duration(r.Int64N(200e9)), Tier: pick(dedupsim.TierAll, dedupsim.TierHot, dedupsim.TierDurable)}
		p.FailurePolicy = []dedup.FailurePolicy{dedup.FailOpen, dedup.FailClosed, dedup.DurableOnly}[r.IntN(3)]
	}
	p.Capacity = []float64{0, 0.5, 3, 400}[r.IntN(4)]
	if r.IntN(8) == 0 {
		at := dedupsim.Duration(0)
		for i := range r.Int64N(60) {
			at += dedupsim.Duration(r.Int64N(5)) * 1e9
			d := dedupsim.Delivery{At: at, Effect: r.Int64N(20), Crash: pick("", "", "before-claim", "after-claim", "after-effect", "after-mark"), Fields: map[string]string{}}
			for _, field := range strings.Split(p.Key, "+") {
				d.Fields[field] = fmt.Sprint(i % 25)
			}
			p.Trace = append(p.Trace, d)
		}
	}
	return p
}
