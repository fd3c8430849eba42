package plan

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"sync"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/stat"
	"gonum.org/v1/gonum/stat/distuv"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/sizing"
)

// searchSeed is used for all randomness that decides a size, so that the size does not depend on the caller's seed.
const searchSeed = 1

// trials holds the Monte Carlo trials from which the chance of overload is estimated. Each trial is another version of the same
// traffic, as it could occur next week. It keeps the rates of the keys, and varies two things: the partitions to which the keys
// hash, and the random noise with which records arrive. Every candidate faces the same trials.
//
// A key gets another partition by getting a new name, which no routing table lists. So one test shows both whether a partition
// count fits only by a lucky hash, and whether a table will go stale. A key keeps its name only if the trace shows that it is
// hot throughout, and even then not in every trial. Without timestamps nothing shows that, so all keys keep their names in half
// of the trials. A generated key has no name to keep, unless a routing lists it, because that list stands for a list of the
// real keys.
//
// Only the largest keys are placed one by one. The others count as an even load, plus the normally distributed deviation that
// hashing gives them.
//
// No key is larger in a trial than in the input, so the trials miss a key that outgrows all earlier ones;
// see bench/results/planner.md.
type trials struct {
	*estimate
	randomDraws
	windows   []trialWindow
	stable    []bool   // by trialKey.id, whether the key is hot throughout; nil without usable times
	keepsName [][]bool // by trialKey.id and trial
}

// A trialWindow is a window of the estimate, reduced to what a trial needs.
type trialWindow struct {
	keys    []trialKey // the largest
	total   float64    // rate of all records
	rest    float64    // rate of the records that are not in keys
	squares float64    // sum of the squared rates of the hashed keys in rest, from which their deviation follows
	cubes   float64    // the same for the cubed rates, from which their skewness follows; only for generated keys

	dispersion float64   // variance of a rate in another sample, divided by that rate
	noise      []float64 // draws of the highest standardised error among all windows that are as busy
}

type trialKey struct {
	id   int // index in estimate.Top; the null key follows those
	key  int
	rate float64
}

// draws is the number of distinct values in a list of random draws. The list holds them twice, so that any start leaves
// a different value for every partition. Any number from MaxPartitions up would do, and this one is 4,096.
const draws = MaxPartitions + 96

// randomDraws holds the random numbers of the trials that do not depend on the traffic. It is read-only.
type randomDraws struct {
	hashes [][]uint32 // of the new names, by trial and trialKey.id
	lasts  [][]bool   // by trialKey.id and trial, whether a stable key escapes the turnover
	normal []float64  // draws from the standard normal distribution
	source rand.PCG   // the generator after these draws
}

// One plan has many estimates, which all share the same draws.
var sharedDraws = sync.OnceValue(newRandomDraws)

func newRandomDraws() randomDraws {
	source := rand.NewPCG(searchSeed, 0)
	random := rand.New(source)
	l := randomDraws{normal: highestOfNormals(random, 1), lasts: make([][]bool, keyload.TopKeys+1)}
	for range weights.trials {
		hashes := make([]uint32, len(l.lasts))
		for id := range hashes {
			hashes[id] = random.Uint32()
			l.lasts[id] = append(l.lasts[id], random.Float64() >= weights.turnover)
		}
		l.hashes = append(l.hashes, hashes)
	}
	l.source = *source
	return l
}

// newTrials fixes everything that is random. If each candidate had its own draws, the cheapest of thousands would be the
// luckiest. In simulation this is known as common random numbers.
func (t *estimate) newTrials() *trials {
	tr := &trials{estimate: t, randomDraws: sharedDraws(), stable: t.traffic.StableKeys()}
	for id, lasts := range tr.lasts {
		switch {
		case id >= len(t.traffic.Top): // The null key has no name to change.
			lasts = inAllTrials
		case tr.stable == nil:
			// Nothing shows whether the hot keys last, so both readings count equally. A table that works only for
			// today's names then has a risk of 50%.
			lasts = inEvenTrials
		case !tr.stable[id]:
			lasts = inNoTrial
		}
		tr.keepsName = append(tr.keepsName, lasts)
	}

	// How unevenly hashing spreads small keys follows from the sum of their squared rates; see newPlacement. Records
	// that the client does not hash are spread evenly, and add nothing.
	var steadySquares, steadyCubes float64
	for key, l := range t.traffic.Steady {
		switch {
		case !t.traffic.Digests.Rule(key).Decides():
		case t.traffic.Origin.HasGeneratedKeys() && t.traffic.Sampled != nil:
			// The key stands for several of its own size, which are hashed one by one.
			own := l.Rate - l.Unseen
			steadySquares += l.Rate * own
			steadyCubes += l.Rate * square(own)
		default:
			steadySquares += square(l.Rate - l.Unseen)
			steadyCubes += cube(l.Rate - l.Unseen)
		}
	}
	random := rand.New(new(tr.source))
	for _, w := range t.traffic.Windows[:min(len(t.traffic.Windows), weights.trialWindows)] {
		tw := t.newTrialWindow(w, steadySquares, steadyCubes)
		tw.noise = highestOfNormals(random, w.Repeats)
		tr.windows = append(tr.windows, tw)
	}
	return tr
}

func square(x float64) float64 { return x * x }
func cube(x float64) float64   { return x * x * x }

// quantile returns the lowest of some values that a share of them does not exceed.
func quantile(share float64, values []float64) float64 {
	sorted := slices.Clone(values)
	slices.Sort(sorted)
	return stat.Quantile(share, stat.Empirical, sorted, nil)
}

// highestOfNormals returns draws of the maximum of n standard normal variables, whose distribution function is Φⁿ.
func highestOfNormals(random *rand.Rand, n int) []float64 {
	list := make([]float64, draws)
	for i := range list {
		// The values are the middles of equally likely intervals, and only their order is random. Random values could
		// have too few or too many in the tail, which is the part that decides a risk. Φⁿ(x) = q gives x =
		// Φ⁻¹(q^(1/n)).
		quantile := (float64(i) + 0.5) / draws
		list[i] = distuv.UnitNormal.Quantile(math.Pow(quantile, 1/float64(n)))
	}
	random.Shuffle(draws, func(i, j int) { list[i], list[j] = list[j], list[i] })
	return slices.Repeat(list, 2)
}

// newTrialWindow divides a window into its largest keys and the rest. The two sums are of the squared and the cubed
// amounts of all hashed steady keys in the whole sample.
func (t *estimate) newTrialWindow(w *keyload.Window, steadySquares, steadyCubes float64) trialWindow {
	tw := trialWindow{total: w.Total(), rest: w.Total(), squares: steadySquares * square(w.Steady.Rate)}
	tw.cubes = steadyCubes * cube(w.Steady.Rate)
	if w.Total() > 0 {
		tw.dispersion = w.Sum.Variance / w.Total()
	}
	for _, k := range w.Bursty {
		if t.traffic.Digests.Rule(k.Key).Decides() {
			tw.squares += square(k.Rate)
			tw.cubes += cube(k.Rate)
		}
	}
	for id, k := range t.traffic.Top {
		tw.keys = append(tw.keys, trialKey{id: id, key: k.Key, rate: t.traffic.LoadOf(k.Key, w).Rate})
	}
	if t.traffic.HashesNull() {
		tw.keys = append(tw.keys, trialKey{id: len(t.traffic.Top), key: t.traffic.Null, rate: t.traffic.LoadOf(t.traffic.Null, w).Rate})
	}
	// Each window selects its own largest keys, because a key that is large in a burst may be absent from the others.
	tw.keys = slices.DeleteFunc(tw.keys, func(k trialKey) bool { return k.rate == 0 })
	slices.SortStableFunc(tw.keys, func(a, b trialKey) int { return cmp.Compare(b.rate, a.rate) })
	// A description can have a few hundred equal keys, whose whole numbers on a partition decide what a count carries. So if
	// all generated keys are at hand, all are placed.
	if !t.traffic.Origin.HasGeneratedKeys() || t.traffic.Keys > keyload.TopKeys {
		tw.keys = tw.keys[:min(len(tw.keys), weights.trialKeys)]
	}
	// The selected keys are placed one by one, so they must not count in the rest too.
	for _, k := range tw.keys {
		tw.rest -= k.rate
		tw.squares -= square(k.rate)
		tw.cubes -= cube(k.rate)
	}
	tw.squares = max(0, tw.squares) // Rounding can leave less.
	if !t.traffic.Origin.HasGeneratedKeys() {
		tw.cubes = 0
	}
	tw.cubes = min(max(0, tw.cubes), math.Pow(tw.squares, 1.5)) // One key has the most, and rounding could give more.
	return tw
}

// A renaming says which keys get new names in the trials.
type renaming int

const (
	anyKey       renaming = iota // as [trials] describes; for the risk
	unlistedKeys                 // the same, but not the keys that a routing lists; for the rate that a count carries
)

// These say for each trial whether a key keeps its name. They are read-only.
var (
	inAllTrials  = slices.Repeat([]bool{true}, weights.trials)
	inEvenTrials = slices.Repeat([]bool{true, false}, weights.trials/2)
	inNoTrial    = make([]bool, weights.trials)
)

// allPeaks is like peaks, and ends no trial early.
func (tr *trials) allPeaks(a allocation, consumers owners, renames renaming, count int) []float64 {
	return tr.peaks(a, consumers, renames, count, math.Inf(1), math.Inf(1))
}

// peaks returns the highest rate of any consumer in each of so many trials. A trial ends early once it
// has exceeded the given capacity, so a rate above that is only a lower bound. The rate is infinite if a key exceeds
// the capacity of its one thread, because no number of threads is then enough.
func (tr *trials) peaks(a allocation, consumers owners, renames renaming, count int, capacity, thread float64) []float64 {
	// The overflow router acts on partitions. Otherwise it is quicker to add the keys to their consumers at once.
	bins := consumers
	if a.overflow != nil {
		bins = a.eachPartition()
	}
	shares := make([]float64, slices.Max(bins)+1) // of the hashed partitions, by bin
	for _, p := range a.hashed {
		shares[bins[p]] += 1 / float64(len(a.hashed))
	}

	peaks := make([]float64, count)
	loads := newSplitLoads(len(shares))
	byConsumer, staying := make([]float64, slices.Max(consumers)+1), make([]float64, len(shares))
	biased := tr.bias(a)
	for i, w := range tr.windows {
		p := tr.newPlacement(a, w, bins, shares, renames)
		if biased != nil {
			biased.apply(&p, i)
		}
		for trial := range peaks {
			// A trial fails if any of its windows does, so the other windows cannot change its outcome.
			if peaks[trial] > capacity {
				continue
			}
			if !a.shared && a.overflow == nil && p.overloadsThread(thread, trial) {
				peaks[trial] = math.Inf(1)
				continue
			}
			p.place(loads, trial)
			noisy := loads.rates
			if a.overflow != nil {
				// The router evens out the noise as it does any other load. Only that of the load which must stay remains.
				floats.SubTo(staying, loads.rates, loads.movable)
				loads.divert(a.overflow, tr.traffic.Width)
				if floats.Max(loads.rates) > thread && floats.Max(loads.keyRates(staying)) > thread {
					peaks[trial] = math.Inf(1)
					continue
				}
				peaks[trial] = max(peaks[trial], floats.Max(keyload.ByOwnerTo(byConsumer, loads.rates, consumers)))
				noisy = keyload.ByOwnerTo(byConsumer, staying, consumers)
			}
			peaks[trial] = max(peaks[trial], tr.busiest(noisy, w, trial))
		}
	}
	return peaks
}

// A trialPlacement places the keys of one window for one allocation. A bin is a consumer, or a partition.
type trialPlacement struct {
	*trials
	keys       []placedKey
	large      []placedKey // those of keys that the overflow router may move
	bins       owners      // of the partitions
	hashedBins owners      // of those to which a new name can be hashed
	even       []float64   // the mean load that each bin gets from the small keys
	deviations []float64   // the standard deviation of that load
	skews      []float64   // the factor on z² − 1 that gives the load its skewness
}

type placedKey struct {
	trialKey
	partitions []int   // under its present name
	part       float64 // the rate on each of those partitions
	keepsName  []bool  // by trial
	sudden     bool    // the key has a burst
}

// newPlacement calculates what all trials of a window have in common. shares holds each bin's share of the hashed
// partitions.
func (tr *trials) newPlacement(a allocation, w trialWindow, bins owners, shares []float64, renames renaming) trialPlacement {
	p := trialPlacement{trials: tr, bins: bins, hashedBins: make(owners, len(a.hashed))}
	for i, partition := range a.hashed {
		p.hashedBins[i] = bins[partition]
	}
	if a.keyless {
		// Without keys, there is nothing to place and no luck of the hash: all load is even.
		w = trialWindow{rest: w.total}
	}
	partitionsOf, lists := a.router(tr.traffic.Digests), tr.lists(a)
	// A table is sized for all large keys, also those that it leaves where they hash. Those keep their names when the listed
	// keys do, or the table would be judged against neighbours that it never saw. But isolation cannot move such a key, nor can
	// pins for the real keys alone, so they would depend on where the generated keys happen to hash.
	placedByTable := 0
	hasList := a.table != nil || a.isolation != nil
	fitsPins := a.fitting != nil && a.fitting.choice == Pinned
	if a.salts() || fitsPins || hasList && !tr.traffic.Origin.HasGeneratedKeys() {
		placedByTable = min(sizing.Large(tr.largest, a.partitions), len(tr.traffic.Top))
	}
	uniform := tr.isUniform(a.partitions)
	p.keys = make([]placedKey, 0, len(w.keys))
	for _, k := range w.keys {
		placed := placedKey{trialKey: k, partitions: partitionsOf(k.key), keepsName: tr.keepsName[k.id]}
		placed.part = k.rate / float64(len(placed.partitions))
		switch listed := k.id < placedByTable || lists(k.key); {
		case tr.isGenerated(k.key) && !listed && uniform:
			placed.keepsName = inNoTrial
		case renames == unlistedKeys && listed:
			placed.keepsName = inAllTrials
		}
		if a.overflow != nil && k.key != tr.traffic.Null && k.rate > a.overflow.MovableRate(w.total, a.partitions) {
			// The router takes as long to notice a burst on any count, so only the group must allow for that time.
			placed.sudden = tr.traffic.IsBursty(k.key) && renames != unlistedKeys
			p.large = append(p.large, placed)
		}
		p.keys = append(p.keys, placed)
	}
	for _, share := range shares {
		p.even = append(p.even, w.rest*share)
		// A small key of rate r is in the bin with the probability s, the bin's share. That adds r² × s × (1 − s) to
		// the variance of the bin's load, and the keys are hashed independently, so their variances add up.
		p.deviations = append(p.deviations, math.Sqrt(max(0, w.squares*share*(1-share))))
		// With few keys in a bin, high loads are more likely than in a normal distribution. Of 480 consumers with 5,000
		// equal keys, the busiest gets 21, and not 20. This is the first term of the Cornish–Fisher expansion.
		skew := 0.0
		if w.squares > 0 && share > 0 && share < 1-roundingSlack {
			skew = w.cubes / w.squares * (1 - 2*share) / 6
		}
		p.skews = append(p.skews, skew)
	}
	return p
}

// place sets the loads of the bins in one trial.
func (p *trialPlacement) place(loads splitLoads, trial int) {
	hashes := p.hashes[trial]
	// A random start in the shuffled list gives each bin a normal value without drawing one, in the innermost loop of
	// the search. The trial's first hash serves as that start, and busiest uses the second.
	normal := p.normal[hashes[0]%draws:]
	for bin, even := range p.even {
		z := normal[bin]
		loads.rates[bin] = even + p.deviations[bin]*z + p.skews[bin]*(z*z-1)
	}
	clear(loads.movable)
	clear(loads.largest)
	clear(loads.sudden)
	p.addKeys(loads.rates, trial)
	for i := range p.large {
		k := &p.large[i]
		bin := p.bins[k.partitions[0]]
		if !k.keepsName[trial] {
			bin = pick(p.hashedBins, hashes[k.id])
		}
		loads.markMovable(bin, k.rate, k.sudden)
	}
}

// addKeys adds the largest keys to the rates of their bins. The search spends most of its time here.
func (p *trialPlacement) addKeys(rates []float64, trial int) {
	keys, hashes, hashedBins := p.keys, p.hashes[trial], p.hashedBins
	for i := range keys {
		k := &keys[i]
		if !k.keepsName[trial] {
			rates[pick(hashedBins, hashes[k.id])] += k.rate
			continue
		}
		for _, partition := range k.partitions {
			rates[p.bins[partition]] += k.part
		}
	}
}

// pick returns the bin of a new name. The hash is read as a fraction of 2³², and multiplied by the count. Unlike a
// remainder, this keeps a key at the same relative place in every count, so that candidates differ by their sizes more
// than by their luck.
func pick(bins []int, hash uint32) int { return bins[uint64(hash)*uint64(len(bins))>>32] }

// overloadsThread reports whether a key sends one partition more than the capacity of a thread. A key with a new name is
// not salted.
func (p *trialPlacement) overloadsThread(capacity float64, trial int) bool {
	for _, k := range p.keys {
		if k.rate <= capacity { // The largest keys are first.
			break
		}
		if !k.keepsName[trial] || k.rate > capacity*float64(len(k.partitions)) {
			return true
		}
	}
	return false
}

// renamesKeyAbove returns the share of the trials in which a key above some rate gets a new name, whatever a table lists.
func (tr *trials) renamesKeyAbove(rate float64) float64 {
	var large []trialKey
	for _, w := range tr.windows {
		for _, k := range w.keys {
			if k.rate > rate {
				large = append(large, k)
			}
		}
	}
	renamed := 0
	for trial := range weights.trials {
		if slices.ContainsFunc(large, func(k trialKey) bool { return !tr.keepsName[k.id][trial] }) {
			renamed++
		}
	}
	return float64(renamed) / float64(weights.trials)
}

// busiest returns the highest rate of the consumers, once each has the noise of another sample.
func (tr *trials) busiest(rates []float64, w trialWindow, trial int) (highest float64) {
	if w.dispersion == 0 {
		return floats.Max(rates)
	}
	noise := w.noise[tr.hashes[trial][1]%draws:]
	for consumer, rate := range rates {
		// Most consumers cannot become the busiest. The variance is at most dispersion × rate, so comparing squares shows
		// that without a square root.
		gap, z := highest-rate, noise[consumer]
		if gap >= 0 && gap*gap > w.dispersion*rate*z*math.Abs(z) || rate <= 0 {
			continue
		}
		// Independent arrivals give a rate the variance dispersion × rate. But the total rate is given, so only the
		// consumer's share of it varies, which gives the binomial factor 1 − share.
		deviation := math.Sqrt(w.dispersion * rate * max(0, 1-rate/w.total))
		// In a measured trace, the noise is real. In a sample that was scaled up, most of it comes from the sampling.
		if !tr.traffic.Measured {
			deviation = min(deviation, weights.maxSamplingError*rate)
		}
		highest = max(highest, rate+deviation*z)
	}
	return highest
}
