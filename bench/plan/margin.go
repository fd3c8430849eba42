package plan

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/keysets"
	"github.com/keyspread/keyspread/bench/traffic"
)

// For a topic that does not exist yet, the size of the largest key is a guess, and the main risk of the plan. The
// trials never make a key larger, so this file says how wrong the guess may be.

// A KeyMargin says how much larger than assumed the largest key can be before the first plan fails. It is for generated
// traffic, in which the size of that key is only a guess. Its fields are shares of the topic's peak rate, which stays the same.
//
// As the largest key grows, the next largest grow with it, as in [traffic.FitZipf]. Keys that were described as equally busy
// stay so.
type KeyMargin struct {
	// Assumed is the share that the largest key has in the traffic.
	Assumed float64 `json:"assumedShare"`

	// Limit is the share above which the plan exceeds the target. It equals Assumed for a plan that already does.
	Limit float64 `json:"limitShare"`

	// Overload is the share above which a consumer, a thread or a partition exceeds its capacity.
	Overload float64 `json:"overloadShare"`
}

// margins says how much more an allocation can take.
type margins struct{ model }

// keyMargin returns nil for recorded traffic, and for a plan that no size of a key can overload.
func (m margins) keyMargin(c *candidate) *KeyMargin {
	// Overflow spreads a key of any size, and the other two ignore keys.
	if m.Origin == nil || c.overflow != nil || c.keyless || c.shared || m.client.IgnoresKey() {
		return nil
	}
	assumed, withLargest := m.growingKeys(c.allocation)
	if assumed == 0 {
		return nil
	}
	// The share can be anything from one in a million to all, so the search halves its logarithm.
	highest := func(fits func(consumer, written float64) bool) float64 {
		low, high := assumed, 1.0
		const precision = 1.002 // The result is shown with two digits, which an error of 0.2% rarely changes.
		for high > low*precision {
			if middle := math.Sqrt(low * high); fits(withLargest(middle)) {
				low = middle
			} else {
				high = middle
			}
		}
		return low
	}
	survives := func(consumer, written float64) bool { return max(consumer, written) <= 1 }
	if survives(withLargest(1)) {
		return nil
	}
	withinLimit := func(consumer, written float64) bool { return m.demand.fullness(consumer, written) <= 1 }
	return &KeyMargin{Assumed: assumed, Limit: highest(withinLimit), Overload: highest(survives)}
}

// hasEqualOthers reports whether the keys after the largest were described as equal.
func (t *estimate) hasEqualOthers() bool {
	switch o := t.Origin; {
	case o == nil:
		return false
	case o.Traffic.KeyedBy() == traffic.ByTenant:
		return o.Traffic.Tenants.EqualOthers
	default:
		return o.Traffic.Users.EqualOthers
	}
}

// growingKeys returns the share of the largest key, and a function that gives the utilisations of the busiest consumer
// and the busiest partition if that share is higher. The total rate stays the same.
//
// Only the largest keys are placed again, and all others shrink alike. That takes a millisecond, whereas new traffic
// would take a second for each share.
func (m margins) growingKeys(a allocation) (assumed float64, withLargest func(share float64) (consumer, written float64)) {
	w := m.worstWindow(a)
	rateOf := func(key int) float64 {
		if !m.Routable(key) {
			return 0
		}
		return m.LoadOf(key, w).Rate
	}
	keys := traffic.Largest(weights.trialKeys, m.Keys, rateOf)
	partitionsOf := a.router(m.Digests)
	// rest is what the partitions hold without the largest keys. It keeps its shape, and fills what those keys leave.
	rest := m.routing(a).In(w).Slots
	restRate := w.Total()
	for _, key := range keys {
		keyload.Divide(rest, partitionsOf(key), -rateOf(key))
		restRate -= rateOf(key)
	}

	// As a key grows, its place matters more. So the utilisations are again medians over key sets.
	placements := [][][]int{make([][]int, len(keys))} // by key set and rank
	for rank, key := range keys {
		placements[0][rank] = partitionsOf(key)
	}
	if a.keySet != nil && a.fitting == nil { // A fitted table suits only one key set, so it has no median here.
		placements = make([][][]int, keysets.Most)
		for set := range placements {
			b := m.underKeySet(a, keysets.Set{Index: set})
			for _, key := range keys {
				placements[set] = append(placements[set], b.home(m.Digests, key))
			}
		}
	}

	assumed = rateOf(keys[0]) / m.PeakRate()
	return assumed, func(share float64) (consumer, written float64) {
		// If the largest key was underestimated, the next ones probably were too. Under Zipf's law, the key of rank k
		// (from 1) has share × k^−exponent. To grow only one key would overstate the margin.
		exponent := 0.0
		if zipf, ok := traffic.FitZipf(m.Table.Distinct(), share).(traffic.Zipf); ok {
			exponent = zipf.S
		}
		rates := make([]float64, len(keys))
		left, largestPart := w.Total(), 0.0
		for rank, key := range keys {
			rate := min(left, share*m.PeakRate()*math.Pow(float64(rank+1), -exponent))
			switch {
			case rank > 0 && m.hasEqualOthers():
				rate = min(left, rateOf(key)*(1-share)/(1-assumed))
			case rank > 0: // Traffic of another shape can have larger keys here, which only give way to the largest.
				rate = min(left, max(rate, rateOf(key)*(1-share)))
			}
			rates[rank] = rate
			largestPart = max(largestPart, rate/float64(len(partitionsOf(key))))
			left -= rate
		}
		var byConsumer, byPartition []float64
		loads, sums := make([]float64, a.partitions), make([]float64, a.consumers)
		consumers := m.owners(a)
		for _, placement := range placements {
			floats.ScaleTo(loads, left/max(restRate, roundingSlack), rest)
			for rank, partitions := range placement {
				keyload.Divide(loads, partitions, rates[rank])
			}
			byConsumer = append(byConsumer, floats.Max(keyload.ByOwnerTo(sums, loads, consumers)))
			byPartition = append(byPartition, floats.Max(loads))
		}
		busiest, hottest := keysets.RangeOf(byConsumer).Median, keysets.RangeOf(byPartition).Median
		return m.utilisationOf(a, busiest, largestPart), hottest / m.demand.writeRate()
	}
}

// headroom returns what a candidate survives: more traffic, a new key and an outage.
func (m margins) headroom(c *candidate) *Headroom {
	h := &Headroom{Rate: m.limitRate(c), NewKeyRate: m.roomForNewKey(c.allocation)}
	if seconds := (backlogs(m)).promisedCatchUp(c); !math.IsInf(seconds, 1) {
		h.CatchUpSeconds = &seconds
	}
	return h
}

// roomForNewKey returns the highest rate of a new key that overloads nothing, wherever it lands.
func (m margins) roomForNewKey(a allocation) float64 {
	d := m.demand
	if a.overflow != nil { // The key can use what all partitions have left below their budgets.
		return max(0, float64(a.partitions)*a.overflow.PartitionRate-m.PeakRate())
	}
	if a.isolates() && a.consumers == a.partitions { // A new key cannot reach the consumers of the isolated ones.
		a.table = slices.Clone(a.table)
		for i := range a.table {
			a.table[i].partitions = nil
		}
	}
	// The name of the key is unknown, so it is assumed to land on the busiest consumer and the busiest partition.
	room := min(d.ConsumerRate*float64(a.threads)-m.busiestConsumer(a), d.writeRate()-m.written(a))
	if a.hasThreads() { // A key can use only one thread, however much room the others have.
		room = min(room, d.ConsumerRate)
	}
	return max(0, room)
}
