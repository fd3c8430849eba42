package profile

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/klauspost/compress/zstd"

	"github.com/keyspread/keyspread/partition/keytable"
)

// The block of a profile file holds all keys in order of first occurrence, so a profile gives the
// same results as its source. A key has one row for each of its tenants, and these rows are adjacent. The block is a
// zstd stream of pages. All numbers are unsigned varints.
//
//	n                    number of rows in the page, 1 to 65,536
//	m                    number of new tenants
//	m lengths, m names   the new tenants
//	n lengths            1 + the key length, or 0 for the null key
//	n keys               text
//	n record counts
//	n byte counts        omitted if File.Bytes is 0
//	n extra records      omitted unless File.Sampling is set; see keytable.Extra
//	n extra bytes        likewise
//	n tenant indexes     omitted if File.Tenants is 0

const pageKeys = 1 << 16

// blockShape lists the optional columns that a block has.
type blockShape struct {
	bytes, sampled, tenants bool
	overcounted             bool // has extra records, but no extra bytes; see File.overcounted
}

// encodeBlock returns the compressed block and its uncompressed size.
func encodeBlock(p *Profile, shape blockShape) (block []byte, size int64, err error) {
	var b bytes.Buffer
	z, err := zstd.NewWriter(&b, zstd.WithEncoderConcurrency(1))
	if err != nil {
		return nil, 0, err
	}
	tenants := map[string]int64{}
	var rows []blockRow
	flush := func() {
		page := appendPage(nil, rows, shape, tenants)
		size += int64(len(page))
		_, _ = z.Write(page) // Close reports the error.
		rows = rows[:0]
	}
	var loads []keytable.TenantLoad
	for i := range p.Keys.Len() {
		extra := p.Keys.Extra(i)
		loads = tenantLoads(p.Keys, i, loads)
		for _, load := range loads {
			row := blockRow{key: p.Keys.Key(i), records: load.Records, bytes: load.Bytes, tenant: load.Tenant}
			row.extra = keytable.Extra{Records: min(extra.Records, load.Records), Bytes: min(extra.Bytes, load.Bytes)}
			extra.Records -= row.extra.Records
			extra.Bytes -= row.extra.Bytes
			rows = append(rows, row)
			if len(rows) == pageKeys {
				flush()
			}
		}
	}
	if len(rows) > 0 {
		flush()
	}
	if err := z.Close(); err != nil {
		return nil, 0, err
	}
	return b.Bytes(), size, nil
}

func appendPage(page []byte, rows []blockRow, shape blockShape, tenants map[string]int64) []byte {
	column := func(present bool, value func(*blockRow) int64) {
		for i := 0; i < len(rows) && present; i++ {
			page = binary.AppendUvarint(page, uint64(value(&rows[i])))
		}
	}
	var added []string
	for _, r := range rows {
		if _, known := tenants[r.tenant]; shape.tenants && !known {
			tenants[r.tenant] = int64(len(tenants))
			added = append(added, r.tenant)
		}
	}
	page = binary.AppendUvarint(page, uint64(len(rows)))
	page = binary.AppendUvarint(page, uint64(len(added)))
	for _, name := range added {
		page = binary.AppendUvarint(page, uint64(len(name)))
	}
	for _, name := range added {
		page = append(page, name...)
	}
	column(true, func(r *blockRow) int64 {
		if r.key == nil {
			return 0
		}
		return 1 + int64(len(r.key))
	})
	for _, r := range rows {
		page = append(page, r.key...)
	}
	column(true, func(r *blockRow) int64 { return r.records })
	column(shape.bytes, func(r *blockRow) int64 { return r.bytes })
	column(shape.sampled, func(r *blockRow) int64 { return r.extra.Records })
	column(shape.sampled, func(r *blockRow) int64 { return r.extra.Bytes })
	column(shape.tenants, func(r *blockRow) int64 { return tenants[r.tenant] })
	return page
}

// To reject decompression bombs, a block may expand to blockFree bytes plus blockRatio times its
// size. Real blocks expand less than 100 times.
const (
	blockRatio = 1000
	blockFree  = 64 << 20
)

// readBlock calls use for each row and stops at the first error. Size is the declared uncompressed
// size.
func readBlock(block []byte, size int64, shape blockShape, use func(row *blockRow) error) error {
	if size < 0 || size > blockFree+blockRatio*int64(len(block)) {
		return fmt.Errorf("blockBytes is %d for a block of %d: want 0 to %d times that", size, len(block), blockRatio)
	}
	z, err := zstd.NewReader(bytes.NewReader(block), zstd.WithDecoderMaxWindow(128<<20), zstd.WithDecoderConcurrency(1))
	if err != nil {
		return fmt.Errorf("block: %w", err)
	}
	defer z.Close()
	data := &io.LimitedReader{R: z, N: size + 1}
	b := &blockReader{shape: shape, r: bufio.NewReader(data)}
	for {
		if _, err := b.r.Peek(1); err == io.EOF {
			break
		}
		rows := b.page()
		if b.err != nil {
			return fmt.Errorf("block: %w", b.err)
		}
		for i := range rows {
			if err := use(&rows[i]); err != nil {
				return err
			}
		}
	}
	if data.N != 1 {
		return fmt.Errorf("blockBytes is %d, which is not the size of the block", size)
	}
	return nil
}

type blockRow struct {
	key            []byte // nil for the null key
	records, bytes int64
	extra          keytable.Extra
	tenant         string
}

// A blockReader decodes pages. After the first error, its methods return zero values.
type blockReader struct {
	shape   blockShape
	r       *bufio.Reader
	tenants []string
	err     error
}

// numbers reads n varints and checks that none exceeds limit. The name appears in errors.
func (b *blockReader) numbers(n int64, name string, limit int64) []int64 {
	list := make([]int64, n)
	for i := 0; i < len(list) && b.err == nil; i++ {
		switch x, err := binary.ReadUvarint(b.r); {
		case err != nil:
			b.err = fmt.Errorf("%s: %w", name, err)
		case x > math.MaxInt64 || int64(x) > limit:
			b.err = fmt.Errorf("%s is %d: want up to %d", name, x, limit)
		default:
			list[i] = int64(x)
		}
	}
	return list
}

// text reads length bytes. It returns nil if length is negative.
func (b *blockReader) text(length int64) []byte {
	if b.err != nil || length < 0 {
		return nil
	}
	text := make([]byte, length)
	_, b.err = io.ReadFull(b.r, text)
	return text
}

func (b *blockReader) page() []blockRow {
	n := b.numbers(1, "key count", pageKeys)[0]
	if n == 0 {
		b.err = cmp.Or(b.err, errors.New("a page has no keys"))
	}
	optional := func(present bool) int64 { // length of an optional column
		if present {
			return n
		}
		return 0
	}
	tenants := b.numbers(1, "number of new tenants", optional(b.shape.tenants))[0]
	for _, length := range b.numbers(tenants, "tenant length", MaxKeySize) {
		b.tenants = append(b.tenants, string(b.text(length)))
	}
	rows := make([]blockRow, n)
	for i, length := range b.numbers(n, "key length", 1+MaxKeySize) {
		rows[i].key = b.text(length - 1)
	}
	for i, x := range b.numbers(n, "records", math.MaxInt64) {
		rows[i].records = x
	}
	for i, x := range b.numbers(optional(b.shape.bytes), "bytes", math.MaxInt64) {
		rows[i].bytes = x
	}
	for i := range optional(b.shape.sampled || b.shape.overcounted) {
		rows[i].extra.Records = b.numbers(1, "extra records", rows[i].records)[0]
	}
	for i := range optional(b.shape.sampled) {
		rows[i].extra.Bytes = b.numbers(1, "extra bytes", rows[i].bytes)[0]
	}
	for i, x := range b.numbers(optional(b.shape.tenants), "tenant index", int64(len(b.tenants)-1)) {
		if b.err == nil {
			rows[i].tenant = b.tenants[x]
		}
	}
	return rows
}

// tenantLoads returns the loads of key i in the order of a file, reusing the buffer. After the first load, the table's
// own order depends on how the table numbers its tenants, which a file does not keep.
func tenantLoads(keys *keytable.Table, i int, buffer []keytable.TenantLoad) []keytable.TenantLoad {
	loads := slices.AppendSeq(buffer[:0], keys.Tenants(i))
	slices.SortFunc(loads[1:], func(a, b keytable.TenantLoad) int { return cmp.Compare(a.Tenant, b.Tenant) })
	return loads
}
