package salting

import (
	"errors"

	"fmt"
	"math/bits"
	"sort"

	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// A hotKeyClassifier identifies records with hot keys. It must see every record of the stream.
type hotKeyClassifier interface {
	// hotRecords returns the ascending indexes of the hot records in b. The next call reuses the
	// slice.
	hotRecords(b *routers.Batch) []int32

	// isHot classifies a single-record batch whose non-nil key is outside the key table.
	isHot(key []byte, b *routers.Batch) bool
}

// hotKeyConfig selects how hot keys are identified. Set exactly one field.
type hotKeyConfig struct {
	known    hotkeys.Source
	detected hotkeys.Online
}

func (t hotKeyConfig) check() error {
	switch {
	case t.known == nil && t.detected == nil:
		return errors.New("no hot keys are configured; set Hot or Detect")
	case t.known != nil && t.detected != nil:
		return errors.New("set either Hot or Detect, not both")
	case t.detected != nil:
		return t.detected.Check()
	}
	return nil
}

func (t hotKeyConfig) classifier(keys int) hotKeyClassifier {
	if t.detected != nil {
		return &onlineClassifier{detector: t.detected.Detector()}
	}
	return newScheduledClassifier(t.known, keys)
}

// knownKeys returns the keys that are ever hot and those that are always hot. Both are nil if hot
// keys are detected at run time.
func (t hotKeyConfig) knownKeys(keys int) (some, always []int32, err error) {
	if t.detected != nil {
		return nil, nil, nil
	}
	return knownHotKeys(t.known, keys)
}

// An onlineClassifier finds hot records with a [hotkeys.Detector]. Null keys are never hot.
type onlineClassifier struct {
	detector hotkeys.Detector
	list     []int32 // reused between calls
}

func (d *onlineClassifier) hotRecords(b *routers.Batch) []int32 {
	d.list = d.list[:0]
	for i, k := range b.Key {
		if k != routers.NullKey && d.detector.Hot(uint64(k), sourceOf(b, i), b.Time[i]) {
			d.list = append(d.list, int32(i))
		}
	}
	return d.list
}

func (d *onlineClassifier) isHot(key []byte, b *routers.Batch) bool {
	return d.detector.Hot(idOf(key), sourceOf(b, 0), b.Time[0])
}

// transferDetector preserves detection state when a router is replaced.
func transferDetector(from, to hotKeyClassifier) {
	if a, ok := from.(*onlineClassifier); ok {
		if b, ok := to.(*onlineClassifier); ok {
			b.detector = a.detector
		}
	}
}

// allFixed reports whether a router has a fixed slot for every key of its table.
func allFixed(r routers.Router, keys int) bool {
	for k := range keys {
		if _, ok := routers.FixedSlot(r, k); !ok {
			return false
		}
	}
	return true
}

// A runSplitter splits a batch into runs of consecutive hot or cold records.
type runSplitter struct{ part routers.Batch }

// each calls do for each run in order. list holds the indexes of the hot records.
func (r *runSplitter) each(b *routers.Batch, list []int32, do func(part *routers.Batch, from, to int, hot bool)) {
	run := func(from, to int, hot bool) {
		if from < to {
			r.part = b.Part(from, to)
			do(&r.part, from, to, hot)
		}
	}
	done := 0
	for len(list) > 0 {
		start, n := int(list[0]), 1
		for n < len(list) && list[n] == list[n-1]+1 {
			n++
		}
		run(done, start, false)
		done = start + n
		run(start, done, true)
		list = list[n:]
	}
	run(done, b.Len(), false)
}

// A keySet is a bitset of key indexes, small enough to stay in the CPU cache. Bit 0 represents the
// null key and is never set.
type keySet []uint64

func newKeySet(keys int, in ...int32) keySet {
	s := make(keySet, keys/64+1)
	for _, k := range in {
		s.add(k)
	}
	return s
}

func (s keySet) add(key int32)    { s[(key+1)/64] |= 1 << (uint32(key+1) % 64) }
func (s keySet) remove(key int32) { s[(key+1)/64] &^= 1 << (uint32(key+1) % 64) }

// has returns 1 if the key is in the set, else 0.
func (s keySet) has(key int32) uint64 {
	at := uint32(key + 1) // NullKey is -1
	return s[at/64] >> (at % 64) & 1
}

// appendMatches appends first+i to list for every keys[i] in the set. list must have spare
// capacity for all keys. The loop avoids an unpredictable branch on membership.
func (s keySet) appendMatches(keys []int32, first int, list []int32) []int32 {
	n := len(list)
	list = list[:n+len(keys)]
	for i, k := range keys {
		list[n] = int32(first + i)
		n += int(s.has(k))
	}
	return list[:n]
}

// A rankedSet numbers the keys of a set consecutively from 0, in ascending order.
type rankedSet struct {
	set    keySet
	before []int32 // number of keys in earlier words
}

func newRankedSet(s keySet) rankedSet {
	n := rankedSet{s, make([]int32, len(s))}
	for i, word := range s[:len(s)-1] {
		n.before[i+1] = n.before[i] + int32(bits.OnesCount64(word))
	}
	return n
}

func (n rankedSet) rank(key int32) int32 {
	at := uint32(key + 1)
	return n.before[at/64] + int32(bits.OnesCount64(n.set[at/64]&(1<<(at%64)-1)))
}

// A scheduledClassifier looks up hot keys in a [hotkeys.Source]. Keys outside the table are never
// hot.
type scheduledClassifier struct {
	source hotkeys.Source
	set    keySet  // keys that are hot now
	keys   []int32 // the members of set, as a list
	until  int64   // when the set expires
	loaded bool
	list   []int32 // reused between calls
}

func newScheduledClassifier(source hotkeys.Source, keys int) *scheduledClassifier {
	return &scheduledClassifier{source: source, set: newKeySet(keys)}
}

func (h *scheduledClassifier) hotRecords(b *routers.Batch) []int32 {
	if cap(h.list) < b.Len() {
		h.list = make([]int32, 0, b.Len())
	}
	h.list = h.list[:0]
	for from := 0; from < b.Len(); {
		to := h.advance(b, from)
		if len(h.keys) > 0 {
			h.list = h.set.appendMatches(b.Key[from:to], from, h.list)
		}
		from = to
	}
	return h.list
}

func (h *scheduledClassifier) isHot([]byte, *routers.Batch) bool { return false }

// advance loads the keys that are hot when record from is sent. It returns the index of the first
// record at which the hot keys change, or b.Len().
func (h *scheduledClassifier) advance(b *routers.Batch, from int) (to int) {
	if now := b.Time[from]; !h.loaded || now >= h.until {
		h.load(now)
	}
	n := b.Len()
	if b.Time[n-1] < h.until {
		return n
	}
	return from + sort.Search(n-from, func(i int) bool { return b.Time[from+i] >= h.until })
}

func (h *scheduledClassifier) load(now int64) {
	for _, k := range h.keys {
		h.set.remove(k)
	}
	keys, until := h.source.Hot(now)
	h.keys = append(h.keys[:0], keys...)
	for _, k := range h.keys {
		h.set.add(k)
	}
	h.until, h.loaded = until, true
}

// knownHotKeys calls [hotkeys.Ever] and checks the result against the size of the key table.
func knownHotKeys(source hotkeys.Source, keys int) (ever, always []int32, err error) {
	ever, always = hotkeys.Ever(source)
	if n := len(ever); n > 0 && (ever[0] < 0 || int(ever[n-1]) >= keys) {
		return nil, nil, fmt.Errorf("hot keys %d to %d are out of range for a table of %d keys", ever[0], ever[n-1], keys)
	}
	return ever, always, nil
}
