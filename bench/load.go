package bench

import (
	"bytes"
	"cmp"
	"fmt"
	"time"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

// This file gives an experiment its model of the load; see package keyload.

// A loadKey is a key for [once], with what the model takes from an experiment apart from its traffic.
type loadKey struct {
	client  *partition.Client
	peak    time.Duration
	inBytes bool
	limit   float64 // the rate that one thread may receive
	target  float64 // a faster thread with a lower target can have the same limit, but other findings
}

func (e *Experiment) loadKey() loadKey {
	return loadKey{e.Topic.Client, e.Peak, e.Group.Service.PerByte, e.target() * e.threadRate(), e.target()}
}

// threadRate returns what one thread processes per second, in records or in bytes.
func (e *Experiment) threadRate() float64 { return 1e9 / e.Group.Service.Mean() }

// readRecording returns the model of the recorded keys and times, without anything that other fields add to them. It
// returns nil if there are none, or if only the records of the run can show their rates.
func (e *Experiment) readRecording() *keyload.Traffic {
	t, speed := e.Traffic, 1.0
	if t.Keys == nil {
		return nil
	}
	if t.Replays() {
		speed = cmp.Or(t.Speed, 1)
	}
	const digits = 6 // The rounding error of a speed must not add a step of the times to the window.
	o := keyload.Options{
		InBytes: e.Group.Service.PerByte, RecordBytes: t.MeanSize(), Window: time.Duration(units.Round(float64(e.Peak)*speed, digits)),
	}
	in, err := keyload.Read(&traffic.Traffic{
		Keys: t.Keys, Trace: t.Trace, Timeline: t.Timeline, KeyBucket: t.KeyBucket, Origin: t.Origin, Findings: t.Findings,
		Rate: t.Rate, PeakRate: t.PeakRate,
	}, e.Topic, o)
	if err != nil || in.Table != t.Keys || in.Peak() == 0 || t.Replays() && !in.Whole {
		return nil
	}
	if t.Replays() { // The caller has asked for these very times, however short or coarse they are.
		in.PeakRate = speed * in.RecordedRate()
	}
	if weights := e.weights(); weights != nil {
		in.Sample = in.Weighted(weights)
	}
	return keyload.New(in.Sample, in.PeakRate/in.Peak(), e.loadKey().limit)
}

// recorded returns the model of the recording if that describes the whole load, and otherwise nil.
func (e *Experiment) recorded() *keyload.Traffic {
	t := e.Traffic
	if !t.AsRecorded() || e.recording() == nil {
		return nil
	}
	load := e.recording()
	renumbers := t.Origin.HasGeneratedKeys() && 0 <= load.Null && load.Null < load.Keys-1 // KeySets need the stream's indexes.
	if renumbers || load.InBytes && t.Sizes != nil {
		return nil
	}
	return load
}

// load returns the model of the stream. The named keys are placed one by one, as the largest are.
func (s *sharedStream) load(e *Experiment, named []int) *keyload.Traffic {
	s = s.generated
	return once(s, [2]any{e.loadKey(), fmt.Sprint(named)}, func() *keyload.Traffic {
		if len(named) > 0 {
			return s.load(e, nil).WithLarge(named)
		}
		if load := e.recorded(); load != nil {
			return load
		}
		sample := keyload.Sample{Table: s.keys, Digests: s.digests(e.Topic.Client), Width: int64(e.Peak), RecordSize: 1}
		if e.Group.Service.PerByte {
			sample.InBytes, sample.RecordSize = true, e.Traffic.MeanSize()
		}
		table, ownSizes := e.Traffic.Keys, sample.InBytes && e.Traffic.Sizes == nil
		size := func(key int) float64 {
			if ownSizes && key < s.keys.Len() {
				if i, ok := s.recorded(table, key); ok {
					return float64(table.Bytes(i)) / float64(max(1, table.Records(i)))
				}
			}
			return sample.RecordSize
		}
		return keyload.OfStream(s.Again(), s.rates, sample, size, e.loadKey().limit)
	})
}

// streamKey returns the index that a key of the model has in the stream, whose table has no null key.
func streamKey(load *keyload.Traffic, key int) int {
	if 0 <= load.Null && load.Null < key {
		return key - 1
	}
	return key
}

// inStream converts a function of the stream's keys to one of the model's keys.
func inStream[T any](load *keyload.Traffic, f func(key int) T) func(key int) T {
	if load.Null < 0 {
		return f
	}
	return func(key int) T { return f(streamKey(load, key)) }
}

// shares returns the share that each key has of the records of the run.
func (s *sharedStream) shares() func(key int) float64 {
	mean := s.mean()
	total := floats.Sum(mean) + s.rates.Unkeyed
	return func(key int) float64 { return mean[key] / total }
}

// recorded returns the index that a key of the stream has in the traffic's own table. It returns false if the key is derived
// from the recorded ones, or was added to them.
func (s *sharedStream) recorded(table *keytable.Table, key int) (int, bool) {
	i := key
	if null := table.NullIndex(); null >= 0 && key >= null {
		i++
	}
	return i, i < table.Len() && bytes.Equal(table.Key(i), s.keys.Key(key))
}

// hashes reports whether a client places a key by its bytes. That is the same in every key set.
func (s *sharedStream) hashes(client *partition.Client, key int) bool {
	return client.RuleOf(s.keys.Key(key)).Decides()
}

// hashing returns the routing of the client's own partitioner on n partitions, for the stream's key set.
func (s *sharedStream) hashing(load *keyload.Traffic, client *partition.Client, n int) *keyload.Routing {
	return once(s, todayKey{load, client, n}, func() *keyload.Routing {
		placements := s.placements(client, n)
		return load.HashingBy(client, n, func(key int) partition.Placement { return placements[streamKey(load, key)] })
	})
}

// loadForTables returns the model from which hot keys are listed.
func (s *sharedStream) loadForTables(e *Experiment) *keyload.Traffic {
	if e.hasOtherWindows() { // A table must know all bursts, even if a field such as NullShare changes the run.
		return e.recording()
	}
	return s.load(e, nil)
}

// peaks returns the largest keys of the stream, with the names that they have in its key set.
func (s *sharedStream) peaks(e *Experiment) *traffic.Peaks {
	return once(s, e.loadKey(), func() *traffic.Peaks {
		load := s.loadForTables(e)
		return load.Peaks(inStream(load, s.keys.Key), func(n int) *keyload.Routing { return s.hashing(load, e.Topic.Client, n) })
	})
}
