// Package scan reads the keys of a Kafka topic. It writes nothing and joins no consumer group.
//
// [Read] passes records to package formats, which counts them. [Rank] compares topics without reading records.
package scan

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/detect"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/partition"
)

// Options selects the records of a scan. The zero value reads all committed records.
type Options struct {
	// Since and Until select offsets as Kafka's tools do: from the first record at or after Since, up to the first
	// record at or after Until. A zero time sets no limit.
	Since, Until time.Time
	Partitions   []int // ascending; nil means all
	Uncommitted  bool  // include aborted and open transactions

	// Recent, if above 0, selects about that many records from the last day of traffic, or more for whole busy minutes,
	// instead of a time range or a sample; see [profile.Scan.Periods]. Now is the present, and defaults to that of the real clock.
	Recent int64
	Now    time.Time

	// SampleShare, from 0 to 1, or else SampleRecords, sets the approximate size of a sample. The sample has
	// at least 100 offsets of each partition. Its records have weights, but no times.
	SampleShare   float64
	SampleRecords int64

	MaxRate units.Rate // limits the fetched records or compressed bytes; zero means no limit
	Group   string     // a consumer group to describe

	// Fields fill in those of each [formats.Record], and Tenant its tenant. They return nil for a missing field.
	Fields []func(*kgo.Record) ([]byte, error)
	Tenant func(*kgo.Record) ([]byte, error)

	// KeyName, if set, is the template that replaces the real key. It needs the first KeyFields of Fields.
	KeyName   string
	KeyFields int

	// Progress, if set, receives the finished share of the scan, from another goroutine.
	Progress func(done float64)
}

type scanner struct {
	Options
	client *kafka.Client
	topic  string
	result profile.Scan

	offsets int64 // in the snapshot
	latest  int64 // the present or Until, whichever is later, in Unix seconds

	// These fields belong to the fetching goroutine.
	detail    kadm.TopicDetail
	stale     bool // the leaders in detail may have changed
	cursors   []*cursor
	roundSize float64 // bytes to fetch; it grows from one batch as far as the compression ratio allows

	// These fields belong to the counting goroutine.
	record            formats.Record
	records           int64 // data records, weighted
	gaps              gaps
	noTenant, noTime  int64
	tooEarly, tooLate int64 // records on the wrong side of Since and of Until
	detector          *detect.Detector
}

// Read calls add for each selected record, up to the end offsets that the topic has now. Records are in offset order
// within each partition, and are valid only during the call. Read needs the Read and Describe ACLs on the topic.
// With DescribeConfigs, it also finds out whether the topic is compacted, and its retention.
//
// Read follows leader changes, and fails if it makes no progress for the client's timeout. If that happens after some
// records, or ctx is cancelled, it returns a scan that is marked partial as well as the error.
func Read(
	ctx context.Context, c *kafka.Client, topic string, o Options, add func(*formats.Record) error,
) (*profile.Scan, error) {
	s := &scanner{
		Options: o, client: c, topic: topic, detector: detect.New(nil, []partition.KeyEncoding{partition.Raw}, nil),
	}
	if err := s.prepare(ctx); err != nil {
		return nil, err
	}
	if s.Recent > 0 && s.Progress != nil { // Choosing the periods can take longer than reading them.
		s.Progress(0)
	}
	fetchErr, countErr := s.each(ctx, func(b batch) error { return s.count(b, add) })
	if countErr != nil {
		return nil, countErr
	}
	if err := s.finish(); err != nil {
		return nil, cmp.Or(fetchErr, err)
	}
	s.result.Partial = fetchErr != nil
	return &s.result, fetchErr
}

// each calls use for each batch, while another goroutine fetches the next ones.
func (s *scanner) each(ctx context.Context, use func(batch) error) (fetchErr, useErr error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	rounds := make(chan []batch)
	go func() {
		defer close(rounds)
		fetchErr = s.client.Explain(s.fetchAll(ctx, rounds), s.topic)
	}()
	for batches := range rounds {
		for i := 0; i < len(batches) && useErr == nil; i++ {
			if useErr = use(batches[i]); useErr != nil {
				cancel()
			}
		}
	}
	return fetchErr, useErr
}

func (s *scanner) prepare(ctx context.Context) error {
	m, err := s.client.Topic(ctx, s.topic)
	if err != nil {
		return err
	}
	s.detail = m.Topics[s.topic]
	n := len(s.detail.Partitions)
	s.result = profile.Scan{
		Cluster: m.Cluster, Topic: s.topic, Partitions: n, KeyField: s.KeyName, Assignment: assignmentOf(m, s.topic),
		Since: s.Since.UTC().Truncate(time.Second), Until: time.Now().UTC().Truncate(time.Second),
	}
	if !s.Until.IsZero() && s.Until.Before(s.result.Until) {
		s.result.Until = s.Until.UTC()
	}
	s.latest = max(time.Now().Unix(), s.Until.Unix())
	if s.detail.ID != (kadm.TopicID{}) {
		s.result.TopicID = base64.RawURLEncoding.EncodeToString(s.detail.ID[:]) // as Kafka's tools print it
	}
	if s.Partitions == nil {
		for p := range n {
			s.Partitions = append(s.Partitions, p)
		}
	} else if last := slices.Max(s.Partitions); last >= n {
		return fmt.Errorf("topic %s has no partition %d; select partitions from 0..%d", s.topic, last, n-1)
	}
	config := readConfig(ctx, s.client, s.topic)
	s.result.Retention = config.retention()
	compacted, policyKnown := config.compacted()
	s.result.Assignment.Compacted = compacted
	if !policyKnown {
		s.result.Findings = append(s.result.Findings, finding.Finding{Code: UnknownPolicy, Severity: finding.Note})
	}
	if s.Recent > 0 {
		s.Now = cmp.Or(s.Now, time.Now())
		err = s.selectRecent(ctx)
	} else {
		err = retry(ctx, s.client, s.snapshot)
	}
	if err != nil || s.Group == "" {
		return s.client.Explain(err, s.topic)
	}
	s.result.Group, err = describeGroup(ctx, s.client, s.Group, s.topic, n)
	return err
}

// clockSkew is the disorder of timestamps that is normal with several producers.
const clockSkew = time.Minute

func (s *scanner) count(b batch, add func(*formats.Record) error) error {
	since, until := s.Since.Add(-clockSkew).Unix(), s.Until.Add(-clockSkew).Unix()
	c := b.cursor
	s.gaps.aborted = s.gaps.aborted || b.aborted
	for _, r := range b.records {
		for r.Offset >= b.blocks[0].end {
			b.blocks = b.blocks[1:]
			if len(b.blocks) == 0 {
				return nil
			}
		}
		if r.Offset < b.blocks[0].start {
			continue
		}
		weight := b.blocks[0].weight(r.Offset)
		missing := weight * (r.Offset - max(c.expected, b.blocks[0].start))
		if r.Offset == c.Start {
			missing += c.removedBefore
		}
		s.gaps.add(r, missing, b.aborted)
		c.expected = r.Offset + 1
		switch {
		case r.Attrs.IsControl():
			c.markers += weight
		case weight == 0:
			if r.Timestamp.Unix() < until {
				s.tooLate++
			}
		default:
			if r.Timestamp.Unix() < since {
				s.tooEarly += weight
			}
			if s.KeyName != "" && c.detected < detectionRecords {
				c.detected++
				_ = s.detector.Add(string(r.Key), r.Key == nil, int(r.Partition)) // The partition is valid.
			}
			err := s.convert(c, r, weight)
			if err == nil {
				err = add(&s.record)
			}
			if s.result.SampleWeight > 0 {
				c.variance.add(b.blocks[0], s.identity(), weight)
			}
			if err != nil {
				return fmt.Errorf("topic %s, partition %d, offset %d: %w", s.topic, r.Partition, r.Offset, err)
			}
		}
	}
	return nil
}

// minTimestamp is in April 1970. Today's Unix seconds, read as milliseconds, are in January 1970.
//
// maxDisorder is a day, which allows for a producer that writes local time as UTC, which is off by up to 14 hours. A
// lower value would drop the times of more late records, and a higher value would let strays stretch the windows
// further.
const (
	minTimestamp = 1e7       // Unix seconds; a producer that writes seconds instead of milliseconds stays below it
	maxDisorder  = 24 * 3600 // seconds by which a timestamp may precede its partition's first one, or follow the present
)

// detectionRecords is the number of records of each partition that identify the client if the scan replaces the key. A
// few dozen different keys are enough, and the rest allows for repeated keys. More would slow the scan down.
const detectionRecords = 100

// plausible reports whether a record can have been written at this Unix time. One stray timestamp would stretch
// the time windows of a profile, and so hide the peak rate.
func (s *scanner) plausible(c *cursor, second int64) bool {
	if second <= minTimestamp || second > s.latest+maxDisorder {
		return false
	}
	if c.earliest == 0 {
		c.earliest = max(second, s.Since.Unix())
	}
	return second >= c.earliest-maxDisorder
}

// convert sets s.record.
func (s *scanner) convert(c *cursor, r *kgo.Record, weight int64) (err error) {
	out := &s.record
	*out = formats.Record{
		Key: r.Key, Partition: int(r.Partition), Weight: weight, Size: sizeOf(r),
		Fields: out.Fields[:0], ID: 1 + uint64(r.Offset)*uint64(s.result.Partitions) + uint64(r.Partition), Tombstone: r.Value == nil,
	}
	if r.Timestamp.UnixMilli() >= 0 { // Kafka writes -1 for a record without a timestamp.
		out.Timestamp = r.Timestamp
	}
	for _, field := range s.Fields {
		value, err := field(r)
		if err != nil {
			return err
		}
		out.Fields = append(out.Fields, value)
	}
	switch {
	case s.result.SampleWeight > 0: // The weighted blocks of a sample would look like bursts.
	case s.plausible(c, r.Timestamp.Unix()):
		out.Time = r.Timestamp.Add(-c.unreadBefore(r.Offset))
	default:
		s.noTime += weight
	}
	s.records += weight
	c.records += weight
	if r.Value == nil {
		s.result.Tombstones += weight
	}
	if key := s.identity(); key == nil {
		s.result.NullKeys += weight
	} else if len(key) == 0 {
		s.result.EmptyKeys += weight
	}
	if s.Tenant != nil {
		out.Tenant, err = s.Tenant(r)
		if out.Tenant == nil {
			s.noTenant += weight
		}
	}
	return err
}

// identity stands for the counted key of s.record in the statistics of the scan. It is nil if that key is null.
func (s *scanner) identity() []byte {
	switch fields := s.record.Fields[:min(s.KeyFields, len(s.record.Fields))]; {
	case s.KeyName == "":
		return s.record.Key
	case len(fields) == 0:
		return []byte(s.KeyName)
	case len(fields) == 1:
		return fields[0]
	case slices.ContainsFunc(fields, func(field []byte) bool { return field == nil }):
		return nil
	default:
		return bytes.Join(fields, []byte{0})
	}
}

func sizeOf(r *kgo.Record) int64 {
	size := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	return int64(size)
}

// passed returns the number of offsets before the cursors.
func (s *scanner) passed() (n int64) {
	for _, c := range s.cursors {
		n += min(c.next, c.End) - c.Start
	}
	return n
}

// Findings about the records of a scan. All set Count to a number of records.
const (
	// StrayTimes are left out of the rates, because their timestamps are missing or implausible. The Variant may
	// instead say that the records are on the wrong side of Options.Since or Options.Until.
	StrayTimes finding.Code = "stray-timestamps"
	// MissingField records have no value for a selected field. The Variant says whether that is the key or the tenant.
	MissingField finding.Code = "missing-field"
)

// The variants of [StrayTimes].
const (
	beforeSince finding.Variant = "before-since" // the records are included, although they are from before Options.Since
	beforeUntil finding.Variant = "before-until" // at least Count records from before Options.Until are missed
)

// The variants of [MissingField].
const (
	KeyMissing    finding.Variant = "key"    // the field is that of the key
	tenantMissing finding.Variant = "tenant" // the field is that of the tenant
)

// UnknownPolicy means that cleanup.policy could not be read. It is a note, unless a plan would move keys.
const UnknownPolicy finding.Code = "unknown-cleanup-policy"

// finish completes the result. It fails if nothing useful was read.
func (s *scanner) finish() error {
	r := &s.result
	variance := 0.0
	for _, c := range s.cursors {
		variance += c.variance.total()
		r.Ranges = append(r.Ranges, profile.Range{Partition: c.Partition, Start: c.Start, End: min(c.next, c.End)})
	}
	if r.SampleWeight > 0 {
		r.EffectiveWeight = max(r.SampleWeight, 1+int64(variance/float64(max(1, s.records))))
	}
	if side, ok := s.detector.Exact(); ok {
		r.Client = side.Client.Name
	}
	var noKey int64
	if s.KeyName != "" {
		noKey = r.NullKeys
	}
	r.Findings = append(s.offsetFindings(), r.Findings...)
	for _, f := range []finding.Finding{
		{Code: StrayTimes, Count: s.tooEarly, Variant: beforeSince},
		{Code: StrayTimes, Count: s.tooLate, Variant: beforeUntil},
		{Code: StrayTimes, Count: s.noTime},
		{Code: MissingField, Count: noKey, Variant: KeyMissing},
		{Code: MissingField, Count: s.noTenant, Variant: tenantMissing},
	} {
		if f.Count > 0 {
			r.Findings = append(r.Findings, f)
		}
	}
	switch s.records {
	case 0:
		parts := []string{"found no records in topic " + s.topic}
		hides := slices.ContainsFunc(s.cursors, func(c *cursor) bool { return c.hidden > 0 })
		if hides || s.gaps.aborted && !s.Uncommitted {
			parts = append(parts, "include open and aborted transactions with -X isolation.level=read_uncommitted")
		}
		if s.Recent == 0 && (!s.Since.IsZero() || !s.Until.IsZero()) {
			parts = append(parts, "widen the time range, or remove --since and --until")
		}
		return errors.New(strings.Join(parts, "; "))
	case noKey:
		return fmt.Errorf("no record of topic %s has a value for --key %s; check the name of each field", s.topic, s.KeyName)
	case s.noTenant:
		return fmt.Errorf("no record of topic %s has a value for --tenant; check the name of the field", s.topic)
	}
	return nil
}
