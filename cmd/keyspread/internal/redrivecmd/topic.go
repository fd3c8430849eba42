package redrivecmd

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
)

// Classes of records whose headers cannot be read.
const (
	unknownFormat deadletter.Class = "unknown-format"
	malformed     deadletter.Class = "malformed" // The format is known, but a value is invalid.
)

// connectorHeader names the connector that wrote a dead letter. Kafka Connect calls its group connect-NAME.
const connectorHeader = "__connect.errors.connector.name"

// actor is the name in the journal for transitions that no person decides.
const actor = "keyspread redrive"

// A Topic is a snapshot of a dead-letter topic, with the state of each record.
type Topic struct {
	client  *kafka.Client
	cluster string // its ID
	name    string
	log     scan.Log
	ranges  []profile.Range // the offsets that letters covers
	queue   *journal.Queue
	letters []*letter // by partition and offset
	expired int64     // see [Status]

	retention *profile.Retention            // nil if it is unknown
	originals map[string]*profile.Retention // the same for each topic to which a dead letter only refers

	findings []finding.Finding // reasons why records may be missing
	flags    remedy.Flags      // of the command, for the remedies in errors
}

// A letter is what stays in memory of a record of the dead-letter topic. A topic can have millions.
type letter struct {
	*writer
	id        string
	at, from  position // of the dead letter and of the original
	timestamp dedup.Time
	produced  dedup.Time
	size      int // bytes of memory that a run needs for its record
	stored    int // bytes of its record in the topic, without compression
	error     string
	replayOf  string
	// effect is equal for two dead letters of the same effect. A consumer writes a second one if the producer sent a
	// duplicate, or if it crashed before its commit.
	effect digest
	value  uint32 // its checksum, which tells a correction from a duplicate
}

// A writer holds what many dead letters have in common.
type writer struct {
	topic, group, scope, store string // the original topic is empty if the headers cannot be read
	class                      deadletter.Class
	ttl                        time.Duration
	round                      int  // see package outcome
	keyed                      bool // The headers have the dedup key.
	partial                    bool // The dead letter may not be a full copy of the record.
	reference                  bool // It only refers to the record; see [headers.Reference].
	inDoubt                    bool // An attempt has an unknown outcome.
	untimed                    bool // Its timestamp is not the time of the failure.
	connector                  bool // The group is the name of a Kafka Connect connector.
}

type position struct {
	partition int32 // negative if unknown
	offset    int64
}

func (p position) known() bool { return p.partition >= 0 }

// A digest stands for a key of any length.
type digest [16]byte

func digestOf(key []byte) digest {
	sum := sha256.Sum256(key)
	return digest(sum[:])
}

func (w *writer) effectOf(key dedup.Key) digest {
	return digestOf(dedup.Scoped(cmp.Or(w.scope, w.group), key))
}

// LoadOptions configures [Load].
type LoadOptions struct {
	Errors   bool               // keep the first 256 bytes of each error message, for a [Status] or a [Result]
	Progress func(done float64) // if set, receives the share of the topic that has been read
}

const (
	maxErrorBytes    = 256
	arrivalsPerWrite = 10_000
)

// Load reads a dead-letter topic up to its current end, and updates the queue. It adds new records, marks a replay
// as bounced if its record has come back, and archives unresolved records that the topic no longer has.
//
// It returns an error if the queue belongs to another cluster or topic, or to an earlier topic of the same name.
func Load(ctx context.Context, c *kafka.Client, name string, queue *journal.Queue, o LoadOptions) (*Topic, error) {
	metadata, err := c.Topic(ctx, name)
	if err != nil {
		return nil, err
	}
	t := &Topic{client: c, cluster: metadata.Cluster, name: name, log: scan.NewLog(c, metadata, name), queue: queue}
	ranges, hidden, err := t.log.Ranges(ctx, time.Time{})
	if err != nil {
		return nil, err
	}
	t.ranges = ranges
	if err := t.read(ctx, ranges, o); err != nil {
		return nil, err
	}
	if hidden > 0 {
		t.warn(finding.Finding{Code: scan.OpenTransaction, Count: hidden})
	}
	if err := consumer.CheckDeadLetterTopic(ctx, c.Client, name); err != nil {
		t.warn(finding.Finding{Code: UnsafeTopic, Description: err.Error()})
	}
	t.readRetention(ctx)
	deleted, unseen, err := t.findDeleted(ranges)
	if err != nil {
		return nil, err
	}
	for letters := range slices.Chunk(t.letters, arrivalsPerWrite) {
		if err := t.quarantine(letters); err != nil {
			return nil, err
		}
	}
	deleted = slices.DeleteFunc(deleted, func(id string) bool { return !t.state(id).Unresolved() })
	err = queue.Archive(deleted, journal.PastRetention, actor, "deleted from the dead-letter topic", t.Now())
	if err != nil {
		return nil, err
	}
	t.expired = unseen
	for r := range queue.All() {
		if r.Disposition == journal.PastRetention {
			t.expired++
		}
	}
	if t.expired > 0 {
		t.warn(finding.Finding{Code: DeletedLetters, Count: t.expired})
	}
	return t, nil
}

func (t *Topic) read(ctx context.Context, ranges []profile.Range, o LoadOptions) error {
	log := t.log
	log.Progress = o.Progress
	writers := map[writer]*writer{}
	err := log.Read(ctx, ranges, func(r *kgo.Record) {
		l := newLetter(r)
		if writers[*l.writer] == nil {
			writers[*l.writer] = l.writer
		}
		l.writer = writers[*l.writer]
		l.id = cmp.Or(t.state(l.id).ID, l.id) // Share the queue's copy.
		message := l.error[:min(len(l.error), maxErrorBytes)]
		l.error = ""
		if o.Errors {
			l.error = strings.Clone(strings.ToValidUTF8(message, ""))
		}
		t.letters = append(t.letters, l)
	})
	slices.SortFunc(t.letters, func(a, b *letter) int { return a.compare(b.at) })
	return err
}

func (l *letter) compare(p position) int {
	return cmp.Or(cmp.Compare(l.at.partition, p.partition), cmp.Compare(l.at.offset, p.offset))
}

// bounced reports whether a replay of the event had failed when the dead letter was written.
func (l *letter) bounced() bool { return l.replayOf != "" || l.round > 0 }

// supersedes reports whether l is about a later attempt than another dead letter of the same effect.
func (l *letter) supersedes(other *letter) bool {
	switch {
	case l.replayOf == other.id || other.replayOf == l.id:
		return l.replayOf == other.id
	case l.keyed && l.value != other.value && !l.inDoubt: // The failure of one version says nothing about another.
		return false
	case l.round != other.round:
		return l.round > other.round
	case l.round > 0 && l.inDoubt && other.inDoubt: // A round has only one unknown outcome, so both report that one.
		return false
	case l.at.partition == other.at.partition:
		return l.bounced() && l.at.offset > other.at.offset
	}
	return l.bounced() && l.timestamp > other.timestamp
}

// corrects reports whether l is a later version of another dead letter of the same effect.
func (l *letter) corrects(other *letter) bool {
	return l.value != other.value && l.producedAfter(other)
}

// producedAfter reports whether the original record of l is known to be later than that of another dead letter.
func (l *letter) producedAfter(other *letter) bool {
	if l.produced != other.produced {
		return l.produced > other.produced
	}
	areOriginals := l.replayOf == "" && other.replayOf == ""
	return areOriginals && l.from.partition == other.from.partition && l.from.offset > other.from.offset
}

func idOf(r *kgo.Record) string { return fmt.Sprintf("%s/%d/%d", r.Topic, r.Partition, r.Offset) }

func newLetter(r *kgo.Record) *letter {
	h, err := headers.Parse(r)
	if err != nil {
		h = headers.Letter{Partition: -1, Class: malformed, Error: err.Error(), Failed: r.Timestamp}
	}
	if errors.Is(err, headers.ErrUnknownFormat) {
		h.Class = unknownFormat
	}
	l := &letter{
		id: idOf(r),
		at: position{r.Partition, r.Offset}, from: position{h.Partition, h.Offset},
		timestamp: toTime(r.Timestamp), produced: toTime(h.Produced),
		size:   recordOverhead + len(r.Key) + len(r.Value),
		stored: storedBytes(r),
		error:  h.Error, replayOf: headers.ReplayOf(r),
		value: crc32.Update(crc32.ChecksumIEEE(r.Value), crc32.IEEETable, []byte(h.Reference)),
	}
	l.writer = &writer{
		topic: h.Topic, group: h.Group, scope: h.Scope, store: h.Store, class: h.Class, ttl: h.DedupTTL, round: h.Round,
		keyed: len(h.DedupKey) > 0, partial: h.Lossy || h.Reference != "", untimed: h.Failed.IsZero(),
		inDoubt: h.TimedOut || h.Class == deadletter.UnknownOutcome, reference: h.Reference != "",
	}
	for _, header := range r.Headers {
		l.size += len(header.Value)
		l.connector = l.connector || header.Key == connectorHeader && h.Scope == "" && string(header.Value) == h.Group
	}
	if l.partial && r.Value == nil {
		l.size += 1 << 20 // The original can be as large as Kafka allows by default.
	}
	if l.keyed {
		l.effect = l.effectOf(h.DedupKey)
	}
	return l
}

// toTime returns 0, which stands for an unknown time, if t is not a valid [dedup.Time].
func toTime(t time.Time) dedup.Time {
	if t.Unix() <= 0 || t.After(time.Unix(0, int64(dedup.MaxTime))) {
		return 0
	}
	return dedup.Time(t.UnixNano())
}

// findDeleted returns the IDs of the queue's records that are missing from the topic, whose partitions have the given
// offsets, and the number of deleted offsets that the queue does not have. It also checks that the queue belongs to the topic.
func (t *Topic) findDeleted(ranges []profile.Range) (ids []string, unseen int64, _ error) {
	for _, offsets := range ranges {
		unseen += offsets.Start
	}
	for r := range t.queue.All() {
		if r.Failure.Cluster != t.cluster {
			return nil, 0, fmt.Errorf("the journal belongs to the cluster %q, but this is the cluster %q; "+
				"check the address, or use another journal", r.Failure.Cluster, t.cluster)
		}
		if r.Failure.Waiting {
			continue
		}
		var partition int
		var offset int64
		suffix, ok := strings.CutPrefix(r.ID, t.name+"/")
		if _, err := fmt.Sscanf(suffix, "%d/%d", &partition, &offset); !ok || err != nil || partition < 0 {
			return nil, 0, fmt.Errorf("the journal has the record %q, which is not of topic %q; "+
				"use one journal for each dead-letter topic", r.ID, t.name)
		}
		i, present := slices.BinarySearchFunc(t.letters, position{int32(partition), offset}, (*letter).compare)
		if partition >= len(ranges) || offset >= ranges[partition].End ||
			present && r.Replays == 0 && r.Quarantined != t.letters[i].timestamp {
			return nil, 0, fmt.Errorf("the record %q of the journal differs from the topic; "+
				"check the cluster's address, or start a new journal if the topic was created again", r.ID)
		}
		if offset < ranges[partition].Start {
			unseen--
		}
		if !present {
			ids = append(ids, r.ID)
		}
	}
	return ids, unseen, nil
}

// basis says whether the records are real.
func (t *Topic) basis() string {
	if t.cluster == demoCluster {
		return "simulated"
	}
	return "measured"
}

// Now returns the current time, or [DemoNow] for the demo topic.
func (t *Topic) Now() dedup.Time {
	if t.cluster == demoCluster {
		return DemoNow()
	}
	return dedup.Now()
}

func (t *Topic) warn(f finding.Finding) { t.findings = append(t.findings, f) }

// quarantine adds those of the records that the queue does not have. It leaves out their error
// messages, which can quote payloads, because nothing can be deleted from a journal.
func (t *Topic) quarantine(letters []*letter) error {
	var entries []journal.Entry
	for _, l := range letters {
		if _, known := t.queue.Get(l.id); known {
			continue
		}
		var parent string
		// Other groups receive a replay too. A group that was renamed has kept its scope.
		if earlier := t.state(l.replayOf).Failure; earlier.Service == l.group || l.scope != "" && earlier.Scope == l.scope {
			parent = l.replayOf
		}
		if t.queue.MaybeSent(parent) {
			if _, err := t.queue.ConfirmSent(parent, actor, "came back as "+l.id, t.Now()); err != nil {
				return err
			}
		}
		failure := journal.Failure{
			Class: l.class, Service: l.group, Scope: l.scope, Cluster: t.cluster,
			Origin: l.produced, Retention: l.ttl,
		}
		if t.state(parent).State == journal.Replayed {
			failure.Parent = parent
		}
		entries = append(entries, journal.Arrival(l.id, l.timestamp, actor, failure))
	}
	return t.queue.Move(entries...)
}

// state returns the zero Record if the queue does not have the ID.
func (t *Topic) state(id string) journal.Record {
	r, _ := t.queue.Get(id)
	return r
}
