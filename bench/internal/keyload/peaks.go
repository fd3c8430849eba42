package keyload

import (
	"cmp"
	"slices"
	"sync"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/salting"
)

// Peaks returns the top keys in the form by which strategies are sized. nameOf returns a serialised key, and hashing the
// routing of the client's own partitioner on n partitions.
func (t *Traffic) Peaks(nameOf func(key int) []byte, hashing func(n int) *Routing) *traffic.Peaks {
	p := &traffic.Peaks{Total: t.PeakRate(), Hashed: func(n int) [][]float64 { return t.SlotRates(hashing(n)) }}
	for _, w := range t.Windows {
		p.Totals = append(p.Totals, w.Total())
	}
	p.Keys = make([]traffic.Peak, 0, len(t.Top))
	for rank, k := range t.Top {
		p.Keys = append(p.Keys, traffic.Peak{
			Key: nameOf(k.Key), Rate: k.Peak, Rates: k.Rates, Bursty: t.IsBursty(k.Key), Reliable: t.isReliable(rank),
		})
	}
	if !t.hasOtherWindows() || t.Origin.HasGeneratedKeys() { // Under a key set, only the chosen windows count.
		return p
	}
	keyPeaks := sync.OnceValue(t.topKeyPeaks)
	p.Worst = func(table map[int][]int, isolates bool, owners []int, ignored []bool) traffic.WorstWindow {
		hashed := hashing(len(owners))
		peaks := t.ownerPeaks(t.withTable(hashed, table, isolates, nameOf), owners)
		for owner, isIgnored := range ignored {
			if isIgnored {
				peaks[owner] = Span{}
			}
		}
		w := t.ratesIn(slices.MaxFunc(peaks, func(a, b Span) int { return cmp.Compare(a.Amount, b.Amount) }), hashed)
		w.KeyPeaks = keyPeaks()
		return w
	}
	return p
}

// isReliable returns [traffic.Peak.Reliable] for the top key with a rank.
func (t *Traffic) isReliable(rank int) bool {
	// Such a count has an error of 14%. With fewer records, the largest of many equal keys would be mostly the lucky ones,
	// and moving them would gain much less than it seems to.
	const records = 50
	if rank >= LargeKeys && t.Origin.HasGeneratedKeys() { // A key set does not place such a key by itself.
		return false
	}
	l := t.Steady[t.Top[rank].Key]
	return l.Rate*l.Rate > records*l.Variance
}

// withTable returns the routing for a table of [traffic.Peaks.Worst], on top of plain hashing.
func (t *Traffic) withTable(hashed *Routing, table map[int][]int, isolates bool, nameOf func(key int) []byte) *Routing {
	n := len(hashed.Unkeyed)
	listed, isolated, numbers := map[int][]int{}, make([]bool, n), EachAlone(n).Owners
	listsSmallKey := false
	for rank, partitions := range table {
		listsSmallKey = listsSmallKey || rank >= LargeKeys
		listed[t.Top[rank].Key] = partitions
		for _, p := range partitions {
			isolated[p] = isolates
		}
	}
	avoid := func(name []byte, home int) []int {
		if isolated[home] {
			home = salting.Neighbour(name, isolated)
		}
		return numbers[home:][:1]
	}
	unkeyed := slices.DeleteFunc(slices.Clone(numbers), func(p int) bool { return isolated[p] })
	if home := slices.Index(hashed.Unkeyed, 1); home >= 0 { // The client hashes the null key.
		unkeyed = avoid(nil, home)
	}
	slotsOf := func(key int) []int {
		if partitions, found := listed[key]; found {
			return partitions
		}
		return avoid(nameOf(key), hashed.SlotsOf(key)[0])
	}
	if !isolates && !listsSmallKey {
		return t.Reroute(*hashed, slotsOf)
	}
	return t.Route(slotsOf, Even(n, unkeyed))
}

// ratesIn returns the rates in a result of ownerPeaks, as that function has counted them.
func (t *Traffic) ratesIn(at Span, hashed *Routing) traffic.WorstWindow {
	worst := traffic.WorstWindow{Busiest: t.Scale * at.Amount, Hashed: t.slotRatesIn(hashed, at)}
	if !t.Whole {
		w := t.newWindow(at)
		for _, k := range t.Top {
			worst.Keys = append(worst.Keys, t.LoadOf(k.Key, w).Rate)
		}
		return worst
	}
	amounts := make([]float64, t.Keys)
	for _, row := range t.Rows[at.from:at.to] {
		amounts[row.Key] += t.amount(&row)
	}
	for _, k := range t.Top {
		worst.Keys = append(worst.Keys, t.Scale*amounts[k.Key])
	}
	return worst
}

// topKeyPeaks returns the highest rate of each top key, as [Traffic.KeyRates] has it.
func (t *Traffic) topKeyPeaks() (peaks []float64) {
	byKey := map[int]float64{}
	for _, k := range t.keyPeaks() {
		byKey[k.Key] = k.Peak
	}
	for _, k := range t.Top {
		peaks = append(peaks, byKey[k.Key])
	}
	return peaks
}
