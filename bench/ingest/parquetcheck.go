package ingest

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	parquetformat "github.com/parquet-go/parquet-go/format"
)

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
	r := bufio.NewReader(io.NewSectionReader(file, cmp.Or(c.DictionaryPageOffset, c.DataPageOffset), c.TotalCompressedSize))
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
