package traffic

import (
	"fmt"
	"testing"
)

// The external replay tests need these.

type Recording = recording

var (
	RecordAll = recordTraffic
	Drain     = drain
	CountBy   = countBy
	FitMean   = fitMean
	Content   = content
)

func (f *recording) Check(t testing.TB)    { f.check(t) }
func (f *recording) SliceNumbers() []int64 { return f.slice }

// Slices returns the number of time slices.
func (s *Stream) Slices() int64 { return s.slices }

// From returns an independent stream of the same records that starts at the given time slice. It
// fails if the slice is out of range. With session keys the slice must be 0, because sessions
// depend on earlier records.
func (s *Stream) From(slice int64) (*Stream, error) {
	if slice < 0 || slice > s.slices {
		return nil, fmt.Errorf("cannot start at slice %d: the stream has %d", slice, s.slices)
	}
	if slice > 0 && s.starts != nil {
		return nil, fmt.Errorf("cannot start at slice %d: sessions depend on the slices before it", slice)
	}
	st := s.stream()
	st.slice = slice
	return st, nil
}
