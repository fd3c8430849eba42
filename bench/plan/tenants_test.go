package plan_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/partition/keytable"
)

// tenantKeys splits each tenant's record count into keys with 1 to 7 records.
func tenantKeys(t testing.TB, records ...int64) *keytable.Table {
	keys, names := new(keytable.Table), []string{""}
	for tenant := range records {
		names = append(names, fmt.Sprint("tenant-", tenant))
	}
	keys.SetTenants(names)
	for tenant, left := range records {
		for i := int64(1); left > 0; i++ {
			n := min(left, 1+i%7)
			if _, err := keys.Add(fmt.Appendf(nil, "%d/%d", tenant, i), n, 0, tenant+1); err != nil {
				t.Fatal(err)
			}
			left -= n
		}
	}
	return keys
}

// Under the deployed plan, no partition may exceed its limit, or 90% if an unlisted tenant sends its whole quota there.
func TestAdviseTenants(t *testing.T) {
	seeds := uint64(20)
	if testmode.Quick() {
		seeds = 6
	}
	for seed := range seeds {
		random := rand.New(rand.NewPCG(seed, 5))
		var records []int64
		for range 2 + random.IntN(10) {
			records = append(records, 1+random.Int64N(400))
		}
		for range random.IntN(4) {
			records = append(records, 3000+random.Int64N(17000))
		}
		keys := tenantKeys(t, records...)
		total, _ := keys.Total()
		d := plan.Demand{By: placement.Records, PeakRate: float64(total), ConsumerRate: 2500, Utilisation: 0.8,
			MaxPartitions: 500, Choice: plan.PerTenant}
		d.Partitions = int(seed % 2 * 7)
		a, err := adviseBriefly(context.Background(), &traffic.Traffic{Keys: keys}, java(t), d)
		if err != nil {
			t.Fatal(err)
		}
		if !a.Plans[0].Feasible {
			t.Fatalf("not feasible: %s", a.Plans[0].Obstacle)
		}

		text, err := json.Marshal(a.Routing)
		if err != nil {
			t.Fatal(err)
		}
		file, err := deploy.Load(bytes.NewReader(text))
		if err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
		loads, err := routedLoads(file, keys)
		if err != nil {
			t.Fatal(err)
		}
		const upper = 2000 * (1 + 1e-6)
		if heaviest := slices.Max(loads); heaviest > upper || heaviest < 0.999*a.Plans[0].HottestRate ||
			heaviest > 1.001*a.Plans[0].HottestRate {
			t.Errorf("the busiest partition receives %g (limit 2000), planned %g", heaviest, a.Plans[0].HottestRate)
		}
		shared := file.Partitions
		for _, own := range file.Tenants {
			shared -= own.Partitions
		}
		if noisy := slices.Max(loads[:shared]) + file.Others.Rate; noisy > upper*90/80 {
			t.Errorf("a small tenant can raise a partition's load to %g", noisy)
		}
		for tenant, n := range records {
			name := fmt.Sprint("tenant-", tenant)
			if quota, limited := file.Quota(name); !limited || quota.Rate < float64(n*12/10) {
				t.Errorf("%s sends %d/s but has quota %+v", name, n, quota)
			}
			if own := file.Tenants[name]; (own.Partitions > 0) != (n >= 1000) {
				t.Errorf("%s sends %d/s and has %d dedicated partitions", name, n, own.Partitions)
			}
		}
		assertFitsOwnInput(t, a, &traffic.Traffic{Keys: keys})
		if t.Failed() {
			t.Fatalf("random seed %d: %s", seed, text)
		}
	}
}

func TestAdviseTenantsErrors(t *testing.T) {
	d := plan.Demand{By: placement.Records, PeakRate: 10_000, ConsumerRate: 2500, Utilisation: 0.8, MaxPartitions: 500,
		Choice: plan.PerTenant}
	_, err := adviseBriefly(context.Background(), &traffic.Traffic{Keys: weighted(t, users(100))}, java(t), d)
	if err == nil || !strings.Contains(err.Error(), "the keys have no tenants") {
		t.Errorf("error %v", err)
	}
	whale := tenantKeys(t, 500, 1)
	if _, err := whale.Add([]byte("whale"), 5000, 0, 2); err != nil {
		t.Fatal(err)
	}
	a, err := adviseBriefly(context.Background(), &traffic.Traffic{Keys: whale}, java(t), d)
	if err != nil {
		t.Fatal(err)
	}
	if p := a.Plans[0]; p.Obstacle != plan.KeyTooLarge || a.Oversized.Key.Reveal() != "whale" || a.Routing != nil {
		t.Errorf("a key larger than a partition: %+v", p)
	}
}
