package plancmd

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/steps"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
)

// tenants returns nil unless the plan has been reviewed, and its traffic has tenants.
func (v planView) tenants() *plan.TenantReview {
	if v.Evidence == nil {
		return nil
	}
	return v.Evidence.Tenants
}

// tenantVerdicts answers both questions about tenants in a few sentences each. It is nil without tenants.
func (v planView) tenantVerdicts() []string {
	if v.tenants() == nil {
		return nil
	}
	choice, reason := v.keyChoice()
	return words.NonEmpty([]string{words.Join(" ", choice, reason), v.surgeVerdict()})
}

// tenantNews returns those of the tenantVerdicts that bear on the recommendation. The review has them all.
func (v planView) tenantNews() (news []string) {
	r := v.tenants()
	if r == nil {
		return nil
	}
	// An existing topic has its key, so the comparison with the tenant matters only if that key does not work.
	if v.Today == nil || r.ByUser == nil || r.ByUser.Plan == nil {
		choice, reason := v.keyChoice()
		news = append(news, words.Join(" ", choice, reason))
	}
	if r.Surge != nil && v.surgesOnPlan() {
		news = append(news, v.surgeVerdict())
	}
	return news
}

// tenantSummary is like tenantVerdicts in two lines, so that the first screen of a review keeps its chart.
func (v planView) tenantSummary() string {
	r := v.tenants()
	if r == nil {
		return ""
	}
	key, _ := v.keyChoice()
	s := r.Surge
	if s == nil {
		return key
	}
	surge := "a surge of " + largestTenant(r)
	if !v.surgesOnPlan() {
		surge = "with plain hashing, " + surge
	}
	if delayedIn(s.Unprotected) == 0 {
		return words.Join(" ", key, sentences(surge+" would delay no other tenant"))
	}
	surge += " would delay " + v.delayedTenants(s.Unprotected)
	if i := slices.IndexFunc(s.Protections, func(p *bench.Result) bool { return delayedIn(p) == 0 }); i >= 0 {
		surge += ", but not with " + protectionName(s.Protections[i].Strategy) // The section has the others.
	}
	return words.Join(" ", key, sentences(surge))
}

// keyChoice compares keying by user with keying by tenant. Both sentences can be empty.
func (v planView) keyChoice() (choice, reason string) {
	r := v.tenants()
	if r.ByUser == nil {
		return "", ""
	}
	user, tenant := r.ByUser.Plan, r.ByTenant.Plan
	needs := fmt.Sprintf("%s needs %s times what one %s can do", largestTenant(r),
		units.FormatNumber(units.Round(r.ByTenant.Largest.Rate/v.Demand.ConsumerRate, 2)), v.worker())
	byUser := "Key by user"
	if v.Generated == nil { // Recorded keys can be anything, such as orders.
		byUser = "Keep the present key"
	}
	switch {
	case user == nil && tenant == nil:
		return "", fmt.Sprintf("Keying by tenant would not help, because %s.", needs)
	case tenant == nil && r.ByTenant.Largest.Rate <= v.Demand.ConsumerRate: // Another count might work.
		return byUser + ".", fmt.Sprintf("Keying by tenant does not work on %s.", v.countName(user.Partitions))
	case tenant == nil:
		return byUser + ".", fmt.Sprintf("Keying by tenant does not work, because %s.", needs)
	case user == nil:
		return "Only the tenant works as the key.", ""
	case r.NoTenantShare >= 0.001: // Less would be shown as <0.1%, and can be a rounding error.
		return byUser + ".", fmt.Sprintf("Keyed by tenant, the %s of the traffic that has no tenant would lose its order.",
			units.FormatPercent(r.NoTenantShare))
	case tenant.Choice.Reorders():
		return byUser + ".", fmt.Sprintf("Keying by tenant would not keep a large tenant in order, because %s.", needs)
	case tenant.Cost > user.Cost+1: // Less than a consumer is no reason to prefer a key.
		return byUser + ", unless a tenant's records must stay in order.",
			"Keying by tenant takes " + planWords(tenant, v.limit()) + "."
	}
	return "Keying by tenant costs no more on this count.", "It also keeps each tenant's records in order."
}

// surgeVerdict says whom a surge of the largest tenant delays, and what contains it.
func (v planView) surgeVerdict() string {
	r := v.tenants()
	s := r.Surge
	if s == nil {
		return ""
	}
	name := largestTenant(r)
	cause := fmt.Sprintf("A surge of %s to %s times its peak", name, units.FormatNumber(s.Factor))
	switch {
	case s.Factor == 1:
		cause = "The present peak of " + name
	case s.OverloadFactor > 1 && roundDown(s.OverloadFactor) == 1:
		cause = fmt.Sprintf("Almost any growth of %s overloads a consumer. A surge to %s times its peak",
			name, units.FormatNumber(s.Factor))
	case s.OverloadFactor > 1:
		cause = fmt.Sprintf("Beyond %s times its peak, %s overloads a consumer. A surge to %s times",
			units.FormatNumber(roundDown(s.OverloadFactor)), name, units.FormatNumber(s.Factor))
	}
	if !v.surgesOnPlan() {
		cause = fmt.Sprintf("Suppose plain hashing with %s. %s", surgedGroup(s), cause)
	}
	var anyway string
	if s.OthersOverload {
		anyway = "Other tenants also overload a consumer by themselves."
	}
	if delayedIn(s.Unprotected) == 0 {
		return words.Join(" ", cause+" would delay no other tenant.", anyway)
	}
	var containing, failing words.Clauses
	for _, p := range s.Protections {
		containing.Add(delayedIn(p) == 0, "%s", protectionName(p.Strategy))
		failing.Add(delayedIn(p) > 0, "%s", protectionName(p.Strategy))
	}
	contain, fail := "no protection would contain that on this topic", ""
	if containing != nil {
		contain = containing.String() + " would contain that"
	}
	if len(containing) > 1 {
		contain = containing.String() + " would each contain that"
	}
	if containing != nil && failing != nil {
		fail = failing.String() + " would not"
	}
	return words.Join(" ", sentences(fmt.Sprintf("%s would delay %s", cause, v.delayedTenants(s.Unprotected)), contain, fail),
		anyway)
}

func surgedGroup(s *plan.Surge) string {
	return steps.GroupOf(&plan.Proposal{Consumers: s.Consumers, Threads: s.Threads})
}

// surgesOnPlan reports whether the surge was simulated on the recommendation itself.
func (v planView) surgesOnPlan() bool {
	return v.best.Feasible && v.best.Remedy() == ""
}

func delayedIn(r *bench.Result) int { return *cmp.Or(r.DelayedTenants, new(0)) }

func (v planView) delayedTenants(r *bench.Result) string {
	others := v.tenants().Tenants - 1
	switch n := delayedIn(r); {
	case others == 1:
		return "the other tenant"
	case n < others:
		return fmt.Sprintf("%s of the %s", units.FormatNumber(float64(n)), units.Plural(others, "other tenant"))
	}
	return "all " + units.Plural(others, "other tenant")
}

// protectionName names a protection in a sentence, with the size that somebody would have to set up.
func protectionName(s strategy.Strategy) string {
	switch s := s.(type) {
	case *strategy.Quota:
		return "a quota of " + s.Rate.Format()
	case *strategy.FairQueue:
		return "a fair queue"
	case *strategy.Dedicated:
		return units.Plural(s.Consumers, "dedicated consumer")
	case *strategy.PerTenant:
		return "per-tenant partitions"
	}
	return "shuffle sharding"
}

// tenantSection has the evidence for [planView.tenantVerdicts]. It is nil without tenants.
func (v planView) tenantSection() *reports.Document {
	r := v.tenants()
	if r == nil {
		return nil
	}
	s := &reports.Document{Title: "Tenants"}
	s.Summarize("The largest of %s%s has %s of the traffic at its peak.",
		units.Plural(r.Tenants, "tenant"), aside(r.Largest), units.FormatPercent(r.Largest.Share))
	s.Summary = append(s.Summary, words.Join(" ", v.tenantVerdicts()...))
	if r.ByUser != nil {
		keys := s.Table("")
		finer := "user"
		if v.Generated == nil {
			finer = "present key"
		}
		keys.Add(v.keyingRow(finer, r.ByUser)...)
		keys.Add(v.keyingRow("tenant", r.ByTenant)...)
	}
	surge := r.Surge
	if surge == nil {
		return s
	}
	protections := s.Table("")
	protections.Add(v.protectionRow("none", surge.Unprotected)...)
	for _, p := range surge.Protections {
		protections.Add(v.protectionRow(strategy.Label(p.Strategy), p)...)
	}
	s.Basis = fmt.Sprintf("%s A tenant is delayed if one of its keys goes to an overloaded consumer, or if it exceeds its quota. "+
		"Each protection is sized for the traffic before the surge. A quota holds each tenant's excess back at the producers. "+
		"A fair queue lets tenants take turns, but only until a lasting surge has filled its buffer. "+
		"Dedicated consumers are added for the largest tenant, with a topic of its own. "+
		"Per-tenant partitions are taken from this topic for large tenants, here without quotas, and can be too few "+
		"even before the surge; a per-tenant plan has enough of them. "+
		"Shuffle sharding limits each tenant to %d partitions, which a large tenant overloads sooner. "+
		"In the surge, the largest tenant's own records can wait under any protection.",
		v.surgeBasis(), strategy.DefaultShardSize)
	return s
}

func (v planView) keyingRow(key string, k *plan.Keying) reports.Row {
	name, needs, order := cell.Text("key", key), cell.Text("plan", "none fits"), "none"
	if k.Planned {
		name.Gloss = "as reviewed"
	}
	needs.Tone = reports.Overloaded
	if k.Plan != nil {
		needs = cell.Text("plan", planWords(k.Plan, v.limit()))
		order = "each " + key
	}
	if k.Plan != nil && !k.Plan.KeepsOrder {
		order = "not the hot keys"
		if k.Plan.Containment != nil {
			order = "not the moved keys"
		}
	}
	return reports.Row{
		name, cell.Count("keys", k.Keys), cell.Share("largest key", k.Largest.Share),
		cell.Utilisation("its load on a "+v.worker(), k.Largest.Rate/v.Demand.ConsumerRate, v.limit()),
		needs, cell.Text("keeps the order of", order),
	}
}

func (v planView) protectionRow(name string, r *bench.Result) reports.Row {
	verdict := cell.Text("verdict", "others are delayed")
	verdict.Tone = reports.Overloaded
	if delayedIn(r) == 0 {
		verdict = cell.Text("verdict", "contained")
		verdict.Tone = reports.Fine
	}
	var own *float64
	isLargest := func(l bench.TenantLoad) bool { return l.Tenant == v.tenants().Largest.Key }
	if i := slices.IndexFunc(r.TenantLoads, isLargest); i >= 0 {
		own = r.TenantLoads[i].LatencyP99Seconds
	}
	return reports.Row{
		cell.Text("protection", name), verdict, cell.Count("delayed tenants", delayedIn(r)),
		cell.Seconds("their worst p99", r.TenantP99MaxSeconds), cell.Seconds("p99 of the largest", own),
	}
}

func (v planView) surgeBasis() string {
	r := v.tenants()
	return fmt.Sprintf("Simulated on %s: %s sends %s for %s.", v.countName(r.Surge.Partitions),
		largestTenant(r),
		v.rate(units.Round(r.Largest.Rate*r.Surge.Factor, 2)), units.FormatSeconds(r.Surge.Unprotected.DurationSeconds))
}

func (v planView) tenantChart() *reports.Chart {
	r := v.tenants()
	if r == nil || r.Surge == nil || delayedIn(r.Surge.Unprotected) == 0 {
		return nil
	}
	c := layout.NewTenantChart("", v.surgeBasis())
	layout.AddTenantLatency(c, "no protection", r.Surge.Unprotected, "")
	peak := "its peak"
	if r.Surge.Factor != 1 {
		peak = units.FormatNumber(r.Surge.Factor) + " times its peak"
	}
	c.Title = fmt.Sprintf("At %s, the largest tenant delays %s", peak, v.delayedTenants(r.Surge.Unprotected))
	if r.Surge.OthersOverload {
		c.Subtitle += " Other tenants also overload a consumer by themselves."
	}
	var best *bench.Result
	for _, p := range r.Surge.Protections {
		var tone reports.Tone
		if delayedIn(p) == 0 && !r.Surge.OthersOverload {
			tone = reports.Fine
			best = cmp.Or(best, p)
		}
		layout.AddTenantLatency(c, strategy.Label(p.Strategy), p, tone)
	}
	if best != nil {
		c.Title += ", but none with " + protectionName(best.Strategy)
	}
	return c
}
