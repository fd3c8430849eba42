package main

import (
	"slices"
	"strings"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/plancmd"
	"github.com/keyspread/keyspread/reports/document"
)

func reviewOnTwelve(t *testing.T, args string) *plancmd.File {
	t.Helper()
	return reviewOf(t, "testdata/faults/%s -p 12 --consumer-rate 1k/s", args)
}

func aboutTenants(f *plancmd.File) string {
	sections := plancmd.Review(&plancmd.ReviewPage{File: f}).Sections
	i := slices.IndexFunc(sections, func(s *document.Document) bool { return s.Title == "Tenants" })
	return strings.Join(sections[i].Summary, " ")
}

func TestReviewHasARateForEachLargeTenant(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	f := reviewOnTwelve(t, "accounts.csv --rate 7k/s")
	for _, want := range []string{
		"12 tenants have their own, such as: 3,890 records/s for org0", "default quota is 247 records/s", "A plan with only quotas saves these rates",
	} {
		assert.Check(t, is.Contains(aboutTenants(f), want))
	}
	s := f.Evidence.Tenants.Surge
	for _, tenant := range s.Quotas.Tenants {
		assert.Check(t, !tenant.HeldBack && tenant.SurgeUtilisation <= 0.9, tenant.Tenant.Reveal())
	}
	saved := reviewOnTwelve(t, "accounts.csv --rate 7k/s --choice quota").Plan
	assert.Check(t, saved.Others.Rate == s.Quotas.Default && len(saved.Tenants) == len(s.Quotas.Tenants))
	for _, tenant := range s.Quotas.Tenants {
		assert.Equal(t, saved.Tenants[tenant.Tenant.Reveal()].Rate, tenant.Rate)
	}
	quota := s.Results[1]
	assert.Check(t, scalar.EqualWithinAbs(quota.Utilisation, 0.9, 0.005) && *quota.DelayedTenants == 0, quota.Utilisation)
}

func TestReviewBlamesTheNoisyTenantAndNotTheLargest(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	importer := aboutTenants(reviewOnTwelve(t, "importer.csv --rate 6k/s"))
	assert.Check(t, is.Contains(importer, "The load of org40 delays 36 other tenants."))
	assert.Check(t, is.Contains(importer, "422 records/s for org40"))

	// The plan removes this overload, so the rates are for another topic than today's.
	customer := aboutTenants(reviewOnTwelve(t, "customer.csv --rate 7650/s"))
	assert.Check(t, is.Contains(customer, "The load of bot delays"))
	assert.Check(t, is.Contains(customer, "These rates fit only key hashing on"))
}
