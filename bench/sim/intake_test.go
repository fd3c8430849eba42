package sim_test

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/tenancy"
	"github.com/keyspread/keyspread/tenancy/fairqueue"
)

// quotas gives each tenant a token bucket.
func quotas(q tenancy.Quota) *sim.ConsumerQuota {
	return &sim.ConsumerQuota{New: func() tenancy.Admission {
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
		fair *fairqueue.Options
		want []int64
	}{
		{nil, []int64{10, 110, 210, 310, 310 + 10}}, // Tenant 1 is blocked behind tenant 0.
		{&fairqueue.Options{Quantum: 10}, []int64{10, 110, 210, 310, 20}},
	} {
		got := &recorder{}
		s, err := sim.New(sim.Config{
			Layout: partition.Layout{{Partitions: 1}}, Members: 1, Duration: 1000, Fair: row.fair, Quota: quotas(tenancy.Quota{Rate: 1e7, Burst: 1}),
			Service: sim.Service{Distribution: sim.FromQuantiles, Quantiles: []sim.Quantile{{Share: 0, Time: 10}, {Share: 1, Time: 10}}},
		}, got)
		if err != nil {
			t.Fatal(err)
		}
		s.Push(&partition.Batch{Time: make([]int64, 5), Key: make([]int32, 5), Tenant: []int32{0, 0, 0, 0, 1}}, make([]int32, 5))
		if err := s.Finish(); err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(got.done, row.want) {
			t.Errorf("done at %v, want %v", got.done, row.want)
		}
	}
}

func TestUnreachedQuotaHasNoEffect(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawSteady(t, 3)
		want, got := &recorder{}, &recorder{}
		if rapid.Bool().Draw(t, "fair") {
			fair := fairqueue.Options{Quantum: rapid.Int64Range(1, 300).Draw(t, "quantum")}
			s.runFair(t, 3, &fair, want)
			s.config.Quota = quotas(tenancy.Quota{Rate: 1e12, Burst: 1e6})
			s.runFair(t, 3, &fair, got)
		} else {
			s.run(t, 5, want)
			s.config.Quota = quotas(tenancy.Quota{Rate: 1e12, Burst: 1e6})
			s.runFair(t, 3, nil, got)
		}
		if !slices.Equal(got.begun, want.begun) || !slices.Equal(got.done, want.done) || !slices.Equal(got.slots, want.slots) {
			t.Fatalf("done at %v, without a quota at %v", got.done, want.done)
		}
	})
}

// A fair server must not start a record before its admission, or idle while admitted records wait.
// Batch sizes and calls to Advance must not matter.
func TestQuotaProperties(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawSteady(t, 3)
		s.config.Speeds, s.config.Stops, s.config.Threads = nil, nil, sim.PerPartition
		quota := tenancy.Quota{Rate: rapid.Int64Range(1e6, 1e8).Draw(t, "rate"), Burst: rapid.Int64Range(1, 5).Draw(t, "burst")}
		s.config.Quota = quotas(quota)
		fair := fairqueue.Options{Quantum: rapid.Int64Range(1, 300).Draw(t, "quantum")}
		got, again := &recorder{}, &recorder{}
		s.runFair(t, 1, &fair, got)
		s.runFair(t, 7, &fair, again)
		if !slices.Equal(got.begun, again.begun) || !slices.Equal(got.done, again.done) {
			t.Fatalf("completion times %v, with another batch size %v", got.done, again.done)
		}
		for slot := range s.config.Layout.Slots() {
			buckets, free := map[int32]*tenancy.Bucket{}, int64(0)
			var in, begun []int64
			work := map[int64]int64{}
			for i, at := range s.slots {
				if int(at) != slot {
					continue
				}
				tenant := s.batch.Tenant[i]
				if buckets[tenant] == nil {
					buckets[tenant] = tenancy.NewBucket(quota)
				}
				admitted := buckets[tenant].Wait(s.batch.Time[i], 1)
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
