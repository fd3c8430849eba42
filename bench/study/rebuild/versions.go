package rebuild

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/config"
)

// A Version is one version of the event schema.
type Version struct {
	Fields []Field `json:"fields" jsonschema:"minItems=1,maxItems=8,example=id" jsonschema_description:"Field names with optional defaults, e.g. amount=0."`
	Weight float64 `json:"weight,omitempty" jsonschema:"exclusiveMinimum=0,example=3" jsonschema_description:"Relative frequency. Default 1."`
}

// A Field is an integer field of an event.
type Field struct {
	Name    string
	Default *int32 // used when the field is missing; optional
}

// UnmarshalText parses a name with an optional default, such as id or amount=0.
func (f *Field) UnmarshalText(text []byte) error {
	name, value, found := strings.Cut(string(text), "=")
	if f.Name = strings.TrimSpace(name); f.Name == "" {
		return config.Problemf("use e.g. id or amount=0", "%s has no name", config.Quote(string(text)))
	}
	if !found {
		return nil
	}
	n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 32)
	if err != nil {
		return config.Problemf("use an integer, e.g. amount=0", "the default of %s is %s", f.Name, config.Quote(value))
	}
	value32 := int32(n)
	f.Default = &value32
	return nil
}

// index returns the position of the named field, or -1.
func (v Version) index(name string) int {
	return slices.IndexFunc(v.Fields, func(f Field) bool { return f.Name == name })
}

// reads returns an error if v requires a field that other lacks.
func (v Version) reads(other Version) error {
	for _, f := range v.Fields {
		if other.index(f.Name) < 0 && f.Default == nil {
			return fmt.Errorf("%s is missing and has no default", f.Name)
		}
	}
	return nil
}

// checkCompatible checks that the latest version can read the previous one (BACKWARD in a schema
// registry) or, if transitive, all earlier ones (BACKWARD_TRANSITIVE).
func checkCompatible(versions []Version, transitive bool) error {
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

// An upcaster converts an event to the next version.
type upcaster func(*event)

// newUpcasters returns an upcaster for each version except the last. New fields get their default,
// or 0.
func newUpcasters(versions []Version) []upcaster {
	var list []upcaster
	for i := 1; i < len(versions); i++ {
		old, next := versions[i-1], versions[i]
		from := make([]int, len(next.Fields)) // position of each field in the old version
		for k, f := range next.Fields {
			from[k] = old.index(f.Name)
		}
		list = append(list, func(e *event) {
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

// upcast converts e to the latest version. It returns false if an upcaster is missing.
func upcast(e *event, by []upcaster) (steps int64, ok bool) {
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
