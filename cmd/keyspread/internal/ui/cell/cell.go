// Package cell makes the cells of a table from the fields of a result. Each function takes the heading of the column and
// the value, as in cell.Share("split", r.SplitShare). A nil pointer and NaN are unknown values.
package cell

import (
	"math"
	"reflect"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
)

// numeric lists the types of result fields that can be cells. A nil pointer is an unknown value.
type numeric interface {
	int | int64 | float64 | *int | *int64 | *float64
}

// Of returns a number in any unit.
func Of[T numeric](column string, unit units.Kind, x T) document.Cell {
	c := document.Cell{Column: column, Unit: unit}
	switch v := reflect.Indirect(reflect.ValueOf(x)); {
	case v.CanInt():
		c.Value = v.Int()
	case v.CanFloat() && !math.IsNaN(v.Float()):
		c.Value = v.Float()
	}
	return c
}

// Count returns a whole number, such as 1,200.
func Count[T numeric](name string, x T) document.Cell { return Of(name, units.KindCount, x) }

// Number returns a number without a unit.
func Number[T numeric](name string, x T) document.Cell { return Of(name, units.KindNumber, x) }

// Share returns a fraction, which people see as a percentage.
func Share[T numeric](name string, x T) document.Cell { return Of(name, units.KindShare, x) }

// Ratio returns a factor, such as 1.5×.
func Ratio[T numeric](name string, x T) document.Cell { return Of(name, units.KindRatio, x) }

// Seconds returns a duration.
func Seconds[T numeric](name string, x T) document.Cell { return Of(name, units.KindSeconds, x) }

// Size returns a number of bytes.
func Size[T numeric](name string, x T) document.Cell { return Of(name, units.KindBytes, x) }

// Rate returns a number per second.
func Rate[T numeric](name string, x T) document.Cell { return Of(name, units.KindRate, x) }

// Utilisation returns a share that keeps the digits which show on which side of the limit it is.
func Utilisation[T numeric](name string, x T, limit float64) document.Cell {
	c := Share(name, x)
	c.Limit = limit
	return c
}

// Bool returns a yes or a no.
func Bool(name string, b bool) document.Cell { return document.Cell{Column: name, Value: b} }

// Text returns a string cell. An empty string is an unknown value.
func Text[S ~string](name string, s S) document.Cell {
	return document.Cell{Column: name, Value: string(s)}.If(s != "")
}

// WithRange returns a cell whose number has a range, unless both ends are equal.
func WithRange(c document.Cell, ends [2]float64) document.Cell {
	if median, known := c.Value.(float64); known && ends[0] != ends[1] {
		c.Value = document.Interval{Median: median, Low: ends[0], High: ends[1]}
	}
	return c
}

// OrNaN returns *x, or NaN if x is nil. The formatters print NaN as "n/a".
func OrNaN(x *float64) float64 {
	if x == nil {
		return math.NaN()
	}
	return *x
}
