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

// Pinned sends large keys to partitions that are chosen to balance the consumers. Every key keeps its order. See
// [salting.Table].
//
// One key at a time moves from the busiest consumer to the quietest, up to the aim of chosen salts; see [Salted]. If that
// misses the limit, or if a large key has bursts, each large key first takes the least loaded consumer. With Top, so many
// keys do that, and no further key moves.
type Pinned struct {
	Top   int           `json:"top,omitempty" jsonschema:"minimum=1,maximum=1000,example=32" help:"Pin this many of the busiest keys. Default: those above half of the mean partition load, and others that must move, up to 64."`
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
