package journal

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"unicode/utf8"
	"unique"
)

// A Queue holds the state of every record of one dead-letter queue. It is not safe for concurrent use.
type Queue struct {
	order Order

	records map[string]*packed
	ids     []string // in arrival order
	journal *journal // nil for an in-memory queue

	approvals map[string]int // record count by approver
}

// A packed record shares what it has in common with others, because an incident makes many that are almost equal.
type packed struct {
	id, parent, reason         string
	origin, quarantined, since Time
	rest                       unique.Handle[Record]
}

func pack(r Record) *packed {
	p := new(packed)
	p.swap(&r)
	p.rest = unique.Make(r)
	return p
}

func (p packed) unpack() Record {
	r := p.rest.Value()
	p.swap(&r)
	return r
}

func (p *packed) swap(r *Record) {
	p.id, r.ID = r.ID, p.id
	p.parent, r.Failure.Parent = r.Failure.Parent, p.parent
	p.reason, r.Reason = r.Reason, p.reason
	p.origin, r.Failure.Origin = r.Failure.Origin, p.origin
	p.quarantined, r.Quarantined = r.Quarantined, p.quarantined
	p.since, r.Since = r.Since, p.since
}

// New returns an in-memory queue without a journal.
func New(order Order) (*Queue, error) {
	if _, err := order.MarshalText(); err != nil {
		return nil, fmt.Errorf("check order: %w", err)
	}
	return &Queue{
		order: order, records: make(map[string]*packed), approvals: make(map[string]int),
	}, nil
}

// Journaled reports whether changes are written to a journal, which is the case after [Open].
func (q *Queue) Journaled() bool { return q.journal != nil }

// Move applies the entries atomically and syncs the journal. It returns a [*TransitionError] if an
// entry is invalid, or an I/O error.
func (q *Queue) Move(entries ...Entry) error { return q.move(slices.Values(entries)) }

// move is Move for more entries than should be in memory at once. It iterates over them twice.
func (q *Queue) move(entries iter.Seq[Entry]) error {
	b, count := q.batch(), 0
	for e := range entries {
		if err := e.sanitize(); err != nil {
			return err
		}
		if err := b.add(e); err != nil {
			return err
		}
		count++
	}
	if q.journal != nil && count > 0 {
		if err := q.journal.append(entries, count); err != nil {
			return err
		}
	}
	b.commit()
	return nil
}

// A batch stages transitions until they are committed together.
type batch struct {
	queue *Queue
	moved map[string]*packed // the records that the batch changes, by ID
	ids   []string           // IDs of the records that the batch creates
}

func (q *Queue) batch() *batch { return &batch{queue: q, moved: map[string]*packed{}} }

// find is like [Queue.Get], with the changes of the batch.
func (b *batch) find(id string) (Record, bool) {
	if r := b.moved[id]; r != nil {
		return r.unpack(), true
	}
	return b.queue.Get(id)
}

func (b *batch) add(e Entry) error {
	r, found := b.find(e.ID)
	switch {
	case !found && e.From != Start:
		return e.refused(ErrNotFound)
	case found && e.From == Start:
		return e.refused(ErrDuplicate)
	}
	if err := b.queue.order.transition(&r, e); err != nil {
		return e.refused(err)
	}
	if e.From == Start && r.Failure.Parent != "" {
		parent, _ := b.find(r.Failure.Parent)
		if parent.State != Replayed {
			return e.refused(fmt.Errorf("%w: its parent %q was not replayed", ErrEvidence, r.Failure.Parent))
		}
		parent.Disposition = Bounced
		b.moved[parent.ID] = pack(parent)
		r.Failure.Origin = parent.Failure.Origin
		r.Failure.Retention = min(r.Failure.Retention, parent.Failure.Retention)
		r.Quarantined = min(parent.Quarantined, r.Quarantined)
		r.Replays = parent.Replays + 1
	}
	b.moved[r.ID] = pack(r)
	if e.From == Start {
		b.ids = append(b.ids, r.ID)
	}
	return nil
}

func (b *batch) commit() {
	q := b.queue
	for id, r := range b.moved {
		before, _ := q.Get(id)
		if by := r.unpack().ApprovedBy; by != "" && before.ApprovedBy == "" {
			q.approvals[by]++
		}
		q.records[id] = r
	}
	q.ids = append(q.ids, b.ids...)
}

// Get returns the record with the given ID and reports whether it exists.
func (q *Queue) Get(id string) (Record, bool) {
	if r := q.records[id]; r != nil {
		return r.unpack(), true
	}
	return Record{}, false
}

// All yields every record in arrival order.
func (q *Queue) All() iter.Seq[Record] {
	return func(yield func(Record) bool) {
		for _, id := range q.ids {
			if !yield(q.records[id].unpack()) {
				return
			}
		}
	}
}

// sanitize truncates long strings and replaces invalid UTF-8. A long or invalid ID is an error
// instead, because a changed ID would name a different record.
func (e *Entry) sanitize() error {
	names := []string{e.ID}
	texts := []*string{&e.Actor, &e.Reason, &e.Note, &e.ApprovedBy}
	if e.Failure != nil {
		f := *e.Failure // do not modify the caller's value
		e.Failure = &f
		names = append(names, f.Parent, f.Cluster)
		texts = append(texts, &f.Service, &f.Scope, (*string)(&f.Class))
	}
	if e.Check != nil {
		c := *e.Check
		e.Check = &c
		texts = append(texts, &c.Finding)
	}
	for _, name := range names {
		if !utf8.ValidString(name) || len(name) > maxText {
			return e.refused(fmt.Errorf("invalid ID of %d bytes: use at most %d bytes of UTF-8, e.g. topic/partition/offset",
				len(name), maxText))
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
