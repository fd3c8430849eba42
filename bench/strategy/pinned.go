package strategy

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/sizing"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
)

// Pinned sends each of the largest keys to one fixed partition, which is chosen so that the consumers are evenly loaded. All
// other keys stay where the client hashes them. Every key keeps its order. So pinning helps if several large keys share a
// consumer, but not if a single key is too much for one. See [salting.Table] for the router.
//
// By default, Pinned moves one key at a time from the busiest consumer to the quietest, until the utilisation is as low as
// chosen salts aim for; see [Salted]. If that misses the target, or if a large key has bursts, it first assigns each large
// key to the least loaded consumer.
type Pinned struct {
	// Top, if above 0, assigns this many of the largest keys to the least loaded consumers, and moves no other key.
	Top int `json:"top,omitempty" jsonschema:"minimum=1,maximum=1000,example=32" help:"Pin this many of the busiest keys. Default: those above half of the mean partition load, and others that must move, up to 64."`
	// Table, if set, gives the keys and the one partition of each. It excludes Top. A run fails if the traffic has none of
	// these keys.
	Table salting.Table `json:"table,omitempty" jsonschema:"minItems=1" help:"The keys, each with its one partition, as in a file from keyspread plan."`
}

// Check returns a [*finding.FieldError] if the parameters contradict each other.
func (s *Pinned) Check() error {
	if s.Top > 0 && s.Table != nil {
		return finding.Exclusive("Top", "Table")
	}
	if i := slices.IndexFunc(s.Table, func(r salting.Route) bool { return len(r.Partitions) > 1 }); i >= 0 {
		return finding.Invalid(fmt.Sprintf("Table[%d]", i), "give the table to Salted", "a pinned key has only one partition")
	}
	return nil
}

// Sized implements [Sizer].
func (s *Pinned) Sized(info StreamInfo) (Strategy, error) {
	if s.Top == 0 {
		return s, nil
	}
	return &Pinned{Top: min(s.Top, len(info.Peaks().Keys))}, s.Check()
}

func (s *Pinned) detail() string {
	if keys := max(s.Top, len(s.Table)); keys > 0 {
		return units.Plural(keys, "key")
	}
	return ""
}

// Builder implements Strategy.
func (s *Pinned) Builder(info StreamInfo) (routers.Builder, error) {
	if err := s.Check(); err != nil {
		return nil, err
	}
	if s.Table != nil {
		table, err := serialised(s.Table, info)
		return table.Builder(info.ClientBuilder()), err
	}
	tableFor := func(n int) salting.Table { return withKeys(info.Peaks(), info.fit(n).Pin(info.limit())) }
	if s.Top > 0 {
		tableFor = spread(info, largest(info.Peaks(), s.Top), 1)
	}
	return func(keys *keytable.Table, n int) (routers.Router, error) {
		return tableFor(n).Builder(info.ClientBuilder())(keys, n)
	}, nil
}

// withKeys returns the routes of some peaks as a table.
func withKeys(peaks *traffic.Peaks, routes []sizing.Route) (table salting.Table) {
	for _, r := range routes {
		table = append(table, routeOf(peaks.Keys[r.Rank].Key, r.Partitions...))
	}
	return table
}

func routeOf(serialised []byte, partitions ...int) salting.Route {
	return salting.Route{KeyText: partition.TextOf(string(serialised)), Partitions: partitions}
}

// serialised returns a strategy's table in the form that routers need. The Key of a route is the text before key
// encoding. A route that has a KeyHex, as in a plan file, is matched by those serialised bytes instead.
func serialised(listed salting.Table, info StreamInfo) (salting.Table, error) {
	table := slices.Clone(listed)
	for i, route := range table {
		if route.KeyHex != "" || route.Key == nil {
			continue
		}
		key, err := info.Topic.Encoding.AppendKey(nil, *route.Key)
		if err != nil {
			return nil, finding.Invalid("Table", "", "pinned key %d is not valid in the key encoding %v",
				i+1, info.Topic.Encoding)
		}
		table[i] = routeOf(key, route.Partitions...)
	}
	found, err := table.Find(info.Keys)
	info.reportNamed(slices.Collect(maps.Keys(found)))
	if err == nil && len(found) == 0 { // The run would be plain hashing under another name.
		return nil, finding.Invalid("Table", "remove the table to compute one", "no record has any of the pinned keys")
	}
	return table, err
}
