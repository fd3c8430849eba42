package redrivecmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// selectLetters returns the records of the run in the order of their replay. It skips the IDs of finished records,
// so that an interrupted command can be repeated, unless that leaves none.
func (r *run) selectLetters() ([]*letter, error) {
	ready := journal.Record.Approved
	if r.NotApplied != nil {
		ready = journal.Record.InDoubt
	}
	letters, err := r.find(r.Filter, func(record journal.Record) bool {
		return ready(record) || record.State == journal.Archived || record.State == journal.Replayed
	})
	letters = slices.DeleteFunc(letters, func(l *letter) bool { return !ready(r.state(l.id)) })
	if len(letters) == 0 {
		_, err = r.find(r.Filter, ready)
	}
	sortForReplay(letters)
	return letters, err
}

// prepare makes the checks that concern the whole run, and gathers what the checks of each record need.
func (r *run) prepare(ctx context.Context, letters []*letter) error {
	consumer, err := r.consumerOf(letters)
	if err != nil {
		return err
	}
	if r.Store.expires && r.TTL == dedup.Forever {
		return errors.New("the Redis keys of the lookup expire; give their TTL, as in --ttl 7d")
	}
	if r.target, err = openTarget(ctx, r.client, consumer.topic); err != nil || r.target.Partitions() == 0 {
		return err
	}
	r.Store.readers = slices.Collect(maps.Keys(r.target.readers.Groups))
	if consumer.store == "" && r.Store.Lookup == "" && r.Store.URL != "" {
		r.note(finding.Finding{Code: UnverifiedStore})
	}
	if cover, err := r.knownCover(ctx, r.Store, consumer); err == nil && consumer.store != "" { // Each record reports an error.
		r.target.noted = cover.Topics[consumer.topic]
	}
	r.findGroups(consumer)
	if r.rehearsal && r.refusal == nil {
		return nil
	}
	if r.OriginalTopic != "" {
		if err := r.target.detectProducers(ctx); err != nil {
			return err
		}
	}
	if err := r.followKeys(ctx, letters); err != nil {
		return err
	}
	if err := r.confirmSent(ctx); err != nil {
		return err
	}
	if err := r.compareKeys(ctx, consumer); err != nil {
		return err
	}
	return r.findDuplicates(ctx, consumer, letters)
}

// compareKeys tries [RunOptions.Key] on dead letters whose headers have the consumer's dedup key. If the keys differ,
// the idempotency check of an undecodable record would look up a key that the consumer has never used.
func (r *run) compareKeys(ctx context.Context, consumer *writer) error {
	if r.Key == nil || r.Store.Lookup != "" {
		return nil
	}
	const samples = 100 // A wrong field differs in nearly every record, and this many fit in a few fetches.
	var keyed []*letter
	for _, l := range slices.Backward(r.letters) {
		if l.keyed && l.topic == consumer.topic && l.scope == consumer.scope && len(keyed) < samples {
			keyed = append(keyed, l)
		}
	}
	sortForReplay(keyed)
	return r.eachPayload(ctx, keyed, func(p *payload) error {
		if p.err != nil {
			return nil
		}
		if key, err := r.keyOf(p.record); err == nil && !bytes.Equal(key, p.headers.DedupKey) {
			r.otherKey = p.letter
		}
		return nil
	})
}

// topicOf returns the original topic, or "" if it is unknown.
func (r *run) topicOf(l *letter) string {
	if l.class == unknownFormat {
		return r.OriginalTopic
	}
	return l.topic
}

// consumerOf returns the group and the topic of the dead letters. There must be one of each, with the run's store.
func (r *run) consumerOf(letters []*letter) (*writer, error) {
	first := new(writer)
	for _, l := range letters {
		topic := r.topicOf(l)
		switch {
		case topic == "":
		case topic == r.name:
			return nil, fmt.Errorf("the original topic cannot be the dead-letter topic %q", topic)
		case first.topic == "":
			*first = *l.writer
			first.topic = topic
		case !sameConsumer(first, l.writer):
			return nil, fmt.Errorf("the records are from the groups %q and %q, and each can have its own dedup store; "+
				"select one at a time, as with --group %s", first.group, l.group, words.ShellQuote(cmp.Or(first.group, l.group)))
		case topic != first.topic:
			return nil, fmt.Errorf("the records are from the topics %q and %q, and each has its own schema; "+
				"select one at a time, as with --source %s", first.topic, topic, words.ShellQuote(cmp.Or(l.topic, first.topic)))
		}
	}
	for _, l := range letters {
		if r.topicOf(l) == "" {
			continue
		}
		if err := r.Store.checkOwner(l.writer); err != nil {
			return nil, err
		}
	}
	return first, nil
}

// sameConsumer reports whether two dead letters are from one group, which may have been renamed between them.
// Unrelated groups can choose the same scope if they have different stores.
func sameConsumer(a, b *writer) bool {
	return a.group == b.group || a.scope != "" && a.scope == b.scope && a.store == b.store
}

// followKeys finds the last record of each key of the dead letters, if the original topic is compacted.
func (r *run) followKeys(ctx context.Context, letters []*letter) error {
	if !r.target.compacted {
		return nil
	}
	r.target.latest = map[digest][]sighting{}
	err := r.eachPayload(ctx, letters, func(p *payload) error {
		if p.original {
			r.target.latest[digestOf(p.record.Key)] = nil
		}
		return nil
	})
	if err != nil {
		return err
	}
	return r.target.catchUp(ctx)
}

// confirmSent finishes the records that an interrupted run has sent without journaling it.
func (r *run) confirmSent(ctx context.Context) error {
	const margin = 5 * time.Minute // The broker may set the timestamps.
	since := dedup.MaxTime
	found := map[string]bool{}
	for _, l := range r.letters {
		if r.topicOf(l) == r.target.name && r.queue.MaybeSent(l.id) {
			since = min(since, r.state(l.id).Since)
			found[l.id] = false
		}
	}
	if len(found) == 0 {
		return nil
	}
	ranges, _, err := r.target.Ranges(ctx, time.Unix(0, int64(since)).Add(-margin))
	if err == nil {
		err = r.target.Read(ctx, ranges, func(record *kgo.Record) {
			id := headers.ReplayOf(record)
			if _, wanted := found[id]; wanted && r.maybeOurs(record, id) {
				found[id] = true
			}
		})
	}
	if err != nil {
		return fmt.Errorf("look for the record that an interrupted run was sending: %w", err)
	}
	for _, l := range r.letters {
		if !found[l.id] {
			continue
		}
		if _, err := r.queue.ConfirmSent(l.id, actor, "an interrupted run has sent it", r.Now()); err != nil {
			return err
		}
	}
	return nil
}

// maybeOurs reports false for a replay that is older than the journal's attempt, such as one of another journal.
func (r *run) maybeOurs(replay *kgo.Record, id string) bool {
	const logAppendTime = 1
	began := r.state(id).Since.Truncate(time.Millisecond)
	return replay.Attrs.TimestampType() == logAppendTime || toTime(replay.Timestamp) >= began
}

// findDuplicates remembers the dead letters whose fate matters to others of the same effect.
func (r *run) findDuplicates(ctx context.Context, consumer *writer, letters []*letter) error {
	r.maybeApplied = map[digest]*letter{}
	r.waiting = map[digest]*letter{}
	r.latest = map[digest]*letter{}
	r.bounces = map[digest][]*letter{}
	if r.Store.Lookup != "" || r.NotApplied != nil {
		r.replayed = map[digest]*letter{}
		if err := r.findUnconsumed(ctx, consumer, letters); err != nil {
			return err
		}
	}
	note := func(l *letter) {
		r.remember(l)
		if latest := r.latest[l.effect]; l.keyed && r.state(l.id).Unresolved() && (latest == nil || l.producedAfter(latest)) {
			r.latest[l.effect] = l
		}
		if l.bounced() {
			r.bounces[l.effect] = append(r.bounces[l.effect], l)
		}
		if r.unconsumed[l.id] && r.state(l.id).State != journal.Replayed {
			r.waiting[l.effect] = l
		}
	}
	var unread []*letter
	for _, l := range r.letters {
		matters := r.indexFor(l) != nil || l.bounced() || r.unconsumed[l.id]
		if r.usesHeaderKey(l) {
			note(l)
		} else if matters && r.topicOf(l) == r.target.name {
			unread = append(unread, l)
		}
	}
	return r.eachPayload(ctx, unread, func(p *payload) error {
		if key, err := r.dedupKey(p); err == nil {
			p.effect = p.effectOf(key)
			note(p.letter)
		}
		return nil
	})
}

// findUnconsumed finds the replays that the consumer has yet to handle. For a decision, it also finds the records that
// may correct the letters, because after an unknown outcome the consumer refuses a correction and then applies the replay.
func (r *run) findUnconsumed(ctx context.Context, consumer *writer, letters []*letter) error {
	r.unconsumed = map[string]bool{}
	r.corrections = map[*letter]string{}
	if r.NotApplied == nil {
		letters = nil
	}
	followed := map[digest][]*letter{}
	err := r.eachPayload(ctx, letters, func(p *payload) error {
		if p.err == nil {
			key := r.correctionKey(p.record)
			followed[key] = append(followed[key], p.letter)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return r.readUnconsumed(ctx, consumer, func(record *kgo.Record) {
		replayOf := headers.ReplayOf(record)
		r.unconsumed[replayOf] = true
		if replayOf != "" || len(followed) == 0 {
			return
		}
		later := &letter{
			from: position{record.Partition, record.Offset}, produced: toTime(record.Timestamp),
			value: crc32.ChecksumIEEE(record.Value),
		}
		for _, l := range followed[r.correctionKey(record)] {
			if r.corrections[l] == "" && later.corrects(l) {
				r.corrections[l] = idOf(record)
			}
		}
	})
}

// correctionKey returns what a record shares with its corrections. Without [RunOptions.Key], only the consumer can
// find the dedup key of an original record, so any record with the same record key may be a correction.
func (r *run) correctionKey(record *kgo.Record) digest {
	if key, err := r.keyOf(record); err == nil {
		return digestOf(key)
	}
	return digestOf(record.Key)
}

// readUnconsumed reads the consumer's backlog, and the dead letters that have arrived since [Load]. The consumer may
// have committed their records before the run read the group's offsets, and then neither snapshot shows them.
func (r *run) readUnconsumed(ctx context.Context, consumer *writer, use func(*kgo.Record)) error {
	if err := r.target.Read(ctx, r.target.backlog(consumer), use); err != nil {
		return err
	}
	tails, _, err := r.log.Ranges(ctx, time.Time{})
	if err != nil {
		return err
	}
	for p, loaded := range r.ranges {
		tails[p].Start = max(tails[p].Start, loaded.End)
	}
	return r.log.Read(ctx, tails, use)
}

// indexFor returns the map in which a dead letter belongs, or nil.
func (r *run) indexFor(l *letter) map[digest]*letter {
	switch record := r.state(l.id); {
	case record.Disposition == journal.Bounced && r.NotApplied == nil:
		return nil // It matters to a decision only, which may be older than this attempt.
	case record.State == journal.Replayed:
		return r.replayed
	case record.Disposition == journal.Refused, l.inDoubt:
		return r.maybeApplied
	}
	return nil
}

// remember keeps the dead letter of each effect that has changed last.
func (r *run) remember(l *letter) {
	index := r.indexFor(l)
	if other := index[l.effect]; other != nil && r.state(other.id).Since > r.state(l.id).Since {
		return
	}
	if index != nil {
		index[l.effect] = l
	}
}
