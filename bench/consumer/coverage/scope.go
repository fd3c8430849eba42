package coverage

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
)

// A Scope is what a store knew about one scope of dedup keys when it was read. Its methods change neither the scope nor
// the store, so it is safe for concurrent use. An [Update] changes the store.
type Scope struct {
	Name   string
	Store  StoreName    // as commits name this scope of this store
	Server dedup.Server // at the time of the read

	Topics   map[string]Topic // that the scope has read; empty if the store does not know the scope
	Marks    map[Partition]Mark
	Gap      Gap
	Failover Gap // applies only if a partition's evidence stays [Unproven] or [Pending]

	ttls     map[time.Duration]dedup.Time // when each was last in use
	versions map[string]int64             // of the notes
	skew     dedup.Time                   // of the server's clock against ours
	notebook dedup.Notebook
}

// A Partition is a partition of a topic.
type Partition struct {
	Topic  string
	Number int32
}

// MarshalText returns TOPIC/NUMBER.
func (p Partition) MarshalText() ([]byte, error) {
	return fmt.Appendf(nil, "%s/%d", p.Topic, p.Number), nil
}

// UnmarshalText reads the result of MarshalText.
func (p *Partition) UnmarshalText(text []byte) error {
	topic, digits, _ := strings.Cut(string(text), "/")
	number, err := strconv.ParseInt(digits, 10, 32)
	*p = Partition{topic, int32(number)}
	return err
}

// Offsets has an offset for each of some partitions.
type Offsets map[Partition]int64

// A Topic says since when, and how, a scope has read a topic.
type Topic struct {
	// Started is the time of the first start, before which no record was processed. It is 0 if the group had read the
	// topic before the store began to keep notes, or may have had its events from another topic.
	Started dedup.Time `json:"started,omitempty"`
	// Backlog has the ends of the partitions at that first start.
	Backlog Offsets `json:"backlog,omitempty"`
	// Lineage is that of the server on which the note was first written.
	Lineage string `json:"lineage,omitempty"`
	// Untagged means that the scope began with only this topic, whose completions therefore need no tag.
	Untagged bool `json:"untagged,omitempty"`
	// Adopted means that the scope may have completions of the topic from before the notes, which have no tag either.
	Adopted bool `json:"adopted,omitempty"`
	// HasRounds means that AtMostOnce has read the topic, so a completion can stand for an unknown outcome.
	HasRounds bool `json:"hasRounds,omitempty"`

	Group     string `json:"group"`               // the last one that has read the topic
	SharedIDs bool   `json:"sharedIDs,omitempty"` // as in that group's Config
	// Earlier has the groups that have read the topic before that one, from the oldest on.
	Earlier []string `json:"earlier,omitempty"`
}

// maxEarlier keeps the note small if each deploy has a group of its own.
const maxEarlier = 20

// SetGroup makes a group the last one that has read the topic.
func (t *Topic) SetGroup(group string) {
	names := slices.DeleteFunc(append(slices.Clone(t.Earlier), t.Group), func(name string) bool { return name == group || name == "" })
	t.Group, t.Earlier = group, names[max(0, len(names)-maxEarlier):]
}

// HasGroup reports whether a group has read the topic in this scope.
func (t Topic) HasGroup(group string) bool {
	return group != "" && (group == t.Group || slices.Contains(t.Earlier, group))
}

// A Mark is the progress of a partition, as its owner has written it after the effects.
type Mark struct {
	Version int64         `json:"-"`
	Time    dedup.Time    `json:"time"`
	Lineage string        `json:"lineage,omitempty"` // of the server, on which the owner has found all its writes
	TTL     time.Duration `json:"ttl,omitempty"`     // of the owner's store
	// Open means that the owner may have gone on. It is false once the owner has given the partition up in good order.
	Open bool `json:"open,omitempty"`

	Offset int64 `json:"offset"` // All records before it are finished. It is -1 if the group has no offset yet.
	End    int64 `json:"end"`    // after the last record that was ever finished
	// Seen is the offset from which on no record comes again after it was processed, unless that was within the TTL.
	Seen int64 `json:"seen"`
	// Crash is zero unless an owner has crashed, and the group has yet to pass the records that it may have processed.
	Crash Crash `json:"crash,omitzero"`
	// Rewind is zero unless the group has ever gone back.
	Rewind Rewind `json:"rewind,omitzero"`
}

// A Crash says that the records before the offset End may have been processed without a commit. They count as seen
// from the time Overdue on, because their IDs may then expire.
type Crash struct {
	End     int64      `json:"end"`
	Overdue dedup.Time `json:"overdue"`
}

// A Rewind says that a group has gone back, so that records before the offset of an earlier mark can have later effects.
type Rewind struct {
	Version int64 `json:"version"` // of the first mark after the last reset of the offsets
	Offset  int64 `json:"offset"`  // the lowest of any such reset
}

// A Gap says that the store may lack the IDs of the records that were processed before a time.
type Gap struct {
	Until dedup.Time `json:"until"`
	// Ends has the ends of the partitions at that time, because a producer's clock can be ahead.
	Ends    Offsets `json:"ends,omitempty"`
	Cause   string  `json:"cause"`
	Lineage string  `json:"lineage,omitempty"` // of the server that has the gap
	// Stamps are those that the group's commits had. The gap accounts for them, so they are no evidence of a later loss.
	Stamps map[Partition]Stamp `json:"stamps,omitempty"`
}

// The folders and the notes, as the package's documentation describes them.
const (
	scopesFolder = "scopes"

	topicNote    = "topic"
	markNote     = "mark"
	gapNote      = "gap"
	failoverNote = "failover"
	ttlNote      = "ttl"
)

func folderOf(scope string) string { return "scope=" + url.QueryEscape(scope) }

// Read returns what the store with a notebook and a [dedup.Identity] knows about a scope. It writes nothing.
func Read(ctx context.Context, notebook dedup.Notebook, identity, scope string) (*Scope, error) {
	s, err := (&Scope{Name: scope, notebook: notebook}).Reread(ctx)
	if err != nil {
		return nil, err
	}
	if identity == "" { // A store in memory has only its lineage.
		identity = s.Server.Lineage
	}
	s.Store = nameOf(identity, scope)
	return s, nil
}

// Reread returns what the store knows now. It assumes that the store has kept its identity.
func (s *Scope) Reread(ctx context.Context) (*Scope, error) {
	server, err := s.notebook.Server(ctx) // first, so that a write fails if the notes came from a later server
	if err != nil {
		return nil, err
	}
	now := &Scope{
		Name: s.Name, Store: s.Store, Server: server, notebook: s.notebook, versions: map[string]int64{},
		Topics: map[string]Topic{}, Marks: map[Partition]Mark{}, ttls: map[time.Duration]dedup.Time{},
	}
	if server.Now != 0 {
		now.skew = server.Now - dedup.Now()
	}
	notes, err := s.notebook.Read(ctx, folderOf(s.Name))
	if err != nil {
		return nil, err
	}
	for name, note := range notes {
		if err := now.parse(name, note); err != nil {
			return nil, fmt.Errorf("the store's note %q of scope %q is damaged: restore the store from a backup: %w", name, s.Name, err)
		}
	}
	return now, nil
}

func (s *Scope) parse(name string, note dedup.Note) error {
	s.versions[name] = note.Version
	text := []byte(note.Text)
	switch kind, subject, _ := strings.Cut(name, "/"); kind {
	case topicNote:
		var topic Topic
		err := json.Unmarshal(text, &topic)
		s.Topics[subject] = topic
		return err
	case markNote:
		var partition Partition
		if err := partition.UnmarshalText([]byte(subject)); err != nil {
			return err
		}
		mark := Mark{Version: note.Version}
		err := json.Unmarshal(text, &mark)
		s.Marks[partition] = mark
		return err
	case gapNote:
		return json.Unmarshal(text, &s.Gap)
	case failoverNote:
		return json.Unmarshal(text, &s.Failover)
	case ttlNote:
		ttl, err := time.ParseDuration(subject)
		s.ttls[ttl] = dedup.Time(note.Version)
		return err
	}
	return nil
}

// Now returns the time of the clock by which the store's records expire.
func (s *Scope) Now() dedup.Time { return dedup.Now() + s.skew }

// Others returns the other scopes that the store knows, sorted by name. Identity is as for [Read].
func (s *Scope) Others(ctx context.Context, identity string) (others []*Scope, _ error) {
	names, err := s.notebook.Read(ctx, scopesFolder)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if name == s.Name {
			continue
		}
		other, err := Read(ctx, s.notebook, identity, name)
		if err != nil {
			return nil, err
		}
		others = append(others, other)
	}
	return others, nil
}
