package plan

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

// This file takes the luck out of invented keys. The keys user-0 to user-49 can load the busiest consumer to 60%, where
// half of all other names give over 97%. The real keys have other names, so a plan must state that median. But a chart
// or a simulation needs a partition for every key, so the planner builds a placement that has the median load.

// dependsOnLuck reports whether invented names decide the loads of an allocation. The trials know no pools of tenants,
// so those keep the generated names, and only their risk covers other names. The same holds for a function that is not
// uniform.
func (t *estimate) dependsOnLuck(a allocation) bool {
	return t.origin.InventsKeys() && a.partitions > 0 && !a.keyless && !a.hasPools() && t.isUniform(a.partitions)
}

// typical returns an allocation whose invented keys load the busiest consumer as in the median trial. Real keys, and the
// keys that a routing lists, stay where they are. The result depends neither on the threads nor on earlier calls.
func (r ranker) typical(a allocation) allocation {
	if !r.dependsOnLuck(a) {
		return a
	}
	// A plan for the real keys would pin its keys into the gaps that the others leave. So the others are placed first.
	if rest, pins := r.withoutPins(a); pins {
		a.renamed = r.typical(rest).renamed
		return a
	}
	tr, lists := r.trials(), r.lists(a)
	bins := []owners{r.owners(a)}
	if !math.IsInf(r.demand.writeRate(), 1) { // The busiest partition matters too. The consumers have the last word.
		bins = []owners{a.eachPartition(), r.owners(a)}
	}
	count := weights.medianTrials
	if a.overflow != nil { // The trials of the router are slow, and differ little.
		count = weights.trials
	}
	medians, distances := make([]float64, len(bins)), make([]float64, count)
	for i, o := range bins {
		peaks := tr.allPeaks(a, o, onlyInvented, count)
		medians[i] = median(peaks)
		for trial, peak := range peaks {
			distances[trial] += square(peak/cmp.Or(medians[i], 1) - 1)
		}
	}

	// The largest keys go where the most typical trial has put them.
	hashes := tr.hashes[floats.MinIdx(distances)]
	a.renamed = map[int]int{}
	movable := func(key int) bool {
		_, moved := a.renamed[key]
		return !moved && r.isInvented(key) && !lists(key)
	}
	for _, w := range tr.windows {
		for _, k := range w.keys {
			if movable(k.key) {
				a.renamed[k.key] = pick(a.hashed, hashes[k.id])
			}
		}
	}
	if a.overflow == nil { // The router evens out what the small keys add.
		for i, o := range bins {
			r.level(a, o, medians[i], movable)
		}
	}
	return a
}

// withoutPins returns an allocation in which the pinned keys are on no partition, and whether there were any.
func (t *estimate) withoutPins(a allocation) (_ allocation, found bool) {
	if a.pins() {
		a.table = slices.Clone(a.table)
		for i, r := range a.table {
			if len(r.partitions) == 1 {
				a.table[i].partitions = nil
			}
		}
		return a, true
	}
	if a.deployed == nil || a.deployed.Table == nil {
		return a, false
	}
	lists := t.lists(a)
	a.fixed = slices.Clone(a.fixed)
	for _, k := range t.top {
		if lists(k.key) && len(a.fixed[k.key]) == 1 {
			a.fixed[k.key] = []int{} // Nil would mean that the key is hashed.
			found = true
		}
	}
	return a, found
}

// level adds small keys to a.renamed until the busiest owner has the target rate, as nearly as whole keys allow. A trial
// has only the sum of the small keys, and so cannot say where each of them goes.
func (t *estimate) level(a allocation, o owners, target float64, movable func(key int) bool) {
	var w *window
	rates := []float64{-1}
	for i, loads := range t.loads(a) {
		if sums := ratesOf(o.sum(loads)); slices.Max(sums) > slices.Max(rates) {
			w, rates = t.windows[i], sums
		}
	}
	reachable := make([][]int, len(rates)) // by owner, the partitions to which a key can be hashed
	for _, p := range a.hashed {
		reachable[o[p]] = append(reachable[o[p]], p)
	}
	busiest := floats.MaxIdx(rates)
	const precision = 1e-4 // Utilisations are shown to 0.1%.
	// The largest keys come first, so few keys move, and the smaller ones close what remains of the gap.
	for key := range t.keys {
		gap, rate := target-rates[busiest], t.loadOf(key, w).rate
		if math.Abs(gap) <= precision*target {
			return
		}
		if rate == 0 || rate >= 2*math.Abs(gap) || !movable(key) { // Such a key would leave a wider gap.
			continue
		}
		from, to := o[a.home(t.digests, key)[0]], busiest
		if gap < 0 {
			if rates[from]-rate/2 <= target {
				continue
			}
			to = emptiest(rates, reachable)
		}
		if from == to || reachable[to] == nil || rates[to]+rate/2 > target {
			continue
		}
		a.renamed[key] = reachable[to][key%len(reachable[to])]
		rates[from] -= rate
		rates[to] += rate
		busiest = floats.MaxIdx(rates)
	}
}

// emptiest returns the owner with the lowest rate, among those that a key can reach.
func emptiest(rates []float64, reachable [][]int) (best int) {
	for owner, rate := range rates {
		if reachable[best] == nil || reachable[owner] != nil && rate < rates[best] {
			best = owner
		}
	}
	return best
}

// lists returns a function that reports whether the routing of an allocation names a key.
func (t *estimate) lists(a allocation) func(key int) bool {
	listed := map[string]bool{}
	for _, r := range a.table {
		listed[string(t.table.Key(r.key))] = true
	}
	if a.deployed != nil {
		for _, r := range slices.Concat(a.deployed.Table, salting.Table(a.deployed.Isolated)) {
			key, _ := r.Bytes() // deploy.Plan.Check has read it.
			listed[string(key)] = true
		}
	}
	return func(key int) bool { return listed[string(t.table.Key(key))] }
}

// withNames returns traffic whose keys the real partitioner sends where the allocation has them. For example, user-3
// becomes user-3-17, if that is the first such name on its partition.
func (p *planner) withNames(t *traffic.Traffic, a allocation) *traffic.Traffic {
	if len(a.renamed) == 0 || t.Keys == nil {
		return t
	}
	// A uniform hash misses a partition for so many rounds once in 10¹³ keys. The limit is for a hash that is not.
	const rounds = 30
	client, encoding := p.digests.Client(), p.source.Encoding
	names := map[int][]byte{}
	for _, key := range slices.Sorted(maps.Keys(a.renamed)) {
		name := slices.Clone(t.Keys.Key(key))
		prefix, wanted := encoding.Text(name)+"-", partition.Placement(a.renamed[key])
		for i := 0; i < rounds*a.partitions && client.Place(name, a.partitions) != wanted; i++ {
			name, _ = encoding.AppendKey(name[:0], prefix+strconv.Itoa(i)) // The encoding has accepted such a text before.
		}
		names[key] = name
	}
	renamed := *t
	renamed.Keys = t.Keys.Renamed(func(dst []byte, key int) []byte {
		if name, found := names[key]; found {
			return append(dst, name...)
		}
		return append(dst, t.Keys.Key(key)...)
	})
	return &renamed
}
