package ingest

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"unicode/utf8"

	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/detect"
)

// Settings holds the topic properties that the user has stated in flags or a file. Nil fields are
// unstated.
type Settings struct {
	Clients    []*partition.Client
	Encoding   *partition.KeyEncoding
	Partitions []int
}

// A Topic combines the user's [Settings] with the partitions observed in the input.
type Topic struct {
	Clients    []*partition.Client   // stated, else detected, else java
	Encoding   partition.KeyEncoding // stated, else detected, else raw
	Partitions int                   // partition count of the input's topic; 0 if unknown

	Scan *profile.Scan // nil unless the input is a topic, or a profile of one
	// Serialized reports that the input has the producer's bytes. Encoding then only says how to decode them.
	Serialized bool
	// Unexplained reports that no client reproduces the measured partition loads of a scanned topic.
	Unexplained bool

	Observed *Observed // nil if the input has no partitions
	Detected string    // a sentence that names the detected producer, or empty
	Warnings []string

	// WhatIf reports that a client or key encoding was stated. If it contradicts the input,
	// results are simulated instead of measured.
	WhatIf bool

	producer *partition.Topic // nil if none was detected
	exact    bool             // one client explains the observed partitions; see profile.Producer
}

// ResolveTopic fills in the settings that are not stated, using the observed partitions
// if o is not nil. Stated settings always win, with a warning if o contradicts them.
func ResolveTopic(o *Observed, s Settings) *Topic {
	java, _ := partition.Lookup("java")
	t := &Topic{Clients: []*partition.Client{java}, WhatIf: s.Clients != nil || s.Encoding != nil}
	if s.Encoding != nil {
		t.Encoding = *s.Encoding
	}
	if s.Clients != nil {
		t.Clients = s.Clients
	}
	if o == nil {
		return t
	}
	if o.scan != nil {
		t.useScan(o, s)
		return t
	}
	if o.minPartitions() > profile.MaxPartitions {
		t.warn("the partition column is ignored, because %d is too large for a Kafka partition", o.minPartitions()-1)
		return t
	}
	t.Observed, t.Partitions = o, o.minPartitions()
	if p, evidence := o.producer(t.Encoding); p != nil {
		t.useProducer(p, evidence, s)
	} else {
		t.assumeProducer(s)
	}
	if len(s.Partitions) > 0 && !slices.Contains(s.Partitions, t.Partitions) {
		t.warn("the records were written for %s, not %d; other counts are simulated",
			units.Plural(t.Partitions, "partition"), s.Partitions[0])
	}
	if len(o.Totals) < t.Partitions {
		t.warn("the sample covers only %d of %d partitions; "+
			"unless the others are empty, the results are wrong: sample every partition",
			len(o.Totals), t.Partitions)
	}
	if t.Partitions == 1 {
		t.warn("every record is on partition 0; if the topic has more partitions, state their number")
	}
	if !o.Complete {
		t.warn("some records have no partition, so all results are simulated")
	}
	return t
}

// useScan resolves a topic whose partition count is known.
func (t *Topic) useScan(o *Observed, s Settings) {
	t.Observed, t.Scan, t.Serialized = o, o.scan, o.serialized
	t.Partitions, t.Warnings, t.WhatIf = o.scan.Partitions, o.scan.Caveats(), s.Clients != nil
	if len(s.Partitions) > 0 && !slices.Contains(s.Partitions, t.Partitions) {
		t.warn("the topic has %s, not %d; other counts are simulated", units.Plural(t.Partitions, "partition"),
			s.Partitions[0])
	}
	if s.Encoding == nil {
		t.Encoding = o.scanEncoding()
		s.Encoding = &t.Encoding
	}
	switch p, evidence := o.producer(partition.Raw); {
	case !o.serialized && s.Clients != nil:
	case !o.serialized:
		if client, err := partition.Lookup(o.scan.Client); err == nil {
			t.Clients = []*partition.Client{client}
		} else {
			t.warn("cannot identify the client from the original keys; simulated results assume java")
		}
	case p == nil:
		t.guessClient(s)
	case p.Partitions < t.Partitions:
		t.useProducer(p, fmt.Sprintf("The records were written for %d partitions.", p.Partitions), s)
	default:
		t.useProducer(p, evidence, s)
	}
	if t.Explains(t.Clients[0]) && o.scan.Biases() == nil {
		t.checkNullKeys()
	}
}

// checkNullKeys warns if the records without a key load one partition much more than the even share that
// simulations give it.
func (t *Topic) checkNullKeys() {
	const tolerance = 1.1
	o, client := t.Observed, t.Clients[0]
	if t.Scan.NullKeys == 0 {
		return
	}
	placements, expected := make([]partition.Placement, o.keys.Len()), make([]int64, t.Partitions)
	partition.NewDigests(o.keys, client).Place(placements, t.Partitions)
	var unkeyed int64
	for i, placement := range placements {
		if p, ok := placement.Partition(); ok {
			expected[p] += o.keys.Records(i)
		} else {
			unkeyed += o.keys.Records(i)
		}
	}
	busiest := slices.MaxFunc(o.Totals, func(a, b traffic.Load) int { return cmp.Compare(a.Records, b.Records) })
	highest := slices.Max(expected) + unkeyed/int64(t.Partitions)
	if excess := busiest.Records - highest; unkeyed >= excess && float64(busiest.Records) > tolerance*float64(highest) {
		t.Unexplained = true
		t.warn("records without a key give partition %d an extra load (%s); simulated results spread them evenly",
			busiest.Partition, t.imbalance())
	}
}

// CheckCoverage returns an error if the input is a scan of only some partitions, which says nothing about the topic.
func (t *Topic) CheckCoverage() error {
	if s := t.Scan; s != nil && len(s.Ranges) < s.Partitions {
		return fmt.Errorf("the scan covers only %d of %d partitions; scan the others, and combine the profiles with "+
			"keyspread merge", len(s.Ranges), s.Partitions)
	}
	return nil
}

// scanEncoding returns the saved encoding of a scan. Binary keys that cannot be decoded get [partition.Hex].
func (o *Observed) scanEncoding() partition.KeyEncoding {
	saved, err := partition.ParseKeyEncoding(o.scan.KeyEncoding)
	if _, needsSchema := saved.Schema(); !o.serialized || err == nil && !needsSchema {
		return saved
	}
	keys, binary := 0, 0
	for _, key := range o.sample {
		if keys++; !utf8.ValidString(key) || key[0] == 0 {
			binary++
		}
	}
	if 2*binary > keys {
		return partition.Hex
	}
	return partition.Raw
}

// guessClient handles a topic with a custom partitioner, or with too few keys to identify a client.
func (t *Topic) guessClient(s Settings) {
	candidates := t.Clients
	if s.Clients == nil {
		others := slices.DeleteFunc(partition.Clients(), func(c *partition.Client) bool {
			return !c.Default || c.System != "Kafka"
		})
		candidates = append(candidates, others...)
	}
	i := slices.IndexFunc(candidates, t.matches)
	switch t.exact = i >= 0; {
	case !t.exact:
		t.Unexplained = true
		t.warn("cannot identify the client from these keys (%s); simulated results assume %s", t.imbalance(),
			t.Clients[0].Name)
	case s.Clients == nil:
		t.Clients = candidates[i : i+1]
		t.warn("there are too few keys or partitions to identify the client; simulated results assume %s", t.Clients[0].Name)
	}
}

func (t *Topic) useProducer(p *profile.Producer, evidence string, s Settings) {
	side, _ := p.Side() // p is valid: it was either detected or checked when the profile was read.
	if side.Encoding.Equal(t.Encoding) {
		side.Encoding = t.Encoding // Only the stated encoding has a codec.
	}
	t.producer, t.exact, t.Partitions = &side, p.Exact, max(t.Partitions, p.Partitions)
	t.Detected = fmt.Sprintf("detected client %s, key encoding %s and %s", p.Client, p.KeyEncoding,
		units.Plural(t.Partitions, "partition"))
	if t.Serialized {
		t.Detected = fmt.Sprintf("detected client %s on %s", p.Client, units.Plural(t.Partitions, "partition"))
	}
	if s.Clients == nil {
		t.Clients = []*partition.Client{side.Client}
	}
	if s.Encoding == nil {
		t.Encoding = side.Encoding
	}
	if !p.Exact {
		t.warn("no single client explains the observed partitions (%s), so simulated results differ from them. %s",
			t.imbalance(), cmp.Or(evidence, "The best match is "+p.Client+"."))
	}
	if !slices.ContainsFunc(t.Clients, t.matches) {
		t.warn("the input contradicts client %s with %v keys: it was written by %s with %s keys (%s)",
			t.Clients[0].Name, t.Encoding, p.Client, p.KeyEncoding, t.imbalance())
	}
}

// assumeProducer is the fallback when no client was detected, as with a custom partitioner or a small sample. It
// looks for a partition count at which t.Clients explain the input, and warns if it finds none.
func (t *Topic) assumeProducer(s Settings) {
	lowest := t.Partitions
	counts := slices.DeleteFunc(slices.Sorted(slices.Values(s.Partitions)), func(n int) bool { return n < lowest })
	if lowest > 1 || len(counts) == 0 { // Avoid a count of 1, which every client would match.
		counts = append(counts, lowest)
	}
	for _, t.Partitions = range counts {
		if t.exact = slices.ContainsFunc(t.Clients, t.matches); t.exact {
			return
		}
	}
	t.Partitions = counts[0]
	t.warn("cannot identify the client from these keys (%s); simulated results assume %s with %v keys",
		t.imbalance(), t.Clients[0].Name, t.Encoding)
}

// Explains reports whether the client, with t.Encoding, reproduces the observed partitions.
func (t *Topic) Explains(client *partition.Client) bool { return t.exact && t.matches(client) }

// Contradicts reports whether a producer was detected, and the client would place the keys differently.
func (t *Topic) Contradicts(client *partition.Client) bool {
	return t.producer != nil && !t.matches(client)
}

// IsObserved reports whether the measured loads can be reported for this client and partition count. Every record
// must have a partition, and the user must not have asked about a different configuration.
func (t *Topic) IsObserved(client *partition.Client, partitions int) bool {
	return t.Observed != nil && t.Observed.Complete && partitions == t.Partitions && (!t.WhatIf || t.matches(client))
}

// matches reports whether the client agrees with the detected producer on the sampled keys.
// Without a detected producer, it compares with the observed partitions.
func (t *Topic) matches(client *partition.Client) bool {
	if client.Allows(t.Partitions) != nil {
		return false
	}
	o := t.Observed
	for i, text := range o.sample {
		got := t.place(partition.Topic{Client: client, Encoding: t.Encoding}, text)
		if t.producer != nil {
			if got != t.place(*t.producer, text) {
				return false
			}
		} else if !o.HasKeys() || slices.ContainsFunc(o.AppendKey(nil, i),
			func(p traffic.Load) bool { return p.Partition != got }) {
			return false
		}
	}
	return true
}

// place returns the partition of a key, or -1 if the mapping does not determine one.
func (t *Topic) place(m partition.Topic, text string) int {
	if t.Serialized {
		m.Encoding = partition.Raw
	}
	if key, err := m.Encoding.AppendKey(nil, text); err == nil {
		if p, ok := m.Client.ForEncoding(m.Encoding).Place(key, t.Partitions).Partition(); ok {
			return p
		}
	}
	return -1
}

// Encode returns the input's keys in t.Encoding. The keys must have been read with the
// stated encoding, or as raw if none was stated. It fails if a key does not fit a detected encoding.
func (t *Topic) Encode(keys *partition.KeyTable) (*partition.KeyTable, error) {
	if t.Serialized {
		_, err := t.Decode(keys)
		return keys, err
	}
	if t.Observed == nil || t.Observed.encoding == t.Encoding {
		return keys, nil
	}
	encoded, err := keys.Encode(t.Encoding)
	if err != nil {
		if t.Scan != nil {
			return nil, fmt.Errorf("%w; choose another key encoding than %v", err, t.Encoding)
		}
		return nil, fmt.Errorf("most keys match key encoding %v, but %w; remove such keys from the input", t.Encoding, err)
	}
	return encoded, nil
}

// Decode returns the text of keys that were read as raw. It fails if serialised keys are not in t.Encoding.
func (t *Topic) Decode(keys *partition.KeyTable) (*partition.KeyTable, error) {
	if !t.Serialized || t.Encoding == partition.Raw {
		return keys, nil
	}
	return keys.Decode(t.Encoding)
}

// Notify passes the detected producer and the warnings to note, prefixed with the input's name.
func (t *Topic) Notify(name string, note func(string)) {
	for _, line := range append([]string{t.Detected}, t.Warnings...) {
		if line != "" && note != nil {
			note(displayName(name) + ": " + line)
		}
	}
}

func (t *Topic) imbalance() string {
	var sum, highest int64
	for _, p := range t.Observed.Totals {
		sum, highest = sum+p.Records, max(highest, p.Records)
	}
	return "measured imbalance " + units.FormatRatio(float64(highest)*float64(t.Partitions)/float64(max(sum, 1)))
}

func (t *Topic) warn(format string, args ...any) {
	t.Warnings = append(t.Warnings, fmt.Sprintf(format, args...))
}

// Observed holds the partitions that an input's records were read from.
type Observed struct {
	Totals   []traffic.Load // sorted by partition; empty only for a scan with replaced keys
	Complete bool           // every record of the input has a partition

	keys     *partition.KeyTable
	encoding partition.KeyEncoding // already applied to keys
	placed   keyPartitions         // empty for a profile
	saved    *profile.Producer     // from a profile

	scan       *profile.Scan
	serialized bool
}

// keyPartitions records the partitions of each key, by key index. Most keys have one.
type keyPartitions struct {
	first  []int32                // 1 + the first partition, or 0 if none is known
	others map[int][]traffic.Load // sorted by partition
	size   int64                  // approximate memory of others, in bytes
}

// renumber applies the result of [traffic.Counter.Shrink].
func (k *keyPartitions) renumber(index []int32) {
	old := *k
	*k = keyPartitions{first: old.first[:0]}
	for i, first := range old.first {
		if index[i] >= 0 {
			k.first = append(k.first, first)
			for _, t := range old.others[i] {
				k.add(int(index[i]), t)
			}
		}
	}
}

func (k *keyPartitions) add(key int, t traffic.Load) {
	for len(k.first) <= key {
		k.first = append(k.first, 0)
	}
	if first := int(k.first[key]); first == 0 || first == t.Partition+1 {
		k.first[key] = int32(t.Partition + 1)
		return
	}
	if k.others == nil {
		k.others = map[int][]traffic.Load{}
	}
	list := k.others[key]
	i, found := slices.BinarySearchFunc(list, t.Partition,
		func(a traffic.Load, n int) int { return a.Partition - n })
	if !found {
		k.others[key] = slices.Insert(list, i, t)
		if k.size += 32; list == nil {
			k.size += 64
		}
		return
	}
	list[i].Records += t.Records
	list[i].Bytes += t.Bytes
}

// HasKeys reports whether the partitions of individual keys are known. A profile only has totals.
func (o *Observed) HasKeys() bool { return len(o.placed.first) > 0 }

// AppendKey appends the load of key i on each partition it was read from. The index refers to the
// key table of the same input. Loads are exact only if o is Complete.
func (o *Observed) AppendKey(dst []traffic.Load, i int) []traffic.Load {
	if i >= len(o.placed.first) || o.placed.first[i] == 0 {
		return dst
	}
	first := traffic.Load{Partition: int(o.placed.first[i]) - 1}
	first.Records, first.Bytes = o.keys.Counted(i)
	for _, t := range o.placed.others[i] {
		first.Records -= t.Records
		first.Bytes -= t.Bytes
	}
	return append(append(dst, first), o.placed.others[i]...)
}

// minPartitions returns the smallest partition count that the topic can have.
func (o *Observed) minPartitions() int {
	if o.scan != nil {
		return o.scan.Partitions
	}
	return o.Totals[len(o.Totals)-1].Partition + 1
}

// detectionKeys is the number of keys used to detect the client. A few dozen identify
// one client. More are needed to notice a second one.
const detectionKeys = 500

// sample yields the index and text of keys from all parts of the input. It leaves out
// null and empty keys, which clients do not hash.
func (o *Observed) sample(yield func(int, string) bool) {
	n := o.keys.Len()
	size := min(n, detectionKeys)
	for j := range size {
		// Pick pseudo-randomly, because a fixed stride could hit only one partition of a round-robin topic.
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
	attempts := []*detect.Detector{detect.New(nil, []partition.KeyEncoding{likely}, nil), detect.New(nil, nil, nil)}
	highest, raw := profile.MaxPartitions, []partition.KeyEncoding{partition.Raw}
	if o.serialized { // Any count shows that a topic has grown, but the known count needs fewer keys.
		highest = o.scan.Partitions
		attempts = []*detect.Detector{detect.New(nil, raw, nil), detect.New(nil, raw, []int{highest})}
	} else if likely == partition.Raw {
		attempts = attempts[1:]
	}
	for _, detector := range attempts {
		for i, text := range o.sample {
			for _, t := range o.AppendKey(nil, i) {
				_ = detector.Add(text, false, t.Partition) // The reader has checked the range.
			}
		}
		if s, ok := detector.Exact(); ok && s.Partitions >= o.minPartitions() && s.Partitions <= highest {
			return &profile.Producer{Client: s.Client.Name, KeyEncoding: s.Encoding.String(), Partitions: s.Partitions,
				Exact: true}, ""
		}
		d := detector.Verdict()
		for _, w := range d.Writers { // If the topic has grown, the latest count applies.
			if w.Partitions == d.Partitions && w.Partitions <= highest {
				exact := len(d.Writers) == 1 && d.Unexplained*100 <= d.Pairs && w.Partitions >= o.minPartitions()
				return &profile.Producer{Client: w.Clients[0], KeyEncoding: w.Encoding.String(), Partitions: w.Partitions,
					Exact: exact}, ""
			}
		}
	}
	return nil, ""
}

// notePartition records the partition of a row. key is the index of the row's key, or -1 to update only the totals.
func (in *collector) notePartition(key int, r *row) {
	t := traffic.Load{Partition: r.observed - 1, Records: r.records, Bytes: r.bytes}
	// Records arrive in runs per partition, so most of them need no map access.
	if t.Partition != in.pending.Partition || len(in.totals) == 0 {
		in.flushTotals()
		in.pending.Partition = t.Partition
		if err := in.totals.Add(in.pending); err != nil {
			in.fatal = fmt.Errorf("%s: %w", in.name, err)
		}
	}
	in.pending.Records += t.Records
	in.pending.Bytes += t.Bytes
	if key >= 0 {
		in.placed.add(key, t)
	}
}

func (in *collector) flushTotals() {
	if p := &in.pending; p.Records > 0 || p.Bytes > 0 {
		_ = in.totals.Add(*p) // notePartition has added the partition.
		p.Records, p.Bytes = 0, 0
	}
}

// observed returns the partition data collected from the input, or nil if it had none. records is
// the input's total.
func (in *collector) observed(keys *partition.KeyTable, records int64) *Observed {
	if in.flushTotals(); len(in.totals) == 0 && in.scan == nil {
		return nil
	}
	o := &Observed{Totals: in.totals.Sorted(), keys: keys, encoding: in.Encoding, placed: in.placed, saved: in.producer}
	if o.scan, o.serialized = in.scan, in.serialized; o.serialized {
		o.encoding = partition.Raw
	}
	for _, t := range o.Totals {
		records -= t.Records
	}
	o.Complete = records == 0
	return o
}
