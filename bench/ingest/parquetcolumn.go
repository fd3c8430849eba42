package ingest

import (
	"cmp"
	"fmt"
	"io"
	"strconv"

	"github.com/google/uuid"
	"github.com/parquet-go/parquet-go"
	parquetformat "github.com/parquet-go/parquet-go/format"
)

// A parquetColumn reads the values of one column that has a role.
type parquetColumn struct {
	name     string
	role     role
	index    int // leaf column index
	kind     parquet.Kind
	unsigned bool
	uuid     bool
	unit     int64 // timestamp units per second, or perDay; 0 for other types

	reader  parquet.ColumnChunkValueReader
	values  []parquet.Value // unread part of buffer
	buffer  [256]parquet.Value
	scratch []byte
}

// newParquetColumn checks that a column can be read in its role.
func newParquetColumn(c *parquet.Column, r role) (*parquetColumn, *ReadError) {
	column := &parquetColumn{name: columnName([]byte(c.Name())), role: r}
	if r == timeRole {
		return column.initTime(c)
	}
	readErr := &ReadError{Problem: fmt.Sprintf("column %s is repeated or nested", column.name)}
	isText := r == keyRole || r == tenantRole
	readErr.Fix = fmt.Sprintf("cast it to a %s when exporting", map[bool]string{true: "string or an integer", false: "BIGINT"}[isText])
	if !c.Leaf() || c.Repeated() {
		return nil, readErr
	}
	readErr.Problem = fmt.Sprintf("column %s is a %s", column.name, escaped(c.Type().String()))
	column.index, column.kind = c.Index(), c.Type().Kind()
	whole, decimal := true, false // Dates, times and decimals may also be stored as integers.
	if l := c.Type().LogicalType(); l != nil {
		switch l := l.Value.(type) {
		case *parquetformat.UUIDType:
			column.uuid = true
		case *parquetformat.IntType:
			column.unsigned = !l.IsSigned
		case *parquetformat.DecimalType:
			whole, decimal = l.Scale == 0, true
		case *parquetformat.DateType, *parquetformat.TimeType, *parquetformat.TimestampType, *parquetformat.Float16Type:
			whole = false
		}
	}
	switch column.kind {
	case parquet.ByteArray, parquet.FixedLenByteArray:
		if isText && whole && !decimal {
			return column, nil
		}
	case parquet.Int32, parquet.Int64:
		if whole {
			return column, nil
		}
	case parquet.Double, parquet.Float:
		if !isText { // DuckDB writes sum() as a double.
			return column, nil
		}
	}
	return nil, readErr
}

func (c *parquetColumn) integer() bool { return c.kind == parquet.Int32 || c.kind == parquet.Int64 }

// next returns the next value, which is valid until the following call.
func (c *parquetColumn) next() (parquet.Value, error) {
	if len(c.values) == 0 {
		n, err := c.reader.ReadValues(c.buffer[:])
		if n == 0 {
			return parquet.Value{}, fmt.Errorf("fewer values than rows: %w", cmp.Or(err, io.ErrNoProgress))
		}
		c.values = c.buffer[:n]
	}
	v := c.values[0]
	c.values = c.values[1:]
	return v, nil
}

// set stores a value of the column in the row.
func (c *parquetColumn) set(in *collector, r *row, v parquet.Value) *ReadError {
	if v.IsNull() {
		return in.setField(r, c.role, []byte("null"), true)
	}
	text := c.text(v)
	if len(text) > MaxLine {
		return &ReadError{Field: c.name, Text: quote(text), Problem: fmt.Sprintf("longer than %d MiB", MaxLine>>20)}
	}
	var err error
	switch {
	case c.unit == 0:
		return in.setField(r, c.role, text, false)
	case c.unit == perDay:
		r.at, err = newTimestamp(int64(v.Int32())*-perDay, 0)
	default:
		r.at, err = fromUnix(v.Int64(), c.unit)
	}
	if err != nil {
		return timeError(text, err)
	}
	return nil
}

// text formats a value as it would appear in a CSV file.
func (c *parquetColumn) text(v parquet.Value) []byte {
	b := c.scratch[:0]
	switch {
	case c.uuid:
		b = append(b, uuid.UUID(v.ByteArray()).String()...)
	case c.kind == parquet.Int32 && c.unsigned:
		b = strconv.AppendUint(b, uint64(v.Uint32()), 10)
	case c.kind == parquet.Int32:
		b = strconv.AppendInt(b, int64(v.Int32()), 10)
	case c.kind == parquet.Int64 && c.unsigned:
		b = strconv.AppendUint(b, v.Uint64(), 10)
	case c.kind == parquet.Int64:
		b = strconv.AppendInt(b, v.Int64(), 10)
	case c.kind == parquet.Float:
		b = strconv.AppendFloat(b, float64(v.Float()), 'f', -1, 64)
	case c.kind == parquet.Double:
		b = strconv.AppendFloat(b, v.Double(), 'f', -1, 64)
	default:
		return v.ByteArray()
	}
	c.scratch = b
	return b
}
