package tenancy

import (
	"testing"

	"gotest.tools/v3/assert"
)

// TestQuotas covers delay, rejection and records without a tenant.
func TestQuotas(t *testing.T) {
	q := Quotas{Default: Quota{10, 1}, ByTenant: map[int32]Quota{1: {0.5, 2}, 2: {}}}
	for _, row := range []struct {
		reject   bool
		tenant   int32
		at       int64 // admission time of the last accepted record
		accepted int
	}{
		{false, 0, 200_000_000, 3}, {false, -1, 0, 3}, {false, 1, 2 * second, 3}, {false, 2, 0, 3},
		{true, 0, 0, 1}, {true, -1, 0, 3}, {true, 1, 0, 2}, {true, 2, 0, 3},
	} {
		q.Reject = row.reject
		a, err := q.Admission()
		if err != nil {
			t.Fatal(err)
		}
		accepted, last := 0, int64(0)
		for range 3 {
			at, ok := a.Admit(row.tenant, 0, 1)
			if ok {
				accepted, last = accepted+1, at
			}
		}
		if accepted != row.accepted || last != row.at {
			t.Errorf("%+v: %d accepted, the last at %d", row, accepted, last)
		}
	}
	q.ByTenant[1] = Quota{Rate: 1}
	_, err := q.Admission()
	assert.ErrorContains(t, err, "tenant 1: quota burst of 0")
	q = Quotas{Default: Quota{Rate: -1}}
	if _, err := q.Admission(); err == nil {
		t.Error("accepted a negative quota")
	}
}

func TestZeroQuotaIsUnlimited(t *testing.T) {
	a, err := Quotas{Reject: true}.Admission()
	assert.NilError(t, err)
	at, ok := a.Admit(0, 7, 1e9)
	assert.Check(t, ok && at == 7)
}
