package words

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
)

// HeldBack says whom some quotas hold back, and whether those tenants ever catch up. It is empty if there are none.
//
//	The quotas hold back only org40, to 422 records/s, so 13% of the traffic waits. At this rate, org40 never catches up.
func HeldBack(q *metrics.Quotas) string {
	held := q.HeldBack()
	if held == nil {
		return ""
	}
	waiting := units.FormatPercent(q.HeldBackShare)
	if len(held) > 1 {
		return fmt.Sprintf("The quotas hold back %s, so %s of the traffic waits. %s", Tenants(held), waiting, catchingUp(held))
	}
	quota := units.Rate{PerSecond: held[0].Rate, Bytes: q.Bytes}.InWords()
	return fmt.Sprintf("The quotas hold back only %s, to %s, so %s of the traffic waits. %s", Tenants(held), quota, waiting, catchingUp(held))
}

func catchingUp(held []metrics.TenantQuota) string {
	behind := slices.DeleteFunc(slices.Clone(held), metrics.TenantQuota.CatchesUp)
	switch len(behind) {
	case 0:
		return "If all of those records can wait, the backlog drains after the peak."
	case 1:
		return fmt.Sprintf("At this rate, %s never catches up.", Tenants(behind))
	case len(held):
		return "At this rate, those tenants never catch up."
	}
	return fmt.Sprintf("At this rate, %s never catch up.", Tenants(behind))
}

// Tenants names one tenant or more, as in "org0 and org7", or "org0, org7 and 3 other tenants".
func Tenants(list []metrics.TenantQuota) string {
	named := 2                     // More would take a sentence to another line.
	if list[0].Tenant.Rank() > 0 { // A rank takes several words.
		named = 1
	}
	var names []string
	for _, t := range list[:min(named, len(list))] {
		names = append(names, Name(t.Tenant))
	}
	if len(list) > named {
		names = append(names, units.Plural(len(list)-named, "other tenant"))
	}
	return Series(names, "and")
}
