package tenancy

import (
	"fmt"
	"maps"
	"slices"
)

// Throttle holds tenants to a rate as Kafka's brokers do (KIP-13, KIP-124, KIP-219): they
// measure what a tenant has sent over a window, and when that is above the quota they
// keep silent for as long as brings the mean back to it. So a burst passes at first and
// then costs a long pause:
//
//	pause = (observed − rate) / rate · window
type Throttle struct {
	Rate    int64 // units a second, such as producer_byte_rate; 1 to 1e12
	Samples int   // of the window, the one that is open included, 2 to 1000: quota.window.num, 11 unless configured
	Sample  int64 // length of each in ns, 1 to 1e12: quota.window.size.seconds, a second unless configured

	Overrides map[int32]int64 // rates of single tenants, by their numbers
}

// Admission returns what throttles every tenant.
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
	return &meters{Throttle: t, of: map[int32]*meter{}}, nil
}

type meters struct {
	Throttle
	of map[int32]*meter
}

// A meter measures one tenant.
type meter struct {
	rate   int64   // that it may have
	units  []int64 // of each sample, in a ring
	newest int64   // number of the newest sample
	silent int64   // until when the broker is
}

// Admit implements [Admission].
func (m *meters) Admit(tenant int32, now, units int64) (at int64, ok bool) {
	if tenant < 0 {
		return now, true
	}
	of := m.of[tenant]
	if of == nil {
		of = &meter{rate: m.Rate, units: make([]int64, m.Samples)}
		if own, ok := m.Overrides[tenant]; ok {
			of.rate = own
		}
		m.of[tenant] = of
	}
	at = max(now, of.silent)
	if pause := m.pause(of.rate, of.add(at/m.Sample, units), at); pause > 0 {
		of.silent = at + pause
	}
	return at, true
}

// add counts units in a sample and returns those of the window.
func (m *meter) add(sample, units int64) (total int64) {
	n := int64(len(m.units))
	for old := m.newest + 1; old <= sample && old <= m.newest+n; old++ {
		m.units[old%n] = 0
	}
	if sample > m.newest+n { // everything is older
		clear(m.units)
	}
	m.newest = sample
	m.units[sample%n] += units
	for _, u := range m.units {
		total += u
	}
	return total
}

// pause returns how long a broker is silent to a tenant with a rate of whom it has seen so
// many units in the window which ends at a time. As Kafka does, it takes the window to be at least all samples
// but the open one, so that what has just begun is not taken for a high rate.
func (t Throttle) pause(allowed, units, at int64) int64 {
	window := int64(t.Samples-1)*t.Sample + at%t.Sample
	observed := float64(units) / (float64(window) / second)
	rate := float64(allowed)
	if observed <= rate {
		return 0
	}
	return int64((observed - rate) / rate * float64(window))
}
