package metrics

import (
	"testing"

	"github.com/keyspread/keyspread/partition"
)

func TestKeyLoads(t *testing.T) {
	list := []int32{4, 0, 2}
	l := NewKeyLoads(NewKeyWatch(5, list), 3)
	l.Arrive(&partition.Batch{Key: []int32{0, 0, 1, 1, 1, 2, partition.NullKey, 4, 4}}, []int32{0, 2, 0, 0, 0, 0, 1, 2, 2}, nil, nil)
	l.Arrive(&partition.Batch{Key: []int32{0}}, []int32{0}, nil, nil)
	for slot, want := range []struct {
		key     int32
		records int64
		ok      bool
	}{{0, 2, true}, {0, 0, false}, {4, 2, true}} { // Key 1 leads on slot 0 but is not watched.
		if key, records, ok := l.Top(slot); records != want.records || ok != want.ok || ok && key != want.key {
			t.Errorf("slot %d: %d of key %d, %v; want %+v", slot, records, key, ok, want)
		}
	}
	if records, slots := l.Heaviest(); records != 3 || slots != 2 { // key 0: two on slot 0, one on 2
		t.Errorf("the heaviest key has %d records on %d slots, want 3 on 2", records, slots)
	}
	if records, slots := NewKeyLoads(NewKeyWatch(5, list), 3).Heaviest(); records != 0 || slots != 0 {
		t.Errorf("empty collector: got %d records on %d slots", records, slots)
	}
	many := make([]int32, 1000)
	for i := range many {
		many[i] = int32(i)
	}
	l = NewKeyLoads(NewKeyWatch(1000, many), 1)
	l.Arrive(&partition.Batch{Key: []int32{254, 255, 255}}, []int32{0, 0, 0}, nil, nil)
	if key, records, ok := l.Top(0); key != 254 || records != 1 || !ok {
		t.Errorf("Top(0): %d records, key %d, ok %v", records, key, ok)
	}
}

// With a threshold of 10, an episode ends at a lag of 5 or less.
func TestLagEpisodes(t *testing.T) {
	l := &Lag{}
	for i, worst := range []int64{0, 11, 8, 12, 5, 10, 40, 6, 6, 0} {
		l.samples = append(l.samples, LagSample{Time: int64(i), Worst: worst, Peak: worst})
	}
	if got, want := l.Episodes(10), (LagEpisodes{Count: 2, From: 1, Until: 9, Total: 6, Longest: 3}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
	if got := l.Episodes(40); got != (LagEpisodes{}) {
		t.Errorf("got %+v, want no episodes", got)
	}
	l = &Lag{step: 60, samples: []LagSample{{Time: 60}, {Time: 120, Peak: 11}}}
	if got, want := l.Episodes(10), (LagEpisodes{Count: 1, From: 60, Until: 120, Total: 60, Longest: 60}); got != want {
		t.Errorf("between samples: %+v, want %+v", got, want)
	}
}
