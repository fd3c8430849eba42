package profile

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/klauspost/compress/zstd"
)

// This file has the block of a profile: all its keys with their weights, in the
// order in which they were seen first, so that results do not depend on whether they
// are made from the source or from its profile. It is pages one after another,
// compressed together with zstd. Numbers are unsigned varints (encoding/binary).
//
//	page:     n                 1 to 65,536: keys of this page
//	          m                 tenants that occur first in this page
//	          m × length, m × name
//	          n × 1 + length    of each key, 0 for the null key
//	          n × key           its text or, in a redacted profile, its digests
//	          n × records
//	          n × bytes         unless the profile's bytes are 0
//	          n × error         unless the profile's recordsError is 0
//	          n × tenant        in the order of first occurrence, from 0, unless the profile's tenants are 0
//
// The digests of a key are those of [partition.Hidden.AppendDigests]: big-endian, each
// in as many bytes as its bits need, in the order of the profile's hashes.

// pageKeys is how many keys a page has at most.
const pageKeys = 1 << 16

// blockShape says what there is in a block.
type blockShape struct {
	bytes, errors, tenants bool
}

// appendBlock returns the keys of a profile as a block, and its length before
// compression.
func appendBlock(p *Profile, shape blockShape) (block []byte, size int64, err error) {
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
		page = binary.AppendUvarint(page, uint64(p.Errors[i]))
	}
	for _, number := range numbers {
		page = binary.AppendUvarint(page, number)
	}
	return page
}

// A blockRow is one key of a block. Its texts are valid until the next page.
type blockRow struct {
	key                    []byte // nil for the null key
	records, bytes, errors int64
	tenant                 []byte
	number                 int // of the tenant
}

// A blockReader reads the pages of a block. Its errors say what is wrong with it.
type blockReader struct {
	shape   blockShape
	r       *bufio.Reader
	left    int64 // bytes that are to come
	tenants [][]byte
	lengths []int // scratch
	text    []byte
	rows    []blockRow
}

// blockRatio bounds what a block may decompress to, so that a small file cannot
// take much memory: real ones stay below a tenth of it. Up to blockFree all is well.
const (
	blockRatio = 1000
	blockFree  = 64 << 20
)

// readBlock calls use with every row of a block, which has so many bytes when it is
// decompressed. It stops at an error of use and returns it.
func readBlock(block []byte, size int64, shape blockShape, use func(row *blockRow) error) error {
	if size < 0 || size > blockFree+blockRatio*int64(len(block)) {
		return fmt.Errorf("blockBytes is %d for a block of %d: want 0 to %d times that", size, len(block), blockRatio)
	}
	z, err := zstd.NewReader(bytes.NewReader(block), zstd.WithDecoderMaxWindow(128<<20), zstd.WithDecoderConcurrency(1))
	if err != nil {
		return fmt.Errorf("block: %w", err)
	}
	defer z.Close()
	b := &blockReader{shape: shape, r: bufio.NewReaderSize(z, 64<<10), left: size}
	for b.left > 0 {
		if err := b.page(); err != nil {
			return fmt.Errorf("block, %d bytes before its end: %w", b.left, err)
		}
		for i := range b.rows {
			if err := use(&b.rows[i]); err != nil {
				return err
			}
		}
	}
	if _, err := b.r.ReadByte(); err != io.EOF {
		if err == nil {
			err = fmt.Errorf("longer than the %d bytes of blockBytes", size)
		}
		return fmt.Errorf("block: %w", err)
	}
	return nil
}

// ReadByte reads a byte of the block.
func (b *blockReader) ReadByte() (byte, error) {
	if b.left == 0 {
		return 0, errors.New("longer than blockBytes")
	}
	c, err := b.r.ReadByte()
	if err != nil {
		return 0, early(err)
	}
	b.left--
	return c, nil
}

func early(err error) error {
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return errors.New("ends too early")
	}
	return err
}

// number reads a number up to most.
func (b *blockReader) number(what string, most int64) (int64, error) {
	n, err := binary.ReadUvarint(b)
	switch {
	case err != nil:
		return 0, fmt.Errorf("%s: %w", what, early(err))
	case n > uint64(most):
		return 0, fmt.Errorf("%s is %d: want up to %d", what, n, most)
	}
	return int64(n), nil
}

// texts reads so many bytes behind those of b.text, which grows with what is really
// there.
func (b *blockReader) texts(n int64) error {
	if n > b.left {
		return fmt.Errorf("%d bytes of text where %d are left", n, b.left)
	}
	for n > 0 {
		at, chunk := len(b.text), int(min(n, 1<<20))
		if cap(b.text)-at < chunk {
			b.text = append(b.text, make([]byte, chunk)...)[:at]
		}
		b.text = b.text[:at+chunk]
		if _, err := io.ReadFull(b.r, b.text[at:]); err != nil {
			return early(err)
		}
		n -= int64(chunk)
		b.left -= int64(chunk)
	}
	return nil
}

// list reads the lengths of n texts and returns what they add up to.
func (b *blockReader) list(n int, what string, most int64) (total int64, err error) {
	b.lengths = b.lengths[:0]
	for range n {
		length, err := b.number(what, most)
		if err != nil {
			return 0, err
		}
		b.lengths = append(b.lengths, int(length))
		total += length
	}
	return total, nil
}

// page reads the next page into rows.
func (b *blockReader) page() error {
	n, err := b.number("keys of a page", pageKeys)
	if err != nil {
		return err
	}
	if n == 0 {
		return errors.New("a page without keys")
	}
	if cap(b.rows) < int(n) {
		b.rows = make([]blockRow, n)
	}
	b.rows = b.rows[:n]
	if err := b.newTenants(n); err != nil {
		return err
	}
	if err := b.keys(n); err != nil {
		return err
	}
	for i := range b.rows {
		if b.rows[i].records, err = b.number("records", math.MaxInt64); err != nil {
			return err
		}
	}
	for i := range b.rows {
		if !b.shape.bytes {
			b.rows[i].bytes = 0
		} else if b.rows[i].bytes, err = b.number("bytes", math.MaxInt64); err != nil {
			return err
		}
	}
	for i := range b.rows {
		row := &b.rows[i]
		if !b.shape.errors {
			row.errors = 0
		} else if row.errors, err = b.number("the error of a key's records", row.records); err != nil {
			return err
		}
	}
	for i := range b.rows {
		if !b.shape.tenants {
			b.rows[i].tenant, b.rows[i].number = nil, 0
			continue
		}
		if len(b.tenants) == 0 {
			return errors.New("a key with a tenant, and no tenants")
		}
		number, err := b.number("the number of a tenant", int64(len(b.tenants)-1))
		if err != nil {
			return err
		}
		b.rows[i].tenant, b.rows[i].number = b.tenants[number], int(number)
	}
	return nil
}

// newTenants reads the tenants that occur first among the n keys of a page.
func (b *blockReader) newTenants(n int64) error {
	m, err := b.number("new tenants of a page", n)
	if err != nil {
		return err
	}
	if m > 0 && !b.shape.tenants {
		return errors.New("tenants, of which the profile has none")
	}
	total, err := b.list(int(m), "the length of a tenant", MaxKeySize)
	if err != nil {
		return err
	}
	b.text = b.text[:0]
	if err := b.texts(total); err != nil {
		return err
	}
	at := 0
	for _, length := range b.lengths {
		b.tenants = append(b.tenants, bytes.Clone(b.text[at:at+length:at+length]))
		at += length
	}
	return nil
}

// keys reads the n keys of a page.
func (b *blockReader) keys(n int64) error {
	total, err := b.list(int(n), "the length of a key", 1+MaxKeySize)
	if err != nil {
		return err
	}
	for _, length := range b.lengths {
		if length > 0 {
			total--
		}
	}
	b.text = b.text[:0]
	if err := b.texts(total); err != nil {
		return err
	}
	at := 0
	for i, length := range b.lengths {
		if length == 0 {
			b.rows[i].key = nil
			continue
		}
		b.rows[i].key = b.text[at : at+length-1 : at+length-1]
		if b.rows[i].key == nil {
			b.rows[i].key = []byte{}
		}
		at += length - 1
	}
	return nil
}
