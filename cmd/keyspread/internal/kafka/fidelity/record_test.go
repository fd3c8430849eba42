//go:build kafka

package fidelity

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
)

// TestRecordLag records the history of each situation, for TestLag. Run it with make record-lag.
func TestRecordLag(t *testing.T) {
	newLab(t, servertest.SharedKafka(t)).runSituations(t, situations, (*liveSituation).record)
}

func (s *liveSituation) record() {
	t := s.t
	config, err := kafka.LoadConfig("", nil, nil)
	assert.NilError(t, err)
	client, err := kafka.Connect(t.Context(), config, s.Addr, 30*time.Second)
	assert.NilError(t, err)
	defer client.Close()

	// The long period keeps the watch going after the diagnosis is clear. The default period then ends it.
	var histories []*lag.History
	options := scan.WatchOptions{Topic: s.group(), Period: longestWatch, ShareGroups: true}
	options.First = func(first []*lag.History) { histories = first }
	options.Progress = func(elapsed, _ time.Duration) {
		for _, h := range histories {
			if elapsed >= longestWatch {
				h.Period = defaultPeriod
			}
		}
	}
	histories, err = scan.Watch(t.Context(), client, options)
	assert.NilError(t, err)
	assert.Equal(t, len(histories), len(s.groups()))

	for _, h := range histories {
		s.completeRecent(h)
		for i, sample := range h.Samples {
			h.Samples[i].Time = sample.Time.UTC().Round(time.Millisecond) // Nanoseconds do not compress.
		}
		var file bytes.Buffer
		compressor, err := gzip.NewWriterLevel(&file, gzip.BestCompression)
		assert.NilError(t, err)
		assert.NilError(t, json.NewEncoder(compressor).Encode(h))
		assert.NilError(t, compressor.Close())
		assert.NilError(t, os.WriteFile(recordingFile(h.Name), file.Bytes(), 0o644))
	}
}

// completeRecent describes the newest 1,000 offsets of the partitions that the watch has not read. A replay ends at
// another moment, at which other partitions may be worth reading.
func (s *liveSituation) completeRecent(h *lag.History) {
	for i, p := range h.Partitions {
		if _, ok := h.Recent[i]; ok || h.Share {
			continue
		}
		end := h.Samples[len(h.Samples)-1].Stable[i]
		start := max(0, end-1000)
		from := map[string]map[int32]kgo.Offset{p.Topic: {int32(p.Partition): kgo.NewOffset().At(start)}}
		reader := s.connect(kgo.ConsumePartitions(from), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
			kgo.KeepControlRecords()) // The range may end with a marker.
		recent, counts := lag.Records{Offsets: end - start}, map[string]int64{}
		for next := start; next < end; {
			fetches := reader.PollFetches(s.t.Context())
			assert.NilError(s.t, fetches.Err())
			for r := range fetches.RecordsAll() {
				next = r.Offset + 1
				if r.Offset >= end || r.Attrs.IsControl() {
					continue
				}
				recent.Count++
				recent.Bytes += float64(len(r.Key) + len(r.Value))
				counts[string(r.Key)]++
				if n := counts[string(r.Key)]; n > recent.KeyCount {
					recent.Key, recent.KeyCount = r.Key, n
				}
			}
		}
		reader.PauseFetchTopics(p.Topic)
		recent.Bytes /= float64(max(1, recent.Count))
		h.Recent[i] = recent
	}
}
