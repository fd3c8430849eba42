package plancmd

import (
	"cmp"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports/wording"
)

// This file words keys and tenants that may be generated. A reader would look for user-0 in vain, so such a key is
// called by its rank.

// markGenerated notes which names in a plan the generator of the traffic has made up.
// It must run before the names are redacted. The traffic may be nil.
func (f *File) markGenerated(t *traffic.Traffic) {
	if t != nil && t.Origin != nil {
		f.markNames(t.Origin)
	}
	if r := f.Routing; r != nil { // The planner has marked the routing.
		f.NeedsNames = r.InventedNames
	}
}

// markNames handles the names that, unlike those of hot keys, the planner has not marked.
func (f *File) markNames(o *traffic.Origin) {
	stated := func(n partition.Name) bool {
		return slices.ContainsFunc(o.Traffic.Hot, func(k traffic.HotKey) bool { return k.Key == n.Reveal() })
	}
	for i, found := range f.Findings {
		namesKey := found.Code == finding.SuspectKey || found.Code == finding.HotKeysChange
		if namesKey && o.HasGeneratedKeys() && !stated(found.Name) {
			f.Findings[i].Name = partition.Name{}
		}
	}
	if o.Traffic.Tenants.Count == 0 { // Any tenants are those of recorded keys.
		return
	}
	for i, pool := range f.Plans[0].Pools {
		if !pool.Tenant.IsZero() && !stated(pool.Tenant) {
			f.GeneratedPools = append(f.GeneratedPools, i)
		}
	}
	if q := f.Plans[0].Quotas; q != nil {
		byPeak := slices.SortedStableFunc(slices.Values(q.Tenants), func(a, b metrics.TenantQuota) int { return cmp.Compare(b.Peak, a.Peak) })
		ranks := map[partition.Name]int{} // An overloaded topic can list every tenant, so a search for each would be slow.
		for i, t := range byPeak {
			ranks[t.Tenant] = 1 + i
		}
		for i, t := range q.Tenants {
			if !stated(t.Tenant) {
				q.Tenants[i].Tenant = t.Tenant.Generated(ranks[t.Tenant])
			}
		}
	}
	if r := (tenants{f.view()}).review(); r != nil {
		r.Largest.Invented = !stated(r.Largest.Key)
	}
}

// keyNames names the largest keys of a topic in a sentence, as in "key bot-1", "bot-1 and 2 other keys" or "the 3
// largest keys".
func keyNames(keys ...plan.HotKey) string {
	named := slices.DeleteFunc(slices.Clone(keys), func(k plan.HotKey) bool { return k.Invented })
	switch {
	case len(named) == 0 && len(keys) == 1:
		return "the largest key"
	case len(named) == 0:
		return "the " + units.Plural(len(keys), "largest key")
	case len(keys) == 1:
		return wording.TheKey(keys[0].Key)
	case len(keys) == 2 && len(named) == 2:
		return wording.Name(keys[0].Key) + " and " + wording.Name(keys[1].Key)
	}
	return wording.Name(named[0].Key) + " and " + units.Plural(len(keys)-1, "other key")
}

// everyKeyName is like keyNames, but names as many real keys as fit a line or two.
func everyKeyName(keys []plan.HotKey) string {
	const most = 6
	if len(keys) <= 2 || len(keys) > most || slices.ContainsFunc(keys, func(k plan.HotKey) bool { return k.Invented }) {
		return keyNames(keys...)
	}
	var names []string
	for _, k := range keys {
		names = append(names, wording.Name(k.Key))
	}
	return wording.Series(names, "and")
}

// keyCount is like keyNames, but only counts real keys.
func keyCount(keys []plan.HotKey) string {
	if len(keys) > 0 && keys[0].Invented {
		return keyNames(keys...)
	}
	return units.Plural(len(keys), "hot key")
}

// aside returns a real name between commas, to follow words such as "the largest key".
func aside(k plan.HotKey) string {
	if k.Invented {
		return ""
	}
	return ", " + wording.Name(k.Key) + ","
}

func largestTenant(r *plan.TenantReview) string {
	if r.Largest.Invented {
		return "The largest tenant"
	}
	return "Tenant " + wording.Name(r.Largest.Key)
}

// keyLabel names a key in a table. The ranking has the largest keys, in order.
func keyLabel(key partition.Name, ranking []plan.HotKey) string {
	switch i := slices.IndexFunc(ranking, func(k plan.HotKey) bool { return k.Key.Equal(key) }); {
	case i >= 0 && ranking[i].Invented:
		return wording.ByRank(i+1, "key")
	case i < 0 && slices.ContainsFunc(ranking, func(k plan.HotKey) bool { return k.Invented }):
		return "a hot key"
	}
	return words.NameInCell(key)
}

// poolLabel names the tenants of the i-th pool of the best plan.
func (v details) poolLabel(i int) string {
	pool := v.best.Pools[i]
	switch {
	case pool.Tenant.Reveal() == "":
		return units.Plural(pool.Tenants, "other tenant") + " together"
	case !slices.Contains(v.GeneratedPools, i):
		return pool.Tenant.Reveal()
	}
	rank := 1
	for j, other := range v.best.Pools {
		if !other.Tenant.IsZero() && (other.Rate > pool.Rate || other.Rate == pool.Rate && j < i) {
			rank++
		}
	}
	return wording.ByRank(rank, "tenant")
}
