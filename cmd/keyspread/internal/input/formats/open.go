package formats

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	runtimemetrics "runtime/metrics"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"github.com/keyspread/keyspread/bench/units"
)

// This file opens and decompresses inputs, and limits the memory that reading them may use.

// A compression is a supported file compression format.
type compression struct {
	name      string
	extension string // lower case
	magic     string // the file signature
	open      func(io.Reader) (io.ReadCloser, error)
}

var compressions = []compression{
	{name: "gzip", extension: ".gz", magic: "\x1F\x8B\x08", open: openGzip},
	{name: "zstd", extension: ".zst", magic: "\x28\xB5\x2F\xFD", open: openZstd},
}

// longestMagic is the length of the longest file signature, in bytes.
const longestMagic = 16

// unsupportedFiles lists the signatures of binary files that users may pass by mistake. Split at line feeds, such a
// file would give random keys, and so a perfect balance. Each signature is long enough that a key such as PK or Obj
// does not match.
var unsupportedFiles = []struct{ name, magic, fix string }{
	{"xz data", "\xFD7zXZ\x00", "decompress it with xz -dc"},
	{"bzip2 data", "BZh91AY&SY", "decompress it with bzip2 -dc"},
	{"lz4 data", "\x04\x22\x4D\x18", "decompress it with lz4 -dc"},
	{"a zip file (.zip, .xlsx)", "PK\x03\x04", "unpack it, and save a spreadsheet as CSV"},
	{"a 7z file", "7z\xBC\xAF\x27\x1C", "unpack it"},
	{"an Avro file", "Obj\x01", "export it as CSV or NDJSON"},
	{"an SQLite database", "SQLite format 3\x00", "export it: sqlite3 -csv"},
}

// zstdWindow limits decoder memory, in bytes. It equals the default limit of the zstd command.
const zstdWindow = 128 << 20

// Open opens a file, or stdin if path is "-". It detects gzip and zstd from the content and
// decompresses them. It fails for other archive formats, and for uncompressed files named .gz or
// .zst. Closing the result does not close stdin.
func Open(path string, stdin io.Reader) (io.ReadCloser, error) {
	if path == "-" {
		return decompress(io.NopCloser(stdin), path)
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	r, err := decompress(file, path)
	if err != nil {
		file.Close()
	}
	return r, err
}

func decompress(file io.ReadCloser, path string) (io.ReadCloser, error) {
	// The buffer is large because the decompressors also read through it.
	buffered := bufio.NewReaderSize(file, 64<<10)
	start, err := buffered.Peek(longestMagic)
	if err != nil && err != io.EOF {
		return nil, err // The error already names the file.
	}
	// The content decides, and not the name, because a pipe has no name.
	for _, c := range compressions {
		if !c.matches(start) {
			continue
		}
		r, err := c.open(buffered)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", displayName(path), c.wrap(err))
		}
		return &decompressor{c, r, file}, nil
	}
	for _, other := range unsupportedFiles {
		if bytes.HasPrefix(start, []byte(other.magic)) {
			return nil, fmt.Errorf("%s: this is %s, which is not supported; %s", displayName(path), other.name, other.fix)
		}
	}
	for _, c := range compressions {
		// The file may be damaged or in an unknown compression format, so it is not safe to read it as text.
		if strings.HasSuffix(strings.ToLower(path), c.extension) {
			return nil, fmt.Errorf("%s: the name ends in %s, but this is not %s data; rename it if it is not compressed",
				path, c.extension, c.name)
		}
	}
	return &plainFile{buffered, file}, nil
}

func (c compression) matches(start []byte) bool { return bytes.HasPrefix(start, []byte(c.magic)) }

func openGzip(r io.Reader) (io.ReadCloser, error) { return gzip.NewReader(r) }

func openZstd(r io.Reader) (io.ReadCloser, error) {
	d, err := zstd.NewReader(r, zstd.WithDecoderMaxWindow(zstdWindow))
	if err != nil {
		return nil, err
	}
	return d.IOReadCloser(), nil
}

// A plainFile is an uncompressed input.
type plainFile struct {
	io.Reader
	io.Closer
}

// regularFile returns the file behind a result of [Open] and its size, or nil if it is not a regular file.
func regularFile(r io.Reader) (file *os.File, size int64) {
	switch r := r.(type) {
	case *plainFile:
		file, _ = r.Closer.(*os.File)
	case *decompressor:
		file, _ = r.file.(*os.File)
	}
	// Stat returns an error for a nil file, which covers all other readers.
	if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
		return file, info.Size()
	}
	return nil, 0
}

type decompressor struct {
	compression
	r    io.ReadCloser
	file io.Closer
}

func (d *decompressor) Read(p []byte) (int, error) {
	n, err := d.r.Read(p)
	if err != nil && err != io.EOF {
		err = d.wrap(err)
	}
	return n, err
}

// Close ignores the decompressor's error, which Read has already returned.
func (d *decompressor) Close() error {
	d.r.Close()
	return d.file.Close()
}

// A compressionError reports truncated or corrupt compressed data.
type compressionError struct {
	name string
	err  error
}

func (c compression) wrap(err error) error { return &compressionError{c.name, err} }

func (e *compressionError) Error() string {
	if errors.Is(e.err, io.ErrUnexpectedEOF) {
		return fmt.Sprintf("the %s data ends too early: the file is truncated", e.name)
	}
	return fmt.Sprintf("cannot decompress the %s data: %v", e.name, e.err)
}

func (e *compressionError) Unwrap() error { return e.err }

// ErrMemory reports that an input does not fit a [MemoryLimit].
var ErrMemory = errors.New("the data does not fit in memory")

// A MemoryLimit bounds the memory for reading. Key counts are sampled to fit [MemoryLimit.ForKeys]. Other
// data, such as a trace, causes [ErrMemory] if the whole Go heap grows too much.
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
	// The limit applies to growth, so that what the process already holds does not count against this input.
	maxHeap := heapBytes() + bytes/2
	return &MemoryLimit{bytes: bytes, maxHeap: maxHeap, nextGC: maxHeap}
}

// ForKeys returns the bytes that one table of key counts may use, or 0 for no limit. It is a fifth of the limit,
// because merging holds up to three tables and a file.
func (m *MemoryLimit) ForKeys() int64 {
	if m == nil {
		return 0
	}
	return max(1, m.bytes/memoryShares)
}

// memoryShares is the ratio of the limit to [MemoryLimit.ForKeys].
const memoryShares = 5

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

// CheckLive returns an error that wraps [ErrMemory] if the live heap has grown by more than the whole limit, as of
// the last garbage collection. Use it during the work that follows reading. It is safe for concurrent use.
func (m *MemoryLimit) CheckLive() error {
	if m == nil || readMetric("/gc/heap/live:bytes") <= m.maxHeap+m.bytes/2 {
		return nil
	}
	return m.exceeded()
}

// exceeded returns an [ErrMemory] error that suggests four times the limit, because the size needed is unknown.
func (m *MemoryLimit) exceeded() error { return m.Fits(4*m.bytes - 1) }

// check counts n more bytes of input. After every 64 KiB it measures the heap and fails if the limit is exceeded.
func (m *MemoryLimit) check(n int) error {
	if m == nil {
		return nil
	}
	// Measuring the heap after every short read would be slow. A longer interval would overshoot the limit by more.
	const measureEvery = 64 << 10
	m.pending += n
	if m.pending < measureEvery {
		return nil
	}
	m.pending = 0
	if heapBytes() <= m.nextGC {
		return nil
	}
	// The heap includes garbage, and an input must not fail because of garbage. Only a collection shows what is live.
	runtime.GC()
	live := heapBytes()
	if live > m.maxHeap {
		return m.exceeded()
	}
	// Just below the limit, every measurement would force a collection. So the heap may first grow by an eighth of the
	// limit, which comes out of the half that is reserved for garbage.
	m.nextGC = max(m.maxHeap, live+m.bytes/8)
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

// checkMemory checks the size of a trace in formats that decompress their own data. It is called
// with the approximate size of each row or batch.
func (in *collector) checkMemory(bytes int) error {
	if in.Times != Replay {
		return nil
	}
	if err := in.Memory.check(rowBytes + bytes); err != nil {
		in.fatal = fmt.Errorf("%s: %w", in.name, err)
	}
	return in.fatal
}
