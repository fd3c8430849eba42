package keyload

import (
	"runtime"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// drawSample returns a trace of four keys, in which many rows share a time.
func drawSample(t *rapid.T) Sample {
	s := Sample{Keys: 4, Null: -1, Width: rapid.Int64Range(1, 12).Draw(t, "width")}
	most, now := rapid.Int64Range(1, 3).Draw(t, "most records"), int64(0)
	for range rapid.IntRange(2, 60).Draw(t, "rows") {
		now += rapid.Int64Range(0, 3).Draw(t, "gap")
		s.Rows = append(s.Rows, traffic.Row{
			Time: now, Key: rapid.Int32Range(0, 3).Draw(t, "key"),
			Records: rapid.Int64Range(1, most).Draw(t, "records"), Bytes: rapid.Int64Range(1, 9).Draw(t, "bytes"),
		})
	}
	s.useTrace()
	return s
}

// countWindows is like peaksOf, but counts every window afresh.
func countWindows(s Sample, n int, parts [][]Part) []Span {
	peaks := make([]Span, n)
	for _, last := range s.Rows {
		from, to := s.firstFrom(last.Time-s.Width+1), s.firstFrom(last.Time+1)
		amounts := make([]float64, n)
		for _, row := range s.Rows[from:to] {
			for _, p := range parts[row.Key] {
				amounts[p.Slot] += p.Share * s.amount(&row)
			}
		}
		for group, amount := range amounts {
			if amount > peaks[group].Amount {
				peaks[group] = Span{from, to, amount}
			}
		}
	}
	return peaks
}

// All questions go to one memo, so an answer for another width, unit, weight, part or division would show.
func TestPeaksMatchACountOfEveryWindow(t *testing.T) {
	choices := [][]Part{nil, {{Slot: 0, Share: 1}}, {{Slot: 1, Share: 1}}, {{Slot: 0, Share: 0.5}, {Slot: 2, Share: 0.5}}}
	testmode.Check(t, func(t *rapid.T) {
		whole := drawSample(t)
		for range 8 {
			s := whole
			s.Width += rapid.Int64Range(0, 1).Draw(t, "wider")
			s.InBytes = rapid.Bool().Draw(t, "in bytes")
			if rapid.Bool().Draw(t, "weighted") {
				s = s.Weighted(rapid.SliceOfN(rapid.SampledFrom([]float64{1, 2}), 4, 4).Draw(t, "weights"))
			}
			if halves := s.Split(2); halves != nil && rapid.Bool().Draw(t, "halved") {
				s = rapid.SampledFrom(halves).Draw(t, "half")
			}
			parts := rapid.SliceOfN(rapid.SampledFrom(choices), 4, 4).Draw(t, "parts")
			got := s.peaksOf(3, s.divide(func(key int) []Part { return parts[key] }), baseLoad{})
			assert.DeepEqual(t, got, countWindows(s, 3, parts), allFields)
			assert.Equal(t, s.Peak(), countWindows(s, 1, slices.Repeat(choices[1:2], 4))[0].Amount)
		}
	})
}

func TestMemoFollowsTheContentOfATrace(t *testing.T) {
	s := atTimes(1, 7, 8, 9, 1000)
	s.useTrace()
	assert.Equal(t, s.Peak(), 3.0)
	assert.Equal(t, memoOf(slices.Clone(s.Rows)), s.memo)

	s.Rows[3].Records = 5
	s.useTrace()
	assert.Equal(t, s.Peak(), 5.0)
}

func TestMemoEndsWithItsTrace(t *testing.T) {
	id := func() uint64 {
		s := atTimes(1, 17, 18, 19, 1000)
		s.useTrace()
		s.GroupPeaks(1, func(int) int { return 0 })
		s.surveyKeys()
		return fingerprint(s.Rows)
	}()
	for range 1000 { // A cleanup runs some time after a collection.
		runtime.GC()
		if _, kept := memos.Load(id); !kept {
			return
		}
		time.Sleep(time.Millisecond)
	}
	t.Error("the memo has outlived its trace")
}

func TestExcerptKeepsThePeaks(t *testing.T) {
	var rows [][3]float64
	for second := range 400 {
		rows = append(rows, [3]float64{float64(second), 0, 100})
		if burst, has := map[int][2]float64{100: {1, 900}, 300: {2, 500}}[second]; has {
			rows = append(rows, [3]float64{float64(second), burst[0], burst[1]})
		}
	}
	in, err := Read(recorded("java", rows...).Counted, partition.Topic{}, Options{Window: 4 * time.Second})
	assert.NilError(t, err)
	whole := New(in.Sample, 1, 1000)
	s, shorter := whole.Excerpt(60)
	assert.Assert(t, shorter && len(s.Rows) < 100, "%d rows", len(s.Rows))
	byKey := func(key int) int { return key }
	assert.DeepEqual(t, s.GroupPeaks(3, byKey), []float64{400, 900, 500})
	assert.Equal(t, s.Peak(), whole.Peak())
	assert.Equal(t, s.Length(), int64(len(s.Rows)-2)*1e9, "the time between the periods must be removed")
}

// Key 0 overloads its consumer throughout. The bursts of the other two overlap with that, but not with each other.
func TestOverloadsThatCoincide(t *testing.T) {
	var rows [][3]float64
	for second := range 30 {
		rows = append(rows, [3]float64{float64(second), 0, 200})
	}
	load := recorded("java", append(rows, [3]float64{10, 1, 500}, [3]float64{20, 2, 500})...)
	group := EachAlone(3)
	group.Rate = 100
	o := load.overload(Setup{Routing: load.Route(func(key int) []int { return []int{key} }, Even(3, []int{0})), Group: group})
	assert.DeepEqual(t, o.Windows, [][]bool{{true, true, false}, {true, false, true}})
}
