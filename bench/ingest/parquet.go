package ingest

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"os"

	"github.com/parquet-go/parquet-go"
	parquetformat "github.com/parquet-go/parquet-go/format"
)

// parquetFormat is Parquet with columns named key, count, bytes, tenant and
// partition in any case and order, and others, which are not read. Keys are
// strings, byte arrays, UUIDs or integers, whose decimal text is the key. In
// messages the line is the number of the row.
var parquetFormat = format{
	name:       Parquet,
	extensions: []string{".parquet"},
	layout:     "parquet",
	columns:    true,
	sniff: func(s sample) (string, bool) {
		return "because it begins as Parquet does", bytes.HasPrefix(s.text, parquetMagic)
	},
	read:    readParquet,
	samples: true,
}

var parquetMagic = []byte("PAR1")

// maxSpool limits the temporary copy of a piped or compressed Parquet file, in bytes.
const maxSpool = 16 << 30

// readParquet needs random access, so it copies anything but a regular file to a temporary file.
func readParquet(src *source, in *intake) error {
	if p, ok := src.r.(*plain); ok {
		if file, ok := p.Closer.(*os.File); ok {
			if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
				return readParquetFile(file, info.Size(), in)
			}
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

// readParquetFile reads a whole file.
func readParquetFile(file io.ReaderAt, size int64, in *intake) (err error) {
	// The library trusts what a file says about itself, and panics where a damaged
	// one contradicts that.
	defer func() {
		if p := recover(); p != nil {
			err = damagedParquet(in.name, fmt.Errorf("%v", p))
		}
	}()
	if err := checkFooter(file, size); err != nil {
		return damagedParquet(in.name, err)
	}
	f, err := parquet.OpenFile(file, size, &parquet.FileConfig{
		SkipPageIndex: true, SkipBloomFilters: true, ReadBufferSize: 256 << 10, ReadMode: parquet.ReadModeSync,
	})
	if err != nil {
		return damagedParquet(in.name, err)
	}
	p := &parquetReader{in: in, file: file}
	if wrong := p.columns(f.Root()); wrong != nil {
		wrong.Name = in.name
		return wrong
	}
	in.announce()
	for i, group := range f.RowGroups() {
		if err := p.group(group, &f.Metadata().RowGroups[i]); err != nil {
			return err
		}
	}
	return nil
}

func damagedParquet(name string, err error) error {
	return &ReadError{Name: name, Problem: "not readable as Parquet: " + escaped(err.Error()), Fix: "is the file whole, and not encrypted?", Err: err}
}

// escaped returns text that may come from an input, fit for a terminal.
func escaped(text string) string {
	q := quote([]byte(text))
	return q[1 : len(q)-1]
}

// A parquetReader reads only the columns that have a role.
type parquetReader struct {
	in   *intake
	used []*parquetColumn
	file io.ReaderAt
	line int // number of the current row, from 1
}

// columns finds the columns by their names.
func (p *parquetReader) columns(root *parquet.Column) *ReadError {
	var header []string
	for _, c := range root.Columns() {
		header = append(header, c.Name())
	}
	p.in.Columns = p.in.Columns.resolve(header)
	index, wrong := p.in.Columns.index(header, p.in.collect != nil)
	if wrong != nil {
		return wrong
	}
	for _, r := range roleOrder {
		if index[r] < 0 {
			continue
		}
		column, wrong := newParquetColumn(root.Columns()[index[r]], r)
		if wrong != nil {
			return wrong
		}
		p.used = append(p.used, column)
	}
	p.in.header, p.in.layout = true, "parquet: "+p.in.describe(index, header)
	p.in.sum.IntegerKeys = p.used[0].integer()
	return nil
}

func (p *parquetReader) group(group parquet.RowGroup, m *parquetformat.RowGroup) error {
	for _, c := range p.used {
		if err := checkPages(p.file, &m.Columns[c.index].MetaData); err != nil {
			return damagedParquet(p.in.name, fmt.Errorf("column %s: %w", c.name, err))
		}
		c.reader, c.values = parquet.NewColumnChunkValueReader(group.ColumnChunks()[c.index]), nil
		defer c.reader.Close()
	}
	for range group.NumRows() {
		if err := p.row(); err != nil {
			return err
		}
	}
	return nil
}

func (p *parquetReader) row() error {
	p.line++
	r := row{records: 1}
	var wrong *ReadError
	for _, c := range p.used {
		v, err := c.next()
		if err != nil {
			return damagedParquet(p.in.name, fmt.Errorf("column %s: %w", c.name, err))
		}
		if wrong == nil {
			wrong = c.set(p.in, &r, v)
		}
	}
	if wrong == nil {
		if wrong = p.in.add(r); wrong != nil {
			wrong.Text = quote(r.key)
		}
	}
	if wrong != nil {
		wrong.Name, wrong.Line = p.in.name, p.line
	}
	return cmp.Or(p.in.tolerate(wrong), p.in.checkMemory(len(r.key)))
}
