package keyload

import (
	"cmp"
	"slices"
	"sort"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition"
)

// This file says which part of a consumer's utilisation comes from some hot keys. Those must be among the large keys.

// A Usage breaks down the utilisation of one consumer in one window. Utilisation is the consumer's load divided by its
// capacity, and Hot is the part of that figure that comes from the hot keys. For example, a consumer at 120% with a hot key
// that needs 90% of its capacity has a Utilisation of 1.2 and a Hot of 0.9.
type Usage struct {
	Utilisation, Hot float64
	Key              int     // the hot key that contributes most, unless OfKey is 0
	OfKey            float64 // that key's part of Hot
}

// AddHot notes that some of the utilisation comes from a hot key. A tie goes to the lower index, so the order of the calls
// does not matter.
func (u *Usage) AddHot(key int, part float64) {
	u.Hot += part
	if part > u.OfKey || part == u.OfKey && key < u.Key {
		u.Key, u.OfKey = key, part
	}
}

// At returns the usage with another utilisation, of which the hot keys have the same shares.
func (u Usage) At(utilisation float64) Usage {
	u.Hot = utilisation * share(u.Hot, u.Utilisation)
	u.OfKey = utilisation * share(u.OfKey, u.Utilisation)
	u.Utilisation = utilisation
	return u
}

// Raise replaces the usage by another, if that is busier.
func (u *Usage) Raise(other Usage) {
	if cmp.Or(cmp.Compare(other.Utilisation, u.Utilisation), cmp.Compare(other.Hot, u.Hot), u.Key-other.Key) > 0 {
		*u = other
	}
}

// Load returns the usage as a result has it, without the partitions.
func (u Usage) Load(nameOf func(key int) partition.Name) metrics.ConsumerLoad {
	u = u.At(u.Utilisation) // The rounding of sums must not leave a sliver of other keys beside an isolated key.
	l := metrics.ConsumerLoad{Utilisation: u.Utilisation, HotUtilisation: u.Hot}
	if u.OfKey > 0 {
		l.Key = nameOf(u.Key)
	}
	return l
}

// OfThread returns the usage of a thread that has only one key.
func OfThread(utilisation float64, key int, isHot bool) Usage {
	u := Usage{Utilisation: utilisation}
	if isHot {
		u.AddHot(key, utilisation)
	}
	return u
}

// Highest returns the highest utilisation of some usages.
func Highest(usages []Usage) (highest float64) {
	for _, u := range usages {
		highest = max(highest, u.Utilisation)
	}
	return highest
}

// SlotsByConsumer returns the slots that each consumer reads, in ascending order.
func (g Group) SlotsByConsumer() [][]int {
	slots := make([][]int, g.consumers())
	for slot, consumer := range g.Owners {
		slots[consumer] = append(slots[consumer], slot)
	}
	return slots
}

// Usages returns the usage of each consumer in its own worst window. The utilisations are those of [Traffic.Utilisations]
// or, under a key set, those of [Traffic.Balance].
func (t *Traffic) Usages(s Setup, hot []int) []Usage {
	usages, parts := make([]Usage, s.consumers()), t.hotParts(s, hot)
	peaks := t.ownerPeaks(s.Routing, s.Owners)
	if peaks == nil || !t.Whole {
		for _, w := range t.Windows {
			for consumer, u := range t.usagesIn(s, w, hot, parts) {
				usages[consumer].Raise(u)
			}
			if s.SlotsOf == nil {
				t.raiseToThreads(usages, s, w, hot)
			}
		}
	}
	for consumer, u := range t.usagesAt(s, peaks, hot, parts) {
		usages[consumer].Raise(u)
	}
	if s.limitsKeys() && s.SlotsOf != nil {
		for slot, k := range t.largestBySlot(len(s.Owners), s.SlotsOf) {
			usages[s.Owners[slot]].Raise(OfThread(k.Rate/s.Rate, k.Key, slices.Contains(hot, k.Key)))
		}
	}
	return usages
}

// hotParts divides each hot key among the consumers, which it gives as slots.
func (t *Traffic) hotParts(s Setup, hot []int) (parts [][]Part) {
	for _, key := range hot {
		parts = append(parts, partsFrom(ByOwner(t.slotShares(s.Routing, key), s.Owners)))
	}
	return parts
}

// slotShares returns the share that each slot has of one key, also under a key set. The caller must not change the result.
func (t *Traffic) slotShares(r *Routing, key int) []float64 {
	position, large := slices.BinarySearch(t.Large, key)
	switch {
	case r.Keyless || !t.Hashed(key):
		return r.Unkeyed
	case r.SlotsOf != nil:
		return Even(len(r.Unkeyed), r.SlotsOf(key))
	case !large:
		return r.Small
	}
	shares := make([]float64, len(r.Unkeyed))
	for _, p := range r.Parts {
		if p.Position == position {
			shares[p.Slot] += p.Share
		}
	}
	return shares
}

// usagesIn returns the usage of each consumer during a window of the model, with all of its threads together.
func (t *Traffic) usagesIn(s Setup, w *Window, hot []int, parts [][]Part) []Usage {
	usages := make([]Usage, s.consumers())
	for consumer, rate := range ByOwner(s.In(w).Slots, s.Owners) {
		usages[consumer].Utilisation = rate / s.capacity()
	}
	for i, key := range hot {
		rate := t.LoadOf(key, w).Rate
		for _, p := range parts[i] {
			usages[p.Slot].AddHot(key, p.Share*rate/s.capacity())
		}
	}
	return usages
}

// raiseToThreads raises the usage of each consumer to that of the thread of any large key, during a window of the model.
func (t *Traffic) raiseToThreads(usages []Usage, s Setup, w *Window, hot []int) {
	if !s.limitsKeys() {
		return
	}
	for _, p := range s.Parts {
		key := t.Large[p.Position]
		usages[s.Owners[p.Slot]].Raise(OfThread(p.Share*w.Large[p.Position]/s.Rate, key, slices.Contains(hot, key)))
	}
}

// usagesAt returns the usage of each consumer during its result of ownerPeaks.
func (t *Traffic) usagesAt(s Setup, peaks []Span, hot []int, parts [][]Part) []Usage {
	if peaks == nil {
		return nil
	}
	counted := &t.Sample
	if !t.Whole {
		counted = &t.burstRows().Sample
	}
	rows := counted.rowsOf(hot)
	amounts := make([][]float64, len(hot))
	for i := range hot {
		amounts[i] = make([]float64, len(parts[i]))
		for j, p := range parts[i] {
			if at := peaks[p.Slot]; at.Amount > 0 {
				first, _ := slices.BinarySearch(rows[i], int32(counted.firstFrom(t.Rows[at.from].Time)))
				for _, row := range rows[i][first:] {
					if counted.Rows[row].Time > t.Rows[at.to-1].Time {
						break
					}
					amounts[i][j] += t.amount(&counted.Rows[row])
				}
			}
		}
	}

	usages := make([]Usage, len(peaks))
	for consumer, peak := range peaks {
		usages[consumer].Utilisation = t.Scale * peak.Amount / s.capacity()
	}
	for i, key := range hot {
		for j, p := range parts[i] {
			amount := amounts[i][j]
			if at := peaks[p.Slot]; !t.Whole && at.Amount > 0 {
				amount += t.burstRows().steadyIn(at) * ratio(t.Steady[key].Rate, t.SteadySum.Rate)
			}
			usages[p.Slot].AddHot(key, t.Scale*p.Share*amount/s.capacity())
		}
	}
	return usages
}

// rowsOf returns the indexes of the rows of each of a few keys. The caller must not change them.
func (s *Sample) rowsOf(keys []int) [][]int32 {
	if len(keys) == 0 {
		return nil
	}
	type question struct{ keys uint64 }
	return ofRows(s, question{fingerprint(keys)}, len(s.Rows), func() [][]int32 {
		ranks := make([]uint8, s.Keys-OtherKeys) // 1 + the index in keys
		for i, key := range keys {
			ranks[key-OtherKeys] = uint8(1 + i)
		}
		rows := make([][]int32, len(keys))
		for i := range s.Rows {
			if rank := ranks[s.Rows[i].Key-OtherKeys]; rank > 0 {
				rows[rank-1] = append(rows[rank-1], int32(i))
			}
		}
		return rows
	})
}

// steadyIn returns the amount of the steady keys in a window that ends with a row of a bursty key.
func (b *burstRows) steadyIn(at Span) float64 {
	return b.whole[sort.Search(len(b.whole), func(i int) bool { return b.whole[i].to >= at.to })].Amount
}

// Usages returns the usage of each consumer under some quotas. The utilisations are those of [TenantLoads.Admit].
func (l *TenantLoads) Usages(rates QuotaRates, hot []int) []Usage {
	quotas, usages, c := l.byTenant(rates), make([]Usage, l.setup.consumers()), l.newCounter()
	for _, next := range l.periods {
		p := next()
		admitted := l.sent(p)
		l.throttle(p, quotas)
		for tenant, rate := range l.sent(p) {
			admitted[tenant] = ratio(rate, admitted[tenant])
		}
		utilisations := p.utilisations()
		now := make([]Usage, len(usages))
		busier := false
		for consumer := range now {
			now[consumer].Utilisation = utilisations[consumer]
			busier = busier || utilisations[consumer] > usages[consumer].Utilisation
		}
		if busier { // Otherwise this saves a pass over the rows of the window.
			for i, rate := range p.ratesOf(hot) {
				c.addAdmitted(now, hot[i], rate, admitted)
			}
		}
		for i, w := range p.workers {
			if i < len(now) {
				usages[i].Raise(now[i])
			} else {
				usages[w.consumer].Raise(OfThread(utilisations[i], w.key, slices.Contains(hot, w.key)))
			}
		}
	}
	return usages
}

// sent returns the rate of each tenant during a period.
func (l *TenantLoads) sent(p period) []float64 {
	rates := make([]float64, len(l.Names))
	for s := range l.senders(p) {
		rates[s.tenant] = s.rate
	}
	return rates
}

// addAdmitted adds a hot key to the usages of its consumers. admitted has the share that passes the quota of each tenant.
func (c counter) addAdmitted(usages []Usage, key int, rate float64, admitted []float64) {
	byConsumer := make([]float64, len(usages))
	for _, s := range c.of(key) {
		for _, p := range c.partsOf(key, s.Tenant) {
			byConsumer[p.Slot] += p.Share * s.Share * admitted[s.Tenant]
		}
	}
	floats.Scale(rate/c.setup.capacity(), byConsumer)
	for _, p := range partsFrom(byConsumer) {
		usages[p.Slot].AddHot(key, p.Share)
	}
}

// LargestKeys returns at most so many keys by their peaks. The first is that of [Traffic.Largest].
func (t *Traffic) LargestKeys(most int) []TopKey {
	key, peak := t.Largest()
	if peak == 0 {
		return nil
	}
	others := slices.Clone(t.keyPeaks()[:min(most, len(t.keyPeaks()))])
	if t.HashesNull() {
		others = append(others, TopKey{Key: t.Null, Peak: t.nullIn(t.HighestWindow(t.nullIn))})
	}
	others = slices.DeleteFunc(others, func(k TopKey) bool { return k.Key == key || k.Peak == 0 })
	slices.SortStableFunc(others, func(a, b TopKey) int { return cmp.Compare(b.Peak, a.Peak) })
	return append([]TopKey{{Key: key, Peak: peak}}, others[:min(most-1, len(others))]...)
}

// Peaks returns the highest rate of each tenant, and 0 for the records without a tenant. The caller must not change the result.
func (n *Tenants) Peaks() []float64 { return n.peaks() }
