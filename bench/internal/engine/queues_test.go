package engine_test

import (
	"cmp"
	"errors"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/tenancy"
)

// drawSteady draws a scenario with tenants and without resizes or rebalances.
func drawSteady(t *rapid.T, tenants int32) *scenario {
	s := drawScenario(t)
	c := &s.config
	c.Resizes, s.last = nil, c.Layout
	for i := range c.Stops {
		if c.Stops[i].Rebalance = false; c.Stops[i].To == 0 {
			c.Stops[i].To = c.Stops[i].From + 500
		}
	}
	for i, slot := range s.slots {
		s.slots[i] = slot % int32(c.Layout.Slots())
		s.records[i].slot = int(s.slots[i])
		s.batch.Tenant = append(s.batch.Tenant, rapid.Int32Range(0, tenants-1).Draw(t, "tenant"))
	}
	return s
}

func drawFair(t *rapid.T) engine.FairQueue {
	return engine.FairQueue{
		Quantum: rapid.Int64Range(1, 300).Draw(t, "quantum"),
		Buffer:  rapid.SampledFrom([]int{1, 2, 3, 8, 1000}).Draw(t, "buffer"),
	}
}

// runFair is like run, with optional fair queuing and random calls to Advance.
func (s *scenario) runFair(t *rapid.T, batch int, fair *engine.FairQueue, observers ...engine.Observer) *engine.Sim {
	s.config.Fair = fair
	defer func() { s.config.Fair = nil }()
	run, err := engine.New(s.config, observers...)
	if err != nil {
		t.Fatal(err)
	}
	for from := 0; from < s.batch.Len(); {
		slice, first := s.position(from)
		to := min(from+batch, s.batch.Len(), from+7-first)
		part := s.batch.Part(from, to)
		part.Slice, part.First = slice, first
		if rapid.Bool().Draw(t, "catch up") {
			run.Advance(part.Time[0])
		}
		run.Push(&part, s.slots[from:to])
		from = to
	}
	if err := run.Finish(); err != nil {
		t.Fatal(err)
	}
	return run
}

// With one tenant, fair queuing must match FIFO.
func TestFairWithOneTenant(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		s := drawSteady(t, 1)
		want, got := &recorder{}, &recorder{}
		plain := s.run(t, 5, want)
		fair := s.runFair(t, rapid.IntRange(1, 7).Draw(t, "batch"), new(drawFair(t)), got)
		if !slices.Equal(got.begun, want.begun) || !slices.Equal(got.done, want.done) ||
			!slices.Equal(got.slots, want.slots) {
			t.Fatalf("completion times %v, with FIFO %v", got.done, want.done)
		}
		loads := fair.Servers()
		for i := range loads { // Only a fair queue has these figures.
			loads[i].BufferFullAt = 0
		}
		if !slices.Equal(loads, plain.Servers()) {
			t.Fatalf("loads %+v, with FIFO %+v", loads, plain.Servers())
		}
	})
}

// A server must process one record at a time, never idle while records wait, and keep each
// tenant's order. Batch sizes and calls to Advance must not matter.
func TestFairServers(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		s := drawSteady(t, 4)
		s.config.Speeds, s.config.Stops, s.config.ParallelPartitions = nil, nil, true
		fair := drawFair(t)
		got, again := &recorder{}, &recorder{}
		s.runFair(t, 1, &fair, got)
		s.runFair(t, 7, &fair, again)
		if !slices.Equal(got.begun, again.begun) || !slices.Equal(got.done, again.done) {
			t.Fatalf("completion times %v, with another batch size %v", got.done, again.done)
		}
		for slot := range s.config.Layout.Slots() {
			var order []int // the slot's records in start order
			for i, at := range s.slots {
				if int(at) == slot {
					order = append(order, i)
				}
			}
			arrived := slices.Clone(order)
			slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(got.begun[a], got.begun[b]) })
			free, last := int64(0), map[int32]int{}
			for _, i := range order {
				first := arrived[0] // oldest waiting record
				arrived = slices.DeleteFunc(arrived, func(j int) bool { return j == i })
				if begun := max(free, s.batch.Time[first]); got.begun[i] != begun || s.batch.Time[i] > begun {
					t.Fatalf("record %d arrives at %d and starts at %d; server free at %d, oldest arrival %d", i, s.batch.Time[i],
						got.begun[i], free, s.batch.Time[first])
				}
				tenant := s.batch.Tenant[i]
				if before, ok := last[tenant]; ok && before > i {
					t.Fatalf("record %d of tenant %d after %d", i, tenant, before)
				}
				free, last[tenant] = got.done[i], i
			}
		}
	})
}

func TestCollectorsWithFairQueuing(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		s := drawSteady(t, 3)
		n, step := s.last.Slots(), rapid.Int64Range(1, 500).Draw(t, "step")
		got, order, lag, latency := &recorder{}, collect.NewOrder(3, n, nil),
			collect.NewLag(n, step, s.config.Duration).Unordered(), newLatencies(0)
		s.runFair(t, rapid.IntRange(1, 7).Draw(t, "batch"), &engine.FairQueue{Quantum: 50, Buffer: 10}, got, order, lag, latency)
		for i, r := range s.records {
			r.begun, r.done = got.begun[i], got.done[i]
		}
		checkOrder(t, s, order)
		checkLag(t, s, lag, step)
		checkLatency(t, s, latency, 0)
	})
}

// Tenant 1's record arrives behind three waiting records of tenant 0 and overtakes two of them.
func TestFairInterleavesTenants(t *testing.T) {
	got := &recorder{}
	s, err := engine.New(engine.Config{
		Layout: routers.Layout{{Partitions: 1}}, Members: 1, Service: sim.Service{Rate: 1e7, Distribution: sim.Constant}, Duration: 1000,
		Fair: &engine.FairQueue{Quantum: 100, Buffer: 5},
	}, got)
	if err != nil {
		t.Fatal(err)
	}
	s.Push(&routers.Batch{Time: []int64{0, 1, 2, 3, 50}, Key: make([]int32, 5), Tenant: []int32{0, 0, 0, 0, 1}},
		make([]int32, 5))
	if err := s.Finish(); err != nil {
		t.Fatal(err)
	}
	if want := []int64{100, 200, 400, 500, 300}; !slices.Equal(got.done, want) {
		t.Errorf("done at %v, want %v", got.done, want)
	}
}

func TestFairRejectsResize(t *testing.T) {
	_, err := engine.New(engine.Config{
		Layout: routers.Layout{{Partitions: 1}}, Members: 1, Service: sim.Service{Rate: 1e7, Distribution: sim.Constant}, Duration: 1000,
		Fair:    &engine.FairQueue{Quantum: 100, Buffer: 5},
		Resizes: []sim.Resize{{At: 150, Layout: routers.Layout{{Partitions: 2}}}},
	})
	if wrong := (*finding.FieldError)(nil); !errors.As(err, &wrong) || wrong.Field != "Fair" {
		t.Errorf("error %v", err)
	}
}

// quotas gives each tenant a token bucket.
func quotas(q tenancy.Quota) *engine.ConsumerQuota {
	return &engine.ConsumerQuota{New: func() tenancy.Admission {
		a, err := tenancy.Quotas{Default: q}.Admission()
		if err != nil {
			panic(err)
		}
		return a
	}}
}

// Four records of tenant 0 and one of tenant 1 arrive together. The quota admits one record per
// tenant every 100 ns, and processing takes 10 ns.
func TestQuota(t *testing.T) {
	for _, row := range []struct {
		fair *engine.FairQueue
		want []int64
	}{
		{nil, []int64{10, 110, 210, 310, 310 + 10}}, // Tenant 1 is blocked behind tenant 0.
		{&engine.FairQueue{Quantum: 10, Buffer: 5}, []int64{10, 110, 210, 310, 20}},
		{&engine.FairQueue{Quantum: 10, Buffer: 3}, []int64{10, 110, 210, 310, 120}}, // Throttled records fill the buffer.
	} {
		got := &recorder{}
		s, err := engine.New(engine.Config{
			Layout: routers.Layout{{Partitions: 1}}, Members: 1, Duration: 1000, Fair: row.fair,
			Quota: quotas(tenancy.Quota{Rate: 1e7, Burst: 1}),
			Service: sim.Service{
				Distribution: sim.FromQuantiles, Quantiles: []sim.Quantile{{Share: 0, Time: 10}, {Share: 1, Time: 10}},
			},
		}, got)
		if err != nil {
			t.Fatal(err)
		}
		s.Push(&routers.Batch{Time: make([]int64, 5), Key: make([]int32, 5), Tenant: []int32{0, 0, 0, 0, 1}},
			make([]int32, 5))
		if err := s.Finish(); err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(got.done, row.want) {
			t.Errorf("done at %v, want %v", got.done, row.want)
		}
	}
}

func TestUnreachedQuotaHasNoEffect(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		s := drawSteady(t, 3)
		want, got := &recorder{}, &recorder{}
		if rapid.Bool().Draw(t, "fair") {
			fair := drawFair(t)
			s.runFair(t, 3, &fair, want)
			s.config.Quota = quotas(tenancy.Quota{Rate: 1e12, Burst: 1e6})
			s.runFair(t, 3, &fair, got)
		} else {
			s.run(t, 5, want)
			s.config.Quota = quotas(tenancy.Quota{Rate: 1e12, Burst: 1e6})
			s.runFair(t, 3, nil, got)
		}
		if !slices.Equal(got.begun, want.begun) || !slices.Equal(got.done, want.done) ||
			!slices.Equal(got.slots, want.slots) {
			t.Fatalf("done at %v, without a quota at %v", got.done, want.done)
		}
	})
}

// A fair server must not start a record before its admission, or idle while admitted records wait.
// Batch sizes and calls to Advance must not matter.
func TestQuotaProperties(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		s := drawSteady(t, 3)
		s.config.Speeds, s.config.Stops, s.config.ParallelPartitions = nil, nil, true
		quota := tenancy.Quota{
			Rate: rapid.Float64Range(1e6, 1e8).Draw(t, "rate"), Burst: rapid.Int64Range(1, 5).Draw(t, "burst"),
		}
		s.config.Quota = quotas(quota)
		fair := engine.FairQueue{Quantum: rapid.Int64Range(1, 300).Draw(t, "quantum"), Buffer: s.batch.Len()}
		got, again := &recorder{}, &recorder{}
		s.runFair(t, 1, &fair, got)
		s.runFair(t, 7, &fair, again)
		if !slices.Equal(got.begun, again.begun) || !slices.Equal(got.done, again.done) {
			t.Fatalf("completion times %v, with another batch size %v", got.done, again.done)
		}
		for slot := range s.config.Layout.Slots() {
			buckets, free := s.config.Quota.New(), int64(0)
			var in, begun []int64
			work := map[int64]int64{}
			for i, at := range s.slots {
				if int(at) != slot {
					continue
				}
				tenant := s.batch.Tenant[i]
				admitted, _ := buckets.Admit(tenant, s.batch.Time[i], 1)
				if got.begun[i] < admitted {
					t.Fatalf("record %d of tenant %d starts at %d, before its admission at %d", i, tenant, got.begun[i], admitted)
				}
				in, begun = append(in, admitted), append(begun, got.begun[i])
				work[got.begun[i]] = got.done[i]
			}
			slices.Sort(in)
			slices.Sort(begun)
			for i, at := range begun { // The nth record starts once the server is free and n records are admitted.
				if want := max(free, in[i]); at != want {
					t.Fatalf("record %d starts at %d, want %d", i, at, want)
				}
				free = work[at]
			}
		}
	})
}
