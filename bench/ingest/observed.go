package ingest

import (
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/detect"
)

// Observed holds the partitions that an input's records were read from.
type Observed struct {
	Totals   []profile.PartitionTotal // sorted by partition, never empty
	Complete bool                     // every record of the input has a partition

	keys     *partition.KeyTable
	encoding partition.KeyEncoding // already applied to keys
	placed   keyPartitions         // empty for a profile
	saved    *profile.Producer     // from a profile
}

// keyPartitions records the partitions of each key, by key index. Most keys have one.
type keyPartitions struct {
	first  []int32                          // 1 + the first partition, or 0 if none is known
	others map[int][]profile.PartitionTotal // sorted by partition
}

func (k *keyPartitions) add(key int, t profile.PartitionTotal) {
	for len(k.first) <= key {
		k.first = append(k.first, 0)
	}
	if first := int(k.first[key]); first == 0 || first == t.Partition+1 {
		k.first[key] = int32(t.Partition + 1)
		return
	}
	if k.others == nil {
		k.others = map[int][]profile.PartitionTotal{}
	}
	list := k.others[key]
	i, found := slices.BinarySearchFunc(list, t.Partition, func(a profile.PartitionTotal, n int) int { return a.Partition - n })
	if !found {
		k.others[key] = slices.Insert(list, i, t)
		return
	}
	list[i].Records += t.Records
	list[i].Bytes += t.Bytes
}

// HasKeys reports whether the partitions of individual keys are known. A profile only has totals.
func (o *Observed) HasKeys() bool { return len(o.placed.first) > 0 }

// AppendKey appends the load of key i on each partition it was read from. The index refers to the
// key table of the same input. Loads are exact only if o is Complete.
func (o *Observed) AppendKey(dst []profile.PartitionTotal, i int) []profile.PartitionTotal {
	if i >= len(o.placed.first) || o.placed.first[i] == 0 {
		return dst
	}
	first := profile.PartitionTotal{Partition: int(o.placed.first[i]) - 1, Records: o.keys.Records(i), Bytes: o.keys.Bytes(i)}
	for _, t := range o.placed.others[i] {
		first.Records -= t.Records
		first.Bytes -= t.Bytes
	}
	return append(append(dst, first), o.placed.others[i]...)
}

// minPartitions returns the smallest partition count that the topic can have.
func (o *Observed) minPartitions() int { return o.Totals[len(o.Totals)-1].Partition + 1 }

// detectionKeys is the number of keys used to detect the client. A few dozen identify
// one client. More are needed to notice a second one.
const detectionKeys = 500

// sample yields the index and text of keys from all parts of the input. It leaves out
// null and empty keys, which clients do not hash.
func (o *Observed) sample(yield func(int, string) bool) {
	n := o.keys.Len()
	size := min(n, detectionKeys)
	for j := range size {
		// A fixed stride could select a single partition of a round-robin topic.
		from, to := int(int64(j)*int64(n)/int64(size)), int(int64(j+1)*int64(n)/int64(size))
		i := from + int(crc32.ChecksumIEEE(o.keys.Key(from))>>1)%(to-from)
		if key := o.keys.Key(i); len(key) > 0 && !yield(i, o.encoding.Text(key)) {
			return
		}
	}
}

// producer detects the producer and describes the evidence. It returns nil if no known
// client fits. The likely encoding is tried first.
func (o *Observed) producer(likely partition.KeyEncoding) (*profile.Producer, string) {
	if !o.HasKeys() || o.minPartitions() > profile.MaxPartitions {
		return o.saved, ""
	}
	attempts := [][]partition.KeyEncoding{{likely}, nil}
	if likely == partition.Raw {
		attempts = attempts[1:]
	}
	for _, encodings := range attempts {
		detector := detect.New(nil, encodings, nil)
		for i, text := range o.sample {
			for _, t := range o.AppendKey(nil, i) {
				_ = detector.Add(text, false, t.Partition) // The reader has checked the range.
			}
		}
		if s, ok := detector.Exact(); ok && s.Partitions >= o.minPartitions() && s.Partitions <= profile.MaxPartitions {
			return &profile.Producer{Client: s.Client.Name, KeyEncoding: s.Encoding.String(), Partitions: s.Partitions, Exact: true}, ""
		}
		d := detector.Verdict()
		for _, w := range d.Writers { // If the topic has grown, the latest count applies.
			if w.Partitions == d.Partitions && w.Partitions <= profile.MaxPartitions {
				exact := len(d.Writers) == 1 && d.Unexplained*100 <= d.Pairs && w.Partitions >= o.minPartitions()
				return &profile.Producer{Client: w.Clients[0], KeyEncoding: w.Encoding.String(), Partitions: w.Partitions, Exact: exact}, d.Conclusion
			}
		}
	}
	return nil, ""
}

// notePartition records the partition of a row whose key has the given index, or -1 for none.
func (in *collector) notePartition(key int, r *row) {
	t := profile.PartitionTotal{Partition: r.observed - 1, Records: r.records, Bytes: r.bytes}
	if err := in.totals.Add(t); err != nil {
		in.fatal = fmt.Errorf("%s: %w", in.name, err)
	}
	if key >= 0 {
		in.placed.add(key, t)
	}
}

// observed returns the partitions of an input with the given number of records, or nil.
func (in *collector) observed(keys *partition.KeyTable, records int64) *Observed {
	if len(in.totals) == 0 {
		return nil
	}
	o := &Observed{Totals: in.totals.Sorted(), keys: keys, encoding: in.Encoding, placed: in.placed, saved: in.producer}
	for _, t := range o.Totals {
		records -= t.Records
	}
	o.Complete = records == 0
	return o
}
