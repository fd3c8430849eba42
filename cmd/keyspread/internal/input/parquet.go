package input

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"sync"

	"github.com/google/uuid"
	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	parquetformat "github.com/parquet-go/parquet-go/format"
)

// parquetFormat is Parquet with columns named as in CSV. Keys are strings, byte arrays, UUIDs or
// integers, and the last two are converted to text. Errors give the row number as the line.
var parquetFormat = format{
	name:       Parquet,
	extensions: []string{".parquet"},
	layout:     "parquet",
	columns:    true,
	sniff: func(s sample) (string, bool) {
		return "because it has the Parquet signature", bytes.HasPrefix(s.text, parquetMagic)
	},
	read:          readParquet,
	hasPartitions: true,
}

var parquetMagic = []byte("PAR1")

// maxSpool limits the temporary copy of a piped or compressed Parquet file, in bytes.
const maxSpool = 16 << 30

// readParquet needs random access, so it copies anything but a regular file to a temporary file.
func readParquet(src *source, in *collector) error {
	if _, plain := src.r.(*plainFile); plain {
		if file, size := regularFile(src.r); file != nil {
			return readParquetFile(file, size, in)
		}
	}
	file, err := os.CreateTemp("", "keyspread-*")
	if err != nil {
		return fmt.Errorf("%s: %w", src.name, err)
	}
	defer os.Remove(file.Name())
	defer file.Close()
	size, err := src.copyTo(file, maxSpool, "save the Parquet file uncompressed and pass its name")
	if err != nil {
		return err
	}
	return readParquetFile(file, size, in)
}

func readParquetFile(file io.ReaderAt, size int64, in *collector) (err error) {
	defer recoverParquet(in.name, &err)
	if err := checkFooter(file, size); err != nil {
		return damagedParquet(in.name, err)
	}
	f, err := parquet.OpenFile(file, size, &parquet.FileConfig{
		SkipPageIndex: true, SkipBloomFilters: true, ReadBufferSize: 256 << 10, ReadMode: parquet.ReadModeSync,
	})
	if err != nil {
		return damagedParquet(in.name, err)
	}
	p := &parquetReader{in: in, file: file, parquet: f}
	if readErr := p.columns(f.Root()); readErr != nil {
		readErr.Name = in.name
		return readErr
	}
	in.reportFormat()
	defer p.closeGroup()
	// The columns are streams, so each batch waits for the previous one. They are decoded ahead of the counter.
	previous := new(sync.WaitGroup)
	start := func(b *parquetBatch) func() {
		before, done := previous, new(sync.WaitGroup)
		previous = done
		done.Add(1)
		return func() {
			defer done.Done()
			before.Wait()
			*b = parquetBatch{rows: b.rows[:0], text: b.text[:0]}
			if p.err == nil {
				p.err = p.decode(b)
			}
			b.err = p.err
		}
	}
	if err := inOrder(start, p.addBatch); err != io.EOF {
		return err
	}
	return nil
}

// recoverParquet must be deferred around calls of parquet-go, which can panic on corrupt files.
func recoverParquet(name string, err *error) {
	if p := recover(); p != nil {
		*err = damagedParquet(name, fmt.Errorf("%v", p))
	}
}

func damagedParquet(name string, err error) error {
	return &ReadError{
		Name: name, Problem: "not readable as Parquet: " + escaped(err.Error()),
		Fix: "check that the file is complete and not encrypted", Err: err,
	}
}

// A parquetReader reads only the key, count, bytes, tenant, time and partition columns.
type parquetReader struct {
	in      *collector
	file    io.ReaderAt
	parquet *parquet.File
	line    int // rows before the current batch

	// Only decode uses these fields once it has started.
	used      []*parquetColumn
	composite bool  // several of them have the key role
	groups    int   // row groups that have been opened
	left      int64 // unread rows of the open group
	err       error // io.EOF after the last row
}

// A parquetBatch holds consecutive rows.
type parquetBatch struct {
	rows   []parquetRow
	text   []byte    // keys and tenants, which would not outlive their page
	fields collector // receives what setField notes about the rows
	err    error     // the error after the rows
}

type parquetRow struct {
	row
	err *ReadError
}

func (p *parquetReader) columns(root *parquet.Column) *ReadError {
	var header []string
	for _, c := range root.Columns() {
		header = append(header, c.Name())
	}
	p.in.Columns = p.in.Columns.resolve(header)
	p.in.ignoreStalePartitions(header)
	index, readErr := p.in.Columns.index(header, p.in.timeline != nil)
	if readErr != nil {
		return readErr
	}
	for _, r := range roleOrder {
		positions := []int{index[r]}
		if parts := p.in.Columns.keyParts(header); r == keyRole && parts != nil {
			positions, p.composite = parts, true
		} else if index[r] < 0 {
			continue
		}
		for _, i := range positions {
			column, readErr := newParquetColumn(root.Columns()[i], r)
			if readErr != nil {
				return readErr
			}
			p.used = append(p.used, column)
		}
	}
	p.in.header, p.in.layout = true, "parquet: "+p.in.describe(index, header)
	p.in.integerKeys = p.used[0].integer() && !p.composite
	return nil
}

// nextGroup opens the next row group, or returns io.EOF.
func (p *parquetReader) nextGroup() error {
	p.closeGroup()
	if p.groups == len(p.parquet.RowGroups()) {
		return io.EOF
	}
	group, m := p.parquet.RowGroups()[p.groups], &p.parquet.Metadata().RowGroups[p.groups]
	for _, c := range p.used {
		if err := checkPages(p.file, &m.Columns[c.index].MetaData); err != nil {
			return damagedParquet(p.in.name, fmt.Errorf("column %s: %w", c.name, err))
		}
		c.reader = parquet.NewColumnChunkValueReader(group.ColumnChunks()[c.index])
		c.values = nil
	}
	p.groups = p.groups + 1
	p.left = group.NumRows()
	return nil
}

func (p *parquetReader) closeGroup() {
	for _, c := range p.used {
		if c.reader != nil {
			c.reader.Close()
		}
	}
}

// decode appends the next rows to an empty batch. It returns io.EOF after the last row.
func (p *parquetReader) decode(b *parquetBatch) (err error) {
	defer recoverParquet(p.in.name, &err)
	const maxRows = 2048
	b.rows = slices.Grow(b.rows, maxRows)
	for ; len(b.rows) < maxRows && len(b.text) < chunkSize; p.left-- {
		for p.left <= 0 {
			if err := p.nextGroup(); err != nil {
				return err
			}
		}
		r := &b.rows[:len(b.rows)+1][len(b.rows)] // Filling a row in place is faster than appending it.
		*r = parquetRow{}
		r.records = 1
		var key compositeKey
		for _, c := range p.used {
			v, err := c.next()
			if err != nil {
				return damagedParquet(p.in.name, fmt.Errorf("column %s: %w", c.name, err))
			}
			if r.err == nil {
				r.err = c.set(b, &r.row, v)
			}
			if p.composite && c.role == keyRole {
				key.add(&r.row)
			}
		}
		if p.composite {
			key.set(&r.row)
		}
		b.rows = b.rows[:len(b.rows)+1]
	}
	return nil
}

func (p *parquetReader) addBatch(b *parquetBatch) error {
	in := p.in
	in.noBytes += b.fields.noBytes
	in.counts.present = in.counts.present || b.fields.counts.present
	for i := range b.rows {
		in.prefetch(i, len(b.rows), func(i int) []byte { return b.rows[i].key })
		r := &b.rows[i]
		if r.err == nil {
			if r.err = in.add(&r.row); r.err != nil {
				r.err.Text = quote(r.key)
			}
		}
		if r.err != nil {
			r.err.Name, r.err.Line = in.name, p.line+i+1
		}
		if err := in.tolerate(r.err); err != nil {
			return err
		}
		if err := in.checkMemory(len(r.key)); err != nil {
			return err
		}
	}
	p.line += len(b.rows)
	in.advance(int64(p.line), p.parquet.NumRows())
	return b.err
}

// parquet-go allocates the sizes that a file declares, so they are checked first. Lengths inside a page are not
// checked, and a crafted page can still request several gigabytes.
const (
	maxFooter     = 256 << 20 // bytes
	maxPage       = 128 << 20 // bytes; typical pages have 1 MiB
	maxPageValues = 64 << 20
)

// checkFooter checks the last 8 bytes of a file: the footer length and the magic number.
func checkFooter(file io.ReaderAt, size int64) error {
	var end [8]byte
	if n, _ := file.ReadAt(end[:], size-8); n < 8 || !bytes.HasSuffix(end[:], parquetMagic) {
		return errors.New("the footer is missing")
	}
	if n := int64(binary.LittleEndian.Uint32(end[:])); n > min(size, maxFooter) {
		return fmt.Errorf("a footer of %d bytes is too large", n)
	}
	return nil
}

// checkPages checks the sizes in the page headers of a column chunk.
func checkPages(file io.ReaderAt, c *parquetformat.ColumnMetaData) error {
	r := bufio.NewReader(io.NewSectionReader(file, cmp.Or(c.DictionaryPageOffset, c.DataPageOffset),
		c.TotalCompressedSize))
	decoder := thrift.NewDecoder(new(thrift.CompactProtocol).NewReader(r))
	for {
		if _, err := r.Peek(1); err == io.EOF {
			return nil
		}
		var h parquetformat.PageHeader
		if err := decoder.Decode(&h); err != nil {
			return err
		}
		size := max(uint32(h.CompressedPageSize), uint32(h.UncompressedPageSize))
		values := max(h.DataPageHeader.V.NumValues, h.DataPageHeaderV2.V.NumValues, h.DictionaryPageHeader.V.NumValues)
		if size > maxPage || values > maxPageValues {
			return fmt.Errorf("a page of %d bytes and %d values is too large", size, values)
		}
		if _, err := r.Discard(int(h.CompressedPageSize)); err != nil {
			return err
		}
	}
}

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
	readErr.Fix = fmt.Sprintf("cast it to a %s when exporting",
		map[bool]string{true: "string or an integer", false: "BIGINT"}[isText])
	if !c.Leaf() || c.Repeated() {
		return nil, readErr
	}
	readErr.Problem = fmt.Sprintf("column %s is a %s", column.name, escaped(c.Type().String()))
	column.index = c.Index()
	column.kind = c.Type().Kind()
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
func (c *parquetColumn) next() (*parquet.Value, error) {
	if len(c.values) == 0 {
		n, err := c.reader.ReadValues(c.buffer[:])
		if n == 0 {
			return nil, fmt.Errorf("fewer values than rows: %w", cmp.Or(err, io.ErrNoProgress))
		}
		c.values = c.buffer[:n]
	}
	v := &c.values[0]
	c.values = c.values[1:]
	return v, nil
}

func (c *parquetColumn) set(b *parquetBatch, r *row, v *parquet.Value) *ReadError {
	in := &b.fields
	if v.IsNull() {
		return in.setField(r, c.role, []byte("null"), true)
	}
	if c.role == bytesRole && c.kind == parquet.Int64 && v.Int64() >= 0 { // This avoids a conversion to text and back.
		r.bytes = v.Int64()
		return nil
	}
	text := c.text(v)
	if len(text) > maxLine {
		return &ReadError{Field: c.name, Text: quote(text), Problem: fmt.Sprintf("longer than %d MiB", maxLine>>20)}
	}
	var err error
	switch {
	case c.unit == 0:
		b.text = append(b.text, text...)
		return in.setField(r, c.role, b.text[len(b.text)-len(text):], false)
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
func (c *parquetColumn) text(v *parquet.Value) []byte {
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

// initTime prepares c to read a time column, which may hold timestamps, dates, strings or integers.
func (c *parquetColumn) initTime(in *parquet.Column) (*parquetColumn, *ReadError) {
	readErr := &ReadError{
		Problem: fmt.Sprintf("column %s is repeated or nested", c.name),
		Fix:     "cast it to a TIMESTAMP when exporting, or omit it",
	}
	if !in.Leaf() || in.Repeated() {
		return nil, readErr
	}
	readErr.Problem = fmt.Sprintf("column %s is a %s, not a time", c.name, escaped(in.Type().String()))
	c.index = in.Index()
	c.kind = in.Type().Kind()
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

// perDay is the value of parquetColumn.unit for date columns. It is the number of seconds per day, negated.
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
