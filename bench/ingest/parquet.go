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
	read:    readParquet,
	samples: true,
}

var parquetMagic = []byte("PAR1")

// maxSpool limits the temporary copy of a piped or compressed Parquet file, in bytes.
const maxSpool = 16 << 30

// readParquet needs random access, so it copies anything but a regular file to a temporary file.
func readParquet(src *source, in *collector) error {
	if p, ok := src.r.(*plainFile); ok {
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

func readParquetFile(file io.ReaderAt, size int64, in *collector) (err error) {
	// parquet-go can panic on corrupt files.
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
	if readErr := p.columns(f.Root()); readErr != nil {
		readErr.Name = in.name
		return readErr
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
	return &ReadError{Name: name, Problem: "not readable as Parquet: " + escaped(err.Error()), Fix: "check that the file is complete and not encrypted", Err: err}
}

// escaped is like quote without the quotation marks.
func escaped(text string) string {
	q := quote([]byte(text))
	return q[1 : len(q)-1]
}

// A parquetReader reads only the columns that have a role.
type parquetReader struct {
	in   *collector
	used []*parquetColumn
	file io.ReaderAt
	line int // number of the current row, from 1
}

func (p *parquetReader) columns(root *parquet.Column) *ReadError {
	var header []string
	for _, c := range root.Columns() {
		header = append(header, c.Name())
	}
	p.in.Columns = p.in.Columns.resolve(header)
	index, readErr := p.in.Columns.index(header, p.in.profile != nil)
	if readErr != nil {
		return readErr
	}
	for _, r := range roleOrder {
		if index[r] < 0 {
			continue
		}
		column, readErr := newParquetColumn(root.Columns()[index[r]], r)
		if readErr != nil {
			return readErr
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
	var readErr *ReadError
	for _, c := range p.used {
		v, err := c.next()
		if err != nil {
			return damagedParquet(p.in.name, fmt.Errorf("column %s: %w", c.name, err))
		}
		if readErr == nil {
			readErr = c.set(p.in, &r, v)
		}
	}
	if readErr == nil {
		if readErr = p.in.add(r); readErr != nil {
			readErr.Text = quote(r.key)
		}
	}
	if readErr != nil {
		readErr.Name, readErr.Line = p.in.name, p.line
	}
	return cmp.Or(p.in.tolerate(readErr), p.in.checkMemory(len(r.key)))
}
