package plan

import (
	"cmp"
	"fmt"
	"math"
	"time"
	"unicode/utf8"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// This file builds an experiment for a user who has only an input, and wants to see hashing, salting and isolation side
// by side. Nothing here is ranked by cost. The parameters are chosen to be fair to each strategy, because salting that
// loses for having too few salts would teach the wrong thing.

// unchanged returns plain hashing on n partitions, with today's group.
func (p *Planner) unchanged(n int) allocation {
	a := withGroup(n, min(n, cmp.Or(p.demand.Consumers, p.demand.groupToday(), n)))
	a.threads = p.demand.threadsToday()
	return a
}

// baseline returns today's topic or, if there is none, plain hashing on the count for even load. A new topic has no
// present, and that count is what its team would get from the usual formula.
func (p *Planner) baseline() allocation {
	if p.demand.Partitions > 0 {
		return p.today()
	}
	return p.unchanged(p.evenCount())
}

// A Comparison is an experiment with key hashing, salting and, if there are several partitions, isolation.
type Comparison struct {
	*bench.Experiment
	// Utilisation holds, for each strategy, the calculated utilisation of the busiest consumer in its worst window.
	Utilisation []float64
	// OneWindow is true if keys have bursts, but the input cannot be replayed. The experiment then has the rates of
	// only one window.
	OneWindow bool
}

// These constants set the length of a comparison. They are judgements: more records give steadier latencies, and make
// the user wait longer.
const (
	comparedRecords     = 400_000 // the aim for constant traffic
	comparedSeconds     = 60      // the length if the aim would take longer
	comparedPerConsumer = 2000    // the minimum per fully loaded consumer; its utilisation then has an error of 3%
	maxComparedRecords  = 1e6     // the limit for constant traffic, which bounds the memory for a backlog
	maxReplayedRecords  = 2e6     // a longer trace is reduced to its worst window
)

// rateDigits is the number of significant digits in the rate or speed of a comparison. People read these values in a
// scenario, and further digits would change a load by only a few millionths.
const rateDigits = 6

// readableDigits is the same for a duration, a factor or a quota, whose exact value is a free choice.
const readableDigits = 2

// Compare returns an experiment that sends the traffic through key hashing, salting and isolation on n partitions.
// It replays a trace that has all records of the topic, and otherwise sends the peak traffic at a constant rate.
func (p *Planner) Compare(n int) (*Comparison, error) {
	if n > 2*MaxPartitions {
		return nil, finding.Invalid("partitions", fmt.Sprintf("use at most %d", 2*MaxPartitions), "%d is too many", n)
	}
	hashed := p.unchanged(n)
	salted, isolated := p.salted(hashed), p.isolated(hashed)
	t, err := p.comparedTraffic(hashed, salted, isolated)
	if err != nil {
		return nil, err
	}
	if origin := p.source.Origin; origin != nil && origin.IsPlain() { // A scenario can then name the distribution.
		t.Keys = nil
		t.Users, t.Tenants, t.Key = origin.Traffic.Users, origin.Traffic.Tenants, origin.Traffic.Key
	}
	replay := t.Replays()
	c := &Comparison{Experiment: p.experiment(hashed, t, cmp.Or(p.demand.Seed, 1)), OneWindow: p.bursty && !replay}
	c.Kafka = nil // The comparison is about keys, and assumes no other settings than Kafka's.
	if !replay {
		c.Warmup = t.Duration / warmupOneIn // A router that learns would otherwise look worse than in a plan.
	}
	c.Utilisation = []float64{p.utilisation(hashed), p.utilisation(salted)}

	// If no key is frequent enough to list, each strategy still treats one key, and shows that this gains nothing.
	saltedKeys, salts, isolatedKeys := 1, min(strategy.DefaultSalts, n), min(1, n-1)
	if len(p.top) > 0 {
		saltedKeys = len(salted.table)
		salts = len(salted.table[0].partitions)
		isolatedKeys = len(isolated.table)
	}
	byName := replay || p.bursty || p.by == placement.Bytes // The simulator would select other keys than the planner.
	// Unlike a suffix, consecutive partitions work for every key encoding.
	c.Strategies = append(c.Strategies,
		&strategy.Salted{HotSelection: p.hottest(saltedKeys, byName), Salts: salts, Place: "placed"})
	if isolatedKeys > 0 {
		c.Strategies = append(c.Strategies,
			&strategy.Isolated{HotSelection: p.hottest(isolatedKeys, byName), Partitions: isolatedKeys, Place: "round-robin"})
		c.Utilisation = append(c.Utilisation, p.utilisation(isolated))
	}
	return c, nil
}

// comparedTraffic returns the trace if it has all records, and otherwise the window that is worst for the allocations.
// A replay shows real bursts, but the records of a sample are too sparse to queue as the topic's do. The worst window
// at a constant rate errs on the safe side.
func (p *Planner) comparedTraffic(allocations ...allocation) (*traffic.Traffic, error) {
	if p.replays() && len(p.rows) <= maxReplayedRecords {
		return &traffic.Traffic{Keys: p.source.Keys, Trace: p.rows, Speed: units.Round(p.speed(), rateDigits)}, nil
	}
	return p.constantTraffic(p.worstWindow(allocations...), allocations[0].partitions)
}

// constantTraffic returns the key rates of a window, for long enough to compare strategies on n partitions.
func (p *Planner) constantTraffic(w *window, n int) (*traffic.Traffic, error) {
	keys, rate, err := p.sharedKeysOf(w)
	if err != nil {
		return nil, err
	}
	// This is the number of consumers that the load can keep busy. Idle consumers need no records.
	loaded := min(math.Ceil(p.demand.designRate()/p.demand.ConsumerRate), float64(n))
	records := min(max(min(comparedRecords, comparedSeconds*rate), comparedPerConsumer*loaded), maxComparedRecords)
	seconds := units.Round(records/rate, readableDigits)
	if p.bursty && p.measured { // A longer run would exaggerate the backlog of a burst.
		seconds = min(seconds, float64(p.width)/1e9)
	}
	duration := time.Duration(math.Round(seconds * 1e9))
	return &traffic.Traffic{Keys: keys, Rate: units.Round(rate, rateDigits), Duration: duration}, nil
}

// sharedKeysOf is like keysOf, and also keeps the tenants of keys that have several.
func (p *Planner) sharedKeysOf(w *window) (keys *partition.KeyTable, rate float64, err error) {
	// The table of keysOf gives all records of a key to one tenant. Here the original table is scaled to the same
	// counts instead, key by key, which keeps the proportions of the tenants.
	source := p.source.Keys
	if keys, rate, err = p.keysOf(w); err != nil || !p.bursty || source.SharedKeys() == 0 {
		return keys, rate, err
	}
	shared, err := scaled(source, func(key int, _ string) float64 {
		return float64(keys.Records(key)) / float64(max(1, source.Records(key)))
	})
	return shared, rate, err
}

// scaled returns a copy of a table in which the load that each key has for each tenant is multiplied by a factor.
func scaled(source *partition.KeyTable, factor func(key int, tenant string) float64) (*partition.KeyTable, error) {
	table, index := new(partition.KeyTable), map[string]int{}
	table.SetTenants(source.TenantNames())
	for i, name := range source.TenantNames() {
		index[name] = i
	}
	for key := range source.Len() {
		// Every key is added, even without load, so that the copy has the same indexes as the source.
		if _, err := table.Add(source.Key(key), 0, 0, index[source.Tenant(key)]); err != nil {
			return nil, err
		}
		for load := range source.Tenants(key) {
			f := factor(key, load.Tenant)
			records, bytes := int64(f*float64(load.Records)), int64(f*float64(load.Bytes))
			if err := table.Count(key, records, bytes); err != nil {
				return nil, err
			}
			if len(index) > 0 {
				table.Attribute(key, index[load.Tenant], records, bytes)
			}
		}
	}
	return table, nil
}

// hottest selects the n largest keys, by name if that is wanted and every one of them has a name that is text. A
// scenario file can hold a name only as text, so the other keys are selected by their rank.
func (p *Planner) hottest(n int, byName bool) strategy.HotSelection {
	if !byName || n > len(p.top) {
		return strategy.HotSelection{Top: n}
	}
	var names []partition.Name
	for _, hot := range p.top[:n] {
		text := p.source.Encoding.Text(p.source.Keys.Key(hot.key))
		if text == "" || !utf8.ValidString(text) {
			return strategy.HotSelection{Top: n}
		}
		names = append(names, partition.KeyName(text))
	}
	return strategy.HotSelection{Keys: names}
}

// enough returns the utilisation at which treating more keys is pointless.
func (p *Planner) enough(a allocation) float64 {
	// Each treated key loses its order or takes a partition, so the aim is the usual limit and not perfect balance. If
	// even load is already near that limit or above it, no routing can reach it. The aim is then 1.25 times even load.
	return max(defaultUtilisation, p.evenRate(a)/p.demand.ConsumerRate/defaultUtilisation)
}

// fewestKeys treats the fewest top keys that are enough, or else the number that gives the lowest utilisation.
func (p *Planner) fewestKeys(hashed allocation, limit int, treat func(a *allocation, top []topKey)) allocation {
	const (
		// Each list is about a third longer than the last, because each takes a calculation of all loads.
		stepDivisor = 3
		// A longer list must lower the utilisation by 1%. A smaller gain is not worth treating more keys.
		worthwhile = 0.99
	)
	best, lowest := hashed, math.Inf(1)
	for k := range sizes(1, min(limit, weights.listedKeys, len(p.top)), stepDivisor) {
		a := hashed
		treat(&a, p.top[:k])
		if u := p.utilisation(a); u < worthwhile*lowest {
			best, lowest = a, u
		}
		if lowest <= p.enough(hashed) {
			break
		}
	}
	return best
}

// salted routes keys as salting.Placed does.
func (p *Planner) salted(hashed allocation) allocation {
	n, salts := hashed.partitions, strategy.DefaultSalts
	if len(p.top) > 0 {
		// Each part must leave room for the other keys of its partition, so it may take a quarter of the aim. The value
		// is a judgement: more parts would reorder more records.
		const partsPerConsumer = 4
		salts = max(salts, ceil(partsPerConsumer*p.top[0].peak/p.demand.ConsumerRate/p.enough(hashed)))
	}
	// Consecutive partitions tend to have the same consumer, so a smaller group needs more salts.
	salts = min(salts*hashed.partitionsPerConsumer(), n)
	return p.fewestKeys(hashed, weights.listedKeys, func(a *allocation, top []topKey) {
		for _, hot := range top {
			r := route{key: hot.key}
			for salt := range salts {
				r.partitions = append(r.partitions, (a.home(p.digests, hot.key)[0]+salt)%n)
			}
			a.table = append(a.table, r)
		}
	})
}

// isolated gives each key one of the last partitions. It reserves at most half of them, because all other keys must
// fit into the rest. The range is wider than a plan's, since the partition count cannot grow here.
func (p *Planner) isolated(hashed allocation) allocation {
	return p.fewestKeys(hashed, hashed.partitions/2, func(a *allocation, top []topKey) {
		*a = p.isolate(*a, len(top))
	})
}

// Warn adds a finding to a result of the strategy with index i if its consumers keep up in the simulated window, but
// not in all.
func (c *Comparison) Warn(i int, r *bench.Result) {
	if c.OneWindow && c.Utilisation[i] > 1 && r.KeepsUp() {
		r.Findings = append(r.Findings, finding.Finding{Code: finding.OverloadNotSimulated, Value: c.Utilisation[i]})
	}
}
