package workload

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/partition"
)

// A Profile is what a key source is reduced to: its keys with their weights, which
// client puts them where at any partition count can be replayed, and what records
// alone tell, the partitions they were read from and the times they were written
// at. It is measured, not modelled.
//
// [ReadProfile] makes one from any input, [Merger] one from several, and
// [Profile.File] is its form in a file, which [Read] takes for keys.
type Profile struct {
	Keys     *partition.KeyTable
	Encoding partition.KeyEncoding // how the texts of the keys became their bytes

	// Errors says of each key how many records too high its count may be at most; nil
	// if all counts are exact.
	Errors []int64

	// Partitions are what was read from each partition, in rising order, as far as
	// the input says where its records were read; and Timeline is when they were
	// written, nil if it does not say of any.
	Partitions []PartitionTotal
	Timeline   *Timeline

	Producer *Producer // detected from the partitions; nil if unknown

	Sources []Source // what it was made from

	// Secret tells the secrets apart with which names were redacted, empty if none
	// were: see [Redaction].
	Secret string
}

// A PartitionTotal is what was read from one partition.
type PartitionTotal struct {
	Partition int   `json:"partition"`
	Records   int64 `json:"records"`
	Bytes     int64 `json:"bytes"`
}

// A Source is an input that a profile was made from.
type Source struct {
	Name    string `json:"name"` // valid UTF-8
	Records int64  `json:"records"`
}

// ReadProfile reads r to its end like [Read], and returns all that a profile holds.
// Beside what Read looks at, the columns and members partition and time, timestamp
// or ts are read: a time is RFC 3339 (with a space for the T, without a zone, or a
// date alone, if need be), or a number since 1970, of seconds below 10^11, of
// milliseconds below 10^14, of microseconds below 10^17, else of nanoseconds. What
// kcat, rpk and kafka-console-consumer print of times is read, too. An empty time
// and -1 are none; any other text is a bad line.
//
// An open profile is made of texts, whose encoding is chosen by whoever reads it, so
// read with the encoding Raw, unless the profile is to be redacted.
func ReadProfile(r io.Reader, name string, o Options) (*Profile, Summary, error) {
	timeline, err := NewTimeline(o.Bucket)
	if err != nil {
		return nil, Summary{}, err
	}
	src := newSource(r, name, bufferSize)
	in, f, err := begin(src, name, o, nil)
	if err != nil {
		return nil, Summary{}, err
	}
	in.collect = &collector{timeline: timeline}
	if err := in.run(src, f); err != nil {
		return nil, in.summary(), err
	}
	if f.loadsOnly {
		return nil, in.summary(), noKeys(src.name, in.summary())
	}
	keys, err := in.finish()
	if err != nil {
		return nil, in.summary(), err
	}
	p := in.collect.profile(keys, name)
	p.Encoding = o.Encoding
	if observed := in.sum.Observed; observed != nil {
		p.Partitions = observed.Totals
		p.Producer, _ = observed.producer(o.Encoding)
	}
	if h := keys.Hidden(); h != nil {
		p.Encoding = h.Encoding
	}
	return p, in.summary(), nil
}

// A collector takes what a profile has beside keys.
type collector struct {
	timeline *Timeline
	sources  []Source
	secret   string
	errors   []int64 // by index in the counter, as far as there are any
	inDoubt  int64   // sum of errors
}

// doubt notes that the count of key i may be too high.
func (c *collector) doubt(i int, by int64) {
	if by == 0 {
		return
	}
	for len(c.errors) <= i {
		c.errors = append(c.errors, 0)
	}
	c.errors[i] += by
	c.inDoubt += by
}

// profile returns what was collected.
func (c *collector) profile(keys *partition.KeyTable, name string) *Profile {
	p := &Profile{Keys: keys, Sources: c.sources, Secret: c.secret}
	if p.Sources == nil {
		records, _ := keys.Total()
		p.Sources = []Source{{strings.ToValidUTF8(name, "\uFFFD"), records}}
	}
	if c.timeline != nil && len(c.timeline.Records) > 0 {
		p.Timeline = c.timeline
	}
	if c.inDoubt > 0 {
		c.errors = append(c.errors, make([]int64, keys.Len()-len(c.errors))...)
		p.Errors = c.errors
	}
	return p
}

// ErrHidden is what merging keys with digests of keys gives, in either order.
var ErrHidden = errors.New("one holds the texts of keys, the other only hashes of them")

// A Merger adds profiles up to one. The result does not depend on the order in
// which they are added, nor on whether some were merged before, but for the order of
// keys that have equal weights, and for which tenant a key is counted for that has
// several.
//
// Equal keys are one key: their counts and the errors of these add up. Of redacted
// profiles keys are equal if all digests that both have are equal; the result has
// these hashes.
type Merger struct {
	only      *Profile // the first, as long as there is no second
	counter   *Counter
	hidden    *partition.Hidden
	names     map[string]string // of digests, as shown
	encoding  partition.KeyEncoding
	collect   collector
	totals    partitionTotals
	producers []Producer
	dropped   bool // a hash that not all have
	mixed     bool // names redacted with several secrets
}

// mixedSecret stands for names that were redacted with several secrets.
const mixedSecret = "several"

// NewMerger returns a merger without keys. Buckets of its timeline have the given
// width, which adapts itself if it is 0.
func NewMerger(bucket time.Duration) (*Merger, error) {
	timeline, err := NewTimeline(bucket)
	if err != nil {
		return nil, err
	}
	return &Merger{totals: partitionTotals{}, collect: collector{timeline: timeline}}, nil
}

// Add adds a profile, which must not be changed afterwards. After an error the
// merger cannot be used any more. ErrHidden is one.
func (m *Merger) Add(p *Profile) error {
	switch {
	case m.counter == nil && m.only == nil:
		m.only = p
		return nil
	case m.counter == nil:
		first := m.only
		m.only, m.counter, m.encoding = nil, NewCounter(), first.Encoding
		m.collect.secret = first.Secret
		if h := first.Keys.Hidden(); h != nil {
			m.hidden = h.Common(h)
			m.names = map[string]string{}
		}
		if err := m.add(first); err != nil {
			return err
		}
	}
	if p.Encoding != m.encoding {
		return fmt.Errorf("its keys were read with key encoding %v, those before with %v, so that they cannot be compared", p.Encoding, m.encoding)
	}
	h := p.Keys.Hidden()
	if (h == nil) != (m.hidden == nil) {
		return ErrHidden
	}
	if h != nil {
		if err := m.align(h); err != nil {
			return err
		}
		if p.Secret != m.collect.secret {
			m.collect.secret, m.mixed = mixedSecret, true
		}
	}
	return m.add(p)
}

// align makes the keys so far digests of those hashes that others have, too.
func (m *Merger) align(h *partition.Hidden) error {
	common := m.hidden.Common(h)
	if len(common.Hashes) == 0 {
		return fmt.Errorf("it has hashes for %s and those before for %s: none in common by which keys could be compared", hashNames(h), hashNames(m.hidden))
	}
	m.dropped = m.dropped || len(common.Hashes) < max(len(m.hidden.Hashes), len(h.Hashes))
	if len(common.Hashes) == len(m.hidden.Hashes) {
		m.hidden = common
		return nil
	}
	before := m.hidden
	m.hidden = common
	old, errs := m.counter.take(), m.collect.errors
	m.counter, m.collect.errors, m.collect.inDoubt = NewCounter(), nil, 0
	old.Hide(before)
	names := m.names
	m.names = map[string]string{}
	for digests, name := range names {
		m.name(before.Project(nil, []byte(digests), common), name)
	}
	return m.addKeys(&Profile{Keys: old, Errors: padded(errs, old.Len())})
}

// name notes what is shown of a key. Of several names it keeps the least, so that
// the order of profiles does not matter.
func (m *Merger) name(digests []byte, name string) {
	if known, ok := m.names[string(digests)]; !ok || name < known {
		m.names[string(digests)] = name
	}
}

// collisions returns how many of n hidden keys are expected to have the digests of
// another one, if hashes are random: the pairs of keys / 2^bits.
func collisions(h *partition.Hidden, n int) float64 {
	if h == nil {
		return 0
	}
	bits := 0
	for _, hash := range h.Hashes {
		bits += hash.Bits
	}
	return math.Ldexp(float64(n)*float64(n-1)/2, -bits)
}

// hashNames lists the names of hashes for a message.
func hashNames(h *partition.Hidden) string {
	text := ""
	for i, hash := range h.Hashes {
		if i > 0 {
			text += ", "
		}
		text += hash.Name
	}
	return text
}

// padded returns the errors of n keys, nil if there are none.
func padded(errs []int64, n int) []int64 {
	if errs == nil {
		return nil
	}
	return append(errs, make([]int64, n-len(errs))...)
}

func (m *Merger) add(p *Profile) error {
	if h := p.Keys.Hidden(); h != nil {
		for i, name := range h.Names {
			m.name(h.Project(nil, p.Keys.Key(i), m.hidden), name)
		}
	}
	if err := m.addKeys(p); err != nil {
		return err
	}
	for _, t := range p.Partitions {
		if err := m.totals.add(t); err != nil {
			return err
		}
	}
	if p.Producer != nil { // A small input may not identify its producer.
		m.producers = append(m.producers, *p.Producer)
	}
	m.collect.sources = append(m.collect.sources, p.Sources...)
	if p.Timeline == nil {
		return nil
	}
	return m.collect.timeline.Merge(p.Timeline)
}

// addKeys counts the keys of a profile.
func (m *Merger) addKeys(p *Profile) error {
	h := p.Keys.Hidden()
	var scratch []byte
	for i := range p.Keys.Len() {
		key := p.Keys.Key(i)
		if h != nil && len(key) > 0 {
			scratch = h.Project(scratch[:0], key, m.hidden)
			key = scratch
		}
		if err := m.counter.Add(key, p.Keys.Records(i), p.Keys.Bytes(i), p.Keys.Tenant(i)); err != nil {
			return err
		}
		if p.Errors != nil && p.Errors[i] > 0 {
			m.collect.doubt(m.counter.index(key), p.Errors[i])
		}
	}
	return nil
}

// index returns the index of a key that is in the table.
func (c *Counter) index(key []byte) int {
	if key == nil {
		return c.null - 1
	}
	return c.indexOf(key)
}

// Profile returns the sum of what was added, at least one profile, with doubts
// about it, one sentence each. The merger cannot be used afterwards.
func (m *Merger) Profile() (*Profile, []string, error) {
	if m.only != nil {
		p := m.only
		if m.collect.timeline.Fixed && p.Timeline != nil {
			if err := m.collect.timeline.Merge(p.Timeline); err != nil {
				return nil, nil, err
			}
			copied := *p
			copied.Timeline, p = m.collect.timeline, &copied
		}
		return p, nil, nil
	}
	var warnings []string
	if m.dropped {
		warnings = append(warnings, fmt.Sprintf("the profiles have the hashes for %s in common, by which their keys are compared; others are left out", hashNames(m.hidden)))
	}
	if n := collisions(m.hidden, m.counter.Len()); n >= 1 {
		warnings = append(warnings, fmt.Sprintf("about %.0f of the keys are expected to have the hashes for %s of another key and to count with it: redact with more hashes to tell them apart", n, hashNames(m.hidden)))
	}
	if m.mixed {
		warnings = append(warnings, "the profiles were redacted with different secrets: keys are compared by their hashes, but a tenant has as many names as there are secrets")
	}
	named := map[int]string{}
	for digests, name := range m.names {
		named[m.counter.indexOf([]byte(digests))] = name
	}
	keys := m.counter.take()
	if m.hidden != nil {
		m.hidden.Names = named
		keys.Hide(m.hidden)
	}
	p := m.collect.profile(keys, "")
	p.Encoding, p.Partitions = m.encoding, m.totals.sorted()
	if len(slices.Compact(m.producers)) == 1 {
		p.Producer = &m.producers[0]
	}
	return p, warnings, nil
}
