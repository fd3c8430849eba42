// Package memory provides an in-memory [dedup.Store] that uses 31 to 35 bytes per record and claims
// without allocating.
//
//	table, err := memory.New(memory.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute, TTL: time.Hour}})
//	claim, err := table.Claim(ctx, key, now)
//
// A restart loses all records. If that matters, use the table as the hot tier of a
// [dedup.TwoTier].
//
// The table stores 114 bits of a keyed fingerprint instead of the key. The probability of a false
// match is at most records / 2^114, even for adversarial keys. It does not store results. A full
// table returns [dedup.ErrFull] and never evicts a live record.
package memory

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"math/bits"
	"sync"
	"sync/atomic"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
)

// Options configures a [Table]. Only Lifetimes is required.
type Options struct {
	// Lifetimes holds the lease and the TTL, which must be positive.
	Lifetimes dedup.Lifetimes

	// Resolution is the granularity of expiry times (default 1 ms). A record may live up to two
	// units longer than its lifetime, but never shorter. A resolution of 1 is exact.
	Resolution time.Duration

	// MaxEntries limits the number of records, or is 0 for no limit. If all of them are live,
	// claims of new keys fail with [dedup.ErrFull].
	MaxEntries int

	// FirstToken is the token of the first claim (default 1). After a restart, set it above all
	// tokens issued earlier.
	FirstToken dedup.Token

	// Secret is the fingerprint key. Leave it zero for a random key, unless runs must be
	// reproducible.
	Secret [16]byte

	// Shards is the minimum number of independently locked segments (default 64, at most 65,536).
	// It is rounded up to a power of two.
	Shards int
}

// maxUnits is the latest supported time in units of Resolution. In milliseconds it is the year
// 2248.
const maxUnits = 1<<43 - 3

// A Table is an in-memory [dedup.Store].
//
// Expiry is evaluated at the time passed to each call. If the clock moves backwards, records live
// correspondingly longer. Each new token exceeds all tokens issued or remembered before.
type Table struct {
	lifetimes  dedup.Lifetimes
	resolution dedup.Time
	secret     secret
	minDepth   uint8

	directory atomic.Pointer[directory]
	// mu guards changes to the directory. Acquire it after any segment locks.
	mu sync.Mutex

	capacity capacity

	_     [64]byte // padding against false sharing
	token atomic.Uint64
	_     [56]byte

	notes dedup.MemoryNotebook
}

var (
	_ dedup.BatchStore = (*Table)(nil)
	_ dedup.Cache      = (*Table)(nil)
)

// New returns an empty table.
func New(o Options) (*Table, error) {
	if err := o.Lifetimes.Validate(); err != nil {
		return nil, err
	}
	o.Resolution = cmp.Or(o.Resolution, time.Millisecond)
	o.Shards = cmp.Or(o.Shards, 64)
	switch {
	case o.Lifetimes.Forever():
		return nil, fmt.Errorf("ttl 0: an in-memory table needs expiry: set a ttl or use a durable store")
	case o.Resolution < 0:
		return nil, fmt.Errorf("Options.Resolution is %s: must not be negative", o.Resolution)
	case o.MaxEntries < 0:
		return nil, fmt.Errorf("Options.MaxEntries is %d: must be positive, or 0 for no limit", o.MaxEntries)
	case o.Shards < 0 || o.Shards > 1<<16:
		return nil, fmt.Errorf("Options.Shards is %d: must be between 1 and 65536, or 0 for the default", o.Shards)
	}
	if o.Secret == [16]byte{} {
		rand.Read(o.Secret[:]) // never returns an error
	}
	t := &Table{
		lifetimes:  o.Lifetimes,
		resolution: dedup.Time(o.Resolution),
		secret:     secretOf(o.Secret),
		minDepth:   uint8(bits.Len(uint(o.Shards - 1))),
	}
	t.capacity.init(o.MaxEntries)
	if o.FirstToken > 0 {
		t.token.Store(uint64(o.FirstToken) - 1)
	}
	t.directory.Store(newDirectory(t.minDepth))
	return t, nil
}

// Lifetimes returns the configured lifetimes.
func (t *Table) Lifetimes() dedup.Lifetimes { return t.lifetimes }

// An instant holds the caller's time, both as given and in the units that slots use for expiry
// times.
type instant struct {
	now dedup.Time
	// at is the time in resolution units, plus 1 so that empty slots are expired even at time 0.
	at uint64
}

// instant rounds a time down to the table's resolution.
func (t *Table) instant(now dedup.Time) (instant, error) {
	if at := uint64(now)/uint64(t.resolution) + 1; now >= 0 && at <= maxUnits+1 {
		return instant{now, at}, nil
	}
	return instant{}, fmt.Errorf(
		"time %d is out of range for a resolution of %s (0 to %d units): use a coarser resolution",
		now, time.Duration(t.resolution), int64(maxUnits))
}

// encodeExpiry encodes an expiry time, rounding up and clamping it to the representable range.
func (t *Table) encodeExpiry(expires dedup.Time) uint64 {
	if expires < 0 {
		return 0
	}
	whole := uint64(expires) / uint64(t.resolution)
	if whole*uint64(t.resolution) < uint64(expires) {
		whole++
	}
	return min(whole+1, never)
}

// expires decodes the expiry time of a slot.
func (t *Table) expires(w uint64) dedup.Time {
	end := w & endMask
	if end == never {
		return dedup.MaxTime
	}
	return dedup.Time(end-1) * t.resolution
}

// raiseToken ensures that future tokens exceed token.
func (t *Table) raiseToken(token uint64) {
	for {
		last := t.token.Load()
		if last >= token || t.token.CompareAndSwap(last, token) {
			return
		}
	}
}

// Local marks the table for [dedup.IsLocal].
func (*Table) Local() {}

// DropsResults marks the table for [dedup.KeepsResults].
func (*Table) DropsResults() {}

// Notebook returns the notes of the table; see [dedup.NotebookOf].
func (t *Table) Notebook() dedup.Notebook { return &t.notes }
