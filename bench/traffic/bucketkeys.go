package traffic

import (
	"cmp"
	"math"
	"slices"

	"github.com/keyspread/keyspread/partition/keytable"
)

// This file remembers the heaviest keys of each bucket of a [Timeline]. The totals of a key table hide a key that is
// hot for one minute of a day, and a count of every key in every bucket would need too much memory.

// MaxHotKeys is the most keys that [Timeline.HotKeys] lists for one bucket, which limits the size of a saved timeline. If more
// keys qualify, the smallest are left out.
const MaxHotKeys = 16

const (
	// maxHotBuckets is the most buckets that have hot keys. A week has 10,080 minutes and fits, in 45 MB.
	maxHotBuckets = 11_000
	// minHotKeys is the number of keys per bucket that are listed even if they have their usual share. A key that is
	// always hot is never unusual, and would otherwise be missing.
	minHotKeys = 3
	// hotDeviance is the log-likelihood ratio above which a key's share is unusual. A count that is z standard
	// deviations high has a ratio of about z²/2, so 5 is about three standard deviations. A lower value would list more
	// keys that are high by chance, and a higher value would miss small bursts.
	hotDeviance = 5
)

// BucketBytes is the most memory that a bucket of a [Timeline] takes.
const BucketBytes = 4 << 10

// A hotTable finds the heavy keys of one bucket. Each key maps to one set of four Space-Saving counters, so an update
// takes constant time. A key stays if it has more than about 1% of the bucket.
//
// Space-Saving is from Metwally, Agrawal and El Abbadi, "Efficient Computation of Frequent and Top-k Elements in Data
// Streams", ICDT 2005. It keeps every key that has more than a quarter of its set's score, and a set gets about 1/32 of
// the bucket. More sets would find lighter keys, but a table must stay within [BucketBytes].
type hotTable [32]struct {
	key            [4]int32 // 1 + index, or 0 if free
	score          [4]int64 // see hotScore; includes the scores of the keys that had this counter before
	records, bytes [4]int64 // since the key entered
}

// hotScore counts each KiB as one more record, so that one table also finds keys with few but large records. Records
// below 1 KiB are ranked mostly by their number, and larger ones by their bytes.
func hotScore(records, bytes int64) int64 {
	const kibShift = 10
	return records + bytes>>kibShift
}

// add counts the load of a key. A key without a counter takes over the one with the lowest score in its set.
func (h *hotTable) add(key int, records, bytes int64) {
	id := int32(key + 1)
	// Multiplying by about 2^32 divided by the golden ratio spreads consecutive indexes evenly (Knuth's multiplicative
	// hashing). The top five bits of the product select one of the 32 sets.
	const golden, setBits = 0x9E3779B1, 5
	set, at := &h[uint32(id)*golden>>(32-setBits)], 0
	for i := range set.key {
		if set.key[i] == id {
			at = i
			break
		} else if set.score[i] < set.score[at] {
			at = i
		}
	}
	// The new key inherits the score, or the next rare key would evict it before it could prove to be heavy. Its
	// records and bytes start at 0, so that they are never overstated.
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
	if key < 0 || len(t.Records) > t.mostBuckets() {
		return
	}
	// Tables are allocated on first use, so empty buckets and timelines without keys need none.
	if len(t.hot) < len(t.Records) {
		t.hot = shifted(t.hot, 0, len(t.Records))
	}
	if t.hot[bucket] == nil {
		t.hot[bucket] = new(hotTable)
	}
	t.hot[bucket].add(key, records, bytes)
}

// mergeHot adds the hot keys of a timeline whose width divides that of t. index maps a key of other to its index in the
// key table of t, or to -1 to drop it.
func (t *Timeline) mergeHot(other *Timeline, index func(int) int) {
	for i, h := range other.hot {
		bucket := floorDiv((other.First+int64(i))*other.Width, t.Width) - t.First
		for r := range h.all {
			t.addHot(bucket, index(int(r.Key)), r.Records, r.Bytes)
		}
	}
}

func sameIndex(i int) int { return i }

// Renumber returns a copy of the timeline whose key indexes refer to another table. index(i) must return the new index of key
// i, or -1 if the other table lacks that key. The copy shares the slices Records and Bytes with t. It is nil if t is nil.
func (t *Timeline) Renumber(index func(i int) int) *Timeline {
	if t == nil {
		return nil
	}
	copied := *t
	copied.hot = nil
	copied.mergeHot(t, index)
	return &copied
}

// A BucketKey is the load of one of the busiest keys during one bucket of a [Timeline].
type BucketKey struct {
	Bucket         int   // the bucket's index in Timeline.Records
	Key            int   // the key's index in Traffic.Keys
	Records, Bytes int64 // lower bounds for the key's records and bytes in that bucket
}

// AddHotKey puts one result of [Timeline.HotKeys] back into a timeline, as when a saved timeline is loaded. The bucket must
// exist, and its totals do not change.
func (t *Timeline) AddHotKey(k BucketKey) { t.addHot(int64(k.Bucket), k.Key, k.Records, k.Bytes) }

// HotKeys lists the notable keys of each bucket: the three busiest, and those whose share of the bucket is significantly above
// their share of the whole recording. It lists at most [MaxHotKeys] for a bucket, and can miss a key that has less than about
// 1% of it. The result is sorted by bucket, with the busiest key of each first.
//
// keys must be the table to which the indexes given to [Timeline.AddKey] refer.
func (t *Timeline) HotKeys(keys *keytable.Table) (list []BucketKey) {
	total, _ := keys.Total()
	for i := 0; i < len(t.hot) && len(t.Records) <= maxHotBuckets; i++ {
		first := len(list)
		for rank, r := range slices.SortedFunc(t.hot[i].all, func(a, b Row) int {
			return cmp.Or(cmp.Compare(hotScore(b.Records, b.Bytes), hotScore(a.Records, a.Bytes)), int(a.Key-b.Key))
		}) {
			// x is the key's count in this bucket, and usual is the count that its share of the whole input predicts.
			// x·ln(x/usual) − (x − usual) is the log-likelihood ratio of a Poisson mean of x against one of usual. A
			// plain ratio would treat 3 records instead of 1 like 3,000 instead of 1,000.
			x, usual := float64(r.Records), float64(t.Records[i])*float64(keys.Records(int(r.Key)))/float64(total)
			unusual := x > usual && x*math.Log(x/usual)-(x-usual) > hotDeviance
			// A single small record says nothing about a key: any rare key can hold a counter when the bucket ends.
			if hotScore(r.Records, r.Bytes) > 1 && (rank < minHotKeys || unusual && len(list)-first < MaxHotKeys) {
				list = append(list, BucketKey{Bucket: i, Key: int(r.Key), Records: r.Records, Bytes: r.Bytes})
			}
		}
	}
	return list
}
