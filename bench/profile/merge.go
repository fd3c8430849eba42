package profile

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// A Merger sums profiles. The order in which they are added affects only the order of the keys,
// and the first tenant of a key that has several. Samples and the hot keys of buckets can also differ.
// The zero value is an empty merger.
type Merger struct {
	// Limit is the memory for keys in bytes, or 0 for no limit. See [traffic.Counter.Shrink].
	Limit int64

	only      *Profile // the first profile, until a second is added
	counter   *traffic.Counter
	encoding  partition.KeyEncoding
	timeline  *traffic.Timeline
	sources   []Source
	totals    Totals
	producers []Producer
}

// Add adds a profile, which the caller must not modify afterwards. It fails if the key
// encoding or bucket width is incompatible with earlier profiles, or if their scans overlap.
// The merger is unusable after an error.
func (m *Merger) Add(p *Profile) error {
	switch {
	case m.counter == nil && m.only == nil:
		m.only = p
		return nil
	case m.counter == nil:
		first := m.only
		m.only, m.counter, m.encoding = nil, traffic.NewCounter(), first.Encoding
		m.totals, m.timeline = Totals{}, &traffic.Timeline{}
		if err := m.add(first); err != nil {
			return err
		}
	}
	if !p.Encoding.Equal(m.encoding) {
		return fmt.Errorf("it has key encoding %v, but earlier profiles have %v", p.Encoding, m.encoding)
	}
	return m.add(p)
}

func (m *Merger) add(p *Profile) error {
	if err := checkDisjoint(m.sources, p.Sources); err != nil {
		return err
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
	m.counter.Include(p.Keys.Sampling(), true)
	for i := range p.Keys.Len() {
		if _, err := m.counter.PutFrom(p.Keys.Key(i), p.Keys, i); err != nil {
			return err
		}
		if index := m.counter.Shrink(m.Limit); index != nil {
			m.timeline = m.timeline.Renumber(func(i int) int { return int(index[i]) })
		}
	}
	if p.Timeline == nil {
		return nil
	}
	return m.timeline.Merge(p.Timeline.Renumber(func(i int) int { return m.counter.Index(p.Keys.Key(i)) }))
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
		return m.only, nil, nil
	}
	warnings, err := m.checkScans()
	if err != nil {
		return nil, nil, err
	}
	m.counter.MarkMerged()
	p := &Profile{Keys: m.counter.Table(), Sources: m.sources}
	if len(m.timeline.Records) > 0 {
		p.Timeline = m.timeline
	}
	p.Encoding, p.Partitions = m.encoding, m.totals.Sorted()
	if len(slices.Compact(m.producers)) == 1 {
		p.Producer = &m.producers[0]
	}
	return p, warnings, nil
}
