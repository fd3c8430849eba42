package deploy_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/tenancy"
)

const tenantPlan = `{"schema":"keyspread/plan/v1","client":"java","partitions":12,
	"tenants":{"acme":{"partitions":3,"rate":700,"burst":900},"zeta":{"partitions":1},"small":{"rate":5,"burst":5}},
	"otherTenants":{"rate":50,"burst":60},"quotaBy":"records"}`

// TestPlanTenants checks that tenants get the last partitions in name order.
func TestPlanTenants(t *testing.T) {
	p, err := deploy.Load(strings.NewReader(tenantPlan))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.Partitioner(deploy.Options{}); err == nil || !strings.Contains(err.Error(), "Options.Tenant") {
		t.Errorf("got error %v, want one about Options.Tenant", err)
	}
	partitioner, err := p.Partitioner(deploy.Options{
		Tenant: func(r *kgo.Record) string { return string(r.Headers[0].Value) },
	})
	if err != nil {
		t.Fatal(err)
	}
	tp := partitioner.ForTopic("t")
	java := client(t, "java")
	for tenant, own := range map[string]struct{ first, partitions int }{
		"acme": {8, 3}, "zeta": {11, 1}, "small": {0, 8}, "": {0, 8},
	} {
		reached := map[int]bool{}
		for _, key := range []string{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j"} {
			r := &kgo.Record{Key: []byte(key), Headers: []kgo.RecordHeader{{Key: "tenant", Value: []byte(tenant)}}}
			got := tp.Partition(r, 12)
			reached[got] = true
			if home, _ := java.Place([]byte(key), own.partitions).Partition(); got != own.first+home {
				t.Errorf("%s of %q is on %d, want %d", key, tenant, got, own.first+home)
			}
			if got < own.first || got >= own.first+own.partitions {
				t.Errorf("%s of %q is on %d, outside of its partitions", key, tenant, got)
			}
		}
		if tenant == "acme" && len(reached) != 3 {
			t.Errorf("acme uses %d partitions, want 3", len(reached))
		}
	}
	for tenant, want := range map[string]tenancy.Quota{
		"acme": {Rate: 700, Burst: 900}, "zeta": {}, "small": {Rate: 5, Burst: 5}, "new": {Rate: 50, Burst: 60},
	} {
		if got, limited := p.Quota(tenant); got != want || limited != (want.Rate > 0) {
			t.Errorf("the quota of %s is %+v (%v), want %+v", tenant, got, limited, want)
		}
	}
}

func TestProducersDivideAQuota(t *testing.T) {
	const quotas = `"tenants":{"big":{"rate":80,"burst":8}},"otherTenants":{"rate":0.5,"burst":1},"quotaBy":`
	for _, row := range []struct {
		unit, tenant string
		producers    int
		want         time.Duration // for ten records of 100 bytes
	}{
		{`"records"`, "big", 1, 25 * time.Millisecond},
		{`"records"`, "big", 4, 400 * time.Millisecond},
		{`"records"`, "new", 4, 72 * time.Second},
		{`"bytes"`, "big", 4, 45 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, err := deploy.Load(strings.NewReader(planWith(quotas + row.unit)))
			assert.NilError(t, err)
			throttle, err := p.Throttle("orders", row.producers, time.Second)
			assert.NilError(t, err)
			start := time.Now()
			for range 10 {
				assert.NilError(t, throttle.Submit(row.tenant, 100, func(err error) { assert.Check(t, err) }))
			}
			assert.NilError(t, throttle.Close(t.Context()))
			assert.Equal(t, time.Since(start).Round(time.Microsecond), row.want, "%+v", row)
		})
	}
}

func TestPlanTenantErrors(t *testing.T) {
	for _, row := range []struct{ old, new, want string }{
		{`"partitions":3`, `"partitions":11`, "12 of 12 partitions are dedicated"},
		{`"partitions":3`, `"partitions":-3`, `tenants["acme"]: -3 partitions`},
		{`"burst":900`, `"burst":0`, `tenants["acme"]: quota burst of 0`},
		{`"quotaBy":"records"`, `"quotaBy":"years"`, `quotaBy is "years"`},
		{`"otherTenants":{`, `"otherTenants":{"partitions":2,`, "remove otherTenants.partitions"},
		{`"quotaBy"`, isolatedField + `,"quotaBy"`, "cannot be combined"},
	} {
		_, err := deploy.Load(strings.NewReader(strings.Replace(tenantPlan, row.old, row.new, 1)))
		if err == nil || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s: error %v, want %s", row.new, err, row.want)
		}
	}
}
