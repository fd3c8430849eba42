package scenario

import (
	"bytes"
	"slices"

	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

// Standard returns the strategies that are compared if the user names none: those for hot keys and, if the traffic has
// tenants, the protections. It also reports whether the largest keys can take a suffix. If not, the list has no fixed salts.
func Standard(t *traffic.Traffic, encoding partition.KeyEncoding, counts []int, threads int) (list []Spec, suffixes bool) {
	suffixes = takesSuffix(t, encoding)
	strategies := strategy.ForHotKeys(suffixes)
	if t.Tenants.Count > 1 || t.Keys != nil && len(t.Keys.TenantNames()) > 1 { // A single tenant has no neighbours.
		strategies = append(strategies, strategy.Protections(slices.Min(counts), threads)...)
	}
	for _, s := range strategies {
		list = append(list, SpecOf(s))
	}
	return list, suffixes
}

func takesSuffix(t *traffic.Traffic, encoding partition.KeyEncoding) bool {
	if t.Keys == nil {
		key, err := encoding.AppendKey(nil, "user-0")
		return err == nil && salting.TakesSuffix(key, encoding)
	}
	return !slices.ContainsFunc(traffic.Largest(strategy.MaxListed, t.Keys.Len(), t.Keys.Records), func(key int) bool {
		return key != t.Keys.NullIndex() && !salting.TakesSuffix(t.Keys.Key(key), encoding)
	})
}

// DescribesOnlyTraffic reports whether the file asks no question of its own, and so can stand in for a file of keys. It
// then has no strategies, no changes and no assertions.
func (f *File) DescribesOnlyTraffic(o Options) bool {
	s, _, err := config.Load(bytes.NewReader(f.text), f.name, *defaultScenario(), config.Overrides(o.Set))
	return err == nil && s.Strategies == nil && s.Changes == nil && s.Consumers.Changes == nil && s.Assert == nil
}
