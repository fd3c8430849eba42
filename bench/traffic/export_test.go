package traffic

import "testing"

// The replay tests are external because they import ingest, which imports this package.

type Recording = recording

var (
	RecordAll = recordTraffic
	Drain     = drain
	CountBy   = countBy
	FitMean   = fitMean
	Content   = content
	Near      = near
)

func (f *recording) Check(t testing.TB)    { f.check(t) }
func (f *recording) SliceNumbers() []int64 { return f.slice }

// Slices returns the number of time slices.
func (s *Stream) Slices() int64 { return s.slices }
