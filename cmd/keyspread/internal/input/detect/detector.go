package detect

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/murmur3"

	"github.com/keyspread/keyspread/partition"
)

// Alpha is the significance level: the highest probability that a [Detector] reports a client for
// randomly placed keys.
const Alpha = 0.001

const (
	maxKeys      = 1 << 20 // above this many distinct keys, the keys are sampled
	maxSightings = 16      // a key seen on more partitions than this is not scored
	maxSplitKeys = 10      // maximum length of Detection.SplitKeys
)

// A Detector identifies the clients that wrote a topic from observed keys and partitions. Call
// [Detector.Add] for each record, in any order, and then [Detector.Verdict]. It keeps at most
// about a million distinct keys in memory.
type Detector struct {
	clients   []*partition.Client
	encodings []partition.KeyEncoding
	counts    []int

	anyEncoding bool // the caller did not specify an encoding

	samples, nullSamples, emptySamples int

	highest     int     // highest partition seen, -1 before the first sample
	null, empty []int32 // sorted partitions on which null and empty keys were seen

	// These fields describe the distinct non-empty keys. Most keys appear on one partition, stored
	// in seen[i]. If seen[i] is negative, the key's partitions are in several[^seen[i]].
	index   map[string]int32
	keys    []string
	seen    []int32
	records []float64   // on all partitions of the key
	several [][]int32   // sorted partition lists; nil for a key on more than maxSightings partitions
	parts   [][]float64 // the records on each partition in several

	// level sets the sampling rate to 1 in 2^level keys. Keys are selected by sampleHash, so the
	// sample does not depend on input order.
	level uint
}

// New returns a detector that tests the given clients, key encodings and partition counts. Any
// argument may be empty: the detector then tries all Kafka presets, the common encodings, or all
// plausible counts.
//
// Custom partitioners and clients that ignore keys are skipped. New panics if a count is invalid.
func New(clients []*partition.Client, encodings []partition.KeyEncoding, counts []int) *Detector {
	for _, n := range counts {
		if err := partition.CheckCount(n); err != nil {
			panic(err)
		}
	}
	if len(clients) == 0 {
		clients = slices.DeleteFunc(partition.Clients(), func(c *partition.Client) bool { return c.System != "Kafka" })
	}
	anyEncoding := len(encodings) == 0
	if anyEncoding {
		encodings = []partition.KeyEncoding{partition.Raw}
	}
	return &Detector{
		clients:   slices.DeleteFunc(unique(clients), func(c *partition.Client) bool { return c.IgnoresKey() || c.Custom }),
		encodings: unique(encodings),

		anyEncoding: anyEncoding,
		counts:      unique(counts),
		highest:     -1,
		index:       make(map[string]int32),
	}
}

// Add records that a key was read from partition at. Set null for a record without a key. Add
// returns an error if the partition is out of range.
func (d *Detector) Add(text string, null bool, at int) error { return d.AddCounted(text, null, at, 1) }

// AddCounted is like [Detector.Add] for a row that stands for a number of records. The row counts as one sample.
func (d *Detector) AddCounted(text string, null bool, at int, records int64) error {
	if at < 0 || at >= partition.MaxPartitions {
		return fmt.Errorf("partition %d is out of range: want 0 to %d", at, partition.MaxPartitions-1)
	}
	d.samples++
	d.highest = max(d.highest, at)
	switch p := int32(at); {
	case null:
		d.nullSamples++
		d.null = insert(d.null, p)
	case text == "":
		d.emptySamples++
		d.empty = insert(d.empty, p)
	default:
		d.addKey(text, p, float64(records))
	}
	return nil
}

func (d *Detector) addKey(text string, p int32, records float64) {
	if d.level > 0 && !d.sampled(text) {
		return
	}
	if i, ok := d.index[text]; ok {
		d.addSighting(i, p, records)
		return
	}
	text = strings.Clone(text) // avoid retaining the caller's whole input line
	d.index[text] = int32(len(d.keys))
	d.keys = append(d.keys, text)
	d.seen = append(d.seen, p)
	d.records = append(d.records, records)
	for len(d.keys) > maxKeys {
		d.downsample()
	}
}

func (d *Detector) addSighting(i, p int32, records float64) {
	if at := d.seen[i]; at >= 0 && at != p {
		d.seen[i] = ^int32(len(d.several))
		d.several = append(d.several, []int32{at})
		d.parts = append(d.parts, []float64{d.records[i]})
	}
	d.records[i] += records
	list := ^d.seen[i]
	if list < 0 || d.several[list] == nil {
		return
	}
	switch j, found := slices.BinarySearch(d.several[list], p); {
	case found:
		d.parts[list][j] += records
	case len(d.several[list]) == maxSightings:
		d.several[list] = nil
		d.parts[list] = nil
	default:
		d.several[list] = slices.Insert(d.several[list], j, p)
		d.parts[list] = slices.Insert(d.parts[list], j, records)
	}
}

// sampled reports whether a key is in the current sample. It uses a hash that no Kafka client
// uses, so sampling is independent of the partition.
func (d *Detector) sampled(text string) bool {
	return sampleHash(text)&(1<<d.level-1) == 0
}

func sampleHash(text string) uint64 { return murmur3.StringSum64(text) }

// downsample drops about half of the keys.
func (d *Detector) downsample() {
	old := *d
	d.level++
	d.index = make(map[string]int32)
	d.keys = nil
	d.seen = nil
	d.records = nil
	d.parts = nil
	d.several = nil
	for i, text := range old.keys {
		if !d.sampled(text) {
			continue
		}
		at := old.seen[i]
		if at < 0 {
			d.several = append(d.several, old.several[^at])
			d.parts = append(d.parts, old.parts[^at])
			at = ^int32(len(d.several) - 1)
		}
		d.index[text] = int32(len(d.keys))
		d.keys = append(d.keys, text)
		d.seen = append(d.seen, at)
		d.records = append(d.records, old.records[i])
	}
}

// sightings returns the partitions on which key i was seen, or nil if there are more than maxSightings. The caller must
// not change them.
func (d *Detector) sightings(i int) []int32 {
	if at := d.seen[i]; at < 0 {
		return d.several[^at]
	}
	return d.seen[i : i+1]
}

// recordsOf returns the number of records for each of the sightings of key i.
func (d *Detector) recordsOf(i int) []float64 {
	if at := d.seen[i]; at < 0 {
		return d.parts[^at]
	}
	return d.records[i : i+1]
}

// A Detection is the result of [Detector.Verdict].
type Detection struct {
	Outcome Outcome `json:"outcome"`
	// Partitions is the largest partition count in Writers, or else the count of Scores[0].
	Partitions int `json:"partitions"`

	Samples      int `json:"samples"`          // records seen
	NullSamples  int `json:"nullSamples"`      // records with a null key, which are not scored
	EmptySamples int `json:"emptySamples"`     // records with an empty key, which are not scored
	Keys         int `json:"keys"`             // distinct keys scored
	RepeatedKeys int `json:"repeatedKeys"`     // those of Keys that have several records
	RequiredKeys int `json:"requiredKeys"`     // fewest keys that identify a client; 0 with a single partition
	Sampled      int `json:"sampled"`          // one in this many distinct keys was scored; a power of two
	Pairs        int `json:"pairs"`            // distinct key-partition pairs
	Unexplained  int `json:"unexplainedPairs"` // pairs that none of the Writers predicts

	Encodings []partition.KeyEncoding `json:"-"` // those that were tried
	// WrongCounts lists the partition counts given to [New] that the sample rules out.
	WrongCounts []int `json:"wrongCounts,omitempty"`
	// Outliers is the number of pairs beyond a given partition count that are too rare to rule it out.
	Outliers int `json:"outliers,omitempty"`

	Writers []Writer `json:"writers"` // up to two partitioners that explain all or part of the sample
	Scores  []Score  `json:"scores"`  // up to 50 hypotheses, most likely first

	SplitKeyCount int        `json:"keysOnSeveralPartitions"`
	SplitKeys     []SplitKey `json:"severalPartitions"` // up to ten of those keys, most partitions first
}

// An Outcome classifies a [Detection].
type Outcome string

// The outcomes.
const (
	NoKeys          Outcome = "no keys"          // the sample has only null or empty keys
	NoMatch         Outcome = "no match"         // no client explains the keys
	Ambiguous       Outcome = "ambiguous"        // several clients fit equally well, or the sample is too small
	OneWriter       Outcome = "one writer"       // one partitioner predicts at least 99% of the pairs
	SeveralWriters  Outcome = "several writers"  // two partitioners together predict at least 99% of the pairs
	PartlyExplained Outcome = "partly explained" // one or two partitioners beat chance, but predict under 99%
)

// A Score measures how well one hypothesis (mapping, encoding and partition count) explains the
// sample. Each distinct key counts once.
type Score struct {
	Clients  []string `json:"clients"`  // clients that agree on every key, library defaults first
	Mappings []string `json:"mappings"` // their distinct hashes and reductions, such as "murmur2, mask"
	Examples []string `json:"-"`        // the first client of each mapping

	Encoding   partition.KeyEncoding `json:"keyEncoding"`
	Partitions int                   `json:"partitions"`
	Match      int                   `json:"match"`     // keys seen on the predicted partition
	Keys       int                   `json:"keys"`      // keys with a predicted partition
	Skipped    int                   `json:"undecided"` // keys that the encoding or the client rejects
	Share      float64               `json:"share"`     // Match / Keys, 0 without keys
	Chance     float64               `json:"chance"`    // expected Share under random placement
	Log10P     float64               `json:"log10P"`    // log10 of the p-value of Match under random placement
	// Significant reports that the matches which earlier writers do not explain beat chance (Bonferroni-corrected).
	Significant bool `json:"significant"`
}

// A Writer is a partitioner that wrote some or all of the sample.
type Writer struct {
	Score          // computed over all keys
	Weight float64 `json:"weight"` // estimated share of the scored keys' records that this writer produced

	// Rivals are other hypotheses that explain this writer's pairs equally well.
	Rivals []Score `json:"rivals,omitempty"`
	// DifferAt is set if two of the Mappings agree on every possible key. It is the next partition count at which
	// they differ.
	DifferAt int `json:"differAt,omitempty"`
	// OtherSignRule reports that only keys with non-negative hashes match. The producer then uses the same hash,
	// but handles its sign differently.
	OtherSignRule bool `json:"otherSignRule,omitempty"`
	// RuledOut lists those of the Clients that would have put the null or empty keys elsewhere.
	RuledOut []string `json:"ruledOut,omitempty"`
}

// A SplitKey is a key that was seen on several partitions.
type SplitKey struct {
	Key        partition.Name `json:"key"`
	Partitions []int          `json:"partitions"` // sorted; empty if the key was seen on more than 16
}

// defaultsFirst returns the clients in the order in which they are preferred.
func (d *Detector) defaultsFirst() []*partition.Client {
	defaults := slices.DeleteFunc(slices.Clone(d.clients), func(c *partition.Client) bool { return !c.Default })
	return unique(append(defaults, d.clients...))
}

// insert adds p to a sorted set.
func insert(set []int32, p int32) []int32 {
	at, found := slices.BinarySearch(set, p)
	if found {
		return set
	}
	return slices.Insert(set, at, p)
}

// unique removes duplicates and preserves order.
func unique[T comparable](list []T) []T {
	var kept []T
	for _, v := range list {
		if !slices.Contains(kept, v) {
			kept = append(kept, v)
		}
	}
	return kept
}

// splitKeys counts the keys seen on several partitions and returns the most widely spread ones.
func (d *Detector) splitKeys() (int, []SplitKey) {
	all := []SplitKey{}
	for i, at := range d.seen {
		if at >= 0 {
			continue
		}
		key := SplitKey{Key: partition.KeyName(d.keys[i])}
		for _, p := range d.sightings(i) {
			key.Partitions = append(key.Partitions, int(p))
		}
		all = append(all, key)
	}
	size := func(s SplitKey) int { return cmp.Or(len(s.Partitions), maxSightings+1) }
	slices.SortFunc(all, func(a, b SplitKey) int {
		return cmp.Or(cmp.Compare(size(b), size(a)), strings.Compare(a.Key.Reveal(), b.Key.Reveal()))
	})
	return len(all), slices.Clone(all[:min(len(all), maxSplitKeys)])
}
