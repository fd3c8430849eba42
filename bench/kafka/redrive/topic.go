// Package redrive inspects and replays a Kafka dead-letter topic while its consumers run.
//
// Consumers write only to the topic. [Load] adds its records to the operator's [deadletter.Queue], whose journal
// holds every decision. [Topic.Status] summarises the records, [Topic.Approve] and [Topic.Archive] decide on them,
// and [Topic.Run] replays the approved records that pass the schema check and the idempotency check.
//
// A record's ID is topic/partition/offset in the dead-letter topic. Its service is its consumer group or
// connector. Package headers lists the header formats.
package redrive

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/kafka"
	"github.com/keyspread/keyspread/bench/kafka/scan"
)

// malformed is the class of a record whose headers cannot be read.
const malformed deadletter.Class = "malformed"

// actor is the name in the journal for transitions that no person decides.
const actor = "keyspread redrive"

// A Topic is a snapshot of a dead-letter topic, with the state of each record.
type Topic struct {
	client  *kafka.Client
	name    string
	queue   *deadletter.Queue
	letters []*letter // by partition and offset
}

// A letter is a record of the dead-letter topic.
type letter struct {
	headers.Letter
	id        string
	partition int32
	timestamp dedup.Time
	invalid   bool        // the headers cannot be read, and Error says why
	record    *kgo.Record // nil unless Run can select the record, so that other payloads use no memory
}

// Load reads a dead-letter topic up to its current end, and updates the queue. It adds new records, marks a replay
// as bounced if its record has come back, and archives unfinished records that the topic no longer has.
//
// It returns an error if the queue belongs to another topic, or to an earlier topic of the same name.
func Load(ctx context.Context, c *kafka.Client, name string, queue *deadletter.Queue) (*Topic, error) {
	t := &Topic{client: c, name: name, queue: queue}
	ends, err := scan.Records(ctx, c, name, t.add)
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(t.letters, func(a, b *letter) int { return cmp.Compare(a.partition, b.partition) })
	deleted, err := t.findDeleted(ends)
	if err != nil {
		return nil, err
	}
	arrivals, err := t.findArrivals()
	if err != nil {
		return nil, err
	}
	// A bounce may have finished a record that the topic no longer has.
	deleted = slices.DeleteFunc(deleted, func(e deadletter.Entry) bool { return t.state(e.ID).State.Final() })
	return t, queue.Move(append(arrivals, deleted...)...)
}

func (t *Topic) add(r *kgo.Record) {
	l := &letter{
		id: fmt.Sprintf("%s/%d/%d", t.name, r.Partition, r.Offset), partition: r.Partition, timestamp: toTime(r.Timestamp),
	}
	var err error
	if l.Letter, err = headers.Parse(r); err != nil {
		l.Letter, l.invalid = headers.Letter{Class: malformed, Error: err.Error()}, true
	}
	l.DedupKey = slices.Clone(l.DedupKey)
	if state := t.state(l.id); approved(state) || unsafe(state) {
		l.record = r
	}
	t.letters = append(t.letters, l)
}

// toTime returns 0, which stands for an unknown time, if t is not a valid [dedup.Time].
func toTime(t time.Time) dedup.Time {
	if t.Unix() <= 0 || t.After(time.Unix(0, int64(dedup.MaxTime))) {
		return 0
	}
	return dedup.Time(t.UnixNano())
}

// findDeleted returns the entries that archive the unfinished records that are missing from the topic.
// It also checks that the queue belongs to the topic, whose partitions end at the given offsets.
func (t *Topic) findDeleted(ends []int64) (entries []deadletter.Entry, _ error) {
	present := make(map[string]*letter, len(t.letters))
	for _, l := range t.letters {
		present[l.id] = l
	}
	for r := range t.queue.All() {
		position, ok := strings.CutPrefix(r.ID, t.name+"/")
		if !ok {
			return nil, fmt.Errorf("the journal has the record %q, which is not of topic %q; "+
				"use one journal for each dead-letter topic", r.ID, t.name)
		}
		l := present[r.ID]
		if l == nil && !before(position, ends) || l != nil && r.Replays == 0 && r.Quarantined != l.timestamp {
			return nil, fmt.Errorf("the record %q of the journal differs from the topic; "+
				"check the cluster's address, or start a new journal if the topic was created again", r.ID)
		}
		if l == nil && !r.State.Final() {
			entries = append(entries, deadletter.Entry{
				Time: dedup.Now(), ID: r.ID, From: r.State, To: deadletter.Archived, Disposition: deadletter.PastRetention,
				Actor: actor, Reason: "deleted from the dead-letter topic",
			})
		}
	}
	return entries, nil
}

// before reports whether a position, written as partition/offset, is before the end of its partition.
func before(position string, ends []int64) bool {
	first, second, _ := strings.Cut(position, "/")
	partition, err := strconv.ParseUint(first, 10, 31)
	offset, _ := strconv.ParseInt(second, 10, 64)
	return err == nil && int(partition) < len(ends) && offset < ends[partition]
}

// findArrivals returns the entries for the records that the queue does not have. It leaves out their error
// messages, which can quote payloads, because nothing can be deleted from a journal.
func (t *Topic) findArrivals() (entries []deadletter.Entry, _ error) {
	for _, l := range t.letters {
		if _, known := t.queue.Get(l.id); known {
			continue
		}
		var parent string
		if t.state(l.ReplayOf).Failure.Service == l.Group { // Other groups receive a replay too.
			parent = l.ReplayOf
		}
		if t.queue.MaybeSent(parent) {
			if _, err := t.queue.ConfirmSent(parent, actor, "came back as "+l.id, dedup.Now()); err != nil {
				return nil, err
			}
		}
		failure := deadletter.Failure{Class: l.Class, Service: l.Group, Origin: toTime(l.Produced), Retention: l.DedupTTL}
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

func waiting(r deadletter.Record) bool {
	return r.State == deadletter.Quarantined || r.State == deadletter.UnderReview
}

func approved(r deadletter.Record) bool {
	return r.State == deadletter.SchemaCheck || r.State == deadletter.IdempotencyCheck
}

func unsafe(r deadletter.Record) bool { return r.Disposition == deadletter.Unsafe }

func unresolved(r deadletter.Record) bool { return !r.State.Final() || unsafe(r) }

// describe names a record's state as the commands show it.
func describe(r deadletter.Record) string {
	switch {
	case waiting(r):
		return "waiting"
	case approved(r):
		return "approved"
	case r.Disposition == deadletter.Reprocessed:
		return Replayed
	}
	return r.Disposition.String()
}
