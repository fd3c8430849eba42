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

	"github.com/klauspost/compress/zstd"

	"github.com/keyspread/keyspread/partition"
)

// The block of a profile file holds all keys in order of first occurrence, so a profile gives the
// same results as its source. It is a zstd stream of pages. All numbers are unsigned varints.
//
//	n                    number of keys in the page, 1 to 65,536
//	m                    number of new tenants
//	m lengths, m names   the new tenants
//	n lengths            1 + the key length, or 0 for the null key
//	n keys               text
//	n record counts
//	n byte counts        omitted if File.Bytes is 0
//	n error bounds       omitted if File.RecordsError is 0
//	n extra bytes        omitted unless File.Sampling is set; the error bounds are then the extra records
//	n tenant indexes     omitted if File.Tenants is 0

const pageKeys = 1 << 16

// blockShape lists the optional columns that a block has.
type blockShape struct {
	bytes, errors, sampled, tenants bool
}

// encodeBlock returns the compressed block and its uncompressed size.
func encodeBlock(p *Profile, shape blockShape) (block []byte, size int64, err error) {
	var b bytes.Buffer
	z, err := zstd.NewWriter(&b, zstd.WithEncoderConcurrency(1))
	if err != nil {
		return nil, 0, err
	}
	tenants := map[string]uint64{}
	for from := 0; from < p.Keys.Len(); from += pageKeys {
		page := appendPage(nil, p, from, min(from+pageKeys, p.Keys.Len()), shape, tenants)
		size += int64(len(page))
		if _, err := z.Write(page); err != nil {
			return nil, 0, err
		}
	}
	if err := z.Close(); err != nil {
		return nil, 0, err
	}
	return b.Bytes(), size, nil
}

func appendPage(page []byte, p *Profile, from, to int, shape blockShape, tenants map[string]uint64) []byte {
	keys := p.Keys
	page = binary.AppendUvarint(page, uint64(to-from))
	var first []string
	numbers := make([]uint64, 0, to-from)
	for i := from; i < to && shape.tenants; i++ {
		name := keys.Tenant(i)
		number, known := tenants[name]
		if !known {
			number = uint64(len(tenants))
			tenants[name] = number
			first = append(first, name)
		}
		numbers = append(numbers, number)
	}
	page = binary.AppendUvarint(page, uint64(len(first)))
	for _, name := range first {
		page = binary.AppendUvarint(page, uint64(len(name)))
	}
	for _, name := range first {
		page = append(page, name...)
	}
	for i := from; i < to; i++ {
		length := uint64(0)
		if key := keys.Key(i); key != nil {
			length = 1 + uint64(len(key))
		}
		page = binary.AppendUvarint(page, length)
	}
	for i := from; i < to; i++ {
		page = append(page, keys.Key(i)...)
	}
	for i := from; i < to; i++ {
		page = binary.AppendUvarint(page, uint64(keys.Records(i)))
	}
	for i := from; i < to && shape.bytes; i++ {
		page = binary.AppendUvarint(page, uint64(keys.Bytes(i)))
	}
	for i := from; i < to && shape.errors; i++ {
		page = binary.AppendUvarint(page, uint64(p.Extra(i).Records))
	}
	for i := from; i < to && shape.sampled; i++ {
		page = binary.AppendUvarint(page, uint64(p.Extra(i).Bytes))
	}
	for _, number := range numbers {
		page = binary.AppendUvarint(page, number)
	}
	return page
}

// To reject decompression bombs, a block may expand to blockFree bytes plus blockRatio times its
// size. Real blocks expand less than 100 times.
const (
	blockRatio = 1000
	blockFree  = 64 << 20
)

// readBlock calls use for each key and stops at the first error. Size is the declared uncompressed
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
	extra          partition.Extra
	tenant         []byte
}

// A blockReader decodes pages. After the first error, its methods return zero values.
type blockReader struct {
	shape   blockShape
	r       *bufio.Reader
	tenants [][]byte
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
		b.tenants = append(b.tenants, b.text(length))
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
	for i := range optional(b.shape.errors) {
		rows[i].extra.Records = b.numbers(1, "error bound", rows[i].records)[0]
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
