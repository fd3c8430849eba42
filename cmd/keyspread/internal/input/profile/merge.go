package profile

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// A Merger sums profiles. The order in which they are added affects only the order of the keys,
// and the first tenant of a key that has several. Samples and the hot keys of buckets can also differ.
// The zero value is an empty merger.
type Merger struct {
	// Limit is the memory for keys in bytes, or 0 for no limit. See [traffic.Counter.Shrink].
	Limit int64

	only     *Profile // the first profile, until a second is added
	counter  *traffic.Counter
	encoding partition.KeyEncoding
	timeline *traffic.Timeline
	sources  []Source
	totals   Totals
	producer *Producer
	produced int64 // records of the profiles that producer describes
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
		m.only = nil
		m.counter = traffic.NewCounter()
		m.encoding = first.Encoding
		m.totals = Totals{}
		m.timeline = &traffic.Timeline{}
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
		records, _ := p.Keys.Total()
		m.addProducer(*p.Producer, records)
	}
	m.sources = append(m.sources, p.Sources...)
	m.timeline.Fine = m.timeline.Fine || CombinedScan(p.Sources) != nil
	return nil
}

// addProducer combines the producers of the profiles. If they differ, the one with more records stands for all.
func (m *Merger) addProducer(p Producer, records int64) {
	old := m.producer
	switch {
	case old == nil:
		m.produced = records
	case old.Client == p.Client && old.KeyEncoding == p.KeyEncoding:
		if old.Partitions != p.Partitions {
			p.GrownFrom = min(cmp.Or(p.GrownFrom, p.Partitions), cmp.Or(old.GrownFrom, old.Partitions))
		}
		p.GrownFrom = cmp.Or(p.GrownFrom, old.GrownFrom)
		p.Partitions = max(p.Partitions, old.Partitions)
		p.Misplaced += old.Misplaced
		p.Exact = p.Exact && old.Exact && p.GrownFrom == 0
		m.produced += records
	default:
		others := min(records, m.produced)
		if records < m.produced {
			p = *old
		}
		p.Misplaced += others - others/int64(p.Partitions) // The rest agree by chance.
		p.Exact = false
		m.produced = max(records, m.produced)
	}
	m.producer = &p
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
func (m *Merger) checkScans() (findings []finding.Finding, _ error) {
	scans := slices.DeleteFunc(slices.Clone(m.sources), func(s Source) bool { return s.Scan == nil })
	if len(scans) < 2 {
		return nil, nil
	}
	all := CombinedScan(scans)
	if all == nil {
		m.totals = Totals{}
		m.producer = nil
		return []finding.Finding{{Code: DifferentTopics}}, nil
	}
	if n := missingOffsets(scans, all); n > 0 {
		findings = append(findings, finding.Finding{Code: finding.PartialScan, Count: n})
	}
	return findings, checkPeriods(scans, m.timeline)
}

// Profile returns the merged profile and the findings of merging. Call it once, after at least one call to
// Add. It fails if scans of one topic cover different periods for different partitions.
func (m *Merger) Profile() (*Profile, []finding.Finding, error) {
	if m.only != nil {
		return m.only, nil, nil
	}
	findings, err := m.checkScans()
	if err != nil {
		return nil, nil, err
	}
	m.counter.MarkMerged()
	p := &Profile{
		Keys: m.counter.Table(), Encoding: m.encoding, Partitions: m.totals.Sorted(), Producer: m.producer, Sources: m.sources,
	}
	if len(m.timeline.Records) > 0 {
		p.Timeline = m.timeline
	}
	return p, findings, nil
}
