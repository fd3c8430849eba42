package dedupsim

import (
	"testing"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

func TestOutageOfOneTier(t *testing.T) {
	for _, row := range []struct {
		tier       string
		policy     dedup.FailurePolicy
		waits      bool
		duplicates bool
	}{
		{TierHot, dedup.DurableOnly, false, false},
		{TierHot, dedup.FailOpen, false, false},
		{TierHot, dedup.FailClosed, true, false},
		{TierDurable, dedup.DurableOnly, true, false},
		{TierDurable, dedup.FailClosed, true, false},
		{TierDurable, dedup.FailOpen, false, true},
		{TierAll, dedup.DurableOnly, true, false},
		{TierAll, dedup.FailOpen, false, true},
	} {
		for _, claims := range []string{ClaimsHot, ClaimsDurable} {
			if claims == ClaimsHot && row.policy == dedup.DurableOnly {
				continue // invalid combination
			}
			p := plain()
			p.Claims = claims
			p.ProcessingTime = 2 * tick // so that some effects are running when the outage starts
			p.Messages, p.Rate, p.Redelivered, p.Delay = 3000, 5, 0.3, Delay{"fixed", []Duration{50 * tick}}
			p.TTL, p.FailurePolicy = 20*tick, row.policy
			p.Outage = &StoreOutage{From: 200 * tick, Until: 300 * tick, Tier: row.tier}
			r := simulate(t, p)
			if (r.Outage.Backlog > 0) != row.waits || (r.MissedDuplicates > 0) != row.duplicates {
				t.Errorf("%s tier down, %s, claims %s: backlog %d, %d duplicates: %+v", row.tier, row.policy, claims, r.Outage.Backlog, r.MissedDuplicates, r.Reasons)
			}
			if !row.duplicates && r.Once != r.Effects {
				t.Errorf("%s tier down, %s, claims %s: %d of %d once, %d lost, %d stuck", row.tier, row.policy, claims, r.Once, r.Effects, r.Lost, r.Stuck)
			}
			for _, why := range r.Reasons {
				if why.Reason != "outage" && why.Reason != "unrecorded" {
					t.Errorf("%s tier down, %s, claims %s: %+v", row.tier, row.policy, claims, why)
				}
			}
		}
	}
}
