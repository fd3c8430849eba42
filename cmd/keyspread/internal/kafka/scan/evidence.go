package scan

import (
	"cmp"
	"context"
	"io"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/sync/errgroup"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
)

// The functions in this file add what offsets cannot show. A diagnosis works without it, so they leave out what they
// cannot read, whether for a missing ACL or for lack of time.

// each calls read for each history, within one timeout for all.
func (w *watcher) each(ctx context.Context, read func(context.Context, *lag.History)) {
	ctx, cancel := context.WithTimeout(ctx, w.client.Timeout)
	defer cancel()
	var running errgroup.Group
	running.SetLimit(4) // Each can hold a round of fetched records.
	for _, g := range w.groups {
		if g.NoOffsets {
			continue
		}
		running.Go(func() error {
			read(ctx, &g.History)
			return nil
		})
	}
	_ = running.Wait() // No call fails.
}

const (
	// agePrecision is the milliseconds within which an age is known. Two ages that are 30 s apart then give a pace to 1%.
	agePrecision = 100
	ageRounds    = 40 // Bisection reaches that precision in 37 rounds, even for ten years.
	minAge       = 10 // milliseconds; clocks differ by more
)

// readAges finds the age of the oldest waiting records, and of those at which the measurement of a growing lag began.
func (w *watcher) readAges(ctx context.Context, h *lag.History) {
	h.Ages = w.ages(ctx, h, h.Samples[len(h.Samples)-1].Committed)
	h.StartAges = w.ages(ctx, h, h.StartOffsets())
}

// ages returns the age of the record at an offset of each partition, without reading it. Kafka's time index gives the
// first record at or after a time, so bisection on the logarithm of the age leads to that record.
func (w *watcher) ages(ctx context.Context, h *lag.History, offsets []int64) []time.Duration {
	last := h.Samples[len(h.Samples)-1]
	now := last.Time.UnixMilli()
	ages := make([]time.Duration, len(h.Partitions))
	lower, upper := make([]float64, len(ages)), make([]float64, len(ages)) // of the age, in milliseconds
	probes := map[lag.TopicPartition]int64{}
	for i, p := range h.Partitions {
		if offsets[i] >= 0 && offsets[i] < last.End[i] {
			probes[p] = minTimestamp * 1000 // This finds the oldest record with a plausible timestamp.
			lower[i] = minAge
		}
	}
	for round := 0; round < ageRounds && len(probes) > 0; round++ {
		listed, _ := w.listOffsets(ctx, readUncommitted, probes)
		for i, p := range h.Partitions {
			found, ok := listed[p]
			probe := probes[p]
			delete(probes, p)
			// Retention can have deleted the committed offset. The oldest record is then the one that is waiting.
			exact := found.Offset == offsets[i] || round == 0 && found.Offset > offsets[i]
			switch {
			case !ok, round == 0 && found.Offset < 0:
				continue
			case exact, found.Offset >= 0 && found.Offset < offsets[i]:
				upper[i] = float64(now - found.Timestamp)
			default:
				lower[i] = float64(now - probe)
			}
			if exact || upper[i] <= lower[i]+agePrecision {
				ages[i] = time.Duration(max(0, upper[i])) * time.Millisecond
			} else {
				probes[p] = now - int64(math.Sqrt(lower[i]*upper[i]))
			}
		}
	}
	return ages
}

const (
	// 500 offsets give a key's share within 5 percentage points. More than 2,000 would change no diagnosis.
	minRecent, maxRecent = 500, 2000
	// evidenceBytes ends the reading of a partition with large records. The round under way can add roundBytes.
	evidenceBytes = 4 << 20
)

// readRecent reads the newest records of the partitions that could explain the lag. Where some offsets have no record,
// it also reads what the group has processed.
func (w *watcher) readRecent(ctx context.Context, h *lag.History) {
	first, last := h.Samples[0], h.Samples[len(h.Samples)-1]
	recent, processed := map[int]lag.Records{}, map[int]lag.Records{}
	for _, i := range h.WorthReading() {
		read := func(into map[int]lag.Records, offsets, end int64) {
			records, err := w.summarise(ctx, h.Partitions[i], end-min(offsets, maxRecent), end)
			if err == nil && records.Offsets > 0 {
				into[i] = records
			}
		}
		read(recent, max(last.Stable[i]-first.Stable[i], minRecent), last.Stable[i])
		if recent[i].Count < recent[i].Offsets {
			read(processed, last.Committed[i]-first.Committed[i], last.Committed[i])
		}
	}
	h.Recent, h.Processed = recent, processed
}

// summarise describes the records from start, or from the start of the log if that is later, up to end.
func (w *watcher) summarise(
	ctx context.Context, p lag.TopicPartition, start, end int64,
) (records lag.Records, _ error) {
	m, topicErr := w.client.Topic(ctx, p.Topic)
	starts, err := w.listOffsets(ctx, readUncommitted, map[lag.TopicPartition]int64{p: earliestOffset})
	r := profile.Range{Partition: p.Partition, Start: max(starts[p].Offset, start), End: end}
	if err = cmp.Or(topicErr, err); err != nil || r.Start >= r.End {
		return records, err
	}
	s := &scanner{client: w.client, topic: p.Topic, detail: m.Topics[p.Topic]}
	s.cursors = []*cursor{{Range: r, next: r.Start, blocks: sampleBlocks(r, 1)}}
	counts := map[string]int64{}
	fetched := 0
	err, enough := s.each(ctx, func(b batch) error {
		for _, record := range b.records {
			if record.Offset >= r.End || record.Attrs.IsControl() {
				continue
			}
			records.Count++
			records.Bytes += float64(len(record.Key) + len(record.Value))
			if record.Key != nil {
				counts[string(record.Key)]++
			}
			if n := counts[string(record.Key)]; record.Key != nil && n > records.KeyCount {
				records.Key, records.KeyCount = record.Key, n
			}
		}
		records.Offsets = min(b.next, r.End) - r.Start
		if fetched += b.bytes; fetched >= evidenceBytes {
			return io.EOF
		}
		return nil
	})
	records.Bytes /= float64(max(1, records.Count))
	if enough != nil {
		return records, nil
	}
	return records, err
}

// readTransactions finds the producers whose open transactions hold partitions.
func (w *watcher) readTransactions(ctx context.Context, h *lag.History) {
	h.Transactions = map[int]lag.Transaction{}
	stable := h.Samples[len(h.Samples)-1].Stable
	for _, i := range h.Held() {
		p := h.Partitions[i]
		described, _ := w.client.Admin.DescribeProducers(ctx, kadm.TopicsSet{p.Topic: {int32(p.Partition): {}}})
		for id, producer := range described[p.Topic].Partitions[int32(p.Partition)].ActiveProducers {
			if producer.CurrentTxnStartOffset != stable[i] {
				continue
			}
			t := lag.Transaction{ProducerID: id, Offset: stable[i]}
			listed, _ := w.client.Admin.ListTransactions(ctx, []int64{id}, nil)
			for name := range listed { // A producer has one transactional ID.
				t.ID = name
			}
			h.Transactions[i] = t
		}
	}
}
