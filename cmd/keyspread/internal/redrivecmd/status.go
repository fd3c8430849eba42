package redrivecmd

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/consumer/outcome"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
	"github.com/keyspread/keyspread/partition"
)

// statusSchema identifies the JSON format of a [Status].
const statusSchema = "keyspread/redrive-status/v1"

// A Status summarises a dead-letter topic and its journal.
type Status struct {
	Schema string            `json:"schema"`
	Basis  string            `json:"basis"` // "measured", or "simulated" for the demo
	Topic  string            `json:"topic"`
	Time   journal.Timestamp `json:"time"`

	// [StatusRequest.Run] sets the journal's file name, and these fields of its [journal.Tail]. Without a journal,
	// every record is quarantined.
	Journal   string `json:"journal,omitempty"`
	Chain     string `json:"chain,omitempty"`
	TornBytes int64  `json:"tornBytes,omitempty"`

	// States counts the records by [journal.Record.Status].
	States map[string]int64 `json:"states"`
	// Records are those that still need an operator: the quarantined, approved and unsafe ones.
	// Their number is the depth.
	Records []*Pending `json:"records,omitzero"`
	// Archived are the resolved records that were not replayed, in the order of their arrival.
	Archived []Archived `json:"archived,omitempty"`
	// Expired counts the deleted offsets that the journal does not show as resolved before their deletion.
	// It is an upper bound of the lost records, because a transaction marker has an offset too.
	Expired int64 `json:"expiredRecords"`
	// Retention says when the topic will delete unresolved records. [Topic.Status] always sets it.
	Retention *Retention `json:"retention,omitempty"`
	// Replays is nil unless the request has a store; see [Topic.CheckReplays].
	Replays *Replays `json:"replays,omitempty"`

	WindowSeconds float64 `json:"windowSeconds"`
	Arrivals      int64   `json:"arrivals"` // records of the topic with a timestamp in the window before Time

	// UnknownFailureTimes counts the records whose timestamp is not the time of the failure, as with Kafka Connect.
	UnknownFailureTimes int64 `json:"unknownFailureTimes"`

	Findings []finding.Finding `json:"-"`
}

// Replays counts what a store knows about the replayed records.
type Replays struct {
	// Checked leaves out a replay if the store may have forgotten it or belongs to another consumer, or if its
	// dead letter or its dedup key is missing.
	Checked int64 `json:"checked"`
	// Applied counts the checked replays that have not failed again and that the store shows as applied.
	Applied int64 `json:"applied"`
	// Missing has the IDs of the checked replays that have neither failed again nor been applied. The handler has
	// skipped those, or has not received them yet.
	Missing []string `json:"missing,omitempty"`
}

// A Pending record still needs an operator.
type Pending struct {
	ID    string           `json:"id"`
	State string           `json:"state"`
	Topic string           `json:"topic,omitempty"` // the original topic
	Group string           `json:"group,omitempty"`
	Class deadletter.Class `json:"class"`
	Error string           `json:"error,omitempty"` // see [LoadOptions]
	// Failed is when the record was first dead-lettered, and Produced is when it was first produced. A failed
	// replay changes neither. They are zero if unknown.
	Failed   journal.Timestamp `json:"failed,omitzero"`
	Produced journal.Timestamp `json:"produced,omitzero"`
	Replays  int               `json:"replays"`
	// Key is the dedup key of an unsafe record, if [Topic.FindKeys] has found it.
	Key partition.Name `json:"key,omitzero"`
}

// An Archived record says who decided against its replay, and why.
type Archived struct {
	ID     string `json:"id"`
	State  string `json:"state"`
	By     string `json:"by"`
	Reason string `json:"reason"`
	// Produced is when the record was first produced, or zero if that is unknown.
	Produced journal.Timestamp `json:"produced,omitzero"`
	// Original is zero if the topic no longer has the dead letter, or if its headers do not have the position.
	Original Original `json:"original,omitzero"`
	// Key is the dedup key of a refused record, if [Topic.FindKeys] has found it.
	Key partition.Name `json:"key,omitzero"`
}

// An Original is the position of the record that failed.
type Original struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

// Status returns the state of the topic at now, with the arrivals in the window before it. Records are sorted by
// the time of their first failure.
func (t *Topic) Status(now dedup.Time, window time.Duration) *Status {
	s := &Status{
		Schema: statusSchema, Basis: t.basis(), Topic: t.name, Time: journal.Timestamp(now),
		States: map[string]int64{}, Records: []*Pending{}, Expired: t.expired,
		WindowSeconds: window.Seconds(), Findings: slices.Clone(t.findings),
	}
	archivedAt := map[string]int{} // by ID, the index in s.Archived
	for r := range t.queue.All() {
		s.States[r.Status()]++
		if r.State == journal.Archived && !r.Unresolved() {
			archivedAt[r.ID] = len(s.Archived)
			s.Archived = append(s.Archived, Archived{
				ID: r.ID, State: r.Status(), By: r.Actor, Reason: cmp.Or(r.Note, r.Reason),
				Produced: journal.Timestamp(r.Failure.Origin),
			})
		}
	}
	var unreadable int64
	for _, l := range t.letters {
		if l.timestamp > now.Add(-window) {
			s.Arrivals++
		}
		if i, archived := archivedAt[l.id]; archived && l.from.known() {
			s.Archived[i].Original = Original{l.topic, l.from.partition, l.from.offset}
		}
		if l.untimed {
			s.UnknownFailureTimes++
		}
		if r := t.state(l.id); r.Unresolved() {
			if l.topic == "" {
				unreadable++
			}
			s.Records = append(s.Records, &Pending{
				ID: l.id, State: r.Status(), Topic: l.topic, Group: r.Failure.Service, Class: r.Failure.Class, Error: l.error,
				Failed: journal.Timestamp(r.Quarantined), Produced: journal.Timestamp(r.Failure.Origin), Replays: r.Replays,
			})
		}
	}
	slices.SortStableFunc(s.Records, func(a, b *Pending) int { return cmp.Compare(a.Failed, b.Failed) })
	var risks []finding.Finding
	s.Retention, risks = t.retentionAt(now)
	s.Findings = append(s.Findings, risks...)
	if unreadable > 0 {
		s.Findings = append(s.Findings, finding.Finding{Code: UnreadableHeaders, Count: unreadable})
	}
	if n := s.UnknownFailureTimes; n > 0 {
		s.Findings = append(s.Findings, finding.Finding{Code: UnknownFailureTime, Count: n})
	}
	return s
}

// A keyFunc returns the dedup key in a dead letter, without a scope.
type keyFunc = func(*kgo.Record) ([]byte, error)

// headerOr returns the dedup key in the headers, or else that of field, which may be nil.
func headerOr(field keyFunc) keyFunc {
	return func(r *kgo.Record) ([]byte, error) {
		h, _ := headers.Parse(r) // An unknown format has no key in its headers.
		if len(h.DedupKey) > 0 || field == nil {
			return h.DedupKey, nil
		}
		return field(r)
	}
}

// readKeys returns the dedup keys of the letters by their IDs, from the topic, because the journal has no keys.
// It leaves out a letter for which keyOf fails.
func (t *Topic) readKeys(ctx context.Context, letters []*letter, keyOf keyFunc) (map[string]dedup.Key, error) {
	var ranges []profile.Range
	for _, l := range letters {
		ranges = append(ranges, profile.Range{Partition: int(l.at.partition), Start: l.at.offset, End: l.at.offset + 1})
	}
	keys := map[string]dedup.Key{}
	err := t.log.Read(ctx, ranges, func(r *kgo.Record) {
		if key, err := keyOf(r); err == nil && len(key) > 0 {
			keys[idOf(r)] = slices.Clone(key)
		}
	})
	return keys, err
}

// FindKeys sets the dedup keys of the unsafe and the refused records of s. It calls keyOf, which may be nil, for a
// dead letter without a key in its headers. If that fails, the Key stays zero.
func (t *Topic) FindKeys(ctx context.Context, s *Status, keyOf keyFunc) error {
	letters := slices.DeleteFunc(slices.Clone(t.letters), func(l *letter) bool {
		d := t.state(l.id).Disposition
		return d != journal.Unsafe && d != journal.Refused
	})
	keys, err := t.readKeys(ctx, letters, headerOr(keyOf))
	for _, p := range s.Records {
		if key := keys[p.ID]; key != nil {
			p.Key = partition.KeyName(string(key))
		}
	}
	for i, a := range s.Archived {
		if key := keys[a.ID]; key != nil {
			s.Archived[i].Key = partition.KeyName(string(key))
		}
	}
	return err
}

// CheckReplays asks the store which replays were applied. KeyOf and ttl are like Key and TTL of [RunOptions], but
// an unknown TTL counts as forever. It returns an error if the store or the topic cannot be read.
func (t *Topic) CheckReplays(ctx context.Context, store *Store, keyOf keyFunc, ttl time.Duration) (*Replays, error) {
	var letters []*letter
	for _, l := range t.letters {
		r := t.state(l.id)
		kept := cmp.Or(l.ttl, ttl, dedup.Forever)
		if store.Lookup != "" { // The TTL in the headers is that of the dedup store.
			kept = cmp.Or(ttl, dedup.Forever)
		}
		age := time.Duration(t.Now() - r.Since)
		// After an ID conflict, the replay succeeds under another dedup key than its dead letter has.
		if r.State != journal.Replayed || age > kept || l.class == deadletter.IDConflict || store.checkOwner(l.writer) != nil {
			continue
		}
		cover, err := t.knownCover(ctx, store, l.writer)
		if err != nil {
			return nil, err
		}
		replay := recordOf(l)
		replay.Origin = r.Since
		if cover.doubt(replay) == "" {
			letters = append(letters, l)
		}
	}
	if store.Lookup == "" || keyOf == nil { // An application's own table can have another key than the headers.
		keyOf = headerOr(keyOf)
	}
	keys, err := t.readKeys(ctx, letters, keyOf)
	if err != nil {
		return nil, err
	}
	replays := &Replays{Checked: int64(len(keys))}
	for _, l := range letters {
		key := keys[l.id]
		if key == nil || t.state(l.id).Disposition == journal.Bounced {
			continue
		}
		if store.Lookup == "" {
			key = dedup.Scoped(l.scope, key)
		}
		f, err := store.fateOf(ctx, key, l.round)
		if err != nil {
			return nil, err
		}
		switch {
		case f.settled: // The replay has not succeeded, and needs no attention either.
		case f.Kind == outcome.Applied:
			replays.Applied++
		default:
			replays.Missing = append(replays.Missing, l.id)
		}
	}
	return replays, nil
}

// oldest returns the seconds since the first of the records failed, and since the first was produced. Either is nil
// if no record has that time.
func (s *Status) oldest(records []*Pending) (failed, produced *float64) {
	older := func(age *float64, at journal.Timestamp) *float64 {
		seconds := time.Duration(max(0, s.Time-at)).Seconds()
		if at == 0 || age != nil && *age >= seconds {
			return age
		}
		return &seconds
	}
	for _, p := range records {
		failed = older(failed, p.Failed)
		produced = older(produced, p.Produced)
	}
	return failed, produced
}
