package consumer

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer/coverage"
)

// roundTrip returns what the next owner of a partition reads after a commit of the scheduler's progress.
func roundTrip(t *testing.T, s *scheduler) progress {
	point := s.checkpoints(nil)[topicPartition{}]
	metadata := point.metadata(topicPartition{})
	assert.Assert(t, len(metadata) <= s.metadataLimit, "%d characters", len(metadata))
	p, err := parseProgress(topicPartition{}, point.position.Offset, metadata)
	assert.NilError(t, err)
	return p
}

// A tracker is a scheduler whose tasks the test finishes itself.
type tracker struct {
	*scheduler
	*queue
}

func newTracker(t *testing.T, limit int, inherited progress) tracker {
	s := newScheduler(t.Context(), Config{Concurrency: 1}, new(fakeSource), nil)
	s.freeThreads, s.metadataLimit = 0, limit
	s.own(map[string][]int32{"": {0}})
	s.inherit(topicPartition{}, inherited)
	return tracker{s, s.queueOf(topicPartition{})}
}

// fetch adds records without keys, which are all ready at once.
func (k tracker) fetch(epoch int32, offsets ...int64) {
	var records []*kgo.Record
	for _, offset := range offsets {
		records = append(records, &kgo.Record{Offset: offset, LeaderEpoch: epoch})
	}
	k.scheduler.add(records)
}

// finishIf finishes the ready tasks that done selects, and returns their offsets.
func (k tracker) finishIf(done func(offset int64) bool) (offsets []int64) {
	var tasks []*task
	k.ready.Items = slices.DeleteFunc(k.ready.Items, func(t *task) bool {
		if !done(t.record.Offset) {
			return false
		}
		tasks, offsets = append(tasks, t), append(offsets, t.record.Offset)
		return true
	})
	k.finish(&job{assignment: k.assignment, queue: k.queue}, tasks, true)
	return offsets
}

func anyOffset(int64) bool { return true }

// Owners follow each other. Each reads a part of a log with gaps, and finishes random records. Whatever the limit is,
// every record must run exactly once.
func TestProgressIsExact(t *testing.T) {
	for _, limit := range []int{0, 64, 200, defaultMetadataLimit} {
		for _, maxGap := range []int64{1, 4, 1000, 1 << 40} {
			t.Run(fmt.Sprint(limit, " characters, gaps below ", maxGap), func(t *testing.T) {
				random := rand.New(rand.NewPCG(uint64(limit), uint64(maxGap)))
				log := []int64{random.Int64N(maxGap)}
				for len(log) < 100+4*limit {
					log = append(log, log[len(log)-1]+1+random.Int64N(maxGap))
				}
				finished := map[int64]bool{}
				var inherited progress
				for len(finished) < len(log) {
					from, _ := slices.BinarySearch(log, inherited.position.Offset)
					owner := newTracker(t, limit, inherited)
					owner.fetch(0, log[from:from+1+random.IntN(len(log)-from)]...)
					for range 3 {
						share := random.Float64()
						for _, offset := range owner.finishIf(func(int64) bool { return random.Float64() < share }) {
							assert.Assert(t, !finished[offset], "offset %d ran twice", offset)
							finished[offset] = true
						}
					}
					inherited = roundTrip(t, owner.scheduler)
					for _, offset := range log {
						if inherited.has(offset) != finished[offset] {
							t.Fatalf("offset %d counts as finished: %t", offset, !finished[offset])
						}
					}
				}
			})
		}
	}
}

// A stuck key has every tenth record, so its records fill the metadata before they fill the buffer.
func TestPartitionIsPausedBeforeItsMetadataIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, release := &fakeSource{}, make(chan struct{})
		var last int64
		s := startScheduler(t.Context(), 2, source, func(r *kgo.Record) {
			if r.Offset%10 == 0 {
				<-release
				return
			}
			last = r.Offset // The other records have one key, and so run in order.
		})
		var offset int64
		for ; !source.paused && offset < maxUncommitted; offset++ {
			s.add([]*kgo.Record{{Key: fmt.Append(nil, offset%10 == 0), Offset: offset}})
			synctest.Wait()
		}
		assert.Assert(t, source.paused)
		assert.Assert(t, last > 45_000, last)
		assert.Equal(t, roundTrip(t, s).end.Offset, last+1)

		// The full metadata can still name the record that holds the partition up.
		s.setStore("store")
		s.listWait(s.runningJobs()[0], Wait{Since: time.Now(), key: make([]byte, 80)})
		assert.Equal(t, len(roundTrip(t, s).waits), 1)
		close(release)
		s.running.Wait()
		assert.Equal(t, s.position(), offset)
	})
}

// After an unclean leader election, offsets 2 and 3 belong to other records.
func TestTruncationForgetsProgress(t *testing.T) {
	first := newTracker(t, defaultMetadataLimit, progress{})
	first.fetch(5, 0, 1, 2, 3)
	first.finishIf(func(offset int64) bool { return offset > 0 })

	next := newTracker(t, defaultMetadataLimit, roundTrip(t, first.scheduler))
	next.fetch(5, 0, 1)
	for name, owner := range map[string]tracker{"the same owner": first, "the next owner": next} {
		owner.fetch(6, 2)
		p := roundTrip(t, owner.scheduler)
		assert.DeepEqual(t, []bool{p.has(0), p.has(1), p.has(2), p.has(3)}, []bool{false, true, false, false})
		owner.fetch(6, 3)
		assert.Assert(t, slices.Equal(owner.finishIf(anyOffset), []int64{0, 2, 3}), name)
	}
}

// With a lower limit, the commit forgets finished records, and never an unfinished one.
func TestWithin(t *testing.T) {
	p := progress{position: kgo.EpochOffset{Offset: 10}, end: kgo.EpochOffset{Offset: 10_000}}
	for offset := int64(10); offset < 9000; offset += 3 {
		p.unfinished = append(p.unfinished, offset)
	}
	for limit := range 300 {
		cut := p.within(limit)
		assert.Assert(t, len(cut.metadata(topicPartition{})) <= limit)
		assert.Assert(t, !slices.ContainsFunc(p.unfinished, cut.has))
		assert.Assert(t, cut.has(11) || limit < 50)
	}
}

func TestMetadataBelongsToItsCommit(t *testing.T) {
	id := topicPartition{"payments", 3}
	p := progress{position: kgo.EpochOffset{Offset: 7}, end: kgo.EpochOffset{Offset: 1000}, unfinished: []int64{7, 500}}
	metadata := p.metadata(id)
	passes := func(id topicPartition, offset int64, metadata string) bool {
		got, err := parseProgress(id, offset, metadata)
		assert.Equal(t, err != nil, !got.has(600) && strings.HasPrefix(metadata, metadataPrefix))
		return got.has(600)
	}
	assert.Assert(t, passes(id, 7, metadata))
	assert.Assert(t, !passes(id, 6, metadata))
	assert.Assert(t, !passes(topicPartition{"payments", 4}, 7, metadata))
	assert.Assert(t, !passes(topicPartition{"refunds", 3}, 7, metadata))
	for i := range len(metadata) - 1 { // The last character has unused bits.
		assert.Assert(t, !passes(id, 7, metadata[:i]))
		assert.Assert(t, !passes(id, 7, metadata[:i]+string(metadata[i]^1)+metadata[i+1:]))
	}
}

func TestCommitListsWaits(t *testing.T) {
	since := time.Unix(1_800_000_000, 0)
	p := progress{
		position: kgo.EpochOffset{Offset: 7}, end: kgo.EpochOffset{Offset: 20}, unfinished: []int64{7, 9}, store: "right",
		waits: []Wait{
			{Offset: 7, Since: since, Round: 2, Overdue: true, key: []byte("ledger:secret")},
			{Offset: 9, unclaimed: true},
			{Offset: 20},
		},
	}
	assert.Assert(t, !strings.Contains(string(p.fields()), "secret"))
	commit := ParseCommit("payments", 3, 7, p.metadata(topicPartition{"payments", 3}))
	assert.Equal(t, commit.Finished(), int64(11))
	waits := commit.Waits()
	assert.Assert(t, waits[0].Since.Equal(since) && waits[0].Round == 2 && waits[0].Overdue)
	assert.Assert(t, waits[1].Since.IsZero() && waits[1].Offset == 9 && !waits[1].Overdue)
	key, err := waits[0].Key("right")
	assert.NilError(t, err)
	assert.Equal(t, string(key), "ledger:secret")
	for i, want := range []error{ErrOtherStore, ErrUnclaimed, ErrNoKey} {
		_, err := waits[i].Key("wrong")
		assert.ErrorIs(t, err, want)
	}
	for limit := range 150 { // A wait never takes the room of a finished record.
		cut := p.within(limit)
		assert.Assert(t, len(cut.metadata(topicPartition{})) <= limit)
		assert.Equal(t, cut.end, p.finishedWithin(limit).end)
	}
}

// The checksum is right, so that the fields are read.
func FuzzParseProgress(f *testing.F) {
	f.Add([]byte{20, 0, 4, 2, 0b10101})
	f.Add([]byte{20, 0, 0xfe, 0xff, 0xff, 0xff, 0x7f, 0})
	f.Fuzz(func(t *testing.T, fields []byte) {
		data := append(checksum(topicPartition{}, 7, fields), fields...)
		p, _ := parseProgress(topicPartition{}, 7, metadataPrefix+metadataEncoding.EncodeToString(data))
		assert.Assert(t, slices.IsSorted(p.unfinished) && len(p.unfinished) <= 8*len(fields))
	})
}

// A broker with a very low limit gets commits without a stamp, and never one that it would refuse.
func TestStampRoundTrip(t *testing.T) {
	p := progress{
		position: kgo.EpochOffset{Offset: 10}, end: kgo.EpochOffset{Offset: 20}, unfinished: []int64{10, 15},
		waits: []Wait{{Offset: 10}}, stamp: coverage.Stamp{Store: math.MaxUint64, Version: math.MaxInt64, Ahead: true},
	}
	p.stamp.Rewind = coverage.Rewind{Version: math.MaxInt64, Offset: math.MaxInt64}
	for limit := range 200 {
		metadata := p.within(limit).metadata(topicPartition{})
		assert.Assert(t, len(metadata) <= limit, "%d characters for a limit of %d", len(metadata), limit)
		got, err := parseProgress(topicPartition{}, 10, metadata)
		assert.NilError(t, err)
		assert.Assert(t, got.stamp == p.stamp || limit < 130 && got.stamp == coverage.Stamp{}, "limit %d", limit)
		assert.Assert(t, got.has(11) && len(got.waits) == 1 || limit < 130, "limit %d", limit)
	}
}
