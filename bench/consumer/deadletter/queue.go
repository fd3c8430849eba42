package deadletter

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"
)

// A Queue is the records of one dead-letter queue and where each of them stands. It is
// safe for concurrent use.
type Queue struct {
	order Order

	mu      sync.RWMutex
	records map[string]*Record
	ids     []string // as they arrived
	journal *journal // nil in memory

	// Policies and the retention look at these again and again, however many records are
	// final by then.
	undecided []string       // of those that nobody approved, and some that moved since
	approvals map[string]int // records by who approved them
}

// New returns a queue that is only in memory: for models and tests.
func New(order Order) (*Queue, error) {
	if _, err := order.MarshalText(); err != nil {
		return nil, fmt.Errorf("order of the checks: %w", err)
	}
	return &Queue{order: order, records: make(map[string]*Record), approvals: make(map[string]int)}, nil
}

// Order returns which check comes first.
func (q *Queue) Order() Order { return q.order }

// Move takes steps, all or none, whatever crashes. When it returns nil they are in the
// journal and on the disk. Errors are a [*StepError], or the journal's.
func (q *Queue) Move(entries ...Entry) error {
	if len(entries) == 0 {
		return nil
	}
	entries = slices.Clone(entries)
	for i := range entries {
		if err := entries[i].clean(); err != nil {
			return err
		}
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	b := q.batch()
	for _, e := range entries {
		if err := b.add(e); err != nil {
			return err
		}
	}
	if q.journal != nil {
		if err := q.journal.append(entries); err != nil {
			return err
		}
	}
	b.commit()
	return nil
}

// A batch is steps that are taken together.
type batch struct {
	queue *Queue
	moved map[string]*Record // as they will be
	ids   []string           // of those that arrive
}

func (q *Queue) batch() *batch { return &batch{queue: q, moved: map[string]*Record{}} }

// find returns a record that the batch may change, nil if there is none.
func (b *batch) find(id string) *Record {
	if b.moved[id] == nil {
		r := b.queue.records[id]
		if r == nil {
			return nil
		}
		changed := *r
		b.moved[id] = &changed
	}
	return b.moved[id]
}

// add takes one more step.
func (b *batch) add(e Entry) error {
	r := b.find(e.ID)
	switch {
	case r == nil && e.From != Start:
		return e.refused(ErrUnknown)
	case r != nil && e.From == Start:
		return e.refused(ErrKnown)
	case r == nil:
		r = &Record{}
	}
	if err := b.queue.order.step(r, e); err != nil {
		return e.refused(err)
	}
	if e.From != Start {
		return nil
	}
	if r.Failure.Parent != "" {
		parent := b.find(r.Failure.Parent)
		if parent == nil || parent.State != Replayed {
			return e.refused(fmt.Errorf("%w: its parent %q was not replayed", ErrEvidence, r.Failure.Parent))
		}
		parent.Disposition = Bounced
		r.Failure.Origin = parent.Failure.Origin
		r.Failure.Retention = min(r.Failure.Retention, parent.Failure.Retention)
		r.Quarantined, r.Replays = min(parent.Quarantined, r.Quarantined), parent.Replays+1
	}
	b.moved[e.ID] = r
	b.ids = append(b.ids, e.ID)
	return nil
}

func (b *batch) commit() {
	q := b.queue
	for id, r := range b.moved {
		if before := q.records[id]; r.ApprovedBy != "" && (before == nil || before.ApprovedBy == "") {
			q.approvals[r.ApprovedBy]++
		}
	}
	maps.Copy(q.records, b.moved)
	q.ids = append(q.ids, b.ids...)
	q.undecided = append(q.undecided, b.ids...)
}

// find returns the records that nobody approved and that match, as they arrived.
func (q *Queue) find(match func(*Record) bool) (found []Record) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.undecided = slices.DeleteFunc(q.undecided, func(id string) bool {
		r := q.records[id]
		if !r.undecided() {
			return true
		}
		if match(r) {
			found = append(found, *r)
		}
		return false
	})
	return found
}

// Get returns a record.
func (q *Queue) Get(id string) (Record, bool) {
	q.mu.RLock()
	defer q.mu.RUnlock()
	if r := q.records[id]; r != nil {
		return *r, true
	}
	return Record{}, false
}

// All returns the records as they arrived, those in final states too. It does not lock
// the queue while the caller looks at one.
func (q *Queue) All() iter.Seq[Record] {
	return func(yield func(Record) bool) {
		q.mu.RLock()
		ids := q.ids[:len(q.ids):len(q.ids)]
		q.mu.RUnlock()
		for _, id := range ids {
			if r, _ := q.Get(id); !yield(r) {
				return
			}
		}
	}
}

// clean makes of texts what a journal can hold: an error message may be long, and have
// bytes that are not UTF-8. A name is refused instead, since it would be another one.
func (e *Entry) clean() error {
	names := []string{e.ID}
	texts := []*string{&e.Actor, &e.Reason, &e.Note, &e.ApprovedBy}
	if e.Failure != nil {
		f := *e.Failure // the caller's stays as it is
		e.Failure = &f
		names = append(names, f.Parent, f.Message)
		texts = append(texts, &f.Service, &f.Error, (*string)(&f.Class))
	}
	if e.Check != nil {
		c := *e.Check
		e.Check = &c
		texts = append(texts, &c.Found)
	}
	for _, name := range names {
		if !utf8.ValidString(name) || len(name) > maxText {
			return e.refused(fmt.Errorf("an ID of %d bytes: want up to %d of UTF-8, such as topic/partition/offset", len(name), maxText))
		}
	}
	for _, text := range texts {
		if len(*text) > maxText {
			*text = strings.ToValidUTF8((*text)[:maxText-len("…")], "") + "…"
		}
		*text = strings.ToValidUTF8(*text, "\uFFFD")
	}
	return nil
}
