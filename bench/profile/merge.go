package profile

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/partition"
)

// ErrMixedRedaction is what merging keys with digests of keys gives, in either order.
var ErrMixedRedaction = errors.New("one holds the texts of keys, the other only hashes of them")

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
	timeline  *Timeline
	sources   []Source
	secret    string
	totals    Totals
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
	return &Merger{totals: Totals{}, timeline: timeline}, nil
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
		m.secret = first.Secret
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
		return ErrMixedRedaction
	}
	if h != nil {
		if err := m.align(h); err != nil {
			return err
		}
		if p.Secret != m.secret {
			m.secret, m.mixed = mixedSecret, true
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
	old, errs := m.counter.Table(), m.counter.Errors()
	m.counter = NewCounter()
	old.Hide(before)
	names := m.names
	m.names = map[string]string{}
	for digests, name := range names {
		m.name(before.Project(nil, []byte(digests), common), name)
	}
	return m.addKeys(&Profile{Keys: old, Errors: errs})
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
	var names []string
	for _, hash := range h.Hashes {
		names = append(names, hash.Name)
	}
	return strings.Join(names, ", ")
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
		if err := m.totals.Add(t); err != nil {
			return err
		}
	}
	if p.Producer != nil { // A small input may not identify its producer.
		m.producers = append(m.producers, *p.Producer)
	}
	m.sources = append(m.sources, p.Sources...)
	if p.Timeline == nil {
		return nil
	}
	return m.timeline.Merge(p.Timeline)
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
		m.counter.AddError(key, p.ErrorOf(i))
	}
	return nil
}

// Profile returns the sum of what was added, at least one profile, with doubts
// about it, one sentence each. The merger cannot be used afterwards.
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
		named[m.counter.Index([]byte(digests))] = name
	}
	keys := m.counter.Table()
	if m.hidden != nil {
		m.hidden.Names = named
		keys.Hide(m.hidden)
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
