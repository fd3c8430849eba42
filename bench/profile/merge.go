package profile

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// ErrMixedRedaction reports an attempt to merge a redacted profile with an unredacted one.
var ErrMixedRedaction = errors.New("cannot merge redacted and unredacted profiles")

// A Merger sums profiles. The order in which they are added affects only the order of the keys,
// and which tenant is kept for a key that has several. Samples and the hot keys of buckets can also differ.
//
// Redacted keys are matched by the hashes that all profiles have, and the result keeps only those
// hashes.
type Merger struct {
	// Limit is the memory for keys in bytes, or 0 for no limit. See [Counter.Shrink].
	Limit int64

	only      *Profile // the first profile, until a second is added
	counter   *Counter
	redacted  *partition.Redacted
	names     map[string]string // pseudonyms by digest
	encoding  partition.KeyEncoding
	timeline  *Timeline
	sources   []Source
	secret    string
	totals    Totals
	producers []Producer
	dropped   bool // a hash was dropped because some profile lacks it
	mixed     bool // the profiles use different secrets
}

// mixedSecret is the fingerprint of a profile that was merged from profiles with different
// secrets.
const mixedSecret = "several"

// NewMerger returns an empty merger. See [NewTimeline] for the bucket width and errors.
func NewMerger(bucket time.Duration) (*Merger, error) {
	timeline, err := NewTimeline(bucket)
	if err != nil {
		return nil, err
	}
	return &Merger{totals: Totals{}, timeline: timeline}, nil
}

// Add adds a profile, which the caller must not modify afterwards. It fails if the redaction, key
// encoding or bucket width is incompatible with earlier profiles, or if their scans overlap.
// The merger is unusable after an error.
func (m *Merger) Add(p *Profile) error {
	switch {
	case m.counter == nil && m.only == nil:
		m.only = p
		return nil
	case m.counter == nil:
		first := m.only
		m.only, m.counter, m.encoding = nil, NewCounter(), first.Encoding
		m.secret = first.Secret
		if h := first.Keys.Redacted(); h != nil {
			m.redacted = h.Common(h)
			m.names = map[string]string{}
		}
		if err := m.add(first); err != nil {
			return err
		}
	}
	if !p.Encoding.Equal(m.encoding) {
		return fmt.Errorf("it has key encoding %v, but earlier profiles have %v", p.Encoding, m.encoding)
	}
	h := p.Keys.Redacted()
	if (h == nil) != (m.redacted == nil) {
		return ErrMixedRedaction
	}
	if h != nil {
		if err := m.keepCommonHashes(h); err != nil {
			return err
		}
		if p.Secret != m.secret {
			m.secret, m.mixed = mixedSecret, true
		}
	}
	return m.add(p)
}

// keepCommonHashes drops the hash functions that h lacks from the redacted keys merged so far.
func (m *Merger) keepCommonHashes(h *partition.Redacted) error {
	common := m.redacted.Common(h)
	if len(common.Hashes) == 0 {
		return fmt.Errorf("no hash in common: it has %s, but earlier profiles have %s", hashNames(h), hashNames(m.redacted))
	}
	m.dropped = m.dropped || len(common.Hashes) < max(len(m.redacted.Hashes), len(h.Hashes))
	if len(common.Hashes) == len(m.redacted.Hashes) {
		m.redacted = common
		return nil
	}
	before := m.redacted
	m.redacted = common
	old, errs := m.counter.Table(), m.counter.Errors()
	m.counter = NewCounter()
	old.MarkRedacted(before)
	names := m.names
	m.names = map[string]string{}
	for digests, name := range names {
		m.name(before.Project(nil, []byte(digests), common), name)
	}
	timeline := m.timeline
	m.timeline = &Timeline{Width: timeline.Width, Fixed: timeline.Fixed}
	return m.addKeys(&Profile{Keys: old, Errors: errs, Timeline: timeline})
}

// name records the pseudonym of a redacted key. If profiles disagree, it keeps the name that sorts
// first, so that their order does not matter.
func (m *Merger) name(digests []byte, name string) {
	if known, ok := m.names[string(digests)]; !ok || name < known {
		m.names[string(digests)] = name
	}
}

// collisions returns the expected number of digest collisions among n redacted keys.
func collisions(h *partition.Redacted, n int) float64 {
	if h == nil {
		return 0
	}
	bits := 0
	for _, hash := range h.Hashes {
		bits += hash.Bits
	}
	return math.Ldexp(float64(n)*float64(n-1)/2, -bits)
}

func hashNames(h *partition.Redacted) string {
	var names []string
	for _, hash := range h.Hashes {
		names = append(names, hash.Name)
	}
	return strings.Join(names, ", ")
}

func (m *Merger) add(p *Profile) error {
	if err := checkDisjoint(m.sources, p.Sources); err != nil {
		return err
	}
	if h := p.Keys.Redacted(); h != nil {
		for i, name := range h.Names {
			m.name(h.Project(nil, p.Keys.Key(i), m.redacted), name)
		}
	}
	if err := m.addKeys(p); err != nil {
		return err
	}
	for _, t := range p.Partitions {
		if err := m.totals.Add(t); err != nil {
			return err
		}
	}
	if p.Producer != nil { // A small input may not identify its producer.
		m.producers = append(m.producers, *p.Producer)
	}
	m.sources = append(m.sources, p.Sources...)
	m.timeline.Fine = m.timeline.Fine || CombinedScan(p.Sources) != nil
	return nil
}

// addKeys adds the keys of p and its timeline, which refers to them.
func (m *Merger) addKeys(p *Profile) error {
	h := p.Keys.Redacted()
	var scratch []byte
	key := func(i int) []byte {
		if h == nil || len(p.Keys.Key(i)) == 0 {
			return p.Keys.Key(i)
		}
		scratch = h.Project(scratch[:0], p.Keys.Key(i), m.redacted)
		return scratch
	}
	m.counter.Include(p.Keys.Sampling(), h == nil)
	for i := range p.Keys.Len() {
		_, err := m.counter.Put(key(i), p.Keys.Records(i), p.Keys.Bytes(i), []byte(p.Keys.Tenant(i)), p.Extra(i))
		if err != nil {
			return err
		}
		if index := m.counter.Shrink(m.Limit); index != nil {
			m.timeline = m.timeline.Renumber(func(i int) int { return int(index[i]) })
		}
	}
	if p.Timeline == nil {
		return nil
	}
	return m.timeline.Merge(p.Timeline.Renumber(func(i int) int { return m.counter.Index(key(i)) }))
}

// checkScans compares the scans among the sources. It drops the partition loads if they are from several topics.
func (m *Merger) checkScans() (warnings []string, _ error) {
	scans := slices.DeleteFunc(slices.Clone(m.sources), func(s Source) bool { return s.Scan == nil })
	if len(scans) < 2 {
		return nil, nil
	}
	all := CombinedScan(scans)
	if all == nil {
		m.totals, m.producers = Totals{}, nil
		return []string{"the scans are of different topics, so the profile has their keys but no partitions"}, nil
	}
	if n := missingOffsets(scans, all); n > 0 {
		warnings = append(warnings, "the profile lacks "+units.Plural(n, "offset")+" between the scans")
	}
	return warnings, checkPeriods(scans, m.timeline)
}

// Profile returns the merged profile and any warnings. Call it once, after at least one call to
// Add. It fails if scans of one topic cover different periods for different partitions.
func (m *Merger) Profile() (*Profile, []string, error) {
	if m.only != nil {
		p := m.only
		if m.timeline.Fixed && p.Timeline != nil {
			if err := m.timeline.Merge(p.Timeline); err != nil {
				return nil, nil, err
			}
			copied := *p
			copied.Timeline, p = m.timeline, &copied
		}
		return p, nil, nil
	}
	warnings, err := m.checkScans()
	if err != nil {
		return nil, nil, err
	}
	if m.dropped {
		warnings = append(warnings, fmt.Sprintf("kept only the hashes that all profiles have: %s", hashNames(m.redacted)))
	}
	if n := collisions(m.redacted, m.counter.Len()); n >= 1 {
		warnings = append(warnings, fmt.Sprintf("about %.0f keys may have been merged by %s collisions; redact with more hashes",
			n, hashNames(m.redacted)))
	}
	if m.mixed {
		warnings = append(warnings, "the profiles were redacted with different secrets, "+
			"so a tenant may appear under several names")
	}
	named := map[int]string{}
	for digests, name := range m.names {
		if i := m.counter.Index([]byte(digests)); i >= 0 {
			named[i] = name
		}
	}
	m.counter.atLeast = m.counter.unsketched // Without sketches, the overlap of the profiles is unknown.
	keys := m.counter.Table()
	if m.redacted != nil {
		m.redacted.Names = named
		keys.MarkRedacted(m.redacted)
	}
	p := &Profile{Keys: keys, Errors: m.counter.Errors(), Sources: m.sources, Secret: m.secret}
	if len(m.timeline.Records) > 0 {
		p.Timeline = m.timeline
	}
	p.Encoding, p.Partitions = m.encoding, m.totals.Sorted()
	if len(slices.Compact(m.producers)) == 1 {
		p.Producer = &m.producers[0]
	}
	return p, warnings, nil
}
