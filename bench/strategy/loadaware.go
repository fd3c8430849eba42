package strategy

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sort"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

// LoadAware routes the largest keys by a table and hashes the others. See [salting.Table].
//
// The Key of a route is the text before key encoding. A route that has a KeyHex, as in a plan file, is matched by those
// serialised bytes instead.
type LoadAware struct {
	Top   int           `json:"top,omitempty" jsonschema:"minimum=1,maximum=1000,example=32" help:"Compute a table for this many of the busiest keys, from their true rates. Default 32."`
	Table salting.Table `json:"table,omitempty" jsonschema:"minItems=1" help:"Use this routing table, such as one from keyspread plan."`
}

const (
	defaultTop = 32
	// saltingTolerance is the factor by which the busiest partition's load may grow so that fewer keys are salted.
	saltingTolerance = 1.05
)

// Check returns a [*finding.FieldError] if the parameters contradict each other.
func (s *LoadAware) Check() error {
	if s.Top > 0 && s.Table != nil {
		return finding.Invalid("", "remove one", "top cannot be combined with table")
	}
	return nil
}

// Builder implements Strategy.
func (s *LoadAware) Builder(info StreamInfo) (partition.Builder, error) {
	if err := s.Check(); err != nil {
		return nil, err
	}
	hash := info.ClientBuilder()
	if len(s.Table) > 0 {
		table, err := s.listed(info)
		if err != nil {
			return nil, err
		}
		return table.Builder(hash), nil
	}
	peaks := findPeaks(info.Rates, cmp.Or(s.Top, defaultTop))
	return func(keys *partition.KeyTable, partitions int) (partition.Router, error) {
		hashed, err := hash(keys, partitions)
		if err != nil {
			return nil, err
		}
		var table salting.Table
		if len(peaks.keys) > 0 {
			for i, route := range placeWithFewSalted(peaks.packing(hashed, partitions)) {
				key := keys.Text(int(peaks.keys[i]), partition.Raw)
				table = append(table, salting.Route{KeyText: key, Partitions: route})
			}
		}
		return table.Builder(hash)(keys, partitions)
	}, nil
}

// listed returns the table with serialised keys, which is the form that the router needs.
func (s *LoadAware) listed(info StreamInfo) (salting.Table, error) {
	table := slices.Clone(s.Table)
	for i, route := range table {
		if route.KeyHex != "" || route.Key == nil {
			continue
		}
		key, err := info.Topic.Encoding.AppendKey(nil, *route.Key)
		if err != nil {
			return nil, fmt.Errorf("table: listed key %d is not valid in the key encoding %v", i+1, info.Topic.Encoding)
		}
		table[i].KeyText = partition.TextOf(string(key))
	}
	found, err := table.Find(info.Keys)
	if err == nil && len(found) == 0 { // The run would be plain hashing under another name.
		return nil, errors.New("table: no record has any of the listed keys; remove table to compute one")
	}
	return table, err
}

// keyPeaks describes a stream at the times when its largest keys peak.
type keyPeaks struct {
	keys    []int32      // highest peak first
	times   []int64      // distinct, in ns
	base    []float64    // records/s of every key before any change
	changes []rateChange // in time order
}

type rateChange struct {
	time int64
	key  int32
	by   float64 // records/s
}

func findPeaks(rates *traffic.Rates, top int) keyPeaks {
	p := keyPeaks{base: rates.Base}
	windows := rates.ShareWindows(0)
	for i, w := range windows {
		windows[i].Rate -= p.base[w.Key]
	}
	for _, w := range append(windows, rates.Windows...) {
		p.changes = append(p.changes, rateChange{w.From, w.Key, w.Rate}, rateChange{w.To, w.Key, -w.Rate})
	}
	// Decreases come first, so that adjacent windows do not add up to a false peak.
	slices.SortStableFunc(p.changes, func(a, b rateChange) int {
		return cmp.Or(cmp.Compare(a.time, b.time), cmp.Compare(a.by, b.by))
	})
	now, peak, when := slices.Clone(p.base), slices.Clone(p.base), map[int32]int64{}
	for _, c := range p.changes {
		now[c.key] += c.by
		if now[c.key] > peak[c.key] {
			peak[c.key], when[c.key] = now[c.key], c.time
		}
	}
	for _, key := range traffic.Largest(top, len(peak), func(key int) float64 { return peak[key] }) {
		if peak[key] > 0 {
			p.keys = append(p.keys, int32(key))
		}
	}
	for _, key := range p.keys {
		if !slices.Contains(p.times, when[key]) {
			p.times = append(p.times, when[key])
		}
	}
	return p
}

// packing returns a problem with one window per peak time and the same limit for all n partitions.
func (p keyPeaks) packing(hashed partition.Router, n int) salting.Packing {
	packing := salting.Packing{Keys: make([][]float64, len(p.keys))}
	rates, total := make([]float64, len(p.base)), 0.0
	for _, time := range p.times {
		copy(rates, p.base)
		for _, c := range p.changes {
			if c.time <= time {
				rates[c.key] += c.by
			}
		}
		total = max(total, floats.Sum(rates))
		for i, key := range p.keys {
			packing.Keys[i] = append(packing.Keys[i], rates[key])
			rates[key] = 0
		}
		loads := make([]float64, n)
		for key, rate := range rates {
			if slot, ok := partition.FixedSlot(hashed, key); ok { // The client spreads other keys evenly.
				loads[slot] += rate
			}
		}
		packing.Hashed = append(packing.Hashed, loads)
	}
	for i := range n {
		packing.Limits = append(packing.Limits, salting.Limit{Partitions: []int{i}, Load: total / float64(n)})
	}
	return packing
}

// placeWithFewSalted salts just enough keys to balance nearly as well as when all keys may be salted.
func placeWithFewSalted(p salting.Packing) [][]int {
	busiest := func(split int) (highest float64) {
		p.Split = split
		routes := p.Place()
		for w, hashed := range p.Hashed {
			loads := slices.Clone(hashed)
			for k, route := range routes {
				for _, at := range route {
					loads[at] += p.Keys[k][w] / float64(len(route))
				}
			}
			highest = max(highest, slices.Max(loads))
		}
		return highest
	}
	limit := saltingTolerance * busiest(len(p.Keys))
	p.Split = sort.Search(len(p.Keys), func(split int) bool { return busiest(split) <= limit })
	return p.Place()
}
