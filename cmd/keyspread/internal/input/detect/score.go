package detect

import (
	"cmp"
	"math"
	"slices"

	"gonum.org/v1/gonum/stat/combin"

	"github.com/keyspread/keyspread/partition"
)

// A mapping groups the clients that hash and reduce keys identically under one encoding.
type mapping struct {
	encoding partition.KeyEncoding
	client   *partition.Client // the first of clients, adapted with ForEncoding
	clients  []*partition.Client
}

// A hypothesis is a mapping with a partition count.
type hypothesis struct {
	*mapping
	partitions int
}

// mappings returns the distinct mappings, sorted by encoding and then by hash function, so that
// consecutive mappings can reuse a key's encoded bytes and hash.
func (d *Detector) mappings() []*mapping {
	type signature struct {
		hash, reduction string
		text            bool
		maxRunes        int
	}
	var all []*mapping
	for _, e := range d.encodings {
		known := make(map[signature]*mapping)
		start := len(all)
		for _, c := range d.clients {
			as := c.ForEncoding(e)
			w := signature{as.Hash(), as.Reduction(), as.Text, as.MaxRunes}
			if known[w] == nil {
				known[w] = &mapping{encoding: e, client: as}
				all = append(all, known[w])
			}
			known[w].clients = append(known[w].clients, c)
		}
		slices.SortStableFunc(all[start:], func(a, b *mapping) int {
			return cmp.Compare(a.client.Hash(), b.client.Hash())
		})
	}
	return all
}

// cross returns every combination of mapping and count, grouped by mapping.
func cross(mappings []*mapping, counts []int) []hypothesis {
	all := make([]hypothesis, 0, len(mappings)*len(counts))
	for _, m := range mappings {
		for _, n := range counts {
			all = append(all, hypothesis{m, n})
		}
	}
	return all
}

// A tally counts how often a hypothesis predicts key-partition pairs that no earlier writer
// explains. It uses integers so that key order cannot affect the result.
//
// Matches are compared with random placement. Suppose earlier writers predict m of the n
// partitions for a key, and the key was also seen on k others. A random guess among the remaining
// partitions then matches with probability k/(n-m), which is usually 1/n.
type tally struct {
	decided     int                 // keys with a prediction
	trials      int                 // keys whose prediction could match an unexplained pair
	match       int                 // trials that matched
	pairs       [maxWriters + 1]int // unexplained pairs of those keys (k above), summed for each m
	fingerprint uint64              // hash of all predictions
}

func (t *tally) add(p, n int, left, claimed []int32) {
	t.fingerprint = (t.fingerprint ^ uint64(p+1)) * 0x100000001b3
	t.decided++
	if slices.Contains(claimed, int32(p)) {
		return
	}
	k := below(left, n)
	if k == 0 {
		return
	}
	t.trials++
	t.pairs[below(claimed, n)] += k
	if slices.Contains(left, int32(p)) {
		t.match++
	}
}

func (t *tally) skip() { t.fingerprint *= 0x100000001b3 }

func below(list []int32, n int) int {
	k := 0
	for _, p := range list {
		if int(p) < n {
			k++
		}
	}
	return k
}

// expected returns the expected number of matches under random placement.
func (t *tally) expected(n int) float64 {
	mean := 0.0
	for m, k := range t.pairs {
		if k > 0 {
			mean += float64(k) / float64(n-m)
		}
	}
	return mean
}

// logP returns the natural logarithm of the p-value of t.match. If the trials have unequal
// probabilities, this is an upper bound for counts at least one above the mean (Hoeffding 1956,
// "On the distribution of the number of successes in independent trials", theorem 4).
func (t *tally) logP(n int) float64 {
	if t.trials == 0 {
		return 0
	}
	return logBinomialTail(t.trials, t.match, min(1, t.expected(n)/float64(t.trials)))
}

// logLikelihood returns the maximum log-likelihood of a model in which some pairs follow the
// prediction and the rest are uniform over m partitions. It is better than logP for ranking,
// because it does not favour large partition counts and it penalises keys without a prediction.
func (t *tally) logLikelihood(pairs, m int) float64 {
	x, n := float64(t.match), float64(pairs)
	if m == 1 || n == 0 {
		return 0
	}
	stray := min(1, (1-x/n)*float64(m)/float64(m-1)) / float64(m) // probability of each unpredicted partition
	if stray == 0 {
		return 0
	}
	ll := (n - x) * math.Log(stray)
	return ll + x*math.Log(1-stray*float64(m-1))
}

// logBinomialTail returns ln P(X ≥ x) for X ~ Binomial(n, p). It works in log space because
// these probabilities underflow float64.
func logBinomialTail(n, x int, p float64) float64 {
	switch {
	case x <= 0 || p >= 1:
		return 0
	case p <= 0:
		return math.Inf(-1)
	case float64(x) <= float64(n)*p: // At or below the mean, the opposite tail converges faster.
		return math.Log1p(-math.Exp(logBinomialTail(n, n-x+1, 1-p)))
	}
	// The terms decrease, so sum them relative to the first one.
	sum, term := 1.0, 1.0
	odds := p / (1 - p)
	for j := x; j < n && term > sum*1e-17; j++ {
		term *= float64(n-j) / float64(j+1) * odds
		sum += term
	}
	first := combin.LogGeneralizedBinomial(float64(n), float64(x)) + float64(x)*math.Log(p) + float64(n-x)*math.Log1p(-p)
	return min(0, first+math.Log(sum))
}

// A result is a scored hypothesis, with all clients that make identical predictions.
type result struct {
	hypothesis
	clients     []*partition.Client
	tally       tally
	likelihood  float64
	logP        float64
	significant bool
}

// effect scores the matches of a result from 0 (as many as by chance) to 1 (all pairs).
func (r *result) effect(pairs int) float64 {
	e := r.tally.expected(r.partitions)
	return (float64(r.tally.match) - e) / (float64(pairs) - e)
}
