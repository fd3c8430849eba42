package bench

import (
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/strategy"
)

// This file warns of what the metrics of a run do not show about its strategy.

// checkEffect reports a strategy, or a part of it, that changed nothing.
//
// Its result would otherwise look like evidence that the strategy does not help, when it was never put to work.
func checkEffect(r *Result, d *deployment, quota *quotaStats, s *engine.Sim, m *medians) {
	addIf := func(applies bool, part finding.Variant) {
		if applies {
			r.add(finding.Finding{Code: finding.NoEffect, Variant: part})
		}
	}
	resizesGroup := slices.ContainsFunc(d.experiment.Changes, func(c Change) bool { return c.Consumers > 0 })
	addIf(resizesGroup && d.config.ParallelPartitions, finding.OfGroupSize)
	if r.Records == 0 || !shouldDiffer(d.strategy) {
		return
	}
	noHotKey := r.HotKeys != nil && *r.HotKeys == 0
	throttled := quota != nil && quota.total() != collect.ThrottleStats{}
	addIf(noHotKey && !finding.Has(r.Findings, finding.HotKeysUndetected), finding.OfHotKeyHandling)
	if !d.producers.rerouted && !throttled && !s.Reordered() {
		// Quotas that nobody exceeds are what a healthy topic should have, and no mistake in their parameters.
		addIf(quota != nil, finding.OfQuota)
		movesOtherKeySets := m != nil && m.cost != nil && m.cost.RecordsMoved > 0 // The result shows the effect on those.
		addIf(quota == nil && !noHotKey && !movesOtherKeySets && !changesConsumers(d.strategy), finding.OfStrategy)
		return
	}
	addIf(quota != nil && !throttled, finding.OfQuota)
	addIf(d.config.Fair != nil && !s.Reordered(), finding.OfFairQueue)
	addIf(d.producers.rerouted && len(s.Servers()) == 1 && d.experiment.Group.Threads <= 1, finding.OfRouting)
}

// checkSharedKeys reports the keys whose tenants the strategy routes, delays or schedules separately. The ordering
// metrics can miss that: a short run may have no overtaking, and they start after a quota at the producers.
func checkSharedKeys(r *Result, d *deployment) {
	_, byTenant := d.strategy.(strategy.TenantPolicy)
	if !byTenant || d.stream.Entities() > 0 { // With entities, order matters only within a user or a tenant.
		return
	}
	var shared int64
	for key := range d.stream.keys.Len() {
		if _, oneTenant := d.stream.tenants.Owner(key); !oneTenant {
			shared++
		}
	}
	if shared > 0 {
		r.add(finding.Finding{Code: finding.ReordersSharedKeys, Count: shared})
	}
}
