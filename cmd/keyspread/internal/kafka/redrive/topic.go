// Package redrive inspects and replays a Kafka dead-letter topic while its consumers run.
//
// Consumers write only to the topic. [Load] adds its records to the operator's [deadletter.Queue], whose journal
// holds every decision. [Topic.Status] summarises the records, [Topic.Approve] and [Topic.Archive] decide on them,
// and [Topic.Run] replays the approved records that pass the schema check and the idempotency check.
//
// A record's ID is topic/partition/offset in the dead-letter topic. Its service is its consumer group or
// connector. Package headers lists the header formats. [StartDemo] provides a topic to try this on.
package redrive

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/profile"
)

// malformed is the class of a record whose headers cannot be read.
const malformed deadletter.Class = "malformed"

// actor is the name in the journal for transitions that no person decides.
const actor = "keyspread redrive"

// A Topic is a snapshot of a dead-letter topic, with the state of each record.
type Topic struct {
	client  *kafka.Client
	cluster string // its ID
	name    string
	queue   *deadletter.Queue
	letters []*letter // by partition and offset

	findings []finding.Finding // reasons why records may be missing
}

// A letter is a record of the dead-letter topic.
type letter struct {
	headers.Letter
	id        string
	partition int32
	timestamp dedup.Time
	invalid   bool        // the headers cannot be read, and Error says why
	record    *kgo.Record // set only by Run, so that other commands keep no payloads in memory
}

// Load reads a dead-letter topic up to its current end, and updates the queue. It adds new records, marks a replay
// as bounced if its record has come back, and archives unresolved records that the topic no longer has.
//
// It returns an error if the queue belongs to another cluster or topic, or to an earlier topic of the same name.
func Load(ctx context.Context, c *kafka.Client, name string, queue *deadletter.Queue) (*Topic, error) {
	metadata, err := c.Topic(ctx, name)
	if err != nil {
		return nil, err
	}
	t := &Topic{client: c, cluster: metadata.Cluster, name: name, queue: queue}
	ranges, hidden, err := scan.Records(ctx, c, name, t.add)
	if err != nil {
		return nil, err
	}
	if hidden > 0 {
		t.warn(finding.Finding{Code: HiddenOffsets, Count: hidden})
	}
	if err := consumer.CheckDeadLetterTopic(ctx, c.Client, name); err != nil {
		t.warn(finding.Finding{Code: UnsafeTopic, Subject: err.Error()})
	}
	slices.SortStableFunc(t.letters, func(a, b *letter) int { return cmp.Compare(a.partition, b.partition) })
	deleted, err := t.findDeleted(ranges)
	if err != nil {
		return nil, err
	}
	arrivals, err := t.findArrivals()
	if err != nil {
		return nil, err
	}
	if err := queue.Move(arrivals...); err != nil {
		return nil, err
	}
	deleted = slices.DeleteFunc(deleted, func(id string) bool { return !t.state(id).Unresolved() })
	return t, queue.Archive(deleted, deadletter.PastRetention, actor, "deleted from the dead-letter topic", t.Now())
}

func (t *Topic) add(r *kgo.Record) {
	l := &letter{id: t.idOf(r), partition: r.Partition, timestamp: toTime(r.Timestamp)}
	var err error
	if l.Letter, err = headers.Parse(r); err != nil {
		l.Letter = headers.Letter{Class: malformed, Error: err.Error()}
		l.invalid = true
	}
	l.DedupKey = slices.Clone(l.DedupKey)
	t.letters = append(t.letters, l)
}

func (t *Topic) idOf(r *kgo.Record) string {
	return fmt.Sprintf("%s/%d/%d", t.name, r.Partition, r.Offset)
}

// toTime returns 0, which stands for an unknown time, if t is not a valid [dedup.Time].
func toTime(t time.Time) dedup.Time {
	if t.Unix() <= 0 || t.After(time.Unix(0, int64(dedup.MaxTime))) {
		return 0
	}
	return dedup.Time(t.UnixNano())
}

// findDeleted returns the IDs of the queue's records that are missing from the topic, whose partitions have the given
// offsets. It also checks that the queue belongs to the topic.
func (t *Topic) findDeleted(ranges []profile.Range) (ids []string, _ error) {
	present := make(map[string]*letter, len(t.letters))
	for _, l := range t.letters {
		present[l.id] = l
	}
	next := map[int]int64{} // by partition, the offset after the queue's last record
	for r := range t.queue.All() {
		if r.Failure.Cluster != t.cluster {
			return nil, fmt.Errorf("the journal belongs to the cluster %q, but this is the cluster %q; "+
				"check the address, or use another journal", r.Failure.Cluster, t.cluster)
		}
		var partition int
		var offset int64
		position, ok := strings.CutPrefix(r.ID, t.name+"/")
		if _, err := fmt.Sscanf(position, "%d/%d", &partition, &offset); !ok || err != nil || partition < 0 {
			return nil, fmt.Errorf("the journal has the record %q, which is not of topic %q; "+
				"use one journal for each dead-letter topic", r.ID, t.name)
		}
		l := present[r.ID]
		if partition >= len(ranges) || offset >= ranges[partition].End ||
			l != nil && r.Replays == 0 && r.Quarantined != l.timestamp {
			return nil, fmt.Errorf("the record %q of the journal differs from the topic; "+
				"check the cluster's address, or start a new journal if the topic was created again", r.ID)
		}
		next[partition] = max(next[partition], offset+1)
		if l == nil {
			ids = append(ids, r.ID)
		}
	}
	var unseen int64
	for partition, offset := range next {
		unseen += max(0, ranges[partition].Start-offset)
	}
	if unseen > 0 {
		t.warn(finding.Finding{Code: DeletedUnseen, Count: unseen})
	}
	return ids, nil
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

// findArrivals returns the entries for the records that the queue does not have. It leaves out their error
// messages, which can quote payloads, because nothing can be deleted from a journal.
func (t *Topic) findArrivals() (entries []deadletter.Entry, _ error) {
	for _, l := range t.letters {
		if _, known := t.queue.Get(l.id); known {
			continue
		}
		var parent string
		// Other groups receive a replay too. A group that was renamed has kept its scope.
		if earlier := t.state(l.ReplayOf).Failure; earlier.Service == l.Group || l.Scope != "" && earlier.Scope == l.Scope {
			parent = l.ReplayOf
		}
		if t.queue.MaybeSent(parent) {
			if _, err := t.queue.ConfirmSent(parent, actor, "came back as "+l.id, t.Now()); err != nil {
				return nil, err
			}
		}
		failure := deadletter.Failure{
			Class: l.Class, Service: l.Group, Scope: l.Scope, Cluster: t.cluster,
			Origin: toTime(l.Produced), Retention: l.DedupTTL,
		}
		if t.state(parent).State == deadletter.Replayed {
			failure.Parent = parent
		}
		entries = append(entries, deadletter.Arrival(l.id, l.timestamp, actor, failure))
	}
	return entries, nil
}

// state returns the zero Record if the queue does not have the ID.
func (t *Topic) state(id string) deadletter.Record {
	r, _ := t.queue.Get(id)
	return r
}

func unsafe(r deadletter.Record) bool { return r.Disposition == deadletter.Unsafe }
