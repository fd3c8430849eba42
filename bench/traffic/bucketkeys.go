package traffic

import (
	"cmp"
	"math"
	"slices"

	"github.com/keyspread/keyspread/partition"
)

// MaxHotKeys is the most keys that [Timeline.HotKeys] lists for one bucket.
const MaxHotKeys = 16

const (
	maxHotBuckets = 11_000 // Longer timelines have no hot keys. A week of minutes fits, in 45 MB.
	minHotKeys    = 3      // keys per bucket that are listed even if they have their usual share
	hotDeviance   = 5      // log-likelihood ratio of an unusual share; about three standard deviations
)

// A hotTable finds the heavy keys of one bucket. Each key maps to one set of four Space-Saving counters, so an update
// takes constant time. A key stays if it has more than about 1% of the bucket.
type hotTable [32]struct {
	key            [4]int32 // 1 + index, or 0 if free
	score          [4]int64
	records, bytes [4]int64 // since the key entered
}

// hotScore also ranks keys with few but large records.
func hotScore(records, bytes int64) int64 { return records + bytes>>10 }

func (h *hotTable) add(key int, records, bytes int64) {
	id := int32(key + 1)
	set, at := &h[uint32(id)*0x9E3779B1>>27], 0
	for i := range set.key {
		if set.key[i] == id {
			at = i
			break
		} else if set.score[i] < set.score[at] {
			at = i
		}
	}
	if set.key[at] != id {
		set.key[at] = id
		set.records[at] = 0
		set.bytes[at] = 0
	}
	set.score[at] += hotScore(records, bytes)
	set.records[at] += records
	set.bytes[at] += bytes
}

// all yields the keys of a table, which may be nil.
func (h *hotTable) all(yield func(Row) bool) {
	for s := 0; h != nil && s < len(h); s++ {
		for i, id := range h[s].key {
			if id != 0 && !yield(Row{Key: id - 1, Records: h[s].records[i], Bytes: h[s].bytes[i]}) {
				return
			}
		}
	}
}

// addHot counts a key in a bucket. It ignores a negative key.
func (t *Timeline) addHot(bucket int64, key int, records, bytes int64) {
	if key < 0 || len(t.Records) > maxHotBuckets {
		return
	}
	if len(t.hot) < len(t.Records) {
		t.hot = shifted(t.hot, 0, len(t.Records))
	}
	if t.hot[bucket] == nil {
		t.hot[bucket] = new(hotTable)
	}
	t.hot[bucket].add(key, records, bytes)
}

// mergeHot adds the hot keys of a timeline whose width divides that of t.
func (t *Timeline) mergeHot(other *Timeline, index func(int) int) {
	for i, h := range other.hot {
		bucket := floorDiv((other.First+int64(i))*other.Width, t.Width) - t.First
		for r := range h.all {
			t.addHot(bucket, index(int(r.Key)), r.Records, r.Bytes)
		}
	}
}

func sameIndex(i int) int { return i }

// Renumber returns a timeline for another key table, in which key i has index(i), or -1 if it is missing. The result
// shares Records and Bytes with t. It is nil if t is nil.
func (t *Timeline) Renumber(index func(i int) int) *Timeline {
	if t == nil {
		return nil
	}
	copied := *t
	copied.hot = nil
	copied.mergeHot(t, index)
	return &copied
}

// A BucketKey is one of the heaviest keys of a time bucket. Records and Bytes are lower bounds.
type BucketKey struct {
	Bucket         int // index in Timeline.Records
	Key            int // index in the key table
	Records, Bytes int64
}

// AddHotKey restores a result of [Timeline.HotKeys]. The bucket must exist, and its totals do not change.
func (t *Timeline) AddHotKey(k BucketKey) { t.addHot(int64(k.Bucket), k.Key, k.Records, k.Bytes) }

// HotKeys lists up to 16 keys per bucket, in time order and then heaviest first: the three heaviest, and those that
// are well above their average share. It can miss a key with less than about 1% of a bucket. The keys are those that
// the timeline has counted.
func (t *Timeline) HotKeys(keys *partition.KeyTable) (list []BucketKey) {
	total, _ := keys.Total()
	for i := 0; i < len(t.hot) && len(t.Records) <= maxHotBuckets; i++ {
		first := len(list)
		for rank, r := range slices.SortedFunc(t.hot[i].all, func(a, b Row) int {
			return cmp.Or(cmp.Compare(hotScore(b.Records, b.Bytes), hotScore(a.Records, a.Bytes)), int(a.Key-b.Key))
		}) {
			x, usual := float64(r.Records), float64(t.Records[i])*float64(keys.Records(int(r.Key)))/float64(total)
			unusual := x > usual && x*math.Log(x/usual)-(x-usual) > hotDeviance
			if hotScore(r.Records, r.Bytes) > 1 && (rank < minHotKeys || unusual && len(list)-first < MaxHotKeys) {
				list = append(list, BucketKey{Bucket: i, Key: int(r.Key), Records: r.Records, Bytes: r.Bytes})
			}
		}
	}
	return list
}
