package engine_test

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition/routers"
)

// These tests compare the simulator with closed-form results from queueing theory. Waiting times
// within a run are correlated, so each case pools independent replications. In the nightly run, a case
// has 10 million records.
const (
	replications = 20
	unit         = 1_000_000 // mean service time in ns
)

// recordsEach returns the number of records per replication.
func recordsEach(short int) int {
	if testmode.Nightly() {
		return 10_000_000 / replications
	}
	return short
}

// poissonBatches calls f with Poisson arrivals on random slots. rate is in records per mean
// service time.
func poissonBatches(seed uint64, records, slots int, rate float64, f func(*routers.Batch, []int32)) {
	const size = 4096
	now := 0.0
	for slice := int64(0); records > 0; slice++ {
		n := min(size, records)
		b := routers.Batch{Slice: slice, Time: make([]int64, n), Key: make([]int32, n)}
		to := make([]int32, n)
		for i := range n {
			u := (float64(routers.Draw(seed, 300, slice, i)>>11) + 0.5) * 0x1p-53
			now += -math.Log(u) * unit / rate
			b.Time[i] = int64(now)
			to[i] = int32(routers.Draw(seed, 301, slice, i) >> 32 * uint64(slots) >> 32)
		}
		f(&b, to)
		records -= n
	}
}

// warmup excludes the initial period, in which queues are shorter than in the steady state.
const warmup = 2000 * unit

// runQueue simulates one server at utilisation rho and pools the latencies of all replications.
func runQueue(t *testing.T, service sim.Service, rho float64, records int) latencies {
	t.Helper()
	all := newLatencies(warmup)
	for seed := range uint64(replications) {
		config := engine.Config{
			Layout: routers.Layout{{Partitions: 1}}, Members: 1, Service: service,
			Seed: seed, Duration: 1 << 50,
		}
		s, err := engine.New(config, all)
		if err != nil {
			t.Fatal(err)
		}
		poissonBatches(seed, records, 1, rho, s.Push)
		if err := s.Finish(); err != nil {
			t.Fatal(err)
		}
	}
	return all
}

func TestMM1(t *testing.T) {
	for _, row := range []struct{ rho, wait, p99, waitP99 float64 }{
		{.5, 1, 9.210340, 7.824046}, {.6, 1.5, 11.512925, 10.235861}, {.7, 2.333333, 15.350567, 14.161651},
		{.8, 4, 23.025851, 21.910133},
	} {
		if !testmode.Nightly() && row.rho != .5 && row.rho != .8 {
			continue
		}
		l := runQueue(t, sim.Service{Rate: 1e9 / unit, Distribution: sim.Exponential}, row.rho, recordsEach(100_000))
		name := fmt.Sprintf("M/M/1 at %g: ", row.rho)
		assert.Check(t, scalar.EqualWithinRel(l.wait.Total.Mean()/unit, row.wait, .03), name+"mean wait")
		assert.Check(t, scalar.EqualWithinRel(l.Total.Mean()/unit, row.wait+1, .03), name+"mean latency")
		assert.Check(t, scalar.EqualWithinRel(l.Total.Quantile(.99)/unit, row.p99, .03), name+"p99 latency")
		assert.Check(t, scalar.EqualWithinRel(l.wait.Total.Quantile(.99)/unit, row.waitP99, .03), name+"p99 wait")
	}
}

func TestMD1(t *testing.T) {
	for _, row := range []struct{ rho, wait, p99 float64 }{
		{.5, .5, 3.336256}, {.6, .75, 4.529613}, {.7, 1.166667, 6.485499}, {.8, 2, 10.355887},
	} {
		if !testmode.Nightly() && row.rho != .5 && row.rho != .8 {
			continue
		}
		l := runQueue(t, sim.Service{Rate: 1e9 / unit, Distribution: sim.Constant}, row.rho, recordsEach(100_000))
		name := fmt.Sprintf("M/D/1 at %g: ", row.rho)
		assert.Check(t, scalar.EqualWithinRel(l.wait.Total.Mean()/unit, row.wait, .03), name+"mean wait")
		assert.Check(t, scalar.EqualWithinRel(l.wait.Total.Quantile(.99)/unit, row.p99, .03), name+"p99 wait")
	}
}

// The service time is a mixture of two uniform distributions, fitted to mean 1 and variance 4.
func TestMG1(t *testing.T) {
	const low = 0.2
	highest := func(share float64) float64 { return 2*(1-low/2*(1-share))/share - low } // keeps the mean at 1
	square := func(share float64) float64 {
		b := highest(share)
		return (1-share)*low*low/3 + share*(low*low+low*b+b*b)/3
	}
	from, to := .1, .4 // Bisect on the share of slow records; the second moment decreases with it.
	for range 60 {
		if middle := (from + to) / 2; square(middle) > 5 {
			from = middle
		} else {
			to = middle
		}
	}
	service := sim.Service{Distribution: sim.FromQuantiles, Quantiles: []sim.Quantile{
		{Share: 0, Time: 0}, {Share: 1 - from, Time: low * unit}, {Share: 1, Time: int64(highest(from) * unit)},
	}}
	assert.Check(t, scalar.EqualWithinRel(service.Mean(), unit, 1e-6), "mean service")
	for _, row := range []struct{ rho, wait float64 }{{.5, 2.5}, {.6, 3.75}, {.7, 5.833333}, {.8, 10}} {
		if !testmode.Nightly() && row.rho != .5 {
			continue
		}
		l := runQueue(t, service, row.rho, recordsEach(200_000))
		assert.Check(t, scalar.EqualWithinRel(l.wait.Total.Mean()/unit, row.wait, .03), "M/G/1 at %g: mean wait", row.rho)
	}
}

// releaseLatency measures latency after an unbounded resequencer, for a single entity.
type releaseLatency struct {
	times    collect.Histogram
	last     int64
	from, to []int64
}

func (r *releaseLatency) Arrive(b *routers.Batch, _ []int32, _, done []int64) {
	r.from, r.to = r.from[:0], r.to[:0]
	for i, time := range b.Time {
		r.last = max(r.last, done[i])
		if time >= warmup {
			r.from, r.to = append(r.from, time), append(r.to, r.last)
		}
	}
	r.times.AddDifferences(r.from, r.to)
}
func (r *releaseLatency) Resolve(*routers.Batch, []int32, []int64, []int64) {}
func (r *releaseLatency) Finish()                                           { r.last = 0 }

// runParallel spreads one entity randomly over servers. It returns the shares of held and
// reordered records, and the latency including resequencing.
func runParallel(
	t *testing.T, servers int, rate float64, records int,
) (held, reordered, mean float64, times *collect.Histogram) {
	t.Helper()
	r := &releaseLatency{}
	var all, heldRecords, late int64
	var delay, latency float64
	for seed := range uint64(replications) {
		order := collect.NewOrder(1, servers, nil)
		total := collect.NewLatency(0)
		config := engine.Config{
			Layout: routers.Layout{{Partitions: servers}}, Members: 1, ParallelPartitions: true,
			Service: sim.Service{Rate: 1e9 / unit, Distribution: sim.Exponential}, Seed: seed, Duration: 1 << 50,
		}
		s, err := engine.New(config, order, total, r)
		if err != nil {
			t.Fatal(err)
		}
		poissonBatches(seed, records, servers, rate, s.Push)
		if err := s.Finish(); err != nil {
			t.Fatal(err)
		}
		all += order.Records()
		heldRecords += order.Held()
		late += order.Reordered()
		delay += order.DelayMean() / replications
		latency += total.Total.Mean() / replications
	}
	n := float64(all)
	return float64(heldRecords) / n, float64(late) / n, (latency + delay) / unit, &r.times
}

// The expected values are closed forms for k parallel M/M/1 queues.
func TestResequencing(t *testing.T) {
	for _, row := range []struct {
		k               int
		rho             float64
		mean, p99, held float64
	}{
		{1, .5, 2, 9.210340, 0}, {2, .5, 2.5, 10.016811, .25}, {4, .5, 3.270833, 11.035694, .53125}, {
			8, .5, 4.299237, 12.209818, .750977,
		},
		{2, .8, 7, 25.952393, .4}, {4, .8, 9.613333, 29.125969, .688}, {8, .8, 12.629818, 32.439255, .84375},
	} {
		if !testmode.Nightly() && row.k != 2 {
			continue
		}
		held, _, mean, times := runParallel(t, row.k, row.rho*float64(row.k), recordsEach(30_000*row.k))
		name := fmt.Sprintf("%d queues at %g: ", row.k, row.rho)
		if !scalar.EqualWithinAbs(held, row.held, .003) {
			t.Errorf("%sheld share %.4f, want %.4f", name, held, row.held)
		}
		assert.Check(t, scalar.EqualWithinRel(mean, row.mean, .04), name+"mean with resequencing")
		assert.Check(t, scalar.EqualWithinRel(times.Mean()/unit, row.mean, .04), name+"mean until release")
		assert.Check(t, scalar.EqualWithinRel(times.Quantile(.99)/unit, row.p99, .04), name+"p99 until release")
		theta := 1 - row.rho
		for _, at := range []float64{2, 5, 10} {
			want := (1 - math.Exp(-theta*at)) * math.Pow(1-row.rho*math.Exp(-theta*at), float64(row.k-1))
			if low, high := times.Quantile(want-.01)/unit, times.Quantile(want+.01)/unit; at < low || at > high {
				t.Errorf("%squantiles %.4f ± 0.01 are %g and %g, want them to enclose %g", name, want, low, high, at)
			}
		}
	}
}

// With 16,384 servers, records almost never wait, so the closed forms for M/M/∞ apply.
func TestUnlimitedHandlers(t *testing.T) {
	for _, row := range []struct{ r, mean, free, reordered float64 }{
		{.5, 1.230781, .786939, .178628}, {2, 1.751596, .432332, .402736}, {10, 2.979800, .099995, .666725},
	} {
		if !testmode.Nightly() && row.r != 2 {
			continue
		}
		// With so many servers, only one record in 1,600 finds its server busy.
		held, reordered, mean, _ := runParallel(t, int(1600*row.r), row.r, recordsEach(20_000))
		name := fmt.Sprintf("M/M/∞ at %g: ", row.r)
		assert.Check(t, scalar.EqualWithinRel(mean, row.mean, .015), name+"mean until release")
		if !scalar.EqualWithinAbs(1-held, row.free, .005) || !scalar.EqualWithinAbs(reordered, row.reordered, .005) {
			t.Errorf("%snot held %.4f, reordered %.4f, want %.4f and %.4f", name, 1-held, reordered, row.free, row.reordered)
		}
	}
}

// A consumer of 1,000 records/s receives 1,200/s for 600 s and then 700/s. Lag reaches 120,000 and
// drains in 400 s.
func TestLagArithmetic(t *testing.T) {
	const second = 1_000_000_000
	lag, latency := collect.NewLag(1, second, 1100*second), collect.NewLatency(0)
	s, err := engine.New(engine.Config{
		Layout: routers.Layout{{Partitions: 1}}, Members: 1, Service: sim.Service{Rate: 1000, Distribution: sim.Constant}, Duration: 1100 * second,
	}, lag, latency)
	if err != nil {
		t.Fatal(err)
	}
	var b routers.Batch
	for i := range int64(600 * 1200) {
		b.Time = append(b.Time, i*second/1200)
	}
	for i := range int64(500*700 - 1) {
		b.Time = append(b.Time, 600*second+(i+1)*second/700)
	}
	b.Key = make([]int32, b.Len())
	s.Push(&b, make([]int32, b.Len()))
	if err := s.Finish(); err != nil {
		t.Fatal(err)
	}
	// When record 719,996 arrives, 599,995 are done.
	if p := lag.Max(); p != (collect.LagPeak{Value: 120_001, Time: 719_995 * second / 1200}) {
		t.Errorf("largest lag %+v, want 120001 just before 600 s", p)
	}
	// The last records of the overload wait longest.
	if age := latency.Total.Max(); !scalar.EqualWithinAbs(float64(age), 120*second, second/700.0) {
		t.Errorf("largest age %d ns, want 120 s", age)
	}
	first := slices.IndexFunc(lag.Samples(), func(s collect.LagSample) bool { return s.Time > 600*second && s.Worst <= 1 })
	if at := lag.Samples()[first].Time; at != 1000*second {
		t.Errorf("drained after %d s, want 1000 s", at/second)
	}
	if got := s.Servers()[0]; got.Work != int64(b.Len())*second/1000 {
		t.Errorf("load %+v", got)
	}
}
