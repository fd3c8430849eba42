package ingest

import (
	"fmt"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/deprecated"
	parquetformat "github.com/parquet-go/parquet-go/format"
)

// timeRank returns the rank of the preferred time column in a header.
func (c Columns) timeRank(header []string) int {
	least := len(timeNames)
	for _, name := range header {
		if r, rank := c.role(columnName([]byte(name))); r == timeRole {
			least = min(least, rank)
		}
	}
	return least
}

// initTime accepts timestamps, dates, strings and integers.
func (c *parquetColumn) initTime(in *parquet.Column) (*parquetColumn, *ReadError) {
	readErr := &ReadError{
		Problem: fmt.Sprintf("column %s is repeated or nested", c.name),
		Fix:     "cast it to a TIMESTAMP when exporting, or omit it",
	}
	if !in.Leaf() || in.Repeated() {
		return nil, readErr
	}
	readErr.Problem = fmt.Sprintf("column %s is a %s, not a time", c.name, escaped(in.Type().String()))
	c.index, c.kind = in.Index(), in.Type().Kind()
	fits := c.kind == parquet.Int64 || c.kind == parquet.Int32 || c.kind == parquet.ByteArray
	if converted := in.Type().ConvertedType(); converted != nil {
		switch *converted {
		case deprecated.TimestampMillis:
			c.unit = 1e3
		case deprecated.TimestampMicros:
			c.unit = 1e6
		}
	}
	if l := in.Type().LogicalType(); l != nil {
		switch l := l.Value.(type) {
		case *parquetformat.TimestampType:
			c.unit = perSecond(l.Unit)
			fits = fits && c.unit > 0
		case *parquetformat.DateType:
			c.unit = perDay
		case *parquetformat.StringType, *parquetformat.IntType:
		default:
			fits = false
		}
	}
	if !fits {
		return nil, readErr
	}
	return c, nil
}

// perDay is the unit of dates, which count days.
const perDay = -86400

func perSecond(unit parquetformat.TimeUnit) int64 {
	switch unit.Value.(type) {
	case *parquetformat.MilliSeconds:
		return 1e3
	case *parquetformat.MicroSeconds:
		return 1e6
	case *parquetformat.NanoSeconds:
		return 1e9
	}
	return 0
}
