package bolt

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
)

// This file reads what bbolt writes (go.etcd.io/bbolt 1.5, internal/common: page.go,
// meta.go, bucket.go), in the byte order of the machine, as bbolt does.
const (
	pageHeadBytes = 16 // id 8, flags 2, count 2, overflow 4
	metaBytes     = 64 // magic 4, version 4, page size 4, flags 4, root 16, free list 8, pages 8, transaction 8, checksum 8
	elementBytes  = 16 // branch: offset 4, key 4, page 8; leaf: flags 4, offset 4, key 4, value 4

	branchPage, leafPage, freePage = 1, 2, 16

	metaMagic     = 0xed0cdaed
	metaVersion   = 2
	elementBucket = 1
	noFreeList    = 1<<64 - 1
	// longCount is the number of free pages that stands for: see the first of them.
	longCount = 0xffff

	pageSizeMin, pageSizeMax = 1 << 10, 1 << 24
)

var order = binary.NativeEndian

// errPages: the pages of a file do not make the trees that bbolt takes them for.
var errPages = errors.New("damaged: restore it from a copy")

// A pageCheck follows the trees of a file from page to page.
type pageCheck struct {
	file     io.ReaderAt
	pageSize int64
	pages    uint64   // that are used, or were
	taken    []uint64 // one bit a page: free, or part of a tree
}

// checkPages reads the list of free pages and the branches of all trees in a file and
// tells whether each page has one place: it is free, or a child of one branch. bbolt
// takes that for granted. A branch that leads back to itself would make it descend until
// the process has no stack, which no program survives, and a free page that is in use
// would be overwritten. Leaves are not read, except for the first of each branch: about
// one page in 50 to 100 is.
func checkPages(file io.ReaderAt, size int64) error {
	meta, pageSize, err := readMeta(file)
	if err != nil {
		return err
	}
	c := &pageCheck{file: file, pageSize: pageSize, pages: order.Uint64(meta[40:])}
	if c.pages > uint64(size/pageSize) {
		return fmt.Errorf("the file has %d bytes but says it has %d pages of %d: it was cut short, restore it from a copy", size, c.pages, pageSize)
	}
	c.taken = make([]uint64, c.pages/64+1)
	for id := range uint64(2) { // the two heads of the file
		if err := c.take(id, 1); err != nil {
			return err
		}
	}
	if err := c.freeList(order.Uint64(meta[32:])); err != nil {
		return err
	}
	return c.tree(order.Uint64(meta[16:]), c.buckets)
}

// readMeta returns the newer one of the two heads of a file, of those that are whole.
func readMeta(file io.ReaderAt) (meta []byte, pageSize int64, err error) {
	read := func(offset int64) ([]byte, int64) {
		b := make([]byte, pageHeadBytes+metaBytes)
		if _, err := file.ReadAt(b, offset); err != nil {
			return nil, 0
		}
		b = b[pageHeadBytes:]
		sum := fnv.New64a()
		sum.Write(b[:metaBytes-8])
		size := int64(order.Uint32(b[8:]))
		if order.Uint32(b) != metaMagic || order.Uint32(b[4:]) != metaVersion || order.Uint64(b[56:]) != sum.Sum64() ||
			size < pageSizeMin || size > pageSizeMax || size&(size-1) != 0 {
			return nil, 0
		}
		return b, size
	}
	first, pageSize := read(0)
	var second []byte
	if first != nil {
		second, _ = read(pageSize)
	} else {
		for pageSize = pageSizeMin; pageSize <= pageSizeMax; pageSize *= 2 {
			if meta, size := read(pageSize); size == pageSize {
				second = meta
				break
			}
		}
	}
	switch {
	case first == nil && second == nil:
		return nil, 0, fmt.Errorf("it is not a bolt file, or both of its heads are %w", errPages)
	case first == nil || second != nil && order.Uint64(second[48:]) > order.Uint64(first[48:]):
		return second, pageSize, nil
	}
	return first, pageSize, nil
}

// take notes that n pages from id on have a place.
func (c *pageCheck) take(id, n uint64) error {
	if id >= c.pages || n > c.pages-id {
		return fmt.Errorf("page %d (and %d more) of %d: %w", id, n-1, c.pages, errPages)
	}
	for ; n > 0; id, n = id+1, n-1 {
		if c.taken[id/64]&(1<<(id%64)) != 0 {
			return fmt.Errorf("page %d is in two places: %w", id, errPages)
		}
		c.taken[id/64] |= 1 << (id % 64)
	}
	return nil
}

// head reads the first bytes of a page: what it is, the number of its elements, and that
// of the pages that follow it.
func (c *pageCheck) head(id uint64) (flags, count uint16, overflow uint32, err error) {
	if id < 2 || id >= c.pages {
		return 0, 0, 0, fmt.Errorf("page %d of %d: %w", id, c.pages, errPages)
	}
	var b [pageHeadBytes]byte
	if _, err := c.file.ReadAt(b[:], int64(id)*c.pageSize); err != nil {
		return 0, 0, 0, fmt.Errorf("page %d: %w", id, err)
	}
	if own := order.Uint64(b[:]); own != id {
		return 0, 0, 0, fmt.Errorf("page %d says that it is page %d: %w", id, own, errPages)
	}
	return order.Uint16(b[8:]), order.Uint16(b[10:]), order.Uint32(b[12:]), nil
}

// read reads a whole page. Pages that follow the first are noted; the first is the
// caller's to note.
func (c *pageCheck) read(id uint64) (page []byte, flags, count uint16, err error) {
	flags, count, overflow, err := c.head(id)
	if err != nil {
		return nil, 0, 0, err
	}
	if overflow > 0 {
		if err := c.take(id+1, uint64(overflow)); err != nil {
			return nil, 0, 0, err
		}
	}
	page = make([]byte, (int64(overflow)+1)*c.pageSize)
	if _, err := c.file.ReadAt(page, int64(id)*c.pageSize); err != nil {
		return nil, 0, 0, fmt.Errorf("page %d: %w", id, err)
	}
	return page, flags, count, nil
}

// freeList notes the free pages.
func (c *pageCheck) freeList(id uint64) error {
	if id == noFreeList {
		return fmt.Errorf("it has no list of its free pages, so another program has written to it: %w", errPages)
	}
	if err := c.take(id, 1); err != nil {
		return err
	}
	page, flags, count, err := c.read(id)
	if err != nil {
		return err
	}
	list, n := page[pageHeadBytes:], uint64(count)
	if flags != freePage {
		return fmt.Errorf("page %d is not the list of free pages: %w", id, errPages)
	}
	if n == longCount {
		n, list = order.Uint64(list), list[8:]
	}
	if n > uint64(len(list)/8) {
		return fmt.Errorf("page %d lists %d free pages, more than it has room for: %w", id, n, errPages)
	}
	last := uint64(1)
	for i := range n {
		free := order.Uint64(list[8*i:])
		if free <= last {
			return fmt.Errorf("page %d lists free page %d after %d: %w", id, free, last, errPages)
		}
		last = free
		if err := c.take(free, 1); err != nil {
			return err
		}
	}
	return nil
}

// tree notes the pages of a tree and visits its leaves, where visit is not nil. Children
// are leaves if the first one of a branch is, since all leaves are equally deep.
func (c *pageCheck) tree(root uint64, visit func(leaf uint64) error) error {
	if err := c.take(root, 1); err != nil {
		return err
	}
	for level := []uint64{root}; ; {
		flags, _, _, err := c.head(level[0])
		switch {
		case err != nil:
			return err
		case flags == leafPage && visit == nil:
			return nil
		case flags == leafPage:
			for _, leaf := range level {
				if err := visit(leaf); err != nil {
					return err
				}
			}
			return nil
		}
		var below []uint64
		for _, id := range level {
			children, err := c.branch(id)
			if err != nil {
				return err
			}
			below = append(below, children...)
		}
		level = below
	}
}

// branch notes the children of a branch, of which there is at least one.
func (c *pageCheck) branch(id uint64) (children []uint64, err error) {
	page, flags, count, err := c.read(id)
	if err != nil {
		return nil, err
	}
	if flags != branchPage || count == 0 || pageHeadBytes+elementBytes*int64(count) > int64(len(page)) {
		return nil, fmt.Errorf("page %d is no branch (%#x, %d children): %w", id, flags, count, errPages)
	}
	var before []byte
	for i := range int64(count) {
		at := pageHeadBytes + elementBytes*i
		offset, length := int64(order.Uint32(page[at:])), int64(order.Uint32(page[at+4:]))
		if at+offset+length > int64(len(page)) {
			return nil, fmt.Errorf("page %d, child %d: its key is outside of the page: %w", id, i, errPages)
		}
		key := page[at+offset : at+offset+length]
		if i > 0 && bytes.Compare(before, key) >= 0 {
			return nil, fmt.Errorf("page %d, child %d: its key is out of order: %w", id, i, errPages)
		}
		before = key
		child := order.Uint64(page[at+8:])
		if err := c.take(child, 1); err != nil {
			return nil, fmt.Errorf("page %d, child %d: %w", id, i, err)
		}
		children = append(children, child)
	}
	return children, nil
}

// buckets follows the trees of the buckets in a leaf of the root.
func (c *pageCheck) buckets(leaf uint64) error {
	page, flags, count, err := c.read(leaf)
	if err != nil {
		return err
	}
	if flags != leafPage || pageHeadBytes+elementBytes*int64(count) > int64(len(page)) {
		return fmt.Errorf("page %d is no leaf (%#x, %d elements): %w", leaf, flags, count, errPages)
	}
	for i := range int64(count) {
		at := pageHeadBytes + elementBytes*i
		offset, keyLength, length := int64(order.Uint32(page[at+4:])), int64(order.Uint32(page[at+8:])), int64(order.Uint32(page[at+12:]))
		from := at + offset + keyLength
		if from+length > int64(len(page)) {
			return fmt.Errorf("page %d, element %d is outside of the page: %w", leaf, i, errPages)
		}
		if order.Uint32(page[at:])&elementBucket == 0 {
			continue
		}
		if length < 16 {
			return fmt.Errorf("page %d, element %d is no bucket: %w", leaf, i, errPages)
		}
		if root := order.Uint64(page[from:]); root != 0 { // else the bucket lies in this page
			if err := c.tree(root, nil); err != nil {
				return err
			}
		}
	}
	return nil
}
