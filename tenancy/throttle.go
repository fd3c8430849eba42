package tenancy

import (
	"fmt"
	"maps"
	"slices"
)

// Throttle simulates Kafka's broker quotas (KIP-13, KIP-124, KIP-219). The broker measures each
// tenant's rate over a sliding window, and mutes a tenant that exceeds the quota. A burst is
// therefore accepted but followed by a pause:
//
//	pause = (observed − rate) / rate · window
type Throttle struct {
	Rate    int64 // units per second, 1 to 1e12 (producer_byte_rate)
	Samples int   // samples per window, 2 to 1000 (quota.window.num; Kafka's default is 11)
	Sample  int64 // sample length in ns, 1 to 1e12 (quota.window.size.seconds; Kafka's default is 1 s)

	Overrides map[int32]int64 // rates by tenant index
}

// Admission returns an Admission that throttles each tenant. It fails if a field is out of range.
func (t Throttle) Admission() (Admission, error) {
	for _, rate := range append(slices.Sorted(maps.Values(t.Overrides)), t.Rate) {
		if rate < 1 || rate > 1e12 {
			return nil, fmt.Errorf("throttle rate of %d/s is out of range: want 1 to 1e12", rate)
		}
	}
	switch {
	case t.Samples < 2 || t.Samples > 1000:
		return nil, fmt.Errorf("throttle with %d samples: want 2 to 1000", t.Samples)
	case t.Sample < 1 || t.Sample > 1e12:
		return nil, fmt.Errorf("throttle with samples of %d ns: want 1 to 1e12", t.Sample)
	}
	return &meters{Throttle: t, byTenant: map[int32]*meter{}}, nil
}

type meters struct {
	Throttle
	byTenant map[int32]*meter
}

// A meter measures one tenant's rate.
type meter struct {
	rate       int64   // allowed units per second
	units      []int64 // ring buffer of units per sample
	newest     int64   // sequence number of the newest sample
	mutedUntil int64
}

// Admit implements [Admission].
func (m *meters) Admit(tenant int32, now, units int64) (at int64, ok bool) {
	if tenant < 0 {
		return now, true
	}
	usage := m.byTenant[tenant]
	if usage == nil {
		usage = &meter{rate: m.Rate, units: make([]int64, m.Samples)}
		if override, ok := m.Overrides[tenant]; ok {
			usage.rate = override
		}
		m.byTenant[tenant] = usage
	}
	at = max(now, usage.mutedUntil)
	if pause := m.pause(usage.rate, usage.add(at/m.Sample, units), at); pause > 0 {
		usage.mutedUntil = at + pause
	}
	return at, true
}

// add adds units to the given sample period and returns the total for the whole window.
func (m *meter) add(sample, units int64) (total int64) {
	n := int64(len(m.units))
	for old := m.newest + 1; old <= sample && old <= m.newest+n; old++ {
		m.units[old%n] = 0
	}
	m.newest = sample
	m.units[sample%n] += units
	for _, u := range m.units {
		total += u
	}
	return total
}

// pause returns the throttle time in nanoseconds for a tenant that sent units in the window ending
// at time at. As in Kafka, the window always spans at least Samples-1 samples, so a new tenant's
// rate is not overestimated.
func (t Throttle) pause(allowed, units, at int64) int64 {
	window := int64(t.Samples-1)*t.Sample + at%t.Sample
	observed := float64(units) / (float64(window) / second)
	rate := float64(allowed)
	if observed <= rate {
		return 0
	}
	return int64((observed - rate) / rate * float64(window))
}
