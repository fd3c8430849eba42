package redrivecmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
)

// A run has the records of only one chunk of dead letters in memory.
const (
	chunkBytes     = 16 << 20
	recordOverhead = 1 << 10 // bytes for a decoded record and its headers
)

// clockSkew is how far the clocks of clients are assumed to differ.
const clockSkew = time.Second

// A payload is a dead letter with the record that it stands for.
type payload struct {
	*letter
	headers  headers.Letter
	record   *kgo.Record
	original bool  // the source topic was seen to have the record at its offset
	err      error // why there is no record
}

// sortForReplay puts the dead letters of each original partition in the order of their original offsets. Otherwise
// it follows their arrival, so that the letters of a chunk are close together in the dead-letter topic.
func sortForReplay(letters []*letter) {
	slices.SortStableFunc(letters, func(a, b *letter) int { return cmp.Compare(a.timestamp, b.timestamp) })
	byPartition := map[int32][]*letter{}
	for _, l := range letters {
		byPartition[l.from.partition] = append(byPartition[l.from.partition], l)
	}
	for _, same := range byPartition {
		slices.SortStableFunc(same, func(a, b *letter) int {
			return cmp.Or(cmp.Compare(a.from.offset, b.from.offset), cmp.Compare(a.at.offset, b.at.offset))
		})
	}
	for i, l := range letters {
		p := l.from.partition
		letters[i] = byPartition[p][0]
		byPartition[p] = byPartition[p][1:]
	}
}

// eachPayload calls use for each of the letters, in their order.
func (r *run) eachPayload(ctx context.Context, letters []*letter, use func(*payload) error) error {
	for len(letters) > 0 {
		var copiesAt, originalsAt []position
		for size := 0; size < chunkBytes && len(copiesAt) < len(letters); {
			l := letters[len(copiesAt)]
			size += l.size
			copiesAt = append(copiesAt, l.at)
			// Only our consumer is certain to copy bytes. Spring, too, can serialise an object again and drop fields.
			if (l.partial || l.scope == "" || r.target.compacted) && r.target.retains(l.from) {
				originalsAt = append(originalsAt, l.from)
			}
		}
		copies, err := fetch(ctx, r.log, copiesAt)
		if err != nil {
			return err
		}
		originals, err := fetch(ctx, r.target.Log, originalsAt)
		if err != nil {
			return fmt.Errorf("read the original records: %w", err)
		}
		for _, l := range letters[:len(copiesAt)] {
			if err := use(r.payloadOf(l, copies[l.at], originals[l.from])); err != nil {
				return err
			}
		}
		letters = letters[len(copiesAt):]
	}
	return nil
}

// fetch returns those of the records that still exist.
func fetch(ctx context.Context, log scan.Log, positions []position) (map[position]*kgo.Record, error) {
	var ranges []profile.Range
	for _, p := range positions {
		ranges = append(ranges, profile.Range{Partition: int(p.partition), Start: p.offset, End: p.offset + 1})
	}
	records := map[position]*kgo.Record{}
	err := log.Read(ctx, ranges, func(r *kgo.Record) {
		kept := *r
		kept.Key = bytes.Clone(r.Key)
		kept.Value = bytes.Clone(r.Value)
		kept.Headers = slices.Clone(r.Headers)
		for i, h := range r.Headers {
			kept.Headers[i].Value = bytes.Clone(h.Value)
		}
		records[position{r.Partition, r.Offset}] = &kept
	})
	return records, err
}

// payloadOf chooses between the copy in a dead letter and the record at its original offset. Either can be nil.
func (r *run) payloadOf(l *letter, copied, original *kgo.Record) *payload {
	p := &payload{letter: l, record: copied}
	if copied == nil {
		p.err = errors.New("the topic has just deleted the record")
		return p
	}
	p.headers, p.err = headers.ParseFrom(copied, r.OriginalTopic)
	if errors.Is(p.err, headers.ErrUnknownFormat) {
		p.err = errors.New("the format of the headers is unknown; if the dead letter is a copy of the record, " +
			"name its topic with --original-topic")
	}
	p.original = p.err == nil && original != nil && r.isOriginal(p, original)
	switch {
	case p.original:
		p.record = original
		p.headers.Produced = cmp.Or(p.headers.Produced, headers.Produced(original))
	case l.partial && (copied.Value == nil || bytes.Equal(copied.Value, copied.Key)):
		// The value is lost. SmallRye replaces it with a key that it cannot read.
		p.err = fmt.Errorf("the dead letter only refers to offset %d of partition %d of topic %q: %s; "+
			"if it is lost, get it from its producer and archive the dead letter",
			l.from.offset, l.from.partition, l.topic, r.target.whyMissing(l.from, original))
	}
	return p
}

// isOriginal reports whether the dead letter was made from the record that is at its original offset now.
// A topic that was created again has another record there.
func (r *run) isOriginal(p *payload, found *kgo.Record) bool {
	if p.headers.Reference != "" {
		return p.headers.RefersTo(found)
	}
	if bytes.Equal(p.record.Key, found.Key) && bytes.Equal(p.record.Value, found.Value) {
		return true
	}
	// The library has serialised the record again, or has lost its value.
	if key, err := r.keyOf(p.record); err == nil {
		other, _ := r.keyOf(found)
		return bytes.Equal(key, other)
	}
	return p.headers.Lossy && found.Timestamp.Before(p.record.Timestamp.Add(clockSkew))
}
