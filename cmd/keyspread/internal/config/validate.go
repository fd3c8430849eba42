package config

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
)

// keywords returns the entries of the field's jsonschema tag, such as minimum and example.
func (f structField) keywords() map[string]string {
	keywords := map[string]string{}
	for entry := range strings.SplitSeq(f.Tag.Get("jsonschema"), ",") {
		name, value, _ := strings.Cut(entry, "=")
		keywords[name] = value
	}
	if f.Tag.Get("positive") == "true" {
		keywords["exclusiveMinimum"] = "0"
	}
	return keywords
}

// validate reports the first constraint in the tags of f that the decoded value v violates. Ranges
// also apply to the items of a list.
func (d *Document) validate(n *Node, path string, f structField, v reflect.Value) error {
	v, keywords := reflect.Indirect(v), f.keywords()
	if n.Kind == List && len(n.Items) == 0 && keywords["minItems"] != "" ||
		n.Kind == String && strings.TrimSpace(n.Text) == "" && keywords["minLength"] != "" {
		return d.ErrorAt(path, "must not be empty", f.exampleFix())
	}
	if limit, err := strconv.Atoi(keywords["maxItems"]); err == nil && len(n.Items) > limit {
		return d.ErrorAt(path, fmt.Sprintf("has %d items", len(n.Items)), fmt.Sprintf("list at most %d", limit))
	}
	for i, item := range n.Items {
		if item.Kind == kept {
			continue
		}
		if err := d.validate(item, Item(path, i), f, v.Index(i)); err != nil {
			return err
		}
		for j := 0; j < i && keywords["uniqueItems"] == "true"; j++ {
			if v.Index(j).Equal(v.Index(i)) {
				return d.ErrorAt(Item(path, i), item.describe()+" is listed twice", "remove one")
			}
		}
	}
	x, ok := number(v)
	if !ok {
		return nil
	}
	for _, b := range bounds {
		if limit, err := strconv.ParseFloat(keywords[b.keyword], 64); err == nil && !b.allows(x, limit) {
			return d.ErrorAt(path, fmt.Sprintf("%s must be %s %s", n.Text, b.words, keywords[b.keyword]), f.exampleFix())
		}
	}
	return nil
}

var bounds = []struct {
	keyword, words string
	allows         func(x, limit float64) bool
}{
	{"minimum", "at least", func(x, limit float64) bool { return x >= limit }},
	{"maximum", "at most", func(x, limit float64) bool { return x <= limit }},
	{"exclusiveMinimum", "greater than", func(x, limit float64) bool { return x > limit }},
	{"exclusiveMaximum", "less than", func(x, limit float64) bool { return x < limit }},
}

// number returns a numeric value in its base unit.
func number(v reflect.Value) (x float64, ok bool) {
	if rate, ok := v.Interface().(units.Rate); ok {
		return rate.PerSecond, true
	}
	if float := reflect.TypeFor[float64](); v.CanConvert(float) {
		return v.Convert(float).Float(), true
	}
	return 0, false
}
