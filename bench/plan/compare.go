package plan

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// A Baseline is the load with unchanged producers at one partition count.
type Baseline struct {
	Partitions  int     `json:"partitions"`
	Consumers   int     `json:"consumers"`   // Demand.Consumers, but at most one per partition
	Utilisation float64 `json:"utilisation"` // of the busiest consumer, in its worst window
}

// Unchanged returns the load if all keys are hashed to n partitions, where 1 ≤ n ≤ 8000.
func (p *Planner) Unchanged(n int) Baseline {
	l := p.unchanged(n)
	return Baseline{n, l.consumers, p.utilisation(l)}
}

func (p *Planner) unchanged(n int) layout {
	l := keyHash(n)
	l.consumers = min(n, cmp.Or(p.demand.Consumers, n))
	return l
}

// Strategy returns the routing of the plan that [Planner.Advise] recommended, which must be feasible.
func (p *Planner) Strategy() strategy.Strategy { return p.strategy(*p.best.layout) }

// A Comparison is a scenario for the traffic of a planner, with the input that it needs.
type Comparison struct {
	scenario.Comparison
	// Utilisation holds the calculated utilisation of the busiest consumer in its worst window, by strategy name.
	Utilisation map[string]float64
	// OneWindow is true if keys have bursts, but the input cannot be replayed. The simulation then has the rates of
	// only one window. A scenario file cannot select it, and has the key shares of the whole input.
	OneWindow bool

	keys  *partition.KeyTable // nil for a distribution or a replay
	trace *traffic.Traffic
}

// These constants set the length of a comparison.
const (
	comparedRecords     = 400_000 // the aim for constant traffic
	comparedSeconds     = 60      // the length if the aim would take longer
	comparedPerConsumer = 2000    // the minimum per fully loaded consumer, which limits the noise
	maxComparedRecords  = 1e6     // the limit for constant traffic, which bounds the memory for a backlog
	maxReplayedRecords  = 2e6
)

// Compare returns a scenario that sends the traffic through key hashing, salting and isolation on n partitions.
// It replays a trace that has all records of the topic, and otherwise sends the peak traffic at a constant rate.
func (p *Planner) Compare(n int) (_ *Comparison, err error) {
	d, s := p.demand, p.source
	if n > 2*MaxPartitions {
		return nil, finding.Invalid("partitions", fmt.Sprintf("use at most %d", 2*MaxPartitions), "%d is too many", n)
	}
	hashed := p.unchanged(n)
	c := &Comparison{Utilisation: map[string]float64{}, Comparison: scenario.Comparison{
		Name: s.Topic, Source: cmp.Or(s.Input, "-"), Mapping: partition.Topic{Client: s.Client, Encoding: s.Encoding},
		Partitions: n, Consumers: hashed.consumers,
		ConsumerRate: units.Rate{PerSecond: d.ConsumerRate, Bytes: d.By == placement.Bytes},
	}}
	if p.by != d.By {
		c.RecordSize = units.Size(math.Round(d.recordBytes()))
	}
	salted, isolated := p.salted(hashed), p.isolated(hashed)
	if c.Salted, c.Salts, c.Isolated = 1, min(strategy.DefaultSalts, n), min(1, n-1); len(p.top) > 0 {
		c.Salted, c.Salts, c.Isolated = len(salted.table), len(salted.table[0].partitions), len(isolated.table)
	}
	for name, l := range map[string]layout{"key-hash": hashed, "salted": salted, "isolated": isolated} {
		c.Utilisation[name] = p.utilisation(l)
	}
	replay := p.measured && p.replays() && len(p.rows) <= maxReplayedRecords
	if replay || p.bursty || p.by == placement.Bytes { // The simulator would select other keys than the planner.
		c.Keys = p.hottestNames()
	}
	if replay {
		c.Speed = units.Round(p.speed(), 6)
		c.trace = &traffic.Traffic{Keys: s.Keys, Trace: p.rows}
		return c, nil
	}
	keys, rate, err := p.keysOf(p.worstWindow(hashed, salted, isolated))
	if c.OneWindow = p.bursty; !s.Synthetic {
		c.keys = keys
	}
	loaded := min(math.Ceil(d.designRate()/d.ConsumerRate), float64(n))
	records := min(max(min(comparedRecords, comparedSeconds*rate), comparedPerConsumer*loaded), maxComparedRecords)
	seconds := units.Round(records/rate, 2)
	if p.bursty && p.measured { // A longer run would exaggerate the backlog of a burst.
		seconds = min(seconds, float64(p.width)/1e9)
	}
	c.Rate, c.Duration = units.RecordRate(units.Round(rate, 6)), units.Duration(math.Round(seconds*1e9))
	return c, err
}

// hottestNames returns the names of the top keys, up to the first one that a scenario cannot name.
func (p *Planner) hottestNames() (names []string) {
	for _, hot := range p.top[:min(len(p.top), maxTreatedKeys)] {
		name := p.source.Keys.Text(hot.key, p.source.Encoding)
		if name.KeyHex != "" || *name.Key == "" {
			break
		}
		names = append(names, *name.Key)
	}
	return names
}

const (
	maxTreatedKeys = 64
	headroom       = 0.8 // the utilisation that salting and isolation aim at
)

// enough returns the utilisation at which treating more keys is pointless.
func (p *Planner) enough(l layout) float64 {
	return max(headroom, p.peakRate()/float64(l.consumers)/p.demand.ConsumerRate/headroom)
}

// fewestKeys treats the fewest top keys that are enough, or else the number that gives the lowest utilisation.
func (p *Planner) fewestKeys(hashed layout, limit int, treat func(l *layout, top []topKey)) layout {
	best, lowest := hashed, math.Inf(1)
	for k := range sizes(1, min(limit, maxTreatedKeys, len(p.top)), 3) {
		l := hashed
		treat(&l, p.top[:k])
		if u := p.utilisation(l); u < 0.99*lowest {
			best, lowest = l, u
		}
		if lowest <= p.enough(hashed) {
			break
		}
	}
	return best
}

// salted routes keys as salting.Placed does.
func (p *Planner) salted(hashed layout) layout {
	n, salts := hashed.partitions, strategy.DefaultSalts
	if len(p.top) > 0 { // Each part must leave room for the other keys of its partition.
		salts = max(salts, ceil(4*p.top[0].peak/p.demand.ConsumerRate/p.enough(hashed)))
	}
	// Consecutive partitions tend to have the same consumer, so a smaller group needs more salts.
	salts = min(salts*ceil(float64(n)/float64(hashed.consumers)), n)
	return p.fewestKeys(hashed, maxTreatedKeys, func(l *layout, top []topKey) {
		for _, hot := range top {
			r := route{key: hot.key}
			for salt := range salts {
				r.partitions = append(r.partitions, (l.home(p.digests, hot.key)[0]+salt)%n)
			}
			l.table = append(l.table, r)
		}
	})
}

// isolated gives each key one of the last partitions. It reserves at most half of them.
func (p *Planner) isolated(hashed layout) layout {
	return p.fewestKeys(hashed, hashed.partitions/2, func(l *layout, top []topKey) {
		l.hashed -= len(top)
		for i, hot := range top {
			l.table = append(l.table, route{hot.key, []int{l.hashed + i}})
		}
	})
}

// Warn adds a warning to each result of c whose consumers keep up in the simulated window, but not in all.
// It assumes that the scenario ran with its own traffic and parameters.
func (c *Comparison) Warn(results []*bench.Result) {
	for _, r := range results {
		if u := c.Utilisation[r.Strategy]; c.OneWindow && r.Partitions == c.Partitions && u > 1 && r.KeepsUp() {
			r.Warnings = append(r.Warnings,
				"In a time window that is not simulated, a consumer is overloaded, at "+units.FormatPercent(u)+".")
		}
	}
}

// File returns the scenario file. It sets o.Profile and o.Trace, so that the source is not read again.
func (c *Comparison) File(o *scenario.Options) (*scenario.File, error) {
	text, err := c.YAML()
	if err != nil {
		return nil, err
	}
	o.Profile, o.Trace = c.keys, c.trace
	return scenario.ReadFile(strings.NewReader(text), "scenario")
}
