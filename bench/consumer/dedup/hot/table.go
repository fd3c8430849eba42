// Package hot holds the claim table of the hot path: a [dedup.Store] in memory for
// one to some hundred million records, at 31 to 35 bytes each, that claims without
// allocating.
//
//	table, err := hot.New(hot.Options{Lifetimes: dedup.Lifetimes{Lease: 30 * time.Second, TTL: 24 * time.Hour}})
//	claim, err := table.Claim(ctx, key, now)
//
// It stands alone where a restart may forget, and before a durable store in a
// [dedup.TwoTier] where not. Records that expire make room for others in place;
// [Table.Sweep] gives memory back when traffic has become less.
//
// A record keeps 114 bits of a 128-bit fingerprint of its key, keyed with the table's
// secret, instead of the key: a claim meets another key's record by mistake with a
// probability of at most records / 2^114, 7e-27 at a hundred million, whoever chooses
// the keys. It keeps whether a completion had a result, not the result.
//
// Left out: results, durability, and eviction. A table that is full says so
// ([dedup.ErrFull]) rather than to forget a completion.
package hot

import (
	"crypto/rand"
	"fmt"
	"math/bits"
	"sync"
	"sync/atomic"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// Options of a table. Only Lifetimes must be given.
type Options struct {
	// Lifetimes are the lease and the TTL. A table remembers nothing for ever: the
	// TTL must be above 0.
	Lifetimes dedup.Lifetimes

	// Resolution is the unit in which ends of records are kept, rounded up, so
	// that a record lives for less than two units longer and never shorter; 0 is a
	// millisecond. With 1, expiry is exact: for models, whose times are ticks.
	// Times go up to MaxUnits of it.
	Resolution time.Duration

	// MaxEntries is how many records are held at most, those expired but not yet
	// replaced included; 0 is no limit. When it is reached and none has expired,
	// claims of new keys fail with [dedup.ErrFull].
	MaxEntries int

	// FirstToken is the token of the first claim; 0 is 1. A process that starts
	// again begins above the tokens it has given out before.
	FirstToken dedup.Token

	// Secret keys the fingerprints; zero takes a random one, which is right unless
	// a run must be repeated exactly.
	Secret [16]byte

	// Shards is the least number of segments, each with a lock of its own, rounded
	// up to a power of two up to 65,536; 0 is 64. Tables of more than 230,000
	// records have more than that by themselves.
	Shards int
}

// MaxUnits is the latest time a table takes, in units of its resolution: the year 2248
// in milliseconds. Ends beyond it are never reached.
const MaxUnits = 1<<43 - 3

// A Table is a [dedup.Store] in memory. All times of its methods are the caller's:
// whether a record is over is judged by the time of each call, and its slot is taken
// over only by a call for which it is. If the clock steps back, records live for that
// much longer, and none is missing that had not expired at the latest time the table
// was called with.
//
// Tokens grow by one with each claim of the table, and exceed those of records that
// were remembered from elsewhere.
type Table struct {
	lifetimes  dedup.Lifetimes
	resolution dedup.Time
	secret     secret
	minDepth   uint8

	directory atomic.Pointer[directory]
	// mu is held while the directory changes, after the locks of segments.
	mu sync.Mutex

	full capacity

	_     [64]byte // the counter is written by all, the rest is read
	token atomic.Uint64
	_     [56]byte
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
	if o.Resolution == 0 {
		o.Resolution = time.Millisecond
	}
	if o.Shards == 0 {
		o.Shards = 64
	}
	switch {
	case o.Lifetimes.Forever():
		return nil, fmt.Errorf("ttl 0: a table in memory cannot remember for ever: give a ttl, or use a durable store")
	case o.Resolution < 0:
		return nil, fmt.Errorf("resolution %s: give a time of at least a nanosecond, or 0 for a millisecond", o.Resolution)
	case o.MaxEntries < 0:
		return nil, fmt.Errorf("max entries %d: give a number of records, or 0 for no limit", o.MaxEntries)
	case o.Shards < 0 || o.Shards > 1<<16:
		return nil, fmt.Errorf("shards %d: give a number from 1 to 65536, or 0 for 64", o.Shards)
	}
	if o.Secret == [16]byte{} {
		rand.Read(o.Secret[:]) // never fails: see its documentation
	}
	t := &Table{
		lifetimes:  o.Lifetimes,
		resolution: dedup.Time(o.Resolution),
		secret:     secretOf(o.Secret),
		minDepth:   uint8(bits.Len(uint(o.Shards - 1))),
	}
	t.full.init(o.MaxEntries)
	if o.FirstToken > 0 {
		t.token.Store(uint64(o.FirstToken) - 1)
	}
	t.directory.Store(newDirectory(t.minDepth))
	return t, nil
}

// An instant is a time as slots keep it.
type instant struct {
	now dedup.Time
	// at is the time in whole units, plus one, so that the end of an empty slot, 0,
	// is below it even at time 0: a record is over if its end is below at.
	at uint64
}

// instant rounds a time down.
func (t *Table) instant(now dedup.Time) (instant, error) {
	if at := uint64(now)/uint64(t.resolution) + 1; now >= 0 && at <= MaxUnits+1 {
		return instant{now, at}, nil
	}
	return instant{}, fmt.Errorf("time %d: a table with a resolution of %s takes times from 0 to %d units of it: use a coarser resolution",
		now, time.Duration(t.resolution), int64(MaxUnits))
}

// end rounds the last valid instant of a record up. Ends that no time can exceed are
// never, those before time 0 are 0.
func (t *Table) end(expires dedup.Time) uint64 {
	if expires < 0 {
		return 0
	}
	whole := uint64(expires) / uint64(t.resolution)
	if whole*uint64(t.resolution) < uint64(expires) {
		whole++
	}
	return min(whole+1, never)
}

// expires is the last valid instant of a slot.
func (t *Table) expires(w uint64) dedup.Time {
	end := w & endMask
	if end == never {
		return dedup.MaxTime
	}
	return dedup.Time(end-1) * t.resolution
}

// raiseToken makes the next token larger than one from elsewhere.
func (t *Table) raiseToken(token uint64) {
	for {
		last := t.token.Load()
		if last >= token || t.token.CompareAndSwap(last, token) {
			return
		}
	}
}
