package rebuild

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/config"
)

// A Version is the shape that events had for a while.
type Version struct {
	Fields []Field `json:"fields" jsonschema:"minItems=1,maxItems=8,example=id" jsonschema_description:"Names of the fields, those with a default as in amount=0."`
	Weight float64 `json:"weight,omitempty" jsonschema:"exclusiveMinimum=0,example=3" jsonschema_description:"How many events have it, relative to the others. Default 1."`
}

// A Field is a number in an event. Readers take the default where it is missing.
type Field struct {
	Name    string
	Default *int32 // nil: none
}

// UnmarshalText reads id or amount=0.
func (f *Field) UnmarshalText(text []byte) error {
	name, value, found := strings.Cut(string(text), "=")
	if f.Name = strings.TrimSpace(name); f.Name == "" {
		return config.Problemf("write a name, as in id, or amount=0 with a default", "%s has no name", config.Quote(string(text)))
	}
	if !found {
		return nil
	}
	n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 32)
	if err != nil {
		return config.Problemf("write a whole number, as in amount=0", "the default of %s is %s", f.Name, config.Quote(value))
	}
	value32 := int32(n)
	f.Default = &value32
	return nil
}

// has returns where a version has a field, -1 if it does not.
func (v Version) has(name string) int {
	return slices.IndexFunc(v.Fields, func(f Field) bool { return f.Name == name })
}

// reads returns an error if who knows version v cannot read events of another as they
// are: a field is missing there and has no default.
func (v Version) reads(other Version) error {
	for _, f := range v.Fields {
		if other.has(f.Name) < 0 && f.Default == nil {
			return fmt.Errorf("%s is missing and has no default", f.Name)
		}
	}
	return nil
}

// Compatible returns an error if the last of some versions cannot read events of the
// one before, which schema registries call BACKWARD, or with transitive of any
// before, BACKWARD_TRANSITIVE. A rebuild reads them all.
func Compatible(versions []Version, transitive bool) error {
	last := len(versions) - 1
	for i := last - 1; i >= 0; i-- {
		if err := versions[last].reads(versions[i]); err != nil {
			return fmt.Errorf("version %d cannot read version %d: %w", last+1, i+1, err)
		}
		if !transitive {
			break
		}
	}
	return nil
}

// An Upcaster turns an event of a version into one of the next.
type Upcaster func(*Event)

// Upcasters returns one from each version to the next: fields keep their values, new
// ones get their default, or 0.
func Upcasters(versions []Version) []Upcaster {
	var list []Upcaster
	for i := 1; i < len(versions); i++ {
		old, next := versions[i-1], versions[i]
		from := make([]int, len(next.Fields)) // where each field was
		for k, f := range next.Fields {
			from[k] = old.has(f.Name)
		}
		list = append(list, func(e *Event) {
			before := e.Fields
			e.Fields = [maxFields]int32{}
			for k, at := range from {
				switch {
				case at >= 0:
					e.Fields[k] = before[at]
				case next.Fields[k].Default != nil:
					e.Fields[k] = *next.Fields[k].Default
				}
			}
			e.Version++
		})
	}
	return list
}

// upcast brings an event to the last version; ok is false if an upcaster is missing.
func upcast(e *Event, by []Upcaster) (steps int64, ok bool) {
	for int(e.Version) < len(by) {
		step := by[e.Version]
		if step == nil {
			return steps, false
		}
		step(e)
		steps++
	}
	return steps, true
}
