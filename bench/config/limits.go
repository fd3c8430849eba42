package config

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"
)

// Limits are what the tags of a field say of its value, so that a JSON schema that
// is made of the same tags says the same. The jsonschema tag has minimum, maximum,
// exclusiveMinimum, minLength, minItems, uniqueItems and an example for messages; of a list all
// but the last three are about its items. A field with the tag positive:"true" has a
// value with a unit that is not 0.
type Limits struct {
	Minimum, Maximum, ExclusiveMinimum string // numbers as they are written; empty: none
	MinItems, MinLength                int    // the length of a text without what cannot be seen
	UniqueItems                        bool
	Positive                           bool
	Example                            string
}

// LimitsOf reads the tags of a field.
func LimitsOf(f reflect.StructField) (l Limits) {
	l.Positive = f.Tag.Get("positive") == "true"
	for _, tag := range strings.Split(f.Tag.Get("jsonschema"), ",") {
		switch name, value, _ := strings.Cut(tag, "="); name {
		case "minimum":
			l.Minimum = value
		case "maximum":
			l.Maximum = value
		case "exclusiveMinimum":
			l.ExclusiveMinimum = value
		case "minItems":
			l.MinItems, _ = strconv.Atoi(value)
		case "minLength":
			l.MinLength, _ = strconv.Atoi(value)
		case "uniqueItems":
			l.UniqueItems = value == "true"
		case "example":
			l.Example = value
		}
	}
	return l
}

// limit returns an error if a decoded value is beyond the limits of its field.
func (d *Document) limit(n *Node, path string, l Limits, v reflect.Value) error {
	for v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	if v.Kind() == reflect.Slice {
		if n.Kind == List && v.Len() < l.MinItems {
			return d.ErrorAt(path, "the list is empty", l.fix())
		}
		items := l
		items.MinItems = 0
		for i := range v.Len() {
			if n.Kind != List { // it has a form of its own
				break
			}
			if err := d.limit(n.Items[i], Item(path, i), items, v.Index(i)); err != nil {
				return err
			}
			for j := range i {
				if l.UniqueItems && v.Index(i).Equal(v.Index(j)) {
					return d.ErrorAt(Item(path, i), n.Items[i].Text+" is listed twice", "leave one out")
				}
			}
		}
		return nil
	}
	if problem := l.problem(n, v); problem != "" {
		return d.ErrorAtNode(n, path, problem, l.fix())
	}
	return nil
}

// problem says what is wrong with a single value, nothing if it is within.
func (l Limits) problem(n *Node, v reflect.Value) string {
	if zero, ok := v.Interface().(interface{ IsZero() bool }); l.Positive && (ok && zero.IsZero() || v.IsZero()) {
		return n.Text + " is not above 0"
	}
	var x float64
	switch v.Kind() {
	case reflect.String:
		if len(strings.TrimSpace(v.String())) < l.MinLength {
			return "it is empty"
		}
		return ""
	case reflect.Int, reflect.Int64:
		x = float64(v.Int())
	case reflect.Uint64:
		x = float64(v.Uint())
	case reflect.Float64:
		x = v.Float()
	default:
		return ""
	}
	number := func(text string, without float64) float64 {
		if y, err := strconv.ParseFloat(text, 64); err == nil {
			return y
		}
		return without
	}
	low, above, high := l.Minimum != "" && x < number(l.Minimum, x), l.ExclusiveMinimum != "" && x <= number(l.ExclusiveMinimum, x), l.Maximum != "" && x > number(l.Maximum, x)
	switch {
	case !low && !above && !high:
		return ""
	case l.Minimum != "" && l.Maximum != "":
		return fmt.Sprintf("%s is not from %s to %s", n.Shown(), l.Minimum, l.Maximum)
	case l.Minimum != "":
		return fmt.Sprintf("%s is below %s", n.Shown(), l.Minimum)
	case l.Maximum != "":
		return fmt.Sprintf("%s is not above %s and up to %s", n.Shown(), l.ExclusiveMinimum, l.Maximum)
	}
	return fmt.Sprintf("%s is not above %s", n.Shown(), l.ExclusiveMinimum)
}

// example returns the example as it is written: of a list that must not be empty
// with its brackets. It is empty if there is none.
func (l Limits) example() string {
	if l.Example != "" && l.MinItems > 0 {
		return "[" + l.Example + "]"
	}
	return l.Example
}

func (l Limits) fix() string {
	example := l.example()
	switch {
	case example != "":
		return "write for example " + example
	case l.Minimum != "":
		return "write " + l.Minimum + " or more"
	}
	return ""
}
