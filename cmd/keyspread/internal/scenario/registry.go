package scenario

import (
	"bytes"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
)

var option = config.NewOption[strategy.Strategy]

// registry holds the name, default parameters and description of every built-in strategy.
var registry = config.Options[strategy.Strategy]{
	option("key-hash", &strategy.KeyHash{}, "Uses the client's partitioner, so each key stays on one partition."),
	option("round-robin", &strategy.RoundRobin{}, "Ignores keys and cycles through the partitions."),
	option("sticky", &strategy.Sticky{}, "Ignores keys and fills one batch per partition."),
	option("salted", &strategy.Salted{Salts: strategy.DefaultSalts, Choose: "random", Place: "hashed"},
		"Spreads each hot key over several subkeys, such as user-8831#0 to #7."),
	option("isolated", &strategy.Isolated{Partitions: 1, Place: "hashed"}, "Reserves partitions for hot keys."),
	option("load-aware", &strategy.LoadAware{}, "Pins or salts the largest keys by load, and hashes the others."),
	option("overflow", &strategy.Overflow{}, "Diverts the excess of hot keys while their partition is overloaded."),
	option("two-choices", &strategy.TwoChoices{}, "Picks the less loaded of two partitions per key."),
	option("w-choices", &strategy.WChoices{Head: "detected"}, "Like two-choices, but frequent keys may use any partition."),
	option("d-choices", &strategy.DChoices{Head: "detected"}, "Like two-choices, but frequent keys get just enough extra choices."),
	option("threads", &strategy.Threads{Count: strategy.DefaultThreads, Buffer: strategy.DefaultBuffer},
		"Processes different keys in parallel inside each consumer, and keeps each key's order."),
	option("share-group", &strategy.ShareGroup{}, "Reads with a share group (KIP-932), so that consumers can share a partition."),
	option("shared", &strategy.Shared{}, "Tenants share all partitions, optionally with quotas or fair queuing."),
	option("dedicated", &strategy.Dedicated{Partitions: 1}, "Reserves partitions for selected tenants."),
	option("tiered", &strategy.Tiered{}, "Reserves partitions for groups of tenants."),
	option("shuffle-shard", &strategy.ShuffleShard{Partitions: strategy.DefaultShardSize},
		"Limits each tenant to a pseudo-random subset of partitions."),
}

// Strategies returns the built-in strategies. Callers must not modify the result.
func Strategies() config.Options[strategy.Strategy] { return registry }

// A Spec is a named strategy with its parameters, as listed in a scenario.
type Spec struct {
	config.Selected[strategy.Strategy]
}

// SpecOf names a strategy as a scenario would, and fills in its defaults. Other strategies get the name "custom".
func SpecOf(s strategy.Strategy) Spec {
	var spec Spec
	for _, o := range registry {
		if reflect.TypeOf(o.New()) != reflect.TypeOf(s) {
			continue
		}
		parameters := reflect.ValueOf(spec.Choose(o.Name)).Elem()
		for field, value := range reflect.ValueOf(s).Elem().Fields() {
			if !value.IsZero() {
				parameters.FieldByIndex(field.Index).Set(value)
			}
		}
		return spec
	}
	spec.Name, spec.Value = "custom", s
	return spec
}

// routesKeys reports whether the named strategy only places keys, and so suits any scenario. The others need tenants
// or change the consumers.
func routesKeys(name string) bool {
	switch new(Spec).Choose(name).(type) {
	case strategy.TenantPolicy, *strategy.Threads, *strategy.ShareGroup:
		return false
	}
	return true
}

// Names implements config.Choice.
func (s *Spec) Names() []string { return registry.Names() }

// Choose implements config.Choice.
func (s *Spec) Choose(name string) any { return s.Select(registry, name) }

// Parameters returns the parameters as a JSON object. It panics if they cannot be encoded.
func (s Spec) Parameters() json.RawMessage {
	text, err := json.Marshal(s.Value)
	if err != nil {
		panic(err)
	}
	return text
}

// Equal reports whether two strategies have the same name and parameters.
func (s Spec) Equal(other Spec) bool {
	return s.Name == other.Name && bytes.Equal(s.Parameters(), other.Parameters())
}

// Label returns the name and the non-default parameters, such as "salted(above=500/s, salts=16)".
// The parameters in include are shown even if they have their default value.
func (s Spec) Label(include ...string) string {
	var defaults Spec
	if slices.Contains(registry.Names(), s.Name) {
		defaults.Choose(s.Name)
	}
	defaultValues := maps.Collect(jsonFields(defaults.Parameters()))
	var parts []string
	for name, value := range jsonFields(s.Parameters()) {
		if !bytes.Equal(value, defaultValues[name]) || slices.Contains(include, name) {
			parts = append(parts, name+"="+labelValue(value))
		}
	}
	if len(parts) == 0 {
		return s.Name
	}
	return s.Name + "(" + strings.Join(parts, ", ") + ")"
}

// Differences returns the names of the parameters that distinguish s from others with the same name.
func (s Spec) Differences(others []Spec) (names []string) {
	for _, other := range others {
		if other.Name != s.Name {
			continue
		}
		values := maps.Collect(jsonFields(other.Parameters()))
		for name, value := range jsonFields(s.Parameters()) {
			if !bytes.Equal(value, values[name]) && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// labelValue formats a parameter for a label. It shows only the length of a list, which may contain private names.
func labelValue(value json.RawMessage) string {
	var decoded any
	_ = json.Unmarshal(value, &decoded)
	switch v := decoded.(type) {
	case string:
		return v
	case []any:
		return fmt.Sprintf("%d listed", len(v))
	case map[string]any:
		var parts []string
		for name, field := range jsonFields(value) {
			parts = append(parts, name+"="+labelValue(field))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	}
	return string(value)
}

// jsonFields yields the fields of a valid JSON object in order. Other values have no fields.
func jsonFields(object json.RawMessage) iter.Seq2[string, json.RawMessage] {
	return func(yield func(string, json.RawMessage) bool) {
		d := json.NewDecoder(bytes.NewReader(object))
		for first, _ := d.Token(); first == json.Delim('{') && d.More(); {
			name, _ := d.Token()
			var value json.RawMessage
			if d.Decode(&value) != nil || !yield(name.(string), value) {
				return
			}
		}
	}
}
