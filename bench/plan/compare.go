package plan

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// A Baseline is the load with unchanged producers at one partition count.
type Baseline struct {
	Partitions  int     `json:"partitions"`
	Consumers   int     `json:"consumers"`   // the largest of Demand.Members, but at most one per partition
	Utilisation float64 `json:"utilisation"` // of the busiest consumer, in its worst window
}

// Unchanged returns the load if all keys are hashed to n partitions, where 1 ≤ n ≤ 8000.
func (p *Planner) Unchanged(n int) Baseline {
	l := keyHash(n)
	l.consumers = min(n, cmp.Or(p.demand.largestGroup(), n))
	return Baseline{n, l.consumers, p.utilisation(l)}
}

// Strategy returns the routing of the plan that [Planner.Advise] recommended, which must be feasible.
func (p *Planner) Strategy() strategy.Strategy { return p.strategy(*p.best.layout) }

// A Comparison is a scenario for the traffic of a planner, with the keys that it needs.
type Comparison struct {
	scenario.Comparison
	// Bursts is true if keys have bursts. The simulation then uses the key shares of the window with the busiest
	// partition, so it differs from a scenario file, which has only the shares of the whole source.
	Bursts bool

	keys *partition.KeyTable // nil for a distribution
}

// These constants set the length of a comparison.
const (
	comparedRecords     = 400_000 // the aim, which keeps a run well under a second
	comparedPerConsumer = 2000    // the minimum per fully loaded consumer, which limits the noise
	comparedSeconds     = 60      // the length if the aim would take longer
)

// Compare returns a scenario that sends the peak traffic through key hashing, salting and isolation on n partitions.
// The parameters of the strategies follow from the rates of the largest keys.
func (p *Planner) Compare(n int) (*Comparison, error) {
	d, s := p.demand, p.source
	worst := p.worstWindow(keyHash(min(n, maxSearched)))
	keys, rate, err := p.keysOf(p.windows[worst])
	if err != nil {
		return nil, err
	}
	records := max(min(comparedRecords, comparedSeconds*rate), comparedPerConsumer*math.Ceil(d.designRate()/d.ConsumerRate))
	seconds := roundDigits(records/rate, 2)
	if p.bursty && p.measured { // A longer run would exaggerate the backlog of a burst.
		seconds = min(seconds, float64(p.width)/1e9)
	}
	c := &Comparison{Bursts: p.bursty, keys: keys, Comparison: scenario.Comparison{
		Name: s.Topic, Source: cmp.Or(s.Input, "-"), Mapping: partition.Mapping{Client: s.Client, Encoding: s.Encoding},
		Rate: units.RecordRate(roundDigits(rate, 6)), Duration: units.Duration(math.Round(seconds * 1e9)),
		Partitions: n, Consumers: min(n, cmp.Or(d.largestGroup(), n)),
		ConsumerRate: units.Rate{PerSecond: d.ConsumerRate, Bytes: d.By == placement.Bytes},
	}}
	if s.Synthetic {
		c.keys = nil
	}
	if p.by != d.By {
		c.RecordSize = units.Size(math.Round(d.recordBytes()))
	}
	c.Salted, c.Salts, c.Isolated = p.remedies(n, worst)
	return c, nil
}

// remedies returns the parameters of salting and isolation for a window. Each treats the fewest of the largest keys
// with which the busiest partition is within its capacity, or else the number with which it is lowest.
func (p *Planner) remedies(n, window int) (salted, salts, isolated int) {
	const maxKeys, headroom = 64, 0.8
	top := slices.SortedStableFunc(slices.Values(p.top), func(a, b topKey) int {
		return cmp.Compare(b.rates[window], a.rates[window])
	})
	n = min(n, maxSearched)
	capacity := max(headroom*p.demand.ConsumerRate, p.windows[window].total.rate/float64(n)/headroom)
	fewest := func(limit int, treat func(l *layout, k int)) (keys int) {
		keys, lowest := 1, math.Inf(1)
		for k := range sizes(1, min(limit, len(top)), 3) {
			l := keyHash(n)
			treat(&l, k)
			if load := slices.Max(p.partitionRates(l)[window]); load < lowest*0.99 {
				keys, lowest = k, load
			}
			if lowest <= capacity {
				break
			}
		}
		return keys
	}
	if salts = 8; len(top) > 0 { // Each part must leave room for the other keys of its partition.
		salts = max(salts, ceil(4*top[0].rates[window]/capacity))
	}
	salts = min(salts, n)
	salted = fewest(maxKeys, func(l *layout, k int) {
		for _, hot := range top[:k] {
			r := route{key: hot.key}
			for salt := range salts { // See salting.Placed.
				r.partitions = append(r.partitions, (l.home(p.digests, hot.key)[0]+salt)%n)
			}
			l.table = append(l.table, r)
		}
	})
	if n == 1 {
		return salted, salts, 0
	}
	return salted, salts, fewest(min(maxKeys, n/2), func(l *layout, k int) {
		l.hashed = n - k
		for i, hot := range top[:k] {
			l.table = append(l.table, route{hot.key, []int{l.hashed + i}})
		}
	})
}

func roundDigits(x float64, digits int) float64 {
	scale := math.Pow10(digits - 1 - int(math.Floor(math.Log10(x))))
	return math.Round(x*scale) / scale
}

// File returns the scenario file. It sets o.Profile, so that the source is not read again.
func (c *Comparison) File(o *scenario.Options) (*scenario.File, error) {
	text, err := c.YAML()
	if err != nil {
		return nil, err
	}
	o.Profile = c.keys
	return scenario.ReadFile(strings.NewReader(text), "scenario")
}
