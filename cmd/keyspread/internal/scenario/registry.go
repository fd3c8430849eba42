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

// registry offers the built-in strategies to the decoder.
var registry = func() (options config.Options[strategy.Strategy]) {
	for _, kind := range strategy.Kinds() {
		options = append(options, config.NewOption(kind.Name, kind.Default, kind.Help))
	}
	return options
}()

// Strategies returns the built-in strategies. Callers must not modify the result.
func Strategies() config.Options[strategy.Strategy] { return registry }

// A Spec is a named strategy with its parameters, as listed in a scenario.
type Spec struct {
	config.Selected[strategy.Strategy]
}

// SpecOf names a strategy as a scenario would, and fills in its defaults. Other strategies get the name "custom".
func SpecOf(s strategy.Strategy) Spec {
	var spec Spec
	name := strategy.Name(s)
	if !slices.Contains(registry.Names(), name) {
		spec.Name, spec.Value = name, s
		return spec
	}
	parameters := reflect.ValueOf(spec.Choose(name)).Elem()
	for field, value := range reflect.ValueOf(s).Elem().Fields() {
		if field.IsExported() && !value.IsZero() {
			parameters.FieldByIndex(field.Index).Set(value)
		}
	}
	return spec
}

// routesKeys reports whether the named strategy only places keys, and so suits any scenario. The others need tenants,
// change the consumers, or need a client that spreads null keys.
func routesKeys(name string) bool {
	switch new(Spec).Choose(name).(type) {
	case strategy.TenantPolicy, *strategy.Threads, *strategy.ShareGroup, *strategy.NoKey:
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

// distinct returns a list without the strategies that equal an earlier one.
func distinct(list []Spec) (result []Spec) {
	for _, spec := range list {
		if !slices.ContainsFunc(result, spec.Equal) {
			result = append(result, spec)
		}
	}
	return result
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
