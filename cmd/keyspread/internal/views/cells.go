package views

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports"
)

// numeric lists the types of result fields that can be cells. A nil pointer is an unknown value.
type numeric interface {
	int | int64 | float64 | *int | *int64 | *float64
}

func cell[T numeric](column string, unit units.Kind, x T) reports.Cell {
	c := reports.Cell{Column: column, Unit: unit}
	switch v := reflect.Indirect(reflect.ValueOf(x)); {
	case v.CanInt():
		c.Value = v.Int()
	case v.CanFloat() && !math.IsNaN(v.Float()):
		c.Value = v.Float()
	}
	return c
}

func count[T numeric](name string, x T) reports.Cell   { return cell(name, units.KindCount, x) }
func number[T numeric](name string, x T) reports.Cell  { return cell(name, units.KindNumber, x) }
func share[T numeric](name string, x T) reports.Cell   { return cell(name, units.KindShare, x) }
func ratio[T numeric](name string, x T) reports.Cell   { return cell(name, units.KindRatio, x) }
func seconds[T numeric](name string, x T) reports.Cell { return cell(name, units.KindSeconds, x) }
func size[T numeric](name string, x T) reports.Cell    { return cell(name, units.KindBytes, x) }
func rate[T numeric](name string, x T) reports.Cell    { return cell(name, units.KindRate, x) }

// utilisation returns a share that keeps the digits which show on which side of the limit it is.
func utilisation[T numeric](name string, x T, limit float64) reports.Cell {
	c := share(name, x)
	c.Limit = limit
	return c
}

func boolean(name string, b bool) reports.Cell { return reports.Cell{Column: name, Value: b} }

// text returns a string cell. An empty string is an unknown value.
func text[S ~string](name string, s S) reports.Cell {
	return reports.Cell{Column: name, Value: string(s)}.If(s != "")
}

// withRange returns a cell whose number has a range, unless both ends are equal.
func withRange(c reports.Cell, ends [2]float64) reports.Cell {
	if median, known := c.Value.(float64); known && ends[0] != ends[1] {
		c.Value = reports.Interval{Median: median, Low: ends[0], High: ends[1]}
	}
	return c
}

// value returns *x, or NaN if x is nil. The formatters print NaN as "n/a".
func value(x *float64) float64 {
	if x == nil {
		return math.NaN()
	}
	return *x
}

func fraction(part, whole int64) float64 { return float64(part) / float64(whole) }

// first returns at most n items.
func first[T any](items []T, n int) []T { return items[:min(n, len(items))] }

// list joins up to limit items with commas, and counts the rest.
func list[T any](items []T, limit int) string {
	var names []string
	for _, item := range first(items, limit) {
		names = append(names, fmt.Sprint(item))
	}
	if len(items) > limit {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), len(items)-limit)
	}
	return strings.Join(names, ", ")
}

// join joins the parts that are not empty.
func join(separator string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), separator)
}

// sentence adds a full stop if s has none.
func sentence(s string) string {
	if s == "" || strings.HasSuffix(s, ".") || strings.HasSuffix(s, "?") {
		return s
	}
	return s + "."
}

// groupBy groups items by key. Groups and items keep their order of first appearance.
func groupBy[T any, K comparable](items []T, key func(T) K) (groups [][]T) {
	index := map[K]int{}
	for _, item := range items {
		k := key(item)
		if _, ok := index[k]; !ok {
			index[k] = len(groups)
			groups = append(groups, nil)
		}
		groups[index[k]] = append(groups[index[k]], item)
	}
	return groups
}

// benchName removes the characters that separate the parts of a benchmark name.
var benchName = strings.NewReplacer(" ", "_", "/", "_", "=", "_", "*", "_", `\`, "_").Replace

func axis(label string, unit units.Kind) reports.Axis { return reports.Axis{Label: label, Unit: unit} }

func logAxis(label string, unit units.Kind) reports.Axis {
	return reports.Axis{Label: label + ", log scale", Unit: unit, Log: true}
}

// headline returns the answer of a document as the title of its main chart.
func headline(d *reports.Document) string { return strings.TrimSuffix(d.Summary[0], ".") }
