package ingest

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"runtime"
	runtimemetrics "runtime/metrics"

	"github.com/keyspread/keyspread/bench/units"
)

// ErrMemory reports that an input does not fit a [MemoryLimit].
var ErrMemory = errors.New("the data does not fit in memory")

// A MemoryLimit stops reading before the process uses too much memory. It measures the
// growth of the whole Go heap, so it covers every format and all inputs that share it.
// The limit is approximate. A nil limit allows everything. It is not safe for concurrent use.
type MemoryLimit struct {
	bytes   int64
	maxHeap int64
	nextGC  int64 // heap size at which to measure the live heap
	pending int   // bytes read since the last measurement
}

// NewMemoryLimit returns a limit of the given number of bytes. Inputs may fill half of
// it. The other half is for building the key table and for garbage.
func NewMemoryLimit(bytes int64) *MemoryLimit {
	maxHeap := heapBytes() + bytes/2
	return &MemoryLimit{bytes: bytes, maxHeap: maxHeap, nextGC: maxHeap}
}

func heapBytes() int64 { return readMetric("/memory/classes/heap/objects:bytes") }

func readMetric(name string) int64 {
	sample := []runtimemetrics.Sample{{Name: name}}
	runtimemetrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}

// Fits returns an error that wraps [ErrMemory] if the given number of bytes exceeds the limit.
func (m *MemoryLimit) Fits(bytes int64) error {
	if m == nil || bytes <= m.bytes {
		return nil
	}
	return fmt.Errorf("%w: the limit is %s; use less data, or raise the limit, for example with --memory %dGiB",
		ErrMemory, units.FormatBytes(float64(m.bytes)), bytes>>30+1)
}

// CheckLive returns an error that wraps [ErrMemory] if the last garbage collection left
// more than the whole limit in use. It is for work after reading, and is safe for concurrent use.
func (m *MemoryLimit) CheckLive() error {
	if m == nil || readMetric("/gc/heap/live:bytes") <= m.maxHeap+m.bytes/2 {
		return nil
	}
	return m.exceeded()
}

// exceeded returns the error for data whose full size is unknown.
func (m *MemoryLimit) exceeded() error { return m.Fits(4*m.bytes - 1) }

// check is called after n bytes of input have been read or decompressed.
func (m *MemoryLimit) check(n int) error {
	if m == nil {
		return nil
	}
	if m.pending += n; m.pending < 64<<10 {
		return nil
	}
	m.pending = 0
	if heapBytes() <= m.nextGC {
		return nil
	}
	runtime.GC()
	live := heapBytes()
	if live > m.maxHeap {
		return m.exceeded()
	}
	m.nextGC = max(m.maxHeap, live+m.bytes/8) // Avoid constant collections just below the limit.
	return nil
}

// Reader returns a reader of r that fails with [ErrMemory] once the limit is exceeded.
func (m *MemoryLimit) Reader(r io.Reader) io.Reader { return limitedReader{r, m} }

type limitedReader struct {
	r     io.Reader
	limit *MemoryLimit
}

func (l limitedReader) Read(p []byte) (int, error) {
	n, err := l.r.Read(p)
	return n, cmp.Or(l.limit.check(n), err)
}

// checkMemory checks the limit in formats that decompress their own data. It is called
// for each row with the size of its key.
func (in *collector) checkMemory(bytes int) error {
	const rowBytes = 32
	if err := in.Memory.check(rowBytes + bytes); err != nil {
		in.fatal = fmt.Errorf("%s: %w", in.name, err)
	}
	return in.fatal
}
