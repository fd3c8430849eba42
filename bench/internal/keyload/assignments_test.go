package keyload

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
)

var sticky = assignor.Rule{Assignor: assignor.CooperativeSticky}

func newGroupOf(rule assignor.Rule, partitions, members int) Assignments {
	return AssignmentsOf(rule, assignor.Size{}, assignor.Size{Partitions: partitions, Members: members})
}

func TestOnlyAnOpenAssignmentHasSamples(t *testing.T) {
	assert.Equal(t, len(newGroupOf(sticky, 12, 5)), assignor.Samples)
	assert.Equal(t, len(newGroupOf(sticky, 12, 12)), 1)
	assert.Equal(t, len(newGroupOf(sticky, 12, 1)), 1)
	assert.DeepEqual(t, newGroupOf(assignor.Rule{Assignor: assignor.Range}, 4, 2), Assignments{{0, 0, 1, 1}})
}

func TestEachAssignmentIsJudgedInItsOwnWorstWindow(t *testing.T) {
	halves, alternating, ends := []int{0, 0, 1, 1}, []int{0, 1, 0, 1}, []int{0, 1, 1, 0}
	o := Assignments{halves, alternating, ends}.Busiest([][]float64{{6, 6, 1, 1}, {5, 0, 5, 0}, {1, 1, 1, 1}}).Per(10)
	assert.DeepEqual(t, o, Outcomes{{Load: 0.7, Owners: ends}, {Load: 1, Owners: alternating}, {Load: 1.2, Owners: halves}})
	assert.Equal(t, o.Range(), Range{Median: 1, Low: 0.7, High: 1.2})
	assert.DeepEqual(t, o.Typical(), alternating)
	assert.DeepEqual(t, o.Nearest(0.8), ends)
	assert.Equal(t, o.ShareAbove(1), 1.0/3)
	assert.Equal(t, o.ShareAbove(2), 0.0)
	assert.Equal(t, o.AtLeast(0.9).Range().Low, 0.9)
}

// shifting returns two hours of skewed traffic in which other keys are hot every ten minutes.
func shifting(t testing.TB, speed float64) *Traffic {
	random := rand.New(rand.NewPCG(1, 2))
	zipf := rand.NewZipf(random, 1.1, 5, 500)
	var records []traffic.Record
	for i := range 72_000 {
		key := int(zipf.Uint64())
		if i%4 == 0 {
			key = 1000 + i/6000*10 + random.IntN(10)
		}
		records = append(records, traffic.Record{Key: []byte(strconv.Itoa(key)), Time: time.UnixMilli(1e12 + int64(i)*100)})
	}
	recorded, err := traffic.FromRecords(slices.Values(records))
	assert.NilError(t, err)
	in, err := Read(recorded, partition.Topic{}.WithDefaults(), Options{PeakRate: 10 * speed})
	assert.NilError(t, err)
	return New(in.Sample, in.PeakRate/in.Peak(), 2*speed)
}

func TestOutcomesAgreeWithASearchOfAllWindows(t *testing.T) {
	for _, speed := range []float64{1, 1000} {
		load := shifting(t, speed)
		assert.Equal(t, load.Whole, speed == 1)
		for _, g := range []struct{ members, threads int }{{4, 1}, {9, 16}} {
			a := newGroupOf(sticky, 24, g.members)
			s := Setup{Routing: load.Hashing(24), Group: Group{Owners: a[0], Threads: g.threads, Rate: speed}}
			fast := load.Outcomes(s, a)
			var exact []float64
			for _, o := range fast {
				s.Owners = o.Owners
				exact = append(exact, load.Utilisation(s))
			}
			got, want := fast.Range(), RangeOf(exact)
			ratios := []float64{got.Low / want.Low, got.Median / want.Median, got.High / want.High}
			assert.Check(t, floats.EqualApprox(ratios, []float64{1, 1, 1}, 0.025), "%+v at %g: %v", g, speed, ratios)
		}
	}
}

func BenchmarkBusiest(b *testing.B) {
	load := shifting(b, 1)
	a, windows := newGroupOf(sticky, 48, 9), load.SlotWindows(load.Hashing(48))
	for b.Loop() {
		a.Busiest(windows)
	}
}
